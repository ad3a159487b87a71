/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node: its kernel, its daemon, and the socket between them. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/model/transcript.h"
#include "tests/sim/causes.h"
#include "tests/sim/areas.h"
#include "tests/sim/machines.h"
#include "tests/sim/roles.h"
#include "tests/sim/script.h"
#include "tests/sim/setup_faults.h"
#include "tests/sim/sim.h"

/* --- events of the daemon's core --- */

struct input *host_input(enum event_type type, uint64_t token, size_t more_bytes)
{
	struct input *input = malloc(sizeof(*input) + more_bytes);

	if (!input)
		abort();
	input->areas = NULL;
	input->event = (struct event){.type = type, .token = token};
	input->bad_disks = input->verdicts = 0;
	input->has_wrong_disk = false;
	return input;
}

void host_input_free(struct input *input)
{
	if (input != NULL)
		areas_release(input->areas);
	free(input);
}

void host_post(struct sim *sim, unsigned node, struct input *input, uint64_t *channel_ns, uint64_t delay_ns)
{
	uint64_t at_ns = sim->now_ns + delay_ns;

	if (channel_ns) {
		if (at_ns < *channel_ns)
			at_ns = *channel_ns;
		*channel_ns = at_ns;
	}
	sim_plan(sim, SIM_INPUT, node, at_ns - sim->now_ns)->data = input;
}

static void perform_all(struct sim *sim, unsigned node, const struct effects *effects);

/* One that is planned already arms the next when it comes too early. */
static void timer_arm(struct sim *sim, struct sim_node *node)
{
	uint64_t due_ns = core_deadline_ns(node->core);

	if (due_ns >= node->timer_ns)
		return;
	node->timer_ns = due_ns;
	sim_plan(sim, SIM_TIMER, node->id, due_ns > sim->now_ns ? due_ns - sim->now_ns : US)->a = due_ns;
}

uint64_t host_wall_s(const struct sim *sim, unsigned number)
{
	return (uint64_t)(1700000000 + sim->nodes[number].clock_skew_s) + sim->now_ns / SECOND;
}

void host_step(struct sim *sim, unsigned number, struct event *event)
{
	struct sim_node *node = &sim->nodes[number];
	uint64_t daemon = node->daemon;
	struct effects effects;

	setup_faults_inspect(sim, number, event);
	discards_show(sim, node, event);
	event->now_ns = sim->now_ns;
	event->wall_s = host_wall_s(sim, number);
	if (event->type == EVENT_VIEW || event->type == EVENT_COMMAND || event->type == EVENT_COMMAND_ENDED ||
	    event->type == EVENT_NODE_DEAD)
		request_rate_note_change(sim, 0);
	core_step(node->core, event, &effects);
	transcribe_managed_step(node->core, number, sim->now_ns, &effects);
	perform_all(sim, number, &effects);
	if (node->daemon == daemon)
		timer_arm(sim, node);
}

static struct request *request_find(struct sim_node *node, uint32_t seq)
{
	struct request *request;

	TAILQ_FOREACH (request, &node->requests, link)
		if (request->ulog.seq == seq)
			return request;
	return NULL;
}

static void request_free(struct sim_node *node, struct request *request)
{
	TAILQ_REMOVE(&node->requests, request, link);
	free(request);
}

static void trace_by_leg(struct sim *sim, unsigned node, const struct event *event)
{
	char text[64] = "";
	size_t used = 0;

	for (unsigned i = 0; i < (sim->options.legs ? LEGS : LEGS_MIN); i++)
		if (event->type == EVENT_IO)
			used += (size_t)snprintf(text + used, sizeof(text) - used, " %d",
						 event->io.errors[i]);
		else
			text[i] = event->health.letters.legs[i] ? event->health.letters.legs[i] : '-';
	if (event->type == EVENT_IO)
		sim_trace(sim, node, "I/O %llu done:%s", (unsigned long long)event->token, text);
	else
		sim_trace(sim, node, "health %s %s", event->health.name, text);
}

