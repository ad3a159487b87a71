/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/fakes/corosync.h"

#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "tests/unit/unit.h"

struct fake_corosync corosync;
static uint32_t unlisted_pid; /* what the current iteration has yet to return */

/* Stands for a change of a library's table of handles. */
static void change_handles(atomic_uint *calls)
{
	const struct timespec pause = {.tv_nsec = 20000000};

	if (!corosync.slow_handles)
		return;
	corosync.overlaps += ++*calls > 1;
	(void)nanosleep(&pause, NULL);
	--*calls;
}

/* --- libcpg; a handle is its descriptor, so one that is never finalized shows as a leak --- */

cs_error_t cpg_model_initialize(cpg_handle_t *handle, cpg_model_t cpg_model, cpg_model_data_t *data,
				void *context)
{
	assert_int_equal(cpg_model, CPG_MODEL_V1);
	change_handles(&corosync.cpg_handle_calls);
	*handle = (uint64_t)eventfd(0, EFD_CLOEXEC);
	corosync.cpg = *(cpg_model_v1_data_t *)data;
	corosync.cpg_context = context;
	return CS_OK;
}

cs_error_t cpg_finalize(cpg_handle_t handle)
{
	const struct timespec pause = {.tv_nsec = 1000000};

	close((int)handle);
	change_handles(&corosync.cpg_handle_calls);
	corosync.finalizes++;
	while (corosync.hangs)
		(void)nanosleep(&pause, NULL);
	return CS_OK;
}

cs_error_t cpg_context_get(cpg_handle_t handle, void **ret_context)
{
	(void)handle;
	*ret_context = corosync.cpg_context;
	return CS_OK;
}

cs_error_t cpg_fd_get(cpg_handle_t handle, int *ret_fd)
{
	*ret_fd = (int)handle;
	return CS_OK;
}

cs_error_t cpg_local_get(cpg_handle_t handle, unsigned *ret_node)
{
	(void)handle;
	*ret_node = NODE;
	return CS_OK;
}

cs_error_t cpg_join(cpg_handle_t handle, const struct cpg_name *group)
{
	(void)handle, (void)group;
	corosync.joins++;
	return CS_OK;
}

cs_error_t cpg_dispatch(cpg_handle_t handle, cs_dispatch_flags_t flags)
{
	(void)handle, (void)flags;
	return CS_ERR_TRY_AGAIN;
}

cs_error_t cpg_mcast_joined(cpg_handle_t handle, cpg_guarantee_t guarantee, const struct iovec *vector,
			    unsigned count)
{
	struct sent_frame *frame = &corosync.frames[corosync.frame_count];

	(void)handle, (void)guarantee;
	if (corosync.busy_left > 0) {
		corosync.busy_left--;
		return CS_ERR_TRY_AGAIN;
	}
	assert_int_equal(count, 1);
	assert_true(corosync.frame_count < FRAMES_MAX && vector->iov_len <= FRAME_ROOM);
	memcpy(frame->bytes, vector->iov_base, vector->iov_len);
	frame->size = vector->iov_len;
	corosync.frame_count++;
	return CS_OK;
}

cs_error_t cpg_iteration_initialize(cpg_handle_t handle, cpg_iteration_type_t type,
				    const struct cpg_name *group, cpg_iteration_handle_t *ret_iteration)
{
	(void)handle, (void)type, (void)group;
	change_handles(&corosync.cpg_handle_calls);
	*ret_iteration = 1;
	unlisted_pid = corosync.member_pid;
	return CS_OK;
}

cs_error_t cpg_iteration_next(cpg_iteration_handle_t iteration,
			      struct cpg_iteration_description_t *ret_member)
{
	(void)iteration;
	*ret_member = (struct cpg_iteration_description_t){.nodeid = NODE, .pid = unlisted_pid};
	unlisted_pid = 0;
	return ret_member->pid == 0 ? CS_ERR_NO_SECTIONS : CS_OK;
}

cs_error_t cpg_iteration_finalize(cpg_iteration_handle_t iteration)
{
	(void)iteration;
	return CS_OK;
}

/* --- libquorum --- */

cs_error_t quorum_model_initialize(quorum_handle_t *handle, quorum_model_t quorum_model,
				   quorum_model_data_t *data, uint32_t *ret_type, void *context)
{
	assert_int_equal(quorum_model, QUORUM_MODEL_V1);
	change_handles(&corosync.quorum_handle_calls);
	*handle = (uint64_t)eventfd(0, EFD_CLOEXEC);
	*ret_type = QUORUM_SET;
	corosync.quorum = *(quorum_model_v1_data_t *)data;
	corosync.quorum_context = context;
	return CS_OK;
}

cs_error_t quorum_finalize(quorum_handle_t handle)
{
	close((int)handle);
	return CS_OK;
}

cs_error_t quorum_fd_get(quorum_handle_t handle, int *ret_fd)
{
	return cpg_fd_get(handle, ret_fd);
}

cs_error_t quorum_trackstart(quorum_handle_t handle, unsigned flags)
{
	(void)handle, (void)flags;
	corosync.tracks++;
	return CS_OK;
}

cs_error_t quorum_dispatch(quorum_handle_t handle, cs_dispatch_flags_t flags)
{
	(void)handle, (void)flags;
	return CS_ERR_TRY_AGAIN;
}

cs_error_t quorum_context_get(quorum_handle_t handle, const void **ret_context)
{
	(void)handle;
	*ret_context = corosync.quorum_context;
	return CS_OK;
}
