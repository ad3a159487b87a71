/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/setup/constraints.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/setup/cib.h"

#define SCORE_INFINITY 1000000

/* Two sets of IDs, which grow until nothing changes. A container is a group, clone, tag or template. */
struct search {
	xmlNode *cib;
	enum relation relation;
	struct json_object *bound;   /* the needed resource, and all that follows it as a whole */
	struct json_object *binding; /* those, and their containers: whatever follows one of these is bound */
	bool has_grown;
};

static void include(struct search *search, struct json_object *set, const char *id)
{
	if (*id == '\0' || member_flag(set, id))
		return;
	(void)json_object_object_add(set, id, json_object_new_boolean(true));
	search->has_grown = true;
}

static void bind_id(struct search *search, const char *id)
{
	include(search, search->bound, id);
	include(search, search->binding, id);
}

static void apply_pair(struct search *search, const char *leader, const char *follower)
{
	if (member_flag(search->binding, leader))
		bind_id(search, follower);
}

static void apply_container(struct search *search, const char *container, xmlNode *part)
{
	if (member_flag(search->bound, container))
		bind_id(search, xml_get(part, "id"));
	if (member_flag(search->binding, xml_get(part, "id")))
		include(search, search->binding, container);
}

static void apply_sequence(struct search *search, xmlNode *list, const char *item_name)
{
	const char *previous = "";

	FOR_ELEMENTS (item, list, item_name) {
		apply_pair(search, previous, xml_get(item, "id"));
		previous = xml_get(item, "id");
	}
}

static void apply_resources(struct search *search)
{
	xmlNode *cib = search->cib;

	FOR_PRIMITIVES (primitive, cib) {
		apply_container(search, xml_get(primitive->parent, "id"), primitive);
		apply_container(search, xml_get(primitive, "template"), primitive);
	}
	FOR_ELEMENTS (group, cib_section(cib, "resources"), "group") {
		apply_container(search, xml_get(group->parent, "id"), group);
		if (!cib_is_false(cib_meta(cib, group,
					   search->relation == STARTS_AFTER ? "ordered" : "collocated")))
			apply_sequence(search, group, "primitive");
	}
	FOR_ELEMENTS (reference, cib_section(cib, "tags"), "obj_ref")
		apply_container(search, xml_get(reference->parent, "id"), reference);
}

/* In an order each set follows the previous one, and in a colocation the next one. */
static void apply_sets(struct search *search, xmlNode *constraint)
{
	FOR_ELEMENTS (set, constraint, "resource_set") {
		xmlNode *leaders = search->relation == STARTS_AFTER ? set : set->next;
		xmlNode *followers = search->relation == STARTS_AFTER ? set->next : set;

		if (!cib_is_false(xml_get(set, "sequential")))
			apply_sequence(search, set, "resource_ref");
		FOR_ELEMENTS (leader, leaders, "resource_ref")
			FOR_ELEMENTS (follower, followers, "resource_ref")
				apply_pair(search, xml_get(leader, "id"), xml_get(follower, "id"));
	}
}

static void apply_order(struct search *search, xmlNode *order)
{
	bool is_mandatory = xml_has(order, "kind", "") ? !xml_has(order, "score", "0")
						       : xml_has(order, "kind", "Mandatory");

	/* Without symmetry, the mirror can be stopped under its user. */
	if (!is_mandatory || cib_is_false(xml_get(order, "symmetrical")))
		return;
	if (xml_has(order, "first-action", "stop"))
		apply_pair(search, xml_get(order, "then"), xml_get(order, "first"));
	else
		apply_pair(search, xml_get(order, "first"), xml_get(order, "then"));
	apply_sets(search, order);
}

static void apply_colocation(struct search *search, xmlNode *colocation)
{
	const char *score = xml_get(colocation, "score");

	if (strcmp(score + strspn(score, "+"), "INFINITY") != 0 && strtol(score, NULL, 10) < SCORE_INFINITY)
		return;
	apply_pair(search, xml_get(colocation, "with-rsc"), xml_get(colocation, "rsc"));
	apply_sets(search, colocation);
}

bool constraints_bind(xmlNode *cib, xmlNode *resource, enum relation relation, xmlNode *needed)
{
	struct search search = {.cib = cib,
				.relation = relation,
				.bound = json_object_new_object(),
				.binding = json_object_new_object()};
	bool is_bound = false, is_order = relation == STARTS_AFTER;

	bind_id(&search, xml_get(needed, "id"));
	while (search.has_grown && !is_bound) {
		search.has_grown = false;
		apply_resources(&search);
		FOR_ELEMENTS (constraint, cib_section(cib, "constraints"),
			      is_order ? "rsc_order" : "rsc_colocation")
			(is_order ? apply_order : apply_colocation)(&search, constraint);
		is_bound = member_flag(search.bound, xml_get(resource, "id"));
	}
	json_object_put(search.bound);
	json_object_put(search.binding);
	return is_bound;
}