static void trace_input(struct sim *sim, unsigned node, const struct event *event)
{
	static const char *const names[] = {
	    [EVENT_STANDING] = "standing",
	    [EVENT_KERNEL] = "kernel",
	    [EVENT_VIEW] = "view",
	    [EVENT_DELIVER] = "deliver",
	    [EVENT_NODE_DEAD] = "node dead",
	    [EVENT_FENCE_HELD] = "fence held",
	    [EVENT_FOUND] = "found",
	    [EVENT_IO] = "I/O done",
	    [EVENT_TABLES] = "tables",
	    [EVENT_HEALTH] = "health",
	    [EVENT_COMMAND] = "command",
	    [EVENT_COMMAND_ENDED] = "command interrupted",
	    [EVENT_TIMER] = "timer",
	    [EVENT_HEALED] = "healed",
	    [EVENT_IDLE_CHECKED] = "idle checked",
	    [EVENT_STORED] = "record stored",
	    [EVENT_NODE_LIST] = "node list",
	};
	const struct ulog_request *ulog = &event->kernel;

	if (!sim->options.trace)
		return;
	switch (event->type) {
	case EVENT_KERNEL:
		sim_trace(sim, node, "kernel %s luid %llx seq %u region %lld (%u bytes)",
			  ulog_type_name(ulog->type), (unsigned long long)ulog->luid, ulog->seq,
			  ulog->type != ULOG_CTR && ulog->data_bytes >= 8 ? (long long)ulog_region(ulog, 0)
									  : -1,
			  ulog->data_bytes);
		break;
	case EVENT_DELIVER:
		sim_trace(sim, node, "deliver from %u, %zu bytes", event->deliver.node, event->deliver.size);
		break;
	case EVENT_VIEW:
		sim_trace(sim, node, "view of %zu%s", event->view.count,
			  event->view.quorate ? ", quorate" : "");
		break;
	case EVENT_TABLES:
		sim_trace(sim, node, "tables: %d %s", event->tables.error, event->tables.text);
		break;
	case EVENT_IO:
	case EVENT_HEALTH: trace_by_leg(sim, node, event); break;
	case EVENT_NODE_DEAD: sim_trace(sim, node, "node %u is dead", event->node_dead.node); break;
	default: sim_trace(sim, node, "%s", names[event->type]); break;
	}
}

void host_input_event(struct sim *sim, struct sim_event *planned)
{
	struct sim_node *node = &sim->nodes[planned->node];
	struct input *input = planned->data;
	struct request *request;

	if (input->event.type == EVENT_KERNEL) {
		request = request_find(node, input->event.kernel.seq);
		if (!request || request->read)
			return;
		request->read = true;
	}
	if (!admin_note_input(sim, planned->node, &input->event))
		return;
	if (input->event.type == EVENT_DELIVER && (sim->mixes_fencing || sim->mode == FENCING_PROGRAM))
		group_note_mode(node, &input->event);
	/* EFFECT_FENCE_RELEASE has taken the wish back (daemon/port/cluster/dlm.h). */
	if (input->event.type == EVENT_FENCE_HELD && node->lock_boot != node->boot)
		return;
	if (input->event.type == EVENT_VIEW ||
	    (input->event.type == EVENT_DELIVER && input->event.deliver.node == node->node_id))
		node->sending = false;
	if (input->event.type == EVENT_VIEW)
		node->core_view = input->view;
	if (input->event.type == EVENT_HEALTH)
		monitoring_health(sim, node, &input->event);
	if (input->event.type == EVENT_STORED)
		node_records_stored(node, &input->event);
	node->reads_wrong_disk = input->has_wrong_disk;
	cache_note_input(sim, planned->node, &input->event);
	causes_note_input(sim, planned->node, input);
	roles_note_input(sim, planned->node, input);
	trace_input(sim, planned->node, &input->event);
	host_step(sim, planned->node, &input->event);
}

void host_timer(struct sim *sim, const struct sim_event *planned)
{
	struct sim_node *node = &sim->nodes[planned->node];
	struct event event = {.type = EVENT_TIMER};

	if (node->timer_ns != planned->a)
		return;
	node->timer_ns = NEVER;
	if (core_deadline_ns(node->core) <= sim->now_ns)
		host_step(sim, planned->node, &event);
	else
		timer_arm(sim, node);
}

/* --- the socket --- */

static void post_request(struct sim *sim, struct sim_node *node, const struct request *request)
{
	struct input *input = host_input(EVENT_KERNEL, 0, 0);

	input->event.kernel = request->ulog;
	host_post(sim, node->id, input, &node->kernel_channel_ns, sim_latency(sim, 30 * US));
}

