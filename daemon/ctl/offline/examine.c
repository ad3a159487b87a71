/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl examine: all that the metadata of one disk say. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/metadata.h"
#include "daemon/ctl/disks/slots.h"
#include "daemon/ctl/offline/examination.h"
#include "daemon/ctl/table.h"
#include "protocol/disk/proposal_text.h"
#include "protocol/disk/ranking.h"

static const char *time_text(uint64_t time_s, char ret_text[32])
{
	const time_t when = (time_t)time_s;
	struct tm local;

	if (localtime_r(&when, &local) == NULL || strftime(ret_text, 32, "%F %T", &local) == 0)
		(void)strcpy(ret_text, "?");
	return ret_text;
}

/* --- the label --- */

static void note_print(const struct superblock *label)
{
	char disk[UUID_TEXT_BYTES], change[PROPOSAL_TEXT_BYTES];

	if (!label->proposal.wanted)
		return;
	uuid_format(&label->proposal.disk, disk);
	printf("a leg change (%s, with disk %s) waits for all nodes to vote for it\n",
	       proposal_text(label, change), disk);
}

static void note_flaws(struct table *table, const struct superblock *superblock, unsigned leg)
{
	const struct flaws *flaws = &superblock->flaws;

	if (leg_set_has(flaws->read_errors, leg))
		table_note(table, "it has had read errors");
	for (const struct flaw *flaw = flaws->items; flaw < flaws->items + flaws->count; flaw++)
		if (flaw->leg == leg)
			table_note(table, "%sbytes %" PRIu64 " to %" PRIu64 " of its disk %s",
				   flaw->certainty == FLAW_CERTAIN ? "" : "some of the ", flaw->bytes.first,
				   flaw->bytes.end - 1,
				   flaw->kind == FLAW_ODD ? "differ from the majority" : "cannot be read");
	if (!flaws_are_empty(flaws) &&
	    leg == ranking_best(superblock, superblock_in_sync(superblock), RANKING_ANY_SITE))
		table_note(table, "it ranks first among the legs in sync");
}

static void legs_print(const struct superblock *label)
{
	struct table table = TABLE_EMPTY;
	char disk[UUID_TEXT_BYTES], since[32];

	table_row(&table);
	table_cells(&table, "LEG", "STATE", "SINCE", "DISK", NULL);
	for (unsigned number = 0; number < leg_set_count(label->listed); number++) {
		unsigned leg = superblock_leg_of(label, number);

		uuid_format(&label->legs[leg].disk, disk);
		table_row(&table);
		table_cell(&table, "%u", number);
		table_cell(&table, "%s%s", leg_state_name(label->legs[leg].state),
			   leg == label->source ? ", source" : "");
		table_cell(&table, "%s", time_text(label->legs[leg].since_s, since));
		table_cell(&table, "%s%s", disk, leg == label->self ? " (this one)" : "");
		if (leg != number)
			table_note(&table, "its device is %s-leg%u", label->name, leg);
		if (label->legs[leg].replaces != 0)
			table_note(&table, "it replaces leg %u",
				   superblock_number_of(label, leg_set_first(label->legs[leg].replaces)));
		note_flaws(&table, label, leg);
	}
	table_print(&table, stdout);
}

static void label_print(const struct disk *disk, const struct superblock *label)
{
	char uuid[UUID_TEXT_BYTES], size[SIZE_TEXT_BYTES], region[SIZE_TEXT_BYTES];

	uuid_format(&label->mirror, uuid);
	printf("%s: leg %u of the mirror %s, generation %" PRIu64 "\n", shown_path(disk->path).text,
	       superblock_number_of(label, label->self), label->name, label->generation);
	printf("mirror: %s\n", uuid);
	printf("format: %u", generation_version(label->generation));
	if (generation_has_epoch(label->generation))
		printf(", epoch %" PRIu64, generation_epoch(label->generation));
	putchar('\n');
	printf("size: %s in %" PRIu64 " regions of %s, from byte %" PRIu64 " of the disk\n",
	       size_text(label->size_bytes, size), superblock_regions(label),
	       size_text(label->region_bytes, region), label->data_offset_bytes);
	printf("writers: %s\n", superblock_has_one_writer(label) ? "one at a time" : "all nodes (shared)");
	if (label->adopted_bytes != 0)
		printf("adopted: the first %" PRIu64 " bytes of the mirror are at byte %" PRIu64
		       " of the disk\n",
		       label->data_offset_bytes, label->adopted_bytes);
	note_print(label);
	putchar('\n');
	legs_print(label);
}

