/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/dm/health.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/queue.h>
#include <unistd.h>

#include "daemon/port/dm/helper.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/open_mirrors.h"

#define TICK_NS		    UINT64_C(1000000000)
#define EVENTS_OF_EXISTENCE 0x10000 /* so that no removal is cancelled out by a few events */

/* An event does not name its device, so all mirrors are checked. When many recover together there are events all the time. A
 * pause of this length for each mirror follows a check, which keeps their share of the CPU constant. */
#define PAUSE_PER_WATCH_NS UINT64_C(500000)

/* A mirror whose events count. */
struct watch {
	LIST_ENTRY(watch) entry;
	char name[MIRROR_NAME_BYTES];
	uint32_t events; /* of device-mapper for this mirror, when it was last asked about */
	bool asking;	 /* because of an event */
	struct mirror_health letters;
	uint64_t serial;     /* of the question that they answer */
	uint64_t plan_token; /* of the plan that is being carried out; 0: none */
	bool is_deferring;   /* see health_plan_begins() */
};

/* A question to the table helper, until it is answered. */
struct question {
	LIST_ENTRY(question) entry;
	struct health *health;
	char name[MIRROR_NAME_BYTES]; /* of the mirror; empty: which ones stand? */
	uint64_t token;		      /* 0: asked because of an event */
	struct helper *helper;	      /* NULL: it failed, and the next tick asks again */
	uint64_t serial;	      /* grows with each start of a helper */
	bool failed, was_refused;
};

struct health {
	struct port_config config;
	int control_fd; /* readable after an event of any device; -1: no events, so each tick asks */
	qb_loop_timer_handle timer;
	qb_loop_timer_handle pause_timer; /* not 0: the loop does not poll control_fd */
	uint64_t last_serial;
	LIST_HEAD(, watch) watches;
	LIST_HEAD(, question) questions;
};

/* --- events of device-mapper --- */

/* Neither request waits for anything. */
static int control_ask(int control_fd, unsigned long request, const char *name, uint32_t *ret_events)
{
	struct dm_ioctl block = {.version = {DM_VERSION_MAJOR, 0, 0}, .data_size = sizeof(block)};
	int result;

	snprintf(block.name, sizeof(block.name), "%s", name);
	result = ioctl(control_fd, request, &block);
	*ret_events = block.event_nr;
	return result;
}

/* Differs after each event of the mirror's devices, and when one of them is gone. */
static uint32_t events_count(const struct health *health, const char *name)
{
	static const char *const suffixes[] = {"", LOGGED_SUFFIX, FLUSH_SUFFIX, READER_SUFFIX, DIRECT_SUFFIX};
	char device[DM_NAME_LEN];
	uint32_t sum = 0, events;

	for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++) {
		snprintf(device, sizeof(device), "%s%s", name, suffixes[i]);
		if (control_ask(health->control_fd, DM_DEV_STATUS, device, &events) == 0)
			sum += events + EVENTS_OF_EXISTENCE;
	}
	return sum;
}

static void control_close(struct health *health)
{
	if (health->control_fd < 0)
		return;
	if (health->pause_timer != 0)
		(void)qb_loop_timer_del(health->config.loop, health->pause_timer);
	else
		(void)qb_loop_poll_del(health->config.loop, health->control_fd);
	close(health->control_fd);
	health->control_fd = -1;
}

static void watch_look(struct health *health, struct watch *watch);
static size_t watches_look(struct health *health);
static void control_poll(void *context);

static int32_t control_dispatch(int32_t fd, int32_t revents, void *context)
{
	struct health *health = context;
	uint64_t pause_ns;
	uint32_t unused;

	(void)revents;
	/* Wait for the next event before looking, so that none is missed. */
	if (control_ask(fd, DM_DEV_ARM_POLL, "", &unused) != 0) {
		log_write(LOG_WARNING,
			  "the kernel does not report events of device-mapper (%s): asking every second",
			  strerror(errno));
		control_close(health);
	}
	pause_ns = watches_look(health) * PAUSE_PER_WATCH_NS;
	if (health->control_fd < 0)
		return 0;
	(void)qb_loop_poll_del(health->config.loop, fd);
	if (qb_loop_timer_add(health->config.loop, QB_LOOP_MED, pause_ns, health, control_poll,
			      &health->pause_timer) != 0)
		abort(); /* out of memory; see port_alloc() */
	return 0;
}

