/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/dlm_lockspace.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/queue.h>
#include <unistd.h>

#include <libdlm.h>

#include "daemon/core/backoff.h"
#include "daemon/port/cluster/dlm_join.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/log.h"

#define NAME_BYTES	 32 /* DLM_RESNAME_MAXLEN is 64 */
#define RETRY_MS	 1000
#define FIRST_BACKOFF_MS 4
#define CLOSE_TIMEOUT_MS 1000
/* Leaving the lockspace involves the other nodes, and DLM can be stopped only afterwards. This must be shorter than
 * TimeoutStopSec= of the unit. */
#define LEAVE_TIMEOUT_MS 3000
#define TEXT_BYTES	 200
#define FIRST_FD	 3

/* Messages between the loop and the thread of the lockspace. */
enum message_type {
	MESSAGE_HOLD, /* to the thread, like the next three */
	MESSAGE_RELEASE,
	MESSAGE_WATCH,
	MESSAGE_UNWATCH,
	MESSAGE_HELD, /* to the loop, like the next two */
	MESSAGE_GRANTED,
	MESSAGE_LOG
};

struct message {
	TAILQ_ENTRY(message) entry;
	enum message_type type;
	enum fence_lock kind;
	uint64_t sequence; /* MESSAGE_HOLD, MESSAGE_HELD */
	node_id_t node;	   /* MESSAGE_WATCH, MESSAGE_UNWATCH, MESSAGE_GRANTED */
	uint64_t boot;
	bool probe;
	int priority; /* MESSAGE_LOG */
	char text[TEXT_BYTES];
};
TAILQ_HEAD(messages, message);

/* What the thread waits for. */
enum wait { WAIT_NOTHING, WAIT_QUORUM, WAIT_PREVIOUS, WAIT_LOCKSPACE, WAIT_MODULE, WAIT_LOCK };

/* A request for the lock of another node. Belongs to the thread. */
struct watch {
	TAILQ_ENTRY(watch) entry;
	struct dlm_lockspace *space;
	enum fence_lock kind;
	node_id_t node;
	uint64_t boot;
	bool probe;	 /* the node may simply be idle */
	uint64_t due_ns; /* of the first request */
	struct dlm_lksb lksb;
	bool queued;	/* an AST will come */
	bool cancelled; /* the loop has ended the watch */
	bool granted;	/* the lock must be released; if `queued`, that is in progress */
};

/* One of this node's own locks. Belongs to the thread. */
struct hold {
	struct dlm_lockspace *space;
	enum fence_lock kind;
	bool wanted, held;
	bool queued; /* an AST will come */
	uint64_t sequence;
	int backoff_ms;
	struct dlm_lksb lksb;
};

struct dlm_lockspace {
	struct port_config config;
	node_id_t node;
	struct dlm_lockspace_calls calls;

	pthread_t thread;
	int to_thread_fd, to_loop_fd; /* eventfds: there are messages */
	pthread_mutex_t mutex;	      /* guards the members up to `wait` */
	pthread_cond_t changed;
	struct messages to_thread, to_loop;
	bool join_allowed, quorate, stop, ended;
	enum wait wait;

	/* Only the thread uses these. */
	dlm_lshandle_t handle;
	int retry_ms; /* until the next thread_retry() */
	struct hold holds[FENCE_LOCKS];
	TAILQ_HEAD(watches, watch) watches;
};

/* --- message queues --- */

static void wake(int fd)
{
	uint64_t one = 1;

	/* Fails only when the counter is full: the other side has something to read then. */
	if (write(fd, &one, sizeof(one)) != (ssize_t)sizeof(one))
		return;
}

static void enqueue(struct dlm_lockspace *space, struct messages *messages, int fd,
		    const struct message *content)
{
	struct message *message = port_alloc(sizeof(*message));

	*message = *content;
	pthread_mutex_lock(&space->mutex);
	TAILQ_INSERT_TAIL(messages, message, entry);
	pthread_mutex_unlock(&space->mutex);
	wake(fd);
}

