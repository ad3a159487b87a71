/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Check 12: advice can be followed. When nothing has changed for a while, an owner (owner.h) follows each status and each refusal
 * of an activation. The daemon must accept the commands, and no data may be lost without a warning.
 */
#include "tests/sim/owner.h"

bool advice_is_calm(struct sim *sim)
{
	if (sim->now_ns < sim->changed_ns + ADVICE_CALM_NS)
		return false;
	/* A slow request is a fault that the daemon may not have noticed yet. */
	for (unsigned node = 1; node <= sim->node_count; node++)
		if (sim->nodes[node].hung_until_ns > sim->now_ns)
			return false;
	/* On a very slow disk, an earlier mirrorlogctl may still be at work. */
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		if (slow_legs_lag_ns(sim, mirror, sim->changed_ns) > SECOND &&
		    tool_runs_anywhere(sim, mirror))
			return false;
	return true;
}

void advice_look(struct sim *sim)
{
	struct step step = {.sim = sim, .text = "", .sentence = "", .command = "activate"};
	char text[ADVICE_BYTES];
	struct verdict verdict;

	if (sim->is_trial || sim->advice_ns > sim->changed_ns || !advice_is_calm(sim))
		return;
	sim->advice_ns = sim->now_ns;
	step.verdict = owner_new_verdict();
	for (step.node = 1; step.node <= sim->node_count; step.node++) {
		if (sim->nodes[step.node].core == NULL || sim->nodes[step.node].paused_until_ns > sim->now_ns)
			continue;
		for (step.mirror = 0; step.mirror < sim->mirror_count; step.mirror++)
			if (owner_read_status(&step, text))
				owner_follow(&step, text);
			else
				(void)owner_try(&step, owner_follow_refused_activation);
	}
	verdict = *step.verdict;
	owner_free_verdict(step.verdict);
	if (verdict.complaint[0] != '\0')
		sim_fail_as(sim, verdict.is_loss ? FAILURE_DATA : FAILURE_STATUS, 12, "%s",
			    verdict.complaint);
}
