/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/upkeep/spares.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/invariant.h"
#include "common/memory.h"
#include "common/shell_word.h"
#include "daemon/core/managed/discovery/fitting.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/timers.h"

struct spare {
	struct uuid id;
	uint32_t major, minor;
	char path[128], wwid[WWID_BYTES];
	struct disk_traits traits;
	/* Why the spare is unusable, if its size and other `traits` do not show the reason. */
	enum misfit misfit;
	bool is_gone;
	uint64_t since_ns; /* since when every search has found the spare */
};

struct spares {
	const struct context *context;
	struct spare *items;
	size_t count;
	bool searching, hurried;
	uint64_t next_ns;
	uint64_t generation; /* the superblock's generation when this module's last search began */
	uint8_t expected;    /* the superblock's count of spares when this module's last search began */
	/*
	 * The number of spares that had been present for at least 2 * COMMAND_NS when this module's last
	 * search ended.
	 */
	uint8_t steady;
};

struct spares *spares_new(const struct context *context)
{
	struct spares *spares = memory_new(sizeof(*spares));

	spares->context = context;
	return spares;
}

void spares_free(struct spares *spares)
{
	free(spares->items);
	free(spares);
}

/* --- searching --- */

bool spares_advance(struct spares *spares)
{
	const struct context *context = spares->context;
	uint8_t expected = context->superblock.upkeep.settings.spares;
	struct effect *effect;

	if (spares->searching || !context_is_active(context) || (spares->count == 0 && expected == 0) ||
	    (!spares->hurried && expected == spares->expected && !context_is_due(context, spares->next_ns)))
		return false;
	INVARIANT(!spares->searching && context_is_active(context) && (spares->count > 0 || expected > 0));
	spares->searching = true;
	spares->hurried = false;
	spares->generation = context->superblock.generation;
	spares->expected = expected;
	spares->steady = 0;
	effect = effect_add(&context->host->effects, EFFECT_FIND, disks_token(context, FOR_SPARES));
	effect->find.mirror = context->id;
	effect->find.name = "";
	return true;
}

void spares_hurry(struct spares *spares)
{
	spares->hurried = true;
	spares->generation = 0;
}

static bool is_overwritten(const struct superblock *superblock, const struct found_disk *disk)
{
	struct heartbeats *heartbeats = memory_new(sizeof(*heartbeats));
	bool overwritten;

	heartbeats_init(heartbeats, superblock, disk->label);
	overwritten = heartbeats->fault.kind != DISK_INTACT;
	free(heartbeats);
	return overwritten;
}

static void add(struct spares *spares, const struct superblock *superblock, const struct found_disk *disk)
{
	struct spare *spare = &spares->items[spares->count];

	for (size_t i = 0; i < spares->count; i++)
		if (uuid_equal(&spares->items[i].id, &superblock->legs[superblock->self].disk)) {
			spares->items[i].misfit = MISFIT_DUPLICATE;
			return;
		}
	*spare = (struct spare){.id = superblock->legs[superblock->self].disk,
				.major = disk->major,
				.minor = disk->minor,
				.traits = disk->traits,
				.since_ns = spares->context->host->now_ns,
				.misfit = is_overwritten(superblock, disk) ? MISFIT_OVERWRITTEN
									   : MISFIT_NONE};
	(void)snprintf(spare->path, sizeof(spare->path), "%s", disk->path);
	(void)snprintf(spare->wwid, sizeof(spare->wwid), "%s", disk->wwid == NULL ? "" : disk->wwid);
	spares->count++;
}

/*
 * True if the spare has become a leg. Its device number is compared as well as its UUID, because `spare use`
 * gives the disk a new UUID after the last search that has seen it as a spare.
 */
static bool has_joined(const struct context *context, const struct spare *spare)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct leg_disk *disk = disks_get(context, leg);

		if (uuid_equal(&context->superblock.legs[leg].disk, &spare->id) ||
		    (disk->handle != 0 && disk->major == spare->major && disk->minor == spare->minor))
			return true;
	}
	return false;
}

static void keep_ages(struct spares *spares, const struct spare *previous, size_t previous_count)
{
	for (size_t i = 0; i < spares->count; i++)
		for (size_t j = 0; j < previous_count; j++)
			if (uuid_equal(&spares->items[i].id, &previous[j].id))
				spares->items[i].since_ns = previous[j].since_ns;
}

static void own_search_ended(struct spares *spares)
{
	const struct context *context = spares->context;

	INVARIANT(spares->searching && spares->steady == 0);
	spares->searching = false;
	/*
	 * Count only the spares that have been seen for a while. A `spare add` that is refused leaves the
	 * superblock of a spare on the disk for some time, and that disk must not count.
	 */
	for (size_t i = 0; i < spares->count && spares->steady < UINT8_MAX; i++)
		if (context->host->now_ns >= spares->items[i].since_ns + 2 * COMMAND_NS &&
		    !has_joined(context, &spares->items[i]))
			spares->steady++;
}

