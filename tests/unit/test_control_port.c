/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The control socket with real clients, and the JSON of its status. */
#include "tests/unit/unit.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/duration.h"
#include "daemon/port/control/control.h"
#include "daemon/status/managed_json.h"
#include "protocol/local/control.h"
#include "tests/port/pace.h"
#include "tests/unit/runner.h"

#define PATIENCE_NS	    UINT64_C(30000000000)
#define ANSWER_BYTES	    65536
#define NODE_WITHOUT_DAEMON 5

/* The daemon's loop with a core that a test speaks for, and one client. */
struct fixture {
	qb_loop_t *loop;
	struct control *control;
	char dir[32];
	bool starting, lacks_memory, is_tracing;
	unsigned commands;
	struct control_request command; /* the last one; its name is in `name` */
	char name[MIRROR_NAME_BYTES];
	uint64_t token, ended_token;
	bool answer_at_once;
	struct control_result result;
	int core_error, external_error;		 /* of the answers that come at once */
	struct control_request external_request; /* the last one */
	struct {
		int fd;
		char answer[ANSWER_BYTES];
		size_t answer_bytes, lines, lines_wanted;
		bool closed;
	} client;
};

static void core_answer(struct fixture *fixture, uint64_t token, int error, const char *text)
{
	const struct effect effect = {.type = EFFECT_ANSWER,
				      .token = token,
				      .answer = {.error = error, .text = text, .result = fixture->result}};

	control_answer(fixture->control, &effect);
}

static void on_event(void *context, const struct event *event)
{
	struct fixture *fixture = context;

	if (event->type == EVENT_COMMAND_ENDED) {
		assert_int_not_equal(event->token, fixture->ended_token);
		fixture->ended_token = event->token;
		return;
	}
	assert_int_equal(event->type, EVENT_COMMAND);
	assert_int_not_equal(event->token, 0);
	fixture->commands++;
	fixture->command = event->command;
	fixture->token = event->token;
	(void)strcpy(fixture->name, event->command.name);
	if (fixture->answer_at_once)
		core_answer(fixture, event->token, fixture->core_error,
			    fixture->core_error == 0 ? "" : "managed");
}

static struct core_status *on_status(void *context)
{
	const struct fixture *fixture = context;
	struct core_status *status = fixture->lacks_memory ? NULL : calloc(1, sizeof(*status));

	if (status == NULL)
		return NULL;
	status->starting = fixture->starting;
	if (fixture->starting) {
		status_explain(&status->trouble, REASON_COROSYNC, "waiting for corosync");
		status_help(&status->trouble, "start it");
	} else {
		status->node = 3;
		status->connected = true;
	}
	return status;
}

static struct json_object *on_status_json(void *context, const struct core_status *status,
					  uint64_t clients_dropped)
{
	struct json_object *object = managed_status_json(status);

	(void)context;
	json_object_object_add(json_object_object_get(object, "counters"), "control_clients_dropped",
			       json_object_new_uint64(clients_dropped));
	json_object_object_add(object, "logs", json_object_new_array());
	return object;
}

static int on_external_command(void *context, const struct control_request *request,
			       char ret_text[CONTROL_TEXT_BYTES])
{
	struct fixture *fixture = context;

	fixture->external_request = *request;
	(void)snprintf(ret_text, CONTROL_TEXT_BYTES, "external");
	return fixture->external_error;
}

static bool lacks_daemon(void *, node_id_t node)
{
	return node == NODE_WITHOUT_DAEMON;
}

static bool set_trace(void *context, bool is_on)
{
	struct fixture *fixture = context;
	bool was_on = fixture->is_tracing;

	fixture->is_tracing = is_on;
	return was_on != is_on;
}

