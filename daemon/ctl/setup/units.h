/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: units that systemd starts although Pacemaker should. */
#ifndef DAEMON_CTL_SETUP_UNITS_H
#define DAEMON_CTL_SETUP_UNITS_H

#include "daemon/ctl/setup/setup.h"

/* Whether the answer of systemctl begins like this. */
bool unit_is(const char *question, const char *unit, const char *beginning, bool if_unknown);

/* `word` is the mirror's name or UUID. */
void check_mirror_units(const char *name, const char *word);
void check_service_unit(const char *unit);

#endif
