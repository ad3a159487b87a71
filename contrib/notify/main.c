/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlog-notify: tells a person when this node's health or setup gets worse, daily while that lasts, and at its end. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "contrib/notify/incidents.h"
#include "contrib/notify/problems.h"
#include "contrib/notify/program.h"
#include "contrib/notify/state.h"
#include "contrib/notify/survey.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/nodes.h"
#include "daemon/port/system/defaults_file.h"
#include "daemon/port/system/state_file.h"

#define REMINDER_S	 86400
#define SETUP_INTERVAL_S 900 /* check-setup runs other programs, and reads disks */
#define EXIT_USAGE	 2

static const char USAGE[] = "Usage: mirrorlog-notify [--periodic | --test | --check]\n"
			    "Reports new, lasting and ended problems of this node, by mail or to a hook.\n"
			    "  --periodic  for the timer: leave out problems that pass within a minute\n"
			    "  --test      send a test message\n"
			    "  --check     send nothing, and fail if no message could be sent\n"
			    "Set MIRRORLOGD_MAILTO or MIRRORLOGD_NOTIFY_HOOK in " DEFAULTS_FILE ".\n";

static struct channel channel;
static char run_dir[PATH_MAX];
static bool is_periodic, has_failed;

static void note_fault(void *body, unsigned line, const char *text)
{
	(void)line;
	syslog(LOG_WARNING, "%s", text);
	if (body != NULL)
		fprintf(body, "\n%s\n", text);
}

/* A time in the future counts as old, because the clock was set back. */
static bool is_older(struct json_object *state, const char *key, uint64_t age_s)
{
	return (uint64_t)time(NULL) - member_number(state, key) >= age_s;
}

static bool send_message(const struct message *message, const char *topic)
{
	char *body = NULL;
	size_t size;
	FILE *out = open_memstream(&body, &size);
	bool is_sent;

	if (out == NULL)
		return false;
	message_print(out, message);
	fprintf(out, "For details, run on this node: mirrorlogctl %s\n", topic);
	defaults_file_check(DEFAULTS_FILE, note_fault, out);
	is_sent = fclose(out) == 0 && channel_send(&channel, message->health, message->headline, body);
	free(body);
	return is_sent;
}

/*
 * Sends the message if it is due, and saves the state. `topic` is the command that shows the details.
 *
 * If the mailer fails, the next run composes the message again. Without a mailer the log gets the message, and a
 * lasting problem is sent as soon as there is one.
 */
static void report(const struct message *message, const char *topic, struct json_object *state)
{
	const char *receiver = channel.obstacle != NULL ? "the log" : channel_name(&channel);
	bool needs_reminder = !message->was_sent_elsewhere &&
			      (is_older(state, "reported_s", REMINDER_S) ||
			       strcmp(member_text(state, "receiver"), receiver) != 0);
	bool is_due = message->stage < STAGE_LASTING || (message->stage == STAGE_LASTING && needs_reminder);
	bool is_sent = is_due && send_message(message, topic);
	bool is_told = is_due ? is_sent || channel.obstacle != NULL : message->was_sent_elsewhere;

	has_failed |= is_due && !is_sent;
	if (is_told) {
		json_object_object_add(state, "reported_s", json_object_new_int64(time(NULL)));
		json_object_object_add(state, "receiver", json_object_new_string(receiver));
	}
	if (is_told || !is_due)
		json_object_object_add(state, "told", json_object_get(message->next_told));
	state_save(topic, state, is_told);
}

/* A daemon that is stopped, hangs or is still starting gives no incidents, but its state directory has them. */
static struct json_object *status_with_incidents(struct json_object *status)
{
	char directory[PATH_MAX], path[PATH_MAX + sizeof(INCIDENTS_FILE)];

	if (status == NULL)
		status = json_object_new_object();
	if (member(status, "incidents") == NULL) {
		defaults_file_directory(DEFAULTS_FILE, "--state-dir", STATE_DIR_DEFAULT, directory);
		(void)snprintf(path, sizeof(path), "%s/" INCIDENTS_FILE, directory);
		json_object_object_add(status, "incidents", json_object_from_file(path));
	}
	nodes_name_in_texts(status);
	return status;
}

