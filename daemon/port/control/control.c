/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/control/control.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <json-c/json.h>

#include "common/duration.h"
#include "daemon/port/control/json_add.h"
#include "daemon/port/system/log.h"
#include "protocol/local/control.h"

/* Enough for an ordinary request. The daemon's memory is locked, so only a client that sends more gets the full line. */
#define SHORT_LINE_BYTES 1024

struct client {
	TAILQ_ENTRY(client) entry; /* the most recently active one is last */
	struct control *control;
	int fd;
	char *line;
	size_t line_bytes, line_room;
	uint64_t token;	     /* of the command that the core has not answered yet; 0: none */
	node_id_t confirmed; /* the node of that command if it is confirm-dead, or else NODE_NONE */
	char external_text[CONTROL_TEXT_BYTES];
	char *answer;
	size_t answer_bytes, answer_sent;
	qb_loop_timer_handle timer;
	bool ended;   /* the client sends no more */
	bool discard; /* its input makes no sense any more; closing at once could take its answer away */
};

struct control {
	struct port_config config;
	struct control_source source;
	struct sockaddr_un address;
	int fd;
	TAILQ_HEAD(clients, client) clients;
	unsigned client_count, command_count; /* the latter: clients that wait for the core */
	uint64_t last_token;
	uint64_t clients_dropped; /* to make room for others */
	bool full;		  /* the log says so already */
};

/* --- answers --- */

static struct json_object *answer_error(const char *why, struct control_result result)
{
	struct json_object *answer = json_object_new_object();

	json_object_object_add(answer, "ok", json_object_new_boolean(false));
	text_add(answer, "error", why);
	result_encode(result, answer);
	return answer;
}

static struct json_object *answer_ok(const char *key, struct json_object *value)
{
	struct json_object *answer = json_object_new_object();

	json_object_object_add(answer, "ok", json_object_new_boolean(true));
	json_object_object_add(answer, key, value);
	return answer;
}

static struct json_object *answer_starting(const struct status_trouble *trouble)
{
	char why[sizeof(trouble->text) + sizeof(trouble->help) + 64];
	struct json_object *answer;

	(void)snprintf(why, sizeof(why), "mirrorlogd is starting: %s%s%s", trouble->text,
		       trouble->help[0] == '\0' ? "" : ". Next: ", trouble->help);
	answer = answer_error(why, RESULT(RESULT_NONE));
	json_object_object_add(answer, "starting", json_object_new_boolean(true)); /* ask again */
	return answer;
}

static struct json_object *answer_result(int error, const char *text, struct control_result result)
{
	struct json_object *answer;

	if (error != 0)
		return answer_error(text[0] == '\0' ? strerror(-error) : text, result);
	answer = answer_ok("text", json_object_new_string(text));
	result_encode(result, answer);
	return answer;
}

static struct json_object *answer_status(const struct control *control, const struct core_status *status)
{
	return answer_ok("status", control->source.status_json(control->config.sink.context, status,
							       control->clients_dropped));
}

/* --- commands for the cores --- */

/* The core answers within this call, or much later: control_answer(). */
static void command_post(struct client *client, const struct control_request *request)
{
	struct control *control = client->control;
	struct event event = {.type = EVENT_COMMAND, .token = ++control->last_token, .command = *request};

	client->token = event.token;
	control->command_count++;
	event_sink_post(&control->config.sink, &event);
}

static bool is_for_external_tables(enum control_request_type type)
{
	return type == CONTROL_FAIL_KEPT || type == CONTROL_REPAIR_PAUSE || type == CONTROL_REPAIR_RESUME ||
	       type == CONTROL_REPAIR_THROTTLE;
}

static int ask_external(struct client *client, const struct control_request *request)
{
	const struct control *control = client->control;

	return control->source.external_command(control->config.sink.context, request, client->external_text);
}

/* Neither core can tell that such a node is alive, because it writes no heartbeats. But its routed writes continue. */
static struct json_object *answer_running_node(node_id_t node)
{
	char text[CONTROL_TEXT_BYTES];

	(void)snprintf(
	    text, sizeof(text),
	    "node %u is alive, because corosync lists it, and it can write without its daemon. Next, there: "
	    "systemctl start mirrorlogd. Or power it off first. Only if it has no mirror of either kind, add "
	    "--force",
	    node);
	return answer_error(text, RESULT(RESULT_NONE));
}

