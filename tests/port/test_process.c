/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/port/port_test.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/port/system/lock_file.h"
#include "daemon/port/system/process.h"
#include "daemon/port/system/service_manager.h"

#ifndef PR_GET_IO_FLUSHER
#define PR_GET_IO_FLUSHER 58
#endif

/* As dm_daemon_is_running() of libdm asks. */
static bool lvm_sees_daemon(const char *path)
{
	struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
	int fd = open(path, O_RDONLY);
	bool running;

	if (fd < 0)
		return false;
	running = !fcntl(fd, F_GETLK, &lock) && lock.l_type != F_UNLCK;
	close(fd);
	return running;
}

/* A child that does `work`, writes a byte when it is done, and stays until helper_end(). */
struct helper {
	pid_t pid;
	int said_fd;
};

static struct helper helper_start(const char *path, void (*work)(const char *path, int say_fd))
{
	struct helper helper;
	int ends[2];
	char byte;

	assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
	helper.pid = fork();
	if (helper.pid == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		close(ends[0]);
		work(path, ends[1]);
		_exit(1);
	}
	close(ends[1]);
	helper.said_fd = ends[0];
	assert_int_equal(read(ends[0], &byte, 1), 1);
	assert_int_equal(byte, 'k');
	return helper;
}

static void helper_end(struct helper *helper)
{
	kill(helper->pid, SIGKILL);
	waitpid(helper->pid, NULL, 0);
	close(helper->said_fd);
}

static void hold_pidfile(const char *path, int say_fd)
{
	pid_t holder;
	int fd;
	char said = lock_file_take(path, &fd, &holder) == 0 ? 'k' : 'n';

	(void)!write(say_fd, &said, 1);
	pause();
}

static void test_pidfile_of_a_living_daemon(void **state)
{
	const char *path = port_test_path(*state, "pid");
	struct helper helper = helper_start(path, hold_pidfile);
	struct stat status;
	char text[32] = "", expected[32];
	pid_t holder = -1;
	int fd;

	assert_true(lvm_sees_daemon(path));
	assert_int_equal(lock_file_take(path, &fd, &holder), -EEXIST);
	assert_int_equal(holder, helper.pid);
	snprintf(expected, sizeof(expected), "%u\n", (unsigned)helper.pid);
	port_test_read(*state, "pid", text, strlen(expected));
	assert_string_equal(text, expected);
	assert_int_equal(stat(path, &status), 0);
	assert_int_equal(status.st_mode & 07777, 0600);
	helper_end(&helper);
	assert_false(lvm_sees_daemon(path));
	assert_int_equal(lock_file_take(path, &fd, &holder), 0); /* the file is still there */
	close(fd);
}

static void *stay(void *context)
{
	char path[64], text[512];

	/* Until the first thread is a zombie. */
	snprintf(path, sizeof(path), "/proc/%d/stat", (int)getpid());
	for (;;) {
		FILE *file = fopen(path, "re");
		size_t size = file ? fread(text, 1, sizeof(text) - 1, file) : 0;

		if (file)
			fclose(file);
		text[size] = '\0';
		if (strstr(text, ") Z "))
			break;
		poll(NULL, 0, 1);
	}
	(void)!write(*(int *)context, "k", 1);
	for (;;)
		pause();
	return NULL;
}

/* Looks like a daemon that was killed while one of its threads hangs in a device. */
static void hold_and_hang(const char *path, int say_fd)
{
	static int fd;
	pthread_t thread;
	pid_t holder;
	int lock_fd;

	fd = say_fd;
	if (lock_file_take(path, &lock_fd, &holder) != 0 || pthread_create(&thread, NULL, stay, &fd) != 0)
		_exit(1);
	syscall(SYS_exit, 0); /* this thread only */
}

static void test_pidfile_of_a_daemon_that_cannot_exit(void **state)
{
	const char *path = port_test_path(*state, "pid");
	struct helper helper = helper_start(path, hold_and_hang);
	struct helper second;
	pid_t holder;
	int fd;

	assert_true(lvm_sees_daemon(path));
	second = helper_start(path, hold_pidfile);
	assert_true(lvm_sees_daemon(path));
	assert_int_equal(lock_file_take(path, &fd, &holder), -EEXIST);
	helper_end(&second);
	assert_false(lvm_sees_daemon(path));
	helper_end(&helper);
}

static void test_pidfile_errors(void **state)
{
	pid_t holder;
	int fd;

	assert_int_equal(lock_file_take(port_test_path(*state, "none/pid"), &fd, &holder), -ENOENT);
	assert_int_equal(symlink("absent", port_test_path(*state, "link")), 0);
	assert_int_equal(lock_file_take(port_test_path(*state, "link"), &fd, &holder), -EBADFD);
}

