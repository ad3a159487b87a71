/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A stand-in for the kernel of one node: the model of tests/model/kernel.h in real time, with an unchanged
 * daemon and with files for disks.
 *
 * Requests come as datagrams to SOCKET_PATH, and each gets one answer. The daemon's table helper is this
 * program, too: it hands on what it was asked (daemon/tables/table_helper.h). The tests ask the rest, see `verbs`.
 */
#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "cluster-tests/netns/disk_io.h"
#include "cluster-tests/netns/malformed.h"
#include "cluster-tests/netns/questions.h"
#include "cluster-tests/netns/users.h"
#include "cluster-tests/netns/wire.h"
#include "common/bytes.h"
#include "daemon/port/dm/helper.h"
#include "daemon/tables/apply.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/query.h"
#include "daemon/tables/read_hold.h"
#include "daemon/tables/suspend_thread.h"
#include "daemon/tables/suspend_timeout.h"
#include "tests/model/mapper.h"

#define SOCKET_PATH    "/run/kernel.sock"
#define PLAN_VERB      "plan" /* its NUL is followed by a struct table_plan */
#define TEXT_BYTES     2048
#define JOBS_MAX       32
#define JOB_PAUSE_NS   UINT64_C(5000000) /* until a job that waits is tried again */
#define NS_PER_MS      UINT64_C(1000000)
#define DATAGRAM_BYTES 8192

/* A request that was not answered yet. */
struct job {
	struct sockaddr_un from;
	socklen_t from_bytes; /* 0: unused */
	char text[TEXT_BYTES];
	bool begun;
	uint64_t command; /* of the kernel, that is waited for; 0: none */
	int error;	  /* of the last one */
};

struct stand_in {
	struct kernel *kernel;
	struct disk_io *disks;
	struct users *users;
	struct mapper_devices devices;
	struct table_plan plan;	    /* the last one */
	struct job *applying;	    /* has that plan; NULL: it has ended */
	uint64_t data_offset_bytes; /* on the disks */
	uint64_t alarm_ns;	    /* when a suspend is interrupted; 0: never */
	bool is_open;		    /* users have the mirror open, also between two requests */
	int netlink, requests;	    /* sockets */
	uint32_t blocks_per_region;
	uint64_t last_command;
	struct job jobs[JOBS_MAX];
	unsigned complaints[KERNEL_COMPLAINTS_END];
	unsigned malformed_sent, malformed_refused, malformed_accepted;
};

static struct stand_in the_stand_in;

static uint64_t now_ns(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_BOOTTIME, &now);
	return (uint64_t)now.tv_sec * 1000 * NS_PER_MS + (uint64_t)now.tv_nsec;
}

/* --- requests --- */

