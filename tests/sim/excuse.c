/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/excuse.h"

#include <string.h>

#include "tests/sim/sim.h"

static_assert(EXCUSES <= SEEDS_EXCUSES_MAX, "a seed's result has no room for all excuses");

const struct seed_excuse EXCUSE_TABLE[EXCUSES] = {
    [EXCUSE_MISTAKE] = {"mistake", "a live node may have been confirmed dead"},
    [EXCUSE_MISLED_RESYNC] = {"misled-resync", "a resync meets a write while a disk is wrong"},
    [EXCUSE_WRONG_SOURCE] = {"wrong-source", "a block was resynced from a wrong disk"},
    [EXCUSE_EPOCH_REUSED] = {"epoch-reused", "an epoch is decided again after a wrong disk"},
    [EXCUSE_RECONNECT] = {"reconnect", "a leg lacks a write during a log reconnect"},
    [EXCUSE_CACHE_LOSS] = {"cache-loss", "a write is lost with a write cache"},
    [EXCUSE_CACHE_DIFFERENCE] = {"cache-difference", "legs differ after an unnoticed cache loss"},
    [EXCUSE_CACHE_FLUSHED] = {"cache-flushed", "a write that is lost with a cache had been flushed"},
    [EXCUSE_SILENT_INTERRUPTED] = {"silent-interrupted", "no alarm: the witness lost its daemon or the disk"},
    [EXCUSE_SILENT_UNREADABLE] = {"silent-unreadable",
				  "no alarm: its headers are unreadable or torn, and node records fail"},
    [EXCUSE_SILENT_COPIED] = {"silent-copied", "no alarm: a resync spread the loss before the leg failed"},
    [EXCUSE_SILENT_MASKED] = {"silent-masked",
			      "no alarm, but a failed flush: the table had an earlier error"},
    [EXCUSE_READ_UNDEFINED] = {"read-undefined", "a discarded or forfeited block is read"},
    [EXCUSE_READ_BAD_DISK] = {"read-bad-disk", "a read meets a wrong disk or a lost cache"},
    [EXCUSE_READ_OTHER_LEG] = {"read-other-leg", "another leg lacks an unacknowledged write"},
    [EXCUSE_READ_LOCAL] = {"read-local", "the local leg differs from the source"},
    [EXCUSE_WAIT_DAEMON] = {"wait-daemon", "I/O waits for the node's own daemon"},
    [EXCUSE_WAIT_LEG_CHANGE] = {"wait-leg-change", "I/O waits for a leg change"},
    [EXCUSE_WAIT_DISK] = {"wait-disk", "I/O waits for a disk that fails or hangs"},
    [EXCUSE_WAIT_NODES] = {"wait-nodes", "a leg change may be due, and nodes are missing"},
    [EXCUSE_WAIT_LOCK] = {"wait-lock", "I/O waits for a resync range lock"},
    [EXCUSE_WAIT_DEPOSED] = {"wait-deposed", "the writer has lost its role by a false verdict"},
    [EXCUSE_WAIT_SHORT_QUEUE] = {"wait-short-queue", "a new daemon may have dropped a request"},
    [EXCUSE_PAUSE_FAULT] = {"pause-fault", "another fault prolongs a source change"},
    [EXCUSE_PAUSE_NEW_LAG] = {"pause-new-lag", "a disk becomes slower during a source change"},
    [EXCUSE_PAUSE_LEG_FAILURE] = {"pause-leg-failure", "a leg is failed during a source change"},
    [EXCUSE_LATE_DETECTION] = {"late-detection", "a fault delays the check of a wrong disk"},
    [EXCUSE_FORMER_DISK] = {"former-disk", "a disk is rejected that has left the mirror"},
    [EXCUSE_INHERITED_ERROR] = {"inherited-error", "I/O fails on a table of the previous daemon"},
    [EXCUSE_UNREPORTED_ERROR] = {"unreported-error",
				 "no status shows a failed discard, held or routed write"},
    [EXCUSE_UNREPORTED_READ] = {"unreported-read",
				"a read fails on the only leg, whose disk answers the daemon"},
    [EXCUSE_BUSY_LEG] = {"busy-leg", "a saturated leg hides a part of the wait of a write"},
    [EXCUSE_JOINING_LEG] = {"joining-leg", "a read fails before the node's tables have a rebuilt leg"},
    [EXCUSE_STALL_NO_DAEMON] = {"stall-no-daemon", "the node's daemon does not run"},
    [EXCUSE_STALL_NO_QUORUM] = {"stall-no-quorum", "the node has no quorum"},
    [EXCUSE_STALL_NO_LEG] = {"stall-no-leg", "the node reaches no leg in sync"},
    [EXCUSE_STALL_DEPOSED] = {"stall-deposed", "the writer has lost its role by a false verdict"},
    [EXCUSE_STALL_BLOCKER] = {"stall-blocker", "a stuck node cannot be expelled"},
    [EXCUSE_STALL_NO_PROOF] = {"stall-no-proof", "no node can know that a leg is complete"},
    [EXCUSE_STALL_UNFENCED] = {"stall-unfenced", "an absent node is not fenced"},
    [EXCUSE_STALL_REBUILD] = {"stall-rebuild", "the leg has not recorded the end of its rebuild"},
    [EXCUSE_STALL_EPOCH] = {"stall-epoch", "only nodes without a leg in sync have the newest epoch"},
    [EXCUSE_STALL_RECONNECT] = {"stall-reconnect", "the source is lost during a log reconnect"},
    [EXCUSE_LATE_WRITE] = {"late-write", "a disk is prepared under I/O that nothing shows"},
    [EXCUSE_ADVICE_UNTRIED] = {"advice-untried", "advice concerns a node whose daemon does not run"},
    [EXCUSE_REPLACED_FAULTY] = {"replaced-faulty", "a disk is failed before its replacement is in sync"},
    [EXCUSE_CHANCE_LAG] = {"chance-lag", "hasty daemons move the source for a random delay"},
    [EXCUSE_DIFFERENCE_READ] = {"differs-read", "a node has yet to return to the source"},
    [EXCUSE_DIFFERENCE_UNRECORDED] = {"differs-unrecorded", "a fault comes before a finding is recorded"},
    [EXCUSE_DIFFERENCE_BAD_DISK] = {"differs-bad-disk", "a copy is unreadable, or on a wrong disk"},
    [EXCUSE_DIFFERENCE_LEG_LOST] = {"differs-leg-lost", "the loss of a leg changes which copy is kept"},
    [EXCUSE_DIFFERENCE_RESYNCED] = {"differs-resynced",
				    "a resync spreads the damaged copy that a repair would keep"},
    [EXCUSE_DIFFERENCE_VOTE] = {"differs-vote", "a resync copies a source before it is recorded as outvoted"},
    [EXCUSE_DIFFERENCE_OUTVOTED] = {"differs-outvoted", "an outvoted source has no safe successor"},
    [EXCUSE_DIFFERENCE_HIDDEN_TIE] = {"differs-hidden-tie",
				      "a region has blocks with and without a majority"},
    [EXCUSE_DIFFERENCE_REPLACEMENT] = {"differs-replacement",
				       "a replacement is damaged before the old source leaves"},
    [EXCUSE_WRITER_DEPOSED] = {"writer-deposed", "a writer has a successor after a false verdict"},
    [EXCUSE_WRITER_TWIN] = {"writer-twin", "two writers have the same node ID"},
    [EXCUSE_WRITER_LATE_BALLOT] = {"writer-late-ballot",
				   "a withdrawn request has ended the shared mode after all"},
    [EXCUSE_END_NO_LEG] = {"end-no-leg", "run ends: no intact leg has all data"},
    [EXCUSE_END_HIDDEN] = {"end-hidden", "run ends: a bad block hides a wrong disk"},
    [EXCUSE_END_UNPROVEN] = {"end-unproven", "run ends: a block fails during a heartbeat to the other"},
    [EXCUSE_END_CLONE] = {"end-clone", "run ends: no node could expose a clone"},
    [EXCUSE_END_FORMER_DISKS] = {"end-former-disks", "run ends: only restored former disks are seen"},
    [EXCUSE_END_DEGRADED] = {"end-degraded", "run ends: --degraded keeps a failed disk"},
};

