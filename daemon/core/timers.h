/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The durations that the protocols of managed mirrors and of external tables use, and the relations between
 * those durations. Each name stands for a purpose, so look for one that fits before you add another.
 * tests/lint/layers keeps durations out of the other files in daemon/core.
 *
 * A comment that begins with SAFETY states an assumption whose violation can lose or corrupt data. Nodes that
 * run the previous release rely on these assumptions too. The other values only decide how long I/O waits,
 * and which leg or node is given up. The manual quotes many of them.
 */
#ifndef DAEMON_CORE_TIMERS_H
#define DAEMON_CORE_TIMERS_H

#include <assert.h>

#include "common/duration.h"
#include "protocol/disk/heartbeat.h"
#include "protocol/timeouts.h"

/* --- base values; protocol/timeouts.h has further ones --- */

/* The time that a healthy node needs to learn of an event and act on it. */
#define REACTION_NS NS_PER_S
/*
 * Each node on which a mirror is active writes its heartbeat to each disk, and reads each disk, this often.
 */
#define HEARTBEAT_NS (HEARTBEAT_INTERVAL_S * NS_PER_S)
/* The time that corosync needs to notice a lost member and deliver messages again, 7 s by default. */
#define MEMBERSHIP_NS (10 * NS_PER_S)
/* The kernel repeats a log request after this time without a reply (hazard B12). */
#define KERNEL_REPEAT_NS (15 * NS_PER_S)
/* I/O that has waited this long is reported as a failure. */
#define IO_OUTAGE_NS (IO_OUTAGE_S * NS_PER_S)

/* --- a disk that does not answer; managed/metadata/disk_io.h measures the wait --- */

/*
 * If a heartbeat to a disk takes at least this long, the timeouts of operations that need that disk are
 * extended.
 */
#define PACE_MIN_NS (REACTION_NS / 2)
/* After this wait for a disk, an operation that can do without the disk's answer continues. */
#define DISK_SLOW_NS HEARTBEAT_NS
/*
 * If a request has waited this long for a disk, mere load cannot be the cause. The status then reports the
 * disk as hanging, and the daemon does not rely on it.
 */
#define DISK_SILENT_NS (IO_OUTAGE_NS / 2)
/* A disk that has not answered a request for this long has used up its own retries, and counts as failed. */
#define DISK_HUNG_NS (HANG_TIMEOUT_DEFAULT_S * NS_PER_S)
/* After an I/O error, a disk counts as working again only when this time has passed without another error. */
#define DISK_ERROR_NS (5 * HEARTBEAT_NS)
/* SAFETY: within this time of a failure of a disk, or of a request to it, every node knows of the failure. */
#define ERROR_KNOWN_NS (2 * DISK_HUNG_NS)
/*
 * When the storage link between two sites is cut, the I/O across that link can fail this much later at one
 * site than at the other.
 */
#define SITE_SKEW_NS (20 * NS_PER_S)
/*
 * While a multipath map hangs, the daemon repeatedly tells it to fail the I/O that it has queued, at this
 * interval. Each time, the daemon sets fail_if_no_path for only one second (hazard K11).
 */
#define FAIL_QUEUED_NS (1250 * NS_PER_MS)

static_assert(DISK_SLOW_NS < DISK_SILENT_NS && IO_OUTAGE_NS < DISK_HUNG_NS,
	      "a disk is reported before it is failed");
static_assert(HEARTBEAT_NS + DISK_SILENT_NS < TIMEOUT_MIN_S * NS_PER_S,
	      "if all disks hang, that is known before any --hang-timeout");
static_assert(2 * HEARTBEAT_NS + DISK_SILENT_NS < IO_OUTAGE_NS,
	      "if a disk hangs for all nodes, each has reported that before one counts as stranded");
static_assert(DISK_ERROR_NS > HEARTBEAT_NS + DISK_SILENT_NS, "the next heartbeat renews a lasting error");

/* --- other nodes --- */

/* SAFETY: an active node writes at least one heartbeat within this time. */
#define HEARTBEAT_WATCH_NS (HEARTBEAT_WATCH_S * NS_PER_S)
/*
 * SAFETY: a node that is reported as fenced counts as dead only once it has written no heartbeat for this
 * long. A live node would have written two heartbeats in this time.
 */
#define HEARTBEAT_MISSED_NS (2 * HEARTBEAT_NS + REACTION_NS / 2)
/*
 * SAFETY: a node may read from other legs than the source only while the legs are equal, and another node
 * that dies during a write can leave them different. The reading node must therefore return to the source
 * before a dead node can be fenced. So it keeps broadcasting to the CPG group, and returns to the source if
 * corosync has not delivered one of these messages within this time (DATA-PATH 2.3).
 */
