/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/owner.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/sim/machines.h"

#define WARNING "to accept the loss of"
#define IO_NS	(3 * SECOND)

struct verdict *owner_new_verdict(void)
{
	struct verdict *verdict = mmap(NULL, sizeof(*verdict), PROT_READ | PROT_WRITE,
				       MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (verdict == MAP_FAILED)
		abort();
	return verdict;
}

void owner_free_verdict(struct verdict *verdict)
{
	(void)munmap(verdict, sizeof(*verdict));
}

void owner_complain(const struct step *step, const char *what, const char *detail)
{
	if (step->verdict->complaint[0] == '\0')
		(void)snprintf(step->verdict->complaint, sizeof(step->verdict->complaint),
			       "node %u: `%.50s` %s: %.200s. The advice: %s", step->node, step->command, what,
			       detail, step->text);
}

void owner_join(const struct status_trouble *trouble, char ret_text[ADVICE_BYTES])
{
	(void)sprintf(ret_text, "%s%s%s", trouble->text,
		      *trouble->help == '\0' ? "" : ". Next: ", trouble->help);
}

bool owner_read_status(const struct step *step, char ret_text[ADVICE_BYTES])
{
	const struct sim *sim = step->sim;
	const struct core *core = sim->nodes[step->node].core;
	struct core_status *status = core == NULL ? NULL : core_status_new(core, sim->now_ns);
	bool listed = false;

	ret_text[0] = '\0';
	for (size_t i = 0; status != NULL && i < status->mirror_count; i++) {
		const struct status_mirror *mirror = &status->mirrors[i];

		if (strcmp(mirror->name, sim->mirrors[step->mirror].name) != 0)
			continue;
		listed = true;
		owner_join(&mirror->trouble, ret_text);
	}
	core_status_free(status);
	return listed;
}

/* --- the copy --- */

void owner_wait(struct sim *sim, uint64_t ns)
{
	for (uint64_t end_ns = sim->now_ns + ns; sim->now_ns < end_ns && !sim->finished;)
		sim_step(sim);
}

bool owner_was_told(const struct step *step, const char *words)
{
	const char *found = strcasestr(step->sentence, words);

	return found != NULL && found < step->command;
}

/* Only the checks of the data count in the copy. The others assume faults that end, and an owner who mends them. */
bool owner_try(const struct step *step, bool (*action)(const struct step *))
{
	struct sim *sim = step->sim;
	jmp_buf failure;
	int status;
	pid_t pid;

	(void)fflush(stdout);
	pid = fork();
	if (pid == 0) {
		static bool has_ended;

		sim->is_trial = true;
		sim->options.faults &= 1u << FAULT_MISTAKE;
		fault_disarm(sim);
		sim->hold_from_ns = sim->now_ns;
		sim->hold_until_ns = NEVER;
		sim->failure = &failure;
		if (!sim->options.trace && !step->is_thorough)
			(void)close(STDOUT_FILENO);
		if (setjmp(failure) == 0) {
			has_ended = action(step);
		} else if (sim->failure_class != FAILURE_DATA) {
			printf("`%.30s` ends early: %s\n", step->command, sim->failure_text);
		} else {
			has_ended = owner_was_told(step, WARNING);
			if (!has_ended && step->verdict->complaint[0] == '\0') {
				step->verdict->is_loss = true;
				owner_complain(step, "loses data", sim->failure_text);
			}
		}
		(void)fflush(stdout);
		_exit(has_ended ? 0 : 1);
	}
	if (pid < 0 || waitpid(pid, &status, 0) != pid)
		abort();
	if (!WIFEXITED(status))
		owner_complain(step, "crashes", "");
	return status == 0;
}

/* Each node that has the device writes one block, or reads all. */
static void use_mirror(const struct step *step, enum kernel_bio_type type)
{
	struct sim *sim = step->sim;
	unsigned regions = sim->mirrors[step->mirror].watched_count;

	for (unsigned node = 1; node <= sim->node_count; node++)
		for (unsigned i = 0; i < regions && sim->nodes[node].up; i++)
			if (sim_is_mounted(&sim->nodes[node].devices[step->mirror]) &&
			    (type == KERNEL_READ || i == regions - 1 - node % regions))
				(void)users_io(sim, node, step->mirror, i, type);
	owner_wait(sim, IO_NS);
}

/* --- reading --- */

static const struct action *action_of(unsigned number)
{
	unsigned commands = 0;

	while (OWNER_COMMANDS[commands].words != NULL)
		commands++;
	return number < commands ? &OWNER_COMMANDS[number] : &OWNER_CHORES[number - commands];
}

const char *owner_action_words(unsigned number)
{
	return action_of(number)->words;
}

static bool begins(const char *text, const char *words)
{
	return strncasecmp(text, words, strlen(words)) == 0;
}

/* The number of the action that begins there, or -1. */
static int action_at(const char *text)
{
	for (unsigned number = 0; action_of(number)->words != NULL; number++)
		if (begins(text, action_of(number)->words))
			return (int)number;
	return -1;
}

/* That of the reader's cluster, or else one outside it. */
static unsigned machine_with_id(const struct step *step)
{
	unsigned machine = machines_owner(step->sim, step->reader, step->named_id);

	for (unsigned other = 1; other <= step->sim->node_count && machine == 0; other++)
		if (step->sim->nodes[other].up && step->sim->nodes[other].node_id == step->named_id)
			machine = other;
	return machine;
}

/* Moves to the next word. "There" is the node that was named last, and a sentence with "Then" continues the previous one. */
static bool next_word(struct step *step)
{
	const char *at = step->command;

	if (begins(at, "node ") && at[5] >= '1' && at[5] <= '9') {
		step->named_id = (node_id_t)strtoul(at + 5, NULL, 10);
		step->named = machine_with_id(step);
		if (at >= step->text + 3 && begins(at - 3, "on "))
			step->node = step->named;
	} else if (begins(at, "there:")) {
		step->node = step->named;
	} else if (begins(at, "here:") || begins(at, "Next") || begins(at, "DLM:") || begins(at, "exist:")) {
		step->node = step->reader;
	}
	at += strcspn(at, " `");
	if (*at == '\0')
		return false;
	step->command = at + 1;
	if (at > step->text && at[-1] == '.' && !begins(at, " Then"))
		step->sentence = step->command;
	return true;
}

static struct step first_word(const struct step *given, const char *text, unsigned reader)
{
	struct step step = *given;

