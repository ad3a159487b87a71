/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/port/port_test.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/connector.h>
#include <linux/netlink.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/port/kernel/keeper.h"
#include "daemon/port/kernel/netlink.h"
#include "daemon/port/kernel/outstanding.h"
#include "daemon/port/system/log.h"
#include "protocol/kernel/ulog.h"

static unsigned log_lines;

typeof(log_write) __wrap_log_write;

void __wrap_log_write(int, const char *, ...)
{
	log_lines++;
}

/* A test that does not take its lines fails in the teardown. */
static void assert_logged(unsigned lines)
{
	unsigned actual = log_lines;

	log_lines = 0;
	assert_int_equal(actual, lines);
}

/* Stands in for the kernel: a socket of this network namespace that sends to the group and gets the
 * answers. */
struct peer {
	int fd;
	uint32_t port;
};

static struct peer peer_open(int receive_bytes)
{
	struct sockaddr_nl address = {.nl_family = AF_NETLINK};
	socklen_t size = sizeof(address);
	struct peer peer = {.fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_CONNECTOR)};

	assert_true(peer.fd >= 0);
	if (receive_bytes > 0)
		assert_int_equal(setsockopt(peer.fd, SOL_SOCKET, SO_RCVBUFFORCE, &receive_bytes,
					    sizeof(receive_bytes)),
				 0);
	assert_int_equal(bind(peer.fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(getsockname(peer.fd, (struct sockaddr *)&address, &size), 0);
	peer.port = address.nl_pid;
	return peer;
}

/* Send to the group. The call then also sends to port 0, which nobody has outside the first namespace. */
static bool peer_send(const struct peer *peer, const void *bytes, size_t size)
{
	struct sockaddr_nl group = {.nl_family = AF_NETLINK, .nl_groups = 1u << (CN_IDX_DM - 1)};
	ssize_t sent = sendto(peer->fd, bytes, size, 0, (struct sockaddr *)&group, sizeof(group));

	return sent == (ssize_t)size || errno == ECONNREFUSED;
}

static void peer_request(const struct peer *peer, uint32_t seq)
{
	uint8_t data[8] = {5};
	struct ulog_request request = {
	    .seq = seq,
	    .type = ULOG_IN_SYNC,
	    .version = 3,
	    .luid = 77,
	    .uuid = "LVM-test",
	    .data = data,
	    .data_bytes = sizeof(data),
	};
	struct bytes_writer writer;

	bytes_writer_init(&writer);
	ulog_encode_request(&writer, &request);
	assert_true(peer_send(peer, writer.bytes, writer.size));
	bytes_writer_fini(&writer);
}

/* The next answer; its data is in `buffer`. False: none within the time. */
static bool peer_answer(const struct peer *peer, struct ulog_reply *ret_reply, uint8_t buffer[1024],
			int timeout_ms)
{
	struct pollfd poll_fd = {.fd = peer->fd, .events = POLLIN};
	ssize_t size;

	if (poll(&poll_fd, 1, timeout_ms) != 1)
		return false;
	size = recv(peer->fd, buffer, 1024, 0);
	assert_true(size > 0);
	assert_int_equal(ulog_decode_reply(buffer, (size_t)size, ret_reply), 0);
	return true;
}

static void answer(struct netlink *netlink, uint32_t seq, int error, const char *data)
{
	struct effect effect = {
	    .type = EFFECT_REPLY,
	    .reply = {.seq = seq,
		      .luid = 77,
		      .error = error,
		      .data = (const uint8_t *)data,
		      .data_bytes = data ? (uint32_t)strlen(data) + 1 : 0},
	};

	netlink_reply(netlink, &effect);
}

static struct netlink *open_for(struct port_test *test, uint32_t port)
{
	struct netlink *netlink;

	assert_int_equal(netlink_open(&test->config, port, &netlink), 0);
	assert_int_equal(netlink_listen(netlink), 0);
	return netlink;
}

static void request_and_answers(void **state)
{
	struct port_test *test = *state;
	struct peer peer = peer_open(0);
	struct netlink *netlink = open_for(test, peer.port);
	struct ulog_reply reply;
	uint8_t buffer[1024];

	peer_request(&peer, 4711);
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.type, EVENT_KERNEL);
	assert_int_equal(test->events[0].event.kernel.seq, 4711);
	assert_int_equal(test->events[0].event.kernel.type, ULOG_IN_SYNC);
	assert_int_equal(test->events[0].event.kernel.luid, 77);
	assert_string_equal(test->events[0].event.kernel.uuid, "LVM-test");
	answer(netlink, 4711, 0, "253:7");
	assert_true(peer_answer(&peer, &reply, buffer, 10000));
	assert_int_equal(reply.seq, 4711);
	assert_int_equal(reply.error, 0);
	assert_false(reply.bare);
	assert_int_equal(reply.data_bytes, 6);
	assert_string_equal((const char *)reply.data, "253:7");
	netlink_close(netlink, false);
	close(peer.fd);
}

