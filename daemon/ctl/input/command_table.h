/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands of mirrorlogctl. Parsing, help and completion all follow this table. */
#ifndef DAEMON_CTL_COMMAND_TABLE_H
#define DAEMON_CTL_COMMAND_TABLE_H

#include "daemon/ctl/client/name.h"
#include "daemon/ctl/query_json.h"

/* In the order of the general help. */
enum command_group {
	GROUP_DAILY,
	GROUP_LIFE,
	GROUP_LEGS,
	GROUP_RESYNC,
	GROUP_RESCUE,
	GROUP_MONITORING,
	GROUP_EXTERNAL,
	GROUPS
};

enum word_kind { WORD_TEXT, WORD_DISK, WORD_RATE };

struct command_word {
	const char *name;
	enum word_kind kind;
	bool is_optional;
};

struct command_option {
	const char *synopsis; /* "--size SIZE" */
	const char *help;
};

#define COMMAND_OPTIONS_MAX 15

struct command {
	const char *name; /* one word, or two */
	command_fn *run_fn;
	enum name_kind name_kind;
	enum command_group group;
	struct command_word words[WORDS_MAX]; /* --all takes the place of the first */
	struct command_option
	    options[COMMAND_OPTIONS_MAX + 1]; /* it accepts only these, and the global ones */
	const char *summary;
	const char *details; /* or NULL */
	const char *example; /* what follows the name; or NULL */
	bool is_query;	     /* it changes nothing, and leaves no line in the journal */
	/* It has the exit statuses of a monitoring plugin, and reports a lack of privileges itself. */
	bool is_check;
	bool prints_json;	  /* it handles --json itself. For any other command, outcome.h does */
	describe_fn *describe_fn; /* for --json, if the output has more structure than lines; or NULL */
};

/* The last row has no name. */
extern const struct command command_table[];

#define FOR_COMMANDS(command)                                                                                \
	for (const struct command *(command) = command_table; (command)->name != NULL; (command)++)

/* If the command's name begins with this word, returns its second word or "". Otherwise NULL. */
const char *command_after(const struct command *command, const char *first);

/* `second` may be NULL, and is ignored for a command of one word. */
const struct command *command_find(const char *first, const char *second);

/* The option with this name, which ends at a NUL or "="; NULL if the command has none. */
const struct command_option *command_option(const struct command *command, const char *name);

int command_count_words(const struct command *command);

#endif
