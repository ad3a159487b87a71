/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Commands that change Pacemaker's configuration: for crmsh if only that is installed, and otherwise for pcs. */
#ifndef DAEMON_CTL_SETUP_ADVICE_H
#define DAEMON_CTL_SETUP_ADVICE_H

#include "daemon/ctl/setup/setup.h"

/* Returns one of the two. */
const char *advise(const char *with_pcs, const char *with_crmsh);

const char *advise_property(const char *name, const char *value);
const char *advise_parameter(xmlNode *device, const char *name, const char *value);
const char *advise_meta(const char *id, const char *name, const char *value);
const char *advise_timeout(xmlNode *resource, const char *operation, uint64_t timeout_s);

/* A mandatory order or colocation of two primitives, in place of any that they have. */
const char *advise_order(struct setup *setup, xmlNode *follower, xmlNode *needed);
const char *advise_colocation(struct setup *setup, xmlNode *follower, xmlNode *needed);

#endif
