/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Requests of mirrorlogctl as lines of JSON. */
#include "tests/unit/unit.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "protocol/local/control.h"

#define DISK "01020304-0506-0708-090a-0b0c0d0e0f10"

/* The bytes are copied to a block of their own, so that a sanitizer sees a read beyond the end. */
static int decode(const char *line, size_t size, struct control_request *ret_request, const char **ret_why)
{
	char *exact = malloc(size > 0 ? size : 1);
	int result;

	assert_non_null(exact);
	memcpy(exact, line, size);
	result = control_decode(exact, size, ret_request, ret_why);
	free(exact);
	return result;
}

static struct control_request decode_good(const char *line)
{
	struct control_request request;
	const char *why = "";

	if (decode(line, strlen(line), &request, &why) != 0)
		fail_msg("%s: %s", line, why);
	return request;
}

static void assert_refused(const char *line, const char *why_expected)
{
	struct control_request request = {.type = CONTROL_REQUEST_END, .node = 77}, before = request;
	const char *why = NULL;

	assert_int_equal(decode(line, strlen(line), &request, &why), -EBADMSG);
	assert_non_null(why);
	if (strstr(why, why_expected) == NULL)
		fail_msg("%s: \"%s\" instead of \"%s\"", line, why, why_expected);
	assert_memory_equal(&request, &before, sizeof(request));
}

