/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/options.h"

#define ARGUMENTS_MAX 16

static enum options_verdict parse(struct options *options, const char *const arguments[])
{
	static char words[ARGUMENTS_MAX][128];
	char *argv[ARGUMENTS_MAX + 1] = {NULL};
	int argc = 0;

	(void)snprintf(words[0], sizeof(words[0]), "mirrorlogd");
	argv[argc++] = words[0];
	for (; *arguments != NULL; arguments++, argc++) {
		assert_in_range(argc, 1, ARGUMENTS_MAX - 1);
		(void)snprintf(words[argc], sizeof(words[argc]), "%s", *arguments);
		argv[argc] = words[argc];
	}
	return options_parse(argc, argv, options);
}

#define PARSE(options, ...) parse(options, (const char *const[]){__VA_ARGS__, NULL})

static void assert_refused(const char *argument, const char *mentions)
{
	struct options options;

	assert_int_equal(PARSE(&options, argument), OPTIONS_ERROR);
	assert_non_null(strstr(options.error, mentions));
}

static void nothing_given(void **state)
{
	struct options options;

	(void)state;
	assert_int_equal(parse(&options, (const char *const[]){NULL}), OPTIONS_RUN);
	assert_false(options.foreground);
	assert_int_equal(options.cluster, CLUSTER_COROSYNC);
	assert_int_equal(options.fencing, FENCING_DLM);
	assert_int_equal(options.linger_regions, 0);
	assert_int_equal(options.window_bytes, 0);
	assert_string_equal(options.pid_file, "/run/mirrorlogd.pid");
	assert_string_equal(options.run_dir, "/run/mirrorlogd");
	assert_int_equal(options.netlink_peer, 0);
	assert_null(options.disks_dir);
	assert_null(options.table_helper);
}

static void everything_given(void **state)
{
	struct options options;

	(void)state;
	assert_int_equal(PARSE(&options, "-D", "--pidfile=/p", "--run-dir=/r", "--cluster=none",
			       "--fencing=assume", "--linger-regions=7", "--copy-window=20M"),
			 OPTIONS_RUN);
	assert_true(options.foreground);
	assert_string_equal(options.pid_file, "/p");
	assert_string_equal(options.run_dir, "/r");
	assert_int_equal(options.cluster, CLUSTER_NONE);
	assert_int_equal(options.fencing, FENCING_ASSUME);
	assert_int_equal(options.linger_regions, 7);
	assert_int_equal(options.window_bytes, 20 << 20);
}

static void values_as_separate_words(void **state)
{
	struct options options;

	(void)state;
	assert_int_equal(PARSE(&options, "--fencing", "none", "--netlink-peer", "4711", "--disks-dir", "/d",
			       "--table-helper", "/t"),
			 OPTIONS_RUN);
	assert_int_equal(options.fencing, FENCING_NONE);
	assert_int_equal(options.netlink_peer, 4711);
	assert_string_equal(options.disks_dir, "/d");
	assert_string_equal(options.table_helper, "/t");
}

static void only_debug_traces(void **state)
{
	struct options options;

	(void)state;
	assert_int_equal(PARSE(&options, "-f"), OPTIONS_RUN);
	assert_true(options.foreground);
	assert_int_equal(PARSE(&options, "--foreground"), OPTIONS_RUN);
	assert_true(options.foreground && !options.trace);
	assert_int_equal(PARSE(&options, "--debug"), OPTIONS_RUN);
	assert_true(options.foreground && options.trace);
}

static void help_and_version(void **state)
{
	struct options options;

	(void)state;
	assert_int_equal(PARSE(&options, "-h"), OPTIONS_HELP);
	assert_int_equal(PARSE(&options, "--help"), OPTIONS_HELP);
	assert_int_equal(PARSE(&options, "-V"), OPTIONS_VERSION);
	assert_non_null(strstr(options_help(), "--fencing=KIND"));
	assert_null(strstr(options_help(), "netlink-peer"));
}

static void assert_all_refused(const char *const arguments[], const char *mentions)
{
	for (; *arguments != NULL; arguments++)
		assert_refused(*arguments, mentions);
}

static void timeouts(void **state)
{
	struct options options;

	(void)state;
	assert_int_equal(PARSE(&options, "--hang-timeout=10", "--fence-timeout=0"), OPTIONS_RUN);
	assert_int_equal(options.hang_timeout_ns, UINT64_C(10000000000));
	assert_int_equal(options.fence_timeout_ns, UINT64_MAX);
	assert_int_equal(PARSE(&options, "--hang-timeout=30s", "--fence-timeout=2", "min", "--fence-delay",
			       "500ms", "--copy-window", "8.5", "MiB"),
			 OPTIONS_RUN);
	assert_int_equal(options.hang_timeout_ns, UINT64_C(30000000000));
	assert_int_equal(options.fence_timeout_ns, UINT64_C(120000000000));
	assert_int_equal(options.fence_delay_ns, 500000000);
	assert_int_equal(options.window_bytes, 17 << 19);
	assert_all_refused((const char *const[]){"--hang-timeout=", "--hang-timeout=9", "--hang-timeout=30x",
						 "--fence-timeout=-1", "--fence-timeout=86401", NULL},
			   "10 to 86400 seconds");
}