/* As a full reply it would take the room that the repeated request needs (hazard A1). */
struct chain {
	struct port_test *test;
	struct peer peer;
	struct netlink *netlink;
	uint32_t served, last;
};

/* Each reply announces another request, and the peer sends it unless the reply was the last. */
static void chain_serve(void *context, const struct event *event)
{
	struct chain *chain = context;

	assert_int_equal(event->kernel.seq, ++chain->served);
	netlink_reply(chain->netlink,
		      &(struct effect){.type = EFFECT_REPLY,
				       .reply = {.seq = chain->served, .luid = 77, .request_follows = true}});
	if (chain->served < chain->last)
		peer_request(&chain->peer, chain->served + 1);
	else
		port_test_called(chain->test);
}

static void announced_requests_are_served_and_a_missing_one_blocks_nothing(void **state)
{
	struct chain chain = {.test = *state, .peer = peer_open(1 << 20), .last = 200};

	chain.test->config.sink = (struct event_sink){.post = chain_serve, .context = &chain};
	chain.netlink = open_for(chain.test, chain.peer.port);
	peer_request(&chain.peer, 1);
	port_test_run_calls(chain.test, 1);
	assert_int_equal(chain.served, chain.last);
	netlink_close(chain.netlink, false);
	close(chain.peer.fd);
}

static void repeat_is_asked_for_without_a_body(void **state)
{
	struct port_test *test = *state;
	struct peer peer = peer_open(0);
	struct netlink *netlink = open_for(test, peer.port);
	struct ulog_reply reply;
	uint8_t buffer[1024];

	answer(netlink, 4712, -EAGAIN, NULL);
	assert_true(peer_answer(&peer, &reply, buffer, 10000));
	assert_int_equal(reply.seq, 4712);
	assert_int_equal(reply.error, -EAGAIN);
	assert_true(reply.bare);
	netlink_close(netlink, false);
	close(peer.fd);
}

/* More than one system call reads. */
static void burst_keeps_its_order(void **state)
{
	struct port_test *test = *state;
	struct peer peer = peer_open(0);
	struct netlink *netlink = open_for(test, peer.port);

	for (uint32_t seq = 0; seq < 100; seq++)
		peer_request(&peer, seq);
	port_test_run(test, 100);
	for (uint32_t seq = 0; seq < 100; seq++)
		assert_int_equal(test->events[seq].event.kernel.seq, seq);
	netlink_close(netlink, false);
	close(peer.fd);
}

/* Malformed requests change nothing, and are refused where an answer is possible. A good one after them is
 * served. */
