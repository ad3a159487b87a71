/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/loop.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "daemon/core/external/status.h"
#include "daemon/core/managed/status.h"
#include "daemon/port/system/file.h"
#include "daemon/sampling/device_inspector.h"
#include "daemon/external_commands.h"
#include "daemon/external_verify.h"
#include "daemon/sampling/io_sampler.h"
#include "daemon/identity/kept_identity.h"
#include "daemon/identity/node_id.h"
#include "daemon/port/cluster/cluster.h"
#include "daemon/port/cluster/fencing_files.h"
#include "daemon/port/control/control.h"
#include "daemon/port/control/healer.h"
#include "daemon/port/disk/disks.h"
#include "daemon/port/disk/external_disks.h"
#include "daemon/port/dm/examiner.h"
#include "daemon/port/dm/health.h"
#include "daemon/port/dm/helper.h"
#include "daemon/port/dm/launcher.h"
#include "daemon/port/dm/queueing.h"
#include "daemon/port/dm/tables.h"
#include "daemon/port/dm/target_list.h"
#include "daemon/port/dm/wake.h"
#include "daemon/port/kernel/netlink.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/device.h"
#include "daemon/port/system/kernel_defects.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/open_mirrors.h"
#include "daemon/port/system/service_manager.h"
#include "daemon/port/system/state_file.h"
#include "daemon/port/system/table_files.h"
#include "daemon/state/state_files.h"
#include "daemon/status/collector.h"
#include "daemon/status/incident_rules.h"
#include "daemon/status/node_options.h"
#include "daemon/status/listener_watch.h"
#include "daemon/trace/trace.h"

/* Between looks at the status; see collector_poll(). */
#define LOOK_NS CORE_NS_PER_S

/* After a signal, the daemon exits at the first event or look after this time. */
#define STOP_NS CORE_NS_PER_S

struct loop {
	qb_loop_t *qb;
	const struct options *options; /* borrowed */
	struct port_config config;
	struct core_config core_config;
	struct core *core;	/* NULL until the node id is known */
	bool mirrors_are_known; /* EVENT_STANDING was posted: the daemon serves */
	bool stepping;		/* inside core_step() and its effects; no event may come */
	enum loop_end end;
	uint64_t stop_ns; /* 0: no signal has come */
	struct node_id_search node_search;
	int timer_fd;
	uint64_t timer_ns;   /* what the timer is set to; UINT64_MAX: nothing */
	struct trace *trace; /* NULL while it is off */
	struct collector *collector;
	qb_loop_timer_handle look_timer;
	struct control *control;
	struct netlink *netlink;
	struct cluster *cluster;
	struct disks *disks;
	struct state_files *state_files;
	struct tables *tables;
	struct health *health;
	struct queueing *queueing;
	struct healer *healer;
	struct {
		struct external *core;
		bool started;		   /* EVENT_START was posted */
		struct port_config config; /* its sink leads to this core */
		struct cluster *cluster;
		struct external_disks *disks;
		struct table_files *files;
		struct target_list *targets;
		struct wakes *wakes;
		struct examiner *examiner;
		struct verifier *verifier;
		struct node_fencing nodes[EXTERNAL_NODES_MAX]; /* for EVENT_START */
		size_t node_count;
		struct stored_debt *debts; /* likewise */
		size_t debt_count;
	} external;
	struct io_sampler *io_sampler;
	struct listener_watch *listeners; /* NULL until the daemon serves, and with a fake kernel */
	int kernel_log_fd;		  /* owned by `listeners`; negative: none */
	const struct distrust *unposted;  /* while the requests that it may concern are being read */
};

static void give_up(struct loop *loop)
{
	loop->end = LOOP_GAVE_UP;
	qb_loop_stop(loop->qb);
}

static void stop_if_due(struct loop *loop)
{
	if (loop->stop_ns != 0 && (loop->core == NULL || !core_hand_over_is_pending(loop->core) ||
				   clock_ns(CLOCK_BOOTTIME) >= loop->stop_ns))
		qb_loop_stop(loop->qb);
}

/* The timer is set only for an earlier deadline, and may expire too early. A deadline that recedes with each
 * request therefore costs no system call per request. */
static void timer_arm(struct loop *loop, uint64_t due_ns)
{
	struct itimerspec when = {.it_value = {.tv_sec = (time_t)(due_ns / CORE_NS_PER_S),
					       .tv_nsec = (long)(due_ns % CORE_NS_PER_S)}};

	if (due_ns >= loop->timer_ns)
		return;
	loop->timer_ns = due_ns;
	if (due_ns == 0)
		when.it_value.tv_nsec = 1; /* 0 would disarm it */
	if (timerfd_settime(loop->timer_fd, TFD_TIMER_ABSTIME, &when, NULL) != 0)
		abort(); /* impossible with these arguments */
}

