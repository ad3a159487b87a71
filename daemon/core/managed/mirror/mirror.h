/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One managed mirror on this node. It owns the modules in the other folders, steps them, and routes events to them.
 *
 * Each module has a function *_advance() that examines the current state and takes the next step, if there is one. A folder uses
 * only those before it: metadata, discovery, intent, dm, resync, legs, faults, upkeep.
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

/* Add a mirror to the list, and begin to activate it. `command` gets the answer. */
void mirror_activate(struct mirror_list *list, struct host *host, uint32_t number,
		     const struct control_request *command, uint64_t token);

/* The same for a mirror of a previous daemon. */
void mirror_inherit(struct mirror_list *list, struct host *host, uint32_t number,
		    const struct standing_mirror *standing);

/* Also removes it from its list. */
void mirror_free(struct mirror *mirror);

struct mirror *mirror_next(const struct mirror *mirror);

#define MIRROR_FOREACH(each, list) for ((each) = LIST_FIRST(list); (each) != NULL; (each) = mirror_next(each))

/* `name` may be a UUID. An activation that still searches for its disks comes last: it may be about another mirror. */
struct mirror *mirror_by_name(const struct mirror_list *list, const char *name);
struct mirror *mirror_by_id(const struct mirror_list *list, const struct uuid *id);
struct mirror *mirror_by_token(const struct mirror_list *list, uint64_t token);

/* By the UUID in a request of the kernel. Moves the mirror to the front, because the kernel uses few at a time. */
struct mirror *mirror_by_log(struct mirror_list *list, const char *id_text);

/* --- events; call mirror_advance() after each --- */

/* Returns true if the request was answered, and nothing else can have changed. */
bool mirror_handle_request(struct mirror *mirror, const struct ulog_request *request);

void mirror_handle_io(struct mirror *mirror, const struct event *event);
void mirror_handle_tables(struct mirror *mirror, const struct event *event);
void mirror_handle_health(struct mirror *mirror, const struct event *event);
void mirror_handle_healed(struct mirror *mirror, const struct event *event);
void mirror_handle_idle(struct mirror *mirror, const struct event *event);

/* See EVENT_DISTRUST and core_distrust_is_stored(). */
void mirror_distrust_tables(struct mirror *mirror, struct distrust distrust);
bool mirror_distrust_is_stored(const struct mirror *mirror);

/* Returns false if the caller must close the disks. */
bool mirror_handle_found(struct mirror *mirror, const struct event *event);

/* Returns NULL if the command is or will be answered, or why it is refused. */
const char *mirror_handle_command(struct mirror *mirror, const struct control_request *command,
				  uint64_t token);
void mirror_handle_command_end(struct mirror *mirror, uint64_t token);

/* Needs no mirror_advance(). */
void mirror_handle_sample(struct mirror *mirror, uint64_t now_ns, const struct io_sample *sample);

/* --- stepping --- */

/* Take all steps that are possible now. */
void mirror_advance(struct mirror *mirror);

/* When to advance it again without an event. */
uint64_t mirror_wake_ns(const struct mirror *mirror);
void mirror_wake_now(struct mirror *mirror);

/* A number that changes when a timer is armed or an effect is emitted. A query must leave it as it is. */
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

/* The path of the failed leg's disk if that was modified independently; otherwise empty. */
const char *mirror_diverged_disk(const struct mirror *mirror, unsigned leg);

/* The path at which this node can read the disk of that failed leg; otherwise empty. */
const char *mirror_returned_disk(const struct mirror *mirror, unsigned leg);

bool mirror_is_standby(const struct mirror *mirror);

/* The mirror is active, and waits for a disk that a leg change needs (halt.h). */
bool mirror_is_isolated(const struct mirror *mirror);

/* Since when I/O has been suspended here while another node serves the mirror; 0 if that is not so. */
uint64_t mirror_stranded_since_ns(const struct mirror *mirror);

/* What an activation is waiting for, and since when. */
struct condition mirror_wait(const struct mirror *mirror);
uint64_t mirror_wait_since_ns(const struct mirror *mirror);
bool mirror_is_blocked(const struct mirror *mirror); /* see lifecycle_is_blocked() */

/* The kernel's requests that are not answered yet. */
struct request_summary {
	unsigned count;
	uint64_t oldest_ns;   /* when the oldest one arrived */
	node_id_t blocked_by; /* the node whose range lock has blocked it; NODE_NONE: none */
};
/* See devices_inspect(). */
void mirror_inspect_devices(struct mirror *mirror, const struct event *result, inspect_fn *inspect);

/* See core_hand_over(). */
bool mirror_can_hand_over(const struct mirror *mirror);

struct request_summary mirror_requests(const struct mirror *mirror);

/*
 * The slot header that records a recovery is being written. This node's broadcast is incomplete until then, so a returning node
 * waits before it reads whether its slot was recovered. False while a disk fails: all nodes read the headers during that leg change.
 */
bool mirror_is_recording_recovery(const struct mirror *mirror);

struct record_visibility mirror_visibility_record(const struct mirror *mirror);
struct record_latency mirror_latency_record(const struct mirror *mirror);

#endif
