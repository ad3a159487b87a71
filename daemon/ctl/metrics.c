/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <inttypes.h>
#include <string.h>

#include "daemon/ctl/log_metrics.h"
#include "daemon/ctl/members.h"
#include "daemon/ctl/watch.h"

static void head_print(FILE *out, const char *name, const char *type, const char *help)
{
	fprintf(out, "# HELP mirrorlogd_%s %s\n# TYPE mirrorlogd_%s %s\n", name, help, name, type);
}

/* Names of mirrors, words of reasons and versions need no escapes in a label. */
static void node_metrics_print(FILE *out, struct json_object *status)
{
	head_print(out, "info", "gauge", "Version of the daemon.");
	fprintf(out, "mirrorlogd_info{version=\"%s\"} 1\n", member_text(status, "version"));
	head_print(out, "ready", "gauge", "The daemon is connected to the cluster.");
	fprintf(out, "mirrorlogd_ready %d\n", member_flag(status, "connected"));
	head_print(out, "quorate", "gauge", "This node has quorum.");
	fprintf(out, "mirrorlogd_quorate %d\n", member_flag(status, "quorate"));
	head_print(out, "copy_paused", "gauge", "An administrator has paused resync.");
	fprintf(out, "mirrorlogd_copy_paused %d\n", member_flag(status, "copy_paused"));
}

static void number_print(FILE *out, const char *name, struct json_object *mirror, uint64_t number)
{
	fprintf(out, "mirrorlogd_%s{mirror=\"%s\"} %" PRIu64 "\n", name, member_text(mirror, "name"), number);
}

static void size_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror, member_number(mirror, "size_bytes"));
}

static void out_of_sync_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror,
		     member_number(mirror, "dirty_regions") * member_number(mirror, "region_bytes"));
}

static void crash_resync_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror,
		     member_number(mirror, "own_marked_regions") * member_number(mirror, "region_bytes"));
}

static void legs_print(FILE *out, const char *name, struct json_object *mirror)
{
	struct json_object *legs = member(mirror, "legs");

	for (size_t i = 0; i < array_count(legs); i++) {
		struct json_object *leg = json_object_array_get_idx(legs, i);

		fprintf(out, "mirrorlogd_%s{mirror=\"%s\",leg=\"%zu\"} %d\n", name,
			member_text(mirror, "name"), i,
			strcmp(member_text(leg, "state"), "good") == 0 && *leg_fault(leg) == '\0');
	}
}

static void leg_waits_print(FILE *out, const char *name, struct json_object *mirror)
{
	struct json_object *waits = member(mirror, "leg_wait_ms");

	for (size_t i = 0; i < array_count(waits); i++) {
		uint64_t wait_ms = json_object_get_uint64(json_object_array_get_idx(waits, i));

		fprintf(out, "mirrorlogd_%s{mirror=\"%s\",leg=\"%zu\"} %" PRIu64 ".%03" PRIu64 "\n", name,
			member_text(mirror, "name"), i, wait_ms / 1000, wait_ms % 1000);
	}
}

static void failed_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror, strcmp(member_text(mirror, "state"), "failed") == 0);
}

static void mismatched_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror, member_number(mirror, "mismatched_regions"));
}

static void unreadable_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror, member_number(mirror, "unreadable_regions"));
}

static void verifying_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror,
		     member_flag(mirror, "verifying") || member(mirror, "verifying_node") != NULL);
}

static void verify_ended_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror, member_number(member(mirror, "last_verify"), "ended_s"));
}

static void verify_complete_print(FILE *out, const char *name, struct json_object *mirror)
{
	const char *result = member_text(member(mirror, "last_verify"), "result");

	number_print(out, name, mirror, strcmp(result, "complete") == 0 || strcmp(result, "repaired") == 0);
}

static void verify_different_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror, member_number(member(mirror, "last_verify"), "different_regions"));
}

static void complete_verify_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror, member_number(member(mirror, "last_verify"), "complete_s"));
}

static void usable_spares_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror, member_number(mirror, "usable_spares"));
}

