/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compares tests/model with the running kernel. Usage: kernel DISK DISK, in a virtual machine without a daemon. It overwrites both.
 *
 * After each step, both must have sent the same log requests, completed the same steps with the same results, and written the same
 * data. The model is the only source of what is expected.
 */
#include <err.h>
#include <stdio.h>
#include <string.h>

#include "tests/contracts/kernel.h"

#define POLLS_MAX (60000 / REAL_POLL_MS)
/* So long the sides must stay equal. Where a step is pending, that outlasts the kernel's delayed wake-up. */
#define QUIET_POLLS	    2
#define QUIET_POLLS_PENDING (500 / REAL_POLL_MS)
#define TEXT_BYTES	    (3 * TRACE_BYTES)

/* clang-format off */
#define DO(action) {action, 0}
#define START(table) {LOAD, table}, DO(RESUME)
#define RELOAD(table) {LOAD, table}, DO(SUSPEND_NOFLUSH), DO(RESUME)
#define COPY_FAILS {UNSYNC, 1}, {OFFER_RESYNC, 1}, {BREAK, 1}, START(PLAIN)
#define STOP DO(STATUS), DO(SUSPEND), DO(REMOVE)

static const struct story {
	const char *name;
	struct step steps[STEPS_MAX];
} stories[] = {
	{"io", {START(PLAIN), {WRITE, 1}, {READ, 1}, {READ, 2}, DO(FLUSH), {DISCARD, 1}, DO(STATUS), DO(REMOVE)}},
	{"integrated-flush", {START(INTEGRATED_FLUSH), {WRITE, 1}, STOP}},
	{"inactive-tables", {START(PLAIN), {LOAD, PLAIN}, {LOAD, PLAIN}, DO(CLEAR), START(PLAIN), {LOAD, PLAIN}, DO(REMOVE)}},
	{"refused-table", {{REPLY_EIO, ULOG_CTR}, {LOAD, PLAIN}, DO(REMOVE)}},
	{"no-region-size", {{REPLY_EIO, ULOG_GET_REGION_SIZE}, {LOAD, PLAIN}, DO(REMOVE)}},
	{"suspended", {START(PLAIN), DO(SUSPEND_NOFLUSH), {WRITE, 1}, DO(RESUME), STOP}},
	{"frozen-leg", {START(PLAIN), {FREEZE, 1}, {WRITE, 1}, {READ, 2}, {MEND, 1}, STOP}},
	{"resync", {{UNSYNC, 1}, {OFFER_RESYNC, 1}, START(PLAIN), {WRITE, 1}, STOP}},
	{"resync-target-fails", {COPY_FAILS, STOP}},
	{"resync-source-fails", {{UNSYNC, 1}, {OFFER_RESYNC, 1}, {BREAK, 0}, START(PLAIN), STOP}},
	{"out-of-sync", {{UNSYNC, 1}, START(PLAIN), {READ, 1}, {WRITE, 1}, {WRITE, 2}, {BREAK, 0}, {READ, 1}, STOP}},
	{"remote-resync", {{UNSYNC, 1}, {REMOTE_BEGINS, 1}, START(PLAIN), {WRITE, 1}, {WRITE, 0}, {REMOTE_ENDS, 1}, STOP}},
	{"read-fails", {START(PLAIN), {BREAK, 0}, {READ, 1}, DO(STATUS), {BREAK, 1}, {READ, 1}, STOP}},
	{"write-fails", {START(PLAIN), {BREAK, 1}, {WRITE, 1}, {WRITE, 2}, STOP}},
	{"write-is-requeued", {START(PLAIN), {BREAK, 1}, {WRITE, 1}, {MEND, 1}, RELOAD(CORE_LOG), STOP}},
	{"all-legs-fail", {START(PLAIN), {BREAK, 0}, {BREAK, 1}, {WRITE, 1}, STOP}},
	{"flush-fails", {START(PLAIN), {BREAK, 1}, DO(FLUSH), {MEND, 1}, {WRITE, 1}, {WRITE, 1}, STOP}},
	{"discard-fails", {START(PLAIN), {BREAK, 1}, {DISCARD, 1}, STOP}},
	{"errors-ignored", {START(IGNORE_ERRORS), {BREAK, 0}, {WRITE, 1}, {MEND, 0}, {READ, 1}, {WRITE, 1}, STOP}},
	{"log-flush-fails", {START(PLAIN), {REPLY_EIO, ULOG_FLUSH}, {WRITE, 1}, STOP}},
	/* Rule B of protocol/EXTERNAL: after an error on the first leg, the reply 1 serves a read, and the reply 0 fails it. */
	{"read-after-missed-write", {START(IGNORE_ERRORS), {BREAK, 0}, {WRITE, 1}, {MEND, 0}, {READ, 2}, {UNSYNC, 2}, {READ, 2}, STOP}},
	/* Rule D: after a failed copy, the reply 0 holds a write. With the reply 1 it succeeds, or turns the letter S into D. */
	{"failed-copy-reply-0", {COPY_FAILS, {UNSYNC, 2}, {WRITE, 2}, STOP}},
	{"failed-copy-reply-1", {COPY_FAILS, {MEND, 1}, {WRITE, 2}, DO(STATUS), {BREAK, 1}, {WRITE, 3}, STOP}},
	/* Rule D: a failed FLUSH holds the write, so a dead leg keeps its A. */
	{"log-flush-hides-dead-leg", {START(PLAIN), {BREAK, 1}, {REPLY_EIO, ULOG_FLUSH}, {WRITE, 1}, STOP}},
	/* Rule G: the kernel writes a restored region to the first leg alone, although the letters are DA. */
	{"write-after-restore", {START(IGNORE_ERRORS), {BREAK, 0}, {WRITE, 1}, {MEND, 0}, {UNSYNC, 3}, {REMOTE_ENDS, 1}, {WRITE, 1}, STOP}},
	/* Rule I: with keep_log, a failed FLUSH ends this write and all later ones with EIO. */
	{"keep-log", {{UNSYNC, 1}, {REMOTE_BEGINS, 1}, START(KEEP_LOG), {WRITE, 1}, {REPLY_EIO, ULOG_FLUSH}, {REMOTE_ENDS, 1}, {WRITE, 2}, STOP}},
	/* Rule J: a failed FLUSH stops no write after the reply 0, and none without handle_errors. */
	{"log-flush-fails-reply-0", {{UNSYNC, 1}, START(PLAIN), {REPLY_EIO, ULOG_FLUSH}, {WRITE, 1}, STOP}},
	{"log-flush-is-ignored", {START(IGNORE_ERRORS), {BREAK, 1}, {REPLY_EIO, ULOG_FLUSH}, {WRITE, 1}, STOP}},
	{"mark-fails", {START(PLAIN), {REPLY_EIO, ULOG_MARK_REGION}, {WRITE, 1}, STOP}},
	{"query-fails", {START(PLAIN), {REPLY_EIO, ULOG_IN_SYNC}, {WRITE, 1}, STOP}},
	{"request-repeated", {START(PLAIN), {REPLY_EAGAIN, ULOG_IN_SYNC}, {DROP, ULOG_FLUSH}, {WRITE, 1}, STOP}},
	{"reconnect", {START(PLAIN), {REPLY_ESRCH, ULOG_IN_SYNC}, {WRITE, 1}, {REPLY_SHORT_ESRCH, ULOG_IN_SYNC}, {WRITE, 2}, STOP}},
	{"reconnect-fails", {START(PLAIN), {REPLY_ESRCH, ULOG_IN_SYNC}, {REPLY_EIO, ULOG_RESUME}, {WRITE, 1}, STOP}},
	{"core-log", {START(CORE_LOG), {WRITE, 0}, {BREAK, 1}, {WRITE, 1}, {MEND, 1}, DO(SUSPEND), DO(RESUME), STOP}},
	{"reader", {START(READER), {READ, 1}, {BREAK, 0}, {READ, 1}, {MEND, 0}, {READ, 1}, DO(STATUS), {BREAK, 1}, {READ, 1}, STOP}},
	{"stripe", {START(STRIPE), {WRITE, 0}, DO(STATUS), {BREAK, 0}, {WRITE, 1}, {MEND, 0}, {WRITE, 1}, DO(FLUSH), STOP}},
	/* Linux 6.1 and the model show this error in the status, and 6.12 does not. The daemon sends no flush there (hazard W2). */
	{"stripe-flush-fails", {START(STRIPE), {BREAK, 0}, DO(FLUSH), DO(REMOVE)}},
	{"stripe-discard-fails", {START(STRIPE), {BREAK, 0}, {DISCARD, 1}, STOP}},
};
/* clang-format on */

