/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Brings one device of a managed mirror into its target state. Errors are as in device.h. */
#ifndef DAEMON_TABLES_SPEC_H
#define DAEMON_TABLES_SPEC_H

#include "daemon/tables/device.h"

struct device_spec {
	char name[DEVICE_NAME_BYTES], uuid[DEVICE_UUID_BYTES];
	struct table_line line;
	struct table_line tail[SEGMENTS_MAX - 1]; /* further targets */
	unsigned tail_count;
	bool internal; /* any device but NAME */
	bool replace;  /* reload the table even if it is unchanged */
	bool flush;    /* fail the writes that the old table holds (hazard K7) */
	unsigned
	    patience_ms; /* give up a suspend after this time; 0: never. Not for a mirror target (hazard K4) */
	bool awaits_drain; /* that time begins again whenever requests complete */
};

struct layer {
	struct device_spec spec;
	struct device device;
};

/* The uuid of one of the DEVICES, and the name that it has or is to get. */
struct device_spec spec_of(const struct table_plan *plan, unsigned device);

/* The same, and the state of that device, which is empty after an error. */
int layer_read(const struct table_plan *plan, unsigned device, struct layer *ret_layer);

/* Undo the renames of other programs, unless a name is taken. The status of a mirror is read by name. Returns the legs that
 * have a device, or may have one. */
leg_set_t spec_restore_names(const struct table_plan *plan);

/* Create the device and load its table, as far as that is needed. Updates `device`. */
int spec_load(const struct device_spec *spec, struct device *device);

/* Make the loaded table live, and resume the device. After an error it continues with its old table, unless that is -EUCLEAN. */
int spec_resume(const struct device_spec *spec, struct device *device);

/* Both steps. */
int spec_apply(const struct device_spec *spec, struct device *device);

/* It is no error if the device does not exist. See device_remove() for `deferred`. */
int spec_remove(const struct table_plan *plan, unsigned device, bool deferred);

#endif
