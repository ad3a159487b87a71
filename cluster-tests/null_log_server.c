/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Answers dm-log-userspace at once, and keeps no log: no log server can be faster. The benchmarks compare with it.
 * For one mirror, whose table the kernel has introduced to this program.
 *
 * usage: null_log_server [PORT [epoll]]    PORT: of a stand-in for the kernel; 0 is the kernel
 *
 * With `epoll` it waits like a program that has disks and a cluster to mind, too: one system call more for a request.
 */
#include <err.h>
#include <errno.h>
#include <linux/connector.h>
#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "protocol/constructor.h"
#include "protocol/ulog.h"

struct mirror {
	uint64_t regions, region_sectors;
};

static int group_join(void)
{
	const struct sockaddr_nl address = {.nl_family = AF_NETLINK, .nl_groups = 1u << (CN_IDX_DM - 1)};
	int fd = socket(AF_NETLINK, SOCK_RAW, NETLINK_CONNECTOR);

	if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) != 0)
		err(EXIT_FAILURE, "netlink");
	return fd;
}

/* Returns -1: it does not wait by epoll. */
static int epoll_open(int fd, bool wanted)
{
	struct epoll_event event = {.events = EPOLLIN};
	int epoll_fd = wanted ? epoll_create1(0) : -1;

	if (wanted && (epoll_fd < 0 || epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &event) != 0))
		err(EXIT_FAILURE, "epoll");
	return epoll_fd;
}

static ssize_t request_wait(int fd, int epoll_fd, uint8_t *bytes, size_t size)
{
	struct epoll_event event;

	if (epoll_fd >= 0 && epoll_wait(epoll_fd, &event, 1, -1) < 0)
		return -1;
	return recv(fd, bytes, size, 0);
}

/* Returns the size of the answer's data. */
static uint32_t answer_data(struct mirror *mirror, const struct ulog_request *request, uint8_t *ret_data)
{
	struct constructor constructor;
	bool reconnects;
	const char *why;

	switch (request->type) {
	case ULOG_CTR:
		if (constructor_parse(request->data, request->data_bytes, &constructor, &reconnects, &why) !=
		    0)
			errx(EXIT_FAILURE, "%s", why);
		mirror->region_sectors = constructor.region_size_sectors;
		mirror->regions = (constructor.length_sectors + mirror->region_sectors - 1) /
				  mirror->region_sectors;
		return 0;
	case ULOG_GET_REGION_SIZE: ulog_data_u64(ret_data, mirror->region_sectors); return 8;
	case ULOG_GET_SYNC_COUNT: ulog_data_u64(ret_data, mirror->regions); return 8;
	case ULOG_IS_CLEAN:
	case ULOG_IN_SYNC: ulog_data_u64(ret_data, 1); return 8;
	case ULOG_GET_RESYNC_WORK: ulog_data_two_u64(ret_data, 0, 0); return 16;
	case ULOG_IS_REMOTE_RECOVERING: ulog_data_two_u64(ret_data, 0, mirror->regions); return 16;
	case ULOG_STATUS_INFO:
		strcpy((char *)ret_data, "1 clustered-core");
		return sizeof("1 clustered-core");
	default: return 0;
	}
}

int main(int argc, char *argv[])
{
	const struct sockaddr_nl peer = {.nl_family = AF_NETLINK,
					 .nl_pid = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : 0};
	uint8_t bytes[ULOG_HEADER_BYTES + ULOG_DATA_MAX], data[ULOG_STATUS_BYTES];
	struct mirror mirror = {.region_sectors = 1};
	struct ulog_request request;
	struct {
		struct nlmsghdr header;
		uint8_t message[ULOG_REPLY_MESSAGE_MAX];
	} reply = {.header.nlmsg_type = NLMSG_DONE};
	int fd = group_join(), epoll_fd = epoll_open(fd, argc > 2);
	const char *why;
	ssize_t size;

	while ((size = request_wait(fd, epoll_fd, bytes, sizeof(bytes))) >= 0 || errno == EINTR) {
		if (size < NLMSG_HDRLEN ||
		    ulog_decode_request(bytes + NLMSG_HDRLEN, (size_t)(size - NLMSG_HDRLEN), &request,
					&why) != ULOG_OK)
			continue;
		reply.header.nlmsg_len = NLMSG_HDRLEN +
					 (uint32_t)ulog_encode_reply(reply.message, request.seq, request.luid,
								     0, data,
								     answer_data(&mirror, &request, data));
		(void)sendto(fd, &reply, reply.header.nlmsg_len, 0, (const struct sockaddr *)&peer,
			     sizeof(peer));
	}
	err(EXIT_FAILURE, "netlink");
}
