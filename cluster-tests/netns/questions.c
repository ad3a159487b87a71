/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cluster-tests/netns/questions.h"

#include <err.h>
#include <linux/connector.h>
#include <linux/netlink.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "common/memory.h"
#include "protocol/kernel/ulog.h"

#define DEPTH_MAX 64
#define SEQ_FIRST 0xe0000000u /* the model of the kernel has lower numbers */
#define WAIT_MS	  10000

/* Reads or writes one after the other, as a thread of a program makes them. */
struct asker {
	uint64_t region, since_ns;
	bool clears; /* the write is done */
};

struct run {
	int fd;
	const struct kernel_device *mirror;
	const struct questions *questions;
	struct asker askers[DEPTH_MAX];
	uint64_t begun, done;
	uint64_t *times_ns;
	struct questions_result result;
};

static uint64_t now_ns(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

/* The lowest bits of the number say who asks. */
static void ask(const struct run *run, uint64_t who, enum ulog_type type)
{
	const struct sockaddr_nl group = {.nl_family = AF_NETLINK, .nl_groups = 1u << (CN_IDX_DM - 1)};
	struct ulog_request request = {.seq = SEQ_FIRST | (uint32_t)(run->done * DEPTH_MAX % 0x1000000 + who),
				       .type = type,
				       .version = 3,
				       .luid = run->mirror->live_luid,
				       .data = (const uint8_t *)&run->askers[who].region,
				       .data_bytes = sizeof(uint64_t)};
	struct bytes_writer writer;

	(void)strcpy(request.uuid, run->mirror->live_uuid);
	bytes_writer_init(&writer);
	ulog_encode_request(&writer, &request);
	/* After the broadcast it goes to port 0, too, where nobody is in this namespace: ECONNREFUSED. */
	(void)sendto(run->fd, writer.bytes, writer.size, 0, (const struct sockaddr *)&group, sizeof(group));
	bytes_writer_fini(&writer);
}

static void next(struct run *run, uint64_t who)
{
	struct asker *asker = &run->askers[who];

	if (run->begun == run->questions->count)
		return;
	*asker = (struct asker){.region = run->questions->first +
					  run->begun++ * run->questions->step % run->questions->regions,
				.since_ns = now_ns()};
	ask(run, who, run->questions->writes ? ULOG_FLUSH : ULOG_IN_SYNC);
}

static void answered(struct run *run, uint64_t who, int error)
{
	struct asker *asker = &run->askers[who];

	run->result.errors += error != 0;
	if (!asker->clears)
		run->times_ns[run->done] = now_ns() - asker->since_ns;
	if (run->questions->writes && !asker->clears) {
		asker->clears = true;
		ask(run, who, ULOG_CLEAR_REGION);
		return;
	}
	run->done++;
	next(run, who);
}

static void answer_await(struct run *run)
{
	struct pollfd fds = {.fd = run->fd, .events = POLLIN};
	struct ulog_reply reply;
	uint8_t bytes[1024];
	ssize_t size = recv(run->fd, bytes, sizeof(bytes), MSG_DONTWAIT);

	if (size < 0 && poll(&fds, 1, WAIT_MS) == 0)
		errx(EXIT_FAILURE, "an answer is lost");
	if (size >= 0 && ulog_decode_reply(bytes, (size_t)size, &reply) == 0 && reply.seq >= SEQ_FIRST)
		answered(run, reply.seq % DEPTH_MAX, reply.error);
}

static int compare(const void *a, const void *b)
{
	const uint64_t *left = a, *right = b;

	return (*left > *right) - (*left < *right);
}

struct questions_result questions_ask(int fd, const struct kernel_device *mirror,
				      const struct questions *questions)
{
	struct run run = {.fd = fd, .mirror = mirror, .questions = questions};
	uint64_t begin_ns = now_ns();

	run.times_ns = memory_new(questions->count * sizeof(*run.times_ns));
	for (uint64_t who = 0; who < questions->depth && who < DEPTH_MAX; who++)
		next(&run, who);
	while (run.done < questions->count)
		answer_await(&run);
	run.result.all_ns = now_ns() - begin_ns;
	qsort(run.times_ns, questions->count, sizeof(*run.times_ns), compare);
	run.result.median_ns = run.times_ns[questions->count / 2];
	free(run.times_ns);
	return run.result;
}
