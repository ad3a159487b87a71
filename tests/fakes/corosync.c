/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/fakes/corosync.h"

#include <assert.h>
#include <corosync/cfg.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define HANDLES_MAX 256

/* Returns from the function if the test wants it to fail. */
#define MAY_FAIL(handle)                                                                                     \
	if (state_of(handle) != NULL && fails(__func__))                                                     \
	return corosync.error

struct fake_corosync corosync;

/* A handle is the reading end of a pipe, so one that is never finalized shows as a leak. */
static struct handle {
	bool is_open;
	int writer;
	void *context;
	const char *prefixes[2], *next_key; /* tracked; of an iterator */
	bool has_member;
} handles[HANDLES_MAX];

static struct handle *state_of(uint64_t handle)
{
	assert(handle < HANDLES_MAX && handles[handle].is_open);
	return &handles[handle];
}

static bool fails(const char *function)
{
	if (corosync.failures == 0 || strcmp(function, corosync.failing) != 0 || corosync.successes-- > 0)
		return false;
	corosync.failures--;
	return true;
}

static void check_change_of_handles(void)
{
	assert(corosync.may_change_handles_fn == NULL || corosync.may_change_handles_fn());
}

static cs_error_t create(const char *function, struct handle state, uint64_t *ret_handle)
{
	int ends[2];

	check_change_of_handles();
	corosync.connections += strstr(function, "_iter") == NULL;
	if (fails(function))
		return corosync.error;
	if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0 || ends[0] >= HANDLES_MAX)
		abort();
	state.is_open = true;
	state.writer = ends[1];
	handles[ends[0]] = state;
	*ret_handle = (uint64_t)ends[0];
	return CS_OK;
}

static cs_error_t destroy(uint64_t handle)
{
	check_change_of_handles();
	corosync_hang_up(handle);
	state_of(handle)->is_open = false;
	close((int)handle);
	return CS_OK;
}

static cs_error_t finalize(uint64_t handle)
{
	while (corosync.hangs)
		(void)usleep(1000);
	return destroy(handle);
}

static cs_error_t get_fd(const char *function, uint64_t handle, int *ret_fd)
{
	*ret_fd = (int)(state_of(handle) - handles);
	return fails(function) ? corosync.error : CS_OK;
}

static cs_error_t dispatch(const char *function, uint64_t handle)
{
	if (corosync.pending == 0) {
		(void)!read((int)(state_of(handle) - handles), &(char){0}, 1);
		return fails(function) ? corosync.error : CS_ERR_TRY_AGAIN;
	}
	corosync.pending--;
	corosync.dispatch_fn(corosync.dispatch_context);
	return CS_OK;
}

void corosync_fail(const char *function, cs_error_t error, int failures)
{
	corosync.failing = function;
	corosync.error = error;
	corosync.failures = failures;
}

void corosync_make_readable(uint64_t handle)
{
	(void)!write(state_of(handle)->writer, "", 1);
}

void corosync_hang_up(uint64_t handle)
{
	if (state_of(handle)->writer >= 0)
		close(handles[handle].writer);
	handles[handle].writer = -1;
}

/* --- libcpg --- */

cs_error_t cpg_model_initialize(cpg_handle_t *handle, cpg_model_t cpg_model, cpg_model_data_t *data,
				void *context)
{
	assert(cpg_model == CPG_MODEL_V1);
	corosync.cpg = *(cpg_model_v1_data_t *)data;
	return create(__func__, (struct handle){.context = context}, handle);
}

cs_error_t cpg_finalize(cpg_handle_t handle)
{
	corosync.finalizes++;
	return finalize(handle);
}

cs_error_t cpg_context_get(cpg_handle_t handle, void **ret_context)
{
	*ret_context = state_of(handle)->context;
	return CS_OK;
}

cs_error_t cpg_fd_get(cpg_handle_t handle, int *ret_fd)
{
	return get_fd(__func__, handle, ret_fd);
}

cs_error_t cpg_local_get(cpg_handle_t handle, unsigned *ret_node)
{
	MAY_FAIL(handle);
	*ret_node = NODE + corosync.id_change;
	return CS_OK;
}

