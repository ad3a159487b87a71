/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/kernel/ulog.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include <linux/connector.h>
#include <linux/dm-ioctl.h> /* DM_UUID_LEN */
#include <linux/dm-log-userspace.h>
#include <linux/netlink.h>

static_assert(sizeof(struct nlmsghdr) == 16 && NLMSG_HDRLEN == 16, "nlmsghdr");
static_assert(sizeof(struct cn_msg) == 20, "cn_msg");
static_assert(sizeof(struct dm_ulog_request) == 160, "dm_ulog_request");
static_assert(ULOG_HEADER_BYTES == 16 + 20 + 160, "header");
static_assert(ULOG_REPLY_MESSAGE_MAX == 20 + 160 + ULOG_REPLY_DATA_MAX, "reply");
static_assert(LOG_UUID_BYTES == DM_UUID_LEN, "uuid");
static_assert(ULOG_IS_REMOTE_RECOVERING == DM_ULOG_IS_REMOTE_RECOVERING, "types");

/* What the kernel sends with a type, and the room that it has for the data of the reply. */
struct type_shape {
	const char *name;
	uint32_t data_min, data_max, data_unit;
	uint32_t reply_room; /* hazard A1 */
};

static const struct type_shape type_shapes[ULOG_TYPE_END] = {
    [ULOG_CTR] = {"CTR", 1, ULOG_DATA_MAX, 1, 0},
    /* The header of the kernel promises the constructor string here, but the kernel sends nothing. */
    [ULOG_DTR] = {"DTR", 0, ULOG_DATA_MAX, 1, 0},
    [ULOG_PRESUSPEND] = {"PRESUSPEND", 0, 0, 1, 0},
    [ULOG_POSTSUSPEND] = {"POSTSUSPEND", 0, 0, 1, 0},
    [ULOG_RESUME] = {"RESUME", 0, 0, 1, 0},
    [ULOG_GET_REGION_SIZE] = {"GET_REGION_SIZE", 0, 0, 1, 0},
    [ULOG_IS_CLEAN] = {"IS_CLEAN", 8, 8, 8, 8},
    [ULOG_IN_SYNC] = {"IN_SYNC", 8, 8, 8, 8},
    [ULOG_FLUSH] = {"FLUSH", 0, ULOG_DATA_MAX, 8, 0},
    [ULOG_MARK_REGION] = {"MARK_REGION", 8, ULOG_DATA_MAX, 8, 0},
    [ULOG_CLEAR_REGION] = {"CLEAR_REGION", 8, ULOG_DATA_MAX, 8, 0},
    [ULOG_GET_RESYNC_WORK] = {"GET_RESYNC_WORK", 0, 0, 1, 16},
    [ULOG_SET_REGION_SYNC] = {"SET_REGION_SYNC", 16, 16, 16, 0},
    [ULOG_GET_SYNC_COUNT] = {"GET_SYNC_COUNT", 0, 0, 1, 8},
    [ULOG_STATUS_INFO] = {"STATUS_INFO", 0, 0, 1, ULOG_STATUS_BYTES},
    [ULOG_STATUS_TABLE] = {"STATUS_TABLE", 0, 0, 1, 0},
    [ULOG_IS_REMOTE_RECOVERING] = {"IS_REMOTE_RECOVERING", 8, 8, 8, 16},
};

static bool type_is_known(uint32_t type)
{
	return type >= ULOG_CTR && type < ULOG_TYPE_END;
}

/* True for a length that netlink or an old connector may have rounded up: by three bytes at most. */
static bool fits_padded(size_t room, size_t length)
{
	return room >= length && room - length < NLMSG_ALIGNTO;
}

/* Check the cn_msg at the start of the message. */
static enum ulog_verdict decode_connector(const uint8_t *message, size_t size_bytes,
					  struct cn_msg *ret_connector, const char **ret_why)
{
	if (size_bytes < sizeof(*ret_connector)) {
		*ret_why = "shorter than a connector header";
		return ULOG_MALFORMED;
	}
	memcpy(ret_connector, message, sizeof(*ret_connector));
	if (ret_connector->id.idx != CN_IDX_DM || ret_connector->id.val != CN_VAL_DM_USERSPACE_LOG) {
		*ret_why = "for another user of the connector";
		return ULOG_IGNORE;
	}
	if (ret_connector->len == 0 || ret_connector->ack != 0) {
		*ret_why = "an acknowledgement, not a request";
		return ULOG_IGNORE;
	}
	if (!fits_padded(size_bytes - sizeof(*ret_connector), ret_connector->len)) {
		*ret_why = "connector length does not match the netlink length";
		return ULOG_REFUSE;
	}
	return ULOG_OK;
}