static void kernel_sends(struct sim *sim, struct sim_node *node, const struct kernel_output *out)
{
	struct request *request;

	if (!node->listening) {
		kernel_send_failed(node->kernel, out->send.seq, -ESRCH);
		return;
	}
	request = sim_alloc(sizeof(*request));
	memcpy(request->data, out->send.data, out->send.data_bytes);
	request->ulog = (struct ulog_request){.seq = out->send.seq,
					      .type = out->send.type,
					      .version = 3,
					      .luid = out->luid,
					      .data = request->data,
					      .data_bytes = out->send.data_bytes};
	strcpy(request->ulog.uuid, out->send.uuid);
	TAILQ_INSERT_TAIL(&node->requests, request, link);
	story_request(sim, node->id, &request->ulog);
	if (node->core)
		post_request(sim, node, request);
}

/* Requests that the former daemon has read and not answered are asked again; the others wait in the socket. */
static void socket_taken_over(struct sim *sim, struct sim_node *node)
{
	struct request *request, *next;

	for (request = TAILQ_FIRST(&node->requests); request; request = next) {
		next = TAILQ_NEXT(request, link);
		if (!request->read) {
			post_request(sim, node, request);
			continue;
		}
		struct sim_event *event = sim_plan(sim, SIM_REPLY, node->id, sim_latency(sim, 30 * US));
		event->a = request->ulog.seq;
		event->b = (uint64_t)(int64_t)-EAGAIN;
		request_free(node, request);
	}
}

static void check_reply(struct sim *sim, unsigned node, const struct request *request,
			const struct effect *effect)
{
	const struct ulog_request *ulog;
	int error = effect->reply.error;

	if (!request)
		sim_fail(sim, 0, "node %u answers request %u, which is not open", node, effect->reply.seq);
	ulog = &request->ulog;
	if (effect->reply.luid != ulog->luid)
		sim_fail(sim, 0, "node %u answers %s with another luid", node, ulog_type_name(ulog->type));
	if (error == -ESRCH && effect->reply.data_bytes != ulog_reply_room(ulog->type) &&
	    ulog->type != ULOG_CTR)
		sim_fail(sim, 0, "node %u: -ESRCH to %s leaves no room for the answer (A1)", node,
			 ulog_type_name(ulog->type));
	if (error && error != -ESRCH && error != -EAGAIN &&
	    (ulog->type == ULOG_IN_SYNC || ulog->type == ULOG_MARK_REGION || ulog->type == ULOG_CLEAR_REGION))
		sim_fail(sim, 0, "node %u answers %s with error %d", node, ulog_type_name(ulog->type), error);
	if (ulog->type == ULOG_GET_RESYNC_WORK && !error && bytes_get_u64(effect->reply.data))
		sim_fail(sim, 2, "node %u lets its kernel copy", node);
}

static void perform_reply(struct sim *sim, unsigned number, const struct effect *effect)
{
	struct sim_node *node = &sim->nodes[number];
	struct request *request = request_find(node, effect->reply.seq);
	struct sim_event *event;

	check_reply(sim, number, request, effect);
	story_reply(sim, number, &request->ulog, effect);
	event = sim_plan(sim, SIM_REPLY, number, sim_latency(sim, 30 * US));
	event->a = effect->reply.seq;
	event->b = (uint64_t)(int64_t)effect->reply.error;
	event->c = effect->reply.data_bytes;
	if (effect->reply.data_bytes)
		event->data = memcpy(sim_alloc(effect->reply.data_bytes), effect->reply.data,
				     effect->reply.data_bytes);
	request_free(node, request);
}

void host_reply(struct sim *sim, const struct sim_event *event)
{
	struct sim_node *node = &sim->nodes[event->node];
	int error = (int)(int64_t)event->b;

	sim_trace(sim, event->node, "answer to seq %u: %d, %llu", (unsigned)event->a, error,
		  event->c >= 8 ? (unsigned long long)bytes_get_u64(event->data) : 0);
	if (error == -EAGAIN)
		kernel_ack(node->kernel, (uint32_t)event->a, error);
	else
		kernel_reply(node->kernel, (uint32_t)event->a, error, event->data, event->c);
	host_kernel_soon(sim, event->node);
}

/* --- the kernel --- */

void host_kernel_soon(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];

	if (node->kernel_soon_ns != NEVER)
		return;
	node->kernel_soon_ns = sim->now_ns + sim_below(sim, 10 * US);
	sim_plan(sim, SIM_KERNEL, number, node->kernel_soon_ns - sim->now_ns);
}

