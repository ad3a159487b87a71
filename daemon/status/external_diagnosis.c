/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_diagnosis.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/core/io_wait.h"
#include "daemon/core/timers.h"
#include "daemon/status/external_doubts.h"
#include "daemon/status/external_entries.h"
#include "daemon/status/external_failures.h"
#include "daemon/status/external_sentences.h"

const char *diagnosis_wait_name(enum external_wait wait)
{
	static const char *const names[EXTERNAL_WAITS_END] = {
	    [EXTERNAL_WAIT_NONE] = "none",	 [EXTERNAL_WAIT_INSPECTION] = "inspection",
	    [EXTERNAL_WAIT_TARGET] = "tables",	 [EXTERNAL_WAIT_COROSYNC] = "corosync",
	    [EXTERNAL_WAIT_QUORUM] = "quorum",	 [EXTERNAL_WAIT_CHECKPOINT] = "checkpoint",
	    [EXTERNAL_WAIT_LOCK] = "lock",	 [EXTERNAL_WAIT_ACTIVATION] = "mismatch",
	    [EXTERNAL_WAIT_FENCING] = "fencing", [EXTERNAL_WAIT_EARLIER_IO] = "earlier-io",
	    [EXTERNAL_WAIT_LEADER] = "leader",	 [EXTERNAL_WAIT_COPY] = "claim",
	    [EXTERNAL_WAIT_DEVICES] = "disk",	 [EXTERNAL_WAIT_RESYNC] = "resync",
	    [EXTERNAL_WAIT_LEG] = "leg",	 [EXTERNAL_WAIT_MODE] = "fencing",
	};

	return names[wait];
}

const char *diagnosis_failure_name(enum external_failure failure)
{
	switch (failure) {
	case EXTERNAL_FAILED_LEG: return "leg-failed";
	case EXTERNAL_FAILED_LOG_DEVICE: return "log-failed";
	case EXTERNAL_FAILED_BY_COMMAND: return "fail-kept";
	case EXTERNAL_FAILED_STATE_LOST: return "state-lost";
	case EXTERNAL_FAILED_UNCOPIED: return "uncopied";
	case EXTERNAL_FAILED_REFUSED: return "refused";
	}
	return "unknown";
}

/* After a refusal, a damaged leg comes first: its repair includes a reload, and a reload alone does not repair it. */
static enum external_failure worst_failure(unsigned failures)
{
	if ((failures & EXTERNAL_FAILED_REFUSED) != 0)
		return EXTERNAL_FAILED_REFUSED;
	return (enum external_failure)(failures & -failures);
}

/* --- waits --- */

static enum fencing proof_for(const struct diagnosis_node *own, node_id_t absent)
{
	fencing_set_t modes = 0;

	for (unsigned i = 0; i < own->external->awaited_count; i++)
		if (own->external->awaited[i] == absent)
			modes = own->external->awaited_modes[i];
	return fencing_idle_proof(own->fencing, modes);
}

static void explain_fencing(struct diagnosis *diagnosis, const struct diagnosis_node *own, const char *effect)
{
	node_id_t node = diagnosis->node;

	add_text(diagnosis, "node %u is absent and may still write. %s", node, effect);
	switch (proof_for(own, node)) {
	case FENCING_DLM: advise(diagnosis, NEXT_START_OR_FENCE); break;
	case FENCING_PROGRAM:
	case FENCING_NONE: advise_on(diagnosis, NEXT_START_OR_CONFIRM, node); break;
	case FENCING_ASSUME: advise(diagnosis, NEXT_START_OR_POWER_OFF); break;
	}
}

