/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Carries out EFFECT_HEAL by running the mirrorlogctl that lies beside the daemon's program. So an automatic change gets the same
 * checks of the disk as one by an administrator, and a disk that hangs cannot hold up the daemon.
 */
#ifndef DAEMON_PORT_CONTROL_HEALER_H
#define DAEMON_PORT_CONTROL_HEALER_H

#include "daemon/port/port.h"

struct healer *healer_new(const struct port_config *config);

/* EFFECT_HEAL and EFFECT_HEAL_STOP. */
void healer_perform(struct healer *healer, const struct effect *effect);

/* Kills the programs that still run. NULL is allowed. */
void healer_free(struct healer *healer);

#endif
