/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Values in Pacemaker's configuration. A missing one is empty. Rules are not evaluated. */
#ifndef DAEMON_CTL_SETUP_CIB_H
#define DAEMON_CTL_SETUP_CIB_H

#include <stdint.h>

#include "daemon/ctl/setup/xml.h"

/* A child of <configuration>, or NULL. */
xmlNode *cib_section(xmlNode *cib, const char *name);

/* Later releases call "stonith-*" "fencing-*", and prefer that name. These use it if it is set. */
const char *cib_property_name(xmlNode *cib, const char *name);
const char *cib_property(xmlNode *cib, const char *name);

/*
 * Reads a timeout as Pacemaker does, and rounds it down. An empty text gives the fallback, and so does an
 * unknown form, which is listed as not checked.
 */
uint64_t cib_seconds(const char *text, uint64_t fallback_s);

/* Like cib_seconds(), for the settings that Pacemaker also accepts in the form of ISO 8601, as in PT1M30S. */
uint64_t cib_interval_seconds(const char *text, uint64_t fallback_s);

xmlNode *cib_template(xmlNode *cib, xmlNode *resource); /* NULL: none */

/* These follow the template of a resource. */
const char *cib_attribute(xmlNode *cib, xmlNode *resource, const char *name);
const char *cib_parameter(xmlNode *cib, xmlNode *resource, const char *name);
bool cib_has_agent(xmlNode *cib, xmlNode *resource, const char *provider, const char *type);

const char *cib_volume_group(xmlNode *cib, xmlNode *resource);
bool cib_is_fence_device(xmlNode *cib, xmlNode *resource);

/* It falls back on the cluster's default. */
const char *cib_timeout(xmlNode *cib, xmlNode *resource, const char *operation);

bool cib_manages_mirrors(xmlNode *cib);

/* The group or clone that a constraint should name. */
const char *cib_outer_id(xmlNode *resource);

/* NULL if the resource is not cloned. */
xmlNode *cib_clone_of(xmlNode *resource);

/* It is in a promotable clone. */
bool cib_is_promotable(xmlNode *resource);

/* `follower` needs the promoted role of `needed`, not just any instance. */
bool cib_needs_promotion(xmlNode *follower, xmlNode *needed);

/* An empty value is neither. */
bool cib_is_true(const char *value);
bool cib_is_false(const char *value);

#define FOR_PRIMITIVES(each, cib) FOR_ELEMENTS (each, cib_section(cib, "resources"), "primitive")

#endif
