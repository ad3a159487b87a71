/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The command line of mirrorlogctl. */
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/duration.h"
#include "common/rate.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/name.h"
#include "daemon/ctl/watch.h"

static const char help[] =
    "Usage: mirrorlogctl COMMAND [ARGUMENT]... [OPTION]...\n"
    "Create, activate and repair mirrors of two disks that a cluster shares.\n"
    "An existing mirror's NAME can also be given as its UUID, or as /dev/mapper/NAME.\n"
    "\n"
    "Without a daemon:\n"
    "  create NAME --leg DISK --leg DISK   create a mirror; shows what is on the disks, and\n"
    "                                      refuses a disk that is not blank\n"
    "      --leg missing                   start with one leg; see add\n"
    "      --size SIZE                     leave the rest of the disks unused\n"
    "      --wipe                          erase the existing signatures on the disks\n"
    "      --assume-clean                  skip the initial resync: the disks are identical\n"
    "      --region-size SIZE              for example 512K; the default depends on disk size\n"
    "      --nodes N                       nodes 1 to N may use the mirror (16)\n"
    "  destroy NAME                        erase the mirror's superblocks from its disks\n"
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
    "  activate NAME [--degraded]          create /dev/mapper/NAME; --degraded: with one leg\n"
    "  deactivate NAME | --all             remove that device, or those of all mirrors\n"
    "\n"
    "On any node where the mirror is active, with effect on all nodes:\n"
    "  fail NAME DISK                      stop writing to this disk\n"
    "  re-add NAME DISK                    use it again, and resync the writes that it missed\n"
    "  replace NAME OLD NEW [--wipe]       rebuild the leg in full on another disk\n"
    "  add NAME DISK [--wipe]              give a mirror with a missing leg its second disk\n"
    "  spare add NAME DISK [--wipe]        reserve a disk to replace a leg that fails\n"
    "  spare use NAME                      replace the leg that is out with a spare now\n"
    "      --automatic                     with re-add too: only if that leg had an error\n"
    "  set NAME [--json]                   show or change the mirror's settings\n"
    "      --spare-after TIME|off          use a spare when a leg has been out for so long\n"
    "      --re-add-after TIME|off         re-add a disk that all nodes have reached so long\n"
    "  grow NAME [--size SIZE]             extend the mirror to that size, or that of its disks\n"
    "  verify NAME | --all [--json]        compare the legs\n"
    "      --repair                        resync the differences\n"
    "      --list                          list the ranges that differ\n"
    "      --older-than TIME               only if no node has done so for that long, as in 25d\n"
    "      --cancel                        end a comparison, on whichever node it runs\n"
    "      --fail-on-mismatch              exit with status 4 if they differ\n"
    "  copy pause|resume                   pause or resume resync on all nodes\n"
    "  copy rate RATE                      limit resync and verify to RATE bytes per second for\n"
    "                                      each node and mirror, as in 20M; 0: no limit\n"
    "  confirm-dead NODE                   confirm that a node is off, so that its regions are\n"
    "                                      resynced. Data is lost if it is still running\n"
    "\n"
    "For external tables (loaded by dmsetup or LVM) on this node; confirm-dead applies too:\n"
    "  repair pause|resume                 stop or continue the copies that the daemon makes\n"
    "  repair throttle UUID|--all RATE     limit them to RATE bytes per second; 0: no limit\n"
    "  fail-kept [UUID]                    without quorum: fail the writes that wait for it\n"
    "\n"
    "Monitoring:\n"
    "  status [NAME] [--json]              show the state, any problem, and the next command\n"
    "  check [NAME]                        one line and an exit status for monitoring\n"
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

/* --- options --- */

enum {
	RUN_DIR = 1,
	JSON = 2,
	DEGRADED = 4,
	REPAIR = 8,
	WIPE = 16,
	ASSUME_CLEAN = 32,
	LEG = 64,
	REGION_SIZE = 128,
	NODES = 256,
	DISKS_DIR = 512,
	ALL = 1024,
	FORCE = 2048,
	ASSUME_INACTIVE = 4096,
	FAIL_ON_MISMATCH = 8192,
	SIZE = 16384,
	TIMEOUT = 1 << 15,
	AUTOMATIC = 1 << 16,
	CANCEL = 1 << 17,
	LIST = 1 << 18,
	OLDER_THAN = 1 << 19,
	SPARE_AFTER = 1 << 20,
	RE_ADD_AFTER = 1 << 21
};
#define ANYWHERE (RUN_DIR | DISKS_DIR)