/* Returns true, for who has answered is done. */
static bool answer(struct stand_in *stand_in, struct job *job, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
static bool answer(struct stand_in *stand_in, struct job *job, const char *format, ...)
{
	char text[TEXT_BYTES];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	/* Who has asked may be gone. */
	(void)sendto(stand_in->requests, text, strlen(text), MSG_DONTWAIT,
		     (const struct sockaddr *)&job->from, job->from_bytes);
	job->from_bytes = 0;
	return true;
}

/* The loop continues inside of it; see mapper_command(). */
static bool run_plan(struct stand_in *stand_in, struct job *job)
{
	struct table_plan plan;
	int error;

	memcpy(&plan, job->text + sizeof(PLAN_VERB), sizeof(plan));
	if (!table_plan_is_valid(&plan))
		return answer(stand_in, job, "error %d this is no plan of tables\n", EINVAL);
	if (stand_in->applying != NULL)
		return false;
	stand_in->applying = job;
	stand_in->plan = plan;
	if (!plan.remove && !plan.stop)
		stand_in->data_offset_bytes = plan.data_offset_bytes;
	error = apply_plan(&stand_in->plan);
	stand_in->applying = NULL;
	return error == 0 ? answer(stand_in, job, "ok\n")
			  : answer(stand_in, job, "error %d %s\n", -error, failure_text());
}

/* Returns false when NAME:logged has no table. */
static bool logged_read(const struct stand_in *stand_in, struct kernel_device *ret_device)
{
	*ret_device = mapper_info(stand_in->kernel, stand_in->devices.numbers[DEVICE_LOGGED]);
	return ret_device->live;
}

static bool run_standing(struct stand_in *stand_in, struct job *job)
{
	struct kernel_device mirror;

	if (!logged_read(stand_in, &mirror))
		return answer(stand_in, job, "%s", "");
	return answer(stand_in, job, "%s %s%s%s\n", mirror.live_uuid, stand_in->plan.name,
		      mapper_mapping(DEVICE_MIRROR)->live.exists ? " t" : "", mirror.suspended ? " s" : "");
}

/* As `dmsetup status`, which makes the kernel ask the daemon. */
static bool run_health(struct stand_in *stand_in, struct job *job)
{
	struct kernel_device mirror;
	char text[TEXT_BYTES] = "";
	FILE *out = stdout;

	/* A device that is being removed has no status any more. */
	if (!logged_read(stand_in, &mirror) || (mirror.busy && stand_in->plan.remove))
		return answer(stand_in, job, "%s", "");
	if (!job->begun) {
		job->begun = mapper_start(DEVICE_LOGGED, KERNEL_STATUS, NULL, ++stand_in->last_command) == 0;
		job->command = job->begun ? stand_in->last_command : 0;
		return false;
	}
	stdout = fmemopen(text, sizeof(text), "w");
	if (stdout == NULL || query_health(stand_in->plan.name) != 0 || fclose(stdout) != 0)
		errx(EXIT_FAILURE, "cannot read the status");
	stdout = out;
	return answer(stand_in, job, "%s", text);
}

/* start SEED RATE DEPTH */
static bool run_start(struct stand_in *stand_in, struct job *job)
{
	uint64_t seed = 0, rate = 0, depth = 0;

	(void)sscanf(job->text, "%*s %" SCNu64 " %" SCNu64 " %" SCNu64, &seed, &rate, &depth);
	users_start(stand_in->users, seed, rate, depth, now_ns());
	stand_in->is_open = true;
	return answer(stand_in, job, "{}");
}

/* Answered when nothing is under way. */
static bool run_stop(struct stand_in *stand_in, struct job *job)
{
	users_stop(stand_in->users);
	stand_in->is_open = users_counts(stand_in->users, now_ns()).in_flight > 0;
	return !stand_in->is_open && answer(stand_in, job, "{}");
}

/* fail DISK 0|1 */
static bool run_fail(struct stand_in *stand_in, struct job *job)
{
	uint64_t disk = 0, fails = 0;

	(void)sscanf(job->text, "%*s %" SCNu64 " %" SCNu64, &disk, &fails);
	disk_io_fail(stand_in->disks, disk, fails != 0);
	return answer(stand_in, job, "{}");
}

static bool run_malformed(struct stand_in *stand_in, struct job *job)
{
	struct kernel_device mirror;

	if (!logged_read(stand_in, &mirror))
		return answer(stand_in, job, "there is no mirror");
	stand_in->malformed_sent = malformed_send(stand_in->netlink, &mirror);
	return answer(stand_in, job, "{}");
}

static bool run_info(struct stand_in *stand_in, struct job *job)
{
	struct users_counts counts = users_counts(stand_in->users, now_ns());
	char complaints[TEXT_BYTES / 2] = "";

	for (unsigned kind = 0, used = 0; kind < KERNEL_COMPLAINTS_END; kind++)
		used += (unsigned)snprintf(complaints + used, sizeof(complaints) - used, "%s\"%s\": %u",
					   kind == 0 ? "" : ", ",
					   kernel_complaint_name((enum kernel_complaint)kind),
					   stand_in->complaints[kind]);
	return answer(stand_in, job,
		      "{\"reads\": %" PRIu64 ", \"writes\": %" PRIu64 ", \"errors\": %" PRIu64
		      ", \"bad_reads\": %" PRIu64 ", \"bad_block\": %" PRIu64 ", \"in_flight\": %" PRIu64
		      ", \"oldest_ms\": %" PRIu64 ", \"longest_ms\": %" PRIu64
		      ", \"malformed_sent\": %u, \"malformed_refused\": %u, \"malformed_accepted\": %u"
		      ", \"complaints\": {%s}}",
		      counts.reads, counts.writes, counts.errors, counts.bad_reads, counts.bad_block,
		      counts.in_flight, counts.oldest_ns / NS_PER_MS, counts.longest_ns / NS_PER_MS,
		      stand_in->malformed_sent, stand_in->malformed_refused, stand_in->malformed_accepted,
		      complaints);
}

/* ask reads|writes COUNT DEPTH FIRST REGIONS STEP. All else stands still meanwhile. */
static bool run_ask(struct stand_in *stand_in, struct job *job)
{
	struct kernel_device mirror;
	struct questions questions = {.regions = 1};
	struct questions_result result;
	char what[8] = "";

	/* Without a table it must be a log server that answers everything. */
	if (!logged_read(stand_in, &mirror))
		mirror.live_uuid = "none";
	if (sscanf(job->text, "%*s %7s %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64, what,
		   &questions.count, &questions.depth, &questions.first, &questions.regions,
		   &questions.step) != 6)
		return answer(stand_in, job, "\"ask reads|writes COUNT DEPTH FIRST REGIONS STEP\"");
	questions.writes = strcmp(what, "writes") == 0;
	result = questions_ask(stand_in->netlink, &mirror, &questions);
	return answer(stand_in, job,
		      "{\"all_ns\": %" PRIu64 ", \"median_ns\": %" PRIu64 ", \"errors\": %" PRIu64 "}",
		      result.all_ns, result.median_ns, result.errors);
}

/* Each returns false as long as it has to wait. */
static const struct {
	const char *word; /* that the request begins with */
	bool (*run)(struct stand_in *stand_in, struct job *job);
} verbs[] = {
    {PLAN_VERB, run_plan}, {"standing", run_standing},	 {"health", run_health},
    {"start", run_start},  {"stop", run_stop},		 {"fail", run_fail},
    {"info", run_info},	   {"malformed", run_malformed}, {"ask", run_ask},
};

static bool job_run(struct stand_in *stand_in, struct job *job)
{
	size_t length = strcspn(job->text, " \n");

	for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
		if (strlen(verbs[i].word) == length && memcmp(job->text, verbs[i].word, length) == 0)
			return verbs[i].run(stand_in, job);
	}
	return answer(stand_in, job, "error %d unknown request\n", EINVAL);
}

