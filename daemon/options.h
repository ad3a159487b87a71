/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The command line of mirrorlogd. Parsing has no side effects and prints nothing. */
#ifndef DAEMON_OPTIONS_H
#define DAEMON_OPTIONS_H

#include <stdint.h>

#include "daemon/port/cluster/cluster.h"

enum cluster_kind { CLUSTER_COROSYNC, CLUSTER_NONE };

/* OPTIONS_ERROR: `error` says why. */
enum options_verdict { OPTIONS_RUN, OPTIONS_ECHO, OPTIONS_HELP, OPTIONS_VERSION, OPTIONS_ERROR };

#define OPTIONS_ERROR_BYTES	   192
#define OPTIONS_LINGER_MAX_S	   3600
#define OPTIONS_LINGER_REGIONS_MAX (16 * 1024 * 1024)
#define OPTIONS_TIMEOUT_MAX_S	   86400
#define OPTIONS_COPY_WINDOW_MIN	   (INT64_C(1) << 20)
#define OPTIONS_COPY_WINDOW_MAX	   (INT64_C(1) << 30)

/* Strings are borrowed from argv, or static. */
struct options {
	bool foreground; /* -f or -D */
	bool trace;	 /* -D */
	const char *pid_file;
	const char *run_dir;
	const char *state_dir;
	enum cluster_kind cluster;
	enum fencing fencing;
	const char *fence_program;
	uint64_t fence_delay_ns;
	bool no_shortcut, no_writeback_limit, no_unthrottle;
	uint32_t linger_regions;		    /* 0: the core decides */
	uint64_t window_bytes;			    /* 0: the core's default */
	uint64_t hang_timeout_ns, fence_timeout_ns; /* as in struct core_config */
	/* For external tables only. */
	uint64_t linger_ns;	    /* 0: cleared regions do not stay marked */
	uint64_t repair_rate_bytes; /* per second and log; 0: no limit */
	/* For tests, not in the manual. */
	uint32_t netlink_peer;	  /* port number of a stand-in for the kernel; 0: the kernel */
	const char *disks_dir;	  /* see struct port_config */
	const char *table_helper; /* see struct port_config */
	bool no_measurement;	  /* see struct port_config */
	char error[OPTIONS_ERROR_BYTES];
};

/* Uses getopt_long(3): one thread at a time, and argv may be permuted. */
enum options_verdict options_parse(int argc, char *argv[], struct options *ret_options);

/* The text of --help. Static. */
const char *options_help(void);

/* The word of the option. Static. */
const char *options_cluster_name(enum cluster_kind cluster);

#endif
