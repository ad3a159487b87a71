/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The input is tried as a line of the table helper, and as the parameters of a target within a valid line. */
#include "tests/fuzz/fuzz.h"

#include "protocol/kernel/mirror_target.h"

static void check_target(const struct mirror_target *target)
{
	FUZZ_CHECK(target->layout.leg_count >= 2 && target->layout.leg_count <= TARGET_LEGS_MAX);
	FUZZ_CHECK(target->uuid[0] != '\0' && memchr(target->uuid, 0, sizeof(target->uuid)) != NULL);
	FUZZ_CHECK(memchr(target->constructor, 0, sizeof(target->constructor)) != NULL);
	FUZZ_CHECK(memchr(target->layout.name, 0, sizeof(target->layout.name)) != NULL);
}

static void check_parameters(const char *parameters)
{
	const struct mirror_target_row row = {.length_sectors = 8, .name = "m", .parameters = parameters};
	struct mirror_target target;
	char line[TARGET_LINE_BYTES];

	if (!mirror_target_format(&row, line))
		return;
	FUZZ_CHECK(strcspn(line, "\n") == strlen(line) - 1);
	if (mirror_target_parse(line, &target)) {
		check_target(&target);
		FUZZ_CHECK(strstr(parameters, target.uuid) != NULL);
		FUZZ_CHECK(target.constructor[0] == '8' &&
			   strstr(parameters, target.constructor + 1) != NULL);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = malloc(size + 1); /* exact, for the sanitizer */
	struct mirror_target target;

	FUZZ_CHECK(text != NULL);
	if (size > 0)
		memcpy(text, data, size);
	text[size] = '\0';
	if (mirror_target_parse(text, &target))
		check_target(&target);
	check_parameters(text);
	free(text);
	return 0;
}
