/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/local/control.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <json-c/json.h>

#include "common/rate.h"

/* --- members --- */

enum {
	NAME = 1 << 0,
	DEGRADED = 1 << 1,
	REPAIR = 1 << 2,
	LEG = 1 << 3,
	STATE = 1 << 4,
	DISK = 1 << 5,
	RATE = 1 << 6,
	NODE = 1 << 7,
	UUID = 1 << 8,
	SIZE = 1 << 9,
	AGE = 1 << 10,
	TARGET = 1 << 11,
	REMOVES = 1 << 12,
	REPLACES = 1 << 13,
	BLOCK = 1 << 14,
	MARK = 1 << 15,
	FORCE = 1 << 16,
	FIRST_SETTING = 1 << 17 /* one bit for each setting, by number */
};
#define SETTINGS_BELOW(number) ((FIRST_SETTING << (number)) - FIRST_SETTING)
#define FURTHER_SETTINGS       (SETTINGS_BELOW(SETTINGS_KNOWN) & ~SETTINGS_BELOW(SETTINGS_FIXED))
#define OPTIONAL (DEGRADED | REPAIR | UUID | TARGET | REMOVES | REPLACES | FORCE | FURTHER_SETTINGS)

#define UNCHANGED (-1) /* as the value of a setting */

enum member_kind { AS_FLAG, AS_32_BITS, AS_64_BITS, AS_LEG_SET, AS_NAME, AS_STATE, AS_DISK, AS_LOG };

#define FIELD(name) offsetof(struct control_request, name)

static const struct member {
	const char *key;
	unsigned bit;
	enum member_kind kind;
	size_t offset;
	int64_t least, most; /* of a number */
	const char *refusal;
} members[] = {
    {"name", NAME, AS_NAME, FIELD(name), 0, 0, "\"name\" must be the name of a mirror"},
    {"degraded", DEGRADED, AS_FLAG, FIELD(degraded), 0, 0, "\"degraded\" must be true or false"},
    {"repair", REPAIR, AS_FLAG, FIELD(repair), 0, 0, "\"repair\" must be true or false"},
    {"force", FORCE, AS_FLAG, FIELD(force), 0, 0, "\"force\" must be true or false"},
    {"leg", LEG, AS_32_BITS, FIELD(change.leg), 0, LEGS - 1, "\"leg\" must be 0 to 3"},
    {"removes", REMOVES, AS_FLAG, FIELD(change.removes), 0, 0, "\"removes\" must be true or false"},
    {"replaces", REPLACES, AS_LEG_SET, FIELD(change.replaces), 0, LEGS - 1, "\"replaces\" must be 0 to 3"},
    {"state", STATE, AS_STATE, FIELD(change.state), 0, 0, "\"state\" must be \"building\" or \"out\""},
    {"disk", DISK, AS_DISK, FIELD(change.disk), 0, 0, "\"disk\" must be the UUID of a disk"},
    {"target", TARGET, AS_DISK, FIELD(change.disk), 0, 0, "\"target\" must be the key of a disk"},
    {"rate", RATE, AS_64_BITS, FIELD(rate_bytes), 0, RATE_MAX, "\"rate\" must be bytes a second, 0 to 2^60"},
    {"node", NODE, AS_32_BITS, FIELD(node), 1, UINT32_MAX, "\"node\" must be a node id, 1 to 4294967295"},
    {"uuid", UUID, AS_LOG, FIELD(uuid), 0, 0, "\"uuid\" must be the UUID of a log"},
    {"size", SIZE, AS_64_BITS, FIELD(size_bytes), 1, RATE_MAX, "\"size\" must be bytes, 1 to 2^60"},
    {"block", BLOCK, AS_64_BITS, FIELD(block), 0, RATE_MAX, "\"block\" must be a number, 0 to 2^60"},
    {"mark", MARK, AS_64_BITS, FIELD(mark), 0, RATE_MAX, "\"mark\" must be a number, 0 to 2^60"},
    {"age", AGE, AS_32_BITS, FIELD(age_s), 1, SETTING_TIME_MAX_S,
     "\"age\" must be seconds, from 1 to a year"},
};
#define MEMBERS (sizeof(members) / sizeof(members[0]))

