/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * All that check-setup reads on a host with the mirror "data". The file "status" is the daemon's answer. A file "PROGRAM ARGUMENT" or
 * "PROGRAM" has the exit status of that program, and from the next line on its output. No program is run. The
 * scheduler's graph is in the file with the number of its descriptor.
 */
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"
#include "daemon/port/system/sysfs.h"
#include "tests/fuzz/files.h"
#include "tests/fuzz/output.h"

typeof(query_run) __wrap_query_run;
typeof(program_is_installed) __wrap_program_is_installed;
typeof(sysfs_read) __wrap_sysfs_read;
typeof(sysfs_visit_all) __wrap_sysfs_visit_all;
bool __wrap_multipath_map_queues(dev_t device);

struct query __wrap_query_run(const char *const *words, const char *environment_file)
{
	char name[64], *text;
	int status;

	(void)environment_file;
	(void)snprintf(name, sizeof(name), "%s %s", words[0], words[1]);
	text = files_text(*files_text(name) != '\0' ? name : words[0]);
	status = *text == '\0' ? QUERY_NOT_RUN : (int)strtol(text, &text, 10);
	return (struct query){.status = status,
			      .output = strdup(text + (*text == '\n')),
			      .errors = strdup("")};
}

bool __wrap_program_is_installed(const char *program)
{
	return *files_text(program) != '\0';
}

bool __wrap_sysfs_read(dev_t device, const char *name, char *ret_text, size_t size)
{
	(void)device;
	return snprintf(ret_text, size, "%s", files_text(name)) > 0;
}

void __wrap_sysfs_visit_all(sysfs_visit_fn *visit, void *context)
{
	visit(context, 0);
}

bool __wrap_multipath_map_queues(dev_t device)
{
	(void)device;
	return true;
}

/* Both forms are printable, and the result is that of the worst finding. An incomplete one is not OK. */
static void check_report(void)
{
	enum health health, worst = HEALTH_OK;
	struct json_object *all, *findings;

	output_begin();
	(void)report_print(false);
	(void)output_end();
	output_begin();
	health = report_print(true);
	all = json_tokener_parse(output_end());
	findings = member(all, "findings");
	for (size_t i = 0; i < array_count(findings) && worst != HEALTH_CRITICAL; i++)
		worst = strcmp(member_text(json_object_array_get_idx(findings, i), "severity"), "critical") ==
				0
			    ? HEALTH_CRITICAL
			    : HEALTH_WARNING;
	FUZZ_CHECK(findings != NULL &&
		   health ==
		       (worst == HEALTH_OK && member(all, "incomplete") != NULL ? HEALTH_UNKNOWN : worst));
	json_object_put(all);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	/* No block device has this major number. */
	static struct labelled_disk disk = {.major = 4095,
					    .verdict = SUPERBLOCK_GOOD,
					    .label = {.name = "data",
						      .mirror = {{1}},
						      .slots = 3,
						      .upkeep.settings.values[SETTING_START_AFTER] = 60}};
	const struct labelled_disk *disks[] = {&disk, NULL};
	struct found_mirror mirror = {.disks = {disks, 1}, .current = &disk};
	struct setup setup = {.found = {&mirror, 1, .searched = &disk, .searched_count = 1},
			      .has_all_disks = true};

	files_load(data, size);
	report_begin(files_text(ACCEPT_VARIABLE));
	setup.status = json_tokener_parse(files_text("status"));
	setup_check(&setup);
	check_report();
	json_object_put(setup.status);
	report_end();
	return 0;
}
