/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Predicts whether the mirror would start by itself (--start-after) if any one of its disks did not return
 * after a power cut. protocol/RECORDS has the conditions for such a start.
 */
#ifndef DAEMON_CORE_MANAGED_DIAGNOSIS_START_FORECAST_H
#define DAEMON_CORE_MANAGED_DIAGNOSIS_START_FORECAST_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/status.h"

/*
 * Writes to `ret_forecast` what, if anything, would keep the mirror from starting by itself while one of its
 * disks is missing, and the remedy. The mirror must be active.
 */
void start_forecast(const struct context *context, struct status_forecast *ret_forecast);

#endif
