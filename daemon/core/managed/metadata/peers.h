/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The headers of all nodes, as this node last read them.
 *
 * Who must see what others have written keeps the ticket of peers_ask(), and goes on when peers_answered(): a read that
 * began after the question. Several questions share a read.
 */
#ifndef DAEMON_CORE_MIRROR_METADATA_PEERS_H
#define DAEMON_CORE_MIRROR_METADATA_PEERS_H

#include "daemon/core/managed/node/host.h"
#include "protocol/fields.h"

struct peers {
	struct slot_header headers[SLOTS_MAX];	   /* node id - 1 */
	node_id_t count;			   /* no later one has ever been read */
	unsigned leg;				   /* from which they were read */
	node_set_t in_use, released, reconnecting; /* by those headers */
	node_set_t recovered;	 /* another header records the recovery of the incarnation in that one */
	node_set_t unreadable;	 /* the header does not decode (unreadable.h) */
	uint64_t version;	 /* grows when a header or `reports` is replaced */
	struct loss_alarm alarm; /* the newest that any header has had */
	const struct mirror_reports *reports; /* the mirror's */
	/* What these were decoded from. Most reads find nothing new. */
	uint8_t sectors[SLOTS_MAX][2 * SECTOR_BYTES];
	uint64_t changed_ns[SLOTS_MAX];	  /* when they were first read */
	uint64_t wanted, begun, finished; /* numbers of reads */
	uint64_t reading[LEGS];		  /* the last one that has begun there, for a disk may hang */
	uint64_t retry_ns, failing_since_ns;
};

void peers_set_reports(struct peers *peers, const struct mirror_reports *reports);

/* --- reads --- */

uint64_t peers_ask(struct peers *peers);
bool peers_answered(const struct peers *peers, uint64_t ticket);

/* Where the headers of a mirror with so many slots lie. */
struct extent peers_extent(uint32_t slots);

/* A question is open. */
static inline bool peers_are_awaited(const struct peers *peers)
{
	return peers->wanted > peers->finished;
}

/* No read begins before then, because the last one has failed. */
static inline uint64_t peers_retry_ns(const struct peers *peers)
{
	return peers->retry_ns;
}

/* The next read may go to another leg, so it need not wait. */
void peers_retry_now(struct peers *peers);

/* 0 unless the last one has failed. */
static inline uint64_t peers_failing_since_ns(const struct peers *peers)
{
	return peers->failing_since_ns;
}

static inline uint64_t peers_reads_begun(const struct peers *peers)
{
	return peers->begun;
}

void peers_begin_read(struct peers *peers, unsigned leg);

/* Take over headers that were read with something else. */
void peers_update(struct peers *peers, const struct host *host, unsigned leg, const uint8_t *bytes,
		  size_t size);

/* The read from that leg has ended, with an error if `bytes` is NULL. */
void peers_take(struct peers *peers, const struct host *host, unsigned leg, const uint8_t *bytes,
		size_t size);

/* --- what they have found --- */

static inline const struct slot_header *peers_header(const struct peers *peers, node_id_t node)
{
	return &peers->headers[node - 1];
}

static inline uint64_t peers_version(const struct peers *peers)
{
	return peers->version;
}

static inline struct loss_alarm peers_alarm(const struct peers *peers)
{
	return peers->alarm;
}

/* When that header was first read. */
static inline uint64_t peers_changed_ns(const struct peers *peers, node_id_t node)
{
	return peers->changed_ns[node - 1];
}

/* The leg from which the headers were read. */
static inline unsigned peers_leg(const struct peers *peers)
{
	return peers->leg;
}

/* The disk could not read the node's header. */
bool peers_is_salvaged(const struct peers *peers, node_id_t node);

/* The node's header is that, or is damaged, or needs a newer release. */
bool peers_unreadable(const struct peers *peers, node_id_t node);

/* All such nodes. */
node_set_t peers_all_unreadable(const struct peers *peers);

/* That is so, and the node announces the mirror. It is alive and will rewrite the header, so its slot must not be recovered. */
bool peers_awaits_rewrite(const struct peers *peers, node_id_t node);

/* Another slot records the recovery of this incarnation of `node`, or of the one in its header. */
bool peers_recovered_incarnation(const struct peers *peers, node_id_t node, uint64_t life);
bool peers_is_recovered(const struct peers *peers, node_id_t node);

/* True when the marks and the lock of that node bar others: it is in use, and nobody has recovered it. */
bool peers_bar(const struct peers *peers, node_id_t node);

/* All such nodes. */
node_set_t peers_in_use(const struct peers *peers);

/* The same, with the slots that were recovered. */
static inline node_set_t peers_unreleased(const struct peers *peers)
{
	return peers->in_use;
}

/* The slots that were released with regions left to resync, and that nobody has recovered. */
node_set_t peers_released(const struct peers *peers);

/* True when a kernel of some node may be writing unmarked (hazard K2). */
bool peers_reconnect_open(const struct peers *peers);

#endif
