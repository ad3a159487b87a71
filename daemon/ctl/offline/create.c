/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl create: two to four disks become the legs of a mirror, or one disk its first leg. */
#include "daemon/ctl/offline/create.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "daemon/ctl/client/name.h"
#include "daemon/ctl/client/records.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/history.h"
#include "daemon/ctl/disks/metadata.h"
#include "daemon/ctl/disks/other_nodes.h"
#include "daemon/ctl/disks/reuse.h"
#include "daemon/ctl/disks/shared_device.h"
#include "daemon/ctl/offline/existing.h"
#include "daemon/ctl/table.h"
#include "daemon/port/system/kernel_defects.h"
#include "protocol/disk/superblock_v1.h"
#include "protocol/fields.h"

#define NODES_DEFAULT 16
#define ATTEMPTS_MAX  10
#define MIB	      (UINT64_C(1) << 20)

/* --- checks --- */

static bool is_missing(const char *word)
{
	return strcmp(word, "missing") == 0;
}

/* Another node may have created such a mirror since existing_mirror_decides() has looked. */
static bool name_is_free(const struct found_disks *found, const char *name)
{
	const struct found_mirror *mirror = inventory_called(found, name, NULL);

	if (mirror != NULL)
		(void)complain("there is a mirror %s already: %s belongs to it", name, mirror->current->path);
	return mirror == NULL;
}

bool create_is_allowed(const struct arguments *arguments, const struct new_disks *disks, struct turn *turn)
{
	struct found_disks found;
	bool good;

	if (!inventory_take(arguments, &found))
		return false;
	good = !turn_is_lost(turn) && inventory_is_supported(&found, arguments->words[0]) &&
	       name_is_free(&found, arguments->words[0]);
	for (unsigned leg = 0; leg < disks->count; leg++)
		good = good && reuse_is_no_spare(&found, disks->items[leg].path) &&
		       reuse_is_free(&found, disks->items[leg].path) &&
		       reuse_is_no_leg(&found, disks->items[leg].path, NULL);
	inventory_free(&found);
	return good;
}

static void disks_print(const struct new_disks *disks)
{
	struct table table = TABLE_EMPTY;
	char size[SIZE_TEXT_BYTES];

	for (unsigned leg = 0; leg < disks->count; leg++) {
		table_row(&table);
		table_cell(&table, "leg %u", leg);
		table_cell(&table, "%s", disks->items[leg].path);
		table_cell(&table, "%s", size_text(disks->items[leg].traits.size_bytes, size));
		table_cell(&table, "%s", disks->items[leg].model);
		table_cell(&table, "%s", disks->items[leg].wwid);
		table_cell(&table, "%s",
			   disks->items[leg].content[0] == '\0' ? "blank" : disks->items[leg].content);
	}
	table_print(&table, stdout);
}

static bool complain_of_one_disk(const struct new_disks *disks, unsigned one, unsigned other)
{
	(void)complain("%s and %s are one disk: %s", disks->items[one].path, disks->items[other].path,
		       disks->count == LEGS_MIN ? "a mirror needs two" : "each leg needs its own");
	return false;
}

static bool disks_look(const struct arguments *arguments, struct new_disks *disks)
{
	bool good = true;

	for (unsigned leg = 0; leg < arguments->leg_count; leg++)
		if (!is_missing(arguments->legs[leg]))
			good = disk_look(&disks->items[disks->count++], arguments->legs[leg],
					 arguments->disks_dir != NULL) &&
			       good;
	if (!good)
		return false;
	for (unsigned leg = 0; leg < disks->count; leg++) {
		for (unsigned other = leg + 1; other < disks->count; other++) {
			if (disks_are_one(&disks->items[leg], &disks->items[other]))
				return complain_of_one_disk(disks, leg, other);
			shared_device_warn(disks->items[leg].path, disks->items[other].path);
		}
	}
	return true;
}

/*
 * The other nodes are asked first, because two simultaneous commands would each find the other's claim. An objection is told
 * later, because create_is_allowed() has better explanations.
 */
static bool disks_claim(const struct arguments *arguments, struct new_disks *disks,
			struct objection ret_objections[LEGS])
{
	bool good = true;