static void limits_of_numbers(void **state)
{
	struct options options;

	(void)state;
	assert_all_refused((const char *const[]){"--linger-regions=", "--linger-regions=-1",
						 "--linger-regions= 1", "--linger-regions=1K",
						 "--linger-regions=16777217", NULL},
			   "0 to 16777216 regions");
	assert_int_equal(PARSE(&options, "--linger-regions=16777216"), OPTIONS_RUN);
	assert_int_equal(options.linger_regions, 16777216);
	assert_all_refused((const char *const[]){"--copy-window=", "--copy-window=0", "--copy-window=1048575",
						 "--copy-window=1025M", "--copy-window=4x", NULL},
			   "1M to 1G");
	assert_int_equal(PARSE(&options, "--copy-window=1G"), OPTIONS_RUN);
	assert_int_equal(options.window_bytes, 1 << 30);
	assert_int_equal(PARSE(&options, "--copy-window=1024K"), OPTIONS_RUN);
	assert_int_equal(options.window_bytes, 1 << 20);
}

static uint64_t linger_ns_of(const char *argument)
{
	struct options options;

	assert_int_equal(PARSE(&options, argument), OPTIONS_RUN);
	assert_int_equal(options.linger_regions, 0); /* --linger is no abbreviation of --linger-regions */
	return options.linger_ns;
}

static void linger_takes_fractions_of_seconds(void **state)
{
	(void)state;
	assert_int_equal(linger_ns_of("-D"), 60000000000);
	assert_int_equal(linger_ns_of("--linger=0"), 0);
	assert_int_equal(linger_ns_of("--linger=0.25"), 250000000);
	assert_int_equal(linger_ns_of("--linger=1.000000001"), 1000000001);
	assert_int_equal(linger_ns_of("--linger=3600"), 3600000000000);
	assert_all_refused((const char *const[]){"--linger=", "--linger=-1", "--linger=.5", "--linger=1.",
						 "--linger=2h", "--linger=1,5", "--linger=0.0000000001",
						 "--linger=3600.1", "--linger=99999999999999999999", NULL},
			   "0 to 3600 seconds");
}

static void zero_linger_regions_disable_lingering(void **state)
{
	struct options options;

	(void)state;
	assert_int_equal(PARSE(&options, "--linger-regions=0", "--linger=9"), OPTIONS_RUN);
	assert_int_equal(options.linger_ns, 0);
	assert_int_equal(options.linger_regions, 1);
	assert_int_equal(PARSE(&options, "--linger-regions=0", "--linger-regions=2"), OPTIONS_RUN);
	assert_int_equal(options.linger_ns, 60000000000);
}

static void repair_rate_takes_suffixes(void **state)
{
	struct options options;

	(void)state;
	assert_int_equal(PARSE(&options, "-D"), OPTIONS_RUN);
	assert_int_equal(options.repair_rate_bytes, 0);
	assert_int_equal(PARSE(&options, "--repair-rate=20M"), OPTIONS_RUN);
	assert_int_equal(options.repair_rate_bytes, 20 << 20);
	assert_int_equal(PARSE(&options, "--repair-rate", "0"), OPTIONS_RUN);
	assert_all_refused((const char *const[]){"--repair-rate=", "--repair-rate=-1", "--repair-rate=1X",
						 NULL},
			   "bytes per second");
}

static void wrong_values_are_named(void **state)
{
	(void)state;
	assert_refused("--cluster=pacemaker", "--cluster=pacemaker: must be corosync or none");
	assert_refused("--fencing=", "must be dlm, program or none");
	assert_refused("--fence-program=fence", "must begin with a slash");
	assert_refused("--fence-delay=-1", "must be 0 to 3600 seconds");
	assert_refused("--pidfile=relative", "slash");
	assert_refused("--run-dir=", "slash");
	assert_refused("--disks-dir=disks", "slash");
	assert_refused("--netlink-peer=4294967296", "port number");
	assert_refused("--pidfile", "--pidfile needs a value");
	assert_refused("--nonsense", "--nonsense");
	assert_refused("-x", "-x");
	assert_refused("--foreground=yes", "--foreground=yes");
	assert_refused("-xD", "unknown option: -x");
	assert_refused("--fence=1", "--fence is ambiguous: --fence-timeout, --fence-program");
	assert_refused("stray", "stray");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(nothing_given),
	    cmocka_unit_test(everything_given),
	    cmocka_unit_test(values_as_separate_words),
	    cmocka_unit_test(only_debug_traces),
	    cmocka_unit_test(help_and_version),
	    cmocka_unit_test(timeouts),
	    cmocka_unit_test(limits_of_numbers),
	    cmocka_unit_test(linger_takes_fractions_of_seconds),
	    cmocka_unit_test(zero_linger_regions_disable_lingering),
	    cmocka_unit_test(repair_rate_takes_suffixes),
	    cmocka_unit_test(wrong_values_are_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
