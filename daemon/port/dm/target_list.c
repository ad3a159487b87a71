/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/dm/target_list.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/port/dm/helper.h"
#include "daemon/port/system/log.h"

#define RETRY_NS CORE_NS_PER_S

struct target_list {
	struct port_config config;
	struct helper *helper; /* NULL: not running */
	bool failed;	       /* the last attempt; if no helper runs, the timer is armed */
	qb_loop_timer_handle retry_timer;
};

static const char *next_line(const char *line)
{
	line = strchrnul(line, '\n');
	return *line == '\0' ? line : line + 1;
}

struct mirror_target *target_list_parse(const char *listing, size_t *ret_count)
{
	struct mirror_target *targets;
	size_t lines = 0;

	for (const char *line = listing; *line != '\0'; line = next_line(line))
		lines++;
	targets = port_alloc((lines + 1) * sizeof(*targets));
	*ret_count = 0;
	for (const char *line = listing; *line != '\0'; line = next_line(line))
		if (mirror_target_parse(line, &targets[*ret_count]))
			++*ret_count;
	return targets;
}

static void on_retry(void *context)
{
	target_list_request(context);
}

static void on_answer(void *context, const char *answer)
{
	struct target_list *list = context;
	struct mirror_target *targets;
	const char *text;
	size_t count;

	list->helper = NULL;
	if (helper_error(answer, &text) != 0) {
		if (!list->failed)
			log_write(LOG_ERR,
				  "cannot list the tables of device-mapper: %.*s. Retrying once a second",
				  (int)strcspn(text, "\n"), text);
		list->failed = true;
		if (qb_loop_timer_add(list->config.loop, QB_LOOP_MED, RETRY_NS, list, on_retry,
				      &list->retry_timer) != 0)
			abort(); /* out of memory, as in port_alloc() */
		return;
	}
	list->failed = false;
	targets = target_list_parse(answer, &count);
	event_sink_post(&list->config.sink,
			&(struct event){.type = EVENT_TARGETS, .targets = {targets, count}});
	free(targets);
}

void target_list_request(struct target_list *list)
{
	const struct helper_request request = {.arguments = {"standing"},
					       .lock_fd = -1,
					       .answered_fn = on_answer,
					       .context = list};

	assert(list->helper == NULL);
	list->helper = helper_run(&list->config, &request);
}

struct target_list *target_list_new(const struct port_config *config)
{
	struct target_list *list = port_alloc(sizeof(*list));

	list->config = *config;
	return list;
}

void target_list_free(struct target_list *list)
{
	if (list == NULL)
		return;
	if (list->helper != NULL)
		helper_forget(list->helper);
	else if (list->failed)
		(void)qb_loop_timer_del(list->config.loop, list->retry_timer);
	free(list);
}