static void control_poll(void *context)
{
	struct health *health = context;

	health->pause_timer = 0;
	if (qb_loop_poll_add(health->config.loop, QB_LOOP_MED, health->control_fd, POLLIN, health,
			     control_dispatch) != 0)
		abort(); /* out of memory; see port_alloc() */
}

/* Not at start: device-mapper may get its module with the first mirror. */
static void control_open(struct health *health)
{
	if (health->control_fd >= 0 || health->config.table_helper != NULL)
		return;
	health->control_fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
	if (health->control_fd >= 0)
		control_poll(health);
}

/* --- answers --- */

static const char *next_line(const char *line)
{
	line += strcspn(line, "\n");
	return *line == 0 ? line : line + 1;
}

static bool has_name(const struct standing_mirror *mirrors, size_t count, const char *name)
{
	while (count > 0 && strcmp(mirrors[count - 1].name, name) != 0)
		count--;
	return count > 0;
}

static bool has_mirror(const struct standing_mirror *mirrors, size_t count, const struct uuid *id)
{
	while (count > 0 && !uuid_equal(&mirrors[count - 1].mirror, id))
		count--;
	return count > 0;
}

/* A mirror has a line for each of its upper devices. Returns whether one of them has, or lacks, that one-letter word. */
static bool any_line(const char *answer, const char *uuid, char letter, bool has)
{
	const char word[] = {' ', letter};

	for (const char *line = answer; *line != 0; line = next_line(line)) {
		const char *words;

		if (strncmp(line, uuid, strlen(uuid)) != 0)
			continue;
		words = line + strlen(uuid) + 1;
		words += strcspn(words, " \n");
		if ((memmem(words, strcspn(words, "\n"), word, sizeof(word)) != NULL) == has)
			return true;
	}
	return false;
}

static struct device_number leg_disk_of(const char *line, unsigned leg)
{
	const char word[] = {' ', 'd', (char)('0' + leg), '='};
	const char *found = memmem(line, strcspn(line, "\n"), word, sizeof(word));
	struct device_number disk;
	char *end;

	if (found == NULL)
		return (struct device_number){0};
	disk.major = (uint32_t)strtoul(found + sizeof(word), &end, 10);
	disk.minor = *end == ':' ? (uint32_t)strtoul(end + 1, NULL, 10) : 0;
	return disk;
}

static void standing_post(struct health *health, const char *answer)
{
	struct event event = {.type = EVENT_STANDING, .standing.listing = answer};
	struct standing_mirror *mirrors;
	struct open_mirror *former;
	struct bytes_writer *notes;
	size_t lines = 0, former_count = open_mirrors_read(health->config.run_dir, &former);
	char (*names)[MIRROR_NAME_BYTES];

	for (const char *line = answer; *line != 0; line = next_line(line))
		lines++;
	mirrors = port_alloc((lines + former_count + 1) * sizeof(*mirrors));
	names = port_alloc((lines + 1) * sizeof(*names));
	for (const char *line = answer; *line != 0; line = next_line(line)) {
		struct standing_mirror *mirror = &mirrors[event.standing.count];
		char uuid[UUID_TEXT_BYTES];

		mirror->name = names[event.standing.count];
		mirror->stands = true;
		if (sscanf(line, "%36s %63s", uuid, names[event.standing.count]) != 2 ||
		    !uuid_from_text(uuid, &mirror->mirror) ||
		    has_mirror(mirrors, event.standing.count, &mirror->mirror))
			continue;
		for (unsigned leg = 0; leg < LEGS; leg++) {
			mirror->leg_runs[leg] = !any_line(answer, uuid, (char)('0' + leg), false);
			mirror->leg_disks[leg] = leg_disk_of(line, leg);
		}
		mirror->lacks_top = !any_line(answer, uuid, 't', true);
		mirror->is_suspended = any_line(answer, uuid, 's', true);
		event.standing.count++;
	}
	/* Another program may have renamed a device since. */
	for (size_t i = 0; i < former_count; i++)
		for (size_t j = 0; j < event.standing.count; j++)
			if (uuid_equal(&mirrors[j].mirror, &former[i].id))
				mirrors[j].name = former[i].name;
	for (size_t i = 0; i < former_count; i++)
		if (!has_name(mirrors, event.standing.count, former[i].name))
			mirrors[event.standing.count++] = (struct standing_mirror){.mirror = former[i].id,
										   .name = former[i].name};
	for (size_t i = 0; i < former_count; i++)
		for (size_t j = 0; j < event.standing.count; j++)
			if (uuid_equal(&mirrors[j].mirror, &former[i].id)) {
				memcpy(mirrors[j].receipts, former[i].receipts, sizeof(former[i].receipts));
				mirrors[j].generation = former[i].generation;
				mirrors[j].service = former[i].service;
			}
	notes = port_alloc((event.standing.count + 1) * sizeof(*notes));
	for (size_t i = 0; i < event.standing.count; i++) {
		mirrors[i].handed_over = open_mirror_take_over(health->config.run_dir, &mirrors[i].mirror,
							       &notes[i]);
		mirrors[i].note = (struct handover_note){.bytes = notes[i].bytes, .size = notes[i].size};
	}
	event.standing.mirrors = mirrors;
	event_sink_post(&health->config.sink, &event);
	for (size_t i = 0; i < event.standing.count; i++)
		bytes_writer_fini(&notes[i]);
	free(notes);
	free(former);
	free(names);
	free(mirrors);
}

