/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/node_set.h"
#include "tests/unit/unit.h"

static void ids_without_a_slot_are_in_no_set(void **state)
{
	(void)state;
	assert_false(node_set_has(ALL_NODES, NODE_NONE));
	assert_false(node_set_has(ALL_NODES, 33));
	assert_false(node_set_has(ALL_NODES, 0x0a000001));
	assert_int_equal(node_set_up_to(0x0a000001), ALL_NODES);
	assert_int_equal(node_set_first(0), NODE_NONE);
	assert_int_equal(node_set_last(0), NODE_NONE);
}

static void loop_visits_each_node_although_the_set_changes(void **state)
{
	node_set_t nodes = node_set_up_to(2) | node_bit(32);
	unsigned visited = 0;

	(void)state;
	assert_int_equal(node_set_last(nodes), 32);
	NODE_FOREACH (node, nodes) {
		visited = 100 * visited + node;
		node_set_put(&nodes, node + 1, false);
	}
	assert_int_equal(visited, 10232);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(ids_without_a_slot_are_in_no_set),
	    cmocka_unit_test(loop_visits_each_node_although_the_set_changes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