/* The cause of these waits is found on the node that is waited for. */
static void explain_wait_for_node(struct diagnosis *diagnosis, enum external_wait wait)
{
	char node[32] = "another node";

	if (diagnosis->node != NODE_NONE)
		(void)snprintf(node, sizeof(node), "node %u", diagnosis->node);
	advise(diagnosis, wait == EXTERNAL_WAIT_CHECKPOINT ? NEXT_STATUS_IF_LASTING : NEXT_FIND_HANG_THERE);
	if (wait == EXTERNAL_WAIT_EARLIER_IO) {
		add_text(diagnosis,
			 "writes wait for I/O that a daemon on %s began before the last membership change",
			 node);
	} else if (wait == EXTERNAL_WAIT_LEADER) {
		add_text(diagnosis, "writes wait until the leader, %s, has recorded their marks", node);
	} else if (wait == EXTERNAL_WAIT_COPY) {
		add_text(diagnosis, "a write waits for a region that %s is copying", node);
	} else {
		add_text(diagnosis,
			 "%s has not reported its tables since the last membership change. Writes to "
			 "unmarked regions wait",
			 node);
	}
}

static void explain_mismatch(struct diagnosis *diagnosis, const struct external_table_status *table)
{
	const struct external_rival *rival = &table->rival;
	char other[DIAGNOSIS_NAME_BYTES + 32] = "the running tables", shown[DIAGNOSIS_NAME_BYTES];

	diagnosis->table = table;
	if (rival->name[0] != '\0')
		(void)snprintf(other, sizeof(other), "%s on this node",
			       printable(rival->name, shown, sizeof(shown)));
	else if (rival->node != NODE_NONE)
		(void)snprintf(other, sizeof(other), "the table on node %u", rival->node);
	add_text(diagnosis,
		 "a resume waits until all nodes have suspended the mirror, because its legs, size or log "
		 "differ from those of %s. This table then takes effect",
		 other);
	if (table->is_pvmove || advice_is_for_lvm(diagnosis))
		advise(diagnosis, NEXT_END_LVM_MISMATCH);
	else
		advise(diagnosis, NEXT_END_MISMATCH);
}

static void explain_wait(struct diagnosis *diagnosis, const struct external_table_status *table,
			 const struct diagnosis_node *node)
{
	diagnosis->reason = diagnosis_wait_name(table->wait);
	diagnosis->node = table->wait_node;
	switch (table->wait) {
	case EXTERNAL_WAIT_INSPECTION:
		add_text(diagnosis, "a table load waits for a read of the log device");
		advise(diagnosis, NEXT_CHECK_LOG_PATHS);
		break;
	case EXTERNAL_WAIT_TARGET:
		add_text(diagnosis,
			 "the daemon has not found this table in device-mapper yet, and its requests wait");
		advise(diagnosis, NEXT_FIND_TARGET);
		break;
	case EXTERNAL_WAIT_COROSYNC:
		add_text(
		    diagnosis,
		    "this node is not connected to corosync. Resumes and writes to unmarked regions wait");
		advise(diagnosis, NEXT_CHECK_COROSYNC);
		break;
	case EXTERNAL_WAIT_QUORUM:
		add_text(diagnosis,
			 "this node has no quorum. Resumes, resync and writes to unmarked regions wait");
		advise(diagnosis, NEXT_QUORUM_OR_SHUT_DOWN);
		break;
	case EXTERNAL_WAIT_MODE:
		add_text(diagnosis, "node %u has another fencing mode than this node. Resumes wait",
			 diagnosis->node);
		advise_on(diagnosis, NEXT_SAME_MODE, diagnosis->node);
		break;
	case EXTERNAL_WAIT_LOCK:
		add_text(diagnosis, "the table waits for this node's DLM lock, or for corosync's node list");
		advise(diagnosis, node->fencing == FENCING_DLM ? NEXT_CHECK_DLM : NEXT_CHECK_NODE_LIST);
		break;
	case EXTERNAL_WAIT_ACTIVATION:
		explain_mismatch(diagnosis, table);
		explain_names(diagnosis);
		break;
	case EXTERNAL_WAIT_FENCING:
		explain_fencing(
		    diagnosis, node,
		    "Resumes, resync and writes to unmarked regions wait, and so does the I/O behind them");
		break;
	case EXTERNAL_WAIT_CHECKPOINT:
	case EXTERNAL_WAIT_EARLIER_IO:
	case EXTERNAL_WAIT_LEADER:
	case EXTERNAL_WAIT_COPY: explain_wait_for_node(diagnosis, table->wait); break;
	case EXTERNAL_WAIT_DEVICES:
		add_text(diagnosis, "a suspend waits for this daemon's I/O on a leg or on the log device");
		advise(diagnosis, NEXT_FIND_HANG);
		break;
	case EXTERNAL_WAIT_RESYNC:
		add_text(diagnosis, "I/O waits until the leader has resynced its region");
		advise(diagnosis, NEXT_STATUS_ON_LEADER);
		break;
	case EXTERNAL_WAIT_LEG:
		diagnosis->table = table;
		diagnosis->is_failure = true;
		explain_leg_wait(diagnosis);
		break;
	case EXTERNAL_WAIT_NONE:
	case EXTERNAL_WAITS_END: break;
	}
}