/* A deadline may be met by a run that is planned before it. */
static void kernel_plan(struct sim *sim, struct sim_node *node)
{
	uint64_t at_ns = kernel_deadline_ns(node->kernel);

	if (at_ns <= sim->now_ns)
		host_kernel_soon(sim, node->id);
	if (at_ns <= sim->now_ns || at_ns >= node->kernel_later_ns)
		return;
	node->kernel_later_ns = at_ns;
	sim_plan(sim, SIM_KERNEL, node->id, at_ns - sim->now_ns)->a = at_ns;
}

/* What a real kernel suffers in silence is a fault of the daemon, but for hazard K2: a reconnect that was cut off. */
static void complaint(struct sim *sim, unsigned node, const struct kernel_output *out)
{
	enum kernel_complaint kind = out->complaint.kind;
	int mirror = tables_mirror(sim, node, out->device);

	sim_trace(sim, node, "kernel: %s %s region %u: %d", kernel_complaint_name(kind),
		  out->complaint.request ? ulog_type_name(out->complaint.request) : "", out->complaint.region,
		  out->complaint.error);
	story(sim, node, "kernel: %s", kernel_complaint_name(kind));
	if (kind == KERNEL_NO_ROOM || kind == KERNEL_SHORT_REPLY || kind == KERNEL_BAD_NAME)
		sim_fail(sim, 0, "node %u: %s of %s", node, kernel_complaint_name(kind),
			 ulog_type_name(out->complaint.request));
	if (kind == KERNEL_SERVER_LOST && mirror >= 0)
		sim->nodes[node].devices[mirror].reconnects++;
	if ((kind == KERNEL_RECONNECTED || kind == KERNEL_RESUME_FAILED) && mirror >= 0)
		sim->nodes[node].devices[mirror].reconnects--;
	if (kind == KERNEL_WRITE_ONE_LEG && mirror >= 0)
		check_one_leg(sim, node, (unsigned)mirror, out->complaint.region);
}

void host_kernel_run(struct sim *sim, const struct sim_event *event)
{
	struct sim_node *node = &sim->nodes[event->node];
	struct kernel_output out;

	if (event->a && event->a != node->kernel_later_ns)
		return;
	*(event->a ? &node->kernel_later_ns : &node->kernel_soon_ns) = NEVER;
	kernel_run(node->kernel, sim->now_ns);
	while (kernel_output(node->kernel, &out))
		switch (out.type) {
		case KERNEL_SEND: kernel_sends(sim, node, &out); break;
		case KERNEL_LEG_READ:
		case KERNEL_LEG_WRITE:
		case KERNEL_LEG_FLUSH:
		case KERNEL_LEG_DISCARD: disk_kernel_io(sim, node->id, &out); break;
		case KERNEL_BIO_DONE: users_bio_done(sim, node->id, &out); break;
		case KERNEL_COMMAND_DONE: tables_command_done(sim, node->id, &out); break;
		case KERNEL_TABLE_EVENT: tables_table_event(sim, node->id, out.device); break;
		case KERNEL_COMPLAINT: complaint(sim, node->id, &out); break;
		}
	kernel_plan(sim, node);
}

/* --- the daemon --- */

static void perform_send(struct sim *sim, struct sim_node *node, const struct effect *effect)
{
	if (node->sending)
		sim_fail(sim, 0, "node %u sends a second frame before the first was delivered", node->id);
	node->sending = true;
	node->costs[COST_FRAMES_SENT]++;
	check_frame(sim, node->id, effect->send.bytes, effect->send.size);
	corosync_send(&sim->corosync, node->id, node->core_view, effect->send.bytes, effect->send.size);
}

