/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/setup/fence_levels.h"

#include <regex.h>
#include <string.h>

#include "daemon/ctl/setup/cib.h"
#include "daemon/ctl/setup/report.h"

/* The text by which the fencer groups the levels. */
static const char *target_of(xmlNode *level)
{
	if (!xml_has(level, "target-attribute", ""))
		return report_format("%s=%s", xml_get(level, "target-attribute"),
				     xml_get(level, "target-value"));
	return xml_get(level, xml_has(level, "target-pattern", "") ? "target" : "target-pattern");
}

static bool pattern_matches(const char *text, const char *node)
{
	regex_t pattern;
	bool matches;

	if (regcomp(&pattern, text, REG_EXTENDED | REG_NOSUB) != 0)
		return false;
	matches = regexec(&pattern, node, 0, NULL, 0) == 0;
	regfree(&pattern);
	return matches;
}

/* The fencer considers only the permanent attributes of a node. */
static bool attribute_matches(xmlNode *cib, xmlNode *level, const char *node)
{
	FOR_ELEMENTS (pair, cib_section(cib, "nodes"), "nvpair")
		if (xml_is(pair->parent, "instance_attributes") &&
		    xml_has(pair->parent->parent, "uname", node) &&
		    xml_has(pair, "name", xml_get(level, "target-attribute")) &&
		    xml_has(pair, "value", xml_get(level, "target-value")))
			return true;
	return false;
}

bool fence_level_applies(xmlNode *cib, xmlNode *level, const char *node)
{
	FOR_ELEMENTS (other, level->parent, "fencing-level")
		if (xml_has(other, "target", node) || xml_has(other, "target-pattern", node))
			return strcmp(target_of(level), node) == 0;
	if (!xml_has(level, "target-attribute", ""))
		return attribute_matches(cib, level, node);
	if (!xml_has(level, "target-pattern", ""))
		return pattern_matches(xml_get(level, "target-pattern"), node);
	return strcasecmp(xml_get(level, "target"), node) == 0;
}

bool fence_levels_are_ambiguous(xmlNode *cib, const char *node)
{
	const char *previous = NULL;

	FOR_FENCE_LEVELS (level, cib, node) {
		if (previous != NULL && strcmp(previous, target_of(level)) != 0)
			return true;
		previous = target_of(level);
	}
	return false;
}
