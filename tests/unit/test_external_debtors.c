/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The pending resyncs that the nodes have announced (rule J of protocol/EXTERNAL), as node 1 sees them. */
#include "tests/unit/runner.h"

#include "daemon/core/external/debtors.h"

enum { LOG = 1, OTHER_LOG = 3 };

static bool apply(struct debtors *debtors, node_id_t sender, enum external_record_type type, uint64_t key,
		  uint64_t value)
{
	return debtors_apply(debtors, sender,
			     &(struct external_record){.type = type, .debt_key = key, .value = value});
}

TEST(a_node_withdraws_only_its_own_pending_resync_of_one_log)
{
	struct debtors *debtors = debtors_new(1);

	apply(debtors, 2, XR_OWED, LOG, 1);
	apply(debtors, 3, XR_OWED, OTHER_LOG, 1);
	apply(debtors, 3, XR_OWED, LOG, 1);
	apply(debtors, 3, XR_OWED, LOG, 0);
	assert_int_equal(debtors_latest(debtors, LOG), 1);
	assert_int_equal(debtors_latest(debtors, OTHER_LOG), 2);
	debtors_free(debtors);
}

/* Node 1 announces its pending resync after the leader has read the list, and so must keep its record. */
TEST(a_leader_ends_only_the_pending_resyncs_that_it_has_seen)
{
	struct debtors *debtors = debtors_new(1);

	apply(debtors, 2, XR_OWED, LOG, 1);
	apply(debtors, 1, XR_OWED, LOG, 1);
	assert_false(apply(debtors, 3, XR_PAID, LOG, 1));
	assert_int_equal(debtors_latest(debtors, LOG), 0);
	assert_true(apply(debtors, 3, XR_PAID, LOG, 2));
	debtors_free(debtors);
}
