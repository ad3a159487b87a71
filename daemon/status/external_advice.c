/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_advice.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/shell_word.h"
#include "daemon/core/managed/status.h"
#include "daemon/status/external_sentences.h"

/* The suffix of the layer that holds a mirror's former table while lvconvert adds a leg. */
#define LVM_LAYER_SUFFIX "_mimagetmp"

#define MANUAL	    "; see mirrorlog-external(7)"
#define OR_LOSS	    ", because otherwise data is lost"
#define LOSE_WRITES "to accept the loss of the writes that wait"
#define ABORT                                                                                                \
	"pvmove --abort (if LVM refuses that because a disk is missing: lvm lvpoll --polloperation pvmove "  \
	"--abort --handlemissingpvs {name})"
/* The steps that follow a load, if the legs or the log change. */
#define SWITCH                                                                                               \
	"Then, on each node: dmsetup suspend --noflush --nolockfs {name}. When that has returned "           \
	"everywhere, on each node: dmsetup resume {name}"

static const char *const ADVICE[NEXT_END] = {
#define ROW(name, text) text,
#include "daemon/status/external_advice.def"
};

/* --- the owner of the table --- */

/* LVM names a device "VG-LV", and doubles each hyphen within those two names. Returns false for any other name. */
static bool parse_lvm_name(const char *name, char ret_volume[TARGET_NAME_BYTES])
{
	unsigned separators = 0;
	size_t length = 0;
	char *layer;

	for (const char *next = name; *next != '\0'; next++) {
		if (*next != '-') {
			ret_volume[length++] = *next;
		} else if (next[1] == '-') {
			ret_volume[length++] = *next++;
		} else {
			ret_volume[length++] = '/';
			separators++;
		}
	}
	ret_volume[length] = '\0';
	layer = strstr(ret_volume, LVM_LAYER_SUFFIX);
	if (layer != NULL)
		*layer = '\0';
	return separators == 1;
}

static bool find_volume(const struct diagnosis *diagnosis, char ret_volume[TARGET_NAME_BYTES])
{
	return log_uuid_is_of_lvm(diagnosis->log->uuid) && parse_lvm_name(diagnosis->table->name, ret_volume);
}

bool advice_is_for_lvm(const struct diagnosis *diagnosis)
{
	char volume[TARGET_NAME_BYTES];

	return find_volume(diagnosis, volume);
}

static enum external_advice by_owner(const struct diagnosis *diagnosis, enum external_advice dmsetup,
				     enum external_advice lvm, enum external_advice pvmove)
{
	if (diagnosis->table->is_pvmove)
		return pvmove;
	return advice_is_for_lvm(diagnosis) ? lvm : dmsetup;
}

/* LVM cannot reload the table of a pvmove, and skips the reload of an equal table. */
enum external_advice advice_reload(const struct diagnosis *diagnosis)
{
	return by_owner(diagnosis, NEXT_RELOAD, NEXT_REACTIVATE, NEXT_ABORT_MOVE);
}

/* lvconvert --repair removes the legs whose disks are missing, and those on which the kernel of this node shows any
 * error, even a failed read. The kernel does not see the errors of the daemon's copies. */
static enum external_advice drop_leg(const struct diagnosis *diagnosis, unsigned dropped)
{
	const struct external_table_status *table = diagnosis->table;

	if (advice_is_for_lvm(diagnosis) && dropped == 0)
		return NEXT_REPAIR_LVM_FIRST_LEG;
	if (advice_is_for_lvm(diagnosis))
		return table->legs[0].errors != 0 ? NEXT_DROP_LVM_LEG : NEXT_REPAIR_LVM_LEG;
	if (table->leg_count <= 2)
		return NEXT_GO_LINEAR;
	return diagnosis->log->device_failed || (table->failures & EXTERNAL_FAILED_LOG_DEVICE) != 0
		   ? NEXT_DROP_LEG_AND_LOG
		   : NEXT_DROP_LEG;
}

/* LVM does not read the health of a clustered log, so --repair notices only a missing disk. */
static enum external_advice replace_log(const struct diagnosis *diagnosis)
{
	if (!advice_is_for_lvm(diagnosis))
		return NEXT_REPLACE_LOG;
	return diagnosis->table->legs[0].errors != 0 ? NEXT_DROP_LVM_LOG : NEXT_REPAIR_LVM_LOG;
}

static enum external_advice correction(enum table_refusal refusal)
{
	if (!table_refusal_holds_reads(refusal))
		return NEXT_OWN_DEVICES;
	if (refusal == REFUSAL_KEEP_LOG)
		return NEXT_HANDLE_ERRORS;
	return refusal == REFUSAL_LOG_UNREADABLE ? NEXT_READABLE_LOG : NEXT_PRESENT_DEVICES;
}

static enum external_advice creation(enum table_refusal refusal)
{
	if (table_refusal_blames_first_leg(refusal))
		return NEXT_CREATE_FROM_LATEST;
	return refusal == REFUSAL_LOG_UNREADABLE ? NEXT_CREATE_OR_REPLACE_LOG : NEXT_CREATE;
}

/* --- the names in braces --- */

static bool is(const char *text, const char *name)
{
	return strncmp(text, name, strlen(name)) == 0;
}

