/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/options.h"

#include <getopt.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "common/duration.h"
#include "common/number.h"
#include "common/option_words.h"
#include "common/rate.h"
#include "daemon/port/system/state_file.h"
#include "config.h"
#include "protocol/timeouts.h"

enum long_option {
	OPTION_PIDFILE = 256,
	OPTION_RUN_DIR,
	OPTION_STATE_DIR,
	OPTION_CLUSTER,
	OPTION_FENCING,
	OPTION_LINGER,
	OPTION_LINGER_REGIONS,
	OPTION_REPAIR_RATE,
	OPTION_COPY_WINDOW,
	OPTION_RESYNC_ZEROES,
	OPTION_WRITE_SHORTCUT,
	OPTION_WRITEBACK_LIMIT,
	OPTION_UNTHROTTLE,
	OPTION_HANG_TIMEOUT,
	OPTION_FENCE_TIMEOUT,
	OPTION_FENCE_PROGRAM,
	OPTION_FENCE_DELAY,
	OPTION_NETLINK_PEER,
	OPTION_DISKS_DIR,
	OPTION_TABLE_HELPER,
	OPTION_NO_MEASUREMENT,
};

static const struct option long_options[] = {
    {"debug", no_argument, NULL, 'D'},
    {"foreground", no_argument, NULL, 'f'},
    {"pidfile", required_argument, NULL, OPTION_PIDFILE},
    {"run-dir", required_argument, NULL, OPTION_RUN_DIR},
    {"state-dir", required_argument, NULL, OPTION_STATE_DIR},
    {"cluster", required_argument, NULL, OPTION_CLUSTER},
    {"fencing", required_argument, NULL, OPTION_FENCING},
    {"linger", required_argument, NULL, OPTION_LINGER},
    {"linger-regions", required_argument, NULL, OPTION_LINGER_REGIONS},
    {"repair-rate", required_argument, NULL, OPTION_REPAIR_RATE},
    {"copy-window", required_argument, NULL, OPTION_COPY_WINDOW},
    {"resync-zeroes", required_argument, NULL, OPTION_RESYNC_ZEROES},
    {"write-shortcut", required_argument, NULL, OPTION_WRITE_SHORTCUT},
    {"writeback-limit", required_argument, NULL, OPTION_WRITEBACK_LIMIT},
    {"unthrottle", required_argument, NULL, OPTION_UNTHROTTLE},
    {"hang-timeout", required_argument, NULL, OPTION_HANG_TIMEOUT},
    {"fence-timeout", required_argument, NULL, OPTION_FENCE_TIMEOUT},
    {"fence-program", required_argument, NULL, OPTION_FENCE_PROGRAM},
    {"fence-delay", required_argument, NULL, OPTION_FENCE_DELAY},
    {"netlink-peer", required_argument, NULL, OPTION_NETLINK_PEER},
    {"disks-dir", required_argument, NULL, OPTION_DISKS_DIR},
    {"table-helper", required_argument, NULL, OPTION_TABLE_HELPER},
    {"no-measurement", no_argument, NULL, OPTION_NO_MEASUREMENT},
    {"echo-options", no_argument, NULL, 'E'},
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'V'},
    {NULL, 0, NULL, 0},
};

static const char *const cluster_names[] = {[CLUSTER_COROSYNC] = "corosync", [CLUSTER_NONE] = "none"};
static const char *const switch_names[] = {"on", "off"};

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

const char *options_cluster_name(enum cluster_kind cluster)
{
	return cluster_names[cluster];
}

const char *options_help(void)
{
	return "Usage: mirrorlogd [OPTION]...\n"
	       "Maintain the dirty region logs of device-mapper mirrors that several nodes share.\n"
	       "\n"
	       "  -f, --foreground          stay in the foreground and log to stderr, with debug messages\n"
	       "  -D, --debug               the same, and trace the protocol\n"
	       "      --cluster=KIND        corosync (default), or none: no other host uses the mirrors\n"
	       "      --fencing=KIND        how the daemon learns that a node is dead: dlm (default),\n"
	       "                            program, or none (by `mirrorlogctl confirm-dead`)\n"
	       "      --fence-program=PATH  fences a lost node (default: the script for Pacemaker)\n"
	       "      --fence-delay=TIME    how long a lost node has to return before that (10s)\n"
	       "      --fence-timeout=TIME  have a node fenced that blocks the writes of the others for\n"
	       "                            this long (60s); 0: never\n"
	       "      --hang-timeout=TIME   fail the I/O that a multipath map has queued for this long,\n"
	       "                            if another leg works (30s); 0: never\n"
	       "      --linger-regions=N    regions that each mirror keeps marked after their last write, "
	       "so\n"
	       "                            that the next write to them does not wait (default: as many as\n"
	       "                            can be resynced in 15 s)\n"
	       "      --copy-window=SIZE    how much is resynced at a time; writes to it wait (8M)\n"
	       "      --write-shortcut=MODE on (default): busy writers bypass the daemon in marked\n"
	       "                            regions; off: every write passes through it\n"
	       "      --writeback-limit=MODE\n"
	       "                            on (default): limit the dirty page cache of mirrors and the\n"
	       "                            volumes on them to 1.4 s of writing; off: do not\n"
	       "      --unthrottle=MODE     on (default): turn off the kernel's writeback throttling on\n"
	       "                            the disks of active mirrors; off: do not\n"
	       "      --run-dir=DIR         sockets and locks (/run/mirrorlogd)\n"
	       "      --state-dir=DIR       what this node remembers of each mirror (/var/lib/mirrorlogd)\n"
	       "      --pidfile=PATH        pid file, locked while the daemon runs (/run/mirrorlogd.pid)\n"
	       "      --echo-options        print the options in /etc/default/mirrorlogd for a shell\n"
	       "  -h, --help                this text\n"
	       "  -V, --version             version\n"
	       "\n"
	       "For external tables (loaded by dmsetup or LVM) only:\n"
	       "      --linger=TIME         how long a region stays marked after its last write (60s)\n"
	       "      --repair-rate=RATE    bytes per second that the daemon copies for each log, as in\n"
	       "                            20M; 0 (default): no limit\n";
}

