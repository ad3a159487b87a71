/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What mirrorlogctl finds around it in a dialog: a daemon, disks, devices and a clock. See README. */
#ifndef TESTS_DIALOGS_WORLD_H
#define TESTS_DIALOGS_WORLD_H

#include "common/uuid.h"

constexpr unsigned STEPS_MAX = 2000;

/* The requests to the daemon and the calls for disks that a command has made. */
struct steps {
	unsigned count;
	int64_t elapsed_ms;
	char texts[STEPS_MAX][160];
	bool can_fail[STEPS_MAX];
};

/* `facts` begins with the legs, ends with NULL, and is borrowed. The step with the index `failing` fails. */
void world_begin(char **facts, unsigned failing, struct steps *ret_steps);
void world_end(void);

struct uuid uuid_of(char letter);

#endif
