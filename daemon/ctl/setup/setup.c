/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl check-setup: whether this node and its cluster would survive a failure. */
#include "daemon/ctl/setup/setup.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/scheduler.h"
#include "daemon/port/system/defaults_file.h"

static void ask_daemon(struct setup *setup, const char *run_dir)
{
	struct answer answer = daemon_status(run_dir);

	if (answer.status == STATUS_GOOD && !member_flag(answer.object, "starting")) {
		setup->status = answer.object;
		return;
	}
	report_gap(GAP_STOPPED, "daemon",
		   report_format("the daemon %s, so only the options in " DEFAULTS_FILE " are known",
				 answer.is_absent ? "does not run" : "is not ready"));
	json_object_put(answer.object);
}

static void note_silent_disks(struct setup *setup)
{
	setup->has_all_disks = true;
	FOR_DISKS (disk, setup->found.others) {
		if (disk->error != -ETIMEDOUT)
			continue;
		setup->has_all_disks = false;
		report_unchecked("disks", "%s does not answer", disk->path);
	}
}

/* Each can use what those before it have learnt. */
static const struct {
	setup_check_fn *check_fn;
	bool needs_cluster;
} CHECKS[] = {
    {check_options, false},  {check_kernel, false},	  {check_notifications, false},
    {check_mirrors, false},  {check_queueing, false},	  {check_start_after, false},
    {check_corosync, true},  {check_quorum, true},	  {check_fencing, true},
    {check_pacemaker, true}, {check_fence_devices, true}, {check_reservations, true},
    {check_dlm, true},	     {check_fence_program, true}, {check_lvm, true},
    {check_mounts, false},   {check_sbd, true},		  {check_resources, true},
};

void setup_check(struct setup *setup)
{
	for (size_t i = 0; i < sizeof(CHECKS) / sizeof(CHECKS[0]); i++)
		if (!CHECKS[i].needs_cluster || (setup->has_options && !setup->is_alone))
			CHECKS[i].check_fn(setup);
	if (!setup->has_options)
		report_unchecked("cluster", "the daemon's options are unknown");
	scheduler_end(setup);
	xml_free(setup->cib);
	free(setup->corosync_keys);
	json_object_put(setup->volume_groups);
	json_object_put(setup->mounts);
}

static void check_all(struct setup *setup, const struct arguments *arguments)
{
	queries_begin();
	if (!inventory_take_quietly(arguments, &setup->found)) {
		report_gap(GAP_NO_ANSWER, "all", "the search for disks has failed");
		return;
	}
	note_silent_disks(setup);
	ask_daemon(setup, arguments->run_dir);
	setup_check(setup);
	json_object_put(setup->status);
	inventory_free(&setup->found);
}

enum exit_status command_check_setup(const struct arguments *arguments)
{
	char *accepted = defaults_file_get(DEFAULTS_FILE, ACCEPT_VARIABLE);
	struct setup setup = {.status = NULL};
	enum health health;

	report_begin(accepted);
	if (geteuid() == 0)
		check_all(&setup, arguments);
	else
		report_gap(GAP_NO_ANSWER, "all", "only root can check the setup");
	health = report_print(arguments->json);
	report_end();
	free(accepted);
	return (enum exit_status)health;
}
