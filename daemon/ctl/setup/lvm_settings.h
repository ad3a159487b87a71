/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The settings of this host's LVM that decide which volumes it activates. */
#ifndef DAEMON_CTL_SETUP_LVM_SETTINGS_H
#define DAEMON_CTL_SETUP_LVM_SETTINGS_H

#include "daemon/ctl/client/members.h"

/* Options for an LVM command whose output is parsed. They undo the settings of lvm.conf that change its form. */
#define LVM_PLAIN_OUTPUT                                                                                     \
	"--config", "log { prefix = \"\" command_names = 0 } report { list_item_separator = \",\" }"

struct lvm_settings {
	bool has_events, has_system_id;
	struct json_object *host_tags;
	struct json_object *allowed,
	    *automatic; /* volume_list and auto_activation_volume_list; NULL: not set */
};

/* The caller calls lvm_settings_free(). */
struct lvm_settings lvm_settings_read(void);
void lvm_settings_free(struct lvm_settings *settings);

/*
 * True if the settings let LVM activate the volume when its disk appears. `volume` is a row of lvs(8) in JSON,
 * with the names and tags of the volume and its group.
 */
bool lvm_settings_autoactivate(const struct lvm_settings *settings, struct json_object *volume);

#endif