static void perform(struct sim *sim, struct sim_node *node, const struct effect *effect)
{
	if ((effect->type == EFFECT_FENCE_WATCH || effect->type == EFFECT_FENCE_UNWATCH) &&
	    effect->fence.probe) {
		bool has_answer = !effect->fence.lacks_proof ||
				  !machines_is_listed(sim, node->id, effect->fence.node);

		group_probe(sim, node->id, effect->fence.node,
			    effect->type == EFFECT_FENCE_WATCH && has_answer ? effect->fence.boot : 0);
		return;
	}
	switch (effect->type) {
	case EFFECT_REPLY: perform_reply(sim, node->id, effect); break;
	case EFFECT_SEND: perform_send(sim, node, effect); break;
	case EFFECT_FENCE_HOLD:
		node->lock_wanted = true;
		group_watches_check(sim);
		break;
	case EFFECT_FENCE_RELEASE:
		node->lock_wanted = false;
		node->lock_boot = 0;
		group_watches_check(sim);
		break;
	case EFFECT_FENCE_WATCH: group_watch(sim, node->id, effect->fence.node, effect->fence.boot); break;
	case EFFECT_FENCE_UNWATCH:
		group_unwatch(sim, node->id, effect->fence.node, effect->fence.boot);
		break;
	case EFFECT_FIND: disk_find(sim, node->id, effect); break;
	case EFFECT_REMEMBER: tables_remember(sim, node->id, effect); break;
	case EFFECT_REMEMBER_OWNER: node->owners[effect->id.node - 1] = effect->id.owner; break;
	case EFFECT_STORE: node_records_store(sim, node, effect); break;
	case EFFECT_CLOSE: disk_close(sim, node->id, effect->disks[0]); break;
	case EFFECT_READ:
	case EFFECT_WRITE:
	case EFFECT_FLUSH:
	case EFFECT_COPY: disk_daemon_io(sim, node->id, effect); break;
	case EFFECT_TABLES: tables_plan(sim, node->id, effect); break;
	case EFFECT_ROUTE: tables_route(sim, node->id, effect); break;
	case EFFECT_HOLD_READS: tables_hold_reads(sim, node->id, effect); break;
	case EFFECT_HEALTH: tables_health(sim, node->id, effect->health, effect->token); break;
	case EFFECT_FAIL_QUEUED: disk_fail_queued(sim, node->id, effect); break;
	case EFFECT_EXPEL:
		if (node->fencing != FENCING_NONE)
			group_expel(sim, node->id, machines_owner(sim, node->id, effect->fence.node));
		break;
	case EFFECT_HEAL: healer_start(sim, node->id, effect); break;
	case EFFECT_HEAL_STOP: healer_stop(sim, node->id, effect->token); break;
	case EFFECT_CHECK_IDLE: tool_check_idle(sim, node->id, effect); break;
	case EFFECT_LOG:
		wrong_disk_message(sim, node->id, effect->log.text);
		consent_note_log(sim, node->id, effect->log.text);
		sim_trace(sim, node->id, "| %s", effect->log.text);
		story(sim, node->id, "log: %s", effect->log.text);
		break;
	case EFFECT_ANSWER: admin_answer(sim, node->id, effect); break;
	default: abort(); /* an effect for external tables */
	}
}

static void perform_all(struct sim *sim, unsigned number, const struct effects *effects)
{
	struct sim_node *node = &sim->nodes[number];
	uint64_t daemon = node->daemon;

	for (size_t i = 0; i < effects->count; i++) {
		enum effect_type type = effects->items[i].type;
		bool dies = node->kill_at_io && (type == EFFECT_WRITE || type == EFFECT_COPY);

		perform(sim, node, &effects->items[i]);
		if (node->daemon != daemon)
			return;
		if (!dies && (!node->kill_after || --node->kill_after))
			continue;
		host_daemon_kill(sim, number);
		sim_plan(sim, SIM_DAEMON_START, number, sim_between(sim, 10 * MS, 20 * SECOND));
		return;
	}
}

enum fencing host_any_fencing(struct sim *sim)
{
	return sim_chance(sim, 20) ? FENCING_NONE : sim_chance(sim, 50) ? FENCING_DLM : FENCING_PROGRAM;
}

static enum fencing choose_fencing(struct sim *sim, const struct sim_node *node)
{
	if (!sim->mixes_fencing)
		return sim->mode;
	if (node->lock_boot == node->boot)
		return node->fencing;
	return !sim->settling && sim_chance(sim, 40) ? host_any_fencing(sim) : sim->mode;
}

/* As daemon/identity/kept_identity.c. */
static void recall_owners(const struct sim *sim, struct sim_node *node, struct core_config *config)
{
	bool inherits = false;

	for (unsigned i = 0; i < sim->mirror_count; i++)
		inherits |= node->devices[i].remembered;
	if (!inherits)
		memset(node->owners, 0, sizeof(node->owners));
	memcpy(config->owners, node->owners, sizeof(node->owners));
	for (node_id_t id = 1; id <= SIM_NODES; id++)
		node->met[id] = node->owners[id - 1].machine;
}

