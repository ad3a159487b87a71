/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The command line of mirrorlogctl, with one word on each line. The command is not run. */
#include <getopt.h>

#include "daemon/ctl/client/setting_text.h"
#include "daemon/ctl/input/command_line.h"
#include "daemon/ctl/journal.h"
#include "tests/fuzz/output.h"

#define ARGUMENTS_MAX 32

static void check_nodes(unsigned setting, const char *word)
{
	const struct node_names names = {{{1, "alpha"}, {40, "beta"}}, 2};
	struct settings_change change = {.given = {false}};
	enum exit_status status;

	output_begin();
	status = setting_take_nodes(setting, word, &names, &change);
	(void)output_end();
	FUZZ_CHECK(change.given[setting] == (status == STATUS_GOOD));
}

static void check_accepted(const struct command *command, const struct arguments *arguments)
{
	for (int i = arguments->all ? 1 : 0; i < WORDS_MAX; i++)
		FUZZ_CHECK(command->words[i].is_optional ||
			   (arguments->words[i] != NULL) == (i < command_count_words(command)));
	FUZZ_CHECK(!arguments->force || command_option(command, "force") != NULL);
	FUZZ_CHECK(arguments->adopted == NULL || command->run_fn == command_create);
	FUZZ_CHECK(command->run_fn != command_create || mirror_name_is_valid(arguments->words[0]));
	FUZZ_CHECK(arguments->leg_count <= LEGS && arguments->nodes <= SLOTS_MAX);
	FUZZ_CHECK(arguments->size_bytes % SECTOR_BYTES == 0 && arguments->size_bytes <= INT64_MAX);
	FUZZ_CHECK((arguments->size_bytes != 0) == (arguments->size_word != NULL));
	FUZZ_CHECK((arguments->region_bytes & (arguments->region_bytes - 1)) == 0);
	FUZZ_CHECK(arguments->rate_bytes >= 0 && arguments->timeout_s >= 0 && arguments->age_s >= 0);
	for (unsigned setting = 0; setting < SETTINGS_KNOWN; setting++)
		if (arguments->node_words[setting] != NULL)
			check_nodes(setting, arguments->node_words[setting]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size), *argv[ARGUMENTS_MAX + 1] = {strdup("mirrorlogctl")};
	struct arguments arguments = {.timeout_s = 0};
	const struct command *command;
	enum exit_status status;
	const char *output;
	int argc = 1;

	for (char *rest = text; rest != NULL && argc < ARGUMENTS_MAX;)
		argv[argc++] = strdup(strsep(&rest, "\n")); /* apart, for the sanitizer */
	optind = 0;
	say_set_command("");
	journal_remember(argc, argv);
	output_begin();
	status = command_line_read(argc, argv, &arguments, &command);
	output = output_end();
	FUZZ_CHECK(status == STATUS_GOOD || (status == STATUS_USAGE && strstr(output, "--help") != NULL));
	FUZZ_CHECK((*output == '\0') == (status == STATUS_GOOD && command != NULL));
	if (status == STATUS_GOOD && command != NULL)
		check_accepted(command, &arguments);
	while (argc > 0)
		free(argv[--argc]);
	free(text);
	return 0;
}