static const char *unlinked_before_lock;

/* In place of the function of the C library: a former daemon unlinks its file right before the lock is
 * taken. */
int fcntl(int fd, int command, ...)
{
	va_list arguments;
	void *argument;

	va_start(arguments, command);
	argument = va_arg(arguments, void *);
	va_end(arguments);
	if (command == F_SETLK && unlinked_before_lock != NULL) {
		unlink(unlinked_before_lock);
		unlinked_before_lock = NULL;
	}
	return (int)syscall(SYS_fcntl, fd, command, argument);
}

/* A lock on a file without a name would keep nobody out. */
static void test_pidfile_that_is_unlinked_meanwhile(void **state)
{
	const char *path = port_test_path(*state, "pid");
	struct stat by_fd, by_path;
	pid_t holder;
	int fd;

	unlinked_before_lock = path;
	assert_int_equal(lock_file_take(path, &fd, &holder), 0);
	assert_null(unlinked_before_lock);
	assert_int_equal(fstat(fd, &by_fd), 0);
	assert_int_equal(stat(path, &by_path), 0);
	assert_int_equal(by_fd.st_ino, by_path.st_ino);
	close(fd);
}

static void test_run_dir(void **state)
{
	const char *path = port_test_path(*state, "run");
	struct stat status;

	if (geteuid() != 0)
		skip();
	assert_int_equal(process_run_dir_check(path), 0);
	assert_int_equal(stat(path, &status), 0);
	assert_int_equal(status.st_mode & 07777, 0700);
	assert_int_equal(process_run_dir_check(path), 0);
	assert_int_equal(chmod(path, 0777), 0);
	assert_int_equal(process_run_dir_check(path), -EPERM);
	assert_int_equal(chmod(path, 0755), 0);
	assert_int_equal(process_run_dir_check(path), 0);
	assert_int_equal(chown(path, 65534, 65534), 0);
	assert_int_equal(process_run_dir_check(path), -EPERM);
	assert_int_equal(symlink("/run", port_test_path(*state, "link")), 0);
	assert_int_equal(process_run_dir_check(port_test_path(*state, "link")), -ENOTDIR);
	assert_int_equal(process_run_dir_check(port_test_path(*state, "none/run")), -ENOENT);
}

static int fill_in_child(unsigned closed)
{
	int status;
	pid_t child = fork();

	if (child == 0) {
		struct stat null, at;

		for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
			if (closed & 1u << fd)
				close(fd);
		if (process_standard_fds_fill() || stat("/dev/null", &null))
			_exit(1);
		for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
			if (fstat(fd, &at) || ((closed & 1u << fd) && at.st_rdev != null.st_rdev))
				_exit(2);
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	return status;
}

static void test_standard_fds_are_filled(void **state)
{
	unsigned open_count = port_test_open_count("");

	(void)state;
	for (unsigned closed = 0; closed < 8; closed++)
		assert_int_equal(fill_in_child(closed), 0);
	assert_int_equal(process_standard_fds_fill(), 0);
	assert_int_equal(port_test_open_count(""), open_count);
}

/* Exit status of a child that goes to the background: there it is ready (how 0), fails with that status, or
 * dies (-1). It writes its pid to a named pipe. *ret_inherited_fd is the reading end of a pipe that the child
 * had open. */
static int daemonize(const char *fifo, int how, int *ret_inherited_fd)
{
	int ends[2], status, fd;
	pid_t child, self;

	assert_int_equal(pipe(ends), 0);
	child = fork();
	if (child == 0) {
		if (process_daemonize())
			_exit(99);
		if (how < 0)
			_exit(0);
		if (how > 0) {
			process_failed(how);
			_exit(0);
		}
		process_ready();
		fd = open(fifo, O_WRONLY);
		/* A session leader, and nothing goes to the former standard output. */
		self = getsid(0) == getpid() && !isatty(1) ? getpid() : 0;
		(void)!write(fd, &self, sizeof(self));
		pause();
		_exit(0);
	}
	close(ends[1]);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status));
	*ret_inherited_fd = ends[0];
	return WEXITSTATUS(status);
}

static void test_daemonize(void **state)
{
	struct port_test *test = *state;
	char fifo[256], byte = 0;
	int inherited, fd;
	pid_t daemon_pid;

	(void)snprintf(fifo, sizeof(fifo), "%s/fifo", test->dir);
	assert_int_equal(mkfifo(fifo, 0600), 0);
	assert_int_equal(daemonize(fifo, 0, &inherited), 0);
	fd = open(fifo, O_RDONLY);
	assert_int_equal(read(fd, &daemon_pid, sizeof(daemon_pid)), sizeof(daemon_pid));
	assert_true(daemon_pid > 0);
	/* It lives, and has nothing open that its starter had open. */
	assert_int_equal(read(inherited, &byte, 1), 0);
	assert_int_equal(kill(daemon_pid, 0), 0);
	assert_int_equal(kill(daemon_pid, SIGKILL), 0);
	close(fd);
	close(inherited);
	assert_int_equal(daemonize(fifo, 5, &inherited), 5);
	close(inherited);
	assert_int_equal(daemonize(fifo, -1, &inherited), 1);
	close(inherited);
}