static void every_request_survives_encoding(void **state)
{
	static const struct control_request requests[] = {
	    {.type = CONTROL_STATUS},
	    {.type = CONTROL_ACTIVATE, .name = "data", .degraded = true},
	    {.type = CONTROL_DEACTIVATE, .name = "a+b-c.d_e"},
	    {.type = CONTROL_CHANGE_LEG,
	     .name = "data",
	     .change = {.wanted = true, .leg = 1, .state = LEG_OUT, .disk = {{1, 2, 255}}}},
	    {.type = CONTROL_CHANGE_LEG,
	     .name = "data",
	     .change = {.wanted = true, .leg = 0, .state = LEG_BUILDING, .disk = {{9}}}},
	    {.type = CONTROL_CHANGE_LEG,
	     .name = "data",
	     .change = {.wanted = true, .leg = 3, .state = LEG_OUT, .disk = {{9}}, .removes = true}},
	    {.type = CONTROL_CHANGE_LEG,
	     .name = "data",
	     .change = {.wanted = true, .leg = 3, .state = LEG_BUILDING, .disk = {{9}}, .replaces = 1 << 2}},
	    {.type = CONTROL_CHANGE_LEG,
	     .name = "data",
	     .force = true,
	     .change = {.wanted = true, .leg = 1, .state = LEG_OUT, .disk = {{9}}}},
	    {.type = CONTROL_VERIFY, .name = "data", .repair = true},
	    {.type = CONTROL_PROMOTE, .name = "data"},
	    {.type = CONTROL_DEMOTE, .name = "data"},
	    {.type = CONTROL_GROW, .name = "data"},
	    {.type = CONTROL_GROW_TO, .name = "data", .size_bytes = UINT64_C(1) << 40},
	    {.type = CONTROL_COPY_PAUSE},
	    {.type = CONTROL_COPY_RESUME},
	    {.type = CONTROL_COPY_RATE, .rate_bytes = UINT64_C(1) << 60},
	    {.type = CONTROL_CONFIRM_DEAD, .node = UINT32_MAX},
	    {.type = CONTROL_FAIL_KEPT},
	    {.type = CONTROL_FAIL_KEPT, .uuid = "a \"\\x0a\" \xc3\xa4"},
	    {.type = CONTROL_REPAIR_PAUSE},
	    {.type = CONTROL_REPAIR_RESUME},
	    {.type = CONTROL_REPAIR_THROTTLE, .uuid = "LVM-1", .rate_bytes = 1},
	    {.type = CONTROL_REPAIR_THROTTLE},
	    {.type = CONTROL_CHECK_DISK, .name = "data", .change = {.disk = {{9}}}},
	    {.type = CONTROL_HEAL_LEG,
	     .name = "data",
	     .change = {.wanted = true, .leg = 1, .state = LEG_BUILDING, .disk = {{9}}}},
	    {.type = CONTROL_VERIFY_DUE, .name = "data", .repair = true, .age_s = SETTING_TIME_MAX_S},
	    {.type = CONTROL_VERIFY_CANCEL, .name = "data"},
	    {.type = CONTROL_DIFFERENCES, .name = "data"},
	    {.type = CONTROL_SPARE_ADDED, .name = "data"},
	    {.type = CONTROL_SPARE_REMOVED, .name = "data"},
	    {.type = CONTROL_RESERVE, .name = "data"},
	    {.type = CONTROL_RESERVE, .name = "data", .change.disk = {{9}}},
	    {.type = CONTROL_RESERVE_IF_POSSIBLE, .name = "data"},
	    {.type = CONTROL_CHECK_FREE, .change.disk = {{9}}},
	    {.type = CONTROL_CHECK_UNUSED, .name = "data"},
	    {.type = CONTROL_CONFIRM_DEAD_FORCED, .node = 2},
	    {.type = CONTROL_DEACTIVATE_FORCED, .name = "data"},
	    {.type = CONTROL_ACCEPT_BLOCK, .name = "data", .block = 7},
	    {.type = CONTROL_ACCEPT_LOSS, .name = "data"},
	    {.type = CONTROL_SET_SOURCE, .name = "data", .change = {.leg = 3, .disk = {{9}}}},
	    {.type = CONTROL_ENDED, .name = "data"},
	    {.type = CONTROL_NAMED, .name = "data", .uuid = "77777777-7777-7777-7777-777777777777"},
	    {.type = CONTROL_SET, .name = "data", .settings = {.given = {true}, .values = {600}}},
	    {.type = CONTROL_MAILED, .name = "data", .mark = UINT64_C(1) << 48},
	    {.type = CONTROL_TRACE_ON},
	    {.type = CONTROL_TRACE_OFF},
	    {.type = CONTROL_VERIFY_LOG, .uuid = "log"},
	    {.type = CONTROL_VERIFY_LOG_DUE, .uuid = "log", .age_s = 1},
	    {.type = CONTROL_VERIFY_LOG_CANCEL, .uuid = "log"},
	};
	bool seen[CONTROL_REQUEST_END] = {false};

	(void)state;
	for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++) {
		char *line = control_encode(&requests[i]);
		struct control_request back;

		assert_non_null(line);
		assert_null(strchr(line, '\n'));
		back = decode_good(line);
		assert_int_equal(back.type, requests[i].type);
		assert_string_equal(back.name, requests[i].name);
		assert_int_equal(back.degraded, requests[i].degraded);
		assert_int_equal(back.repair, requests[i].repair);
		assert_int_equal(back.force, requests[i].force);
		assert_int_equal(back.change.wanted, requests[i].change.wanted);
		assert_int_equal(back.change.leg, requests[i].change.leg);
		assert_int_equal(back.change.removes, requests[i].change.removes);
		assert_int_equal(back.change.replaces, requests[i].change.replaces);
		assert_int_equal(back.change.state, requests[i].change.state);
		assert_true(uuid_equal(&back.change.disk, &requests[i].change.disk));
		assert_int_equal(back.rate_bytes, requests[i].rate_bytes);
		assert_int_equal(back.size_bytes, requests[i].size_bytes);
		assert_int_equal(back.block, requests[i].block);
		assert_int_equal(back.mark, requests[i].mark);
		assert_int_equal(back.age_s, requests[i].age_s);
		assert_memory_equal(back.settings.given, requests[i].settings.given,
				    sizeof(back.settings.given));
		assert_memory_equal(back.settings.values, requests[i].settings.values,
				    sizeof(back.settings.values));
		assert_int_equal(back.node, requests[i].node);
		assert_string_equal(back.uuid, requests[i].uuid);
		seen[back.type] = true;
		free(line);
	}
	for (unsigned type = 0; type < CONTROL_REQUEST_END; type++)
		assert_true(seen[type]);
}

static void flags_may_be_left_out(void **state)
{
	(void)state;
	assert_false(decode_good("{\"command\":\"activate\",\"name\":\"data\"}").degraded);
	assert_false(decode_good("{\"command\":\"verify\",\"name\":\"data\"}").repair);
	/* Members come in any order. */
	assert_int_equal(decode_good("{\"node\":3,\"command\":\"confirm-dead\"}").node, 3);
}

