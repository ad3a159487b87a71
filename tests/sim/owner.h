/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An owner who takes advice literally. owner.c reads a text as a list of steps, and tries each in a forked copy of the simulation,
 * so it does not disturb the run. The copy keeps the checks of the data, which judge from the simulator's own record.
 */
#ifndef TESTS_SIM_OWNER_H
#define TESTS_SIM_OWNER_H

#include "tests/sim/sim.h"

#define ADVICE_BYTES	(2 * STATUS_TEXT_BYTES + 16)
#define ADVICE_CALM_NS	(35 * SECOND) /* corosync, fencing and the daemons have drawn their conclusions */
#define OWNER_ANSWER_NS (20 * SECOND)

typedef uint64_t action_set_t; /* by bit of an action's number */

/* Shared with the copies. */
struct verdict {
	char complaint[1024]; /* empty: none */
	bool is_loss;
	action_set_t named,
	    taken; /* the actions that change something, and those whose trial has reached its end */
};

/* One step in a text of advice. */
struct step {
	struct sim *sim;
	unsigned node, mirror; /* where to take it */
	unsigned reader;       /* the machine that has shown the text */
	unsigned named;	       /* the machine that the text has named last, by this ID: */
	node_id_t named_id;
	const char *text, *sentence, *command;
	bool is_hasty;	  /* the situation is still changing, so the command may be refused */
	bool is_thorough; /* all faults end afterwards, and all nodes read the mirror */
	struct verdict *verdict;
};

struct action {
	const char *words;
	/* Returns false if the condition that the text states does not hold. NULL: the action only looks. */
	bool (*take)(const struct step *step);
};

/* Both lists end with NULL words. */
extern const struct action OWNER_COMMANDS[], OWNER_CHORES[];

/* owner.c */
struct verdict *owner_new_verdict(void);
void owner_free_verdict(struct verdict *verdict);
/* Judges only the words: each command is known, and one that discards data says so first. */
void owner_read(const struct step *given, const char *text);
void owner_follow(const struct step *given, const char *text);
/* Returns true if the action has reached its end, or has lost data after a warning. */
bool owner_try(const struct step *step, bool (*action)(const struct step *));
void owner_complain(const struct step *step, const char *what, const char *detail);
/* True if the step's sentence has these words before the step. */
bool owner_was_told(const struct step *step, const char *words);
const char *owner_action_words(unsigned number);
void owner_wait(struct sim *sim, uint64_t ns);
void owner_join(const struct status_trouble *trouble, char ret_text[ADVICE_BYTES]);
/* The text and help of the mirror's status. Returns false if the daemon does not list the mirror. */
bool owner_read_status(const struct step *step, char ret_text[ADVICE_BYTES]);

/* owner_commands.c */
bool owner_follow_refused_activation(const struct step *step);

/* owner_chores.c */
void owner_end_faults(const struct step *step);

/* advice.c */
bool advice_is_calm(struct sim *sim);

/* advice_tour.c */
int advice_tour_main(int argc, char **argv); /* returns the exit status */

#endif
