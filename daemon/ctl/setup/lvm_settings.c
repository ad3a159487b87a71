/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/setup/lvm_settings.h"

#include <fnmatch.h>
#include <string.h>

#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/report.h"

/*
 * Returns the values of a setting as an array, or NULL if it is not set. LVM prints KEY=["a","b"], but a list
 * with one entry as KEY="a", like a setting that is no list. `source` is "current" for the configuration
 * files alone, or "full" to include LVM's defaults.
 */
static struct json_object *read_values(const char *source, const char *key)
{
	struct query setting = QUERY("lvm", "config", "--typeconfig", source, key);
	const char *text = strchr(setting.output, '=');
	struct json_object *values = NULL;

	if (setting.status == 0 && text != NULL)
		values = json_tokener_parse(text[1] == '[' ? text + 1 : report_format("[%s]", text + 1));
	query_free(&setting);
	return values;
}

/* An entry that is no string is returned as its JSON text. */
static const char *entry_text(struct json_object *list, size_t index)
{
	const char *text = index < array_count(list)
			       ? json_object_get_string(json_object_array_get_idx(list, index))
			       : NULL;

	return text != NULL ? text : "";
}

static bool is_turned_off(const char *key)
{
	struct json_object *values = read_values("full", key);
	bool is_off = fnmatch("@(0|n|no|off|false)", entry_text(values, 0), FNM_EXTMATCH | FNM_CASEFOLD) == 0;

	json_object_put(values);
	return is_off;
}

static struct json_object *read_host_tags(void)
{
	struct query listing = QUERY("lvm", "tags", LVM_PLAIN_OUTPUT);
	struct json_object *tags = json_object_new_array();

	FOR_LINES (line, listing.output)
		if (listing.status == 0 && *line != '\0')
			(void)json_object_array_add(tags, json_object_new_string(line + strspn(line, " ")));
	query_free(&listing);
	return tags;
}

/* Also true if LVM does not answer, so that a failure causes no finding. */
static bool has_system_id(void)
{
	struct query own = QUERY("lvm", "systemid", LVM_PLAIN_OUTPUT);
	const char *id = strchr(own.output, ':');
	bool has_id = id == NULL || id[1 + strspn(id + 1, " ")] != '\0';

	query_free(&own);
	return has_id;
}

struct lvm_settings lvm_settings_read(void)
{
	return (struct lvm_settings){
	    .has_events = !is_turned_off("global/event_activation"),
	    .has_system_id = has_system_id(),
	    .host_tags = read_host_tags(),
	    .allowed = read_values("current", "activation/volume_list"),
	    .automatic = read_values("current", "activation/auto_activation_volume_list"),
	};
}

void lvm_settings_free(struct lvm_settings *settings)
{
	json_object_put(settings->host_tags);
	json_object_put(settings->allowed);
	json_object_put(settings->automatic);
}

/* A volume also has the tags of its group. */
static bool has_tag(struct json_object *volume, const char *tag)
{
	const char *tags = report_format(",%s,%s,", member_text(volume, "vg_tags"),
					 member_text(volume, "lv_tags"));

	return *tag != '\0' && strstr(tags, report_format(",%s,", tag)) != NULL;
}

static bool has_host_tag(const struct lvm_settings *settings, struct json_object *volume)
{
	for (size_t i = 0; i < array_count(settings->host_tags); i++)
		if (has_tag(volume, entry_text(settings->host_tags, i)))
			return true;
	return false;
}

/* An entry is VG, VG/LV, @TAG, or @* for any tag of the host. */
static bool is_listed(const struct lvm_settings *settings, struct json_object *list,
		      struct json_object *volume)
{
	const char *group = member_text(volume, "vg_name");
	const char *path = report_format("%s/%s", group, member_text(volume, "lv_name"));

	for (size_t i = 0; i < array_count(list); i++) {
		const char *entry = entry_text(list, i);

		if (strcmp(entry, group) == 0 || strcmp(entry, path) == 0 ||
		    (strcmp(entry, "@*") == 0 && has_host_tag(settings, volume)) ||
		    (entry[0] == '@' && has_tag(volume, entry + 1)))
			return true;
	}
	return false;
}

/* Without volume_list, a host that has tags activates only the volumes with one of them. */
static bool is_allowed(const struct lvm_settings *settings, struct json_object *volume)
{
	if (settings->allowed != NULL)
		return is_listed(settings, settings->allowed, volume);
	return array_count(settings->host_tags) == 0 || has_host_tag(settings, volume);
}

bool lvm_settings_autoactivate(const struct lvm_settings *settings, struct json_object *volume)
{
	return settings->has_events && is_allowed(settings, volume) &&
	       (settings->automatic == NULL || is_listed(settings, settings->automatic, volume));
}