/* --- requests that fail in the kernel (hazard K21) --- */

static void post_distrust(struct loop *loop, bool is_suspicion, uint64_t since_ns)
{
	const struct event event = {.type = EVENT_DISTRUST, .distrust = {is_suspicion, since_ns}};

	event_sink_post(&loop->external.config.sink, &event);
	event_sink_post(&loop->config.sink, &event);
}

/* The cores can exclude idle tables only when they have seen all requests that were sent so far. */
static void check_failed_requests(struct loop *loop)
{
	struct distrust found;
	bool has_all;

	if (!listener_watch_check(loop->listeners, clock_ns(CLOCK_BOOTTIME), &found))
		return;
	loop->unposted = &found;
	has_all = found.since_ns != 0 && netlink_catch_up(loop->netlink);
	loop->unposted = NULL;
	post_distrust(loop, found.is_suspicion, has_all ? found.since_ns : 0);
}

/* No request can be read from within an event, so no table is excluded. */
static void check_failed_requests_in_event(struct loop *loop)
{
	struct distrust found;

	if (loop->unposted != NULL)
		post_distrust(loop, loop->unposted->is_suspicion, 0);
	if (listener_watch_check(loop->listeners, clock_ns(CLOCK_BOOTTIME), &found))
		post_distrust(loop, found.is_suspicion, 0);
}

static void acknowledge_failed_requests(struct loop *loop)
{
	if (loop->listeners != NULL && core_distrust_is_stored(loop->core))
		listener_watch_acknowledge(loop->listeners);
}

static int32_t on_kernel_log(int32_t fd, int32_t revents, void *context)
{
	(void)fd;
	(void)revents;
	check_failed_requests(context);
	return 0;
}

/* A failure must be known before the table that had it ends, because the disks may then record that the legs are equal. */
static bool may_end_a_table(const struct event *event)
{
	return event->type == EVENT_TABLES ||
	       (event->type == EVENT_KERNEL &&
		(event->kernel.type == ULOG_POSTSUSPEND || event->kernel.type == ULOG_DTR));
}

static void watch_listeners(struct loop *loop)
{
	int fd = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	int error = fd < 0 ? -errno
			   : qb_loop_poll_add(loop->qb, QB_LOOP_HIGH, fd, POLLIN, loop, on_kernel_log);
	const struct listener_watch_config config =
	    {.kernel_log_fd = error == 0 ? fd : -1,
	     .proc = "/proc",
	     .run_dir = loop->options->run_dir,
	     .boot = loop->core_config.boot,
	     .own_inode = netlink_inode(loop->netlink),
	     .group_is_open = kernel_defect_warning(DEFECT_OPEN_GROUP) != NULL};

	if (error != 0)
		log_write(LOG_WARNING,
			  "cannot read /dev/kmsg: %s. Log requests that a short-lived listener makes fail go "
			  "unnoticed. Next: restart mirrorlogd with CAP_SYSLOG",
			  strerror(-error));
	if (error != 0 && fd >= 0)
		close(fd);
	loop->kernel_log_fd = config.kernel_log_fd;
	loop->listeners = listener_watch_new(&config);
	check_failed_requests(loop);
}

/* Tests with a fake kernel have no devices, and must not see those of the host or its kernel log. */
static bool has_real_devices(const struct loop *loop)
{
	return loop->options->disks_dir == NULL && loop->options->table_helper == NULL;
}

/* --- the status --- */

/* With the names that the devices have now: the owner may rename them. NULL until the daemon serves. */
static struct external_status *on_external_status(void *context)
{
	const struct loop *loop = context;
	struct external_status *status;

	if (!loop->external.started)
		return NULL;
	status = external_status_new(loop->external.core, clock_ns(CLOCK_BOOTTIME));
	for (struct external_log_status *log = status->logs; log < status->logs + status->log_count; log++)
		for (size_t i = 0; i < log->table_count; i++)
			device_update_name(&loop->config, log->tables[i].device, log->tables[i].name);
	return status;
}

static struct status_source status_source(struct loop *loop)
{
	return (struct status_source){.core = loop->core,
				      .serving = loop->mirrors_are_known,
				      .inspect_fn = has_real_devices(loop) ? inspect_devices : NULL,
				      .external_fn = on_external_status,
				      .context = loop,
				      .cluster = loop->cluster,
				      .netlink = loop->netlink,
				      .listeners = loop->listeners,
				      .is_tracing = loop->trace != NULL,
				      .node = loop->core_config.node,
				      .fencing = loop->core_config.fencing,
				      .wanted_fencing = loop->options->fencing,
				      .boot = loop->core_config.boot,
				      .now_ns = clock_ns(CLOCK_BOOTTIME),
				      .wall_s = clock_ns(CLOCK_REALTIME) / CORE_NS_PER_S};
}

