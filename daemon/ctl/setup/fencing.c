/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: the fencing mode, and the timeouts that go with it. */
#include <inttypes.h>

#include "daemon/ctl/setup/setup.h"

static void check_timeouts(struct setup *setup)
{
	if (setup->fence_timeout_s == 0 || setup->hang_timeout_s < setup->fence_timeout_s)
		return;
	report_add("timeouts", HEALTH_WARNING, "--hang-timeout",
		   report_format("--hang-timeout=%" PRIu64 " is not below --fence-timeout=%" PRIu64,
				 setup->hang_timeout_s, setup->fence_timeout_s),
		   "when a disk hangs, a healthy node can be fenced before the leg is failed",
		   "make --fence-timeout twice as long as --hang-timeout, on all nodes");
}

void check_fencing(struct setup *setup)
{
	bool assumes = setup->fencing == FENCING_ASSUME;

	check_timeouts(setup);
	if (!assumes && setup->fencing != FENCING_NONE) {
		report_unchecked("fence-device", "only fencing a node shows that the device works");
		return;
	}
	report_add("fencing-mode", assumes ? HEALTH_CRITICAL : HEALTH_WARNING, FENCING_NAMES[setup->fencing],
		   report_format("with --fencing=%s the daemon has no node fenced",
				 FENCING_NAMES[setup->fencing]),
		   assumes ? FALSE_DEATH_CONSEQUENCE : UNFENCED_CONSEQUENCE,
		   "use --fencing=dlm or --fencing=program; see \"Changing the mode\" in mirrorlogd(8)");
}