static int set_up(void **state)
{
	const struct control_source source = {.status_new = on_status,
					      .status_json = on_status_json,
					      .external_command = on_external_command,
					      .lacks_daemon = lacks_daemon,
					      .set_trace = set_trace};
	struct fixture *fixture = calloc(1, sizeof(*fixture));
	struct port_config config;

	assert_non_null(fixture);
	pace_begin();
	(void)strcpy(fixture->dir, "/tmp/test-control-XXXXXX");
	assert_non_null(mkdtemp(fixture->dir));
	fixture->loop = qb_loop_create();
	fixture->answer_at_once = true;
	config = (struct port_config){.loop = fixture->loop,
				      .sink = {.post = on_event, .context = fixture},
				      .run_dir = fixture->dir};
	assert_int_equal(control_open(&config, &source, &fixture->control), 0);
	fixture->client.fd = -1;
	*state = fixture;
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *fixture = *state;

	if (fixture->client.fd >= 0) {
		(void)qb_loop_poll_del(fixture->loop, fixture->client.fd);
		close(fixture->client.fd);
	}
	control_close(fixture->control);
	pace_end(fixture->loop);
	qb_loop_destroy(fixture->loop);
	/* Empty when the socket is gone, as it has to be. */
	assert_int_equal(rmdir(fixture->dir), 0);
	free(fixture);
	return 0;
}

TEST_SETUP(set_up);
TEST_TEARDOWN(tear_down);

/* --- clients --- */

static int connect_to(const struct fixture *fixture)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/%s", fixture->dir,
		       CONTROL_SOCKET_NAME);
	assert_return_code(fd, errno);
	assert_return_code(connect(fd, (const struct sockaddr *)&address, sizeof(address)), errno);
	return fd;
}

static void on_patience_over(void *data)
{
	(void)data;
	fail_msg("what was waited for did not happen");
}

static int32_t on_answer(int32_t fd, int32_t revents, void *data)
{
	struct fixture *fixture = data;
	char *at = fixture->client.answer + fixture->client.answer_bytes;
	ssize_t got = recv(fd, at, ANSWER_BYTES - 1 - fixture->client.answer_bytes, MSG_DONTWAIT);

	(void)revents;
	if (got < 0 && errno == EAGAIN)
		return 0;
	if (got <= 0) {
		fixture->client.closed = true;
		qb_loop_stop(fixture->loop);
		return -1; /* libqb takes the descriptor off its list */
	}
	fixture->client.answer_bytes += (size_t)got;
	for (ssize_t i = 0; i < got; i++)
		fixture->client.lines += at[i] == '\n';
	if (fixture->client.lines >= fixture->client.lines_wanted)
		qb_loop_stop(fixture->loop);
	return 0;
}

/* Send, and run the loop until there are that many lines, or the connection is closed. */
static const char *converse(struct fixture *fixture, const char *text, size_t size, size_t lines)
{
	qb_loop_timer_handle timer;

	if (fixture->client.fd < 0) {
		fixture->client.fd = connect_to(fixture);
		assert_int_equal(qb_loop_poll_add(fixture->loop, QB_LOOP_MED, fixture->client.fd, POLLIN,
						  fixture, on_answer),
				 0);
	}
	fixture->client.lines = fixture->client.answer_bytes = 0;
	memset(fixture->client.answer, 0, sizeof(fixture->client.answer));
	fixture->client.lines_wanted = lines;
	assert_int_equal(send(fixture->client.fd, text, size, MSG_NOSIGNAL), size);
	assert_int_equal(qb_loop_timer_add(fixture->loop, QB_LOOP_LOW, PATIENCE_NS, NULL, on_patience_over,
					   &timer),
			 0);
	qb_loop_run(fixture->loop);
	assert_int_equal(qb_loop_timer_del(fixture->loop, timer), 0);
	return fixture->client.answer;
}

static const char *ask(struct fixture *fixture, const char *line)
{
	return converse(fixture, line, strlen(line), 1);
}

TEST(socket_is_for_root_alone)
{
	struct fixture *fixture = *state;
	char path[64];
	struct stat info;

	(void)snprintf(path, sizeof(path), "%s/%s", fixture->dir, CONTROL_SOCKET_NAME);
	assert_return_code(stat(path, &info), errno);
	assert_int_equal(info.st_mode & 07777, 0600);
}

static struct json_object *status_get(struct fixture *fixture)
{
	struct json_object *answer = json_tokener_parse(ask(fixture, "{\"command\":\"status\"}\n")), *status,
			   *value;

