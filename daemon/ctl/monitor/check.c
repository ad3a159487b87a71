/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <inttypes.h>
#include <string.h>

#include "common/shell_word.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/leg_status.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/monitor/status_text.h"
#include "daemon/ctl/monitor/watch.h"
#include "protocol/local/usable.h"
#include "protocol/timeouts.h"

const char *health_word(enum health health)
{
	static const char *const words[] = {"OK", "WARNING", "CRITICAL", "UNKNOWN"};

	return words[health];
}

/* --- a mirror of either kind --- */

static bool has_state(struct json_object *mirror, const char *state)
{
	return strcmp(member_text(mirror, "state"), state) == 0;
}

/*
 * While a mirror is activated or deactivated, its legs may be unknown, and their disks closed. Only the owner
 * of an external table knows whether an incomplete leg is a move or a repair.
 */
static bool has_known_legs(struct json_object *mirror)
{
	return !is_external_log(mirror) && !has_state(mirror, "joining");
}

/* A leg that is built beside two legs in sync, as in a planned move, costs no redundancy. */
static bool legs_are_well(struct json_object *mirror)
{
	const struct legs legs = legs_decode(mirror);

	return leg_set_count(legs_in_sync(&legs)) >= LEGS_MIN && legs_failed(&legs) == 0;
}

enum health check_mirror_health(struct json_object *mirror)
{
	if (has_state(mirror, "failed") || member_number(mirror, "lost_writes_s") != 0)
		return HEALTH_CRITICAL;
	/* A routine resync, such as that of a dead node's regions, has no advice, and is no warning. */
	if ((has_known_legs(mirror) && !legs_are_well(mirror)) || *member_text(mirror, "help") != '\0' ||
	    member_number(mirror, "unusable_spares") > 0)
		return HEALTH_WARNING;
	if (member_number(mirror, "unreadable_regions") > 0)
		return HEALTH_WARNING;
	return member_number(mirror, "mismatched_regions") > 0 ? HEALTH_WARNING : HEALTH_OK;
}

static void remark_print(FILE *out, const char *text)
{
	if (*text != '\0')
		fprintf(out, "; %s", text);
}

/* A mirror that has failed gets no count, because its outage matters more. */
static void redundancy_print(FILE *out, struct json_object *mirror)
{
	const struct legs legs = legs_decode(mirror);
	unsigned in_sync = leg_set_count(legs_in_sync(&legs));

	if (!has_known_legs(mirror) || in_sync == legs.count || has_state(mirror, "failed"))
		return;
	if (in_sync < LEGS_MIN)
		fputs(", no redundancy", out);
	else
		fprintf(out, ", still redundant with %u of %u legs", in_sync, legs.count);
}

/* "data degraded, no redundancy: leg 1 is out. Next: ..." */
void check_mirror_print(FILE *out, struct json_object *mirror)
{
	const char *text = member_text(mirror, "text"), *help = member_text(mirror, "help");
	uint64_t wait_ms = member_number(mirror, "oldest_wait_ms");
	uint64_t mismatched = member_number(mirror, "mismatched_regions");
	uint64_t unreadable = member_number(mirror, "unreadable_regions");
	char advice[REPAIR_ADVICE_BYTES];

	fprintf(out, "%s %s", log_title(mirror), member_text(mirror, "state"));
	redundancy_print(out, mirror);
	if (wait_ms >= IO_OUTAGE_S * UINT64_C(1000))
		fprintf(out, ", I/O has waited for %" PRIu64 " s", wait_ms / 1000);
	if (member_flag(mirror, "io_errors"))
		fputs(", I/O fails", out);
	if (mismatched > 0)
		fprintf(out, ", verify found %" PRIu64 " differing region%s", mismatched,
			mismatched == 1 ? "" : "s");
	if (unreadable > 0)
		fprintf(out, ", verify could read %s in %" PRIu64 " region%s", no_leg_text(mirror),
			unreadable, unreadable == 1 ? "" : "s");
	if (*text != '\0')
		fprintf(out, ": %s", text);
	if (*help != '\0')
		fprintf(out, ". Next: %s", help);
	else if (mismatched > 0 || (unreadable > 0 && is_external_log(mirror)))
		fprintf(out, ". Next: %s", repair_advice(mirror, advice));
	else if (unreadable > 0 && can_be_verified(mirror))
		fprintf(out, ". Next: mirrorlogctl verify %s --list", log_title(mirror));
	if (member_number(mirror, "lost_writes_s") != 0)
		fprintf(out, "; " LOST_WRITES_TEXT ". Next: " LOST_WRITES_ADVICE, log_title(mirror));
	remark_print(out, member_text(mirror, "re_add_failure"));
	remark_print(out, member_text(mirror, "spare_failure"));
	if (member_number(mirror, "unusable_spares") > 0)
		fprintf(out, "; %s. Next: %s", member_text(mirror, "spare_text"),
			member_text(mirror, "spare_help"));
}

bool check_is_usable(struct json_object *mirror)
{
	return mirror_state_is_usable(member_text(mirror, "state"),
				      is_standby(mirror) && array_count(member(mirror, "writers")) == 0);
}

/* --- the node --- */

enum health check_node_health(struct json_object *status)
{
	return *member_text(status, "text") != '\0' || member_flag(status, "records_unwritable")
		   ? HEALTH_WARNING
		   : HEALTH_OK;
}