static struct core_status *on_status(void *context)
{
	struct loop *loop = context;
	const struct status_source source = status_source(loop);

	return collector_status(loop->collector, &source);
}

static struct json_object *on_status_json(void *context, const struct core_status *status,
					  uint64_t clients_dropped)
{
	struct loop *loop = context;
	const struct status_source source = status_source(loop);
	struct json_object *json = collector_json(loop->collector, &source, status, clients_dropped);

	verifier_add_json(loop->external.verifier, json);
	return json;
}

static int on_external_command(void *context, const struct control_request *request,
			       char ret_text[CONTROL_TEXT_BYTES])
{
	struct loop *loop = context;
	struct external_status *status = on_external_status(loop);
	int error = admin_command(loop->external.core, status, clock_ns(CLOCK_BOOTTIME), request, ret_text);

	external_status_free(status);
	timer_arm(loop, external_deadline_ns(loop->external.core));
	return error;
}

/* Only the group for external tables admits every node ID. */
static bool lacks_daemon(void *context, node_id_t node)
{
	const struct loop *loop = context;

	return loop->external.cluster != NULL && cluster_lacks_daemon_of(loop->external.cluster, node);
}

static void on_verify_command(struct loop *loop, const struct event *event)
{
	struct external_status *status = on_external_status(loop);

	verifier_command(loop->external.verifier, status, &event->command, event->token);
	external_status_free(status);
	timer_arm(loop, external_deadline_ns(loop->external.core));
}

static bool set_trace(void *context, bool is_on)
{
	struct loop *loop = context;
	bool was_on = loop->trace != NULL;

	if (is_on && loop->trace == NULL) {
		loop->trace = trace_new(loop->core, loop->core_config.node);
	} else if (!is_on) {
		trace_free(loop->trace);
		loop->trace = NULL;
	}
	log_set_tracing(is_on);
	return is_on != was_on;
}

static void tick_trace(struct loop *loop)
{
	struct core_status *status = core_status_new(loop->core, clock_ns(CLOCK_BOOTTIME));
	struct external_status *external = on_external_status(loop);

	trace_tick(loop->trace, status, external);
	external_status_free(external);
	core_status_free(status);
}

static void store_incidents(struct loop *loop, uint64_t now_ns)
{
	struct incidents *incidents = collector_incidents(loop->collector);

	if (incidents_take_change(incidents) || state_files_incidents_are_due(loop->state_files, now_ns))
		state_files_store_json(loop->state_files, INCIDENTS_FILE, incidents_json(incidents));
}

static void look(void *context)
{
	struct loop *loop = context;
	struct status_source source;

	listener_watch_poll(loop->listeners);
	check_failed_requests(loop);
	acknowledge_failed_requests(loop);
	source = status_source(loop);
	collector_poll(loop->collector, &source);
	store_incidents(loop, source.now_ns);
	if (loop->trace != NULL)
		tick_trace(loop);
	stop_if_due(loop);
	if (qb_loop_timer_add(loop->qb, QB_LOOP_LOW, LOOK_NS, loop, look, &loop->look_timer) != 0)
		abort(); /* out of memory; see port_alloc() */
}

/* Nothing has happened, so the defects are no warnings. `mirrorlogctl check-setup` judges them. */
static void log_kernel_defects(void)
{
	static const enum kernel_defect defects[] = {DEFECT_MISALIGNED_IO,    DEFECT_IGNORED_ERRORS,
						     DEFECT_OPEN_GROUP,	      DEFECT_HUNG_TASK,
						     DEFECT_SPLIT_STATISTICS, DEFECT_DROPPED_FLUSH_ERROR};
	const struct kernel_defects found = kernel_defects_find();
	const char *too_old = found.warnings[DEFECT_TOO_OLD];

	for (size_t i = 0; i < sizeof(defects) / sizeof(defects[0]); i++) {
		const char *warning = found.warnings[defects[i]];

		if (warning != NULL)
			log_write(LOG_INFO, "%s", warning);
	}
	if (too_old != NULL)
		log_write(LOG_WARNING, "%s", too_old);
}

static void start_sampling(struct loop *loop)
{
	int error;

	if (!has_real_devices(loop))
		return;
	watch_listeners(loop);
	error = io_sampler_open(loop->qb, loop->core, loop->external.core, loop->options, &loop->io_sampler);
	if (error != 0)
		log_write(LOG_ERR,
			  "cannot sample I/O statistics: %s. The status will not show I/O that waits in the "
			  "kernel, and writeback is not limited",
			  strerror(-error));
}