	for (unsigned leg = 0; leg < disks->count; leg++)
		ret_objections[leg] = other_nodes_ask(arguments, &disks->items[leg], NULL);
	for (unsigned leg = 0; leg < disks->count; leg++)
		good = disk_claim(&disks->items[leg]) && good;
	return good;
}

static bool disks_are_free(const struct new_disks *disks, const struct objection objections[LEGS])
{
	bool good = true;

	for (unsigned leg = 0; leg < disks->count; leg++)
		good = other_nodes_agree(&disks->items[leg], objections[leg]) && good;
	return good;
}

static bool contents_may_go(const struct arguments *arguments, const struct new_disks *disks)
{
	bool good = true;

	disks_print(disks);
	for (unsigned leg = 0; leg < disks->count; leg++)
		good = disk_may_go(&disks->items[leg], arguments->wipe) && good;
	return good;
}

/* --- what is written --- */

static const struct disk *smallest_disk(const struct new_disks *disks)
{
	const struct disk *smallest = disks->items;

	for (const struct disk *disk = disks->items; disk < disks->items + disks->count; disk++)
		if (disk->traits.size_bytes < smallest->traits.size_bytes)
			smallest = disk;
	return smallest;
}

void create_label_init(const struct arguments *arguments, const struct new_disks *disks,
		       struct superblock *label)
{
	*label = (struct superblock){
	    .mirror = random_uuid(),
	    .generation = 1,
	    .region_bytes = arguments->region_bytes,
	    .slots = arguments->nodes == 0 ? NODES_DEFAULT : arguments->nodes,
	};
	(void)strcpy(label->name, arguments->words[0]); /* a valid name fits */
	superblock_list_legs(label, disks->count < LEGS_MIN ? LEGS_MIN : disks->count);
	for (unsigned leg = 0; leg < disks->count; leg++) {
		label->legs[leg].disk = random_uuid();
		label->legs[leg].since_s = (uint64_t)time(NULL);
		label->legs[leg].state = leg == 0 || arguments->assume_clean ? LEG_GOOD : LEG_BUILDING;
		if (disks->items[leg].traits.sector_bytes > label->sector_bytes)
			label->sector_bytes = disks->items[leg].traits.sector_bytes;
	}
	(void)fit_fix_sector_bytes(label, label->sector_bytes);
	if (disks->count < LEGS_MIN) {
		label->legs[1].state = LEG_OUT;
		label->legs[1].since_s = label->legs[0].since_s;
	}
	*label = superblock_converted(label);
	label->generation = GENERATION_CREATED;
	label->upkeep.settings.values[SETTING_ONE_WRITER] = !arguments->shared;
	for (unsigned leg = 0; leg < leg_set_count(label->listed); leg++)
		label->legs[leg].since_epoch = generation_epoch(label->generation);
}

static bool label_make(const struct arguments *arguments, const struct new_disks *disks,
		       struct superblock *label)
{
	const struct disk *smallest = smallest_disk(disks);
	char size[SIZE_TEXT_BYTES], needed[SIZE_TEXT_BYTES];
	int error;

	create_label_init(arguments, disks, label);
	/* Whole blocks, because one of the disks may know no smaller ones. */
	error = superblock_lay_out(label, smallest->traits.size_bytes / BLOCK_BYTES * BLOCK_BYTES);
	if (error == -ENOSPC)
		(void)complain("%s is too small: it has %s, and the metadata alone needs %s", smallest->path,
			       size_text(smallest->traits.size_bytes, size),
			       size_text(label->data_offset_bytes, needed));
	else if (error != 0)
		(void)complain("--region-size must be a power of two from 4K to 1G, and not too small for %s",
			       size_text(smallest->traits.size_bytes, size));
	return error == 0;
}

/* The layout is that of the whole disks, so the mirror can grow into the rest later. */
static bool label_limit(const struct arguments *arguments, const struct new_disks *disks,
			struct superblock *label)
{
	uint64_t default_bytes = fit_default_bytes(label, smallest_disk(disks)->traits.size_bytes);
	char size[SIZE_TEXT_BYTES];

