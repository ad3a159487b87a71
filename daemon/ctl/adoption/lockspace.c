/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/lockspace.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "config.h"
#include "daemon/ctl/say.h"

#ifdef HAVE_COROSYNC
#include <corosync/cpg.h>

/* dlm_controld joins one process group for each lockspace. Sets `ret_node` to a member, or 0. */
static bool find_member(const char *name, uint32_t *ret_node)
{
	struct cpg_iteration_description_t member;
	char group[CPG_MAX_NAME_LENGTH];
	cpg_iteration_handle_t iteration;
	cpg_handle_t handle;
	cs_error_t result;

	*ret_node = 0;
	(void)snprintf(group, sizeof(group), "dlm:ls:%s", name);
	if (cpg_initialize(&handle, &(cpg_callbacks_t){0}) != CS_OK)
		return false;
	result = cpg_iteration_initialize(handle, CPG_ITERATION_ALL, NULL, &iteration);
	while (result == CS_OK && (result = cpg_iteration_next(iteration, &member)) == CS_OK)
		if (strnlen(member.group.value, member.group.length) == strlen(group) &&
		    memcmp(member.group.value, group, strlen(group)) == 0)
			*ret_node = member.nodeid;
	(void)cpg_finalize(handle); /* ends the iteration too */
	return result == CS_ERR_NO_SECTIONS;
}
#else
static bool find_member(const char *name, uint32_t *ret_node)
{
	(void)name;
	*ret_node = 0;
	return false;
}
#endif

bool lockspace_is_unused(const char *name, const char *disk)
{
	uint32_t node = 0;

	if (*name != '\0' && !find_member(name, &node) && node == 0)
		(void)
		    complain("warning: corosync does not answer, so it is unknown whether other nodes use %s",
			     disk);
	if (node != 0)
		(void)complain("%s is in use on node %u, which is in the DLM lockspace %s. Unmount or stop "
			       "its contents on all nodes",
			       disk, node, name);
	return node == 0;
}
