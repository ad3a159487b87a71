/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Why an external table is kept out of its log (rule 21 of protocol/EXTERNAL). Table files store the values.
 */
#ifndef PROTOCOL_TABLE_REFUSAL_H
#define PROTOCOL_TABLE_REFUSAL_H

enum table_refusal {
	REFUSAL_NONE,
	REFUSAL_LEGS_OVERLAP,
	REFUSAL_LOG_OVERLAPS_LEG,
	REFUSAL_LOG_READ_ONLY,
	REFUSAL_LOG_IN_USE,  /* another mirror has the log device, as its log or as a leg */
	REFUSAL_LEG_IN_USE,  /* another mirror has a leg, as a leg or as its log */
	REFUSAL_UUID_IN_USE, /* by a mirror with other legs */
	/* With the following causes, the first leg may not have the mirror's data. */
	REFUSAL_MISMATCH, /* it differs from the running tables, and fail-kept has ended its wait for them */
	/* The log records that leg as incomplete or removed, and another leg as complete. */
	REFUSAL_FIRST_LEG_OUTDATED,
	/* The log does not know that leg, and it does not have the data of a complete one. */
	REFUSAL_FIRST_LEG_FOREIGN,
	/* It was resumed without a reload, and what its kernel remembers no longer holds. */
	REFUSAL_STALE_KERNEL,
	REFUSALS_END
};

/* The cause as a clause, such as "two of its legs overlap". */
const char *table_refusal_text(enum table_refusal refusal);

/*
 * True if a read could return wrong data, and so waits until the table is suspended. Writes wait after any
 * refusal.
 */
static inline bool table_refusal_holds_reads(enum table_refusal refusal)
{
	return refusal >= REFUSAL_MISMATCH;
}

#endif