	assert_non_null(answer);
	assert_true(json_object_object_get_ex(answer, "ok", &value) && json_object_get_boolean(value));
	assert_true(json_object_object_get_ex(answer, "status", &status));
	json_object_get(status);
	json_object_put(answer);
	return status;
}

static void assert_member(struct json_object *object, const char *key, const char *expected)
{
	struct json_object *value;

	if (!json_object_object_get_ex(object, key, &value))
		fail_msg("no member %s", key);
	assert_string_equal(json_object_to_json_string_ext(value, JSON_C_TO_STRING_SPACED |
								      JSON_C_TO_STRING_NOSLASHESCAPE),
			    expected);
}

/* --- requests --- */

TEST(status_is_json)
{
	struct json_object *status = status_get(*state);

	assert_member(status, "schema", "2");
	assert_member(status, "node", "3");
	assert_member(status, "connected", "true");
	assert_member(status, "reason", "\"none\"");
	assert_member(status, "mirrors", "[ ]");
	json_object_put(status);
}

TEST(several_requests_in_one_piece)
{
	static const char text[] = "{\"command\":\"copy-pause\"}\nnonsense\n{\"command\":\"copy-resume\"}\n";
	struct fixture *fixture = *state;
	const char *answer = converse(fixture, text, sizeof(text) - 1, 3);

	assert_string_equal(answer, "{\"ok\":true,\"text\":\"\",\"code\":\"none\"}\n{\"ok\":false,\"error\":"
				    "\"not JSON\",\"code\":\"none\"}\n"
				    "{\"ok\":true,\"text\":\"\",\"code\":\"none\"}\n");
	assert_int_equal(fixture->commands, 2);
	assert_int_equal(fixture->command.type, CONTROL_COPY_RESUME);
}

TEST(commands_reach_the_core_whole)
{
	struct fixture *fixture = *state;

	(void)ask(fixture, "{\"command\":\"activate\",\"name\":\"data\",\"degraded\":true}\n");
	assert_int_equal(fixture->command.type, CONTROL_ACTIVATE);
	assert_string_equal(fixture->name, "data");
	assert_true(fixture->command.degraded);
	(void)ask(fixture, "{\"command\":\"verify\",\"name\":\"mail\",\"repair\":true}\n");
	assert_int_equal(fixture->command.type, CONTROL_VERIFY);
	assert_string_equal(fixture->name, "mail");
	assert_true(fixture->command.repair);
	(void)ask(fixture, "{\"command\":\"copy-rate\",\"rate\":1048576}\n");
	assert_int_equal(fixture->command.type, CONTROL_COPY_RATE);
	assert_int_equal(fixture->command.rate_bytes, 1048576);
	(void)ask(fixture, "{\"command\":\"confirm-dead\",\"node\":9}\n");
	assert_int_equal(fixture->command.type, CONTROL_CONFIRM_DEAD);
	assert_int_equal(fixture->command.node, 9);
	(void)ask(fixture, "{\"command\":\"change-leg\",\"name\":\"data\",\"leg\":1,\"state\":\"out\","
			   "\"disk\":\"01000000-0000-0000-0000-000000000000\"}\n");
	assert_int_equal(fixture->command.type, CONTROL_CHANGE_LEG);
	assert_true(fixture->command.change.wanted);
	assert_int_equal(fixture->command.change.leg, 1);
	assert_int_equal(fixture->command.change.state, LEG_OUT);
	assert_int_equal(fixture->command.change.disk.bytes[0], 1);
}

