/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_failures.h"

#include <stdio.h>
#include <string.h>

#include "daemon/status/external_doubts.h"
#include "daemon/status/external_sentences.h"

static struct leg_text title_of(const struct diagnosis *diagnosis, unsigned position)
{
	return leg_title(diagnosis->namer, &diagnosis->table->legs[position], position);
}

/* --- failed legs --- */

/* Whether the volume could continue on a further leg. */
static bool has_complete_leg(const struct diagnosis *diagnosis)
{
	return !diagnosis->table->is_pvmove && leg_find_complete(diagnosis->log, diagnosis->table) != 0;
}

static const char *effect_of_lost_leg(const struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;

	if (table->legs[0].is_incomplete)
		return has_complete_leg(diagnosis)
			   ? "The first leg is outdated, and must not be used again"
			   : "The first leg is outdated, but may have data that no other leg has";
	if (table->handle_errors && leg_find_error(table, LEG_ERROR_WRITE) < table->leg_count)
		return "Writes wait until the table is replaced";
	if ((table->legs[0].errors & LEG_ERROR_WRITE) != 0)
		return "The regions that only this leg has are unreadable on this node until the table is "
		       "replaced";
	if (table->legs[0].errors != 0)
		return table->is_pvmove ? "The move has stopped, and the volume keeps running on its first "
					  "leg, the source, as far as that leg works"
					: "Resync has stopped, and the volume keeps running on its first "
					  "leg, as far as that leg works";
	if (table->is_pvmove)
		return "The move has stopped, and the volume keeps running on its first leg, the source";
	return "Resync has stopped, and the volume keeps running on its first leg";
}

static void advise_on_first_leg(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;
	const struct external_leg_status *first = &table->legs[0];
	bool has_complete = has_complete_leg(diagnosis);

	if (!first->is_incomplete && (first->errors & LEG_ERROR_WRITE) == 0 &&
	    (!has_complete || diagnosis->log->unsynced_regions > 0))
		advise(diagnosis, NEXT_MEND_SECTOR);
	else if (has_complete)
		advise_on(diagnosis, NEXT_CHECK_AND_DROP, 0);
	else if (table->is_pvmove && first->is_incomplete)
		advise(diagnosis, NEXT_SAVE_MOVE);
	else
		advise(diagnosis, NEXT_MEND_FIRST_LEG);
}

/* The kernel can erase its record of an error (hazard K3). */
static void explain_unknown_leg(struct diagnosis *diagnosis)
{
	add_text(diagnosis, "a write, copy or flush failed on a leg, and it is not known on which. The legs "
			    "differ, and writes may wait, until the table is replaced");
	advise(diagnosis, NEXT_FIND_FAILED_LEG);
}

static void explain_lost_leg(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;
	unsigned position = table->legs[0].is_incomplete ? 0 : leg_find_error(table, LEG_ERROR_LOST);

	if (position == table->leg_count) {
		explain_unknown_leg(diagnosis);
		return;
	}
	if ((table->legs[position].errors & LEG_ERROR_LOST) != 0)
		add_text(diagnosis, "%s. %s",
			 leg_error_text(diagnosis->namer, &table->legs[position], position).text,
			 effect_of_lost_leg(diagnosis));
	else
		add_text(diagnosis, "%s has missed writes. %s", title_of(diagnosis, 0).text,
			 effect_of_lost_leg(diagnosis));
	if (position == 0)
		advise_on_first_leg(diagnosis);
	else if (table->is_pvmove)
		advise(diagnosis, NEXT_MOVE_ELSEWHERE);
	else
		advise_on(diagnosis, NEXT_CHECK_AND_DROP, position);
}

/* The leader has made the copy, so only its status has the disk and the sector. */
static void explain_uncopied(struct diagnosis *diagnosis, node_id_t own)
{
	const struct external_log_status *log = diagnosis->log;

	for (size_t i = 0; i < log->member_count; i++)
		if (log->members[i].failed && log->members[i].node != own &&
		    (diagnosis->node == NODE_NONE || log->members[i].node == log->leader))
			diagnosis->node = log->members[i].node;
	add_text(diagnosis,
		 "a failed table has stopped the %s. The volume keeps running on its first leg, "
		 "which alone has the regions that were not copied",
		 diagnosis->table->is_pvmove ? "move" : "resync");
	advise(diagnosis, NEXT_ASK_LEADER);
}

