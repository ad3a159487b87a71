/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl wait: return when a mirror of either kind is in sync, is active, or has its device. */
#include "daemon/ctl/online/wait.h"

#include <poll.h>
#include <string.h>

#include "common/shell_word.h"
#include "daemon/ctl/client/leg_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/device.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/name.h"
#include "daemon/ctl/client/progress.h"
#include "daemon/ctl/outcome.h"
#include "daemon/port/control/json_add.h"
#include "protocol/local/usable.h"

#define POLL_MS 500

constexpr int RELOAD_POLL_MS = 20;
constexpr int RELOAD_TIMEOUT_MS = 30000;

/* The old leg has yet to leave, even if it has failed. */
static bool is_replacing(struct json_object *mirror)
{
	const struct legs legs = legs_decode(mirror);

	for (const struct leg *leg = legs.items; leg < legs.items + legs.count; leg++)
		if (leg->replaces != 0 && leg->state != LEG_OUT)
			return true;
	return false;
}

/* After a `grow`, the device keeps its size until this node sees that its disks are large enough. */
static bool device_lags(struct json_object *mirror)
{
	dev_t device = mirror_device(mirror);

	return device != 0 && device_size_bytes(device) < member_number(mirror, "size_bytes");
}

struct wait {
	const struct arguments *arguments;
	bool awaits_start; /* the mirror need not be active yet, nor the daemon be running */
	bool is_known;	   /* the name is that of a mirror */
	const char *lack;  /* for the message after a timeout */
	struct progress_bar bar;
};

static enum exit_status go_on(struct wait *wait, const char *lack)
{
	wait->lack = lack;
	return STATUS_TIMEOUT;
}

#define NOT_ACTIVE  "is not active on this node"
#define NOT_WORKING "does not work on this node"
#define NOT_IN_SYNC "is not in sync"
#define RELOADING   "has changed, but its devices on this node are not reloaded"
#define TOO_SMALL   "has grown, but its device on this node still has the old size"

static enum exit_status judge_absent(struct wait *wait)
{
	const char *name = wait->arguments->words[0];

	progress_bar_erase(&wait->bar);
	if (!wait->is_known && !mirror_name_is_valid(name))
		return name_complain_invalid(name);
	if (!wait->awaits_start)
		return complain("%s " NOT_ACTIVE, name);
	if (!wait->is_known && !name_is_known(wait->arguments))
		return complain("this node knows no mirror %s. Next: mirrorlogctl scan", name);
	wait->is_known = true;
	return go_on(wait, NOT_ACTIVE);
}

static enum exit_status judge_start(struct wait *wait, struct json_object *mirror)
{
	const char *state = member_text(mirror, "state");

	if (!member_flag(mirror, "active") || strcmp(state, "joining") == 0)
		return go_on(wait, NOT_ACTIVE);
	if (strcmp(state, "failed") == 0)
		return go_on(wait, NOT_WORKING);
	if (wait->arguments->until_device && (is_standby(mirror) || mirror_device(mirror) == 0))
		return go_on(wait, "has no device on this node");
	return wait->arguments->until_device && device_lags(mirror) ? go_on(wait, TOO_SMALL) : STATUS_GOOD;
}

static enum exit_status judge_sync(struct wait *wait, struct json_object *status, struct json_object *mirror)
{
	const char *name = wait->arguments->words[0];

	if (has_leg_out(mirror) && !is_replacing(mirror)) {
		progress_bar_erase(&wait->bar);
		return complain(
		    "%s has a leg that is out, so it will not get in sync. Next: mirrorlogctl status %s",
		    name, name);
	}
	if (device_lags(mirror))
		return go_on(wait, TOO_SMALL);
	if (strcmp(member_text(mirror, "state"), "good") == 0 && !member_flag(mirror, "verifying"))
		return member_flag(mirror, "reloading") ? go_on(wait, RELOADING) : STATUS_GOOD;
	progress_bar_draw(&wait->bar, status, mirror);
	return go_on(wait, NOT_IN_SYNC);
}

/* The state "failed" alone does not tell, because it also means that I/O waits. */
static bool has_failed_table(struct json_object *log)
{
	struct json_object *members = member(log, "members");

	for (size_t i = 0; i < array_count(members); i++)
		if (member_flag(json_object_array_get_idx(members, i), "failed"))
			return true;
	return member_flag(log, "refused");
}

static enum exit_status judge_log(struct wait *wait, struct json_object *status, struct json_object *log)
{
	const char *name = wait->arguments->words[0], *state = member_text(log, "state");