static bool dequeue(struct dlm_lockspace *space, struct messages *messages, struct message *ret_message)
{
	struct message *message;

	pthread_mutex_lock(&space->mutex);
	message = TAILQ_FIRST(messages);
	if (message != NULL)
		TAILQ_REMOVE(messages, message, entry);
	pthread_mutex_unlock(&space->mutex);
	if (message == NULL)
		return false;
	*ret_message = *message;
	free(message);
	return true;
}

static void send_to_loop(struct dlm_lockspace *space, const struct message *message)
{
	enqueue(space, &space->to_loop, space->to_loop_fd, message);
}

/* The thread has closed the descriptor of the log, so the loop writes its lines. */
__attribute__((format(printf, 3, 4))) static void thread_log(struct dlm_lockspace *space, int priority,
							     const char *format, ...)
{
	struct message message = {.type = MESSAGE_LOG, .priority = priority};
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(message.text, sizeof(message.text), format, arguments);
	va_end(arguments);
	send_to_loop(space, &message);
}

static void wait_set(struct dlm_lockspace *space, enum wait wait)
{
	pthread_mutex_lock(&space->mutex);
	space->wait = wait;
	pthread_mutex_unlock(&space->mutex);
}

/* --- the thread: own lock --- */

/* A node's lock is released before its next boot can acquire it. The name therefore needs no boot ID, and
 * peers can request the lock of a node whose boot ID they do not know. */
static size_t lock_name(char ret_name[NAME_BYTES], enum fence_lock kind, node_id_t node)
{
	return (size_t)snprintf(ret_name, NAME_BYTES, "%s.%u",
				kind == FENCE_LOCK_MANAGED ? "node" : "external", node);
}

/* Report WAIT_LOCK while any wanted lock is not held. */
static void wait_update(struct dlm_lockspace *space)
{
	enum wait wait = WAIT_NOTHING;

	for (const struct hold *hold = space->holds; hold < space->holds + FENCE_LOCKS; hold++)
		if (hold->wanted && (!hold->held || hold->queued))
			wait = WAIT_LOCK;
	wait_set(space, wait);
}

static void hold_report(struct hold *hold)
{
	const struct message message = {.type = MESSAGE_HELD, .kind = hold->kind, .sequence = hold->sequence};

	hold->held = true;
	wait_update(hold->space);
	send_to_loop(hold->space, &message);
}

static void hold_release(struct hold *hold)
{
	if (!hold->held || hold->queued)
		return;
	hold->queued = true;
	if (dlm_ls_unlock(hold->space->handle, hold->lksb.sb_lkid, 0, &hold->lksb, hold) != 0) {
		hold->queued = false;
		thread_log(hold->space, LOG_ERR, "dlm: cannot release the lock of this node: %s",
			   strerror(errno));
	}
}

static void hold_try(struct hold *hold);

/* Another node's watch has the lock for a moment, or a killed daemon that cannot finish exiting still has it.
 * The delay grows, so the first case costs little time and the second little work. */
static void hold_back_off(struct hold *hold)
{
	if (hold->backoff_ms < hold->space->retry_ms)
		hold->space->retry_ms = hold->backoff_ms;
	hold->backoff_ms = (int)backoff_double(hold->backoff_ms, FIRST_BACKOFF_MS, RETRY_MS);
}

/* The AST of a lock or an unlock. */
static void on_hold(void *argument)
{
	struct hold *hold = argument;
	int status = hold->lksb.sb_status;

	hold->queued = false;
	if (hold->held) {
		/* The unlock has completed. A new request may have arrived meanwhile. */
		hold->held = false;
		hold_try(hold);
	} else if (status == EAGAIN || status == -EAGAIN) {
		hold_back_off(hold);
	} else if (status != 0) {
		thread_log(hold->space, LOG_ERR, "dlm: cannot acquire the lock of this node: status %d",
			   status);
	} else if (hold->wanted) {
		hold_report(hold);
	} else {
		hold->held = true;
		hold_release(hold);
	}
}

static int hold_request(struct hold *hold, uint32_t flags)
{
	char name[NAME_BYTES];
	size_t size = lock_name(name, hold->kind, hold->space->node);

	return dlm_ls_lock(hold->space->handle, LKM_EXMODE, &hold->lksb, LKF_PERSISTENT | flags, name,
			   (unsigned)size, 0, on_hold, hold, NULL, NULL);
}

