/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `simulate advice STORY...` has an owner (owner.h) follow the statuses that occur in these stories, at once and again if they last.
 * It fails unless the owner has taken every action of every advice in daemon/core/managed/condition.c.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/core/managed/condition.h"
#include "tests/sim/owner.h"
#include "tests/sim/script.h"

#define LOOK_NS (250 * MS)
#define REPEATS 3 /* situations for each advice, unless an action is left or the story is in advice/ */
#define ROWS	((unsigned)CONDITIONS_END + (unsigned)ADVICE_END)

/* A condition with its default advice, or an alternative advice. */
static struct row {
	char text[ADVICE_BYTES]; /* empty: it has no advice */
	char help[STATUS_TEXT_BYTES];
	bool is_shown; /* a condition also counts with an alternative advice */
	action_set_t named, taken;
	unsigned situations;
	const char *story; /* the last in which it was followed */
	node_mask_t nodes; /* on which it was followed there */
} rows[ROWS];

static const char *story_path;
static struct row *shown; /* by the last status */
static unsigned complaints;

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's --wrap gives these names
void __real_condition_describe(const struct context *context, struct condition condition,
			       struct status_trouble *trouble);
void __wrap_condition_describe(const struct context *context, struct condition condition,
			       struct status_trouble *trouble);

static struct row *row_of(struct condition condition)
{
	return &rows[condition.advice == ADVICE_DEFAULT ? (unsigned)condition.code
							: (unsigned)CONDITIONS_END + condition.advice];
}

static void list_row(const struct context *context, struct condition condition)
{
	struct status_trouble trouble;

	condition.node = context->node;
	condition.detail = "DETAIL";
	condition.remedy = "REMEDY";
	__real_condition_describe(context, condition, &trouble);
	if (!condition_has_advice(condition))
		return;
	owner_join(&trouble, row_of(condition)->text);
	memcpy(row_of(condition)->help, trouble.help, sizeof(trouble.help));
}

/* The first mirror that has a status also lends its name and legs to the list of all texts. */
void __wrap_condition_describe(const struct context *context, struct condition condition,
			       struct status_trouble *trouble)
{
	static bool is_listed;

	if (story_path != NULL && !is_listed && context_is_active(context)) {
		for (unsigned code = 0; code < CONDITIONS_END; code++)
			list_row(context, CONDITION((enum condition_code)code));
		for (unsigned advice = ADVICE_DEFAULT + 1; advice < ADVICE_END; advice++)
			list_row(context, CONDITION(CONDITION_NONE, .advice = (enum advice)advice));
		is_listed = true;
	}
	rows[condition.code].is_shown = row_of(condition)->is_shown = true;
	shown = condition_has_advice(condition) ? row_of(condition) : NULL;
	__real_condition_describe(context, condition, trouble);
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

static void conclude(struct step *step, struct row *row, const char *place)
{
	row->named |= step->verdict->named;
	row->taken |= step->verdict->taken;
	if (step->verdict->complaint[0] != '\0') {
		(void)fprintf(stderr, "%s: %s\n", place, step->verdict->complaint);
		complaints++;
	}
	owner_free_verdict(step->verdict);
}

static bool follow_if_it_lasts(const struct step *hasty)
{
	const struct row *before = shown;
	struct step step = *hasty;
	char text[ADVICE_BYTES];

	owner_wait(step.sim, ADVICE_CALM_NS);
	shown = NULL;
	step.is_hasty = !advice_is_calm(step.sim);
	if (owner_read_status(&step, text) && shown == before)
		owner_follow(&step, text);
	return true;
}

static bool follow_at_once(const struct step *step)
{
	char text[ADVICE_BYTES];

	(void)owner_read_status(step, text);
	owner_follow(step, text);
	return true;
}

static bool is_about_advice(void)
{
	return strstr(story_path, ".story") != NULL;
}

static void look_at(struct sim *sim, unsigned node)
{
	struct step step = {.sim = sim,
			    .node = node,
			    .text = "",
			    .sentence = "",
			    .command = "status",
			    .is_hasty = true,
			    .is_thorough = true};
	char text[ADVICE_BYTES];
	struct row *row;

	shown = NULL;
	if (!owner_read_status(&step, text) || shown == NULL ||
	    sim->nodes[node].paused_until_ns > sim->now_ns)
		return;
	row = shown;
	if (row->story != story_path)
		row->nodes = 0;
	if ((row->nodes & mask_of(node)) != 0 ||
	    (row->situations >= REPEATS && row->named == row->taken && !is_about_advice()))
		return;
	row->story = story_path;
	row->nodes |= mask_of(node);
	row->situations++;
	printf("%9.4f  node %u: %s\n", (double)sim->now_ns / 1e9, node, text);
	step.verdict = owner_new_verdict();
	(void)owner_try(&step, follow_at_once);
	(void)owner_try(&step, follow_if_it_lasts);
	conclude(&step, row, story_path);
}

static void drive(struct sim *sim)
{
	while (!sim->finished) {
		owner_wait(sim, is_about_advice() ? 1 : LOOK_NS);
		for (unsigned node = 1; node <= sim->node_count; node++)
			look_at(sim, node);
	}
}

static void judge_row(struct row *row)
{
	static struct sim nobody;
	struct step step = {.sim = &nobody, .verdict = owner_new_verdict()};
	action_set_t taken = 0;
	unsigned situations = 0;

	owner_read(&step, row->text);
	conclude(&step, row, "condition.c");
	/* The simulator's disks have no cache that one node could have alone. That advice names nothing to run. */
	if (row == &rows[CONDITION_INCOHERENT] && row->named == 0)
		return;
	for (const struct row *same = rows; same < rows + ROWS; same++) {
		if (same != row && (row->help[0] == '\0' || strcmp(same->help, row->help) != 0))
			continue;
		taken |= same->taken;
		situations += same->situations;
	}
	if (!row->is_shown || situations == 0) {
		(void)fprintf(stderr, "no story shows: %s\n", row->text);
		complaints++;
		return;
	}
	MASK_FOREACH (action, row->named & ~taken) {
		(void)fprintf(stderr, "no story lets the owner follow `%s` in: %s\n",
			      owner_action_words(action), row->text);
		complaints++;
	}
}

int advice_tour_main(int argc, char **argv)
{
	unsigned texts = 0, situations = 0;

	for (int i = 1; i < argc; i++) {
		struct script script;

		story_path = argv[i];
		if (script_read(&script, story_path) != 0)
			return 2;
		script.drive = drive;
		script.from_ns = NEVER;
		if (script_run(&script, false) != 0) {
			(void)fprintf(stderr, "%s fails\n", story_path);
			complaints++;
		}
	}
	for (struct row *row = rows; row < rows + ROWS; row++) {
		if (row->text[0] == '\0')
			continue;
		judge_row(row);
		texts++;
		situations += row->situations;
	}
	(void)fprintf(stderr, "%u texts of advice, %u situations, %u complaints\n", texts, situations,
		      complaints);
	return texts == 0 || complaints > 0;
}