/* --- refused tables --- */

/* LVM removes the first leg of a mirror that is not in sync only if that leg's disk is missing. */
static void advise_on_refused_volume(struct diagnosis *diagnosis)
{
	const enum table_refusal refusal = diagnosis->table->refusal;

	if (!table_refusal_blames_first_leg(refusal)) /* LVM cannot deactivate a volume that is open */
		advise(diagnosis, NEXT_REBOOT_IF_BUSY);
	if (diagnosis->table->is_pvmove || refusal == REFUSAL_STALE_KERNEL || refusal == REFUSAL_MISMATCH)
		advise(diagnosis, advice_reload(diagnosis));
	else if (table_refusal_blames_first_leg(refusal))
		advise(diagnosis, NEXT_DETACH_LVM_FIRST_LEG);
	else
		advise(diagnosis, NEXT_CORRECT_VOLUME);
}

static void explain_refusal(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;
	bool holds_reads = table_refusal_holds_reads(table->refusal);
	char rival[DIAGNOSIS_NAME_BYTES + 32] = "", shown[DIAGNOSIS_NAME_BYTES];

	if (table->rival.name[0] != '\0' && strcmp(table->rival.name, table->name) == 0)
		(void)snprintf(rival, sizeof(rival), " (another target of the same device)");
	else if (table->rival.name[0] != '\0')
		(void)snprintf(rival, sizeof(rival), " (%s, on this node)",
			       printable(table->rival.name, shown, sizeof(shown)));
	else if (table->rival.node != NODE_NONE)
		(void)snprintf(rival, sizeof(rival), " (on node %u)", table->rival.node);
	add_text(diagnosis, "the table is refused, because %s%s. Its %s wait",
		 table_refusal_text(table->refusal), rival, holds_reads ? "reads and writes" : "writes");
	if (table->is_pvmove || advice_is_for_lvm(diagnosis))
		advise_on_refused_volume(diagnosis);
	else if (holds_reads || !table->handle_errors)
		advise(diagnosis, NEXT_RECREATE);
	else
		advise(diagnosis, NEXT_REMOVE_OR_CORRECT);
}

/* --- all failures --- */

/* An array can fail with the log device and a leg. Writes then wait for their marks, so only reads reach that leg. A
 * new log would start a resync with the dead leg. */
static void explain_failed_log(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;
	const unsigned position = leg_find_error(table, LEG_ERROR_ANY);
	const bool has_leg_error = position < table->leg_count;

	add_text(diagnosis,
		 "the log device failed%s%s. With handle_errors, writes wait until the table is replaced",
		 has_leg_error ? ", and " : "",
		 has_leg_error ? leg_error_text(diagnosis->namer, &table->legs[position], position).text
			       : "");
	if (has_leg_error && (position != 0 || (leg_find_complete(diagnosis->log, table) != 0 &&
						diagnosis->log->unsynced_regions == 0)))
		advise_on(diagnosis, NEXT_CHECK_AND_DROP, position);
	else if (has_leg_error)
		advise(diagnosis, NEXT_MEND_AND_REPLACE_LOG);
	else
		advise(diagnosis, NEXT_CHECK_AND_REPLACE_LOG);
}

static void explain_lost_state(struct diagnosis *diagnosis)
{
	if (diagnosis->table->keep_log) {
		add_text(diagnosis,
			 "the table has keep_log, which can lose acknowledged writes. Its writes fail");
		advise(diagnosis, NEXT_DROP_KEEP_LOG);
		return;
	}
	add_text(diagnosis,
		 "the daemon has lost the state of this table. Nothing is resynced until the table is "
		 "replaced; a suspend and resume is not enough");
	advise(diagnosis, advice_reload(diagnosis));
}

void explain_failure(struct diagnosis *diagnosis, node_id_t own, enum external_failure failure)
{
	/* Any other advice would keep the outdated leg. */
	if (failure != EXTERNAL_FAILED_REFUSED && diagnosis->table->legs[0].is_incomplete)
		failure = EXTERNAL_FAILED_LEG;
	switch (failure) {
	case EXTERNAL_FAILED_LEG: explain_lost_leg(diagnosis); break;
	case EXTERNAL_FAILED_LOG_DEVICE: explain_failed_log(diagnosis); break;
	case EXTERNAL_FAILED_BY_COMMAND:
		add_text(diagnosis, "fail-kept has failed this table, and the kernel holds its writes");
		advise(diagnosis, NEXT_END_HELD_WRITES);
		break;
	case EXTERNAL_FAILED_STATE_LOST: explain_lost_state(diagnosis); break;
	case EXTERNAL_FAILED_UNCOPIED: explain_uncopied(diagnosis, own); break;
	case EXTERNAL_FAILED_REFUSED:
		explain_refusal(diagnosis);
		explain_names(diagnosis);
		break;
	}
}