/* Take over the orphan lock of a previous daemon. Returns true on success; no AST follows in that case. */
static bool hold_adopt(struct hold *hold)
{
	if (hold_request(hold, LKF_ORPHAN) != 0)
		return false;
	thread_log(hold->space, LOG_DEBUG, "dlm: took over the lock of a previous daemon of this boot");
	return true;
}

static void hold_try(struct hold *hold)
{
	if (!hold->wanted || hold->queued)
		return;
	if (hold->held || hold_adopt(hold)) {
		hold_report(hold);
		return;
	}
	hold->queued = true;
	if (hold_request(hold, LKF_NOQUEUE) != 0) {
		hold->queued = false;
		thread_log(hold->space, LOG_ERR, "dlm: cannot acquire the lock of this node: %s",
			   strerror(errno));
	}
}

/* --- the thread: locks of other nodes --- */

static void watch_free(struct watch *watch)
{
	TAILQ_REMOVE(&watch->space->watches, watch, entry);
	free(watch);
}

/* Other nodes wait for the same lock, and its owner cannot return without it. So thread_retry() repeats a failed call. */
static void watch_release(struct watch *watch)
{
	watch->queued = dlm_ls_unlock(watch->space->handle, watch->lksb.sb_lkid, 0, &watch->lksb, watch) == 0;
	if (!watch->queued)
		thread_log(watch->space, LOG_ERR, "dlm: cannot release the lock of node %u: %s", watch->node,
			   strerror(errno));
}

/* The AST of a lock, an unlock or a cancel. The loop cancels a watch when it accepts the grant. If it
 * ignores the grant, thread_retry() requests the lock again. */
static void on_watch(void *argument)
{
	struct watch *watch = argument;
	struct dlm_lockspace *space = watch->space;
	const struct message granted = {.type = MESSAGE_GRANTED,
					.kind = watch->kind,
					.node = watch->node,
					.boot = watch->boot,
					.probe = watch->probe};

	if (watch->granted || watch->lksb.sb_status != 0) {
		watch->queued = watch->granted = false;
		if (watch->cancelled)
			watch_free(watch);
		return;
	}
	watch->granted = true;
	if (!watch->cancelled)
		send_to_loop(space, &granted);
	watch_release(watch);
}

static void watch_try(struct watch *watch)
{
	struct dlm_lockspace *space = watch->space;
	char name[NAME_BYTES];
	size_t size = lock_name(name, watch->kind, watch->node);
	/* Shared, so that the probes of several nodes do not wait for each other. */
	uint32_t mode = watch->probe ? LKM_PRMODE : LKM_EXMODE;

	watch->queued = true;
	if (dlm_ls_lock(space->handle, mode, &watch->lksb, 0, name, (unsigned)size, 0, on_watch, watch, NULL,
			NULL) != 0) {
		watch->queued = false;
		thread_log(space, LOG_ERR, "dlm: cannot request the lock of node %u: %s", watch->node,
			   strerror(errno));
	}
}

static struct watch *watch_find(struct dlm_lockspace *space, const struct message *message)
{
	struct watch *watch;

	TAILQ_FOREACH (watch, &space->watches, entry)
		if (watch->kind == message->kind && watch->node == message->node &&
		    watch->boot == message->boot && !watch->cancelled)
			return watch;
	return NULL;
}

static void watch_add(struct dlm_lockspace *space, const struct message *message)
{
	struct watch *watch;

	if (watch_find(space, message) != NULL)
		return;
	watch = port_alloc(sizeof(*watch));
	watch->space = space;
	watch->kind = message->kind;
	watch->node = message->node;
	watch->boot = message->boot;
	watch->probe = message->probe || message->kind == FENCE_LOCK_EXTERNAL;
	TAILQ_INSERT_TAIL(&space->watches, watch, entry);
	/* A watch follows a membership change at once, so thread_retry() makes the request. Linux 6.1 loses one that is made after
	 * DLM has closed its connection to the absent node and before it has stopped the lockspace, and crashes when it is closed. */
	watch->due_ns = clock_ns(CLOCK_MONOTONIC) + RETRY_MS * NS_PER_MS;
}

