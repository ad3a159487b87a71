/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/client/progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "common/duration.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/say.h"
#include "daemon/port/system/clock.h"
#include "protocol/fields.h"

#define BAR	   "##############################"
#define BAR_WIDTH  ((int)sizeof(BAR) - 1)
#define ERASE_LINE "\r\033[K"

#define LOW_RATE_BYTES 1024

const char *progress_text(uint64_t done, uint64_t regions, unsigned __int128 left_bytes, uint64_t rate,
			  char ret_text[PROGRESS_TEXT_BYTES])
{
	char size[SIZE_TEXT_BYTES], left[DURATION_TEXT_BYTES];
	int length = snprintf(ret_text, PROGRESS_TEXT_BYTES, "%" PRIu64 " %%",
			      (uint64_t)((unsigned __int128)done * 100 / regions));

	if (left_bytes > 0 && rate > 0)
		(void)snprintf(ret_text + length, PROGRESS_TEXT_BYTES - (size_t)length, ", %s/s, %s left",
			       size_text(rate, size), duration_text((uint64_t)(left_bytes / rate) + 1, left));
	return ret_text;
}

uint64_t progress_expected_rate(struct json_object *status, bool verifying, uint64_t measured)
{
	uint64_t limit = member_number(status, "copy_rate_bytes");

	if (!verifying && member_flag(status, "copy_paused"))
		return 0;
	return limit != 0 && limit < measured ? limit : measured;
}

void progress_warn_of_limit(const char *what, uint64_t rate)
{
	char size[SIZE_TEXT_BYTES], time[DURATION_TEXT_BYTES];

	if (rate > 0 && rate < LOW_RATE_BYTES)
		(void)complain("warning: %s are now limited to %s/s, so 1 GiB takes %s. For MiB/s, write the "
			       "unit, as in 50M",
			       what, size_text(rate, size), duration_text((UINT64_C(1) << 30) / rate, time));
}

int64_t progress_clock_ms(void)
{
	return (int64_t)(clock_ns(CLOCK_MONOTONIC) / NS_PER_MS);
}

bool progress_bar_is_visible(void)
{
	return isatty(STDERR_FILENO) != 0;
}

void progress_bar_draw(struct progress_bar *bar, struct json_object *status, struct json_object *mirror)
{
	bool verifying = member_flag(mirror, "verifying"), is_log = is_external_log(mirror);
	uint64_t regions = mirror_regions(mirror);
	uint64_t region_bytes = is_log ? member_number(mirror, "region_size_sectors") * SECTOR_BYTES
				       : member_number(mirror, "region_bytes");
	uint64_t done = verifying ? member_number(mirror, "verified_regions")
			: is_log  ? member_number(mirror, "synced_regions")
				  : regions - member_number(mirror, "dirty_regions");
	int64_t now_ms = progress_clock_ms();
	char text[PROGRESS_TEXT_BYTES];
	uint64_t rate = 0;

	if (!progress_bar_is_visible() || regions == 0 || done > regions)
		return;
	if (!bar->is_drawn || bar->verifying != verifying || done < bar->first_done)
		*bar = (struct progress_bar){.is_drawn = true,
					     .verifying = verifying,
					     .first_ms = now_ms,
					     .first_done = done};
	if (now_ms > bar->first_ms)
		rate = (uint64_t)((unsigned __int128)(done - bar->first_done) * region_bytes * 1000 /
				  (uint64_t)(now_ms - bar->first_ms));
	(void)fprintf(stderr, ERASE_LINE "%s [%-*.*s] %s", verifying ? "verify" : "resync", BAR_WIDTH,
		      (int)(done * BAR_WIDTH / regions), BAR,
		      progress_text(done, regions, (unsigned __int128)(regions - done) * region_bytes,
				    is_log ? rate : progress_expected_rate(status, verifying, rate), text));
}

void progress_bar_erase(struct progress_bar *bar)
{
	if (bar->is_drawn)
		(void)fputs(ERASE_LINE, stderr);
	bar->is_drawn = false;
}
