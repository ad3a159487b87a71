/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/option_words.h"

#include <stdio.h>
#include <string.h>

#include "common/duration.h"
#include "common/rate.h"

int quantity_join(const char **value, char *const following[], int count, char storage[QUANTITY_BYTES])
{
	char text[QUANTITY_BYTES];
	size_t length = (size_t)snprintf(text, sizeof(text), "%s", *value);
	int used = 0;

	for (int i = 0;
	     i < count && *following[i] != '\0' && length + 1 + strlen(following[i]) < sizeof(text); i++) {
		length += (size_t)snprintf(text + length, sizeof(text) - length, " %s", following[i]);
		if (duration_parse(text, &(uint64_t){0}) || rate_parse(text, &(int64_t){0})) {
			*value = memcpy(storage, text, length + 1);
			used = i + 1;
		}
	}
	return used;
}

static void explain_unknown(const struct option *known, const char *word, char *ret_text, size_t size)
{
	size_t length = strcspn(word, "="), used = 0;

	(void)snprintf(ret_text, size, "unknown option: %s", word);
	for (; known->name != NULL && length > 2 && used < size; known++) {
		if (strncmp(known->name, word + 2, length - 2) != 0)
			continue;
		if (used == 0)
			used = (size_t)snprintf(ret_text, size, "%.*s is ambiguous: --%s", (int)length, word,
						known->name);
		else
			used += (size_t)snprintf(ret_text + used, size - used, ", --%s", known->name);
	}
}

void option_explain_refusal(const struct option *known, int culprit, const char *word, char *ret_text,
			    size_t size)
{
	const struct option *option = known;

	while (option->name != NULL && option->val != culprit)
		option++;
	if (culprit == 0)
		explain_unknown(known, word, ret_text, size);
	else if (option->name == NULL)
		(void)snprintf(ret_text, size, "unknown option: -%c", culprit);
	else if (option->has_arg == no_argument)
		(void)snprintf(ret_text, size, "%s: this option takes no value", word);
	else
		(void)snprintf(ret_text, size, "--%s needs a value", option->name);
}
