/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which mirrors stand, and whether their legs work; waits for events of device-mapper (hazard K6). */
#ifndef DAEMON_PORT_HEALTH_H
#define DAEMON_PORT_HEALTH_H

#include "daemon/port/port.h"

struct health;

/* Asks for the mirrors that a former daemon has left; EVENT_STANDING answers as soon as device-mapper has. */
struct health *health_new(const struct port_config *config);

/* EFFECT_HEALTH. */
void health_perform(struct health *health, const struct effect *effect);

/* NULL is allowed. */
void health_free(struct health *health);

#endif
