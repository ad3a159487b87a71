/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl fail: the nodes stop using a disk, which can return with re-add. */
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/online/consequences.h"
#include "daemon/ctl/online/last_copy.h"
#include "daemon/ctl/online/legs.h"
#include "daemon/ctl/outcome.h"

/* A leg that will be healed is not out as the command wants it. The daemon's refusal says how to keep it out. */
static bool is_out(const struct arguments *arguments, const struct leg_view *view)
{
	const struct leg *leg = leg_named(arguments, view);
	bool heals = member_number(view->mirror, "spare_after_s") != 0 ||
		     member_number(view->mirror, "re_add_after_s") != 0;

	if (leg != NULL && leg->state == LEG_OUT && !(heals && leg->failed_by_error))
		(void)unchanged("leg %u of %s is out", leg->number, arguments->words[0]);
	else if (leg_has_left(arguments, view))
		(void)unchanged(LEG_HAS_LEFT, arguments->words[1], arguments->words[0]);
	else
		return false;
	return true;
}

static enum exit_status fail(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0];
	const struct leg *leg;
	struct legs legs;
	unsigned number;
	enum exit_status status;

	if (legs_result_holds(arguments, found, is_out))
		return STATUS_GOOD;
	status = leg_find(arguments, found, &legs, &number);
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
