/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/external_loop.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "daemon/port/cluster/external_cluster.h"
#include "daemon/port/disk/external_disks.h"
#include "daemon/port/dm/target_list.h"
#include "daemon/port/dm/wake.h"
#include "daemon/port/system/device.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/table_files.h"

struct external_loop {
	struct external_loop_config config;
	struct external_ports ports;
	struct external *core;
	bool started;
	int timer_fd;
	uint64_t timer_ns; /* when the timer expires; UINT64_MAX: it is not armed */
	struct external_cluster *cluster;
	struct external_disks *disks;
	struct table_files *files;
	struct target_list *targets;
	struct wakes *wakes;
};

/* --- time --- */

static uint64_t now_ns(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_BOOTTIME, &now);
	return (uint64_t)now.tv_sec * CORE_NS_PER_S + (uint64_t)now.tv_nsec;
}

/* The timer is set only for an earlier deadline, and may expire too early. A deadline that recedes with each
 * request therefore costs no system call per request. */
void external_loop_rearm(struct external_loop *loop)
{
	uint64_t due_ns = external_deadline_ns(loop->core);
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

static int32_t on_timer(int32_t fd, int32_t revents, void *context)
{
	struct external_loop *loop = context;
	uint64_t expirations, now;

	(void)revents;
	if (read(fd, &expirations, sizeof(expirations)) != (ssize_t)sizeof(expirations))
		return 0;
	loop->timer_ns = UINT64_MAX;
	now = now_ns();
	if (external_deadline_ns(loop->core) <= now)
		external_timer(loop->core, now);
	external_loop_rearm(loop);
	return 0;
}

/* --- events --- */

void external_loop_request(struct external_loop *loop, const struct ulog_request *request)
{
	external_request(loop->core, now_ns(), request);
	external_loop_rearm(loop);
}

static void on_cluster_event(void *context, const struct event *event)
{
	struct external_loop *loop = context;

	switch (event->type) {
	case EVENT_VIEW:
		external_view(loop->core, now_ns(), event->view.members, event->view.count,
			      event->view.quorate);
		break;
	case EVENT_DELIVER:
		external_deliver(loop->core, now_ns(), event->deliver.node, event->deliver.bytes,
				 event->deliver.size);
		break;
	case EVENT_FENCE_HELD: external_lock_held(loop->core, now_ns()); break;
	case EVENT_NODE_DEAD: external_node_idle(loop->core, now_ns(), event->node_dead.node); break;
	default: abort(); /* the cluster has no other events */
	}
	external_loop_rearm(loop);
}

static void on_node_list(void *context, const node_id_t *nodes, size_t count)
{
	struct external_loop *loop = context;

	external_node_list(loop->core, now_ns(), nodes, count);
	external_loop_rearm(loop);
}

static void on_targets(void *context, const struct mirror_target *targets, size_t count)
{
	struct external_loop *loop = context;

	external_targets_listed(loop->core, now_ns(), targets, count);
	external_loop_rearm(loop);
}

static void on_inspected(void *context, uint64_t table, const struct external_inspection *inspection)
{
	struct external_loop *loop = context;

	external_inspected(loop->core, now_ns(), table, inspection);
	external_loop_rearm(loop);
}

static void on_io_done(void *context, uint64_t table, const struct external_io_result *result)
{
	struct external_loop *loop = context;

	external_io_done(loop->core, now_ns(), table, result);
	external_loop_rearm(loop);
}

static void on_refused(void *context)
{
	const struct external_loop *loop = context;

	loop->config.refused_fn(loop->config.ports->sink.context);
}

/* --- the core's ports --- */

static struct external_loop *loop_of(void *context)
{
	return context;
}

static void port_reply(void *context, uint32_t seq, luid_t luid, int error, const void *data,
		       uint32_t data_bytes)
{
	const struct effect effect =
	    {.type = EFFECT_REPLY,
	     .reply = {.seq = seq, .luid = luid, .error = error, .data = data, .data_bytes = data_bytes}};

	netlink_reply(loop_of(context)->config.netlink, &effect);
}

static void port_list_targets(void *context)
{
	target_list_request(loop_of(context)->targets);
}

static void port_wake(void *context, const struct target_layout *target)
{
	wakes_request(loop_of(context)->wakes, target);
}

static bool port_reads_in_flight(void *context, struct device_id device)
{
	return device_has_reads_in_flight(loop_of(context)->config.ports, device);
}

static int port_resolve_path(void *context, const char *path, struct device_id *ret_device)
{
	(void)context;
	return device_resolve(path, ret_device);
}

static void *port_file_create(void *context, uint64_t table, size_t size_bytes)
{
	return table_files_create(loop_of(context)->files, table, size_bytes);
}

static void port_file_remove(void *context, uint64_t table)
{
	table_files_remove(loop_of(context)->files, table);
}

static void port_inspect(void *context, uint64_t table, struct device_id device, bool read_content)
{
	external_disks_inspect(loop_of(context)->disks, table, device, read_content);
}

static void port_open(void *context, uint64_t table, const struct target_layout *target,
		      const struct device_id *log_device)
{
	external_disks_open(loop_of(context)->disks, table, target, log_device);
}

static void port_close(void *context, uint64_t table)
{
	external_disks_close(loop_of(context)->disks, table);
}

static void port_read_log(void *context, uint64_t table, size_t size_bytes)
{
	external_disks_read_log(loop_of(context)->disks, table, size_bytes);
}

static void port_write_log(void *context, uint64_t table, const struct extent *extents, size_t count,
			   const uint8_t *data)
{
	external_disks_write_log(loop_of(context)->disks, table, extents, count, data);
}

static void port_copy(void *context, uint64_t table, uint64_t offset_bytes, uint64_t size_bytes)
{
	external_disks_copy(loop_of(context)->disks, table, offset_bytes, size_bytes);
}

static void port_flush(void *context, uint64_t table, enum external_io kind)
{
	external_disks_flush(loop_of(context)->disks, table, kind);
}

static void port_send(void *context, const uint8_t *bytes, size_t size_bytes)
{
	external_cluster_send(loop_of(context)->cluster, bytes, size_bytes);
}

static void port_lock_hold(void *context)
{
	external_cluster_hold(loop_of(context)->cluster);
}

static void port_lock_release(void *context)
{
	external_cluster_release(loop_of(context)->cluster);
}

static void port_probe(void *context, node_id_t node)
{
	external_cluster_probe(loop_of(context)->cluster, node);
}

static void port_probes_cancel(void *context)
{
	external_cluster_cancel_probes(loop_of(context)->cluster);
}

static void port_log(void *context, int priority, const char *text)
{
	(void)context;
	log_write(priority, "%s", text);
}

static const struct external_ports ports = {
    .reply = port_reply,
    .list_targets = port_list_targets,
    .wake = port_wake,
    .reads_in_flight = port_reads_in_flight,
    .resolve_path = port_resolve_path,
    .file_create = port_file_create,
    .file_remove = port_file_remove,
    .inspect = port_inspect,
    .open = port_open,
    .close = port_close,
    .read_log = port_read_log,
    .write_log = port_write_log,
    .copy = port_copy,
    .flush = port_flush,
    .send = port_send,
    .lock_hold = port_lock_hold,
    .lock_release = port_lock_release,
    .probe = port_probe,
    .probes_cancel = port_probes_cancel,
    .log = port_log,
};

/* --- start and exit --- */

static struct external_config core_config(const struct external_loop_config *config)
{
	static const enum external_fencing fencing[] = {[FENCING_DLM] = EXTERNAL_FENCING_DLM,
							[FENCING_NONE] = EXTERNAL_FENCING_MANUAL,
							[FENCING_ASSUME] = EXTERNAL_FENCING_ASSUME};
	const struct options *options = config->options;

	return (struct external_config){
	    .node = config->node,
	    .seed = config->seed,
	    .fencing = options->cluster == CLUSTER_NONE ? EXTERNAL_FENCING_ASSUME : fencing[options->fencing],
	    .linger_ns = options->linger_ns,
	    .linger_regions = options->linger_regions,
	    .repair_rate_bytes = options->repair_rate_bytes,
	};
}

static int open_ports(struct external_loop *loop)
{
	const struct external_loop_config *config = &loop->config;
	const struct external_disks_calls calls = {.inspected = on_inspected,
						   .io_done = on_io_done,
						   .context = loop};
	const struct cluster_config cluster = {.corosync = config->options->cluster == CLUSTER_COROSYNC,
					       .fencing = config->options->fencing,
					       .node = config->node,
					       .refused_fn = on_refused,
					       .managed = config->managed_cluster};
	struct port_config own = *config->ports;
	int error;

	own.sink = (struct event_sink){.post = on_cluster_event, .context = loop};
	loop->files = table_files_new(own.run_dir);
	loop->targets = target_list_new(&own, on_targets, loop);
	loop->wakes = wakes_new(&own);
	loop->timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
	if (loop->timer_fd < 0)
		return -errno;
	error = qb_loop_poll_add(own.loop, QB_LOOP_HIGH, loop->timer_fd, POLLIN, loop, on_timer);
	if (error == 0)
		error = external_disks_new(&own, config->daemon, &calls, &loop->disks);
	if (error == 0)
		error = external_cluster_open(&own, &cluster, on_node_list, &loop->cluster);
	return error;
}

int external_loop_open(const struct external_loop_config *config, struct external_loop **ret_loop)
{
	const struct external_config core = core_config(config);
	struct external_loop *loop = port_alloc(sizeof(*loop));
	int error;

	loop->config = *config;
	loop->ports = ports;
	loop->ports.context = loop;
	loop->timer_ns = UINT64_MAX;
	error = open_ports(loop);
	if (error != 0) {
		external_loop_close(loop);
		return error;
	}
	loop->core = external_new(&core, &loop->ports);
	*ret_loop = loop;
	return 0;
}

void external_loop_start(struct external_loop *loop, const char *listing)
{
	struct external_start start = {.requests_lost = netlink_missed_requests(loop->config.netlink)};
	struct external_file *files = table_files_load(loop->files, &start.file_count);
	struct mirror_target *targets = target_list_parse(listing, &start.target_count);

	start.files = files;
	start.targets = targets;
	external_start(loop->core, now_ns(), &start);
	loop->started = true;
	external_loop_rearm(loop);
	free(targets);
	free(files);
}

struct external *external_loop_core(const struct external_loop *loop)
{
	return loop != NULL && loop->started ? loop->core : NULL;
}

struct external_status *external_loop_status(const struct external_loop *loop)
{
	struct external_status *status;

	if (external_loop_core(loop) == NULL)
		return NULL;
	status = external_status_new(loop->core, now_ns());
	for (struct external_log_status *log = status->logs; log < status->logs + status->log_count; log++)
		for (size_t i = 0; i < log->table_count; i++)
			device_update_name(loop->config.ports, log->tables[i].device, log->tables[i].name);
	return status;
}

void external_loop_close(struct external_loop *loop)
{
	if (loop == NULL)
		return;
	/* A single node has nobody to tell, and its group takes only one frame at a time. */
	if (loop->started && loop->config.options->cluster == CLUSTER_COROSYNC)
		external_exit(loop->core);
	external_cluster_close(loop->cluster);
	external_disks_free(loop->disks);
	wakes_free(loop->wakes);
	target_list_free(loop->targets);
	if (loop->timer_fd >= 0) {
		(void)qb_loop_poll_del(loop->config.ports->loop, loop->timer_fd);
		close(loop->timer_fd);
	}
	external_free(loop->core);
	table_files_free(loop->files);
	free(loop);
}