static void malformed_requests(void **state)
{
	struct port_test *test = *state;
	struct peer peer = peer_open(0);
	struct netlink *netlink = open_for(test, peer.port);
	struct ulog_request request = {.seq = 9,
				       .type = (enum ulog_type)99,
				       .version = 3,
				       .luid = 77,
				       .uuid = "u"};
	struct bytes_writer writer;
	struct ulog_reply reply;
	uint8_t buffer[1024];
	static uint8_t huge[20000];

	bytes_writer_init(&writer);
	ulog_encode_request(&writer, &request);
	assert_true(peer_send(&peer, writer.bytes, writer.size)); /* unknown type */
	assert_true(peer_send(&peer, writer.bytes, 30));	  /* cut in the header */
	assert_true(peer_send(&peer, huge, sizeof(huge)));	  /* longer than the buffer */
	bytes_writer_fini(&writer);
	peer_request(&peer, 10);
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.kernel.seq, 10);
	assert_true(peer_answer(&peer, &reply, buffer, 10000));
	assert_int_equal(reply.seq, 9);
	assert_int_equal(reply.error, -EINVAL);
	assert_false(peer_answer(&peer, &reply, buffer, 0));
	assert_logged(3);
	netlink_close(netlink, false);
	close(peer.fd);
}

/* Send the first `size` bytes of a FLUSH of ULOG_HEADER_BYTES, or more, with this netlink length and type. */
static void peer_send_framed(const struct peer *peer, uint32_t seq, size_t size, uint32_t length,
			     uint16_t type)
{
	struct ulog_request request = {.seq = seq, .type = ULOG_FLUSH, .version = 3, .uuid = "u"};
	struct nlmsghdr header = {.nlmsg_len = length, .nlmsg_type = type};
	struct bytes_writer writer;

	bytes_writer_init(&writer);
	ulog_encode_request(&writer, &request);
	bytes_write_zeroes(&writer, size);
	memcpy(writer.bytes, &header, sizeof(header));
	assert_true(peer_send(peer, writer.bytes, size));
	bytes_writer_fini(&writer);
}

static void bad_netlink_framing_is_dropped_or_refused(void **state)
{
	const uint32_t whole = ULOG_HEADER_BYTES, huge = 20000;
	struct port_test *test = *state;
	struct peer peer = peer_open(0);
	struct netlink *netlink = open_for(test, peer.port);
	struct ulog_reply reply;
	uint8_t buffer[1024];

	for (size_t size = 1; size < whole; size++)
		peer_send_framed(&peer, 1, size, whole, NLMSG_DONE);
	peer_send_framed(&peer, 1, whole, whole, NLMSG_ERROR);
	peer_send_framed(&peer, 1, whole, NLMSG_HDRLEN - 1, NLMSG_DONE);
	peer_send_framed(&peer, 1, whole, NLMSG_LENGTH(sizeof(struct cn_msg)) - 1, NLMSG_DONE);
	peer_send_framed(&peer, 1, whole, UINT32_MAX, NLMSG_DONE);
	peer_send_framed(&peer, 1, huge, huge, NLMSG_DONE);
	/* These three can be answered: bytes after the message, and lengths that contradict the connector's. */
	peer_send_framed(&peer, 2, whole + 4, whole, NLMSG_DONE);
	peer_send_framed(&peer, 3, whole, whole - 4, NLMSG_DONE);
	peer_send_framed(&peer, 4, whole + 4, whole + 4, NLMSG_DONE);
	peer_send_framed(&peer, 5, whole, whole, NLMSG_DONE);
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.kernel.seq, 5);
	for (uint32_t seq = 2; seq <= 4; seq++) {
		assert_true(peer_answer(&peer, &reply, buffer, 10000));
		assert_int_equal(reply.seq, seq);
		assert_int_equal(reply.error, -EINVAL);
	}
	assert_false(peer_answer(&peer, &reply, buffer, 0));
	assert_int_equal(netlink_count(netlink).malformed, whole + 6);
	assert_logged(10 + 4); /* the first ten, and numbers 16, 32, 64 and 128 */
	netlink_close(netlink, false);
	close(peer.fd);
}

