/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/client/connection.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/printable.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/progress.h"
#include "daemon/port/system/abort_file.h"

#define PATIENCE_MS  10000
#define RETRY_MS     100
#define PROGRESS_MS  3000
#define BAR_MS	     500
#define DEPTH_MAX    16
#define ANSWER_BYTES 65536

#define UPGRADE_ADVICE ". Next: see \"Upgrading the cluster\" in mirrorlog(7)"

/* --- the socket --- */

static int socket_connect(const char *run_dir, int *ret_fd)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int size = snprintf(address.sun_path, sizeof(address.sun_path), "%s/%s", run_dir,
			    CONTROL_SOCKET_NAME);
	int fd, error;

	if (size >= (int)sizeof(address.sun_path))
		return -ENAMETOOLONG;
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) != 0) {
		error = -errno;
		close(fd);
		return error;
	}
	*ret_fd = fd;
	return 0;
}

/* A request is far smaller than the buffer of a socket: each part goes as a whole. */
static int line_send(int fd, const char *line)
{
	if (send(fd, line, strlen(line), MSG_NOSIGNAL | MSG_MORE) < 0 || send(fd, "\n", 1, MSG_NOSIGNAL) < 0)
		return -errno;
	return 0;
}

/* Read what has come. Returns 0 with the object, -EAGAIN when more is to come, or another negative errno. */
static int answer_read(int fd, struct json_tokener *tokener, struct json_object **ret_object)
{
	static char bytes[ANSWER_BYTES];
	ssize_t got = recv(fd, bytes, sizeof(bytes), 0);

	if (got < 0)
		return errno == EINTR ? -EAGAIN : -errno;
	if (got == 0)
		return -EPIPE;
	*ret_object = json_tokener_parse_ex(tokener, bytes, (int)got);
	if (*ret_object != NULL)
		return 0;
	return json_tokener_get_error(tokener) == json_tokener_continue ? -EAGAIN : -EBADMSG;
}

/* Wait for the answer. When the daemon has sent nothing for `silence_ms`, call `silent_fn`. That returns how long to wait next, or a
 * negative errno to end the wait. */
static int answer_wait(int fd, int silence_ms, int (*silent_fn)(void *context), void *context,
		       struct json_object **ret_object)
{
	struct json_tokener *tokener = json_tokener_new_ex(DEPTH_MAX);
	struct pollfd readable = {.fd = fd, .events = POLLIN};
	int error = tokener == NULL ? -ENOMEM : -EAGAIN;

	while (error == -EAGAIN) {
		int ready = poll(&readable, 1, silence_ms);

		if (ready == 0)
			silence_ms = silent_fn(context);
		if (silence_ms < 0)
			error = silence_ms;
		if (ready > 0)
			error = answer_read(fd, tokener, ret_object);
	}
	if (tokener != NULL)
		json_tokener_free(tokener);
	return error;
}

/* --- while a command takes its time --- */

struct progress {
	const char *run_dir;
	const struct control_request *request;
	char said[2048];
	int silence_ms;
	struct progress_bar bar;
};

/* The intervals double, because a daemon that activates hundreds of mirrors has no time for many questions. */
static int progress_say(void *context)
{
	struct progress *progress = context;
	struct answer answer = daemon_status(progress->run_dir);
	struct json_object *mirror = status_mirror(answer.object, progress->request->name);
	bool has_text = *member_text(mirror, "text") != '\0';
	const char *help = member_flag(mirror, "active") ? "" : member_text(mirror, "help");
	char text[sizeof(progress->said)];

	(void)snprintf(text, sizeof(text), "%s%s%s%s%s", has_text ? progress->request->name : "",
		       has_text ? ": " : "",
		       answer.status != STATUS_GOOD ? answer.error
		       : has_text		    ? member_text(mirror, "text")
						    : member_text(answer.object, "text"),
		       *help == '\0' ? "" : ". Next: ", help);
	if (*text != '\0' && strcmp(text, progress->said) != 0) {
		(void)complain("%s", text);
		if (progress->request->degraded && progress->said[0] == '\0')
			(void)complain("keep this command running, and use a second terminal for others, "
				       "such as confirm-dead");
		(void)strcpy(progress->said, text);
	}
	json_object_put(answer.object);
	if (progress->silence_ms <= INT_MAX / 2)
		progress->silence_ms *= 2;
	return progress->silence_ms;
}