/* The leg that has not answered for longest, if that is long enough to blame it; otherwise NULL. */
static const struct external_leg_status *find_hung_leg(const struct external_table_status *table)
{
	const struct external_leg_status *hung = NULL;

	for (const struct external_leg_status *leg = table->legs; leg < table->legs + table->leg_count; leg++)
		if (leg->wait_ns >= DISK_SILENT_NS && (hung == NULL || leg->wait_ns > hung->wait_ns))
			hung = leg;
	return hung;
}

/* A wait that only the kernel's I/O statistics show. */
static void explain_kernel_wait(struct diagnosis *diagnosis, const struct diagnosis_node *node)
{
	const struct external_table_status *table = diagnosis->table;
	const struct external_leg_status *leg = find_hung_leg(table);

	if (leg != NULL) {
		diagnosis->reason = "disk";
		add_text(diagnosis, "%s has not answered for %" PRIu64 " s",
			 leg_title(&node->namer, leg, (unsigned)(leg - table->legs)).text,
			 leg->wait_ns / CORE_NS_PER_S);
	} else {
		diagnosis->reason = "stalled";
		add_text(diagnosis, "%s",
			 table->io_blocked ? "the device is suspended while it is open"
					   : "I/O in the kernel does not complete");
	}
	if (leg != NULL || table->io_blocked)
		advise(diagnosis, NEXT_FIND_HANG);
	else /* only a new table ends the wait of a flush whose error the kernel has erased (hazard K3) */
		advise(diagnosis, NEXT_FIND_HANG_OR_RELOAD);
}

/* Some waits always mean that something is wrong. The others are part of every write or resume. */
static bool is_stalled(const struct diagnosis_node *node, const struct external_table_status *table)
{
	switch (table->wait) {
	case EXTERNAL_WAIT_NONE: return false;
	case EXTERNAL_WAIT_COROSYNC: /* every suspend also waits for a delivery */
		return !node->connected || table->wait_ns >= DIAGNOSIS_STALL_NS;
	case EXTERNAL_WAIT_QUORUM:
	case EXTERNAL_WAIT_CHECKPOINT:
	case EXTERNAL_WAIT_MODE:
	case EXTERNAL_WAIT_ACTIVATION:
	case EXTERNAL_WAIT_LEG:
	case EXTERNAL_WAIT_FENCING: return true;
	default: return table->wait_ns >= DIAGNOSIS_STALL_NS;
	}
}

/* --- the log --- */

/* The local tables of a log, taken together. */
struct summary {
	bool member, joining;
	unsigned failures;
	const struct external_table_status *stalled; /* the one that has waited longest, or NULL */
	bool waits_for_leg;			     /* `stalled` does so, however briefly */
};

static bool is_idle(const struct external_table_status *table)
{
	return strcmp(table->membership, "idle") == 0;
}

/* A refused table is resumed without joining its log. */
static bool is_in_use(const struct external_table_status *table)
{
	return !is_idle(table) || external_table_is_refused(table);
}

/* True if the status should report the legs of `table` instead of those of `other`. */
static bool has_better_legs(const struct external_table_status *table,
			    const struct external_table_status *other)
{
	if (table->leg_count == 0 || other->leg_count == 0)
		return other->leg_count == 0;
	if (table->io_wait_ns != other->io_wait_ns)
		return table->io_wait_ns > other->io_wait_ns;
	return is_in_use(table) && !is_in_use(other);
}