static void health_post(struct health *health, const char *name, uint64_t token, struct mirror_health letters)
{
	struct event event = {.type = EVENT_HEALTH,
			      .token = token,
			      .health = {.name = name, .letters = letters}};

	event_sink_post(&health->config.sink, &event);
}

/* See daemon/tables/query.h. */
static struct mirror_health letters_parse(const char *answer)
{
	struct mirror_health letters = {0};
	size_t count = strcspn(answer, " \n"), rest = strcspn(answer + count, "\n");

	if (count < LEGS_MIN || count > LEGS || (rest != 0 && rest != 1 + sizeof(letters.reader)))
		return letters;
	for (unsigned leg = 0; leg < count; leg++)
		if (answer[leg] != '-')
			letters.legs[leg] = answer[leg];
	if (rest != 0)
		memcpy(letters.reader, answer + count + 1, sizeof(letters.reader));
	return letters;
}

static bool has_legs(const struct mirror_health *letters)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (letters->legs[leg] != 0)
			return true;
	return false;
}

/* --- questions --- */

static struct watch *watch_find(struct health *health, const char *name)
{
	struct watch *watch;

	LIST_FOREACH (watch, &health->watches, entry) {
		if (strcmp(watch->name, name) == 0)
			return watch;
	}
	return NULL;
}

static void watch_free(struct watch *watch)
{
	LIST_REMOVE(watch, entry);
	free(watch);
}

static void question_free(struct question *question)
{
	if (question->helper != NULL)
		helper_forget(question->helper);
	LIST_REMOVE(question, entry);
	free(question);
}

/* Returns false when nothing has to be told. */
static bool watch_answer(struct health *health, const struct question *question,
			 struct mirror_health *letters)
{
	struct watch *watch = watch_find(health, question->name);
	bool changed;

	if (watch == NULL)
		return true;
	/* Helpers run side by side. An old answer that hid an error would leave the kernel's writes queued for ever. */
	if (question->serial < watch->serial)
		*letters = watch->letters;
	else
		watch->serial = question->serial;
	changed = memcmp(&watch->letters, letters, sizeof(*letters)) != 0;
	watch->letters = *letters;
	if (question->token == 0) {
		watch->asking = false;
		watch->is_deferring = !changed && watch->plan_token != 0;
	}
	if (!has_legs(letters))
		watch_free(watch);
	/* Without events the question was asked for no reason. */
	return changed || question->token != 0 || health->control_fd >= 0;
}

/*
 * The daemon cannot take over the single device of release 0.2 (hazard S7). It then takes over nothing, and reads
 * no request of the kernel, because a reply would fail the device's writes. The next tick asks again.
 */
static bool refuses_listing(struct question *question, const char *answer)
{
	char name[DM_NAME_LEN];

	for (const char *line = answer; *line != 0; line = next_line(line)) {
		if (sscanf(line, HELPER_SINGLE_DEVICE "%127s", name) != 1)
			continue;
		if (!question->was_refused)
			log_write(LOG_ERR,
				  "%s is still loaded as release 0.2 created it, so this daemon serves no "
				  "mirror. Next: upgrade through 0.7, or return to the previous release and "
				  "upgrade with the mirrors stopped",
				  name);
		question->was_refused = true;
		return true;
	}
	return false;
}

