/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/disk_name.h"

#include <stdio.h>
#include <string.h>

#include "common/ascii.h"
#include <uuid/uuid.h>

#include "common/shell_word.h"

static bool has_wwid(struct disk_name disk)
{
	return disk.wwid != NULL && disk.wwid[0] != '\0';
}

const char *disk_name_text(struct disk_name disk, char ret_text[DISK_NAME_BYTES])
{
	if (has_wwid(disk))
		(void)snprintf(ret_text, DISK_NAME_BYTES, "%s (WWID %s)", disk.path, disk.wwid);
	else
		(void)snprintf(ret_text, DISK_NAME_BYTES, "%s", disk.path);
	return ret_text;
}

struct last_name last_name_of(const struct uuid *id, struct disk_name disk)
{
	struct last_name name = {.disk = *id};
	bool has_wwid = disk.wwid != NULL && *disk.wwid != '\0';
	int length = snprintf(name.text, sizeof(name.text), "%s%s%s", disk.path, has_wwid ? ", WWID " : "",
			      has_wwid ? disk.wwid : "");

	if (has_wwid && length >= (int)sizeof(name.text))
		(void)snprintf(name.text, sizeof(name.text), "WWID %s", disk.wwid);
	return name;
}

struct disk_name last_name_split(struct last_name *name)
{
	char *separator = strstr(name->text, ", WWID ");

	if (strncmp(name->text, "WWID ", strlen("WWID ")) == 0)
		return (struct disk_name){"", name->text + strlen("WWID ")};
	if (separator == NULL)
		return (struct disk_name){name->text, ""};
	*separator = '\0';
	return (struct disk_name){name->text, separator + strlen(", WWID ")};
}

/* Erasing "the copy" destroys the leg if both devices are paths, so only different WWIDs justify that advice. */
const char *disk_duplicate_advice(struct disk_name first, struct disk_name second,
				  char ret_text[DISK_ADVICE_BYTES])
{
	char first_text[DISK_NAME_BYTES], second_text[DISK_NAME_BYTES];
	bool known = has_wwid(first) && has_wwid(second);

	if (known && strcmp(first.wwid, second.wwid) == 0) {
		(void)snprintf(ret_text, DISK_ADVICE_BYTES,
			       "%s and %s have the same label, because they are paths to one disk (WWID %s). "
			       "Erase neither. Next, on each node: multipath -a %s; multipath",
			       first.path, second.path, first.wwid,
			       shell_word(strncmp(first.path, "/dev/mapper/", 12) == 0 ? second.path
										       : first.path,
					  "DISK")
				   .text);
		return ret_text;
	}
	(void)snprintf(ret_text, DISK_ADVICE_BYTES, "%s and %s have the same label%s",
		       disk_name_text(first, first_text), disk_name_text(second, second_text),
		       known ? ", so one is a copy of the other. Next: hide the copy from this node, or if "
			       "nobody needs it: dd if=/dev/zero of=COPY bs=1M count=1"
			     : ". If they are paths to one disk, join them with multipath and erase neither. "
			       "Next, if one is a copy of the other: hide the copy from this node");
	return ret_text;
}

bool wwid_matches(const char *wwid, const char *word)
{
	static const struct {
		const char *kernel, *typed;
	} prefixes[] = {{"naa.", "naa."}, {"naa.", "3"},      {"naa.", "scsi-3"},
			{"naa.", "0x"},	  {"naa.", "wwn-0x"}, {"naa.", ""},
			{"eui.", "eui."}, {"eui.", "2"},      {"eui.", "scsi-2"}};

	if (strlen(word) <= 1) /* empty, or the number of a leg */
		return false;
	for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
		size_t kernel = strlen(prefixes[i].kernel), typed = strlen(prefixes[i].typed);

		if (strncmp(wwid, prefixes[i].kernel, kernel) == 0 &&
		    ascii_begins_with(word, prefixes[i].typed) && ascii_equal(wwid + kernel, word + typed))
			return true;
	}
	return strcmp(wwid, word) == 0;
}

struct uuid disk_key(const char *wwid)
{
	const char *partition = strstr(wwid, "-part");
	const uuid_t namespace = {0};
	struct uuid key = {0};

	if (wwid[0] != '\0')
		uuid_generate_sha1(key.bytes, namespace, wwid,
				   partition == NULL ? strlen(wwid) : (size_t)(partition - wwid));
	return key;
}

bool disk_keys_may_match(const struct uuid *a, const struct uuid *b)
{
	return uuid_is_zero(a) || uuid_is_zero(b) || uuid_equal(a, b);
}