static void watch_remove(struct dlm_lockspace *space, const struct message *message)
{
	struct watch *watch = watch_find(space, message);

	if (watch == NULL)
		return;
	watch->cancelled = true;
	if (watch->granted)
		return;
	if (!watch->queued)
		watch_free(watch);
	/* When the lock was granted meanwhile the cancel fails, and on_watch() releases the lock. */
	else
		(void)dlm_ls_unlock(space->handle, watch->lksb.sb_lkid, LKF_CANCEL, &watch->lksb, watch);
}

/* --- the thread: joining, polling and leaving --- */

static void handle_request(struct dlm_lockspace *space, const struct message *message)
{
	struct hold *hold = &space->holds[message->kind];

	switch (message->type) {
	case MESSAGE_HOLD:
		hold->wanted = true;
		hold->sequence = message->sequence;
		hold->backoff_ms = FIRST_BACKOFF_MS;
		wait_update(space);
		hold_try(hold);
		break;
	case MESSAGE_RELEASE:
		hold->wanted = false;
		wait_update(space);
		hold_release(hold);
		break;
	case MESSAGE_WATCH: watch_add(space, message); break;
	case MESSAGE_UNWATCH: watch_remove(space, message); break;
	case MESSAGE_HELD:
	case MESSAGE_GRANTED:
	case MESSAGE_LOG: break; /* never sent to the thread */
	}
}

static void handle_requests(struct dlm_lockspace *space)
{
	struct message message;

	while (dequeue(space, &space->to_thread, &message))
		handle_request(space, &message);
}

/* Retry failed requests, and issue those that had to wait for the opposite operation to complete. */
static void thread_retry(struct dlm_lockspace *space)
{
	struct watch *watch;

	space->retry_ms = RETRY_MS;
	for (struct hold *hold = space->holds; hold < space->holds + FENCE_LOCKS; hold++) {
		if (!hold->held)
			hold_try(hold);
		if (!hold->wanted)
			hold_release(hold);
	}
	TAILQ_FOREACH (watch, &space->watches, entry)
		if (!watch->queued && watch->granted)
			watch_release(watch);
		else if (!watch->queued && clock_ns(CLOCK_MONOTONIC) >= watch->due_ns)
			watch_try(watch);
}

static bool stop_requested(struct dlm_lockspace *space)
{
	bool stop;

	pthread_mutex_lock(&space->mutex);
	stop = space->stop;
	pthread_mutex_unlock(&space->mutex);
	return stop;
}

/* Returns false when the thread has to end. */
static bool thread_poll(struct dlm_lockspace *space)
{
	struct pollfd fds[2] = {{.fd = dlm_ls_get_fd(space->handle), .events = POLLIN},
				{.fd = space->to_thread_fd, .events = POLLIN}};
	uint64_t times;

	if (poll(fds, 2, space->retry_ms) == 0)
		thread_retry(space);
	if ((fds[1].revents & POLLIN) != 0 && read(space->to_thread_fd, &times, sizeof(times)) < 0)
		return true;
	handle_requests(space);
	if ((fds[0].revents & POLLIN) != 0)
		(void)dlm_dispatch(fds[0].fd);
	return !stop_requested(space);
}

/*
 * Give the thread a descriptor table with only the descriptors that it uses. The thread may hang in a stopped
 * lockspace after the daemon was killed. With a shared table, corosync would still count that daemon as a
 * member, and the next daemon could not take its file locks.
 */
static void unshare_descriptors(struct dlm_lockspace *space)
{
	int low = space->to_thread_fd < space->to_loop_fd ? space->to_thread_fd : space->to_loop_fd;
	int high = space->to_thread_fd < space->to_loop_fd ? space->to_loop_fd : space->to_thread_fd;

	if (unshare(CLONE_FILES) != 0) {
		thread_log(space, LOG_WARNING, "dlm: cannot unshare the file descriptor table: %s",
			   strerror(errno));
		return;
	}
	if (low > FIRST_FD)
		(void)close_range(FIRST_FD, (unsigned)low - 1, 0);
	if (high > low + 1)
		(void)close_range((unsigned)low + 1, (unsigned)high - 1, 0);
	(void)close_range((unsigned)high + 1, ~0U, 0);
}

