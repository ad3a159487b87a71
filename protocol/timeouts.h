/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The times that the daemon's protocol logic shares with its I/O code, its options and mirrorlogctl.
 * daemon/core/timers.h relates them to all other times.
 */
#ifndef PROTOCOL_TIMEOUTS_H
#define PROTOCOL_TIMEOUTS_H

/* --hang-timeout and --fence-timeout */
#define HANG_TIMEOUT_DEFAULT_S	30
#define FENCE_TIMEOUT_DEFAULT_S 60
#define TIMEOUT_MIN_S		10

/*
 * By default, a mark of an external table stays set for this long after its writes have ended, so that the
 * next write needs no broadcast.
 */
#define LINGER_DEFAULT_S 60

/* I/O that waits this long is an outage for the application. */
#define IO_OUTAGE_S 10

/*
 * A search for a mirror's disks leaves out a disk that does not answer within this time, which is enough to
 * spin up.
 */
#define FIND_WAIT_S 10
/*
 * A search for a mirror's disks waits up to this long for udev, so that a disk can be used right after it was
 * attached.
 */
#define UDEV_WAIT_S 2

/*
 * One attempt of a ballot takes less time than this many heartbeat writes on the slowest leg. So does the
 * pause while another leg becomes the source.
 */
#define BALLOT_HEARTBEATS 12

#endif
