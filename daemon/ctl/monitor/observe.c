/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl status, check, metrics, events, dump: what the daemon knows, for people and for programs. */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/nodes.h"
#include "daemon/ctl/client/records.h"
#include "daemon/ctl/monitor/absence.h"
#include "daemon/ctl/monitor/site.h"
#include "daemon/ctl/monitor/status_text.h"
#include "daemon/ctl/monitor/watch.h"
#include "daemon/port/system/recorder.h"

#define SITE_PATIENCE_S 3

#define STOPPED_TEXT   "mirrorlogd is stopped and no mirror is active, as on a node in standby"
#define STOPPED_ADVICE "pcs status, or without Pacemaker: systemctl start mirrorlogd"

/* For a request that has failed. Returns true if the daemon was stopped on purpose. */
static bool complain_of_absence(const struct answer *answer)
{
	const char *trouble = daemon_trouble(answer);

	if (trouble == NULL && node_lacks_quorum())
		trouble = NO_QUORUM_TEXT;
	(void)complain("%s", trouble != NULL ? trouble : STOPPED_TEXT ". Next: " STOPPED_ADVICE);
	return trouble == NULL;
}

static void json_print(FILE *out, struct json_object *status)
{
	fprintf(out, "%s\n",
		json_object_to_json_string_ext(status, JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_SPACED |
							   JSON_C_TO_STRING_NOSLASHESCAPE));
}

static void text_print(FILE *out, struct json_object *status)
{
	nodes_name_in_texts(status);
	status_text_print(out, status, time(NULL));
}

static void terse_print(FILE *out, struct json_object *status)
{
	status_terse_print(out, status, time(NULL));
}

static void keep_only_called(struct json_object *logs, const char *name)
{
	for (size_t i = array_count(logs); i-- > 0;)
		if (!log_is_called(json_object_array_get_idx(logs, i), name))
			(void)json_object_array_del_idx(logs, i, 1);
}

/* Remove all other mirrors and logs from the status. Returns false if none is left. */
static bool keep_only(struct json_object *status, const char *name)
{
	struct json_object *mirrors = member(status, "mirrors"), *logs = member(status, "logs");

	for (size_t i = array_count(mirrors); i-- > 0;)
		if (strcmp(member_text(json_object_array_get_idx(mirrors, i), "name"), name) != 0)
			(void)json_object_array_del_idx(mirrors, i, 1);
	keep_only_called(logs, name);
	keep_only_called(member(status, "leg_events"), name);
	keep_only_called(member(status, "incidents"), name);
	return array_count(mirrors) + array_count(logs) > 0;
}

static enum exit_status status_with(const struct arguments *arguments,
				    void (*print_fn)(FILE *out, struct json_object *status))
{
	struct answer answer = daemon_status(arguments->run_dir);
	const char *name = arguments->words[0];

	if (answer.status != STATUS_GOOD)
		(void)complain_of_absence(&answer);
	else if (name == NULL || keep_only(answer.object, name) || member_flag(answer.object, "starting"))
		print_fn(stdout, answer.object);
	else
		answer.status = complain("%s is neither an active mirror nor an external table on this node",
					 name);
	if (answer.status == STATUS_FAILED)
		status_refusals_print(stderr, answer.object, name, time(NULL));
	json_object_put(answer.object);
	return answer.status;
}

enum exit_status command_status(const struct arguments *arguments)
{
	if (arguments->terse && arguments->json)
		return complain_usage("--terse and --json exclude each other");
	if (arguments->terse)
		return status_with(arguments, terse_print);
	return status_with(arguments, arguments->json ? json_print : text_print);
}

/* That no daemon answers is a metric, too. */
enum exit_status command_metrics(const struct arguments *arguments)
{
	struct answer answer = daemon_status(arguments->run_dir);

	if (answer.status == STATUS_GOOD)
		metrics_print(stdout, answer.object);
	else
		metrics_absence_print(stdout, complain_of_absence(&answer));
	json_object_put(answer.object);
	return answer.status;
}

/* A named mirror is not usable in planned standby, so that is not OK. But it is no emergency either. */
static enum health absence_print(const struct answer *answer, const char *name)
{
	const char *trouble = daemon_trouble(answer);

	if (trouble != NULL) {
		enum health health = answer->status == STATUS_NO_DAEMON ? HEALTH_CRITICAL : HEALTH_UNKNOWN;

		printf("%s: %s\n", health_word(health), trouble);
		return health;
	}
	if (node_lacks_quorum()) {
		enum health health = name == NULL ? HEALTH_WARNING : HEALTH_CRITICAL;

		printf("%s: " NO_QUORUM_TEXT "\n", health_word(health));
		return health;
	}
	if (name == NULL) {
		printf("OK: " STOPPED_TEXT "\n");
		return HEALTH_OK;
	}
	printf("WARNING: %s is not active on this node: " STOPPED_TEXT ". Next: " STOPPED_ADVICE "\n", name);
	return HEALTH_WARNING;
}

/* A monitoring system shows the line on stdout, whatever it says. */
enum exit_status command_check(const struct arguments *arguments)
{
	struct answer answer = daemon_status(arguments->run_dir);
	const char *name = arguments->words[0];
	enum health health;

	nodes_name_in_texts(answer.object);
	if (answer.status == STATUS_GOOD)
		health = check_print(stdout, answer.object, name,
				     name != NULL && status_mirror(answer.object, name) == NULL &&
					 status_log(answer.object, name) == NULL &&
					 records_look_up(arguments, name) != KNOWN_NEVER);
	else
		health = absence_print(&answer, name);
	json_object_put(answer.object);
	return (enum exit_status)health;
}

static void on_site_timeout(int number)
{
	static const char LINE[] = "FAIL: mirrorlogd has not answered in time\n";

	(void)number;
	(void)!write(STDOUT_FILENO, LINE, sizeof(LINE) - 1);
	_exit(STATUS_NO_DAEMON);
}

/* The quorum of the whole cluster waits for this answer. */
enum exit_status command_check_site(const struct arguments *arguments)
{
	struct answer answer;

	(void)signal(SIGALRM, on_site_timeout);
	(void)alarm(SITE_PATIENCE_S);
	answer = daemon_status(arguments->run_dir);
	(void)alarm(0);
	if (answer.status != STATUS_GOOD)
		printf("FAIL: %s\n", answer.error);
	else if (!site_print(stdout, answer.object))
		answer.status = STATUS_FAILED;
	json_object_put(answer.object);
	return answer.status;
}

enum exit_status command_events(const struct arguments *arguments)
{
	struct events events = {.seen = NULL};
	struct answer answer;

	do {
		answer = daemon_status(arguments->run_dir);
		if (answer.status == STATUS_FAILED)
			break;
		events_print(&events, stdout, answer.object);
		json_object_put(answer.object);
		(void)sleep(1);
	} while (fflush(stdout) == 0);
	json_object_put(events.seen);
	return answer.status == STATUS_FAILED ? complain("%s", answer.error) : STATUS_FAILED;
}

/* The record outlives the daemon, and needs none. */
enum exit_status command_dump(const struct arguments *arguments)
{
	char path[PATH_MAX];
	int error;

	(void)snprintf(path, sizeof(path), "%s/" RECORDER_FILE, arguments->run_dir);
	error = recorder_print(path, stdout);
	if (error == -ENOENT)
		return complain("no mirrorlogd has run here since the host was booted (%s)", path);
	return error == 0 ? STATUS_GOOD : complain("%s: %s", path, strerror(-error));
}