/* Restore the tables of the previous daemon. `listing` is the table helper's answer to "standing". */
static void start_external(struct loop *loop, const char *listing)
{
	struct external_start start = {.requests_lost = netlink_missed_requests(loop->netlink)};
	struct external_file *files = table_files_load(loop->external.files, &start.file_count);
	struct mirror_target *targets = target_list_parse(listing, &start.target_count);

	start.nodes = loop->external.nodes;
	start.node_count = loop->external.node_count;
	start.debts = loop->external.debts;
	start.debt_count = loop->external.debt_count;
	start.files = files;
	start.targets = targets;
	event_sink_post(&loop->external.config.sink, &(struct event){.type = EVENT_START, .start = &start});
	loop->external.started = true;
	free(targets);
	free(files);
}

/* The kernel's requests wait until the core knows which mirrors stand. */
static void on_mirrors_known(struct loop *loop, const char *listing)
{
	const struct options *options = loop->options;
	char path[PATH_MAX];
	int error;

	/* A later release can then tell whose live state it finds. */
	(void)snprintf(path, sizeof(path), "%s/release", options->run_dir);
	(void)file_print(path, O_CREAT | O_TRUNC, MIRRORLOGD_VERSION "\n");
	start_external(loop, listing);
	start_sampling(loop);
	error = netlink_listen(loop->netlink);
	loop->mirrors_are_known = true;
	if (error != 0) {
		log_write(LOG_ERR, "cannot listen to the kernel: %s", strerror(-error));
		give_up(loop);
		return;
	}
	log_write(LOG_NOTICE, "mirrorlogd " MIRRORLOGD_VERSION " serves: node %u, cluster %s, fencing %s; %s",
		  loop->core_config.node, options_cluster_name(options->cluster),
		  options->cluster == CLUSTER_COROSYNC ? FENCING_NAMES[loop->core_config.fencing]
						       : "not needed",
		  node_options_text(core_options(loop->core)).text);
	/* With a fake kernel, the defects of the real one do not matter. */
	if (options->netlink_peer == 0)
		log_kernel_defects();
}

/* --- events and effects --- */

/* Each core has its own group and lock, and so its own `cluster`. */
static void perform(struct loop *loop, struct cluster *cluster, const struct effect *effect)
{
	if (loop->trace != NULL)
		trace_effect(loop->trace, cluster == loop->cluster ? TRACE_MANAGED : TRACE_EXTERNAL, effect);
	switch (effect->type) {
	case EFFECT_REPLY: netlink_reply(loop->netlink, effect); break;
	case EFFECT_SEND:
	case EFFECT_EXPEL:
	case EFFECT_FENCE_HOLD:
	case EFFECT_FENCE_WATCH:
	case EFFECT_FENCE_UNWATCH: cluster_perform(cluster, effect); break;
	case EFFECT_FENCE_RELEASE:
		fencing_unpin(loop->config.run_dir,
			      cluster == loop->cluster ? FENCE_LOCK_MANAGED : FENCE_LOCK_EXTERNAL);
		cluster_perform(cluster, effect);
		break;
	case EFFECT_REMEMBER_OWNER:
		kept_identity_note_owner(loop->options->run_dir, effect->id.node, effect->id.owner);
		break;
	case EFFECT_REMEMBER_FENCING:
	case EFFECT_DEBT:
	case EFFECT_STORE: state_files_perform(loop->state_files, effect); break;
	case EFFECT_FIND:
	case EFFECT_REMEMBER:
	case EFFECT_CHECK_IDLE:
	case EFFECT_SURVEY:
	case EFFECT_CLOSE:
	case EFFECT_READ:
	case EFFECT_WRITE:
	case EFFECT_FLUSH:
	case EFFECT_COPY: disks_perform(loop->disks, effect); break;
	case EFFECT_TABLES:
		health_plan_begins(loop->health, effect);
		tables_perform(loop->tables, effect);
		break;
	case EFFECT_ROUTE: tables_perform(loop->tables, effect); break;
	case EFFECT_HOLD_READS: tables_hold_reads(loop->tables, effect); break;
	case EFFECT_HEALTH: health_perform(loop->health, effect); break;
	case EFFECT_FAIL_QUEUED: queueing_perform(loop->queueing, effect); break;
	case EFFECT_HEAL:
	case EFFECT_HEAL_STOP: healer_perform(loop->healer, effect); break;
	case EFFECT_LOG: log_write(effect->log.priority, "%s", effect->log.text); break;
	case EFFECT_ANSWER: control_answer(loop->control, effect); break;
	case EFFECT_LIST_TARGETS: target_list_request(loop->external.targets); break;
	case EFFECT_WAKE: wakes_request(loop->external.wakes, effect->wake); break;
	case EFFECT_EXAMINE: examiner_perform(loop->external.examiner, effect); break;
	case EFFECT_FILE_REMOVE: table_files_remove(loop->external.files, effect->token); break;
	case EFFECT_INSPECT:
	case EFFECT_TABLE_IO: external_disks_perform(loop->external.disks, effect); break;
	}
}

