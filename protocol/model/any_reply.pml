/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two faults that no reply prevents (rules 18 and F of protocol/EXTERNAL): the full count erases a flush error, and a lenient
 * kernel (LENIENT=1) acknowledges a failed flush.
 *
 * The daemon has no rules here. It reads the letters and gives any reply at any time, so the search covers all its strategies.
 * The kernel's side plays one fixed strategy, and the search shows that this wins against each of them: if the daemon ever gives
 * the full count, which `dmsetup status` must get in the end, the fault happens.
 *
 * The daemon cannot tell the worker's count request from that of a status query. So two runs proceed in lockstep, in one of which
 * the worker has asked, and in the other `dmsetup status`. The model asserts that the daemon sees the same in both, and applies
 * its reply to both. After a lower count, play continues from the run of the status query. A flush was dispatched during the
 * resync, without a log request, and is in flight. The legs' I/O statistics do not show it.
 *
 * With TELLS=1 the daemon can answer the two differently, and then has a strategy that prevents both faults: the worker never
 * gets the full count. It then asks for the count before it handles any failure, and that reply can be withheld.
 */
#ifndef LENIENT
#define LENIENT 0
#endif
#ifndef TELLS
#define TELLS 0
#endif

#define WORKER 0
#define STATUS 1

mtype = { FLYING, LISTED, HELD, ACKNOWLEDGED }; /* the flush */
mtype = { NONE, LOWER, FULL, ERROR };		/* a reply. The kernel takes an error as the count 0 */

/* For each run. */
mtype flush[2] = FLYING, reply[2] = NONE;
bool has_error[2];

/* In the worker's run. */
bool in_sync, was_erased;

inline fail_flush() { flush[WORKER] = LISTED; has_error[WORKER] = true }

#define choose(r) if :: r = LOWER :: r = FULL :: r = ERROR fi

init
{
	do
	:: assert(has_error[WORKER] == has_error[STATUS]) /* the daemon reads the letters, or waits */
	:: choose(reply[STATUS]);
		if :: TELLS -> choose(reply[WORKER]) :: else -> reply[WORKER] = reply[STATUS] fi;
		if :: reply[STATUS] == FULL -> break :: else -> reply[WORKER] = NONE; reply[STATUS] = NONE fi
	od;

	/* The reply is on its way. For the erasure the flush fails before the worker gets it, and otherwise afterwards. */
	if :: !LENIENT -> fail_flush() :: else fi;
	if :: reply[WORKER] == FULL -> in_sync = true; was_erased = has_error[WORKER]; has_error[WORKER] = false :: else fi;
	if :: LENIENT -> fail_flush() :: else fi;

	/* The worker's next pass has no read or write. So its only request before the failures is the count, unless `in_sync`. */
	if
	:: !in_sync -> flush[WORKER] = HELD /* the daemon withholds that reply */
	:: flush[WORKER] = (LENIENT -> ACKNOWLEDGED : HELD)
	fi;
	assert((LENIENT -> flush[WORKER] == ACKNOWLEDGED : was_erased))
}
