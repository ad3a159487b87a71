/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes the advice of external_advice.def into the help of a diagnosis. */
#ifndef DAEMON_STATUS_EXTERNAL_ADVICE_H
#define DAEMON_STATUS_EXTERNAL_ADVICE_H

struct diagnosis;
struct status_trouble;

enum external_advice {
#define ROW(name, text) NEXT_##name,
#include "daemon/status/external_advice.def"
	NEXT_END
};

/* True if LVM has loaded the table of the diagnosis, for a mirrored volume or for a pvmove. */
bool advice_is_for_lvm(const struct diagnosis *diagnosis);

/* How to replace the table by an equal one on this node. A pvmove is aborted. */
enum external_advice advice_reload(const struct diagnosis *diagnosis);

/* These append to the help. `number` is the leg to drop, or the node or process that the text names. */
void advise(struct diagnosis *diagnosis, enum external_advice advice);
void advise_on(struct diagnosis *diagnosis, enum external_advice advice, unsigned number);

/* Sets the help for a problem of the node. */
void advise_node(struct status_trouble *trouble, enum external_advice advice, unsigned number);

#endif
