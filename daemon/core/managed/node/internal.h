/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a core is made of, for commands.c and the files of the interface. */
#ifndef DAEMON_CORE_INTERNAL_H
#define DAEMON_CORE_INTERNAL_H

#include "daemon/core/managed/node/drain.h"
#include "daemon/core/managed/node/host.h"
#include "daemon/core/managed/node/inquiry.h"
#include "daemon/core/managed/mirror/mirror.h"
#include "daemon/core/managed/node/reporter.h"

struct core {
	struct host host;
	struct mirror_list mirrors;
	uint32_t mirror_number; /* of the newest one */
	bool fencing;		/* EFFECT_FENCE_HOLD stands */
	struct drains drains;
	struct inquiry inquiry;
	struct reporter reporter;
	uint64_t report_ns; /* when there may be something to say */
	uint64_t wake_ns;   /* no mirror has something to do before */
};

#endif