static void only_one_object_is_a_request(void **state)
{
	(void)state;
	assert_refused("", "JSON");
	assert_refused("{", "unfinished");
	assert_refused("{\"command\":\"status\"", "unfinished");
	assert_refused("status", "not JSON");
	assert_refused("[]", "not a JSON object");
	assert_refused("null", "JSON");
	assert_refused("{\"command\":\"status\"}{}", "after the JSON object");
	assert_refused("{'command':'status'}", "JSON");
	assert_refused("{\"command\":{\"a\":{\"b\":{\"c\":{\"d\":1}}}}}", "JSON");
	assert_refused("{\"command\":\"stat\xff\"}", "JSON");
}

static void syntax_is_the_same_with_every_json_c(void **state)
{
	static const char *const refused[] = {
	    "{\"command\":\"fail-kept\",\"uuid\":\"a\tb\"}",
	    "{\"command\":\"fail-kept\",\"uuid\":\"\\\"\x01\"}",
	    "{\"command\":\"fail-kept\",\"uuid\":\"\xc3\"}",
	    "{\"command\":\"fail-kept\",\"uuid\":\"\\\xc3\xa4\"}",
	    "{\"command\":\"fail-kept\",\"uuid\":\"\xc3\xa4\",}",
	    "{\"command\":\"fail-kept\",\"uuid\":'\xc3\xa4'}",
	    "{\"command\":\"fail-kept\",/**/\"uuid\":\"\xc3\xa4\"}",
	    "{\"command\":\xc3\xa4\"status\"}",
	    "{\"command\":\"copy-rate\",\"rate\":01}",
	    "{\"command\":\"copy-rate\",\"rate\":00000000000000000000010}",
	};

	(void)state;
	for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++)
		assert_refused(refused[i], "not JSON");
	assert_refused("{\"command\":\"status\"}/**/", "after the JSON object");
	assert_refused("{\"command\":\"copy-rate\",\"rate\":-99999999999999999999}", "bytes a second");
	assert_string_equal(decode_good("{\"uuid\":\"\xf0\x9f\x92\xbe\\\\\",\t\"command\":\"fail-kept\"}\r")
				.uuid,
			    "\xf0\x9f\x92\xbe\\");
	assert_string_equal(decode_good("{\"command\":\"fail-kept\",\"uuid\":\"123456789012345678901234\"}")
				.uuid,
			    "123456789012345678901234");
}

static void wrong_commands_are_refused(void **state)
{
	(void)state;
	assert_refused("{}", "no \"command\"");
	assert_refused("{\"command\":1}", "text");
	assert_refused("{\"command\":null}", "text");
	assert_refused("{\"command\":\"fail-kept\",\"uuid\":\"\"}", "UUID of a log");
	assert_refused("{\"command\":\"fail-kept\",\"uuid\":null}", "UUID of a log");
	assert_refused("{\"command\":\"fail-kept\",\"uuid\":\"a\\u0000\"}", "UUID of a log");
	assert_refused("{\"command\":\"repair-pause\",\"uuid\":\"a\"}", "does not belong");
	assert_refused("{\"command\":\"repair-throttle\",\"uuid\":\"a\"}", "missing");
	assert_refused("{\"command\":\"reboot\"}", "unknown command");
	assert_refused("{\"command\":\"status\",\"colour\":1}", "unknown member");
	assert_refused("{\"command\":\"status\",\"node\":1}", "does not belong");
	assert_refused("{\"command\":\"grow\",\"name\":\"data\",\"repair\":true}", "does not belong");
	assert_refused("{\"command\":\"grow\"}", "missing");
	assert_refused("{\"command\":\"copy-rate\"}", "missing");
	assert_refused("{\"command\":\"change-leg\",\"name\":\"data\",\"leg\":1,\"state\":\"out\"}",
		       "missing");
}

static void assert_name_refused(const char *name)
{
	char line[256];

	(void)snprintf(line, sizeof(line), "{\"command\":\"activate\",\"name\":%s}", name);
	assert_refused(line, "name of a mirror");
}

