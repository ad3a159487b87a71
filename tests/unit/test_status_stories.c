/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes what the cores and the ports tell the collector, and compares the changes of each output with the
 * file status_stories. To renew that file, run this program with RENEW=FILE, and read the differences.
 */
#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/records.h"
#include "daemon/ctl/commands.h"
#include "daemon/port/disk/holders.h"
#include "daemon/port/disk/write_cache.h"
#include "daemon/port/kernel/send_failures.h"
#include "daemon/port/kernel/subscribers.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/service_manager.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/status/collector.h"
#include "daemon/status/node_options.h"
#include "protocol/disk/generation.h"
#include "tests/unit/runner.h"

constexpr uint64_t NOON = 1766059200; /* 2025-12-18 12:00 UTC */
constexpr uint64_t SECOND = CORE_NS_PER_S;

static const char EXPECTED[] = {
#embed "status_stories"
    , '\0'};

static struct world {
	struct core_status node;
	struct status_mirror mirrors[2];
	struct status_refusal refusals[2];
	struct status_boot suspect;
	struct external_status external;
	struct external_log_status logs[2];
	struct external_table_status tables[3];
	struct external_member_status members[3];
	struct status_source source;
	struct departures left;
	struct send_failures_found found;
	struct subscribers listeners;
	node_id_t listed, new_id;
	const char *fencing_trouble, *map_name, *wwid;
	const char *word;   /* the argument of the commands */
	const char *verify; /* JSON members that the verifier adds to the first log */
	dev_t cached, gap_below, gap_above, path_of_map;
	bool disks_are_gone, lacks_memory, lacks_threads, threads_hang;
} w;

static struct core_status *const node = &w.node;
static struct status_mirror *const mirror = w.mirrors;
static struct status_leg *const leg = w.mirrors[0].legs;
static struct upkeep *const upkeep = &w.mirrors[0].upkeep;
static uint32_t *const setting = w.mirrors[0].upkeep.settings.values;
static struct external_log_status *const xlog = w.logs;
static struct external_table_status *const table = w.tables, *const other = w.tables + 1;
static struct external_leg_status *const xleg = w.tables[0].legs;

static struct collector *collector;
static struct json_object *status, *seen, *fresh;
static const char *outputs, *keys, *expected;
static uint64_t seconds;
static unsigned serial, thread_count, sleeps;
static FILE *renewed;
static struct thread {
	void *(*run_fn)(void *);
	void *argument;
} threads[8];

/* --- the outputs, as a map from "heading\tname" to a value --- */

static bool has_word(const char *list, const char *word)
{
	size_t length = strlen(word);

	for (const char *at = list; *at != '\0'; at += strcspn(at, " "), at += *at == ' ')
		if (strcspn(at, " ") == length && strncmp(at, word, length) == 0)
			return true;
	return false;
}

static void note(const char *heading, const char *name, const char *value)
{
	char key[2048];

	(void)snprintf(key, sizeof(key), "%s\t%s", heading, name);
	json_object_object_add(fresh, key, json_object_new_string(value));
}

static void show(const char *output, const char *name, const char *value)
{
	if (has_word(outputs, output))
		note(output, name, value);
}

/* Unlike a state, an event is shown each time. */
[[gnu::format(printf, 2, 3)]] static void event(const char *heading, const char *format, ...)
{
	char name[16], text[2048];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	(void)snprintf(name, sizeof(name), "!%u", serial++);
	show(heading, name, text);
}

static void note_json(const char *path, struct json_object *object)
{
	struct json_object_iter each;
	char name[128];

	json_object_object_foreachC(object, each)
	{
		bool is_list = array_count(each.val) > 0 &&
			       json_object_is_type(json_object_array_get_idx(each.val, 0), json_type_object);

		if (strcmp(keys, "all") != 0 && !has_word(keys, each.key))
			continue;
		for (size_t i = 0; is_list && i < array_count(each.val); i++) {
			(void)snprintf(name, sizeof(name), "%s%s/%zu/", path, each.key, i);
			note_json(name, json_object_array_get_idx(each.val, i));
		}
		(void)snprintf(name, sizeof(name), "%s=", each.key);
		if (!is_list)
			note(path, name,
			     json_object_to_json_string_ext(each.val, JSON_C_TO_STRING_NOSLASHESCAPE));
	}
}

static char *run(command_fn *command, struct arguments arguments)
{
	static char text[1 << 16];
	FILE *own[] = {stdout, stderr};

	stdout = stderr = fmemopen(text, sizeof(text), "w");
	arguments.words[0] = w.word;
	enum exit_status result = command(&arguments);

	printf(result != STATUS_GOOD ? "(exit %d)\n" : "\n", result);
	(void)fclose(stdout);
	stdout = own[0], stderr = own[1];
	return text;
}

/* The widths of columns are left out. */
static void note_command(const char *heading, command_fn *command, struct arguments arguments)
{
	if (!has_word(outputs, heading))
		return;
	for (char *line = strtok(run(command, arguments), "\n"); line != NULL; line = strtok(NULL, "\n")) {
		for (char *gap; (gap = strstr(line, "  ")) != NULL;)
			memmove(gap, gap + 1, strlen(gap));
		if (command == command_check || arguments.terse)
			note(heading, *line == '(' ? line : "", *line == '(' ? "" : line);
		else if (strncmp(line, "data ", 5) == 0)
			note(heading, "data", line + 4);
		else if (*line != '#')
			note(heading, line + (*line == ' '), "");
	}
}

/* Fails at the first difference from the file. */
static void tell(const char *text)
{
	if (renewed != NULL)
		assert_true(fputs(text, renewed) >= 0);
	else if (strncmp(expected, text, strlen(text)) != 0)
		fail_msg("%.200s\nis followed by\n%s\ninstead of\n%.400s", expected - 200, text, expected);
	else
		expected += strlen(text);
}

static void tell_item(const char *key, const char *value, char heading[128])
{
	const char *name = strchr(key, '\t') + 1;
	char text[4096];

	if (value != NULL ? strncmp(heading, key, (size_t)(name - key)) != 0 : *heading == '\0') {
		(void)snprintf(heading, 128, "%s", key);
		(void)snprintf(text, sizeof(text), "\n\t%.*s: ", (int)(name - key - 1), key);
		tell(text);
	} else {
		tell(" | ");
	}
	if (value == NULL)
		(void)snprintf(text, sizeof(text), "[no %.20s]", name);
	else
		(void)snprintf(text, sizeof(text), "%s%s", *name == '!' ? "" : name, value);
	tell(text);
}

