/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/kernel/send_failures.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/port/port.h"
#include "daemon/port/system/log.h"
#include "protocol/kernel/ulog.h"

#define FILE_NAME "kernel-log-position"

/* The kernel refuses a read into a buffer that is too small for the record. */
#define RECORD_BYTES 8192

/* Of dm_consult_userspace(), with the type of the request and the error. */
#define MESSAGE "device-mapper: dm-log-userspace: Unable to send log request [%u] to userspace: %d"

struct position {
	uint64_t boot;
	uint64_t next; /* sequence number of the first unread record; 0: no daemon has read any */
};

struct send_failures {
	int fd, position_fd;
	struct position position, saved;
};

struct send_failures *send_failures_new(int fd, const char *run_dir, uint64_t boot)
{
	struct send_failures *failures = port_alloc(sizeof(*failures));
	struct position *saved = &failures->saved;
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/" FILE_NAME, run_dir);
	failures->fd = fd;
	failures->position_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (failures->position_fd < 0)
		log_write(LOG_WARNING, "%s: %s", path, strerror(errno));
	if (failures->position_fd < 0 ||
	    pread(failures->position_fd, saved, sizeof(*saved), 0) != (ssize_t)sizeof(*saved) ||
	    saved->boot != boot)
		*saved = (struct position){.boot = boot};
	failures->position = *saved;
	return failures;
}

void send_failures_free(struct send_failures *failures)
{
	if (failures == NULL)
		return;
	if (failures->position_fd >= 0)
		close(failures->position_fd);
	close(failures->fd);
	free(failures);
}

/* A record is "PRIORITY,NUMBER,TIME,FLAGS;TEXT". */
static void take_record(struct send_failures *failures, const char *record, struct send_failures_found *found)
{
	const char *text = strchr(record, ';');
	unsigned priority, type;
	uint64_t number;
	int error;

	if (text == NULL || sscanf(record, "%u,%" SCNu64, &priority, &number) != 2 ||
	    number < failures->position.next)
		return;
	found->overrun |= failures->position.next != 0 && number > failures->position.next;
	failures->position.next = number + 1;
	/* Programs cannot write records of the kernel's facility. After -ESRCH the kernel reconnects (hazard K2). */
	if (LOG_FAC(priority) != LOG_FAC(LOG_KERN) || sscanf(text + 1, MESSAGE, &type, &error) != 2 ||
	    error == -ESRCH)
		return;
	found->requests++;
	found->harmful |= ulog_affects_data((enum ulog_type)type);
	found->undelivered |= error != -ENOBUFS;
}

struct send_failures_found send_failures_read(struct send_failures *failures)
{
	struct send_failures_found found = {0};
	char record[RECORD_BYTES + 1];
	ssize_t size;

	/* After EPIPE the next read returns the oldest record that is left, whose number shows the gap. */
	while ((size = read(failures->fd, record, RECORD_BYTES)) > 0 ||
	       (size < 0 && (errno == EPIPE || errno == EINTR))) {
		record[size > 0 ? size : 0] = '\0';
		take_record(failures, record, &found);
	}
	return found;
}

void send_failures_save_position(struct send_failures *failures)
{
	const struct position *position = &failures->position;

	if (failures->position_fd >= 0 && position->next != failures->saved.next &&
	    pwrite(failures->position_fd, position, sizeof(*position), 0) == (ssize_t)sizeof(*position))
		failures->saved = *position;
}
