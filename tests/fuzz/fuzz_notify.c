/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What mirrorlog-notify reads: its settings, its "state", and the answers of "status" and "check-setup". No program is run. */
#include <sys/stat.h>
#include <unistd.h>

#include "contrib/notify/delivery.h"
#include "contrib/notify/problems.h"
#include "contrib/notify/program.h"
#include "contrib/notify/state.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"
#include "tests/fuzz/files.h"
#include "tests/fuzz/output.h"

#define HEADER_LINES  6
#define MAIL_LINE_MAX 998 /* RFC 5322 */

typeof(daemon_status) __wrap_daemon_status;
typeof(json_object_from_file) __wrap_json_object_from_file;
int __wrap_stat64(const char *path, struct stat *ret_status);
void __wrap_syslog(int priority, ...);
void __wrap___syslog_chk(int priority, ...) __attribute__((alias("__wrap_syslog")));

struct answer __wrap_daemon_status(const char *run_dir)
{
	struct json_object *status = json_tokener_parse(files_text("status"));

	(void)run_dir;
	return (struct answer){.status = status != NULL ? STATUS_GOOD : STATUS_FAILED, .object = status};
}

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

bool systemd_answers(const char *question, const char *unit, bool answer)
{
	(void)question, (void)unit, (void)answer;
	return false;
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

int program_run(const char *const argv[], int input, int output)
{
	if (output >= 0)
		(void)dprintf(output, "%s", files_text(argv[1]));
	else if (strcmp(argv[1], "-i") == 0)
		check_mail(argv + 2, input);
	return 0;
}

/* Returns true if there was news. */
static bool report(const struct channel *channel, struct json_object *problems)
{
	struct digest digest;
	const char *body;

	output_begin();
	digest = problems_print(stdout, problems);
	body = output_end();
	if (digest.has_news)
		FUZZ_CHECK(channel_send(channel, digest.health, digest.headline, body) ==
			   (channel->obstacle == NULL));
	problems_mark_reported(problems);
	return digest.has_news;
}

/* Whatever the state was, a survey is confirmed by the second run, and is no news in the third. Frees the survey. */
static void check_survey(const struct channel *channel, struct json_object *survey)
{
	struct json_object *state = state_load("state"), *problems = member(state, "problems");
	struct json_object_iter each;

	json_object_object_foreachC(survey, each)
	{
		FUZZ_CHECK(output_is_printable(member_text(each.val, "text")));
	}
	(void)problems_update(state, survey, true);
	FUZZ_CHECK(!problems_update(state, survey, true));
	(void)report(channel, problems);
	FUZZ_CHECK(!problems_update(state, survey, false) && !report(channel, problems));
	json_object_put(state);
	json_object_put(survey);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct channel channel;

	files_load(data, size);
	channel = channel_open();
	check_survey(&channel, survey_health("", &(bool){false}));
	check_survey(&channel, survey_setup(""));
	channel_close(&channel);
	return 0;
}