#define ECHO_NS REACTION_NS
/*
 * Where the nodes try a task one after the other, such as taking over the marks of a node that has left, each
 * node gets this long before the next one tries. The time allows for a slow disk read and a slow write.
 */
#define TURN_NS (2 * DISK_SLOW_NS + REACTION_NS)
/*
 * A node stops all its writes to the mirror if it must vote on a leg change, and has been unable for this
 * long to reach a disk on which it could store its vote. The delay gives the other nodes time to notice
 * whether they have lost a disk too.
 */
#define ISOLATION_NS (HEARTBEAT_NS + DISK_SLOW_NS + REACTION_NS)
/*
 * A node stops all its writes to the mirror if the other nodes have waited this long for its vote on a leg
 * change, whatever keeps it from voting. The delay gives the node time to learn whether it has lost contact
 * with the other nodes.
 */
#define HALT_NS (MEMBERSHIP_NS + ISOLATION_NS)
/*
 * A node that has dropped out of the cluster, or was expelled from it, is expected to be fenced within this
 * time. If fencing cuts the node off from the disks, the time covers all disks.
 */
#define FENCED_NS (MEMBERSHIP_NS + 20 * NS_PER_S)

static_assert(HEARTBEAT_MISSED_NS > HEARTBEAT_NS + DISK_SLOW_NS && HEARTBEAT_WATCH_NS >= HEARTBEAT_MISSED_NS,
	      "a slow disk does not hide an active node");
static_assert(DISK_HUNG_NS + HALT_NS < FENCE_TIMEOUT_DEFAULT_S * NS_PER_S,
	      "by default, a node halts before it is expelled, even if its disk hung first");
static_assert(ISOLATION_NS + REACTION_NS < TIMEOUT_MIN_S * NS_PER_S,
	      "an isolated node halts before any --fence-timeout");

/* --- leg changes and commands. Most are extended while queued writes drain (LEG-CHANGES 6.4) --- */

/*
 * A leg change that is not urgent is aborted if a vote is still missing after this time, because writes wait
 * for the decision.
 */
#define VOTE_NS IO_OUTAGE_NS
/* A leader whose disks have hung for this long cannot even abort its ballot, so it lets another node lead. */
#define HAND_OVER_NS (VOTE_NS + DISK_SLOW_NS)
/* The limit for a whole leg change, including the new ballot that each new leader begins. */
#define LEG_CHANGE_NS (3 * VOTE_NS)
/* The time that a mirrorlogctl command allows the daemon for one search for disks, or for one ballot. */
#define COMMAND_NS (VOTE_NS + TURN_NS)
/*
 * Background work, such as the comparison of the legs by `verify`, is ended after this time without progress,
 * because other nodes cannot start such work while it runs.
 */
#define STALL_NS (10 * LEG_CHANGE_NS)
/* A leg counts as flapping if it fails within this time of its last failure or other change of state. */
#define FLAPPING_NS (3600 * NS_PER_S)

static_assert(HAND_OVER_NS + VOTE_NS < LEG_CHANGE_NS, "the second leader gets a whole round");
static_assert(LEG_CHANGE_NS < FENCE_TIMEOUT_DEFAULT_S * NS_PER_S &&
		  SITE_SKEW_NS + TURN_NS < FENCE_TIMEOUT_DEFAULT_S * NS_PER_S,
	      "by default, a leader is not expelled for its patience");
static_assert(COMMAND_NS > (FIND_WAIT_S + UDEV_WAIT_S) * NS_PER_S + REACTION_NS,
	      "a command outlasts a search that meets a hanging disk");

/* --- a slow leg (LEG-CHANGES 8) --- */

/*
 * A leg counts as slow only if its heartbeats take at least this much longer than those of another leg. A
 * heartbeat takes about three disk requests.
 */
#define LAG_MIN_NS (3 * NS_PER_MS)

/*
 * When the source is slow, the daemon holds a ballot to make another leg the source. That ballot holds up I/O
 * for at most MOVE_HOLD_NS, and is aborted if a vote is still missing after MOVE_VOTE_NS.
 */
#define MOVE_HOLD_NS (IO_OUTAGE_NS / 2)
#define MOVE_VOTE_NS (MOVE_HOLD_NS / 2)
/*
 * A slow source is not replaced automatically while a heartbeat takes this long, because the ballot could
 * then hold I/O for longer than MOVE_HOLD_NS.
 */
