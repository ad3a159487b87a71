/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A library for LD_PRELOAD. SIGUSR2 makes the program fail an assertion, SIGIO does so after a failed allocation, and SIGPWR makes
 * it call abort(). */
#include <assert.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>

static void on_signal(int number)
{
	assert(number != SIGUSR2);
	if (number == SIGIO)
		assert(mmap(NULL, (size_t)1 << 62, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) !=
		       MAP_FAILED);
	abort();
}

__attribute__((constructor)) static void install(void)
{
	const struct sigaction action = {.sa_handler = on_signal};

	(void)sigaction(SIGUSR2, &action, NULL);
	(void)sigaction(SIGIO, &action, NULL);
	(void)sigaction(SIGPWR, &action, NULL);
}
