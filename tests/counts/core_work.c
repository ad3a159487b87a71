/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the core does for each operation: one line for each, with sums over `operations` of them.
 *
 * Under valgrind --tool=callgrind the same lines have a profile each, of the instructions that node 1 has spent inside of
 * core_step(). tests/counts/check puts both together.
 */
#include <stdio.h>
#include <string.h>
#include <valgrind/callgrind.h>

#include "tests/scenarios/small_cluster.h"

#define MANY_REGIONS (UINT64_C(1) << 30)
#define FEW_REGIONS  (UINT64_C(1) << 16)

/* So many marks stay. When there are twice as many, the older ones leave at once. */
#define LINGER_REGIONS 4096

/* Scatters regions over the whole mirror; odd, so that none comes twice. */
#define STEP UINT64_C(2654435761)

static const struct core *counted; /* NULL: nothing is counted */

/* The linker puts this in the way of all calls (--wrap). */
void __real_core_step(struct core *core, const struct event *event, struct effects *ret_effects);
void __wrap_core_step(struct core *core, const struct event *event, struct effects *ret_effects);
void __wrap_core_step(struct core *core, const struct event *event, struct effects *ret_effects)
{
	if (core != counted) {
		__real_core_step(core, event, ret_effects);
		return;
	}
	CALLGRIND_TOGGLE_COLLECT;
	__real_core_step(core, event, ret_effects);
	CALLGRIND_TOGGLE_COLLECT;
}

/* --- operations --- */

struct load {
	struct small_cluster *cluster;
	unsigned nodes, mirrors;
	uint64_t regions, next; /* the next region that nobody has written */
};

static void asked(struct load *load, node_id_t node, enum ulog_type type, uint64_t region)
{
	struct answer answer = ask_mirror(load->cluster, node, (unsigned)(region % load->mirrors), type,
					  (region_t)(region * STEP % load->regions));

	assert_true(answer.given);
	assert_int_equal(answer.error, 0);
}

static void write_region(struct load *load, node_id_t node, uint64_t region)
{
	asked(load, node, ULOG_FLUSH, region);
	asked(load, node, ULOG_CLEAR_REGION, region);
}

static void op_read(struct load *load, unsigned i)
{
	asked(load, 1, ULOG_IN_SYNC, i);
}

static void op_write_again(struct load *load, unsigned i)
{
	write_region(load, 1, i);
}

/* A millisecond each, which is what disks take. */
static void op_write_first(struct load *load, unsigned i)
{
	(void)i;
	write_region(load, 1, load->next++);
	pass_ms(load->cluster, 1);
}

static void op_all_write_first(struct load *load, unsigned i)
{
	(void)i;
	for (node_id_t node = 1; node <= load->nodes; node++)
		write_region(load, node, load->next++);
	pass_ms(load->cluster, 1);
}

static void op_copy(struct load *load, unsigned i)
{
	(void)i;
	copies_end(load->cluster);
}

/* --- rows --- */

static void row(const char *name, struct load *load, void (*operation)(struct load *load, unsigned i),
		unsigned operations)
{
	struct work before = work_of(load->cluster), after;

	counted = core_of(load->cluster, 1);
	CALLGRIND_START_INSTRUMENTATION;
	CALLGRIND_ZERO_STATS;
	for (unsigned i = 0; i < operations; i++)
		operation(load, i);
	CALLGRIND_DUMP_STATS_AT(name);
	CALLGRIND_STOP_INSTRUMENTATION;
	counted = NULL;
	after = work_of(load->cluster);
	printf("%s\t%u", name, operations);
	for (enum effect_type type = 0; type <= EFFECT_ANSWER; type++)
		after.effects[type] -= before.effects[type];
	printf("\t%llu\t%llu\t%llu\t%llu\t%llu\n", (unsigned long long)after.effects[EFFECT_WRITE],
	       (unsigned long long)after.effects[EFFECT_READ],
	       (unsigned long long)after.effects[EFFECT_FLUSH],
	       (unsigned long long)after.effects[EFFECT_SEND],
	       (unsigned long long)(after.io_bytes - before.io_bytes) / 1024);
}

