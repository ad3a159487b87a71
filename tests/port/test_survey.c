/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which of this node's disks a fingerprint means. The search and the exclusive open are replaced. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/port/disk/survey.h"
#include "tests/unit/runner.h"

enum { BLANK, EXT4, XFS };	/* as hashes of the start */
enum { FREE = 1, BUSY, BRIEF }; /* as minor numbers */

// NOLINTBEGIN(bugprone-macro-parentheses): a string literal in parentheses initializes no array
#define DISK(state, name, start)                                                                             \
	{.minor = (state), .wwid = name, .start_hash = (start), .traits.size_bytes = 4096}
// NOLINTEND(bugprone-macro-parentheses)
#define SURVEY(wwid, start, ...)                                                                             \
	survey_among(survey_fingerprint(wwid, start), (struct labelled_disk[]){__VA_ARGS__},                 \
		     sizeof((struct labelled_disk[]){__VA_ARGS__}))

static const struct labelled_disk *visible;
static size_t visible_bytes;
static unsigned opens;

typeof(find_labels) __wrap_find_labels;
typeof(find_open) __wrap_find_open;

int __wrap_find_labels(const struct find_request *request, struct labelled_disk **ret_disks,
		       size_t *ret_count)
{
	assert_true(request->with_all);
	*ret_disks = malloc(visible_bytes);
	assert_non_null(*ret_disks);
	memcpy(*ret_disks, visible, visible_bytes);
	*ret_count = visible_bytes / sizeof(*visible);
	return 0;
}

int __wrap_find_open(const struct labelled_disk *disk, int flags, [[maybe_unused]] const char *scratch_dir,
		     int *ret_fd)
{
	assert_int_equal(flags, O_RDONLY | O_EXCL);
	if (disk->minor == BUSY || (disk->minor == BRIEF && opens++ == 0))
		return -EBUSY;
	*ret_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
	return 0;
}

static struct survey survey_among(struct uuid fingerprint, const struct labelled_disk *disks, size_t bytes)
{
	visible = disks;
	visible_bytes = bytes;
	return survey_run(&fingerprint, NULL, NULL);
}

TEST(a_disk_is_found_by_its_start_if_no_disk_has_its_wwid)
{
	assert_true(SURVEY("", EXT4, DISK(FREE, "", XFS), DISK(BUSY, "", EXT4)).is_in_use);
	assert_true(SURVEY("naa.1", EXT4, DISK(BUSY, "eui.1", EXT4), DISK(FREE, "", EXT4)).is_in_use);
	assert_int_equal(SURVEY("", EXT4, DISK(BUSY, "", XFS)).misfit, MISFIT_MISSING);
}

TEST(the_wwid_tells_a_disk_from_its_clone)
{
	const struct survey survey = SURVEY("naa.1", EXT4, DISK(BUSY, "naa.2", EXT4),
					    DISK(FREE, "naa.1", EXT4));

	assert_false(survey.is_in_use);
	assert_int_equal(survey.misfit, MISFIT_NONE);
	assert_int_equal(survey.traits.size_bytes, 4096);
}

TEST(only_a_wwid_shows_two_paths)
{
	assert_int_equal(SURVEY("naa.1", EXT4, DISK(FREE, "naa.1", EXT4), DISK(FREE, "naa.1", EXT4)).misfit,
			 MISFIT_DUPLICATE);
	assert_int_equal(SURVEY("", EXT4, DISK(FREE, "", EXT4), DISK(FREE, "", EXT4)).misfit, MISFIT_NONE);
}

TEST(a_blank_disk_is_known_only_by_its_wwid)
{
	const struct survey unknown = SURVEY("naa.1", BLANK, DISK(BUSY, "", BLANK));

	assert_false(unknown.is_in_use);
	assert_int_equal(unknown.misfit, MISFIT_NONE);
	assert_true(SURVEY("naa.1", BLANK, DISK(BUSY, "naa.1", BLANK)).is_in_use);
}

TEST(a_brief_open_is_no_use)
{
	assert_false(SURVEY("", EXT4, DISK(BRIEF, "", EXT4)).is_in_use);
}

TEST(a_disk_that_cannot_be_read_may_still_be_in_use)
{
	const struct survey survey = SURVEY("naa.1", EXT4, {.minor = BUSY, .wwid = "naa.1", .error = -EIO});

	assert_true(survey.is_in_use);
	assert_int_equal(survey.misfit, MISFIT_MISSING);
}
