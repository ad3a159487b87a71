/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/disks.h"

#include <stdio.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/managed/node/records.h"
#include "protocol/disk/ranking.h"
#include "protocol/disk/selection.h"

/* The bits of a disk handle that fit into the token that identifies an I/O request. */
#define HANDLE_MASK 0xffffffu

static struct leg_disk *disk_of(const struct context *context, unsigned leg)
{
	return &context->disks->legs[leg];
}

static struct disk_health *health_of(const struct context *context, unsigned leg)
{
	return &disk_of(context, leg)->health;
}

/* --- opening and closing --- */

void disks_inherit(const struct context *context, const struct device_number devices[LEGS])
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(context->legs_ran, leg))
			disk_of(context, leg)->inherited = devices[leg];
}

void disks_assign(const struct context *context, unsigned leg, const struct found_disk *found,
		  const struct uuid *id, enum disk_fault_kind fault, struct fit fit, bool forgives)
{
	struct leg_disk *disk = disk_of(context, leg);
	bool opens = fault == DISK_INTACT && (fit.misfit == MISFIT_NONE || found->in_mirror);

	INVARIANT(disk->handle == 0);
	disk_health_found(&disk->health, uuid_equal(&disk->id, id));
	if (forgives)
		disk_health_forget_error(&disk->health);
	if (fault != DISK_INTACT)
		disk_health_reject(&disk->health, fault);
	else if (opens && found->disk != 0)
		disk_health_open(&disk->health);
	*disk = (struct leg_disk){.handle = opens ? found->disk : 0,
				  .major = found->major,
				  .minor = found->minor,
				  .id = *id,
				  .failure = fault == DISK_INTACT ? NULL : disk_fault_text(fault),
				  .health = disk->health,
				  .was_in_sync = superblock_was_in_sync(found->label, id),
				  .mapped = found->in_mirror};
	(void)snprintf(disk->path, sizeof(disk->path), "%s", found->path);
	(void)snprintf(disk->wwid, sizeof(disk->wwid), "%s", found->wwid == NULL ? "" : found->wwid);
	disks_update(context, leg, &found->traits, fault == DISK_INTACT ? fit : (struct fit){0});
}

void disks_close_leg(const struct context *context, unsigned leg)
{
	struct leg_disk *disk = disk_of(context, leg);

	if (disk->handle != 0)
		effect_add(&context->host->effects, EFFECT_CLOSE, 0)->disks[0] = disk->handle;
	disk->handle = 0;
	disk_health_close(&disk->health);
}

void disks_update(const struct context *context, unsigned leg, const struct disk_traits *traits,
		  struct fit fit)
{
	struct leg_disk *disk = disk_of(context, leg);

	if (disk->fit.misfit != MISFIT_NONE)
		return;
	disk->traits = *traits;
	disk->fit = fit;
	if (fit.misfit != MISFIT_NONE && disk->handle != 0)
		disks_fail(context, leg, misfit_cause(fit.misfit));
	if (fit.misfit != MISFIT_NONE)
		disk->failure = misfit_cause(fit.misfit);
}

void disks_forget_misfit(const struct context *context, unsigned leg)
{
	disk_of(context, leg)->fit = (struct fit){.misfit = MISFIT_NONE};
}

void disks_end_suspicions(const struct context *context, const struct superblock *next)
{
	leg_set_t in_sync = superblock_in_sync(next);
	leg_set_t remaining = (in_sync & ~disks_suspects(context)) != 0 ? in_sync : 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!leg_set_has(remaining, leg) ||
		    next->legs[leg].since_epoch != context->superblock.legs[leg].since_epoch)
			disk_health_trust_cache(health_of(context, leg));
}

void disks_follow(const struct context *context, unsigned leg, const struct superblock *next)
{
	struct leg_disk *disk = disk_of(context, leg);
	bool is_member = next->legs[leg].state != LEG_OUT;

	disk->was_in_sync = is_member && context->superblock.legs[leg].state == LEG_GOOD;
	disk->inherited = (struct device_number){0};
	disk_health_renew(&disk->health);
	disks_end_suspicions(context, next);
	if (is_member)
		disk->failure = NULL;
}

