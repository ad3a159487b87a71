/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs check-setup on each of the made-up hosts in setup_hosts, which also explains their notation. */
#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <libudev.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"
#include "daemon/port/system/disk_queue.h"
#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/kernel_modules.h"
#include "daemon/port/system/multipath_map.h"
#include "daemon/port/system/sysfs.h"
#include "tests/unit/runner.h"

constexpr unsigned MAJOR = 4095; /* no real device has it */

static const char TABLE[] = {
#embed "setup_hosts"
    , '\0'};

static struct json_object *texts, *named_edits;
static const char *host; /* NULL: programs are real */
static struct {
	const char *key, *value;
} facts[128];
static size_t fact_count;
static char transcript[1 << 16];
static time_t skipped_s, skip_s; /* each reading of the clock skips that much more */

/* --- texts, which last as long as the test --- */

[[gnu::format(printf, 1, 2)]] static char *text(const char *format, ...)
{
	va_list arguments;
	char *made;

	va_start(arguments, format);
	assert_true(vasprintf(&made, format, arguments) >= 0);
	va_end(arguments);
	struct json_object *kept = json_object_new_string(made);

	free(made);
	(void)json_object_array_add(texts, kept);
	return (char *)json_object_get_string(kept);
}

/* Like strsep(), for a separator of several characters. */
static char *cut(char **rest, const char *separator)
{
	char *part = *rest, *end = part != NULL ? strstr(part, separator) : NULL;

	*rest = end != NULL ? end + strlen(separator) : NULL;
	if (end != NULL)
		*end = '\0';
	return part;
}