/* Ends early if quorum differs from `quorate`. Returns false when the thread has to end. */
static bool pause_between_attempts(struct dlm_lockspace *space, bool quorate)
{
	struct timespec deadline = clock_deadline(CLOCK_MONOTONIC, RETRY_MS * NS_PER_MS);
	bool stop;

	pthread_mutex_lock(&space->mutex);
	while (!space->stop && space->quorate == quorate &&
	       pthread_cond_timedwait(&space->changed, &space->mutex, &deadline) != ETIMEDOUT)
		;
	stop = space->stop;
	pthread_mutex_unlock(&space->mutex);
	return !stop;
}

/* A granted lock proves nothing unless dlm_controld runs with fencing enabled. Returns false when the thread
 * has to end. */
static bool wait_for_controld(struct dlm_lockspace *space)
{
	bool stop;

	pthread_mutex_lock(&space->mutex);
	while (!space->stop && !space->join_allowed)
		pthread_cond_wait(&space->changed, &space->mutex);
	stop = space->stop;
	pthread_mutex_unlock(&space->mutex);
	return !stop;
}

static enum dlm_join_result lockspace_try(struct dlm_lockspace *space, bool *ret_quorate)
{
	pthread_mutex_lock(&space->mutex);
	*ret_quorate = space->quorate;
	if (space->wait == WAIT_QUORUM && space->quorate)
		space->wait = WAIT_LOCKSPACE;
	pthread_mutex_unlock(&space->mutex);
	return dlm_join(DLM_PORT_LOCKSPACE, space->config.run_dir, *ret_quorate, &space->handle);
}

/* Returns false when the thread has to end before it is in the lockspace. */
static bool lockspace_join(struct dlm_lockspace *space)
{
	static const enum wait waits[] = {[DLM_JOIN_NO_QUORUM] = WAIT_QUORUM,
					  [DLM_JOIN_BUSY] = WAIT_PREVIOUS,
					  [DLM_JOIN_FAILED] = WAIT_MODULE};
	enum dlm_join_result result;
	bool logged = false, quorate;

	while ((result = lockspace_try(space, &quorate)) != DLM_JOIN_CREATED &&
	       result != DLM_JOIN_INHERITED) {
		if (result == DLM_JOIN_FAILED && !logged)
			thread_log(space, LOG_WARNING,
				   "dlm: cannot join the lockspace: %s. Is the kernel module dlm loaded? "
				   "Trying again once a second",
				   strerror(errno));
		logged |= result == DLM_JOIN_FAILED;
		wait_set(space, waits[result]);
		if (!pause_between_attempts(space, quorate))
			return false;
	}
	thread_log(space, LOG_DEBUG, "dlm: in lockspace " DLM_PORT_LOCKSPACE);
	/* Keep an orphan lock until its core releases it: the core may not know yet which mirrors exist. */
	for (struct hold *hold = space->holds;
	     result == DLM_JOIN_INHERITED && hold < space->holds + FENCE_LOCKS; hold++)
		hold->held = hold->wanted = hold_adopt(hold);
	wait_set(space, WAIT_NOTHING);
	return true;
}

static bool any_hold_queued(const struct dlm_lockspace *space)
{
	return space->holds[FENCE_LOCK_MANAGED].queued || space->holds[FENCE_LOCK_EXTERNAL].queued;
}

/* Stay in the lockspace while this node holds one of its locks, which means that it may still write. Otherwise
 * leave; DLM recovery on the other nodes discards this node's pending requests. */