/* --- what the linker replaces. A thread runs when it is joined. --- */

#define FAKE(type, name, ...)                                                                                \
	typeof(name) __wrap_##name;                                                                          \
	type __wrap_##name(__VA_ARGS__)
#define COPY(pointer, count)                                                                                 \
	memcpy(malloc((count) * sizeof(*(pointer)) + 1), pointer, (count) * sizeof(*(pointer)))

// clang-format off
FAKE(struct core_status *, core_status_new, const struct core *, uint64_t)
{
	struct core_status *copy = w.lacks_memory ? NULL : COPY(node, 1);

	if (copy != NULL)
		copy->mirrors = COPY(mirror, 2), copy->refusals = COPY(w.refusals, 2),
		    copy->suspects = COPY(&w.suspect, 1);
	return copy;
}
static struct external_status *copy_external(void *)
{
	struct external_status *copy = w.source.serving ? COPY(&w.external, 1) : NULL;

	for (size_t i = 0; copy != NULL && i < copy->log_count; i++) {
		copy->logs = i == 0 ? COPY(xlog, 2) : copy->logs;
		copy->logs[i].members = COPY(w.members, 3),
		    copy->logs[i].tables = COPY(table + 2 * i, 3 - 2 * i);
	}
	return copy;
}
static struct device_damage inspect(const struct table_plan *) { abort(); }
FAKE(void, core_forget_stale_paths, struct core *, disk_is_gone_fn *) { show("core", "paths", ""); }
FAKE(void, core_inspect_devices, struct core *, const struct event *, inspect_fn *)
	{ show("core", "devices", ""); }
FAKE(void, core_refresh_spares, struct core *, disk_is_gone_fn *, traits_refresh_fn *)
	{ show("core", "spares", ""); }
FAKE(void, service_manager_set_status, const char *text) { show("systemd", "", text); }
FAKE(node_id_t, cluster_new_node_id, const struct cluster *) { return w.new_id; }
FAKE(const char *, cluster_fencing_trouble, const struct cluster *cluster)
	{ assert_non_null(cluster); return w.fencing_trouble; }
FAKE(struct departures, cluster_departures, const struct cluster *) { return w.left; }
FAKE(const struct listed_nodes *, cluster_listed_nodes, const struct cluster *)
{
	static char names[][4] = {"one", "two", "ten"};
	static struct listed_nodes nodes = {.ids = {1, 2, 10}, .names = {names[0], names[1], names[2]}};

	nodes.count = w.listed;
	return &nodes;
}
FAKE(struct netlink_counts, netlink_count, const struct netlink *)
	{ return (struct netlink_counts){1, 2, 3, 4, 5, 6}; }
FAKE(void, log_write, int priority, const char *format, ...)
{
	char text[2048];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	event("log", "<%d> %.150s", priority, text);
}
FAKE(bool, sysfs_read, dev_t device, const char *, char *ret_text, size_t size)
	{ return minor(device) == 16 && w.map_name != NULL && snprintf(ret_text, size, "%s", w.map_name) > 0;
	    }
/* After a failure, the report of the leak checker also reads a link. */
FAKE(ssize_t, readlink, const char *path, char *ret_text, size_t size)
	{ return w.disks_are_gone || strchr(path, ':') == NULL ? -1 : snprintf(ret_text, size, "../../block/sd%c",
	    (int)('a' + strtol(strchr(path, ':') + 1, NULL, 10) / 16)); }
FAKE(void, sysfs_wwid, dev_t, char ret_wwid[WWID_BYTES])
	{ (void)snprintf(ret_wwid, WWID_BYTES, "%s", w.wwid); }
FAKE(const char *, sysfs_device_name, dev_t, char[SYSFS_NAME_BYTES]) { return "map"; }
FAKE(bool, has_write_cache, dev_t device) { return device == w.cached; }
FAKE(dev_t, write_cache_find_gap_below, dev_t device)
	{ event("search", "below %u", minor(device)); return device == w.gap_below; }
FAKE(dev_t, write_cache_find_gap_above, dev_t device)
	{ event("search", "above %u", minor(device)); return device == w.gap_above; }
FAKE(dev_t, holders_find_multipath, dev_t device) { return device == w.path_of_map; }
FAKE(void, subscribers_update, const char *, uint64_t, struct subscribers *found) { *found = w.listeners; }
FAKE(struct send_failures *, send_failures_new, int, const char *, uint64_t) { return malloc(1); }
FAKE(void, send_failures_free, struct send_failures *failures) { free(failures); }
FAKE(struct send_failures_found, send_failures_read, struct send_failures *failures)
	{ assert_non_null(failures); return w.found; }
FAKE(void, send_failures_save_position, struct send_failures *failures)
	{ assert_non_null(failures); if (w.found.harmful) event("log", "saved"); }
FAKE(int, port_thread_start, void *(*run_fn)(void *), void *argument, pthread_t *ret_thread)
{
	if (w.lacks_threads)
		return -EAGAIN;
	for (*ret_thread = 0; threads[*ret_thread].run_fn != NULL; ++*ret_thread)
		assert_true(*ret_thread < 7);
	threads[*ret_thread] = (struct thread){run_fn, argument}, thread_count++;
	return 0;
}
FAKE(int, pthread_tryjoin_np, pthread_t thread, void **)
{
	if (w.threads_hang)
		return EBUSY;
	threads[thread].run_fn(threads[thread].argument);
	threads[thread].run_fn = NULL, thread_count--;
	return 0;
}
FAKE(int, pthread_timedjoin_np, pthread_t thread, void **, const struct timespec *)
	{ return __wrap_pthread_tryjoin_np(thread, NULL); }
FAKE(int, clock_gettime, clockid_t, struct timespec *ret_now)
	{ *ret_now = (struct timespec){.tv_sec = (time_t)(100 + seconds)}; return 0; }
FAKE(time_t, time, time_t *) { return (time_t)(NOON + seconds); }
FAKE(unsigned, sleep, unsigned) { sleeps++; return 0; }
FAKE(enum known_name, records_look_up, const struct arguments *, const char *name)
	{ event("check", "reads the records"); return *name == '?' ? KNOWN_NEVER : KNOWN_EXISTING; }
