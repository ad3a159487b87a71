/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Predicts whether the mirror would start by itself if any one of its disks did not return after a power cut
 * (the safe start, see protocol/RECORDS).
 */
#ifndef DAEMON_CORE_MANAGED_DIAGNOSIS_START_FORECAST_H
#define DAEMON_CORE_MANAGED_DIAGNOSIS_START_FORECAST_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/status.h"

/*
 * Writes what would keep the mirror from starting by itself without one of its disks, if anything, and the
 * remedy. The mirror must be active.
 */
void start_forecast(const struct context *context, struct status_forecast *ret_forecast);

#endif
