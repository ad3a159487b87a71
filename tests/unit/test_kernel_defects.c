/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which defects a kernel gets for its release, its symbols and its interface of device-mapper. */
#include "tests/unit/runner.h"

#include <errno.h>
#include <stdio.h>
#include <sys/utsname.h>

#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/kernel_defects.h"

#define CN_BIND "0 t __pfx_cn_bind\n0 t cn_bind\n"
#define SPLIT	"0 T bio_split_io_at\n"
#define LIST	"0 t list_next_page\t[dm_mod]\n"
#define BIO	"0 t bio_next_page\t[dm_mod]\n"

struct kernel {
	const char *release, *symbols; /* NULL: the kernel does not list them */
	int mapper_version;	       /* 0: device-mapper is missing */
};

static struct kernel kernel;

int uname(struct utsname *name)
{
	(void)snprintf(name->release, sizeof(name->release), "%s", kernel.release);
	return 0;
}

FILE *__real_fopen64(const char *path, const char *mode);
FILE *__wrap_fopen64(const char *path, const char *mode);

FILE *__wrap_fopen64(const char *path, const char *mode)
{
	if (strcmp(path, "/proc/kallsyms") != 0)
		return __real_fopen64(path, mode);
	return kernel.symbols == NULL ? NULL : fmemopen((char *)kernel.symbols, strlen(kernel.symbols), "r");
}

int dm_interface_version(void)
{
	return kernel.mapper_version != 0 ? kernel.mapper_version : -ENOENT;
}

/* `expected` has a letter for each defect. */
static void assert_defects(struct kernel running, const char *expected)
{
	static const char LETTERS[KERNEL_DEFECTS] =
	    {[DEFECT_MISALIGNED_IO] = 'M',	 [DEFECT_IGNORED_ERRORS] = 'I', [DEFECT_OPEN_GROUP] = 'G',
	     [DEFECT_SPLIT_STATISTICS] = 'S',	 [DEFECT_HUNG_TASK] = 'H',	[DEFECT_LARGE_SECTORS] = 'L',
	     [DEFECT_DROPPED_FLUSH_ERROR] = 'F', [DEFECT_TOO_OLD] = 'O'};
	char found[KERNEL_DEFECTS + 1] = "";
	struct kernel_defects all;

	kernel = running;
	all = kernel_defects_find();
	for (enum kernel_defect defect = 0; defect < KERNEL_DEFECTS; defect++) {
		assert_ptr_equal(kernel_defect_warning(defect), all.warnings[defect]);
		if (all.warnings[defect] != NULL)
			found[strlen(found)] = LETTERS[defect];
	}
	if (strcmp(found, expected) != 0)
		fail_msg("%s has \"%s\", not \"%s\"", running.release, found, expected);
}

TEST(without_other_evidence_the_release_decides)
{
	static const char *const RELEASES[][2] = {
	    {"5.9.16", "SFLO"},	 {"5.10.0-32-amd64", "SFL"},
	    {"5.18.0", "FL"},	 {"6.1.193", "FL"},
	    {"6.1.194", "L"},	 {"6.2.0", "FL"},
	    {"6.6.163", "GFL"},	 {"6.6.164", "GL"},
	    {"6.7-rc1", "GFHL"}, {"6.9.2-amd64", "GFHL"},
	    {"6.9.3", "GFL"},	 {"6.12.118+deb12-amd64", "GF"},
	    {"6.12.121", "G"},	 {"6.17.13", "GF"},
	    {"6.18.49", "MGF"},	 {"6.18.50", "IGF"},
	    {"6.18.66", "IG"},	 {"6.19.0", "MGF"},
	    {"7.2.3", "MGF"},	 {"7.2.4", "IGF"},
	    {"7.3.6", "IGF"},	 {"7.3.7", "IG"},
	    {"7.4.0", "IG"},	 {"unknown", ""},
	};

	for (size_t i = 0; i < sizeof(RELEASES) / sizeof(RELEASES[0]); i++)
		assert_defects((struct kernel){.release = RELEASES[i][0]}, RELEASES[i][1]);
}

TEST(a_backported_cause_of_the_crash_is_found)
{
	assert_defects((struct kernel){"6.12.0-211.el10", CN_BIND LIST BIO, 50}, "GF");
	assert_defects((struct kernel){"6.12.0-264.el10", CN_BIND SPLIT LIST BIO, 50}, "MGF");
}

TEST(a_backported_fix_of_the_crash_brings_the_ignored_errors)
{
	assert_defects((struct kernel){"6.12.0-300.el10", CN_BIND SPLIT LIST, 50}, "IGF");
	assert_defects((struct kernel){"7.0.0", CN_BIND SPLIT LIST "0 t __pfx_bio_next_page\n", 50}, "IGF");
}

TEST(without_the_symbols_of_dm_io_no_fix_is_assumed)
{
	assert_defects((struct kernel){"7.0.0", CN_BIND SPLIT, 0}, "MGF");
}

TEST(a_backported_open_group_is_found)
{
	assert_defects((struct kernel){"6.4.0-150600.21-default", CN_BIND LIST BIO, 48}, "GFL");
	assert_defects((struct kernel){"6.4.0", "0 t cn_bind.cold\t[cn]\n", 48}, "GFL");
	assert_defects((struct kernel){"6.4.0", "0 t dcn_bind\n0 t cn_binding\n" LIST BIO, 48}, "FL");
}

TEST(the_statistics_follow_the_interface_of_device_mapper)
{
	assert_defects((struct kernel){"5.14.0-570.el9", LIST BIO, 48}, "FL");
	assert_defects((struct kernel){"5.14.0-124.el9", LIST BIO, 46}, "FL");
	assert_defects((struct kernel){"5.14.0-70.el9", LIST BIO, 45}, "SFL");
}
