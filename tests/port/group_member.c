/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A member of the group, for tests/port/group: the port of the cluster without a core.
 *
 * Like a core it has one frame under way, and sends it again in a new view. Each frame has the next number,
 * and some are as large as frames may be. Standard output tells what the port tells, one event a line.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/bytes.h"
#include "daemon/port/cluster/cluster.h"
#include "daemon/port/system/log.h"
#include "protocol/cluster/frame.h"

#define SMALL_BYTES    ((size_t)100)
#define LARGE_EVERY    UINT64_C(100)
#define PAUSE_NS       (UINT64_C(5) * 1000000)
#define ASK_AGAIN_NS   (UINT64_C(100) * 1000000)
#define MEMBERS_MAX    16
#define NOT_READ_BYTES 8 /* of a frame: its number */

/* The log takes standard output for itself. */
static FILE *output;

struct member {
	struct port_config config;
	struct cluster *cluster;
	node_id_t node;
	uint64_t number; /* of the frame under way */
	bool waits;	 /* for the next frame's time */
	node_id_t view[MEMBERS_MAX];
	size_t view_count;
	uint8_t frame[FRAME_BYTES_MAX];
};

static size_t size_of(uint64_t number)
{
	return number % LARGE_EVERY == 0 ? FRAME_BYTES_MAX : SMALL_BYTES;
}

static void frame_send(struct member *member)
{
	struct effect effect = {.type = EFFECT_SEND, .send = {.bytes = member->frame}};

	effect.send.size = size_of(member->number);
	memset(member->frame, (uint8_t)member->number, effect.send.size);
	bytes_put_u64(member->frame, member->number);
	cluster_perform(member->cluster, &effect);
}

static void on_pause_over(void *data)
{
	struct member *member = data;

	member->waits = false;
	member->number++;
	frame_send(member);
}

static void timer_start(struct member *member, uint64_t after_ns, qb_loop_timer_dispatch_fn expired_fn)
{
	qb_loop_timer_handle timer;

	if (qb_loop_timer_add(member->config.loop, QB_LOOP_MED, after_ns, member, expired_fn, &timer) != 0)
		abort();
}

static bool is_whole(const uint8_t *bytes, size_t size)
{
	uint64_t number = bytes_get_u64(bytes);

	for (size_t i = NOT_READ_BYTES; i < size; i++)
		if (bytes[i] != (uint8_t)number)
			return false;
	return size == size_of(number);
}

static void on_deliver(struct member *member, const struct event *event)
{
	const uint8_t *bytes = event->deliver.bytes;

	if (event->deliver.size < SMALL_BYTES || !is_whole(bytes, event->deliver.size)) {
		fprintf(output, "damaged %u\n", event->deliver.node);
		return;
	}
	fprintf(output, "deliver %u %llu\n", event->deliver.node, (unsigned long long)bytes_get_u64(bytes));
	if (event->deliver.node == member->node) {
		member->waits = true;
		timer_start(member, PAUSE_NS, on_pause_over);
	}
}

static void on_view(struct member *member, const struct event *event)
{
	size_t count = event->view.count;
	bool same = count == member->view_count &&
		    memcmp(event->view.members, member->view, count * sizeof(member->view[0])) == 0;

	fprintf(output, "view %s", event->view.quorate ? "quorate" : "inquorate");
	for (size_t i = 0; i < count; i++)
		fprintf(output, " %u", event->view.members[i]);
	fprintf(output, "\n");
	if (same || count > MEMBERS_MAX)
		return;
	memcpy(member->view, event->view.members, count * sizeof(member->view[0]));
	member->view_count = count;
	if (count > 0 && !member->waits)
		frame_send(member);
}

static void on_event(void *context, const struct event *event)
{
	if (event->type == EVENT_DELIVER)
		on_deliver(context, event);
	else if (event->type == EVENT_VIEW)
		on_view(context, event);
}

static void on_refused(void *context)
{
	struct member *member = context;

	fprintf(output, "refused\n");
	qb_loop_stop(member->config.loop);
}

static void on_ask(void *data)
{
	struct member *member = data;
	struct cluster_config config = {.corosync = true, .fencing = FENCING_NONE, .refused_fn = on_refused};
	int error = cluster_node_id_poll(true, &member->node);

	if (error == -EINPROGRESS || error == -ENOTCONN) {
		timer_start(member, ASK_AGAIN_NS, on_ask);
		return;
	}
	fprintf(output, "node %u\n", member->node);
	config.node = member->node;
	if (error != 0 || cluster_open(&member->config, &config, &member->cluster) != 0)
		exit(EXIT_FAILURE);
}

static int32_t on_signal(int32_t number, void *data)
{
	struct member *member = data;

	(void)number;
	qb_loop_stop(member->config.loop);
	return 0;
}

int main(void)
{
	static struct member member = {.number = 1};
	qb_loop_signal_handle signal_handle;

	output = fdopen(dup(STDOUT_FILENO), "w");
	if (output == NULL || setvbuf(output, NULL, _IOLBF, 0) != 0 || log_start(true) != 0)
		return EXIT_FAILURE;
	member.config.loop = qb_loop_create();
	member.config.sink = (struct event_sink){.post = on_event, .context = &member};
	if (member.config.loop == NULL || qb_loop_signal_add(member.config.loop, QB_LOOP_HIGH, SIGTERM,
							     &member, on_signal, &signal_handle) != 0)
		return EXIT_FAILURE;
	fprintf(output, "waiting\n");
	on_ask(&member);
	qb_loop_run(member.config.loop);
	cluster_close(member.cluster);
	qb_loop_destroy(member.config.loop);
	log_stop();
	return EXIT_SUCCESS;
}