/* json-c gives the greatest number it has for one that is greater. */
static bool is_in_range(struct json_object *value, int64_t least, int64_t most)
{
	int64_t number = json_object_get_int64(value);

	return json_object_is_type(value, json_type_int) && number >= least && number <= most;
}

/* Empty unless the value is a text without a NUL, which would hide the rest of it. */
static const char *text_of(struct json_object *value)
{
	const char *text = json_object_is_type(value, json_type_string) ? json_object_get_string(value) : "";

	return strlen(text) == (size_t)json_object_get_string_len(value) ? text : "";
}

/* After a failure the field has no defined value. */
static bool value_take(const struct member *member, struct json_object *value,
		       struct control_request *request)
{
	void *field = (char *)request + member->offset;
	const char *text = text_of(value);

	switch (member->kind) {
	case AS_FLAG:
		*(bool *)field = json_object_get_boolean(value);
		return json_object_is_type(value, json_type_boolean);
	case AS_32_BITS: *(uint32_t *)field = (uint32_t)json_object_get_int64(value); break;
	case AS_64_BITS: *(uint64_t *)field = (uint64_t)json_object_get_int64(value); break;
	case AS_LEG_SET: *(leg_set_t *)field = leg_bit((unsigned)json_object_get_int64(value) % LEGS); break;
	case AS_NAME:
		(void)snprintf(field, sizeof(request->name), "%s", text);
		return mirror_name_is_valid(text);
	case AS_STATE:
		/* No command makes a leg good: the daemons do, after everything was copied. */
		request->change.state = strcmp(text, leg_state_name(LEG_OUT)) == 0 ? LEG_OUT : LEG_BUILDING;
		return strcmp(text, leg_state_name(request->change.state)) == 0;
	case AS_DISK: return uuid_from_text(text, field) && !uuid_is_zero(field);
	case AS_LOG:
		(void)printable(text, field, sizeof(request->uuid));
		return text[0] != '\0' && strlen(text) < sizeof(request->uuid);
	}
	return is_in_range(value, member->least, member->most);
}

static struct json_object *value_put(const struct member *member, const struct control_request *request)
{
	const void *field = (const char *)request + member->offset;
	char text[UUID_TEXT_BYTES];

	switch (member->kind) {
	case AS_FLAG: return json_object_new_boolean(*(const bool *)field);
	case AS_32_BITS: return json_object_new_uint64(*(const uint32_t *)field);
	case AS_64_BITS: return json_object_new_uint64(*(const uint64_t *)field);
	case AS_LEG_SET: return json_object_new_uint64(leg_set_first(*(const leg_set_t *)field));
	case AS_STATE: return json_object_new_string(leg_state_name(request->change.state));
	case AS_DISK: uuid_format(field, text); return json_object_new_string(text);
	case AS_NAME:
	case AS_LOG: break;
	}
	return json_object_new_string(field);
}

static const char *setting_take(unsigned number, struct json_object *value, struct settings_change *change)
{
	if (!is_in_range(value, UNCHANGED, setting_table[number].max))
		return setting_table[number].refusal;
	if (json_object_get_int64(value) != UNCHANGED)
		settings_change_set(change, number, (uint32_t)json_object_get_int64(value));
	return NULL;
}

/* --- commands --- */

