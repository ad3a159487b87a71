/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/input/command_line.h"

#include <stdlib.h>
#include <string.h>

#include "common/memory.h"
#include "common/option_words.h"
#include "common/rate.h"
#include "daemon/ctl/input/help.h"
#include "daemon/ctl/input/option_table.h"

#define PLAIN_WORD 1 /* from getopt_long() */

struct given_option {
	int code;
	const char *value;
	int first_word, word_count; /* the plain words between this option and the next */
};

struct line {
	char **words; /* followed by NULL. Those that have been used become NULL too */
	struct given_option *options;
	int word_count, option_count;
	bool wants_help, wants_version, has_all;
	char refusal[256]; /* of the first bad option */
};

/* Errors are kept for later, because their hint and exit status depend on the command. */
static void split(int argc, char *argv[], struct line *line)
{
	const struct option *known = option_list();
	int code;

	while ((code = getopt_long(argc, argv, "-:hV", known, NULL)) != -1) {
		switch (code) {
		case 'h': line->wants_help |= !line->wants_version; break;
		case 'V': line->wants_version = true; break;
		case ':':
		case '?':
			if (line->refusal[0] == '\0')
				option_explain_refusal(known, optopt, argv[optind - 1], line->refusal,
						       sizeof(line->refusal));
			break;
		case PLAIN_WORD:
			line->words[line->word_count++] = optarg;
			if (line->option_count > 0)
				line->options[line->option_count - 1].word_count++;
			break;
		default:
			line->options[line->option_count++] = (struct given_option){code, optarg,
										    line->word_count, 0};
			line->has_all |= strcmp(option_name(code), "all") == 0;
		}
	}
	while (optind < argc)
		line->words[line->word_count++] = argv[optind++];
}

static enum exit_status complain_unknown(const char *first)
{
	char choices[128] = "";

	FOR_COMMANDS (command) {
		const char *second = command_after(command, first);
		size_t used = strlen(choices);

		if (second != NULL)
			(void)snprintf(choices + used, sizeof(choices) - used, "%s%s", used == 0 ? "" : ", ",
				       second);
	}
	if (choices[0] == '\0')
		return complain_usage("unknown command: %s", first);
	say_set_command(first);
	return complain_usage("%s must be followed by one of: %s", first, choices);
}

static enum exit_status give_help(char *const words[], bool must_exist)
{
	const char *first = words[0] == NULL ? "help" : words[0];
	const struct command *command = words[0] == NULL ? NULL : command_find(first, words[1]);

	if (command != NULL) {
		help_print_command(command);
	} else if (!help_print_family(first)) {
		if (must_exist && strcmp(first, "help") != 0)
			return complain_unknown(first);
		help_print_general();
	}
	return STATUS_GOOD;
}

/* Follows a complaint. */
static enum exit_status show_usage(const struct command *command)
{
	help_print_usage(stderr, command);
	return say_try_help();
}

static int count_name_words(const struct command *command)
{
	return strchr(command->name, ' ') == NULL ? 1 : 2;
}

static bool takes_quantity(const struct command_option *option)
{
	return option != NULL &&
	       (strstr(option->synopsis, " TIME") != NULL || strstr(option->synopsis, " SIZE") != NULL);
}

/* `following` is the plain word after --shared, or NULL. */
static enum exit_status take_shared_flag(const char *value, const char *following,
					 struct arguments *arguments)
{
	if (value != NULL ||
	    (following != NULL && (strcmp(following, "on") == 0 || strcmp(following, "off") == 0)))
		return complain_usage(
		    "--shared takes no value in create. Omit it for a mirror with one writer");
	arguments->shared = true;
	return STATUS_GOOD;
}

/* A unit is taken only from words that the command has no use for: `wait --timeout 5 m` waits for the mirror m. */
static enum exit_status take_options(const struct command *command, struct line *line,
				     struct arguments *arguments)
{
	int surplus = line->word_count - count_name_words(command) - command_count_words(command) +
		      line->has_all;
	static char quantities[COMMAND_OPTIONS_MAX][QUANTITY_BYTES]; /* `arguments` may point here */

	for (struct given_option *given = line->options; given < line->options + line->option_count;
	     given++) {
		const struct command_option *option = command_option(command, option_name(given->code));
		char **following = line->words + given->first_word;

		if (option == NULL && !option_is_global(given->code)) {
			(void)complain("%s has no option --%s", command->name, option_name(given->code));
			return show_usage(command);
		}
		if (option_is_shared(given->code) && command->run_fn == command_create) {
			if (take_shared_flag(given->value,
					     surplus > 0 && given->word_count > 0 ? *following : NULL,
					     arguments) != STATUS_GOOD)
				return STATUS_USAGE;
			continue;
		}
		if (option_is_shared(given->code) && given->value == NULL) {
			if (surplus <= 0 || given->word_count == 0)
				return complain_usage("--shared needs a value: on or off");
			given->value = *following;
			*following = NULL;
			surplus--;
		}
		if (takes_quantity(option)) {
			int used = quantity_join(&given->value, following,
						 surplus < given->word_count ? surplus : given->word_count,
						 quantities[option - command->options]);

			surplus -= used;
			while (used > 0)
				following[--used] = NULL;
		}
		if (option_take(given->code, given->value, arguments) != STATUS_GOOD)
			return STATUS_USAGE;
	}
	return options_finish(arguments);
}