/* Check what does not depend on the type. Returns NULL or what is wrong. */
static const char *check_request(const struct dm_ulog_request *raw, uint32_t connector_bytes)
{
	if (raw->data_size != connector_bytes - sizeof(*raw))
		return "data_size does not match the message";
	if (raw->version < ULOG_VERSION_MIN || raw->version > ULOG_VERSION_MAX)
		return "unknown protocol version";
	if (!memchr(raw->uuid, 0, sizeof(raw->uuid)))
		return "UUID without end";
	if (raw->uuid[0] == 0)
		return "empty UUID";
	if (!type_is_known(DM_ULOG_REQUEST_TYPE(raw->request_type)))
		return "unknown request type";
	return NULL;
}

static const char *check_data(const struct type_shape *shape, uint32_t data_bytes)
{
	if (data_bytes < shape->data_min)
		return "less data than the request type needs";
	if (data_bytes > shape->data_max)
		return "more data than the request type has";
	if (data_bytes % shape->data_unit != 0)
		return "incomplete region number";
	return NULL;
}

enum ulog_verdict ulog_decode_request(const void *message, size_t size_bytes,
				      struct ulog_request *ret_request, const char **ret_why)
{
	const uint8_t *bytes = message;
	struct cn_msg connector;
	struct dm_ulog_request raw;

	*ret_request = (struct ulog_request){.seq = 0};
	*ret_why = "";
	enum ulog_verdict verdict = decode_connector(bytes, size_bytes, &connector, ret_why);
	if (verdict == ULOG_REFUSE) /* dm_ulog_sendto_server() writes the same number into both headers */
		ret_request->seq = connector.seq;
	if (verdict != ULOG_OK)
		return verdict;

	ret_request->seq = connector.seq;
	if (connector.len < sizeof(raw)) {
		*ret_why = "shorter than a dm_ulog_request";
		return ULOG_REFUSE;
	}
	memcpy(&raw, bytes + sizeof(connector), sizeof(raw));
	if (raw.seq != connector.seq) {
		/* A reply to either number could reach another thread. */
		ret_request->seq = 0;
		*ret_why = "two different sequence numbers";
		return ULOG_MALFORMED;
	}
	ret_request->luid = raw.luid;
	*ret_why = check_request(&raw, connector.len);
	if (*ret_why)
		return ULOG_REFUSE;
	ret_request->type = (enum ulog_type)DM_ULOG_REQUEST_TYPE(raw.request_type);
	*ret_why = check_data(&type_shapes[ret_request->type], raw.data_size);
	if (*ret_why)
		return ULOG_REFUSE;
	ret_request->version = raw.version;
	memcpy(ret_request->uuid, raw.uuid, strlen(raw.uuid));
	ret_request->data = bytes + sizeof(connector) + sizeof(raw);
	ret_request->data_bytes = raw.data_size;
	*ret_why = "";
	return ULOG_OK;
}

static uint64_t host_u64(const uint8_t *at)
{
	uint64_t value;

	memcpy(&value, at, sizeof(value));
	return value;
}

size_t ulog_region_count(const struct ulog_request *request)
{
	switch (request->type) {
	case ULOG_FLUSH:
	case ULOG_MARK_REGION:
	case ULOG_CLEAR_REGION: return request->data_bytes / sizeof(uint64_t);
	case ULOG_IS_CLEAN:
	case ULOG_IN_SYNC:
	case ULOG_SET_REGION_SYNC:
	case ULOG_IS_REMOTE_RECOVERING: return 1;
	default: return 0;
	}
}

uint64_t ulog_region(const struct ulog_request *request, size_t index)
{
	assert(index < ulog_region_count(request));
	return host_u64(request->data + index * sizeof(uint64_t));
}

uint32_t ulog_reply_room(enum ulog_type type)
{
	return type_is_known((uint32_t)type) ? type_shapes[type].reply_room : 0;
}

bool ulog_affects_data(enum ulog_type type)
{
	return type != ULOG_CTR && type != ULOG_GET_REGION_SIZE && type != ULOG_DTR &&
	       type != ULOG_GET_SYNC_COUNT && type != ULOG_STATUS_INFO;
}

const char *ulog_type_name(enum ulog_type type)
{
	return type_is_known((uint32_t)type) ? type_shapes[type].name : "?";
}

/* Write the header of a connector message whose rest has `payload_bytes`. */
static void encode_connector(uint8_t *ret_bytes, uint32_t seq, uint32_t ack, size_t payload_bytes)
{
	struct cn_msg connector = {
	    .id = {.idx = CN_IDX_DM, .val = CN_VAL_DM_USERSPACE_LOG},
	    .seq = seq,
	    .ack = ack,
	    .len = (uint16_t)payload_bytes,
	};

	memcpy(ret_bytes, &connector, sizeof(connector));
}

