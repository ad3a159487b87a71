/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands that heal a mirror, and what the core learns of their end. The child processes are fakes. */
#include "tests/port/port_test.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "daemon/port/control/healer.h"
#include "daemon/port/system/child.h"
#include "tests/unit/runner.h"

static struct child {
	struct child_request request;
	char command[256];
	bool is_killed, is_forgotten;
} children[5];
static unsigned child_count;

struct child *child_run(qb_loop_t *, const struct child_request *request)
{
	struct child *child = &children[child_count++];

	child->request = *request;
	assert_string_equal(strrchr(request->program, '/'), "/mirrorlogctl");
	for (const char *const *word = request->arguments; *word != NULL; word++)
		(void)sprintf(strchr(child->command, '\0'), " %s", *word);
	return child;
}

void child_kill(const struct child *child)
{
	children[child - children].is_killed = true;
}

void child_forget(struct child *child)
{
	child->is_forgotten = true;
}

static void assert_end(struct port_test *test, unsigned token, int status, int number, const char *text)
{
	const struct event *event = &test->events[test->event_count].event;

	children[token].request.ended_fn(children[token].request.context, status, number,
					 status == 0 ? "warning\nlast line"
						     : "warning\nmirrorlogctl: last line\n");
	assert_true(event->type == EVENT_HEALED && event->token == token);
	assert_int_equal(event->healed.error, status == 0 ? 0 : -EIO);
	assert_int_equal(strncmp(event->healed.text, text, strlen(text)), 0);
	assert_null(strchr(event->healed.text, '\n'));
}

TEST_WITH(each_attempt_is_answered_or_killed, port_test_setup, port_test_teardown)
{
	struct port_test *test = *state;
	struct port_config config = test->config;
	struct effect effect = {.type = EFFECT_HEAL,
				.heal = {.name = "data", .leg = 1, .method = HEAL_RE_ADD}};
	struct healer *healer;

	config.run_dir = "R";
	healer = healer_new(&config);
	for (; effect.token < 4; effect.token++)
		healer_perform(healer, &effect);
	assert_string_equal(children[0].command, " mirrorlogctl --automatic --run-dir R re-add data 1");
	healer_perform(healer, &(struct effect){.type = EFFECT_HEAL_STOP, .token = 1});
	assert_true(!children[0].is_killed && children[1].is_killed && !children[2].is_killed);
	assert_end(test, 1, CHILD_KILLED, 9, "signal 9");
	assert_end(test, 0, 0, 0, "last line");
	assert_end(test, 3, CHILD_NOT_RUN, ENOENT, "cannot run /");
	healer_free(healer);
	assert_true(children[2].is_killed && children[2].is_forgotten && !children[0].is_killed);

	config.disks_dir = "D";
	healer = healer_new(&config);
	effect.heal.method = HEAL_SPARE;
	healer_perform(healer, &effect);
	assert_string_equal(children[4].command,
			    " mirrorlogctl --automatic --run-dir R --disks-dir D spare use data 1");
	assert_end(test, 4, 1, 0, "last line");
	healer_free(healer);
	healer_free(NULL);
	memset(children, 0, sizeof(children)); /* its pointers would hide leaks */
}
