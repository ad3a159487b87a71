/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/upkeep/outage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/memory.h"
#include "common/printable.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"

struct outage_memory {
	struct hearsay legs[LEGS];
	uint64_t mailed;
};

struct outage_memory *outage_new(void)
{
	return memory_new(sizeof(struct outage_memory));
}

void outage_free(struct outage_memory *memory)
{
	free(memory);
}

const struct hearsay *outage_hearsay(const struct outage_memory *memory, unsigned leg)
{
	return &memory->legs[leg];
}

uint64_t outage_mail_mark(const struct outage_memory *memory)
{
	return memory->mailed;
}

/*
 * Copy `text`, which may be NULL, in printable form into a field of the record that this node broadcasts.
 * Receivers make the text printable too. If that changed the text, the delivered record would never match
 * this node's own, and the node would send it again for ever.
 */
static void set_text(char *field, size_t size_bytes, const char *text)
{
	field[0] = '\0';
	if (text != NULL)
		(void)printable(text, field, size_bytes);
}

/*
 * Returns the broadcast state of another node that says why the leg has failed, preferably of the node that
 * requested the failure; NULL if there is none. With `takes_hearsay`, a node that only relays another node's
 * cause counts too.
 */
static const struct report *find_witness(const struct context *context, unsigned leg, bool takes_hearsay)
{
	const struct report *witness = NULL;

	NODE_FOREACH (node, nodes_using(context) & nodes_others(context)) {
		const struct report *report = context_report(context, node);
		const char *cause = report->outage.causes[leg];

		if (*cause != '\0' && (takes_hearsay || !leg_set_has(report->outage.relayed, leg)) &&
		    (witness == NULL || node == disks_get(context, leg)->failed_by))
			witness = report;
	}
	return witness;
}

static void listen_to(struct hearsay *heard, const struct context *context, unsigned leg)
{
	const struct report *witness = find_witness(context, leg, true);
	char text[2 * OUTAGE_CAUSE_BYTES];

	if (witness == NULL)
		return;
	(void)snprintf(text, sizeof(text), "node %u reports: %s", witness->node, witness->outage.causes[leg]);
	set_text(heard->text, sizeof(heard->text),
		 leg_set_has(witness->outage.relayed, leg) ? witness->outage.causes[leg] : text);
	heard->is_rejected = leg_set_has(witness->outage.rejected, leg);
}

void outage_advance(struct outage_memory *memory, const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t out = superblock_failed(superblock);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct hearsay *heard = &memory->legs[leg];
		bool is_lost = leg_set_has(out | leg_change_failing(&superblock->proposal), leg);

		if (!is_lost || (heard->since_s != 0 && heard->since_s != superblock->legs[leg].since_s))
			heard->text[0] = '\0';
		heard->since_s = leg_set_has(out, leg) ? superblock->legs[leg].since_s : 0;
		if (is_lost && heard->text[0] == '\0')
			listen_to(heard, context, leg);
	}
	NODE_FOREACH (node, nodes_using(context))
		outage_note_mail(memory, context_report(context, node)->outage.mailed);
}

void outage_note_mail(struct outage_memory *memory, uint64_t mark)
{
	memory->mailed = mark > memory->mailed ? mark : memory->mailed;
}

void outage_record(const struct outage_memory *memory, const struct context *context, const struct heal *heal,
		   struct record_outage *ret_record)
{
	/*
	 * Broadcast the cause as soon as this node requests the failure, so that all nodes have it when the
	 * leg is failed.
	 */
	leg_set_t out = superblock_failed(&context->superblock);
	leg_set_t legs = out | leg_change_failing(change_request(context));

	ret_record->mirror = context->id;
	ret_record->mailed = memory->mailed;
	ret_record->rejected = ret_record->relayed = 0;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct leg_disk *disk = disks_get(context, leg);
		const char *cause = leg_set_has(legs, leg) ? disk->failure : NULL;
		bool is_rejected = disk_health_rejection(&disk->health) != DISK_INTACT;

		if (cause == NULL && leg_set_has(out, leg) && memory->legs[leg].text[0] != '\0' &&
		    replica_is_complete(&context->host->replica) &&
		    find_witness(context, leg, false) == NULL) {
			cause = memory->legs[leg].text;
			is_rejected = memory->legs[leg].is_rejected;
			ret_record->relayed |= leg_bit(leg);
		}
		set_text(ret_record->causes[leg], OUTAGE_CAUSE_BYTES, cause);
		ret_record->rejected |= cause != NULL && is_rejected ? leg_bit(leg) : 0;
	}
	set_text(ret_record->re_add_failure, OUTAGE_HEALING_BYTES, heal_failure(heal, HEAL_RE_ADD));
	set_text(ret_record->spare_failure, OUTAGE_HEALING_BYTES, heal_failure(heal, HEAL_SPARE));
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