/* --- the slots --- */

/* How many regions a bitmap has. */
static bool bitmap_count(const struct disk *disk, const struct superblock *label, uint64_t offset,
			 uint64_t *ret_count)
{
	uint64_t regions = superblock_regions(label);
	struct region_set set = REGION_SET_EMPTY;
	uint8_t *block = disk_buffer(BLOCK_BYTES);
	bool good = true;

	for (uint64_t i = 0; i * REGIONS_IN_BLOCK < regions && good; i++) {
		good = disk_read_metadata(disk, block, BLOCK_BYTES, offset + i * BLOCK_BYTES);
		slot_bits_decode(block, i, regions, &set);
	}
	*ret_count = region_set_count(&set);
	region_set_fini(&set);
	free(block);
	return good;
}

static const char *use_text(const struct slots *slots, node_id_t node)
{
	if (slot_is_in_use(slots->nodes, node))
		return slots->is_damaged[node - 1] ? "damaged" : "in use";
	return slots->nodes[node - 1].state == SLOT_IN_USE ? "taken over" : "left";
}

static bool read_slots(const struct disk *disk, struct examination *examination)
{
	const struct superblock *label = &examination->label;
	uint8_t *bytes = disk_buffer(slots_end_bytes(label));
	bool good = disk_read_metadata(disk, bytes, slots_end_bytes(label), 0);
	struct slots slots;
	const struct slot_header *headers = slots.nodes;

	slots_decode(label, bytes, &slots);
	free(bytes);
	for (node_id_t node = 1; node <= label->slots && good; node++) {
		struct examined_slot *slot = &examination->slots[node - 1];

		if (headers[node - 1].state == SLOT_EMPTY)
			continue;
		slot->state = use_text(&slots, node);
		slot->reconnect_open = headers[node - 1].reconnect_open;
		slot->locked = headers[node - 1].lock.count;
		if (slot->locked > superblock_regions(label)) /* an unreadable header */
			slot->locked = superblock_regions(label);
		good = bitmap_count(disk, label, superblock_marks_offset(label, node), &slot->marked) &&
		       bitmap_count(disk, label, superblock_resync_offset(label, node), &slot->dirty);
	}
	return good;
}

static void print_slots(const struct examination *examination)
{
	struct table table = TABLE_EMPTY;
	bool empty = true;

	table_row(&table);
	table_cells(&table, "NODE", "AREA", "MARKED", "DIRTY", "LOCKED", NULL);
	for (node_id_t node = 1; node <= examination->label.slots; node++) {
		const struct examined_slot *slot = &examination->slots[node - 1];

		if (slot->state == NULL)
			continue;
		empty = false;
		table_row(&table);
		table_cell(&table, "%u", node);
		table_cell(&table, "%s%s", slot->state, slot->reconnect_open ? ", reconnect open" : "");
		table_cell(&table, "%" PRIu64, slot->marked);
		table_cell(&table, "%" PRIu64, slot->dirty);
		table_cell(&table, "%" PRIu64, slot->locked);
	}
	table_note(&table,
		   empty ? "all slots are empty: nodes 1 to %u" : "the other slots up to node %u are empty",
		   examination->label.slots);
	table_print(&table, stdout);
}

/* --- the heartbeats --- */

