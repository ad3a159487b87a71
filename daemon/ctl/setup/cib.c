/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/setup/cib.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/report.h"

#define COUNT_DIGITS_MAX 12 /* so that a time in hours cannot overflow */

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

/* The set that the tools use takes precedence. */
static const char *property_value(xmlNode *cib, const char *name)
{
	FOR_ELEMENTS (pair, xml_select(cib, "crm_config/*[@id = 'cib-bootstrap-options']"), "nvpair")
		if (xml_has(pair, "name", name))
			return xml_get(pair, "value");
	return pair_value(cib_section(cib, "crm_config"), "cluster_property_set", name);
}

const char *cib_property_name(xmlNode *cib, const char *name)
{
	const char *suffix = after_prefix(name, "stonith-");

	FOR_ELEMENTS (pair, cib_section(cib, "crm_config"), "nvpair") {
		const char *renamed = after_prefix(xml_get(pair, "name"), "fencing-");

		if (suffix != NULL && renamed != NULL && strcmp(renamed, suffix) == 0)
			return xml_get(pair, "name");
	}
	return name;
}

const char *cib_property(xmlNode *cib, const char *name)
{
	return property_value(cib, cib_property_name(cib, name));
}

static uint64_t unknown_time(const char *text, uint64_t fallback_s)
{
	report_unchecked("pacemaker", "the time %s has an unknown form", text);
	return fallback_s;
}

/* Reads the digits at `*at`, and skips a fraction. Returns false if there are none, or too many. */
static bool read_count(const char **at, uint64_t *ret_count)
{
	size_t digits = strspn(*at, "0123456789");

	if (digits == 0 || digits > COUNT_DIGITS_MAX)
		return false;
	*ret_count = strtoull(*at, NULL, 10);
	*at += strspn(*at, "0123456789.");
	return true;
}

/* Pacemaker recognizes a unit by its first letters, in any case. */
uint64_t cib_seconds(const char *text, uint64_t fallback_s)
{
	static const struct {
		const char *pattern;
		uint64_t factor, divisor;
	} UNITS[] = {{"", 1, 1},	  {"s*", 1, 1},	 {"ms*", 1, 1000},
		     {"us*", 1, 1000000}, {"m*", 60, 1}, {"h*", 3600, 1}};
	const char *at = text + strspn(text, " ");
	uint64_t count;

	if (*text == '\0')
		return fallback_s;
	if (!read_count(&at, &count))
		return unknown_time(text, fallback_s);
	for (size_t i = 0; i < sizeof(UNITS) / sizeof(UNITS[0]); i++)
		if (fnmatch(UNITS[i].pattern, at + strspn(at, " "), FNM_CASEFOLD) == 0)
			return count * UNITS[i].factor / UNITS[i].divisor;
	return unknown_time(text, fallback_s);
}

uint64_t cib_interval_seconds(const char *text, uint64_t fallback_s)
{
	const char *at = after_prefix(text, "PT");
	uint64_t sum_s = 0, count;

	if (at == NULL)
		return cib_seconds(text, fallback_s);
	for (; *at != '\0'; at++) {
		if (!read_count(&at, &count) || strspn(at, "HMS") == 0)
			return unknown_time(text, fallback_s);
		sum_s += count * (*at == 'H' ? 3600 : *at == 'M' ? 60 : 1);
	}
	return sum_s;
}

xmlNode *cib_template(xmlNode *cib, xmlNode *resource)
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
	return either(xml_get(resource, name), xml_get(cib_template(cib, resource), name));
}

const char *cib_parameter(xmlNode *cib, xmlNode *resource, const char *name)
{
	return either(pair_value(resource, "instance_attributes", name),
		      pair_value(cib_template(cib, resource), "instance_attributes", name));
}

bool cib_has_agent(xmlNode *cib, xmlNode *resource, const char *provider, const char *type)
{
	return strcmp(cib_attribute(cib, resource, "type"), type) == 0 &&
	       strcmp(cib_attribute(cib, resource, "provider"), provider) == 0;
}

const char *cib_volume_group(xmlNode *cib, xmlNode *resource)
{
	return either(cib_parameter(cib, resource, "vgname"), cib_parameter(cib, resource, "volgrpname"));
}

bool cib_is_fence_device(xmlNode *cib, xmlNode *resource)
{
	return strcmp(cib_attribute(cib, resource, "class"), "stonith") == 0;
}

static const char *own_timeout(xmlNode *resource, const char *name)
{
	FOR_ELEMENTS (operation, resource, "op")
		if (xml_has(operation, "name", name))
			return either(xml_get(operation, "timeout"),
				      pair_value(operation, "meta_attributes", "timeout"));
	return "";
}

const char *cib_timeout(xmlNode *cib, xmlNode *resource, const char *operation)
{
	const char *own = either(own_timeout(resource, operation),
				 own_timeout(cib_template(cib, resource), operation));

	return either(own, either(pair_value(cib_section(cib, "op_defaults"), "meta_attributes", "timeout"),
				  "20s"));
}

bool cib_manages_mirrors(xmlNode *cib)
{
	return xml_select(cib, "resources//*[@provider = 'mirrorlog']") != NULL;
}

const char *cib_outer_id(xmlNode *resource)
{
	while (!xml_is(resource->parent, "resources"))
		resource = resource->parent;
	return xml_get(resource, "id");
}

xmlNode *cib_clone_of(xmlNode *resource)
{
	while (resource != NULL && !xml_is(resource, "clone") && !xml_is(resource, "master"))
		resource = resource->parent;
	return resource;
}

bool cib_is_promotable(xmlNode *resource)
{
	xmlNode *clone = cib_clone_of(resource);

	return xml_is(clone, "master") || cib_is_true(pair_value(clone, "meta_attributes", "promotable"));
}

bool cib_needs_promotion(xmlNode *follower, xmlNode *needed)
{
	return cib_is_promotable(needed) && cib_clone_of(follower) != cib_clone_of(needed);
}

bool cib_is_true(const char *value)
{
	return fnmatch("@(true|yes|on|y|1)", value, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

bool cib_is_false(const char *value)
{
	return fnmatch("@(false|no|off|n|0)", value, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}
