/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the targets of external tables by running the table helper. */
#ifndef DAEMON_PORT_TARGET_LIST_H
#define DAEMON_PORT_TARGET_LIST_H

#include "daemon/port/port.h"
#include "protocol/kernel/mirror_target.h"

struct target_list;

struct target_list *target_list_new(const struct port_config *config);

/* EFFECT_LIST_TARGETS. A listing that fails is retried once a second. */
void target_list_request(struct target_list *list);

/* NULL is allowed. */
void target_list_free(struct target_list *list);

/* Extract the targets from the helper's answer to "standing". The caller frees the result. */
struct mirror_target *target_list_parse(const char *listing, size_t *ret_count);

#endif
