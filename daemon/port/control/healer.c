/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/control/healer.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#include "daemon/port/system/child.h"

#define PROGRAM "mirrorlogctl"

struct attempt {
	LIST_ENTRY(attempt) entry;
	struct healer *healer;
	struct child *child;
	uint64_t token;
};

struct healer {
	struct port_config config;
	char program[PATH_MAX];
	LIST_HEAD(, attempt) attempts;
};

struct healer *healer_new(const struct port_config *config)
{
	struct healer *healer = port_alloc(sizeof(*healer));
	char *name;

	healer->config = *config;
	LIST_INIT(&healer->attempts);
	if (readlink("/proc/self/exe", healer->program, sizeof(healer->program) - sizeof("/" PROGRAM)) < 0)
		healer->program[0] = '\0';
	name = strrchr(healer->program, '/');
	memcpy(name == NULL ? healer->program : name, "/" PROGRAM, sizeof("/" PROGRAM));
	return healer;
}

/* Earlier lines are warnings, or say what the command was waiting for. */
static void last_line(const char *output, char *ret_line, size_t room)
{
	const char *line = output;

	for (const char *at = output; *at != '\0'; at++)
		if (at[0] == '\n' && at[1] != '\0')
			line = at + 1;
	if (strncmp(line, PROGRAM ": ", strlen(PROGRAM ": ")) == 0)
		line += strlen(PROGRAM ": ");
	(void)snprintf(ret_line, room, "%.*s", (int)strcspn(line, "\n"), line);
}

static void attempt_ended(void *context, int status, int number, const char *output)
{
	struct attempt *attempt = context;
	struct healer *healer = attempt->healer;
	char text[PATH_MAX + 64];
	const struct event event = {.type = EVENT_HEALED,
				    .token = attempt->token,
				    .healed = {.error = status == 0 ? 0 : -EIO, .text = text}};

	if (status == CHILD_NOT_RUN)
		(void)snprintf(text, sizeof(text), "cannot run %s: %s", healer->program, strerror(number));
	else if (status == CHILD_KILLED)
		(void)snprintf(text, sizeof(text), "signal %d has ended " PROGRAM, number);
	else
		last_line(output, text, sizeof(text));
	LIST_REMOVE(attempt, entry);
	free(attempt);
	event_sink_post(&healer->config.sink, &event);
}

static void attempt_begin(struct healer *healer, const struct effect *effect)
{
	struct attempt *attempt = port_alloc(sizeof(*attempt));
	const char *arguments[11] = {PROGRAM, "--automatic", "--run-dir", healer->config.run_dir};
	bool re_adds = effect->heal.method == HEAL_RE_ADD;
	const char leg[] = {(char)('0' + effect->heal.leg), '\0'};
	size_t count = 4;

	if (healer->config.disks_dir != NULL) {
		arguments[count++] = "--disks-dir";
		arguments[count++] = healer->config.disks_dir;
	}
	arguments[count++] = re_adds ? "re-add" : "spare";
	arguments[count++] = re_adds ? effect->heal.name : "use";
	if (!re_adds)
		arguments[count++] = effect->heal.name;
	arguments[count] = leg;
	attempt->healer = healer;
	attempt->token = effect->token;
	LIST_INSERT_HEAD(&healer->attempts, attempt, entry);
	attempt->child = child_run(healer->config.loop, &(struct child_request){.program = healer->program,
										.arguments = arguments,
										.extra_fd = -1,
										.ended_fn = attempt_ended,
										.context = attempt});
}

void healer_perform(struct healer *healer, const struct effect *effect)
{
	const struct attempt *attempt;

	if (effect->type == EFFECT_HEAL) {
		attempt_begin(healer, effect);
		return;
	}
	LIST_FOREACH (attempt, &healer->attempts, entry)
		if (attempt->token == effect->token)
			child_kill(attempt->child);
}

void healer_free(struct healer *healer)
{
	if (healer == NULL)
		return;
	for (struct attempt *attempt = LIST_FIRST(&healer->attempts), *next; attempt != NULL;
	     attempt = next) {
		next = LIST_NEXT(attempt, entry);
		child_kill(attempt->child);
		child_forget(attempt->child);
		free(attempt);
	}
	free(healer);
}
