/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changes the disks and the host as daemons, other programs and faults would. The file `transcript` lists the edits. */
#include <fcntl.h>
#include <linux/raid/md_p.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/port/system/block_device.h"
#include "protocol/disk/heartbeat.h"
#include "tests/offline/offline.h"

/* Assigns the value of the word `member=VALUE`. */
#define SET(object, member)                                                                                  \
	(has_key(*word, #member "=") && ((object).member = (typeof((object).member))value_of(*word), true))

static int fd;
static uint8_t area[SUPERBLOCK_AREA_BYTES];

static bool has_key(const char *word, const char *key)
{
	return strncmp(word, key, strlen(key)) == 0;
}

static uint64_t number(const char *text)
{
	char *unit;
	uint64_t value = strtoull(text, &unit, 0);

	return value << (*unit == 'K' ? 10 : *unit == 'M' ? 20 : 0);
}

static uint64_t value_of(const char *word)
{
	return number(word + strcspn(word, "=") + 1);
}

static void require(bool is_good)
{
	if (!is_good)
		abort();
}

static void store(const void *bytes, size_t size, uint64_t offset)
{
	require(pwrite(fd, bytes, size, (off_t)offset) == (ssize_t)size);
}

static struct superblock load(void)
{
	struct superblock label;

	require(pread(fd, area, sizeof(area), 0) > 0 && superblock_decode(area, &label) == SUPERBLOCK_GOOD);
	return label;
}

static void put(char *word[])
{
	uint64_t base = number(*word), at = base;

	while (*++word != nullptr) {
		bool is_number = strchr(*word, '=') != nullptr;
		size_t size = is_number ? number(*word + 1) : strlen(*word);

		for (size_t i = 0; i < size; i++)
			area[i] = is_number
				      ? (uint8_t)(value_of(*word) >> 8 * (**word == 'l' ? i : size - 1 - i))
				      : (uint8_t)(*word)[i];
		if (**word == '+') {
			at = base + number(*word);
		} else if (strcmp(*word, "seal") == 0) {
			require(pread(fd, area, SECTOR_BYTES, (off_t)base) > 0);
			sector_seal(area);
			store(area, SECTOR_BYTES, base);
		} else {
			store(area, size, at);
			at += size;
		}
	}
}

static bool change_leg(struct superblock *label, const char *word)
{
	unsigned leg = (unsigned)word[strcspn(word, "=") - 1] % LEGS, value = (unsigned)value_of(word);
	const struct uuid disk = numbered_uuid(value);

	if (has_key(word, "leg") || has_key(word, "disk"))
		label->legs[leg].since_epoch = generation_epoch(label->generation);
	if (has_key(word, "leg"))
		label->legs[leg].state = value;
	else if (has_key(word, "disk"))
		label->legs[leg].disk = disk;
	else if (has_key(word, "replaces"))
		label->legs[leg].replaces = leg_bit(value);
	else if (has_key(word, "new"))
		*label = superblock_for_new_disk(label, leg, &disk, 0);
	else if (has_key(word, "flaw"))
		flaws_add(&label->flaws, (struct flaw){{2 << 20, (2 << 20) + BLOCK_BYTES},
						       (uint8_t)leg,
						       (uint8_t)value,
						       FLAW_CERTAIN});
	else if (has_key(word, "propose"))
		label->proposal = (struct leg_change){.wanted = true,
						      .leg = leg,
						      .state = value,
						      .disk = label->legs[leg].disk};
	else
		return false;
	return true;
}

static void change_label(char *word[])
{
	struct superblock label = load();
	struct {
		unsigned node, accepted;
	} how = {.node = 1};

	for (; *word != nullptr; word++)
		if (has_key(*word, "epoch="))
			label.generation = GENERATION_FIRST_EPOCH + (value_of(*word) - 1) * GENERATION_EPOCH;
		else if (has_key(*word, "name="))
			(void)snprintf(label.name, sizeof(label.name), "%s", *word + strlen("name="));
		else
			require(SET(how, node) || SET(how, accepted) || SET(label, source) ||
				SET(label, size_bytes) || SET(label, upkeep.is_spare) ||
				SET(label, upkeep.settings.spares) || SET(label, flaws.read_errors) ||
				SET(label, sector_bytes) || SET(label, mirror.bytes[0]) ||
				SET(label, proposal.disk.bytes[0]) || SET(label, generation) ||
				change_leg(&label, *word));
	if (label.proposal.wanted || how.accepted != 0)
		label.generation = generation_of_ballot(label.generation, 1, leg_bit(label.source), 1);
	superblock_encode(&label, area);
	if (how.accepted != 0) {
		struct accept_record accepted = {label.generation, label};

		accepted.next.generation = generation_decided(label.generation) + GENERATION_EPOCH;
		accepted.next.size_bytes = how.accepted;
		accept_encode(&accepted, area);
	}
	for (unsigned block = 0; block < BLOCKS_PER_NODE; block++)
		store(area, ACCEPT_OFFSET + SECTOR_BYTES, heartbeat_block_offset(how.node, block));
}

static void write_slot(char *word[])
{
	const struct superblock label = load();
	node_id_t node = (node_id_t)number(*word);
	struct slot_header header = {.state = SLOT_IN_USE, .life = 5, .boot = 7};
	struct {
		uint8_t marks, resync;
	} bits = {};

	while (*++word != nullptr)
		require(SET(header, state) || SET(header, life) || SET(header, reconnect_open) ||
			SET(header, adopted[0]) || SET(header, lock.count) || SET(header, alarm.raised_s) ||
			SET(bits, marks) || SET(bits, resync));
	slot_header_encode(&header, node, area);
	store(area, BLOCK_BYTES, superblock_header_offset(node));
	store(&bits.marks, 1, superblock_marks_offset(&label, node));
	store(&bits.resync, 1, superblock_resync_offset(&label, node));
}

static void write_heartbeats(char *word[])
{
	const struct superblock label = load();

	for (uint64_t count = number(word[0]); count < number(word[0]) + BLOCKS_PER_NODE; count++) {
		struct heartbeat beat = {.disk = label.legs[label.self].disk,
					 .count = count,
					 .boot = 7,
					 .active = word[1] != nullptr};

		for (unsigned leg = 0; leg < LEGS; leg++)
			if (leg != label.self && leg_set_has(label.listed, leg))
				beat.pairs[heartbeat_pair_index(label.self, leg)] =
				    (struct heartbeat_pair){count, {label.legs[leg].disk, count - 1}};
		heartbeat_encode(&beat, 2, area);
		store(area + HEARTBEAT_OFFSET, SECTOR_BYTES,
		      heartbeat_block_offset(2, count) + HEARTBEAT_OFFSET);
	}
}

static void write_md(char *word[])
{
	struct mdp_superblock_1 md = {.magic = MD_SB_MAGIC,
				      .major_version = 1,
				      .level = 1,
				      .size = 2048,
				      .data_offset = 2048,
				      .super_offset = 8,
				      .events = 7,
				      .resync_offset = UINT64_MAX,
				      .max_dev = 3,
				      .bitmap_offset = 8};
	struct {
		uint16_t roles[4];
		uint64_t at;
	} rest = {{0, MD_DISK_ROLE_SPARE, MD_DISK_ROLE_SPARE}, BLOCK_BYTES};
	uint64_t sum = 0;

	for (; *word != nullptr; word++)
		require(SET(md, feature_map) || SET(md, level) || SET(md, size) || SET(md, data_offset) ||
			SET(md, super_offset) || SET(md, events) || SET(md, resync_offset) ||
			SET(md, max_dev) || SET(md, dev_number) || SET(md, devflags) ||
			SET(md, bitmap_offset) || SET(md, set_uuid[0]) || SET(md, major_version) ||
			SET(rest, roles[0]) || SET(rest, roles[1]) || SET(rest, roles[2]) || SET(rest, at));
	memset(area, 0, BLOCK_BYTES);
	memcpy(area, &md, sizeof(md));
	memcpy(area + sizeof(md), rest.roles, sizeof(rest.roles));
	for (size_t at = 0; at < sizeof(md) + sizeof(rest.roles); at++)
		sum += (uint64_t)area[at] << at % 4 * 8;
	memcpy(area + offsetof(struct mdp_superblock_1, sb_csum), &(uint32_t){(uint32_t)(sum + (sum >> 32))},
	       sizeof(uint32_t));
	store(area, BLOCK_BYTES, rest.at);
}

static void write_data(char *word[])
{
	for (uint64_t at = 0; at < number(word[1]); at += 64 << 10)
		store((uint64_t[]){UINT64_MAX, at}, 2 * sizeof(at), number(word[0]) + at);
}

static void resize(char *word[])
{
	require(ftruncate(fd, (off_t)number(*word)) == 0);
}
static void zero(char *word[])
{
	require(block_device_zero(fd, number(word[1]), number(word[0])));
}

static void copy_from(char *word[])
{
	int source = open(disk_path(**word).text, O_RDONLY | O_CLOEXEC);

	require(ftruncate(fd, 0) == 0 && ftruncate(fd, lseek(source, 0, SEEK_END)) == 0);
	for (off_t at = 0; (at = lseek(source, at, SEEK_DATA)) >= 0; at += BLOCK_BYTES)
		store(area, (size_t)pread(source, area, BLOCK_BYTES, at), (uint64_t)at);
	close(source);
}

static bool edit_host(char *word[])
{
	if (strcmp(*word, "answer") == 0)
		(void)snprintf(host.answers[host.answer_count++], sizeof(host.answers[0]), "%s %s", word[1],
			       word[2]);
	else if (strcmp(*word, "group") == 0)
		(void)snprintf(host.groups + strlen(host.groups), sizeof(host.groups) / 2, "%s ", word[1]);
	else if (strcmp(*word, "bad") == 0)
		host.faults[host.fault_count++] = (struct fault){*word[1], number(word[2]), number(word[3]),
								 number(word[4]), number(word[5])};
	else if (strcmp(*word, "heal") == 0)
		host.fault_count = 0;
	else if (strcmp(*word, "forget") == 0)
		require(unlink("run/disk-history") == 0);
	else
		return SET(host, user) || SET(host, md_runs) || SET(host, defect) || SET(host, nvme) ||
		       SET(host, namesake) || SET(host, large_sectors) || SET(host, read_only);
	return true;
}

bool edit(char *words[])
{
	static const struct {
		const char *name;
		void (*edit_fn)(char *word[]);
	} EDITS[] =
	    {{"size", resize},		 {"copy", copy_from}, {"zero", zero},	       {"put", put},
	     {"data", write_data},	 {"md", write_md},    {"label", change_label}, {"slot", write_slot},
	     {"beat", write_heartbeats}, {"lose", nullptr}};

	for (size_t i = 0; i < sizeof(EDITS) / sizeof(EDITS[0]); i++) {
		if (strcmp(words[0], EDITS[i].name) != 0)
			continue;
		for (const char *disk = words[1]; *disk != '\0'; disk++) {
			fd = open(disk_path(*disk).text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
			if (EDITS[i].edit_fn != nullptr)
				EDITS[i].edit_fn(words + 2);
			else
				require(unlink(disk_path(*disk).text) == 0);
			close(fd);
		}
		return true;
	}
	return edit_host(words);
}
