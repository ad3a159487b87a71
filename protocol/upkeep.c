/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/upkeep.h"

#include "protocol/fields.h"

#define BACK_OFF_MAX_S (24 * 3600)

void write_upkeep_settings(struct bytes_writer *writer, const struct upkeep_settings *settings)
{
	bytes_write_u32(writer, settings->spare_after_s);
	bytes_write_u32(writer, settings->re_add_after_s);
}

void read_upkeep_settings(struct bytes_reader *reader, struct upkeep_settings *ret_settings)
{
	ret_settings->spare_after_s = bytes_read_u32(reader);
	ret_settings->re_add_after_s = bytes_read_u32(reader);
}

void write_verify_result(struct bytes_writer *writer, const struct verify_result *result)
{
	bytes_write_u8(writer, (uint8_t)result->outcome);
	bytes_write_u64(writer, result->ended_s);
	bytes_write_u64(writer, result->different_regions);
	bytes_write_u64(writer, result->complete_s);
	bytes_write_u64(writer, result->mismatched_regions);
}

void read_verify_result(struct bytes_reader *reader, struct verify_result *ret_result)
{
	ret_result->outcome = (enum verify_outcome)read_below(reader, VERIFY_OUTCOMES_END);
	ret_result->ended_s = bytes_read_u64(reader);
	ret_result->different_regions = bytes_read_u64(reader);
	ret_result->complete_s = bytes_read_u64(reader);
	ret_result->mismatched_regions = bytes_read_u64(reader);
}

void write_upkeep_additions(struct bytes_writer *writer, const struct upkeep_settings *settings,
			    const struct verify_result *result)
{
	if (result->unreadable_regions != 0 || settings->spares != 0)
		bytes_write_u64(writer, result->unreadable_regions);
	if (settings->spares != 0)
		bytes_write_u8(writer, settings->spares);
}

void read_upkeep_additions(struct bytes_reader *reader, struct upkeep_settings *ret_settings,
			   struct verify_result *ret_result)
{
	size_t left = bytes_reader_left(reader);

	ret_result->unreadable_regions = left >= sizeof(uint64_t) ? bytes_read_u64(reader) : 0;
	ret_settings->spares = left > sizeof(uint64_t) ? bytes_read_u8(reader) : 0;
}

void write_upkeep(struct bytes_writer *writer, const struct upkeep *upkeep)
{
	write_upkeep_settings(writer, &upkeep->settings);
	write_verify_result(writer, &upkeep->verify);
	write_bool(writer, upkeep->failed_by_error);
	bytes_write_u8(writer, upkeep->recent_failures);
	write_bool(writer, upkeep->is_spare);
	write_upkeep_additions(writer, &upkeep->settings, &upkeep->verify);
}

void read_upkeep(struct bytes_reader *reader, struct upkeep *ret_upkeep)
{
	read_upkeep_settings(reader, &ret_upkeep->settings);
	read_verify_result(reader, &ret_upkeep->verify);
	ret_upkeep->failed_by_error = read_bool(reader);
	ret_upkeep->recent_failures = bytes_read_u8(reader);
	ret_upkeep->is_spare = read_bool(reader);
	read_upkeep_additions(reader, &ret_upkeep->settings, &ret_upkeep->verify);
}

bool upkeep_settings_are_equal(const struct upkeep_settings *a, const struct upkeep_settings *b)
{
	return a->spare_after_s == b->spare_after_s && a->re_add_after_s == b->re_add_after_s &&
	       a->spares == b->spares;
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
	return upkeep->failed_by_error &&
	       (upkeep->settings.spare_after_s != 0 || upkeep->settings.re_add_after_s != 0);
}

uint32_t upkeep_re_add_delay_s(const struct upkeep *upkeep)
{
	uint32_t delay_s = upkeep->settings.re_add_after_s;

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
