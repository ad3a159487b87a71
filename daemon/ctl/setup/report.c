/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/setup/report.h"

#include <stdarg.h>
#include <string.h>

#include "common/printable.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/fold.h"

#define TEXT_BYTES 2048

static const char *const keywords[] = {"ok", "warning", "critical", "unknown"};
static const char *const titles[] = {"OK", "WARNING", "CRITICAL", "UNKNOWN"};

static struct {
	enum health health;
	enum gap gap;
	const char *accepted;
	struct json_object *findings, *unchecked, *texts;
	struct json_object *last; /* of the findings; NULL: it was not added */
} report;

void report_begin(const char *accepted)
{
	report = (typeof(report)){.accepted = accepted,
				  .findings = json_object_new_array(),
				  .unchecked = json_object_new_array(),
				  .texts = json_object_new_array()};
}

void report_end(void)
{
	json_object_put(report.findings);
	json_object_put(report.unchecked);
	json_object_put(report.texts);
}

__attribute__((format(printf, 1, 0))) static const char *keep_text(const char *format, va_list arguments)
{
	char text[TEXT_BYTES];
	struct json_object *copy;

	(void)vsnprintf(text, sizeof(text), format, arguments);
	copy = json_object_new_string(text);
	(void)json_object_array_add(report.texts, copy);
	return json_object_get_string(copy);
}

const char *report_format(const char *format, ...)
{
	va_list arguments;
	const char *text;

	va_start(arguments, format);
	text = keep_text(format, arguments);
	va_end(arguments);
	return text;
}

static void add_text(struct json_object *object, const char *key, const char *text)
{
	char shown[TEXT_BYTES];

	(void)json_object_object_add(object, key,
				     json_object_new_string(printable(text, shown, sizeof(shown))));
}

void report_unchecked(const char *code, const char *format, ...)
{
	struct json_object *entry = json_object_new_object();
	va_list arguments;

	add_text(entry, "code", code);
	va_start(arguments, format);
	add_text(entry, "text", keep_text(format, arguments));
	va_end(arguments);
	for (size_t i = 0; i < array_count(report.unchecked); i++)
		if (json_object_equal(entry, json_object_array_get_idx(report.unchecked, i)))
			(void)json_object_array_del_idx(report.unchecked, i, 1);
	(void)json_object_array_add(report.unchecked, entry);
}

void report_gap(enum gap gap, const char *code, const char *why)
{
	report_unchecked(code, "%s", why);
	report.gap = gap > report.gap ? gap : report.gap;
}

static bool is_accepted(const char *code, const char *subject)
{
	const char *list = report_format(" %s ", report.accepted);

	return strstr(list, report_format(" %s ", code)) != NULL ||
	       strstr(list, report_format(" %s:%s ", code, subject)) != NULL;
}

static bool is_listed(const char *code, const char *subject)
{
	char shown[TEXT_BYTES];

	(void)printable(subject, shown, sizeof(shown));
	for (size_t i = 0; i < array_count(report.findings); i++) {
		struct json_object *entry = json_object_array_get_idx(report.findings, i);

		if (strcmp(member_text(entry, "code"), code) == 0 &&
		    strcmp(member_text(entry, "subject"), shown) == 0)
			return true;
	}
	return false;
}

void report_add(const char *code, enum health severity, const char *subject, const char *text,
		const char *consequence, const char *help)
{
	struct json_object *entry;

	report.last = NULL;
	if (is_accepted(code, subject)) {
		report_unchecked(code, "accepted by the administrator: %s", text);
		return;
	}
	if (is_listed(code, subject))
		return;
	entry = json_object_new_object();
	add_text(entry, "code", code);
	add_text(entry, "severity", keywords[severity]);
	add_text(entry, "subject", subject);
	add_text(entry, "text", text);
	add_text(entry, "consequence", consequence);
	add_text(entry, "help", help);
	report.last = entry;
	(void)json_object_array_add(report.findings, entry);
	if (severity > report.health)
		report.health = severity;
}

void report_mark_passing(void)
{
	if (report.last != NULL)
		(void)json_object_object_add(report.last, "passing", json_object_new_boolean(true));
}

static void print_findings(enum health severity, size_t width)
{
	for (size_t i = 0; i < array_count(report.findings); i++) {
		struct json_object *entry = json_object_array_get_idx(report.findings, i);

		if (strcmp(member_text(entry, "severity"), keywords[severity]) != 0)
			continue;
		printf("\n%s %s:%s\n", titles[severity], member_text(entry, "code"),
		       member_text(entry, "subject"));
		fold_print(stdout, width, 2, member_text(entry, "text"));
		fold_print(stdout, width, 2,
			   report_format("Consequence: %s", member_text(entry, "consequence")));
		fold_print(stdout, width, 2, report_format("Next: %s", member_text(entry, "help")));
	}
}

static void print_text(void)
{
	size_t width = fold_width(stdout), unchecked = array_count(report.unchecked);

	printf("%s: findings: %zu, not checked: %zu\n", titles[report.health], array_count(report.findings),
	       unchecked);
	print_findings(HEALTH_CRITICAL, width);
	print_findings(HEALTH_WARNING, width);
	if (unchecked > 0)
		puts("\nNot checked:");
	for (size_t i = 0; i < unchecked; i++) {
		struct json_object *entry = json_object_array_get_idx(report.unchecked, i);

		fold_print(stdout, width, 2,
			   report_format("%s: %s", member_text(entry, "code"), member_text(entry, "text")));
	}
}

static void print_json(void)
{
	struct json_object *all = json_object_new_object();

	add_text(all, "health", keywords[report.health]);
	if (report.gap != GAP_NONE)
		add_text(all, "incomplete", report.gap == GAP_STOPPED ? "stopped" : "no-answer");
	(void)json_object_object_add(all, "findings", json_object_get(report.findings));
	(void)json_object_object_add(all, "unchecked", json_object_get(report.unchecked));
	puts(json_object_to_json_string_ext(all, JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_SPACED |
						     JSON_C_TO_STRING_NOSLASHESCAPE));
	json_object_put(all);
}

enum health report_print(bool as_json)
{
	if (report.health == HEALTH_OK && report.gap != GAP_NONE)
		report.health = HEALTH_UNKNOWN;
	if (as_json)
		print_json();
	else
		print_text();
	return report.health;
}