static void note_stall(struct summary *summary, const struct diagnosis_node *node,
		       const struct external_table_status *table)
{
	if (summary->waits_for_leg || !is_stalled(node, table))
		return;
	summary->waits_for_leg = table->wait == EXTERNAL_WAIT_LEG;
	if (summary->waits_for_leg || summary->stalled == NULL || table->wait_ns > summary->stalled->wait_ns)
		summary->stalled = table;
}

static struct summary summarize(const struct diagnosis_node *node, const struct external_log_status *log,
				struct diagnosis *diagnosis)
{
	struct summary summary = {.stalled = NULL};
	unsigned idle_failures = 0;

	for (size_t i = 0; i < log->table_count; i++) {
		const struct external_table_status *table = &log->tables[i];

		if (table->name[0] != '\0' && (diagnosis->name[0] == '\0' || !is_idle(table)))
			(void)printable(table->name, diagnosis->name, sizeof(diagnosis->name));
		if (strcmp(table->membership, "member") == 0)
			summary.member = true;
		else if (!is_idle(table))
			summary.joining = true;
		*(is_in_use(table) ? &summary.failures : &idle_failures) |= table->failures;
		note_stall(&summary, node, table);
		if (table->wait_ns > diagnosis->wait_ns)
			diagnosis->wait_ns = table->wait_ns;
		if (table->io_wait_ns > diagnosis->wait_ns)
			diagnosis->wait_ns = table->io_wait_ns;
		if (diagnosis->table == NULL || has_better_legs(table, diagnosis->table))
			diagnosis->table = table;
	}
	/* A replaced table exists until its successor has resumed. Its failure must not hide what that waits for. */
	if (!summary.member && !summary.joining && summary.failures == 0)
		summary.failures = idle_failures;
	if (summary.member && log->device_failed)
		summary.failures |= EXTERNAL_FAILED_LOG_DEVICE;
	return summary;
}

static node_id_t find_failed_member(const struct external_log_status *log)
{
	for (size_t i = 0; i < log->member_count; i++)
		if (log->members[i].failed)
			return log->members[i].node;
	return NODE_NONE;
}

/* The table that has this failure, preferably one in use; NULL if only the log has it. */
static const struct external_table_status *find_failed_table(const struct external_log_status *log,
							     enum external_failure failure)
{
	const struct external_table_status *found = NULL;

	for (size_t i = 0; i < log->table_count; i++)
		if ((log->tables[i].failures & failure) != 0 && (found == NULL || !is_in_use(found)))
			found = &log->tables[i];
	return found;
}

static const struct external_table_status *find_table_with_error(const struct external_log_status *log)
{
	for (size_t i = 0; i < log->table_count; i++)
		if (is_in_use(&log->tables[i]) &&
		    leg_find_error(&log->tables[i], LEG_ERROR_ANY) < log->tables[i].leg_count)
			return &log->tables[i];
	return NULL;
}

static void report_failure(struct diagnosis *diagnosis, const struct diagnosis_node *node,
			   const struct external_log_status *log, enum external_failure failure)
{
	const struct external_table_status *table = find_failed_table(log, failure);

	if (table != NULL)
		diagnosis->table = table;
	diagnosis->reason = diagnosis_failure_name(failure);
	diagnosis->is_failure = true;
	explain_failure(diagnosis, node->node, failure);
}