static long status_kib(const char *field)
{
	FILE *file = fopen("/proc/self/status", "re");
	char line[256];
	long kib = -1;

	while (file && fgets(line, sizeof(line), file)) {
		if (!strncmp(line, field, strlen(field)))
			kib = strtol(line + strlen(field), NULL, 10);
	}
	if (file)
		fclose(file);
	return kib;
}

/* Containers have root without it. */
static bool has_sys_resource(void)
{
	FILE *file = fopen("/proc/self/status", "re");
	unsigned long long capabilities = 0;
	char line[256];

	while (file && fgets(line, sizeof(line), file))
		sscanf(line, "CapEff: %llx", &capabilities);
	if (file)
		fclose(file);
	return capabilities >> 24 & 1;
}

/* Sanitizers make mlockall(2) do nothing. */
#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define SANITIZED 1
#endif
#endif
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SANITIZED 1
#endif
#ifndef SANITIZED
#define SANITIZED 0
#endif

/* True when each page of code of this process is in memory. */
static bool code_is_resident(void)
{
	FILE *file = fopen("/proc/self/smaps", "re");
	char line[512], mode[8], name[256];
	unsigned long size_kib = 0, resident_kib, missing_kib = 0;
	bool is_code = false;

	while (file && fgets(line, sizeof(line), file)) {
		if (sscanf(line, "%*[0-9a-f]-%*[0-9a-f] %7s %*s %*s %*s %255s", mode, name) == 2)
			is_code = mode[2] == 'x' && name[0] == '/';
		else if (sscanf(line, "Size: %lu", &size_kib) != 1 &&
			 sscanf(line, "Rss: %lu", &resident_kib) == 1 && is_code)
			missing_kib += size_kib - resident_kib;
	}
	if (file)
		fclose(file);
	return file && missing_kib == 0;
}

/* What is mapped after process_protect() takes memory only where it is used. */
static bool later_memory_is_lazy(void)
{
	long before_kib = status_kib("VmRSS:");
	char *memory = mmap(NULL, 64 << 20, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	return memory != MAP_FAILED && status_kib("VmRSS:") - before_kib < 1024;
}

static void *allocate_and_wait(void *barrier)
{
	void *volatile memory = malloc(1);

	free(memory);
	pthread_barrier_wait(barrier);
	return NULL;
}

/* Returns the size of the heap after that many threads have allocated at once, and have ended. */
static size_t heap_after_threads(unsigned count)
{
	pthread_t threads[8];
	pthread_barrier_t barrier;

	pthread_barrier_init(&barrier, NULL, count);
	for (unsigned i = 0; i < count; i++)
		if (pthread_create(&threads[i], NULL, allocate_and_wait, &barrier) != 0)
			abort();
	for (unsigned i = 0; i < count; i++)
		pthread_join(threads[i], NULL);
	pthread_barrier_destroy(&barrier);
	return mallinfo2().arena;
}

/* The heap grows in steps of this size, and no arena is smaller. */
#define HEAP_STEP_BYTES ((size_t)132 * 1024)

static bool threads_leave_no_heap(void)
{
	size_t before = heap_after_threads(2);

	return heap_after_threads(8) < before + 2 * HEAP_STEP_BYTES;
}

/* In a child, because locked memory stays locked. */
static int protect(void)
{
	char score[16] = "";
	int fd;

	process_protect();
	if (!SANITIZED && (status_kib("VmLck:") <= 0 || !code_is_resident() || !later_memory_is_lazy()))
		return 1;
	if (!SANITIZED && !threads_leave_no_heap())
		return 4;
	if (!has_sys_resource())
		return EXIT_SKIPPED;
	fd = open("/proc/self/oom_score_adj", O_RDONLY);
	if (fd < 0 || read(fd, score, sizeof(score) - 1) < 0 || strcmp(score, "-1000\n"))
		return 2;
	return prctl(PR_GET_IO_FLUSHER, 0, 0, 0, 0) == 1 ? 0 : 3;
}

static void test_protect(void **state)
{
	int status;
	pid_t child;

	(void)state;
	if (geteuid() != 0)
		skip();
	child = fork();
	if (child == 0)
		_exit(protect());
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status));
	if (WEXITSTATUS(status) == EXIT_SKIPPED)
		skip(); /* memory is locked; the rest needs CAP_SYS_RESOURCE */
	assert_int_equal(WEXITSTATUS(status), 0);
}