/* Returns NULL when the core has the request: its answer may be there already. */
static struct json_object *request_answer(struct client *client, const struct control_request *request,
					  const struct core_status *status)
{
	const struct control *control = client->control;

	if (request->type == CONTROL_STATUS)
		return answer_status(control, status);
	if (status->starting)
		return answer_starting(&status->trouble);
	if (request->type == CONTROL_TRACE_ON || request->type == CONTROL_TRACE_OFF) {
		bool has_changed = control->source.set_trace(control->config.sink.context,
							     request->type == CONTROL_TRACE_ON);

		return answer_result(0, "", result_of_success(has_changed));
	}
	if (is_for_external_tables(request->type)) {
		int error = ask_external(client, request);

		return error == -EALREADY ? answer_result(0, client->external_text, RESULT(RESULT_UNCHANGED))
					  : answer_result(error, client->external_text, RESULT(RESULT_NONE));
	}
	if (control->command_count >= CONTROL_COMMANDS_MAX)
		return answer_error("too many commands are pending. Next: end some of them, or wait for them",
				    RESULT(RESULT_NONE));
	client->confirmed = request->type == CONTROL_CONFIRM_DEAD ||
				    request->type == CONTROL_CONFIRM_DEAD_FORCED
				? request->node
				: NODE_NONE;
	if (request->type == CONTROL_CONFIRM_DEAD &&
	    control->source.lacks_daemon(control->config.sink.context, request->node))
		return answer_running_node(request->node);
	command_post(client, request);
	return NULL;
}

static struct json_object *line_answer(struct client *client, const char *line, size_t size)
{
	struct control *control = client->control;
	struct control_request request;
	struct core_status *status;
	struct json_object *answer;
	const char *why = "out of memory";

	if (control_decode(line, size, &request, &why) != 0)
		return answer_error(why, RESULT(control_refusal_code(why)));
	if (request.type != CONTROL_STATUS)
		log_write(LOG_DEBUG, "mirrorlogctl asks: %.*s", (int)size, line);
	status = control->source.status_new(control->config.sink.context);
	if (status == NULL)
		return answer_error("out of memory", RESULT(RESULT_NONE));
	answer = request_answer(client, &request, status);
	core_status_free(status);
	return answer;
}

/* --- clients --- */

static void client_drop(struct client *client)
{
	struct control *control = client->control;

	(void)qb_loop_poll_del(control->config.loop, client->fd);
	(void)qb_loop_timer_del(control->config.loop, client->timer);
	TAILQ_REMOVE(&control->clients, client, entry);
	control->client_count--;
	control->command_count -= client->token != 0;
	if (control->client_count < CONTROL_CLIENTS_MAX / 2)
		control->full = false;
	close(client->fd);
	free(client->line);
	free(client->answer);
	free(client);
}

static void client_timeout(void *data)
{
	struct client *client = data;

	client->timer = 0;
	client_drop(client);
}

static int32_t client_event(int32_t fd, int32_t revents, void *data);

/* Note that the client was active, and choose what it is waited for, and for how long. */
static void client_watch(struct client *client)
{
	struct control *control = client->control;
	qb_loop_t *loop = control->config.loop;
	bool more = client->answer != NULL || memchr(client->line, '\n', client->line_bytes) != NULL;

	/* While the core works on a command only a hang-up counts. */
	int events = client->token != 0 ? 0 : more ? POLLOUT : POLLIN;

	TAILQ_REMOVE(&control->clients, client, entry);
	TAILQ_INSERT_TAIL(&control->clients, client, entry);
	(void)qb_loop_poll_mod(loop, QB_LOOP_LOW, client->fd, events, client, client_event);
	if (client->discard)
		return;
	(void)qb_loop_timer_del(loop, client->timer);
	client->timer = 0;
	if (client->token == 0)
		(void)qb_loop_timer_add(loop, QB_LOOP_LOW, CONTROL_CLIENT_PATIENCE_S * NS_PER_S, client,
					client_timeout, &client->timer);
}

/* Keep the answer for sending. Without memory for it, or when it is too long, the client sees the connection end. */
static void client_answer(struct client *client, struct json_object *answer)
{
	size_t size = 0;
	const char *text = json_object_to_json_string_length(answer, JSON_C_TO_STRING_PLAIN, &size);

	if (text != NULL && size < CONTROL_ANSWER_MAX)
		client->answer = malloc(size + 1);
	if (client->answer != NULL) {
		memcpy(client->answer, text, size);
		client->answer[size] = '\n';
		client->answer_bytes = size + 1;
		client->answer_sent = 0;
	} else {
		(void)shutdown(client->fd, SHUT_RDWR);
	}
	json_object_put(answer);
}