TEST(external_commands_bypass_the_managed_core)
{
	struct fixture *fixture = *state;

	assert_string_equal(ask(fixture, "{\"command\":\"repair-throttle\",\"uuid\":\"u\",\"rate\":5}\n"),
			    "{\"ok\":true,\"text\":\"external\",\"code\":\"none\"}\n");
	assert_string_equal(fixture->external_request.uuid, "u");
	assert_int_equal(fixture->external_request.rate_bytes, 5);
	fixture->external_error = -EBUSY;
	assert_string_equal(ask(fixture, "{\"command\":\"fail-kept\"}\n"),
			    "{\"ok\":false,\"error\":\"external\",\"code\":\"none\"}\n");
	fixture->external_error = -EALREADY;
	assert_non_null(strstr(ask(fixture, "{\"command\":\"repair-pause\"}\n"), "\"unchanged\""));
	assert_non_null(strstr(ask(fixture, "{\"command\":\"repair-resume\"}\n"), "\"unchanged\""));
	assert_non_null(strstr(ask(fixture, "{\"command\":\"trace-off\"}\n"), "\"unchanged\""));
	assert_non_null(strstr(ask(fixture, "{\"command\":\"trace-on\"}\n"), "\"none\""));
	assert_true(fixture->is_tracing);
	fixture->lacks_memory = true;
	assert_non_null(strstr(ask(fixture, "{\"command\":\"status\"}\n"), "\"error\":\"out of memory\""));
	assert_int_equal(take_lines("debug: mirrorlogctl asks: {\"command\":*}"), 6);
	assert_int_equal(fixture->commands, 0);
}

static void assert_confirm_dead(struct fixture *fixture, int core_error, int external_error,
				const char *expected)
{
	fixture->core_error = core_error;
	fixture->external_error = external_error;
	fixture->command.node = fixture->external_request.node = NODE_NONE;
	assert_non_null(strstr(ask(fixture, "{\"command\":\"confirm-dead\",\"node\":4000}\n"), expected));
	assert_int_equal(fixture->command.node, 4000);
	assert_int_equal(fixture->external_request.node, 4000);
}

TEST(confirm_dead_succeeds_if_either_core_accepts_it)
{
	struct fixture *fixture = *state;

	assert_confirm_dead(fixture, 0, -ENOENT, "\"ok\":true");
	assert_confirm_dead(fixture, 0, -EBUSY, "\"ok\":true");
	assert_confirm_dead(fixture, -ENOENT, -ENOENT, "\"error\":\"managed");
	assert_confirm_dead(fixture, -ENOENT, -EBUSY, "\"error\":\"external");
	assert_confirm_dead(fixture, -EBUSY, 0, "\"ok\":true"); /* the node runs an older daemon */
	assert_confirm_dead(fixture, -ENOENT, 0, "\"ok\":true");
	/* The code of the managed core stays only if the other one has nothing to say. */
	fixture->result = RESULT(RESULT_UNCHANGED);
	assert_confirm_dead(fixture, 0, 0, "\"text\":\"\",\"code\":\"none\"");
	assert_confirm_dead(fixture, 0, -EBUSY, "\"code\":\"unchanged\"");
	assert_confirm_dead(fixture, -ENOENT, -EBUSY, "\"code\":\"none\"");
	assert_confirm_dead(fixture, -ENOENT, -ENOENT, "\"code\":\"unchanged\"");
	fixture->external_error = 0;
	assert_non_null(strstr(ask(fixture, "{\"command\":\"grow\",\"name\":\"m\"}\n"),
			       "\"error\":\"managed"));
}

TEST(a_node_that_writes_is_not_confirmed_for_external_tables)
{
	struct fixture *fixture = *state;

	fixture->core_error = -ETXTBSY;
	assert_non_null(strstr(ask(fixture, "{\"command\":\"confirm-dead\",\"node\":2}\n"),
			       "\"error\":\"managed"));
	fixture->core_error = -ECANCELED;
	(void)ask(fixture, "{\"command\":\"confirm-dead\",\"node\":2}\n");
	assert_int_equal(take_lines("debug: mirrorlogctl is answered: refused, managed"), 2);
	assert_int_equal(fixture->external_request.node, NODE_NONE);
	fixture->core_error = 0;
	(void)ask(fixture, "{\"command\":\"confirm-dead-forced\",\"node\":2}\n");
	assert_int_equal(fixture->external_request.node, 2);
}

TEST(a_node_in_the_ring_is_confirmed_only_by_force)
{
	struct fixture *fixture = *state;

	assert_non_null(strstr(ask(fixture, "{\"command\":\"confirm-dead\",\"node\":5}\n"),
			       "node 5 is alive"));
	assert_int_equal(fixture->commands, 0);
	assert_int_equal(fixture->external_request.node, NODE_NONE);
	(void)ask(fixture, "{\"command\":\"confirm-dead-forced\",\"node\":5}\n");
	assert_int_equal(fixture->external_request.node, NODE_WITHOUT_DAEMON);
}