	if (arguments->size_bytes > label->size_bytes) {
		(void)complain("--size is too large: the disks have room for %s (%llu bytes)",
			       size_text(label->size_bytes, size), (unsigned long long)label->size_bytes);
		return false;
	}
	if (arguments->size_bytes != 0)
		label->size_bytes = arguments->size_bytes;
	else if (default_bytes != 0)
		label->size_bytes = default_bytes;
	return true;
}

static bool disks_fit(const struct new_disks *disks, const struct superblock *label)
{
	bool good = true;

	for (unsigned leg = 0; leg < disks->count; leg++)
		good = disk_fits(disks->items[leg].path, &disks->items[leg].traits, label, FIT_MEMBER, 0) &&
		       good;
	return good;
}

/* Add the regions in which something was wiped on one disk: the others may have something else there. */
static void wiped_add(const struct disk *disk, const struct superblock *label, struct region_set *resync_bits)
{
	for (uint64_t first, end = 0; region_set_next_run(&disk->wiped, end, &first, &end);) {
		uint64_t from = first * MIB, to = end * MIB;

		/* The data begin with a whole MiB. */
		if (from < label->data_offset_bytes)
			from = label->data_offset_bytes;
		if (from < to)
			region_set_add_range(resync_bits,
					     (from - label->data_offset_bytes) / label->region_bytes,
					     (to - label->data_offset_bytes - 1) / label->region_bytes + 1);
	}
}

/* Where the legs may differ is what node 1 has left: the first node that is active copies it. */
static bool slot_write(const struct disk *disk, const struct superblock *label,
		       const struct region_set *resync_bits)
{
	struct slot_header header = {.state = SLOT_LEFT};
	uint8_t *block = disk_buffer(BLOCK_BYTES);
	bool good = true;

	if (region_set_is_empty(resync_bits)) {
		free(block);
		return true; /* zeroes are an empty slot */
	}
	for (uint64_t i = 0; i * REGIONS_IN_BLOCK < superblock_regions(label) && good; i++) {
		slot_bits_encode(resync_bits, i, block);
		good = disk_write(disk, block, BLOCK_BYTES,
				  superblock_resync_offset(label, 1) + i * BLOCK_BYTES);
	}
	while (header.life == 0)
		random_bytes(&header.life, sizeof(header.life));
	slot_header_encode(&header, 1, block);
	good = good && disk_write(disk, block, BLOCK_BYTES, superblock_header_offset(1));
	free(block);
	return good && disk_flush(disk);
}

static struct disk_range data_range(const struct superblock *label)
{
	return (struct disk_range){label->data_offset_bytes, label->size_bytes};
}

/* A destroyed mirror leaves its data behind the metadata, where the check of the whole disk does not see it. */
static bool former_contents_may_go(const struct arguments *arguments, const struct new_disks *disks,
				   const struct superblock *label)
{
	bool good = true;

	for (const struct disk *disk = disks->items; disk < disks->items + disks->count && !arguments->wipe;
	     disk++) {
		char content[DISK_TEXT_BYTES];

		if (!disk_describe_range(disk, data_range(label), content))
			return false;
		if (content[0] != '\0')
			(void)complain(
			    "%s holds %s, left by an earlier mirror. If that is no longer needed, add --wipe",
			    disk->path, content);
		good = good && content[0] == '\0';
	}
	return good;
}

static bool slots_write(const struct arguments *arguments, struct new_disks *disks,
			const struct superblock *label)
{
	struct region_set resync_bits = REGION_SET_EMPTY;
	bool good = true;

	for (unsigned leg = 0; leg < disks->count; leg++)
		good = good && disk_wipe(&disks->items[leg]) &&
		       (!arguments->wipe || disk_wipe_range(&disks->items[leg], data_range(label))) &&
		       (leg == 0 ? turn_clear_label : metadata_clear_label)(&disks->items[leg]) &&
		       metadata_clear_slots(&disks->items[leg], label);
	if (disks->count > 1 && !arguments->assume_clean)
		region_set_add_range(&resync_bits, 0, superblock_regions(label));
	for (unsigned leg = 0; leg < disks->count && disks->count > 1; leg++)
		wiped_add(&disks->items[leg], label, &resync_bits);
	region_set_truncate(&resync_bits, superblock_regions(label));
	for (unsigned leg = 0; leg < disks->count; leg++)
		good = good && slot_write(&disks->items[leg], label, &resync_bits);
	region_set_fini(&resync_bits);
	return good;
}

