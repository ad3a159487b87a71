/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Commands that are one request to the daemon. */
#include <stdio.h>
#include <unistd.h>

#include "common/number.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/device.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/name.h"
#include "daemon/ctl/client/nodes.h"
#include "daemon/ctl/client/progress.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/online/grown.h"
#include "daemon/ctl/outcome.h"
#include "daemon/port/system/kernel_modules.h"

/* The resource agent has 15 s to spare for this wait. */
#define TRANSIENT_TRIES	   50
#define TRANSIENT_PAUSE_US 100000

/* The daemon does these by itself: a leg change at the end of a rebuild, and a deactivation after a failed activation. */
static bool is_transient(enum result_code code)
{
	return code == RESULT_LEG_CHANGE || code == RESULT_DEACTIVATING;
}

static struct answer send_request(const struct arguments *arguments, const struct control_request *request)
{
	struct answer answer = daemon_ask(arguments->run_dir, request);

	/* --all repeats all its requests. */
	for (unsigned tries = 0;
	     tries < TRANSIENT_TRIES && !arguments->all && is_transient(answer.result.code); tries++) {
		json_object_put(answer.object);
		(void)usleep(TRANSIENT_PAUSE_US);
		answer = daemon_ask(arguments->run_dir, request);
	}
	return answer;
}

/* `state` describes the result, in case that holds already. */
static enum exit_status ask(const struct arguments *arguments, const struct control_request *request,
			    const char *state)
{
	struct answer answer = send_request(arguments, request);

	return outcome_of_answer(&answer, request->name, state);
}

static struct control_request request_about(const struct arguments *arguments, enum control_request_type type,
					    const char *name)
{
	struct control_request request = {.type = type,
					  .degraded = arguments->degraded,
					  .force = arguments->force,
					  .size_bytes = arguments->size_bytes};

	(void)snprintf(request.name, sizeof(request.name), "%s", name);
	return request;
}

static bool removes_device(enum control_request_type type)
{
	return type == CONTROL_DEMOTE || type == CONTROL_DEACTIVATE || type == CONTROL_DEACTIVATE_FORCED;
}

/* The check for an external table follows the refusal: the daemon's name for one is stale after `dmsetup rename`. */
static void explain_refusal(const struct arguments *arguments, const struct control_request *request)
{
	struct answer answer = daemon_status(arguments->run_dir);
	struct json_object *mirror = status_mirror(answer.object, request->name);
	dev_t device = removes_device(request->type) ? mirror_device(mirror) : 0;
	char user[DEVICE_USER_BYTES];

	(void)complain_if_external(answer.object, request->name);
	if (device != 0 && device_may_be_open(device))
		(void)complain("/dev/mapper/%s %s", member_text(mirror, "name"),
			       device_describe_user(device, user));
	json_object_put(answer.object);
}

static enum exit_status conclude(const struct arguments *arguments, const struct control_request *request,
				 struct answer *answer, const char *state)
{
	enum exit_status status = outcome_of_answer(answer, request->name, state);

	if (status == STATUS_FAILED)
		explain_refusal(arguments, request);
	return status;
}

static enum exit_status ask_about_mirror(const struct arguments *arguments, enum control_request_type type,
					 const char *state)
{
	const struct control_request request = request_about(arguments, type, arguments->words[0]);
	struct answer answer = send_request(arguments, &request);

	return conclude(arguments, &request, &answer, state);
}

static void advise_standby(const struct arguments *arguments)
{
	struct answer answer = daemon_status(arguments->run_dir);
	struct json_object *mirror = status_mirror(answer.object, arguments->words[0]);
	const struct node_names names = nodes_decode(answer.object);
	const char *name = member_text(mirror, "name");
	char nodes[NODES_TEXT_BYTES];

	if (is_standby(mirror)) {
		printf("this node is a standby of %s, and has no /dev/mapper/%s. ", name, name);
		if (member_flag(mirror, "shared") || array_count(member(mirror, "writers")) == 0)
			printf("Next, to write here: mirrorlogctl promote %s\n", name);
		else
			printf("Node %s is the writer\n",
			       nodes_named(&names, member(mirror, "writers"), " ", nodes));
	}
	json_object_put(answer.object);
}

enum exit_status command_activate(const struct arguments *arguments)
{
	enum exit_status status = ask_about_mirror(arguments, CONTROL_ACTIVATE, "is active on this node");

	/* The only one that an activation with all legs does not use. */
	if (status == STATUS_GOOD && kernel_module_state("", MODULE_ZERO) == MODULE_MISSING)
		(void)complain("warning: the kernel module %s is missing, so I/O stops if a disk fails. "
			       "Next: " KERNEL_MODULE_HELP,
			       kernel_module_name(MODULE_ZERO));
	if (status == STATUS_GOOD)
		advise_standby(arguments);
	return status;
}

enum exit_status command_promote(const struct arguments *arguments)
{
	return ask_about_mirror(arguments, CONTROL_PROMOTE, "has this node as a writer");
}

enum exit_status command_demote(const struct arguments *arguments)
{
	return ask_about_mirror(arguments, CONTROL_DEMOTE, "has this node as a standby");
}

#define INACTIVE "is not active on this node"

static enum control_request_type deactivation(const struct arguments *arguments)
{
	return arguments->force ? CONTROL_DEACTIVATE_FORCED : CONTROL_DEACTIVATE;
}

