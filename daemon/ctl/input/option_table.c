/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/input/option_table.h"

#include <stddef.h>
#include <string.h>

#include "common/duration.h"
#include "common/rate.h"
#include "daemon/ctl/client/setting_text.h"

/* One extent of LVM. A smaller number without a unit was probably meant as MiB or KiB, as in LVM and mdadm. */
#define SMALL_SIZE_BYTES (4 << 20)

static enum exit_status run_dir_take(const char *path, struct arguments *arguments)
{
	arguments->run_dir = path;
	return STATUS_GOOD;
}

static enum exit_status disks_dir_take(const char *path, struct arguments *arguments)
{
	arguments->disks_dir = path;
	return STATUS_GOOD;
}

static enum exit_status leg_take(const char *disk, struct arguments *arguments)
{
	if (arguments->leg_count == LEGS)
		return complain_usage("a mirror has four legs at most");
	arguments->legs[arguments->leg_count++] = disk;
	return STATUS_GOOD;
}

static enum exit_status adopt_take(const char *disk, struct arguments *arguments)
{
	if (arguments->adopted != NULL)
		return complain_usage("only one disk can be adopted");
	arguments->adopted = disk;
	return STATUS_GOOD;
}

static enum exit_status region_size_take(const char *text, struct arguments *arguments)
{
	int64_t bytes;

	/* Whether it fits the disks is seen later. */
	if (!size_parse(text, &bytes) || bytes < 4096 || bytes > 1 << 30 || (bytes & (bytes - 1)) != 0)
		return complain_usage("--region-size %s: must be a power of two from 4K to 1G", text);
	arguments->region_bytes = (uint32_t)bytes;
	return STATUS_GOOD;
}

static enum exit_status nodes_take(const char *text, struct arguments *arguments)
{
	int64_t nodes;

	if (!size_parse(text, &nodes) || nodes < 1 || nodes > SLOTS_MAX)
		return complain_usage("--nodes %s: must be the highest node ID, 1 to %d", text, SLOTS_MAX);
	arguments->nodes = (uint32_t)nodes;
	return STATUS_GOOD;
}

static enum exit_status size_take(const char *text, struct arguments *arguments)
{
	arguments->size_word = text;
	return STATUS_GOOD;
}

static enum exit_status timeout_take(const char *text, struct arguments *arguments)
{
	uint64_t seconds;

	if (!duration_parse_seconds(text, INT32_MAX, &seconds))
		return complain_usage("--timeout %s: must be a time in whole seconds, as in 90s, 10m or 2h",
				      text);
	arguments->timeout_s = (int32_t)seconds;
	return STATUS_GOOD;
}

static enum exit_status age_take(const char *text, struct arguments *arguments)
{
	uint64_t seconds;

	if (!time_parse(text, &seconds))
		return complain_usage("--older-than %s: " TIME_RULE, text);
	arguments->age_s = (int32_t)seconds;
	return STATUS_GOOD;
}

#define FLAG(field) .flag_offset = offsetof(struct arguments, field)

/* The options of the settings follow these in the numbering. */
static const struct {
	const char *name;
	enum exit_status (*take_fn)(const char *text, struct arguments *arguments); /* NULL: it is a flag */
	size_t flag_offset;
	bool anywhere; /* every command accepts it */
} options[] = {
    {"run-dir", .take_fn = run_dir_take, .anywhere = true},
    {"json", FLAG(json), .anywhere = true},
    {"terse", FLAG(terse)},
    {"degraded", FLAG(degraded)},
    {"repair", FLAG(repair)},
    {"fail-on-mismatch", FLAG(fail_on_mismatch)},
    {"wipe", FLAG(wipe)},
    {"assume-clean", FLAG(assume_clean)},
    {"leg", .take_fn = leg_take},
    {"adopt", .take_fn = adopt_take},
    {"dry-run", FLAG(dry_run)},
    {"skip-bad-sectors", FLAG(skip_bad_sectors)},
    {"region-size", .take_fn = region_size_take},
    {"nodes", .take_fn = nodes_take},
    {"size", .take_fn = size_take},
    {"timeout", .take_fn = timeout_take},
    {"active", FLAG(until_active)},
    {"device", FLAG(until_device)},
    {"automatic", FLAG(automatic)},
    {"cancel", FLAG(cancel)},
    {"list", FLAG(list)},
    {"older-than", .take_fn = age_take},
    {"all", FLAG(all)},
    {"force", FLAG(force)},
    {"assume-inactive", FLAG(assume_inactive)},
    {"disks-dir", .take_fn = disks_dir_take, .anywhere = true}, /* for tests */
};
#define FIRST_SETTING (sizeof(options) / sizeof(options[0]))
#define OPTIONS	      (FIRST_SETTING + SETTINGS_KNOWN)
#define OPTION_BASE   256 /* getopt_long() returns this plus the number, which no short option can equal */

const char *option_name(int code)
{
	size_t number = (size_t)code - OPTION_BASE;

	return number < FIRST_SETTING ? options[number].name : setting_table[number - FIRST_SETTING].option;
}

const struct option *option_list(void)
{
	static struct option known[OPTIONS + 3] = {[OPTIONS] = {"help", no_argument, NULL, 'h'},
						   {"version", no_argument, NULL, 'V'}};

	for (size_t number = 0; number < OPTIONS; number++) {
		bool is_flag = number < FIRST_SETTING && options[number].take_fn == NULL;
		int code = OPTION_BASE + (int)number;

		known[number] = (struct option){option_name(code), is_flag ? no_argument : required_argument,
						NULL, code};
	}
	known[FIRST_SETTING + SETTING_ONE_WRITER].has_arg = optional_argument;
	return known;
}

bool option_is_global(int code)
{
	size_t number = (size_t)code - OPTION_BASE;

	return number < FIRST_SETTING && options[number].anywhere;
}

bool option_is_shared(int code)
{
	return (size_t)code - OPTION_BASE == FIRST_SETTING + SETTING_ONE_WRITER;
}

enum exit_status option_take(int code, const char *text, struct arguments *arguments)
{
	size_t number = (size_t)code - OPTION_BASE;

	if (number >= FIRST_SETTING)
		return setting_take((unsigned)(number - FIRST_SETTING), text, arguments);
	if (options[number].take_fn != NULL)
		return options[number].take_fn(text, arguments);
	*(bool *)((char *)arguments + options[number].flag_offset) = true;
	return STATUS_GOOD;
}

enum exit_status options_finish(struct arguments *arguments)
{
	const char *text = arguments->size_word;
	bool adopts = arguments->adopted != NULL;
	int64_t bytes = 0;

	if (text == NULL)
		return STATUS_GOOD;
	/* A printed size such as "1.3 GiB" is rounded anyway. That of an adopted disk must be exact, or data would be cut off. */
	if (size_parse(text, &bytes) && !adopts && strchr(text, '.') != NULL)
		bytes -= bytes % BLOCK_BYTES;
	if (bytes == 0 || bytes % (adopts ? SECTOR_BYTES : BLOCK_BYTES) != 0)
		return complain_usage("--size %s: must be %s, as in 100G", text,
				      adopts ? "the disk's exact former size, a multiple of 512"
					     : "a multiple of 4K");
	if (!adopts && bytes < SMALL_SIZE_BYTES && text[strspn(text, "0123456789")] == '\0')
		(void)complain("warning: --size %s is in bytes. A unit may be missing, as in %sM", text,
			       text);
	arguments->size_bytes = (uint64_t)bytes;
	return STATUS_GOOD;
}
