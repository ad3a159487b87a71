/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which devices a search takes as legs, and what its refusals advise. */
#include "daemon/core/managed/discovery/fitting.h"
#include "daemon/core/managed/discovery/naming.h"
#include "daemon/core/managed/discovery/selection.h"
#include "daemon/core/managed/node/records.h"
#include "tests/unit/situation.h"

GROUP_TEARDOWN(situation_end);

#define THREE_DEVICES 7

static const struct uuid OTHER_DISK = {{0x77}};

static void overwrite(unsigned device)
{
	areas[device][3 * SECTOR_BYTES]++;
}

/* NULL if the activation continues with these devices. */
static const char *refusal_with(unsigned device_set)
{
	const char *refusal = search_finds(device_set);

	if (screening_is_pending(here))
		refusal = search_finds(device_set);
	return refusal != NULL ? refusal : search_conclude(here, (struct evidence){.kind = EVIDENCE_UNREAD});
}

/* --- copies and split brain --- */

static const char *split_brain_in(enum phase phase, unsigned facts)
{
	const struct screened_disk disks[] = {{&devices[0], sample_failed(EPOCH, 0, 1), DISK_INTACT},
					      {&devices[1], sample_failed(EPOCH, 1, 0), DISK_INTACT}};

	return selection_conflict(given(phase, facts), disks, 2);
}

TEST(keep_is_not_advised_while_a_node_has_the_mirror)
{
	assert_true(says(split_brain_in(PHASE_FINDING, 0), "mirrorlogctl keep"));
	assert_true(says(split_brain_in(PHASE_FINDING, PEER_LEADS), "on node 3"));
	assert_true(says(split_brain_in(PHASE_FINDING, INHERITED), "hide the disk"));
	assert_true(says(split_brain_in(PHASE_STOPPED, 0), "hide the disk"));
}

TEST(neither_of_two_copies_of_a_missing_disk_is_opened)
{
	given(PHASE_STOPPED, LACKS_1);
	device_becomes(2, 1, here->superblock);
	search_finds(THREE_DEVICES);
	assert_int_equal(disks_present(here), leg_bit(0));
	assert_int_equal(count_logged("/dev/sdc"), 1);

	/* A fault does not decide between them while the mirror is in use. */
	overwrite(2);
	search_finds(THREE_DEVICES);
	search_finds(THREE_DEVICES);
	assert_int_equal(disks_present(here), leg_bit(0));
	search_finds(FIRST_LEGS);
	assert_int_equal(disks_present(here), FIRST_LEGS);
}

TEST(copy_of_a_disk_in_use_is_reported_once)
{
	given(PHASE_STOPPED, 0);
	device_becomes(2, 1, here->superblock);
	devices[2].major++;
	devices[2].minor = devices[1].minor;
	search_finds(THREE_DEVICES);
	search_finds(THREE_DEVICES);
	assert_int_equal(count_logged("/dev/sdc has the same superblock as /dev/sdb"), 1);
}

TEST(faulty_copy_leaves_no_record_against_its_original)
{
	for (unsigned copy = 1; copy <= 2; copy++) {
		given(PHASE_FINDING, 0);
		device_becomes(2, 1, here->superblock);
		heartbeats_are(1, 1, 3);
		heartbeats_are(2, 1, 3);
		overwrite(copy);
		assert_null(refusal_with(THREE_DEVICES));
		assert_string_equal(disks_get(here, 1)->path, devices[3 - copy].path);
		assert_null(records_of(here->host, SELF, &here->id));
	}
}

TEST(receipts_of_a_replaced_disk_reject_nothing)
{
	struct superblock former = sample_superblock(epoch(2));
	struct heartbeat heartbeat = {.disk = OTHER_DISK,
				      .count = count_of(1),
				      .pairs[0].other = {former.legs[0].disk, count_of(9)}};

	given(PHASE_FINDING, 0);
	former.legs[1].disk = OTHER_DISK;
	device_becomes(2, 1, former);
	heartbeat_encode(&heartbeat, 1, areas[2] + heartbeat_block_offset(1, 1));
	assert_null(refusal_with(THREE_DEVICES));
}

TEST(any_number_of_copies_is_refused)
{
	struct found_disk found[2 * FOUND_MAX];
	struct screened_disk screened[2 * FOUND_MAX];

	given(PHASE_FINDING, 0);
	for (unsigned i = 0; i < 2 * FOUND_MAX; i++) {
		found[i] = devices[0];
		found[i].minor = i;
	}
	assert_int_equal(screening_decode(here, found, 2 * FOUND_MAX, screened), FOUND_MAX);
	assert_non_null(selection_conflict(here, screened, FOUND_MAX));
}

