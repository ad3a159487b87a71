/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The command line of mirrorlogctl. */
#include <errno.h>
#include <getopt.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/rate.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/client/name.h"
#include "daemon/ctl/client/setting_text.h"
#include "daemon/ctl/monitor/watch.h"

static const char help_before_settings[] =
    "Usage: mirrorlogctl COMMAND [ARGUMENT]... [OPTION]...\n"
    "Create, activate and repair mirrors of two to four disks that a cluster shares.\n"
    "An existing mirror's NAME can also be given as its UUID, or as /dev/mapper/NAME.\n"
    "\n"
    "Without a daemon:\n"
    "  create NAME --leg DISK --leg DISK   create a mirror; shows what is on the disks, and\n"
    "                                      refuses a disk that is not blank\n"
    "      --leg DISK                      a third or fourth leg\n"
    "      --leg missing                   start with one leg; see add\n"
    "      --size SIZE                     leave the rest of the disks unused\n"
    "      --wipe                          erase the existing signatures on the disks\n"
    "      --assume-clean                  skip the initial resync: the disks are identical\n"
    "      --region-size SIZE              for example 512K; the default depends on disk size\n"
    "      --nodes N                       nodes 1 to N may use the mirror (16)\n"
    "  create NAME --adopt DISK            make a mirror with one leg of a disk and its data\n"
    "      --dry-run                       change nothing; shows by how much to enlarge the disk\n"
    "      --size SIZE                     the size of the disk before that; not for md members\n"
    "      --force                         although it may not have its users' current data\n"
    "  release NAME DISK                   turn a leg into a plain disk with the mirror's data\n"
    "      --force                         although another disk may have better data\n"
    "      --assume-inactive               proceed even if the disks record active nodes\n"
    "      --skip-bad-sectors              give up data that cannot be read or stored\n"
    "      --write-zeroes                  also write unused space, which fills a thin disk\n"
    "  destroy NAME                        erase the mirror's metadata from ALL its disks\n"
    "      --force                         although adopted data becomes unreadable\n"
    "      --assume-inactive               proceed even if the disks record active nodes\n"
    "  erase NAME DISK                     erase it from one disk that has failed or left\n"
    "      --force                         although it may have data that the legs lack\n"
    "      --assume-inactive               proceed even if the disks record active nodes\n"
    "  rename NAME NEWNAME                 change the name of an inactive mirror\n"
    "      --assume-inactive               proceed even if the disks record active nodes\n"
    "  scan                                list the mirrors on the disks of this node\n"
    "  examine DISK [--json]               show the mirror metadata on a disk\n"
    "  keep NAME DISK                      keep only this disk's data, after split brain or a\n"
    "                                      snapshot restore; shows what would be lost\n"
    "      --force                         accept that loss\n"
    "      --assume-inactive               proceed even if the disks record active nodes\n"
    "  spare list [NAME] [--json]          list the spares on the disks of this node\n"
    "  spare remove NAME DISK              make a spare a blank disk again\n"
    "  identify DISK                       print the disk's mirror as udev properties\n"
    "\n"
    "On each node that uses the mirror:\n"
    "  activate NAME [--degraded]          create /dev/mapper/NAME; --degraded: without a leg\n"
    "  deactivate NAME | --all             remove that device, or those of all mirrors\n"
    "      --force                         do not wait for the last leg in sync, which is lost\n"
    "\n"
    "On any node where the mirror is active, with effect on all nodes:\n"
    "  fail NAME DISK                      stop writing to this disk\n"
    "  re-add NAME DISK                    use it again, and resync the writes that it missed\n"
    "  replace NAME OLD NEW [--wipe]       copy the leg to another disk, then drop OLD\n"
    "  add NAME DISK [--wipe]              add a leg, or give a missing one its disk\n"
    "  remove NAME DISK                    take a leg out of the mirror for good\n"
    "      --force                         with fail and replace too: even if it has the only\n"
    "                                      good copy of a block\n"
    "  spare add NAME DISK [--wipe]        reserve a disk to replace a leg that fails\n"
    "  spare use NAME [LEG]                replace a leg that is out with a spare now\n"
    "      --automatic                     with re-add too: only if that leg had an error\n"
    "  set NAME [--json]                   show or change the mirror's settings\n";
