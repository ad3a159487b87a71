/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/interruption.h"

#include <signal.h>
#include <stddef.h>

static sigset_t deferred;

/* A blocked signal becomes pending even if it is ignored, as under nohup. */
void interruption_defer(void)
{
	static const int SIGNALS[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
	struct sigaction action;

	sigemptyset(&deferred);
	for (size_t i = 0; i < sizeof(SIGNALS) / sizeof(SIGNALS[0]); i++)
		if (sigaction(SIGNALS[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
			sigaddset(&deferred, SIGNALS[i]);
	(void)sigprocmask(SIG_BLOCK, &deferred, NULL);
}

bool interruption_is_pending(void)
{
	sigset_t pending;

	return sigpending(&pending) == 0 && sigandset(&pending, &pending, &deferred) == 0 &&
	       !sigisemptyset(&pending);
}

void interruption_allow(void)
{
	(void)sigprocmask(SIG_UNBLOCK, &deferred, NULL);
}