static void unusable_spares_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror, member_number(mirror, "unusable_spares"));
}

static void oldest_wait_print(FILE *out, const char *name, struct json_object *mirror)
{
	uint64_t wait_ms = member_number(mirror, "oldest_wait_ms");

	fprintf(out, "mirrorlogd_%s{mirror=\"%s\"} %" PRIu64 ".%03" PRIu64 "\n", name,
		member_text(mirror, "name"), wait_ms / 1000, wait_ms % 1000);
}

static void waiting_print(FILE *out, const char *name, struct json_object *mirror)
{
	fprintf(out, "mirrorlogd_%s{mirror=\"%s\",reason=\"%s\"} %" PRIu64 "\n", name,
		member_text(mirror, "name"), member_text(mirror, "reason"),
		member_number(mirror, "waiting_requests"));
}

static void stranded_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror, member_number(mirror, "stranded_s"));
}

static void resynced_print(FILE *out, const char *name, struct json_object *mirror)
{
	number_print(out, name, mirror, member_number(mirror, "copied_bytes"));
}

static const struct {
	const char *name, *type, *help;
	void (*print_fn)(FILE *out, const char *name, struct json_object *mirror);
} mirror_metrics[] = {
    {"size_bytes", "gauge", "Size of the mirror.", size_print},
    {"out_of_sync_bytes", "gauge", "How much remains to be resynced, by any node.", out_of_sync_print},
    {"crash_resync_bytes", "gauge", "How much a crash of this node would add to that.", crash_resync_print},
    {"leg_up", "gauge", "The leg is good, and its disk works.", legs_print},
    {"leg_wait_seconds", "gauge", "How long the leg's disk has not answered this node.", leg_waits_print},
    {"failed", "gauge", "I/O on this node fails, or has waited for 10 seconds.", failed_print},
    {"mismatched_regions", "gauge", "Regions that the last verify found different and did not repair.",
     mismatched_print},
    {"unreadable_regions", "gauge", "Regions in which a verify could read neither leg.", unreadable_print},
    {"verifying", "gauge", "Some node is comparing the legs.", verifying_print},
    {"last_verify_timestamp_seconds", "gauge", "When the last verify ended; 0 if none has.",
     verify_ended_print},
    {"last_verify_complete", "gauge", "That verify was neither cancelled nor interrupted.",
     verify_complete_print},
    {"last_verify_different_regions", "gauge", "Regions that it found different, and that still are.",
     verify_different_print},
    {"last_complete_verify_timestamp_seconds", "gauge", "When the last complete verify ended; 0 if none has.",
     complete_verify_print},
    {"usable_spares", "gauge", "Spares that this node could use now.", usable_spares_print},
    {"unusable_spares", "gauge", "Spares that it could not use, or does not see.", unusable_spares_print},
    {"oldest_wait_seconds", "gauge", "How long the oldest I/O of this node has waited.", oldest_wait_print},
    {"stranded_seconds", "gauge",
     "How long I/O has been suspended here while another node serves the mirror.", stranded_print},
    {"waiting", "gauge", "Requests of this node's kernel that wait, and why.", waiting_print},
    {"resynced_bytes_total", "counter", "How much this daemon has copied.", resynced_print},
};

void metrics_print(FILE *out, struct json_object *status)
{
	struct json_object *mirrors = member(status, "mirrors");

	head_print(out, "up", "gauge", "The daemon answers.");
	fprintf(out, "mirrorlogd_up %d\n", status != NULL);
	if (status == NULL)
		return;
	node_metrics_print(out, status);
	for (size_t m = 0; m < sizeof(mirror_metrics) / sizeof(mirror_metrics[0]); m++) {
		head_print(out, mirror_metrics[m].name, mirror_metrics[m].type, mirror_metrics[m].help);
		for (size_t i = 0; i < array_count(mirrors); i++)
			mirror_metrics[m].print_fn(out, mirror_metrics[m].name,
						   json_object_array_get_idx(mirrors, i));
	}
	log_metrics_print(out, status);
}
