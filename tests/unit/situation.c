/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/unit/situation.h"

#include "daemon/core/managed/node/internal.h"
#include "protocol/disk/superblock_v1.h"

#define NODES 3

struct context *here;
struct found_disk devices[LEGS];
uint8_t areas[LEGS][SUPERBLOCK_AREA_BYTES];

static struct core *core;
static struct uuid disk_ids[LEGS];
static uint8_t headers[NODES * BLOCK_BYTES];
static size_t effects_done;

/* --- disks --- */

void device_becomes(unsigned device, unsigned leg, struct superblock superblock)
{
	superblock.self = leg;
	disk_ids[device] = superblock.legs[leg].disk;
	memset(areas[device], 0, NODES * HEARTBEAT_NODE_BYTES);
	for (size_t block = 0; block < BLOCKS_PER_NODE; block++)
		if (generation_has_epoch(superblock.generation) ||
		    block == superblock_block(superblock.generation))
			superblock_encode(&superblock, areas[device] + block * BLOCK_BYTES);
}

uint64_t count_of(unsigned number)
{
	return heartbeat_era_base(ERA) + number;
}

void heartbeats_are(unsigned device, node_id_t node, unsigned number)
{
	struct heartbeat heartbeat = {.disk = disk_ids[device],
				      .boot = node,
				      .fencing = fencing_bit(here->host->config.fencing),
				      .stamp = 1,
				      .active = true};

	for (heartbeat.count = count_of(number - 1); heartbeat.count <= count_of(number); heartbeat.count++)
		heartbeat_encode(&heartbeat, node,
				 areas[device] + heartbeat_block_offset(node, heartbeat.count));
}

void block_is_lost(uint8_t *block)
{
	static const char MARKER[SECTOR_BYTES] = "mirrorlogd lost ";

	memset(block, 0, BLOCK_BYTES);
	memcpy(block + HEARTBEAT_OFFSET, MARKER, SECTOR_BYTES);
}

const char *search_finds(unsigned device_set)
{
	struct found_disk found[LEGS];
	size_t count = 0;

	for (unsigned device = 0; device < LEGS; device++)
		if (leg_set_has(device_set, device))
			found[count++] = devices[device];
	search_hurry(here);
	(void)search_start(here, "");
	if (here->phase == PHASE_FINDING)
		return search_choose(here, &(struct event){.found = {.disks = found, .count = count}});
	search_ended(here, found, count);
	return NULL;
}

static void complete(struct effect effect)
{
	struct disk_request request = disk_io_ended(here, &(struct event){.token = effect.token});
	struct extent extent = effect.io.extents[0];
	uint8_t *bytes = areas[effect.disks[0] - 1] + extent.offset_bytes;

	if (request.legs == 0)
		return;
	if (effect.type == EFFECT_WRITE) {
		memcpy(bytes, effect.io.data, extent.size_bytes);
		heartbeat_write_ended(here, &request, 0,
				      areas[effect.disks[0] - 1] + effect.io.after.offset_bytes);
	} else if (TOKEN_PURPOSE(effect.token) == FOR_HEARTBEATS) {
		heartbeat_read_ended(here, &request, bytes, extent.size_bytes);
	} else {
		superblock_read_ended(here, &request, bytes, extent.size_bytes);
	}
}

void io_completes(void)
{
	const struct effect_list *effects = &here->host->effects;

	for (;; effects_done++) {
		while (heartbeat_advance(here))
			continue;
		if (effects_done == effects->count)
			return;
		assert_in_range(effects_done, 0, 1000);
		if (effects->items[effects_done].type == EFFECT_READ ||
		    effects->items[effects_done].type == EFFECT_WRITE)
			complete(effects->items[effects_done]);
	}
}

/* --- other nodes --- */

void node_reports(node_id_t node, struct record record)
{
	replica_apply(&here->host->replica, node, &record);
}

void node_uses(node_id_t node, enum member_role role, uint64_t generation, leg_set_t failing)
{
	struct record_mirror report = {.mirror = here->id,
				       .life = node,
				       .generation = generation,
				       .role = role};

	if (failing != 0)
		report.request = sample_proposal(&here->superblock, 1, node, leg_set_first(failing)).proposal;
	node_reports(node, (struct record){.type = RECORD_MIRROR, .mirror = report});
}

void headers_are_read(void)
{
	peers_begin_read(here->peers, disks_read_leg(here));
	peers_take(here->peers, here->host, disks_read_leg(here), headers, sizeof(headers));
}

void header_is(node_id_t node, struct slot_header header)
{
	slot_header_encode(&header, node, headers + (node - 1) * BLOCK_BYTES);
	headers_are_read();
}

/* --- time and effects --- */

void pass_s(uint64_t seconds)
{
	here->host->now_ns += seconds * CORE_NS_PER_S;
	here->host->wall_s += seconds;
	*here->wake_ns = NEVER_NS;
}

uint64_t timer_s(void)
{
	return *here->wake_ns == NEVER_NS ? 0 : (*here->wake_ns - here->host->now_ns) / CORE_NS_PER_S;
}

unsigned count_effects(enum effect_type type)
{
	unsigned count = 0;

	for (size_t i = 0; i < here->host->effects.count; i++)
		count += here->host->effects.items[i].type == type;
	return count;
}

unsigned count_logged(const char *words)
{
	const struct effect_list *effects = &here->host->effects;
	unsigned count = 0;

	for (size_t i = 0; i < effects->count; i++)
		count += effects->items[i].type == EFFECT_LOG && says(effects->items[i].log.text, words);
	return count;
}

