/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/log_legs.h"

#include <string.h>
#include <xxhash.h>

#include "protocol/disk/log_device.h"

#define RECORD_MAGIC	UINT64_C(0x315347454c444c4d) /* "MLDLEGS1" */
#define CHECKSUM_OFFSET (LOG_LEGS_SECTOR_BYTES - 8)
#define FAILED_OFFSET	(CHECKSUM_OFFSET - 2)
#define NO_POSITION	TARGET_LEGS_MAX

/* --- the encoding --- */

uint64_t log_legs_mirror(const char *uuid)
{
	return XXH3_64bits(uuid, strlen(uuid));
}

uint64_t log_legs_regions(const struct log_legs *record)
{
	return (record->length_sectors - 1) / record->region_sectors + 1;
}

void log_legs_encode(const struct log_legs *record, uint8_t sector[LOG_LEGS_SECTOR_BYTES])
{
	struct bytes_writer writer;

	bytes_put_u64(sector + LOG_DEVICE_COUNT_OFFSET, log_legs_regions(record) + 1);
	bytes_writer_init_borrowed(&writer, sector + LOG_DEVICE_HEADER_BYTES,
				   CHECKSUM_OFFSET - LOG_DEVICE_HEADER_BYTES);
	bytes_write_u64(&writer, RECORD_MAGIC);
	bytes_write_u64(&writer, record->mirror);
	bytes_write_u64(&writer, record->length_sectors);
	bytes_write_u64(&writer, record->region_sectors);
	bytes_write_u16(&writer, record->incomplete.uncopied);
	bytes_write_u16(&writer, record->incomplete.outdated);
	bytes_write_u8(&writer, (uint8_t)record->leg_count);
	bytes_write_u8(&writer, record->is_all_in_sync);
	bytes_write_u16(&writer, (uint16_t)record->removed_count);
	for (unsigned i = 0; i < record->leg_count; i++)
		bytes_write_u64(&writer, record->legs[i]);
	for (unsigned i = 0; i < record->removed_count; i++)
		bytes_write_u64(&writer, record->removed[i]);
	bytes_put_u16(sector + FAILED_OFFSET, record->incomplete.failed);
	bytes_put_u64(sector + CHECKSUM_OFFSET, XXH3_64bits(sector, CHECKSUM_OFFSET));
}

bool log_legs_decode(const uint8_t sector[LOG_LEGS_SECTOR_BYTES], uint64_t regions,
		     struct log_legs *ret_record)
{
	struct log_legs record = {.mirror = 0};
	struct bytes_reader reader;

	bytes_reader_init(&reader, sector + LOG_DEVICE_HEADER_BYTES,
			  CHECKSUM_OFFSET - LOG_DEVICE_HEADER_BYTES);
	/*
	 * The checksum also covers the log's header, so it fails if another program has changed the region
	 * count there.
	 */
	if (bytes_get_u64(sector + CHECKSUM_OFFSET) != XXH3_64bits(sector, CHECKSUM_OFFSET) ||
	    bytes_read_u64(&reader) != RECORD_MAGIC)
		return false;
	record.mirror = bytes_read_u64(&reader);
	record.length_sectors = bytes_read_u64(&reader);
	record.region_sectors = bytes_read_u64(&reader);
	record.incomplete.uncopied = bytes_read_u16(&reader);
	record.incomplete.outdated = bytes_read_u16(&reader);
	record.incomplete.failed = bytes_get_u16(sector + FAILED_OFFSET);
	record.leg_count = bytes_read_u8(&reader);
	record.is_all_in_sync = bytes_read_u8(&reader) != 0;
	record.removed_count = bytes_read_u16(&reader);
	if (record.length_sectors == 0 || record.region_sectors == 0 || record.leg_count > TARGET_LEGS_MAX ||
	    record.removed_count > LOG_LEGS_REMOVED_MAX)
		return false;
	for (unsigned i = 0; i < record.leg_count; i++)
		record.legs[i] = bytes_read_u64(&reader);
	for (unsigned i = 0; i < record.removed_count; i++)
		record.removed[i] = bytes_read_u64(&reader);
	/*
	 * The record is valid only while the header counts one region more than the recorded mirror has. If
	 * the mirror has grown by exactly one region, another program may have stored that count, so the
	 * record is not trusted then either.
	 */
	if (bytes_get_u64(sector + LOG_DEVICE_COUNT_OFFSET) != log_legs_regions(&record) + 1 ||
	    regions == log_legs_regions(&record) + 1)
		return false;
	*ret_record = record;
	return true;
}

bool noted_legs_equal(const struct noted_legs *a, const struct noted_legs *b)
{
	return incomplete_legs_equal(a->incomplete, b->incomplete) &&
	       memcmp(a->legs, b->legs, sizeof(a->legs)) == 0;
}

