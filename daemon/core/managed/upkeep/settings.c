/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/upkeep/settings.h"

#include <errno.h>
#include <stdlib.h>

#include "common/invariant.h"
#include "common/memory.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/upkeep/claim.h"
#include "daemon/core/timers.h"

#define SPARES_UNCHANGED (-1)

struct settings {
	const struct context *context;
	uint64_t command; /* the command that waits for the settings to be recorded; 0: none */
	uint64_t begun_ns;
	struct settings_change change;
	int32_t spares;
	/*
	 * The superblock's settings have differed from the requested ones during the command, so the command
	 * counts as a change.
	 */
	bool has_differed;
};

struct settings *settings_new(const struct context *context)
{
	struct settings *settings = memory_new(sizeof(*settings));

	settings->context = context;
	return settings;
}

void settings_free(struct settings *settings)
{
	free(settings);
}

static int32_t spares_after(const struct context *context, enum control_request_type type)
{
	int32_t spares = context->superblock.upkeep.settings.spares;

	if (type == CONTROL_SPARE_ADDED && spares < UINT8_MAX)
		return spares + 1;
	return type == CONTROL_SPARE_REMOVED && spares > 0 ? spares - 1 : SPARES_UNCHANGED;
}

const char *settings_start(struct settings *settings, const struct control_request *command, uint64_t token)
{
	const char *refusal = claim_refusal(settings->context);

	if (refusal != NULL)
		return refusal;
	if (settings->command != 0)
		return "the settings are being changed already. Repeat the command";
	INVARIANT(settings->command == 0 && context_is_active(settings->context) &&
		  settings->context->host->quorate);
	settings->command = token;
	settings->begun_ns = settings->context->host->now_ns;
	settings->change = command->settings;
	settings->has_differed = false;
	settings->spares = spares_after(settings->context, command->type);
	return NULL;
}

struct upkeep_settings settings_wanted(const struct settings *settings)
{
	struct upkeep_settings wanted = settings->context->superblock.upkeep.settings;

	if (settings->command == 0)
		return wanted;
	for (unsigned number = 0; number < SETTINGS_MAX; number++)
		if (settings->change.given[number])
			wanted.values[number] = settings->change.values[number];
	if (settings->spares != SPARES_UNCHANGED)
		wanted.spares = (uint8_t)settings->spares;
	return wanted;
}

/*
 * Returns a warning if the command assigns a node to a site although the mirror has no slot for that node;
 * otherwise an empty string. The command is not refused, because a script may give all mirrors the same
 * sites.
 */
static const char *slot_warning(const struct settings *settings)
{
	const struct context *context = settings->context;
	node_set_t beyond = 0;

	for (unsigned number = SETTING_LEG0_NODES; number < SETTING_LEG0_NODES + LEGS; number++)
		if (settings->change.given[number])
			beyond |= settings->change.values[number] &
				  ~node_set_up_to(context->superblock.slots);
	if (beyond == 0)
		return "";
	return effect_text(&context->host->effects,
			   "node %u cannot use %s, which was created for nodes 1 to %u",
			   node_set_first(beyond), context->name, context->superblock.slots);
}

bool settings_advance(struct settings *settings)
{
	const struct context *context = settings->context;
	struct upkeep_settings wanted;
	const char *obstacle;

	if (settings->command == 0)
		return false;
	wanted = settings_wanted(settings);
	settings->has_differed |= !upkeep_settings_are_equal(&wanted, &context->superblock.upkeep.settings);
	obstacle = rules_settings_obstacle(context, &wanted);
	if (obstacle != NULL && !rules_one_writer_is_requested(context))
		effect_answer(&context->host->effects, &settings->command, -EBUSY, obstacle);
	else if (!context_superblock_is_old(context) &&
		 upkeep_settings_are_equal(&wanted, &context->superblock.upkeep.settings))
		effect_answer_result(&context->host->effects, &settings->command, 0, slot_warning(settings),
				     result_of_success(settings->has_differed));
	else if (!context_is_active(context) ||
		 progress_has_timed_out(context, settings->begun_ns, COMMAND_NS))
		effect_answer_result(&context->host->effects, &settings->command, -EAGAIN,
				     "the settings were not recorded in time. Next: mirrorlogctl status",
				     RESULT(RESULT_UNDECIDED));
	INVARIANT(settings->command == 0 || context_is_active(context));
	return settings->command == 0;
}
