/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/diagnosis/explain_disks.h"

#include <string.h>

#include "common/shell_word.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

bool explain_conflict(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (context->superblock.legs[leg].state == LEG_OUT || !disks_has_conflict(context, leg))
			continue;
		return explain(mirror, status, CONDITION(CONDITION_RESERVATION_CONFLICT, .leg = leg));
	}
	return false;
}

bool explain_isolation(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	const struct leg_change *proposal = &context->superblock.proposal;
	leg_set_t missing = superblock_members(&context->superblock) & ~leg_change_legs(proposal) &
			    ~disks_working(context);
	bool can_reverse = context->host->quorate &&
			   (superblock_in_sync(&context->superblock) & disks_working(context)) != 0;

	if (!mirror_is_isolated(mirror) || missing == 0 || nodes_others_can_serve(context))
		return false;
	return explain(mirror, status,
		       CONDITION(CONDITION_ISOLATED, .leg = leg_set_first(missing),
				 .advice = can_reverse ? ADVICE_DEGRADED : ADVICE_DEFAULT));
}

bool explain_doubt(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	leg_set_t missing = superblock_members(&context->superblock) & ~disks_working(context);

	if (!degraded_is_needed(context) || !context->host->quorate)
		return false;
	return explain(mirror, status,
		       CONDITION(CONDITION_POSSIBLY_NEWER_DISK, .leg = leg_set_first(missing),
				 .advice = degraded_is_possible(context) ? ADVICE_DEGRADED : ADVICE_DEFAULT));
}

/*
 * Reports a disk that hangs. The status advises the administrator to make the disk's queued I/O fail only if
 * another leg can take over, because applications would otherwise get the I/O errors.
 */
static bool explain_hang(const struct mirror *mirror, struct status_mirror *status, leg_set_t hanging,
			 struct condition condition)
{
	static const char MAPPER[] = "/dev/mapper/";
	const struct context *context = mirror_context(mirror);
	const char *path = disks_get(context, condition.leg)->path;
	bool is_mapped = strncmp(path, MAPPER, strlen(MAPPER)) == 0;
	struct shell_word map = shell_word(is_mapped ? path + strlen(MAPPER) : "", "MAP");

	if ((superblock_in_sync(&context->superblock) & disks_working(context) & ~hanging) != 0)
		condition.advice = is_mapped ? ADVICE_STOP_QUEUEING : ADVICE_TAKE_OFFLINE;
	condition.remedy = map.text;
	(void)explain(mirror, status, condition);
	if (status->stranded_ns != 0)
		explain_append(status->trouble.help,
			       ". If the hang lasts, have this node fenced, because another one is well");
	return true;
}

bool explain_hung_leg(const struct mirror *mirror, struct status_mirror *status)
{
	const struct status_leg *slowest = status->legs;
	const char *others = status->leg_count == LEGS_MIN ? ", and the other leg hangs, too"
							   : ", and another leg hangs, too";
	leg_set_t hanging = 0;

	for (const struct status_leg *leg = status->legs; leg < status->legs + status->leg_count; leg++) {
		hanging |= leg->wait_ns >= DISK_SILENT_NS ? leg_bit(leg->index) : 0;
		if (leg->wait_ns > slowest->wait_ns)
			slowest = leg;
	}
	if (hanging == 0)
		return false;
	return explain_hang(mirror, status, hanging,
			    CONDITION(CONDITION_HUNG_DISK, .leg = slowest->index,
				      .count = slowest->wait_ns / CORE_NS_PER_S,
				      .detail = hanging == leg_bit(slowest->index) ? "" : others));
}

/*
 * Reports a disk that has not answered the daemon's periodic read of its superblocks. The kernel's writes may
 * be waiting for that disk too, but the kernel does not report that.
 */
static bool explain_hanging_read(const struct mirror *mirror, uint64_t now_ns, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	leg_set_t reading = disk_io_legs(context, FOR_SUPERBLOCKS);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		uint64_t begun_ns = disk_io_begun_ns(context, FOR_SUPERBLOCKS, leg_bit(leg));

		if (context->superblock.legs[leg].state == LEG_OUT || !leg_set_has(reading, leg) ||
		    now_ns < begun_ns + DISK_SLOW_NS)
			continue;
		return explain_hang(mirror, status, reading,
				    CONDITION(CONDITION_HUNG_READ, .leg = leg,
					      .count = (now_ns - begun_ns) / CORE_NS_PER_S));
	}
	return false;
}

/*
 * Reports a disk on which a slot write or a superblock read has neither completed nor failed for
 * DISK_SLOW_NS. Nobody can tell whether such a write will still reach the disk.
 */