/* The value that getopt_long() returns is the option's bit. */
static const struct option options[] = {
    {"run-dir", required_argument, NULL, RUN_DIR},
    {"json", no_argument, NULL, JSON},
    {"degraded", no_argument, NULL, DEGRADED},
    {"repair", no_argument, NULL, REPAIR},
    {"fail-on-mismatch", no_argument, NULL, FAIL_ON_MISMATCH},
    {"wipe", no_argument, NULL, WIPE},
    {"assume-clean", no_argument, NULL, ASSUME_CLEAN},
    {"leg", required_argument, NULL, LEG},
    {"region-size", required_argument, NULL, REGION_SIZE},
    {"nodes", required_argument, NULL, NODES},
    {"size", required_argument, NULL, SIZE},
    {"timeout", required_argument, NULL, TIMEOUT},
    {"automatic", no_argument, NULL, AUTOMATIC},
    {"cancel", no_argument, NULL, CANCEL},
    {"list", no_argument, NULL, LIST},
    {"older-than", required_argument, NULL, OLDER_THAN},
    {"spare-after", required_argument, NULL, SPARE_AFTER},
    {"re-add-after", required_argument, NULL, RE_ADD_AFTER},
    {"all", no_argument, NULL, ALL},
    {"force", no_argument, NULL, FORCE},
    {"assume-inactive", no_argument, NULL, ASSUME_INACTIVE},
    {"disks-dir", required_argument, NULL, DISKS_DIR}, /* for tests */
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'V'},
    {NULL, 0, NULL, 0},
};

static enum exit_status leg_take(const char *disk, struct arguments *arguments)
{
	if (arguments->leg_count == LEGS)
		return complain_usage("a mirror has two legs, no more");
	arguments->legs[arguments->leg_count++] = disk;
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

	if (!rate_parse(text, &nodes) || nodes < 1 || nodes > AREAS_MAX)
		return complain_usage("--nodes %s: must be 1 to %d", text, AREAS_MAX);
	arguments->nodes = (uint32_t)nodes;
	return STATUS_GOOD;
}

static enum exit_status size_take(const char *text, struct arguments *arguments)
{
	int64_t bytes;

