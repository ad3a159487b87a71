/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Values in Pacemaker's configuration. A missing one is empty. Rules are not evaluated. */
#ifndef DAEMON_CTL_SETUP_CIB_H
#define DAEMON_CTL_SETUP_CIB_H

#include "daemon/ctl/setup/xml.h"

/* A child of <configuration>, or NULL. */
xmlNode *cib_section(xmlNode *cib, const char *name);

/* A name "stonith-*" also finds "fencing-*", as later releases call it. */
const char *cib_property(xmlNode *cib, const char *name);

/* These follow the template of a resource. */
const char *cib_attribute(xmlNode *cib, xmlNode *resource, const char *name);
const char *cib_parameter(xmlNode *cib, xmlNode *resource, const char *name);
bool cib_has_agent(xmlNode *cib, xmlNode *resource, const char *provider, const char *type);

/* These fall back on the cluster's defaults. */
const char *cib_meta(xmlNode *cib, xmlNode *resource, const char *name);
const char *cib_start_timeout(xmlNode *cib, xmlNode *resource);

/* NULL if the resource is not cloned. */
xmlNode *cib_clone_of(xmlNode *resource);

/* An empty value is neither. */
bool cib_is_true(const char *value);
bool cib_is_false(const char *value);

#define FOR_PRIMITIVES(each, cib) FOR_ELEMENTS (each, cib_section(cib, "resources"), "primitive")

#endif
