/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Requests of mirrorlogctl to mirrorlogd: one JSON object a line (RFC 8259, UTF-8), CONTROL_LINE_MAX bytes at most.
 *
 *   {"command": WORD, ...}       and for
 *   activate                     "name": TEXT, "degraded" and "force": true or false (default)
 *   deactivate                   "name"
 *   grow                         "name", "force": true proceeds although a node cannot follow
 *   promote, demote              "name": this node becomes a writer, or a standby
 *   deactivate-forced            "name"
 *   grow-to                      as grow, and "size": bytes
 *   change-leg                   "name", "leg": its number, "state": "building" or "out", "disk": UUID. The number after the last
 *                                adds a leg, which with "replaces": NUMBER takes that leg's place when it is in sync. With "out",
 *                                "removes": true takes the leg out of the mirror, and "force": true proceeds although a leg hangs
 *   heal-leg                     as change-leg without the last three, but refused unless the leg is out because of an error
 *   set-source                   "name", "leg", "disk": that leg, which has this disk, becomes the source
 *   check-disk                   "name", "disk": succeeds if all nodes that use the mirror can open the disk
 *   verify                       "name", "repair": true or false (default)
 *   verify-due                   as verify, and "age": seconds. It is skipped if no run is due
 *   verify-cancel                "name"
 *   differences                  "name": lists what this node's last verify found, but at most CONTROL_RANGES_MAX ranges
 *   set                          "name", "spare_after" and "re_add_after": seconds, 0 for off, or -1 for no change.
 *                                The further members of settings.h are optional
 *   spare-added, spare-removed   "name": the mirror has one spare more, or one fewer
 *   reserve                      "name": succeeds when the sender, which holds the lock of tool_lock.h, may write to disks that
 *                                are not members.
 *                                With "target", a disk_key(), the sender may write only to that disk
 *   reserve-if-possible          as reserve, with a UUID. Where the mirror is inactive or lacks quorum, it succeeds unless another
 *                                node wants or has the reservation
 *   check-free                   "disk": a survey_fingerprint(). Refused if another member uses that disk, or if it has the
 *                                mirror "uuid" (default: none) and could not use the disk for it. The text names any
 *                                nodes that were not asked
 *   check-unused                 "name": a UUID. Refused if a member of the group uses or joins that mirror
 *   ended                        "name": the UUID of a mirror that is being destroyed or released. Refused until that is stored
 *   named                        "name", "uuid": that mirror was created or renamed
 *   mailed                       "name", "mark": NUMBER. The notifiers of all nodes see the greatest in the status
 *   copy-rate                    "rate": bytes a second for each mirror, 0 for no limit
 *   accept-block                 "name", "block": NUMBER
 *   accept-loss                  "name"
 *   confirm-dead                 "node": NUMBER
 *   confirm-dead-forced          "node": without the check of its heartbeats
 *   fail-kept                    "uuid": TEXT, the UUID or device name of an external log (default: all logs)
 *   verify-log                   "uuid": as verify for an external log. The answer is that of differences
 *   verify-log-due               "uuid", "age"
 *   verify-log-cancel            "uuid"
 *   repair-throttle              "rate", "uuid" (default: all logs)
 *   status, copy-pause, copy-resume, repair-pause, repair-resume, trace-on, trace-off   nothing else
 *
 * A "name" may be the mirror's UUID.
 *
 * Each request is answered by one line: {"ok": true, ...} or {"ok": false, "error": TEXT}. "status" is answered with
 * "status", an object; the others may have a "text" for people, and have a code for programs (result.h).
 */
#ifndef PROTOCOL_CONTROL_H
#define PROTOCOL_CONTROL_H

#include <stddef.h>
#include <stdint.h>

#include "common/printable.h"
#include "common/types.h"
#include "protocol/disk/superblock.h"
#include "protocol/local/result.h"

#define CONTROL_LINE_MAX  ((size_t)64 * 1024)
#define CONTROL_DEPTH_MAX 4

/* Name of the socket in the run directory. */
#define CONTROL_SOCKET_NAME "control.sock"

#define CONTROL_RANGES_MAX 10000

enum control_request_type {
	CONTROL_STATUS,
	CONTROL_ACTIVATE,
	CONTROL_DEACTIVATE,
	CONTROL_CHANGE_LEG,
	CONTROL_VERIFY,
	CONTROL_GROW,
	CONTROL_COPY_PAUSE,
	CONTROL_COPY_RESUME,
	CONTROL_COPY_RATE,
	CONTROL_CONFIRM_DEAD,
	CONTROL_FAIL_KEPT,
	CONTROL_REPAIR_PAUSE,
	CONTROL_REPAIR_RESUME,
	CONTROL_REPAIR_THROTTLE,
	CONTROL_CHECK_DISK,
	CONTROL_GROW_TO,
	CONTROL_HEAL_LEG,
	CONTROL_VERIFY_DUE,
	CONTROL_VERIFY_CANCEL,
	CONTROL_DIFFERENCES,
	CONTROL_SET,
	CONTROL_SPARE_ADDED,
	CONTROL_SPARE_REMOVED,
	CONTROL_RESERVE,
	CONTROL_RESERVE_IF_POSSIBLE,
	CONTROL_CHECK_UNUSED,
	CONTROL_DEACTIVATE_FORCED,
	CONTROL_ACCEPT_BLOCK,
	CONTROL_ACCEPT_LOSS,
	CONTROL_PROMOTE,
	CONTROL_DEMOTE,
	CONTROL_ENDED,
	CONTROL_CONFIRM_DEAD_FORCED,
	CONTROL_SET_SOURCE,
	CONTROL_NAMED,
	CONTROL_MAILED,
	CONTROL_TRACE_ON,
	CONTROL_TRACE_OFF,
	CONTROL_VERIFY_LOG,
	CONTROL_VERIFY_LOG_DUE,
	CONTROL_VERIFY_LOG_CANCEL,
	CONTROL_CHECK_FREE,
	CONTROL_REQUEST_END
};

/* Members that do not belong to the type are zero. */
struct control_request {
	enum control_request_type type;
	char name[MIRROR_NAME_BYTES];
	bool degraded, repair, force;
	struct leg_change change; /* `wanted` is set with CHANGE_LEG and HEAL_LEG */
	uint64_t rate_bytes, size_bytes, block, mark;
	int32_t age_s;
	struct settings_change settings;
	node_id_t node;
	char uuid[PRINTABLE_BYTES(LOG_UUID_BYTES)]; /* as printable() returns it; empty: all logs */
};

/*
 * Decode a line, without its newline. Anything but one object with exactly the members of its command is refused.
 * Returns 0; -EBADMSG: `*ret_why` says what is wrong (static text), `ret_request` is unchanged; -ENOMEM.
 */
int control_decode(const char *line, size_t size_bytes, struct control_request *ret_request,
		   const char **ret_why);

/* The code for a `*ret_why` of control_decode(). */
enum result_code control_refusal_code(const char *why);

/* A mirror has no setting for the site of a leg that it lacks: `set` refuses that, and the status omits it. */
static inline bool control_setting_applies(unsigned number, size_t leg_count)
{
	return number < SETTING_LEG0_NODES + leg_count || number >= SETTING_LEG0_NODES + LEGS;
}

static inline bool control_verifies_log(enum control_request_type type)
{
	return type == CONTROL_VERIFY_LOG || type == CONTROL_VERIFY_LOG_DUE ||
	       type == CONTROL_VERIFY_LOG_CANCEL;
}

/* A request as a line without newline, to be freed with free(3); NULL when memory is short. */
char *control_encode(const struct control_request *request);

#endif