static bool complain_of_writer(const struct disk *disk)
{
	(void)complain("another command is writing to %s, probably a different `create` on another node. "
		       "Next: mirrorlogctl scan",
		       disk->path);
	return false;
}

/*
 * The disk was cleared. A superblock of this mirror shows up on it if two paths lead to it that nothing else gave away. Any other
 * comes from a command on another host that has another first disk, and so has not competed for the turn.
 */
static bool is_still_blank(const struct new_disks *disks, unsigned leg, const struct uuid *mirror)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	struct superblock label = {.self = LEGS};
	bool is_read = disk_read(&disks->items[leg], bytes, SUPERBLOCK_AREA_BYTES, 0);
	bool has_label = is_read && superblock_decode(bytes, &label) != SUPERBLOCK_NONE;

	free(bytes);
	if (!has_label)
		return is_read;
	if (uuid_equal(&label.mirror, mirror) && label.self < disks->count)
		return complain_of_one_disk(disks, leg, label.self);
	return complain_of_writer(&disks->items[leg]);
}

/* A disk that is being built is of no use alone, so the source comes last: a crash before that leaves nothing that could be
 * activated. */
static bool labels_write(struct new_disks *disks, struct superblock *label)
{
	for (unsigned leg = disks->count; leg-- > 0;) {
		struct disk *disk = &disks->items[leg];

		if (!is_still_blank(disks, leg, &label->mirror)) {
			for (unsigned written = leg + 1; written < disks->count; written++)
				(void)metadata_clear_label(&disks->items[written]);
			return false;
		}
		disk->has_signature = true;
		label->self = leg;
		if (!metadata_reset_label(disk, label, NULL))
			return false;
	}
	return true;
}

static bool labels_have_stayed(const struct new_disks *disks, const struct uuid *mirror)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	bool good = true;

	for (const struct disk *disk = disks->items; disk < disks->items + disks->count && good; disk++) {
		struct superblock label;

		good = disk_read(disk, bytes, SUPERBLOCK_AREA_BYTES, 0);
		if (good && (superblock_decode(bytes, &label) != SUPERBLOCK_GOOD ||
			     !uuid_equal(&label.mirror, mirror)))
			good = complain_of_writer(disk);
	}
	free(bytes);
	return good;
}

/* --- the command --- */

static void made_print(const struct superblock *label)
{
	bool has_one_writer = superblock_has_one_writer(label);
	char size[SIZE_TEXT_BYTES], region[SIZE_TEXT_BYTES];

	printf("%s: %s in %llu regions of %s, for nodes 1 to %u\n", label->name,
	       size_text(label->size_bytes, size), (unsigned long long)superblock_regions(label),
	       size_text(label->region_bytes, region), label->slots);
	if (has_one_writer)
		printf(
		    "One node at a time can write to it. For GFS2, OCFS2 or shared LVM, once it is active: "
		    "mirrorlogctl set %s --shared on\n",
		    label->name);
	else
		puts("It is shared: all nodes can write to it, and a second mount destroys XFS or ext4");
	printf("Next: add it to Pacemaker; see SETUP in mirrorlog(7)\n"
	       "Without Pacemaker, on each node: systemctl enable --now mirrorlog@%s\n",
	       label->name);
	if (has_one_writer)
		printf("In a cluster, then on one node: mirrorlogctl promote %s\n", label->name);
	if (label->legs[1].state == LEG_OUT)
		printf("It has no redundancy until: mirrorlogctl add %s DISK\n", label->name);
}

static void warn_of_sector_sizes(const struct disk *disks, unsigned count)
{
	const char *defect = kernel_defect_warning(DEFECT_LARGE_SECTORS);
	const struct disk *larger = disks, *smaller = disks;

	for (const struct disk *disk = disks; disk < disks + count; disk++) {
		larger = disk->traits.sector_bytes > larger->traits.sector_bytes ? disk : larger;
		smaller = disk->traits.sector_bytes < smaller->traits.sector_bytes ? disk : smaller;
	}
	if (larger != smaller)
		(void)complain("warning: %s has sectors of %u bytes, and %s of %u. The mirror keeps the "
			       "larger size for life",
			       larger->path, larger->traits.sector_bytes, smaller->path,
			       smaller->traits.sector_bytes);
	if (defect != NULL && larger->traits.sector_bytes > SECTOR_BYTES)
		(void)complain("warning: %s: %s", larger->path, defect);
}