/* All replies share one buffer: the largest fits, and a later one shows nothing of it. */
static void replies_of_every_size(void **state)
{
	struct peer peer = peer_open(0);
	struct netlink *netlink = open_for(*state, peer.port);
	char text[ULOG_REPLY_DATA_MAX];
	struct ulog_reply reply;
	uint8_t buffer[1024];

	memset(text, 'x', sizeof(text));
	for (uint32_t size = sizeof(text); size > 0; size--) {
		text[size - 1] = 0;
		memset(buffer, 0, sizeof(buffer));
		answer(netlink, size, 0, text);
		assert_true(peer_answer(&peer, &reply, buffer, 10000));
		assert_int_equal(reply.data_bytes, size);
		assert_string_equal((const char *)reply.data, text);
		assert_null(memchr(reply.data + size, 'x', sizeof(buffer) - ULOG_HEADER_BYTES - size));
	}
	netlink_close(netlink, false);
	close(peer.fd);
}

static void unprivileged_open_fails_with_eperm(void **state)
{
	struct port_test *test = *state;
	struct netlink *netlink;
	pid_t child = fork();
	int status;

	if (child == 0)
		_exit(setuid(65534) == 0 ? -netlink_open(&test->config, 0, &netlink) : 0);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status));
	assert_int_equal(WEXITSTATUS(status), EPERM);
}

static void other_senders_are_ignored(void **state)
{
	struct port_test *test = *state;
	struct peer peer = peer_open(0), stranger = peer_open(0);
	struct netlink *netlink = open_for(test, peer.port);

	peer_request(&stranger, 1);
	peer_request(&peer, 2);
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.kernel.seq, 2);
	netlink_close(netlink, false);
	/* Without a peer only the kernel counts, and it sends nothing in this namespace. */
	netlink = open_for(test, 0);
	assert_logged(1); /* nor does it take the requests to repeat */
	peer_request(&peer, 3);
	port_test_run_for(test, 50);
	assert_int_equal(test->event_count, 1);
	netlink_close(netlink, false);
	close(peer.fd);
	close(stranger.fd);
}

/* Counts instead of keeping: there are more events than port_test keeps. */
struct flood {
	struct port_test *test;
	unsigned requests;
	uint32_t last_seq;
};

static void flood_count(void *context, const struct event *event)
{
	struct flood *flood = context;

	flood->requests++;
	if (event->kernel.seq == flood->last_seq)
		qb_loop_stop(flood->test->config.loop);
}

static void flood_send(struct flood *flood, const struct peer *peer, uint32_t count)
{
	flood->last_seq = count - 1;
	for (uint32_t seq = 0; seq < count; seq++)
		peer_request(peer, seq);
}

/* Nobody reads for a while. The buffer holds thousands of requests; after an overflow the port goes on. */
static void overflow_of_the_receive_buffer(void **state)
{
	struct flood flood = {.test = *state};
	unsigned before;
	struct port_config config = flood.test->config;
	struct peer peer = peer_open(0);
	struct netlink *netlink;

	config.sink = (struct event_sink){.post = flood_count, .context = &flood};
	assert_int_equal(netlink_open(&config, peer.port, &netlink), 0);
	assert_int_equal(netlink_listen(netlink), 0);
	flood_send(&flood, &peer, 5000);
	port_test_run_for(flood.test, 20000);
	assert_int_equal(flood.requests, 5000);
	flood_send(&flood, &peer, 100000);
	do {
		before = flood.requests;
		port_test_run_for(flood.test, 200);
	} while (flood.requests > before);
	assert_true(flood.requests > 10000 && flood.requests < 105000);
	flood_send(&flood, &peer, 1);
	port_test_run_for(flood.test, 20000);
	assert_false(flood.test->timed_out);
	assert_int_equal(netlink_count(netlink).overflows, 1);
	assert_logged(1);
	netlink_close(netlink, false);
	close(peer.fd);
}