static int progress_draw(void *context)
{
	struct progress *progress = context;
	struct answer answer = daemon_status(progress->run_dir);
	struct json_object *mirror = control_verifies_log(progress->request->type)
					 ? status_log(answer.object, progress->request->uuid)
					 : status_mirror(answer.object, progress->request->name);

	if (member_flag(mirror, "verifying"))
		progress_bar_draw(&progress->bar, answer.object, mirror);
	json_object_put(answer.object);
	return BAR_MS;
}

static int patience_end(void *context)
{
	(void)context;
	return -ETIMEDOUT;
}

/* --- questions --- */

static int ask(const char *run_dir, const struct control_request *request, struct json_object **ret_object)
{
	bool command = request->type != CONTROL_STATUS;
	struct progress progress = {.run_dir = run_dir, .request = request, .silence_ms = PROGRESS_MS};
	char *line = control_encode(request);
	int fd = -1, error;

	if (line == NULL)
		return -ENOMEM;
	error = socket_connect(run_dir, &fd);
	if (error == 0) {
		error = line_send(fd, line);
		if (error == 0 &&
		    (request->type == CONTROL_VERIFY || request->type == CONTROL_VERIFY_DUE ||
		     control_verifies_log(request->type)) &&
		    progress_bar_is_visible())
			error = answer_wait(fd, BAR_MS, progress_draw, &progress, ret_object);
		else if (error == 0 && command)
			error = answer_wait(fd, PROGRESS_MS, progress_say, &progress, ret_object);
		else if (error == 0)
			error = answer_wait(fd, PATIENCE_MS, patience_end, NULL, ret_object);
		progress_bar_erase(&progress.bar);
		close(fd);
	}
	free(line);
	return error;
}

static struct answer failure(enum exit_status status, const char *format, ...)
{
	struct answer answer = {.status = status};
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(answer.error, sizeof(answer.error), format, arguments);
	va_end(arguments);
	return answer;
}

static struct answer explain_absence(const char *run_dir)
{
	struct abort_file aborts;
	struct answer answer =
	    failure(STATUS_NO_DAEMON,
		    "mirrorlogd does not run here (%s). Next: pcs status, or without Pacemaker: "
		    "systemctl start mirrorlogd",
		    run_dir);

	answer.is_absent = true;
	answer.has_given_up = abort_file_read(run_dir, &aborts) && abort_file_has_refusal(&aborts);
	if (answer.has_given_up)
		(void)printable(aborts.last_text, answer.error, sizeof(answer.error));
	return answer;
}

static struct answer ask_failure(const char *run_dir, const struct control_request *request, int error)
{
	switch (-error) {
	case ENOENT:
	case ECONNREFUSED: return explain_absence(run_dir);
	case EACCES:
	case EPERM: return failure(STATUS_FAILED, "only root may use mirrorlogctl");
	case ETIMEDOUT:
		return failure(
		    STATUS_NO_DAEMON,
		    "mirrorlogd runs, but has not answered for %d s. Next: journalctl -u mirrorlogd",
		    PATIENCE_MS / 1000);
	case EPIPE:
	case ECONNRESET:
		return failure(
		    STATUS_NO_DAEMON, "mirrorlogd ended before it answered%s",
		    request->degraded
			? ". Its log shows whether it has given up a disk. Next: mirrorlogctl status"
			: "");
	default: return failure(STATUS_FAILED, "cannot talk to mirrorlogd: %s", strerror(-error));
	}
}

/*
 * The next daemon goes on with an activation, and with a deactivation when it is asked again. --degraded is not repeated: that
 * daemon could not tell whether more would be lost than when the command was given.
 */
static bool goes_on(const struct control_request *request, int error)
{
	return (request->type == CONTROL_ACTIVATE || request->type == CONTROL_DEACTIVATE ||
		request->type == CONTROL_DEACTIVATE_FORCED) &&
	       !request->degraded && (error == -EPIPE || error == -ECONNRESET);
}

