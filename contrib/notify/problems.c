/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A problem is a subject of a survey, with these members in addition:
 *   confirmed   the signs that count
 *   is_worse    one of them has not been reported
 *   end         the healthy subject that has replaced it
 * Its `signs` are those of the last survey. It has a `text` from its first confirmed sign on.
 */
#include "contrib/notify/problems.h"

#include "common/printable.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/fold.h"

#define MAIL_WIDTH 76
#define TEXT_BYTES 8192

enum stage { STAGE_WORSE, STAGE_LASTING, STAGE_UNWATCHED, STAGE_ENDED, STAGE_UNCONFIRMED };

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
	add_common(confirmed, signs, previous);
	count = json_object_object_length(confirmed);
	if (count > kept)
		json_object_object_add(problem, "is_worse", json_object_new_boolean(true));
	if (count > 0 && signs != NULL) {
		copy_member(problem, subject, "text");
		copy_member(problem, subject, "health");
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

bool problems_update(struct json_object *problems, struct json_object *survey, bool is_patient)
{
	struct json_object_iter each;
	bool is_unconfirmed = false;

	json_object_object_foreachC(survey, each)
	{
		if (is_problem(each.val) &&
		    !json_object_is_type(member(problems, each.key), json_type_object))
			json_object_object_add(problems, each.key, json_object_new_object());
	}
	json_object_object_foreachC(problems, each)
	{
		struct json_object *subject = member(survey,
						     has_key(survey, each.key) ? each.key : SURVEY_OTHERS);

		if (subject != NULL && json_object_is_type(each.val, json_type_object))
			is_unconfirmed |= update(each.val, subject,
						 is_problem(subject) ? member(subject, "signs") : NULL,
						 is_patient);
	}
	return is_unconfirmed;
}

static enum stage stage_of(struct json_object *problem)
{
	struct json_object *end = member(problem, "end");

	if (!has_key(problem, "text"))
		return STAGE_UNCONFIRMED;
	if (end != NULL)
		return member_number(end, "health") == HEALTH_OK ? STAGE_ENDED : STAGE_UNWATCHED;
	return member_flag(problem, "is_worse") ? STAGE_WORSE : STAGE_LASTING;
}

/* The text may come from a damaged state file. */
static void print_text(FILE *out, const char *text)
{
	char shown[TEXT_BYTES];

	fold_print(out, MAIL_WIDTH, 2, printable(text, shown, sizeof(shown)));
}

static void print_stage(FILE *out, struct json_object *problems, enum stage stage, struct digest *digest)
{
	static const struct {
		const char *label, *heading;
		enum health health;
	} STAGES[] = {
	    [STAGE_WORSE] = {"", "New or worse", HEALTH_WARNING},
	    [STAGE_LASTING] = {"still: ", "Not solved yet", HEALTH_WARNING},
	    [STAGE_UNWATCHED] = {"stopped: ",
				 "Stopped on this node, and perhaps not solved. The last state was",
				 HEALTH_UNKNOWN},
	    [STAGE_ENDED] = {"ended: ", "Ended. The last state was", HEALTH_OK},
	};
	struct json_object_iter each;

	json_object_object_foreachC(problems, each)
	{
		const char *text = member_text(each.val, "text"),
			   *now = member_text(member(each.val, "end"), "text");

		if (stage_of(each.val) != stage)
			continue;
		if (digest->headline == NULL) {
			digest->label = STAGES[stage].label;
			digest->headline = text;
			digest->health = STAGES[stage].health;
		}
		if (stage <= STAGE_LASTING && member_number(each.val, "health") == HEALTH_CRITICAL)
			digest->health = HEALTH_CRITICAL;
		digest->has_news |= stage != STAGE_LASTING;
		fprintf(out, "%s:\n", STAGES[stage].heading);
		print_text(out, text);
		if (*now != '\0') {
			fputs("Now:\n", out);
			print_text(out, now);
		}
		fputc('\n', out);
	}
}

struct digest problems_print(FILE *out, struct json_object *problems)
{
	struct digest digest = {.health = HEALTH_OK};

	for (enum stage stage = STAGE_WORSE; stage < STAGE_UNCONFIRMED; stage++)
		print_stage(out, problems, stage, &digest);
	return digest;
}

void problems_mark_reported(struct json_object *problems)
{
	/* Only this form of the loop allows a deletion. */
	json_object_object_foreach(problems, key, problem)
	{
		if (has_key(problem, "end"))
			json_object_object_del(problems, key);
		else if (has_key(problem, "is_worse"))
			json_object_object_del(problem, "is_worse");
	}
}