__attribute__((format(printf, 2, 3))) static bool refuse(struct options *options, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(options->error, sizeof(options->error), format, arguments);
	va_end(arguments);
	return false;
}

/* The index of a word in a list, or -1. */
static int word_find(const char *word, const char *const *names, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(word, names[i]) == 0)
			return (int)i;
	return -1;
}

static bool delay_parse(struct options *options, const char *name, const char *value, uint64_t *ret_ns)
{
	return (duration_parse(value, ret_ns) && *ret_ns <= OPTIONS_LINGER_MAX_S * NS_PER_S) ||
	       refuse(options, "--%s=%s: must be 0 to %d seconds, as in 0.5, 30s or 2m", name, value,
		      OPTIONS_LINGER_MAX_S);
}

static bool timeout_parse(struct options *options, const char *name, const char *value, uint64_t *ret_ns)
{
	uint64_t seconds;

	if (!duration_parse_seconds(value, OPTIONS_TIMEOUT_MAX_S, &seconds) ||
	    (seconds != 0 && seconds < TIMEOUT_MIN_S))
		return refuse(options, "--%s=%s: must be %d to %d seconds, as in 30s or 2m, or 0 for never",
			      name, value, TIMEOUT_MIN_S, OPTIONS_TIMEOUT_MAX_S);
	*ret_ns = seconds == 0 ? UINT64_MAX : seconds * NS_PER_S;
	return true;
}

static bool path_parse(struct options *options, const char *name, const char *path, const char **ret_path)
{
	/* The daemon changes its working directory. */
	if (path[0] != '/')
		return refuse(options, "--%s=%s: the path must begin with a slash", name, path);
	*ret_path = path;
	return true;
}

static bool word_parse(struct options *options, const char *name, const char *word, const char *const *names,
		       size_t count, int *ret_index)
{
	char choices[64] = "";

	*ret_index = word_find(word, names, count);
	if (*ret_index >= 0)
		return true;
	for (size_t i = 0; i + 1 < count; i++)
		(void)snprintf(choices + strlen(choices), sizeof(choices) - strlen(choices), "%s%s",
			       i > 0 ? ", " : "", names[i]);
	return refuse(options, "--%s=%s: must be %s or %s", name, word, choices, names[count - 1]);
}

static bool switch_parse(struct options *options, const char *name, const char *word, bool *ret_is_off)
{
	int index;

	if (!word_parse(options, name, word, switch_names, COUNT_OF(switch_names), &index))
		return false;
	*ret_is_off = index != 0;
	return true;
}