/* An answer that cannot be sent costs one tick of the kernel's clock, and those after it arrive. */
static void peer_that_does_not_read(void **state)
{
	struct port_test *test = *state;
	struct peer peer = peer_open(4096);
	struct netlink *netlink = open_for(test, peer.port);
	struct ulog_reply reply;
	uint8_t buffer[1024];
	unsigned answers = 0;

	for (uint32_t seq = 0; seq < 6000 && netlink_count(netlink).dropped < 20; seq++)
		answer(netlink, seq, 0, NULL);
	while (peer_answer(&peer, &reply, buffer, 0))
		assert_int_equal(reply.seq, answers++);
	assert_true(answers > 0);
	assert_int_equal(netlink_count(netlink).replies, answers);
	assert_int_equal(netlink_count(netlink).dropped, 20);
	assert_logged(1);
	answer(netlink, 6000, 0, NULL);
	assert_true(peer_answer(&peer, &reply, buffer, 10000));
	assert_int_equal(reply.seq, 6000);
	netlink_close(netlink, false);
	close(peer.fd);
}

/* --- the next daemon --- */

static void assert_told_to_repeat(const struct peer *peer, uint32_t seq)
{
	struct ulog_reply reply;
	uint8_t buffer[1024];

	assert_true(peer_answer(peer, &reply, buffer, 10000));
	assert_true(reply.bare);
	assert_int_equal(reply.error, -EAGAIN);
	assert_int_equal(reply.seq, seq);
}

static void assert_nothing_sent(const struct peer *peer)
{
	struct ulog_reply reply;
	uint8_t buffer[1024];

	assert_false(peer_answer(peer, &reply, buffer, 0));
}

/* Requests that were read and not answered are repeated; those that nobody has read are served. */
static void requests_while_no_daemon_runs(void **state)
{
	struct port_test *test = *state;
	struct peer peer = peer_open(0);
	struct netlink *netlink = open_for(test, peer.port);
	struct ulog_reply reply;
	uint8_t buffer[1024];

	peer_request(&peer, 1);
	peer_request(&peer, 2);
	port_test_run(test, 2);
	answer(netlink, 1, 0, NULL);
	assert_true(peer_answer(&peer, &reply, buffer, 10000));
	netlink_close(netlink, true);
	peer_request(&peer, 3);
	netlink = open_for(test, peer.port);
	assert_told_to_repeat(&peer, 2);
	assert_nothing_sent(&peer); /* 3 waits in the socket */
	port_test_run(test, 3);
	assert_int_equal(test->events[2].event.kernel.seq, 3);
	answer(netlink, 3, 0, NULL);
	assert_true(peer_answer(&peer, &reply, buffer, 10000));
	netlink_close(netlink, false);
	close(peer.fd);
}

/* A daemon is killed in the system call that reads requests 5 and 6. */
static void requests_that_were_read_and_not_noted(void **state)
{
	struct port_test *test = *state;
	struct peer peer = peer_open(0);
	struct netlink *netlink = open_for(test, peer.port);
	struct ulog_reply reply;
	uint8_t buffer[1024];

	peer_request(&peer, 4);
	port_test_run(test, 1);
	answer(netlink, 4, 0, NULL);
	assert_true(peer_answer(&peer, &reply, buffer, 10000));
	netlink_close(netlink, true);
	peer_request(&peer, 7);
	netlink = open_for(test, peer.port);
	assert_told_to_repeat(&peer, 6);
	assert_told_to_repeat(&peer, 5);
	assert_nothing_sent(&peer);
	netlink_close(netlink, false);
	close(peer.fd);
}

static unsigned listeners(void)
{
	FILE *file = fopen("/proc/net/netlink", "re");
	unsigned protocol, groups, count = 0;
	char line[256];

	assert_non_null(file);
	while (fgets(line, sizeof(line), file) != NULL)
		if (sscanf(line, "%*s %u %*u %x", &protocol, &groups) == 2 && protocol == NETLINK_CONNECTOR &&
		    (groups & 1u << (CN_IDX_DM - 1)) != 0)
			count++;
	(void)fclose(file);
	return count;
}

/* Wait for the keeper, a process of its own. */
static void assert_listeners(unsigned count)
{
	for (unsigned i = 0; i < 2000 && listeners() != count; i++)
		(void)poll(NULL, 0, 10);
	assert_int_equal(listeners(), count);
}

