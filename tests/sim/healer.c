/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The mirrorlogctl that a daemon runs to heal a leg (daemon/port/control/healer.c), and the checks of when it may. */
#include <errno.h>

#include "tests/sim/sim.h"

#define RETRY_MAX_NS (600 * SECOND) /* the longest pause after a failed attempt */

bool healer_is_enabled(const struct sim *sim)
{
	return sim->options.heal || (sim->options.seed % 4 == 2 && sim->options.script == NULL);
}

static bool is_running(const struct sim_node *node, unsigned mirror)
{
	return node->core != NULL && node->devices[mirror].healer.token != 0 &&
	       node->devices[mirror].healer.daemon == node->daemon;
}

#define FAILURE_REQUESTS 80 /* to a slow disk, from an error until its leg is out */

/* Some node has had trouble with a disk of the mirror since shortly before its legs were last in sync. */
static bool may_have_failed_by_error(struct sim *sim, unsigned mirror)
{
	uint64_t since_ns = sim_before(sim->mirrors[mirror].in_sync_ns,
				       120 * SECOND + slow_legs_time_ns(sim, FAILURE_REQUESTS));

	for (unsigned i = sim_first_disk(sim, mirror); i < sim_first_disk(sim, mirror + 1); i++)
		for (unsigned node = 1; node <= sim->node_count; node++)
			if (disturbance_of_disk(sim, &sim->disks[i], node, since_ns) ||
			    sim->disks[i].salvaged_ns > since_ns)
				return true;
	return sim->mirrors[mirror].wronged_ns >= since_ns || (mirror == 0 && sim->disks[SIM_SNAPSHOT].wrong);
}

static void check_start(struct sim *sim, unsigned number, unsigned mirror)
{
	if (!may_have_failed_by_error(sim, mirror))
		sim_fail(sim, 10, "node %u heals a leg that only an administrator can have failed", number);
	for (unsigned other = 1; other <= sim->node_count; other++)
		if (is_running(&sim->nodes[other], mirror) &&
		    !sim->nodes[other].devices[mirror].healer.killed && !excuse_mistake(sim))
			sim_fail(sim, 10, "nodes %u and %u heal %s at once", other, number,
				 sim->mirrors[mirror].name);
}

void healer_start(struct sim *sim, unsigned number, const struct effect *effect)
{
	struct sim_node *node = &sim->nodes[number];
	unsigned mirror = sim_mirror_named(sim, effect->heal.name);
	struct sim_event *event;

	check_start(sim, number, mirror);
	node->devices[mirror].healer = (struct healer_run){.token = effect->token,
							   .daemon = node->daemon,
							   .serial = sim_number(sim),
							   .number = effect->heal.leg,
							   .method = effect->heal.method};
	event = sim_plan(sim, SIM_HEALER, number, sim_between(sim, MS, 2 * SECOND));
	event->a = mirror;
	event->b = node->devices[mirror].healer.serial;
}

static void end(struct sim *sim, unsigned number, unsigned mirror, int error)
{
	struct healer_run *healer = &sim->nodes[number].devices[mirror].healer;
	struct input *input = host_input(EVENT_HEALED, healer->token, 0);

	input->event.healed.error = error;
	input->event.healed.text = error != 0 ? "mirrorlogctl says no" : "";
	host_post(sim, number, input, NULL, sim_latency(sim, 100 * US));
	healer->token = 0;
	/* An attempt that fails while disks are still lost starts a pause, which may outlast that fault. */
	if (error != 0 && sim->settling && sim->broken_disk_ns + SECOND > sim->now_ns)
		sim->settle_until_ns = sim->now_ns + RETRY_MAX_NS + SETTLE_NS;
}

void healer_stop(struct sim *sim, unsigned number, uint64_t token)
{
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++) {
		struct sim_device *device = &sim->nodes[number].devices[mirror];

		if (!is_running(&sim->nodes[number], mirror) || device->healer.token != token)
			continue;
		device->healer.killed = true;
		if (device->tool.healer == device->healer.serial)
			tool_kill(sim, number, mirror);
		else
			end(sim, number, mirror, -EIO);
	}
}

void healer_event(struct sim *sim, const struct sim_event *event)
{
	unsigned mirror = (unsigned)event->a;
	struct sim_node *node = &sim->nodes[event->node];
	const struct healer_run *healer = &node->devices[mirror].healer;

	if (is_running(node, mirror) && healer->serial == event->b &&
	    !tool_start(sim, event->node, mirror, healer->number,
			healer->method == HEAL_RE_ADD ? TOOL_RE_ADD : TOOL_REPLACE, healer->serial))
		end(sim, event->node, mirror, -EIO);
}

void healer_tool_ended(struct sim *sim, unsigned number, unsigned mirror, uint64_t serial, int error)
{
	if (is_running(&sim->nodes[number], mirror) &&
	    sim->nodes[number].devices[mirror].healer.serial == serial)
		end(sim, number, mirror, error);
}