/* The core takes its time: the client waits, and others are served meanwhile. */
TEST(late_answers_find_their_client)
{
	static const char pause[] = "{\"command\":\"copy-pause\"}\n{\"command\":\"dummy\"}\n";
	struct fixture *fixture = *state;
	int slow = connect_to(fixture);
	char answer[256] = "";

	fixture->answer_at_once = false;
	assert_int_equal(send(slow, pause, sizeof(pause) - 1, 0), sizeof(pause) - 1);
	while (fixture->commands == 0)
		json_object_put(status_get(fixture));
	json_object_put(status_get(fixture));
	assert_int_equal(recv(slow, answer, sizeof(answer), MSG_DONTWAIT), -1);
	core_answer(fixture, fixture->token + 1, 0, "for nobody");
	core_answer(fixture, fixture->token, -EBUSY, "not now");
	for (int i = 0; i < 4; i++)
		json_object_put(status_get(fixture));
	assert_return_code(recv(slow, answer, sizeof(answer) - 1, MSG_DONTWAIT), errno);
	assert_string_equal(answer,
			    "{\"ok\":false,\"error\":\"not now\",\"code\":\"none\"}\n"
			    "{\"ok\":false,\"error\":\"unknown command\",\"code\":\"unknown-command\"}\n");
	close(slow);
}

TEST(error_without_text_has_that_of_its_number)
{
	struct fixture *fixture = *state;
	int client = connect_to(fixture);
	char answer[256] = "";

	fixture->answer_at_once = false;
	assert_int_equal(send(client, "{\"command\":\"copy-pause\"}\n", 25, 0), 25);
	while (fixture->commands == 0)
		json_object_put(status_get(fixture));
	core_answer(fixture, fixture->token, -ENOENT, "");
	json_object_put(status_get(fixture));
	json_object_put(status_get(fixture));
	assert_return_code(recv(client, answer, sizeof(answer) - 1, MSG_DONTWAIT), errno);
	assert_string_equal(answer,
			    "{\"ok\":false,\"error\":\"No such file or directory\",\"code\":\"none\"}\n");
	close(client);
}

/* Who leaves takes nothing with him: the core goes on, and its answer goes nowhere. */
static int client_with_command(const struct fixture *fixture)
{
	int client = connect_to(fixture);

	assert_int_equal(send(client, "{\"command\":\"copy-pause\"}\n", 25, 0), 25);
	return client;
}

static void serve_other_clients(struct fixture *fixture)
{
	for (unsigned turn = 0; turn < 10; turn++)
		json_object_put(status_get(fixture));
}

TEST(client_leaves_before_the_answer)
{
	struct fixture *fixture = *state;
	int client = client_with_command(fixture);

	fixture->answer_at_once = false;
	assert_return_code(shutdown(client, SHUT_WR), errno);
	serve_other_clients(fixture);
	assert_int_equal(fixture->commands, 1);
	assert_int_equal(fixture->ended_token, 0);
	assert_int_equal(pace_timers(fixture->loop), 1); /* only the other client can time out */
	close(client);
	serve_other_clients(fixture);
	assert_true(take_line("debug: mirrorlogctl has ended while its command is pending"));
	assert_int_equal(fixture->ended_token, fixture->token);
	core_answer(fixture, fixture->token, 0, "");
	json_object_put(status_get(fixture));
}

TEST(client_leaves_before_its_command_is_read)
{
	struct fixture *fixture = *state;

	close(client_with_command(fixture));
	serve_other_clients(fixture);
	assert_int_equal(fixture->ended_token, 0);
	fixture->answer_at_once = false;
	close(client_with_command(fixture));
	serve_other_clients(fixture);
	assert_int_equal(fixture->commands, 2);
	assert_int_equal(fixture->ended_token, fixture->token);
}

/* --- while the daemon starts --- */

