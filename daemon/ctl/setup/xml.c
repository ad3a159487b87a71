/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/setup/xml.h"

#include <stdlib.h>
#include <string.h>

#include <expat.h>

#include "common/memory.h"
#include "daemon/ctl/client/members.h"

struct tree {
	struct element *root, *open;
};

static void on_start(void *context, const char *name, const char **attributes)
{
	struct tree *tree = context;
	struct element *element = memory_new(sizeof(*element)), *parent = tree->open;

	element->name = memcpy(memory_new(strlen(name) + 1), name, strlen(name) + 1);
	element->attributes = json_object_new_object();
	for (; attributes[0] != NULL; attributes += 2)
		(void)json_object_object_add(element->attributes, attributes[0],
					     json_object_new_string(attributes[1]));
	element->parent = parent;
	tree->open = element;
	if (parent == NULL) {
		tree->root = element;
		return;
	}
	if (parent->last_child == NULL)
		parent->first_child = element;
	else
		parent->last_child->next = element;
	parent->last_child = element;
}

static void on_end(void *context, const char *name)
{
	struct tree *tree = context;

	(void)name;
	tree->open = tree->open->parent;
}

struct element *xml_parse(const char *text)
{
	XML_Parser parser = XML_ParserCreate(NULL);
	struct tree tree = {.root = NULL};

	if (parser == NULL)
		return NULL;
	XML_SetUserData(parser, &tree);
	XML_SetElementHandler(parser, on_start, on_end);
	if (XML_Parse(parser, text, (int)strlen(text), XML_TRUE) != XML_STATUS_OK) {
		xml_free(tree.root);
		tree.root = NULL;
	}
	XML_ParserFree(parser);
	return tree.root;
}

void xml_free(struct element *root)
{
	for (struct element *element = root, *next; element != NULL; element = next) {
		next = element->next;
		xml_free(element->first_child);
		json_object_put(element->attributes);
		free(element->name);
		free(element);
	}
}

bool xml_is(const struct element *element, const char *name)
{
	return element != NULL && strcmp(element->name, name) == 0;
}

const char *xml_get(const struct element *element, const char *attribute)
{
	return element != NULL ? member_text(element->attributes, attribute) : "";
}

bool xml_has(const struct element *element, const char *attribute, const char *value)
{
	return strcmp(xml_get(element, attribute), value) == 0;
}

static const struct element *following(const struct element *root, const struct element *element)
{
	if (element->first_child != NULL)
		return element->first_child;
	while (element != root && element->next == NULL)
		element = element->parent;
	return element != root ? element->next : NULL;
}

const struct element *xml_find(const struct element *root, const struct element *previous, const char *name)
{
	const struct element *element = previous != NULL ? following(root, previous) : root;

	while (element != NULL && !xml_is(element, name))
		element = following(root, element);
	return element;
}