static const char help_after_settings[] =
    "  grow NAME [--size SIZE]             extend the mirror to that size, or that of its disks\n"
    "  verify NAME | --all [--json]        compare the legs\n"
    "      --repair                        give all legs the best copy\n"
    "      --list                          list the ranges that differ\n"
    "      --older-than TIME               only if no node has done so for that long, as in 25d\n"
    "      --cancel                        end a comparison, on whichever node it runs\n"
    "      --fail-on-mismatch              exit with status 4 if they differ\n"
    "  copy pause|resume                   pause or resume resync on all nodes\n"
    "  copy rate RATE                      limit resync and verify to RATE bytes per second for\n"
    "                                      each node and mirror, as in 20M; 0: no limit\n"
    "  accept-block NAME BLOCK             let a rebuild pass a block that no leg in sync reads\n"
    "  accept-loss NAME                    clear the alarm that writes may have been lost\n"
    "  confirm-dead NODE                   confirm that a node is off, so that its regions are\n"
    "                                      resynced. Data is lost if it is still running\n"
    "\n"
    "For external tables (loaded by dmsetup or LVM) on this node; confirm-dead applies too:\n"
    "  repair pause|resume                 stop or continue the copies that the daemon makes\n"
    "  repair throttle UUID|--all RATE     limit them to RATE bytes per second; 0: no limit\n"
    "  fail-kept [UUID]                    without quorum: fail the writes that wait for it\n"
    "\n"
    "Monitoring:\n"
    "  status [NAME] [--json | --terse]    show the state, any problem, and the next command\n"
    "  check [NAME]                        one line and an exit status for monitoring\n"
    "  check-site                          exit status 0 if this node's site should win a tie;\n"
    "                                      for the heuristics of corosync-qdevice\n"
    "  wait NAME [--timeout SECONDS]       return when the mirror is in sync; exit status 5\n"
    "                                      after the timeout\n"
    "  events                              print the state, then each change, as JSON lines\n"
    "  metrics                             print metrics in the Prometheus text format\n"
    "  dump                                print the daemon's last messages, even after a crash\n"
    "\n"
    "  --run-dir=DIR                       run directory of the daemon (/run/mirrorlogd)\n"
    "  -h, --help                          this text\n"
    "  -V, --version                       version\n"
    "\n"
    "Exit status: 0 success, 1 error, 2 wrong usage, 3 no daemon answers. `check` has its own.\n";

static void help_print(void)
{
	fputs(help_before_settings, stdout);
	for (const struct setting *setting = setting_table; setting < setting_table + SETTINGS_KNOWN;
	     setting++) {
		char synopsis[64];

		(void)snprintf(synopsis, sizeof(synopsis), "--%s %s|off", setting->option, setting->argument);
		printf("      %-31s %s\n", synopsis, setting->help);
	}
	fputs(help_after_settings, stdout);
}

/* --- options --- */

#define SIZE_RULE "must be a multiple of 4K, as in 100G"

static enum exit_status run_dir_take(const char *path, struct arguments *arguments)
{
	arguments->run_dir = path;
	return STATUS_GOOD;
}

static enum exit_status disks_dir_take(const char *path, struct arguments *arguments)
{
	arguments->disks_dir = path;
	return STATUS_GOOD;
}

static enum exit_status leg_take(const char *disk, struct arguments *arguments)
{
	if (arguments->leg_count == LEGS)
		return complain_usage("a mirror has four legs at most");
	arguments->legs[arguments->leg_count++] = disk;
	return STATUS_GOOD;
}

