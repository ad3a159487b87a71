/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/node_name.h"

#include <stdio.h>
#include <string.h>

#include "common/ascii.h"
#include "common/number.h"

const char *node_name(const struct node_names *names, node_id_t node)
{
	for (size_t i = 0; i < names->count; i++)
		if (names->items[i].node == node)
			return names->items[i].name;
	return NULL;
}

struct node_word node_word(const struct node_names *names, node_id_t node)
{
	const char *name = node_name(names, node);
	struct node_word shown;

	if (name == NULL || *name == '\0')
		(void)snprintf(shown.text, sizeof(shown.text), "%u", node);
	else
		(void)snprintf(shown.text, sizeof(shown.text), "%u (%s)", node, name);
	return shown;
}

/* Names are not abbreviated, because confirm-dead of the wrong node loses data. */
static node_id_t find_node(const struct node_names *names, const char *word)
{
	node_id_t node = NODE_NONE;
	uint64_t number;

	if (number_parse(word, UINT32_MAX, &number))
		return (node_id_t)number;
	for (size_t i = 0; i < names->count; i++) {
		if (!ascii_equal(names->items[i].name, word))
			continue;
		if (node != NODE_NONE)
			return NODE_NONE;
		node = names->items[i].node;
	}
	return node;
}

/* Returns what follows the node, or NULL. */
static const char *read_node(const struct node_names *names, const char *text, node_id_t *ret_node)
{
	size_t length = strcspn(text, ", ");
	char word[NODE_WORD_BYTES];
	struct node_word both;

	if (length == 0 || length >= sizeof(word))
		return NULL;
	(void)snprintf(word, sizeof(word), "%.*s", (int)length, text);
	*ret_node = find_node(names, word);
	if (*ret_node == NODE_NONE)
		return NULL;
	both = node_word(names, *ret_node);
	return text + (strncmp(text, both.text, strlen(both.text)) == 0 ? strlen(both.text) : length);
}

size_t nodes_parse(const struct node_names *names, const char *text, node_id_t ret_nodes[], size_t max)
{
	for (size_t count = 0; count < max; count++) {
		text = read_node(names, text, &ret_nodes[count]);
		if (text != NULL && *text == '\0')
			return count + 1;
		if (text == NULL || (*text != ',' && *text != ' '))
			return 0;
		text += 1 + strspn(text + 1, " ");
	}
	return 0;
}