#define MOVE_HEARTBEAT_MAX_NS (MOVE_HOLD_NS / BALLOT_HEARTBEATS)

/*
 * After the daemon has replaced a slow source by another leg, it waits at least MOVE_PAUSE_NS before it tries
 * to change the source again. The pause doubles with each attempt, up to MOVE_PAUSE_MAX_NS.
 */
#define MOVE_PAUSE_NS	  (FLAPPING_NS / 6)
#define MOVE_PAUSE_MAX_NS (24 * FLAPPING_NS)

/* --- the kernel --- */

/* A call to device-mapper or DLM takes effect within this time, unless it is blocked. */
#define KERNEL_CALL_NS (2 * REACTION_NS)
/*
 * A log request that the kernel is about to send reaches the daemon within this time. This allows for the
 * kernel's limit of one IS_REMOTE_RECOVERING request in 250 ms, which all tables share (hazard K22).
 */
#define KERNEL_REQUEST_NS (KERNEL_REPEAT_NS / 3)
/*
 * The delay of each reply to IS_REMOTE_RECOVERING for an external table whose writes keep waiting. The kernel
 * sends one such request in 250 ms for all tables together, and each table retries every 200 ms (hazard K22).
 * The delay shifts this table's retries, so that it cannot always ask just before another table.
 */
#define RETRY_SHIFT_NS (30 * NS_PER_MS)
/*
 * A kernel that has lost its connection to the daemon reconnects by sending the log requests CTR and RESUME
 * again. If the RESUME does not follow the CTR within this time, the daemon reloads the mirror's table.
 */
#define RECONNECT_NS (2 * KERNEL_REPEAT_NS)
/*
 * The labels of an external table's legs are compared this long after its resync has ended. A difference counts
 * only if it has lasted as long again, because mkfs may have been writing.
 */
#define LABEL_DELAY_NS DISK_SILENT_NS

/* --- polls and retries, by the cost of an attempt. A growing pause (backoff.h) may reach a multiple --- */

/*
 * After its own vote, the leader of a ballot polls the disks for the votes of the other nodes. The first
 * pause between these polls is this short, because all writes wait for the ballot. The pause then doubles,
 * and the quick polls end when it reaches POLL_DISK_NS.
 */
#define POLL_VOTE_NS (2 * NS_PER_MS)
/*
 * The first pause between polls while a write waits for another node to release a resync lock, or while a
 * resync waits for another node to clear a mark.
 */
#define POLL_LOCK_NS (5 * NS_PER_MS)
/* The pause between polls while waiting for a few disk requests of another node or process. */
#define POLL_DISK_NS (20 * NS_PER_MS)
/*
 * The pause between polls of a state whose changes are not announced to the daemon, such as I/O statistics.
 */
#define POLL_WATCH_NS (REACTION_NS / 2)
/*
 * An idle node reads the header of its own slot this often to check it, because a damaged header would block
 * the writes of the other nodes.
 */
#define POLL_HEADER_NS IO_OUTAGE_NS
/* The pause between polls if nothing waits for the result, or if an attempt reads all disks of the host. */
#define POLL_IDLE_NS (15 * HEARTBEAT_NS)
/*
 * The interval for renewing information that becomes outdated even without a fault, such as the record of a
 * mirror's last use that each node keeps on its local disk.
 */
#define REFRESH_NS (2 * POLL_IDLE_NS)
/* The pause before retrying an operation whose obstacle is probably gone already. */
#define RETRY_SOON_NS (50 * NS_PER_MS)
/* The pause before retrying a cheap operation whose obstacle may last. */
#define RETRY_LATER_NS REACTION_NS
/* The pause before retrying an operation that holds up the writes to some regions. */
#define RETRY_REGION_NS (5 * REACTION_NS)
/*
 * The pause before retrying an operation that holds up all writes, such as a table reload or a ballot. The
 * pause equals the timeout of a ballot, so that writes can run for at least as long as a failed attempt has
 * held them up.
 */
#define DISRUPTION_NS VOTE_NS
/* The longest pause between searches for a disk while I/O or another node may be waiting for that disk. */
#define SEARCH_URGENT_NS (8 * RETRY_LATER_NS)
/* A fence agent has reserved all disks this long after the first. */
#define UNFENCING_NS (5 * REACTION_NS)

static_assert(SEARCH_URGENT_NS < HALT_NS, "an awaited node searches again before it halts");

