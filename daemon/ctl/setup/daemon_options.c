/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: the daemon's options, as they are in its file, in effect here, and in effect on the other nodes. */
#include <stdlib.h>
#include <string.h>

#include "common/duration.h"
#include "common/memory.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/setup.h"
#include "daemon/port/system/defaults_file.h"
#include "protocol/timeouts.h"

#define EDIT_HELP "correct " DEFAULTS_FILE

/* --- the file --- */

static void on_fault(void *context, unsigned line, const char *text)
{
	(void)context;

	report_add("defaults-file", HEALTH_WARNING, report_format("%u", line), text,
		   "a setting is not what it seems to be", EDIT_HELP);
}

static uint64_t timeout_s(uint64_t option_ns, uint64_t default_s)
{
	if (option_ns == UINT64_MAX)
		return 0;
	return option_ns == 0 ? default_s : option_ns / NS_PER_S;
}

/* True if the file has options, and they are valid. */
static bool read_file(struct setup *setup)
{
	char program[] = "mirrorlogd", *text = defaults_file_get(DEFAULTS_FILE, "MIRRORLOGD_OPTIONS"),
	     *rest = text;
	char **words = memory_new((strlen(text) + 2) * sizeof(*words));
	struct options options;
	int count = 0;

	for (char *word = program; word != NULL; word = defaults_file_take_word(&rest))
		words[count++] = word;
	setup->has_options = options_parse(count, words, &options) == OPTIONS_RUN;
	if (!setup->has_options)
		report_add("invalid-options", HEALTH_CRITICAL, "MIRRORLOGD_OPTIONS",
			   report_format("MIRRORLOGD_OPTIONS: %s",
					 *options.error != '\0'
					     ? options.error
					     : "--echo-options, --help and --version end the daemon"),
			   "the daemon does not start or restart, and writes wait for it", EDIT_HELP);
	setup->is_alone = options.cluster == CLUSTER_NONE;
	setup->fencing = options.fencing;
	setup->fence_program = report_format("%s", options.fence_program);
	setup->hang_timeout_s = timeout_s(options.hang_timeout_ns, HANG_TIMEOUT_DEFAULT_S);
	setup->fence_timeout_s = timeout_s(options.fence_timeout_ns, FENCE_TIMEOUT_DEFAULT_S);
	free(words);
	free(text);
	return setup->has_options && count > 1;
}

/* --- this node's daemon --- */

static struct json_object *entry_of(struct json_object *status, const char *list, uint64_t node)
{
	struct json_object *entries = member(status, list);

	for (size_t i = 0; i < array_count(entries); i++)
		if (member_number(json_object_array_get_idx(entries, i), "node") == node)
			return json_object_array_get_idx(entries, i);
	return NULL;
}

/* `own` is NULL while the daemon is starting. */
static void read_daemon(struct setup *setup, struct json_object *own)
{
	setup->has_options = true;
	setup->is_alone = member_flag(setup->status, "alone");
	for (unsigned mode = 0; mode < FENCING_MODES; mode++)
		if (strcmp(member_text(setup->status, "fencing"), FENCING_NAMES[mode]) == 0)
			setup->fencing = (enum fencing)mode;
	if (own == NULL)
		return;
	setup->fence_program = member_text(own, "fence_program");
	setup->hang_timeout_s = member_number(own, "hang_timeout_s");
	setup->fence_timeout_s = member_number(own, "fence_timeout_s");
}

static const char *first_difference(const struct setup *a, const struct setup *b)
{
	if (a->is_alone != b->is_alone)
		return "--cluster";
	if (a->hang_timeout_s != b->hang_timeout_s)
		return "--hang-timeout";
	if (a->is_alone)
		return NULL;
	if (a->fencing != b->fencing)
		return "--fencing";
	if (a->fencing == FENCING_PROGRAM && strcmp(a->fence_program, b->fence_program) != 0)
		return "--fence-program";
	return a->fence_timeout_s != b->fence_timeout_s ? "--fence-timeout" : NULL;
}

