/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node with one healthy external log, whose snapshot a test changes, and what mirrorlogctl prints about it. */
#ifndef TESTS_UNIT_MONITORED_NODE_H
#define TESTS_UNIT_MONITORED_NODE_H

#include "daemon/ctl/monitor/watch.h"
#include "daemon/status/external_monitor.h"

#define PRINTED_BYTES 32768

/* Node 1 of nodes 1 and 2. The log "m-log" of device "m" has 2048 regions of 512 KiB on /dev/sda and /dev/sdb; node 2 leads. */
struct monitored_node {
	struct core_status managed;
	struct external_status external;
	struct external_log_status log;
	struct external_table_status tables[2];
	struct external_member_status members[2];
	enum fencing fencing;
	struct history *history;
	char summary[MONITOR_SUMMARY_BYTES];
	struct events events;
	unsigned seconds;
	struct json_object *status; /* of the last look */
	enum health health;	    /* of the last node_check() */
	char logged[PRINTED_BYTES]; /* the daemon's log */
	char printed[PRINTED_BYTES];
};

/* For cmocka: *state is the node. */
int node_set_up(void **state);
int node_tear_down(void **state);

/* Each of these lets one second pass and takes a status, which it sends through a strict JSON parser. */
struct json_object *node_look(struct monitored_node *node);
const char *node_text(struct monitored_node *node);
const char *node_check(struct monitored_node *node, const char *name);
const char *node_metrics(struct monitored_node *node);
const char *node_events(struct monitored_node *node);

/* The member at a JSON pointer, as JSON. */
const char *node_member(struct monitored_node *node, const char *pointer);

void assert_contains(const char *text, const char *part);
void assert_lacks(const char *text, const char *part);

#endif