static enum exit_status adopt_take(const char *disk, struct arguments *arguments)
{
	if (arguments->adopted != NULL)
		return complain_usage("only one disk can be adopted");
	arguments->adopted = disk;
	return STATUS_GOOD;
}

static enum exit_status region_size_take(const char *text, struct arguments *arguments)
{
	int64_t bytes;

	/* A size is written as a rate is. Whether it fits the disks is seen later. */
	if (!rate_parse(text, &bytes) || bytes < 4096 || bytes > 1 << 30 || (bytes & (bytes - 1)) != 0)
		return complain_usage("--region-size %s: must be a power of two from 4K to 1G", text);
	arguments->region_bytes = (uint32_t)bytes;
	return STATUS_GOOD;
}

static enum exit_status nodes_take(const char *text, struct arguments *arguments)
{
	int64_t nodes;

	if (!rate_parse(text, &nodes) || nodes < 1 || nodes > SLOTS_MAX)
		return complain_usage("--nodes %s: must be 1 to %d", text, SLOTS_MAX);
	arguments->nodes = (uint32_t)nodes;
	return STATUS_GOOD;
}

static enum exit_status size_take(const char *text, struct arguments *arguments)
{
	int64_t bytes;

	/* An adopted disk can have any number of sectors; see words_take(). */
	if (!rate_parse(text, &bytes) || bytes == 0 || bytes % SECTOR_BYTES != 0)
		return complain_usage("--size %s: " SIZE_RULE, text);
	arguments->size_bytes = (uint64_t)bytes;
	return STATUS_GOOD;
}

static enum exit_status timeout_take(const char *text, struct arguments *arguments)
{
	size_t digits = strspn(text, "0123456789");

	if (digits == 0 || digits > 9 || text[digits] != '\0')
		return complain_usage("--timeout %s: must be a number of seconds", text);
	arguments->timeout_s = (int32_t)strtol(text, NULL, 10);
	return STATUS_GOOD;
}

static enum exit_status age_take(const char *text, struct arguments *arguments)
{
	uint64_t seconds;

	if (!time_parse(text, &seconds))
		return complain_usage("--older-than %s: " TIME_RULE, text);
	arguments->age_s = (int32_t)seconds;
	return STATUS_GOOD;
}

#define FLAG(field) .flag_offset = offsetof(struct arguments, field)

/* A command accepts the options that its usage names. Those of the settings follow these in the numbering. */
static const struct command_option {
	const char *name;
	enum exit_status (*take_fn)(const char *text, struct arguments *arguments); /* NULL: it is a flag */
	size_t flag_offset;
	bool anywhere; /* every command accepts it */
} options[] = {
    {"run-dir", .take_fn = run_dir_take, .anywhere = true},
    {"json", FLAG(json)},
    {"terse", FLAG(terse)},
    {"degraded", FLAG(degraded)},
    {"repair", FLAG(repair)},
    {"fail-on-mismatch", FLAG(fail_on_mismatch)},
    {"wipe", FLAG(wipe)},
    {"assume-clean", FLAG(assume_clean)},
    {"leg", .take_fn = leg_take},
    {"adopt", .take_fn = adopt_take},
    {"dry-run", FLAG(dry_run)},
    {"skip-bad-sectors", FLAG(skip_bad_sectors)},
    {"write-zeroes", FLAG(write_zeroes)},
    {"region-size", .take_fn = region_size_take},
    {"nodes", .take_fn = nodes_take},
    {"size", .take_fn = size_take},
    {"timeout", .take_fn = timeout_take},
    {"automatic", FLAG(automatic)},
    {"cancel", FLAG(cancel)},
    {"list", FLAG(list)},
    {"older-than", .take_fn = age_take},
    {"all", FLAG(all)},
    {"force", FLAG(force)},
    {"assume-inactive", FLAG(assume_inactive)},
    {"disks-dir", .take_fn = disks_dir_take, .anywhere = true}, /* for tests */
};
#define FIRST_SETTING (sizeof(options) / sizeof(options[0]))
#define OPTIONS	      (FIRST_SETTING + SETTINGS_KNOWN)
#define OPTION_BASE   256 /* getopt_long() returns this plus the number, which no short option can equal */

