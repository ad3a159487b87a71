/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Joins a group, and prints the callbacks of libcpg and libquorum until it is killed. */
#include <err.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include <corosync/cpg.h>
#include <corosync/quorum.h>

static void print_changes(const char *what, const struct cpg_address *list, size_t count)
{
	static const char *const reasons[] = {"UNDEFINED",
					      [CPG_REASON_JOIN] = "JOIN",
					      [CPG_REASON_LEAVE] = "LEAVE",
					      [CPG_REASON_NODEDOWN] = "NODEDOWN",
					      [CPG_REASON_NODEUP] = "NODEUP",
					      [CPG_REASON_PROCDOWN] = "PROCDOWN"};

	for (size_t i = 0; i < count; i++)
		printf(", %u %s by %s", list[i].nodeid, what, reasons[list[i].reason]);
}

static void on_group(cpg_handle_t handle, const struct cpg_name *group, const struct cpg_address *members,
		     size_t member_count, const struct cpg_address *left, size_t left_count,
		     const struct cpg_address *joined, size_t joined_count)
{
	(void)handle, (void)group, (void)members;
	printf("group of %zu", member_count);
	print_changes("left", left, left_count);
	print_changes("joined", joined, joined_count);
	putchar('\n');
}

static void on_ring(cpg_handle_t handle, struct cpg_ring_id ring, uint32_t count, const uint32_t *nodes)
{
	(void)handle, (void)nodes;
	printf("ring of %u@%u.%" PRIu64 "\n", count, ring.nodeid, ring.seq);
}

static void on_quorum(quorum_handle_t handle, uint32_t quorate, struct quorum_ring_id ring, uint32_t count,
		      const uint32_t *nodes)
{
	(void)handle, (void)count, (void)nodes;
	printf("quorum %u@%u.%" PRIu64 "\n", quorate, ring.nodeid, ring.seq);
}

int main(void)
{
	cpg_model_v1_data_t cpg_model = {.model = CPG_MODEL_V1,
					 .cpg_confchg_fn = on_group,
					 .cpg_totem_confchg_fn = on_ring,
					 .flags = CPG_MODEL_V1_DELIVER_INITIAL_TOTEM_CONF};
	quorum_model_v1_data_t quorum_model = {.model = QUORUM_MODEL_V1, .quorum_notify_fn = on_quorum};
	struct pollfd fds[] = {{.events = POLLIN}, {.events = POLLIN}};
	quorum_handle_t quorum;
	cpg_handle_t cpg;
	uint32_t type;

	setlinebuf(stdout);
	if (cpg_model_initialize(&cpg, CPG_MODEL_V1, (cpg_model_data_t *)&cpg_model, NULL) != CS_OK ||
	    quorum_model_initialize(&quorum, QUORUM_MODEL_V1, (quorum_model_data_t *)&quorum_model, &type,
				    NULL) != CS_OK ||
	    cpg_fd_get(cpg, &fds[0].fd) != CS_OK || quorum_fd_get(quorum, &fds[1].fd) != CS_OK ||
	    quorum_trackstart(quorum, CS_TRACK_CURRENT | CS_TRACK_CHANGES) != CS_OK ||
	    cpg_join(cpg, &(struct cpg_name){.length = 6, .value = "events"}) != CS_OK)
		errx(1, "cannot join");
	while (cpg_dispatch(cpg, CS_DISPATCH_ALL) == CS_OK &&
	       quorum_dispatch(quorum, CS_DISPATCH_ALL) == CS_OK)
		(void)poll(fds, 2, -1);
	return 1;
}
