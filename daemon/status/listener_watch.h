/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Watches for other listeners on the netlink group of the log, and for the requests that they make fail (hazard K21). A listener
 * alone is only reported. Failed requests also make the daemon distrust the kernel's tables, and lost kernel messages make it suspect them.
 */
#ifndef DAEMON_STATUS_LISTENER_WATCH_H
#define DAEMON_STATUS_LISTENER_WATCH_H

#include <json-c/json.h>

#include "daemon/core/managed/status.h"

struct listener_watch;

/* Texts are borrowed for the life of the watch. */
struct listener_watch_config {
	int kernel_log_fd; /* non-blocking /dev/kmsg, which the watch takes over; negative if it cannot be read */
	const char *proc, *run_dir;
	uint64_t boot;
	uint64_t own_inode; /* of the daemon's netlink socket */
	bool group_is_open; /* this kernel lets any user subscribe */
};

struct listener_watch *listener_watch_new(const struct listener_watch_config *config);

/* All following functions accept NULL, which watches nothing. */
void listener_watch_free(struct listener_watch *watch);

/* Read the kernel log. Returns true if a table may have written to one leg since the last call, and then sets `ret_distrust`. */
bool listener_watch_check(struct listener_watch *watch, uint64_t now_ns, struct distrust *ret_distrust);

/* Every table that had to be distrusted has recorded that, so the next daemon need not do it again. */
void listener_watch_acknowledge(struct listener_watch *watch);

/* Call once a second. Takes the result of the last search for listeners, and starts the next. */
void listener_watch_poll(struct listener_watch *watch);

/* Set the node's problem, unless it has one. */
void listener_watch_explain(const struct listener_watch *watch, uint64_t now_ns,
			    struct status_trouble *trouble);

void listener_watch_add_json(const struct listener_watch *watch, struct json_object *status);

#endif
