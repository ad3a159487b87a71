/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/defaults_file.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/memory.h"
#include "common/printable.h"

#define DIGITS		"0123456789"
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_" DIGITS
#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define SETTINGS	5

static const char *const SETTING_NAMES[SETTINGS] = {"MIRRORLOGD_OPTIONS", "MIRRORLOGD_MAILTO",
						    "MIRRORLOGD_NOTIFY_HOOK", "MIRRORLOGD_ACCEPT",
						    "MIRRORLOGD_FENCE_DIR"};

struct reader {
	const char *path;
	defaults_fault_fn *fault_fn; /* optional */
	void *context;
	char *text;
	const char *statement, *next; /* within `text` */
	char *name, *value;	      /* of the last assignment */
	bool is_rejected;	      /* systemd uses nothing of the file */
};

static void report(const struct reader *reader, const char *cause)
{
	char text[512], shown[sizeof(text)], place[32] = "";
	unsigned line = 0;

	if (reader->fault_fn == NULL)
		return;
	if (reader->text != NULL && reader->statement != NULL) {
		line = 1;
		for (const char *at = reader->text; at < reader->statement; at++)
			line += *at == '\n';
		(void)snprintf(place, sizeof(place), ", line %u", line);
	}
	(void)snprintf(text, sizeof(text), "%s%s: %s", reader->path, place, cause);
	reader->fault_fn(reader->context, line, printable(text, shown, sizeof(shown)));
}

static void reader_open(struct reader *reader)
{
	FILE *file = fopen(reader->path, "re");
	char *text = NULL;
	size_t capacity = 0;
	ssize_t size = file == NULL ? -1 : getdelim(&text, &capacity, '\0', file);

	reader->text = text;
	reader->next = "";
	if (file == NULL ? errno != ENOENT : ferror(file) != 0)
		report(reader, strerror(errno));
	else if (size > 0 && reader->text[size - 1] == '\0')
		report(reader, "the file is ignored, because it has a NUL byte. Save it as UTF-8");
	else if (size > 0)
		reader->next = reader->text;
	if (file != NULL)
		(void)fclose(file);
	reader->name = memory_new(capacity + 1);
	reader->value = memory_new(capacity + 1);
}

static void reader_close(struct reader *reader)
{
	free(reader->text);
	free(reader->name);
	free(reader->value);
}

static bool is_one_of(char character, const char *set)
{
	return character != '\0' && strchr(set, character) != NULL;
}

/* Both functions append to a value, and return its new end. */
static char *read_quoted(struct reader *reader, char *end)
{
	const char quote = *reader->next, *at = reader->next + 1;

	for (; *at != quote && *at != '\0'; at++) {
		bool is_escape = quote == '"' && *at == '\\' && is_one_of(at[1], "\"\\`$\n");

		at += is_escape;
		if (!is_escape || *at != '\n')
			*end++ = *at;
	}
	if (*at == '\0')
		report(reader, "the rest of the file becomes part of the value. Close the quote");
	reader->next = at + (*at != '\0');
	return end;
}

static char *read_bare(struct reader *reader, char *end)
{
	const char *at = reader->next;

	for (char *out = end; *at != '\0' && !is_one_of(*at, "\r\n"); at++) {
		if (*at == '#' && is_one_of(at[-1], " \t"))
			report(reader, "the comment becomes part of the value. Put it on a line of its own");
		if (*at != '\\') {
			*out++ = *at;
			end = is_one_of(*at, " \t") ? end : out;
			continue;
		}
		if (at[1] != '\0' && !is_one_of(at[1], "\r\n"))
			*out++ = at[1];
		at += at[1] != '\0';
		end = out;
	}
	reader->next = at;
	return end;
}

/* printable() changes only invalid UTF-8 and control characters. */
static bool is_utf8(const char *text)
{
	size_t size = strlen(text) + 1;
	char *plain = memory_new(size), *shown = memory_new(size);
	bool is_valid;

	for (size_t i = 0; text[i] != '\0'; i++)
		plain[i] = (char)((unsigned char)text[i] < 0x80 ? ' ' : text[i]);
	is_valid = strcmp(printable(plain, shown, size), plain) == 0;
	free(plain);
	free(shown);
	return is_valid;
}

static void read_assignment(struct reader *reader, size_t name_length)
{
	char *end = reader->value;

	reader->next = reader->statement + name_length + 1;
	while (name_length > 0 && is_one_of(reader->statement[name_length - 1], " \t"))
		name_length--;
	memcpy(reader->name, reader->statement, name_length);
	reader->name[name_length] = '\0';
	for (;;) {
		reader->next += strspn(reader->next, " \t");
		if (!is_one_of(*reader->next, "'\""))
			break;
		end = read_quoted(reader, end);
	}
	*read_bare(reader, end) = '\0';
	if (!is_utf8(reader->name) || !is_utf8(reader->value)) {
		report(reader, "the whole file is ignored, because this is not UTF-8. Save it as UTF-8");
		reader->is_rejected = true;
	}
}

