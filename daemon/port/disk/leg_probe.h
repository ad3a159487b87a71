/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Small I/O that examines the legs of an external table: where a copy has failed, and whether two legs differ. Any thread. */
#ifndef DAEMON_PORT_DISK_LEG_PROBE_H
#define DAEMON_PORT_DISK_LEG_PROBE_H

#include "daemon/core/external/external.h"

/* Other offsets in this file are relative to `offset_bytes`. */
struct open_leg {
	int fd; /* or the negative errno with which the open has failed, which each read and write then returns */
	uint64_t offset_bytes;
};

int open_leg_read(struct open_leg leg, void *bytes, uint64_t size_bytes, uint64_t offset_bytes);
int open_leg_write(struct open_leg leg, const void *bytes, uint64_t size_bytes, uint64_t offset_bytes);

struct failed_copy {
	struct open_leg source;
	const struct open_leg *target;		   /* the leg that has failed; NULL if that is the source */
	uint64_t start_bytes, end_bytes;	   /* the whole range */
	uint64_t request_bytes, request_end_bytes; /* the request that has failed */
	uint8_t *buffer;			   /* aligned, and as large as that request */
};

struct copy_fault {
	uint64_t sector; /* the first that fails again; if none does, the start of the request */
	bool
	    is_dead; /* the first and the last block of the range fail, and a target takes no write in between */
};

/* Repeat parts of a copy to find its fault. A target gets only the source's data. An unreadable leg gets four requests at most. */
struct copy_fault leg_probe_fault(const struct failed_copy *copy);

/* Read the first block of a leg. Returns 0 or a negative errno. */
int leg_probe_start(struct open_leg leg);

#define SAMPLE_BLOCKS 320

/* The blocks that are compared: the start of the legs, and blocks spread over the rest. */
struct sample_plan {
	unsigned count;
	struct {
		uint64_t offset_bytes;
		bool must_match; /* sound legs cannot differ here */
	} blocks[SAMPLE_BLOCKS];
};

/* `request` is of the kind EXTERNAL_IO_SAMPLE. */
void leg_probe_plan(const struct external_io_request *request, struct sample_plan *ret_plan);

struct sample {
	int first_error, other_error; /* 0 or a negative errno; the other fields are false after an error */
	bool differs, is_unrelated;   /* as in struct external_io_result */
};

/* A block that is one repeated byte on both legs is ignored, because disks differ in what unwritten blocks contain. */
struct sample leg_probe_sample(struct open_leg first, struct open_leg other, const struct sample_plan *plan);

#endif
