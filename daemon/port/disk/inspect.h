/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds out what a prospective log device or a leg holds, without writing to it. */
#ifndef DAEMON_PORT_INSPECT_H
#define DAEMON_PORT_INSPECT_H

#include "daemon/core/external/external.h"
#include "daemon/port/port.h"

#define INSPECT_CONTENT_BYTES 128

struct inspection {
	struct external_inspection result; /* its `content` is NULL or points to the text below */
	char text[INSPECT_CONTENT_BYTES];
};

/* Does the work of EFFECT_INSPECT, and blocks for as long as the device does. Any thread. */
void inspect_device(const struct port_config *config, struct device_id device, bool read_content,
		    struct inspection *ret_inspection);

/* Describe `size_bytes` of a leg by the type and UUID that libblkid finds. Returns 0 or a negative errno. Any thread. */
int inspect_label(const struct port_config *config, struct target_leg leg, uint64_t size_bytes,
		  char ret_label[INSPECT_CONTENT_BYTES]);

#endif