static const char *option_name(size_t number)
{
	return number < FIRST_SETTING ? options[number].name : setting_table[number - FIRST_SETTING].option;
}

static enum exit_status option_take(size_t number, struct arguments *arguments)
{
	if (number >= FIRST_SETTING)
		return setting_take((unsigned)(number - FIRST_SETTING), optarg, &arguments->settings);
	if (options[number].take_fn != NULL)
		return options[number].take_fn(optarg, arguments);
	*(bool *)((char *)arguments + options[number].flag_offset) = true;
	return STATUS_GOOD;
}

/* --- commands --- */

struct command {
	const char *word;
	command_fn *run_fn;
	enum name_kind name_kind;
	int least, most; /* words after it */
	const char *usage;
};

#define SETTING_USAGE(constant, number, option, argument, ...) "[--" option " " argument "|off] "

static const struct command commands[] = {
    {"create", command_create, NAME_NONE, 1, 1,
     "NAME --leg DISK --leg DISK [--leg DISK]... [--assume-clean] | --adopt DISK [--dry-run] [--force] "
     "[--wipe] [--region-size SIZE] "
     "[--nodes N] [--size SIZE]"},
    {"release", command_release, NAME_ON_DISKS, 2, 2,
     "NAME DISK [--force] [--assume-inactive] [--skip-bad-sectors] [--write-zeroes]"},
    {"destroy", command_destroy, NAME_ON_DISKS, 1, 1, "NAME [--force] [--assume-inactive]"},
    {"erase", command_erase, NAME_ON_DISKS, 2, 2, "NAME DISK [--force] [--assume-inactive]"},
    {"rename", command_rename, NAME_ON_DISKS, 2, 2, "NAME NEWNAME [--assume-inactive]"},
    {"scan", command_scan, NAME_NONE, 0, 0, ""},
    {"examine", command_examine, NAME_NONE, 1, 1, "DISK [--json]"},
    {"keep", command_keep, NAME_ON_DISKS, 2, 2, "NAME DISK [--force] [--assume-inactive]"},
    {"identify", command_identify, NAME_NONE, 1, 1, "DISK"},
    {"activate", command_activate, NAME_ON_DISKS, 1, 1, "NAME [--degraded]"},
    {"deactivate", command_deactivate, NAME_ACTIVE, 0, 1, "NAME | --all [--force]"},
    {"fail", command_fail, NAME_LEGS, 2, 2, "NAME DISK [--force]"},
    {"re-add", command_re_add, NAME_LEGS, 2, 2, "NAME DISK [--automatic]"},
    {"replace", command_replace, NAME_LEGS, 3, 3, "NAME OLD NEW [--wipe] [--force]"},
    {"add", command_add, NAME_LEGS, 2, 2, "NAME DISK [--wipe]"},
    {"remove", command_remove, NAME_LEGS, 2, 2, "NAME DISK [--force]"},
    {"grow", command_grow, NAME_ACTIVE, 1, 1, "NAME [--size SIZE]"},
    {"spare add", command_spare_add, NAME_LEGS, 2, 2, "NAME DISK [--wipe]"},
    {"spare remove", command_spare_remove, NAME_ON_DISKS, 2, 2, "NAME DISK"},
    {"spare list", command_spare_list, NAME_ON_DISKS, 0, 1, "[NAME] [--json]"},
    {"spare use", command_spare_use, NAME_LEGS, 1, 2, "NAME [LEG] [--automatic]"},
    {"set", command_set, NAME_ACTIVE, 1, 1, "NAME " SETTINGS(SETTING_USAGE) "[--json]"},
    {"verify", command_verify, NAME_ACTIVE, 0, 1,
     "NAME | --all [--repair] [--fail-on-mismatch] [--list] [--json] [--older-than TIME] [--cancel]"},
    {"copy", command_copy, NAME_NONE, 1, 2, "pause | resume | rate RATE"},
    {"accept-block", command_accept_block, NAME_ACTIVE, 2, 2, "NAME BLOCK"},
    {"accept-loss", command_accept_loss, NAME_ACTIVE, 1, 1, "NAME"},
    {"confirm-dead", command_confirm_dead, NAME_NONE, 1, 1, "NODE"},
    {"repair", command_repair, NAME_EXTERNAL, 1, 3, "pause | resume | throttle UUID|--all RATE"},
    {"fail-kept", command_fail_kept, NAME_EXTERNAL, 0, 1, "[UUID]"},
    {"status", command_status, NAME_WATCHED, 0, 1, "[NAME] [--json | --terse]"},
    {"check", command_check, NAME_WATCHED, 0, 1, "[NAME]"},
    {"check-site", command_check_site, NAME_NONE, 0, 0, ""},
    {"wait", command_wait, NAME_ACTIVE, 1, 1, "NAME [--timeout SECONDS]"},
    {"events", command_events, NAME_NONE, 0, 0, ""},
    {"metrics", command_metrics, NAME_NONE, 0, 0, ""},
    {"dump", command_dump, NAME_NONE, 0, 0, ""},
};

