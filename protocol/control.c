/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/control.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <json-c/json.h>

#include "common/rate.h"

/* --- members --- */

static const char *name_take(struct json_object *value, struct control_request *request)
{
	const char *text = json_object_get_string(value);
	size_t size = (size_t)json_object_get_string_len(value);

	/* A NUL inside the text would hide the rest of it. */
	if (!json_object_is_type(value, json_type_string) || strlen(text) != size ||
	    !mirror_name_is_valid(text))
		return "\"name\" must be the name of a mirror";
	memcpy(request->name, text, size + 1);
	return NULL;
}

static const char *degraded_take(struct json_object *value, struct control_request *request)
{
	request->degraded = json_object_get_boolean(value);
	return json_object_is_type(value, json_type_boolean) ? NULL : "\"degraded\" must be true or false";
}

static const char *repair_take(struct json_object *value, struct control_request *request)
{
	request->repair = json_object_get_boolean(value);
	return json_object_is_type(value, json_type_boolean) ? NULL : "\"repair\" must be true or false";
}

static const char *leg_take(struct json_object *value, struct control_request *request)
{
	int64_t number = json_object_get_int64(value);

	if (!json_object_is_type(value, json_type_int) || number < 0 || number >= LEGS)
		return "\"leg\" must be 0 or 1";
	request->change.leg = (unsigned)number;
	return NULL;
}

static const char *state_take(struct json_object *value, struct control_request *request)
{
	const char *word = json_object_get_string(value);

	/* No command makes a leg good: the daemons do, after everything was copied. */
	for (unsigned state = LEG_BUILDING; state <= LEG_OUT; state++) {
		if (json_object_is_type(value, json_type_string) &&
		    strcmp(word, leg_state_name((enum leg_state)state)) == 0) {
			request->change.state = (enum leg_state)state;
			return NULL;
		}
	}
	return "\"state\" must be \"building\" or \"out\"";
}

static const char *disk_take(struct json_object *value, struct control_request *request)
{
	if (!json_object_is_type(value, json_type_string) ||
	    !uuid_from_text(json_object_get_string(value), &request->change.disk) ||
	    uuid_is_zero(&request->change.disk))
		return "\"disk\" must be the UUID of a disk";
	return NULL;
}

static const char *rate_take(struct json_object *value, struct control_request *request)
{
	int64_t number = json_object_get_int64(value);

	/* json-c gives the greatest number it has for one that is greater. */
	if (!json_object_is_type(value, json_type_int) || number < 0 || number > RATE_MAX)
		return "\"rate\" must be bytes a second, 0 to 2^60";
	request->rate_bytes = (uint64_t)number;
	return NULL;
}

static const char *size_take(struct json_object *value, struct control_request *request)
{
	int64_t number = json_object_get_int64(value);

	if (!json_object_is_type(value, json_type_int) || number < 1 || number > RATE_MAX)
		return "\"size\" must be bytes, 1 to 2^60";
	request->size_bytes = (uint64_t)number;
	return NULL;
}

static bool seconds_take(struct json_object *value, int32_t least, int32_t *ret_seconds)
{
	*ret_seconds = json_object_get_int(value);
	return json_object_is_type(value, json_type_int) && *ret_seconds >= least &&
	       *ret_seconds <= UPKEEP_DELAY_MAX_S;
}

static const char *age_take(struct json_object *value, struct control_request *request)
{
	return seconds_take(value, 1, &request->age_s) ? NULL : "\"age\" must be seconds, from 1 to a year";
}

static const char *spare_after_take(struct json_object *value, struct control_request *request)
{
	return seconds_take(value, SETTING_UNCHANGED, &request->spare_after_s)
		   ? NULL
		   : "\"spare_after\" must be seconds up to a year, or -1";
}

static const char *re_add_after_take(struct json_object *value, struct control_request *request)
{
	return seconds_take(value, SETTING_UNCHANGED, &request->re_add_after_s)
		   ? NULL
		   : "\"re_add_after\" must be seconds up to a year, or -1";
}

static const char *node_take(struct json_object *value, struct control_request *request)
{
	int64_t number = json_object_get_int64(value);

	if (!json_object_is_type(value, json_type_int) || number < 1 || number > UINT32_MAX)
		return "\"node\" must be a node id, 1 to 4294967295";
	request->node = (node_id_t)number;
	return NULL;
}

static const char *uuid_take(struct json_object *value, struct control_request *request)
{
	const char *text = json_object_get_string(value);
	size_t size = (size_t)json_object_get_string_len(value);

	if (!json_object_is_type(value, json_type_string) || size == 0 || size >= sizeof(request->uuid) ||
	    strlen(text) != size)
		return "\"uuid\" must be the UUID of a log";
	(void)printable(text, request->uuid, sizeof(request->uuid));
	return NULL;
}

static struct json_object *name_put(const struct control_request *request)
{
	return json_object_new_string(request->name);
}

static struct json_object *degraded_put(const struct control_request *request)
{
	return json_object_new_boolean(request->degraded);
}

static struct json_object *repair_put(const struct control_request *request)
{
	return json_object_new_boolean(request->repair);
}

static struct json_object *leg_put(const struct control_request *request)
{
	return json_object_new_int64(request->change.leg);
}

static struct json_object *state_put(const struct control_request *request)
{
	return json_object_new_string(leg_state_name(request->change.state));
}

static struct json_object *disk_put(const struct control_request *request)
{
	char text[UUID_TEXT_BYTES];

