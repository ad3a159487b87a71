/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/fault_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tests/model/random.h"

static const char *const SCOPE_NAMES[SCOPES] = {[SCOPE_UNRESTRICTED] = "unrestricted",
						[SCOPE_MODEL] = "model",
						[SCOPE_TWO_FAULTS] = "two-faults"};

const char *scope_name(enum fault_scope scope)
{
	return SCOPE_NAMES[scope];
}

bool scope_parse(const char *name, enum fault_scope *ret_scope)
{
	for (enum fault_scope scope = 0; scope < SCOPES; scope++)
		if (strcmp(name, SCOPE_NAMES[scope]) == 0) {
			*ret_scope = scope;
			return true;
		}
	return false;
}

enum fault_scope scope_draw(uint64_t seed)
{
	struct random random;

	random_seed(&random, random_rotate(seed, 32));
	if (random_chance(&random, 10))
		return SCOPE_UNRESTRICTED;
	return random_chance(&random, 50) ? SCOPE_MODEL : SCOPE_TWO_FAULTS;
}

void fault_log_add(struct fault_log *log, struct logged_fault fault)
{
	log->kept[log->count++ % FAULT_LOG_KEPT] = fault;
	log->open++;
}

const struct logged_fault *fault_log_last(const struct fault_log *log)
{
	return log->count == 0 ? NULL : &log->kept[(log->count - 1) % FAULT_LOG_KEPT];
}

bool fault_log_has_room(const struct fault_log *log, enum fault_scope scope)
{
	return scope != SCOPE_TWO_FAULTS || log->open < 2;
}

void fault_log_print(const struct fault_log *log)
{
	unsigned shown = log->open < FAULT_LOG_KEPT ? log->open : FAULT_LOG_KEPT;

	printf("  %u faults, %u since the mirror was whole", log->count, log->open);
	for (unsigned i = log->count - shown; i < log->count; i++) {
		const struct logged_fault *fault = &log->kept[i % FAULT_LOG_KEPT];

		printf("; %.3f s %s%s", (double)fault->at_ns / 1e9, fault->kind,
		       fault->is_lie ? " (lie)" : "");
		if (fault->nodes != 0)
			printf(" nodes %" PRIx64, fault->nodes >> 1);
		if (fault->disk != 0)
			printf(" disk %u", fault->disk);
	}
	putchar('\n');
}
