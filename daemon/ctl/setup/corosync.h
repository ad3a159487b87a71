/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The keys that check_corosync() has read from corosync's database. */
#ifndef DAEMON_CTL_SETUP_COROSYNC_H
#define DAEMON_CTL_SETUP_COROSYNC_H

#include "daemon/ctl/setup/setup.h"

const char *corosync_text(struct setup *setup, const char *key); /* empty if it is missing */
uint32_t corosync_number(struct setup *setup, const char *key, uint32_t fallback);

#endif