static enum exit_status complain_surplus(const struct command *command, const char *word, bool has_all)
{
	if (command_option(command, word) != NULL)
		(void)complain("%s: an option begins with two hyphens: --%s", word, word);
	else if (command_option(command, "leg") != NULL)
		(void)complain("unexpected argument: %s. Each disk needs its own --leg", word);
	else if (has_all)
		(void)complain("give either %s or --all, not both", command->words[0].name);
	else
		(void)complain("unexpected argument: %s", word);
	return show_usage(command);
}

static enum exit_status take_words(const struct command *command, char *words[], int count,
				   struct arguments *arguments)
{
	const char *rate = NULL;
	char quantity[QUANTITY_BYTES];
	int next = 0;

	for (int i = arguments->all ? 1 : 0; i < command_count_words(command); i++) {
		if (next == count && command->words[i].is_optional)
			break;
		if (next == count) {
			(void)complain("%s: %s is missing", command->name, command->words[i].name);
			return show_usage(command);
		}
		arguments->words[i] = words[next++];
		if (command->words[i].kind == WORD_RATE) {
			rate = arguments->words[i];
			next += quantity_join(&rate, words + next, count - next, quantity);
		}
	}
	if (next < count)
		return complain_surplus(command, words[next], arguments->all);
	if (rate != NULL && !rate_parse(rate, &arguments->rate_bytes))
		return complain_usage("%s %s: must be bytes per second, as in 20M or 1.5G; 0 is no limit",
				      command->name, rate);
	return STATUS_GOOD;
}

/* systemd escapes the instance name of mirrorlog@.service: "a+b" arrives as "a\x2bb". */
static void unescape_name(char *name)
{
	static const char *const escapes[] = {"+\\x2b", "-\\x2d"};

	for (size_t i = 0; i < sizeof(escapes) / sizeof(escapes[0]); i++) {
		const char *escape = escapes[i] + 1;

		for (char *at = strstr(name, escape); at != NULL; at = strstr(at, escape)) {
			*at = escapes[i][0];
			memmove(at + 1, at + strlen(escape), strlen(at + strlen(escape)) + 1);
		}
	}
}

static enum exit_status check_create(const struct arguments *arguments)
{
	if (!mirror_name_is_valid(arguments->words[0]))
		return name_complain_invalid(arguments->words[0]);
	if (arguments->adopted != NULL && (arguments->leg_count > 0 || arguments->assume_clean))
		return complain_usage("--adopt and --%s exclude each other",
				      arguments->leg_count > 0 ? "leg" : "assume-clean");
	if (arguments->adopted == NULL && arguments->leg_count < LEGS_MIN)
		return complain_usage("create needs --leg DISK at least twice, or --adopt DISK. To start "
				      "with one blank disk, add --leg missing");
	if (arguments->adopted == NULL && arguments->dry_run)
		return complain_usage("--dry-run is only for --adopt");
	if (arguments->adopted == NULL && arguments->force)
		return complain_usage(
		    "--force is only for --adopt. To overwrite disks that are not blank, use --wipe");
	return STATUS_GOOD;
}

static enum exit_status take_arguments(const struct command *command, struct line *line,
				       struct arguments *arguments)
{
	int count = 0;

	if (take_options(command, line, arguments) != STATUS_GOOD)
		return STATUS_USAGE;
	for (int i = count_name_words(command); i < line->word_count; i++)
		if (line->words[i] != NULL)
			line->words[count++] = line->words[i];
	if (count > 0 && (command->run_fn == command_activate || command->run_fn == command_deactivate))
		unescape_name(line->words[0]);
	if (take_words(command, line->words, count, arguments) != STATUS_GOOD)
		return STATUS_USAGE;
	if (command->run_fn == command_activate && arguments->force && !arguments->degraded)
		return complain_usage("--force is only for --degraded");
	return command->run_fn == command_create ? check_create(arguments) : STATUS_GOOD;
}

static enum exit_status interpret(struct line *line, struct arguments *arguments,
				  const struct command **ret_command)
{
	const char *first = line->words[0];

	*ret_command = NULL;
	if (first != NULL && strcmp(first, "help") == 0 && !line->wants_version)
		return give_help(line->words + 1, true);
	if (line->wants_help)
		return give_help(line->words, false);
	if (line->wants_version) {
		puts("mirrorlogctl " MIRRORLOGD_VERSION);
		return STATUS_GOOD;
	}
	if (first != NULL)
		*ret_command = command_find(first, line->words[1]);
	if (*ret_command != NULL)
		say_set_command((*ret_command)->name);
	if (line->refusal[0] != '\0')
		return complain_usage("%s", line->refusal);
	if (first == NULL)
		return complain_usage("a command is missing");
	return *ret_command == NULL ? complain_unknown(first) : take_arguments(*ret_command, line, arguments);
}

enum exit_status command_line_read(int argc, char *argv[], struct arguments *arguments,
				   const struct command **ret_command)
{
	struct line line = {.words = memory_new(((size_t)argc + 1) * sizeof(*line.words)),
			    .options = memory_new(((size_t)argc + 1) * sizeof(*line.options))};
	enum exit_status status;

	split(argc, argv, &line);
	status = interpret(&line, arguments, ret_command);
	free(line.words);
	free(line.options);
	return status;
}
