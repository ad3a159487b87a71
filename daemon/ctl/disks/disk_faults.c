/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/disk_faults.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/ctl/disks/probe.h"
#include "protocol/disk/selection.h"

/* A fault that changes with each read, as on a disk that another program is writing, counts after this many. */
#define READS_MAX 8

typedef bool judge_fn(const struct labelled_disk *disk, const struct labelled_disk *other,
		      struct disk_verdict *ret_verdict);

bool disk_faults_read(const struct labelled_disk *disk, uint8_t *ret_bytes, size_t size)
{
	int error = probe_read(disk, ret_bytes, size);

	if (error != 0)
		(void)complain("%s: cannot read the metadata: %s", disk->path, strerror(-error));
	return error == 0;
}

bool disk_faults_read_heartbeats(const struct labelled_disk *disk, struct heartbeats *ret_heartbeats)
{
	uint8_t *bytes = disk_buffer((size_t)SUPERBLOCK_AREA_BYTES);
	bool good = disk_faults_read(disk, bytes, (size_t)SUPERBLOCK_AREA_BYTES);

	if (good)
		heartbeats_init(ret_heartbeats, &disk->label, bytes);
	free(bytes);
	return good;
}

/* The witness is read first, so that its receipts are older than the read of the disk. It may be NULL. */
static bool judge_by_witness(const struct labelled_disk *disk, const struct labelled_disk *witness,
			     struct disk_verdict *ret_verdict)
{
	struct heartbeats own, receipts;

	if ((witness != NULL && !disk_faults_read_heartbeats(witness, &receipts)) ||
	    !disk_faults_read_heartbeats(disk, &own))
		return false;
	*ret_verdict = (struct disk_verdict){
	    .fault = heartbeats_judge(&own, witness != NULL ? &receipts : NULL)};
	return true;
}

static bool judge_by_source(const struct labelled_disk *returning, const struct labelled_disk *source,
			    struct disk_verdict *ret_verdict)
{
	struct heartbeats own, other;

	if (!disk_faults_read_heartbeats(returning, &own) || !disk_faults_read_heartbeats(source, &other))
		return false;
	*ret_verdict = (struct disk_verdict){.fault = heartbeats_judge(&own, &other)};
	if (ret_verdict->fault.kind == DISK_INTACT) {
		ret_verdict->fault = heartbeats_judge_returning(&own, &other);
		ret_verdict->ahead_of_source = ret_verdict->fault.kind != DISK_INTACT;
	}
	return true;
}

/* A read can overlap a write, so a fault counts only when the next read shows an equal one. */
static bool judge_until_stable(judge_fn *judge, const struct labelled_disk *disk,
			       const struct labelled_disk *other, struct disk_verdict *ret_verdict)
{
	struct disk_fault previous = {.kind = DISK_INTACT};

	for (unsigned reads = 0; reads < READS_MAX; reads++) {
		if (!judge(disk, other, ret_verdict))
			return false;
		if (ret_verdict->fault.kind == DISK_INTACT ||
		    disk_faults_are_equal(&ret_verdict->fault, &previous))
			break;
		previous = ret_verdict->fault;
	}
	return true;
}

bool disk_faults_judge(const struct found_mirror *mirror, const struct labelled_disk *disk,
		       struct disk_verdict *ret_verdict)
{
	const struct superblock *label = &mirror->newest->label;
	leg_set_t others = superblock_members(label) & ~leg_bit(disk->label.self);

	if (!judge_until_stable(judge_by_witness, disk, NULL, ret_verdict))
		return false;
	/* Another leg may be visible together with its snapshots. Their receipts are valid, too. */
	FOR_DISKS (witness, mirror->disks) {
		if (ret_verdict->fault.kind == DISK_INTACT && leg_set_has(others, witness->label.self) &&
		    uuid_equal(leg_uuid(witness), &label->legs[witness->label.self].disk) &&
		    !judge_until_stable(judge_by_witness, disk, witness, ret_verdict))
			return false;
	}
	return true;
}

bool disk_faults_judge_returning(const struct labelled_disk *returning, const struct labelled_disk *source,
				 struct disk_verdict *ret_verdict)
{
	return judge_until_stable(judge_by_source, returning, source, ret_verdict);
}

static bool was_erased(const struct labelled_disk *disk)
{
	struct heartbeats heartbeats;

	return disk_faults_read_heartbeats(disk, &heartbeats) && heartbeats_are_remnants(&heartbeats);
}

bool disk_faults_are_split(const struct labelled_disk *a, const struct labelled_disk *b)
{
	return superblocks_diverge(&a->label, &b->label) && !was_erased(a) && !was_erased(b);
}
