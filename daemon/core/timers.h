/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The durations that both cores use, and the relations between them. Each name stands for a meaning, so look
 * for one that fits before you add another. tests/lint/layers keeps durations out of the other files of the
 * cores.
 *
 * Data depends on the assumptions that are marked SAFETY, also on nodes with the previous release. The other
 * values decide how long I/O waits, and which leg or node is given up. The manual quotes many of them.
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
/* Each active node reads and writes each disk this often. */
#define HEARTBEAT_NS (HEARTBEAT_INTERVAL_S * NS_PER_S)
/* The time that corosync needs to notice a lost member and deliver messages again, 7 s by default. */
#define MEMBERSHIP_NS (10 * NS_PER_S)
/* The kernel repeats a log request after this time without a reply (hazard B12). */
#define KERNEL_REPEAT_NS (15 * NS_PER_S)
/* I/O that has waited this long is reported as a failure. */
#define IO_OUTAGE_NS (IO_OUTAGE_S * NS_PER_S)

/* --- a disk that does not answer; managed/metadata/disk_io.h measures the wait --- */

/* If a disk's heartbeats take at least this long, the timeouts that wait for that disk are extended. */
#define PACE_MIN_NS (REACTION_NS / 2)
/* After this wait for a disk, an operation that can do without the disk's answer continues. */
#define DISK_SLOW_NS HEARTBEAT_NS
/* Load does not explain a wait this long, so the disk is reported as the cause and is not relied on. */
#define DISK_SILENT_NS (IO_OUTAGE_NS / 2)
/* After this wait, a disk has used up its own retries, and counts as failed. */
#define DISK_HUNG_NS (HANG_TIMEOUT_DEFAULT_S * NS_PER_S)
/* A disk is avoided for this long after an error. */
#define DISK_ERROR_NS (5 * HEARTBEAT_NS)
/* SAFETY: within this time of a failure of a disk, or of a request to it, every node knows of the failure. */
#define ERROR_KNOWN_NS (2 * DISK_HUNG_NS)
/* When the storage link is cut, I/O across it can fail this much later at one site than at the other. */
#define SITE_SKEW_NS (20 * NS_PER_S)
/*
 * The interval at which the daemon asks a multipath map to fail the I/O that it has queued. Each request
 * stays in effect for a second (hazard K11).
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
 * SAFETY: a node that is reported as fenced counts as dead only after this time without a heartbeat, in which
 * it has missed two.
 */
#define HEARTBEAT_MISSED_NS (2 * HEARTBEAT_NS + REACTION_NS / 2)
/*
 * SAFETY: a node that reads from other legs than the source returns to the source if its own broadcast has
 * not been delivered within this time. Another node may have died and left the legs different, and the reader
 * must have returned before that node can be fenced (DATA-PATH 2.3).
 */
#define ECHO_NS REACTION_NS
/*
 * Where nodes act in turn, each gets this long before the next one acts without it. That allows for a slow
 * read and a slow write.
 */
#define TURN_NS (2 * DISK_SLOW_NS + REACTION_NS)
/*
 * A node halts, which means that it stops all writes to the mirror, once it has been unable for this long to
 * reach the disk on which it must vote. By then, other nodes have noticed whether they lack a disk too.
 */
#define ISOLATION_NS (HEARTBEAT_NS + DISK_SLOW_NS + REACTION_NS)
/*
 * A node whose vote the others await halts (stops all writes to the mirror) after this time, whatever keeps
 * it from voting. By then, it knows whether it has lost contact with the other members.
 */
#define HALT_NS (MEMBERSHIP_NS + ISOLATION_NS)
/* The time within which a node that was lost or expelled is expected to be fenced, on all disks. */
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
/* The time that a command is given for one search for disks, or for one ballot. */
#define COMMAND_NS (VOTE_NS + TURN_NS)
/*
 * Background work, such as a verify, is ended after this time without progress, because it blocks that of
 * other nodes.
 */
