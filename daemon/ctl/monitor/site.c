/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/monitor/site.h"

#include <string.h>

#include "daemon/ctl/client/members.h"

/* The first state that any mirror has decides. So the preference in a tie never outweighs the data of another mirror. */
static const struct verdict {
	const char *state;
	bool wins;
	const char *text; /* the name of the mirror follows */
} VERDICTS[] = {
    {"lacks-data", false, "this site has no working leg in sync of"},
    {"only-copy", true, "only this site has all data of"},
    {"loses-tie", false, "another site wins a tie for"},
    {"in-sync", true, "this site has all data of"},
};

bool site_print(FILE *out, struct json_object *status)
{
	struct json_object *mirrors = member(status, "mirrors");

	for (size_t rank = 0; rank < sizeof(VERDICTS) / sizeof(VERDICTS[0]); rank++)
		for (size_t i = 0; i < array_count(mirrors); i++) {
			struct json_object *mirror = json_object_array_get_idx(mirrors, i);

			if (strcmp(member_text(mirror, "site"), VERDICTS[rank].state) != 0)
				continue;
			(void)fprintf(out, "%s: %s %s\n", VERDICTS[rank].wins ? "PASS" : "FAIL",
				      VERDICTS[rank].text, member_text(mirror, "name"));
			return VERDICTS[rank].wins;
		}
	(void)fputs("FAIL: no active mirror has a leg at the site of this node\n", out);
	return false;
}
