/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the nodes from mailing one loss of a leg, or its end, to the same address. The sender leaves a mark in its daemon, which
 * all nodes see. So no node relies on another until that one's mailer has accepted the message.
 */
#ifndef CONTRIB_NOTIFY_DUPLICATES_H
#define CONTRIB_NOTIFY_DUPLICATES_H

#include "contrib/notify/delivery.h"

/* Marks as reported what another node has mailed. Returns true if that was news here. */
bool duplicates_drop(struct json_object *problems, const struct channel *channel);

/* The problems have just been mailed, and are not marked as reported yet. */
void duplicates_prevent(struct json_object *problems, const struct channel *channel, const char *run_dir);

#endif