static void requests_read(struct stand_in *stand_in)
{
	for (unsigned i = 0; i < JOBS_MAX; i++) {
		struct job *job = &stand_in->jobs[i];
		ssize_t size;

		if (job->from_bytes != 0)
			continue;
		*job = (struct job){.from_bytes = sizeof(job->from)};
		size = recvfrom(stand_in->requests, job->text, sizeof(job->text) - 1, MSG_DONTWAIT,
				(struct sockaddr *)&job->from, &job->from_bytes);
		if (size < 0) {
			job->from_bytes = 0;
			return;
		}
	}
}

/* Returns whether one has run. It may wait, or have changed what is due. */
static bool jobs_run(struct stand_in *stand_in)
{
	bool has_run = false;

	for (struct job *job = stand_in->jobs; job < stand_in->jobs + JOBS_MAX; job++) {
		if (job->from_bytes == 0 || job->command != 0 || job == stand_in->applying)
			continue;
		(void)job_run(stand_in, job);
		has_run = true;
	}
	return has_run;
}

/* --- what the kernel wants --- */

static void request_send(struct stand_in *stand_in, const struct kernel_output *output)
{
	struct ulog_request request = {.seq = output->send.seq,
				       .type = output->send.type,
				       .version = output->send.version,
				       .luid = output->luid,
				       .data = output->send.data,
				       .data_bytes = output->send.data_bytes};
	struct bytes_writer writer;
	int error;

	memcpy(request.uuid, output->send.uuid, sizeof(request.uuid));
	bytes_writer_init(&writer);
	ulog_encode_request(&writer, &request);
	error = wire_send(stand_in->netlink, writer.bytes, writer.size);
	bytes_writer_fini(&writer);
	if (error != 0)
		kernel_send_failed(stand_in->kernel, request.seq, error);
}

static void disk_request(struct stand_in *stand_in, const struct kernel_output *output)
{
	uint64_t block = (uint64_t)output->leg.region * stand_in->blocks_per_region + output->leg.block;

	disk_io_add(stand_in->disks, output, stand_in->data_offset_bytes + block * IO_BLOCK_BYTES, now_ns());
}

static void command_done(struct stand_in *stand_in, const struct kernel_output *output)
{
	mapper_forget_removed(stand_in->kernel, &stand_in->devices, output->device);
	for (unsigned i = 0; i < JOBS_MAX; i++) {
		struct job *job = &stand_in->jobs[i];

		if (job->from_bytes == 0 || job->command != output->command.id)
			continue;
		job->command = 0;
		job->error = output->command.error;
	}
}

static void complain(struct stand_in *stand_in, const struct kernel_output *output)
{
	stand_in->complaints[output->complaint.kind]++;
	fprintf(stderr, "%.3f %s %s region %u error %d\n", (double)now_ns() / 1e9,
		kernel_complaint_name(output->complaint.kind), ulog_type_name(output->complaint.request),
		output->complaint.region, output->complaint.error);
}

