/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/input/help.h"

#include <ctype.h>

#define SUMMARY_COLUMN 29

/* Returns the width. */
static int print_synopsis(FILE *out, const struct command *command, bool with_all)
{
	int width = fprintf(out, "%s", command->name);

	for (int i = 0; i < command_count_words(command); i++)
		width += fprintf(out, command->words[i].is_optional ? " [%s%s]" : " %s%s",
				 command->words[i].name, i == 0 && with_all ? "|--all" : "");
	return width;
}

static void print_row(const struct command *command)
{
	int width = printf("  ");

	width += print_synopsis(stdout, command, false);
	printf("%*s%s\n", SUMMARY_COLUMN - width, "", command->summary);
}

void help_print_general(void)
{
	static const char *const TITLES[GROUPS] = {
	    [GROUP_DAILY] = "Daily use",
	    [GROUP_LIFE] = "Mirrors",
	    [GROUP_LEGS] = "Legs and spares (run on one node)",
	    [GROUP_RESYNC] = "Resync",
	    [GROUP_RESCUE] = "Diagnosis and rescue",
	    [GROUP_MONITORING] = "For other programs",
	    [GROUP_EXTERNAL] = "External tables (loaded by dmsetup or LVM) on this node",
	};

	puts("Usage: mirrorlogctl COMMAND [ARGUMENT]... [OPTION]...\n"
	     "Administer mirrors of two to four disks that a cluster shares.\n"
	     "`mirrorlogctl help COMMAND' shows a command's options and an example.");
	for (enum command_group group = 0; group < GROUPS; group++) {
		printf("\n%s:\n", TITLES[group]);
		FOR_COMMANDS (command)
			if (command->group == group)
				print_row(command);
	}
	puts("\n"
	     "  --run-dir=DIR              run directory of the daemon (/run/mirrorlogd)\n"
	     "  -h, --help                 this text, or the help of a command\n"
	     "  -V, --version              version\n"
	     "\n"
	     "An existing mirror's NAME can also be its UUID, or /dev/mapper/NAME.\n"
	     "Exit status: 0 success, 1 error, 2 wrong usage, 3 no daemon answers, unless the\n"
	     "help of a command says otherwise.");
}

void help_print_usage(FILE *out, const struct command *command)
{
	const struct command_option *all = command_option(command, "all");

	fputs("Usage: mirrorlogctl ", out);
	(void)print_synopsis(out, command, all != NULL);
	if (command->options[2].synopsis != NULL)
		fputs(" [OPTION]...", out);
	else
		for (const struct command_option *option = command->options; option->synopsis != NULL;
		     option++)
			if (option != all)
				fprintf(out, " [%s]", option->synopsis);
	fputc('\n', out);
}

static void print_option(const char *synopsis, const char *help)
{
	printf("  %-23s  %s\n", synopsis, help);
}

void help_print_command(const struct command *command)
{
	help_print_usage(stdout, command);
	printf("%c%s.\n", toupper((unsigned char)command->summary[0]), command->summary + 1);
	if (command->details != NULL)
		puts(command->details);
	putchar('\n');
	for (const struct command_option *option = command->options; option->synopsis != NULL; option++)
		print_option(option->synopsis, option->help);
	print_option("--json",
		     command->is_query ? "print JSON" : "print JSON, with whether anything has changed");
	printf("\nExample: mirrorlogctl %s", command->name);
	if (command->example != NULL)
		printf(" %s", command->example);
	puts("\nSee mirrorlogctl(8) for details.");
}

bool help_print_family(const char *first)
{
	const struct command *example = NULL;

	FOR_COMMANDS (command) {
		if (command_after(command, first) == NULL)
			continue;
		if (example == NULL) {
			printf("Usage: mirrorlogctl %s COMMAND [ARGUMENT]... [OPTION]...\n\n", first);
			example = command;
		}
		print_row(command);
	}
	if (example != NULL)
		printf("\nEach has its own help, as in: mirrorlogctl help %s\n", example->name);
	return example != NULL;
}