/* Marks are never widened here, so that each first write needs one. */
static struct load load_begin(unsigned nodes, unsigned mirrors, uint64_t regions, bool clean)
{
	const struct cluster_shape shape = {.nodes = nodes,
					    .mirrors = mirrors,
					    .regions = regions,
					    .clean = clean,
					    .linger_regions = LINGER_REGIONS,
					    .widening_misses = UINT32_MAX};
	struct load load = {.cluster = cluster_new_of(&shape),
			    .nodes = nodes,
			    .mirrors = mirrors,
			    .regions = regions};

	copies_wait(load.cluster, !clean);
	for (node_id_t node = 1; node <= nodes; node++)
		for (unsigned mirror = 0; mirror < mirrors; mirror++)
			activate_mirror(load.cluster, node, mirror);
	pass_ms(load.cluster, 200);
	return load;
}

/* Reads, writes, and marks that have to leave, in a mirror of that size. */
static void rows_of_size(uint64_t regions, const char *const names[4])
{
	struct load load = load_begin(2, 1, regions, true);

	row(names[0], &load, op_read, 1000);
	row(names[1], &load, op_write_first, 1000);
	row(names[2], &load, op_write_again, 1000);
	/* They leave by the thousand: as many writes as there are marks have one share each. */
	while (load.next < 2 * LINGER_REGIONS - 10)
		op_write_first(&load, 0);
	row(names[3], &load, op_write_first, LINGER_REGIONS);
	cluster_free(load.cluster);
}

/* With the defaults, marks are widened to extents. */
static void rows_of_busy_writer(void)
{
	const struct cluster_shape shape = {.nodes = 2, .mirrors = 1, .regions = FEW_REGIONS, .clean = true};
	struct load load = {.cluster = cluster_new_of(&shape),
			    .nodes = 2,
			    .mirrors = 1,
			    .regions = FEW_REGIONS};

	activate_mirror(load.cluster, 1, 0);
	activate_mirror(load.cluster, 2, 0);
	pass_ms(load.cluster, 200);
	row("busy writer, first second", &load, op_write_first, 1000);
	row("busy writer, later", &load, op_write_first, 1000);
	cluster_free(load.cluster);
}

static void row_of_copies(uint64_t regions, const char *name)
{
	struct load load = load_begin(2, 1, regions, false);

	row(name, &load, op_copy, 500);
	cluster_free(load.cluster);
}

static void rows_of_nodes(unsigned nodes)
{
	struct load load = load_begin(nodes, 1, FEW_REGIONS, true);
	char name[80];

	(void)snprintf(name, sizeof(name), "first write, %u nodes", nodes);
	row(name, &load, op_write_first, 500);
	(void)snprintf(name, sizeof(name), "first write of each of %u nodes", nodes);
	row(name, &load, op_all_write_first, 50);
	cluster_free(load.cluster);
}

static void rows_of_mirrors(unsigned mirrors)
{
	struct load load = load_begin(2, mirrors, FEW_REGIONS, true);
	char name[80];

	(void)snprintf(name, sizeof(name), "first write, %u mirrors", mirrors);
	row(name, &load, op_write_first, 500);
	(void)snprintf(name, sizeof(name), "write again, %u mirrors", mirrors);
	row(name, &load, op_write_again, 500);
	cluster_free(load.cluster);
}

int main(int argc, char **argv)
{
	static const char *const few[] = {"read", "first write", "write again",
					  "first write while marks leave"};
	static const char *const many[] = {"read, 2^30 regions", "first write, 2^30 regions",
					   "write again, 2^30 regions",
					   "first write while marks leave, 2^30 regions"};
	const bool is_short = argc == 2 && strcmp(argv[1], "--short") == 0;

	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	rows_of_size(FEW_REGIONS, few);
	if (!is_short)
		rows_of_size(MANY_REGIONS, many);
	rows_of_busy_writer();
	row_of_copies(FEW_REGIONS, "copy of a window");
	row_of_copies(MANY_REGIONS / 16,
		      "copy of a window, 2^26 regions"); /* all of them dirty: more takes long to begin */
	for (unsigned nodes = 2; nodes <= 16; nodes *= 2)
		rows_of_nodes(nodes);
	if (!is_short)
		rows_of_mirrors(256);
	return 0;
}
