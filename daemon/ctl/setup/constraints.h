/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which of Pacemaker's resources must follow which, through any chain of groups and mandatory constraints. */
#ifndef DAEMON_CTL_SETUP_CONSTRAINTS_H
#define DAEMON_CTL_SETUP_CONSTRAINTS_H

#include "daemon/ctl/setup/xml.h"

enum relation { STARTS_AFTER, RUNS_WITH };

/* Both are primitives. */
bool constraints_bind(xmlNode *cib, xmlNode *resource, enum relation relation, xmlNode *needed);

#endif
