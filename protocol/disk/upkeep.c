/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/upkeep.h"

#include <string.h>

#include "protocol/fields.h"

#define BACK_OFF_MAX_S (24 * 3600)

/*
 * Writes the first settings and the result of the last `verify`. Other fields follow this part in a
 * superblock, so it cannot grow.
 */
static void write_fixed_part(struct bytes_writer *writer, const struct upkeep_settings *settings,
			     const struct verify_result *result)
{
	for (unsigned number = 0; number < SETTINGS_FIXED; number++)
		bytes_write_u32(writer, settings->values[number]);
	bytes_write_u8(writer, (uint8_t)result->outcome);
	bytes_write_u64(writer, result->ended_s);
	bytes_write_u64(writer, result->different_regions);
	bytes_write_u64(writer, result->complete_s);
	bytes_write_u64(writer, result->mismatched_regions);
}

static void read_fixed_part(struct bytes_reader *reader, struct upkeep_settings *ret_settings,
			    struct verify_result *ret_result)
{
	*ret_settings = (struct upkeep_settings){.spares = 0};
	for (unsigned number = 0; number < SETTINGS_FIXED; number++)
		ret_settings->values[number] = bytes_read_u32(reader);
	ret_result->outcome = (enum verify_outcome)read_below(reader, VERIFY_OUTCOMES_END);
	ret_result->ended_s = bytes_read_u64(reader);
	ret_result->different_regions = bytes_read_u64(reader);
	ret_result->complete_s = bytes_read_u64(reader);
	ret_result->mismatched_regions = bytes_read_u64(reader);
}

/*
 * Writes the fields that were added after release 0.3, which must therefore come last in a record. Trailing
 * fields that are zero are left out.
 */
static void write_additions(struct bytes_writer *writer, const struct upkeep_settings *settings,
			    const struct verify_result *result)
{
	uint8_t further = SETTINGS_MAX - SETTINGS_FIXED;

	while (further > 0 && settings->values[SETTINGS_FIXED + further - 1] == 0)
		further--;
	if (further != 0 || settings->spares != 0 || result->unreadable_regions != 0)
		bytes_write_u64(writer, result->unreadable_regions);
	if (further != 0 || settings->spares != 0)
		bytes_write_u8(writer, settings->spares);
	if (further != 0)
		bytes_write_u8(writer, further);
	for (unsigned i = 0; i < further; i++)
		bytes_write_u32(writer, settings->values[SETTINGS_FIXED + i]);
}

static void read_additions(struct bytes_reader *reader, struct upkeep_settings *settings,
			   struct verify_result *result)
{
	size_t left = bytes_reader_left(reader);
	unsigned further;

	result->unreadable_regions = left >= sizeof(uint64_t) ? bytes_read_u64(reader) : 0;
	settings->spares = left > sizeof(uint64_t) ? bytes_read_u8(reader) : 0;
	further = left > sizeof(uint64_t) + 1 ? bytes_read_u8(reader) : 0;
	for (unsigned i = 0; i < further && SETTINGS_FIXED + i < SETTINGS_MAX; i++)
		settings->values[SETTINGS_FIXED + i] = bytes_read_u32(reader);
}

void write_upkeep_request(struct bytes_writer *writer, const struct upkeep_settings *settings,
			  const struct verify_result *result)
{
	write_fixed_part(writer, settings, result);
	write_additions(writer, settings, result);
}

void read_upkeep_request(struct bytes_reader *reader, struct upkeep_settings *ret_settings,
			 struct verify_result *ret_result)
{
	read_fixed_part(reader, ret_settings, ret_result);
	read_additions(reader, ret_settings, ret_result);
}

void write_upkeep(struct bytes_writer *writer, const struct upkeep *upkeep)
{
	write_fixed_part(writer, &upkeep->settings, &upkeep->verify);
	write_bool(writer, upkeep->failed_by_error != 0);
	bytes_write_u8(writer, upkeep->recent_failures);
	write_bool(writer, upkeep->is_spare);
	write_additions(writer, &upkeep->settings, &upkeep->verify);
}

void read_upkeep(struct bytes_reader *reader, struct upkeep *ret_upkeep)
{
	read_fixed_part(reader, &ret_upkeep->settings, &ret_upkeep->verify);
	ret_upkeep->failed_by_error = read_bool(reader) ? ALL_LEGS : 0;
	ret_upkeep->recent_failures = bytes_read_u8(reader);
	ret_upkeep->is_spare = read_bool(reader);
	read_additions(reader, &ret_upkeep->settings, &ret_upkeep->verify);
}

bool upkeep_settings_are_equal(const struct upkeep_settings *a, const struct upkeep_settings *b)
{
	return memcmp(a->values, b->values, sizeof(a->values)) == 0 && a->spares == b->spares;
}

bool verify_runs_are_equal(const struct verify_result *a, const struct verify_result *b)
{
	return a->outcome == b->outcome && a->ended_s == b->ended_s &&
	       a->different_regions == b->different_regions && a->complete_s == b->complete_s;
}

bool verify_results_are_equal(const struct verify_result *a, const struct verify_result *b)
{
	return verify_runs_are_equal(a, b) && a->mismatched_regions == b->mismatched_regions &&
	       a->unreadable_regions == b->unreadable_regions;
}

bool upkeep_heals(const struct upkeep *upkeep)
{
	return upkeep->failed_by_error != 0 && (upkeep->settings.values[SETTING_SPARE_AFTER] != 0 ||
						upkeep->settings.values[SETTING_RE_ADD_AFTER] != 0);
}

uint32_t upkeep_re_add_delay_s(const struct upkeep *upkeep)
{
	uint32_t delay_s = upkeep->settings.values[SETTING_RE_ADD_AFTER];

	for (unsigned failures = 1; failures < upkeep->recent_failures && delay_s < BACK_OFF_MAX_S;
	     failures++)
		delay_s = 2 * delay_s < BACK_OFF_MAX_S ? 2 * delay_s : BACK_OFF_MAX_S;
	return delay_s;
}

const char *verify_outcome_name(enum verify_outcome outcome)
{
	static const char *const NAMES[] = {
	    [VERIFY_NEVER] = "never",
	    [VERIFY_COMPLETE] = "complete",
	    [VERIFY_REPAIRED] = "repaired",
	    [VERIFY_CANCELLED] = "cancelled",
	    [VERIFY_INTERRUPTED] = "interrupted",
	};

	return NAMES[outcome];
}