void noted_legs_write(struct bytes_writer *writer, const struct noted_legs *noted)
{
	bytes_write_u16(writer, noted->incomplete.uncopied);
	bytes_write_u16(writer, noted->incomplete.outdated);
	bytes_write_u16(writer, noted->incomplete.failed);
	bytes_write_u8(writer, (uint8_t)noted->leg_count);
	for (unsigned leg = 0; leg < TARGET_LEGS_MAX; leg++)
		bytes_write_u64(writer, noted->legs[leg]);
}

struct noted_legs noted_legs_read(struct bytes_reader reader)
{
	struct noted_legs noted = {};

	noted.incomplete.uncopied = bytes_read_u16(&reader);
	noted.incomplete.outdated = bytes_read_u16(&reader);
	noted.incomplete.failed = bytes_read_u16(&reader);
	noted.leg_count = bytes_read_u8(&reader);
	for (unsigned leg = 0; leg < TARGET_LEGS_MAX; leg++)
		noted.legs[leg] = bytes_read_u64(&reader);
	return reader.failed || noted.leg_count > TARGET_LEGS_MAX ? (struct noted_legs){} : noted;
}

/* --- judging a table --- */

/*
 * How the legs of a table correspond to the legs that are recorded on its log device. The masks have a bit
 * for each position in the table, except for `taken`.
 */
struct pairing {
	leg_mask_t known;   /* the table's legs that the log device lists with the same identity */
	leg_mask_t removed; /* the table's legs that the log device records as removed */
	/*
	 * The table's legs that may be recorded ones, but cannot be compared, because the two have no
	 * identifier of the same kind (WWID or LVM UUID).
	 */
	leg_mask_t unsure;
	/* The positions in the log device's record that are paired with a leg of the table. */
	leg_mask_t taken;
	unsigned partners[TARGET_LEGS_MAX];
};

static unsigned find(const device_identity_t *identities, unsigned count, device_identity_t wanted)
{
	unsigned at = 0;

	while (at < count && (wanted == 0 || identities[at] != wanted))
		at++;
	return at;
}

static bool is_unpaired(const struct pairing *pairing, unsigned leg)
{
	return ((pairing->known | pairing->removed | pairing->unsure) & leg_mask_of(leg)) == 0;
}

static void pair_if_unsure(const struct log_legs *record, const struct log_legs *table, unsigned leg,
			   unsigned listed, struct pairing *pairing)
{
	if (!is_unpaired(pairing, leg) || listed >= record->leg_count ||
	    (pairing->taken & leg_mask_of(listed)) != 0 ||
	    identities_are_comparable(table->legs[leg], record->legs[listed]))
		return;
	pairing->unsure |= leg_mask_of(leg);
	pairing->taken |= leg_mask_of(listed);
	pairing->partners[leg] = listed;
}

static struct pairing pair(const struct log_legs *record, const struct log_legs *table)
{
	struct pairing pairing = {.known = 0};

	for (unsigned leg = 0; leg < table->leg_count; leg++) {
		unsigned listed = find(record->legs, record->leg_count, table->legs[leg]);

		pairing.partners[leg] = listed < record->leg_count ? listed : NO_POSITION;
		if (listed < record->leg_count) {
			pairing.known |= leg_mask_of(leg);
			pairing.taken |= leg_mask_of(listed);
		} else if (find(record->removed, record->removed_count, table->legs[leg]) <
			   record->removed_count) {
			pairing.removed |= leg_mask_of(leg);
		}
	}
	for (unsigned leg = 0; leg < table->leg_count; leg++)
		pair_if_unsure(record, table, leg, leg, &pairing);
	for (unsigned leg = 0; leg < table->leg_count; leg++)
		for (unsigned listed = 0; listed < record->leg_count; listed++)
			pair_if_unsure(record, table, leg, listed, &pairing);
	return pairing;
}

/*
 * Translates a mask of legs from their positions in the log device's record to their positions in the table.
 */
static leg_mask_t translate(const struct pairing *pairing, unsigned leg_count, unsigned listed)
{
	leg_mask_t legs = 0;

	for (unsigned leg = 0; leg < leg_count; leg++)
		if (pairing->partners[leg] != NO_POSITION &&
		    (listed & leg_mask_of(pairing->partners[leg])) != 0)
			legs |= leg_mask_of(leg);
	return legs;
}

static unsigned listed_legs(const struct log_legs *record)
{
	return (1u << record->leg_count) - 1;
}

/* The listed legs that have all data, by their positions in the record. */
static unsigned whole_legs(const struct log_legs *record)
{
	return listed_legs(record) & ~(unsigned)(record->incomplete.uncopied | record->incomplete.outdated);
}

static void add_removed(struct log_legs *table, device_identity_t leg)
{
	if (leg != 0 && table->removed_count < LOG_LEGS_REMOVED_MAX &&
	    find(table->legs, table->leg_count, leg) == table->leg_count)
		table->removed[table->removed_count++] = leg;
}

