/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/online/grown.h"

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/outcome.h"

/* The smallest disk limits the size, so one leg that fills its disk and stays in the mirror decides. */
static bool fills_disks(const struct leg_view *view, uint64_t size_bytes)
{
	for (const struct leg *leg = view->legs.items; leg < view->legs.items + view->legs.count; leg++) {
		const struct labelled_disk *disk = leg->in_use;
		uint64_t room_bytes;

		if (!leg_is_staying(view, leg) ||
		    disk->traits.size_bytes < disk->label.data_offset_bytes + size_bytes)
			continue;
		room_bytes = fit_default_bytes(&disk->label, disk->traits.size_bytes);
		if (room_bytes - room_bytes % disk->label.region_bytes <= size_bytes)
			return true;
	}
	return false;
}

bool has_grown(const struct arguments *arguments, const struct leg_view *view)
{
	uint64_t size_bytes = member_number(view->mirror, "size_bytes");
	char size[SIZE_TEXT_BYTES];

	if (arguments->size_bytes != 0 ? arguments->size_bytes != size_bytes : !fills_disks(view, size_bytes))
		return false;
	(void)unchanged("%s has %s%s", arguments->words[0], size_text(size_bytes, size),
			arguments->size_bytes != 0 ? ""
						   : ", and fills its smallest disk as this node sees it");
	return true;
}
