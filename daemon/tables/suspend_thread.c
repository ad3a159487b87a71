/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/suspend_thread.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "daemon/port/port.h"
#include "daemon/port/system/clock.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/in_flight.h"
#include "daemon/tables/read_hold.h"

constexpr uint64_t LONG_PAUSE_NS = 32 * NS_PER_MS;

/* As device_switch(), but libdevmapper is not thread-safe. The thread blocks all signals, and allocates nothing (hazards K4 and K15). */
static void *run(void *argument)
{
	struct suspend_thread *suspend = argument;
	struct dm_ioctl request = {.version = {DM_VERSION_MAJOR, 0, 0},
				   .data_size = sizeof(request),
				   .flags = DM_SUSPEND_FLAG | DM_SKIP_LOCKFS_FLAG};

	if (!suspend->spec->flush)
		request.flags |= DM_NOFLUSH_FLAG;
	(void)snprintf(request.uuid, sizeof(request.uuid), "%s", suspend->spec->uuid);
	suspend->error = ioctl(suspend->control_fd, DM_DEV_SUSPEND, &request) == 0 ? 0 : -errno;
	(void)sem_post(&suspend->ended);
	return NULL;
}

int suspend_thread_start(struct suspend_thread *suspend, const struct device_spec *spec)
{
	*suspend = (struct suspend_thread){.spec = spec,
					   .control_fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC)};
	if (suspend->control_fd >= 0) {
		(void)sem_init(&suspend->ended, 0, 0);
		if (port_thread_start(run, suspend, &suspend->thread) == 0)
			return 0;
		(void)sem_destroy(&suspend->ended);
		close(suspend->control_fd);
	}
	suspend->spec = NULL;
	return device_switch(DEVICE_SUSPEND, spec->name, spec->flush, spec->internal);
}

/* The first pause lets the thread block new requests. */
void suspend_thread_await_drain(struct suspend_thread *suspend, struct device_number device)
{
	int fd;

	if (suspend->spec == NULL)
		return;
	fd = in_flight_open(device);
	for (uint64_t pause_ns = NS_PER_MS; !read_hold_is_requested();
	     pause_ns *= pause_ns < LONG_PAUSE_NS ? 2 : 1) {
		struct timespec deadline = clock_deadline(CLOCK_MONOTONIC, pause_ns);

		if (sem_clockwait(&suspend->ended, CLOCK_MONOTONIC, &deadline) == 0 ||
		    in_flight_count(fd) == 0)
			break;
	}
	if (fd >= 0)
		close(fd);
}

int suspend_thread_join(struct suspend_thread *suspend)
{
	if (suspend->spec == NULL)
		return 0;
	(void)pthread_join(suspend->thread, NULL);
	(void)sem_destroy(&suspend->ended);
	close(suspend->control_fd);
	if (suspend->error == 0)
		return 0;
	return failure_set(suspend->error,
			   "the suspend of %s failed: %s. If a mirror hangs now, reboot this node",
			   suspend->spec->name, strerror(-suspend->error));
}
