/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A frame for external tables: it has one encoding, and no sequence of records breaks the replica. */
#include "tests/fuzz/fuzz.h"

#include "daemon/core/external/replica.h"

static void check_log(const struct log_state *log)
{
	const struct member *member;

	TAILQ_FOREACH (member, &log->members, entry) {
		FUZZ_CHECK(region_set_is_subset(&member->waiting, &member->marks));
		FUZZ_CHECK(region_set_is_subset(&member->waiting, &log->claimed));
		FUZZ_CHECK(region_set_is_subset(&member->claim, &log->claimed));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct external_record record;
	struct log_replica *replica;
	struct bytes_reader reader;
	struct bytes_writer again;
	int result;

	if (external_frame_open(&reader, data, size) != 0)
		return 0;
	replica = log_replica_new();
	bytes_writer_init(&again);
	external_frame_begin(&again);
	while ((result = external_frame_next(&reader, &record)) > 0) {
		external_frame_put(&again, &record, &record.regions);
		if (external_record_unwrap(&record) == 0 && record.uuid[0] != 0)
			log_replica_apply(replica, 1 + (node_id_t)(record.table % 3), &record);
		region_set_fini(&record.regions);
	}
	log_replica_seat_incumbents(replica);
	for (const struct log_state *log = log_replica_first(replica); log != NULL;
	     log = TAILQ_NEXT(log, entry))
		check_log(log);
	FUZZ_CHECK(again.size <= size && memcmp(again.bytes, data, again.size) == 0);
	FUZZ_CHECK((result == 0) == (again.size == size));
	bytes_writer_fini(&again);
	log_replica_free(replica);
	return 0;
}
