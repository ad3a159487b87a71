/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `mirrorlogctl set`: waits until the leader has recorded the new settings in a superblock. */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_SETTINGS_H
#define DAEMON_CORE_MANAGED_UPKEEP_SETTINGS_H

#include "daemon/core/managed/metadata/context.h"

struct settings *settings_new(const struct context *context);
void settings_free(struct settings *settings);

/* Returns NULL if the command will be answered, or why it is refused. */
const char *settings_start(struct settings *settings, const struct control_request *command, uint64_t token);

/*
 * Returns the settings that the superblock should record: its present ones, with the changes of a waiting
 * command.
 */
struct upkeep_settings settings_wanted(const struct settings *settings);

bool settings_advance(struct settings *settings);

#endif