static void output_take(struct stand_in *stand_in, const struct kernel_output *output)
{
	switch (output->type) {
	case KERNEL_SEND: request_send(stand_in, output); break;
	case KERNEL_LEG_READ:
	case KERNEL_LEG_WRITE:
	case KERNEL_LEG_FLUSH:
	case KERNEL_LEG_DISCARD: disk_request(stand_in, output); break;
	case KERNEL_BIO_DONE: users_done(stand_in->users, output, now_ns()); break;
	case KERNEL_COMMAND_DONE: command_done(stand_in, output); break;
	case KERNEL_TABLE_EVENT: break; /* daemons with another table helper ask every second */
	case KERNEL_COMPLAINT: complain(stand_in, output); break;
	}
}

static void malformed_answered(struct stand_in *stand_in, const struct ulog_reply *reply)
{
	if (reply->error != 0) {
		stand_in->malformed_refused++;
		return;
	}
	stand_in->malformed_accepted++;
	fprintf(stderr, "malformed request %u was accepted\n", reply->seq - MALFORMED_SEQ_FIRST);
}

static void answers_read(struct stand_in *stand_in)
{
	uint8_t bytes[DATAGRAM_BYTES];
	struct ulog_reply reply;
	ssize_t size;

	while ((size = recv(stand_in->netlink, bytes, sizeof(bytes), MSG_DONTWAIT)) >= 0) {
		if (ulog_decode_reply(bytes, (size_t)size, &reply) != 0)
			continue; /* the kernel drops it, too */
		if (reply.seq >= MALFORMED_SEQ_FIRST)
			malformed_answered(stand_in, &reply);
		else if (reply.bare)
			kernel_ack(stand_in->kernel, reply.seq, reply.error);
		else
			kernel_reply(stand_in->kernel, reply.seq, reply.error, reply.data, reply.data_bytes);
	}
}

/* --- the loop --- */

static uint64_t earlier(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

/* Do all that is due. Returns when the next thing is. */
static uint64_t turn(struct stand_in *stand_in)
{
	uint64_t now = now_ns(), next_ns = KERNEL_NEVER;
	struct kernel_output output;
	int top = stand_in->devices.numbers[DEVICE_MIRROR];

	requests_read(stand_in);
	answers_read(stand_in);
	if (mapper_info(stand_in->kernel, top).live)
		next_ns = earlier(next_ns, users_run(stand_in->users, (unsigned)top, now));
	kernel_run(stand_in->kernel, now);
	while (kernel_output(stand_in->kernel, &output))
		output_take(stand_in, &output);
	disk_io_run(stand_in->disks, stand_in->kernel, now);
	/* After all else: what they waited for may have ended just now. */
	if (jobs_run(stand_in) || stand_in->applying != NULL)
		next_ns = earlier(next_ns, now + JOB_PAUSE_NS);
	next_ns = earlier(next_ns, disk_io_deadline_ns(stand_in->disks));
	return earlier(next_ns, kernel_deadline_ns(stand_in->kernel));
}

static void wait_until(const struct stand_in *stand_in, uint64_t next_ns)
{
	struct pollfd fds[] = {{.fd = stand_in->netlink, .events = POLLIN},
			       {.fd = stand_in->requests, .events = POLLIN}};
	uint64_t now = now_ns(), wait_ns = next_ns > now ? next_ns - now : 0;
	const struct timespec wait = {.tv_sec = (time_t)(wait_ns / (1000 * NS_PER_MS)),
				      .tv_nsec = (long)(wait_ns % (1000 * NS_PER_MS))};

	(void)ppoll(fds, 2, next_ns == KERNEL_NEVER ? NULL : &wait, NULL);
}

/* --- what the steps of a plan need --- */

int mapper_command(unsigned index, enum kernel_command_type type, const struct kernel_table *table)
{
	struct stand_in *stand_in = &the_stand_in;
	struct job *job = stand_in->applying;
	int error;

	if (type == KERNEL_REMOVE && index == DEVICE_MIRROR && stand_in->is_open)
		return -EBUSY;
	while ((error = mapper_start(index, type, table, ++stand_in->last_command)) == -EBUSY)
		wait_until(stand_in, turn(stand_in));
	if (error != 0)
		return error;
	job->command = stand_in->last_command;
	for (uint64_t next_ns = 0; job->command != 0; next_ns = turn(stand_in)) {
		wait_until(stand_in, next_ns);
		if (stand_in->alarm_ns != 0 && now_ns() >= stand_in->alarm_ns)
			kernel_interrupt(stand_in->kernel, (unsigned)stand_in->devices.numbers[index]);
	}
	return job->error;
}

void suspend_timeout_start(struct suspend_timeout *, unsigned ms, const struct device_number *)
{
	the_stand_in.alarm_ns = ms == 0 ? 0 : now_ns() + ms * NS_PER_MS;
}

/* As in a helper that cannot start a thread. */
int suspend_thread_start(struct suspend_thread *, const struct device_spec *spec)
{
	return device_switch(DEVICE_SUSPEND, spec->name, spec->flush, spec->internal);
}

/* clang-format off */
void suspend_timeout_stop(struct suspend_timeout *) { the_stand_in.alarm_ns = 0; }
void suspend_thread_await_drain(struct suspend_thread *, struct device_number) {}
int suspend_thread_join(struct suspend_thread *) { return 0; }
bool read_hold_is_requested(void) { return false; }
/* clang-format on */

static int socket_open(const struct sockaddr_un *address, socklen_t address_bytes)
{
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0 || bind(fd, (const struct sockaddr *)address, address_bytes) != 0)
		err(EXIT_FAILURE, "socket");
	return fd;
}