/* --- errors that have not failed the table, or not yet for good --- */

static bool waits_for_destination(const struct external_table_status *table)
{
	const struct external_leg_status *first = &table->legs[0];

	if (!table->is_pvmove || first->is_incomplete)
		return false;
	return (first->errors & LEG_ERROR_WRITE) == 0 ||
	       (strcmp(table->state, "resumed") != 0 && (table->legs[1].errors & LEG_ERROR_WRITE) != 0);
}

/* A table that has had no error waits because of another member's. */
static void explain_wait_for_first_leg(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;
	unsigned position = leg_find_error(table, LEG_ERROR_ANY);

	add_text(diagnosis, "%s. I/O is stopped, because the kernel could use a leg that lacks data",
		 position < table->leg_count
		     ? leg_error_text(diagnosis->namer, &table->legs[position], position).text
		     : "a leg has failed on another node");
	advise(diagnosis, NEXT_STOP_AND_MEND);
}

/* If this node has had no error on the destination, the likely obstacle to the copy is a failed table on another
 * node, which keeps its marks until it is suspended. */
static void explain_wait_for_destination(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;
	bool is_blocked = table->legs[1].errors == 0 && strcmp(table->state, "resumed") != 0;

	add_text(diagnosis, "the suspend of this pvmove waits, because %s %s", title_of(diagnosis, 1).text,
		 is_blocked ? "may have missed a write. A failed table on another node can block the copy to "
			      "that leg"
			    : "has missed a write. It continues by itself when that leg works again");
	if (is_blocked)
		advise(diagnosis, NEXT_SUSPEND_OTHERS);
	advise(diagnosis, NEXT_MEND_DESTINATION);
}

/* The suspend gives up a first leg that is dead, if the preloaded table lacks it (rule F of EXTERNAL). */
static void explain_missed_write(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;
	bool can_heal = !table->legs[0].is_incomplete;

	add_text(diagnosis, "I/O is stopped, because %s has missed a write%s", title_of(diagnosis, 0).text,
		 can_heal ? ". It continues by itself when that leg works again" : "");
	if (can_heal)
		advise(diagnosis, NEXT_RESTORE_PATHS);
	if (table->is_pvmove)
		advise(diagnosis, NEXT_GIVE_UP_SOURCE);
	else
		advise(diagnosis, leg_find_complete(diagnosis->log, table) != 0 ? NEXT_DETACH_AND_DROP
										: NEXT_GIVE_UP_FIRST_LEG);
}

void explain_leg_wait(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;
	const struct external_leg_status *first = &table->legs[0];

	if (table->is_missed_leg_unknown) {
		add_text(diagnosis,
			 "I/O is stopped, because a leg has missed a write as the resync ended, and "
			 "the kernel has forgotten which");
		advise(diagnosis, NEXT_REBOOT);
	} else if (waits_for_destination(table)) {
		explain_wait_for_destination(diagnosis);
	} else if (!first->is_incomplete && (first->errors & LEG_ERROR_WRITE) == 0 &&
		   leg_find_complete(diagnosis->log, table) == 0) {
		explain_wait_for_first_leg(diagnosis);
	} else {
		explain_missed_write(diagnosis);
	}
}

void explain_leg_error(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;
	unsigned position = leg_find_error(table, LEG_ERROR_ANY);

	add_text(diagnosis, "%s. The table has not failed, and still uses that leg",
		 leg_error_text(diagnosis->namer, &table->legs[position], position).text);
	advise(diagnosis, NEXT_CHECK_DISK);
	if (!table->is_pvmove)
		advise_on(diagnosis,
			  position == 0 && leg_find_complete(diagnosis->log, table) == 0
			      ? NEXT_KEEP_OR_RELOAD
			      : NEXT_REPLACE_OR_RELOAD,
			  position);
}
