/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Records about a mirror with four legs, for the tests and fuzzer seeds of the format. */
#ifndef TESTS_UNIT_FRAME_SAMPLES_H
#define TESTS_UNIT_FRAME_SAMPLES_H

#include "protocol/cluster/frame.h"

enum { SAMPLE_MIRROR, SAMPLE_UPKEEP, SAMPLE_HEARTBEAT, SAMPLE_SURVIVOR, SAMPLE_ENDED };

static const struct record MORE_LEGS_RECORDS[] = {
    [SAMPLE_MIRROR] = {.type = RECORD_MIRROR,
		       .mirror = {.mirror = {{1, [6] = 0x40}},
				  .life = 5,
				  .regions = 64,
				  .request = {.wanted = true,
					      .leg = 3,
					      .state = LEG_OUT,
					      .disk = {{7}},
					      .others = 6,
					      .removes = true}}},
    [SAMPLE_UPKEEP] = {.type = RECORD_UPKEEP,
		       .upkeep.causes = {CAUSE_NONE, CAUSE_ERROR, CAUSE_ERROR, CAUSE_ADMINISTRATOR}},
    [SAMPLE_HEARTBEAT] = {.type = RECORD_HEARTBEAT, .heartbeat.receipts = {{{{2}}, 12}, [3] = {{{5}}, 15}}},
    [SAMPLE_SURVIVOR] = {.type = RECORD_SURVIVOR, .survivor.works = {true, false, true, false}},
    [SAMPLE_ENDED] = {.type = RECORD_ENDED, .ended.lives = {0, 21, 0, 23}},
};

#endif
