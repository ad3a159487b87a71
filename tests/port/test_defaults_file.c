/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The reader of /etc/default/mirrorlogd, compared with the parser in systemd's private library. */
#include <dlfcn.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "daemon/port/system/defaults_file.h"
#include "tests/unit/runner.h"

#define NAME		"MIRRORLOGD_OPTIONS"
#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

static char path[64], faults[4096];
static int file;

static void collect(void *context, unsigned line, const char *text)
{
	size_t used = strlen(faults);

	(void)context;
	(void)line;
	(void)snprintf(faults + used, sizeof(faults) - used, "%s\n", text);
}

static void check(const char *text, size_t size)
{
	assert_int_equal(ftruncate(file, 0), 0);
	assert_int_equal(pwrite(file, text, size, 0), size);
	*faults = '\0';
	defaults_file_check(path, collect, NULL);
}

TEST(names_the_cause)
{
	static const char *const CASES[][2] = {
	    {"# a\n\nexport " NAME "=-a", "line 3: the line is ignored. Remove the word `export`"},
	    {"\xef\xbb\xbf" NAME "=-a", "byte order mark"},
	    {"--cluster=none", "NAME=VALUE"},
	    {NAME " -a", "NAME=VALUE"},
	    {NAME "+=-a", "NAME=VALUE"},
	    {NAME "=-a \\\r\n-b\r\n", "line 2: the line is ignored"},
	    {"MIRRORLOGD_OPTS=-a", "unknown"},
	    {"DAEMON_ARGS=-a", "unknown"},
	    {"MAILTO=me", "unknown"},
	    {NAME "=-a\n" NAME "=-b", "line 2: this replaces"},
	    {NAME "=\"$" NAME " -b\"", "not expanded"},
	    {NAME "=\"-a\" # why", "the comment"},
	    {NAME "=\"-a\n", "Close the quote"},
	    {"LANG=C " NAME "=-a", "another setting"},
	    {"# a \\\n" NAME "=-a", "backslash"},
	    {"A=\xfc\n" NAME "=-a", "not UTF-8"},
	};
	static const char GOOD[] = "# \xfc\r\n" NAME "=\r\n " NAME
				   " = \"-a\n-b\"\r\nLANG=C\nMIRRORLOGD_MAILTO=a@b";

	for (size_t i = 0; i < COUNT_OF(CASES); i++) {
		check(CASES[i][0], strlen(CASES[i][0]));
		if (strstr(faults, CASES[i][1]) == NULL)
			fail_msg("%s: %s", CASES[i][0], faults);
	}
	check(GOOD, sizeof(GOOD));
	assert_non_null(strstr(faults, "NUL"));
	check(GOOD, strlen(GOOD));
	defaults_file_check("/nonexistent", collect, NULL);
	assert_string_equal(faults, "");
	defaults_file_check("/", collect, NULL);
	assert_string_equal(faults, "/: Is a directory\n");
}

TEST(finds_the_directory_of_the_daemon)
{
	static const char *const CASES[][2] = {
	    {NAME "=-f --run-dir '/a b' -D", "/a b"},
	    {NAME "=--run-dir=/a --run-dir=/b", "/b"},
	    {NAME "=--run=/a", "/a"},
	    {NAME "=\"'--run-dir=/a b'\"", "/a b"},
	    {NAME "='--run-dir=/a\\ b'", "/a b"},
	    {NAME "=--pidfile=/a--run-dir/b", "/default"},
	    {NAME "=--run-dir=a --pidfile=/b", "/default"},
	    {NAME "=--run-dir", "/default"},
	};
	char directory[PATH_MAX];

	for (size_t i = 0; i < COUNT_OF(CASES); i++) {
		check(CASES[i][0], strlen(CASES[i][0]));
		defaults_file_directory(path, "--run-dir", "/default", directory);
		assert_string_equal(directory, CASES[i][1]);
	}
}

typedef int load_fn(FILE *stream, const char *name, char ***ret_variables);

/* A difference is allowed only in a file that is reported. */
static void compare(load_fn *load, const char *text)
{
	char **variables = NULL, *ours, theirs[512] = "";

	check(text, strlen(text));
	(void)load(NULL, path, &variables);
	for (char **each = variables; each != NULL && *each != NULL; each++) {
		if (strncmp(*each, NAME "=", sizeof(NAME)) == 0)
			(void)snprintf(theirs, sizeof(theirs), "%s", *each + sizeof(NAME));
		free(*each);
	}
	free(variables);
	ours = defaults_file_get(path, NAME);
	if (strcmp(ours, theirs) != 0 && *faults == '\0')
		fail_msg("<%s> gives <%s> instead of <%s>", text, ours, theirs);
	free(ours);
}

TEST(agrees_with_systemd)
{
	static const char *const PIECES[] =
	    {("\n" NAME "="), "\nA=", "a", "-b", " ", "\t", "\n", "\r", "\"", "'", "\\", "#", ";", "=",
	     "\xc3\xbc"};
	unsigned seed = 1, clean = 0;
	load_fn *load;
	glob_t found;

	if (glob("/usr/lib/*/systemd/libsystemd-shared-*.so", 0, NULL, &found) != 0)
		skip();
	*(void **)&load = dlsym(dlopen(found.gl_pathv[0], RTLD_NOW), "load_env_file");
	globfree(&found);
	assert_non_null(load);
	for (unsigned round = 0; round < 20000; round++) {
		char text[512] = NAME "=", *end = text + (round % 3 == 0 ? 0 : sizeof(NAME));

		for (unsigned i = 0; i <= round % 10; i++)
			end = stpcpy(end, PIECES[(size_t)rand_r(&seed) % COUNT_OF(PIECES)]);
		compare(load, text);
		clean += *faults == '\0';
	}
	assert_in_range(clean, 5000, 20000);
}

int main(void)
{
	file = memfd_create("defaults", MFD_CLOEXEC);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", file);
	return run_registered_tests() != 0 || close(file) != 0;
}
