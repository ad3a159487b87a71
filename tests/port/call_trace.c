/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/port/call_trace.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/unit.h"

#define USUAL_ERROR ENOLINK /* the product has no rule for it */
#define ERRORS_MAX  4
#define TEXT_BYTES  16384
#define REAL	    LONG_MIN

/* What a run tells the first process. */
static struct record {
	char text[TEXT_BYTES];
	size_t size, count;
	struct call {
		char name[32];
		size_t end; /* in `text` */
		int errors[ERRORS_MAX];
	} calls[256]; /* that can fail */
} *record, plain;

static struct {
	bool is_scenario, ignores_heap, has_failed, is_over;
	size_t failing_call; /* from 1 */
	int error;
	struct step {
		bool runs, has_no_failures, has_no_calls;
		int errors[ERRORS_MAX];
		const char *last_symbols[2];
		uint64_t open_fds;
		jmp_buf exit;
	} step;
	struct replacement {
		const char *name;
		long result;
		call_fn *replace_fn;
	} next[16], lasting[16];
} run;

static char expected[1 << 17];
static const char *cursor; /* in `expected`; NULL: print */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming,performance-no-int-to-ptr) */
[[gnu::weak]] size_t __sanitizer_get_current_allocated_bytes(void);
[[noreturn]] void __real__exit(int status), __real_exit(int status), __real_abort(void);
[[noreturn]] void __wrap__exit(int status), __wrap_exit(int status), __wrap_abort(void);
[[gnu::format(printf, 2, 3)]] void __wrap_log_write(int priority, const char *format, ...);

/* --- steps --- */

[[gnu::format(printf, 1, 0)]] static void append(const char *format, va_list arguments)
{
	record->size += (size_t)vsnprintf(record->text + record->size, TEXT_BYTES - record->size, format,
					  arguments);
	if (record->size >= TEXT_BYTES)
		__real__exit(EXIT_FAILURE);
}

[[gnu::format(printf, 1, 2)]] static void write_text(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	append(format, arguments);
	va_end(arguments);
}

void note(const char *format, ...)
{
	va_list arguments;

	if (!run.step.runs || run.is_over || (run.failing_call != 0 && !run.has_failed))
		return;
	va_start(arguments, format);
	append(format, arguments);
	va_end(arguments);
}

static uint64_t open_fds(void)
{
	uint64_t fds = 0;

	for (int fd = STDERR_FILENO + 1; fd < 24; fd++)
		fds |= (uint64_t)(lseek(fd, 0, SEEK_CUR) >= 0 || errno != EBADF) << fd;
	return fds;
}

jmp_buf *step_begin(const char *text)
{
	run.step.open_fds = open_fds();
	run.step.runs = true;
	note("%s:", text);
	errno = 0;
	return &run.step.exit;
}

void step_result(long result)
{
	if (run.has_failed && result == -run.error)
		note(" = ERROR");
	else if (result < 0 && strerrorname_np((int)-result) != NULL)
		note(" = -%s", strerrorname_np((int)-result));
	else
		note(" = %ld", result);
}

void step_end(void)
{
	if (run.failing_call == 0)
		note("\n");
	run.is_over = run.has_failed;
	run.step = (struct step){};
	memset(run.next, 0, sizeof(run.next));
}

/* An exit closes what the step has opened. */
[[noreturn]] static void step_exit(const char *name, int status)
{
	note(" %s(%d)", name, status);
	if (run.has_failed)
		__real__exit(EXIT_SUCCESS);
	if (!run.step.runs)
		__real_abort();
	ignore_heap();
	for (int fd = STDERR_FILENO + 1; fd < 24; fd++)
		if ((run.step.open_fds >> fd & 1) == 0)
			(void)close_range((unsigned)fd, (unsigned)fd, CLOSE_RANGE_UNSHARE);
	longjmp(run.step.exit, 1);
}

void trace_check(bool holds, const char *text)
{
	if (!holds && run.failing_call == 0)
		write_text("FALSE: %s\n", text);
}

void also_try(int error)
{
	int *place = &run.step.errors[1];

	while (*place != 0)
		place++;
	*place = error;
}

void no_failures(void)
{
	run.step.has_no_failures = true;
}

void no_calls(void)
{
	run.step.has_no_calls = true;
}

void ignore_heap(void)
{
	run.ignores_heap = true;
}

static void add_replacement(struct replacement *place, struct replacement replacement)
{
	while (place->name != NULL)
		place++;
	*place = replacement;
}

