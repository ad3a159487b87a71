/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replaces libcpg, libquorum, libcmap, libvotequorum and libcfg. The test calls the callbacks itself. */
#ifndef TESTS_FAKES_COROSYNC_H
#define TESTS_FAKES_COROSYNC_H

#include <stdatomic.h>

#include <corosync/cmap.h>
#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include <corosync/votequorum.h>

#define NODE	   1 /* own node id */
#define FRAMES_MAX 8
#define FRAME_ROOM 64

struct sent_frame {
	uint8_t bytes[FRAME_ROOM];
	size_t size;
};

/* The stand-in: what the port gave it, and what it is to do. */
struct fake_corosync {
	cpg_model_v1_data_t cpg;
	quorum_model_v1_data_t quorum;
	/* The last handles that have joined the group "mirrorlogd" and another group, or begun to track. */
	_Atomic uint64_t cpg_handle, other_cpg_handle, quorum_handle, cmap_handle;
	atomic_uint connections, joins, tracks, finalizes; /* the first counts attempts, the last only CPG */
	atomic_bool hangs;				   /* at the end of a connection */
	const char *failing;				   /* the name of a function */
	cs_error_t error;
	atomic_int successes, failures; /* that it has yet to have, in this order */
	struct sent_frame frames[FRAMES_MAX];
	unsigned frame_count;
	struct cpg_address member; /* is in the group already, unless the pid is 0 */
	atomic_uint id_change;	   /* is added to NODE */
	atomic_bool lacks_provider;
	unsigned pending; /* so many dispatches call dispatch_fn */
	void (*dispatch_fn)(void *context);
	void *dispatch_context;
	bool (*may_change_handles_fn)(void); /* must return true for each such change; may be NULL */
	const char *_Atomic keys;	     /* of cmap: sorted lines "KEY=VALUE" */
	atomic_bool is_reloading;	     /* a key changes during the next iteration */
	struct votequorum_info votes[2];     /* of this node, and of any other */
	atomic_uint killed;		     /* that node */
};

extern struct fake_corosync corosync;

void corosync_fail(const char *function, cs_error_t error, int failures);
void corosync_make_readable(uint64_t handle);
void corosync_hang_up(uint64_t handle);
void corosync_change_key(const char *key); /* notifies cmap_handle if that tracks the key */

#endif
