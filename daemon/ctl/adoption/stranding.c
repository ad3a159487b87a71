/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/stranding.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/shell_word.h"
#include "daemon/ctl/adoption/md_member.h"
#include "daemon/ctl/disks/copies.h"
#include "daemon/ctl/disks/disk.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/probe.h"

#define MIB (UINT64_C(1) << 20)

/* --- was it adopted? --- */

/*
 * `create` puts the data at the first whole MiB after the metadata, and an adoption leaves it where md had it. Where those are the
 * same, the copy of md's superblock tells, which lies as far before the data as the metadata is long.
 */
static bool was_md_member(const struct labelled_disk *disk)
{
	uint64_t metadata_bytes = superblock_metadata_bytes(&disk->label);
	size_t gap_bytes = (size_t)(disk->label.data_offset_bytes - metadata_bytes);
	struct md_member member;
	uint8_t *bytes;
	bool is_md;

	if (gap_bytes >= MIB || disk->label.data_offset_bytes % MIB != 0)
		return true;
	if (gap_bytes < metadata_bytes)
		return false;
	bytes = disk_buffer(gap_bytes + MD_START_BYTES);
	is_md = disk_faults_read(disk, bytes, gap_bytes + MD_START_BYTES) &&
		md_member_decode(bytes + gap_bytes, &member);
	free(bytes);
	return is_md;
}

static const struct labelled_disk *newest_whole(const struct found_mirror *mirror,
						const struct labelled_disk *except)
{
	const struct labelled_disk *newest = NULL;

	FOR_DISKS (disk, mirror->disks)
		if (disk != except && copy_is_whole(mirror, disk) &&
		    (newest == NULL || disk->label.generation > newest->label.generation))
			newest = disk;
	return newest;
}

bool stranding_threatens(const struct found_mirror *mirror, const struct labelled_disk *except)
{
	FOR_DISKS (disk, mirror->disks)
		if (disk != except && (disk->label.adopted_bytes != 0 || was_md_member(disk)))
			return newest_whole(mirror, except) != NULL;
	return false;
}

/* --- the note, which holds the generation of the remaining disks --- */

static int open_note(const struct arguments *arguments, const struct found_mirror *mirror, int flags)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/released-%s", arguments->run_dir, mirror->uuid);
	return open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
}

void stranding_note_release(const struct arguments *arguments, const struct found_mirror *mirror,
			    const struct labelled_disk *released)
{
	int fd = open_note(arguments, mirror, O_WRONLY | O_CREAT | O_TRUNC);
	uint64_t generation = 0;

	if (fd < 0)
		return;
	FOR_DISKS (disk, mirror->disks)
		if (disk != released && disk->label.generation > generation)
			generation = disk->label.generation;
	(void)dprintf(fd, "%llu\n", (unsigned long long)generation);
	close(fd);
}

/* The other disks can continue only under a higher generation. */
static bool was_released(const struct arguments *arguments, const struct found_mirror *mirror)
{
	int fd = open_note(arguments, mirror, O_RDONLY);
	char text[32] = "";
	bool is_read;

	if (fd < 0)
		return false;
	is_read = read(fd, text, sizeof(text) - 1) > 0;
	close(fd);
	return is_read && mirror->missing != 0 &&
	       mirror->newest->label.generation <= strtoull(text, NULL, 10);
}

/* Even a disk that is outdated or partly rebuilt may be all that is left of the data. */
static bool is_empty(const struct found_mirror *mirror)
{
	const struct labelled_disk *unreadable = NULL;
	bool is_known = false;

	FOR_DISKS (disk, mirror->disks) {
		char content[DISK_TEXT_BYTES];

		if (is_spare(disk))
			continue;
		if (probe_contents(disk, CONTENT_ANY, content) != 0) {
			unreadable = disk;
		} else if (content[0] != '\0') {
			(void)complain("%s holds %s, which would be lost, so nothing was changed. If that is "
				       "not needed, add --force",
				       mirror->word, content);
			return false;
		} else {
			is_known |= copy_is_current(mirror, disk);
		}
	}
	if (unreadable != NULL && !is_known)
		(void)complain("%s is partly unreadable, so %s may hold data that would be lost, and nothing "
			       "was changed. If that is not needed, add --force",
			       unreadable->path, mirror->word);
	return unreadable == NULL || is_known;
}

bool stranding_is_excluded(const struct arguments *arguments, const struct found_mirror *mirror)
{
	const struct labelled_disk *best;

	if (was_released(arguments, mirror))
		return true;
	if (!stranding_threatens(mirror, NULL))
		return is_empty(mirror);
	best = copies_best(mirror);
	if (best == NULL)
		best = newest_whole(mirror, NULL);
	(void)complain("%s was adopted, and its data cannot be read without its metadata, so nothing was "
		       "changed. If the data "
		       "is not needed, or a disk has been released already, add --force. Next, to get a "
		       "plain disk with the "
		       "data: mirrorlogctl release %s %s%s",
		       mirror->word, mirror->word,
		       shell_word(best == NULL ? "DISK" : best->path, "DISK").text,
		       mirror->missing != 0 ? " --force" : "");
	return false;
}
