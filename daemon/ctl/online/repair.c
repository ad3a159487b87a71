/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl repair and fail-kept: the commands for external tables. */
#include <stdio.h>
#include <string.h>

#include "common/rate.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"

/* `log` is a UUID or the name of a device; NULL means all logs. */
static enum exit_status ask(const struct arguments *arguments, struct control_request *request,
			    const char *log)
{
	struct answer answer;

	if (log != NULL && (*log == '\0' || strlen(log) >= sizeof(request->uuid)))
		return complain_usage("the UUID of a log has 1 to %d bytes", LOG_UUID_BYTES - 1);
	(void)printable(log == NULL ? "" : log, request->uuid, sizeof(request->uuid));
	answer = daemon_ask(arguments->run_dir, request);
	if (answer.status == STATUS_GOOD && *member_text(answer.object, "text") != '\0')
		puts(member_text(answer.object, "text"));
	else if (answer.result.code == RESULT_UNKNOWN_COMMAND)
		(void)complain("the running mirrorlogd is an older version that serves no external tables. "
			       "Next: systemctl reload mirrorlogd");
	else if (answer.status != STATUS_GOOD)
		(void)complain("%s", answer.error);
	json_object_put(answer.object);
	return answer.status;
}

enum exit_status command_fail_kept(const struct arguments *arguments)
{
	struct control_request request = {.type = CONTROL_FAIL_KEPT};

	return ask(arguments, &request, arguments->words[0]);
}

static enum exit_status throttle(const struct arguments *arguments)
{
	struct control_request request = {.type = CONTROL_REPAIR_THROTTLE};
	const char *rate = arguments->words[arguments->all ? 1 : 2];
	int64_t bytes;

	if (rate == NULL || (arguments->all && arguments->words[2] != NULL))
		return complain_usage("repair throttle: give a UUID or --all, and a rate");
	if (!rate_parse(rate, &bytes))
		return complain_usage(
		    "repair throttle: the rate must be bytes per second, as in 20M; 0 is no limit");
	request.rate_bytes = (uint64_t)bytes;
	return ask(arguments, &request, arguments->all ? NULL : arguments->words[1]);
}

enum exit_status command_repair(const struct arguments *arguments)
{
	const char *word = arguments->words[0];
	bool pause = strcmp(word, "pause") == 0;
	struct control_request request = {.type = pause ? CONTROL_REPAIR_PAUSE : CONTROL_REPAIR_RESUME};

	if (strcmp(word, "throttle") == 0)
		return throttle(arguments);
	if (arguments->all || arguments->words[1] != NULL || (!pause && strcmp(word, "resume") != 0))
		return complain_usage("repair: must be pause, resume, or throttle UUID|--all RATE");
	return ask(arguments, &request, NULL);
}
