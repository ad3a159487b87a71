/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detecting an erased flush error (rule 18 of protocol/EXTERNAL), which no reply prevents (any_reply.pml). One table with
 * handle_errors has two regions and has just been resynced. A flush fails on the first leg at any time, while the application
 * writes and `dmsetup status` runs. The daemon cannot tell whose count request it answers.
 *
 * Invariants:
 *   1  A write to one leg alone goes to the first leg, in a marked region.
 *   2  The tally fails the table only if an error was erased.
 *   3  Once it has, no further region is written.
 *   4  When no step is left and a write has gone to one leg alone, the table has failed.
 *
 * A resync can become due at any time, and stays due. If a status query then gets a lower count soon after the worker's full one,
 * its STATUS_INFO cancels that full count, and invariant 4 is not required.
 *
 * STATUS_INFO is assumed to follow its count before the daemon's timer expires. Repeated requests and restarts of the daemon are
 * not modelled, nor an error between the kernel's two adjacent statements that set `in_sync` and erase the errors.
 *
 * rule CHECKS      the letters are read before each full count, and a 'D' fails the table
 * rule TALLIES     the second full count that no STATUS_INFO follows fails the table
 * rule MATCHES     a STATUS_INFO cancels a recent full count
 * rule UNMIXED     a full count and a lower one are never recent together, or the STATUS_INFO of one would cancel the other
 * rule WAKES       after a lower count during an examination, the daemon wakes the worker so that it asks again
 * rule LOWER_TOO   while a resync is due, a lower count after the full one takes the place of the second full count
 * rule MATCHES_LOW a STATUS_INFO cancels such a lower count too
 * rule REREADS     such a lower count proves an erased error only if the letters show none
 * rule FAILS_FLUSH the FLUSH requests of the failed table fail
 */

#define BIT(x) (1 << (x))
#define WORKER 0
#define STATUS 1

mtype = { IDLE, ASKS, CHECKED, ANSWERED }; /* a count request */
mtype = { FLYING, LISTED, TAKEN, ENDED };  /* the application's flush; or IDLE */

/* The kernel. The bytes are sets of regions. */
mtype request[2] = IDLE, flush = IDLE;
bool is_woken = true, in_sync, has_error, default_leg, flush_failure, log_failure;
byte queued, taken, flying, nosync;
byte writes = 3, queries = 2;

/* The daemon. */
byte marked, recent_full, tally, examinations = 1;
bool recent_lower, has_failed, is_detected, is_due;
byte later; /* the recent lower counts that have followed a full one because a resync is due */

bool was_erased, wrote_alone, is_mixed;

inline answer(who, is_full)
{
	if
	:: who == WORKER && is_full -> in_sync = true; was_erased = was_erased || has_error; has_error = false
	:: else
	fi;
	request[who] = ANSWERED
}

#define submit(r) d_step { writes > 0 && !((queued | taken | flying) & BIT(r)) -> writes--; queued = queued | BIT(r); is_woken = true }
#define finish(r) d_step { flying & BIT(r) -> flying = flying & ~BIT(r); is_woken = true; \
	if :: flush_failure -> nosync = nosync | BIT(r) :: else -> marked = marked & ~BIT(r) fi }
#define EACH_REPLY(who) \
	:: d_step { request[who] == ASKS && !has_failed -> has_failed = has_error && CHECKS; request[who] = CHECKED } \
	:: d_step { request[who] == CHECKED && !has_failed && !is_due && !(recent_lower && UNMIXED) -> recent_full++; answer(who, true) } \
	:: d_step { (request[who] == ASKS || request[who] == CHECKED) && !has_failed && is_due -> \
		is_mixed = is_mixed || who == STATUS && recent_full; later = later + (tally + recent_full > 0); answer(who, false) } \
	:: d_step { (request[who] == ASKS || request[who] == CHECKED) && has_failed -> answer(who, false) } \
	:: d_step { /* during an examination */ \
		request[who] == ASKS && examinations > 0 && !(recent_full && UNMIXED) -> \
		examinations--; recent_lower = true; answer(who, false) }

init
{
	do
	:: d_step { !is_due -> is_due = true }
	:: submit(0) :: submit(1) :: finish(0) :: finish(1)
	:: d_step { flush == IDLE && request[WORKER] == IDLE -> flush = FLYING }
	:: d_step { flush == FLYING -> flush = LISTED; has_error = true; default_leg = in_sync; is_woken = true }

	/* A pass of the worker takes its lists, asks for the count, dispatches the writes, and handles the failures. */
	:: d_step {
		is_woken && request[WORKER] == IDLE -> is_woken = false; taken = queued; queued = 0;
		flush = (flush == LISTED -> TAKEN : flush); request[WORKER] = (in_sync -> ANSWERED : ASKS)
	}
	:: d_step {
		request[WORKER] == ANSWERED -> request[WORKER] = IDLE;
		if
		:: taken & nosync && !has_error ->
			wrote_alone = true; assert(!(taken & nosync & ~marked)); assert(default_leg == 0 || has_error)
		:: else
		fi;
		taken = taken & ~nosync;
		log_failure = log_failure || taken && is_detected && FAILS_FLUSH;
		if
		:: !log_failure -> assert(!(taken && is_detected)); marked = marked | taken; flying = flying | taken
		:: else
		fi;
		taken = 0;
		if
		:: flush == TAKEN -> flush = ENDED; in_sync = in_sync && log_failure; flush_failure = !log_failure
		:: else
		fi
	}

	:: d_step { queries > 0 && request[STATUS] == IDLE -> queries--; request[STATUS] = ASKS }
	:: d_step {
		request[STATUS] == ANSWERED -> request[STATUS] = IDLE;
		if :: recent_full && MATCHES -> recent_full-- :: else -> later = later - (later && MATCHES_LOW) fi;
		later = (tally + recent_full > 0 -> later : 0)
	}

	EACH_REPLY(WORKER)
	EACH_REPLY(STATUS)
	:: d_step { /* the timer */
		(recent_full || recent_lower || later) && request[STATUS] != ANSWERED ->
		tally = tally + recent_full; is_woken = is_woken || recent_lower && WAKES; recent_full = 0; recent_lower = false;
		has_failed = has_failed || later && has_error && REREADS;
		if
		:: tally >= 2 && TALLIES || later && !has_failed && LOWER_TOO -> assert(was_erased); has_failed = true; is_detected = true
		:: else
		fi;
		later = 0
	}
	:: timeout -> break
	od;
	assert(has_failed || !wrote_alone || is_mixed)
}