	uuid_format(&request->change.disk, text);
	return json_object_new_string(text);
}

static struct json_object *rate_put(const struct control_request *request)
{
	return json_object_new_uint64(request->rate_bytes);
}

static struct json_object *size_put(const struct control_request *request)
{
	return json_object_new_uint64(request->size_bytes);
}

static struct json_object *age_put(const struct control_request *request)
{
	return json_object_new_int(request->age_s);
}

static struct json_object *spare_after_put(const struct control_request *request)
{
	return json_object_new_int(request->spare_after_s);
}

static struct json_object *re_add_after_put(const struct control_request *request)
{
	return json_object_new_int(request->re_add_after_s);
}

static struct json_object *node_put(const struct control_request *request)
{
	return json_object_new_int64(request->node);
}

static struct json_object *uuid_put(const struct control_request *request)
{
	return json_object_new_string(request->uuid);
}

enum {
	NAME = 1,
	DEGRADED = 2,
	REPAIR = 4,
	LEG = 8,
	STATE = 16,
	DISK = 32,
	RATE = 64,
	NODE = 128,
	UUID = 256,
	SIZE = 512,
	AGE = 1024,
	SPARE_AFTER = 2048,
	RE_ADD_AFTER = 4096
};
#define OPTIONAL (DEGRADED | REPAIR | UUID)

struct member {
	const char *key;
	unsigned bit;
	const char *(*take)(struct json_object *value,
			    struct control_request *request); /* returns what is wrong */
	struct json_object *(*put)(const struct control_request *request);
};

static const struct member members[] = {
    {"name", NAME, name_take, name_put},
    {"degraded", DEGRADED, degraded_take, degraded_put},
    {"repair", REPAIR, repair_take, repair_put},
    {"leg", LEG, leg_take, leg_put},
    {"state", STATE, state_take, state_put},
    {"disk", DISK, disk_take, disk_put},
    {"rate", RATE, rate_take, rate_put},
    {"node", NODE, node_take, node_put},
    {"uuid", UUID, uuid_take, uuid_put},
    {"size", SIZE, size_take, size_put},
    {"age", AGE, age_take, age_put},
    {"spare_after", SPARE_AFTER, spare_after_take, spare_after_put},
    {"re_add_after", RE_ADD_AFTER, re_add_after_take, re_add_after_put},
};
#define MEMBERS (sizeof(members) / sizeof(members[0]))

/* --- commands --- */

static const struct {
	const char *word;
	unsigned members;
} commands[CONTROL_REQUEST_END] = {
    [CONTROL_STATUS] = {"status", 0},
    [CONTROL_ACTIVATE] = {"activate", NAME | DEGRADED},
    [CONTROL_DEACTIVATE] = {"deactivate", NAME},
    [CONTROL_CHANGE_LEG] = {"change-leg", NAME | LEG | STATE | DISK},
    [CONTROL_VERIFY] = {"verify", NAME | REPAIR},
    [CONTROL_GROW] = {"grow", NAME},
    [CONTROL_COPY_PAUSE] = {"copy-pause", 0},
    [CONTROL_COPY_RESUME] = {"copy-resume", 0},
    [CONTROL_COPY_RATE] = {"copy-rate", RATE},
    [CONTROL_CONFIRM_DEAD] = {"confirm-dead", NODE},
    [CONTROL_FAIL_KEPT] = {"fail-kept", UUID},
    [CONTROL_REPAIR_PAUSE] = {"repair-pause", 0},
    [CONTROL_REPAIR_RESUME] = {"repair-resume", 0},
    [CONTROL_REPAIR_THROTTLE] = {"repair-throttle", RATE | UUID},
    [CONTROL_CHECK_DISK] = {"check-disk", NAME | DISK},
    [CONTROL_GROW_TO] = {"grow-to", NAME | SIZE},
    [CONTROL_HEAL_LEG] = {"heal-leg", NAME | LEG | STATE | DISK},
    [CONTROL_VERIFY_DUE] = {"verify-due", NAME | REPAIR | AGE},
    [CONTROL_VERIFY_CANCEL] = {"verify-cancel", NAME},
    [CONTROL_DIFFERENCES] = {"differences", NAME},
    [CONTROL_SET] = {"set", NAME | SPARE_AFTER | RE_ADD_AFTER},
    [CONTROL_SPARE_ADDED] = {"spare-added", NAME},
    [CONTROL_SPARE_REMOVED] = {"spare-removed", NAME},
};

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
	return CONTROL_UNKNOWN_COMMAND;
}

static const char *member_take(const char *key, struct json_object *value, struct control_request *request,
			       unsigned *present)
{
	for (size_t i = 0; i < MEMBERS; i++) {
		if (strcmp(key, members[i].key) == 0) {
			*present |= members[i].bit;
			return members[i].take(value, request);
		}
	}
	return "unknown member";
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
	return ((present | OPTIONAL) & allowed) == allowed ? NULL : "a member of this command is missing";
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
	good = member_add(object, "command", json_object_new_string(commands[request->type].word));
	for (size_t i = 0; i < MEMBERS; i++)
		if ((present & members[i].bit) != 0)
			good = good && member_add(object, members[i].key, members[i].put(request));
	if (good)
		text = json_object_to_json_string_ext(object, JSON_C_TO_STRING_PLAIN);
	line = text == NULL ? NULL : strdup(text);
	json_object_put(object);
	return line;
}