TEST(fault_counts_if_the_second_search_finds_the_same_on_the_same_device)
{
	enum { NOTHING, MAJOR, MINOR, CONTENT, END };

	for (unsigned change = NOTHING; change < END; change++) {
		given(PHASE_FINDING, 0);
		overwrite(1);
		search_finds(FIRST_LEGS);
		assert_true(screening_is_pending(here));
		devices[1].major += change == MAJOR;
		devices[1].minor += change == MINOR;
		if (change == CONTENT)
			overwrite(1);
		assert_null(search_finds(FIRST_LEGS));
		assert_int_equal(disks_rejection(here, 1),
				 change == NOTHING ? DISK_OVERWRITTEN : DISK_INTACT);
	}
}

TEST(spare_counts_once_a_superblock_names_it)
{
	enum { UNUSED, OTHER_PROPOSED, PROPOSED, JOINED, END };
	struct screened_disk screened[FOUND_MAX];

	for (unsigned use = UNUSED; use < END; use++) {
		struct superblock source = given(PHASE_FINDING, OUT_1)->superblock;
		struct superblock spare = superblock_for_new_disk(&source, 1, &OTHER_DISK, 1);

		spare.upkeep.is_spare = true;
		if (use == JOINED) {
			source.legs[1] = spare.legs[1];
		} else if (use != UNUSED) {
			source = sample_proposal(&source, 1, 1, 1);
			source.proposal.state = LEG_BUILDING;
			source.proposal.disk = use == PROPOSED ? OTHER_DISK : source.legs[1].disk;
		}
		device_becomes(0, 0, source);
		device_becomes(1, 1, spare);
		assert_int_equal(screening_decode(here, devices, 3, screened), use >= PROPOSED ? 2 : 1);
	}
}

/* --- refusals --- */

static const char *refusal_of_overwritten(unsigned facts, unsigned found, unsigned overwritten)
{
	given(PHASE_FINDING, facts);
	for (; overwritten != 0; overwritten &= overwritten - 1)
		overwrite(leg_set_first(overwritten));
	return refusal_with(found);
}

TEST(rejected_disk_is_offered_only_if_no_member_is_better_or_missing)
{
	const char *keep = "that this one lacks: mirrorlogctl keep data /dev/sda",
		   *deactivate = "deactivate data, and then";

	assert_true(says(refusal_of_overwritten(0, FIRST_LEGS, FIRST_LEGS), keep));
	assert_true(says(refusal_of_overwritten(OUT_1, 1, 1), keep));
	here->phase = PHASE_STOPPED;
	assert_true(says(screening_refusal(here, 0, false), deactivate));
	assert_true(says(refusal_of_overwritten(OUT_1 | INHERITED | HAS_DEVICES, 1, 1), deactivate));
	assert_true(says(refusal_of_overwritten(OUT_1 | INHERITED, 1, 1), "bring back the right disk"));
	assert_true(says(refusal_of_overwritten(0, FIRST_LEGS, 1), "--degraded"));
	assert_true(says(refusal_of_overwritten(THREE_LEGS, 6, 6), "leg 0 of data is missing"));
}

/* The source is missing, and leg 1 was in sync until this epoch. */
static const char *refusal_beside_demoted_disk(unsigned facts)
{
	struct superblock before = sample_superblock(epoch(4));

	given(PHASE_FINDING, REBUILDING_1 | facts);
	before.self = 1;
	superblock_encode(&before, areas[1] + HEARTBEAT_NODE_BYTES);
	return refusal_with(leg_bit(1));
}

TEST(demoted_disk_is_offered_only_if_keep_would_work)
{
	assert_true(says(refusal_beside_demoted_disk(0), "mirrorlogctl keep data /dev/sdb"));
	disks_fail(here, 1, "error");
	assert_null(disks_last_resort(here));
	assert_true(says(refusal_beside_demoted_disk(INHERITED), "has the only complete data"));
	assert_true(says(refusal_beside_demoted_disk(PEER_FOLLOWS), "has the only complete data"));
}

TEST(only_force_returns_to_former_disks)
{
	heartbeat_inherit(given(PHASE_FINDING, INHERITED), &(struct standing_mirror){.generation = epoch(6)});
	assert_true(says(refusal_with(FIRST_LEGS), "only former disks"));
	degraded_allow(here, CONSENT_COMMAND);
	assert_true(says(refusal_with(FIRST_LEGS), "--degraded --force"));
	degraded_allow(here, CONSENT_FORCE);
	assert_null(refusal_with(FIRST_LEGS));
}

static struct uuid awaited_by_search(const char *name)
{
	const struct effect_list *effects = &here->host->effects;

	search_hurry(here);
	assert_true(search_start(here, name));
	search_discard(here);
	return effects->items[effects->count - 1].find.awaited;
}

