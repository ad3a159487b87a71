/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/setup/cib.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "daemon/ctl/setup/query.h"

xmlNode *cib_section(xmlNode *cib, const char *name)
{
	xmlNode *section = cib != NULL ? cib->children : NULL;

	while (section != NULL && !xml_is(section, name))
		section = section->next;
	return section;
}

static const char *either(const char *value, const char *fallback)
{
	return *value != '\0' ? value : fallback;
}

static const char *pair_value(xmlNode *owner, const char *set, const char *name)
{
	FOR_ELEMENTS (pair, owner, "nvpair")
		if (pair->parent->parent == owner && xml_is(pair->parent, set) && xml_has(pair, "name", name))
			return xml_get(pair, "value");
	return "";
}

const char *cib_property(xmlNode *cib, const char *name)
{
	const char *value = pair_value(cib_section(cib, "crm_config"), "cluster_property_set", name);
	const char *suffix = after_prefix(name, "stonith-");
	char renamed[64];

	if (suffix == NULL)
		return value;
	(void)snprintf(renamed, sizeof(renamed), "fencing-%s", suffix);
	return either(cib_property(cib, renamed), value);
}

static xmlNode *template_of(xmlNode *cib, xmlNode *resource)
{
	if (xml_has(resource, "template", ""))
		return NULL;
	FOR_ELEMENTS (candidate, cib, "template")
		if (xml_has(candidate, "id", xml_get(resource, "template")))
			return candidate;
	return NULL;
}

const char *cib_attribute(xmlNode *cib, xmlNode *resource, const char *name)
{
	return either(xml_get(resource, name), xml_get(template_of(cib, resource), name));
}

const char *cib_parameter(xmlNode *cib, xmlNode *resource, const char *name)
{
	return either(pair_value(resource, "instance_attributes", name),
		      pair_value(template_of(cib, resource), "instance_attributes", name));
}

bool cib_has_agent(xmlNode *cib, xmlNode *resource, const char *provider, const char *type)
{
	return strcmp(cib_attribute(cib, resource, "type"), type) == 0 &&
	       strcmp(cib_attribute(cib, resource, "provider"), provider) == 0;
}

const char *cib_meta(xmlNode *cib, xmlNode *resource, const char *name)
{
	return either(pair_value(resource, "meta_attributes", name),
		      pair_value(cib_section(cib, "rsc_defaults"), "meta_attributes", name));
}

static const char *own_start_timeout(xmlNode *resource)
{
	FOR_ELEMENTS (operation, resource, "op")
		if (xml_has(operation, "name", "start"))
			return xml_get(operation, "timeout");
	return "";
}

const char *cib_start_timeout(xmlNode *cib, xmlNode *resource)
{
	const char *own = either(own_start_timeout(resource), own_start_timeout(template_of(cib, resource)));

	return either(own, either(pair_value(cib_section(cib, "op_defaults"), "meta_attributes", "timeout"),
				  "20s"));
}

xmlNode *cib_clone_of(xmlNode *resource)
{
	while (resource != NULL && !xml_is(resource, "clone") && !xml_is(resource, "master"))
		resource = resource->parent;
	return resource;
}

bool cib_is_true(const char *value)
{
	return fnmatch("@(true|yes|on|y|1)", value, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

bool cib_is_false(const char *value)
{
	return fnmatch("@(false|no|off|n|0)", value, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}
