/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The elements and attributes of an XML document, parsed by Expat. */
#ifndef DAEMON_CTL_SETUP_XML_H
#define DAEMON_CTL_SETUP_XML_H

#include <stdbool.h>

struct element {
	char *name;
	struct json_object *attributes;
	struct element *parent, *first_child, *last_child, *next;
};

/* NULL unless the text is well-formed. */
struct element *xml_parse(const char *text);

/* These accept NULL for an element. */
void xml_free(struct element *root);
bool xml_is(const struct element *element, const char *name);
const char *xml_get(const struct element *element, const char *attribute); /* empty if it is missing */
bool xml_has(const struct element *element, const char *attribute, const char *value);

/* The next element of that name within `root`, which counts itself. `previous` is NULL for the first. */
const struct element *xml_find(const struct element *root, const struct element *previous, const char *name);

#define FOR_ELEMENTS(each, root, name)                                                                       \
	for (const struct element *(each) = NULL; ((each) = xml_find(root, each, name)) != NULL;)

#endif
