/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/client/external.h"

#include <stdio.h>
#include <string.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/say.h"

bool log_is_called(struct json_object *log, const char *word)
{
	struct json_object *tables = member(log, "tables");
	char shown[PRINTABLE_BYTES(LOG_UUID_BYTES)];

	if (*printable(word, shown, sizeof(shown)) == '\0')
		return false;
	for (size_t i = 0; i < array_count(tables); i++)
		if (strcmp(member_text(json_object_array_get_idx(tables, i), "name"), shown) == 0)
			return true;
	return strcmp(member_text(log, "uuid"), shown) == 0 || strcmp(member_text(log, "name"), shown) == 0;
}

struct json_object *status_log(struct json_object *status, const char *word)
{
	struct json_object *logs = member(status, "logs"), *found = NULL;

	for (size_t i = 0; i < array_count(logs); i++)
		if (log_is_called(json_object_array_get_idx(logs, i), word) &&
		    (found == NULL || member_flag(found, "refused")))
			found = json_object_array_get_idx(logs, i);
	return found;
}

bool is_external_log(struct json_object *mirror)
{
	return member(mirror, "legs") == NULL;
}

uint64_t mirror_regions(struct json_object *mirror)
{
	return member_number(mirror, member(mirror, "regions") != NULL ? "regions" : "region_count");
}

const char *log_title(struct json_object *log)
{
	return member_text(log, *member_text(log, "name") != '\0' ? "name" : "uuid");
}

const char *log_key(struct json_object *log, char ret_key[LOG_KEY_BYTES])
{
	bool is_refused = member_flag(log, "refused");

	(void)snprintf(ret_key, LOG_KEY_BYTES, "%s%s%s", member_text(log, "uuid"), is_refused ? " " : "",
		       is_refused ? member_text(log, "name") : "");
	return ret_key;
}

bool complain_if_external(struct json_object *status, const char *name)
{
	if (status_mirror(status, name) != NULL || status_log(status, name) == NULL)
		return false;
	(void)
	    complain("%s is an external table, and this command is for managed mirrors. Use dmsetup or LVM; "
		     "see mirrorlog-external(7)",
		     name);
	return true;
}
