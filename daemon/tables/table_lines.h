/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the device-mapper devices of a mirror are called, and their tables (dmsetup(8)). No I/O.
 *
 *   NAME                  delay READ ROUTE FLUSH: sends reads to NAME:read, writes to NAME:route and flushes to NAME:flush,
 *                         without a delay. Without the write shortcut, writes go to NAME:logged.
 *                         An adopted mirror has one such target for each segment (protocol/disk/segments.h)
 *   NAME:standby          takes the place of NAME on a standby, and only holds the devices below; see standby.h
 *   NAME:route            linear segments, which lead to NAME:direct or to NAME:logged
 *   NAME:direct           a mirror of all legs that needs no daemon; once it is withdrawn, linear to NAME:logged
 *   NAME:read             with two or more good legs, a mirror of the leg that is read and NAME:logged that needs no daemon;
 *                         otherwise linear to the source's leg
 *   NAME:spread           switch LEGS: with spread reads, NAME:read lists it instead of a leg; see spread.h
 *   NAME:logged           the mirror of all legs with the daemon's log: the source, then the others by rank
 *   NAME:flush            the same mirror as NAME:logged. It gets only flushes, so that they have a worker thread of their own
 *   NAME-leg0 to -leg3    the leg with that index: what it is, its table says
 *       good              linear DISK: read and written there
 *       building          delay SOURCE DISK: read from the source's disk, written there
 *       out               delay SOURCE NAME-zero: read from the source's disk; writes vanish
 *   NAME-zero             swallows writes; exists while a leg is out
 *   NAME:anchor           linear LOOP: the last target of NAME:logged and of each leg; see cache_anchor.h
 *
 * NAME:read and NAME:route end with table_line_reservation_stop().
 */
#ifndef DAEMON_TABLE_LINES_H
#define DAEMON_TABLE_LINES_H

#include "protocol/local/table_plan.h"

/* The devices of a mirror: 0 .. LEGS - 1 are its legs. */
enum {
	DEVICE_ZERO = LEGS,
	DEVICE_ANCHOR,
	DEVICE_LOGGED,
	DEVICE_FLUSH,
	DEVICE_SPREAD,
	DEVICE_READER,
	DEVICE_DIRECT,
	DEVICE_ROUTE,
	DEVICE_STANDBY,
	DEVICE_MIRROR,
	DEVICES
};

/* Enough for the longest of device-mapper, with the NUL. */
#define DEVICE_NAME_BYTES 128
#define DEVICE_UUID_BYTES 129

void device_name(const char *mirror, unsigned device, char ret_name[DEVICE_NAME_BYTES]);

/* NAME:leg0 and so on, for an internal device whose usual name is taken. No mirror or logical volume has a colon in its name. */
void device_fallback_name(const char *mirror, unsigned device, char ret_name[DEVICE_NAME_BYTES]);

/* True if `name` is one that the table helper gives to that device. */
bool device_name_is_usual(const char *mirror, unsigned device, const char *name);

/*
 * The uuid of a device in device-mapper. That of NAME says which mirror it is. The others look like uuids of
 * LVM's internal volumes, so that LVM does not use what it would find there (hazard K10).
 */
void device_uuid(const struct uuid *mirror, unsigned device, char ret_uuid[DEVICE_UUID_BYTES]);

/* Returns false when this is not the uuid of a DEVICE_MIRROR. */
bool device_uuid_parse(const char *text, struct uuid *ret_mirror);

/* Returns false when this is not the uuid of a DEVICE_LOGGED. */
bool device_logged_uuid_parse(const char *text, struct uuid *ret_mirror);

bool device_uuid_is_of_leg(const char *text);
bool device_uuid_is_of_anchor(const char *text);
bool device_uuid_is_of_flush(const char *text);

/* A table of one target. */
#define SIDES_MAX (LEGS + 1) /* devices of a mirror target: NAME:read can list every leg and NAME:logged */

struct table_line {
	uint64_t sectors;
	char type[16];
	char parameters[256];
};

void table_line_zero(const struct table_plan *plan, struct table_line *ret_line);
void table_line_leg(const struct table_plan *plan, unsigned leg, struct device_number zero,
		    struct table_line *ret_line);
void table_line_logged(const struct table_plan *plan, const struct device_number legs[LEGS],
		       struct table_line *ret_line);
void table_line_reader(const struct table_plan *plan, const struct device_number legs[LEGS],
		       struct device_number logged, struct table_line *ret_line);
void table_line_spread(const struct table_plan *plan, const struct device_number legs[LEGS],
		       struct table_line *ret_line);
void table_line_direct(const struct table_plan *plan, const struct device_number legs[LEGS],
		       struct table_line *ret_line);
void table_line_linear(struct device_number device, uint64_t offset_sectors, uint64_t sectors,
		       struct table_line *ret_line);

/*
 * A last target for NAME:read and NAME:route, beyond the size of NAME. The kernel passes no persistent reservation through a table
 * with several targets (hazard K30, reservations). These two devices get no flushes, so the target costs nothing.
 */
void table_line_reservation_stop(struct device_number logged, struct table_line *ret_line);

/* Returns the number of targets, one for each segment. */
unsigned table_lines_top(const struct table_plan *plan, struct device_number reader,
			 struct device_number writer, struct device_number flush,
			 struct table_line ret_lines[SEGMENTS_MAX]);

bool table_line_is_mirror(const struct table_line *line);
bool table_line_is_stripe(const struct table_line *line);

/* Compare with what device-mapper reports, which may end with a space. */
bool table_line_equal(const struct table_line *a, const struct table_line *b);

/* The status of a mirror target, in the order of its table. */
struct mirror_status {
	unsigned count;
	struct device_number devices[SIDES_MAX];
	char letters[SIDES_MAX + 1];
};

/* Returns false when the text is no such status. */
bool mirror_status_parse(const char *text, struct mirror_status *ret_status);

/* Likewise for a mirror or a single stripe. NAME:direct has no such status once it is withdrawn. */
bool legs_status_parse(const struct table_line *line, struct mirror_status *ret_status);

/* 0 if the table does not list that device. */
char mirror_status_letter(const struct mirror_status *status, struct device_number device);

#endif