static void pin_if_held(const struct loop *loop, const struct event *event, enum fence_lock lock)
{
	if (event->type == EVENT_FENCE_HELD && !loop->core_config.alone)
		fencing_pin(loop->config.run_dir, lock, loop->core_config.fencing);
}

static void external_post(void *context, const struct event *event)
{
	struct loop *loop = context;
	struct event stamped = *event;

	stamped.now_ns = clock_ns(CLOCK_BOOTTIME);
	pin_if_held(loop, event, FENCE_LOCK_EXTERNAL);
	if (loop->trace != NULL)
		trace_event(loop->trace, TRACE_EXTERNAL, event);
	external_step(loop->external.core, &stamped);
	timer_arm(loop, external_deadline_ns(loop->external.core));
}

/* A table stays with the core that constructed it, even if a managed mirror with its UUID is activated later. */
static bool is_external(const struct loop *loop, const struct ulog_request *request)
{
	return external_owns(loop->external.core, request) || !core_serves(loop->core, request->uuid);
}

static void event_post(void *context, const struct event *event)
{
	struct loop *loop = context;
	struct event stamped = *event;
	struct effects effects;

	assert(!loop->stepping);
	if (may_end_a_table(event))
		check_failed_requests_in_event(loop);
	if (event->type == EVENT_DEBT || event->type == EVENT_DEBT_FOUND ||
	    (event->type == EVENT_KERNEL && is_external(loop, &event->kernel))) {
		external_post(loop, event);
		return;
	}
	if (event->type == EVENT_COMMAND && control_verifies_log(event->command.type)) {
		on_verify_command(loop, event);
		return;
	}
	if (event->type == EVENT_TABLES)
		health_plan_ended(loop->health, event->token);
	if (has_real_devices(loop)) {
		core_inspect_devices(loop->core, event, inspect_devices);
		core_count_discards(loop->core, event, inspect_discards);
	}
	pin_if_held(loop, event, FENCE_LOCK_MANAGED);
	loop->stepping = true;
	stamped.now_ns = clock_ns(CLOCK_BOOTTIME);
	stamped.wall_s = (uint64_t)time(NULL);
	if (loop->trace != NULL)
		trace_event(loop->trace, TRACE_MANAGED, event);
	core_step(loop->core, &stamped, &effects);
	if (loop->trace != NULL)
		trace_votes(loop->trace);
	for (size_t i = 0; i < effects.count; i++)
		perform(loop, loop->cluster, &effects.items[i]);
	loop->stepping = false;
	timer_arm(loop, core_deadline_ns(loop->core));
	stop_if_due(loop);
	if (event->type == EVENT_STANDING)
		on_mirrors_known(loop, event->standing.listing);
}

static int32_t on_timer(int32_t fd, int32_t revents, void *data)
{
	const struct event event = {.type = EVENT_TIMER};
	struct loop *loop = data;
	uint64_t times, now_ns;

	(void)revents;
	if (read(fd, &times, sizeof(times)) != (ssize_t)sizeof(times))
		return 0;
	loop->timer_ns = UINT64_MAX;
	now_ns = clock_ns(CLOCK_BOOTTIME);
	if (core_deadline_ns(loop->core) <= now_ns)
		event_post(loop, &event);
	if (external_deadline_ns(loop->external.core) <= now_ns)
		external_post(loop, &event);
	timer_arm(loop, core_deadline_ns(loop->core));
	timer_arm(loop, external_deadline_ns(loop->external.core));
	return 0;
}

/* --- struct external_host --- */

static void host_perform(void *context, const struct effect *effect)
{
	struct loop *loop = context;

	perform(loop, loop->external.cluster, effect);
}

static void *host_file_create(void *context, uint64_t table, size_t size_bytes)
{
	const struct loop *loop = context;

	return table_files_create(loop->external.files, table, size_bytes);
}

static bool host_reads_in_flight(void *context, struct device_id device)
{
	const struct loop *loop = context;

	return device_has_reads_in_flight(&loop->config, device);
}

static bool host_writes_in_flight(void *context, struct device_id device)
{
	const struct loop *loop = context;

	return device_has_writes_in_flight(&loop->config, device);
}

static int host_read_letters(void *context, const struct target_layout *target,
			     struct leg_letters *ret_letters)
{
	const struct loop *loop = context;