	text_add(outcome_members(), "name", log_title(log));
	text_add(outcome_members(), "state", state);
	if (!wait->awaits_start && has_failed_table(log)) {
		progress_bar_erase(&wait->bar);
		return complain(
		    "%s has a table that has failed or is refused, so it will not get in sync. Next: "
		    "mirrorlogctl status %s",
		    name, shell_word(name, "NAME").text);
	}
	if (!mirror_state_is_usable(state, false))
		return go_on(wait,
			     strcmp(state, "failed") == 0 ? NOT_WORKING : "is not resumed on this node");
	if (wait->awaits_start ||
	    (strcmp(state, "good") == 0 && member_flag(log, "known") && !member_flag(log, "verifying")))
		return STATUS_GOOD;
	progress_bar_draw(&wait->bar, status, log);
	return go_on(wait, NOT_IN_SYNC);
}

/* A device has a log for each of its mirror targets. A refused table may have the UUID of a running one. */
static enum exit_status judge_logs(struct wait *wait, struct json_object *status)
{
	const char *name = wait->arguments->words[0];
	struct json_object *logs = member(status, "logs"), *first = status_log(status, name);
	enum exit_status worst = STATUS_GOOD;
	uint64_t size_bytes = 0;

	for (size_t i = 0; i < array_count(logs) && worst != STATUS_FAILED; i++) {
		struct json_object *log = json_object_array_get_idx(logs, i);

		if (!log_is_called(log, name) ||
		    (log != first && strcmp(member_text(log, "uuid"), name) == 0))
			continue;
		size_bytes += member_number(log, "size_bytes");
		if (worst == STATUS_GOOD || has_failed_table(log))
			worst = judge_log(wait, status, log);
	}
	number_add(outcome_members(), "size_bytes", size_bytes);
	return worst;
}

/* Returns STATUS_TIMEOUT while the wait goes on. */
static enum exit_status judge(struct wait *wait, struct json_object *status)
{
	struct json_object *mirror = status_mirror(status, wait->arguments->words[0]);

	if (mirror == NULL && status_log(status, wait->arguments->words[0]) != NULL) {
		wait->is_known = true;
		return judge_logs(wait, status);
	}
	if (mirror == NULL)
		return member_flag(status, "starting") ? STATUS_TIMEOUT : judge_absent(wait);
	text_add(outcome_members(), "name", member_text(mirror, "name"));
	text_add(outcome_members(), "state", member_text(mirror, "state"));
	number_add(outcome_members(), "size_bytes", member_number(mirror, "size_bytes"));
	return wait->awaits_start ? judge_start(wait, mirror) : judge_sync(wait, status, mirror);
}

enum exit_status command_wait(const struct arguments *arguments)
{
	bool awaits_start = arguments->until_active || arguments->until_device;
	struct wait wait = {.arguments = arguments,
			    .awaits_start = awaits_start,
			    .lack = awaits_start ? NOT_ACTIVE : NOT_IN_SYNC};
	int64_t begin_ms = progress_clock_ms();
	const char *name = arguments->words[0];
	enum exit_status status;

	for (bool first = true;; first = false) {
		struct answer answer = daemon_status(arguments->run_dir);

		status = answer.status;
		if (status == STATUS_GOOD) {
			status = judge(&wait, answer.object);
		} else if (status == STATUS_NO_DAEMON && awaits_start) {
			status = judge_absent(&wait);
		} else if (status == STATUS_NO_DAEMON && !first) {
			status = STATUS_TIMEOUT; /* the next daemon continues the resync */
		} else {
			progress_bar_erase(&wait.bar);
			(void)complain("%s", answer.error);
		}
		json_object_put(answer.object);
		if (status != STATUS_TIMEOUT ||
		    (arguments->timeout_s >= 0 &&
		     progress_clock_ms() - begin_ms >= (int64_t)arguments->timeout_s * 1000))
			break;
		(void)poll(NULL, 0, POLL_MS);
	}
	progress_bar_erase(&wait.bar);
	if (status == STATUS_TIMEOUT)
		(void)complain("%s %s after %d s. Next: mirrorlogctl status %s", name, wait.lack,
			       arguments->timeout_s, name);
	return status;
}

static bool is_reloading(const struct arguments *arguments)
{
	struct answer answer = daemon_status(arguments->run_dir);
	bool reloading = member_flag(status_mirror(answer.object, arguments->words[0]), "reloading");

	json_object_put(answer.object);
	return reloading;
}

void wait_for_reload(const struct arguments *arguments)
{
	int64_t end_ms = progress_clock_ms() + RELOAD_TIMEOUT_MS;

	while (is_reloading(arguments)) {
		if (progress_clock_ms() >= end_ms) {
			(void)complain("warning: %s " RELOADING " yet. Next: mirrorlogctl status %s",
				       arguments->words[0], arguments->words[0]);
			return;
		}
		(void)poll(NULL, 0, RELOAD_POLL_MS);
	}
}
