/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/dm/examiner.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <sys/sysmacros.h>

#include "daemon/core/external/external.h"
#include "daemon/port/dm/helper.h"
#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/leg_letters.h"

struct query {
	LIST_ENTRY(query) entry;
	struct examiner *examiner;
	uint64_t token;
	struct target_layout target;
	struct helper *helper;
};

struct examiner {
	struct port_config config;
	LIST_HEAD(, query) queries;
};

static void on_answer(void *context, const char *answer)
{
	struct query *query = context;
	const char *text;
	struct external_examination result = {.error = *answer == '\0' ? -EIO : helper_error(answer, &text)};

	if (result.error == 0)
		result.error = leg_letters_parse(answer, &query->target, &result.letters);
	LIST_REMOVE(query, entry);
	event_sink_post(&query->examiner->config.sink,
			&(struct event){.type = EVENT_EXAMINED, .token = query->token, .examined = &result});
	free(query);
}

void examiner_perform(struct examiner *examiner, const struct effect *effect)
{
	const struct target_layout *target = effect->examine;
	struct query *query = port_alloc(sizeof(*query));
	char place[64];
	const struct helper_request request = {.arguments = {"examine", place},
					       .lock_fd = -1,
					       .answered_fn = on_answer,
					       .context = query};

	(void)snprintf(place, sizeof(place), "%" PRIu32 ":%" PRIu32 ":%" PRIu64, target->device.major,
		       target->device.minor, target->start_sector);
	*query = (struct query){.examiner = examiner, .token = effect->token, .target = *target};
	LIST_INSERT_HEAD(&examiner->queries, query, entry);
	query->helper = helper_run(&examiner->config, &request);
}

struct examiner *examiner_new(const struct port_config *config)
{
	struct examiner *examiner = port_alloc(sizeof(*examiner));

	examiner->config = *config;
	return examiner;
}

void examiner_free(struct examiner *examiner)
{
	if (examiner == NULL)
		return;
	for (struct query *query = LIST_FIRST(&examiner->queries), *next; query != NULL; query = next) {
		next = LIST_NEXT(query, entry);
		helper_forget(query->helper);
		free(query);
	}
	free(examiner);
}

/* --- the table helper --- */

int examiner_serve(const char *place)
{
	char line[MIRROR_LINE_BYTES];
	struct device_id device;
	uint64_t sector;
	int error;

	if (sscanf(place, "%" SCNu32 ":%" SCNu32 ":%" SCNu64, &device.major, &device.minor, &sector) != 3)
		return -EINVAL;
	error = dm_read_target(makedev(device.major, device.minor), sector, "mirror", DM_LINE_STATUS, line,
			       sizeof(line));
	if (error == 0)
		(void)puts(line);
	return error;
}
