/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/client/setting_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/duration.h"
#include "daemon/ctl/client/members.h"
#include "protocol/disk/superblock.h"

bool time_parse(const char *text, uint64_t *ret_seconds)
{
	return duration_parse_seconds(text, SETTING_TIME_MAX_S, ret_seconds) && *ret_seconds > 0;
}

/* "1,2". Returns 0 for anything else. */
static uint32_t parse_nodes(const char *text)
{
	uint32_t nodes = 0;

	for (;;) {
		size_t digits = strspn(text, "0123456789");
		unsigned long node = digits == 0 ? 0 : strtoul(text, NULL, 10);

		if (node < 1 || node > SLOTS_MAX || (text[digits] != ',' && text[digits] != '\0'))
			return 0;
		nodes |= UINT32_C(1) << (node - 1);
		if (text[digits] == '\0')
			return nodes;
		text += digits + 1;
	}
}

/* Returns 0 for a bad value. */
static uint32_t parse_value(enum setting_kind kind, const char *text)
{
	uint64_t seconds;

	switch (kind) {
	case SETTING_IS_TIME: return time_parse(text, &seconds) ? (uint32_t)seconds : 0;
	case SETTING_IS_LEG:
		return text[0] >= '0' && text[0] < '0' + LEGS && text[1] == '\0'
			   ? (uint32_t)(text[0] - '0' + 1)
			   : 0;
	case SETTING_IS_SWITCH: return strcmp(text, "on") == 0;
	case SETTING_IS_NODES: break;
	}
	return parse_nodes(text);
}

enum exit_status setting_take(unsigned number, const char *text, struct settings_change *change)
{
	static const char *const RULES[] = {
	    [SETTING_IS_TIME] = TIME_RULE ", or off",
	    [SETTING_IS_LEG] = "must be the number of a leg, or off",
	    [SETTING_IS_SWITCH] = "must be on or off",
	    [SETTING_IS_NODES] = "must be node IDs from 1 to 32, as in 1,2, or off",
	};
	const struct setting *setting = &setting_table[number];
	uint32_t value = parse_value(setting->kind, text);

	if (value == 0 && strcmp(text, "off") != 0)
		return complain_usage("--%s %s: %s", setting->option, text, RULES[setting->kind]);
	settings_change_set(change, number, value);
	return STATUS_GOOD;
}

const char *setting_text(unsigned number, struct json_object *mirror, char ret_text[SETTING_TEXT_BYTES])
{
	struct json_object *value = member(mirror, setting_table[number].key);

	switch (setting_table[number].kind) {
	case SETTING_IS_TIME:
		return json_object_get_uint64(value) == 0
			   ? "off"
			   : duration_exact_text(json_object_get_uint64(value), ret_text);
	case SETTING_IS_LEG: return value == NULL ? "off" : json_object_get_string(value);
	case SETTING_IS_SWITCH: return json_object_get_boolean(value) ? "on" : "off";
	case SETTING_IS_NODES: break;
	}
	ret_text[0] = '\0';
	for (size_t i = 0; i < array_count(value); i++) {
		size_t used = strlen(ret_text);

		(void)snprintf(ret_text + used, SETTING_TEXT_BYTES - used, "%s%d", i == 0 ? "" : ",",
			       json_object_get_int(json_object_array_get_idx(value, i)));
	}
	return ret_text[0] == '\0' ? "off" : ret_text;
}