/* The kernel finds a listener for exactly as long as a mirror needs one. */
static void listener_without_a_daemon(void **state)
{
	struct port_test *test = *state;
	struct netlink *netlink;

	assert_listeners(0);
	netlink = open_for(test, 0);
	assert_listeners(1);
	netlink_close(netlink, true);
	assert_listeners(1);
	/* A daemon that ends before it knows its mirrors changes nothing. */
	assert_int_equal(netlink_open(&test->config, 0, &netlink), 0);
	netlink_close(netlink, false);
	assert_listeners(1);
	netlink = open_for(test, 0);
	assert_listeners(1);
	netlink_close(netlink, false);
	assert_listeners(0);
	assert_int_equal(netlink_open(&test->config, 0, &netlink), 0);
	netlink_close(netlink, false);
	assert_listeners(0);
}

static ino_t number_of(int fd)
{
	struct stat status;

	assert_int_equal(fstat(fd, &status), 0);
	return status.st_ino;
}

/* A keeper was too slow for a daemon, which then has a new socket: nobody gets the old one any more. */
static void the_keeper_has_the_socket_in_use(void **state)
{
	const char *run_dir = ((struct port_test *)*state)->config.run_dir;
	int old = socket(AF_UNIX, SOCK_STREAM, 0), new = socket(AF_UNIX, SOCK_STREAM, 0), kept;

	keeper_keep(run_dir, old);
	keeper_keep(run_dir, new);
	kept = keeper_take(run_dir);
	assert_true(kept >= 0);
	assert_int_equal(number_of(kept), number_of(new));
	close(kept);
	close(old);
	close(new);
}

/* Release 0.2 opens its socket without libnl. It is used as it is, and never blocks for long. */
static void socket_opened_without_libnl_is_inherited(void **state)
{
	const struct sockaddr_nl group = {.nl_family = AF_NETLINK, .nl_groups = 1u << (CN_IDX_DM - 1)};
	struct port_test *test = *state;
	struct peer peer = peer_open(0);
	int old = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_CONNECTOR);
	struct netlink *netlink;

	assert_int_equal(bind(old, (const struct sockaddr *)&group, sizeof(group)), 0);
	keeper_keep(test->config.run_dir, old);
	peer_request(&peer, 1);
	netlink = open_for(test, peer.port);
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.kernel.seq, 1);
	assert_int_equal(recv(old, &(char){0}, 1, 0), -1);
	assert_int_equal(errno, EAGAIN);
	netlink_close(netlink, false);
	close(old);
	close(peer.fd);
}

static void new_or_overflowed_socket_has_missed_requests(void **state)
{
	struct port_test *test = *state;
	struct peer peer = peer_open(0);
	struct netlink *netlink;

	assert_int_equal(netlink_open(&test->config, peer.port, &netlink), 0);
	assert_true(netlink_missed_requests(netlink));
	assert_int_equal(netlink_listen(netlink), 0);
	netlink_close(netlink, true);

	peer_request(&peer, 0);
	assert_int_equal(netlink_open(&test->config, peer.port, &netlink), 0);
	assert_false(netlink_missed_requests(netlink));
	netlink_close(netlink, true);

	for (uint32_t seq = 1; seq < 100000; seq++)
		peer_request(&peer, seq);
	assert_int_equal(netlink_open(&test->config, peer.port, &netlink), 0);
	assert_true(netlink_missed_requests(netlink));
	assert_int_equal(netlink_listen(netlink), 0);
	netlink_close(netlink, false);
	close(peer.fd);
}

static void inherited_descriptor_of_another_kind_is_replaced(void **state)
{
	struct port_test *test = *state;
	struct peer peer = peer_open(0);
	int other = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct netlink *netlink;

	keeper_keep(test->config.run_dir, other);
	close(other);
	netlink = open_for(test, peer.port);
	assert_logged(1);
	peer_request(&peer, 1);
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.kernel.seq, 1);
	netlink_close(netlink, false);
	close(peer.fd);
}

/* --- numbers in hand --- */

