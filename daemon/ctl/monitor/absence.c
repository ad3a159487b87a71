/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/monitor/absence.h"

#include <unistd.h>

#include "daemon/ctl/client/name.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/sysfs.h"

#define STATUS_NOT_QUORATE 2 /* of corosync-quorumtool -s */

static bool has_userspace_log(const char *table)
{
	return after_prefix(table, "userspace ") != NULL;
}

/* The table identifies an external mirror, and also a standby, which has only the internal devices. */
static void find_mirror(void *context, dev_t device)
{
	bool *is_found = context;
	char uuid[256], name[256];

	if (sysfs_read(device, "dm/uuid", uuid, sizeof(uuid)) &&
	    after_prefix(uuid, DEVICE_UUID_PREFIX) != NULL)
		*is_found = true;
	if (sysfs_read(device, "dm/name", name, sizeof(name)) &&
	    dm_table_contains(device, "mirror", has_userspace_log))
		*is_found = true;
}

static bool service_has_failed(void)
{
	struct query query;
	bool has_failed;

	if (access("/run/systemd/system", F_OK) != 0)
		return false;
	queries_begin();
	query = QUERY("systemctl", "--quiet", "is-failed", "mirrorlogd.service");
	has_failed = query.status == 0;
	query_free(&query);
	return has_failed;
}

const char *daemon_trouble(const struct answer *answer)
{
	bool has_mirror = false;

	if (!answer->is_absent || answer->has_given_up)
		return answer->error;
	sysfs_visit_all(find_mirror, &has_mirror);
	if (has_mirror)
		return "mirrorlogd does not run, but a mirror is active, and its writes wait. Next: "
		       "journalctl -t mirrorlogd";
	if (service_has_failed())
		return "mirrorlogd.service has failed, so no mirror can be activated. Next: journalctl -u "
		       "mirrorlogd";
	return NULL;
}

bool node_lacks_quorum(void)
{
	struct query query;
	bool is_inquorate;

	queries_begin();
	query = QUERY("corosync-quorumtool", "-s");
	is_inquorate = query.status == STATUS_NOT_QUORATE;
	query_free(&query);
	return is_inquorate;
}