static void wrong_values_are_refused(void **state)
{
	(void)state;
	assert_name_refused("1");
	assert_name_refused("\"\"");
	assert_name_refused("\"../x\"");
	assert_name_refused("\"data\\u0000x\"");
	assert_name_refused("\"nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn\""); /* 64 */
	assert_refused("{\"command\":\"activate\",\"name\":\"data\",\"degraded\":1}", "true or false");
	assert_refused("{\"command\":\"verify\",\"name\":\"data\",\"repair\":\"yes\"}", "true or false");
	assert_refused("{\"command\":\"confirm-dead\",\"node\":0}", "node id");
	assert_refused("{\"command\":\"confirm-dead\",\"node\":-1}", "node id");
	assert_refused("{\"command\":\"confirm-dead\",\"node\":4294967296}", "node id");
	assert_refused("{\"command\":\"confirm-dead\",\"node\":99999999999999999999}", "node id");
	assert_refused("{\"command\":\"confirm-dead\",\"node\":\"1\"}", "node id");
	assert_refused("{\"command\":\"confirm-dead\",\"node\":1.5}", "node id");
	assert_refused("{\"command\":\"copy-rate\",\"rate\":-1}", "bytes a second");
	assert_refused("{\"command\":\"copy-rate\",\"rate\":1152921504606846977}", "bytes a second");
	assert_refused("{\"command\":\"copy-rate\",\"rate\":99999999999999999999}", "bytes a second");
}

static void assert_change_refused(const char *leg, const char *leg_state, const char *disk, const char *why)
{
	char line[256];

	(void)snprintf(line, sizeof(line),
		       "{\"command\":\"change-leg\",\"name\":\"data\",\"leg\":%s,\"state\":%s,\"disk\":%s}",
		       leg, leg_state, disk);
	assert_refused(line, why);
}

static void plain_leg_change_has_no_optional_members(void **state)
{
	static const char LINE[] =
	    "{\"command\":\"change-leg\",\"name\":\"data\",\"leg\":1,\"state\":\"out\",\"disk\":\"" DISK
	    "\"}";
	struct control_request request = decode_good(LINE);
	char *line = control_encode(&request);

	(void)state;
	assert_true(leg_change_is_plain(&request.change));
	assert_string_equal(line, LINE);
	free(line);
}

static void wrong_leg_changes_are_refused(void **state)
{
	(void)state;
	assert_change_refused("4", "\"out\"", "\"" DISK "\"", "\"leg\"");
	assert_change_refused("-1", "\"out\"", "\"" DISK "\"", "\"leg\"");
	assert_change_refused("\"1\"", "\"out\"", "\"" DISK "\"", "\"leg\"");
	assert_change_refused("2,\"replaces\":4", "\"building\"", "\"" DISK "\"", "\"replaces\"");
	assert_change_refused("2,\"replaces\":-1", "\"building\"", "\"" DISK "\"", "\"replaces\"");
	assert_change_refused("2,\"replaces\":0", "\"out\"", "\"" DISK "\"", "this state");
	assert_change_refused("2,\"removes\":true", "\"building\"", "\"" DISK "\"", "this state");
	assert_refused(
	    "{\"command\":\"heal-leg\",\"name\":\"data\",\"leg\":1,\"state\":\"out\",\"removes\":true}",
	    "this command");
	/* A leg is good when everything was copied, not when somebody says so. */
	assert_change_refused("1", "\"good\"", "\"" DISK "\"", "\"state\"");
	assert_change_refused("1", "2", "\"" DISK "\"", "\"state\"");
	assert_change_refused("1", "\"out\"", "\"x\"", "\"disk\"");
	assert_change_refused("1", "\"out\"", "\"00000000-0000-0000-0000-000000000000\"", "\"disk\"");
	assert_change_refused("1", "\"out\"", "7", "\"disk\"");
}

static void longest_line(void **state)
{
	struct control_request request;
	char *line = malloc(CONTROL_LINE_MAX + 1);
	const char *why = NULL;

	(void)state;
	assert_non_null(line);
	memset(line, ' ', CONTROL_LINE_MAX + 1);
	memcpy(line + CONTROL_LINE_MAX - 20, "{\"command\":\"status\"}", 20);
	assert_int_equal(decode(line, CONTROL_LINE_MAX, &request, &why), 0);
	assert_int_equal(request.type, CONTROL_STATUS);
	assert_int_equal(decode(line, CONTROL_LINE_MAX + 1, &request, &why), -EBADMSG);
	assert_string_equal(why, "line too long");
	free(line);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(every_request_survives_encoding),
	    cmocka_unit_test(flags_may_be_left_out),
	    cmocka_unit_test(only_one_object_is_a_request),
	    cmocka_unit_test(syntax_is_the_same_with_every_json_c),
	    cmocka_unit_test(wrong_commands_are_refused),
	    cmocka_unit_test(wrong_values_are_refused),
	    cmocka_unit_test(plain_leg_change_has_no_optional_members),
	    cmocka_unit_test(wrong_leg_changes_are_refused),
	    cmocka_unit_test(longest_line),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
