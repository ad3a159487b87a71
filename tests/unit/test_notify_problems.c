/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The message that mirrorlog-notify makes from its stored state. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "contrib/notify/problems.h"

static void damaged_texts_are_escaped(void **state)
{
	struct json_object *problems =
	    json_tokener_parse("{\"data\": {\"text\": \"a\\u001b\", \"end\": {\"text\": \"b\x80\"}}}");
	char body[256] = "";
	FILE *out = fmemopen(body, sizeof(body), "w");

	(void)state;
	assert_true(problems_print(out, problems).has_news);
	assert_int_equal(fclose(out), 0);
	assert_string_equal(body, "This has ended:\n  a\\x1b\nNow:\n  b\\x80\n\n");
	json_object_put(problems);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(damaged_texts_are_escaped)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
