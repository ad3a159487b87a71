/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl fail: the nodes stop using a disk, which can return with re-add. */
#include "daemon/ctl/online/consequences.h"
#include "daemon/ctl/online/last_copy.h"
#include "daemon/ctl/online/legs.h"

static enum exit_status fail(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0];
	const struct leg *leg;
	struct legs legs;
	unsigned number;
	enum exit_status status = leg_find(arguments, found, &legs, &number);

	if (status != STATUS_GOOD)
		return status;
	leg = &legs.items[number];
	if (uuid_is_zero(&leg->disk))
		return complain("leg %u of %s has no disk, so there is nothing to fail", number, name);
	if (leg->state == LEG_GOOD && !last_copy_lets_go(arguments, found, &legs, leg))
		return STATUS_FAILED;
	status = leg_request(arguments, leg_failure(leg));
	if (status == STATUS_GOOD)
		consequences_print(name, &legs, leg_failure(leg));
	return status;
}

enum exit_status command_fail(const struct arguments *arguments)
{
	return legs_with_disks(arguments, fail);
}
