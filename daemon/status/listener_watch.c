/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/listener_watch.h"

#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/memory.h"
#include "common/printable.h"
#include "daemon/port/control/json_add.h"
#include "daemon/port/kernel/send_failures.h"
#include "daemon/port/kernel/subscribers.h"
#include "daemon/port/port.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/log.h"
#include "daemon/status/external_advice.h"

/* A failure stays in the status for long enough that a monitoring system sees it, however short the resync is. */
#define REPORT_NS (600 * CORE_NS_PER_S)
#define LOG_NS	  (60 * CORE_NS_PER_S)

/* The kernel logs a failure right after it has sent the request, unless its thread is preempted in between. */
#define MESSAGE_DELAY_NS (10 * CORE_NS_PER_S)

#define WHO_BYTES 128

/* Users decide how many sockets and processes there are to read, so a thread without real-time priority does it. */
struct search {
	pthread_t thread;
	const char *proc;
	uint64_t own_inode;
	struct subscribers subscribers;
};

struct listener_watch {
	struct listener_watch_config config;
	struct send_failures *failures; /* NULL without the kernel log */
	struct search *running;		/* NULL: none */
	struct subscribers latest, reported;
	bool has_dropped; /* a listener's buffer has overflowed since the last check */
	uint64_t failed_requests;
	uint64_t report_until_ns, next_log_ns;
	uint64_t gap_until_ns; /* a gap in the kernel log is reported */
	uint64_t first_check_ns, last_check_ns;
	const char *evidence; /* of the last failure */
};

struct listener_watch *listener_watch_new(const struct listener_watch_config *config)
{
	struct listener_watch *watch = memory_new(sizeof(*watch));

	watch->config = *config;
	if (config->kernel_log_fd >= 0)
		watch->failures = send_failures_new(config->kernel_log_fd, config->run_dir, config->boot);
	return watch;
}

void listener_watch_free(struct listener_watch *watch)
{
	struct timespec deadline = clock_deadline(CLOCK_REALTIME, NS_PER_S);

	if (watch == NULL)
		return;
	/* A search that takes longer keeps its memory until the process ends. */
	if (watch->running != NULL && pthread_timedjoin_np(watch->running->thread, NULL, &deadline) == 0)
		free(watch->running);
	send_failures_free(watch->failures);
	free(watch);
}

/* --- listeners --- */

static void *search_run(void *argument)
{
	struct search *search = argument;

	(void)pthread_setschedparam(pthread_self(), SCHED_OTHER, &(struct sched_param){0});
	subscribers_update(search->proc, search->own_inode, &search->subscribers);
	return NULL;
}

static const char *describe(const struct subscribers *subscribers, char ret_text[WHO_BYTES])
{
	char name[PRINTABLE_BYTES(sizeof(subscribers->name))];

	if (subscribers->pid == 0)
		return "an unidentified process";
	(void)snprintf(ret_text, WHO_BYTES, "process %d (%s) of user %u", subscribers->pid,
		       printable(subscribers->name, name, sizeof(name)), subscribers->uid);
	return ret_text;
}

static void take_result(struct listener_watch *watch, const struct subscribers *found)
{
	/* The socket of a process that is just ending, such as a previous daemon, has no holder. It is gone by the next search. */
	bool is_certain = found->count == 0 || found->pid != 0 || watch->latest.count > 0;
	char who[WHO_BYTES];

	watch->has_dropped |= found->count > 0 && found->drops > 0 && found->drops != watch->latest.drops;
	watch->latest = *found;
	if (!is_certain)
		return;
	if (found->count > 0 && watch->reported.count == 0)
		log_write(LOG_WARNING, "%s has subscribed to the kernel's log requests",
			  describe(found, who));
	watch->reported = *found;
}

void listener_watch_poll(struct listener_watch *watch)
{
	struct search *search;

	if (watch == NULL ||
	    (watch->running != NULL && pthread_tryjoin_np(watch->running->thread, NULL) != 0))
		return;
	if (watch->running != NULL)
		take_result(watch, &watch->running->subscribers);
	free(watch->running);
	search = watch->running = memory_new(sizeof(*search));
	*search = (struct search){.proc = watch->config.proc,
				  .own_inode = watch->config.own_inode,
				  .subscribers = watch->latest};
	if (port_thread_start(search_run, search, &search->thread) != 0) {
		free(search);
		watch->running = NULL;
	}
}

/* --- failed requests --- */