/* --- the data path (DATA-PATH, EXTERNAL). These values are tuned: run the benchmark after a change --- */

/* A delay too short to be noticed, used to collect events or to let writes end by themselves. */
#define MOMENT_NS (100 * NS_PER_MS)
/*
 * A resync should hold up a write for at most this long at a time. That applies to each way in which it
 * blocks writes: copying a range of regions, reserving regions of an external table for a copy, and asking
 * the nodes to keep a range free of marks.
 */
#define RESYNC_SLICE_NS (250 * NS_PER_MS)
/* If a resync takes longer than this to acquire its lock, it copies more regions under each lock. */
#define SLOW_LOCK_NS (RESYNC_SLICE_NS / 5)
/*
 * A resync cannot copy a region that a node has marked, so it asks all nodes to clear their marks in the
 * range that it will copy next (DATA-PATH 3.1).
 *
 * It waits up to YIELD_WHOLE_NS for the whole range to become free of marks, and then copies those regions
 * that are free. It waits up to YIELD_SLIDING_NS instead if it has asked in advance, while it was still
 * copying the previous range. If it can copy nothing for YIELD_NARROW_NS, it shrinks the range to the size of
 * --copy-window.
 */
#define YIELD_WHOLE_NS	 (50 * NS_PER_MS)
#define YIELD_SLIDING_NS (150 * NS_PER_MS)
#define YIELD_NARROW_NS	 (200 * NS_PER_MS)
/*
 * The daemon sometimes holds new writes so that the writes in flight can end, for example before it changes
 * which regions' writes bypass it. The first attempt holds them for at most QUIESCE_MIN_NS. That time doubles
 * after each attempt that was too short, up to QUIESCE_MAX_NS.
 */
#define QUIESCE_MIN_NS (25 * NS_PER_MS)
#define QUIESCE_MAX_NS (32 * QUIESCE_MIN_NS)
/*
 * To reload /dev/mapper/NAME, the daemon suspends it, which holds new I/O until the I/O in flight has ended.
 * That I/O may be stuck, so the suspend has a timeout (hazard S4). The timeout begins at 1 s, and doubles
 * after each failed attempt up to this many seconds.
 */
#define RESTACK_MAX_S 16
/*
 * The period over which the daemon judges whether writes or a resync are going on. They count as ended after
 * one or two such periods without activity.
 */
#define ACTIVITY_NS NS_PER_S
/*
 * The writes to a region are counted over this period, to recognise regions that hold a file system's journal
 * or a database's log. Such a region is written about once a second or more often.
 */
#define LOG_PERIOD_NS (10 * ACTIVITY_NS)
/*
 * A mark stays set for a while after the last write to its region, and is cleared after one to two of these
 * periods without a write. The same delay applies to a group of regions that were marked together. A region
 * that is so busy that its writes bypass the daemon also loses that shortcut after this idle time.
 */
#define LINGER_NS (30 * ACTIVITY_NS)
/*
 * Marks stay set for a while after their writes have ended. Their number is limited, so that resyncing their
 * regions after a crash should take at most this many seconds.
 */
#define CRASH_RESYNC_S 30
/*
 * A node that needs many new marks per second marks whole groups of regions at once (widening.h). When the
 * node counts its new marks, each one counts once more for each SLOW_MARK_NS that it took to store. Otherwise
 * a busy writer on slow disks would never reach the necessary rate.
 */
#define SLOW_MARK_NS (8 * NS_PER_MS)
/*
 * The dirty page cache of a mirror is limited to what the mirror writes in WRITEBACK_QUEUE_MS, because any
 * other write can have to queue behind all of that cache (hazard K24). The write rate is measured over at
 * least WRITEBACK_PERIOD_MS.
 */
#define WRITEBACK_QUEUE_MS  1400
#define WRITEBACK_PERIOD_MS 750
/*
 * The daemon lowers the limit on dirty page cache while writeback slows down reads, but never for reads that
 * take at most WRITEBACK_READ_MS. It measures the latency of reads over at least WRITEBACK_READ_PERIOD_MS.
 */
#define WRITEBACK_READ_MS	 8
#define WRITEBACK_READ_PERIOD_MS 200

static_assert(YIELD_SLIDING_NS < YIELD_NARROW_NS && YIELD_NARROW_NS < RESYNC_SLICE_NS,
	      "a request is narrowed while the writers still yield");
static_assert(WRITEBACK_QUEUE_MS * NS_PER_MS < DISK_SLOW_NS, "writeback alone does not make a disk slow");

#endif
