/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/upkeep/outage.h"

#include "common/printable.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"

/* Readers make the text printable. If that changed it, the record would be sent again for ever. */
static void set_text(char *field, size_t size_bytes, const char *text)
{
	field[0] = '\0';
	if (text != NULL)
		(void)printable(text, field, size_bytes);
}

void outage_record(const struct context *context, const struct heal *heal, struct record_outage *ret_record)
{
	/* The cause travels with the request, so all nodes have it when the leg goes out. */
	leg_set_t legs = superblock_failed(&context->superblock) |
			 leg_change_failing(change_request(context));

	ret_record->mirror = context->id;
	for (unsigned leg = 0; leg < LEGS; leg++)
		set_text(ret_record->causes[leg], OUTAGE_CAUSE_BYTES,
			 leg_set_has(legs, leg) ? disks_get(context, leg)->failure : NULL);
	set_text(ret_record->re_add_failure, OUTAGE_HEALING_BYTES, heal_failure(heal, HEAL_RE_ADD));
	set_text(ret_record->spare_failure, OUTAGE_HEALING_BYTES, heal_failure(heal, HEAL_SPARE));
}

const struct report *outage_witness(const struct context *context, unsigned leg)
{
	const struct report *witness = NULL;

	NODE_FOREACH (node, nodes_using(context) & nodes_others(context)) {
		const struct report *report = context_report(context, node);

		if (report->outage.causes[leg][0] != '\0' &&
		    (witness == NULL || node == disks_get(context, leg)->failed_by))
			witness = report;
	}
	return witness;
}

const char *outage_healing_failure(const struct context *context, enum heal_method method)
{
	NODE_FOREACH (node, nodes_using(context)) {
		const struct record_outage *outage = &context_report(context, node)->outage;
		const char *text = method == HEAL_RE_ADD ? outage->re_add_failure : outage->spare_failure;

		if (text[0] != '\0')
			return text;
	}
	return "";
}
