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

/*
 * Call these for each EFFECT_TABLES and EVENT_TABLES. During a plan, each refused FLUSH raises an event (hazard K8), and real-time
 * helpers for all of them would starve the kernel threads that the plan waits for. So once an event has brought no news, further
 * events of that mirror wait until the plan ends, but for at most a second.
 */
void health_plan_begins(struct health *health, const struct effect *effect);
void health_plan_ended(struct health *health, uint64_t token);

/* NULL is allowed. */
void health_free(struct health *health);

#endif