static void question_answered(void *context, const char *answer)
{
	struct question *question = context;
	struct health *health = question->health;
	struct watch *watch;
	const char *text;

	question->helper = NULL;
	if (helper_error(answer, &text) != 0) {
		if (!question->failed)
			log_write(LOG_ERR, "cannot ask device-mapper about its mirrors: %s. Trying again",
				  text);
		question->failed = true;
		return;
	}
	if (*question->name == 0) {
		if (refuses_listing(question, answer))
			return;
		standing_post(health, answer);
	} else {
		struct mirror_health letters = letters_parse(answer);

		if (watch_answer(health, question, &letters))
			health_post(health, question->name, question->token, letters);
	}
	/* There may have been events since the question was asked. */
	watch = watch_find(health, question->name);
	if (watch != NULL && health->control_fd >= 0)
		watch_look(health, watch);
	question_free(question);
}

static void question_run(struct question *question)
{
	struct helper_request request = {
	    .arguments = {"standing"},
	    .lock_fd = -1,
	    .answered_fn = question_answered,
	    .context = question,
	};

	if (*question->name != 0) {
		request.arguments[0] = "health";
		request.arguments[1] = question->name;
	}
	question->serial = ++question->health->last_serial;
	question->helper = helper_run(&question->health->config, &request);
}

static void question_ask(struct health *health, const char *name, uint64_t token)
{
	struct question *question = port_alloc(sizeof(*question));

	question->health = health;
	question->token = token;
	snprintf(question->name, sizeof(question->name), "%s", name);
	LIST_INSERT_HEAD(&health->questions, question, entry);
	question_run(question);
}

/* Ask about the mirror if it had an event, and always where there are no events. */
static void watch_look(struct health *health, struct watch *watch)
{
	uint32_t events;

	if (watch->asking || watch->is_deferring)
		return;
	events = events_count(health, watch->name);
	if (health->control_fd >= 0 && events == watch->events)
		return;
	watch->events = events;
	watch->asking = true;
	question_ask(health, watch->name, 0);
}

/* Returns the number of mirrors. */
static size_t watches_look(struct health *health)
{
	struct watch *watch;
	size_t count = 0;

	LIST_FOREACH (watch, &health->watches, entry) {
		watch_look(health, watch);
		count++;
	}
	return count;
}

static void watch_catch_up(struct health *health, struct watch *watch)
{
	if (!watch->is_deferring)
		return;
	watch->is_deferring = false;
	watch_look(health, watch);
}

static void tick(void *context)
{
	struct health *health = context;
	struct question *question;
	struct watch *watch;

	LIST_FOREACH (question, &health->questions, entry) {
		if (question->helper == NULL)
			question_run(question);
	}
	LIST_FOREACH (watch, &health->watches, entry)
		watch_catch_up(health, watch);
	if (health->control_fd < 0)
		watches_look(health);
	if (qb_loop_timer_add(health->config.loop, QB_LOOP_LOW, TICK_NS, health, tick, &health->timer) != 0)
		abort(); /* out of memory; see port_alloc() */
}

/* --- the port --- */

struct health *health_new(const struct port_config *config)
{
	struct health *health = port_alloc(sizeof(*health));

	health->config = *config;
	health->control_fd = -1;
	question_ask(health, "", 0);
	tick(health);
	return health;
}

void health_perform(struct health *health, const struct effect *effect)
{
	struct watch *watch = watch_find(health, effect->health);

	control_open(health);
	if (watch == NULL) {
		watch = port_alloc(sizeof(*watch));
		snprintf(watch->name, sizeof(watch->name), "%s", effect->health);
		watch->events = events_count(health, watch->name);
		LIST_INSERT_HEAD(&health->watches, watch, entry);
	}
	question_ask(health, effect->health, effect->token);
}

void health_plan_begins(struct health *health, const struct effect *effect)
{
	struct watch *watch = watch_find(health, effect->tables->name);

	if (watch != NULL)
		watch->plan_token = effect->token;
}

void health_plan_ended(struct health *health, uint64_t token)
{
	struct watch *watch;

	LIST_FOREACH (watch, &health->watches, entry) {
		if (watch->plan_token != token)
			continue;
		watch->plan_token = 0;
		watch_catch_up(health, watch);
	}
}

void health_free(struct health *health)
{
	if (health == NULL)
		return;
	(void)qb_loop_timer_del(health->config.loop, health->timer);
	control_close(health);
	while (!LIST_EMPTY(&health->questions))
		question_free(LIST_FIRST(&health->questions));
	while (!LIST_EMPTY(&health->watches))
		watch_free(LIST_FIRST(&health->watches));
	free(health);
}
