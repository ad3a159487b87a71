/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/flush.h"

static struct effect *add_flush(const struct context *context, enum purpose purpose)
{
	assert(!flush_is_pending(context, purpose));
	context->flush->pending |= UINT32_C(1) << purpose;
	return effect_add(&context->host->effects, EFFECT_FLUSH, disks_token(context, purpose));
}

void flush_begin(const struct context *context, enum purpose purpose)
{
	disks_in_use(context, add_flush(context, purpose)->disks);
}

void flush_begin_leg(const struct context *context, enum purpose purpose, unsigned leg)
{
	add_flush(context, purpose)->disks[leg] = disks_get(context, leg)->handle;
}

bool flush_ended(const struct context *context, enum purpose purpose, const int errors[LEGS])
{
	context->flush->pending &= ~(UINT32_C(1) << purpose);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (errors[leg] != 0)
			disks_fail(context, leg, "its write cache could not be flushed");
	return errors[0] == 0 && errors[1] == 0;
}

bool flush_is_pending(const struct context *context, enum purpose purpose)
{
	return (context->flush->pending >> purpose & 1) != 0;
}

bool flush_any_is_pending(const struct context *context)
{
	return context->flush->pending != 0;
}
