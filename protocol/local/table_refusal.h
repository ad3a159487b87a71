/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Why the daemon refuses to serve an external table (rule 21 of protocol/EXTERNAL). The values are stored in
 * the table's state file.
 */
#ifndef PROTOCOL_TABLE_REFUSAL_H
#define PROTOCOL_TABLE_REFUSAL_H

enum table_refusal {
	REFUSAL_NONE,
	REFUSAL_LEGS_OVERLAP,
	REFUSAL_LOG_OVERLAPS_LEG,
	REFUSAL_LOG_READ_ONLY,
	REFUSAL_LOG_IN_USE,  /* another mirror uses the table's log device, as its log or as a leg */
	REFUSAL_LEG_IN_USE,  /* another mirror uses one of the table's legs, as a leg or as its log */
	REFUSAL_UUID_IN_USE, /* a mirror with other legs has the log's UUID */
	/* With the following causes, the first leg may not have the mirror's data. */
	/*
	 * The table differs from the running tables of its log, and `mirrorlogctl fail-kept` has ended its
	 * wait for their suspend.
	 */
	REFUSAL_MISMATCH,
	/* The log records the first leg as lacking data or as removed, and another leg as having all data. */
	REFUSAL_FIRST_LEG_OUTDATED,
	/*
	 * The log does not list the first leg, and its data differs from that of a leg that is known to have
	 * all data.
	 */
	REFUSAL_FIRST_LEG_FOREIGN,
	/*
	 * The table was resumed without a reload, and its kernel would act on outdated knowledge and use a
	 * leg that lacks data.
	 */
	REFUSAL_STALE_KERNEL,
	/* The table has keep_log, whose kernel leaves a failed first leg and still acknowledges writes. */
	REFUSAL_KEEP_LOG,
	/* The first leg has failed earlier, and the volume may have been written without it, or its data differs. */
	REFUSAL_FIRST_LEG_FAILED,
	/* The start is broken, and the log device, which would show a failed first leg, cannot be read. */
	REFUSAL_LOG_UNREADABLE,
	REFUSALS_END
};

/* The cause as a clause, such as "two of its legs overlap". */
const char *table_refusal_text(enum table_refusal refusal);

/*
 * True if a read of a table that was refused for this cause could return wrong data, and so must wait until
 * the table is suspended. Writes wait after any refusal.
 */
static inline bool table_refusal_holds_reads(enum table_refusal refusal)
{
	return refusal >= REFUSAL_MISMATCH;
}

#endif