static void lockspace_leave(struct dlm_lockspace *space)
{
	struct pollfd fd = {.fd = dlm_ls_get_fd(space->handle), .events = POLLIN};
	bool leave;

	/* The last message may be a release. */
	handle_requests(space);
	leave = !space->holds[FENCE_LOCK_MANAGED].wanted && !space->holds[FENCE_LOCK_EXTERNAL].wanted;
	while (any_hold_queued(space) && poll(&fd, 1, (leave ? LEAVE_TIMEOUT_MS : CLOSE_TIMEOUT_MS) / 2) > 0)
		(void)dlm_dispatch(fd.fd);
	for (const struct hold *hold = space->holds; hold < space->holds + FENCE_LOCKS; hold++)
		leave = leave && !hold->held && !hold->queued;
	if (!leave || dlm_release_lockspace(DLM_PORT_LOCKSPACE, space->handle, 1) != 0)
		(void)dlm_close_lockspace(space->handle);
}

static void *thread_run(void *argument)
{
	struct dlm_lockspace *space = argument;

	unshare_descriptors(space);
	if (wait_for_controld(space) && lockspace_join(space)) {
		while (thread_poll(space))
			;
		lockspace_leave(space);
	}
	pthread_mutex_lock(&space->mutex);
	space->ended = true;
	pthread_cond_broadcast(&space->changed);
	pthread_mutex_unlock(&space->mutex);
	return NULL;
}

/* --- the loop --- */

static void handle_reply(struct dlm_lockspace *space, const struct message *message)
{
	const struct dlm_peer_lock lock = {.kind = message->kind,
					   .node = message->node,
					   .boot = message->boot,
					   .probe = message->probe};

	switch (message->type) {
	case MESSAGE_LOG: log_write(message->priority, "%s", message->text); break;
	case MESSAGE_HELD: space->calls.held(space->calls.context, message->kind, message->sequence); break;
	case MESSAGE_GRANTED: space->calls.granted(space->calls.context, &lock); break;
	case MESSAGE_HOLD:
	case MESSAGE_RELEASE:
	case MESSAGE_WATCH:
	case MESSAGE_UNWATCH: break; /* never sent to the loop */
	}
}

static int32_t on_replies(int32_t fd, int32_t revents, void *data)
{
	struct dlm_lockspace *space = data;
	struct message message;
	uint64_t times;

	(void)revents;
	if (read(fd, &times, sizeof(times)) != (ssize_t)sizeof(times))
		return 0;
	while (dequeue(space, &space->to_loop, &message))
		handle_reply(space, &message);
	return 0;
}

void dlm_lockspace_allow_join(struct dlm_lockspace *space)
{
	pthread_mutex_lock(&space->mutex);
	space->join_allowed = true;
	pthread_cond_broadcast(&space->changed);
	pthread_mutex_unlock(&space->mutex);
}

void dlm_lockspace_set_quorate(struct dlm_lockspace *space, bool quorate)
{
	pthread_mutex_lock(&space->mutex);
	space->quorate = quorate;
	pthread_cond_broadcast(&space->changed);
	pthread_mutex_unlock(&space->mutex);
}

static void send_to_thread(struct dlm_lockspace *space, const struct message *message)
{
	enqueue(space, &space->to_thread, space->to_thread_fd, message);
}

void dlm_lockspace_hold(struct dlm_lockspace *space, enum fence_lock kind, uint64_t sequence)
{
	send_to_thread(space, &(struct message){.type = MESSAGE_HOLD, .kind = kind, .sequence = sequence});
}

void dlm_lockspace_release(struct dlm_lockspace *space, enum fence_lock kind)
{
	send_to_thread(space, &(struct message){.type = MESSAGE_RELEASE, .kind = kind});
}

void dlm_lockspace_set_watch(struct dlm_lockspace *space, const struct dlm_peer_lock *lock, bool watched)
{
	const struct message message = {.type = watched ? MESSAGE_WATCH : MESSAGE_UNWATCH,
					.kind = lock->kind,
					.node = lock->node,
					.boot = lock->boot,
					.probe = lock->probe};

	send_to_thread(space, &message);
}

