/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/printable.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <qb/qblog.h>

#include "daemon/port/port.h"
#include "daemon/port/system/recorder.h"
#include "daemon/port/system/syslog_socket.h"

#define OWN_FUNCTION "mirrorlogd" /* the filters know the daemon's own lines by it */
#define LINE_BYTES   501

#define STDERR_QUEUE_BYTES (256 * 1024)
#define STDERR_PATIENCE_S  1 /* for the last lines */

/* Lines on their way to stderr: this process writes them to a pipe, and a thread carries them on. */
struct stderr_lines {
	int pipe_fd; /* -1: not started */
	int pipe_bytes;
	pthread_t thread;
	uint64_t dropped;
};

/* A process has one log. */
static pthread_mutex_t line_mutex = PTHREAD_MUTEX_INITIALIZER;
static bool stderr_at_start;
static int32_t stderr_target, syslog_target = -1;
static struct stderr_lines stderr_lines = {.pipe_fd = -1};
static struct syslog_socket syslog_lines = {.fd = -1};
static struct recorder recorder;

/* Time, priority, text. */
#define DEBUG_FORMAT "%T %7p %b"

/* --- stderr --- */

/* Write all of it, however long it takes. There is no place to report an error. */
static void stderr_write(const char *bytes, size_t size)
{
	struct pollfd writable = {.fd = STDERR_FILENO, .events = POLLOUT};

	while (size > 0) {
		ssize_t written = write(STDERR_FILENO, bytes, size);

		if (written > 0) {
			bytes += written;
			size -= (size_t)written;
		} else if (errno == EAGAIN) { /* others may have made the terminal non-blocking */
			(void)poll(&writable, 1, -1);
		} else if (errno != EINTR) {
			return;
		}
	}
}

static void *stderr_carry(void *argument)
{
	int fd = (int)(intptr_t)argument;
	char bytes[4096];
	ssize_t size;

	while ((size = read(fd, bytes, sizeof(bytes))) > 0)
		stderr_write(bytes, (size_t)size);
	close(fd);
	return NULL;
}

/* `line` has room for another byte. A pipe takes less than PIPE_BUF bytes as a whole or not at all. */
static bool stderr_queue(char *line)
{
	size_t size = strlen(line);

	line[size++] = '\n';
	return write(stderr_lines.pipe_fd, line, size) == (ssize_t)size;
}

static void on_stderr_line(int32_t target, struct qb_log_callsite *site, struct timespec *when,
			   const char *line)
{
	char text[QB_LOG_MAX_LEN + 1];

	if (stderr_lines.dropped > 0) {
		(void)snprintf(text, sizeof(text) - 1, "%" PRIu64 " lines were lost: nobody read them",
			       stderr_lines.dropped);
		if (stderr_queue(text))
			stderr_lines.dropped = 0;
	}
	qb_log_target_format(target, site, when, line, text);
	if (stderr_lines.dropped > 0 || !stderr_queue(text))
		stderr_lines.dropped++;
}

static int stderr_pipe_open(void)
{
	int ends[2], error;

	if (pipe2(ends, O_CLOEXEC) != 0)
		return -errno;
	(void)fcntl(ends[1], F_SETPIPE_SZ, STDERR_QUEUE_BYTES);
	(void)fcntl(ends[1], F_SETFL, O_NONBLOCK);
	error = port_thread_start(stderr_carry, (void *)(intptr_t)ends[0], &stderr_lines.thread);
	if (error != 0) {
		close(ends[0]);
		close(ends[1]);
		return error;
	}
	stderr_lines.pipe_fd = ends[1];
	stderr_lines.pipe_bytes = fcntl(ends[1], F_GETPIPE_SZ);
	return 0;
}

/* A reader that stands still keeps the thread, not the daemon. */
static void stderr_stop(void)
{
	struct timespec end;

	if (stderr_lines.pipe_fd < 0)
		return;
	close(stderr_lines.pipe_fd);
	stderr_lines.pipe_fd = -1;
	end = clock_deadline(CLOCK_REALTIME, STDERR_PATIENCE_S * NS_PER_S);
	if (pthread_timedjoin_np(stderr_lines.thread, NULL, &end) != 0)
		(void)pthread_detach(stderr_lines.thread);
}

/* --- targets --- */

/* The daemon's own lines down to `priority`, and warnings of libqb, which logs each ring buffer. */
static int target_filter(int32_t target, uint8_t priority)
{
	int error = qb_log_filter_ctl(target, QB_LOG_FILTER_ADD, QB_LOG_FILTER_FILE, "*", LOG_WARNING);

	if (error == 0)
		error = qb_log_filter_ctl(target, QB_LOG_FILTER_ADD, QB_LOG_FILTER_FUNCTION, OWN_FUNCTION,
					  priority);
	return error;
}

