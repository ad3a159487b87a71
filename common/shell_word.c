/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/shell_word.h"

#include <stdio.h>
#include <string.h>

#include "common/printable.h"

#define PLAIN	   "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+-._/:@"
#define TEXT_BYTES (SHELL_WORD_BYTES / 4) /* a quote takes four characters */

struct shell_word shell_word(const char *text, const char *placeholder)
{
	struct shell_word word;
	char shown[TEXT_BYTES], *end = word.text;

	if (text[0] == '\0' || strcmp(printable(text, shown, sizeof(shown)), text) != 0)
		text = NULL;
	if (text == NULL || text[strspn(text, PLAIN)] == '\0') {
		(void)snprintf(word.text, sizeof(word.text), "%s", text == NULL ? placeholder : text);
		return word;
	}
	*end++ = '\'';
	for (; *text != '\0'; text++) {
		if (*text == '\'')
			end = stpcpy(end, "'\\'");
		*end++ = *text;
	}
	(void)stpcpy(end, "'");
	return word;
}
