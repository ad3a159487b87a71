/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/client/nodes.h"

#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/ctl/client/members.h"

struct node_names nodes_decode(struct json_object *status)
{
	struct json_object *list = member(status, "node_list");
	struct node_names names = {.count = 0};

	for (; names.count < array_count(list) && names.count < NODE_NAMES_MAX; names.count++) {
		struct json_object *entry = json_object_array_get_idx(list, names.count);

		names.items[names.count].node = (node_id_t)member_number(entry, "node");
		names.items[names.count].name = member_text(entry, "name");
	}
	return names;
}

static node_id_t node_at(struct json_object *nodes, size_t index)
{
	return (node_id_t)json_object_get_uint64(json_object_array_get_idx(nodes, index));
}

static void append(char text[NODES_TEXT_BYTES], const char *separator, struct node_word node)
{
	size_t used = strlen(text);

	(void)snprintf(text + used, NODES_TEXT_BYTES - used, "%s%s", used == 0 ? "" : separator, node.text);
}

const char *nodes_named(const struct node_names *names, struct json_object *nodes, const char *bare_separator,
			char ret_text[NODES_TEXT_BYTES])
{
	ret_text[0] = '\0';
	for (size_t i = 0; i < array_count(nodes); i++)
		append(ret_text, names->count > 0 ? ", " : bare_separator,
		       node_word(names, node_at(nodes, i)));
	return ret_text;
}

const char *nodes_except(const struct node_names *names, struct json_object *nodes,
			 char ret_text[NODES_TEXT_BYTES])
{
	ret_text[0] = '\0';
	for (size_t i = 0; i < names->count; i++) {
		size_t at = 0;

		while (at < array_count(nodes) && node_at(nodes, at) != names->items[i].node)
			at++;
		if (at == array_count(nodes))
			append(ret_text, ", ", node_word(names, names->items[i].node));
	}
	return ret_text;
}

/* "node 2" or "nodes 1,3". What the third group matches shows a range, an address or parentheses, which get no name. */
#define MENTION "(^| )[Nn]odes? ([0-9,]*[0-9])( to [0-9]|[.:-][[:alnum:]]|[[:alpha:])]| [(])?"

static void print_named(FILE *out, const struct node_names *names, const regex_t *mention, const char *text)
{
	const char *advice = strstr(text, ". Next");
	regmatch_t match[4];

	for (; regexec(mention, text, 4, match, 0) == 0 && (advice == NULL || text + match[0].rm_so < advice);
	     text += match[0].rm_eo) {
		node_id_t nodes[NODE_NAMES_MAX];
		char ids[NODES_TEXT_BYTES];
		size_t count;

		(void)snprintf(ids, sizeof(ids), "%.*s", match[2].rm_eo - match[2].rm_so,
			       text + match[2].rm_so);
		count = match[3].rm_so >= 0 ? 0 : nodes_parse(names, ids, nodes, NODE_NAMES_MAX);
		fprintf(out, "%.*s", count == 0 ? match[0].rm_eo : match[2].rm_so, text);
		for (size_t i = 0; i < count; i++)
			fprintf(out, "%s%s", i == 0 ? "" : ", ", node_word(names, nodes[i]).text);
	}
	fputs(text, out);
}

static void name_in_text(const struct node_names *names, const regex_t *mention, struct json_object *object)
{
	char *named = NULL;
	size_t size;
	FILE *out = open_memstream(&named, &size);

	if (out == NULL)
		return;
	print_named(out, names, mention, member_text(object, "text"));
	if (fclose(out) == 0 && size > 0)
		json_object_object_add(object, "text", json_object_new_string(named));
	free(named);
}

void nodes_name_in_texts(struct json_object *status)
{
	static const char *const LISTS[] = {"mirrors", "logs", "refused", "incidents", NULL};
	const struct node_names names = nodes_decode(status);
	regex_t mention;

	if (names.count == 0 || regcomp(&mention, MENTION, REG_EXTENDED) != 0)
		return;
	name_in_text(&names, &mention, status);
	for (const char *const *list = LISTS; *list != NULL; list++)
		for (size_t i = 0; i < array_count(member(status, *list)); i++) {
			struct json_object *item = json_object_array_get_idx(member(status, *list), i);

			name_in_text(&names, &mention, item);
			name_in_text(&names, &mention, member(item, "last_loss"));
			name_in_text(&names, &mention, member(item, "last_refusal"));
		}
	regfree(&mention);
}

enum exit_status nodes_complain(const struct node_names *names, const char *what, const char *text,
				const char *rule)
{
	char all[NODES_TEXT_BYTES];

	if (names->count == 0)
		return complain_usage(
		    "%s %s: must be %s. Only IDs work now, because no daemon reports corosync's node names",
		    what, text, rule);
	return complain_usage("%s %s: must be %s. The nodes are %s", what, text, rule,
			      nodes_except(names, NULL, all));
}
