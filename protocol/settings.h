/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The per-mirror settings of `mirrorlogctl set`. The option, its usage, help and completion, the control
 * request, the status JSON and the disk and wire encodings all follow from the table SETTINGS. To add a
 * setting:
 *
 *   1. Add a row with the next number (see below). Never change or reuse a number, because it is the
 *      setting's place in the formats.
 *   2. Read superblock.upkeep.settings.values[SETTING_...] in the logic, and test that. The value 0 means
 *      off, and must be safe at any time.
 *   3. Describe the option in mirrorlogctl(8), and its JSON key in protocol/JSON; tests/lint/manual checks
 *      that.
 *   4. List its number under UPKEEP in protocol/FORMATS.
 *   5. The previous release ignores the setting. If that matters, announce its FEATURE_SETTING(), and let
 *      `set` require that flag.
 *
 * The formats have room for the numbers 0 to 15, of which 12 to 14 are taken by internal values below. So the
 * next number is 15. It needs no change of format, but leaves a gap in the table, which needs these changes:
 *
 *   1. Define SETTINGS_KNOWN as 16, and drop the assertion in settings.c.
 *   2. Leave the rows without an option out of option_list(), and out of each loop over the table.
 *   3. Widen the bit set of request members in local/control.c to 64 bits.
 *   4. Adapt test_healing.c, which uses 15 as an unknown setting.
 *
 * Older releases drop or refuse a number above 15. Such a setting needs a new extension record (extension.h),
 * written only while all daemons in the group announce a new feature flag.
 */
#ifndef PROTOCOL_SETTINGS_H
#define PROTOCOL_SETTINGS_H

#include <stdint.h>

/* ROW(constant, number, option, name of its argument, kind and member, help) */
#define SETTINGS(ROW)                                                                                        \
	ROW(SETTING_SPARE_AFTER, 0, "spare-after", "TIME", SETTING_TIME("spare_after"),                      \
	    "use a spare when a leg has been out for so long")                                               \
	ROW(SETTING_RE_ADD_AFTER, 1, "re-add-after", "TIME", SETTING_TIME("re_add_after"),                   \
	    "re-add a disk that all nodes have reached so long")                                             \
	ROW(SETTING_TIE_LEG, 2, "tie-leg", "LEG", SETTING_LEG("tie_leg"), "the site of this leg wins a tie") \
	ROW(SETTING_LOCAL_READS, 3, "local-reads", "on", SETTING_SWITCH("local_reads"),                      \
	    "each node reads from the leg at its site")                                                      \
	ROW(SETTING_LEG0_NODES, 4, "leg0-nodes", "NODES", SETTING_NODES("leg0_nodes"),                       \
	    "the nodes at the site of leg 0, as in 1,2")                                                     \
	ROW(SETTING_LEG1_NODES, 5, "leg1-nodes", "NODES", SETTING_NODES("leg1_nodes"), "the same for leg 1") \
	ROW(SETTING_LEG2_NODES, 6, "leg2-nodes", "NODES", SETTING_NODES("leg2_nodes"), "the same for leg 2") \
	ROW(SETTING_LEG3_NODES, 7, "leg3-nodes", "NODES", SETTING_NODES("leg3_nodes"), "the same for leg 3") \
	ROW(SETTING_START_AFTER, 8, "start-after", "TIME", SETTING_TIME("start_after"),                      \
	    "then start without a disk, if nothing is lost")                                                 \
	ROW(SETTING_KEEP_SOURCE, 9, "keep-source", "on", SETTING_SWITCH("keep_source"),                      \
	    "a slow leg stays the source of reads")                                                          \
	ROW(SETTING_SPREAD_READS, 10, "spread-reads", "on", SETTING_SWITCH("spread_reads"),                  \
	    "each node reads from all legs in sync")                                                         \
	ROW(SETTING_ONE_WRITER, 11, "shared", "on", SETTING_OFF_SWITCH("one_writer", "shared"),              \
	    "all nodes may write at once")

#define SETTINGS_MAX   16 /* how many settings the disk and wire formats have room for */
#define SETTINGS_FIXED 2  /* the settings below this number are always encoded, and have no feature flag */

/* An internal value that `mirrorlogctl set` does not offer: the mirror's permanent sector size (fit.h). */
#define SETTING_SECTOR_BYTES 14

/*
 * Internal values that `mirrorlogctl set` does not offer: the last two decisions that gave up disks by force,
 * as `activate --degraded` does (lineage.h).
 */
#define SETTING_EARLIER_FORCED 12
#define SETTING_LAST_FORCED    13

#define SETTING_TIME_MAX_S (366 * 24 * 3600)

#define SETTING_CONSTANT(constant, number, ...) constant = (number),
enum { SETTINGS(SETTING_CONSTANT) };

/* A duplicate number or a gap makes the initializer of `setting_table` fail to compile. */
#define SETTING_PLACE(constant, ...) constant##_PLACE,
enum { SETTINGS(SETTING_PLACE) SETTINGS_KNOWN };

enum setting_kind {
	SETTING_IS_TIME, /* in seconds */
	SETTING_IS_LEG,	 /* the value is the leg's number plus 1 */
	SETTING_IS_SWITCH,
	SETTING_IS_OFF_SWITCH, /* the value is inverted: 1 if the option and the JSON key say off */
	SETTING_IS_NODES,      /* the value has bit (node ID - 1) for each node */
};

struct setting {
	/* mirrorlogctl's option, the name of its argument, and its help text. */
	const char *option, *argument, *help;
	/*
	 * The setting's JSON member in a request to the daemon, and the error message for a bad value there.
	 */
	const char *member, *refusal;
	const char *key; /* the setting's key in JSON output */
	enum setting_kind kind;
	uint32_t max;
};

extern const struct setting setting_table[SETTINGS_KNOWN];

/* The settings that a command changes, by number. A zeroed struct changes nothing. */
struct settings_change {
	bool given[SETTINGS_MAX];
	uint32_t values[SETTINGS_MAX];
};

static inline void settings_change_set(struct settings_change *change, unsigned number, uint32_t value)
{
	change->given[number] = true;
	change->values[number] = value;
}

#endif
