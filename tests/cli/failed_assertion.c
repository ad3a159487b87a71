/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A library for LD_PRELOAD. SIGUSR2 makes the program fail an assertion, and SIGPWR makes it call abort(). */
#include <assert.h>
#include <signal.h>
#include <stdlib.h>

static void on_signal(int number)
{
	assert(number != SIGUSR2);
	abort();
}

__attribute__((constructor)) static void install(void)
{
	const struct sigaction action = {.sa_handler = on_signal};

	(void)sigaction(SIGUSR2, &action, NULL);
	(void)sigaction(SIGPWR, &action, NULL);
}