static void describe(const struct side *side, char ret_text[TEXT_BYTES])
{
	(void)snprintf(ret_text, TEXT_BYTES, "results %s, disks %s %s, health %s, requests%s, life cycle%s",
		       side->results, side->disks[0], side->disks[1], side->health, side->requests,
		       side->life_cycle);
}

static bool await_agreement(const struct side *model, struct side *real)
{
	unsigned equal = 0,
		 needed = strchr(model->results, RESULT_PENDING) != NULL ? QUIET_POLLS_PENDING : QUIET_POLLS;
	char wanted[TEXT_BYTES], found[TEXT_BYTES];

	describe(model, wanted);
	for (unsigned polls = 0; polls < POLLS_MAX && equal < needed; polls++) {
		real_poll(real);
		describe(real, found);
		equal = strcmp(wanted, found) == 0 ? equal + 1 : 0;
	}
	if (equal < needed)
		printf("not ok %s\n  model:  %s\n  kernel: %s\n", model->name, wanted, found);
	return equal == needed;
}

static void take(struct side *side, struct step step, unsigned number,
		 void (*take_fn)(struct side *, struct step, unsigned))
{
	side->requests[0] = side->life_cycle[0] = '\0';
	if (log_server_take(side, step))
		side->results[number] = RESULT_DONE;
	else
		take_fn(side, step, number);
}

static bool compare(const struct story *story)
{
	/* The disks differ, which shows where a read or a copy comes from. */
	struct side model = {.name = story->name, .disks = {"0000", "1111"}}, real = model;

	modelled_begin(&model);
	real_begin(&real);
	for (unsigned number = 0; story->steps[number].action != END; number++) {
		take(&model, story->steps[number], number, modelled_take);
		modelled_settle(&model);
		take(&real, story->steps[number], number, real_take);
		if (!await_agreement(&model, &real))
			return false;
	}
	printf("ok %s: results %s, disks %s %s, health %s\n", story->name, real.results, real.disks[0],
	       real.disks[1], real.health);
	return true;
}

int main(int argc, char **argv)
{
	bool agree = true;

	if (argc != 1 + DISKS)
		errx(2, "needs two disks, and overwrites them");
	setlinebuf(stdout);
	real_open(argv + 1);
	for (size_t i = 0; i < sizeof(stories) / sizeof(stories[0]); i++)
		agree = compare(&stories[i]) && agree;
	return agree ? 0 : 1;
}
