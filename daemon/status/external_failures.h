/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The sentences of a diagnosis for a table that has failed or was refused, or that has an error on a leg. */
#ifndef DAEMON_STATUS_EXTERNAL_FAILURES_H
#define DAEMON_STATUS_EXTERNAL_FAILURES_H

#include "daemon/status/external_diagnosis.h"

/* Each of these sets the text and the help of `diagnosis` for its `table`. */
void explain_failure(struct diagnosis *diagnosis, node_id_t own, enum external_failure failure);
void explain_leg_wait(struct diagnosis *diagnosis);
void explain_leg_error(struct diagnosis *diagnosis); /* without a failure */

#endif