void disks_admit(const struct context *context, unsigned leg)
{
	disk_of(context, leg)->mapped = true;
}

void disks_require_check(const struct context *context, unsigned leg)
{
	disk_of(context, leg)->mapped = false;
}

void disks_forget_name(const struct context *context, unsigned leg)
{
	struct leg_disk *disk = disk_of(context, leg);

	disk->path[0] = disk->wwid[0] = '\0';
}

const char *disks_last_name(const struct context *context, unsigned leg)
{
	return records_disk_name(context->host, &context->id, &context->superblock.legs[leg].disk);
}

void disks_forget_stale_paths(const struct context *context, disk_is_gone_fn *is_gone)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct leg_disk *disk = disk_of(context, leg);

		/*
		 * Only a closed disk can have a stale path: the kernel does not reuse an open device's name.
		 */
		if (disk->handle == 0 && disk->path[0] != '\0' &&
		    is_gone(disk->path, disk->major, disk->minor, disk->wwid))
			disk->path[0] = '\0';
	}
}

/* --- errors --- */

leg_set_t disks_working(const struct context *context)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= disks_works(context, leg) ? leg_bit(leg) : 0;
	return legs;
}

leg_set_t disks_present(const struct context *context)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= disk_of(context, leg)->handle != 0 ? leg_bit(leg) : 0;
	return legs;
}

const struct leg_disk *disks_last_resort(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS && disks_lack_data(context); leg++)
		if (context->superblock.legs[leg].state == LEG_BUILDING &&
		    disk_of(context, leg)->was_in_sync && disks_works(context, leg))
			return disk_of(context, leg);
	return NULL;
}

bool disks_all_work(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->superblock.legs[leg].state != LEG_OUT && !disks_works(context, leg))
			return false;
	return true;
}

bool disks_lack_data(const struct context *context)
{
	return (superblock_in_sync(&context->superblock) & disks_working(context)) == 0;
}

bool disks_lack_usable_data(const struct context *context)
{
	return (superblock_in_sync(&context->superblock) & voted_legs_known(context) &
		disks_working(context)) == 0;
}

bool disks_is_too_small(const struct context *context, unsigned leg)
{
	const struct leg_disk *disk = disk_of(context, leg);
	const struct superblock *superblock = &context->superblock;

	return superblock->legs[leg].state != LEG_OUT && disk->handle != 0 &&
	       disk->fit.misfit != MISFIT_TOO_SMALL &&
	       fit_room_bytes(superblock, &disk->traits) < superblock->size_bytes;
}

bool disks_any_is_too_small(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disks_is_too_small(context, leg))
			return true;
	return false;
}

enum disk_fault_kind disks_rejection(const struct context *context, unsigned leg)
{
	return disk_health_rejection(health_of(context, leg));
}

bool disks_any_has_rejection(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disks_rejection(context, leg) != DISK_INTACT)
			return true;
	return false;
}

bool disks_is_rejected(const struct context *context, unsigned leg)
{
	const struct leg_disk *disk = disk_of(context, leg);

	return disks_rejection(context, leg) != DISK_INTACT && disk->mapped &&
	       context->superblock.legs[leg].state != LEG_OUT &&
	       uuid_equal(&disk->id, &context->superblock.legs[leg].disk);
}

bool disks_data_is_rejected(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->superblock.legs[leg].state == LEG_GOOD && !disks_is_rejected(context, leg))
			return false;
	return true;
}

static const char BY_COMMAND[] = "an administrator took it out";

/*
 * Clear the recorded cause of the leg's failure if it is a `mirrorlogctl fail` that has not taken effect, so
 * that the status does not blame that command for a later failure.
 */
