/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl repair and fail-kept: the commands for external tables. */
#include <string.h>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/progress.h"
#include "daemon/ctl/outcome.h"

/* `log` is a UUID or the name of a device; NULL means all logs. */
static enum exit_status ask(const struct arguments *arguments, struct control_request *request,
			    const char *log, const char *state)
{
	struct answer answer;

	if (log != NULL && (*log == '\0' || strlen(log) >= sizeof(request->uuid)))
		return complain_usage("the UUID of a log has 1 to %d bytes", LOG_UUID_BYTES - 1);
	(void)printable(log == NULL ? "" : log, request->uuid, sizeof(request->uuid));
	answer = daemon_ask(arguments->run_dir, request);
	return outcome_of_answer(&answer, "", state);
}

enum exit_status command_fail_kept(const struct arguments *arguments)
{
	struct control_request request = {.type = CONTROL_FAIL_KEPT};

	return ask(arguments, &request, arguments->words[0], "no table was failed");
}

enum exit_status command_repair_pause(const struct arguments *arguments)
{
	return ask(arguments, &(struct control_request){.type = CONTROL_REPAIR_PAUSE}, NULL,
		   "repairs are paused");
}

enum exit_status command_repair_resume(const struct arguments *arguments)
{
	return ask(arguments, &(struct control_request){.type = CONTROL_REPAIR_RESUME}, NULL,
		   "repairs are not paused");
}

enum exit_status command_repair_throttle(const struct arguments *arguments)
{
	struct control_request request = {.type = CONTROL_REPAIR_THROTTLE,
					  .rate_bytes = (uint64_t)arguments->rate_bytes};
	enum exit_status status = ask(arguments, &request, arguments->words[0], "repairs have that limit");

	if (status == STATUS_GOOD)
		progress_warn_of_limit("repairs", request.rate_bytes);
	return status;
}