/* The daemon does not have the mirror, and no device of it is left. A mistyped name does not count. */
static bool is_inactive(const struct arguments *arguments)
{
	const char *name = arguments->words[0];
	struct answer answer = daemon_status(arguments->run_dir);
	bool is_absent = answer.status == STATUS_GOOD && !member_flag(answer.object, "starting") &&
			 status_mirror(answer.object, name) == NULL &&
			 status_log(answer.object, name) == NULL;

	json_object_put(answer.object);
	return is_absent && !mirror_has_devices(name) && name_is_known(arguments);
}

static enum exit_status deactivate_one(const struct arguments *arguments)
{
	const struct control_request request = request_about(arguments, deactivation(arguments),
							     arguments->words[0]);
	struct answer answer = send_request(arguments, &request);

	if (answer.status == STATUS_FAILED && is_inactive(arguments))
		return unchanged("%s " INACTIVE, request.name);
	return conclude(arguments, &request, &answer, INACTIVE);
}

/* Names the users of the devices that `deactivate --all` has not removed. */
static void explain_remaining(const struct arguments *arguments)
{
	struct answer answer = daemon_status(arguments->run_dir);
	struct json_object *mirrors = member(answer.object, "mirrors");

	for (size_t i = 0; i < array_count(mirrors); i++) {
		const struct control_request request =
		    request_about(arguments, CONTROL_DEACTIVATE,
				  member_text(json_object_array_get_idx(mirrors, i), "name"));

		explain_refusal(arguments, &request);
	}
	json_object_put(answer.object);
}

/* Deactivate all that are active. Returns how many there were, or -1 while a daemon that has just begun does not know. */
static int deactivate_all(const struct arguments *arguments, enum exit_status *ret_status)
{
	struct answer answer = daemon_status(arguments->run_dir);
	struct json_object *mirrors = member(answer.object, "mirrors");
	size_t count = array_count(mirrors);
	bool starting = member_flag(answer.object, "starting");

	*ret_status = answer.status;
	if (answer.status != STATUS_GOOD)
		(void)complain("%s", answer.error);
	for (size_t i = 0; i < count; i++) {
		const struct control_request request =
		    request_about(arguments, deactivation(arguments),
				  member_text(json_object_array_get_idx(mirrors, i), "name"));

		if (ask(arguments, &request, INACTIVE) != STATUS_GOOD)
			*ret_status = STATUS_FAILED;
	}
	json_object_put(answer.object);
	return starting ? -1 : (int)count;
}

#define TRIES                                                                                                \
	30 /* one a second: a leg change may be under way, or a new daemon still taking the mirrors over */

enum exit_status command_deactivate(const struct arguments *arguments)
{
	enum exit_status status;
	bool has_found_any = false;
	int left;

	if (!arguments->all)
		return deactivate_one(arguments);
	for (unsigned tries = 0; (left = deactivate_all(arguments, &status)) != 0 && tries < TRIES; tries++) {
		has_found_any |= left > 0;
		if (left < 0 || status != STATUS_GOOD)
			(void)sleep(1);
	}
	if (left < 0)
		return complain("mirrorlogd is still starting");
	if (left > 0 && status != STATUS_GOOD)
		explain_remaining(arguments);
	return status == STATUS_GOOD && left == 0 && !has_found_any
		   ? unchanged("no mirror is active on this node")
		   : status;
}

enum exit_status command_grow(const struct arguments *arguments)
{
	if (legs_result_holds(arguments, NULL, has_grown))
		return STATUS_GOOD;
	return ask_about_mirror(arguments, arguments->size_bytes != 0 ? CONTROL_GROW_TO : CONTROL_GROW,
				"has that size");
}

enum exit_status command_trace_on(const struct arguments *arguments)
{
	enum exit_status status = ask(arguments, &(struct control_request){.type = CONTROL_TRACE_ON},
				      "the trace is on");

	if (status == STATUS_GOOD)
		puts("the trace is on until `trace off` or a restart. Next: journalctl -f -t mirrorlogd");
	return status;
}

enum exit_status command_trace_off(const struct arguments *arguments)
{
	return ask(arguments, &(struct control_request){.type = CONTROL_TRACE_OFF}, "the trace is off");
}

enum exit_status command_copy_pause(const struct arguments *arguments)
{
	return ask(arguments, &(struct control_request){.type = CONTROL_COPY_PAUSE}, "resync is paused");
}

enum exit_status command_copy_resume(const struct arguments *arguments)
{
	return ask(arguments, &(struct control_request){.type = CONTROL_COPY_RESUME}, "resync is not paused");
}

enum exit_status command_copy_rate(const struct arguments *arguments)
{
	const struct control_request request = {.type = CONTROL_COPY_RATE,
						.rate_bytes = (uint64_t)arguments->rate_bytes};
	enum exit_status status = ask(arguments, &request, "resync and verify have that limit");

	if (status == STATUS_GOOD)
		progress_warn_of_limit("resync and verify", request.rate_bytes);
	return status;
}

enum exit_status command_accept_block(const struct arguments *arguments)
{
	struct control_request request = {.type = CONTROL_ACCEPT_BLOCK};

	if (!number_parse(arguments->words[1], UINT64_MAX / BLOCK_BYTES, &request.block))
		return complain_usage("%s is not the number of a block", arguments->words[1]);
	(void)snprintf(request.name, sizeof(request.name), "%s", arguments->words[0]);
	return ask(arguments, &request, "has that block accepted");
}

enum exit_status command_accept_loss(const struct arguments *arguments)
{
	return ask_about_mirror(arguments, CONTROL_ACCEPT_LOSS, "has no alarm");
}