FAKE(struct answer, daemon_status, const char *)
{
	struct answer answer = {.status = sleeps < 2 ? STATUS_GOOD : STATUS_FAILED, .error = "a bad answer"};

	assert_true(sleeps == 2 || json_object_deep_copy(status, &answer.object, NULL) == 0);
	return answer;
}
// clang-format on

typeof(readlink) __real_readlink;

TEST(a_real_link_also_ends_with_the_name_of_its_device)
{
	char target[512] = "", path[600];
	glob_t links;

	if (glob("/sys/dev/block/*:*", 0, NULL, &links) != 0)
		skip();
	assert_true(__real_readlink(links.gl_pathv[0], target, sizeof(target) - 1) > 0);
	globfree(&links);
	(void)snprintf(path, sizeof(path), "/sys/class/block%s/dev", strrchr(target, '/'));
	assert_int_equal(access(path, R_OK), 0);
}

/* --- steps --- */

static void look(void)
{
	struct json_object *added = json_tokener_parse(w.verify != NULL ? w.verify : "{}");
	struct distrust distrust;
	struct json_object_iter each;

	w.source.now_ns = (100 + seconds) * SECOND, w.source.wall_s = NOON + seconds;
	listener_watch_poll(w.source.listeners);
	if (listener_watch_check(w.source.listeners, w.source.now_ns, &distrust))
		event("log", "%s since %u", distrust.is_suspicion ? "suspicion" : "distrust",
		      (unsigned)(distrust.since_ns / SECOND));
	listener_watch_acknowledge(w.source.listeners);
	w.found = (struct send_failures_found){};
	if (has_word(outputs, "systemd"))
		collector_poll(collector, &w.source);
	struct core_status *collected = collector_status(collector, &w.source);

	if (collected != NULL) {
		json_object_put(status);
		status = collector_json(collector, &w.source, collected, 7);
		assert_string_equal(member_text(status, "version"), MIRRORLOGD_VERSION);
		json_object_object_del(status, "version");
	}
	core_status_free(collected);
	json_object_object_foreachC(added, each)
	    json_object_object_add(json_object_array_get_idx(member(status, "logs"), 0), each.key,
				   json_object_get(each.val));
	json_object_put(added);
}

/* Without `edits`, the changes are not told. */
static void step(const char *edits)
{
	struct json_object_iter each;
	char heading[128] = "";

	look();
	if (*keys != '\0')
		note_json("/", status);
	note_command("text", command_status, (struct arguments){});
	note_command("terse", command_status, (struct arguments){.terse = true});
	note_command("check", command_check, (struct arguments){});
	note_command("metrics", command_metrics, (struct arguments){});
	if (edits != NULL) {
		tell("\n");
		tell(edits);
		json_object_object_foreachC(fresh, each)
		{
			if (!json_object_equal(each.val, member(seen, each.key)))
				tell_item(each.key, json_object_get_string(each.val), heading);
		}
		json_object_object_foreachC(seen, each)
		{
			if (member(fresh, each.key) == NULL && strstr(each.key, "\t!") == NULL)
				tell_item(each.key, NULL, heading);
		}
	}
	json_object_put(seen);
	seen = fresh, fresh = json_object_new_object();
}

/* STEP's edits last, and those of TRY are undone. GIVEN's last, but their effects are not told. */
#define STEP(...)  (__VA_ARGS__, step(#__VA_ARGS__))
#define GIVEN(...) (__VA_ARGS__, tell("\ngiven " #__VA_ARGS__), step(NULL))
#define TRY(...)   (saved = w, __VA_ARGS__, step("try " #__VA_ARGS__), w = saved, step(NULL))

static struct world saved;