void answer(const char *name, long result)
{
	add_replacement(run.next, (struct replacement){name, result, NULL});
}

void once(const char *name, call_fn *replace_fn)
{
	add_replacement(run.next, (struct replacement){name, 0, replace_fn});
}

void always(const char *name, call_fn *replace_fn)
{
	add_replacement(run.lasting, (struct replacement){name, 0, replace_fn});
}

/* --- calls --- */

/* How a function reports an error. */
enum failure { NEVER, MINUS_ONE, ZERO, POSITIVE, NEGATIVE };

/* `shown` has a letter for each argument: d is an int, l a long, s a string, and - is left out. */
static bool note_call(const char *name, const char *shown, enum failure failure, const long *arguments)
{
	note(" %s", name);
	for (size_t i = 0; shown[i] != '\0'; i++) {
		if (shown[i] == 's')
			note("(%.40s)", (const char *)arguments[i]);
		else if (shown[i] != '-')
			note("(%ld)", shown[i] == 'd' ? (int)arguments[i] : arguments[i]);
	}
	if (failure == NEVER || run.step.has_no_failures)
		return false;
	if (record->count == sizeof(record->calls) / sizeof(record->calls[0]))
		__real__exit(EXIT_FAILURE);
	record->calls[record->count].end = record->size;
	run.step.errors[0] = USUAL_ERROR;
	memcpy(record->calls[record->count].errors, run.step.errors, sizeof(run.step.errors));
	(void)snprintf(record->calls[record->count].name, sizeof(record->calls->name), "%s", name);
	return ++record->count == run.failing_call;
}

static long with_errno(long result)
{
	if (result >= 0)
		return result;
	errno = (int)-result;
	return -1;
}

/* Returns the result of the call, or REAL. The name lacks what the C library's headers add to it. */
static long intercept(const char *symbol, const char *shown, enum failure failure, long result,
		      const long *arguments)
{
	const char *start = symbol + strspn(symbol, "_");
	const char *end = strstr(start, "64") != NULL ? strstr(start, "64") : strstr(start, "_chk");
	const bool repeats = symbol == run.step.last_symbols[0] && symbol == run.step.last_symbols[1] &&
			     failure == NEVER && shown != NULL && *shown == '\0';
	char name[32];

	(void)snprintf(name, sizeof(name), "%.*s", end != NULL ? (int)(end - start) : 31, start);
	run.step.last_symbols[1] = run.step.last_symbols[0];
	run.step.last_symbols[0] = symbol;
	if (run.step.runs && !run.step.has_no_calls && shown != NULL && !repeats &&
	    note_call(name, shown, failure, arguments)) {
		run.has_failed = true;
		errno = run.error;
		return (long[]){[MINUS_ONE] = -1, [POSITIVE] = errno, [NEGATIVE] = -errno}[failure];
	}
	for (struct replacement *next = run.next; next->name != NULL; next++) {
		if (strcmp(next->name, name) != 0)
			continue;
		next->name = "";
		return next->replace_fn != NULL ? next->replace_fn(arguments) : with_errno(next->result);
	}
	for (const struct replacement *lasting = run.lasting; lasting->name != NULL; lasting++)
		if (strcmp(lasting->name, name) == 0)
			return lasting->replace_fn(arguments);
	return result == REAL ? REAL : with_errno(result);
}