size_t ulog_encode_reply(uint8_t ret_message[ULOG_REPLY_MESSAGE_MAX], uint32_t seq, luid_t luid, int error,
			 const void *data, uint32_t data_bytes)
{
	assert(error <= 0 && data_bytes <= ULOG_REPLY_DATA_MAX);
	struct dm_ulog_request raw = {
	    .luid = luid,
	    .version = ULOG_VERSION_MIN, /* the kernel does not look at it */
	    .error = error,
	    .seq = seq,
	    .data_size = data_bytes,
	};
	const size_t headers_bytes = sizeof(struct cn_msg) + sizeof(raw);

	encode_connector(ret_message, seq, 0, sizeof(raw) + data_bytes);
	memcpy(ret_message + sizeof(struct cn_msg), &raw, sizeof(raw));
	if (data)
		memcpy(ret_message + headers_bytes, data, data_bytes);
	else
		memset(ret_message + headers_bytes, 0, data_bytes);
	return headers_bytes + data_bytes;
}

size_t ulog_encode_bare_reply(uint8_t ret_message[ULOG_REPLY_MESSAGE_MAX], uint32_t seq, int error)
{
	assert(error <= 0);
	encode_connector(ret_message, seq, (uint32_t)-error, 0);
	return sizeof(struct cn_msg);
}

void ulog_data_u64(uint8_t ret_data[8], uint64_t value)
{
	memcpy(ret_data, &value, sizeof(value));
}

void ulog_data_two_u64(uint8_t ret_data[16], uint64_t first, uint64_t second)
{
	ulog_data_u64(ret_data, first);
	ulog_data_u64(ret_data + 8, second);
}

void ulog_encode_request(struct bytes_writer *writer, const struct ulog_request *request)
{
	struct dm_ulog_request raw = {
	    .luid = request->luid,
	    .version = request->version,
	    .seq = request->seq,
	    .request_type = (uint32_t)request->type & DM_ULOG_REQUEST_MASK,
	    .data_size = request->data_bytes,
	};
	uint8_t connector[sizeof(struct cn_msg)];
	struct nlmsghdr header = {
	    .nlmsg_len = ULOG_HEADER_BYTES + request->data_bytes,
	    .nlmsg_type = NLMSG_DONE,
	    .nlmsg_seq = request->seq,
	};

	memcpy(raw.uuid, request->uuid, sizeof(raw.uuid));
	encode_connector(connector, request->seq, 0, sizeof(raw) + request->data_bytes);
	bytes_write_span(writer, &header, sizeof(header));
	bytes_write_span(writer, connector, sizeof(connector));
	bytes_write_span(writer, &raw, sizeof(raw));
	bytes_write_span(writer, request->data, request->data_bytes);
	/* The kernel pads what it sends (nlmsg_put()). */
	bytes_write_zeroes(writer, NLMSG_ALIGN(header.nlmsg_len) - header.nlmsg_len);
}

/* Check lengths and address as cn_rx_skb() and cn_call_callback() do. */
static bool connector_accepts(const struct nlmsghdr *header, const struct cn_msg *connector,
			      size_t size_bytes)
{
	if (header->nlmsg_len < sizeof(*header) + sizeof(*connector) || header->nlmsg_len > size_bytes ||
	    header->nlmsg_len - sizeof(*header) > CONNECTOR_MAX_MSG_SIZE)
		return false;
	return header->nlmsg_len >= sizeof(*header) + sizeof(*connector) + connector->len &&
	       connector->id.idx == CN_IDX_DM && connector->id.val == CN_VAL_DM_USERSPACE_LOG;
}

int ulog_decode_reply(const void *datagram, size_t size_bytes, struct ulog_reply *ret_reply)
{
	const uint8_t *bytes = datagram;
	struct nlmsghdr header;
	struct cn_msg connector;
	struct dm_ulog_request raw;

	*ret_reply = (struct ulog_reply){.seq = 0};
	if (size_bytes < sizeof(header) + sizeof(connector))
		return -EBADMSG;
	memcpy(&header, bytes, sizeof(header));
	memcpy(&connector, bytes + sizeof(header), sizeof(connector));
	if (!connector_accepts(&header, &connector, size_bytes))
		return -EBADMSG;
	if (connector.len == 0) {
		*ret_reply = (struct ulog_reply){
		    .seq = connector.seq,
		    .error = (int)-connector.ack,
		    .bare = true,
		};
		return 0;
	}
	if (connector.len < sizeof(raw))
		return -EBADMSG;
	memcpy(&raw, bytes + sizeof(header) + sizeof(connector), sizeof(raw));
	/* fill_pkg() trusts data_size. A stand-in for the kernel would read beyond the datagram. */
	if (raw.data_size > connector.len - sizeof(raw))
		return -EBADMSG;
	*ret_reply = (struct ulog_reply){
	    .seq = raw.seq,
	    .error = raw.error,
	    .data = bytes + ULOG_HEADER_BYTES,
	    .data_bytes = raw.data_size,
	};
	return 0;
}
