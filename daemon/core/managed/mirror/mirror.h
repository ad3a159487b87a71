/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One managed mirror on this node. It owns the modules in the other folders, steps them, and routes events to
 * them.
 *
 * Each module has a function *_advance() that examines the current state and takes the next step, if there is
 * one. In this list of folders, each uses only those before it: metadata, discovery, intent, dm, resync,
 * legs, faults, upkeep.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_MIRROR_H
#define DAEMON_CORE_MANAGED_MIRROR_MIRROR_H

#include "daemon/core/managed/condition.h"
#include "daemon/core/managed/dm/io_health.h"
#include "daemon/core/managed/resync/copier.h"
#include "daemon/core/managed/status.h"

struct mirror;
LIST_HEAD(mirror_list, mirror);

/* --- creating and finding mirrors --- */

/* Adds a mirror to the list, and begins to activate it. The command is answered later, under `token`. */
void mirror_activate(struct mirror_list *list, struct host *host, uint32_t number,
		     const struct control_request *command, uint64_t token);

/* Adds a mirror that the previous daemon has left to the list, and begins to take it over. */
void mirror_inherit(struct mirror_list *list, struct host *host, uint32_t number,
		    const struct standing_mirror *standing);

/* Removes the mirror from its list, and frees it. */
void mirror_free(struct mirror *mirror);

struct mirror *mirror_next(const struct mirror *mirror);

#define MIRROR_FOREACH(each, list) for ((each) = LIST_FIRST(list); (each) != NULL; (each) = mirror_next(each))

/*
 * These return the matching mirror, or NULL. `name` may also be a UUID. An activation that is still searching
 * for its disks matches only if no other mirror does, because it may turn out to be for a different mirror.
 */
struct mirror *mirror_by_name(const struct mirror_list *list, const char *name);
struct mirror *mirror_by_id(const struct mirror_list *list, const struct uuid *id);
struct mirror *mirror_by_token(const struct mirror_list *list, uint64_t token);

/*
 * Returns the mirror with the UUID in a log request, or NULL. It moves that mirror to the front of the list
 * to speed up the next lookup, because the kernel uses few mirrors at a time.
 */
struct mirror *mirror_by_log(struct mirror_list *list, const char *id_text);

/* --- events; call mirror_advance() after each --- */

/*
 * Handles a log request. Returns true if the request was answered and nothing else can have changed, so that
 * the caller may skip mirror_advance().
 */
bool mirror_handle_request(struct mirror *mirror, const struct ulog_request *request);

void mirror_handle_io(struct mirror *mirror, const struct event *event);
void mirror_handle_tables(struct mirror *mirror, const struct event *event);
void mirror_handle_health(struct mirror *mirror, const struct event *event);
void mirror_handle_healed(struct mirror *mirror, const struct event *event);
void mirror_handle_idle(struct mirror *mirror, const struct event *event);

/*
 * mirror_distrust_tables() handles EVENT_DISTRUST: log requests may have failed in the kernel, so a table may
 * have written to only one leg (hazard K21). mirror_distrust_is_stored() is true once the disks record that
 * the legs may differ for this reason.
 */
void mirror_distrust_tables(struct mirror *mirror, struct distrust distrust);
bool mirror_distrust_is_stored(const struct mirror *mirror);

/*
 * Handles the result of a search for disks. Returns false if the mirror has not taken the disks, so that the
 * caller must close them.
 */
bool mirror_handle_found(struct mirror *mirror, const struct event *event);

/* Returns NULL if the command has been or will be answered; otherwise the reason why it is refused. */
const char *mirror_handle_command(struct mirror *mirror, const struct control_request *command,
				  uint64_t token);
void mirror_handle_command_end(struct mirror *mirror, uint64_t token);

/* Takes a sample of the kernel's I/O statistics. Unlike the other events, it needs no mirror_advance(). */
void mirror_handle_sample(struct mirror *mirror, uint64_t now_ns, const struct io_sample *sample);

/* --- stepping --- */

