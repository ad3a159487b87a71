/* SPDX-License-Identifier: GPL-2.0-or-later */
/* External tables and nodes that have gone leave no memory in the core. test_external_replica.c has the limit on idle logs. */
#include "tests/unit/heap.h"
#include "tests/unit/lone_core.h"

GROUP_TEARDOWN(lone_end);

static void table_comes_and_goes(void *, unsigned)
{
	lone.last_request = 0;
	activate(1, SYNCED);
	assert_int_equal(ask_about(1, ULOG_MARK_REGION, 3), 0);
	assert_int_equal(ask(1, ULOG_FLUSH), 0);
	view_is_restated(2);
	peer_joins(2);
	peer_sends(XR_LEAVE, 0);
	view_begins(1, true);
	assert_int_equal(external_confirm_dead(lone.core, lone.now_ns, 2), 0);
	pass_ms(0);
	assert_int_equal(ask(1, ULOG_DTR), 0);
	lone.target_count = 0;
	pass_ms(1000);
}

TEST(tables_and_nodes_come_and_go)
{
	lone_begin(NULL);
	assert_heap_is_level(table_comes_and_goes, NULL, 1000);
}
