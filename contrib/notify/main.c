/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlog-notify: tells a person when this node's health or setup gets worse, daily while that lasts, and at its end. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "contrib/notify/duplicates.h"
#include "contrib/notify/problems.h"
#include "contrib/notify/program.h"
#include "contrib/notify/state.h"
#include "daemon/ctl/client/members.h"
#include "daemon/port/system/defaults_file.h"

#define REMINDER_S	 86400
#define SETUP_INTERVAL_S 900 /* check-setup runs other programs, and reads disks */
#define EXIT_USAGE	 2

static const char USAGE[] = "Usage: mirrorlog-notify [--periodic | --test | --check]\n"
			    "Reports new, lasting and ended problems of this node, by mail or to a hook.\n"
			    "  --periodic  for the timer: wait until two runs have seen a change\n"
			    "  --test      send a test message\n"
			    "  --check     send nothing, and fail if no message could be sent\n"
			    "Set MIRRORLOGD_MAILTO or MIRRORLOGD_NOTIFY_HOOK in " DEFAULTS_FILE ".\n";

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

static void note_reported(struct json_object *state, const char *receiver)
{
	json_object_object_add(state, "reported_s", json_object_new_int64(time(NULL)));
	json_object_object_add(state, "receiver", json_object_new_string(receiver));
}

/*
 * Sends a message if one is due, and saves the state. `topic` is the command that shows the details.
 *
 * A failed program is tried again by the next run. Without a program the log gets the message, and a lasting problem is sent
 * as soon as there is one.
 */
static bool report(const struct channel *channel, const char *run_dir, const char *topic,
		   struct json_object *state)
{
	const char *receiver = channel->obstacle != NULL ? "the log" : channel_name(channel);
	struct json_object *problems = member(state, "problems");
	char *body = NULL;
	size_t size;
	FILE *out = open_memstream(&body, &size);
	struct digest digest;
	bool is_due, is_sent = false, is_duplicate = duplicates_drop(problems, channel);

	if (out == NULL)
		return false;
	if (is_duplicate)
		note_reported(state, receiver);
	digest = problems_print(out, problems);
	is_due = *digest.headline != '\0' && (digest.has_news || is_older(state, "reported_s", REMINDER_S) ||
					      strcmp(member_text(state, "receiver"), receiver) != 0);
	fprintf(out, "For details, run on this node: mirrorlogctl %s\n", topic);
	if (is_due)
		defaults_file_check(DEFAULTS_FILE, note_fault, out);
	if (fclose(out) == 0 && is_due)
		is_sent = channel_send(channel, digest.health, digest.headline, body);
	if (is_sent)
		duplicates_prevent(problems, channel, run_dir);
	if (is_sent || (is_due && channel->obstacle != NULL))
		note_reported(state, receiver);
	if (is_sent || !is_due || channel->obstacle != NULL)
		problems_mark_reported(problems);
	state_save(topic, state, is_due || is_duplicate);
	free(body);
	return is_sent || !is_due;
}

/* Frees the survey. */
static void apply_survey(struct json_object *state, struct json_object *survey, bool is_periodic)
{
	bool is_unconfirmed = problems_update(state, survey, is_periodic);

	json_object_object_add(state, "settled_s", json_object_new_int64(is_unconfirmed ? 0 : time(NULL)));
	json_object_put(survey);
}

/* The health is reported first, because check-setup can be slow while a disk hangs. */
static bool watch(const struct channel *channel, bool is_periodic)
{
	struct json_object *health = state_load("status"), *setup = state_load("check-setup");
	char run_dir[PATH_MAX];
	bool has_daemon, is_good;

	defaults_file_directory(DEFAULTS_FILE, "--run-dir", "/run/mirrorlogd", run_dir);
	apply_survey(health, survey_health(run_dir, &has_daemon), is_periodic);
	is_good = report(channel, run_dir, "status", health);
	/* Otherwise the node is in standby, merely has the package, or has a problem that was just reported. */
	if (has_daemon) {
		if (!is_periodic || is_older(setup, "settled_s", SETUP_INTERVAL_S))
			apply_survey(setup, survey_setup(run_dir), is_periodic);
		is_good &= report(channel, run_dir, "check-setup", setup);
	}
	json_object_put(health);
	json_object_put(setup);
	return is_good;
}

static bool watch_once(const struct channel *channel)
{
	return state_lock() && watch(channel, false);
}

static bool watch_periodically(const struct channel *channel)
{
	return state_lock() && watch(channel, true);
}

static bool send_test(const struct channel *channel)
{
	defaults_file_check(DEFAULTS_FILE, note_fault, NULL);
	return channel_send(channel, HEALTH_OK, "test message",
			    "Problems of this node's mirrors will be reported like this.\n");
}

/* check-setup reads the two lines. */
static bool check(const struct channel *channel)
{
	if (channel->obstacle != NULL)
		printf("%s\n%s\n", channel->obstacle, channel->fix);
	else if (systemd_answers("is-active", "mirrorlog-notify.timer", false))
		puts("mirrorlog-notify.timer is not active\nsystemctl enable --now mirrorlog-notify.timer");
	else
		return true;
	return false;
}

static int run(bool (*action_fn)(const struct channel *channel))
{
	struct channel channel = channel_open();
	bool is_good;

	/* Under systemd, standard error goes to the journal too. */
	openlog("mirrorlog-notify",
		getenv("JOURNAL_STREAM") == NULL || isatty(STDERR_FILENO) ? LOG_PERROR : 0, LOG_DAEMON);
	is_good = action_fn(&channel);
	channel_close(&channel);
	return is_good ? EXIT_SUCCESS : EXIT_FAILURE;
}

int main(int argc, char *argv[])
{
	const char *option = argc == 2 ? argv[1] : "";

	if (argc == 1)
		return run(watch_once);
	if (strcmp(option, "--periodic") == 0)
		return run(watch_periodically);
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