	return device_read_letters(&loop->config, target, ret_letters);
}

static leg_mask_t host_preloaded_legs(void *context, const struct target_layout *target)
{
	const struct loop *loop = context;

	return device_preloaded_legs(&loop->config, target);
}

static int host_resolve_path(void *context, const char *path, struct device_id *ret_device)
{
	(void)context;
	return device_resolve(path, ret_device);
}

static void host_table_refused(void *context, const char *uuid, const char *cause)
{
	const struct loop *loop = context;

	incidents_note_refused_table(collector_incidents(loop->collector), uuid, cause,
				     clock_ns(CLOCK_REALTIME) / CORE_NS_PER_S);
}

static void host_verify_ended(void *context, const struct verify_report *report)
{
	const struct loop *loop = context;

	verifier_run_ended(loop->external.verifier, report);
}

/* --- start --- */

static void on_refused(void *context)
{
	give_up(context);
}

static struct external *external_create(struct loop *loop)
{
	const struct options *options = loop->options;
	enum fencing pinned;
	const struct external_config config = {
	    .node = loop->core_config.node,
	    .seed = ~loop->core_config.seed,
	    .fencing = options->cluster == CLUSTER_NONE ? FENCING_ASSUME : loop->core_config.fencing,
	    .is_pinned = fencing_is_pinned(options->run_dir, FENCE_LOCK_EXTERNAL, &pinned),
	    .linger_ns = options->linger_ns,
	    .linger_regions = options->linger_regions,
	    .repair_rate_bytes = options->repair_rate_bytes,
	};
	const struct external_host host = {.context = loop,
					   .perform = host_perform,
					   .table_refused = host_table_refused,
					   .verify_ended = host_verify_ended,
					   .file_create = host_file_create,
					   .reads_in_flight = host_reads_in_flight,
					   .writes_in_flight = host_writes_in_flight,
					   .read_letters = host_read_letters,
					   .preloaded_legs = host_preloaded_legs,
					   .resolve_path = host_resolve_path};

	return external_new(&config, &host);
}

/* `cluster` is the configuration of the group for managed mirrors. */
static int serve_external(struct loop *loop, struct cluster_config cluster)
{
	struct port_config *config = &loop->external.config;
	int error;

	*config = loop->config;
	config->sink.post = external_post;
	cluster.managed = loop->cluster;
	loop->external.files = table_files_new(config->run_dir);
	loop->external.targets = target_list_new(config);
	loop->external.wakes = wakes_new(config);
	loop->external.examiner = examiner_new(config);
	error = external_disks_new(config, disks_daemon(loop->disks), &loop->external.disks);
	return error == 0 ? cluster_open(config, &cluster, &loop->external.cluster) : error;
}

static struct fencer_config fencer_config(const struct options *options)
{
	enum fencing pinned;

	return (struct fencer_config){.program = {.path = options->fence_program,
						  .timeout_ns = FENCER_TIMEOUT_NS,
						  .retry_ns = FENCER_RETRY_NS},
				      .delay_ns = options->fence_delay_ns,
				      .rank_ns = FENCER_RANK_NS,
				      .is_checked = fencing_is_pinned(options->run_dir, FENCE_LOCK_MANAGED,
								      &pinned)};
}

static void recall_state(struct loop *loop)
{
	struct stored_state *state = state_files_load(loop->state_files,
						      open_mirrors_exist(loop->config.run_dir));

	for (size_t i = 0; i < state->record_count; i++)
		if (!core_recall_record(loop->core, state->records[i].sector, &state->records[i].names))
			log_write(LOG_WARNING,
				  "%s/%s is ignored: the node ID or machine ID has changed, or it is damaged",
				  loop->options->state_dir, state->records[i].name);
	if (state->omitted_count > 0)
		log_write(LOG_WARNING, "%s has records of too many mirrors, so the oldest %zu are ignored",
			  loop->options->state_dir, state->omitted_count);
	for (size_t i = 0; i < state->node_count; i++) {
		loop->external.nodes[loop->external.node_count++] = state->nodes[i];
		core_recall_modes(loop->core, state->nodes[i].node, state->nodes[i].modes);
	}
	incidents_restore(collector_incidents(loop->collector), state->incidents);
	json_object_put(state->incidents);
	loop->external
	    .verifier = verifier_new(&(struct verifier_config){.core = loop->external.core,
							       .control = loop->control,
							       .state_files = loop->state_files,
							       .namer = collector_leg_namer(loop->collector),
							       .node = loop->core_config.node},
				     state->verify);
	json_object_put(state->verify);
	loop->external.debts = state->debts;
	loop->external.debt_count = state->debt_count;
	free(state);
}