	step.text = step.sentence = step.command = text;
	step.reader = step.node = step.named = reader;
	return step;
}

static bool has_option(const char *command, const char *option)
{
	const char *found = strstr(command, option), *end = strstr(command, ". ");

	return found != NULL && (end == NULL || found < end);
}

/* The simulator cannot show the loss for all of these, because it has neither `keep` nor file systems. */
static bool discards_data(const char *command)
{
	return begins(command, "mirrorlogctl keep ") || begins(command, "mirrorlogctl accept-block ") ||
	       begins(command, "dd ") ||
	       (begins(command, "mirrorlogctl ") && !begins(command, "mirrorlogctl deactivate ") &&
		has_option(command, " --force"));
}

/* In advice, a colon introduces a command or a condition for one. */
static bool must_be_action(const struct step *step)
{
	const char *next = strstr(step->text, "Next");

	if (begins(step->command, "mirrorlogctl "))
		return true;
	return next != NULL && step->command > next + strlen("Next: ") && step->command[-2] == ':';
}

void owner_read(const struct step *given, const char *text)
{
	struct step step = first_word(given, text, given->node);

	do {
		int number = action_at(step.command);

		if (number < 0 && must_be_action(&step))
			owner_complain(&step, "is unknown to the owner", "add it to an owner_*.c");
		if (number >= 0 && action_of((unsigned)number)->take != NULL)
			given->verdict->named |= UINT64_C(1) << number;
		if (discards_data(step.command) && !owner_was_told(&step, WARNING))
			owner_complain(&step, "discards data", "the words \"" WARNING "\" must come first");
	} while (next_word(&step));
}

/* --- following --- */

static bool take(const struct step *step)
{
	sim_trace(step->sim, step->node, "trial of the advice: %s", step->command);
	return action_of((unsigned)action_at(step->command))->take(step);
}

static bool changes_something(const char *text)
{
	return action_at(text) >= 0 && action_of((unsigned)action_at(text))->take != NULL;
}

/* A step after "then" or "once" first needs the one that has begun last. */
static bool take_in_order(const struct step *step)
{
	struct step previous = {.command = NULL}, first = previous;

	for (struct step word = first_word(step, step->text, step->reader); word.command < step->command;
	     (void)next_word(&word)) {
		if (changes_something(word.command))
			previous = word;
		if (word.command >= step->sentence &&
		    (begins(word.command, "then") || begins(word.command, "once")))
			first = previous;
	}
	if (first.command != NULL && !take_in_order(&first))
		return false;
	return take(step);
}

static bool take_and_compare(const struct step *step)
{
	if (!take_in_order(step))
		return false;
	use_mirror(step, KERNEL_WRITE);
	if (step->is_thorough)
		owner_end_faults(step);
	use_mirror(step, KERNEL_READ);
	return true;
}

void owner_follow(const struct step *given, const char *text)
{
	struct step step = first_word(given, text, given->node);

	owner_read(given, text);
	do {
		if (given->verdict->complaint[0] == '\0' && changes_something(step.command) &&
		    owner_try(&step, take_and_compare))
			given->verdict->taken |= UINT64_C(1) << action_at(step.command);
	} while (next_word(&step));
}