static void forget_aborted_command(const struct context *context, unsigned leg)
{
	leg_set_t failing = leg_change_failing(&context->superblock.proposal) |
			    superblock_failed(&context->superblock);

	if (disk_of(context, leg)->failure == BY_COMMAND && !leg_set_has(failing, leg))
		disk_of(context, leg)->failure = NULL;
}

static void record_failure(const struct context *context, unsigned leg, const char *what)
{
	struct leg_disk *disk = disk_of(context, leg);

	forget_aborted_command(context, leg);
	if (disk->failure == NULL) {
		log_mirror(context, LOG_ERR, "leg %u (%s): %s", context_number(context, leg), disk->path,
			   what);
		disk->failure = what;
	}
	cleared_invalidate(context, leg_bit(leg));
}

/* True if a leg other than `leg` is in sync, works, and has a trusted write cache. */
static bool has_sound_leg_besides(const struct context *context, unsigned leg)
{
	return (superblock_in_sync(&context->superblock) & disks_working(context) & ~disks_suspects(context) &
		~leg_bit(leg)) != 0;
}

static void fail(const struct context *context, unsigned leg, enum disk_access why, const char *what)
{
	bool has_sound_leg = has_sound_leg_besides(context, leg);

	if (context->superblock.legs[leg].state == LEG_OUT)
		return;
	record_failure(context, leg, what);
	disk_health_fail(health_of(context, leg), why, context->host->now_ns);
	for (unsigned each = 0; each < LEGS; each++) {
		/*
		 * A disk counts as working again some time after its last error. Restart that time for every
		 * leg with a recent error. Otherwise such a disk could seem to work again only because it was
		 * not retried.
		 */
		disk_health_prolong_error(health_of(context, each), context->host->now_ns);
		if (each != leg && !has_sound_leg)
			disk_health_trust_cache(health_of(context, each));
	}
}

void disks_fail(const struct context *context, unsigned leg, const char *what)
{
	fail(context, leg, ACCESS_FAILED, what);
}

void disks_fail_write(const struct context *context, unsigned leg, const char *what)
{
	leg_set_t others = superblock_in_sync(&context->superblock) & ~leg_bit(leg);

	/*
	 * If no other working leg in sync with a trusted write cache would remain, use those legs again that
	 * were treated as failed only for an unreadable metadata block. Such a block is a smaller fault than
	 * a failed write.
	 */
	for (unsigned other = 0; other < LEGS; other++)
		if (leg_set_has(others, other) && !has_sound_leg_besides(context, leg))
			disks_take_back(context, other);
	disks_fail(context, leg, what);
	/*
	 * Suspect that the disk has lost its write cache only if some other working leg in sync has not lost
	 * its own cache recently. Otherwise a node whose flushes all fail would distrust each leg in turn.
	 */
	for (unsigned other = 0; other < LEGS && context->superblock.legs[leg].state == LEG_GOOD; other++)
		if (leg_set_has(others & disks_working(context), other) &&
		    !disk_health_has_lost_cache_lately(health_of(context, other), context->host->now_ns))
			disk_health_suspect_cache(health_of(context, leg), context->host->now_ns);
}

void disks_note_read(const struct context *context, unsigned leg, uint64_t begun_ns)
{
	disk_health_note_read(health_of(context, leg), begun_ns);
}

static leg_set_t legs_with_cache(const struct context *context, enum disk_cache cache)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= disk_health_cache(health_of(context, leg)) == cache ? leg_bit(leg) : 0;
	return legs;
}

leg_set_t disks_without_cache(const struct context *context)
{
	return legs_with_cache(context, CACHE_LOST);
}

uint64_t disks_suspect_since_ns(const struct context *context, unsigned leg)
{
	return disk_health_suspect_since_ns(health_of(context, leg));
}

leg_set_t disks_suspects(const struct context *context)
{
	return ALL_LEGS & ~legs_with_cache(context, CACHE_TRUSTED);
}

void disks_give_up(const struct context *context, unsigned leg, const char *what)
{
	fail(context, leg, ACCESS_GIVEN_UP, what);
}

