/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Maps the file that $MUTATION_SWITCHES names. All processes of a test share it, and it survives a crash. */
#include "tests/mutation/switch.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

static struct mutation_switch all_off[MUTATION_PLACES_MAX];
struct mutation_switch *mutation_switches = all_off;

/* Uses syscall(), because tests replace open(), mmap() and close(). */
__attribute__((constructor)) static void map_switches(void)
{
	const char *path = getenv("MUTATION_SWITCHES");
	int fd = path == NULL ? -1 : (int)syscall(SYS_openat, AT_FDCWD, path, O_RDWR);
	void *mapping;

	if (fd < 0)
		return;
	/* NOLINTNEXTLINE(performance-no-int-to-ptr) */
	mapping = (void *)syscall(SYS_mmap, NULL, sizeof(all_off), PROT_READ | PROT_WRITE, MAP_SHARED, fd,
				  0L);
	if (mapping != MAP_FAILED)
		mutation_switches = mapping;
	(void)syscall(SYS_close, fd);
}