/* Takes all steps that the mirror's modules can take now. */
void mirror_advance(struct mirror *mirror);

/* Returns the time at which mirror_advance() must be called even if no event arrives. */
uint64_t mirror_wake_ns(const struct mirror *mirror);
void mirror_wake_now(struct mirror *mirror);

/*
 * Returns a number that changes when a timer is armed, or the core requests an action such as disk I/O (an
 * effect). Invariants compare it before and after a read-only function, such as the status, to check that the
 * function has done neither.
 */
uint64_t mirror_side_effects(const struct mirror *mirror);
uint64_t mirror_list_side_effects(const struct mirror_list *list);

/* --- for the status and the broadcasts --- */

const struct context *mirror_context(const struct mirror *mirror);
const struct devices *mirror_devices(const struct mirror *mirror);
uint64_t mirror_lost_writes_s(const struct mirror *mirror);
uint64_t mirror_routed_regions(const struct mirror *mirror);
enum read_reason mirror_read_reason(const struct mirror *mirror);
enum site_state mirror_site_state(const struct mirror *mirror, leg_set_t hung);
const struct io_health *mirror_io_health(const struct mirror *mirror);
const struct copier *mirror_copier(const struct mirror *mirror);

const struct survivor *mirror_survivor(const struct mirror *mirror);
const struct reservation *mirror_reservation(const struct mirror *mirror);
const struct upkeep_parts *mirror_upkeep(const struct mirror *mirror);

/*
 * Returns the path of a failed leg's disk if that disk was modified independently (split brain); otherwise an
 * empty string.
 */
const char *mirror_diverged_disk(const struct mirror *mirror, unsigned leg);

/* Returns the path at which this node can read the disk of a failed leg, or an empty string if it cannot. */
const char *mirror_returned_disk(const struct mirror *mirror, unsigned leg);

bool mirror_is_standby(const struct mirror *mirror);

/*
 * True if the mirror is still active, but this node is overdue with its part in a leg change, normally
 * because it lacks a disk. The node halts its I/O only if that lets another node continue (halt.h).
 */
bool mirror_is_isolated(const struct mirror *mirror);

/*
 * Returns since when this node's I/O has been halted or hung while another node can serve the mirror; 0 if
 * that is not the case.
 */
uint64_t mirror_stranded_since_ns(const struct mirror *mirror);

/* What an activation is waiting for, and since when. */
struct condition mirror_wait(const struct mirror *mirror);
uint64_t mirror_wait_since_ns(const struct mirror *mirror);
/* True if the activation waits because of a problem, and not just for one of its routine steps. */
bool mirror_is_blocked(const struct mirror *mirror);

/* A summary of the kernel's log requests that have not been answered yet. */
struct request_summary {
	unsigned count;
	uint64_t oldest_ns; /* when the oldest unanswered request arrived */
	/* The node whose resync lock has blocked the oldest unanswered request, or NODE_NONE. */
	node_id_t blocked_by;
};
/* Checks whether another program has changed the mirror's devices; see devices_inspect(). */
void mirror_inspect_devices(struct mirror *mirror, const struct event *result, inspect_fn *inspect);

/* `counter` is the result of a discards_fn. */
void mirror_count_discards(struct mirror *mirror, uint32_t counter);

/*
 * True if the daemon could exit now without making its successor resync the marked regions; see
 * core_hand_over().
 */
bool mirror_can_hand_over(const struct mirror *mirror);

struct request_summary mirror_requests(const struct mirror *mirror);

/*
 * True while this node writes the slot header which records that it has taken over another node's slot. This
 * node does not complete its checkpoint broadcast until that write has ended, so a returning node waits
 * before it reads whether its slot was taken over. The result is false while a disk is failing, because all
 * nodes read the headers during the leg change that follows.
 */
bool mirror_is_recording_recovery(const struct mirror *mirror);

struct record_visibility mirror_visibility_record(const struct mirror *mirror);
struct record_latency mirror_latency_record(const struct mirror *mirror);

#endif
