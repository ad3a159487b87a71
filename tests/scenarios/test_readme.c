/* SPDX-License-Identifier: GPL-2.0-or-later */
/* README shows a disk that dies. What `mirrorlogctl status` prints there comes from this test: a small cluster loses a disk,
 * and each line must be in README as it is. Only the sizes are those of a real disk. */
#include "tests/scenarios/small_cluster.h"

#include <stdio.h>
#include <stdlib.h>

#include "daemon/ctl/monitor/status_text.h"
#include "daemon/status/managed_json.h"

/* The names come from corosync, not from the core. */
static const char NODE_LIST[] =
    "[{'node': 1, 'name': 'node1'}, {'node': 2, 'name': 'node2'}, {'node': 3, 'name': 'node3'}]";

static char readme[65536];

/* The path of leg 1, as the administrator would see it. */
static void assert_in_readme(struct small_cluster *cluster, const char *path)
{
	struct core_status *status = status_of(cluster, 1);
	struct status_mirror *mirror = &status->mirrors[0];
	char *text, *rest, line[512];
	struct json_object *object;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	mirror->size_bytes = UINT64_C(1) << 40;
	(void)snprintf(mirror->legs[1].path, sizeof(mirror->legs[1].path), "%s", path);
	object = managed_status_json(status);
	json_object_object_add(object, "node_list", json_tokener_parse(NODE_LIST));
	status_text_print(out, object, (time_t)mirror->trouble.since_s + 3600);
	assert_int_equal(fclose(out), 0);
	rest = text;
	for (char *next; (next = strsep(&rest, "\n")) != NULL && *next != '\0';) {
		(void)snprintf(line, sizeof(line), "\n  %s\n", next);
		if (strstr(readme, line) == NULL)
			fail_msg("README lacks this line:%s%s\n%s", line, next, rest == NULL ? "" : rest);
	}
	free(text);
	json_object_put(object);
	core_status_free(status);
}

static void a_disk_dies(void **state)
{
	struct small_cluster *cluster = cluster_new(true);

	(void)state;
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		activate(cluster, node);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	health_is(cluster, 1, "AD");
	pass_ms(cluster, 3000);
	assert_in_readme(cluster, "/dev/sdb");
	cluster_free(cluster);
}

int main(int argc, char *argv[])
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_disk_dies)};
	FILE *file = argc == 2 ? fopen(argv[1], "re") : NULL;

	(void)setenv("TZ", "UTC-4", 1);
	(void)setenv("COLUMNS", "98", 1);
	if (file == NULL || fread(readme, 1, sizeof(readme) - 1, file) == 0)
		return 1;
	(void)fclose(file);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
