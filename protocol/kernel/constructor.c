/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/kernel/constructor.h"

#include <errno.h>
#include <string.h>

#define REGION_SECTORS_MIN UINT64_C(2)	       /* _check_region_size() of dm-log.c */
#define REGION_SECTORS_MAX (UINT64_C(1) << 31) /* the kernel keeps the size in 32 bits */
#define LENGTH_SECTORS_MAX (UINT64_C(1) << 54)
#define MAJOR_MAX	   UINT64_C(0xfff)
#define MINOR_MAX	   UINT64_C(0xfffff)

struct word {
	const char *text;
	size_t length; /* 0: there are no more words */
};

/* The kernel joins the words with single blanks. */
static struct word next_word(const char **rest)
{
	struct word word = {.text = *rest + strspn(*rest, " ")};

	word.length = strcspn(word.text, " ");
	*rest = word.text + word.length;
	return word;
}

static bool word_is(struct word word, const char *text)
{
	return word.length == strlen(text) && memcmp(word.text, text, word.length) == 0;
}

/* Accepts decimal digits only. `max` is below 2^60. */
static bool parse_number(struct word word, uint64_t max, uint64_t *ret_value)
{
	*ret_value = 0;
	for (size_t i = 0; i < word.length; i++) {
		if (word.text[i] < '0' || word.text[i] > '9')
			return false;
		*ret_value = *ret_value * 10 + (uint64_t)(word.text[i] - '0');
		if (*ret_value > max)
			return false;
	}
	return word.length > 0;
}

static bool parse_device(struct word word, struct constructor *constructor)
{
	const char *colon = memchr(word.text, ':', word.length);
	uint64_t major, minor;

	if (word.text[0] == '/') {
		memcpy(constructor->device_path, word.text, word.length);
		return true;
	}
	if (colon == NULL)
		return false;

	struct word left = {.text = word.text, .length = (size_t)(colon - word.text)};
	struct word right = {.text = colon + 1, .length = word.length - left.length - 1};

	if (!parse_number(left, MAJOR_MAX, &major) || !parse_number(right, MINOR_MAX, &minor))
		return false;
	constructor->device = (struct device_id){.major = (uint32_t)major, .minor = (uint32_t)minor};
	return true;
}

/* These two return NULL, or why the string is refused. */
static const char *parse_options(const char *rest, struct constructor *constructor)
{
	for (struct word word = next_word(&rest); word.length > 0; word = next_word(&rest)) {
		if (word_is(word, "sync") || word_is(word, "nosync")) {
			if (constructor->sync_mode != SYNC_DEFAULT)
				return "sync or nosync is given twice";
			constructor->sync_mode = word_is(word, "sync") ? SYNC_FORCE : SYNC_NOSYNC;
		} else if (word_is(word, "ignore_identities")) {
			if (constructor->ignores_identities)
				return "ignore_identities is given twice";
			constructor->ignores_identities = true;
		} else if (word_is(word, "block_on_error")) {
			if (constructor->block_on_error)
				return "block_on_error is given twice";
			constructor->block_on_error = true;
		} else {
			return "unknown word: only sync, nosync, ignore_identities and block_on_error may "
			       "follow the region size";
		}
	}
	return NULL;
}

static const char *parse_text(struct constructor *constructor)
{
	const char *rest = constructor->text;
	uint64_t length, region_size;
	struct word type;

	if (!parse_number(next_word(&rest), LENGTH_SECTORS_MAX, &length) || length == 0)
		return "the length of the mirror is not a number of sectors";
	type = next_word(&rest);
	constructor->disk = word_is(type, "clustered-disk");
	if (!constructor->disk && !word_is(type, "clustered-core"))
		return "unknown log type: it must be clustered-disk or clustered-core";
	if (constructor->disk && !parse_device(next_word(&rest), constructor))
		return "the log device is missing: MAJOR:MINOR or a path must follow clustered-disk";
	if (!parse_number(next_word(&rest), REGION_SECTORS_MAX, &region_size) ||
	    region_size < REGION_SECTORS_MIN || (region_size & (region_size - 1)) != 0)
		return "the region size must be a power of two, from 2 to 2^31 sectors";
	constructor->length_sectors = length;
	constructor->region_size_sectors = region_size;
	constructor->regions = (length - 1) / region_size + 1;
	if (constructor->regions > LOG_REGIONS_MAX)
		return "the region size is too small: a log has fewer than 2^32 regions";
	return parse_options(rest, constructor);
}

int constructor_parse(const void *data, size_t data_bytes, struct constructor *ret_constructor,
		      bool *ret_reconnects, const char **ret_why)
{
	const char *string = data;
	bool reconnects = data_bytes > 0 && string[data_bytes - 1] == 0;
	size_t length = data_bytes - reconnects;
	struct constructor constructor = {0};

	if (length >= sizeof(constructor.text)) {
		*ret_why = "the constructor string is too long";
		return -EINVAL;
	}
	if (length > 0)
		memcpy(constructor.text, string, length);
	*ret_why = strlen(constructor.text) < length ? "a NUL inside the constructor string"
						     : parse_text(&constructor);
	if (*ret_why)
		return -EINVAL;
	*ret_why = "";
	*ret_constructor = constructor;
	*ret_reconnects = reconnects;
	return 0;
}