static const struct {
	const char *word;
	unsigned members;
} commands[CONTROL_REQUEST_END] = {
    [CONTROL_STATUS] = {"status", 0},
    [CONTROL_ACTIVATE] = {"activate", NAME | DEGRADED | FORCE},
    [CONTROL_DEACTIVATE] = {"deactivate", NAME},
    [CONTROL_CHANGE_LEG] = {"change-leg", NAME | LEG | STATE | DISK | REMOVES | REPLACES | FORCE},
    [CONTROL_VERIFY] = {"verify", NAME | REPAIR},
    [CONTROL_GROW] = {"grow", NAME | FORCE},
    [CONTROL_COPY_PAUSE] = {"copy-pause", 0},
    [CONTROL_COPY_RESUME] = {"copy-resume", 0},
    [CONTROL_COPY_RATE] = {"copy-rate", RATE},
    [CONTROL_ENDED] = {"ended", NAME},
    [CONTROL_NAMED] = {"named", NAME | UUID},
    [CONTROL_MAILED] = {"mailed", NAME | MARK},
    [CONTROL_TRACE_ON] = {"trace-on", 0},
    [CONTROL_TRACE_OFF] = {"trace-off", 0},
    [CONTROL_CONFIRM_DEAD] = {"confirm-dead", NODE},
    [CONTROL_CONFIRM_DEAD_FORCED] = {"confirm-dead-forced", NODE},
    [CONTROL_FAIL_KEPT] = {"fail-kept", UUID},
    [CONTROL_REPAIR_PAUSE] = {"repair-pause", 0},
    [CONTROL_REPAIR_RESUME] = {"repair-resume", 0},
    [CONTROL_REPAIR_THROTTLE] = {"repair-throttle", RATE | UUID},
    [CONTROL_CHECK_DISK] = {"check-disk", NAME | DISK},
    [CONTROL_GROW_TO] = {"grow-to", NAME | SIZE | FORCE},
    [CONTROL_HEAL_LEG] = {"heal-leg", NAME | LEG | STATE | DISK},
    [CONTROL_VERIFY_DUE] = {"verify-due", NAME | REPAIR | AGE},
    [CONTROL_VERIFY_CANCEL] = {"verify-cancel", NAME},
    [CONTROL_VERIFY_LOG] = {"verify-log", UUID},
    [CONTROL_VERIFY_LOG_DUE] = {"verify-log-due", UUID | AGE},
    [CONTROL_VERIFY_LOG_CANCEL] = {"verify-log-cancel", UUID},
    [CONTROL_DIFFERENCES] = {"differences", NAME},
    [CONTROL_SET] = {"set", NAME | SETTINGS_BELOW(SETTINGS_KNOWN)},
    [CONTROL_SPARE_ADDED] = {"spare-added", NAME},
    [CONTROL_SPARE_REMOVED] = {"spare-removed", NAME},
    [CONTROL_RESERVE] = {"reserve", NAME | TARGET},
    [CONTROL_RESERVE_IF_POSSIBLE] = {"reserve-if-possible", NAME | TARGET},
    [CONTROL_CHECK_FREE] = {"check-free", DISK | UUID},
    [CONTROL_CHECK_UNUSED] = {"check-unused", NAME},
    [CONTROL_ACCEPT_BLOCK] = {"accept-block", NAME | BLOCK},
    [CONTROL_ACCEPT_LOSS] = {"accept-loss", NAME},
    [CONTROL_PROMOTE] = {"promote", NAME},
    [CONTROL_DEMOTE] = {"demote", NAME},
    [CONTROL_DEACTIVATE_FORCED] = {"deactivate-forced", NAME},
    [CONTROL_SET_SOURCE] = {"set-source", NAME | LEG | DISK},
};

static const char UNKNOWN_COMMAND[] = "unknown command", UNKNOWN_MEMBER[] = "unknown member";

enum result_code control_refusal_code(const char *why)
{
	if (why == UNKNOWN_COMMAND)
		return RESULT_UNKNOWN_COMMAND;
	return why == UNKNOWN_MEMBER ? RESULT_UNKNOWN_MEMBER : RESULT_NONE;
}

