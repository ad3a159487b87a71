/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A problem is a subject of a survey, with these members in addition:
 *   confirmed   the signs that count
 *   is_worse    one of them has not been reported
 *   end         the healthy subject that has replaced it, or SURVEY_OTHERS while it is stopped on this node
 *   event_s     of its last event. `event_text` stays until that is reported
 *   is_local    it has had a sign that other nodes may lack
 * Its `signs` are those of the last survey. It has a `text` from its first confirmed sign on.
 */
#include "contrib/notify/problems.h"

#include <string.h>

#include "common/printable.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/fold.h"

#define MAIL_WIDTH 76
#define TEXT_BYTES 8192

enum stage { STAGE_WORSE, STAGE_LASTING, STAGE_PASSED, STAGE_ENDED, STAGE_SILENT };

static bool has_key(struct json_object *object, const char *key)
{
	return json_object_object_get_ex(object, key, NULL);
}

static void copy_member(struct json_object *to, struct json_object *from, const char *key)
{
	json_object_object_add(to, key, json_object_get(member(from, key)));
}

/* Adds the keys that both `first` and `second` have. */
static void add_common(struct json_object *to, struct json_object *first, struct json_object *second)
{
	struct json_object_iter each;

	if (!json_object_is_type(first, json_type_object))
		return;
	json_object_object_foreachC(first, each)
	{
		if (has_key(second, each.key))
			json_object_object_add(to, each.key, NULL);
	}
}

/* `signs` is NULL if the subject has no problem. Returns true if a change is unconfirmed. */
static bool update(struct json_object *problem, struct json_object *subject, struct json_object *signs,
		   bool is_patient)
{
	struct json_object *previous = is_patient ? member(problem, "signs") : signs;
	struct json_object *confirmed = json_object_new_object();
	int kept, count;

	add_common(confirmed, member(problem, "confirmed"), signs);
	add_common(confirmed, member(problem, "confirmed"), previous);
	kept = json_object_object_length(confirmed);
	if (!is_patient || kept > 0 ||
	    json_object_equal(member(problem, "reason"), member(subject, "reason")))
		add_common(confirmed, signs, previous);
	copy_member(problem, subject, "reason");
	count = json_object_object_length(confirmed);
	if (count > kept)
		json_object_object_add(problem, "is_worse", json_object_new_boolean(true));
	if (count > 0 && signs != NULL) {
		copy_member(problem, subject, "text");
		copy_member(problem, subject, "health");
		copy_member(problem, subject, "is_lasting");
		if (!member_flag(subject, "is_common") && count > kept)
			json_object_object_add(problem, "is_local", json_object_new_boolean(true));
		json_object_object_del(problem, "end");
	} else if (count == 0 && signs == NULL) {
		json_object_object_add(problem, "end", json_object_get(subject));
	}
	json_object_object_add(problem, "confirmed", confirmed);
	json_object_object_add(problem, "signs", json_object_get(signs));
	return signs == NULL ? count > 0 : !json_object_equal(confirmed, signs);
}

static bool is_problem(struct json_object *subject)
{
	uint64_t health = member_number(subject, "health");

	return health == HEALTH_WARNING || health == HEALTH_CRITICAL;
}

/* An event needs no second survey, and counts although it may have ended. */
static bool is_new_event(struct json_object *state, const char *key, struct json_object *subject)
{
	if (!json_object_is_type(member(state, "events"), json_type_object))
		json_object_object_add(state, "events", json_object_new_object());
	if (!has_key(subject, "event_s") ||
	    member_number(subject, "event_s") == member_number(member(state, "events"), key))
		return false;
	json_object_object_add(member(state, "events"), key, json_object_get(member(subject, "event_s")));
	return !member_flag(subject, "is_retried") || !has_key(member(state, "problems"), key);
}

static void add_event(struct json_object *problem, struct json_object *subject)
{
	copy_member(problem, subject, "event_s");
	copy_member(problem, subject, "event_text");
	json_object_object_add(problem, "text", json_object_get(member(subject, "event_text")));
	json_object_object_add(problem, "is_worse", json_object_new_boolean(true));
	(void)update(problem, subject, is_problem(subject) ? member(subject, "signs") : NULL, false);
}

bool problems_update(struct json_object *state, struct json_object *survey, bool is_patient)
{
	struct json_object *problems = member(state, "problems");
	struct json_object_iter each;
	bool is_unconfirmed = false;

	json_object_object_foreachC(survey, each)
	{
		bool has_event = is_new_event(state, each.key, each.val);

		if ((has_event || is_problem(each.val)) &&
		    !json_object_is_type(member(problems, each.key), json_type_object))
			json_object_object_add(problems, each.key, json_object_new_object());
		if (has_event)
			add_event(member(problems, each.key), each.val);
	}
	json_object_object_foreachC(problems, each)
	{
		struct json_object *subject = member(survey,
						     has_key(survey, each.key) ? each.key : SURVEY_OTHERS);

		if (subject == NULL || !json_object_is_type(each.val, json_type_object))
			continue;
		copy_member(each.val, subject, "mailed");
		if (member_number(subject, "health") == HEALTH_UNKNOWN) {
			json_object_object_add(each.val, "end", json_object_get(subject));
			json_object_object_del(each.val, "signs");
		} else if (has_key(each.val, "event_s") && !is_problem(subject)) {
			(void)update(each.val, subject, NULL, false); /* a relapse would be an event */
		} else {
			is_unconfirmed |= update(each.val, subject,
						 is_problem(subject) ? member(subject, "signs") : NULL,
						 is_patient);
		}
	}
	return is_unconfirmed;
}

