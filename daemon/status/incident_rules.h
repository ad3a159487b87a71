/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides from the status when an incident (incidents.h) begins, and when it has ended. */
#ifndef DAEMON_STATUS_INCIDENT_RULES_H
#define DAEMON_STATUS_INCIDENT_RULES_H

#include "daemon/core/managed/status.h"
#include "daemon/status/external_diagnosis.h"
#include "daemon/status/incidents.h"

/* Follows all managed mirrors. A lost leg is reported by history.c, which knows the leg's previous state. */
void incidents_follow_managed(struct incidents *incidents, const struct core_status *status, uint64_t wall_s);

/* Follows one entry (external_entries.h) of a log in `status`. */
void incidents_follow_external(struct incidents *incidents, const struct external_status *status,
			       const struct external_log_status *entry, const struct diagnosis *diagnosis,
			       uint64_t wall_s);

/*
 * Reports an error on a leg of an external table, which may have been replaced since. Unless `is_relapse`, the
 * error belongs to an open incident of that leg.
 */
void incidents_note_leg_error(struct incidents *incidents, const struct external_leg_event *error,
			      const char *text, bool is_relapse, uint64_t wall_s);

/* Reports that the daemon has refused the CTR request of an external table. */
void incidents_note_refused_table(struct incidents *incidents, const char *uuid, const char *cause,
				  uint64_t wall_s);

#endif
