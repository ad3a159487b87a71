/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/scenarios/more_legs.h"

#include "tests/scenarios/shared_steps.h"

struct small_cluster *cluster_with_legs(unsigned legs)
{
	const struct cluster_shape shape = {.nodes = CLUSTER_NODES,
					    .mirrors = 1,
					    .legs = legs,
					    .regions = CLUSTER_REGIONS,
					    .clean = true};
	struct small_cluster *cluster = cluster_new_of(&shape);

	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		activate(cluster, node);
	pass_ms(cluster, 2 * INTERVAL_MS + INTERVAL_MS / 2);
	assert_true(generation_has_epoch(newest_label(cluster).generation));
	return cluster;
}

struct superblock newest_label(struct small_cluster *cluster)
{
	struct superblock newest = {.generation = 0}, label;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (superblock_decode(metadata_on_disk(cluster, leg), &label) == SUPERBLOCK_GOOD &&
		    label.generation > newest.generation)
			newest = label;
	return newest;
}

struct control_request change_of(struct small_cluster *cluster, unsigned leg, enum leg_state state)
{
	const struct superblock label = newest_label(cluster);

	return leg_command(superblock_number_of(&label, leg), state, &label.legs[leg].disk);
}

struct control_request choice_of(struct small_cluster *cluster, unsigned leg)
{
	const struct superblock superblock = newest_label(cluster);

	return (struct control_request){.type = CONTROL_SET_SOURCE,
					.name = MIRROR,
					.change = {.leg = superblock_number_of(&superblock, leg),
						   .disk = superblock.legs[leg].disk}};
}

void set_setting(struct small_cluster *cluster, unsigned setting, uint32_t value)
{
	struct control_request request = command_for(CONTROL_SET, MIRROR);

	settings_change_set(&request.settings, setting, value);
	succeeds(cluster, 1, request);
}

struct control_request removal_of(struct small_cluster *cluster, unsigned leg)
{
	struct control_request removal = change_of(cluster, leg, LEG_OUT);

	removal.change.removes = true;
	return removal;
}

struct control_request addition_of(struct small_cluster *cluster, unsigned leg)
{
	const struct superblock source = label_on_disk(cluster, newest_label(cluster).source);
	unsigned number = superblock_number_of(&source, leg);
	struct uuid disk = {{0x77, (uint8_t)leg, (uint8_t)generation_epoch(source.generation)}};
	const struct superblock label = superblock_for_new_disk(&source, leg, &disk, 0);

	assert_int_equal(superblock_leg_of(&source, number), leg);
	memset(metadata_on_disk(cluster, leg), 0, source.data_offset_bytes);
	memset(data_on_disk(cluster, leg, 0), 0xff, source.size_bytes);
	label_write(&label, metadata_on_disk(cluster, leg));
	disk_is_attached(cluster, leg);
	return leg_command(number, LEG_BUILDING, &disk);
}

struct control_request replacement_of(struct small_cluster *cluster, unsigned old_leg, unsigned new_leg)
{
	struct control_request replacement = addition_of(cluster, new_leg);

	replacement.change.replaces = leg_bit(newest_label(cluster).legs[old_leg].number);
	return replacement;
}

void succeeds(struct small_cluster *cluster, node_id_t node, struct control_request wanted)
{
	const char *text = "";

	if (command(cluster, node, &wanted, &text) != 0)
		fail_msg("node %u: %s", node, text);
	pass_ms(cluster, 100);
}

void only_these_disks_work(struct small_cluster *cluster, leg_set_t legs)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		leg_fails(cluster, leg, NODE_NONE, !leg_set_has(legs, leg));
}

void assert_failure_proposed(struct small_cluster *cluster, leg_set_t legs)
{
	const struct superblock superblock = newest_label(cluster);

	assert_int_equal(leg_change_failing(&superblock.proposal), legs);
}

void failure_awaits_votes(struct small_cluster *cluster, leg_set_t legs)
{
	flushes_wait(cluster, true);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg))
			leg_fails(cluster, leg, 1, true);
	pass_ms(cluster, 8000);
	assert_failure_proposed(cluster, legs);
}

void votes_resume(struct small_cluster *cluster)
{
	flushes_wait(cluster, false);
	flushes_end(cluster);
}

void writes_byte(struct small_cluster *cluster, node_id_t node, region_t region, uint8_t byte)
{
	writes(cluster, node, region);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (last_plan_of(cluster, node).legs[leg].state == LEG_OUT)
			continue;
		assert_false(leg_is_suspended(cluster, node, leg));
		*data_on_disk(cluster, leg, region) = byte;
	}
	clears(cluster, node, region);
}

/* Returns false while a proposal is open. */
static bool read_letters(struct small_cluster *cluster, char ret_letters[LEGS + 1])
{
	const struct superblock label = newest_label(cluster);

	memset(ret_letters, 0, LEGS + 1);
	for (unsigned leg = 0; label.listed >> leg != 0; leg++)
		ret_letters[leg] = *(leg_set_has(label.listed, leg) ? leg_state_name(label.legs[leg].state)
								    : "-");
	return !label.proposal.wanted;
}

void assert_legs(struct small_cluster *cluster, const char *letters)
{
	char found[LEGS + 1];
	bool is_decided = read_letters(cluster, found);

	assert_string_equal(found, letters);
	assert_true(is_decided);
}

void await_legs(struct small_cluster *cluster, const char *letters)
{
	char found[LEGS + 1];

	for (unsigned i = 0; i < 600; i++) {
		pass_ms(cluster, 100);
		if (read_letters(cluster, found) && strcmp(found, letters) == 0)
			break;
	}
	pass_ms(cluster, 100);
	assert_legs(cluster, letters);
}

void assert_byte_on(struct small_cluster *cluster, leg_set_t legs, region_t region, uint8_t byte)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg))
			assert_int_equal(*data_on_disk(cluster, leg, region), byte);
}

uint64_t regions_copied_to(const struct small_cluster *cluster, unsigned leg)
{
	uint64_t bytes = work_of(cluster).merged_bytes[leg];

	for (unsigned source = 0; source < LEGS; source++)
		bytes += work_of(cluster).copied_bytes[source][leg];
	return bytes / REGION_BYTES;
}