	if (!rate_parse(text, &bytes) || bytes == 0 || bytes % BLOCK_BYTES != 0)
		return complain_usage("--size %s: must be a multiple of 4K, as in 100G", text);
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

static enum exit_status delay_take(const char *option, const char *text, bool may_be_off,
				   int32_t *ret_seconds)
{
	uint64_t seconds = 0;

	if (!(may_be_off && strcmp(text, "off") == 0) &&
	    (!duration_parse(text, &seconds) || seconds == 0 || seconds > UPKEEP_DELAY_MAX_S))
		return complain_usage("%s %s: must be a time from 1s to 366d, as in 90s, 10m, 2h or 25d%s",
				      option, text, may_be_off ? ", or off" : "");
	*ret_seconds = (int32_t)seconds;
	return STATUS_GOOD;
}

static enum exit_status option_take(int option, struct arguments *arguments)
{
	switch (option) {
	case RUN_DIR: arguments->run_dir = optarg; return STATUS_GOOD;
	case DISKS_DIR: arguments->disks_dir = optarg; return STATUS_GOOD;
	case JSON: arguments->json = true; return STATUS_GOOD;
	case DEGRADED: arguments->degraded = true; return STATUS_GOOD;
	case REPAIR: arguments->repair = true; return STATUS_GOOD;
	case FAIL_ON_MISMATCH: arguments->fail_on_mismatch = true; return STATUS_GOOD;
	case WIPE: arguments->wipe = true; return STATUS_GOOD;
	case ALL: arguments->all = true; return STATUS_GOOD;
	case ASSUME_CLEAN: arguments->assume_clean = true; return STATUS_GOOD;
	case FORCE: arguments->force = true; return STATUS_GOOD;
	case ASSUME_INACTIVE: arguments->assume_inactive = true; return STATUS_GOOD;
	case AUTOMATIC: arguments->automatic = true; return STATUS_GOOD;
	case CANCEL: arguments->cancel = true; return STATUS_GOOD;
	case LIST: arguments->list = true; return STATUS_GOOD;
	case OLDER_THAN: return delay_take("--older-than", optarg, false, &arguments->age_s);
	case SPARE_AFTER: return delay_take("--spare-after", optarg, true, &arguments->spare_after_s);
	case RE_ADD_AFTER: return delay_take("--re-add-after", optarg, true, &arguments->re_add_after_s);
	case LEG: return leg_take(optarg, arguments);
	case REGION_SIZE: return region_size_take(optarg, arguments);
	case SIZE: return size_take(optarg, arguments);
	case TIMEOUT: return timeout_take(optarg, arguments);
	case NODES: return nodes_take(optarg, arguments);
	default:
		fprintf(stderr, "Try `mirrorlogctl --help'.\n");
		return STATUS_USAGE; /* getopt_long() has said why */
	}
}

/* --- commands --- */

struct command {
	const char *word;
	command_fn *run_fn;
	enum name_kind name_kind;
	unsigned options; /* that it knows */
	int least, most;  /* words after it */
	const char *usage;
};

static const struct command commands[] = {
    {"create", command_create, NAME_NONE, WIPE | ASSUME_CLEAN | LEG | REGION_SIZE | NODES | SIZE, 1, 1,
     "NAME --leg DISK --leg DISK [--wipe] [--assume-clean] [--region-size SIZE] [--nodes N] [--size SIZE]"},
    {"destroy", command_destroy, NAME_ON_DISKS, 0, 1, 1, "NAME"},
    {"rename", command_rename, NAME_ON_DISKS, ASSUME_INACTIVE, 2, 2, "NAME NEWNAME [--assume-inactive]"},
    {"scan", command_scan, NAME_NONE, 0, 0, 0, ""},
    {"examine", command_examine, NAME_NONE, JSON, 1, 1, "DISK [--json]"},
    {"keep", command_keep, NAME_ON_DISKS, FORCE | ASSUME_INACTIVE, 2, 2,
     "NAME DISK [--force] [--assume-inactive]"},
    {"identify", command_identify, NAME_NONE, 0, 1, 1, "DISK"},
    {"activate", command_activate, NAME_ON_DISKS, DEGRADED, 1, 1, "NAME [--degraded]"},
    {"deactivate", command_deactivate, NAME_ACTIVE, ALL, 0, 1, "NAME | --all"},
    {"fail", command_fail, NAME_LEGS, 0, 2, 2, "NAME DISK"},
    {"re-add", command_re_add, NAME_LEGS, AUTOMATIC, 2, 2, "NAME DISK"},
    {"replace", command_replace, NAME_LEGS, WIPE, 3, 3, "NAME OLD NEW [--wipe]"},
    {"add", command_add, NAME_LEGS, WIPE, 2, 2, "NAME DISK [--wipe]"},
    {"grow", command_grow, NAME_ACTIVE, SIZE, 1, 1, "NAME [--size SIZE]"},
    {"spare add", command_spare_add_or_use, NAME_LEGS, WIPE, 2, 2, "NAME DISK [--wipe]"},
    {"spare remove", command_spare_remove, NAME_ON_DISKS, 0, 2, 2, "NAME DISK"},
    {"spare list", command_spare_list, NAME_ON_DISKS, JSON, 0, 1, "[NAME] [--json]"},
    {"spare use", command_spare_add_or_use, NAME_LEGS, AUTOMATIC, 1, 1, "NAME"},
    {"set", command_set, NAME_ACTIVE, SPARE_AFTER | RE_ADD_AFTER | JSON, 1, 1,
     "NAME [--spare-after TIME|off] [--re-add-after TIME|off] [--json]"},
    {"verify", command_verify, NAME_ACTIVE,
     REPAIR | FAIL_ON_MISMATCH | ALL | LIST | JSON | OLDER_THAN | CANCEL, 0, 1,
     "NAME | --all [--repair] [--fail-on-mismatch] [--list] [--json] [--older-than TIME] [--cancel]"},
    {"copy", command_copy, NAME_NONE, 0, 1, 2, "pause | resume | rate RATE"},
    {"confirm-dead", command_confirm_dead, NAME_NONE, 0, 1, 1, "NODE"},
    {"repair", command_repair, NAME_EXTERNAL, ALL, 1, 3, "pause | resume | throttle UUID|--all RATE"},
    {"fail-kept", command_fail_kept, NAME_EXTERNAL, 0, 0, 1, "[UUID]"},
    {"status", command_status, NAME_WATCHED, JSON, 0, 1, "[NAME] [--json]"},
    {"check", command_check, NAME_WATCHED, 0, 0, 1, "[NAME]"},
    {"wait", command_wait, NAME_ACTIVE, TIMEOUT, 1, 1, "NAME [--timeout SECONDS]"},
    {"events", command_events, NAME_NONE, 0, 0, 0, ""},
    {"metrics", command_metrics, NAME_NONE, 0, 0, 0, ""},
    {"dump", command_dump, NAME_NONE, 0, 0, 0, ""},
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

static enum exit_status options_check(const struct command *command, unsigned given)
{
	for (const struct option *option = options; option->name != NULL; option++) {
		if ((given & (unsigned)option->val & ~(command->options | ANYWHERE)) == 0)
			continue;
		(void)complain("%s has no option --%s", command->word, option->name);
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

static enum exit_status words_take(const struct command *command, int count, char *words[],
				   struct arguments *arguments)
{
	if (count < command->least || count > command->most ||
	    (command->run_fn == command_create && arguments->leg_count != LEGS) ||
	    ((command->run_fn == command_deactivate || command->run_fn == command_verify) &&
	     arguments->all == (count > 0)))
		return usage_print(command);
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
	return command->run_fn(&arguments);
}

/* `ret_command` stays NULL when nothing is left to do. */
static enum exit_status command_line_read(int argc, char *argv[], struct arguments *arguments,
					  const struct command **ret_command)
{
	const struct command *command;
	enum exit_status status;
	unsigned given = 0;
	int option, used;

	while ((option = getopt_long(argc, argv, "hV", options, NULL)) != -1) {
		if (option == 'h' || option == 'V') {
			fputs(option == 'h' ? help : "mirrorlogctl " MIRRORLOGD_VERSION "\n", stdout);
			return STATUS_GOOD;
		}
		status = option_take(option, arguments);
		if (status != STATUS_GOOD)
			return status;
		given |= (unsigned)option;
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
	struct arguments arguments = {.run_dir = "/run/mirrorlogd",
				      .timeout_s = -1,
				      .spare_after_s = SETTING_UNCHANGED,
				      .re_add_after_s = SETTING_UNCHANGED};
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
