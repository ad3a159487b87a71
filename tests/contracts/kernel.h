/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The kernel model and the real kernel take the same steps with one device on two disks. Each has a log server of the same kind. */
#ifndef TESTS_CONTRACTS_KERNEL_H
#define TESTS_CONTRACTS_KERNEL_H

#include "protocol/kernel/ulog.h"

#define DISKS	       2
#define REGIONS	       4
#define REGION_SECTORS 8
#define STEPS_MAX      26 /* a write stores the letter of its step */
#define TRACE_BYTES    1024
#define RESULT_DONE    '+'
#define RESULT_FAILED  '!'
#define RESULT_PENDING '?'

enum table { PLAIN, INTEGRATED_FLUSH, KEEP_LOG, IGNORE_ERRORS, CORE_LOG, STRIPE, READER };

enum action {
	END,
	LOAD, /* a table */
	CLEAR,
	RESUME,
	SUSPEND,
	SUSPEND_NOFLUSH,
	REMOVE,
	STATUS,
	READ, /* a region, like the next two */
	WRITE,
	DISCARD,
	FLUSH,
	BREAK, /* a disk, like the next two */
	FREEZE,
	MEND,
	/* The rest is for the log server. */
	UNSYNC, /* a region, like the next three */
	OFFER_RESYNC,
	REMOTE_BEGINS,
	REMOTE_ENDS,
	DROP, /* the next request of a type, like the rest */
	REPLY_EIO,
	REPLY_EAGAIN,
	REPLY_ESRCH,
	REPLY_SHORT_ESRCH,
};

struct step {
	enum action action;
	unsigned argument;
};

/* One of the two kernels, as seen from outside. */
struct side {
	const char *name; /* of the story, its device and its log */
	/* These are compared. */
	char requests
	    [TRACE_BYTES]; /* of this step, without PRESUSPEND, which races with those of the worker */
	char life_cycle[TRACE_BYTES]; /* only those from CTR to RESUME, with PRESUSPEND */
	char results[STEPS_MAX + 1];  /* of each step: RESULT_*, or the letter that was read */
	char health[DISKS + 1];	      /* at the last STATUS */
	char disks[DISKS][REGIONS + 1];
	/* The state of the log server. */
	unsigned unsynced, offered, remote; /* a bit for each region */
	enum action action;		    /* of the current step */
	enum action faults[ULOG_TYPE_END];
	luid_t tables[STEPS_MAX];
};

struct answer {
	bool is_dropped;
	int error;
	uint64_t data[4];
	uint32_t data_bytes;
};

/* Returns false if the step is not for the log server. */
bool log_server_take(struct side *side, struct step step);
struct answer log_server_answer(struct side *side, const struct ulog_request *request);

void modelled_begin(struct side *side);
void modelled_take(struct side *side, struct step step, unsigned number);
/* Runs until every timeout of the kernel has passed. */
void modelled_settle(struct side *side);

/* Overwrites the beginning of both disks. */
void real_open(char *const paths[DISKS]);
void real_begin(struct side *side);
void real_take(struct side *side, struct step step, unsigned number);
/* Waits up to REAL_POLL_MS for a request, and updates what is compared. */
void real_poll(struct side *side);
#define REAL_POLL_MS 20

#endif