static void note_failure(struct listener_watch *watch, uint64_t now_ns, const char *evidence)
{
	watch->evidence = evidence;
	watch->report_until_ns = now_ns + REPORT_NS;
	if (now_ns < watch->next_log_ns)
		return;
	watch->next_log_ns = now_ns + LOG_NS;
	log_write(LOG_ERR, "%s", evidence);
}

/* When the requests were sent whose messages are new. 0 if a previous daemon may have received them. */
static uint64_t unchecked_since_ns(const struct listener_watch *watch)
{
	return watch->last_check_ns > watch->first_check_ns + MESSAGE_DELAY_NS
		   ? watch->last_check_ns - MESSAGE_DELAY_NS
		   : 0;
}

bool listener_watch_check(struct listener_watch *watch, uint64_t now_ns, struct distrust *ret_distrust)
{
	struct send_failures_found found = {0};
	bool has_gap, has_drops;

	if (watch == NULL)
		return false;
	if (watch->failures != NULL)
		found = send_failures_read(watch->failures);
	has_gap = found.overrun && (watch->config.group_is_open || watch->latest.count > 0);
	/* Where the kernel log is missing, the drops of a listener take its place. */
	has_drops = watch->has_dropped && (watch->failures == NULL || has_gap);
	*ret_distrust = (struct distrust){.is_suspicion = found.requests == 0 && !has_drops,
					  .since_ns = found.undelivered || watch->failures == NULL
							  ? 0
							  : unchecked_since_ns(watch)};
	watch->has_dropped = false;
	watch->failed_requests += found.requests;
	watch->last_check_ns = now_ns;
	if (watch->first_check_ns == 0)
		watch->first_check_ns = now_ns;
	if (found.requests > 0)
		note_failure(
		    watch, now_ns,
		    "log requests of the kernel have failed, which another listener on their netlink "
		    "group can cause");
	else if (has_drops)
		note_failure(watch, now_ns,
			     "log requests of the kernel may have failed, because another listener on "
			     "their netlink group has dropped some");
	else if (has_gap)
		watch->gap_until_ns = now_ns + REPORT_NS;
	return found.harmful || has_drops || has_gap;
}

void listener_watch_acknowledge(struct listener_watch *watch)
{
	if (watch != NULL && watch->failures != NULL)
		send_failures_save_position(watch->failures);
}

/* --- the status --- */

static void advise_on_holder(pid_t pid, struct status_trouble *trouble)
{
	if (pid == 0)
		advise_node(trouble, NEXT_FIND_LISTENER, 0);
	else
		advise_node(trouble,
			    pid == SERVICE_MANAGER_PID ? NEXT_FIND_LISTENING_UNIT : NEXT_END_LISTENER,
			    (unsigned)pid);
}

void listener_watch_explain(const struct listener_watch *watch, uint64_t now_ns,
			    struct status_trouble *trouble)
{
	char who[WHO_BYTES];
	bool has_failed;

	if (watch == NULL || trouble->reason != REASON_NONE)
		return;
	has_failed = now_ns < watch->report_until_ns;
	if (watch->reported.count > 0) {
		status_explain(trouble, REASON_LISTENER, "%s listens to the kernel's log requests, %s",
			       describe(&watch->reported, who),
			       has_failed ? "and some have failed. Mirrors may lack redundancy until it has "
					    "ended and they are resynced"
					  : "and can make them fail");
		advise_on_holder(watch->reported.pid, trouble);
	} else if (has_failed) {
		status_explain(trouble, REASON_LISTENER,
			       "%s. Mirrors that may have written to one leg need a full resync",
			       watch->evidence);
		advise_node(trouble, NEXT_READ_FAILED_REQUESTS, 0);
	} else if (now_ns < watch->gap_until_ns) {
		status_explain(trouble, REASON_LISTENER,
			       "kernel messages were lost, which could hide failed log requests. Mirrors "
			       "that were being written are resynced as a precaution");
		advise_node(trouble, NEXT_ENLARGE_KERNEL_LOG, 0);
	}
}

void listener_watch_add_json(const struct listener_watch *watch, struct json_object *status)
{
	static const struct listener_watch nothing;
	struct json_object *listeners = json_object_new_object();

	if (watch == NULL)
		watch = &nothing;
	number_add(listeners, "sockets", watch->reported.count);
	number_add(listeners, "failed_requests", watch->failed_requests);
	flag_add(listeners, "kernel_log", watch->failures != NULL);
	if (watch->reported.pid != 0) {
		number_add(listeners, "pid", (uint64_t)watch->reported.pid);
		number_add(listeners, "uid", watch->reported.uid);
	}
	json_object_object_add(status, "listeners", listeners);
}