bool explain_hanging_disk(const struct mirror *mirror, uint64_t now_ns, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	uint64_t begun_ns = disk_io_begun_ns(context, FOR_SLOT_WRITE, ALL_LEGS);
	char name[LEG_NAME_BYTES], names[STATUS_TEXT_BYTES] = "";
	leg_set_t writing = disk_io_slot_write_suspects(context);

	if (writing == 0 || now_ns < begun_ns + DISK_SLOW_NS)
		return explain_hanging_read(mirror, now_ns, status);
	if (leg_set_count(writing) > 1 && explain_hanging_read(mirror, now_ns, status))
		return true; /* a hanging superblock read has shown which disk holds up the slot write */
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(writing, leg))
			explain_append(names, "%s%s", *names == '\0' ? "" : " or ",
				       condition_leg_name(context, leg, name));
	return explain_hang(mirror, status, writing,
			    CONDITION(CONDITION_HUNG_WRITE, .leg = leg_set_first(writing), .detail = names,
				      .count = (now_ns - begun_ns) / CORE_NS_PER_S));
}

/*
 * Reports that the daemon will use none of the disks of the legs in sync, because heartbeats show that each
 * was, for example, rolled back, cloned or overwritten. Only an administrator's decision ends this problem,
 * so the status shows it in preference to almost all others.
 */
bool explain_rejected_data(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	unsigned leg = context->superblock.source;
	enum disk_fault_kind fault = disks_rejection(context, leg);
	const struct shell_word disk = shell_word(disks_get(context, leg)->path, "DISK");

	if (!disks_data_is_rejected(context))
		return false;
	return explain(mirror, status,
		       CONDITION(CONDITION_REJECTED_DATA, .leg = leg, .detail = disk_fault_text(fault),
				 .remedy = disk.text,
				 .advice = fault == DISK_CONTENDED ? ADVICE_EVICT_OTHER_HOST
								   : ADVICE_DEFAULT));
}

bool explain_rejected_leg(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (!disks_is_rejected(context, leg))
			continue;
		return explain(mirror, status,
			       CONDITION(CONDITION_REJECTED_LEG, .leg = leg,
					 .detail = disk_fault_text(disks_rejection(context, leg)),
					 .advice = context->host->quorate ? ADVICE_REBUILD_REJECTED
									  : ADVICE_DEFAULT));
	}
	return false;
}

bool explain_misfit(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	char text[FIT_TEXT_BYTES];

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct leg_disk *disk = disks_get(context, leg);

		if (context->superblock.legs[leg].state == LEG_OUT || disk->fit.misfit == MISFIT_NONE)
			continue;
		return explain(mirror, status,
			       CONDITION(CONDITION_MISFIT, .leg = leg,
					 .detail = fit_text(disk->fit, &context->superblock, &disk->traits,
							    text),
					 .remedy = misfit_remedy(disk->fit.misfit)));
	}
	return false;
}

bool explain_lost_source(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	const struct leg_disk *demoted = disks_last_resort(context);
	struct shell_word disk;

	if (demoted == NULL || context->superblock.proposal.wanted || nodes_others_can_serve(context))
		return false;
	disk = shell_word(demoted->path, "DISK");
	return explain(mirror, status,
		       CONDITION(CONDITION_LOST_SOURCE, .leg = context->superblock.source,
				 .detail = demoted->path, .remedy = disk.text));
}

bool explain_disk(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (context->superblock.legs[leg].state == LEG_OUT || disks_works(context, leg))
			continue;
		return explain(mirror, status, CONDITION(CONDITION_MISSING_DISK, .leg = leg));
	}
	return false;
}

/*
 * Reports a disk that this node still sees with its old size, although `mirrorlogctl grow` has enlarged the
 * mirror. This node leaves the resync of the new regions to the nodes that see the full size.
 */
bool explain_small_disk(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (!disks_is_too_small(context, leg))
			continue;
		return explain(mirror, status, CONDITION(CONDITION_SMALL_DISK, .leg = leg));
	}
	return false;
}

bool explain_unreadable(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	unsigned long long block;
	uint64_t offset_bytes;

	if (!bad_blocks_lost(&mirror_copier(mirror)->bad, &offset_bytes))
		return false;
	block = segments_outer(superblock_segments(&context->superblock), offset_bytes) / BLOCK_BYTES;
	(void)explain(mirror, status,
		      CONDITION(CONDITION_LOST_BLOCK, .leg = context->superblock.source, .count = block));
	if (superblock_rebuilding(&context->superblock) != 0)
		explain_append(status->trouble.text,
			       ". If it stays unreadable after a write, to accept the loss of it: "
			       "mirrorlogctl accept-block %s %llu",
			       context->name, block);
	return true;
}

bool explain_errors(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	unsigned leg = context->superblock.source;

	if (!status->io_errors)
		return false;
	if (explain_unreadable(mirror, status))
		return true;
	return explain(mirror, status, CONDITION(CONDITION_IO_ERRORS, .leg = leg));
}