static void explain_resync(struct diagnosis *diagnosis, const struct diagnosis_node *node,
			   const struct external_log_status *log)
{
	if (log->unsynced_regions == 0 && node->repair_paused && log->leader == node->node) {
		diagnosis->reason = "paused";
		add_text(diagnosis, "repair is paused on this node, with %" PRIu64 " regions left to copy",
			 log->repair_regions);
		advise(diagnosis, NEXT_RESUME_REPAIR);
		return;
	}
	diagnosis->reason = "copying";
	/* Advice would make a warning of a routine pvmove. */
	if (diagnosis->table->is_pvmove && !log->is_starved) {
		add_text(diagnosis, "%" PRIu64 " of %" PRIu64 " regions remain to be moved",
			 log->regions - log->synced_regions, log->regions);
		return;
	}
	add_text(diagnosis, "%" PRIu64 " of %" PRIu64 " regions remain to be resynced",
		 log->regions - log->synced_regions, log->regions);
	if (log->is_starved)
		advise(diagnosis, NEXT_PAUSE_WRITERS);
}

/* A reload cannot complete while these last, so they are reported before a failure. */
static bool blocks_reload(const struct external_table_status *table)
{
	return table != NULL && table->wait >= EXTERNAL_WAIT_COROSYNC && table->wait <= EXTERNAL_WAIT_FENCING;
}

static const char *state_name(const struct summary *summary, const struct external_log_status *log,
			      uint64_t wait_ns)
{
	if (summary->failures != 0 || wait_ns >= IO_OUTAGE_NS || summary->waits_for_leg)
		return "failed";
	if (!summary->member)
		return summary->joining ? "joining" : "suspended";
	if (find_failed_member(log) != NODE_NONE)
		return "degraded";
	return log->synced_regions < log->regions ? "copying" : "good";
}

/* After fail-kept the node is to be shut down, so the missing quorum is no news. A refused table needs nothing to be removed. */
static bool failure_comes_first(const struct summary *summary)
{
	if (summary->failures == 0 || summary->waits_for_leg)
		return false;
	return !blocks_reload(summary->stalled) ||
	       (summary->failures & (EXTERNAL_FAILED_BY_COMMAND | EXTERNAL_FAILED_REFUSED)) != 0;
}

void diagnose(const struct diagnosis_node *node, const struct external_log_status *log,
	      struct diagnosis *ret_diagnosis)
{
	struct diagnosis *diagnosis = ret_diagnosis;
	struct summary summary;

	*diagnosis = (struct diagnosis){.reason = "none", .log = log, .namer = &node->namer};
	summary = summarize(node, log, diagnosis);
	diagnosis->state = state_name(&summary, log, diagnosis->wait_ns);
	if (failure_comes_first(&summary)) {
		report_failure(diagnosis, node, log, worst_failure(summary.failures));
	} else if (diagnosis->wait_ns >= IO_OUTAGE_NS && !blocks_reload(summary.stalled) &&
		   !summary.waits_for_leg &&
		   (summary.stalled == NULL || find_hung_leg(diagnosis->table) != NULL)) {
		explain_kernel_wait(diagnosis, node);
	} else if (summary.stalled != NULL) {
		explain_wait(diagnosis, summary.stalled, node);
	} else if (summary.member && find_failed_member(log) != NODE_NONE) {
		diagnosis->reason = "peer-failed";
		diagnosis->is_failure = true;
		diagnosis->node = find_failed_member(log);
		add_text(diagnosis,
			 "the table on node %u has failed. The regions that it marks are not resynced%s",
			 diagnosis->node,
			 log->leader == diagnosis->node ? ", nor any others while it is the leader" : "");
		advise(diagnosis, NEXT_STATUS_THERE);
	} else if (summary.member && log->absent_node != NODE_NONE) {
		diagnosis->reason = diagnosis_wait_name(EXTERNAL_WAIT_FENCING);
		diagnosis->node = log->absent_node;
		explain_fencing(diagnosis, node,
				log->unsynced_regions == 0
				    ? "Writes continue, but resync waits"
				    : "Resync waits. So does a write to a region that is not copied yet, and "
				      "it holds up the other I/O of its node");
	} else if (find_table_with_error(log) != NULL) {
		diagnosis->reason = "leg-error";
		diagnosis->table = find_table_with_error(log);
		explain_leg_error(diagnosis);
	} else if (summary.member && log->synced_regions < log->regions) {
		explain_resync(diagnosis, node, log);
	} else if (summary.member) {
		explain_doubted_legs(diagnosis);
	}
}
