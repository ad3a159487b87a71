/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl wait: return when a mirror is in sync. */
#include <poll.h>
#include <string.h>

#include "daemon/ctl/client/leg_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/progress.h"

#define POLL_MS 500

/* The old leg has yet to leave, even if it has failed. */
static bool is_replacing(struct json_object *mirror)
{
	const struct legs legs = legs_decode(mirror);

	for (const struct leg *leg = legs.items; leg < legs.items + legs.count; leg++)
		if (leg->replaces != 0 && leg->state != LEG_OUT)
			return true;
	return false;
}

/* Returns STATUS_TIMEOUT while the wait goes on. */
static enum exit_status judge(struct json_object *status, const char *name, struct progress_bar *bar)
{
	struct json_object *mirror = status_mirror(status, name);

	if (mirror == NULL && member_flag(status, "starting"))
		return STATUS_TIMEOUT;
	if (mirror == NULL) {
		progress_bar_erase(bar);
		return complain_if_external(status, name) ? STATUS_FAILED
							  : complain("%s is not active on this node", name);
	}
	if (has_leg_out(mirror) && !is_replacing(mirror)) {
		progress_bar_erase(bar);
		return complain(
		    "%s has a leg that is out, so it will not get in sync. Next: mirrorlogctl status %s",
		    name, name);
	}
	if (strcmp(member_text(mirror, "state"), "good") == 0 && !member_flag(mirror, "verifying"))
		return STATUS_GOOD;
	progress_bar_draw(bar, status, mirror);
	return STATUS_TIMEOUT;
}

enum exit_status command_wait(const struct arguments *arguments)
{
	int64_t begin_ms = progress_clock_ms();
	const char *name = arguments->words[0];
	struct progress_bar bar = {0};
	enum exit_status status;

	for (bool first = true;; first = false) {
		struct answer answer = daemon_status(arguments->run_dir);

		status = answer.status;
		if (status == STATUS_GOOD) {
			status = judge(answer.object, name, &bar);
		} else if (status == STATUS_NO_DAEMON && !first) {
			status = STATUS_TIMEOUT; /* the next daemon continues the resync */
		} else {
			progress_bar_erase(&bar);
			(void)complain("%s", answer.error);
		}
		json_object_put(answer.object);
		if (status != STATUS_TIMEOUT ||
		    (arguments->timeout_s >= 0 &&
		     progress_clock_ms() - begin_ms >= (int64_t)arguments->timeout_s * 1000))
			break;
		(void)poll(NULL, 0, POLL_MS);
	}
	progress_bar_erase(&bar);
	if (status == STATUS_TIMEOUT)
		(void)complain("%s is not in sync after %d s. Next: mirrorlogctl status %s", name,
			       arguments->timeout_s, name);
	return status;
}