#define FOR_PARTS(part, whole, separator)                                                                    \
	for (char *part##_rest = text("%s", whole), *(part); ((part) = cut(&part##_rest, separator)) != NULL;)

static char *replace_all(const char *whole, const char *old, const char *new)
{
	static char result[sizeof(TABLE)];
	char *end = result;

	FOR_PARTS (part, whole, old)
		end = stpcpy(stpcpy(end, part), part_rest != NULL ? new : "");
	return text("%s", result);
}

static void record(const char *line)
{
	(void)snprintf(transcript + strlen(transcript), sizeof(transcript) - strlen(transcript), "%s\n",
		       line);
}

/* --- the host --- */

static void read_host(void)
{
	char *plain = text("%s", host), *end = plain;
	bool is_anchor = false;

	for (const char *at = host; *at != '\0'; at++)
		if (*at == '%')
			is_anchor = !is_anchor;
		else if (!is_anchor)
			*end++ = *at;
	end[-1] = '\0';
	fact_count = 0;
	FOR_PARTS (line, plain, "\n") {
		facts[fact_count].key = cut(&line, ": ");
		facts[fact_count++].value = line;
	}
}

/* NULL if the host lacks it. */
static char *value_of(const char *key)
{
	for (size_t i = 0; i < fact_count; i++)
		if (fnmatch(facts[i].key, key, 0) == 0)
			return strcmp(facts[i].value, "-") != 0 ? replace_all(facts[i].value, "\\n", "\n")
								: NULL;
	return NULL;
}

static const char *text_of(const char *key)
{
	return value_of(key) != NULL ? value_of(key) : "";
}

static unsigned number_of(const char *key)
{
	return (unsigned)strtoul(text_of(key), NULL, 0);
}

static const char *key_of(dev_t device, const char *name)
{
	return text("%u/%s", minor(device), name);
}

static void visit_list(const char *key, sysfs_visit_fn *visit, void *context)
{
	FOR_PARTS (word, text_of(key), " ")
		if (*word != '\0')
			visit(context, makedev(MAJOR, (unsigned)strtoul(word, NULL, 10)));
}

static bool read_value(const char *key, char *ret_text, size_t size)
{
	return snprintf(ret_text, size, "%s", text_of(key)) > 0;
}

static char *expand_cib(char *cib)
{
	static const char *const SHORT_FORMS[][2] = {{"{", "<nvpair name='"},
						     {"::", "' value='"},
						     {"}", "'/>"},
						     {"((", "<instance_attributes>"},
						     {"))", "</instance_attributes>"},
						     {"[[", "<meta_attributes>"},
						     {"]]", "</meta_attributes>"}};

	for (size_t i = 0; i < sizeof(SHORT_FORMS) / sizeof(SHORT_FORMS[0]); i++)
		cib = replace_all(cib, SHORT_FORMS[i][0], SHORT_FORMS[i][1]);
	return cib;
}

typeof(fopen64) __real_fopen64;
typeof(glob64) __real_glob64;
typeof(query_run) __real_query_run;
typeof(stat64) __real_stat64;
typeof(access) __real_access;
typeof(clock_gettime) __real_clock_gettime;
typeof(program_is_installed) __real_program_is_installed;

static void simulate(const char *command, const char *chains)
{
	char *input = text("%s", strstr(command, "--xml-file=") + strlen("--xml-file=")), line[8192];
	FILE *cib = __real_fopen64(cut(&input, " "), "re"),
	     *graph = __real_fopen64(strrchr(command, '=') + 1, "we");

	while (fgets(line, sizeof(line), cib) != NULL)
		record(line);
	FOR_PARTS (chain, chains, ",") {
		const char *style = *chain == '~' ? "dashed" : "bold", *previous = NULL;

		FOR_PARTS (action, chain + (*chain == '~'), ">") {
			if (previous != NULL)
				fprintf(graph, "\"%s\" -> \"%s\" [ style = %s]\n", previous, action, style);
			fprintf(graph, "\"%s\" [ style=%s color=\"green\"]\n", action, style);
			previous = action;
		}
	}
	assert_int_equal(fclose(cib) | fclose(graph), 0);
}

static void add_mirror(struct found_disks *found, const char *name)
{
#define OPTION_OF(constant, number, option, ...) [constant] = (option),
	static const char *const OPTIONS[] = {SETTINGS(OPTION_OF)};
	static const struct labelled_disk *lists[2][LEGS + 1];
	const uint8_t number = (uint8_t)(found->mirror_count + 1);
	struct found_mirror *mirror = &found->mirrors[found->mirror_count++];
	struct superblock label = {.mirror = {{number}}, .slots = number_of(text("%s slots", name))};

	*mirror = (struct found_mirror){.current = &found->searched[found->searched_count],
					.disks = {memset(lists[number - 1], 0, sizeof(lists[0]))},
					.missing = (leg_set_t)number_of(text("%s missing", name)),
					.is_mapped = number_of(text("%s mapped", name)) != 0};
	(void)snprintf(label.name, sizeof(label.name), "%s", name);
	(void)snprintf(mirror->word, sizeof(mirror->word), "%s", name);
	uuid_format(&label.mirror, mirror->uuid);
	for (size_t i = 0; i < sizeof(OPTIONS) / sizeof(OPTIONS[0]); i++)
		label.upkeep.settings.values[i] = number_of(text("%s %s", name,
								 OPTIONS[i] != NULL ? OPTIONS[i] : ""));
	label.upkeep.settings.values[SETTING_ONE_WRITER] = number_of(text("%s one-writer", name));
	label.listed = 3;
	label.legs[0].disk = (struct uuid){{number, 0}};
	label.legs[1].disk = (struct uuid){{number, 1}};
	label.legs[1].state = number_of(text("%s out", name)) != 0 ? LEG_OUT : LEG_GOOD;
	FOR_PARTS (word, text_of(text("%s disks", name)), " ") {
		struct labelled_disk *disk = &found->searched[found->searched_count++];

		*disk = (struct labelled_disk){.major = value_of(text("%s/file", word)) != NULL ? 0 : MAJOR,
					       .minor = (uint32_t)strtoul(word, NULL, 10),
					       .traits.sector_bytes = number_of(text("%s/sector", word)),
					       .verdict = SUPERBLOCK_GOOD,
					       .label = label};
		(void)snprintf(disk->path, sizeof(disk->path), "/dev/sd%s", word);
		disk->label.self = mirror->disks.count != 0;
		if (mirror->disks.count < 2)
			mirror->legs[mirror->disks.count] = disk;
		else
			disk->label.legs[1].disk = (struct uuid){{number, 2}};
		mirror->disks.items[mirror->disks.count++] = disk;
	}
}

static bool take_inventory(struct found_disks *ret_found)
{
	static struct labelled_disk disks[2 * LEGS], other = {.path = "/dev/other"};
	static const struct labelled_disk *others[] = {&other, NULL};
	static struct found_mirror mirrors[2];

	other.error = value_of("silent disk") != NULL ? -ETIMEDOUT : -EIO;
	*ret_found = (struct found_disks){.mirrors = mirrors, .others = {others, 1}, .searched = disks};
	FOR_PARTS (name, text_of("mirrors"), " ")
		if (*name != '\0')
			add_mirror(ret_found, name);
	return *text_of("mirrors") != '\0';
}

static struct query run_program(const char *const *words, const char *environment_file)
{
	char *command = text("%s", words[0]), *rest, *output;
	struct query query = {.status = QUERY_NOT_RUN};

	while (*++words != NULL)
		command = text("%s %s", command, *words);
	record(environment_file != NULL ? text("%s with %s for %s.", command, environment_file,
					       replace_all(getenv("MIRRORLOGD_PEERS"), "\n", ","))
					: command);
	rest = value_of(command);
	if (rest != NULL)
		query.status = (int)strtol(cut(&rest, " "), NULL, 10);
	output = rest != NULL ? cut(&rest, " 2>") : text("%s", "");
	if (after_prefix(command, "crm_simulate") != NULL)
		simulate(command, output);
	query.output = strdup(after_prefix(command, "cibadmin") != NULL ? expand_cib(output) : output);
	query.errors = strdup(rest != NULL ? rest : "");
	(void)snprintf(query.why, sizeof(query.why), "%s gave %d", cut(&command, " "), query.status);
	return query;
}

/* --- what the linker replaces. A device stands on at most one other. --- */

#define FAKE(type, name, ...)                                                                                \
	typeof(name) __wrap_##name;                                                                          \
	type __wrap_##name(__VA_ARGS__)

// clang-format off
static dev_t below(dev_t device) { return number_of(key_of(device, "on")); }
FAKE(int, clock_gettime, clockid_t clock, struct timespec *ret_now)
	{ (void)__real_clock_gettime(clock, ret_now); ret_now->tv_sec += skipped_s += skip_s; return 0; }
FAKE(uid_t, geteuid) { return number_of("user"); }
FAKE(int, uname, struct utsname *name) { return read_value("kernel", name->release, sizeof(name->release)) ? 0 : -1; }
FAKE(int, access, const char *path, int mode) { return host == NULL ? __real_access(path, mode) : value_of(path) != NULL ? 0 : -1; }
FAKE(int, glob64, const char *pattern, int, int (*)(const char *, int), glob64_t *ret_paths)
	{ return __real_glob64(pattern, value_of(pattern) != NULL ? GLOB_NOCHECK : 0, NULL, ret_paths); }
FAKE(int, stat64, const char *path, struct stat64 *ret_info)
{
	if (host == NULL)
		return __real_stat64(path, ret_info);
	*ret_info = (struct stat64){.st_mode = number_of(path) != 0 ? S_IFBLK : S_IFREG, .st_rdev = makedev(MAJOR, number_of(path))};
	return __wrap_access(path, F_OK);
}
FAKE(FILE *, fopen64, const char *path, const char *mode)
{
	char *content = value_of(path);

	if (strstr(path, "/fd/") != NULL)
		return __real_fopen64(path, mode);
	errno = ENOENT;
	return content != NULL ? fmemopen(text("%s\n", content), strlen(content) + 1, "r") : NULL;
}
FAKE(struct udev_device *, udev_device_new_from_devnum, struct udev *, char, dev_t device)
	{ return (struct udev_device *)value_of(key_of(device, "content")); }
FAKE(const char *, udev_device_get_property_value, struct udev_device *entry, const char *) { return (const char *)entry; }
FAKE(struct udev_device *, udev_device_unref, struct udev_device *) { return NULL; }
FAKE(bool, inventory_take_quietly, const struct arguments *, struct found_disks *ret_found) { return take_inventory(ret_found); }
FAKE(void, inventory_free, struct found_disks *) {}
FAKE(struct answer, daemon_status, const char *)
{
	struct json_object *status = json_tokener_parse(text_of("status"));

	return (struct answer){.status = status != NULL ? STATUS_GOOD : STATUS_FAILED, .object = status, .is_absent = status == NULL};
}
FAKE(struct query, query_run, const char *const *words, const char *file) { return run_program(words, file); }
FAKE(bool, program_is_installed, const char *program)
	{ return host == NULL ? __real_program_is_installed(program) : value_of(text("has %s", program)) != NULL; }
FAKE(enum module_state, kernel_module_state, const char *, enum kernel_module module)
	{ return (enum module_state)number_of(text("module %s", kernel_module_name(module))); }
FAKE(int, dm_interface_version) { return -1; }
FAKE(bool, dm_table_contains, dev_t device, const char *type, bool (*match_fn)(const char *))
	{ return value_of(key_of(device, type)) != NULL && match_fn(value_of(key_of(device, type))); }
FAKE(bool, multipath_map_queues, dev_t device) { return value_of(key_of(device, "queues")) != NULL; }
FAKE(bool, multipath_map_has_no_path, dev_t device) { return value_of(key_of(device, "no path")) != NULL; }
FAKE(void, disk_queues_visit, dev_t device, queue_visit_fn *visit, void *context) { visit(context, text("sd%u", minor(device))); }
FAKE(bool, disk_queue_has_bfq, const char *queue) { return value_of(text("%s/bfq", queue)) != NULL; }
FAKE(bool, sysfs_is_nvme_multipath, dev_t device) { return value_of(key_of(device, "nvme")) != NULL; }
FAKE(bool, sysfs_any_reads, const char *path, const char *line) { return strcmp(text_of(path), line) == 0; }
FAKE(bool, sysfs_read_path, const char *path, char *ret_text, size_t size) { return read_value(path, ret_text, size); }
FAKE(bool, sysfs_read, dev_t device, const char *name, char *ret_text, size_t size)
	{ return read_value(key_of(device, name), ret_text, size); }
FAKE(bool, sysfs_read_number, dev_t device, const char *name, uint64_t *ret_number)
	{ *ret_number = number_of(key_of(device, name)); return value_of(key_of(device, name)) != NULL; }
FAKE(void, sysfs_visit, dev_t device, const char *directory, sysfs_visit_fn *visit, void *context)
	{ visit_list(key_of(device, directory), visit, context); }
FAKE(void, sysfs_visit_all, sysfs_visit_fn *visit, void *context) { visit_list("devices", visit, context); }
FAKE(void, sysfs_visit_stack, dev_t device, sysfs_visit_fn *visit, void *context)
	{ for (; minor(device) != 0; device = below(device)) visit(context, makedev(MAJOR, minor(device))); }
FAKE(bool, sysfs_stack_matches, dev_t device, bool (*match_fn)(dev_t))
	{ return minor(device) != 0 && (match_fn(device) || __wrap_sysfs_stack_matches(below(device), match_fn)); }
// clang-format on

/* --- rows --- */

static void replace_first(const char *old, const char *new)
{
	const char *at = strstr(host, old);

	if (at == NULL)
		fail_msg("the host lacks `%s`", old);
	else
		host = text("%.*s%s%s", (int)(at - host), host, new, at + strlen(old));
}

static void apply(const char *edits)
{
	FOR_PARTS (edit, edits, " | ") {
		if (*edit == '@') {
			assert_non_null(member(named_edits, edit));
			apply(member_text(named_edits, edit));
		} else if (*edit == '%') {
			const char *anchor = text("%s%%", cut(&edit, " "));

			replace_first(anchor, text("%s%s", edit, anchor));
		} else if (strstr(edit, " -> ") != NULL) {
			const char *old = cut(&edit, " -> ");

			replace_first(old, edit);
		} else if (*edit != '\0') {
			assert_non_null(strstr(edit, ": "));
			host = text("%s\n%s", edit, host);
		}
	}
}

static const char *run_command(bool as_json, enum health *ret_health)
{
	static char output[1 << 15];
	FILE *own = stdout;

	stdout = fmemopen(output, sizeof(output), "w");
	*ret_health = (enum health)command_check_setup(&(struct arguments){.json = as_json});
	(void)fclose(stdout);
	stdout = own;
	return output;
}

/* A line for each result, which begins with its name in the table. */
static char *list_results(void)
{
	enum health health, worst = HEALTH_OK;
	struct json_object *all = json_tokener_parse(run_command(true, &health));
	char *lines = text("\n");

	for (size_t i = 0; i < array_count(member(all, "findings")); i++) {
		struct json_object *each = json_object_array_get_idx(member(all, "findings"), i);
		bool is_critical = strcmp(member_text(each, "severity"), "critical") == 0;

		worst = is_critical || worst == HEALTH_CRITICAL ? HEALTH_CRITICAL : HEALTH_WARNING;
		lines = text("%s%s%s:%s%s %s; %s; %s.\n", lines, is_critical ? "!" : "",
			     member_text(each, "code"), member_text(each, "subject"),
			     member_flag(each, "passing") ? "~" : "", member_text(each, "text"),
			     member_text(each, "consequence"), member_text(each, "help"));
	}
	for (size_t i = 0; i < array_count(member(all, "unchecked")); i++) {
		struct json_object *each = json_object_array_get_idx(member(all, "unchecked"), i);

		lines = text("%s?%s %s.\n", lines, member_text(each, "code"), member_text(each, "text"));
	}
	if (member(all, "incomplete") != NULL) {
		lines = text("%s%s .\n", lines, member_text(all, "incomplete"));
		worst = worst == HEALTH_OK ? HEALTH_UNKNOWN : worst;
	}
	json_object_put(all);
	assert_int_equal(health, worst);
	if (value_of("text") != NULL)
		record(replace_all(run_command(false, &health), "\n", "\\n"));
	return lines;
}

/* Strikes the result out. */
static bool take_result(char *results, char *expected)
{
	const char *name = cut(&expected, " "),
		   *pattern = text("%s *%s*", name, expected != NULL ? expected : "");

	for (char *line = results + 1; *line != '\0'; line = strchr(line, '\n') + 1)
		if (fnmatch(pattern, text("%.*s", (int)strcspn(line, "\n"), line), 0) == 0) {
			memmove(line, strchr(line, '\n') + 1, strlen(strchr(line, '\n')));
			return true;
		}
	return false;
}

static bool has_results(const char *edits, const char *expected)
{
	const char *missing = "";

	transcript[0] = '\0';
	apply(edits);
	read_host();
	char *results = list_results();

	FOR_PARTS (item,
		   text("%s | %s | %s", expected + (*expected == ' '), text_of("usual 1"),
			text_of("usual 2")),
		   " | ")
		if (*item == '+' || *item == '-' ? (strstr(transcript, item + 1) != NULL) != (*item == '+')
						 : *item != '\0' && !take_result(results, text("%s", item)))
			missing = text("%s\nmissing: %s", missing, item);
	if (*missing == '\0' && results[1] == '\0')
		return true;
	print_error("ROW %s%s%s\n", edits, missing, results);
	return false;
}

TEST(each_host_has_its_results)
{
	struct json_object *table_texts = texts = json_object_new_array();
	const char *sound = "";
	unsigned rows = 0, failures = 0;

	named_edits = json_object_new_object();
	FOR_PARTS (line, replace_all(replace_all(TABLE, "\n\t\t", " "), "\n\t", ""), "\n") {
		char *edits = cut(&line, " =>");

		if (*edits == '#' || *edits == '\0')
			continue;
		if (line == NULL) {
			sound = text("%s%s\n", sound, edits);
			continue;
		}
		char *definition = strstr(edits, " := ");

		if (definition != NULL) {
			const char *name = text("%.*s", (int)(definition - edits), edits);

			edits = definition + strlen(" := ");
			(void)json_object_object_add(named_edits, name, json_object_new_string(edits));
		}
		const char *common = strstr(edits, " >> ") != NULL ? cut(&edits, " >> ") : "";

		FOR_PARTS (choice, edits, " || ") {
			texts = json_object_new_array();
			host = sound;
			failures += !has_results(text("%s | %s", common, choice), line);
			rows++;
			json_object_put(texts);
			texts = table_texts;
		}
	}
	json_object_put(named_edits);
	json_object_put(texts);
	print_message("%u hosts\n", rows);
	assert_true(rows > 0 && failures == 0);
}

TEST(a_real_program_gives_its_status_and_last_words)
{
	static const struct {
		const char *words[4], *output, *why;
		int status;
	} RUNS[] = {
	    {{"sh", "-c", "echo $LC_ALL; echo; exit 3"}, "C", "sh has ended with status 3: C", 3},
	    {{"/bin/sh", "-c", "echo a; echo b >&2; echo c >&2"},
	     "a",
	     "/bin/sh has ended with status 0: c",
	     0},
	    {{"sh", "-c", "test /dev/stdin -ef /dev/null -a ! -e /dev/fd/3"},
	     "",
	     "sh has ended with status 0",
	     0},
	    {{"sh", "-c", "kill -9 $$"}, "", "sh has not answered", QUERY_NO_ANSWER},
	    {{"no-such-program"}, "", "no-such-program is not installed", QUERY_NOT_RUN},
	    {{"/etc/passwd"}, "", "/etc/passwd is not installed", QUERY_NOT_RUN},
	    {{"/etc"}, "", "/etc is not installed", QUERY_NOT_RUN},
	};

	host = NULL;
	assert_int_equal(unsetenv("LC_ALL") | setenv("PATH", "/nowhere", 1), 0);
	assert_true(signal(SIGCHLD, SIG_IGN) != SIG_ERR);
	queries_begin();
	for (size_t i = 0; i < sizeof(RUNS) / sizeof(RUNS[0]); i++) {
		struct query run = __real_query_run(RUNS[i].words, NULL);

		assert_string_equal(run.why, RUNS[i].why);
		assert_string_equal(run.output, RUNS[i].output);
		assert_int_equal(run.status, RUNS[i].status);
		query_free(&run);
	}
}

static void assert_no_answer(const char *program, const char *word)
{
	struct query run = __real_query_run((const char *[]){program, word, NULL}, NULL);

	assert_int_equal(run.status, QUERY_NO_ANSWER);
	assert_string_equal(run.output, "");
	query_free(&run);
}

TEST(a_program_needs_time_and_descriptors)
{
	int spare = dup(STDIN_FILENO), status;
	struct rlimit usual;

	host = NULL;
	assert_int_equal(close(spare) | getrlimit(RLIMIT_NOFILE, &usual) | setenv("PATH", "", 1), 0);
	queries_begin();
	assert_int_not_equal(*getenv("PATH"), ':'); /* that would be the working directory */
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){(rlim_t)spare + 1, usual.rlim_max}), 0);
	assert_no_answer("echo", "ran");
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
	skip_s = 10;
	assert_no_answer("sleep", "20");
	assert_true(wait(&status) > 0 && WIFSIGNALED(status));
	skip_s = 0, skipped_s += 90;
	assert_no_answer("echo", "ran");
	assert_int_equal(wait(NULL), -1);
}
