/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/totem.h"

#include <stdlib.h>

#include <corosync/cmap.h>

#include "common/duration.h"
#include "daemon/port/cluster/corosync_handles.h"

#define DEFAULT_DETECTION_MS 6600
#define MINIMUM_MS	     30000
/* For the join, commit and synchronization phases. */
#define MARGIN_MS 15000
/* The default of sync_timeout in corosync-qdevice(8). */
#define QDEVICE_SYNC_MS 30000

static uint64_t get_ms(cmap_handle_t handle, const char *key, uint32_t fallback)
{
	uint32_t value;

	return cmap_get_uint32(handle, key, &value) == CS_OK ? value : fallback;
}

/* How long corosync takes at least to drop a dead node. */
static uint64_t detection_ms(cmap_handle_t handle)
{
	return get_ms(handle, TOTEM_PREFIX "token", 0) + get_ms(handle, TOTEM_PREFIX "consensus", 0);
}

bool totem_timeouts_are_short(cmap_handle_t handle)
{
	return detection_ms(handle) < DEFAULT_DETECTION_MS;
}

/* votequorum holds up the synchronization of a new ring until the quorum device has voted. */
static uint64_t qdevice_ms(cmap_handle_t handle)
{
	char *model = NULL;

	if (cmap_get_string(handle, "quorum.device.model", &model) != CS_OK)
		return 0;
	free(model);
	return get_ms(handle, "quorum.device.sync_timeout", QDEVICE_SYNC_MS);
}

uint64_t totem_delivery_timeout_ns(void)
{
	cmap_handle_t handle;
	uint64_t ms = 0;

	corosync_handles_lock();
	if (cmap_initialize(&handle) == CS_OK) {
		ms = detection_ms(handle) + qdevice_ms(handle) + MARGIN_MS;
		(void)cmap_finalize(handle);
	}
	corosync_handles_unlock();
	return (ms > MINIMUM_MS ? ms : MINIMUM_MS) * NS_PER_MS;
}