/*
 * Carries identities and removed legs over from the log device's record to `table`, and adds the recorded
 * legs that the table lacks to the removed ones. It adds none if a leg of the table cannot be identified,
 * because that could be any leg that seems to be missing.
 *
 * An unknown first leg is taken for a sound leg whose WWID has changed, and may change back. So the former
 * identity, which is that of the first such leg that is missing, does not count as removed.
 */
static void remember_legs(const struct log_legs *record, const struct pairing *pairing,
			  struct log_legs *table)
{
	const unsigned missing = whole_legs(record) & ~(unsigned)(record->incomplete.failed | pairing->taken);
	const unsigned renamed = is_unpaired(pairing, 0) && missing != 0 ? (unsigned)__builtin_ctz(missing)
									 : NO_POSITION;

	for (unsigned leg = 0; leg < table->leg_count; leg++)
		if (table->legs[leg] == 0 && pairing->partners[leg] == leg &&
		    table->leg_count == record->leg_count)
			/* Keep the recorded identity of this leg, which another node may be able to see. */
			table->legs[leg] = record->legs[leg];
	for (unsigned listed = 0; pairing->unsure == 0 && listed < record->leg_count; listed++)
		if (listed != renamed)
			add_removed(table, record->legs[listed]);
	for (unsigned i = 0; i < record->removed_count; i++)
		add_removed(table, record->removed[i]);
}

static bool is_of_other_mirror(const struct log_legs *record, const struct log_legs *table,
			       const struct pairing *pairing)
{
	return (pairing->known | pairing->removed) == 0 && record->mirror != table->mirror;
}

struct log_legs_verdict log_legs_judge(const struct log_legs *record, bool trusts_unknown_legs,
				       struct log_legs *table)
{
	const struct pairing pairing = pair(record, table);
	const leg_mask_t further = leg_mask_further(table->leg_count);
	leg_mask_t uncopied = translate(&pairing, table->leg_count, record->incomplete.uncopied);
	leg_mask_t outdated = translate(&pairing, table->leg_count, record->incomplete.outdated);
	leg_mask_t fresh = pairing.removed & further;
	struct log_legs_verdict verdict = {.first = FIRST_LEG_ACCEPTED,
					   .complete = translate(&pairing, table->leg_count,
								 whole_legs(record)) &
						       further};

	if (is_of_other_mirror(record, table, &pairing)) {
		table->incomplete = (struct incomplete_legs){.uncopied = further};
		return (struct log_legs_verdict){.needs_full_copy = !trusts_unknown_legs};
	}
	if (!trusts_unknown_legs)
		fresh |= further & (leg_mask_t) ~(pairing.known | pairing.unsure);
	if (is_unpaired(&pairing, 0))
		verdict.first = FIRST_LEG_UNKNOWN;
	else if ((pairing.removed & FIRST_LEG) != 0)
		verdict.first = FIRST_LEG_REMOVED;
	else if ((pairing.known & (uncopied | outdated) & FIRST_LEG) != 0)
		verdict.first = FIRST_LEG_OUTDATED;
	if (verdict.complete == 0 && verdict.first != FIRST_LEG_ACCEPTED) {
		/*
		 * The table has no other leg that is known to have all data, so its first leg is the source
		 * from now on.
		 */
		fresh |= verdict.first == FIRST_LEG_UNKNOWN && trusts_unknown_legs ? 0 : further;
		verdict.first = FIRST_LEG_ACCEPTED;
	}
	verdict.needs_full_copy = fresh != 0;
	table->incomplete = (struct incomplete_legs){.uncopied = (uncopied & further) | fresh,
						     .outdated = outdated & further};
	remember_legs(record, &pairing, table);
	return verdict;
}

/* Returns the positions in the record that this leg of the table may have had. */
static unsigned find_origins(const struct log_legs *record, const struct pairing *pairing, unsigned leg,
			     bool has_same_order)
{
	unsigned origins = listed_legs(record);

	if ((pairing->known & leg_mask_of(leg)) != 0 ||
	    (has_same_order && (pairing->unsure & leg_mask_of(leg)) != 0))
		return leg_mask_of(pairing->partners[leg]);
	for (unsigned other = 0; other < TARGET_LEGS_MAX; other++)
		if ((pairing->known & leg_mask_of(other)) != 0)
			origins &= ~(unsigned)leg_mask_of(pairing->partners[other]);
	return origins;
}

struct leg_suspicion log_legs_suspect(const struct log_legs *record, const struct log_legs *table,
				      bool has_same_order)
{
	const struct pairing pairing = pair(record, table);
	struct leg_suspicion suspicion = {};

	if (is_of_other_mirror(record, table, &pairing))
		return suspicion;
	for (unsigned leg = 0; leg < table->leg_count; leg++)
		if ((find_origins(record, &pairing, leg, has_same_order) & record->incomplete.failed) != 0)
			suspicion.failed |= leg_mask_of(leg);
	suspicion.complete = translate(&pairing, table->leg_count, whole_legs(record)) &
			     leg_mask_further(table->leg_count);
	return suspicion;
}