/* Send as much as the socket takes. Returns 0, also when some is left, or a negative errno. */
static int answer_send(struct client *client)
{
	while (client->answer_sent < client->answer_bytes) {
		ssize_t sent = send(client->fd, client->answer + client->answer_sent,
				    client->answer_bytes - client->answer_sent, MSG_NOSIGNAL | MSG_DONTWAIT);

		if (sent < 0)
			return errno == EINTR || errno == EAGAIN ? 0 : -errno;
		client->answer_sent += (size_t)sent;
	}
	free(client->answer);
	client->answer = NULL;
	if (client->discard)
		(void)shutdown(client->fd, SHUT_WR);
	return 0;
}

/* Take the first complete line. Returns false when there is none. */
static bool line_take(struct client *client)
{
	char *end = memchr(client->line, '\n', client->line_bytes);
	size_t size = end == NULL ? client->line_bytes : (size_t)(end - client->line);
	struct json_object *answer;

	if (end == NULL && client->line_bytes <= CONTROL_LINE_MAX)
		return false;
	answer = line_answer(client, client->line, size);
	if (answer != NULL)
		client_answer(client, answer);
	if (end == NULL) {
		/* Too long: nobody can tell where the next request begins. */
		client->discard = true;
		client->line_bytes = 0;
		return true;
	}
	client->line_bytes -= size + 1;
	memmove(client->line, end + 1, client->line_bytes);
	return true;
}