/* Some commands have two words. `ret_used` says how many. */
static const struct command *command_find(int count, char *words[], int *ret_used)
{
	for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
		const char *name = commands[i].word;
		size_t length = strcspn(name, " ");

		*ret_used = name[length] == '\0' ? 1 : 2;
		if (count >= *ret_used && strlen(words[0]) == length &&
		    strncmp(words[0], name, length) == 0 &&
		    (*ret_used == 1 || strcmp(words[1], name + length + 1) == 0))
			return &commands[i];
	}
	return NULL;
}

static enum exit_status usage_print(const struct command *command)
{
	fprintf(stderr, "Usage: mirrorlogctl %s %s\n", command->word, command->usage);
	return STATUS_USAGE;
}

static bool usage_names(const char *usage, const char *option)
{
	for (const char *at = strstr(usage, "--"); at != NULL; at = strstr(at + 2, "--"))
		if (strcspn(at + 2, " ]") == strlen(option) && strncmp(at + 2, option, strlen(option)) == 0)
			return true;
	return false;
}

static enum exit_status options_check(const struct command *command, const bool given[OPTIONS])
{
	for (size_t number = 0; number < OPTIONS; number++) {
		if (!given[number] || (number < FIRST_SETTING && options[number].anywhere) ||
		    usage_names(command->usage, option_name(number)))
			continue;
		(void)complain("%s has no option --%s", command->word, option_name(number));
		return usage_print(command);
	}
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

static bool create_has_disks(const struct arguments *arguments)
{
	return arguments->adopted != NULL
		   ? arguments->leg_count == 0 && !arguments->assume_clean
		   : arguments->leg_count >= LEGS_MIN && !arguments->dry_run && !arguments->force;
}

static enum exit_status words_take(const struct command *command, int count, char *words[],
				   struct arguments *arguments)
{
	if (count < command->least || count > command->most ||
	    (command->run_fn == command_create && !create_has_disks(arguments)) ||
	    ((command->run_fn == command_deactivate || command->run_fn == command_verify) &&
	     arguments->all == (count > 0)))
		return usage_print(command);
	if (arguments->adopted == NULL && arguments->size_bytes % BLOCK_BYTES != 0)
		return complain_usage("--size %llu: " SIZE_RULE, (unsigned long long)arguments->size_bytes);
	for (int i = 0; i < count; i++)
		arguments->words[i] = words[i];
	if (count > 0 && (command->run_fn == command_activate || command->run_fn == command_deactivate))
		unescape_name(words[0]);
	if (count > 0 && command->run_fn == command_create && !mirror_name_is_valid(words[0]))
		return complain_usage("%s cannot be the name of a mirror", words[0]);
	return STATUS_GOOD;
}

/* A monitoring system wants its line, so `check` finds out by itself. */
static enum exit_status run(const struct command *command, const struct arguments *given)
{
	struct arguments arguments = *given;
	struct resolved_name storage;
	/* In `repair throttle UUID RATE` it is the second word. */
	enum exit_status status = name_resolve(command->name_kind, command->run_fn == command_repair,
					       &arguments, &storage);

