/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For each problem that was mailed, the message's `told` keeps the subject as it was then. */
#include "contrib/notify/problems.h"

#include <string.h>

#include "contrib/notify/survey.h"
#include "daemon/ctl/client/members.h"
#include "daemon/port/system/clock.h"

static bool is_worse_or_other(struct json_object *subject, struct json_object *before)
{
	return before == NULL || member_number(subject, "health") > member_number(before, "health") ||
	       strcmp(member_text(subject, "reason"), member_text(before, "reason")) != 0;
}

/* Stores in the subject since when it has been as it is. A time in the future is from an earlier boot. */
static bool has_lasted(struct json_object *subject, struct json_object *seen)
{
	int64_t now_s = clock_s(CLOCK_BOOTTIME), since_s = json_object_get_int64(member(seen, "since_s"));

	if (is_worse_or_other(subject, seen) || since_s > now_s)
		since_s = now_s;
	json_object_object_add(subject, "since_s", json_object_new_int64(since_s));
	return since_s <= now_s - (int64_t)member_number(subject, "delay_s");
}

bool problems_report(struct message *message, struct json_object *state, struct json_object *survey)
{
	struct json_object *others = member(survey, SURVEY_OTHERS);
	struct json_object_iter each;
	bool is_unsettled = false;

	/* A subject that the survey lacks, such as a stopped mirror, stays told, so its return is no news. */
	json_object_object_foreachC(message->told, each)
	{
		struct json_object *copy = NULL;

		json_object_object_add(message->next_told, each.key, json_object_get(each.val));
		if (others != NULL && member(survey, each.key) == NULL &&
		    json_object_deep_copy(others, &copy, NULL) == 0)
			json_object_object_add(survey, each.key, copy);
	}
	json_object_object_foreachC(survey, each)
	{
		struct json_object *told = member(message->told, each.key);
		enum health health = (enum health)member_number(each.val, "health");
		const char *text = member_text(each.val, "text");
		bool is_ripe = has_lasted(each.val, member(member(state, "seen"), each.key)) ||
			       !message->is_patient;
		bool has_changed = (health != HEALTH_OK || told != NULL) && is_worse_or_other(each.val, told);

		is_unsettled |= has_changed && !is_ripe;
		if (has_changed && is_ripe && health == HEALTH_OK) {
			message_add(message, STAGE_ENDED, health, member_text(told, "text"), text);
			json_object_object_del(message->next_told, each.key);
		} else if (has_changed && is_ripe) {
			message_add(message, STAGE_NEW, health, text, "");
			json_object_object_add(message->next_told, each.key, json_object_get(each.val));
		} else if (told != NULL && health != HEALTH_OK) {
			message_add(message, STAGE_LASTING, health, text, "");
		}
	}
	json_object_object_add(state, "seen", json_object_get(survey));
	return is_unsettled;
}