TEST(start_is_explained)
{
	struct fixture *fixture = *state;
	struct json_object *status;

	fixture->starting = true;
	status = status_get(fixture);
	assert_member(status, "node", "null");
	assert_member(status, "connected", "false");
	assert_member(status, "reason", "\"corosync\"");
	assert_member(status, "text", "\"waiting for corosync\"");
	json_object_put(status);
	assert_string_equal(ask(fixture, "{\"command\":\"activate\",\"name\":\"data\"}\n"),
			    "{\"ok\":false,\"error\":\"mirrorlogd is starting: waiting for corosync. Next: "
			    "start it\",\"code\":\"none\",\"starting\":true}\n");
	assert_int_equal(fixture->commands, 0);
}

/* --- clients that behave badly --- */

static void on_time(void *data)
{
	qb_loop_stop(data);
}

static void loop_run_a_moment(struct fixture *fixture)
{
	qb_loop_timer_handle timer;

	assert_int_equal(qb_loop_timer_add(fixture->loop, QB_LOOP_LOW, 1000000, fixture->loop, on_time,
					   &timer),
			 0);
	qb_loop_run(fixture->loop);
}

TEST(long_line_is_answered_then_closed)
{
	struct fixture *fixture = *state;
	char *line = malloc(CONTROL_LINE_MAX + 10);

	assert_non_null(line);
	memset(line, 'x', CONTROL_LINE_MAX + 10);
	assert_string_equal(converse(fixture, line, CONTROL_LINE_MAX + 10, 1),
			    "{\"ok\":false,\"error\":\"line too long\",\"code\":\"none\"}\n");
	free(line);
	(void)converse(fixture, "", 0, 1);
	assert_true(fixture->client.closed);
	/* What follows is ignored, and earns no more time. */
	pace.short_timer_ns = CONTROL_CLIENT_PATIENCE_S * NS_PER_S;
	for (int i = 0; i < 10; i++) {
		assert_int_equal(send(fixture->client.fd, "{\"command\":\"copy-pause\"}\n", 25, MSG_NOSIGNAL),
				 25);
		loop_run_a_moment(fixture);
	}
	assert_int_equal(fixture->commands, 0);
}

static bool was_dropped(int fd)
{
	char byte;

	return recv(fd, &byte, 1, MSG_DONTWAIT) == 0;
}

TEST(idle_clients_make_room)
{
	enum { CLIENTS = 3 * CONTROL_CLIENTS_MAX };
	struct fixture *fixture = *state;
	int idle[CLIENTS];

	for (unsigned i = 0; i < CLIENTS; i++) {
		idle[i] = connect_to(fixture);
		loop_run_a_moment(fixture);
	}
	assert_non_null(strstr(ask(fixture, "{\"command\":\"status\"}\n"), "\"ok\":true"));
	for (unsigned i = 0; i < CLIENTS; i++) {
		assert_int_equal(was_dropped(idle[i]), i <= CLIENTS - CONTROL_CLIENTS_MAX);
		close(idle[i]);
	}
	assert_int_equal(take_lines("warning: control socket: 128 clients are connected; dropping *"), 1);
}

static void wait_until_dropped(struct fixture *fixture, int fd)
{
	for (int i = 0; !was_dropped(fd); i++) {
		assert_true(i < 10000);
		loop_run_a_moment(fixture);
	}
	close(fd);
}

TEST(client_is_dropped_at_its_end_without_a_poll_or_after_silence)
{
	int client = connect_to(*state);

	assert_return_code(shutdown(client, SHUT_WR), errno);
	serve_other_clients(*state);
	assert_true(was_dropped(client));
	close(client);
	fail_resource(0);
	wait_until_dropped(*state, connect_to(*state));
	pace.short_timer_ns = CONTROL_CLIENT_PATIENCE_S * NS_PER_S;
	wait_until_dropped(*state, connect_to(*state));
}

