/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The core for external tables on node 1, for orders of events that the simulator rarely produces. A test speaks for the
 * kernel and the other nodes. Effects complete at once unless they are held, and time passes only when the test says so.
 */
#ifndef TESTS_UNIT_LONE_CORE_H
#define TESTS_UNIT_LONE_CORE_H

#include <errno.h>

#include "common/duration.h"
#include "daemon/core/external/status.h"
#include "protocol/cluster/external_frame.h"
#include "protocol/local/table_file.h"
#include "tests/unit/runner.h"

#define REGIONS	       64
#define REGION_SECTORS 8
#define UNSYNCED       "512 clustered-core 8"
#define SYNCED	       UNSYNCED " nosync"
#define ON_DISK	       "512 clustered-disk 8:0 8"

/* A table is named by its LUID, plus this flag if it does not belong to the usual log. */
#define OTHER_LOG 0x100u

#define WAITS INT64_MIN

#define END_OF(array) ((array) + sizeof(array) / sizeof(*(array)))

/* What can be held. */
#define IO(kind) (1u << EXTERNAL_IO_##kind)
enum {
	FRAMES = IO(KINDS),
	LISTINGS = FRAMES << 1,
	INSPECTIONS = FRAMES << 2,
	LOCKS = FRAMES << 3,
	DEBTS = FRAMES << 4,
	QUERIES = FRAMES << 5
};

extern struct lone_core {
	struct external *core;
	uint64_t now_ns;
	/* Set by the test. */
	unsigned failing; /* IO() */
	bool has_no_space, has_reads, has_writes;
	struct mirror_target targets[4];
	size_t target_count;
	bool has_read_error, has_write_error;		     /* on the first leg, and on the second */
	bool has_old_kernel;				     /* only a status query shows its leg errors */
	struct external_device devices[TARGET_LEGS_MAX + 1]; /* of each table */
	struct external_inspection inspection;		     /* at first of a blank log device */
	uint8_t log_device[128 * 1024];
	uint64_t (*hash_fn)(unsigned leg, uint64_t offset_bytes); /* of a block of the first target */
	void (*verify_ended_fn)(const struct verify_report *report);
	/* What the core has done. */
	uint64_t hashed_bytes;
	unsigned effects[EFFECT_TABLE_IO + 1], io[EXTERNAL_IO_KINDS], sent[XR_TYPES_END], errors;
	char last_error[256], last_notice[256];
	bool has_read_content; /* in the last inspection */
	size_t largest_frame_bytes;
	uint64_t second_number; /* of the last reply that had two */
	bool request_follows;	/* the last reply */
	region_t woken_region;
	/* By the number of the request: WAITS, a negative errno, or the first number of the data. */
	int64_t replies[256];
	unsigned last_request;
} lone;

/* Each discards the previous core. After lone_begin() the daemon has started, and is alone with quorum. NULL: defaults. */
void lone_create(const struct external_config *config);
void lone_begin(const struct external_config *config);
int lone_end(void **state);
void lone_restart(void); /* alone, with its files, but without the netlink socket */

struct table_file *lone_table_file(void); /* of the only table */

void post(struct event event);
void hold(unsigned kinds); /* and complete all others */
void pass_ms(uint64_t ms);

/* Requests return the reply so far. */
struct ulog_request request_for(unsigned table, enum ulog_type type);
int64_t construct(unsigned table, const char *constructor);
int64_t reconnect(unsigned table, const char *constructor);
int64_t ask(unsigned table, enum ulog_type type);
int64_t ask_about(unsigned table, enum ulog_type type, region_t region);
int64_t ask_about_two(unsigned table, enum ulog_type type, uint64_t first, uint64_t second);
int64_t last_reply(void);

struct mirror_target *list_target(unsigned table, const char *constructor, uint32_t minor);
void load(unsigned table, const char *constructor); /* and list it, with its LUID as the minor number */
void activate(unsigned table, const char *constructor);

/* These concern the nodes 1 to `count`. */
void nodes_are_listed(size_t count);
void view_begins(size_t count, bool quorate);
void view_is_restated(size_t count);

void deliver(node_id_t sender, const uint8_t *bytes, size_t size_bytes);
void node_sends(node_id_t sender,
		struct external_record record); /* about its table of the usual log, if any */
void peer_sends(enum external_record_type type, region_t region); /* node 2 */
void peer_joins(unsigned legs);

/* Valid until the next of these calls. */
const struct external_status *node_status(void);
const struct external_table_status *table_status(unsigned table); /* NULL: it has gone */

#endif