cs_error_t cpg_join(cpg_handle_t handle, const struct cpg_name *group)
{
	MAY_FAIL(handle);
	*(strcmp(group->value, "mirrorlogd") == 0 ? &corosync.cpg_handle
						  : &corosync.other_cpg_handle) = handle;
	corosync.joins++;
	return CS_OK;
}

cs_error_t cpg_dispatch(cpg_handle_t handle, cs_dispatch_flags_t)
{
	return dispatch(__func__, handle);
}

cs_error_t cpg_mcast_joined(cpg_handle_t handle, cpg_guarantee_t, const struct iovec *vector, unsigned count)
{
	struct sent_frame *frame = &corosync.frames[corosync.frame_count];

	MAY_FAIL(handle);
	assert(count == 1 && corosync.frame_count < FRAMES_MAX && vector->iov_len <= FRAME_ROOM);
	memcpy(frame->bytes, vector->iov_base, vector->iov_len);
	frame->size = vector->iov_len;
	corosync.frame_count++;
	return CS_OK;
}

cs_error_t cpg_iteration_initialize(cpg_handle_t, cpg_iteration_type_t, const struct cpg_name *,
				    cpg_iteration_handle_t *ret_iteration)
{
	return create(__func__, (struct handle){.has_member = corosync.member.pid != 0}, ret_iteration);
}

cs_error_t cpg_iteration_next(cpg_iteration_handle_t iteration,
			      struct cpg_iteration_description_t *ret_member)
{
	if (!state_of(iteration)->has_member)
		return CS_ERR_NO_SECTIONS;
	handles[iteration].has_member = false;
	ret_member->nodeid = corosync.member.nodeid;
	ret_member->pid = corosync.member.pid;
	return CS_OK;
}

cs_error_t cpg_iteration_finalize(cpg_iteration_handle_t iteration)
{
	return destroy(iteration);
}

/* --- libquorum --- */

cs_error_t quorum_model_initialize(quorum_handle_t *handle, quorum_model_t quorum_model,
				   quorum_model_data_t *data, uint32_t *ret_type, void *context)
{
	assert(quorum_model == QUORUM_MODEL_V1);
	*ret_type = corosync.lacks_provider ? QUORUM_FREE : QUORUM_SET;
	corosync.quorum = *(quorum_model_v1_data_t *)data;
	return create(__func__, (struct handle){.context = context}, handle);
}

cs_error_t quorum_finalize(quorum_handle_t handle)
{
	return finalize(handle);
}

cs_error_t quorum_fd_get(quorum_handle_t handle, int *ret_fd)
{
	return get_fd(__func__, handle, ret_fd);
}

cs_error_t quorum_trackstart(quorum_handle_t handle, unsigned)
{
	MAY_FAIL(handle);
	corosync.quorum_handle = handle;
	corosync.tracks++;
	return CS_OK;
}

cs_error_t quorum_dispatch(quorum_handle_t handle, cs_dispatch_flags_t)
{
	return dispatch(__func__, handle);
}

cs_error_t quorum_context_get(quorum_handle_t handle, const void **ret_context)
{
	*ret_context = state_of(handle)->context;
	return CS_OK;
}

/* --- libcmap --- */

static const char *find_key(const char *line, const char *prefix)
{
	while (line != NULL && *line != '\0' && strncmp(line, prefix, strlen(prefix)) != 0)
		line = strchr(line, '\n') + 1;
	return line != NULL && *line != '\0' ? line : NULL;
}

static cs_error_t get_value(const char *function, cmap_handle_t handle, const char *key,
			    const char **ret_value)
{
	char prefix[CMAP_KEYNAME_MAXLEN + 2];
	int length = snprintf(prefix, sizeof(prefix), "%s=", key);
	const char *line = find_key(corosync.keys, prefix);

	if (state_of(handle) != NULL && fails(function))
		return corosync.error;
	*ret_value = line != NULL ? line + length : NULL;
	return line != NULL ? CS_OK : CS_ERR_NOT_EXIST;
}

