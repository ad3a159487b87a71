/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the answers of libcpg, libquorum and libcmap on node 1. */
#include "tests/fakes/corosync.h"

#include <stdio.h>
#include <unistd.h>

#include "tests/contracts/contract.h"

#define SHOW(call) printf("%s: %s\n", #call, cs_strerror(call))

static const struct cpg_name group = {.length = 8, .value = "contract"};

static void list_members(cpg_handle_t handle)
{
	struct cpg_iteration_description_t member;
	cpg_iteration_handle_t iteration = 0;
	cs_error_t error = CS_OK;

	SHOW(cpg_iteration_initialize(handle, CPG_ITERATION_ONE_GROUP, &group, &iteration));
	for (int i = 0; i < 3 && (error = cpg_iteration_next(iteration, &member)) == CS_OK; i++)
		printf("node %u, this process %d\n", member.nodeid, member.pid == (uint32_t)getpid());
	SHOW(error);
	SHOW(cpg_iteration_finalize(iteration));
}

static void use_cpg(void)
{
	cpg_model_v1_data_t model = {.model = CPG_MODEL_V1};
	unsigned node = 0;
	const struct iovec frame = {.iov_base = &node, .iov_len = sizeof(node)};
	cpg_handle_t handle = 0;
	void *context = NULL;
	int fd = -1;

	SHOW(cpg_model_initialize(&handle, CPG_MODEL_V1, (cpg_model_data_t *)&model, &model));
	SHOW(cpg_context_get(handle, &context));
	SHOW(cpg_local_get(handle, &node));
	SHOW(cpg_fd_get(handle, &fd));
	printf("node %u, context %d, descriptor %d\n", node, context == &model, fd >= 0);
	SHOW(cpg_dispatch(handle, CS_DISPATCH_ONE_NONBLOCKING));
	list_members(handle);
	SHOW(cpg_join(handle, &group));
	(void)cpg_dispatch(handle, CS_DISPATCH_ONE); /* waits until the join is complete */
	TELL_FAKE(corosync.member.nodeid = NODE);
	TELL_FAKE(corosync.member.pid = (uint32_t)getpid());
	list_members(handle);
	SHOW(cpg_mcast_joined(handle, CPG_TYPE_AGREED, &frame, 1));
	SHOW(cpg_finalize(handle));
}

static void use_quorum(void)
{
	quorum_model_v1_data_t model = {.model = QUORUM_MODEL_V1};
	quorum_handle_t handle = 0;
	const void *context = NULL;
	uint32_t type = QUORUM_FREE;
	int fd = -1;

	SHOW(quorum_model_initialize(&handle, QUORUM_MODEL_V1, (quorum_model_data_t *)&model, &type, &model));
	SHOW(quorum_context_get(handle, &context));
	SHOW(quorum_fd_get(handle, &fd));
	printf("type %u, context %d, descriptor %d\n", type, context == &model, fd >= 0);
	SHOW(quorum_dispatch(handle, CS_DISPATCH_ONE_NONBLOCKING));
	SHOW(quorum_trackstart(handle, CS_TRACK_CURRENT | CS_TRACK_CHANGES));
	SHOW(quorum_finalize(handle));
}

static void use_cmap(void)
{
	char key[CMAP_KEYNAME_MAXLEN + 1] = "", *text = NULL;
	cmap_iter_handle_t iterator = 0;
	cmap_handle_t handle = 0;
	uint32_t node = 0;

	TELL_FAKE(corosync.keys = "nodelist.node.0.nodeid=1\n");
	SHOW(cmap_initialize(&handle));
	SHOW(cmap_iter_init(handle, "nodelist.node.0.nodei", &iterator));
	SHOW(cmap_iter_next(handle, iterator, key, NULL, NULL));
	SHOW(cmap_get_uint32(handle, key, &node));
	SHOW(cmap_get_uint32(handle, "absent", &node));
	SHOW(cmap_get_string(handle, "absent", &text));
	printf("%s is %u, text %d\n", key, node, text != NULL);
	SHOW(cmap_iter_next(handle, iterator, key, NULL, NULL));
	SHOW(cmap_iter_finalize(handle, iterator));
	SHOW(cmap_finalize(handle));
}

int main(void)
{
	use_cpg();
	use_quorum();
	use_cmap();
	return 0;
}