void disks_take_back(const struct context *context, unsigned leg)
{
	if (disk_health_access(health_of(context, leg), context->host->now_ns) == ACCESS_GIVEN_UP)
		disk_health_forget_error(health_of(context, leg));
}

uint64_t disks_conflict_since_ns(const struct context *context, unsigned leg)
{
	return disk_health_conflict_since_ns(health_of(context, leg), context->host->now_ns);
}

bool disks_has_conflict(const struct context *context, unsigned leg)
{
	return disks_conflict_since_ns(context, leg) != 0;
}

void disks_note_conflict(const struct context *context, unsigned leg)
{
	struct leg_disk *disk = disk_of(context, leg);

	if (context->superblock.legs[leg].state == LEG_OUT)
		return;
	disk->failure = "reservation conflict: this node is fenced, or its key is not registered";
	if (!disks_has_conflict(context, leg))
		log_mirror(context, LOG_ERR, "leg %u (%s): %s", context_number(context, leg), disk->path,
			   disk->failure);
	disk_health_note_conflict(&disk->health, context->host->now_ns);
}

void disks_fail_data_write(const struct context *context, unsigned leg, const char *what)
{
	if (context->superblock.legs[leg].state != LEG_GOOD ||
	    (superblock_in_sync(&context->superblock) & ~leg_bit(leg)) != 0) {
		disks_fail_write(context, leg, what);
		return;
	}
	record_failure(context, leg, what);
	(void)peers_ask(context->peers);
}

void disks_reject(const struct context *context, unsigned leg, enum disk_fault_kind kind)
{
	struct leg_disk *disk = disk_of(context, leg);

	disk_health_reject(&disk->health, kind);
	disk->failure = disk_fault_text(kind);
	log_mirror(context, LOG_ERR, "leg %u (%s) is no longer used: %s. Next: mirrorlogctl status",
		   context_number(context, leg), disk->path, disk->failure);
}

void disks_reject_inherited(const struct context *context, unsigned leg)
{
	struct leg_disk *disk = disk_of(context, leg);

	*disk = (struct leg_disk){.major = disk->inherited.major,
				  .minor = disk->inherited.minor,
				  .id = context->superblock.legs[leg].disk,
				  .mapped = true};
	(void)snprintf(disk->path, sizeof(disk->path), "/dev/block/%u:%u", disk->major, disk->minor);
	disks_reject(context, leg, DISK_OVERWRITTEN);
}

void disks_wake_after_errors(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		context_wake(context, disk_health_failed_until_ns(health_of(context, leg)));
}

void disks_note_command(const struct context *context, unsigned leg)
{
	disk_of(context, leg)->failure = BY_COMMAND;
}

void disks_note_requester(const struct context *context, unsigned leg, node_id_t node)
{
	if (node != NODE_NONE && node != context->node)
		forget_aborted_command(context, leg);
	disk_of(context, leg)->failed_by = node;
}

/* --- where metadata I/O goes --- */

/*
 * Omit a leg that the proposed leg change would fail. The change may already be decided without this node's
 * knowledge, and other nodes then write their slots only to the remaining legs.
 */
leg_set_t disks_serving(const struct context *context)
{
	return superblock_kept(&context->superblock, &context->superblock.proposal) &
	       voted_legs_known(context) & disks_working(context);
}

bool disks_can_serve(const struct context *context)
{
	return disks_serving(context) != 0;
}

/*
 * The source is indispensable while a kernel is restoring its connection to the daemon, because that kernel
 * may meanwhile write to the source alone (hazard K2). A leg with a write error is no substitute for `leg`,
 * because its disk may have lost its cache.
 */
bool disks_is_dispensable(const struct context *context, unsigned leg)
{
	leg_set_t others = disks_serving(context) & ~leg_bit(leg) & ~disks_suspects(context);

	return others != 0 && !ranking_are_needed(&context->superblock, leg_bit(leg)) &&
	       !(leg == context->superblock.source && peers_reconnect_open(context->peers));
}

