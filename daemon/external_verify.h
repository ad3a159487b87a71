/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The verify commands for external tables, and the last result for each log. The core compares the legs
 * (daemon/core/external/verify.h). The results are this node's own, and are kept in its state directory.
 */
#ifndef DAEMON_EXTERNAL_VERIFY_H
#define DAEMON_EXTERNAL_VERIFY_H

#include "daemon/core/external/verify.h"
#include "daemon/port/control/control.h"
#include "daemon/state/state_files.h"
#include "daemon/status/external_legs.h"

struct verifier;

/* All of these are borrowed. */
struct verifier_config {
	struct external *core;
	struct control *control;
	struct state_files *state_files;
	struct leg_namer namer;
	node_id_t node;
};

/* `stored` is the content of VERIFY_FILE, or NULL. It is borrowed. */
struct verifier *verifier_new(const struct verifier_config *config, struct json_object *stored);
void verifier_free(struct verifier *verifier); /* NULL is allowed */

/* Handle a request for which control_verifies_log() holds. A run is answered when it ends. */
void verifier_command(struct verifier *verifier, const struct external_status *status,
		      const struct control_request *request, uint64_t token);

/* For external_host.verify_ended(). */
void verifier_run_ended(struct verifier *verifier, const struct verify_report *report);

/* Add the progress and the last result to each of the `logs` of the status. */
void verifier_add_json(const struct verifier *verifier, struct json_object *status);

#endif