/* On the 64-bit architectures, each argument of these functions is passed like a long. meson.build lists them too. */
#define WRAP(symbol, shown, failure, usual)                                                                  \
	long __real_##symbol(long, long, long, long, long, long);                                            \
	long __wrap_##symbol(long a, long b, long c, long d, long e, long f);                                \
	long __wrap_##symbol(long a, long b, long c, long d, long e, long f)                                 \
	{                                                                                                    \
		long result = REAL;                                                                          \
                                                                                                             \
		if (run.is_scenario)                                                                         \
			result = intercept(#symbol, shown, failure, usual, (long[]){a, b, c, d, e, f});      \
		return result == REAL ? __real_##symbol(a, b, c, d, e, f) : result;                          \
	}

/* clang-format off */
WRAP(open64, "s", MINUS_ONE, REAL) WRAP(__open64_2, "s", MINUS_ONE, REAL) WRAP(openat64, "-s", MINUS_ONE, REAL)
WRAP(read, "d", MINUS_ONE, REAL) WRAP(__read_chk, "d", MINUS_ONE, REAL) WRAP(write, "d", MINUS_ONE, REAL)
WRAP(pread64, "d", MINUS_ONE, REAL) WRAP(pwrite64, "d", MINUS_ONE, REAL) WRAP(close, "d", NEVER, REAL)
WRAP(preadv64v2, "d--l", MINUS_ONE, REAL) WRAP(pwritev64, "d--l", MINUS_ONE, REAL)
WRAP(fstat64, "d", MINUS_ONE, REAL) WRAP(stat64, "s", MINUS_ONE, REAL) WRAP(lstat64, "s", MINUS_ONE, REAL)
WRAP(fcntl64, "d", MINUS_ONE, REAL) WRAP(flock, "d", MINUS_ONE, REAL) WRAP(fchmod, "d", NEVER, REAL)
WRAP(ftruncate64, "d", MINUS_ONE, REAL) WRAP(truncate64, "sl", MINUS_ONE, REAL) WRAP(ioctl, "d", MINUS_ONE, REAL)
WRAP(fallocate64, "d", NEVER, 0) WRAP(posix_fallocate64, "d", POSITIVE, REAL) WRAP(fsync, "d", MINUS_ONE, 0)
WRAP(fdatasync, "d", MINUS_ONE, 0) WRAP(mkdir, "s", MINUS_ONE, REAL) WRAP(mknod, "s", MINUS_ONE, REAL)
WRAP(unlink, "s", MINUS_ONE, REAL) WRAP(unlinkat, "-s", MINUS_ONE, REAL) WRAP(renameat, "-s-s", MINUS_ONE, REAL)
WRAP(mmap64, "", MINUS_ONE, REAL) WRAP(munmap, "", NEVER, REAL) WRAP(fopen64, "s", ZERO, REAL)
WRAP(fclose, "", NEVER, REAL) WRAP(opendir, "s", ZERO, REAL) WRAP(closedir, "", NEVER, REAL)
WRAP(scandir64, "s", MINUS_ONE, REAL) WRAP(pipe2, "", MINUS_ONE, REAL) WRAP(memfd_create, "", MINUS_ONE, REAL)
WRAP(eventfd, "", MINUS_ONE, REAL) WRAP(eventfd_read, "d", MINUS_ONE, REAL) WRAP(eventfd_write, "d", NEVER, REAL)
WRAP(calloc, NULL, ZERO, REAL) WRAP(reallocarray, "", ZERO, REAL) WRAP(posix_memalign, "", POSITIVE, REAL)
WRAP(socket, "", MINUS_ONE, REAL) WRAP(socketpair, "", MINUS_ONE, REAL) WRAP(bind, "d", MINUS_ONE, REAL)
WRAP(listen, "d", MINUS_ONE, REAL) WRAP(connect, "d", MINUS_ONE, REAL) WRAP(accept4, "d", MINUS_ONE, -EBADF)
WRAP(setsockopt, "d", MINUS_ONE, REAL) WRAP(getsockopt, "d", MINUS_ONE, REAL) WRAP(poll, "--d", MINUS_ONE, 0)
WRAP(send, "d", MINUS_ONE, REAL) WRAP(recv, "d", MINUS_ONE, 0) WRAP(sendmsg, "d", MINUS_ONE, 1)
WRAP(recvmsg, "d", MINUS_ONE, 0) WRAP(recvmmsg, "d-d", MINUS_ONE, -EAGAIN) WRAP(recvfrom, "d", MINUS_ONE, -EAGAIN)
WRAP(fork, "", MINUS_ONE, FAKE_CHILD) WRAP(clone, "", MINUS_ONE, FAKE_CHILD) WRAP(execv, "s", NEVER, -ENOENT)
WRAP(waitpid, "d", MINUS_ONE, -ECHILD) WRAP(waitid, "", NEVER, 0) WRAP(wait, "", MINUS_ONE, -ECHILD)
WRAP(kill, "dd", MINUS_ONE, 0) WRAP(raise, "d", NEVER, 0) WRAP(signal, "", NEVER, 0) WRAP(syscall, "-d", MINUS_ONE, 0)
WRAP(sigemptyset, "", NEVER, REAL) WRAP(sigfillset, "", NEVER, REAL) WRAP(sigaddset, "-d", NEVER, REAL)
WRAP(sigprocmask, "", NEVER, 0) WRAP(pthread_sigmask, "", NEVER, 0) WRAP(sigtimedwait, "", NEVER, -EAGAIN)
WRAP(dup2, "dd", MINUS_ONE, 0) WRAP(setsid, "", NEVER, 0) WRAP(setpgid, "", NEVER, 0) WRAP(chdir, "s", MINUS_ONE, 0)
WRAP(prctl, "d", MINUS_ONE, 0) WRAP(mlockall, "", MINUS_ONE, 0) WRAP(mallopt, "d", NEVER, 1)
WRAP(sched_setscheduler, "", MINUS_ONE, 0) WRAP(getrlimit64, "", MINUS_ONE, REAL) WRAP(setrlimit64, "", NEVER, 0)
WRAP(getpid, NULL, NEVER, FAKE_SELF) WRAP(gettid, NULL, NEVER, FAKE_SELF) WRAP(getppid, "", MINUS_ONE, FAKE_SELF)
WRAP(clock_gettime, NULL, NEVER, REAL) WRAP(nanosleep, "", NEVER, 0) WRAP(tzset, "", NEVER, REAL)
WRAP(perror, "s", NEVER, 0) WRAP(puts, "s", NEVER, 0) WRAP(fflush, "", NEVER, 0)
WRAP(pthread_mutex_lock, "", NEVER, REAL) WRAP(pthread_mutex_unlock, "", NEVER, REAL)
WRAP(pthread_timedjoin_np, "", POSITIVE, 0) WRAP(pthread_detach, "", NEVER, 0) WRAP(port_thread_start, "", NEGATIVE, 0)
WRAP(qb_loop_timer_add, "--l", NEGATIVE, 0) WRAP(qb_loop_timer_del, "", NEVER, 0)
WRAP(qb_loop_poll_add, "--d", NEGATIVE, 0) WRAP(qb_loop_poll_del, "-d", NEVER, 0)
WRAP(qb_log_custom_open, "", NEGATIVE, REAL) WRAP(qb_log_filter_ctl, "---s", NEGATIVE, REAL)
WRAP(qb_log_ctl, "--d", NEGATIVE, REAL) WRAP(qb_log_format_set, "-s", NEVER, REAL) WRAP(qb_log_fini, "", NEVER, REAL)
WRAP(nl_socket_alloc, "", ZERO, REAL) WRAP(nlmsg_alloc_size, "", ZERO, REAL) WRAP(nl_connect, "", NEGATIVE, REAL)
WRAP(nl_socket_add_membership, "", NEGATIVE, 0) WRAP(nl_socket_set_buffer_size, "", NEGATIVE, 0)
WRAP(nlmsg_put, "--d", ZERO, REAL) WRAP(nl_sendto, "", NEGATIVE, 1) WRAP(shutdown_watch_poll, "", NEVER, 0)
WRAP(helper_run, "", NEVER, REAL) WRAP(helper_forget, "", NEVER, REAL)
    /* clang-format on */

    int __real_close_range(unsigned first, unsigned last, int flags);
int __wrap_close_range(unsigned first, unsigned last, int flags);

/* Only this file uses a flag. */
int __wrap_close_range(unsigned first, unsigned last, int flags)
{
	if (flags != 0)
		return __real_close_range(first, last, 0);
	note(" close_range(%u)", first);
	return 0;
}

void __wrap__exit(int status)
{
	if (run.is_scenario)
		step_exit("exit", status);
	__real__exit(status);
}

void __wrap_exit(int status)
{
	if (run.is_scenario)
		step_exit("exit", status);
	__real_exit(status);
}

void __wrap_abort(void)
{
	if (run.is_scenario)
		step_exit("abort", 0);
	__real_abort();
}

void __wrap_log_write(int priority, const char *format, ...)
{
	const char *cause = strerror(run.error);
	char line[512], *found;
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	trace_check(run.step.runs, line);
	found = run.has_failed ? strstr(line, cause) : NULL;
	if (found != NULL)
		note(" <%d>\"%.*sERROR%s\"", priority, (int)(found - line), line, found + strlen(cause));
	else
		note(" <%d>\"%s\"", priority, line);
}

static long read_clock(const long *arguments)
{
	*(struct timespec *)arguments[1] = (struct timespec){.tv_sec = FAKE_NOW_S};
	return 0;
}

/* --- runs --- */

static size_t heap_bytes(void)
{
	return __sanitizer_get_current_allocated_bytes != NULL ? __sanitizer_get_current_allocated_bytes()
							       : 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming,performance-no-int-to-ptr) */

[[noreturn]] static void run_in_child(void (*scenario_fn)(void))
{
	char root[] = "/tmp/XXXXXX";
	size_t before;

	if (mkdtemp(root) == NULL || chroot(root) != 0 || chdir("/") != 0 || mkdir("/dev", 0700) != 0)
		_exit(EXIT_FAILURE);
	(void)close_range(0, ~0U, CLOSE_RANGE_UNSHARE);
	for (int fd = 0; fd <= STDERR_FILENO; fd++)
		(void)open("/dev/null", O_RDWR | O_CREAT | O_APPEND, 0600);
	for (int number = 1; number < NSIG; number++)
		(void)signal(number, number == SIGPIPE ? SIG_IGN : SIG_DFL);
	(void)alarm(20);
	always("clock_gettime", read_clock);
	before = heap_bytes();
	run.is_scenario = true;
	scenario_fn();
	run.is_scenario = false;
	if (open_fds() != 0)
		write_text(" LEAKS A DESCRIPTOR");
	if (!run.ignores_heap && heap_bytes() != before)
		write_text(" LEAKS MEMORY");
	_exit(EXIT_SUCCESS);
}

static const char *run_with(void (*scenario_fn)(void), size_t failing_call, int error)
{
	pid_t child;
	int status;

	record->text[0] = '\0';
	record->size = record->count = 0;
	run.failing_call = failing_call;
	run.error = error;
	child = fork();
	if (child == 0)
		run_in_child(scenario_fn);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_in_range(record->size, 0, TEXT_BYTES - 16);
	if (status != 0)
		write_text(" CRASHES");
	return record->text;
}

[[gnu::format(printf, 1, 2)]] static void emit(const char *format, ...)
{
	static char text[TEXT_BYTES];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	if (cursor == NULL)
		(void)fputs(text, stderr);
	else if (strncmp(cursor, text, strlen(text)) == 0)
		cursor += strlen(text);
	else
		fail_msg("\nexpected: %.*s\nactual:   %s", (int)strcspn(cursor + 1, "\n") + 1, cursor, text);
}

/* The usual error is shown if it changes the rest of the step, and another one if it differs from that. */
static void emit_failures(void (*scenario_fn)(void), size_t index, bool *has_line)
{
	static char usual[TEXT_BYTES];
	const struct call *call = &plain.calls[index];
	const char *rest = plain.text + call->end;

	(void)snprintf(usual, sizeof(usual), "%.*s", (int)strcspn(rest, "\n"), rest);
	for (size_t i = 0; i < ERRORS_MAX && call->errors[i] != 0; i++) {
		const char *text = run_with(scenario_fn, index + 1, call->errors[i]);

		if (strcmp(text, usual) == 0)
			continue;
		emit("%s%s %s:%s", *has_line ? " | " : "\n\t", call->name,
		     i == 0 ? "fails" : strerrorname_np(call->errors[i]), text);
		*has_line = true;
		if (i == 0)
			(void)snprintf(usual, sizeof(usual), "%s", text);
	}
}

void trace_run(const char *name, void (*scenario_fn)(void))
{
	char title[128];
	size_t index = 0;

	(void)snprintf(title, sizeof(title), "[%s]\n", name);
	cursor = strstr(expected, title);
	assert_true(cursor != NULL || expected[0] == '\0');
	emit("%s", title);
	(void)run_with(scenario_fn, 0, 0);
	plain = *record;
	for (size_t at = 0, end; at < plain.size; at = end + 1) {
		bool has_line = false;

		end = at + strcspn(plain.text + at, "\n");
		emit("%.*s", (int)(end - at), plain.text + at);
		for (; index < plain.count && plain.calls[index].end <= end; index++)
			emit_failures(scenario_fn, index, &has_line);
		emit("\n");
	}
	emit("[end]\n");
}

bool trace_start(const char *expected_file)
{
	if (expected_file != NULL) {
		int fd = open(expected_file, O_RDONLY | O_CLOEXEC);

		assert_in_range(read(fd, expected, sizeof(expected)), 1, sizeof(expected) - 1);
		close(fd);
	}
	record = mmap(NULL, sizeof(*record), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	(void)unsetenv("NOTIFY_SOCKET");
	return sizeof(long) == 8 && unshare(CLONE_NEWNS | CLONE_NEWNET) == 0 &&
	       mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
	       mount("none", "/tmp", "tmpfs", MS_NODEV, NULL) == 0;
}