#define STALL_NS (10 * LEG_CHANGE_NS)
/* A leg that fails sooner than this after its last fault or change is flapping. */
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
 * The automatic replacement of a slow source by another leg holds I/O for at most MOVE_HOLD_NS. It is aborted
 * if the votes take half of that time.
 */
#define MOVE_HOLD_NS (IO_OUTAGE_NS / 2)
#define MOVE_VOTE_NS (MOVE_HOLD_NS / 2)
/*
 * A slow source is not replaced automatically while a heartbeat takes this long, because the ballot could
 * then hold I/O for longer than MOVE_HOLD_NS.
 */
#define MOVE_HEARTBEAT_MAX_NS (MOVE_HOLD_NS / BALLOT_HEARTBEATS)

/*
 * After another leg has become the source, the pause before the next attempt to replace a slow source is at
 * least MOVE_PAUSE_NS. It doubles with each attempt, up to MOVE_PAUSE_MAX_NS.
 */
#define MOVE_PAUSE_NS	  (FLAPPING_NS / 6)
#define MOVE_PAUSE_MAX_NS (24 * FLAPPING_NS)

/* --- the kernel --- */

/* A call to device-mapper or DLM takes effect within this time, unless it is blocked. */
#define KERNEL_CALL_NS (2 * REACTION_NS)
/*
 * A log request that the kernel is about to send arrives within this time, even if several tables share the
 * kernel's rate limit (hazard K22).
 */
#define KERNEL_REQUEST_NS (KERNEL_REPEAT_NS / 3)
/*
 * When the kernel reconnects to the daemon by repeating CTR, its RESUME follows within this time. Otherwise
 * the table is reloaded.
 */
#define RECONNECT_NS (2 * KERNEL_REPEAT_NS)
/*
 * For an external table that has failed, the daemon delays the reply to a log request for at most this long.
 * A suspend may be waiting for that request, and the daemon cannot see the suspend if its PRESUSPEND was
 * lost.
 */
#define FAILED_TABLE_NS (8 * KERNEL_REPEAT_NS)

/* --- polls and retries, by the cost of an attempt. A growing pause (backoff.h) may reach a multiple --- */

/*
 * The first pause between a leader's reads of the other nodes' votes from the disks. These polls follow its
 * own vote, and all writes wait meanwhile. The pause doubles, and these polls end when it reaches
 * POLL_DISK_NS.
 */
#define POLL_VOTE_NS (2 * NS_PER_MS)
/* The first pause between polls while a write waits for a resync lock, or a resync for a mark. */
#define POLL_LOCK_NS (5 * NS_PER_MS)
/* The pause between polls while waiting for a few disk requests of another node or process. */
#define POLL_DISK_NS (20 * NS_PER_MS)
/* The pause between polls for a change that raises no event. */
#define POLL_WATCH_NS (REACTION_NS / 2)
/*
 * An idle node reads its own slot header this often, because damage to it would block the other nodes'
 * writes.
 */
#define POLL_HEADER_NS IO_OUTAGE_NS
/* The pause between polls if nothing waits for the result, or if an attempt reads all disks of the host. */
#define POLL_IDLE_NS (15 * HEARTBEAT_NS)
/* The interval for renewing information that ages even without a fault, such as a node's local record. */
#define REFRESH_NS (2 * POLL_IDLE_NS)
/* The pause before a retry if the obstacle is probably gone already. */
#define RETRY_SOON_NS (50 * NS_PER_MS)
/* The pause before a retry if the obstacle may last, and an attempt is cheap. */
#define RETRY_LATER_NS REACTION_NS
/* The pause before a retry if an attempt holds up the writes to some regions. */
#define RETRY_REGION_NS (5 * REACTION_NS)
/*
 * The pause before a retry if an attempt holds up all writes, as a table reload or a ballot does. Writes then
 * run for as long as an aborted leg change can hold them.
 */
#define DISRUPTION_NS VOTE_NS
/* The longest pause between searches for a disk while I/O or another node may be waiting for that disk. */
#define SEARCH_URGENT_NS (8 * RETRY_LATER_NS)