/* --- the table helper --- */

static const struct sockaddr_un stand_in_address = {.sun_family = AF_UNIX, .sun_path = SOCKET_PATH};

/* Hand the request to the stand-in, and print its answer. */
static int helper_main(char *argv[])
{
	const struct sockaddr_un any = {.sun_family = AF_UNIX};
	int fd = socket_open(&any, sizeof(any.sun_family));
	char text[TEXT_BYTES] = PLAN_VERB;
	ssize_t size = sizeof(PLAN_VERB) + sizeof(struct table_plan);

	if (argv[1] != NULL)
		size = snprintf(text, sizeof(text), "%s %s", argv[1], argv[2] == NULL ? "" : argv[2]);
	else if (fread(text + sizeof(PLAN_VERB), sizeof(struct table_plan), 1, stdin) != 1 ||
		 flock(HELPER_LOCK_FD, LOCK_EX) != 0)
		return EXIT_FAILURE;
	if (sendto(fd, text, (size_t)size, 0, (const struct sockaddr *)&stand_in_address,
		   sizeof(stand_in_address)) < 0) {
		printf("error %d no kernel\n", errno);
		return EXIT_FAILURE;
	}
	size = recv(fd, text, sizeof(text), 0);
	return size >= 0 && fwrite(text, 1, (size_t)size, stdout) == (size_t)size ? EXIT_SUCCESS
										  : EXIT_FAILURE;
}

/* --- start --- */

int main(int argc, char *argv[])
{
	struct stand_in *stand_in = &the_stand_in;
	struct users_config users = {0};
	struct kernel_config kernel = {.version = 3};
	uint64_t seed = 0, delay_us = 0;

	if (strcmp(argv[0], HELPER_NAME) == 0)
		return helper_main(argv);
	if (argc != 9)
		errx(EXIT_FAILURE,
		     "usage: %s DISKS-DIR RECORD NODE NODES BLOCKS BLOCKS-PER-REGION DELAY-US SEED", argv[0]);
	users.record = argv[2];
	users.node = strtoull(argv[3], NULL, 10);
	users.nodes = strtoull(argv[4], NULL, 10);
	users.blocks = strtoull(argv[5], NULL, 10);
	users.blocks_per_region = (uint32_t)strtoul(argv[6], NULL, 10);
	delay_us = strtoull(argv[7], NULL, 10);
	seed = strtoull(argv[8], NULL, 10);

	/* Like a pointer: other ones after each boot. */
	kernel.first_luid = UINT64_C(0xffff888000000000) + (seed & 0xffff) * 0x10000;
	kernel.blocks_per_region = stand_in->blocks_per_region = users.blocks_per_region;
	stand_in->kernel = users.kernel = kernel_new(&kernel);
	stand_in->disks = disk_io_open(argv[1], seed, delay_us * 1000);
	stand_in->users = users_open(&users);
	memset(stand_in->devices.numbers, -1, sizeof(stand_in->devices.numbers));
	mapper = (struct mapper){.kernel = stand_in->kernel,
				 .devices = &stand_in->devices,
				 .plan = &stand_in->plan};
	stand_in->netlink = wire_open();
	stand_in->requests = socket_open(&stand_in_address, sizeof(stand_in_address));
	while (true)
		wait_until(stand_in, turn(stand_in));
}