static const char *command_take(struct json_object *value, struct control_request *request)
{
	const char *word = json_object_get_string(value);

	if (!json_object_is_type(value, json_type_string))
		return "\"command\" must be a text";
	for (unsigned type = 0; type < CONTROL_REQUEST_END; type++) {
		if (strcmp(word, commands[type].word) == 0) {
			request->type = (enum control_request_type)type;
			return NULL;
		}
	}
	return UNKNOWN_COMMAND;
}

static const char *member_take(const char *key, struct json_object *value, struct control_request *request,
			       unsigned *present)
{
	for (size_t i = 0; i < MEMBERS; i++) {
		if (strcmp(key, members[i].key) == 0) {
			*present |= members[i].bit;
			return value_take(&members[i], value, request) ? NULL : members[i].refusal;
		}
	}
	for (unsigned number = 0; number < SETTINGS_KNOWN; number++) {
		if (strcmp(key, setting_table[number].member) == 0) {
			*present |= (unsigned)FIRST_SETTING << number;
			return setting_take(number, value, &request->settings);
		}
	}
	return UNKNOWN_MEMBER;
}

/* Returns what is wrong, or NULL. */
static const char *members_take(struct json_object *object, struct control_request *request)
{
	struct json_object *command;
	unsigned present = 0, allowed;
	const char *why;

	if (!json_object_object_get_ex(object, "command", &command))
		return "no \"command\"";
	why = command_take(command, request);
	json_object_object_del(object, "command");
	json_object_object_foreach(object, key, value)
	{
		if (why == NULL)
			why = member_take(key, value, request, &present);
	}
	if (why != NULL)
		return why;
	allowed = commands[request->type].members;
	if ((present & ~allowed) != 0)
		return "a member does not belong to this command";
	if (((present | OPTIONAL) & allowed) != allowed)
		return "a member of this command is missing";
	if (request->change.state == LEG_OUT ? request->change.replaces != 0 : request->change.removes)
		return "a member does not belong to this state";
	return NULL;
}

/* --- parsing --- */

#define DIGITS_MAX 18 /* any number of this length fits into int64_t */

/*
 * Copy a line without changing its syntax, but leave out what only some versions of json-c refuse in strict mode: bytes
 * above 0x7f (0.18) and integers that overflow (from 0.17). Returns false for a control character in a string, which
 * json-c accepts before 0.18. `ret_copy` has room for `size` bytes.
 */
static bool syntax_copy(const char *line, size_t size, uint8_t *ret_copy, size_t *ret_size)
{
	bool in_string = false, escaped = false;
	size_t used = 0, digits = 0;

	for (size_t i = 0; i < size; i++) {
		uint8_t byte = (uint8_t)line[i];

		if (in_string && byte < ' ')
			return false;
		if (byte == '"' && !escaped)
			in_string = !in_string;
		escaped = byte == '\\' && !escaped;
		digits = byte >= '0' && byte <= '9' ? digits + 1 : 0;
		if (digits <= DIGITS_MAX)
			ret_copy[used++] = byte > 0x7f ? '?' : byte;
		else if (byte != '0')
			ret_copy[used - 1] = byte; /* leading zeros must not turn into the number 0 */
	}
	*ret_size = used;
	return true;
}

static struct json_object *object_parse(struct json_tokener *tokener, int flags, const char *line,
					size_t size, const char **ret_why)
{
	struct json_object *object;
	enum json_tokener_error error;

	json_tokener_reset(tokener);
	json_tokener_set_flags(tokener, flags);
	object = json_tokener_parse_ex(tokener, line, (int)size);
	error = json_tokener_get_error(tokener);
	if (object == NULL || error != json_tokener_success)
		*ret_why = error == json_tokener_continue ? "unfinished JSON" : "not JSON";
	else if (!json_object_is_type(object, json_type_object))
		*ret_why = "not a JSON object";
	else if (json_tokener_get_parse_end(tokener) != size)
		*ret_why = "there is more after the JSON object";
	else
		return object;
	json_object_put(object);
	return NULL;
}