static void report_pending(const char *option)
{
	report_add("options-pending", HEALTH_WARNING, option,
		   report_format("the configured value of %s is not the one in effect", option),
		   "the node behaves differently after its next start, and that was not checked",
		   "restart the daemon; for --fencing see \"Changing the mode\" in mirrorlogd(8)");
}

/* --- the other nodes --- */

static const struct shared_option {
	const char *key, *name, *unit, *consequence;
	enum health severity;
	bool needs_program;
} shared_options[] = {
    {"fencing", "--fencing", "", "no mirror can be activated on either node", HEALTH_CRITICAL, false},
    {"fence_program", "--fence-program", "", "whether fencing works depends on which node survives",
     HEALTH_WARNING, true},
    {"fence_delay_ms", "--fence-delay", " ms",
     "the nodes no longer take turns, and can fence each other at once", HEALTH_WARNING, true},
    {"fence_timeout_s", "--fence-timeout", " s",
     "a node can be fenced sooner than its own settings allow for", HEALTH_WARNING, false},
    {"hang_timeout_s", "--hang-timeout", " s",
     "the slower node holds up the failure of a leg, and can be fenced for it", HEALTH_WARNING, false},
};

static void compare_node(struct setup *setup, struct json_object *own, struct json_object *other)
{
	unsigned node = (unsigned)member_number(other, "node");
	const char *name = member_text(entry_of(setup->status, "node_list", node), "name");
	bool have_program = setup->fencing == FENCING_PROGRAM &&
			    json_object_equal(member(own, "fencing"), member(other, "fencing"));

	for (size_t i = 0; i < sizeof(shared_options) / sizeof(shared_options[0]); i++) {
		const struct shared_option *option = &shared_options[i];
		const char *here = json_object_get_string(member(own, option->key)),
			   *there = json_object_get_string(member(other, option->key));

		if (here == NULL || there == NULL || strcmp(here, there) == 0 ||
		    strcmp(there, "unknown") == 0 || (option->needs_program && !have_program))
			continue;
		report_add("options-differ", option->severity, report_format("%u/%s", node, option->name),
			   report_format("%s is %s%s here, but %s%s on node %u (%s)", option->name, here,
					 option->unit, there, option->unit, node,
					 *name != '\0' ? name : "not listed"),
			   option->consequence,
			   "use the same value in " DEFAULTS_FILE
			   " on all nodes; see FILES in mirrorlogd(8)");
	}
}

/* The fencing mode of a node is known even while it is absent. A node that has left for good does not count. */
static void compare_nodes(struct setup *setup, struct json_object *own)
{
	struct json_object *nodes = member(setup->status, "node_list");

	if (array_count(nodes) == 0)
		report_unchecked("options-differ", "the daemon does not list the other nodes");
	for (size_t i = 0; i < array_count(nodes); i++) {
		struct json_object *node = json_object_array_get_idx(nodes, i);
		struct json_object *other = entry_of(setup->status, "node_options",
						     member_number(node, "node"));

		if (other == NULL) {
			report_unchecked("options-differ", "%s has not reported its options",
					 member_text(node, "name"));
			other = entry_of(setup->status, "other_fencing", member_number(node, "node"));
		}
		compare_node(setup, own, other);
	}
}

void check_options(struct setup *setup)
{
	struct json_object *own = entry_of(setup->status, "node_options",
					   member_number(setup->status, "node"));
	bool is_configured = read_file(setup);
	const struct setup configured = *setup;

	defaults_file_check(DEFAULTS_FILE, on_fault, NULL);
	if (setup->status == NULL)
		return;
	read_daemon(setup, own);
	if (member(setup->status, "pending_fencing") != NULL)
		report_pending("--fencing");
	if (is_configured && first_difference(&configured, setup) != NULL)
		report_pending(first_difference(&configured, setup));
	if (!setup->is_alone)
		compare_nodes(setup, own);
}