/* NEXT_END if `name` stands for a value. */
static enum external_advice choose_row(const struct diagnosis *diagnosis, const char *name, unsigned number)
{
	if (is(name, "{hang}"))
		return NEXT_FIND_HANG;
	if (is(name, "{reload}"))
		return advice_reload(diagnosis);
	if (is(name, "{reload all}")) /* a table that stays failed would fail the new ones again */
		return by_owner(diagnosis, NEXT_SWITCH_ALL, NEXT_REACTIVATE, NEXT_ABORT_MOVE);
	if (is(name, "{keep}")) /* the first leg stays, even while writes wait */
		return by_owner(diagnosis, NEXT_RELOAD_ALL, NEXT_KEEP_LVM_FIRST_LEG, NEXT_ABORT_MOVE);
	if (is(name, "{spare}"))
		return by_owner(diagnosis, NEXT_SPARE_FIRST_LEG, NEXT_SPARE_LVM_FIRST_LEG, NEXT_SPARE_SOURCE);
	if (is(name, "{survivor}"))
		return NEXT_SURVIVOR;
	if (is(name,
	       "{remove}")) /* without handle_errors, a suspend lets the waiting writes reach the legs */
		return diagnosis->table->handle_errors ? NEXT_REMOVE : NEXT_REMOVE_LENIENT;
	if (is(name, "{create}"))
		return creation(diagnosis->table->refusal);
	if (is(name, "{drop}"))
		return drop_leg(diagnosis, number);
	if (is(name, "{log}"))
		return replace_log(diagnosis);
	return is(name, "{correction}") ? correction(diagnosis->table->refusal) : NEXT_END;
}

#define WRITE(diagnosis, ...) append((diagnosis)->help, sizeof((diagnosis)->help), __VA_ARGS__)

static void write_device(struct diagnosis *diagnosis, const char *name)
{
	char shown[DIAGNOSIS_NAME_BYTES];

	WRITE(diagnosis, "%s",
	      shell_word(name[0] != '\0' ? printable(name, shown, sizeof(shown)) : diagnosis->name, "NAME")
		  .text);
}

/* The values that describe the leg which stays when `dropped` goes. */
static void write_kept_leg(struct diagnosis *diagnosis, const char *name, unsigned dropped)
{
	const struct external_table_status *table = diagnosis->table;
	const unsigned kept = dropped == 0 ? leg_find_complete(diagnosis->log, table) : 0;
	const struct leg_text disk = leg_path(diagnosis->namer, table->legs[kept].device);
	char line[LEG_TEXT_BYTES + 80];

	(void)snprintf(line, sizeof(line), "%" PRIu64 " %" PRIu64 " linear %s %" PRIu64, table->start_sector,
		       diagnosis->log->length_sectors, disk.text, table->legs[kept].offset_sectors);
	if (is(name, "{kept}"))
		WRITE(diagnosis, "%u", kept);
	else if (is(name, "{disk}"))
		WRITE(diagnosis, "%s", disk.text);
	else if (is(name, "{linear}"))
		WRITE(diagnosis, "%s", shell_word(line, "TABLE").text);
	else
		abort();
}

/* A pvmove has none, because the volume lies above its device. */
static void write_place(struct diagnosis *diagnosis)
{
	if (!diagnosis->table->is_pvmove)
		WRITE(diagnosis, ", where it is sector %" PRIu64, diagnosis->table->legs[0].mirror_sector);
}

static void write_value(struct diagnosis *diagnosis, const char *name, unsigned number)
{
	const struct external_table_status *table = diagnosis->table;
	char volume[TARGET_NAME_BYTES];

	if (is(name, "{number}"))
		WRITE(diagnosis, "%u", number);
	else if (is(name, "{node}"))
		WRITE(diagnosis, diagnosis->node != NODE_NONE ? "node %u" : "each node", diagnosis->node);
	else if (is(name, "{device}"))
		write_device(diagnosis, table->name);
	else if (is(name, "{name}")) /* as the owner knows the device: "m", or "vg/lv" */
		write_device(diagnosis, find_volume(diagnosis, volume) ? volume : table->name);
	else if (is(name, "{rival}"))
		write_device(diagnosis, table->rival.name[0] != '\0' ? table->rival.name : table->name);
	else if (is(name, "{rivals}"))
		WRITE(diagnosis, "%son every other node", table->rival.name[0] != '\0' ? "here and " : "");
	else if (is(name, "{place}"))
		write_place(diagnosis);
	else
		write_kept_leg(diagnosis, name, number);
}

void advise_on(struct diagnosis *diagnosis, enum external_advice advice, unsigned number)
{
	const char *text = ADVICE[advice];

	diagnosis->has_advice[advice] = true;
	for (const char *name; (name = strchr(text, '{')) != NULL; text = strchr(name, '}') + 1) {
		const enum external_advice row = choose_row(diagnosis, name, number);

		WRITE(diagnosis, "%.*s", (int)(name - text), text);
		if (row != NEXT_END)
			advise_on(diagnosis, row, number);
		else
			write_value(diagnosis, name, number);
	}
	WRITE(diagnosis, "%s", text);
}

void advise(struct diagnosis *diagnosis, enum external_advice advice)
{
	advise_on(diagnosis, advice, 0);
}

void advise_node(struct status_trouble *trouble, enum external_advice advice, unsigned number)
{
	struct diagnosis diagnosis = {.log = &(struct external_log_status){},
				      .table = &(struct external_table_status){}};

	advise_on(&diagnosis, advice, number);
	status_help(trouble, "%s", diagnosis.help);
}