/* The receipts are on the other legs, so this searches all disks. Without them the disk is judged by itself. */
static void judge(const struct arguments *arguments, struct examination *examination)
{
	const struct labelled_disk *disk;
	struct disk_verdict verdict;
	struct found_disks found;

	examination->fault = examination->heartbeats.fault.kind;
	if (!inventory_take(arguments, &found))
		return;
	disk = inventory_disk(&found, arguments->words[0]);
	if (is_leg(disk) && disk_faults_judge(inventory_mirror_of(&found, disk), disk, &verdict))
		examination->fault = verdict.fault.kind;
	inventory_free(&found);
}

/* One row for each other leg. */
static void add_heartbeat(struct table *table, const struct superblock *label, node_id_t node,
			  const struct heartbeat *heartbeat)
{
	for (unsigned number = 0; number < leg_set_count(label->listed); number++) {
		unsigned leg = superblock_leg_of(label, number);
		const struct heartbeat_pair *pair;

		if (leg == label->self)
			continue;
		pair = &heartbeat->pairs[heartbeat_pair_index(label->self, leg)];
		table_row(table);
		table_cell(table, "%u", node);
		table_cell(table, "%s", heartbeat->active ? "active" : "inactive");
		table_cell(table, "%" PRIx64, heartbeat->count);
		if (leg_set_count(label->listed) > LEGS_MIN)
			table_cell(table, "%u", number);
		table_cell(table, "%" PRIx64, pair->shared);
		table_cell(table, "%" PRIx64, pair->other.number);
	}
}

static void print_heartbeats(const struct disk *disk, const struct examination *examination)
{
	struct table table = TABLE_EMPTY;

	table_row(&table);
	table_cells(&table, "NODE", "HEARTBEAT", "COUNT", NULL);
	if (leg_set_count(examination->label.listed) > LEGS_MIN)
		table_cell(&table, "OTHER LEG");
	table_cells(&table, "SHARED", "OTHER LEG HAS", NULL);
	for (node_id_t node = 1; node <= examination->label.slots; node++)
		if (examination->heartbeats.nodes[node - 1].stored != 0)
			add_heartbeat(&table, &examination->label, node,
				      &examination->heartbeats.nodes[node - 1].newest);
	if (table.count == 1)
		table_note(&table, "no node has written a heartbeat");
	for (node_id_t node = 1; node <= SLOTS_MAX; node++)
		if (examination->heartbeats.nodes[node - 1].has_marker)
			table_note(&table,
				   "a superblock block of node %u is unreadable, or was before a re-add",
				   node);
	if (examination->fault != DISK_INTACT)
		table_note(&table, "%s: %s. See SNAPSHOTS in mirrorlog-rescue(7)", disk->path,
			   disk_fault_text(examination->fault));
	table_print(&table, stdout);
}

/* --- the command --- */

static void print_text(const struct disk *disk, const struct examination *examination)
{
	if (examination == NULL || examination->label.upkeep.is_spare) {
		printf("%s: %s\n", shown_path(disk->path).text,
		       disk->content[0] == '\0' ? "blank" : disk->content);
		return;
	}
	label_print(disk, &examination->label);
	putchar('\n');
	print_slots(examination);
	putchar('\n');
	print_heartbeats(disk, examination);
}

static bool examine(const struct arguments *arguments, struct disk *disk)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	struct examination examination = {.fault = DISK_INTACT};
	bool good = disk_read_metadata(disk, bytes, SUPERBLOCK_AREA_BYTES, 0);
	bool labelled = good && superblock_decode(bytes, &examination.label) == SUPERBLOCK_GOOD;

	if (labelled) {
		heartbeats_init(&examination.heartbeats, &examination.label, bytes);
		judge(arguments, &examination);
		good = read_slots(disk, &examination);
	}
	if (good)
		(arguments->json ? examination_print_json : print_text)(disk, labelled ? &examination : NULL);
	free(bytes);
	return good;
}

enum exit_status command_examine(const struct arguments *arguments)
{
	struct disk disk;
	bool good = disk_look(&disk, arguments->words[0], arguments->disks_dir != NULL) && disk_open(&disk) &&
		    examine(arguments, &disk);

	disk_close(&disk);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