bool problem_has_ended(struct json_object *problem)
{
	return has_key(problem, "end") && member_number(member(problem, "end"), "health") == HEALTH_OK;
}

/* A stop is no news. The problem is kept, so that its return is none either. */
static enum stage stage_of(struct json_object *problem)
{
	bool is_worse = member_flag(problem, "is_worse");

	if (!has_key(problem, "text"))
		return STAGE_SILENT;
	if (problem_has_ended(problem))
		return is_worse ? STAGE_PASSED : STAGE_ENDED;
	if (has_key(problem, "end"))
		return is_worse ? STAGE_WORSE : STAGE_SILENT;
	/* The last survey has not shown it, so its text may be false. */
	if (member(problem, "signs") == NULL)
		return STAGE_SILENT;
	return is_worse ? STAGE_WORSE : STAGE_LASTING;
}

/* The text may come from a damaged state file. */
static void print_text(FILE *out, const char *text, int length)
{
	char cut[TEXT_BYTES], shown[TEXT_BYTES];

	(void)snprintf(cut, sizeof(cut), "%.*s", length, text);
	if (*cut != '\0')
		fold_print(out, MAIL_WIDTH, 2, printable(cut, shown, sizeof(shown)));
}

static int length_without_advice(const char *text)
{
	const char *advice = strstr(text, ". Next");

	return (int)(advice != NULL ? (size_t)(advice - text) : strlen(text));
}

static void print_open(FILE *out, struct json_object *problem, enum stage stage,
		       char ret_line[HEADLINE_BYTES])
{
	const char *text = member_text(problem, "text");
	const char *event = member_flag(problem, "is_lasting") ? "" : member_text(problem, "event_text");

	(void)snprintf(ret_line, HEADLINE_BYTES, "%s%s", stage == STAGE_LASTING ? "still: " : "",
		       *event != '\0' ? event : text);
	fputs(stage == STAGE_LASTING ? "Not solved yet:\n" : "New or worse:\n", out);
	print_text(out, event, TEXT_BYTES);
	if (strcmp(text, event) != 0)
		print_text(out, text, TEXT_BYTES);
}

static void print_ended(FILE *out, struct json_object *problem, enum stage stage,
			char ret_line[HEADLINE_BYTES])
{
	const char *was = member_text(problem, has_key(problem, "event_text") ? "event_text" : "text");
	const char *well = member_text(member(problem, "end"), "well");
	int length = length_without_advice(was);

	if (*well == '\0')
		(void)snprintf(ret_line, HEADLINE_BYTES, "no longer found: %.*s", length, was);
	else if (stage == STAGE_PASSED)
		(void)snprintf(ret_line, HEADLINE_BYTES, "%s, after: %.*s", well, length, was);
	else
		(void)snprintf(ret_line, HEADLINE_BYTES, "%s", well);
	fputs(stage == STAGE_PASSED ? "This began and ended since the last message:\n" : "This has ended:\n",
	      out);
	print_text(out, was, length);
	if (*well != '\0' || *member_text(member(problem, "end"), "text") != '\0')
		fputs("Now:\n", out);
	print_text(out, *well != '\0' ? well : member_text(member(problem, "end"), "text"), TEXT_BYTES);
}

static void print_stage(FILE *out, struct json_object *problems, enum stage stage, struct digest *digest)
{
	struct json_object_iter each;
	char line[HEADLINE_BYTES];

	json_object_object_foreachC(problems, each)
	{
		if (stage_of(each.val) != stage)
			continue;
		(stage <= STAGE_LASTING ? print_open : print_ended)(out, each.val, stage, line);
		fputc('\n', out);
		if (*digest->headline == '\0') {
			(void)printable(line, digest->headline, sizeof(digest->headline));
			digest->health = stage == STAGE_ENDED ? HEALTH_OK : HEALTH_WARNING;
		}
		if (stage <= STAGE_LASTING && member_number(each.val, "health") == HEALTH_CRITICAL)
			digest->health = HEALTH_CRITICAL;
		digest->has_news |= stage != STAGE_LASTING;
	}
}

struct digest problems_print(FILE *out, struct json_object *problems)
{
	struct digest digest = {.health = HEALTH_OK};

	for (enum stage stage = STAGE_WORSE; stage < STAGE_SILENT; stage++)
		print_stage(out, problems, stage, &digest);
	return digest;
}

void problem_mark_reported(struct json_object *problem, bool with_end)
{
	json_object_object_del(problem, "is_worse");
	json_object_object_del(problem, "event_text");
	if (with_end && problem_has_ended(problem))
		json_object_object_del(problem, "text");
}

void problems_mark_reported(struct json_object *problems)
{
	/* Only this form of the loop allows a deletion. */
	json_object_object_foreach(problems, key, problem)
	{
		if (stage_of(problem) != STAGE_SILENT)
			problem_mark_reported(problem, true);
		if (has_key(problem, "end") && !has_key(problem, "text"))
			json_object_object_del(problems, key);
	}
}