static int target_start(int32_t target, uint8_t priority)
{
	int error;

	qb_log_filter_ctl(target, QB_LOG_FILTER_CLEAR_ALL, QB_LOG_FILTER_FILE, "*", LOG_TRACE);
	error = target_filter(target, priority);
	return error != 0 ? error : qb_log_ctl(target, QB_LOG_CONF_ENABLED, QB_TRUE);
}

static void on_syslog_line(int32_t target, struct qb_log_callsite *site, struct timespec *when,
			   const char *line)
{
	(void)target;
	(void)when;
	syslog_socket_write(&syslog_lines, SYSLOG_SOCKET_PATH,
			    site->priority < LOG_DEBUG ? site->priority : LOG_DEBUG, line);
}

static int custom_start(qb_log_logger_fn line_fn, const char *format, uint8_t priority, int32_t *ret_target)
{
	int32_t target = qb_log_custom_open(line_fn, NULL, NULL, NULL);

	if (target < 0)
		return target;
	qb_log_format_set(target, format);
	*ret_target = target;
	return target_start(target, priority);
}

static int syslog_start(void)
{
	tzset(); /* reads a file, once */
	syslog_socket_init(&syslog_lines);
	return custom_start(on_syslog_line, "%b", LOG_INFO, &syslog_target);
}

static int stderr_start(bool debug)
{
	int error = stderr_pipe_open();

	if (error != 0)
		return error;
	return custom_start(on_stderr_line, debug ? DEBUG_FORMAT : "mirrorlogd: %b",
			    debug ? LOG_TRACE : LOG_WARNING, &stderr_target);
}

int log_start(bool to_stderr)
{
	int error;

	qb_log_init("mirrorlogd", LOG_DAEMON, LOG_INFO);
	(void)qb_log_ctl(QB_LOG_SYSLOG, QB_LOG_CONF_ENABLED, QB_FALSE);
	error = stderr_start(to_stderr);
	if (error == 0 && !to_stderr)
		error = syslog_start();
	if (error != 0)
		return -ENOMEM;
	stderr_at_start = !to_stderr;
	return 0;
}

static void on_recorder_line(int32_t target, struct qb_log_callsite *site, struct timespec *when,
			     const char *line)
{
	char text[QB_LOG_MAX_LEN];

	qb_log_target_format(target, site, when, line, text);
	recorder_write(&recorder, text);
}

void log_record(const char *path)
{
	int32_t target;
	int error = recorder_open(&recorder, path);

	if (error != 0)
		log_write(LOG_WARNING, "no flight recorder: %s: %s", path, strerror(-error));
	else
		(void)custom_start(on_recorder_line, DEBUG_FORMAT, LOG_DEBUG, &target);
}

void log_started(void)
{
	if (!stderr_at_start)
		return;
	(void)qb_log_ctl(stderr_target, QB_LOG_CONF_ENABLED, QB_FALSE);
	stderr_stop();
	stderr_at_start = false;
}

void log_stop(void)
{
	qb_log_fini();
	stderr_stop();
	syslog_socket_close(&syslog_lines);
	syslog_target = -1;
}

void log_write(int priority, const char *format, ...)
{
	char raw[LINE_BYTES], line[LINE_BYTES];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(raw, sizeof(raw), format, arguments);
	va_end(arguments);
	(void)printable(raw, line, sizeof(line));
	/* One call site for each priority, whatever the text, because libqb filters by call site. A change of the filters would
	 * skip a site with line number 0. libqb is not made for several threads. */
	pthread_mutex_lock(&line_mutex);
	qb_log_from_external_source(OWN_FUNCTION, __FILE__, "%s", (uint8_t)priority, 1, 0, line);
	pthread_mutex_unlock(&line_mutex);
}

void log_trace(const char *line)
{
	log_write(LOG_TRACE, "%s", line);
}

void log_set_tracing(bool is_on)
{
	pthread_mutex_lock(&line_mutex);
	if (syslog_target >= 0)
		(void)target_start(syslog_target, is_on ? LOG_TRACE : LOG_INFO);
	pthread_mutex_unlock(&line_mutex);
}

unsigned log_backlog_percent(void)
{
	int bytes = 0;

	if (syslog_target >= 0)
		return syslog_socket_backlog_percent(&syslog_lines);
	if (stderr_lines.pipe_bytes <= 0 || ioctl(stderr_lines.pipe_fd, FIONREAD, &bytes) != 0)
		return 0;
	return (unsigned)(100 * bytes / stderr_lines.pipe_bytes);
}