TEST(activation_awaits_a_current_disk_beside_former_ones)
{
	struct node_record *record;
	struct recorded_disk *current;
	struct uuid awaited;

	given(PHASE_FINDING, 0);
	record = records_change(here->host, records_open(here->host, &here->id));
	current = node_record_add_disk(record, &OTHER_DISK, &here->superblock);
	current->is_in_sync = true;
	(void)node_record_add_disk(record, &here->superblock.legs[0].disk, &here->superblock);
	record->name = node_record_given_name("data");
	awaited = awaited_by_search("");
	assert_true(uuid_equal(&awaited, &OTHER_DISK));
	awaited = awaited_by_search("data");
	assert_true(uuid_equal(&awaited, &OTHER_DISK));
	awaited = awaited_by_search("other");
	assert_true(uuid_is_zero(&awaited));

	record->disks[0].is_leaving = true;
	awaited = awaited_by_search("");
	assert_true(uuid_is_zero(&awaited));
}

TEST(running_leg_vouches_only_for_the_device_that_it_maps)
{
	given(PHASE_FINDING, INHERITED | HAS_DEVICES)->legs_ran = FIRST_LEGS;
	assert_null(refusal_with(leg_bit(0)));
	devices[0].in_mirror = false;
	assert_true(says(refusal_with(leg_bit(0)), "leg 1 of data is missing"));
}

TEST(node_without_a_slot_is_refused)
{
	struct superblock small = given(PHASE_FINDING, OUT_1)->superblock;

	small.slots = 1;
	device_becomes(0, 0, small);
	assert_true(says(refusal_with(leg_bit(0)), "created for nodes 1 to 1, and this is node 2"));
}

TEST(source_has_the_name_after_an_interrupted_rename)
{
	struct screened_disk disks[LEGS_MIN];

	given(PHASE_FINDING, 0);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		disks[leg] = (struct screened_disk){.superblock = here->superblock};
		disks[leg].superblock.self = leg;
		disks[leg].superblock.name[0] = (char)('0' + leg);
	}
	assert_string_equal(naming_choose(here, &disks[1].superblock, disks, LEGS_MIN), "0ata");
}

TEST(refusal_names_the_missing_disk_and_no_command_that_would_fail)
{
	char id[UUID_TEXT_BYTES];

	uuid_format(&given(PHASE_FINDING, PEER_LEADS)->superblock.legs[1].disk, id);
	assert_true(says(refusal_with(leg_bit(0)), id));
	assert_true(says(refusal_with(leg_bit(0)), "other nodes use it"));
	given(PHASE_FINDING, REBUILDING_1 | COMMANDED);
	assert_true(says(refusal_with(leg_bit(1)), "has the only complete data"));
}

TEST(record_of_another_node_rejects_no_disk_that_is_in_use)
{
	static const unsigned FACTS[] = {0, PEER_LEADS, INHERITED | HAS_DEVICES};

	for (size_t i = 0; i < sizeof(FACTS) / sizeof(*FACTS); i++) {
		struct node_record record = {.mirror = given(PHASE_FINDING, FACTS[i])->id, .disk_count = 1};

		record.disks[0] = (struct recorded_disk){.id = here->superblock.legs[1].disk,
							 .rejection = {DISK_STALE, 1, 0}};
		node_reports(1, (struct record){.type = RECORD_REMEMBERED, .remembered.record = record});
		assert_int_equal(refusal_with(FIRST_LEGS) != NULL, FACTS[i] == 0);
	}
}

/* --- disks that do not fit --- */

static const char *refusal_of_read_only(unsigned facts, leg_set_t legs)
{
	given(PHASE_FINDING, facts);
	for (; legs != 0; legs &= legs - 1)
		devices[leg_set_first(legs)].traits.read_only = true;
	return refusal_with(here->superblock.listed);
}

TEST(advice_suits_the_misfit_and_the_other_legs)
{
	assert_true(says(refusal_of_read_only(0, 1), misfit_remedy(MISFIT_READ_ONLY)));
	assert_true(says(refusal_of_read_only(0, 1), "--degraded"));
	assert_true(says(refusal_of_read_only(FAILING_1, 1), "repeat the command"));
	assert_null(refusal_of_read_only(THREE_LEGS | COMMANDED, FIRST_LEGS));
	for (unsigned facts = 0; facts <= OUT_1; facts += OUT_1) {
		given(PHASE_FINDING, facts);
		devices[0].traits.size_bytes /= 2;
		assert_int_equal(says(refusal_with(FIRST_LEGS), "only after its leg is out"), facts == 0);
	}
	memcpy(devices[0].traits.holder, "md0", sizeof("md0"));
	assert_true(says(refusal_with(FIRST_LEGS), "mdadm --stop md0"));
}