static bool value_parse(struct options *options, int option, const char *value, bool *linger_disabled)
{
	uint64_t number;
	int64_t size;
	int index;

	switch ((enum long_option)option) {
	case OPTION_PIDFILE: return path_parse(options, "pidfile", value, &options->pid_file);
	case OPTION_RUN_DIR: return path_parse(options, "run-dir", value, &options->run_dir);
	case OPTION_STATE_DIR: return path_parse(options, "state-dir", value, &options->state_dir);
	case OPTION_DISKS_DIR: return path_parse(options, "disks-dir", value, &options->disks_dir);
	case OPTION_TABLE_HELPER: return path_parse(options, "table-helper", value, &options->table_helper);
	case OPTION_NO_MEASUREMENT: options->no_measurement = true; return true;
	case OPTION_CLUSTER:
		if (!word_parse(options, "cluster", value, cluster_names, COUNT_OF(cluster_names), &index))
			return false;
		options->cluster = (enum cluster_kind)index;
		return true;
	case OPTION_FENCING:
		/* `assume` is for tests, like the last options of the list, and so is not offered. */
		index = word_find(value, FENCING_NAMES, FENCING_MODES);
		if (index < 0)
			return refuse(options, "--fencing=%s: must be dlm, program or none", value);
		options->fencing = (enum fencing)index;
		return true;
	case OPTION_LINGER: return delay_parse(options, "linger", value, &options->linger_ns);
	case OPTION_LINGER_REGIONS:
		if (!number_parse(value, OPTIONS_LINGER_REGIONS_MAX, &number))
			return refuse(options, "--linger-regions=%s: must be 0 to %d regions", value,
				      OPTIONS_LINGER_REGIONS_MAX);
		/* Both cores read 0 as "default". Managed mirrors keep one region at least. */
		options->linger_regions = number == 0 ? 1 : (uint32_t)number;
		*linger_disabled = number == 0;
		return true;
	case OPTION_REPAIR_RATE:
		if (!rate_parse(value, &size))
			return refuse(options, "--repair-rate=%s: must be bytes per second, as in 20M",
				      value);
		options->repair_rate_bytes = (uint64_t)size;
		return true;
	case OPTION_COPY_WINDOW:
		if (!size_parse(value, &size) || size < OPTIONS_COPY_WINDOW_MIN ||
		    size > OPTIONS_COPY_WINDOW_MAX)
			return refuse(options, "--copy-window=%s: must be 1M to 1G", value);
		options->window_bytes = (uint64_t)size;
		return true;
	/* It has no effect. But to refuse an option of release 0.7 would leave a node without a daemon during its upgrade. */
	case OPTION_RESYNC_ZEROES: return true;
	case OPTION_WRITE_SHORTCUT:
		return switch_parse(options, "write-shortcut", value, &options->no_shortcut);
	case OPTION_WRITEBACK_LIMIT:
		return switch_parse(options, "writeback-limit", value, &options->no_writeback_limit);
	case OPTION_UNTHROTTLE: return switch_parse(options, "unthrottle", value, &options->no_unthrottle);
	case OPTION_HANG_TIMEOUT:
		return timeout_parse(options, "hang-timeout", value, &options->hang_timeout_ns);
	case OPTION_FENCE_TIMEOUT:
		return timeout_parse(options, "fence-timeout", value, &options->fence_timeout_ns);
	case OPTION_FENCE_PROGRAM:
		return path_parse(options, "fence-program", value, &options->fence_program);
	case OPTION_FENCE_DELAY: return delay_parse(options, "fence-delay", value, &options->fence_delay_ns);
	case OPTION_NETLINK_PEER:
		if (!number_parse(value, UINT32_MAX, &number))
			return refuse(options, "--netlink-peer=%s: must be a port number", value);
		options->netlink_peer = (uint32_t)number;
		return true;
	}
	return refuse(options, "unknown option");
}

static void defaults_set(struct options *options)
{
	*options = (struct options){
	    .pid_file = "/run/mirrorlogd.pid",
	    .run_dir = "/run/mirrorlogd",
	    .cluster = CLUSTER_COROSYNC,
	    .fencing = FENCING_DLM,
	    .fence_program = FENCE_PROGRAM_DEFAULT,
	    .fence_delay_ns = 10 * NS_PER_S,
	    .linger_ns = LINGER_DEFAULT_S * NS_PER_S,
	};
}

enum options_verdict options_parse(int argc, char *argv[], struct options *ret_options)
{
	bool linger_disabled = false;
	char quantity[QUANTITY_BYTES];
	const char *value;
	int option;

	defaults_set(ret_options);
	optind = 0; /* glibc: begin with the first word again */
	while ((option = getopt_long(argc, argv, ":DfhV", long_options, NULL)) != -1) {
		switch (option) {
		case 'D': ret_options->foreground = ret_options->trace = true; break;
		case 'f': ret_options->foreground = true; break;
		case 'E': return OPTIONS_ECHO;
		case 'h': return OPTIONS_HELP;
		case 'V': return OPTIONS_VERSION;
		case ':':
		case '?':
			option_explain_refusal(long_options, optopt, argv[optind - 1], ret_options->error,
					       sizeof(ret_options->error));
			return OPTIONS_ERROR;
		default:
			value = optarg != NULL ? optarg : "";
			optind += quantity_join(&value, argv + optind, argc - optind, quantity);
			if (!value_parse(ret_options, option, value, &linger_disabled))
				return OPTIONS_ERROR;
		}
	}
	if (optind < argc) {
		(void)refuse(ret_options, "unexpected argument: %s", argv[optind]);
		return OPTIONS_ERROR;
	}
	/* Tests with fake disks leave nothing on the host. */
	if (ret_options->state_dir == NULL)
		ret_options->state_dir = ret_options->disks_dir != NULL ? ret_options->run_dir
									: STATE_DIR_DEFAULT;
	if (linger_disabled)
		ret_options->linger_ns = 0;
	return OPTIONS_RUN;
}