/* Strict mode checks the syntax of a copy. The values then come from the line itself. */
static struct json_object *line_parse(struct json_tokener *tokener, const char *line, size_t size,
				      uint8_t *copy, const char **ret_why)
{
	struct json_object *checked;
	size_t copy_size;

	if (!syntax_copy(line, size, copy, &copy_size)) {
		*ret_why = "not JSON";
		return NULL;
	}
	checked = object_parse(tokener, JSON_TOKENER_STRICT | JSON_TOKENER_ALLOW_TRAILING_CHARS,
			       (const char *)copy, copy_size, ret_why);
	if (checked == NULL)
		return NULL;
	json_object_put(checked);
	return object_parse(tokener, JSON_TOKENER_VALIDATE_UTF8, line, size, ret_why);
}

int control_decode(const char *line, size_t size_bytes, struct control_request *ret_request,
		   const char **ret_why)
{
	struct control_request request = {.type = CONTROL_REQUEST_END};
	struct json_tokener *tokener;
	struct json_object *object;
	uint8_t *copy;

	if (size_bytes > CONTROL_LINE_MAX) {
		*ret_why = "line too long";
		return -EBADMSG;
	}
	copy = malloc(size_bytes + 1);
	tokener = copy != NULL ? json_tokener_new_ex(CONTROL_DEPTH_MAX) : NULL;
	if (tokener == NULL) {
		free(copy);
		return -ENOMEM;
	}
	object = line_parse(tokener, line, size_bytes, copy, ret_why);
	json_tokener_free(tokener);
	free(copy);
	if (object == NULL)
		return -EBADMSG;
	*ret_why = members_take(object, &request);
	json_object_put(object);
	if (*ret_why != NULL)
		return -EBADMSG;
	request.change.wanted = request.type == CONTROL_CHANGE_LEG || request.type == CONTROL_HEAL_LEG;
	*ret_request = request;
	return 0;
}

static bool member_add(struct json_object *object, const char *key, struct json_object *value)
{
	if (value != NULL && json_object_object_add(object, key, value) == 0)
		return true;
	json_object_put(value);
	return false;
}

/* The first settings are required, and the others optional. */
static bool settings_add(struct json_object *object, const struct settings_change *change)
{
	for (unsigned number = 0; number < SETTINGS_KNOWN; number++) {
		int64_t value = change->given[number] ? (int64_t)change->values[number] : UNCHANGED;

		if ((number < SETTINGS_FIXED || value != UNCHANGED) &&
		    !member_add(object, setting_table[number].member, json_object_new_int64(value)))
			return false;
	}
	return true;
}

char *control_encode(const struct control_request *request)
{
	struct json_object *object = json_object_new_object();
	unsigned present = commands[request->type].members;
	const char *text = NULL;
	char *line;
	bool good;

	if (object == NULL)
		return NULL;
	if (request->uuid[0] == '\0')
		present &= ~(unsigned)UUID;
	if (uuid_is_zero(&request->change.disk))
		present &= ~(unsigned)TARGET;
	if (!request->force)
		present &= ~(unsigned)FORCE;
	if (!request->change.removes)
		present &= ~(unsigned)REMOVES;
	if (request->change.replaces == 0)
		present &= ~(unsigned)REPLACES;
	good = member_add(object, "command", json_object_new_string(commands[request->type].word));
	for (size_t i = 0; i < MEMBERS; i++)
		if ((present & members[i].bit) != 0)
			good = good && member_add(object, members[i].key, value_put(&members[i], request));
	if (request->type == CONTROL_SET)
		good = good && settings_add(object, &request->settings);
	if (good)
		text = json_object_to_json_string_ext(object, JSON_C_TO_STRING_PLAIN);
	line = text == NULL ? NULL : strdup(text);
	json_object_put(object);
	return line;
}