static_assert(SEARCH_URGENT_NS < HALT_NS, "an awaited node searches again before it halts");

/* --- the data path (DATA-PATH, EXTERNAL). These values are tuned: run the benchmark after a change --- */

/* A delay too short to be noticed, used to collect events or to let writes end by themselves. */
#define MOMENT_NS (100 * NS_PER_MS)
/*
 * A resync should hold up a write for at most this long at a time, whether by copying a range of regions, by
 * claiming regions of an external table, or by asking the nodes to clear their marks in a range.
 */
#define RESYNC_SLICE_NS (250 * NS_PER_MS)
/* If a resync takes longer than this to acquire its lock, it copies more regions under each lock. */
#define SLOW_LOCK_NS (RESYNC_SLICE_NS / 5)
/*
 * A resync asks all nodes to clear their marks in the range that it will copy next (a yield request). It
 * waits YIELD_WHOLE_NS for the whole range before it copies the regions that are free, or YIELD_SLIDING_NS if
 * it asks ahead while it copies the previous range. After YIELD_NARROW_NS it narrows the range to the size of
 * --copy-window (DATA-PATH 3.1).
 */
#define YIELD_WHOLE_NS	 (50 * NS_PER_MS)
#define YIELD_SLIDING_NS (150 * NS_PER_MS)
#define YIELD_NARROW_NS	 (200 * NS_PER_MS)
/*
 * The limits for how long new writes are held so that those in flight can end. The time doubles after each
 * failed attempt.
 */
#define QUIESCE_MIN_NS (25 * NS_PER_MS)
#define QUIESCE_MAX_NS (32 * QUIESCE_MIN_NS)
/*
 * The longest that a reload of the top device, NAME, may hold new I/O while it drains. That timeout begins at
 * 1 s, and doubles after each failure (hazard S4).
 */
#define RESTACK_MAX_S 16
/*
 * The activity of a writer or a resync is judged over this period. It counts as ended after one or two idle
 * periods.
 */
#define ACTIVITY_NS NS_PER_S
/*
 * The writes to a region are counted over this period to recognise a log, such as a file system's journal,
 * which commits about once a second or more often.
 */
#define LOG_PERIOD_NS (10 * ACTIVITY_NS)
/*
 * After one to two of these periods without a write, the mark of a region or of a group of regions (an
 * extent) is cleared, and a region whose writes bypass the daemon stops doing so.
 */
#define LINGER_NS (30 * ACTIVITY_NS)
/*
 * The marks that stay set after their writes have ended are limited, so that their resync after a crash
 * should take no longer than this.
 */
#define CRASH_RESYNC_S 30
/*
 * A node that often needs new marks sets them in larger groups (widening.h). In that rate, a mark counts once
 * more for each SLOW_MARK_NS that it took to store. Slow disks limit the rate of new marks, which would
 * otherwise hide a busy writer.
 */
#define SLOW_MARK_NS (8 * NS_PER_MS)
/*
 * The dirty page cache is limited to what the device writes in WRITEBACK_QUEUE_MS (hazard K24). The write
 * rate is measured over at least WRITEBACK_PERIOD_MS.
 */
#define WRITEBACK_QUEUE_MS  1400
#define WRITEBACK_PERIOD_MS 750
/*
 * Reads that take at most WRITEBACK_READ_MS never cause a cap on writeback. Their latency is measured over at
 * least WRITEBACK_READ_PERIOD_MS.
 */
#define WRITEBACK_READ_MS	 8
#define WRITEBACK_READ_PERIOD_MS 200

static_assert(YIELD_SLIDING_NS < YIELD_NARROW_NS && YIELD_NARROW_NS < RESYNC_SLICE_NS,
	      "a request is narrowed while the writers still yield");
static_assert(WRITEBACK_QUEUE_MS * NS_PER_MS < DISK_SLOW_NS, "writeback alone does not make a disk slow");

#endif