static int serve(struct loop *loop)
{
	const struct options *options = loop->options;
	const struct cluster_config cluster = {.corosync = options->cluster == CLUSTER_COROSYNC,
					       .fencing = loop->core_config.fencing,
					       .fencer = fencer_config(options),
					       .node = loop->core_config.node,
					       .refused_fn = on_refused};
	int error;

	loop->core = core_new(&loop->core_config);
	if (loop->core == NULL)
		return -ENOMEM;
	(void)set_trace(loop, options->trace);
	loop->external.core = external_create(loop);
	error = disks_open(&loop->config, &loop->disks);
	if (error == 0)
		error = state_files_open(&loop->config, options->state_dir, &loop->state_files);
	if (error != 0)
		return error;
	recall_state(loop);
	loop->tables = tables_new(&loop->config);
	loop->queueing = queueing_new(&loop->config);
	loop->healer = healer_new(&loop->config);
	error = cluster_open(&loop->config, &cluster, &loop->cluster);
	if (error == 0)
		error = serve_external(loop, cluster);
	if (error != 0)
		return error;
	loop->health = health_new(&loop->config);
	return 0;
}

static void on_node_id(void *context, int error, node_id_t node)
{
	struct loop *loop = context;

	if (error == 0) {
		loop->core_config.node = node;
		error = kept_identity_apply(loop->options->run_dir, &loop->core_config);
	}
	if (error == 0)
		error = serve(loop);
	if (error == 0)
		return;
	log_write(LOG_ERR, "cannot start: %s", strerror(-error));
	give_up(loop);
}

/* --- signals --- */

static void hand_over(void *context, const struct uuid *mirror, struct handover_note note)
{
	const struct loop *loop = context;

	open_mirror_hand_over(loop->config.run_dir, mirror, note);
}

/* A mirror that is not handed over costs a resync, so the daemon serves a little longer if that helps (hazard C2). */
static void stop_soon(struct loop *loop)
{
	if (loop->stop_ns == 0)
		loop->stop_ns = clock_ns(CLOCK_BOOTTIME) + STOP_NS;
	if (loop->core != NULL)
		event_post(loop, &(struct event){.type = EVENT_STOPPING});
	stop_if_due(loop);
}

/* Say which mirrors have no log daemon from now on. Returns true when there is a mirror. */
static bool mirrors_leave(struct loop *loop)
{
	struct core_status *status = loop->mirrors_are_known
					 ? core_status_new(loop->core, clock_ns(CLOCK_BOOTTIME))
					 : NULL;
	bool any = status != NULL && status->mirror_count > 0;

	for (size_t i = 0; any && loop->end != LOOP_RELOADS && i < status->mirror_count; i++)
		log_write(LOG_WARNING, "mirror %s stays active: its writes wait until mirrorlogd runs again",
			  status->mirrors[i].name);
	if (any && loop->end != LOOP_GAVE_UP)
		core_hand_over(loop->core, hand_over, loop);
	core_status_free(status);
	return any;
}

/* The same for external tables. */
static bool external_tables_leave(const struct loop *loop)
{
	size_t count = loop->external.started ? external_table_count(loop->external.core) : 0;

	if (count > 0 && loop->end != LOOP_RELOADS)
		log_write(
		    LOG_WARNING,
		    "%zu external %s loaded: I/O waits until mirrorlogd runs again, and so do writes to "
		    "the logs that this node leads",
		    count, count == 1 ? "table stays" : "tables stay");
	return count > 0;
}

static int32_t on_stop_signal(int32_t number, void *data)
{
	struct loop *loop = data;

	log_write(LOG_NOTICE, "stopping (%s)", strsignal(number));
	service_manager_stopping();
	if (loop->end == LOOP_RELOADS)
		loop->end = LOOP_STOPPED;
	stop_soon(loop);
	return 0;
}

static int32_t on_reload_signal(int32_t number, void *data)
{
	struct loop *loop = data;

	(void)number;
	if (loop->stop_ns != 0)
		return 0;
	log_write(LOG_NOTICE, "reloading: re-executing the installed binary");
	loop->end = LOOP_RELOADS;
	stop_soon(loop);
	return 0;
}

/* --- opening and closing --- */

static int timer_open(struct loop *loop)
{
	loop->timer_ns = UINT64_MAX;
	loop->timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
	if (loop->timer_fd < 0)
		return -errno;
	return qb_loop_poll_add(loop->qb, QB_LOOP_HIGH, loop->timer_fd, POLLIN, loop, on_timer);
}