/* Returns false at the end of the file. */
static bool next_assignment(struct reader *reader)
{
	for (;;) {
		const char *start = reader->next + strspn(reader->next, " \t\r\n");
		size_t name_length = strcspn(start, "=\r\n");

		if (*start == '\0')
			return false;
		reader->statement = start;
		reader->next = start + strcspn(start, "\r\n");
		if (is_one_of(*start, "#;")) {
			if (strncmp(reader->next - 1, "\\\n", 2) == 0 && reader->next[1] != '#')
				report(reader, "systemd before 254 continues this comment on the next line. "
					       "Remove the backslash");
		} else if (start[name_length] == '=') {
			read_assignment(reader, name_length);
			return true;
		} else {
			report(reader, "the line is ignored. Write NAME=VALUE");
		}
	}
}

char *defaults_file_get(const char *path, const char *name)
{
	struct reader reader = {.path = path};
	char *value;

	reader_open(&reader);
	value = memory_new(strlen(reader.next) + 1);
	while (next_assignment(&reader))
		if (strcmp(reader.name, name) == 0)
			memcpy(value, reader.value, strlen(reader.value) + 1);
	if (reader.is_rejected)
		*value = '\0';
	reader_close(&reader);
	return value;
}

void defaults_file_export(const char *path)
{
	struct reader reader = {.path = path};
	const char *start;

	reader_open(&reader);
	start = reader.next;
	while (next_assignment(&reader))
		continue; /* any line can cause the file to be rejected */
	reader.next = start;
	while (!reader.is_rejected && next_assignment(&reader))
		(void)setenv(reader.name, reader.value, 1);
	reader_close(&reader);
}

/* Other variables are allowed, because a fence program inherits them. */
static void check_other_name(const struct reader *reader)
{
	const char *name = reader->name;

	if (strncmp(name, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
		report(reader, "the line is ignored. Remove the byte order mark (BOM) before it");
	else if (strncmp(name, "export", strlen("export")) == 0 && is_one_of(name[strlen("export")], " \t"))
		report(reader, "the line is ignored. Remove the word `export`");
	else if (*name == '\0' || is_one_of(*name, DIGITS) || name[strspn(name, NAME_CHARACTERS)] != '\0')
		report(
		    reader,
		    "the line is ignored. Write NAME=VALUE, as in MIRRORLOGD_OPTIONS=\"--fencing=program\"");
	else if (strcasestr(name, "MIRROR") != NULL || strcasestr(name, "MAIL") != NULL ||
		 strcasestr(name, "HOOK") != NULL || *reader->value == '-')
		report(reader, "the name is unknown. Use MIRRORLOGD_OPTIONS, MIRRORLOGD_MAILTO or "
			       "MIRRORLOGD_NOTIFY_HOOK");
}

void defaults_file_check(const char *path, defaults_fault_fn *fault_fn, void *context)
{
	struct reader reader = {.path = path, .fault_fn = fault_fn, .context = context};
	bool is_set[SETTINGS] = {false};

	reader_open(&reader);
	while (next_assignment(&reader)) {
		size_t setting = 0;

		while (setting < SETTINGS && strcmp(reader.name, SETTING_NAMES[setting]) != 0)
			setting++;
		if (strstr(reader.value, "MIRRORLOGD_") != NULL && strchr(reader.value, '$') == NULL)
			report(&reader,
			       "another setting becomes part of the value. Give each a line of its own");
		if (setting == SETTINGS) {
			check_other_name(&reader);
			continue;
		}
		if (is_set[setting])
			report(&reader, "this replaces the value of an earlier line. Merge the two");
		if (strpbrk(reader.value, "$`") != NULL)
			report(&reader, "variables and commands are not expanded. Write the value itself");
		is_set[setting] = *reader.value != '\0';
	}
	reader_close(&reader);
}

char *defaults_file_take_word(char **rest)
{
	char *word = *rest + strspn(*rest, " \t\r\n"), *in = word, *out = word, quote = '\0';

	if (*word == '\0')
		return NULL;
	for (; *in != '\0' && (quote != '\0' || !isspace((unsigned char)*in)); in++) {
		if (*in == quote)
			quote = '\0';
		else if (quote == '\0' && (*in == '"' || *in == '\''))
			quote = *in;
		else if (*in != '\\')
			*out++ = *in;
		else if (in[1] != '\0')
			*out++ = *++in;
	}
	*rest = in + (*in != '\0');
	*out = '\0';
	return word;
}

void defaults_file_directory(const char *path, const char *name, const char *fallback,
			     char ret_path[PATH_MAX])
{
	char *options = defaults_file_get(path, "MIRRORLOGD_OPTIONS"), *rest = options;
	const char *word, *value = NULL;

	while ((word = defaults_file_take_word(&rest)) != NULL) {
		size_t length = strcspn(word, "=");

		if (length > strlen("--") && strncmp(word, name, length) == 0)
			value = word[length] == '=' ? word + length + 1 : defaults_file_take_word(&rest);
	}
	(void)snprintf(ret_path, PATH_MAX, "%s", value != NULL && *value == '/' ? value : fallback);
	free(options);
}
