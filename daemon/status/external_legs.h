/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes the legs of external tables and their errors in words. */
#ifndef DAEMON_STATUS_EXTERNAL_LEGS_H
#define DAEMON_STATUS_EXTERNAL_LEGS_H

#include "daemon/core/external/status.h"

/* Enough for /dev/mapper and the longest name of a device. */
#define LEG_PATH_BYTES (TARGET_NAME_BYTES + 16)
#define LEG_TEXT_BYTES (LEG_PATH_BYTES + 144)

/* Finds the path of a device, such as /dev/sdb, and its WWID. Each function returns a borrowed text, or NULL if it is unknown. */
struct leg_namer {
	const char *(*path_fn)(void *context, struct device_id device); /* NULL: no path is known */
	const char *(*wwid_fn)(void *context, struct device_id device); /* NULL: no WWID is known */
	void *context;
};

/* A printable text. Use it in place: printf("%s", leg_title(namer, leg, 1).text). */
struct leg_text {
	char text[LEG_TEXT_BYTES];
};

/* "/dev/sdb", or "8:16" if the path is unknown. */
struct leg_text leg_path(const struct leg_namer *namer, struct device_id device);

/* "leg 1 (/dev/sdb)" */
struct leg_text leg_title(const struct leg_namer *namer, const struct external_leg_status *leg,
			  unsigned position);

/* "a copy to leg 1 (/dev/sdb) failed at sector 4096". The leg must have an error. */
struct leg_text leg_error_text(const struct leg_namer *namer, const struct external_leg_status *leg,
			       unsigned position);

/* The position of the first leg that has one of these LEG_ERROR_ bits; the number of legs if none has. */
unsigned leg_find_error(const struct external_table_status *table, unsigned errors);

/* A leg that could take the place of the first one; 0 if there is none. */
unsigned leg_find_complete(const struct external_log_status *log, const struct external_table_status *table);

#define LEG_ERROR_LOST (LEG_ERROR_WRITE | LEG_ERROR_COPY)
#define LEG_ERROR_ANY  (LEG_ERROR_READ | LEG_ERROR_LOST)

#endif