static int client_read(struct client *client)
{
	ssize_t got;

	if (client->line_bytes == SHORT_LINE_BYTES) {
		char *line = realloc(client->line, CONTROL_LINE_MAX + 1);

		if (line == NULL)
			return -ENOMEM;
		client->line = line;
		client->line_room = CONTROL_LINE_MAX + 1;
	}
	got = recv(client->fd, client->line + client->line_bytes, client->line_room - client->line_bytes,
		   MSG_DONTWAIT);
	if (got < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : -errno;
	if (got == 0)
		client->ended = true;
	if (!client->discard)
		client->line_bytes += (size_t)got;
	return 0;
}

/* Answer one request: the next one has its turn after the loop has served others. Returns a negative errno when the
 * client is to be dropped. */
static int client_serve(struct client *client, bool readable)
{
	int error = 0;

	/* With an answer under way nothing is read: the socket pushes back. */
	if (client->answer != NULL)
		return answer_send(client);
	if (readable)
		error = client_read(client);
	if (error != 0)
		return error;
	if (!line_take(client))
		return client->ended ? -EPIPE : 0;
	return client->answer == NULL ? 0 : answer_send(client);
}

static void client_end(struct client *client)
{
	const struct control *control = client->control;
	const struct event event = {.type = EVENT_COMMAND_ENDED, .token = client->token};

	client_drop(client);
	if (event.token == 0)
		return;
	log_write(LOG_DEBUG, "mirrorlogctl has ended while its command is pending");
	event_sink_post(&control->config.sink, &event);
}

static int32_t client_event(int32_t fd, int32_t revents, void *data)
{
	struct client *client = data;

	(void)fd;
	/* A client may have gone before its command is read. One that only stops sending causes no POLLHUP. */
	if (client->token != 0 || (revents & (POLLERR | POLLNVAL)) != 0 ||
	    client_serve(client, (revents & (POLLIN | POLLHUP)) != 0) != 0 ||
	    (client->token != 0 && (revents & POLLHUP) != 0)) {
		client_end(client);
		return 0;
	}
	client_watch(client);
	return 0;
}

static void client_add(struct control *control, int fd)
{
	struct client *client = port_alloc(sizeof(*client));

	client->control = control;
	client->fd = fd;
	client->line_room = SHORT_LINE_BYTES;
	client->line = port_alloc(client->line_room);
	if (qb_loop_poll_add(control->config.loop, QB_LOOP_LOW, fd, POLLIN, client, client_event) != 0) {
		free(client->line);
		free(client);
		close(fd);
		return;
	}
	TAILQ_INSERT_TAIL(&control->clients, client, entry);
	control->client_count++;
	client_watch(client);
}

/* The client that has been idle longest makes room, unless it waits for the answer to a command. */
static void clients_overflow(struct control *control)
{
	struct client *client = TAILQ_FIRST(&control->clients);

	while (client->token != 0)
		client = TAILQ_NEXT(client, entry);
	client_drop(client);
	control->clients_dropped++;
	if (!control->full)
		log_write(
		    LOG_WARNING,
		    "control socket: %d clients are connected; dropping the one that has been idle longest",
		    CONTROL_CLIENTS_MAX);
	control->full = true;
}

static int32_t on_client(int32_t fd, int32_t revents, void *data)
{
	struct control *control = data;
	int client_fd = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

	(void)revents;
	if (client_fd < 0)
		return 0;
	if (control->client_count - control->command_count >= CONTROL_CLIENTS_MAX)
		clients_overflow(control);
	client_add(control, client_fd);
	return 0;
}

void control_answer(struct control *control, const struct effect *effect)
{
	const char *text = effect->answer.text == NULL ? "" : effect->answer.text;
	struct control_result result = effect->answer.result;
	int error = effect->answer.error;
	struct client *client;

	TAILQ_FOREACH (client, &control->clients, entry) {
		if (client->token == effect->token)
			break;
	}
	/* Once confirm-dead has passed the check of life, it succeeds if either core accepts it. Only the core for external
	 * tables knows members with an ID above SLOTS_MAX. */
	if (client != NULL && client->confirmed != NODE_NONE && error != -ETXTBSY && error != -ECANCELED) {
		const struct control_request request = {.type = CONTROL_CONFIRM_DEAD,
							.node = client->confirmed};
		int external_error = ask_external(client, &request);

		if (external_error == 0 || (error != 0 && external_error == -EBUSY))
			result = RESULT(RESULT_NONE);
		if (error != 0 && (external_error == 0 || external_error == -EBUSY)) {
			error = external_error;
			text = client->external_text;
		}
	}
	log_write(LOG_DEBUG, "mirrorlogctl %s: %s%s%s",
		  client == NULL ? "disconnected before the reply" : "is answered",
		  error == 0 ? "done" : "refused", *text == '\0' ? "" : ", ", text);
	if (client == NULL)
		return;
	client->token = 0;
	control->command_count--;
	client_answer(client, answer_result(error, text, result));
	/* The client may now be dropped for a new one, but can still read what was sent. */
	if (client->answer != NULL)
		(void)answer_send(client);
	client_watch(client);
}

/* --- the socket --- */

static int socket_bind(struct control *control)
{
	mode_t mask;
	int error = 0;

	control->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (control->fd < 0)
		return -errno;
	(void)unlink(control->address.sun_path);
	/* bind(2) makes the file, so its mode must be right from there on. */
	mask = umask(0177);
	if (bind(control->fd, (const struct sockaddr *)&control->address, sizeof(control->address)) != 0)
		error = -errno;
	(void)umask(mask);
	if (error == 0 && listen(control->fd, CONTROL_CLIENTS_MAX) != 0)
		error = -errno;
	if (error == 0)
		error = qb_loop_poll_add(control->config.loop, QB_LOOP_LOW, control->fd, POLLIN, control,
					 on_client);
	if (error != 0)
		close(control->fd);
	return error;
}

int control_open(const struct port_config *config, const struct control_source *source,
		 struct control **ret_control)
{
	struct control *control = port_alloc(sizeof(*control));
	int size, error;

	control->config = *config;
	control->source = *source;
	TAILQ_INIT(&control->clients);
	control->address.sun_family = AF_UNIX;
	size = snprintf(control->address.sun_path, sizeof(control->address.sun_path), "%s/%s",
			config->run_dir, CONTROL_SOCKET_NAME);
	error = size < (int)sizeof(control->address.sun_path) ? socket_bind(control) : -ENAMETOOLONG;
	if (error != 0) {
		free(control);
		return error;
	}
	*ret_control = control;
	return 0;
}

void control_close(struct control *control)
{
	struct client *client;

	if (control == NULL)
		return;
	while ((client = TAILQ_FIRST(&control->clients)) != NULL)
		client_drop(client);
	(void)qb_loop_poll_del(control->config.loop, control->fd);
	close(control->fd);
	(void)unlink(control->address.sun_path);
	free(control);
}
