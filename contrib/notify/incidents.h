/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports the beginning and the end of each incident in the daemon's record (daemon/status/incidents.h).
 *
 * All nodes record the loss of a managed leg, but only one should mail it to a common address. The sender leaves
 * a mark in its daemon, which all nodes see. So no node relies on another until that node's mailer has accepted
 * the message.
 */
#ifndef CONTRIB_NOTIFY_INCIDENTS_H
#define CONTRIB_NOTIFY_INCIDENTS_H

#include "contrib/notify/delivery.h"
#include "contrib/notify/message.h"

/* `status` is the daemon's answer, or an object with only the stored "incidents". */
void incidents_report(struct message *message, struct json_object *status, const struct channel *channel);

/* Leaves the marks that the daemon lacks, for the losses that have been mailed according to `all_told`. */
void incidents_mark_sent(struct json_object *all_told, struct json_object *status,
			 const struct channel *channel, const char *run_dir);

/* Returns true if an open incident accounts for the reason in this element of "mirrors" or "logs". */
bool incidents_explain(struct json_object *status, struct json_object *mirror);

#endif
