/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Values in Pacemaker's configuration. A missing one is empty. Rules are not evaluated. */
#ifndef DAEMON_CTL_SETUP_CIB_H
#define DAEMON_CTL_SETUP_CIB_H

#include "daemon/ctl/setup/xml.h"

/* A child of <configuration>, or NULL. */
const struct element *cib_section(const struct element *cib, const char *name);

/* A name "stonith-*" also finds "fencing-*", as later releases call it. */
const char *cib_property(const struct element *cib, const char *name);

/* These follow the template of a resource. */
const char *cib_attribute(const struct element *cib, const struct element *resource, const char *name);
const char *cib_parameter(const struct element *cib, const struct element *resource, const char *name);
bool cib_has_agent(const struct element *cib, const struct element *resource, const char *provider,
		   const char *type);

/* These fall back on the cluster's defaults. */
const char *cib_meta(const struct element *cib, const struct element *resource, const char *name);
const char *cib_start_timeout(const struct element *cib, const struct element *resource);

/* NULL if the resource is not cloned. */
const struct element *cib_clone_of(const struct element *resource);

/* An empty value is neither. */
bool cib_is_true(const char *value);
bool cib_is_false(const char *value);

#define FOR_PRIMITIVES(each, cib) FOR_ELEMENTS (each, cib_section(cib, "resources"), "primitive")

#endif