	if (status != STATUS_GOOD)
		return status;
	if (geteuid() != 0 && command->run_fn != command_check)
		return complain("only root may use mirrorlogctl");
	return (arguments.adopted != NULL ? command_adopt : command->run_fn)(&arguments);
}

/* `ret_command` stays NULL when nothing is left to do. */
static enum exit_status command_line_read(int argc, char *argv[], struct arguments *arguments,
					  const struct command **ret_command)
{
	struct option known[OPTIONS + 3] = {[OPTIONS] = {"help", no_argument, NULL, 'h'},
					    {"version", no_argument, NULL, 'V'}};
	bool given[OPTIONS] = {false};
	const struct command *command;
	enum exit_status status;
	int option, used;

	for (size_t number = 0; number < OPTIONS; number++) {
		bool is_flag = number < FIRST_SETTING && options[number].take_fn == NULL;

		known[number] = (struct option){option_name(number),
						is_flag ? no_argument : required_argument, NULL,
						OPTION_BASE + (int)number};
	}
	while ((option = getopt_long(argc, argv, "hV", known, NULL)) >= OPTION_BASE) {
		status = option_take((size_t)option - OPTION_BASE, arguments);
		if (status != STATUS_GOOD)
			return status;
		given[option - OPTION_BASE] = true;
	}
	switch (option) {
	case -1: break;
	case 'h': help_print(); return STATUS_GOOD;
	case 'V': puts("mirrorlogctl " MIRRORLOGD_VERSION); return STATUS_GOOD;
	default:
		fprintf(stderr, "Try `mirrorlogctl --help'.\n");
		return STATUS_USAGE; /* getopt_long() has said why */
	}
	if (optind == argc)
		return complain_usage("a command is missing");
	command = command_find(argc - optind, argv + optind, &used);
	if (command == NULL && strcmp(argv[optind], "spare") == 0)
		return complain_usage("spare: must be add, remove, list or use");
	if (command == NULL)
		return complain_usage("unknown command: %s", argv[optind]);
	status = options_check(command, given);
	if (status == STATUS_GOOD)
		status = words_take(command, argc - optind - used, argv + optind + used, arguments);
	if (status == STATUS_GOOD)
		*ret_command = command;
	return status;
}

static bool command_is(const char *word, int argc, char *argv[])
{
	int first = 1;

	while (first < argc && argv[first][0] == '-')
		first++;
	return first < argc && strcmp(argv[first], word) == 0;
}

int main(int argc, char *argv[])
{
	bool checks = command_is("check", argc, argv); /* getopt_long() moves the words */
	struct arguments arguments = {.run_dir = "/run/mirrorlogd", .timeout_s = -1};
	const struct command *command = NULL;
	enum exit_status status = command_line_read(argc, argv, &arguments, &command);

	/* A monitoring system would take 2 for a failed mirror, which is what it means when `check` has run. */
	if (status == STATUS_USAGE && checks)
		return HEALTH_UNKNOWN;
	if (command != NULL)
		status = run(command, &arguments);
	/* A full disk or a closed pipe is an error too. */
	return fflush(stdout) != 0 && status == STATUS_GOOD ? STATUS_FAILED : status;
}
