/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a disk has a SCSI persistent reservation, with which fence_scsi and fence_mpath keep fenced nodes from writing. */
#ifndef DAEMON_PORT_DISK_SCSI_RESERVATION_H
#define DAEMON_PORT_DISK_SCSI_RESERVATION_H

#include "daemon/core/core.h"

/* SCSI_UNKNOWN if the disk does not reply. Blocks like a read. Any thread. */
enum scsi_reservation scsi_reservation_read(int fd);

#endif