/* Search as the daemon will. Returns false, with the advice, if a leg shows up on two devices. */
static bool can_be_activated(const struct arguments *arguments, const struct superblock *label)
{
	char uuid[UUID_TEXT_BYTES];
	struct found_disks found;
	bool good;

	if (!inventory_take(arguments, &found))
		return false;
	uuid_format(&label->mirror, uuid);
	good = inventory_mirror(&found, uuid) != NULL;
	inventory_free(&found);
	return good;
}

enum exit_status create_end(const struct arguments *arguments, struct new_disks *disks,
			    const struct superblock *label)
{
	if (label != NULL) {
		warn_of_sector_sizes(disks->items, disks->count);
		if (!fit_tail_is_clear(label, smallest_disk(disks)->traits.size_bytes))
			(void)complain("warning: " FIT_TAIL_WARNING);
		name_warn_of_clashes(label->name);
		for (unsigned i = 0; i < disks->count; i++)
			disk_warn_of_queueing(&disks->items[i]);
	}
	for (unsigned leg = 0; leg < disks->count; leg++)
		disk_close(&disks->items[leg]);
	if (label == NULL)
		return STATUS_FAILED;
	records_note_name(arguments, &label->mirror, label->name);
	for (unsigned leg = 0; leg < disks->count; leg++)
		history_note(arguments, HISTORY_CREATED, label, &label->legs[leg].disk,
			     disks->items[leg].path);
	if (!can_be_activated(arguments, label))
		(void)complain("warning: %s was created, but cannot be activated until that is resolved",
			       label->name);
	made_print(label);
	return STATUS_GOOD;
}

static enum exit_status attempt(const struct arguments *arguments, struct turn *turn)
{
	struct new_disks disks = {.count = 0};
	struct objection objections[LEGS];
	struct superblock label;
	enum exit_status status;
	bool good;

	turn_await(turn);
	if (existing_mirror_decides(arguments, turn, &status))
		return status;
	good = name_is_usable(arguments->words[0]) && disks_look(arguments, &disks) &&
	       disks_claim(arguments, &disks, objections) && create_is_allowed(arguments, &disks, turn) &&
	       disks_are_free(&disks, objections) && contents_may_go(arguments, &disks) &&
	       label_make(arguments, &disks, &label) && label_limit(arguments, &disks, &label) &&
	       disks_fit(&disks, &label) && former_contents_may_go(arguments, &disks, &label) &&
	       turn_take(turn, &disks.items[0]) && slots_write(arguments, &disks, &label) &&
	       !turn_is_lost(turn) && labels_write(&disks, &label) &&
	       labels_have_stayed(&disks, &label.mirror);
	return create_end(arguments, &disks, good ? &label : NULL);
}

enum exit_status command_create(const struct arguments *arguments)
{
	unsigned missing = 0;
	struct turn turn;

	for (unsigned leg = 0; leg < arguments->leg_count; leg++)
		missing += is_missing(arguments->legs[leg]);
	if (missing > 0 && arguments->leg_count > LEGS_MIN)
		return complain_usage(
		    "--leg missing is only for a mirror with one disk. Further legs can be added later");
	if (missing > 1)
		return complain_usage("only one leg can be missing");
	if (missing > 0 && arguments->assume_clean)
		return complain_usage("--assume-clean needs two disks");
	if (!turn_init(&turn, arguments, arguments->legs[is_missing(arguments->legs[0])]))
		return STATUS_FAILED;
	for (unsigned attempts = 0; attempts < ATTEMPTS_MAX; attempts++) {
		enum exit_status status = attempt(arguments, &turn);

		if (!turn.is_lost)
			return status;
	}
	return complain("other commands keep writing to %s. Next: mirrorlogctl scan", turn.path);
}
