/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/expel.h"

#include <corosync/corotypes.h> /* first: cfg.h needs it */

#include <corosync/cfg.h>
#include <corosync/votequorum.h>
#include <pthread.h>
#include <stdlib.h>

#include "daemon/port/cluster/corosync_handles.h"
#include "daemon/port/port.h"
#include "daemon/port/system/log.h"

static cs_error_t read_votes(node_id_t node, struct votequorum_info *ret_info)
{
	votequorum_handle_t handle;
	cs_error_t error = votequorum_initialize(&handle, NULL);

	if (error != CS_OK)
		return error;
	error = votequorum_getinfo(handle, node, ret_info);
	(void)votequorum_finalize(handle);
	return error;
}

static cs_error_t kill_corosync(node_id_t node)
{
	corosync_cfg_handle_t handle;
	cs_error_t error = corosync_cfg_initialize(&handle, NULL);

	if (error != CS_OK)
		return error;
	error = corosync_cfg_kill_node(handle, node, "mirrorlogd: it blocks the writes to a mirror");
	(void)corosync_cfg_finalize(handle);
	return error;
}

/* Returns NULL, or why the node stays. */
static const char *expel(node_id_t node)
{
	struct votequorum_info info, own;
	cs_error_t error = read_votes(node, &info);

	/* The totals include a quorum device's votes only if it votes for the node that was asked about. 0 is this node. */
	if (error == CS_OK)
		error = read_votes(0, &own);
	if (error != CS_OK)
		return cs_strerror(error);
	if (info.node_state != VOTEQUORUM_NODESTATE_MEMBER)
		return "it has left the cluster already";
	if (own.total_votes < own.quorum + info.node_votes)
		return "the other nodes would lose quorum";
	error = kill_corosync(node);
	return error == CS_OK ? NULL : cs_strerror(error);
}

static void *expel_run(void *argument)
{
	node_id_t node = *(node_id_t *)argument;
	const char *refusal;

	free(argument);
	corosync_handles_lock();
	refusal = expel(node);
	corosync_handles_unlock();
	if (refusal == NULL)
		log_write(LOG_ERR,
			  "node %u was removed from the cluster, so that it is fenced (--fence-timeout)",
			  node);
	else
		log_write(LOG_ERR, "node %u is not removed from the cluster: %s", node, refusal);
	return NULL;
}

void expel_node(node_id_t node)
{
	node_id_t *argument = port_alloc(sizeof(*argument));
	pthread_t thread;

	*argument = node;
	if (port_thread_start(expel_run, argument, &thread) == 0) {
		(void)pthread_detach(thread);
		return;
	}
	free(argument);
	log_write(LOG_ERR, "node %u is not removed from the cluster: cannot start a thread", node);
}
