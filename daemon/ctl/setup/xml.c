/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/setup/xml.h"

#include <string.h>

#include <libxml/parser.h>
#include <libxml/xpath.h>

xmlNode *xml_parse(const char *text)
{
	return xmlDocGetRootElement(xmlReadMemory(text, (int)strlen(text), NULL, NULL,
						  XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING));
}

void xml_free(xmlNode *element)
{
	if (element != NULL)
		xmlFreeDoc(element->doc);
}

bool xml_is(const xmlNode *element, const char *name)
{
	return element != NULL && element->type == XML_ELEMENT_NODE &&
	       xmlStrEqual(element->name, (const xmlChar *)name);
}

const char *xml_get(const xmlNode *element, const char *attribute)
{
	const xmlAttr *found = xmlHasProp(element, (const xmlChar *)attribute);

	return found != NULL && xmlNodeIsText(found->children) ? (const char *)found->children->content : "";
}

bool xml_has(const xmlNode *element, const char *attribute, const char *value)
{
	return strcmp(xml_get(element, attribute), value) == 0;
}

static xmlXPathObject *evaluate(xmlNode *from, const char *path)
{
	xmlXPathContext *context = from != NULL ? xmlXPathNewContext(from->doc) : NULL;
	xmlXPathObject *result = context != NULL ? xmlXPathNodeEval(from, (const xmlChar *)path, context)
						 : NULL;

	xmlXPathFreeContext(context);
	return result;
}

xmlNode *xml_select(xmlNode *from, const char *path)
{
	xmlXPathObject *result = evaluate(from, path);
	xmlNode *first = result != NULL ? xmlXPathNodeSetItem(result->nodesetval, 0) : NULL;

	xmlXPathFreeObject(result);
	return first;
}

/* From the last one, because it may lie within an earlier one. */
void xml_remove(xmlNode *from, const char *path)
{
	xmlXPathObject *result = evaluate(from, path);

	while (result != NULL && result->nodesetval != NULL && result->nodesetval->nodeNr > 0) {
		xmlNode *element = result->nodesetval->nodeTab[--result->nodesetval->nodeNr];

		xmlUnlinkNode(element);
		xmlFreeNode(element);
	}
	xmlXPathFreeObject(result);
}

static xmlNode *following(const xmlNode *root, xmlNode *element)
{
	if (element->type == XML_ELEMENT_NODE && element->children != NULL)
		return element->children;
	while (element != root && element->next == NULL)
		element = element->parent;
	return element != root ? element->next : NULL;
}

xmlNode *xml_find(xmlNode *root, xmlNode *previous, const char *name)
{
	xmlNode *element = previous != NULL ? following(root, previous) : root;

	while (element != NULL && !xml_is(element, name))
		element = following(root, element);
	return element;
}