bool says(const char *text, const char *words)
{
	return text != NULL && strstr(text, words) != NULL;
}

/* --- the situation --- */

static struct superblock superblock_for(unsigned facts)
{
	struct superblock superblock = sample_with_legs(facts & VERSION_1 ? V1_GENERATION : EPOCH,
							facts & THREE_LEGS ? 3 : 2);

	superblock.heartbeat_era = facts & VERSION_1 ? 0 : ERA;
	superblock.upkeep.settings.values[SETTING_START_AFTER] = facts & START_AFTER ? START_AFTER_S : 0;
	if (facts & (OUT_1 | REBUILDING_1))
		superblock.legs[1].state = facts & OUT_1 ? LEG_OUT : LEG_BUILDING;
	return facts & FAILING_1 ? sample_proposal(&superblock, 1, 1, 1) : superblock;
}

static void open_disks(const struct superblock *superblock, unsigned facts)
{
	static const char *const PATHS[LEGS] = {"/dev/sda", "/dev/sdb", "/dev/sdc", "/dev/sdd"};

	for (unsigned leg = 0; leg < LEGS; leg++) {
		devices[leg] = (struct found_disk){.disk = leg + 1,
						   .major = 8,
						   .minor = 16 * leg,
						   .traits = {.size_bytes = superblock->data_offset_bytes +
									    superblock->size_bytes,
							      .sector_bytes = SECTOR_BYTES},
						   .path = PATHS[leg],
						   .label = areas[leg],
						   .in_mirror = (facts & HAS_DEVICES) &&
								leg_set_has(superblock_members(superblock),
									    leg)};
		if (leg_set_has(superblock->listed, leg))
			device_becomes(leg, leg, *superblock);
		else
			memset(areas[leg], 0, NODES * HEARTBEAT_NODE_BYTES);
	}
	(void)search_finds(superblock->listed & ~(facts / LACKS_0 & FIRST_LEGS));
}

static void form_group(unsigned facts)
{
	static const node_id_t MEMBERS[NODES] = {SELF, 1, PEER};
	struct host *host = here->host;
	struct record complete = {.type = RECORD_COMPLETE};

	host->quorate = !(facts & NO_QUORUM);
	(void)replica_view(&host->replica, MEMBERS, facts & ALONE ? 1 : NODES - !!(facts & PEER_ABSENT));
	replica_members(&host->replica, &complete.complete);
	NODE_FOREACH (node, host->replica.members) {
		node_reports(node,
			     (struct record){.type = RECORD_NODE, .node = {.machine = node, .boot = node}});
		node_reports(node, (struct record){.type = RECORD_FEATURES, .features = FEATURES_SUPPORTED});
		if (node != PEER || !(facts & PEER_SILENT))
			node_reports(node, complete);
	}
}

static void describe_peer(unsigned facts)
{
	struct record_standing standing = {.loading = facts & PEER_LOADING,
					   .blocked_count = !!(facts & PEER_BLOCKED),
					   .blocked = {here->id}};
	enum member_role running = facts & PEER_LEADS ? MEMBER_CAN_LEAD : MEMBER_FOLLOWS;

	node_reports(PEER, (struct record){.type = RECORD_STANDING, .standing = standing});
	node_uses(PEER, facts & PEER_STOPPED ? MEMBER_STOPPED : running,
		  facts & BEHIND ? EPOCH + GENERATION_EPOCH : here->superblock.generation,
		  facts / PEER_FAILS_0 & FIRST_LEGS);
	if (!(facts & (PEER_FOLLOWS | PEER_LEADS | PEER_STOPPED)))
		node_reports(PEER, (struct record){.type = RECORD_GONE, .gone = here->id});
	memset(headers, 0, sizeof(headers));
	if (facts & (PEER_IN_USE | PEER_RECONNECTS))
		header_is(PEER, (struct slot_header){.state = SLOT_IN_USE,
						     .machine = PEER,
						     .boot = PEER,
						     .life = PEER,
						     .reconnect_open = facts & PEER_RECONNECTS});
	if (facts & PEER_DAMAGED)
		memset(headers + (PEER - 1) * BLOCK_BYTES, 0xa5, BLOCK_BYTES);
	headers_are_read();
}

struct context *given(enum phase phase, unsigned facts)
{
	const struct superblock superblock = superblock_for(facts);

	facts |= phase == PHASE_ACTIVE ? HAS_DEVICES : 0;
	core_free(core);
	core = core_new(&(struct core_config){.node = SELF,
					      .machine = SELF,
					      .boot = SELF,
					      .alone = facts & ALONE});
	mirror_inherit(&core->mirrors, &core->host, 1,
		       &(struct standing_mirror){.mirror = superblock.mirror,
						 .name = superblock.name,
						 .stands = facts & HAS_DEVICES});
	here = &LIST_FIRST(&core->mirrors)->context;
	here->inherited = facts & INHERITED;
	core->host.fence_held = true;
	pass_s(100);
	form_group(facts);
	open_disks(&superblock, facts);
	here->phase = phase;
	if (phase == PHASE_ACTIVE) {
		here->incarnation = INCARNATION_VOTING;
		here->devices.now = DEVICES_LIVE;
	}
	describe_peer(facts);
	if (facts & COMMANDED)
		degraded_allow(here, CONSENT_COMMAND);
	effects_clear(&core->host.effects);
	effects_done = 0;
	return here;
}

int situation_end(void **state)
{
	(void)state;
	core_free(core);
	core = NULL;
	return 0;
}