TEST(shrunken_disk_fails_and_its_end_is_scheduled_once_it_is_out)
{
	given(PHASE_ACTIVE, 0);
	devices[1].traits.size_bytes -= here->superblock.region_bytes;
	search_finds(FIRST_LEGS);
	assert_int_equal(count_logged(misfit_cause(MISFIT_TOO_SMALL)), 1);
	assert_false(disks_is_too_small(here, 1)); /* so no search waits for it to grow */
	devices[1].traits.size_bytes += here->superblock.region_bytes;
	search_finds(FIRST_LEGS);
	pass_s(60);
	assert_false(disks_works(here, 1));
	assert_false(fitting_advance(here));
	here->superblock.legs[1].state = LEG_OUT;
	here->phase = PHASE_LOADING;
	assert_false(fitting_advance(here));
	here->phase = PHASE_ACTIVE;
	assert_true(fitting_advance(here));
	assert_int_equal(region_set_count(slot_resync_bits(here->slot)), 1);
}

TEST(misfit_of_another_device_does_not_fail_the_open_one)
{
	for (unsigned other = 0; other < 3; other++) {
		struct screened_disk disk = {&devices[0], given(PHASE_ACTIVE, 0)->superblock, DISK_INTACT};

		devices[0].traits.read_only = true;
		devices[0].major += other == 0;
		devices[0].minor += other == 1;
		disk.superblock.legs[0].disk.bytes[1] = other == 2;
		assert_int_equal(fitting_recheck(here, &disk).misfit, MISFIT_READ_ONLY);
		assert_true(disks_works(here, 0));
	}
}

TEST(misfit_is_open_only_if_it_may_serve_reads)
{
	(void)refusal_of_read_only(INHERITED | HAS_DEVICES, leg_bit(1));
	assert_int_equal(disks_present(here), FIRST_LEGS);
	for (unsigned facts = 0; facts <= LACKS_1; facts += LACKS_1) {
		given(PHASE_STOPPED, facts);
		devices[1].traits.read_only = true;
		search_finds(FIRST_LEGS);
		search_finds(FIRST_LEGS);
		assert_int_equal(disks_get(here, 1)->fit.misfit, MISFIT_READ_ONLY);
		assert_int_equal(disks_present(here), facts == 0 ? FIRST_LEGS : leg_bit(0));
		assert_false(search_is_pending(here, 1));
	}
}

TEST(sector_size_is_fixed_only_to_one_that_all_users_have)
{
	static const struct {
		unsigned facts;
		uint32_t created, disks[LEGS_MIN], fixed;
	} CASES[] = {{0, 0, {4096, 4096}, 4096},
		     {0, 0, {512, 4096}, 0},
		     {0, 4096, {512, 4096}, 4096},
		     {0, 4096, {2048, 2048}, 0},
		     {VERSION_1, 0, {4096, 4096}, 0}};

	for (size_t i = 0; i < sizeof(CASES) / sizeof(*CASES); i++) {
		struct superblock next = given(PHASE_ACTIVE, CASES[i].facts)->superblock;

		next.sector_bytes = CASES[i].created;
		for (unsigned leg = 0; leg < LEGS_MIN; leg++)
			disks_update(here, leg, &(struct disk_traits){.sector_bytes = CASES[i].disks[leg]},
				     (struct fit){0});
		assert_int_equal(fitting_fix_sector_size(here, &next), CASES[i].fixed != 0);
		assert_int_equal(fit_fixed_sector_bytes(&next), CASES[i].fixed);
	}
}

/* --- later searches --- */

TEST(inherited_leg_in_sync_is_rejected_if_its_device_has_another_disk)
{
	enum { REUSED, SAME_DISK, OTHER_MAJOR, OTHER_MINOR, REBUILDING, END };

	for (unsigned kind = REUSED; kind < END; kind++) {
		struct superblock other = given(PHASE_FINDING, INHERITED | HAS_DEVICES | LACKS_1 |
								   (kind == REBUILDING ? REBUILDING_1 : 0))
					      ->superblock;

		here->legs_ran = FIRST_LEGS;
		disks_inherit(here, (struct device_number[LEGS]){
					[1] = {8 + (kind == OTHER_MAJOR), 16 + (kind == OTHER_MINOR)}});
		other.legs[1].disk.bytes[1] = kind != SAME_DISK;
		device_becomes(1, 1, other);
		search_check_inherited(here, &(struct event){.found = {.disks = devices, .count = 2}});
		assert_int_equal(disks_is_rejected(here, 1), kind == REUSED);
		assert_int_equal(count_logged("(/dev/block/8:16) is no longer used"), kind == REUSED);
	}
}

TEST(discarded_search_is_followed_by_another)
{
	search_hurry(given(PHASE_ACTIVE, LACKS_1));
	assert_true(search_advance(here));
	search_discard(here);
	assert_false(search_advance(here));
	pass_s(1);
	assert_true(search_advance(here));
}