/* `shown` names the outputs, and `members` the members of the JSON status, or "all". */
#define STORY(name, shown, members)                                                                          \
	static void name##_steps(void);                                                                      \
	TEST(name)                                                                                           \
	{                                                                                                    \
		tell_story("\n\n== " #name, shown, members, name##_steps);                                   \
	}                                                                                                    \
	static void name##_steps(void)

// clang-format off
static const struct world SOUND = {
    .node = {.node = 1, .connected = true, .quorate = true, .members = {1, 2}, .member_count = 2},
    .mirrors = {{.name = "data", .mirror = {{1}}, .state = MIRROR_GOOD, .active = true,
    .size_bytes = 100 << 20,
		 .regions = 100, .region_bytes = 1 << 20, .generation = GENERATION_CREATED, .leg_count = 2,
		 .legs = {{.path = "/dev/a", .major = 8, .disk = {{2}}, .source = true},
			  {.index = 1, .path = "/dev/b", .major = 8, .minor = 16, .disk = {{3}},
			  .out_text = "1 is out"},
			  {.index = 2, .path = "/dev/c", .disk = {{4}}, .out_text = "2 is out"}},
		 .writers = {1}, .writer_count = 1, .active_nodes = {1, 2}, .active_count = 2},
		{.name = "mail", .mirror = {{5}}, .state = MIRROR_GOOD, .active = true}},
    .refusals = {{.name = "a", .at_s = NOON - 60, .visible_data = "current", .text = "no disk"},
		 {.name = "b", .mirror = {{6}}, .at_s = NOON + 9, .visible_data = "unknown",
		 .text = "no quorum"}},
    .external = {.connected = true, .quorate = true, .checkpointed = true, .members = {1, 2},
    .member_count = 2},
    .logs = {{.uuid = "m-log", .disk = true, .device = {253, 4}, .length_sectors = 204800,
    .region_sectors = 2048,
	      .regions = 100, .known = true, .synced_regions = 100, .leader = 2, .member_count = 2,
	      .table_count = 1},
	     {.uuid = "n-log", .table_count = 1}},
    .tables = {{.luid = 1, .name = "m", .state = "resumed", .membership = "member", .leg_count = 2,
		.handle_errors = true, .legs = {{.device = {8, 0}}, {.device = {8, 16}},
		    {.device = {8, 32}}}},
	       {.luid = 2, .name = "o", .state = "suspended", .membership = "idle", .leg_count = 2,
		.handle_errors = true, .legs = {{.device = {8, 48}}, {.device = {8, 64}}}},
	       {.name = "n", .state = "resumed", .membership = "idle", .failures = EXTERNAL_FAILED_REFUSED}},
    .members = {{.node = 1, .tables = 1}, {.node = 2, .tables = 1}, {.node = 3, .tables = 1}},
    .source = {.core = (struct core *)&w, .cluster = (struct cluster *)&w, .serving = true,
    .inspect_fn = inspect,
	       .external_fn = copy_external, .node = 1, .boot = 0xb007},
    .wwid = "naa.1"};
// clang-format on

static void tell_story(const char *title, const char *shown, const char *members, void (*steps_fn)(void))
{
	assert_int_equal(setenv("TZ", "UTC", 1) | unsetenv("COLUMNS"), 0);
	renewed = getenv("RENEW") != NULL ? fopen(getenv("RENEW"), expected == NULL ? "we" : "ae") : NULL;
	w = SOUND, outputs = shown, keys = members, seconds = sleeps = 0;
	collector = collector_new(), fresh = json_object_new_object(), seen = json_object_new_object();
	status = NULL, thread_count = 0;
	if (expected == NULL && renewed != NULL)
		tell("# The transcript of test_status_stories.c. Each line of edits is followed by what they "
		     "change "
		     "in the outputs. A line of the\n# log begins with its priority, and is cut. [no X] says "
		     "that "
		     "the line or member that begins with X has gone.");
	expected = renewed != NULL ? "" : strstr(EXPECTED, title);
	assert_non_null(expected);
	tell(title);
	steps_fn();
	listener_watch_free(w.source.listeners);
	collector_free(collector);
	collector_free(NULL);
	json_object_put(status), json_object_put(seen), json_object_put(fresh);
	assert_int_equal(thread_count, 0);
	assert_true(renewed != NULL ? fclose(renewed) == 0
				    : *expected == '\0' || strncmp(expected, "\n\n", 2) == 0);
}

/* --- edits --- */

// clang-format off
static void put(char *field, const char *text) { memcpy(field, text, strlen(text) + 1); }
static void pass(unsigned count) { look(); seconds += count; }
static void managed(void) { node->mirror_count = 1; }
static void external(void) { w.external.log_count = 1; }
static void problem(struct status_trouble *trouble, enum status_reason reason, const char *help)
	{ *trouble = (struct status_trouble){.reason = reason, .text = "why"}; put(trouble->help, help); }
static void trouble(enum status_reason reason, const char *help) { problem(&mirror->trouble, reason, help); }
static void due(uint64_t unsynced, uint64_t repair)
	{ xlog->unsynced_regions = unsynced, xlog->repair_regions = repair,
	    xlog->synced_regions = 100 - unsynced - repair; }
static void resync(void) { due(4, 0), xleg[1].is_incomplete = true; }
static void lvm(void)
	{ (void)snprintf(xlog->uuid, sizeof(xlog->uuid), "LVM-%064d", 1), put(table->name, "vg-lv"); }
static void pvmove(void) { lvm(), resync(), table->is_pvmove = true, table->handle_errors = false; }
static void waits(struct external_table_status *which, enum external_wait wait, unsigned count)
	{ which->wait = wait, which->wait_ns = count * SECOND; }
static void fails(unsigned position, unsigned errors)
	{ table->failures = EXTERNAL_FAILED_LEG, xleg[position].errors = errors; }
static void refused(enum table_refusal refusal)
	{ table->failures = EXTERNAL_FAILED_REFUSED, table->refusal = refusal; }
static void by_name(void)
	{ table->rival.is_by_name = true, put(table->device_names[0], "x"), put(table->device_names[2], "z");
	    }
static void leg_event(unsigned errors)
{
	w.external.leg_events[0] = (struct external_leg_event){++serial, (98 + seconds) * SECOND, "m-log",
	    "m", 1,
							       {.device = {8, 16}, .errors = errors}};
	w.external.leg_event_count = 1;
}
static void watch(int fd)
{
	listener_watch_free(w.source.listeners);
	w.source.listeners = listener_watch_new(&(struct listener_watch_config){.kernel_log_fd = fd});
	listener_watch_poll(w.source.listeners);
}

/* --- stories --- */

STORY(json, "", "all")
{
	STEP(managed(), external());
	STEP(leg[1] = (struct status_leg){.index = 3, .replaces = 1, .odd_bytes = 2, .unreadable_bytes = 3,
	    .minor = 4,
	     .has_had_read_errors = true, .wwid = "w", .last_name = "l", .returned_path = "r", .since_s = 5,
	     .is_slow = true, .lags = true, .heartbeat_ns = 6000000, .wait_ns = 7000000, .odd_regions = 8});
	STEP(mirror->leg_count = 3, leg[2].failed_by_error = mirror->is_damaged = true, mirror->read_legs = 5,
	     setting[SETTING_LEG2_NODES] = 6, setting[SETTING_TIE_LEG] = 2, mirror->active = false,
	     upkeep->verify = (struct verify_result){VERIFY_COMPLETE, 1, 7, 2, 3, 4});
	STEP(node->suspect_count = node->refusal_count = node->options_count = 1, w.listed = 1,
	     w.suspect = (struct status_boot){3, 0xb3}, node->other_fencing[1] = fencing_bit(FENCING_NONE),
	     node->options[0] = (struct status_options){2, fencing_bit(FENCING_PROGRAM),
	     {60, 30, 1500, "/f", 5}, true});
	assert_string_equal(node_options_text(node->options[0]).text,
			    "--fence-timeout=60 --hang-timeout=30 --fence-delay=1.5 --fence-program=/f");
	assert_string_equal(node_options_text(node->options[1]).text, "--fence-timeout=0 --hang-timeout=0");
	STEP(node->alone = true, w.external.checkpointed = xlog->disk = false, by_name(),
	    leg_event(LEG_ERROR_COPY),
	     xlog->claimed_regions = 1, xlog->first_claimed = 2, table->held_regions = 3,
	     table->lingering_regions = 4);
	STEP(w.external.checkpointed = true, w.external.connected = false);
}

STORY(node_problems, "core systemd", "starting fencing reason text help incidents lost_nodes stopped_nodes")
{
	STEP(w.source.serving = false, w.source.core = NULL, w.source.cluster = NULL,
	    w.source.fencing = FENCING_NONE);
	STEP(w.source.core = SOUND.source.core);
	STEP(w.source = SOUND.source, node->fencing = FENCING_PROGRAM);
	TRY(w.source.inspect_fn = NULL, w.new_id = 9);
	TRY(w.fencing_trouble = "DLM waits");
	TRY(w.fencing_trouble = "DLM waits", problem(&node->trouble, REASON_QUORUM, ""), managed(),
	    trouble(REASON_DISK, ""));
	TRY(problem(&node->trouble, REASON_COROSYNC, ""), external(), node->node = 99,
	    w.external.connected = false);
	TRY(problem(&node->trouble, REASON_TABLES, ""), external(), w.external.quorate = false);
	TRY(node->mirror_count = 2, trouble(REASON_DISK, ""));
	TRY(external(), w.members[1].failed = true, put(table->name, ""));
	TRY(external(), due(0, 1));
	TRY(w.lacks_memory = true);
	STEP(node->silent[0] = 3, w.external.awaited[0] = 4,
	    node->silent_count = w.external.awaited_count = 1);
	STEP(node->silent_count = w.external.awaited_count = 0,
	    w.left = (struct departures){.down = 0x12, .ended = 0x2c});
}

STORY(node_text, "text check", "")
{
	STEP(managed(), external());
	TRY(w.source.wanted_fencing = FENCING_NONE, w.source.is_tracing = w.external.repair_paused = true);
	TRY(w.listed = 3, node->other_fencing[1] = fencing_bit(FENCING_NONE),
	    node->records_are_unwritable = true);
	TRY(w.listed = 2, problem(&node->trouble, REASON_FENCING, "h"),
	    put(node->trouble.text, "node 2 is silent"),
	    node->trouble.since_s = NOON - 366 * 86400);
	TRY(problem(&node->trouble, REASON_DISK, ""), node->trouble.since_s = NOON - 86400);
	TRY(problem(&node->trouble, REASON_DISK, ""), node->trouble.since_s = INT64_MAX);
	TRY(node->quorate = false, node->copy_paused = true, node->copy_rate_bytes = 1024,
	    w.left = (struct departures){4, 8});
	TRY(node->connected = false, node->mirror_count = w.external.log_count = 0);
	STEP(node->refusal_count = 2);
	TRY(w.word = "b");
	GIVEN(outputs = "check");
	TRY(w.word = "06000000-0000-0000-0000-000000000000");
	TRY(w.word = "?");
	TRY(w.word = "mail");
	TRY(mirror->state = MIRROR_JOINING, leg[0].fault = LEG_FAULT_MISSING, w.external.log_count = 0);
	TRY(w.word = "data", mirror->is_standby = true);
	TRY(w.word = "data", mirror->is_standby = true, mirror->writer_count = 0);
	TRY(w.word = "data", mirror->writer_count = 0);
	TRY(w.word = "data", mirror->state = MIRROR_JOINING, trouble(REASON_JOINING, "h"),
	    leg[1].state = LEG_OUT, put(table->name, "data"));
	TRY(w.word = "m-log", table->membership = "idle", xlog->table_count = 2,
	    other->failures = EXTERNAL_FAILED_REFUSED);
	TRY(w.word = "m-log", xlog->table_count = 2, other->failures = EXTERNAL_FAILED_REFUSED,
	    w.verify = "{'state': 'joining'}",
	    w.tables[2].failures = 0, w.tables[2].membership = "member", put(w.logs[1].uuid, "m-log"),
	    w.external.log_count = 2);
	GIVEN(outputs = "");
	STEP(outputs = "text check", w.source.serving = false, w.word = "data");
}

STORY(status_of_one_name, "", "")
{
	GIVEN(node->mirror_count = 2, external(), node->refusal_count = 1, leg_event(LEG_ERROR_READ),
	    w.word = "mail");
	struct json_object *only = json_tokener_parse(run(command_status, (struct arguments){.json = true}));

	assert_int_equal(array_count(member(only, "mirrors")), 1);
	assert_int_equal(array_count(member(only, "logs")) + array_count(member(only, "leg_events")) +
			 array_count(member(only, "incidents")), 0);
	json_object_put(only);
	tell("\n\t"), tell(strtok(run(command_status, (struct arguments){.json = true, .terse = true}),
	    "\n"));
	for (char *line = strtok(run(command_events, (struct arguments){}), "\n"); line != NULL;
	    line = strtok(NULL, "\n")) {
		assert_true(strstr(line, "\"incidents\"") == NULL && strstr(line, "\"leg_events\"") == NULL &&
			    strstr(line, "\"mirrors\"") == NULL);
		line[strnlen(line, 80)] = '\0';
		tell("\n\t"), tell(line);
	}
}

STORY(mirror_notes, "text check", "")
{
	GIVEN(managed());
	TRY(mirror->io_errors = true, mirror->backlog_ns = 5 * SECOND, mirror->generation = 5,
	    mirror->lost_writes_s = NOON);
	TRY(mirror->spares = (struct status_spares){0, 1, "it is small", "drop it"},
	    setting[SETTING_RE_ADD_AFTER] = 30);
	TRY(mirror->regions = 0, mirror->state = MIRROR_FAILED, leg[1].state = LEG_OUT);
	TRY(trouble(REASON_FENCING, ""), mirror->dirty_regions = 7, setting[SETTING_LEG0_NODES] = 1,
	    leg[1].is_slow = true);
	TRY(mirror->leg_count = 3, leg[1].state = LEG_OUT, leg[2].state = LEG_BUILDING,
	    mirror->unreadable_regions = 1);
	TRY(leg[1].state = LEG_BUILDING);
	TRY(mirror->leg_count = 3, leg[2].state = LEG_BUILDING, setting[SETTING_LOCAL_READS] = 1,
	    mirror->read_legs = 1, mirror->read_reason = READ_TIMEOUTS);
	TRY(mirror->leg_count = 3, leg[2].state = LEG_BUILDING, leg[2].fault = LEG_FAULT_ERRORS);
	TRY(leg[1].fault = LEG_FAULT_MISSING, put(leg[1].path, ""), put(leg[1].last_name, "/dev/z"),
	    put(leg[0].wwid, "naa.a"),
	    mirror->state = MIRROR_FAILED, mirror->oldest_wait_ns = 10 * SECOND);
	TRY(setting[SETTING_LEG0_NODES] = 5, setting[SETTING_LEG1_NODES] = setting[SETTING_TIE_LEG] = 2,
	    mirror->read_legs = 3,
	    setting[SETTING_SPREAD_READS] = 1, put(mirror->spread_failure, "why"));
	TRY(mirror->is_standby = true);
	GIVEN(outputs = "text", setting[SETTING_ONE_WRITER] = 1);
	TRY(node->alone = true);
	TRY(mirror->active = false);
	TRY(mirror->is_standby = true, mirror->writers[0] = 2);
	TRY(mirror->is_standby = true, mirror->writer_count = 0);
	GIVEN(leg[0].heartbeat_ns = SECOND, leg[1].heartbeat_ns = SECOND / 2);
	TRY(leg[0].lags = leg[1].lags = true);
	TRY(leg[0].lags = true, leg[1].state = LEG_BUILDING);
	TRY(leg[0].lags = leg[0].is_slow = true, mirror->mismatched_regions = 1);
	TRY(leg[1].lags = true, leg[1].heartbeat_ns = 2 * SECOND);
	GIVEN(outputs = "text check", leg[1].state = LEG_OUT);
	STEP(setting[SETTING_SPARE_AFTER] = 60);
	STEP(upkeep->failed_by_error = 2);
	STEP(setting[SETTING_SPARE_AFTER] = 0, setting[SETTING_RE_ADD_AFTER] = 30);
	TRY(node->older[0] = 3, node->older_count = 1);
	TRY(put(mirror->healing_failures[HEAL_RE_ADD], "no re-add"),
	    put(mirror->healing_failures[HEAL_SPARE], "no spare"));
	TRY(mirror->mismatched_regions = mirror->unreadable_regions = 1);
	TRY(mirror->mismatched_regions = 1, upkeep->failed_by_error = 0, trouble(REASON_LEG_OUT, "h"));
}

STORY(differences, "text check", "")
{
	GIVEN(managed(), mirror->leg_count = 3, leg[2].odd_regions = 4, leg[0].failed_by_error = true);
	TRY(upkeep->verify = (struct verify_result){.outcome = VERIFY_COMPLETE, .ended_s = NOON});
	TRY(upkeep->verify = (struct verify_result){VERIFY_REPAIRED, NOON, 3, 0, 0, 0});
	TRY(upkeep->verify = (struct verify_result){VERIFY_CANCELLED, INT64_MAX, 3, 0, 1, 0});
	TRY(mirror->unreadable_regions = 2);
	TRY(mirror->unreadable_regions = mirror->mismatched_regions = 1, mirror->verifying = true,
	    mirror->verifying_node = 1);
	STEP(mirror->mismatched_regions = 4);
	TRY(mirror->verifying_node = 2);
	TRY(mirror->state = MIRROR_COPYING);
	TRY(mirror->is_damaged = true);
	TRY(leg[0].source = false);
	TRY(leg[1].unreadable_bytes = 8192, leg[2].unreadable_bytes = 4096);
	TRY(leg[2].unreadable_bytes = 4096, leg[2].state = LEG_BUILDING);
	TRY(leg[1].unreadable_bytes = 4096, leg[0].odd_bytes = 8192, mirror->leg_count = 2);
	GIVEN(node->mirror_count = 0, external());
	TRY(w.verify = "{'unreadable_regions': 1, 'last_verify': {'ended_s': 60, 'text': 'a block is bad'}}");
	TRY(xlog->known = false, xlog->repair_rate_bytes = 1024, table->leg_count = 0);
	TRY(xlog->regions = xlog->synced_regions = 0);
	TRY(xlog->absent_node = 3);
	TRY(refused(REFUSAL_KEEP_LOG));
}

STORY(for_programs, "terse metrics", "")
{
	STEP(managed());
	TRY(upkeep->verify.outcome = VERIFY_COMPLETE, mirror->verifying = true, mirror->is_standby = true);
	TRY(upkeep->verify.outcome = VERIFY_REPAIRED, mirror->verifying_node = 2, leg[1].is_slow = true);
	TRY(leg[1].state = LEG_OUT, put(leg[1].last_name, "/dev/z, WWID naa.z"),
	    put(leg[1].returned_path, "/dev/y"));
	TRY(leg[1].state = LEG_OUT, leg[1].disk = (struct uuid){}, mirror->regions = 0,
	    mirror->state = MIRROR_JOINING);
	GIVEN(outputs = "terse", trouble(REASON_COPYING, ""));
	STEP(mirror->spares = (struct status_spares){0, 1, "it is small", "drop it"});
	STEP(mirror->state = MIRROR_COPYING);
	STEP(mirror->state = MIRROR_DEGRADED);
}

STORY(paths_of_legs, "", "logs leg_states leg_events path wwid")
{
	STEP(external(), w.disks_are_gone = true);
	STEP(w.disks_are_gone = false);
	STEP(w.map_name = "map", w.wwid = "");
	STEP(w.map_name = NULL, w.disks_are_gone = true);
	STEP(w.external.log_count = 0, leg_event(LEG_ERROR_WRITE));
	STEP(external());
	GIVEN(w.disks_are_gone = false, xlog->table_count = 2);
	STEP(w.disks_are_gone = true, *table = *other);
}

STORY(dropped_flushes, "search", "mirrors state reason text help")
{
	GIVEN(managed(), mirror->leg_count = 3);
	STEP(w.cached = makedev(8, 16));
	STEP(pass(4));
	STEP(pass(1), look());
	STEP(mirror->generation++, w.gap_above = w.cached, look());
	STEP(pass(1), look());
	TRY(mirror->state = MIRROR_FAILED, w.threads_hang = true);
	TRY(mirror->leg_count = 1, w.threads_hang = true);
	TRY(leg[1].state = LEG_OUT, w.threads_hang = true);
	STEP(w.cached = w.gap_below = makedev(8, 0));
	TRY(mirror->active = false, w.threads_hang = true);
	STEP(mirror->active = false, node->mirror_count = 2, w.gap_below = w.gap_above = 0);
	STEP(mirror->active = w.lacks_threads = true, node->mirror_count = 1, w.path_of_map = makedev(8, 16));
	GIVEN(outputs = "", keys = "", w.lacks_threads = false);
	for (enum status_reason reason = REASON_COROSYNC; reason < REASONS_END; reason++) {
		trouble(reason, ""), look();
		assert_string_equal(member_text(json_object_array_get_idx(member(status, "mirrors"), 0),
		    "reason"),
				    status_reason_name(reason == REASON_COPYING || reason == REASON_WRITERS ?
				    REASON_DISK : reason));
	}
	STEP(mirror->generation++); /* leaves a search running */
}

STORY(listeners, "log", "text help listeners")
{
	GIVEN(watch(3));
	STEP(w.found.overrun = true, w.listeners.drops = 1);
	STEP(w.listeners = (struct subscribers){.count = 1});
	STEP(pass(20));
	STEP(w.listeners = (struct subscribers){.count = 1, .drops = 2, .pid = 77, .uid = 5, .name = "x"});
	STEP(w.found.overrun = true);
	STEP(w.found.overrun = true, w.listeners.drops = 0);
	STEP(w.found.overrun = true, w.listeners.drops = 3);
	STEP(pass(59), w.found = (struct send_failures_found){.requests = 2, .harmful = true});
	STEP(pass(1), w.found = (struct send_failures_found){.requests = 1});
	TRY(problem(&node->trouble, REASON_QUORUM, ""));
	STEP(w.listeners = (struct subscribers){}, w.threads_hang = true);
	STEP(w.threads_hang = false, w.lacks_threads = true);
	GIVEN(w.lacks_threads = false, watch(-1), pass(20), pass(20));
	STEP(w.listeners = (struct subscribers){.count = 1, .drops = 4, .pid = 78});
	STEP(pass(600), w.listeners = (struct subscribers){.drops = 5});
}

STORY(managed_history, "log", "mirrors incidents copy_bytes_per_s kind ended_s last_loss last_refusal")
{
	GIVEN(managed(), mirror->active = false);
	TRY(trouble(REASON_COROSYNC, ""), pass(5));
	TRY(trouble(REASON_JOINING, ""), pass(30));
	TRY(trouble(REASON_FENCING, ""), pass(5));
	TRY(trouble(REASON_FENCING, "h"), pass(5));
	TRY(trouble(REASON_DISK, ""), pass(5), look(), trouble(REASON_TABLES, ""));
	TRY(leg[1].state = LEG_OUT, mirror->oldest_wait_ns = 10 * SECOND, mirror->writer_count = 0);
	TRY(mirror->active = true, leg[0].state = leg[1].state = LEG_BUILDING, trouble(REASON_QUORUM, ""),
	    pass(5));
	TRY(mirror->active = true, look(), mirror->active = false, trouble(REASON_QUORUM, ""), pass(5));
	GIVEN(mirror->active = true, mirror->leg_count = 3);
	TRY(mirror->state = MIRROR_FAILED, trouble(REASON_LEG_OUT, ""), mirror->dirty_regions = 9, pass(10),
	    mirror->dirty_regions = 4);
	TRY(mirror->state = MIRROR_DEGRADED, trouble(REASON_COPYING, ""), pass(5));
	TRY(mirror->state = MIRROR_COPYING, trouble(REASON_WRITERS, ""), pass(5));
	TRY(mirror->state = MIRROR_COPYING, trouble(REASON_COPYING, ""), pass(5), look(),
	    mirror->state = MIRROR_FAILED);
	STEP(leg[1].state = leg[2].state = LEG_OUT, leg[2].disk = (struct uuid){},
	    trouble(REASON_LEG_OUT, "h"), node->mirror_count = 2);
	STEP(mirror->state = MIRROR_DEGRADED, mirror->dirty_regions = 9, pass(5), mirror->dirty_regions = 4);
	STEP(leg[1].state = leg[2].state = LEG_GOOD, mirror->active = false);
	STEP(leg[2].state = LEG_BUILDING, mirror->active = true, mirror->leg_count = 4, leg[3].index = 3,
	    trouble(REASON_COPYING, ""), pass(4), leg[1].state = LEG_OUT);
	STEP(leg[1].state = leg[2].state = LEG_GOOD, mirror->leg_count = 3, mirror->io_errors = true,
	    mirror->state = MIRROR_FAILED);
	STEP(node->refusal_count = 2, put(w.refusals[0].name, "data"),
	    uuid_format(&mirror->mirror, w.refusals[1].name),
	     w.refusals[0].is_unknown = true);
	STEP(node->refusal_count = 0);
	STEP(pass(3600));
}

STORY(external_history, "log", "logs incidents copy_bytes_per_s kind ended_s")
{
	GIVEN(external());
	STEP(due(50, 0), pass(10), due(40, 0));
	STEP(pass(1), due(60, 0), pass(2), due(56, 0));
	STEP(pass(1), xlog->known = false);
	STEP(xlog->known = true, due(50, 0), pass(1), due(0, 0));
	STEP(pass(30), leg_event(LEG_ERROR_WRITE), fails(1, LEG_ERROR_WRITE));
	STEP(pass(30), leg_event(LEG_ERROR_WRITE));
	STEP(w.external.log_count = 0, look(), external());
	STEP(fails(1, 0), table->failures = 0, xlog->known = false, put(table->name, "renamed"));
	STEP(xlog->known = true);
	STEP(xlog->table_count = 3, other->failures = EXTERNAL_FAILED_REFUSED);
	STEP(xlog->table_count = 1, w.external.log_count = 2);
}

STORY(waits_of_tables, "", "logs name state reason waits_for_node text help leg_devices")
{
	GIVEN(external());
	TRY(waits(table, EXTERNAL_WAIT_COPY, 5));
	TRY(waits(table, EXTERNAL_WAIT_LEADER, 5), table->wait_node = 2);
	TRY(waits(table, EXTERNAL_WAIT_ACTIVATION, 0), by_name());
	TRY(waits(table, EXTERNAL_WAIT_ACTIVATION, 0), by_name(), lvm(), table->rival.node = 2);
	TRY(table->io_wait_ns = 10 * SECOND, table->io_blocked = true);
	TRY(waits(table, EXTERNAL_WAIT_LEADER, 10), table->leg_count = 3,
	    xleg[0].wait_ns = xleg[2].wait_ns = 11 * SECOND,
	    xleg[1].wait_ns = 12 * SECOND);
	TRY(xlog->absent_node = 3, w.external.awaited[0] = 3, w.external.awaited[1] = 4,
	    w.external.awaited_count = 2,
	    w.external.awaited_modes[0] = fencing_bit(FENCING_NONE),
	    w.external.awaited_modes[1] = fencing_bit(FENCING_DLM));
	TRY(due(4, 0), w.external.repair_paused = true, xlog->leader = 1);
	TRY(pvmove(), xlog->is_starved = true);
	TRY(table->trusts_by_sample = true);
	TRY(xleg[1].is_mislabelled = true);
	GIVEN(keys = "logs reason leg_devices");
	TRY(due(0, 4), xlog->leader = 1);
	TRY(waits(table, EXTERNAL_WAIT_QUORUM, 10), xleg[1].wait_ns = 12 * SECOND);
	TRY(waits(table, EXTERNAL_WAIT_TARGET, 5), table->failures = EXTERNAL_FAILED_STATE_LOST);
	TRY(waits(table, EXTERNAL_WAIT_LEADER, 5), table->failures = EXTERNAL_FAILED_STATE_LOST);
	TRY(waits(table, EXTERNAL_WAIT_QUORUM, 5), table->failures = EXTERNAL_FAILED_BY_COMMAND);
	TRY(table->failures = EXTERNAL_FAILED_REFUSED | EXTERNAL_FAILED_LEG);
	TRY(table->membership = "idle",
	    w.members[1].failed = xlog->device_failed = table->trusts_by_sample = true,
	    xlog->absent_node = 3, due(4, 0), xleg[0].errors = LEG_ERROR_READ);
	GIVEN(keys = "logs name state reason leg_devices", xlog->table_count = 2);
	TRY(other->failures = EXTERNAL_FAILED_LEG, other->io_wait_ns = 1);
	TRY(other->membership = "joining", other->leg_count = 0, other->io_wait_ns = 1,
	    table->membership = "idle",
	    table->failures = EXTERNAL_FAILED_LEG);
	TRY(table->leg_count = 0, table->io_wait_ns = 1, put(table->name, ""));
	TRY(table->membership = "idle");
	TRY(table->membership = "idle", other->membership = "member");
	GIVEN(other->membership = "member");
	TRY(waits(table, EXTERNAL_WAIT_QUORUM, 10), waits(other, EXTERNAL_WAIT_MODE, 1));
	TRY(waits(table, EXTERNAL_WAIT_QUORUM, 1), waits(other, EXTERNAL_WAIT_MODE, 2));
	TRY(waits(table, EXTERNAL_WAIT_LEG, 1), waits(other, EXTERNAL_WAIT_MODE, 2));
	TRY(waits(table, EXTERNAL_WAIT_QUORUM, 10), waits(other, EXTERNAL_WAIT_LEG, 1));
	TRY(other->failures = EXTERNAL_FAILED_LEG);
	TRY(table->failures = other->failures = EXTERNAL_FAILED_LEG);
	TRY(table->failures = other->failures = EXTERNAL_FAILED_LEG, table->membership = "idle");
}

STORY(failures_of_tables, "", "logs text help")
{
	GIVEN(external());
	TRY(table->leg_count = 3, fails(0, LEG_ERROR_WRITE | LEG_ERROR_COPY), xleg[1].errors = LEG_ERROR_COPY,
	    xlog->device_failed = true);
	TRY(fails(0, LEG_ERROR_WRITE), table->handle_errors = false, resync());
	TRY(fails(0, 0), xleg[0].is_incomplete = true);
	TRY(fails(0, 0), resync(), xleg[0].is_incomplete = true);
	TRY(fails(0, LEG_ERROR_COPY));
	TRY(fails(0, LEG_ERROR_WRITE), resync(), table->leg_count = 3);
	TRY(fails(0, LEG_ERROR_COPY), resync(), table->leg_count = 3);
	TRY(fails(0, LEG_ERROR_COPY), resync(), due(0, 0));
	TRY(fails(1, LEG_ERROR_COPY), resync());
	TRY(xlog->device_failed = true, resync(), xleg[1].errors = LEG_ERROR_READ, lvm());
	TRY(xlog->device_failed = true, resync(), xleg[0].errors = LEG_ERROR_READ, table->leg_count = 3,
	    lvm());
	TRY(table->failures = EXTERNAL_FAILED_STATE_LOST, table->keep_log = true);
	TRY(xleg[0].errors = LEG_ERROR_READ);
	TRY(xleg[1].errors = LEG_ERROR_READ, resync());
	TRY(refused(REFUSAL_LEGS_OVERLAP), by_name(), xleg[0].is_incomplete = true);
	TRY(refused(REFUSAL_LEGS_OVERLAP), table->handle_errors = false, put(table->name, ""));
	TRY(refused(REFUSAL_KEEP_LOG));
	TRY(refused(REFUSAL_FIRST_LEG_OUTDATED), by_name());
	TRY(refused(REFUSAL_MISMATCH), lvm());
	TRY(refused(REFUSAL_STALE_KERNEL), lvm());
	TRY(refused(REFUSAL_FIRST_LEG_FAILED), lvm());
	TRY(table->wait = EXTERNAL_WAIT_LEG, table->is_missed_leg_unknown = true);
	TRY(table->wait = EXTERNAL_WAIT_LEG, lvm());
	TRY(table->wait = EXTERNAL_WAIT_LEG, resync(), xleg[0].is_incomplete = true);
	GIVEN(pvmove());
	TRY(xleg[1].errors = LEG_ERROR_READ);
	TRY(fails(1, LEG_ERROR_WRITE));
	TRY(fails(0, LEG_ERROR_COPY), due(0, 0), xleg[1].is_incomplete = false);
	TRY(fails(0, LEG_ERROR_WRITE));
	TRY(fails(0, 0), xleg[0].is_incomplete = true);
	STEP(table->wait = EXTERNAL_WAIT_LEG);
	TRY(table->state = "suspended", xleg[1].errors = LEG_ERROR_WRITE);
	STEP(table->state = "suspended", xleg[0].errors = LEG_ERROR_WRITE);
	STEP(xleg[0].errors = 0, xleg[0].is_incomplete = true);
	GIVEN(w = SOUND, external(), keys = "logs waits_for_node", table->failures = EXTERNAL_FAILED_UNCOPIED,
	    xlog->member_count = 3);
	STEP(w.members[0].failed = w.members[2].failed = true);
	STEP(w.members[1].failed = true);
	STEP(xlog->leader = 3);
}
// clang-format on
