/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For each problem that was mailed, the message's `told` has the `text` that was sent, and the `signs` that it had. */
#include "contrib/notify/problems.h"

#include "contrib/notify/survey.h"
#include "daemon/ctl/client/members.h"
#include "daemon/port/system/clock.h"

struct comparison {
	struct message *message;
	struct json_object *seen, *next_seen;
	int64_t now_s;
	bool is_unsettled;
};

/* Returns true if the subject has a sign that has lasted for its delay, and that is not among those `told`. */
static bool has_new_sign(struct comparison *comparison, const char *key, struct json_object *subject,
			 struct json_object *told, struct json_object *next_told)
{
	struct json_object *seen = member(comparison->seen, key), *next_seen = json_object_new_object();
	int64_t ripe_s = comparison->now_s - (int64_t)member_number(subject, "delay_s");
	struct json_object_iter sign;
	bool is_found = false;

	json_object_object_add(comparison->next_seen, key, next_seen);
	json_object_object_foreachC(member(subject, "signs"), sign)
	{
		int64_t since_s = json_object_get_int64(member(seen, sign.key));

		/* A time in the future is from an earlier boot. */
		if (member(seen, sign.key) == NULL || since_s > comparison->now_s)
			since_s = comparison->now_s;
		json_object_object_add(next_seen, sign.key, json_object_new_int64(since_s));
		if (member(told, sign.key) == NULL && comparison->message->is_patient && since_s > ripe_s) {
			comparison->is_unsettled = true;
			continue;
		}
		is_found |= member(told, sign.key) == NULL;
		json_object_object_add(next_told, sign.key, json_object_new_boolean(true));
	}
	/* A sign that only this run misses stays told, so that a short gap does not repeat its message. */
	if (json_object_is_type(seen, json_type_object))
		json_object_object_foreachC(seen, sign)
		{
			if (member(told, sign.key) != NULL)
				json_object_object_add(next_told, sign.key, json_object_new_boolean(true));
		}
	return is_found;
}

static void compare(struct comparison *comparison, const char *key, struct json_object *subject)
{
	struct message *message = comparison->message;
	struct json_object *told = member(message->told, key), *signs, *next;
	enum health health = (enum health)member_number(subject, "health");
	const char *text = member_text(told, "text");
	bool is_news;

	if (health == HEALTH_OK && *text == '\0')
		return;
	signs = json_object_new_object();
	is_news = has_new_sign(comparison, key, subject, member(told, "signs"), signs);
	if (health == HEALTH_OK && is_news) {
		message_add(message, STAGE_ENDED, health, text, member_text(subject, "text"));
		text = "";
	} else if (health != HEALTH_OK && (is_news || *text != '\0')) {
		text = member_text(subject, "text");
		message_add(message, is_news ? STAGE_NEW : STAGE_LASTING, health, text, "");
	}
	if (*text == '\0') {
		json_object_put(signs);
		return;
	}
	next = json_object_new_object();
	json_object_object_add(next, "text", json_object_new_string(text));
	json_object_object_add(next, "signs", signs);
	json_object_object_add(message->next_told, key, next);
}

bool problems_report(struct message *message, struct json_object *state, struct json_object *survey)
{
	struct comparison comparison = {.message = message,
					.seen = member(state, "seen"),
					.next_seen = json_object_new_object(),
					.now_s = clock_s(CLOCK_BOOTTIME)};
	struct json_object_iter each;

	/* A subject that the survey lacks, such as a stopped mirror, stays told, so that its return is no news. */
	json_object_object_foreachC(message->told, each)
	{
		if (member(survey, each.key) != NULL)
			continue;
		if (member(survey, SURVEY_OTHERS) != NULL)
			compare(&comparison, each.key, member(survey, SURVEY_OTHERS));
		else
			json_object_object_add(message->next_told, each.key, json_object_get(each.val));
	}
	json_object_object_foreachC(survey, each)
	{
		compare(&comparison, each.key, each.val);
	}
	json_object_object_add(state, "seen", comparison.next_seen);
	return comparison.is_unsettled;
}
