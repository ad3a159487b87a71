/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_failures.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "daemon/status/external_advice.h"
#include "daemon/status/external_doubts.h"
#include "daemon/status/external_sentences.h"

#define LEG_LOST (LEG_ERROR_WRITE | LEG_ERROR_COPY)

#define MANUAL "; see mirrorlog-external(7)"

static struct shell_word name_of(const struct diagnosis *diagnosis)
{
	return device_word(diagnosis->table->name);
}

static struct leg_text title_of(const struct diagnosis *diagnosis, const struct diagnosis_node *node,
				unsigned position)
{
	return leg_title(&node->namer, &diagnosis->table->legs[position], position);
}

/* --- failed legs --- */

/* A leg that could take the place of the first one; 0 if there is none. */
static unsigned find_complete_leg(const struct external_table_status *table)
{
	for (unsigned position = 1; position < table->leg_count; position++)
		if (!table->legs[position].is_incomplete && (table->legs[position].errors & LEG_LOST) == 0)
			return position;
	return 0;
}

static const char *effect_of_lost_leg(const struct external_table_status *table)
{
	if (table->legs[0].is_incomplete)
		return "The first leg is outdated, and must not be used again";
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

/* lvconvert --repair drops a failed first leg even if no other leg is complete. */
static const char *do_not_drop_first_leg(const struct diagnosis *diagnosis)
{
	if (diagnosis->table->is_pvmove)
		return "do NOT remove the source, which has the only complete copy";
	return advice_is_for_lvm(diagnosis)
		   ? "do NOT drop leg 0, as lvconvert --repair would, because no other leg is complete"
		   : "do NOT drop leg 0, because no other leg is complete";
}

/* Each node reports only its own errors, so the leg that stays may have failed elsewhere. */
static void advise_dropping_leg(struct diagnosis *diagnosis, const struct diagnosis_node *node,
				const struct external_log_status *log, unsigned dropped)
{
	unsigned kept = dropped == 0 ? find_complete_leg(diagnosis->table) : 0;

	set_help(diagnosis,
		 "check with mirrorlogctl status that leg %u has failed on no node. Then, %s" MANUAL, kept,
		 advice_drop_leg(diagnosis, &node->namer, log, dropped, kept).text);
}

/* Writing a bad sector makes the disk remap it. */
static void advise_on_unreadable_source(struct diagnosis *diagnosis)
{
	char place[48] = "";

	if (!diagnosis->table->is_pvmove) /* the volume lies above the device of its pvmove */
		(void)snprintf(place, sizeof(place), ", where it is sector %" PRIu64,
			       diagnosis->table->legs[0].mirror_sector);
	set_help(
	    diagnosis,
	    "%s. Restore its paths, or rewrite the bad sector through the volume (its content is lost)%s. "
	    "Then: %s" MANUAL,
	    do_not_drop_first_leg(diagnosis), place, advice_keep_first_leg(diagnosis).text);
}

static void advise_on_first_leg(struct diagnosis *diagnosis, const struct diagnosis_node *node,
				const struct external_log_status *log)
{
	const struct external_table_status *table = diagnosis->table;
	const struct external_leg_status *first = &table->legs[0];
	bool has_complete = !table->is_pvmove && find_complete_leg(table) != 0;

	if (!first->is_incomplete && (first->errors & LEG_ERROR_WRITE) == 0 &&
	    (!has_complete || log->unsynced_regions > 0))
		advise_on_unreadable_source(diagnosis);
	else if (has_complete)
		advise_dropping_leg(diagnosis, node, log, 0);
	else if (table->is_pvmove && first->is_incomplete)
		set_help(diagnosis,
			 "stop the volume's users, and save its data from both disks, which dmsetup table %s "
			 "shows. pvmove --abort returns to the source, and loses the writes that it has "
			 "missed" MANUAL,
			 name_of(diagnosis).text);
	else
		set_help(diagnosis, "%s. Make sure that it works. Then: %s" MANUAL,
			 do_not_drop_first_leg(diagnosis), advice_keep_first_leg(diagnosis).text);
}

/* The kernel can erase its record of an error (hazard K3). */
static void explain_unknown_leg(struct diagnosis *diagnosis)
{
	set_text(diagnosis, "a write, copy or flush failed on a leg, and it is not known on which. The legs "
			    "differ, and writes may wait, until the table is replaced");
	set_help(diagnosis,
		 "find the disk with dmesg, and read mirrorlog-external(7) before you drop a leg. If leg 0 "
		 "works: %s",
		 advice_keep_first_leg(diagnosis).text);
}

static void explain_lost_leg(struct diagnosis *diagnosis, const struct diagnosis_node *node,
			     const struct external_log_status *log)
{
	const struct external_table_status *table = diagnosis->table;
	unsigned position = table->legs[0].is_incomplete ? 0 : leg_find_error(table, LEG_LOST);

	if (position == table->leg_count) {
		explain_unknown_leg(diagnosis);
		return;
	}
	if ((table->legs[position].errors & LEG_LOST) != 0)
		set_text(diagnosis, "%s. %s",
			 leg_error_text(&node->namer, &table->legs[position], position).text,
			 effect_of_lost_leg(table));
	else
		set_text(diagnosis, "%s has missed writes. %s", title_of(diagnosis, node, 0).text,
			 effect_of_lost_leg(table));
	if (position == 0)
		advise_on_first_leg(diagnosis, node, log);
	else if (table->is_pvmove)
		set_help(diagnosis, "%s, then move the data to a disk that works",
			 advice_reload(diagnosis).text);
	else
		advise_dropping_leg(diagnosis, node, log, position);
}

/* The leader has made the copy, so only its status has the disk and the sector. */
static void explain_uncopied(struct diagnosis *diagnosis, const struct diagnosis_node *node,
			     const struct external_log_status *log)
{
	char where[32] = "the other nodes";

	for (size_t i = 0; i < log->member_count; i++)
		if (log->members[i].failed && log->members[i].node != node->node &&
		    (diagnosis->node == NODE_NONE || log->members[i].node == log->leader))
			diagnosis->node = log->members[i].node;
	if (diagnosis->node != NODE_NONE)
		(void)snprintf(where, sizeof(where), "node %u", diagnosis->node);
	set_text(diagnosis,
		 "a failed table has stopped the %s. The volume keeps running on its first leg, "
		 "which alone has the regions that were not copied",
		 diagnosis->table->is_pvmove ? "move" : "resync");
	set_help(
	    diagnosis,
	    "do NOT drop leg 0. On %s, mirrorlogctl status names the disk, the sector and the repair. If "
	    "this table stays failed after that: %s",
	    where, advice_reload(diagnosis).text);
}

/* --- refused tables --- */

static const char *correction(enum table_refusal refusal)
{
	switch (refusal) {
	case REFUSAL_LEGS_OVERLAP:
	case REFUSAL_LEG_IN_USE: return "legs of its own";
	case REFUSAL_LOG_OVERLAPS_LEG:
	case REFUSAL_LOG_IN_USE: return "a log device of its own";
	case REFUSAL_LOG_READ_ONLY: return "a log device that this node can write to";
	case REFUSAL_UUID_IN_USE: return "a UUID of its own for each mirror target";
	case REFUSAL_MISMATCH: return "the legs, size and log of the running tables";
	case REFUSAL_FIRST_LEG_OUTDATED:
	case REFUSAL_FIRST_LEG_FOREIGN:
	case REFUSAL_FIRST_LEG_FAILED:
		return "a complete leg first. Only if the present first leg has the data that you want, add "
		       "`sync` instead, which overwrites the other legs";
	case REFUSAL_LOG_UNREADABLE:
		return "its log device restored. Only if the first leg has the data that you want, give it a "
		       "new log device instead, which overwrites the other legs";
	case REFUSAL_STALE_KERNEL: return "the table that the other nodes have, or else the same one";
	case REFUSAL_KEEP_LOG: return "the features `1 handle_errors`";
	case REFUSAL_NONE:
	case REFUSALS_END: break;
	}
	return "a correct table";
}

static bool blames_first_leg(enum table_refusal refusal)
{
	return table_refusal_holds_reads(refusal) && refusal != REFUSAL_STALE_KERNEL &&
	       refusal != REFUSAL_KEEP_LOG && refusal != REFUSAL_LOG_UNREADABLE;
}

/* LVM removes the first leg of a mirror that is not in sync only if that leg's disk is missing. */
static void advise_on_refused_volume(struct diagnosis *diagnosis)
{
	const enum table_refusal refusal = diagnosis->table->refusal;
	const struct shell_word name = advice_name(diagnosis);

	if (diagnosis->table->is_pvmove || refusal == REFUSAL_STALE_KERNEL || refusal == REFUSAL_MISMATCH)
		set_help(diagnosis, "%s" MANUAL, advice_reload(diagnosis).text);
	else if (blames_first_leg(refusal))
		set_help(
		    diagnosis,
		    "do NOT run lvchange --resync, and do not activate the volume exclusively: both "
		    "overwrite "
		    "the other legs from leg 0. Detach the disk of leg 0, which lvs -a -o +devices shows, "
		    "from all nodes. Then: lvconvert --repair %s" MANUAL,
		    name.text);
	else
		set_help(diagnosis, "lvchange -an %s, and give it %s before you activate it again" MANUAL,
			 name.text, correction(refusal));
}

static void explain_refusal(struct diagnosis *diagnosis)
{
	const struct external_table_status *table = diagnosis->table;
	bool holds_reads = table_refusal_holds_reads(table->refusal);
	const struct shell_word name = name_of(diagnosis);
	char rival[DIAGNOSIS_NAME_BYTES + 32] = "", shown[DIAGNOSIS_NAME_BYTES];

	if (table->rival.name[0] != '\0' && strcmp(table->rival.name, table->name) == 0)
		(void)snprintf(rival, sizeof(rival), " (another target of the same device)");
	else if (table->rival.name[0] != '\0')
		(void)snprintf(rival, sizeof(rival), " (%s, on this node)",
			       printable(table->rival.name, shown, sizeof(shown)));
	else if (table->rival.node != NODE_NONE)
		(void)snprintf(rival, sizeof(rival), " (on node %u)", table->rival.node);
	set_text(diagnosis, "the table is refused, because %s%s. Its %s wait",
		 table_refusal_text(table->refusal), rival, holds_reads ? "reads and writes" : "writes");
	if (table->is_pvmove || advice_is_for_lvm(diagnosis))
		advise_on_refused_volume(diagnosis);
	else if (holds_reads)
		set_help(diagnosis, "dmsetup remove --force --retry %s, then create it again with %s" MANUAL,
			 name.text, correction(table->refusal));
	else
		set_help(diagnosis, "dmsetup remove --force --retry %s. Or give it %s: %s", name.text,
			 correction(table->refusal), advice_reload(diagnosis).text);
}

/* --- all failures --- */

/* An array can fail with the log device and a leg. Writes then wait for their marks, so only reads reach that leg. A
 * new log would start a resync with the dead leg. */
static void explain_failed_log(struct diagnosis *diagnosis, const struct diagnosis_node *node,
			       const struct external_log_status *log)
{
	const struct external_table_status *table = diagnosis->table;
	const unsigned position = leg_find_error(table, LEG_ERROR_ANY);
	const bool has_leg_error = position < table->leg_count;

	set_text(diagnosis,
		 "the log device failed%s%s. With handle_errors, writes wait until the table is replaced",
		 has_leg_error ? ", and " : "",
		 has_leg_error ? leg_error_text(&node->namer, &table->legs[position], position).text : "");
	if (has_leg_error && (position != 0 || (find_complete_leg(table) != 0 && log->unsynced_regions == 0)))
		advise_dropping_leg(diagnosis, node, log, position);
	else if (has_leg_error)
		set_help(diagnosis, "%s. Make sure that it works. Then, %s" MANUAL,
			 do_not_drop_first_leg(diagnosis), advice_replace_log(diagnosis).text);
	else
		set_help(diagnosis,
			 "check that each leg can be read. If one has failed too, drop it instead. "
			 "Otherwise, %s" MANUAL,
			 advice_replace_log(diagnosis).text);
}

static void explain_lost_state(struct diagnosis *diagnosis)
{
	if (diagnosis->table->keep_log) {
		set_text(diagnosis,
			 "the table has keep_log, which can lose acknowledged writes. Its writes fail");
		set_help(diagnosis, "load the table with %s: %s", correction(REFUSAL_KEEP_LOG),
			 advice_reload(diagnosis).text);
		return;
	}
	set_text(diagnosis,
		 "the daemon has lost the state of this table. Nothing is resynced until the table is "
		 "replaced; a suspend and resume is not enough");
	set_help(diagnosis, "%s", advice_reload(diagnosis).text);
}

void explain_failure(struct diagnosis *diagnosis, const struct diagnosis_node *node,
		     const struct external_log_status *log, enum external_failure failure)
{
	/* Any other advice would keep the outdated leg. */
	if (failure != EXTERNAL_FAILED_REFUSED && diagnosis->table->legs[0].is_incomplete)
		failure = EXTERNAL_FAILED_LEG;
	switch (failure) {
	case EXTERNAL_FAILED_LEG: explain_lost_leg(diagnosis, node, log); break;
	case EXTERNAL_FAILED_LOG_DEVICE: explain_failed_log(diagnosis, node, log); break;
	case EXTERNAL_FAILED_BY_COMMAND:
		set_text(diagnosis, "fail-kept has failed this table, and the kernel holds its writes");
		set_help(diagnosis,
			 "dmsetup suspend --nolockfs %s ends them with an I/O error. Then shut down, or when "
			 "quorum is back: %s",
			 name_of(diagnosis).text, advice_reload(diagnosis).text);
		break;
	case EXTERNAL_FAILED_STATE_LOST: explain_lost_state(diagnosis); break;
	case EXTERNAL_FAILED_UNCOPIED: explain_uncopied(diagnosis, node, log); break;
	case EXTERNAL_FAILED_REFUSED:
		explain_refusal(diagnosis);
		explain_names(diagnosis, diagnosis->table);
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
static void explain_wait_for_first_leg(struct diagnosis *diagnosis, const struct diagnosis_node *node)
{
	const struct external_table_status *table = diagnosis->table;
	unsigned position = leg_find_error(table, LEG_ERROR_ANY);

	set_text(diagnosis, "%s. I/O is stopped, because the kernel could use a leg that lacks data",
		 position < table->leg_count
		     ? leg_error_text(&node->namer, &table->legs[position], position).text
		     : "a leg has failed on another node");
	set_help(
	    diagnosis,
	    "%s. Stop the programs that use the mirror, because a suspend can give them old data. Repair "
	    "or replace the disk. Then: %s" MANUAL,
	    do_not_drop_first_leg(diagnosis), advice_keep_first_leg(diagnosis).text);
}

/* If this node has had no error on the destination, the likely obstacle to the copy is a failed table on another
 * node, which keeps its marks until it is suspended. */
static void explain_wait_for_destination(struct diagnosis *diagnosis, const struct diagnosis_node *node)
{
	const struct external_table_status *table = diagnosis->table;
	const struct shell_word name = name_of(diagnosis);
	bool is_blocked = table->legs[1].errors == 0 && strcmp(table->state, "resumed") != 0;
	char first_step[SHELL_WORD_BYTES + 144] = "";

	set_text(diagnosis, "the suspend of this pvmove waits, because %s %s",
		 title_of(diagnosis, node, 1).text,
		 is_blocked ? "may have missed a write. A failed table on another node can block the copy to "
			      "that leg"
			    : "has missed a write. It continues by itself when that leg works again");
	if (is_blocked)
		(void)snprintf(
		    first_step, sizeof(first_step),
		    "on each other node where the table still runs: dmsetup suspend --noflush %s, and "
		    "resume it when all suspends have ended. If they do not, ",
		    name.text);
	set_help(
	    diagnosis,
	    "%srestore the paths to that disk. mirrorlogctl fail-kept %s overrides the wait, but if LVM then "
	    "switches to that disk, the writes that it has missed are lost" MANUAL,
	    first_step, name.text);
}

/* The suspend gives up a first leg that is dead, if the preloaded table lacks it (rule F of EXTERNAL). */
static void explain_missed_write(struct diagnosis *diagnosis, const struct diagnosis_node *node,
				 const struct external_log_status *log)
{
	const struct external_table_status *table = diagnosis->table;
	bool can_heal = !table->legs[0].is_incomplete;
	unsigned complete = find_complete_leg(table);

	set_text(diagnosis, "I/O is stopped, because %s has missed a write%s",
		 title_of(diagnosis, node, 0).text,
		 can_heal ? ". It continues by itself when that leg works again" : "");
	if (!table->is_pvmove && complete != 0)
		set_help(diagnosis, "%sdetach that disk from all nodes. Then, %s" MANUAL,
			 can_heal ? "restore the paths to that disk. If that is impossible, " : "",
			 advice_drop_leg(diagnosis, &node->namer, log, 0, complete).text);
	else
		set_help(diagnosis,
			 "%sIf that disk is lost for good, detach it from all nodes, and override the wait: "
			 "mirrorlogctl fail-kept %s. %s" MANUAL,
			 can_heal ? "restore the paths to that disk. " : "no leg has all data. ",
			 name_of(diagnosis).text,
			 table->is_pvmove
			     ? "pvmove --abort then loses the writes that only the destination has"
			     : "Data can then be lost, because no other leg is known to be complete");
}

void explain_leg_wait(struct diagnosis *diagnosis, const struct diagnosis_node *node,
		      const struct external_log_status *log)
{
	const struct external_table_status *table = diagnosis->table;
	const struct external_leg_status *first = &table->legs[0];

	if (table->is_missed_leg_unknown) {
		set_text(diagnosis,
			 "I/O is stopped, because a leg has missed a write as the resync ended, and "
			 "the kernel has forgotten which");
		set_help(diagnosis, "do NOT drop a leg yet. Reboot this node, which loses no acknowledged "
				    "write: systemctl reboot" MANUAL);
	} else if (waits_for_destination(table)) {
		explain_wait_for_destination(diagnosis, node);
	} else if (!first->is_incomplete && (first->errors & LEG_ERROR_WRITE) == 0 &&
		   find_complete_leg(table) == 0) {
		explain_wait_for_first_leg(diagnosis, node);
	} else {
		explain_missed_write(diagnosis, node, log);
	}
}

void explain_leg_error(struct diagnosis *diagnosis, const struct diagnosis_node *node)
{
	const struct external_table_status *table = diagnosis->table;
	unsigned position = leg_find_error(table, LEG_ERROR_ANY);

	set_text(diagnosis, "%s. The table has not failed, and still uses that leg",
		 leg_error_text(&node->namer, &table->legs[position], position).text);
	if (table->is_pvmove)
		set_help(diagnosis, "check that disk and its paths: dmesg");
	else
		set_help(diagnosis,
			 "check that disk and its paths: dmesg. %s. If it works, a new table ends this "
			 "warning: %s",
			 position == 0 && find_complete_leg(table) == 0
			     ? "Do NOT drop it, because no other leg is complete"
			     : "If it is faulty, replace the leg as in mirrorlog-external(7)",
			 advice_reload(diagnosis).text);
}
