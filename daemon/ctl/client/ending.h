/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the remaining disks of a destroyed or released mirror from starting by themselves (protocol/RECORDS). */
#ifndef DAEMON_CTL_ENDING_H
#define DAEMON_CTL_ENDING_H

#include "daemon/ctl/commands.h"

/* Notes the end in this node's record, with or without a daemon. A failure is only a warning. */
void ending_record(const struct arguments *arguments, const struct uuid *mirror);

#endif
