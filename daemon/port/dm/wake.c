/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/dm/wake.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/queue.h>
#include <unistd.h>

#include "daemon/core/backoff.h"
#include "daemon/port/dm/helper.h"
#include "daemon/port/system/block_device.h"
#include "daemon/port/system/device.h"

/* Delay before the next attempt, while the mirror is suspended or no helper can be started. */
#define RETRY_MIN_NS (CORE_NS_PER_S / 500)
#define RETRY_MAX_NS (128 * RETRY_MIN_NS)

/* A resync needs a wake-up for each claim, and starting a process can take as long as a claim lasts. So the
 * helper waits this long for the next request. */
#define HELPER_IDLE_MS 2000

struct wake {
	LIST_ENTRY(wake) entry;
	struct wakes *wakes;
	struct device_id device;
	uint64_t sector;
	int requests_fd;       /* an eventfd that the helper empties before each read; -1: not created yet */
	struct helper *helper; /* NULL: the timer is armed */
	uint64_t retry_ns;
	qb_loop_timer_handle timer;
};

struct wakes {
	struct port_config config;
	LIST_HEAD(, wake) list;
};

static bool is_requested(int requests_fd, int timeout_ms)
{
	return poll(&(struct pollfd){.fd = requests_fd, .events = POLLIN}, 1, timeout_ms) > 0;
}

static void wake_free(struct wake *wake)
{
	if (wake->requests_fd >= 0)
		close(wake->requests_fd);
	LIST_REMOVE(wake, entry);
	free(wake);
}

static void wake_start(void *context);

static void wake_later(struct wake *wake)
{
	if (qb_loop_timer_add(wake->wakes->config.loop, QB_LOOP_MED, wake->retry_ns, wake, wake_start,
			      &wake->timer) != 0)
		abort(); /* out of memory, as in port_alloc() */
	wake->retry_ns = backoff_double(wake->retry_ns, RETRY_MIN_NS, RETRY_MAX_NS);
}

/* A request is left if it came as the helper ended, or if the helper could not serve it. */
static void on_helper_ended(void *context, const char *answer)
{
	struct wake *wake = context;

	(void)answer;
	wake->helper = NULL;
	if (is_requested(wake->requests_fd, 0))
		wake_later(wake);
	else
		wake_free(wake);
}

static void wake_start(void *context)
{
	struct wake *wake = context;
	const struct port_config *config = &wake->wakes->config;
	char place[64];
	struct helper_request request = {.arguments = {"wake", place},
					 .answered_fn = on_helper_ended,
					 .context = wake};

	if (wake->requests_fd < 0)
		wake->requests_fd = eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK);
	if (wake->requests_fd < 0 || device_is_suspended(config, wake->device)) {
		wake_later(wake);
		return;
	}
	(void)snprintf(place, sizeof(place), "%" PRIu32 ":%" PRIu32 ":%" PRIu64, wake->device.major,
		       wake->device.minor, wake->sector);
	request.lock_fd = wake->requests_fd;
	wake->helper = helper_run(config, &request);
}

void wakes_request(struct wakes *wakes, const struct target_layout *target)
{
	struct wake *wake;

	LIST_FOREACH (wake, &wakes->list, entry) {
		if (device_id_equal(wake->device, target->device) && wake->sector == target->start_sector) {
			if (wake->requests_fd >= 0)
				(void)eventfd_write(wake->requests_fd, 1);
			return;
		}
	}
	wake = port_alloc(sizeof(*wake));
	*wake = (struct wake){.wakes = wakes,
			      .device = target->device,
			      .sector = target->start_sector,
			      .requests_fd = -1,
			      .retry_ns = RETRY_MIN_NS};
	LIST_INSERT_HEAD(&wakes->list, wake, entry);
	wake_start(wake);
}

struct wakes *wakes_new(const struct port_config *config)
{
	struct wakes *wakes = port_alloc(sizeof(*wakes));

	wakes->config = *config;
	return wakes;
}

void wakes_free(struct wakes *wakes)
{
	struct wake *wake;

	if (wakes == NULL)
		return;
	while ((wake = LIST_FIRST(&wakes->list)) != NULL) {
		if (wake->helper != NULL)
			helper_forget(wake->helper);
		else
			(void)qb_loop_timer_del(wakes->config.loop, wake->timer);
		wake_free(wake);
	}
	free(wakes);
}

/* --- the table helper --- */

/* Device-mapper aligns the start of a target to the device's logical block. */
static int read_block(int fd, uint64_t sector)
{
	uint64_t size_bytes;
	uint32_t block_bytes;
	void *buffer;
	int error = block_device_geometry(fd, &size_bytes, &block_bytes);

	if (error != 0)
		return error;
	buffer = block_device_buffer(block_bytes);
	error = buffer == NULL ? -ENOMEM : block_device_read(fd, buffer, block_bytes, sector * 512);
	free(buffer);
	return error;
}

/* The mirror is open only during the read. */
static int read_once(struct device_id device, uint64_t sector)
{
	int fd, error = block_device_open(device.major, device.minor, O_RDONLY | O_DIRECT, NULL, &fd);

	if (error != 0)
		return error;
	error = read_block(fd, sector);
	close(fd);
	return error;
}

int wake_serve(const char *place, int requests_fd)
{
	const struct port_config host = {0};
	struct device_id device;
	uint64_t sector;
	eventfd_t count;

	if (sscanf(place, "%" SCNu32 ":%" SCNu32 ":%" SCNu64, &device.major, &device.minor, &sector) != 3)
		return -EINVAL;
	/* A read that waits for a resume would keep the mirror open, and its owner could not remove it. */
	while (is_requested(requests_fd, HELPER_IDLE_MS) && !device_is_suspended(&host, device) &&
	       eventfd_read(requests_fd, &count) == 0) {
		int error = read_once(device, sector);

		/* Other errors are final: a failed read has passed through the worker thread too, and a removed mirror
		 * needs no wake-up. */
		if (error == -ENOMEM || error == -ENFILE) {
			(void)eventfd_write(requests_fd, 1);
			return error;
		}
	}
	return 0;
}