const struct seed_excuse *excuse_find(const char *name)
{
	for (unsigned i = 0; i < EXCUSES; i++)
		if (strcmp(EXCUSE_TABLE[i].name, name) == 0)
			return &EXCUSE_TABLE[i];
	return NULL;
}

/* The exceptions that protocol/GUARANTEES states are all that a run inside the model may need. */
static bool is_stated(enum excuse which, enum fault_scope scope)
{
	switch (which) {
	case EXCUSE_MISTAKE:
	case EXCUSE_MISLED_RESYNC:
	case EXCUSE_WRONG_SOURCE:
	case EXCUSE_EPOCH_REUSED:
	case EXCUSE_RECONNECT:
	case EXCUSE_CACHE_LOSS:
	case EXCUSE_CACHE_DIFFERENCE:
	case EXCUSE_CACHE_FLUSHED:
	case EXCUSE_SILENT_INTERRUPTED:
	case EXCUSE_SILENT_UNREADABLE:
	case EXCUSE_SILENT_COPIED:
	case EXCUSE_SILENT_MASKED:
	case EXCUSE_DIFFERENCE_BAD_DISK:
	case EXCUSE_DIFFERENCE_LEG_LOST:
	case EXCUSE_DIFFERENCE_HIDDEN_TIE:
	case EXCUSE_DIFFERENCE_REPLACEMENT:
	case EXCUSE_END_NO_LEG:
	case EXCUSE_END_HIDDEN:
	case EXCUSE_END_CLONE:
	case EXCUSE_END_FORMER_DISKS:
	case EXCUSE_END_DEGRADED: return scope == SCOPE_UNRESTRICTED;
	case EXCUSE_STALL_EPOCH:
	case EXCUSE_INHERITED_ERROR: return scope != SCOPE_TWO_FAULTS;
	default: return true;
	}
}

void excuse_count(struct sim *sim, enum excuse which)
{
	if (!is_stated(which, sim->options.scope) && !sim->is_trial)
		sim_fail(sim, 0, "inside the fault model: %s", EXCUSE_TABLE[which].text);
	if (sim->options.forbidden == &EXCUSE_TABLE[which] && !sim->is_trial)
		sim_fail(sim, 0, "forbidden excuse: %s", EXCUSE_TABLE[which].text);
	if (sim->excuses[which]++ == 0)
		sim_trace(sim, 0, "first excuse %s: %s", EXCUSE_TABLE[which].name, EXCUSE_TABLE[which].text);
}

bool excuse_if(struct sim *sim, enum excuse which, bool applies)
{
	if (applies)
		excuse_count(sim, which);
	return applies;
}

bool excuse_mistake(struct sim *sim)
{
	return excuse_if(sim, EXCUSE_MISTAKE, (sim->options.faults >> FAULT_MISTAKE & 1) != 0);
}

void excuse_rest_of_run(struct sim *sim, enum excuse which)
{
	excuse_count(sim, which);
	sim->finished = true;
}
