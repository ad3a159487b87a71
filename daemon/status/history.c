/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/history.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <syslog.h>

#include "common/duration.h"
#include "common/memory.h"

#define LINE_BYTES 480

/* What is over within this time is everyday business, and not worth a line. */
#define PATIENCE_NS	 (5 * CORE_NS_PER_S)
#define LONG_PATIENCE_NS (30 * CORE_NS_PER_S) /* with what is under way */

/* A write that waits for so long is an outage for whoever wrote. */
#define WAIT_NS (10 * CORE_NS_PER_S)

/* The rate of copying is taken over one to two of these. */
#define RATE_NS (10 * CORE_NS_PER_S)

/* How much was to be copied at some time; at_ns 0: nothing. */
struct sample {
	uint64_t at_ns, dirty_regions;
};

/* The course of things for one mirror, or for the node. */
struct course {
	LIST_ENTRY(course) entry;
	char name[MIRROR_NAME_BYTES]; /* empty: the node */
	bool seen;		      /* in this look */
	enum status_reason reason;
	uint64_t since_ns, since_s;
	bool told;	      /* the log says so */
	uint64_t out_since_s; /* a leg is out, and the log says so; 0: no */
	struct sample copying, former, latest;
	bool copying_told;
	uint64_t longest_wait_ns; /* that the log knows of; 0: none */
};

struct history {
	history_say_fn *say_fn;
	LIST_HEAD(, course) courses;
};

struct history *history_new(history_say_fn *say_fn)
{
	struct history *history = memory_new(sizeof(*history));

	history->say_fn = say_fn;
	LIST_INIT(&history->courses);
	return history;
}

static void course_free(struct course *course)
{
	LIST_REMOVE(course, entry);
	free(course);
}

void history_free(struct history *history)
{
	if (history == NULL)
		return;
	while (!LIST_EMPTY(&history->courses))
		course_free(LIST_FIRST(&history->courses));
	free(history);
}

static struct course *course_of(struct history *history, const char *name)
{
	struct course *course;

	LIST_FOREACH (course, &history->courses, entry)
		if (strcmp(course->name, name) == 0)
			return course;
	course = memory_new(sizeof(*course));
	(void)snprintf(course->name, sizeof(course->name), "%s", name);
	LIST_INSERT_HEAD(&history->courses, course, entry);
	return course;
}

/* --- the log --- */

static void say(const struct history *history, const struct course *course, int priority, const char *format,
		...) __attribute__((format(printf, 4, 5)));

static void say(const struct history *history, const struct course *course, int priority, const char *format,
		...)
{
	char line[LINE_BYTES];
	va_list arguments;
	int size = 0;

	if (course->name[0] != '\0')
		size = snprintf(line, sizeof(line), "%s: ", course->name);
	va_start(arguments, format);
	(void)vsnprintf(line + size, sizeof(line) - (size_t)size, format, arguments);
	va_end(arguments);
	history->say_fn(priority, line);
}

static const char *lasted(uint64_t from_ns, uint64_t to_ns, char ret_text[DURATION_TEXT_BYTES])
{
	return duration_text((to_ns - from_ns) / CORE_NS_PER_S, ret_text);
}

/* --- troubles --- */

/* Copying goes its way without help, and a leg that is out is followed by itself. */
static bool is_trouble(enum status_reason reason)
{
	return reason != REASON_NONE && reason != REASON_COPYING && reason != REASON_WRITERS &&
	       reason != REASON_LEG_OUT;
}

static void trouble_begins(const struct history *history, const struct course *course,
			   const struct status_trouble *trouble)
{
	say(history, course, LOG_WARNING, "%s: %s%s%s", status_reason_name(trouble->reason), trouble->text,
	    trouble->help[0] == '\0' ? "" : ". Next: ", trouble->help);
}

static void trouble_ends(const struct history *history, const struct course *course,
			 enum status_reason reason, uint64_t since_s, uint64_t wall_s)
{
	char text[DURATION_TEXT_BYTES];

	say(history, course, LOG_NOTICE, "%s: solved after %s", status_reason_name(reason),
	    duration_text(wall_s < since_s ? 0 : wall_s - since_s, text));
}

static uint64_t patience_ns(enum status_reason reason)
{
	switch (reason) {
	case REASON_JOINING:
	case REASON_LEG_CHANGE: return LONG_PATIENCE_NS;
	default: return PATIENCE_NS;
	}
}

static void trouble_follow(const struct history *history, struct course *course,
			   struct status_trouble *trouble, uint64_t now_ns, uint64_t wall_s)
{
	if (course->reason != trouble->reason) {
		/* The new reason may only hide the previous one. */
		if (course->told && is_trouble(trouble->reason))
			say(history, course, LOG_NOTICE, "%s: the reason is now %s",
			    status_reason_name(course->reason), status_reason_name(trouble->reason));
		else if (course->told)
			trouble_ends(history, course, course->reason, course->since_s, wall_s);
		course->reason = trouble->reason;
		course->since_ns = now_ns;
		course->since_s = trouble->since_s == 0 ? wall_s : trouble->since_s;
		course->told = false;
	}
	if (trouble->reason != REASON_NONE)
		trouble->since_s = course->since_s;
	if (course->told || !is_trouble(trouble->reason) ||
	    now_ns < course->since_ns + patience_ns(trouble->reason))
		return;
	course->told = true;
	trouble_begins(history, course, trouble);
}

