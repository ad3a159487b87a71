/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/corosync_handles.h"

#include <pthread.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

void corosync_handles_lock(void)
{
	pthread_mutex_lock(&mutex);
}

void corosync_handles_unlock(void)
{
	pthread_mutex_unlock(&mutex);
}