#define GETTER(name, type, conversion)                                                                       \
	cs_error_t name(cmap_handle_t handle, const char *key, typeof(type) *ret_value)                      \
	{                                                                                                    \
		const char *text = NULL;                                                                     \
		cs_error_t error = get_value(__func__, handle, key, &text);                                  \
                                                                                                             \
		if (text != NULL)                                                                            \
			*ret_value = (type)(conversion);                                                     \
		return error;                                                                                \
	}

GETTER(cmap_get_uint8, uint8_t, strtoul(text, NULL, 10))
GETTER(cmap_get_uint32, uint32_t, strtoul(text, NULL, 10))
GETTER(cmap_get_string, char *, strndup(text, strcspn(text, "\n")))

cs_error_t cmap_initialize(cmap_handle_t *handle)
{
	return create(__func__, (struct handle){0}, handle);
}

cs_error_t cmap_finalize(cmap_handle_t handle)
{
	return finalize(handle);
}

cs_error_t cmap_fd_get(cmap_handle_t handle, int *ret_fd)
{
	return get_fd(__func__, handle, ret_fd);
}

cs_error_t cmap_track_add(cmap_handle_t handle, const char *prefix, int32_t, cmap_notify_fn_t, void *,
			  cmap_track_handle_t *)
{
	MAY_FAIL(handle);
	check_change_of_handles();
	handles[handle].prefixes[handles[handle].prefixes[0] != NULL] = prefix;
	corosync.cmap_handle = handle;
	return CS_OK;
}

void corosync_change_key(const char *key)
{
	const struct handle *state = state_of(corosync.cmap_handle);

	for (size_t i = 0; i < 2; i++)
		if (state->prefixes[i] != NULL && strstr(key, state->prefixes[i]) == key)
			corosync_make_readable(corosync.cmap_handle);
}

cs_error_t cmap_iter_init(cmap_handle_t handle, const char *prefix, cmap_iter_handle_t *ret_iterator)
{
	if (atomic_exchange(&corosync.is_reloading, false))
		corosync_make_readable(handle);
	return create(__func__, (struct handle){.prefixes = {prefix}, .next_key = corosync.keys},
		      ret_iterator);
}

cs_error_t cmap_iter_next(cmap_handle_t, cmap_iter_handle_t iterator, char key[], size_t *,
			  cmap_value_types_t *)
{
	const char *line = find_key(state_of(iterator)->next_key, state_of(iterator)->prefixes[0]);

	MAY_FAIL(iterator);
	if (line == NULL)
		return CS_ERR_NO_SECTIONS;
	(void)sprintf(key, "%.*s", (int)strcspn(line, "="), line);
	handles[iterator].next_key = strchr(line, '\n') + 1;
	return CS_OK;
}

cs_error_t cmap_iter_finalize(cmap_handle_t, cmap_iter_handle_t iterator)
{
	return destroy(iterator);
}

/* --- libvotequorum and libcfg --- */

cs_error_t votequorum_initialize(votequorum_handle_t *handle, votequorum_callbacks_t *)
{
	return create(__func__, (struct handle){0}, handle);
}

cs_error_t votequorum_finalize(votequorum_handle_t handle)
{
	return finalize(handle);
}

cs_error_t votequorum_getinfo(votequorum_handle_t handle, unsigned node, struct votequorum_info *ret_info)
{
	MAY_FAIL(handle);
	*ret_info = corosync.votes[node > NODE];
	return CS_OK;
}

cs_error_t corosync_cfg_initialize(corosync_cfg_handle_t *handle, const corosync_cfg_callbacks_t *)
{
	return create(__func__, (struct handle){0}, handle);
}

cs_error_t corosync_cfg_finalize(corosync_cfg_handle_t handle)
{
	return finalize(handle);
}

cs_error_t corosync_cfg_kill_node(corosync_cfg_handle_t handle, unsigned node, const char *)
{
	MAY_FAIL(handle);
	corosync.killed = node;
	return CS_OK;
}
