/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/upkeep/upkeep.h"

#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/change.h"

void upkeep_init(struct upkeep_parts *parts, const struct context *context, struct verify *verify,
		 struct visibility *visibility, const struct ballot *ballot)
{
	parts->context = context;
	parts->ballot = ballot;
	parts->settings = settings_new(context);
	parts->scrub = scrub_new(context, verify);
	parts->heal = heal_new(context, visibility);
	parts->spares = spares_new(context);
	parts->outage = outage_new();
}

void upkeep_fini(struct upkeep_parts *parts)
{
	outage_free(parts->outage);
	spares_free(parts->spares);
	heal_free(parts->heal);
	scrub_free(parts->scrub);
	settings_free(parts->settings);
}

bool upkeep_advance(const struct upkeep_parts *parts)
{
	outage_advance(parts->outage, parts->context);
	return settings_advance(parts->settings) || scrub_advance(parts->scrub) ||
	       heal_advance(parts->heal) || spares_advance(parts->spares);
}

struct record_upkeep upkeep_record(const struct upkeep_parts *parts)
{
	const struct context *context = parts->context;
	const struct leg_change *request = change_request(context);
	struct upkeep_settings settings = settings_wanted(parts->settings);
	const struct verify_result verify = scrub_result(parts->scrub);
	const struct flaws *flaws = scrub_flaws_to_record(parts->scrub);
	struct record_upkeep record = {.mirror = context->id,
				       .claims = {[TASK_HEAL] = heal_claims(parts->heal),
						  [TASK_VERIFY] = scrub_claims(parts->scrub)},
				       .cancels_verify = scrub_cancels(parts->scrub)};

	/*
	 * While this node leads a ballot that limits a shared mirror to one writer, it broadcasts a request
	 * for that setting itself, because such a request keeps further nodes from becoming writers. The
	 * command that asked for the setting may fail or lose its daemon before the ballot ends
	 * (protocol/WRITER, rule 7).
	 */
	if (ballot_ends_sharing(parts->ballot))
		settings.values[SETTING_ONE_WRITER] = 1;
	if (!rules_all_know_one_writer(context) && !superblock_has_one_writer(&context->superblock))
		settings.values[SETTING_ONE_WRITER] = 0;
	if (spares_steady(parts->spares) > settings.spares)
		settings.spares = spares_steady(parts->spares);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(leg_change_failing(request), leg))
			record.causes[leg] = change_has_command(context) ? CAUSE_ADMINISTRATOR : CAUSE_ERROR;
	if (flaws != NULL) {
		record.has_flaws = true;
		record.flaws = *flaws;
	}
	if (flaws != NULL || !upkeep_settings_are_equal(&settings, &context->superblock.upkeep.settings) ||
	    !verify_results_are_equal(&verify, &context->superblock.upkeep.verify)) {
		record.generation = context->superblock.generation;
		record.settings = settings;
		record.verify = verify;
	}
	return record;
}