const char *dlm_lockspace_problem(struct dlm_lockspace *space)
{
	static const char *const texts[] = {
	    [WAIT_QUORUM] = "waiting for quorum before joining the DLM lockspace. See corosync-quorumtool -s",
	    [WAIT_PREVIOUS] =
		"a previous daemon is still joining or leaving the DLM lockspace. See dlm_tool ls",
	    [WAIT_LOCKSPACE] =
		"waiting until all nodes have admitted this one to the DLM lockspace. See dlm_tool ls",
	    [WAIT_MODULE] = "this node cannot join the lockspace of DLM. Load the kernel module dlm",
	    [WAIT_LOCK] = "waiting for the lock of this node in DLM. See dlm_tool ls",
	};
	enum wait wait;

	pthread_mutex_lock(&space->mutex);
	wait = space->wait;
	pthread_mutex_unlock(&space->mutex);
	return texts[wait];
}

/* --- opening and closing --- */

static void lockspace_free(struct dlm_lockspace *space)
{
	struct watch *watch;
	struct message message;

	while (dequeue(space, &space->to_loop, &message))
		if (message.type == MESSAGE_LOG)
			log_write(message.priority, "%s", message.text);
	while (dequeue(space, &space->to_thread, &message))
		;
	while ((watch = TAILQ_FIRST(&space->watches)) != NULL)
		watch_free(watch);
	if (space->to_loop_fd >= 0)
		close(space->to_loop_fd);
	if (space->to_thread_fd >= 0)
		close(space->to_thread_fd);
	pthread_cond_destroy(&space->changed);
	pthread_mutex_destroy(&space->mutex);
	free(space);
}

static struct dlm_lockspace *lockspace_alloc(const struct port_config *config, node_id_t node)
{
	struct dlm_lockspace *space = port_alloc(sizeof(*space));
	pthread_condattr_t attributes;

	space->config = *config;
	space->node = node;
	space->wait = WAIT_LOCKSPACE;
	space->retry_ms = RETRY_MS;
	for (enum fence_lock kind = 0; kind < FENCE_LOCKS; kind++)
		space->holds[kind] = (struct hold){.space = space, .kind = kind};
	TAILQ_INIT(&space->to_loop);
	TAILQ_INIT(&space->to_thread);
	TAILQ_INIT(&space->watches);
	pthread_mutex_init(&space->mutex, NULL);
	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(&space->changed, &attributes);
	pthread_condattr_destroy(&attributes);
	space->to_loop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	space->to_thread_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	return space;
}

/* Returns false when the thread hangs in a stopped lockspace. */
static bool thread_stop(struct dlm_lockspace *space, bool leaving)
{
	struct timespec deadline = clock_deadline(CLOCK_MONOTONIC,
						  (leaving ? LEAVE_TIMEOUT_MS : CLOSE_TIMEOUT_MS) *
						      NS_PER_MS);
	bool ended;

	pthread_mutex_lock(&space->mutex);
	space->stop = true;
	pthread_cond_broadcast(&space->changed);
	wake(space->to_thread_fd);
	while (!space->ended &&
	       pthread_cond_timedwait(&space->changed, &space->mutex, &deadline) != ETIMEDOUT)
		;
	ended = space->ended;
	pthread_mutex_unlock(&space->mutex);
	if (ended)
		(void)pthread_join(space->thread, NULL);
	else
		log_write(LOG_WARNING, "dlm: not waiting for a stopped lockspace");
	return ended;
}

int dlm_lockspace_open(const struct port_config *config, node_id_t node,
		       const struct dlm_lockspace_calls *calls, struct dlm_lockspace **ret_lockspace)
{
	struct dlm_lockspace *space = lockspace_alloc(config, node);
	int error = space->to_loop_fd < 0 || space->to_thread_fd < 0 ? -EMFILE : 0;

	space->calls = *calls;
	if (error == 0)
		error = port_thread_start(thread_run, space, &space->thread);
	if (error != 0) {
		lockspace_free(space);
		return error;
	}
	error = qb_loop_poll_add(config->loop, QB_LOOP_MED, space->to_loop_fd, POLLIN, space, on_replies);
	if (error != 0)
		dlm_lockspace_close(space, false);
	else
		*ret_lockspace = space;
	return error;
}

void dlm_lockspace_close(struct dlm_lockspace *space, bool leaving)
{
	(void)qb_loop_poll_del(space->config.loop, space->to_loop_fd);
	/* A thread that hangs still uses the structure. */
	if (thread_stop(space, leaving))
		lockspace_free(space);
}