/* Other troubles may hide this one in the status, but do not end it. */
static void leg_out_follow(const struct history *history, struct course *course,
			   const struct status_mirror *mirror, uint64_t wall_s)
{
	bool out = mirror->legs[0].state == LEG_OUT || mirror->legs[1].state == LEG_OUT;

	if (!out && course->out_since_s > 0)
		trouble_ends(history, course, REASON_LEG_OUT, course->out_since_s, wall_s);
	if (!out)
		course->out_since_s = 0;
	if (mirror->trouble.reason != REASON_LEG_OUT || course->out_since_s > 0)
		return;
	course->out_since_s = mirror->trouble.since_s;
	trouble_begins(history, course, &mirror->trouble);
}

/* --- writes that wait --- */

static void wait_follow(const struct history *history, struct course *course,
			const struct status_mirror *mirror)
{
	char text[DURATION_TEXT_BYTES];

	/* While the mirror is activated again the kernel holds all writes, and asks for nothing. */
	if (!mirror->active && course->longest_wait_ns > 0)
		return;
	if (mirror->oldest_wait_ns < WAIT_NS) {
		if (course->longest_wait_ns > 0)
			say(history, course, LOG_NOTICE, "I/O continues after %s",
			    lasted(0, course->longest_wait_ns, text));
		course->longest_wait_ns = 0;
		return;
	}
	if (course->longest_wait_ns == 0)
		say(history, course, LOG_ERR, "I/O of this node has waited for %s%s%s",
		    lasted(0, mirror->oldest_wait_ns, text), mirror->trouble.text[0] == '\0' ? "" : ": ",
		    mirror->trouble.text);
	course->longest_wait_ns = mirror->oldest_wait_ns;
}

/* --- copying --- */

/* A new disk is not good when everything is copied, but a little later. */
static void copying_end(const struct history *history, struct course *course,
			const struct status_mirror *mirror, uint64_t now_ns)
{
	char text[DURATION_TEXT_BYTES];

	if (course->copying_told && mirror->state == MIRROR_GOOD)
		say(history, course, LOG_NOTICE, "both legs are identical, after %s",
		    lasted(course->copying.at_ns, now_ns, text));
	course->copying = (struct sample){.at_ns = 0};
	course->copying_told = false;
}

/* All nodes copy, so the rate is that at which the rest becomes less. */
static void copying_follow(const struct history *history, struct course *course, struct status_mirror *mirror,
			   uint64_t now_ns)
{
	const struct sample now = {.at_ns = now_ns, .dirty_regions = mirror->dirty_regions};

	if (mirror->state != MIRROR_COPYING) {
		copying_end(history, course, mirror, now_ns);
		return;
	}
	if (course->copying.at_ns == 0)
		course->copying = course->former = course->latest = now;
	if (now_ns >= course->latest.at_ns + RATE_NS) {
		course->former = course->latest;
		course->latest = now;
	}
	if (now_ns > course->former.at_ns && now.dirty_regions < course->former.dirty_regions)
		mirror->copy_bytes_per_s = (uint64_t)((unsigned __int128)(course->former.dirty_regions -
									  now.dirty_regions) *
						      mirror->region_bytes * CORE_NS_PER_S /
						      (now_ns - course->former.at_ns));
	if (course->copying_told || now_ns < course->copying.at_ns + PATIENCE_NS ||
	    mirror->trouble.reason != REASON_COPYING)
		return;
	course->copying_told = true;
	say(history, course, LOG_NOTICE, "copying: %s", mirror->trouble.text);
}

/* --- all --- */

/* A mirror that was deactivated has no troubles any more. */
static void forget_unseen(struct history *history)
{
	struct course *course = LIST_FIRST(&history->courses), *next;

	for (; course != NULL; course = next) {
		next = LIST_NEXT(course, entry);
		if (!course->seen)
			course_free(course);
		else
			course->seen = false;
	}
}

void history_look(struct history *history, struct core_status *status, uint64_t now_ns, uint64_t wall_s)
{
	struct course *course = course_of(history, "");

	course->seen = true;
	trouble_follow(history, course, &status->trouble, now_ns, wall_s);
	for (size_t i = 0; i < status->mirror_count; i++) {
		struct status_mirror *mirror = &status->mirrors[i];

		course = course_of(history, mirror->name);
		course->seen = true;
		trouble_follow(history, course, &mirror->trouble, now_ns, wall_s);
		leg_out_follow(history, course, mirror, wall_s);
		wait_follow(history, course, mirror);
		copying_follow(history, course, mirror, now_ns);
	}
	forget_unseen(history);
}
