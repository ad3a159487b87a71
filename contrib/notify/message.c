/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "contrib/notify/message.h"

#include <string.h>

#include "common/printable.h"
#include "daemon/ctl/fold.h"

#define MAIL_WIDTH 76

struct message message_new(struct json_object *told, bool is_patient)
{
	struct message message = {.told = told,
				  .next_told = json_object_new_object(),
				  .is_patient = is_patient,
				  .stage = STAGES_END};

	for (enum stage stage = 0; stage < STAGES_END; stage++)
		message.paragraphs[stage] = json_object_new_object();
	return message;
}

void message_free(struct message *message)
{
	json_object_put(message->next_told);
	for (enum stage stage = 0; stage < STAGES_END; stage++)
		json_object_put(message->paragraphs[stage]);
}

void message_add(struct message *message, enum stage stage, enum health health, const char *text,
		 const char *now)
{
	char paragraph[TEXT_BYTES], headline[2 * TEXT_BYTES], *advice;

	(void)snprintf(paragraph, sizeof(paragraph), "%s", text);
	advice = strstr(paragraph, ". Next");
	if (advice != NULL && (stage == STAGE_PASSED || stage == STAGE_ENDED))
		*advice = '\0';
	/* The text is the key, so two problems with the same text share one paragraph. */
	json_object_object_add(message->paragraphs[stage], paragraph, json_object_new_string(now));
	if (stage == STAGE_PASSED)
		(void)snprintf(headline, sizeof(headline), "%s, after: %s", now, paragraph);
	else if (stage == STAGE_ENDED)
		(void)snprintf(headline, sizeof(headline), "%s%s",
			       *now != '\0' ? now : "no longer found: ", *now != '\0' ? "" : paragraph);
	else
		(void)snprintf(headline, sizeof(headline), "%s%s",
			       stage == STAGE_NEW ? "" : "still: ", paragraph);
	if (stage < message->stage || (stage == message->stage && health > message->health)) {
		message->stage = stage;
		(void)printable(headline, message->headline, sizeof(message->headline));
	}
	message->health = health > message->health ? health : message->health;
}

/* A text may come from a damaged file, so it is made printable here. */
static void print_text(FILE *out, const char *text)
{
	char shown[TEXT_BYTES];

	fold_print(out, MAIL_WIDTH, 2, printable(text, shown, sizeof(shown)));
}

void message_print(FILE *out, const struct message *message)
{
	static const char *const HEADINGS[STAGES_END] =
	    {[STAGE_NEW] = "New or worse",
	     [STAGE_PASSED] = "This began and ended since the last message",
	     [STAGE_ENDED] = "This has ended",
	     [STAGE_LASTING] = "Not solved yet"};
	struct json_object_iter each;

	for (enum stage stage = 0; stage < STAGES_END; stage++)
		json_object_object_foreachC(message->paragraphs[stage], each)
		{
			fprintf(out, "%s:\n", HEADINGS[stage]);
			print_text(out, each.key);
			if (json_object_get_string_len(each.val) > 0) {
				fputs("Now:\n", out);
				print_text(out, json_object_get_string(each.val));
			}
			fputc('\n', out);
		}
}
