/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The settings of a mirror. */
#ifndef DAEMON_CTL_SET_H
#define DAEMON_CTL_SET_H

#include "daemon/ctl/commands.h"

enum exit_status set_request(const struct arguments *arguments, const struct settings_change *change);

/* Tell the daemon that the mirror has one spare more, or one fewer. A failure leaves a wrong count, so it is only a warning. */
void set_count_spare(const struct arguments *arguments, const char *name, bool added);

#endif
