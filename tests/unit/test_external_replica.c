/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The replicated state of external logs, as a function of the records. */
#include "tests/unit/runner.h"

#include <stdio.h>

#include "daemon/core/external/replica.h"

#define IDLE_LOGS 1024

/* The UUID is the number `log`. A record with regions has region 3. */
static const struct log_state *apply(struct log_replica *replica, unsigned log, node_id_t sender,
				     struct external_record record)
{
	(void)snprintf(record.uuid, sizeof(record.uuid), "%u", log);
	(void)region_set_add(&record.regions, 3);
	log_replica_apply(replica, sender, &record);
	region_set_fini(&record.regions);
	return log_replica_find(replica, record.uuid);
}

static struct external_record record_of(enum external_record_type type)
{
	return (struct external_record){.type = type, .geometry = {512, 8, false, 2}, .value = 1};
}

static void make_idle(struct log_replica *replica, unsigned log)
{
	apply(replica, log, 1, record_of(XR_JOIN));
	apply(replica, log, 1, record_of(XR_LEAD));
	apply(replica, log, 1, record_of(XR_LEAVE));
}

TEST(only_the_oldest_idle_log_is_dropped)
{
	struct log_replica *replica = log_replica_new();

	apply(replica, 0, 1, record_of(XR_JOIN));
	for (unsigned log = 1; log <= IDLE_LOGS + 1; log++)
		make_idle(replica, log);
	assert_non_null(log_replica_find(replica, "0"));
	assert_null(log_replica_find(replica, "1"));
	assert_non_null(log_replica_find(replica, "2"));
	log_replica_check_invariants(replica);
	log_replica_free(replica);
}

TEST(an_activation_continues_only_with_its_geometry)
{
	for (unsigned legs = 2; legs <= 3; legs++) {
		struct log_replica *replica = log_replica_new();
		struct external_record join = record_of(XR_JOIN);

		make_idle(replica, 0);
		join.previous = join.value++;
		join.geometry.leg_count = legs;
		assert_int_equal(region_set_count(&apply(replica, 0, 1, join)->in_sync), legs == 2 ? 64 : 0);
		log_replica_free(replica);
	}
}

TEST(only_the_announced_first_member_acknowledges)
{
	struct log_replica *replica = log_replica_new();

	apply(replica, 0, 1, record_of(XR_JOIN));
	apply(replica, 0, 2, record_of(XR_JOIN));
	assert_false(apply(replica, 0, 2, record_of(XR_LEAD))->announced);
	assert_int_equal(apply(replica, 0, 1, record_of(XR_ACK))->acked_version, 0);
	assert_true(apply(replica, 0, 1, record_of(XR_LEAD))->announced);
	assert_int_equal(apply(replica, 0, 2, record_of(XR_ACK))->acked_version, 0);
	assert_int_equal(apply(replica, 0, 1, record_of(XR_ACK))->acked_version, 1);
	log_replica_free(replica);
}

TEST(a_restated_kernel_copy_precedes_the_marks_of_other_members)
{
	struct log_replica *replica = log_replica_new();
	const struct log_state *log;

	for (node_id_t node = 1; node <= 2; node++) {
		apply(replica, 0, node, record_of(XR_MEMBER));
		apply(replica, 0, node, record_of(XR_MARK));
	}
	log = apply(replica, 0, 1, record_of(XR_COPYING));
	assert_false(region_set_contains(&log_member(log, 1, 0)->waiting, 3));
	assert_true(region_set_contains(&log_member(log, 2, 0)->waiting, 3));
	log_replica_free(replica);
}

/* Rule F. Region 3 needs a resync because node 2 has left with a mark on it. */
TEST(a_due_region_is_restored_from_the_second_leg_unless_that_leg_may_lack_writes)
{
	for (int is_outdated = 0; is_outdated <= 1; is_outdated++) {
		struct log_replica *replica = log_replica_new();
		const struct external_record restore = {.type = XR_RESTORE,
							.value = 3,
							.restore = {leg_mask_of(1), FIRST_LEG}};

		apply(replica, 0, 1, record_of(XR_JOIN));
		apply(replica, 0, 1, record_of(XR_LEAD));
		apply(replica, 0, 2, record_of(XR_JOIN));
		apply(replica, 0, 2, record_of(XR_MARK));
		if (is_outdated)
			apply(replica, 0, 2,
			      (struct external_record){.type = XR_LEGS,
						       .report.flags = MEMBER_WRITES_FIRST_ONLY});
		apply(replica, 0, 2, record_of(XR_LEAVE));
		assert_int_equal(log_find_restore(apply(replica, 0, 1, restore)) == NULL, is_outdated);
		log_replica_free(replica);
	}
}
