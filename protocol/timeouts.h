/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The times that the cores share with the ports, the options and mirrorlogctl. daemon/core/timers.h relates
 * them to all others.
 */
#ifndef PROTOCOL_TIMEOUTS_H
#define PROTOCOL_TIMEOUTS_H

/* --hang-timeout and --fence-timeout */
#define HANG_TIMEOUT_DEFAULT_S	30
#define FENCE_TIMEOUT_DEFAULT_S 60
#define TIMEOUT_MIN_S		10

/* How long the marks of an external table linger. */
#define LINGER_DEFAULT_S 60

/* I/O that waits this long is an outage for the application. */
#define IO_OUTAGE_S 10

/* A search leaves out a disk that does not answer within this time, which is enough to spin up. */
#define FIND_WAIT_S 10
/* It also waits for udev, so that a disk can be used right after it was attached. */
#define UDEV_WAIT_S 2

/*
 * One round of a ballot, and so the pause of a source change, takes less time than so many heartbeats on the
 * slowest leg.
 */
#define BALLOT_HEARTBEATS 12

#endif
