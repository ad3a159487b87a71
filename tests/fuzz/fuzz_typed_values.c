/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Durations, sizes, nodes and WWIDs on a command line. A newline separates two words. */
#include "tests/fuzz/fuzz.h"

#include "common/disk_name.h"
#include "common/duration.h"
#include "common/node_name.h"
#include "common/option_words.h"
#include "common/rate.h"
#include "common/size_text.h"

/* Returns true if the word is one. */
static bool check_quantity(const char *word)
{
	char time[DURATION_TEXT_BYTES], size[SIZE_TEXT_BYTES];
	uint64_t ns = 0, seconds;
	int64_t bytes = 0, again;
	bool is_time = duration_parse(word, &ns), is_rate = rate_parse(word, &bytes);

	FUZZ_CHECK((is_time || ns == 0) && (is_rate || bytes == 0));
	FUZZ_CHECK(duration_parse_seconds(duration_exact_text(ns / NS_PER_S, time), UINT64_MAX, &seconds));
	FUZZ_CHECK(seconds == ns / NS_PER_S);
	FUZZ_CHECK(size_parse(size_text((uint64_t)bytes, size), &again));
	FUZZ_CHECK(again <= bytes && again >= bytes - bytes / 10);
	return is_time || is_rate;
}

static void check_nodes(const char *word, const char *name)
{
	const struct node_names names = {{{1, "alpha"}, {2, name}}, 2};
	node_id_t nodes[4], again;
	size_t count = nodes_parse(&names, word, nodes, 4);

	for (size_t i = 0; i < count; i++)
		FUZZ_CHECK(nodes_parse(&names, node_word(&names, nodes[i]).text, &again, 1) == 1 &&
			   again == nodes[i]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *first = strndup((const char *)data, size), *second, storage[QUANTITY_BYTES];
	const char *joined = first;

	FUZZ_CHECK(first != NULL);
	second = first + strcspn(first, "\n");
	if (*second != '\0')
		*second++ = '\0';
	(void)check_quantity(first);
	FUZZ_CHECK(quantity_join(&joined, &second, 1, storage) == 0 ? joined == first
								    : check_quantity(joined));
	check_nodes(first, second);
	FUZZ_CHECK(wwid_matches(first, first) == (strlen(first) > 1));
	FUZZ_CHECK(!wwid_matches(first, second) || strlen(second) + strlen("naa.") >= strlen(first));
	free(first);
	return 0;
}