void host_daemon_start(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];
	struct core_config config = sim->limits;

	if (node->core)
		return;
	config.node = node->node_id;
	config.machine = node->machine_id;
	config.boot = node->boot;
	config.seed = sim_random(sim);
	config.alone = sim->alone;
	config.no_shortcut = sim_chance(sim, 10);
	config.fencing = node->fencing = choose_fencing(sim, node);
	memset(node->heard, 0, sizeof(node->heard));
	recall_owners(sim, node, &config);
	node->core = core_new(&config);
	if (!node->core)
		abort();
	node->daemon++;
	node->started_ns = sim->now_ns;
	node->paused_until_ns = 0;
	memset(node->probes, 0, sizeof(node->probes));
	node->timer_ns = NEVER;
	node->kill_after = 0;
	node->kill_at_io = node->sending = false;
	node->kernel_channel_ns = node->cpg_channel_ns = 0;
	sim_trace(sim, number, "the daemon starts");
	story(sim, number, "the daemon starts");
	node_records_load(sim, node);
	tables_standing(sim, number);
	if (!node->core)
		return; /* killed in its first step */
	node->listening = true;
	socket_taken_over(sim, node);
	corosync_join(&sim->corosync, number);
}

void host_daemon_kill(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];
	struct request *request, *next;

	if (!node->core)
		return;
	sim_trace(sim, number, "the daemon dies");
	story(sim, number, "the daemon dies");
	core_free(node->core);
	node->core = NULL;
	corosync_leave(&sim->corosync, number);
	node->daemon++;
	node->watch_count = 0;
	node->lock_wanted = false;
	memset(node->commands, 0, sizeof(node->commands));
	node->listening = sim->socket_kept;
	memset(node->open, 0, sizeof(node->open));
	tables_daemon_dies(sim, number);
	/* What nobody has read is lost with the socket; the kernel asks again after its 15 s. */
	for (request = TAILQ_FIRST(&node->requests); request && !sim->socket_kept; request = next) {
		next = TAILQ_NEXT(request, link);
		if (!request->read)
			request_free(node, request);
	}
}

/* --- power --- */

void host_boot(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];
	struct kernel_config config = {.version = sim->options.seed % 4 ? 3 : 2,
				       .first_luid = 0x10000 * (uint64_t)number,
				       .reuse_luids = sim->options.seed & 1,
				       .blocks_per_region = SIM_BLOCKS};

	node->up = true;
	node->life++;
	node->boot = (uint64_t)number * BOOTS_MAX + node->life;
	node->cut_off_ns = 0;
	node->kernel = kernel_new(&config);
	if (!node->kernel)
		abort();
	node->kernel_soon_ns = node->kernel_later_ns = NEVER;
	node->die_at_write = false;
	for (unsigned i = 0; i < SIM_MIRRORS; i++) {
		memset(&node->devices[i], 0, sizeof(node->devices[i]));
		memset(node->devices[i].mapper.numbers, -1, sizeof(node->devices[i].mapper.numbers));
	}
	/* A run ends after so many events, and with fewer requests it has more leg changes. */
	node->pace_ns = sim_between(sim, MS, 60 * MS) *
			((sim->aim_percent != 0 || sim->options.legs) && sim->options.seed % 3 ? 10 : 1);
	sim_trace(sim, number, "boots");
	node_records_boot(sim, node);
	group_start(sim, number);
	sim_plan(sim, SIM_DAEMON_START, number, sim_below(sim, 2 * SECOND));
	if (sim->options.script == NULL || sim->options.script->drive == NULL)
		sim_plan(sim, SIM_USER, number, sim_below(sim, SECOND));
	sim_plan(sim, SIM_ADMIN, number, sim_between(sim, SECOND, 3 * SECOND));
}

void host_die(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];

	if (!node->up)
		return;
	sim_trace(sim, number, "dies");
	story(sim, number, "the node dies");
	disk_node_dies(sim, number);
	users_node_dies(sim, number);
	host_free(sim, number);
	node->up = false;
	node->life++;
	node->daemon++;
	node->watch_count = 0;
	node->lock_wanted = node->listening = false;
	memset(node->commands, 0, sizeof(node->commands));
	memset(node->open, 0, sizeof(node->open));
	group_stop(sim, number);
}

void host_free(struct sim *sim, unsigned number)
{
	struct sim_node *node = &sim->nodes[number];
	struct request *request;

	tables_node_dies(sim, number);
	if (node->core)
		core_free(node->core);
	node->core = NULL;
	kernel_free(node->kernel);
	node->kernel = NULL;
	while (node->requests.tqh_last && (request = TAILQ_FIRST(&node->requests)))
		request_free(node, request);
}