bool disks_lack_reconnecting_source(const struct context *context)
{
	return !disks_works(context, context->superblock.source) && peers_reconnect_open(context->peers);
}

static leg_set_t legs_without_bad_slot(const struct context *context)
{
	leg_set_t legs = disks_serving(context);

	for (unsigned leg = 0; leg < LEGS && !context_is_active(context); leg++)
		legs &= disk_of(context, leg)->has_bad_slot ? ~leg_bit(leg) : ALL_LEGS;
	return legs;
}

bool disks_avoid_slots(const struct context *context, unsigned leg)
{
	disk_of(context, leg)->has_bad_slot = true;
	return legs_without_bad_slot(context) != 0;
}

void disks_keep_read_leg(const struct context *context, leg_set_t among)
{
	context->disks->kept_read_legs = among;
}

/*
 * The legs in sync whose slot headers show the resync locks of all nodes. If more than two legs are in use,
 * other nodes may be resyncing without a leg that this node has voted to fail, so that leg is omitted
 * (guarantee 2 of protocol/GUARANTEES).
 */
static leg_set_t legs_with_all_locks(const struct context *context)
{
	leg_set_t legs = superblock_in_sync(&context->superblock);

	if (context_participates(context) &&
	    leg_set_count(superblock_members(&context->superblock)) > LEGS_MIN)
		legs &= voted_legs_known(context);
	return legs;
}

unsigned disks_read_leg(const struct context *context)
{
	leg_set_t legs = legs_without_bad_slot(context);

	if (legs == 0)
		legs = disks_serving(context);
	if ((legs & context->disks->kept_read_legs) != 0)
		legs &= context->disks->kept_read_legs;
	if (context->disks->kept_read_legs != 0 && leg_set_has(legs, peers_leg(context->peers)))
		return peers_leg(context->peers);
	if (legs == 0)
		legs = legs_with_all_locks(context);
	return legs == 0 || leg_set_has(legs, context->superblock.source) ? context->superblock.source
									  : leg_set_first(legs);
}

uint32_t disks_read_handle(const struct context *context)
{
	return disk_of(context, disks_read_leg(context))->handle;
}

leg_set_t disks_for_slot(const struct context *context)
{
	leg_set_t legs = superblock_members(&context->superblock) & disks_present(context);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!disk_of(context, leg)->mapped)
			legs &= ~leg_bit(leg);
	return legs;
}

/* --- tokens --- */

uint64_t disks_leg_token(const struct context *context, enum purpose purpose, unsigned leg)
{
	return (uint64_t)context->number << 32 | (disk_of(context, leg)->handle & HANDLE_MASK) << 8 |
	       leg << 6 | purpose;
}

uint64_t disks_token(const struct context *context, enum purpose purpose)
{
	return disks_leg_token(context, purpose, 0);
}

bool disks_token_is_current(const struct context *context, uint64_t token)
{
	return token == disks_leg_token(context, TOKEN_PURPOSE(token), TOKEN_LEG(token));
}

/* --- invariants --- */

void disks_check_waits(const struct context *context)
{
	uint64_t now_ns = context->host->now_ns;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct leg_disk *disk = disk_of(context, leg);
		enum disk_access access = disk_health_access(&disk->health, now_ns);

		INVARIANT((disk->handle == 0) == (access == ACCESS_CLOSED || access == ACCESS_REJECTED));
		INVARIANT(IMPLIES(disk_health_cache(&disk->health) != CACHE_TRUSTED &&
				      context_is_in_use(context),
				  context->superblock.legs[leg].state == LEG_GOOD &&
				      context_is_redundant(context)));
		INVARIANT(IMPLIES((access == ACCESS_FAILED || access == ACCESS_GIVEN_UP) &&
				      context_is_in_use(context),
				  context_awaits(context, disk_health_failed_until_ns(&disk->health))));
	}
}
