/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/online/consequences.h"

#include <stdio.h>

#include "daemon/ctl/online/legs.h"
#include "protocol/disk/ranking.h"

/* One step of the prediction. Its legs go by index. */
struct step {
	const char *name;
	const char *when; /* begins each line */
	const struct legs *legs;
	struct superblock before, after;
};

/* --- comparing --- */

/* LEGS if there is none. */
static unsigned tie_leg_of(const struct superblock *superblock)
{
	uint32_t tie = superblock->upkeep.settings.values[SETTING_TIE_LEG];

	return tie == 0 || tie > leg_set_count(superblock->listed) ? LEGS
								   : superblock_leg_of(superblock, tie - 1);
}

static void print_site(uint32_t nodes)
{
	const char *separator = (nodes & (nodes - 1)) == 0 ? "the site of node " : "the site of nodes ";

	if (nodes == 0)
		fputs("no site", stdout);
	for (node_id_t node = 1; node <= SLOTS_MAX; node++) {
		if ((nodes >> (node - 1) & 1) == 0)
			continue;
		printf("%s%u", separator, node);
		separator = ",";
	}
}

static const char *disk_of(const struct step *step, unsigned index)
{
	const struct uuid *disk = &step->after.legs[index].disk;

	for (const struct leg *leg = step->legs->items; leg < step->legs->items + step->legs->count; leg++)
		if (uuid_equal(&leg->disk, disk))
			return *leg->device != '\0' ? leg->device : "a missing disk";
	return "the new disk";
}

static void compare_redundancy(const struct step *step, const struct leg_change *change)
{
	leg_set_t in_sync = superblock_in_sync(&step->after);

	if (leg_set_count(in_sync) == 1 &&
	    (change->state == LEG_OUT || in_sync != superblock_in_sync(&step->before)))
		printf("%s%s has no redundancy: only %s is in sync. Next: mirrorlogctl status %s\n",
		       step->when, step->name, disk_of(step, leg_set_first(in_sync)), step->name);
}

static void compare_numbers(const struct step *step)
{
	for (unsigned number = 0; number < leg_set_count(step->after.listed); number++) {
		unsigned leg = superblock_leg_of(&step->after, number);

		if (leg < LEGS && superblock_number_of(&step->before, leg) != number)
			printf("%sleg %u (%s) gets the number %u\n", step->when,
			       superblock_number_of(&step->before, leg), disk_of(step, leg), number);
	}
}

static uint32_t nodes_with_data(const struct superblock *superblock)
{
	uint32_t nodes = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		nodes |= leg_set_has(superblock_in_sync(superblock), leg) ? superblock_site(superblock, leg)
									  : 0;
	return nodes;
}

static void compare_sites(const struct step *step)
{
	uint32_t deprived = nodes_with_data(&step->before) & ~nodes_with_data(&step->after);

	if (deprived == 0)
		return;
	fputs(step->when, stdout);
	print_site(deprived);
	puts(" has no leg in sync, and so cannot continue alone or win a tie");
}

static void compare_source(const struct step *step)
{
	uint32_t from = superblock_site(&step->before, step->before.source),
		 to = superblock_site(&step->after, step->after.source);

	if (from == to)
		return;
	printf("%sthe source moves from ", step->when);
	print_site(from);
	printf(" to %s at ", disk_of(step, step->after.source));
	print_site(to);
	putchar('\n');
}

static void compare_data(const struct step *step, const struct leg_change *change)
{
	if (change->state == LEG_OUT && step->after.source != step->before.source &&
	    ranking_source_is_irreplaceable(&step->before))
		printf("the legs were known to differ, and applications now read the data of %s\n",
		       disk_of(step, step->after.source));
}

static void compare_tie(const struct step *step)
{
	unsigned from = tie_leg_of(&step->before), to = tie_leg_of(&step->after);

	if (from == to)
		return;
	if (to == LEGS) {
		printf("%sno site is set to win a tie any more. To choose one: mirrorlogctl set %s --tie-leg "
		       "LEG\n",
		       step->when, step->name);
		return;
	}
	printf("%sthe tie passes to %s at ", step->when, disk_of(step, to));
	print_site(superblock_site(&step->after, to));
	putchar('\n');
}

/* --- predicting --- */

static void end_replacement(struct superblock *superblock, unsigned changed)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		leg_set_t replaced = superblock->legs[leg].replaces;
		struct leg_change removal = {.wanted = true, .state = LEG_OUT, .removes = true};

		if ((replaced & ranking_due_for_removal(superblock)) == 0 ||
		    !leg_set_has(replaced | leg_bit(leg), changed))
			continue;
		removal.leg = leg_set_first(replaced);
		superblock_apply(superblock, &removal, 0, false);
	}
}

static void take_step(struct step *step, const struct leg_change *change)
{
	step->before = step->after;
	superblock_apply(&step->after, change, 0, false);
	end_replacement(&step->after, change->leg);
	compare_numbers(step);
	compare_source(step);
	compare_data(step, change);
	compare_tie(step);
	compare_sites(step);
	compare_redundancy(step, change);
}

void consequences_print(const char *name, const struct legs *legs, struct leg_change change)
{
	struct step step = {.name = name, .when = "", .legs = legs, .after = legs_superblock(legs)};

	change.wanted = true;
	change.leg = superblock_leg_of(&step.after, change.leg);
	if (change.replaces != 0)
		change.replaces = leg_bit(legs->items[leg_set_first(change.replaces)].index);
	/* The daemon has accepted the change, so the legs have changed since its status. */
	if (change.leg == LEGS || superblock_kept(&step.after, &change) == 0)
		return;
	take_step(&step, &change);
	if (change.state != LEG_BUILDING)
		return;
	step.when = "after the rebuild, ";
	change.state = LEG_GOOD;
	take_step(&step, &change);
}
