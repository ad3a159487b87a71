/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Takes the place of libFuzzer: gives a fuzzer the empty input, and then each file that is named. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/memory.h"
#include "tests/fuzz/fuzz.h"

/* Uses openat(), because files.c replaces open() and fopen(). */
static void replay(const char *path)
{
	int fd = openat(AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
	struct stat status;
	uint8_t *data;

	(void)fprintf(stderr, "%s\n", path);
	FUZZ_CHECK(fd >= 0 && fstat(fd, &status) == 0);
	data = memory_new(status.st_size);
	FUZZ_CHECK(read(fd, data, status.st_size) == status.st_size);
	(void)close(fd);
	(void)LLVMFuzzerTestOneInput(data, status.st_size);
	free(data);
}

int main(int argc, char **argv)
{
	(void)LLVMFuzzerTestOneInput((const uint8_t *)"", 0);
	for (int i = 1; i < argc; i++)
		replay(argv[i]);
	return 0;
}
