/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a safe start would succeed after a power cut that any one disk does not survive (protocol/RECORDS). */
#ifndef DAEMON_CORE_MANAGED_DIAGNOSIS_START_FORECAST_H
#define DAEMON_CORE_MANAGED_DIAGNOSIS_START_FORECAST_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/status.h"

/* The mirror must be active. */
void start_forecast(const struct context *context, struct status_forecast *ret_forecast);

#endif
