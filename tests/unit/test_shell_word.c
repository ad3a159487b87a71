/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <stdio.h>
#include <string.h>

#include "common/shell_word.h"
#include "tests/unit/unit.h"

static void plain_path_stays_as_it_is(void **state)
{
	(void)state;
	assert_string_equal(shell_word("/dev/disk/by-path/pci-0000:00:1f.2", "DISK").text,
			    "/dev/disk/by-path/pci-0000:00:1f.2");
}

static void shell_reads_back_the_same_text(void **state)
{
	static const char *const TEXTS[] =
	    {"/dev/mapper/a\\x20b", "a b", "it's", "''", "$HOME;`echo`", "*", "~", "a=b", "\"é\""};

	(void)state;
	for (size_t i = 0; i < sizeof(TEXTS) / sizeof(TEXTS[0]); i++) {
		char line[SHELL_WORD_BYTES + 32], output[64] = "";
		FILE *shell;

		(void)snprintf(line, sizeof(line), "printf %%s %s", shell_word(TEXTS[i], "DISK").text);
		shell = popen(line, "r"); /* NOLINT(cert-env33-c): the shell is the judge */
		assert_non_null(shell);
		assert_non_null(fgets(output, sizeof(output), shell));
		assert_int_equal(pclose(shell), 0);
		assert_string_equal(output, TEXTS[i]);
	}
}

static void text_that_cannot_be_shown_becomes_the_placeholder(void **state)
{
	char quotes[SHELL_WORD_BYTES] = "";

	(void)state;
	assert_string_equal(shell_word("", "DISK").text, "DISK");
	assert_string_equal(shell_word("a\nb", "DISK").text, "DISK");
	for (size_t length = 1; length < sizeof(quotes); length++) {
		struct shell_word word;

		quotes[length - 1] = '\'';
		word = shell_word(quotes, "DISK");
		assert_true(strlen(word.text) == 4 * length + 2 || strcmp(word.text, "DISK") == 0);
	}
	assert_string_equal(shell_word(quotes, "DISK").text, "DISK");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(plain_path_stays_as_it_is),
	    cmocka_unit_test(shell_reads_back_the_same_text),
	    cmocka_unit_test(text_that_cannot_be_shown_becomes_the_placeholder),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
