/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The delivery timeout follows corosync's configuration. The functions below replace libcmap. */
#include "tests/unit/unit.h"

#include <string.h>

#include <corosync/cmap.h>

#include "daemon/port/cluster/totem.h"

#define NS_PER_S UINT64_C(1000000000)

/* A value of 0 is a missing key. */
static struct configuration {
	bool stopped, qdevice;
	uint32_t token_ms, consensus_ms, sync_ms;
} corosync;

cs_error_t cmap_initialize(cmap_handle_t *handle)
{
	*handle = 1;
	return corosync.stopped ? CS_ERR_LIBRARY : CS_OK;
}

cs_error_t cmap_finalize(cmap_handle_t handle)
{
	(void)handle;
	return CS_OK;
}

cs_error_t cmap_get_uint32(cmap_handle_t handle, const char *key_name, uint32_t *u32)
{
	(void)handle;
	*u32 = 0;
	if (strcmp(key_name, "runtime.config.totem.token") == 0)
		*u32 = corosync.token_ms;
	if (strcmp(key_name, "runtime.config.totem.consensus") == 0)
		*u32 = corosync.consensus_ms;
	if (strcmp(key_name, "quorum.device.sync_timeout") == 0)
		*u32 = corosync.sync_ms;
	return *u32 != 0 ? CS_OK : CS_ERR_NOT_EXIST;
}

cs_error_t cmap_get_string(cmap_handle_t handle, const char *key_name, char **str)
{
	(void)handle;
	if (!corosync.qdevice || strcmp(key_name, "quorum.device.model") != 0)
		return CS_ERR_NOT_EXIST;
	*str = strdup("net");
	return CS_OK;
}

static void timeout_is_at_least_30_seconds(void **state)
{
	(void)state;
	corosync = (struct configuration){.token_ms = 3000, .consensus_ms = 3600};
	assert_int_equal(totem_delivery_timeout_ns(), 30 * NS_PER_S);
	corosync = (struct configuration){.stopped = true};
	assert_int_equal(totem_delivery_timeout_ns(), 30 * NS_PER_S);
}

static void long_token_and_quorum_device_extend_it(void **state)
{
	(void)state;
	corosync = (struct configuration){.token_ms = 20000, .consensus_ms = 24000};
	assert_int_equal(totem_delivery_timeout_ns(), 59 * NS_PER_S);
	corosync.qdevice = true;
	assert_int_equal(totem_delivery_timeout_ns(), 89 * NS_PER_S);
	corosync.sync_ms = 60000;
	assert_int_equal(totem_delivery_timeout_ns(), 119 * NS_PER_S);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(timeout_is_at_least_30_seconds),
	    cmocka_unit_test(long_token_and_quorum_device_extend_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