static void hand_count(void *context, uint32_t seq)
{
	unsigned *counts = context;
	uint32_t i = seq - (UINT32_MAX - 4999);

	assert_true(i < 20000);
	counts[i]++;
}

/* Requests that are never answered make room for newer ones. */
static void many_outstanding(void **state)
{
	struct port_test *test = *state;
	struct outstanding *outstanding;
	unsigned counts[20000] = {0};

	assert_int_equal(outstanding_open(test->config.run_dir, &outstanding), 0);
	for (uint32_t i = 0; i < 10000; i++)
		outstanding_taken(outstanding, UINT32_MAX - 4999 + i);
	for (uint32_t i = 9000; i < 9500; i++)
		outstanding_answered(outstanding, UINT32_MAX - 4999 + i);
	outstanding_close(outstanding);
	assert_int_equal(outstanding_open(test->config.run_dir, &outstanding), 0);
	outstanding_former(outstanding, NULL, hand_count, counts);
	outstanding_close(outstanding);
	for (uint32_t i = 0; i < 20000; i++)
		assert_int_equal(counts[i], i >= 10000 - OUTSTANDING_MAX &&
						i < 10000 + OUTSTANDING_READ_MAX && (i < 9000 || i >= 9500));
}

static void a_first_request_that_was_never_noted_is_repeated(void **state)
{
	struct port_test *test = *state;
	struct outstanding *outstanding;
	unsigned counts[20000] = {0};
	const uint32_t queued = 7;

	assert_int_equal(outstanding_open(test->config.run_dir, &outstanding), 0);
	outstanding_former(outstanding, &queued, hand_count, counts);
	assert_int_equal(counts[5000 + queued], 0);
	outstanding_former(outstanding, NULL, hand_count, counts);
	assert_int_equal(counts[5000 + queued], 1);
	/* However far ahead the next request is, a daemon has read only so many. */
	memset(counts, 0, sizeof(counts));
	outstanding_former(outstanding, &(uint32_t){queued + 100}, hand_count, counts);
	outstanding_former(outstanding, &(uint32_t){queued + 102}, hand_count, counts);
	for (uint32_t i = 0; i < 200; i++)
		assert_int_equal(counts[5000 + queued + i], i < OUTSTANDING_READ_MAX || i == 100 || i == 101);
	outstanding_close(outstanding);
}

/* A test that fails leaves a keeper. */
static int teardown(void **state)
{
	const struct port_test *test = *state;

	keeper_end(test->config.run_dir);
	port_test_teardown(state);
	assert_logged(0);
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, port_test_setup, teardown)

int main(int argc, char *argv[])
{
	const struct CMUnitTest tests[] = {
	    TEST(request_and_answers),
	    TEST(announced_requests_are_served_and_a_missing_one_blocks_nothing),
	    TEST(repeat_is_asked_for_without_a_body),
	    TEST(burst_keeps_its_order),
	    TEST(malformed_requests),
	    TEST(bad_netlink_framing_is_dropped_or_refused),
	    TEST(replies_of_every_size),
	    TEST(unprivileged_open_fails_with_eperm),
	    TEST(other_senders_are_ignored),
	    TEST(overflow_of_the_receive_buffer),
	    TEST(peer_that_does_not_read),
	    TEST(requests_while_no_daemon_runs),
	    TEST(requests_that_were_read_and_not_noted),
	    TEST(listener_without_a_daemon),
	    TEST(the_keeper_has_the_socket_in_use),
	    TEST(socket_opened_without_libnl_is_inherited),
	    TEST(new_or_overflowed_socket_has_missed_requests),
	    TEST(inherited_descriptor_of_another_kind_is_replaced),
	    TEST(many_outstanding),
	    TEST(a_first_request_that_was_never_noted_is_repeated),
	};

	if (argc > 0 && strcmp(argv[0], KEEPER_NAME) == 0)
		return keeper_main();
	/* Never the host's own namespace, where other daemons may listen. */
	if (geteuid() != 0 || unshare(CLONE_NEWNET) != 0)
		return EXIT_SKIPPED;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