/* A daemon that is starting always says in its text what it waits for. */
void check_node_print(FILE *out, struct json_object *status)
{
	const char *text = member_text(status, "text"), *help = member_text(status, "help");

	fputs(text, out);
	if (*help != '\0')
		fprintf(out, ". Next: %s", help);
	if (member_flag(status, "records_unwritable"))
		fprintf(out, "%s" RECORDS_TEXT ". Next: " RECORDS_ADVICE, *text != '\0' ? "; " : "");
}

/* --- the mirror that the command names --- */

/* Refused tables can share a UUID with a running one, so the entry that is usable comes first. */
static struct json_object *find_named(struct json_object *status, const char *name)
{
	struct json_object *logs = member(status, "logs"), *found = status_mirror(status, name);

	if (found != NULL)
		return found;
	for (size_t i = 0; i < array_count(logs); i++) {
		struct json_object *log = json_object_array_get_idx(logs, i);

		if (log_is_called(log, name) && (found == NULL || check_is_usable(log)))
			found = log;
	}
	return found;
}

static void inactive_print(FILE *out, struct json_object *status, const char *name, bool is_recorded)
{
	struct json_object *refused = member(status, "refused");

	fprintf(out, "%s is not active on this node", name);
	if (member_flag(status, "starting")) {
		fputs(", because mirrorlogd is starting", out);
		return;
	}
	for (size_t i = 0; i < array_count(refused); i++) {
		struct json_object *refusal = json_object_array_get_idx(refused, i);

		if (strcmp(member_text(refusal, "name"), name) != 0 &&
		    strcmp(member_text(refusal, "uuid"), name) != 0)
			continue;
		fprintf(out, ". Its activation was refused: %s", member_text(refusal, "text"));
		return;
	}
	if (is_recorded)
		fprintf(out, ". Next: pcs status, or without Pacemaker: mirrorlogctl activate %s",
			shell_word(name, "NAME").text);
	else
		fputs(". Next: load an external table with dmsetup or LVM. For a managed mirror: "
		      "mirrorlogctl scan",
		      out);
}

/* Says why a mirror that has not failed is not usable. */
static void unusable_print(FILE *out, struct json_object *mirror)
{
	const char *name = log_title(mirror), *text = member_text(mirror, "text");
	const char *help = member_text(mirror, "help");

	if (is_external_log(mirror))
		fprintf(out, "the external table %s is not resumed on this node. Next: dmsetup info -c",
			name);
	else if (has_state(mirror, "joining"))
		fprintf(out, "%s is being activated or deactivated on this node%s%s%s%s", name,
			*text != '\0' ? ": " : "", text, *help != '\0' ? ". Next: " : "", help);
	else
		fprintf(
		    out,
		    "%s has no writer, so no node has its device. Next: pcs status, or without Pacemaker: "
		    "mirrorlogctl promote %s",
		    name, name);
}

/* Begins the line, and returns true, if `name` is not usable. A mirror that has failed is left to the common report. */
static bool named_print(FILE *out, struct json_object *status, const char *name, bool is_recorded)
{
	struct json_object *mirror = find_named(status, name);

	if (mirror != NULL && (check_is_usable(mirror) || has_state(mirror, "failed")))
		return false;
	fprintf(out, "%s: ", health_word(HEALTH_CRITICAL));
	if (mirror == NULL)
		inactive_print(out, status, name, is_recorded);
	else
		unusable_print(out, mirror);
	return true;
}

/* --- the line --- */

static enum health worst_of(struct json_object *mirrors, enum health worst)
{
	for (size_t i = 0; i < array_count(mirrors); i++) {
		enum health health = check_mirror_health(json_object_array_get_idx(mirrors, i));

		worst = health > worst ? health : worst;
	}
	return worst;
}

static void unhealthy_print(FILE *out, struct json_object *mirrors, const char **separator)
{
	for (size_t i = 0; i < array_count(mirrors); i++) {
		if (check_mirror_health(json_object_array_get_idx(mirrors, i)) == HEALTH_OK)
			continue;
		fputs(*separator, out);
		check_mirror_print(out, json_object_array_get_idx(mirrors, i));
		*separator = "; ";
	}
}

static void counts_print(FILE *out, struct json_object *status)
{
	struct json_object *mirrors = member(status, "mirrors");
	size_t logs = array_count(member(status, "logs")), joining = 0, standbys = 0;

	for (size_t i = 0; i < array_count(mirrors); i++) {
		struct json_object *mirror = json_object_array_get_idx(mirrors, i);

		if (has_state(mirror, "joining"))
			joining++;
		else
			standbys += is_standby(mirror);
	}
	fprintf(out, ": active mirrors: %zu", array_count(mirrors) - joining);
	if (standbys > 0)
		fprintf(out, " (%zu as a standby)", standbys);
	if (joining > 0)
		fprintf(out, ", joining: %zu", joining);
	if (logs > 0)
		fprintf(out, ", external logs: %zu", logs);
}

enum health check_print(FILE *out, struct json_object *status, const char *name, bool is_recorded)
{
	struct json_object *mirrors = member(status, "mirrors"), *logs = member(status, "logs");
	enum health worst = worst_of(logs, worst_of(mirrors, check_node_health(status)));
	const char *separator = ": ";

	if (name != NULL && named_print(out, status, name, is_recorded)) {
		worst = HEALTH_CRITICAL;
		separator = "; ";
	} else {
		fputs(health_word(worst), out);
	}
	unhealthy_print(out, mirrors, &separator);
	unhealthy_print(out, logs, &separator);
	if (check_node_health(status) != HEALTH_OK) {
		fputs(separator, out);
		check_node_print(out, status);
	}
	if (worst == HEALTH_OK)
		counts_print(out, status);
	fputc('\n', out);
	return worst;
}
