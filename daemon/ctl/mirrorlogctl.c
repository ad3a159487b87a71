/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl: runs the command that the command line names. */
#include <stdio.h>
#include <unistd.h>

#include "daemon/ctl/input/command_line.h"
#include "daemon/ctl/input/disk_word.h"
#include "daemon/ctl/journal.h"
#include "daemon/ctl/monitor/watch.h"
#include "daemon/ctl/outcome.h"

static enum exit_status run(const struct command *command, const struct arguments *given)
{
	struct arguments arguments = *given;
	struct resolved_name storage;
	struct resolved_disks disks;
	enum exit_status status = name_resolve(command->name_kind, &arguments, &storage);

	if (status != STATUS_GOOD)
		return status;
	if (geteuid() != 0 && !command->is_check)
		return complain("only root may use mirrorlogctl");
	if (!disk_words_resolve(command, &arguments, &disks))
		return STATUS_FAILED;
	return outcome_run(command, arguments.adopted != NULL ? command_adopt : command->run_fn, &arguments);
}

int main(int argc, char *argv[])
{
	struct arguments arguments = {.run_dir = "/run/mirrorlogd", .timeout_s = -1};
	const struct command *command = NULL;
	enum exit_status status;

	journal_remember(argc, argv);
	status = command_line_read(argc, argv, &arguments, &command);
	/* A monitoring system would take 2 for a failed mirror, which is what it means when `check` has run. */
	if (status == STATUS_USAGE && command != NULL && command->is_check)
		return HEALTH_UNKNOWN;
	if (status == STATUS_GOOD && command != NULL)
		status = run(command, &arguments);
	/* A full disk or a closed pipe is an error too. */
	return fflush(stdout) != 0 && status == STATUS_GOOD ? STATUS_FAILED : status;
}