/* A daemon that has just been started needs a moment until it can take commands. */
static int ask_patiently(const char *run_dir, const struct control_request *request,
			 struct json_object **ret_object)
{
	int error = ask(run_dir, request, ret_object);
	int64_t end_ms = progress_clock_ms() + PATIENCE_MS;
	bool ended = goes_on(request, error);

	while ((error == 0 ? member_flag(*ret_object, "starting") : ended) && progress_clock_ms() < end_ms) {
		if (error == 0)
			json_object_put(*ret_object);
		(void)poll(NULL, 0, RETRY_MS);
		error = ask(run_dir, request, ret_object);
		ended |= goes_on(request, error);
	}
	return error;
}

/* Without a code the answer could be misread. A deactivation must still work, because the upgrade of such a daemon needs it. */
static bool lacks_code(const struct control_request *request, struct json_object *answer)
{
	return member(answer, "code") == NULL && request->type != CONTROL_STATUS &&
	       request->type != CONTROL_DEACTIVATE && request->type != CONTROL_DEACTIVATE_FORCED;
}

/* NULL if the request has succeeded. */
static const char *refusal_text(const struct control_request *request, const struct answer *answer)
{
	const char *why = member_text(answer->object, "error");

	if (lacks_code(request, answer->object))
		return "the running mirrorlogd is too old to report the result of this "
		       "command" UPGRADE_ADVICE;
	if (answer->result.code == RESULT_UNKNOWN_COMMAND || answer->result.code == RESULT_UNKNOWN_MEMBER)
		return "the running mirrorlogd is too old for this command" UPGRADE_ADVICE;
	if (member_flag(answer->object, "ok"))
		return NULL;
	return *why == '\0' ? "mirrorlogd gave no reason" : why;
}

struct answer daemon_ask(const char *run_dir, const struct control_request *request)
{
	struct answer answer = {.status = STATUS_GOOD};
	int error = ask_patiently(run_dir, request, &answer.object);
	const char *why;

	if (error != 0)
		return ask_failure(run_dir, request, error);
	answer.result = result_decode(answer.object);
	why = refusal_text(request, &answer);
	if (why != NULL) {
		struct answer refused = answer.result.code == RESULT_UNDECIDED
					    ? failure(STATUS_NO_DAEMON,
						      "the change may still take effect: %s", why)
					    : failure(STATUS_FAILED, "%s", why);

		refused.result = answer.result;
		json_object_put(answer.object);
		return refused;
	}
	return answer;
}

void answer_complain(const struct answer *answer)
{
	if (answer->status != STATUS_GOOD)
		(void)complain("%s", answer->error);
}

struct json_object *daemon_ask_or_complain(const char *run_dir, const struct control_request *request,
					   enum exit_status *ret_status)
{
	struct answer answer = daemon_ask(run_dir, request);

	answer_complain(&answer);
	*ret_status = answer.status;
	return answer.object;
}

struct answer daemon_status(const char *run_dir)
{
	const struct control_request request = {.type = CONTROL_STATUS};
	struct answer answer = daemon_ask(run_dir, &request);
	struct json_object *status = json_object_get(member(answer.object, "status"));

	json_object_put(answer.object);
	answer.object = status;
	return answer;
}

enum exit_status daemon_mirror(const char *run_dir, const char *name, struct json_object **ret_mirror)
{
	struct answer answer = daemon_status(run_dir);
	enum exit_status status = answer.status;

	*ret_mirror = json_object_get(status_mirror(answer.object, name));
	if (status != STATUS_GOOD)
		(void)complain("%s", answer.error);
	else if (complain_if_external(answer.object, name))
		status = STATUS_FAILED;
	else if (*ret_mirror == NULL)
		status = complain(
		    "%s is not active on this node. Do this on a node where it is, or first: mirrorlogctl "
		    "activate %s",
		    name, name);
	json_object_put(answer.object);
	return status;
}

enum exit_status complain_not_active(const char *name, struct json_object *mirror)
{
	const char *advice = member_text(mirror, "help");

	return complain("%s is not active on this node: %s%s%s", name, member_text(mirror, "text"),
			*advice == '\0' ? "" : ". Next: ", advice);
}
