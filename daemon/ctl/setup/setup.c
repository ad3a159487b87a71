/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl check-setup: whether this node and its cluster would survive a failure. */
#include "daemon/ctl/setup/setup.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/port/system/defaults_file.h"

static void ask_daemon(struct setup *setup, const char *run_dir)
{
	struct answer answer = daemon_status(run_dir);

	if (answer.status == STATUS_GOOD && !member_flag(answer.object, "starting")) {
		setup->status = answer.object;
		return;
	}
	report_unchecked(setup->report, "daemon",
			 "the daemon %s, so only the options in " DEFAULTS_FILE " are known",
			 answer.is_absent ? "does not run" : "is not ready");
	json_object_put(answer.object);
}

static void note_silent_disks(struct setup *setup)
{
	setup->has_all_disks = true;
	FOR_DISKS (disk, setup->found.others) {
		if (disk->error != -ETIMEDOUT)
			continue;
		setup->has_all_disks = false;
		report_unchecked(setup->report, "disks", "%s does not answer", disk->path);
	}
}

/* Each can use what those before it have learnt. */
static void check_cluster(struct setup *setup)
{
	check_corosync(setup);
	check_fencing(setup);
	check_pacemaker(setup);
	check_dlm(setup);
	check_fence_program(setup);
	check_lvm(setup);
	check_resources(setup);
	xml_free(setup->cib);
	json_object_put(setup->volume_groups);
}

static void check_all(struct setup *setup, const struct arguments *arguments)
{
	queries_begin();
	if (!inventory_take_quietly(arguments, &setup->found)) {
		report_give_up(setup->report, "the search for disks has failed");
		return;
	}
	note_silent_disks(setup);
	ask_daemon(setup, arguments->run_dir);
	check_options(setup);
	check_kernel(setup);
	check_notifications(setup);
	check_queueing(setup);
	check_start_after(setup);
	if (!setup->has_options)
		report_unchecked(setup->report, "cluster", "the daemon's options are unknown");
	else if (!setup->is_alone)
		check_cluster(setup);
	json_object_put(setup->status);
	inventory_free(&setup->found);
}

enum exit_status command_check_setup(const struct arguments *arguments)
{
	char *accepted = defaults_file_get(DEFAULTS_FILE, ACCEPT_VARIABLE);
	struct setup setup = {.report = report_new(accepted)};
	enum health health;

	if (geteuid() == 0)
		check_all(&setup, arguments);
	else
		report_give_up(setup.report, "only root can check the setup");
	health = report_print(setup.report, arguments->json);
	report_free(setup.report);
	free(accepted);
	return (enum exit_status)health;
}
