/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_advice.h"

#include <inttypes.h>
#include <string.h>

#include "daemon/status/external_sentences.h"

/* The suffix of the layer that holds a mirror's former table while lvconvert adds a leg. */
#define LVM_LAYER_SUFFIX "_mimagetmp"

/* The steps that follow a load, if the legs or the log change. Each %s is the device. */
#define SWITCH_COMMANDS                                                                                      \
	"Then, on each node: dmsetup suspend --noflush --nolockfs %s. When that has returned everywhere, "   \
	"on each node: dmsetup resume %s"

__attribute__((format(printf, 1, 2))) static struct advice advice_of(const char *format, ...)
{
	struct advice advice;
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(advice.text, sizeof(advice.text), format, arguments);
	va_end(arguments);
	return advice;
}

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
	return diagnosis->has_lvm_uuid && parse_lvm_name(diagnosis->table->name, ret_volume);
}

bool advice_is_for_lvm(const struct diagnosis *diagnosis)
{
	char volume[TARGET_NAME_BYTES];

	return find_volume(diagnosis, volume);
}

struct shell_word advice_name(const struct diagnosis *diagnosis)
{
	char volume[TARGET_NAME_BYTES];

	return device_word(find_volume(diagnosis, volume) ? volume : diagnosis->table->name);
}

/* LVM cannot reload the table of a pvmove. An abort returns the unfinished part to its source. */
static struct advice abort_move(const struct diagnosis *diagnosis)
{
	return advice_of("pvmove --abort (if LVM refuses that because a disk is missing: lvm lvpoll "
			 "--polloperation pvmove --abort --handlemissingpvs %s)",
			 advice_name(diagnosis).text);
}

struct advice advice_reload(const struct diagnosis *diagnosis)
{
	const struct shell_word name = advice_name(diagnosis);

	if (diagnosis->table->is_pvmove)
		return abort_move(diagnosis);
	if (advice_is_for_lvm(diagnosis)) /* LVM skips the reload of an equal table */
		return advice_of("stop the volume's users, and run lvchange -an %s && lvchange -ay %s",
				 name.text, name.text);
	/* The resume must not flush, because the old table may hold writes back. */
	return advice_of(
	    "dmsetup load %s --table TABLE && dmsetup resume --noflush --nolockfs %s, where TABLE "
	    "lacks nosync",
	    name.text, name.text);
}

struct advice advice_keep_first_leg(const struct diagnosis *diagnosis)
{
	if (diagnosis->table->is_pvmove)
		return abort_move(diagnosis);
	if (advice_is_for_lvm(diagnosis))
		return advice_of("lvconvert --mirrors 0 %s, and add the other legs again",
				 advice_name(diagnosis).text);
	return advice_of("on each node, %s", advice_reload(diagnosis).text);
}

/* lvconvert --repair removes the legs whose disks are missing, and those on which the kernel of this node shows any
 * error, even a failed read. The kernel does not see the errors of the daemon's copies. */
static struct advice drop_lvm_leg(const struct diagnosis *diagnosis, unsigned dropped)
{
	const struct shell_word name = advice_name(diagnosis);

	if (dropped == 0)
		return advice_of("on this node: lvconvert --repair %s. Do NOT run lvchange --resync, which "
				 "would overwrite the other legs from leg 0",
				 name.text);
	if (diagnosis->table->legs[0].errors != 0)
		return advice_of("run lvconvert --mirrors -1 %s PV, with the disk that lvs -a -o +devices "
				 "shows for leg %u. Do "
				 "NOT use --repair, which would drop leg 0 for its error",
				 name.text, dropped);
	return advice_of("on this node: lvconvert --repair %s. If that finds nothing to repair: lvconvert "
			 "--mirrors -1 %s PV, with the disk that lvs -a -o +devices shows for leg %u",
			 name.text, name.text, dropped);
}

struct advice advice_drop_leg(const struct diagnosis *diagnosis, const struct leg_namer *namer,
			      const struct external_log_status *log, unsigned dropped, unsigned kept)
{
	const struct external_table_status *table = diagnosis->table;
	const struct shell_word name = advice_name(diagnosis);
	const struct leg_text disk = leg_path(namer, table->legs[kept].device);
	const struct advice line = advice_of("%" PRIu64 " %" PRIu64 " linear %s %" PRIu64,
					     table->start_sector, log->length_sectors, disk.text,
					     table->legs[kept].offset_sectors);
	const bool has_log_failed = log->device_failed || (table->failures & EXTERNAL_FAILED_LOG_DEVICE) != 0;

	if (advice_is_for_lvm(diagnosis))
		return drop_lvm_leg(diagnosis, dropped);
	if (table->leg_count > 2)
		return advice_of(
		    "on each node, load a table that has leg %u first and lacks leg %u%s: dmsetup load %s "
		    "--table TABLE. " SWITCH_COMMANDS,
		    kept, dropped, has_log_failed ? ", with an erased log device" : "", name.text, name.text,
		    name.text);
	return advice_of(
	    "on each node, with that node's name for the disk of leg %u, and with any other lines that "
	    "dmsetup table shows for the device: dmsetup load %s --table %s. " SWITCH_COMMANDS
	    ". To add a spare disk or the failed one later, load the mirror in the same way, with %s "
	    "as its first leg and with `sync`",
	    kept, name.text, shell_word(line.text, "TABLE").text, name.text, name.text, disk.text);
}

struct advice advice_replace_log(const struct diagnosis *diagnosis)
{
	const struct shell_word name = advice_name(diagnosis);

	if (advice_is_for_lvm(diagnosis) && diagnosis->table->legs[0].errors != 0)
		return advice_of("run lvconvert --mirrorlog core %s", name.text);
	/* LVM does not read the health of a clustered log, so --repair notices only a missing disk. */
	if (advice_is_for_lvm(diagnosis))
		return advice_of(
		    "run lvconvert --repair %s. If that finds nothing to repair: lvconvert --mirrorlog "
		    "core %s",
		    name.text, name.text);
	return advice_of("on each node, load a table with an erased log device and without nosync: dmsetup "
			 "load %s --table "
			 "TABLE. " SWITCH_COMMANDS,
			 name.text, name.text, name.text);
}