static int signals_open(struct loop *loop)
{
	qb_loop_signal_handle handle;
	int error;

	(void)signal(SIGPIPE, SIG_IGN);
	error = qb_loop_signal_add(loop->qb, QB_LOOP_MED, SIGTERM, loop, on_stop_signal, &handle);
	if (error == 0)
		error = qb_loop_signal_add(loop->qb, QB_LOOP_MED, SIGINT, loop, on_stop_signal, &handle);
	if (error == 0)
		error = qb_loop_signal_add(loop->qb, QB_LOOP_MED, SIGHUP, loop, on_reload_signal, &handle);
	return error;
}

static int opened(const char *what, int error)
{
	if (error != 0)
		log_write(LOG_ERR, "%s: %s", what, strerror(-error));
	return error;
}

int loop_open(const struct options *options, const struct core_config *config, struct loop **ret_loop)
{
	const struct control_source source = {.status_new = on_status,
					      .status_json = on_status_json,
					      .external_command = on_external_command,
					      .lacks_daemon = lacks_daemon,
					      .set_trace = set_trace};
	struct loop *loop = port_alloc(sizeof(*loop));
	int error;

	loop->options = options;
	loop->core_config = *config;
	loop->collector = collector_new();
	loop->timer_fd = loop->kernel_log_fd = -1;
	loop->qb = qb_loop_create();
	loop->config = (struct port_config){.loop = loop->qb,
					    .sink = {.post = event_post, .context = loop},
					    .run_dir = options->run_dir,
					    .no_measurement = options->no_measurement,
					    .disks_dir = options->disks_dir,
					    .table_helper = options->table_helper};
	if (options->cluster == CLUSTER_COROSYNC)
		loop->config.has_two_node_fn = cluster_has_two_node;
	if (options->table_helper == NULL)
		loop->config.launcher = launcher_new(loop->qb, HELPER_PROGRAM, HELPER_NAME);
	error = opened("event loop", loop->qb == NULL ? -ENOMEM : 0);
	if (error == 0)
		error = opened("timer", timer_open(loop));
	if (error == 0)
		error = opened("signals", signals_open(loop));
	if (error == 0)
		error = opened("control socket", control_open(&loop->config, &source, &loop->control));
	if (error == 0)
		error = opened("socket for requests of the kernel",
			       netlink_open(&loop->config, options->netlink_peer, &loop->netlink));
	if (error != 0) {
		loop_close(loop);
		return error;
	}
	*ret_loop = loop;
	return 0;
}

enum loop_end loop_run(struct loop *loop)
{
	service_manager_start_watchdog(loop->qb);
	loop->node_search = (struct node_id_search){.loop = loop->qb,
						    .options = loop->options,
						    .done_fn = on_node_id,
						    .context = loop};
	node_id_find(&loop->node_search);
	look(loop);
	if (loop->end != LOOP_GAVE_UP)
		qb_loop_run(loop->qb);
	service_manager_stop_watchdog();
	return loop->end;
}

/* The table files stay. */
static void close_external(struct loop *loop)
{
	/* A single node has nobody to tell, and its group takes only one frame at a time. */
	if (loop->external.started && loop->options->cluster == CLUSTER_COROSYNC)
		external_post(loop, &(struct event){.type = EVENT_EXIT});
	cluster_close(loop->external.cluster);
	external_disks_free(loop->external.disks);
	examiner_free(loop->external.examiner);
	wakes_free(loop->external.wakes);
	target_list_free(loop->external.targets);
	verifier_free(loop->external.verifier);
	external_free(loop->external.core);
	free(loop->external.debts);
	table_files_free(loop->external.files);
}

void loop_close(struct loop *loop)
{
	bool keep_socket;

	if (loop == NULL)
		return;
	keep_socket = mirrors_leave(loop);
	keep_socket |= external_tables_leave(loop);
	acknowledge_failed_requests(loop);
	if (loop->kernel_log_fd >= 0)
		(void)qb_loop_poll_del(loop->qb, loop->kernel_log_fd);
	listener_watch_free(loop->listeners);
	/* First the ports that ask for something, last those that do it. */
	io_sampler_close(loop->io_sampler);
	close_external(loop);
	netlink_close(loop->netlink, keep_socket);
	healer_free(loop->healer);
	control_close(loop->control);
	cluster_close(loop->cluster);
	health_free(loop->health);
	queueing_free(loop->queueing);
	tables_free(loop->tables);
	launcher_free(loop->config.launcher);
	store_incidents(loop, UINT64_MAX); /* this is the last chance to repeat a failed write */
	state_files_close(loop->state_files);
	disks_close(loop->disks);
	if (loop->timer_fd >= 0) {
		(void)qb_loop_poll_del(loop->qb, loop->timer_fd);
		close(loop->timer_fd);
	}
	trace_free(loop->trace);
	core_free(loop->core);
	collector_free(loop->collector);
	if (loop->qb != NULL)
		qb_loop_destroy(loop->qb);
	free(loop);
}
