/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Says where a verdict on an external table rests on weak evidence: on the names of its devices, or on a sample of its legs. */
#ifndef DAEMON_STATUS_EXTERNAL_DOUBTS_H
#define DAEMON_STATUS_EXTERNAL_DOUBTS_H

#include "daemon/status/external_diagnosis.h"

/* If the table's refusal or wait rests only on names, add that to the text, with the names that this node sees. If the table's
 * owner can overrule them, add that to the help. */
void explain_names(struct diagnosis *diagnosis);

/* Set the reason, the text and the help, if a label or a mere sample leaves a leg of a sound table in doubt. */
void explain_doubted_legs(struct diagnosis *diagnosis);

#endif
