/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Another program suspends and resumes NAME:direct. */
#include <string.h>

#include "tests/sim/helper.h"

static bool is_mirror(struct kernel_device info)
{
	return info.live && !info.is_route;
}

static void resume_soon(struct sim *sim, const struct sim_event *event)
{
	struct sim_event *next = sim_plan(sim, SIM_CYCLE, event->node,
					  sim_latency(sim, event->b ? 20 * MS : 200 * US));

	next->a = event->a;
	next->b = true;
}

/* Hazard W3: the resume discards the status, and with it any error that the daemon has not read yet. */
static void forget_unread_error(struct sim *sim, const struct sim_node *node, struct sim_device *device)
{
	char letters[LEGS];
	bool is_unread = false;

	memset(letters, 'A', sizeof(letters));
	tables_add_errors(node, device, device->direct, letters);
	for (unsigned leg = 0; leg < LEGS; leg++)
		is_unread |= letters[leg] != 'A' && letters[leg] != device->answered.legs[leg];
	if (excuse_if(sim, EXCUSE_UNREPORTED_ERROR, is_unread && device->error_ns != 0))
		device->error_ns = 0;
}

/* Hazard W1. The program does not work against a table helper. */
void foreign_suspend(struct sim *sim, const struct sim_event *event)
{
	struct sim_node *node = &sim->nodes[event->node];
	struct sim_device *device = &node->devices[event->a];
	struct kernel_device info = mapper_info(node->kernel, device->direct);
	bool resumes = event->b != 0;

	if (resumes && (info.busy || device->helpers != NULL) && is_mirror(info)) {
		resume_soon(sim, event);
		return;
	}
	if (device->helpers != NULL || !is_mirror(info) || info.suspended != resumes)
		return;
	sim_trace(sim, node->id, "another program %s NAME:direct", resumes ? "resumes" : "suspends");
	(void)kernel_command(node->kernel, (unsigned)device->direct,
			     resumes ? KERNEL_RESUME_NOFLUSH : KERNEL_SUSPEND_NOFLUSH, NULL, sim_number(sim));
	host_kernel_soon(sim, node->id);
	if (resumes)
		forget_unread_error(sim, node, device);
	else
		resume_soon(sim, event);
}
