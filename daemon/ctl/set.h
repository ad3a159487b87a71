/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The settings of a mirror. */
#ifndef DAEMON_CTL_SET_H
#define DAEMON_CTL_SET_H

#include "daemon/ctl/commands.h"

/* Each is a number of seconds, 0 for off, or SETTING_UNCHANGED. */
enum exit_status set_request(const struct arguments *arguments, int32_t spare_after_s,
			     int32_t re_add_after_s);

/* Tell the daemon that the mirror has one spare more, or one fewer. A failure leaves a wrong count, so it is only a warning. */
void set_count_spare(const struct arguments *arguments, const char *name, bool added);

#endif
