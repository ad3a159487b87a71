/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/settings.h"

#define SETTING_TIME(name)                                                                                   \
	.member = (name), .key = name "_s", .is_time = true, .max = SETTING_TIME_MAX_S,                      \
	.refusal = "\"" name "\" must be seconds up to a year, or -1"
#define SETTING_NUMBER(name, maximum)                                                                        \
	.member = (name), .key = (name), .max = (maximum), .refusal = "\"" name "\" is out of range"
#define SETTING_ROW(constant, number, option, argument, kind, help) [number] = {option, argument, help, kind},

_Static_assert(SETTINGS_KNOWN <= SETTINGS_MAX, "the formats have no room for this setting");

const struct setting setting_table[SETTINGS_KNOWN] = {SETTINGS(SETTING_ROW)};