/* Returns true if the daemon has answered. */
static bool report_health(void)
{
	struct json_object *state = state_load("status"), *survey;
	struct message message = message_new(member(state, "told"), is_periodic);
	struct answer answer = daemon_status(run_dir);

	answer.object = status_with_incidents(answer.object);
	survey = survey_health(&answer);
	(void)problems_report(&message, state, survey);
	incidents_report(&message, answer.object, &channel);
	report(&message, "status", state);
	if (channel.obstacle == NULL)
		incidents_mark_sent(member(state, "told"), answer.object, &channel, run_dir);
	message_free(&message);
	json_object_put(survey);
	json_object_put(answer.object);
	json_object_put(state);
	return answer.status == STATUS_GOOD;
}

static void report_health_again(void)
{
	(void)report_health();
}

/*
 * Runs the mirrorlogctl beside this program, because the PATH of cron lacks that directory. It is slow while a disk
 * hangs, so the health is reported meanwhile. Returns NULL if it fails.
 */
static struct json_object *run_check_setup(void)
{
	char *self = realpath("/proc/self/exe", NULL), tool[PATH_MAX] = "mirrorlogctl";
	const char *const argv[] = {tool, "check-setup", "--json", "--run-dir", run_dir, NULL};
	int output = memfd_create("check-setup", MFD_CLOEXEC);
	struct json_object *result = NULL;

	if (self != NULL)
		(void)snprintf(tool, sizeof(tool), "%.*smirrorlogctl", (int)(basename(self) - self), self);
	free(self);
	if (output < 0)
		return NULL;
	if (program_run(argv, -1, output, report_health_again) >= 0 && lseek(output, 0, SEEK_SET) == 0)
		result = json_object_from_fd(output);
	close(output);
	return result;
}

static void report_setup(struct json_object *state)
{
	struct message message = message_new(member(state, "told"), is_periodic);
	struct json_object *result = run_check_setup(), *survey = survey_setup(result);
	bool is_unsettled = problems_report(&message, state, survey);

	/* A change that has not lasted yet is checked again as soon as it could have. */
	json_object_object_add(state, "checked_s",
			       json_object_new_int64(time(NULL) -
						     (is_unsettled ? SETUP_INTERVAL_S - SURVEY_DELAY_S : 0)));
	report(&message, "check-setup", state);
	message_free(&message);
	json_object_put(survey);
	json_object_put(result);
}

static bool watch(void)
{
	struct json_object *setup;

	if (!state_lock())
		return false;
	defaults_file_directory(DEFAULTS_FILE, "--run-dir", "/run/mirrorlogd", run_dir);
	setup = state_load("check-setup");
	/* Without a daemon, the node is in standby, merely has the package, or has a problem of its health. */
	if (report_health() && (!is_periodic || is_older(setup, "checked_s", SETUP_INTERVAL_S)))
		report_setup(setup);
	json_object_put(setup);
	return !has_failed;
}

static bool send_test(void)
{
	defaults_file_check(DEFAULTS_FILE, note_fault, NULL);
	return channel_send(&channel, HEALTH_OK, "test message",
			    "Problems of this node's mirrors will be reported like this.\n");
}

/* check-setup reads the two lines. */
static bool check(void)
{
	const char *const argv[] = {"systemctl", "--quiet", "is-active", "mirrorlog-notify.timer", NULL};

	if (channel.obstacle != NULL)
		printf("%s\n%s\n", channel.obstacle, channel.fix);
	else if (access("/run/systemd/system", F_OK) == 0 && program_run(argv, -1, -1, NULL) != 0)
		puts("mirrorlog-notify.timer is not active\nsystemctl enable --now mirrorlog-notify.timer");
	else
		return true;
	return false;
}

static int run(bool (*action_fn)(void))
{
	bool is_good;

	channel = channel_open();
	/* Under systemd, standard error goes to the journal too. */
	openlog("mirrorlog-notify",
		getenv("JOURNAL_STREAM") == NULL || isatty(STDERR_FILENO) ? LOG_PERROR : 0, LOG_DAEMON);
	is_good = action_fn();
	channel_close(&channel);
	return is_good ? EXIT_SUCCESS : EXIT_FAILURE;
}

int main(int argc, char *argv[])
{
	const char *option = argc == 2 ? argv[1] : "";

	is_periodic = strcmp(option, "--periodic") == 0;
	if (argc == 1 || is_periodic)
		return run(watch);
	if (strcmp(option, "--test") == 0)
		return run(send_test);
	if (strcmp(option, "--check") == 0)
		return run(check);
	if (strcmp(option, "--help") == 0 || strcmp(option, "-h") == 0) {
		fputs(USAGE, stdout);
		return EXIT_SUCCESS;
	}
	fprintf(stderr, "mirrorlog-notify: %s\n%s", argc == 2 ? "unknown option" : "too many arguments",
		USAGE);
	return EXIT_USAGE;
}
