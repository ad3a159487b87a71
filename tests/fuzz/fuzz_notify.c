/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What mirrorlog-notify reads: its settings, its "state", and the answers of "status" and "check-setup". No program is run. */
#include <sys/stat.h>
#include <unistd.h>

#include "contrib/notify/delivery.h"
#include "contrib/notify/incidents.h"
#include "contrib/notify/problems.h"
#include "contrib/notify/program.h"
#include "contrib/notify/state.h"
#include "contrib/notify/survey.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/nodes.h"
#include "tests/fuzz/files.h"
#include "tests/fuzz/output.h"

#define HEADER_LINES  6
#define MAIL_LINE_MAX 998 /* RFC 5322 */

typeof(json_object_from_file) __wrap_json_object_from_file;
int __wrap_stat64(const char *path, struct stat *ret_status);
void __wrap_syslog(int priority, ...);
void __wrap___syslog_chk(int priority, ...) __attribute__((alias("__wrap_syslog")));

struct json_object *__wrap_json_object_from_file(const char *path)
{
	return json_tokener_parse(files_text(basename(path)));
}

int __wrap_stat64(const char *path, struct stat *ret_status)
{
	*ret_status = (struct stat){.st_mode = S_IFREG};
	return access(path, F_OK);
}

void __wrap_syslog(int priority, ...)
{
	(void)priority;
}

/* No text becomes an option of the mailer, or a header. */
static void check_mail(const char *const addresses[], int input)
{
	int copy = dup(input);
	FILE *mail = copy < 0 ? NULL : fdopen(copy, "r");
	char line[MAIL_LINE_MAX + 2];

	FUZZ_CHECK(mail != NULL && *addresses != NULL);
	for (; *addresses != NULL; addresses++)
		FUZZ_CHECK(**addresses != '-' && output_is_printable(*addresses));
	for (unsigned i = 0; fgets(line, sizeof(line), mail) != NULL; i++) {
		FUZZ_CHECK(strchr(line, '\n') != NULL);
		FUZZ_CHECK(i > HEADER_LINES || (*line == '\n') == (i == HEADER_LINES));
	}
	(void)fclose(mail);
}

int program_run(const char *const argv[], int input, int output, void (*meanwhile_fn)(void))
{
	(void)output, (void)meanwhile_fn;
	if (strcmp(argv[1], "-i") == 0)
		check_mail(argv + 2, input);
	return 0;
}

/* Composes and sends one message, and notes what it has told. Returns true if there was news. */
static bool report(const struct channel *channel, struct json_object *state, struct json_object *survey,
		   struct json_object *status, bool is_patient)
{
	struct message message = message_new(member(state, "told"), is_patient);
	bool has_news;
	const char *body;

	FUZZ_CHECK(!problems_report(&message, state, survey) || is_patient);
	if (status != NULL)
		incidents_report(&message, status, channel);
	output_begin();
	message_print(stdout, &message);
	body = output_end();
	has_news = message.stage < STAGE_LASTING;
	FUZZ_CHECK(output_is_printable(message.headline));
	if (has_news)
		FUZZ_CHECK(channel_send(channel, message.health, message.headline, body) ==
			   (channel->obstacle == NULL));
	json_object_object_add(state, "told", json_object_get(message.next_told));
	message_free(&message);
	return has_news;
}

/* Whatever the state was, a survey that has been reported is no news in the next run. Frees the survey. */
static void check_survey(const struct channel *channel, struct json_object *survey,
			 struct json_object *status)
{
	struct json_object *state = state_load("state");

	(void)report(channel, state, survey, status, true);
	(void)report(channel, state, survey, status, false);
	FUZZ_CHECK(!report(channel, state, survey, NULL, false));
	json_object_put(state);
	json_object_put(survey);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct json_object *status, *setup;
	struct channel channel;

	files_load(data, size);
	status = json_tokener_parse(files_text("status"));
	setup = json_tokener_parse(files_text("check-setup"));
	channel = channel_open();
	nodes_name_in_texts(status);
	check_survey(&channel, survey_health(&(struct answer){.status = STATUS_GOOD, .object = status}),
		     status);
	check_survey(&channel, survey_setup(setup), NULL);
	channel_close(&channel);
	json_object_put(status);
	json_object_put(setup);
	return 0;
}
