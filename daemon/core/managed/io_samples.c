/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/io_samples.h"

#include "daemon/core/managed/internal.h"

size_t core_list_sampled(const struct core *core, struct uuid *ret_mirrors, size_t room)
{
	const struct mirror *mirror;
	size_t count = 0;

	MIRROR_FOREACH (mirror, &core->mirrors) {
		if (count < room)
			ret_mirrors[count] = mirror_context(mirror)->id;
		count++;
	}
	return count;
}

void core_take_sample(struct core *core, uint64_t now_ns, const struct uuid *id,
		      const struct io_sample *sample)
{
	struct mirror *mirror;

	MIRROR_FOREACH (mirror, &core->mirrors)
		if (uuid_equal(&mirror_context(mirror)->id, id))
			mirror_handle_sample(mirror, now_ns, sample);
}
