/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/node/refusals.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/memory.h"
#include "daemon/core/managed/node/records.h"
#include "daemon/core/timers.h"

struct refusal {
	LIST_ENTRY(refusal) entry;
	/*
	 * The legs whose disks the attempts to activate the mirror have lacked from `since_ns` to `until_ns`;
	 * 0 if a node has used the mirror since.
	 */
	leg_set_t missing;
	uint64_t since_ns, until_ns;
	uint64_t failed_ns;
	/*
	 * If the disks that the refused activation has found were known to have all of the mirror's writes,
	 * this field is the version number (generation) of their superblock; otherwise 0.
	 */
	uint64_t current_in;
	/*
	 * What the status shows about the refused activation. The text is empty until the first attempt to
	 * activate has ended.
	 */
	struct status_refusal status;
};

void refusals_fini(struct host *host)
{
	for (struct refusal *refusal = LIST_FIRST(&host->refusals), *next; refusal != NULL; refusal = next) {
		next = LIST_NEXT(refusal, entry);
		free(refusal);
	}
}

static bool is_shown(const struct refusal *refusal, uint64_t now_ns)
{
	return *refusal->status.text != '\0' &&
	       (!uuid_is_zero(&refusal->status.mirror) || now_ns < refusal->failed_ns + STALL_NS);
}

/*
 * Returns the mirror's entry in the list of refused activations, and adds one if necessary. `mirror` is zero
 * if the activation named a mirror that this node does not know. Each such name needs its own entry, so an
 * entry with a zero UUID is reused only when the status no longer shows it.
 */
static struct refusal *find_or_add(struct host *host, const struct uuid *mirror)
{
	struct refusal *refusal;

	LIST_FOREACH (refusal, &host->refusals, entry)
		if (uuid_equal(&refusal->status.mirror, mirror) &&
		    (!uuid_is_zero(mirror) || !is_shown(refusal, host->now_ns)))
			return refusal;
	refusal = memory_new(sizeof(*refusal));
	refusal->status.mirror = *mirror;
	LIST_INSERT_HEAD(&host->refusals, refusal, entry);
	return refusal;
}

uint64_t refusals_note_missing(struct host *host, const struct uuid *mirror, leg_set_t missing,
			       bool is_new_attempt)
{
	struct refusal *refusal = find_or_add(host, mirror);

	if (refusal->until_ns == 0 || (is_new_attempt && ((missing & ~refusal->missing) != 0 ||
							  host->now_ns > refusal->until_ns + REFRESH_NS)))
		refusal->since_ns = host->now_ns;
	refusal->missing = missing;
	refusal->until_ns = host->now_ns;
	return refusal->since_ns;
}

static void withdraw_named(struct host *host, const char *name)
{
	struct refusal *refusal;

	LIST_FOREACH (refusal, &host->refusals, entry)
		if (strcmp(refusal->status.name, name) == 0)
			refusal->status.text[0] = '\0';
}

void refusals_note(struct host *host, const struct status_refusal *status, uint64_t current_in)
{
	struct refusal *refusal;

	withdraw_named(host, status->name);
	refusal = find_or_add(host, &status->mirror);
	refusal->status = *status;
	refusal->failed_ns = host->now_ns;
	refusal->current_in = current_in;
}

void refusals_note_failure(struct host *host, const struct uuid *mirror, const char *name, const char *why)
{
	struct status_refusal status = {.mirror = *mirror, .at_s = host->wall_s, .visible_data = "unknown"};
	const struct node_record *known = records_named(host, name);

	(void)snprintf(status.name, sizeof(status.name), "%s", name);
	(void)snprintf(status.text, sizeof(status.text), "%s", why);
	if (uuid_is_zero(mirror) && !uuid_from_text(name, &status.mirror) && known != NULL)
		status.mirror = known->mirror;
	/*
	 * The status shows a refused activation with a UUID until that mirror is activated, but one without a
	 * UUID only for a while. So drop the UUID if this node has no record of that mirror, or knows another
	 * mirror by the same name. Such a UUID may be mistyped or foreign, and never be activated here.
	 */
	if (known != NULL ? !uuid_equal(&known->mirror, &status.mirror)
			  : records_of(host, host->config.node, &status.mirror) == NULL)
		status.mirror = (struct uuid){0};
	status.is_unknown = uuid_is_zero(mirror) && uuid_is_zero(&status.mirror);
	refusals_note(host, &status, 0);
}

static bool has_ended(const struct host *host, const struct uuid *mirror)
{
	const struct node_record *own = records_of(host, host->config.node, mirror);

	return own != NULL && horizon_is_ended(&own->horizon);
}

void refusals_check(struct host *host, const struct node_record *record, bool is_renewal)
{
	struct refusal *refusal;

	if (horizon_is_ended(&record->horizon) && !has_ended(host, &record->mirror)) {
		refusals_forget(host, &record->mirror, "");
		return;
	}
	LIST_FOREACH (refusal, &host->refusals, entry) {
		if (!uuid_equal(&refusal->status.mirror, &record->mirror))
			continue;
		if (is_renewal)
			refusal->missing = 0;
		if (refusal->current_in != 0 &&
		    (record->generation > refusal->current_in || record->decision > refusal->current_in))
			refusal->status.text[0] = '\0';
	}
}

void refusals_forget(struct host *host, const struct uuid *mirror, const char *name)
{
	struct refusal *refusal = find_or_add(host, mirror);

	withdraw_named(host, name);
	LIST_REMOVE(refusal, entry);
	free(refusal);
}

void refusals_describe(const struct host *host, uint64_t now_ns, struct core_status *status)
{
	const struct refusal *refusal;
	size_t count = 0;

	LIST_FOREACH (refusal, &host->refusals, entry)
		count++;
	if (count == 0)
		return;
	status->refusals = memory_new(count * sizeof(*status->refusals));
	LIST_FOREACH (refusal, &host->refusals, entry)
		if (is_shown(refusal, now_ns))
			status->refusals[status->refusal_count++] = refusal->status;
}