TEST(long_answer_is_sent_in_pieces_up_to_the_limit)
{
	enum { TEXT_BYTES = 1000000, ANSWER = TEXT_BYTES + sizeof("{'ok':true,'text':'','code':'none'}") };
	struct fixture *fixture = *state;
	char *text = calloc(1, CONTROL_ANSWER_MAX + 1), bytes[ANSWER_BYTES];
	int client = client_with_command(fixture);
	size_t received = 0;

	fixture->answer_at_once = false;
	serve_other_clients(fixture);
	core_answer(fixture, fixture->token, 0, memset(text, 'x', TEXT_BYTES));
	assert_int_equal(send(client, "{\"command\":\"copy-pause\"}\n", 25, 0), 25);
	for (int i = 0; received < ANSWER; i++) {
		ssize_t got = recv(client, bytes, sizeof(bytes), MSG_DONTWAIT);

		assert_true(i < 10000 && (fixture->commands == 1 || received > TEXT_BYTES / 2));
		received += got > 0 ? (size_t)got : 0;
		loop_run_a_moment(fixture);
	}
	serve_other_clients(fixture);
	assert_true(received == ANSWER && fixture->commands == 2);
	core_answer(fixture, fixture->token, 0, memset(text, 'x', CONTROL_ANSWER_MAX));
	assert_true(was_dropped(client));
	close(client);
	free(text);
}

TEST(failed_open_leaves_nothing)
{
	const struct fixture *fixture = *state;
	struct port_config config = {.loop = fixture->loop, .run_dir = "/dev/null"};
	char long_dir[sizeof(struct sockaddr_un)] = "/dev/null/";
	struct control *control = NULL;
	mode_t mask = umask(022);

	assert_int_equal(control_open(&config, &(struct control_source){0}, &control), -ENOTDIR);
	assert_int_equal(umask(mask), 022);
	memset(strchr(long_dir, '\0'), 'x', sizeof(long_dir) - 11);
	config.run_dir = long_dir;
	assert_int_equal(control_open(&config, &(struct control_source){0}, &control), -ENAMETOOLONG);
	control_close(control);
}

/* As when Pacemaker activates many mirrors at once. */
TEST(pending_commands_are_limited_and_never_dropped)
{
	static const char request[] = "{\"command\":\"copy-pause\"}\n";
	struct fixture *fixture = *state;
	int waiting[CONTROL_COMMANDS_MAX];
	struct rlimit limit;
	char answer[64];

	assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
	limit.rlim_cur = limit.rlim_max;
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
	fixture->answer_at_once = false;
	for (unsigned i = 0; i < CONTROL_COMMANDS_MAX; i++) {
		waiting[i] = connect_to(fixture);
		assert_int_equal(send(waiting[i], request, sizeof(request) - 1, MSG_NOSIGNAL),
				 sizeof(request) - 1);
		while (fixture->commands == i)
			loop_run_a_moment(fixture);
	}
	assert_non_null(strstr(ask(fixture, request), "too many commands"));
	assert_non_null(strstr(ask(fixture, "{\"command\":\"status\"}\n"), "\"ok\":true"));
	for (unsigned i = 0; i < CONTROL_COMMANDS_MAX; i++) {
		core_answer(fixture, fixture->token - (CONTROL_COMMANDS_MAX - 1) + i, 0, "");
		assert_true(recv(waiting[i], answer, sizeof(answer), MSG_DONTWAIT) > 0);
		close(waiting[i]);
	}
	fixture->answer_at_once = true;
	assert_non_null(strstr(ask(fixture, request), "\"ok\":true"));
}

TEST(clients_that_connect_at_once_are_all_served)
{
	static const char request[] = "{\"command\":\"status\"}\n";
	struct fixture *fixture = *state;
	int clients[CONTROL_CLIENTS_MAX];
	char answer[ANSWER_BYTES];

	for (unsigned i = 0; i < CONTROL_CLIENTS_MAX; i++) {
		clients[i] = connect_to(fixture);
		loop_run_a_moment(fixture);
	}
	for (unsigned i = 0; i < CONTROL_CLIENTS_MAX; i++) {
		ssize_t got;

		assert_int_equal(send(clients[i], request, sizeof(request) - 1, MSG_NOSIGNAL),
				 sizeof(request) - 1);
		do {
			loop_run_a_moment(fixture);
			got = recv(clients[i], answer, sizeof(answer), MSG_DONTWAIT);
		} while (got < 0 && errno == EAGAIN);
		assert_true(got > 0);
		close(clients[i]);
	}
}

