/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/query_json.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "daemon/ctl/monitor/watch.h"
#include "daemon/port/control/json_add.h"

/* Cuts the next line off the text. Returns NULL at its end. */
static char *next_line(char **text)
{
	return *text == NULL || **text == '\0' ? NULL : strsep(text, "\n");
}

void describe_lines(struct json_object *object, char *text, enum exit_status)
{
	struct json_object *lines = array_add(object, "lines");

	for (const char *line; (line = next_line(&text)) != NULL;) {
		size_t size = PRINTABLE_BYTES(strlen(line) + 1);
		char *shown = memory_new(size);

		json_object_array_add(lines, json_object_new_string(printable(line, shown, size)));
		free(shown);
	}
}

void describe_check(struct json_object *object, char *text, enum exit_status status)
{
	char word[16];

	(void)snprintf(word, sizeof(word), "%s", health_word((enum health)status));
	for (char *letter = word; *letter != '\0'; letter++)
		*letter = (char)tolower((unsigned char)*letter);
	text_add(object, "health", word);
	describe_lines(object, text, status);
}

void describe_site(struct json_object *object, char *text, enum exit_status status)
{
	flag_add(object, "wins", status == STATUS_GOOD);
	describe_lines(object, text, status);
}

void describe_properties(struct json_object *object, char *text, enum exit_status)
{
	for (char *line; (line = next_line(&text)) != NULL;) {
		const char *key = strsep(&line, "=");

		text_add(object, key, line);
	}
}

/* Takes one `name="value"`, and returns what follows it. */
static char *take_label(struct json_object *labels, char *text)
{
	const char *name = strsep(&text, "=");
	char *value = ++text, *end = value;

	while (*text != '"') {
		text += *text == '\\';
		*end++ = *text++;
	}
	*end = '\0';
	text_add(labels, name, value);
	return text + 1;
}

/* A sample is `name{label="value",...} number`, where the labels are optional. */
static struct json_object *describe_sample(char *line)
{
	struct json_object *sample = json_object_new_object(), *labels = json_object_new_object();
	char *rest = line + strcspn(line, "{ ");

	json_object_object_add(sample, "name", json_object_new_string_len(line, (int)(rest - line)));
	while (*rest == '{' || *rest == ',')
		rest = take_label(labels, rest + 1);
	json_object_object_add(sample, "labels", labels);
	json_object_object_add(sample, "value", json_tokener_parse(rest + strspn(rest, "} ")));
	return sample;
}

void describe_metrics(struct json_object *object, char *text, enum exit_status)
{
	struct json_object *samples = array_add(object, "metrics");

	for (char *line; (line = next_line(&text)) != NULL;)
		if (*line != '#')
			json_object_array_add(samples, describe_sample(line));
}