void spares_found(struct spares *spares, const struct event *event)
{
	const struct context *context = spares->context;
	struct spare *previous = spares->items;
	size_t previous_count = spares->count;
	struct superblock superblock;

	spares->items = memory_new((event->found.count + 1) * sizeof(*spares->items));
	spares->count = 0;
	for (size_t i = 0; i < event->found.count; i++)
		if (superblock_decode(event->found.disks[i].label, &superblock) == SUPERBLOCK_GOOD &&
		    superblock.upkeep.is_spare &&
		    (!context_has_superblock(context) || uuid_equal(&superblock.mirror, &context->id)))
			add(spares, &superblock, &event->found.disks[i]);
	keep_ages(spares, previous, previous_count);
	free(previous);
	if (TOKEN_PURPOSE(event->token) == FOR_SPARES)
		own_search_ended(spares);
	/*
	 * If a spare has disappeared, search again soon, because a search also misses a spare that
	 * mirrorlogctl has open.
	 */
	spares->next_ns = context->host->now_ns +
			  (spares->count < previous_count ? 2 * RETRY_LATER_NS : REFRESH_NS);
}

uint8_t spares_steady(const struct spares *spares)
{
	return spares->generation == spares->context->superblock.generation ? spares->steady : 0;
}

void spares_refresh(struct spares *spares, disk_is_gone_fn *is_gone, traits_refresh_fn *refresh)
{
	for (struct spare *spare = spares->items; spare != NULL && spare < spares->items + spares->count;
	     spare++) {
		spare->is_gone = is_gone(spare->path, spare->major, spare->minor, spare->wwid);
		spares->hurried |= spare->is_gone;
		if (!spare->is_gone)
			refresh(spare->major, spare->minor, &spare->traits);
	}
}

/* --- the status --- */

static struct fit judge(const struct context *context, const struct spare *spare)
{
	/* A size of zero means that the device has no medium, so the spare counts as missing. */
	if (spare->is_gone || spare->traits.size_bytes == 0)
		return (struct fit){.misfit = MISFIT_MISSING};
	if (spare->misfit != MISFIT_NONE)
		return (struct fit){.misfit = spare->misfit};
	return fitting_check(context, &spare->id, &spare->traits);
}

static void explain(const struct context *context, const struct spare *spare, struct fit fit,
		    struct status_spares *status)
{
	char name[DISK_NAME_BYTES], text[FIT_TEXT_BYTES];

	(void)snprintf(status->text, sizeof(status->text), "the spare %.240s %s",
		       disk_name_text((struct disk_name){spare->path, spare->wwid}, name),
		       fit_text(fit, &context->superblock, &spare->traits, text));
	/* Advise `spare remove` only for a disk that can be written, because that command writes to it. */
	if (fit.misfit == MISFIT_TOO_SMALL || fit.misfit == MISFIT_SECTOR_SIZE)
		(void)snprintf(status->help, sizeof(status->help),
			       "%s%s, or: mirrorlogctl spare remove %s %.400s",
			       fit.misfit == MISFIT_TOO_SMALL ? "enlarge and " : "",
			       misfit_remedy(fit.misfit), context->name,
			       shell_word(spare->path, "DISK").text);
	else
		(void)snprintf(status->help, sizeof(status->help), "%s", misfit_remedy(fit.misfit));
}

void spares_describe(const struct spares *spares, struct status_spares *ret_status)
{
	const struct context *context = spares->context;
	unsigned expected = context->superblock.upkeep.settings.spares, seen;

	*ret_status = (struct status_spares){.usable = 0};
	if (!context_is_active(context))
		return;
	for (size_t i = 0; i < spares->count; i++) {
		struct fit fit = judge(context, &spares->items[i]);

		if (has_joined(context, &spares->items[i]) || fit.misfit == MISFIT_MISSING)
			continue;
		if (fit.misfit == MISFIT_NONE)
			ret_status->usable++;
		else if (ret_status->unusable++ == 0)
			explain(context, &spares->items[i], fit, ret_status);
	}
	seen = ret_status->usable + ret_status->unusable;
	if (seen >= expected)
		return;
	ret_status->unusable += expected - seen;
	(void)snprintf(ret_status->text, sizeof(ret_status->text),
		       "a spare is missing or cannot be opened: this node sees %u of %u", seen, expected);
	(void)snprintf(ret_status->help, sizeof(ret_status->help),
		       "attach or rescan it. If it is gone for good: mirrorlogctl spare remove %s missing",
		       context->name);
}
