/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/leg_hashes.h"

#include <sys/param.h>
#include <xxhash.h>

/* Each read of a dead disk may take a timeout. So after this many unreadable blocks in a row, the rest of
 * their piece counts as unreadable too. */
#define FAILURES_MAX 8

static void hash_piece(struct leg_hashes *job, unsigned leg, uint64_t start_bytes, uint8_t *buffer)
{
	const uint64_t size_bytes = MIN(COPY_PIECE_BYTES, job->size_bytes - start_bytes);
	const uint64_t offset_bytes = job->offset_bytes + start_bytes;
	const bool is_read = open_leg_read(job->legs[leg], buffer, size_bytes, offset_bytes) == 0;
	unsigned failures = 0;

	for (uint64_t at = 0; at < size_bytes; at += job->block_bytes) {
		uint64_t bytes = MIN(job->block_bytes, size_bytes - at);
		bool is_readable = is_read ||
				   (failures < FAILURES_MAX && open_leg_read(job->legs[leg], buffer + at,
									     bytes, offset_bytes + at) == 0);

		failures = is_readable ? 0 : failures + 1;
		job->hashes[(start_bytes + at) / job->block_bytes * job->leg_count + leg] =
		    is_readable ? XXH3_64bits(buffer + at, (size_t)bytes) | 1 : EXTERNAL_HASH_UNREADABLE;
	}
}

static unsigned count_reads(const struct leg_hashes *job)
{
	return (unsigned)howmany(job->size_bytes, COPY_PIECE_BYTES) * job->leg_count;
}

static void hash_pieces(void *context, unsigned thread)
{
	struct leg_hashes *job = context;

	for (unsigned index; (index = atomic_fetch_add(&job->next_read, 1)) < count_reads(job);)
		hash_piece(job, index % job->leg_count, (uint64_t)(index / job->leg_count) * COPY_PIECE_BYTES,
			   job->buffer.bytes + thread * COPY_PIECE_BYTES);
}

void leg_hashes_read(struct crew *crew, struct leg_hashes *hashes)
{
	unsigned threads = hashes->buffer.depth * (unsigned)(COPY_THREAD_BYTES / COPY_PIECE_BYTES);

	crew_run_batch(crew, hash_pieces, hashes, MIN(threads, count_reads(hashes)));
}