/* The service manager may wait for I/O that waits for this daemon. */
static void test_nothing_waits_for_the_service_manager(void **state)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int manager = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0), status;
	pid_t child;

	snprintf(address.sun_path, sizeof(address.sun_path), "%s", port_test_path(*state, "notify"));
	assert_int_equal(bind(manager, (struct sockaddr *)&address, sizeof(address)), 0);
	child = fork();
	if (child == 0) {
		setenv("NOTIFY_SOCKET", address.sun_path, 1);
		alarm(20);
		/* The socket takes no more of one sender than its buffer holds, and no more than
		 * max_dgram_qlen. */
		for (int i = 0; i < 10000; i++)
			service_manager_set_status("nobody reads this");
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
	assert_true(recv(manager, address.sun_path, sizeof(address.sun_path), MSG_DONTWAIT) > 0);
	assert_memory_equal(address.sun_path, "STATUS=nobody", 13);
	close(manager);
}

/* The service manager's part: take the message and the descriptor in it. */
static int stored_fd_receive(int manager, char *ret_text, size_t room)
{
	union {
		struct cmsghdr header;
		char bytes[CMSG_SPACE(sizeof(int))];
	} control;
	struct iovec part = {.iov_base = ret_text, .iov_len = room - 1};
	struct msghdr message = {.msg_iov = &part,
				 .msg_iovlen = 1,
				 .msg_control = control.bytes,
				 .msg_controllen = sizeof(control.bytes)};
	ssize_t size = recvmsg(manager, &message, MSG_DONTWAIT);
	int fd;

	assert_true(size > 0);
	ret_text[size] = '\0';
	assert_non_null(CMSG_FIRSTHDR(&message));
	memcpy(&fd, CMSG_DATA(CMSG_FIRSTHDR(&message)), sizeof(fd));
	return fd;
}

/* Started with the descriptor as systemd does it; returns 0 when it is the reading end of a pipe with a byte
 * in it. */
static int next_daemon(int stored)
{
	char pid[24], byte = 0;

	(void)snprintf(pid, sizeof(pid), "%d", (int)getppid());
	(void)setenv("LISTEN_PID", pid, 1);
	(void)setenv("LISTEN_PIDFDID", "1", 1);
	(void)setenv("LISTEN_FDS", "2", 1);
	(void)setenv("LISTEN_FDNAMES", "other:kernel", 1);
	if (stored != 4 && (dup2(stored, 4) < 0 || dup2(stored, 3) < 0))
		return 1;
	service_manager_speak_for(getppid());
	/* A libsystemd before 259 ignores the variable, and so would not notice. */
	if (getenv("LISTEN_PIDFDID") != NULL)
		return 4;
	if (service_manager_take_fd("kernel") != 4 || read(4, &byte, 1) != 1 || byte != 'k')
		return 2;
	return service_manager_take_fd("kernel") == -ENOENT ? 0 : 3;
}

static void test_descriptor_for_the_next_daemon(void **state)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int manager = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0), ends[2], stored, status;
	char text[128];
	pid_t child;

	assert_int_equal(unsetenv("NOTIFY_SOCKET"), 0);
	assert_false(service_manager_store_fd("kernel", manager));
	snprintf(address.sun_path, sizeof(address.sun_path), "%s", port_test_path(*state, "notify"));
	assert_int_equal(bind(manager, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(setenv("NOTIFY_SOCKET", address.sun_path, 1), 0);
	assert_int_equal(pipe(ends), 0);
	assert_int_equal(write(ends[1], "k", 1), 1);
	if (!service_manager_store_fd("kernel", ends[0]))
		skip(); /* built without libsystemd */
	stored = stored_fd_receive(manager, text, sizeof(text));
	assert_string_equal(text, "FDSTORE=1\nFDNAME=kernel\nFDPOLL=0");
	child = fork();
	if (child == 0)
		_exit(next_daemon(stored));
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
	assert_int_equal(unsetenv("NOTIFY_SOCKET"), 0);
	close(stored);
	close(ends[0]);
	close(ends[1]);
	close(manager);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, port_test_setup, port_test_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(test_pidfile_of_a_living_daemon),
	    TEST(test_pidfile_of_a_daemon_that_cannot_exit),
	    TEST(test_pidfile_that_is_unlinked_meanwhile),
	    TEST(test_pidfile_errors),
	    TEST(test_run_dir),
	    TEST(test_standard_fds_are_filled),
	    TEST(test_daemonize),
	    TEST(test_nothing_waits_for_the_service_manager),
	    TEST(test_descriptor_for_the_next_daemon),
	    TEST(test_protect),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
