/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands that replace an external table. They depend on its owner: dmsetup, LVM, or a pvmove. */
#ifndef DAEMON_STATUS_EXTERNAL_ADVICE_H
#define DAEMON_STATUS_EXTERNAL_ADVICE_H

#include "common/shell_word.h"
#include "daemon/status/external_diagnosis.h"

/* A part of a diagnosis's help. Use it in place: set_help(diagnosis, "%s", advice_reload(diagnosis).text). */
struct advice {
	char text[DIAGNOSIS_HELP_BYTES];
};

/* True if LVM has loaded the table of the diagnosis, for a mirrored volume or for a pvmove. */
bool advice_is_for_lvm(const struct diagnosis *diagnosis);

/* The name under which the owner knows the device, as a word of a shell: "m", or "vg/lv". */
struct shell_word advice_name(const struct diagnosis *diagnosis);

/* Replace the table by an equal one on this node. A pvmove is aborted. */
struct advice advice_reload(const struct diagnosis *diagnosis);

/* Replace the table on all nodes so that the first leg stays, even while writes wait. A pvmove is aborted. */
struct advice advice_keep_first_leg(const struct diagnosis *diagnosis);

/* Continue without the leg at position `dropped`, and with the complete leg `kept` first. Not for a pvmove. */
struct advice advice_drop_leg(const struct diagnosis *diagnosis, const struct leg_namer *namer,
			      const struct external_log_status *log, unsigned dropped, unsigned kept);

struct advice advice_replace_log(const struct diagnosis *diagnosis);

#endif