TEST(client_that_never_reads_holds_up_nobody)
{
	static const char request[] = "{\"command\":\"status\"}\n";
	struct fixture *fixture = *state;
	int greedy = connect_to(fixture);

	for (unsigned i = 0; i < 4096; i++)
		if (send(greedy, request, sizeof(request) - 1, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
			break;
	for (unsigned i = 0; i < 100; i++)
		assert_non_null(strstr(ask(fixture, "{\"command\":\"status\"}\n"), "\"ok\":true"));
	close(greedy);
}

/* One answer a turn of the loop, which has the kernel to serve. */
TEST(client_with_many_requests_holds_up_nobody)
{
	static const char pause[] = "{\"command\":\"copy-pause\"}\n";
	enum { MANY = 40 }; /* their answers fit into the socket */
	struct fixture *fixture = *state;
	int other = connect_to(fixture);

	for (int i = 0; i < MANY; i++)
		assert_int_equal(send(other, pause, sizeof(pause) - 1, MSG_DONTWAIT), sizeof(pause) - 1);
	assert_non_null(strstr(ask(fixture, "{\"command\":\"status\"}\n"), "true"));
	assert_in_range(fixture->commands, 0, MANY / 4);
	for (int i = 0; i < 10 * MANY && fixture->commands < MANY; i++)
		(void)ask(fixture, "{\"command\":\"status\"}\n");
	assert_int_equal(fixture->commands, MANY);
	close(other);
}

/* --- status as JSON --- */

TEST(all_of_a_mirror_is_told)
{
	struct status_mirror mirror = {
	    .name = "data",
	    .state = MIRROR_DEGRADED,
	    .active = true,
	    .trouble = {.reason = REASON_LEG_OUT,
			.node = 3,
			.since_s = 8,
			.text = "a\nsentence",
			.help = "a command"},
	    .size_bytes = UINT64_MAX,
	    .dirty_regions = 7,
	    .oldest_wait_ns = 1999999,
	    .leg_count = 2,
	    .legs = {{.path = "/dev/sda\033\xff", .major = 8, .state = LEG_GOOD, .source = true},
		     {.index = 1, .disk = {{0xab}}, .state = LEG_OUT, .since_s = 5}},
	    .active_nodes = {1, 4},
	    .active_count = 2,
	};
	const struct core_status status = {.node = 1, .mirrors = &mirror, .mirror_count = 1};
	struct json_object *object = managed_status_json(&status), *mirrors, *told, *legs, *leg;

	(void)state;
	assert_true(json_object_object_get_ex(object, "mirrors", &mirrors));
	told = json_object_array_get_idx(mirrors, 0);
	assert_member(told, "name", "\"data\"");
	assert_member(told, "state", "\"degraded\"");
	assert_member(told, "reason", "\"leg-out\"");
	assert_member(told, "text", "\"a\\\\x0asentence\"");
	assert_member(told, "help", "\"a command\"");
	assert_member(told, "waits_for_node", "3");
	assert_member(told, "since_s", "8");
	assert_member(told, "size_bytes", "18446744073709551615");
	assert_member(told, "dirty_regions", "7");
	assert_member(told, "oldest_wait_ms", "1");
	assert_member(told, "active_nodes", "[ 1, 4 ]");
	assert_true(json_object_object_get_ex(told, "legs", &legs));
	leg = json_object_array_get_idx(legs, 0);
	assert_member(leg, "device", "\"/dev/sda\\\\x1b\\\\xff\"");
	assert_member(leg, "number", "\"8:0\"");
	assert_member(leg, "state", "\"good\"");
	assert_member(leg, "source", "true");
	leg = json_object_array_get_idx(legs, 1);
	assert_member(leg, "device", "\"\"");
	assert_member(leg, "number", "\"\"");
	assert_member(leg, "disk", "\"ab000000-0000-0000-0000-000000000000\"");
	assert_member(leg, "state", "\"out\"");
	assert_member(leg, "since_s", "5");
	json_object_put(object);
}
