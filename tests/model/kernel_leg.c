/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dm-raid1.c: do_write(), read_async_bio(), recover() and their callbacks; kcopyd as one block
 * after the other. */
#include "tests/model/kernel_private.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

static struct op_bucket *op_bucket(struct kernel *kernel, uint64_t id)
{
	return &kernel->ops[id % OP_BUCKETS];
}

static struct op *op_new(struct kernel *kernel, enum op_kind kind, struct bio *bio,
			 enum kernel_output_type type, const struct kernel_leg *leg)
{
	struct op *op = kernel_alloc(sizeof(*op));

	op->kind = kind;
	op->type = type;
	op->bio = bio;
	op->leg = *leg;
	op->leg.op = kernel->next_op++;
	op->leg.copy = kind != OP_BIO;
	LIST_INSERT_HEAD(op_bucket(kernel, op->leg.op), op, hash);
	return op;
}

static void op_begin(struct table *table, enum op_kind kind, struct bio *bio, enum kernel_output_type type,
		     const struct kernel_leg *leg)
{
	struct op *op = op_new(table->kernel, kind, bio, type, leg);

	op->table = table;
	op->sender = table->device;
	op->leg_device = table->leg_devices[leg->leg];
	if (table->has_leg_devices)
		linear_submit(table->kernel, op);
	else
		kernel_emit(table->kernel, type, table->device, table->luid)->leg = op->leg;
}

void leg_read_directly(struct kernel *kernel, unsigned sender, unsigned leg_device, struct bio *bio)
{
	const struct kernel_leg where = {.region = bio->user.region, .block = bio->user.block};
	struct op *op = op_new(kernel, OP_BIO, bio, KERNEL_LEG_READ, &where);

	bio->outstanding = 1;
	op->sender = sender;
	op->leg_device = leg_device;
	linear_submit(kernel, op);
}

static void bio_op_begin(struct table *table, struct bio *bio, unsigned leg)
{
	static const enum kernel_output_type types[] = {
	    [KERNEL_READ] = KERNEL_LEG_READ,
	    [KERNEL_WRITE] = KERNEL_LEG_WRITE,
	    [KERNEL_FLUSH] = KERNEL_LEG_FLUSH,
	    [KERNEL_DISCARD] = KERNEL_LEG_DISCARD,
	};
	const struct kernel_leg where = {.leg = leg,
					 .region = bio->user.region,
					 .block = bio->user.block,
					 .tag = bio->user.tag,
					 .fua = bio->user.fua && table->write_cache};

	bio->outstanding++;
	op_begin(table, OP_BIO, bio, types[bio->user.type], &where);
}

/* do_write(), or with `all_legs` false the nosync branch of do_writes(). */
void leg_write_bio(struct table *table, struct bio *bio, bool all_legs)
{
	bio->outstanding = 0;
	bio->error_bits = 0;
	bio->one_leg = !all_legs;
	if (bio->user.type == KERNEL_WRITE) {
		struct region *region = rh_lookup(table, bio->user.region);
		assert(region);
		region->leg_writes++;
		if (!all_legs)
			kernel_complain(table, KERNEL_WRITE_ONE_LEG, 0, region->key, 0);
		else if ((region->state != KERNEL_REGION_DIRTY && !region->unheard) || table->log_failure)
			kernel_complain(table, KERNEL_WRITE_UNMARKED, 0, region->key, 0);
	}
	if (!all_legs) {
		bio_op_begin(table, bio, table->default_leg);
		return;
	}
	for (unsigned leg = 0; leg < table->leg_count; leg++)
		bio_op_begin(table, bio, leg);
}

void leg_read_bio(struct table *table, struct bio *bio, unsigned leg)
{
	bio->outstanding = 0;
	bio_op_begin(table, bio, leg);
}

bool table_is_stripe(const struct table *table)
{
	return table->leg_count == 1;
}

/* stripe_map() */
void leg_map_stripe(struct table *table, struct bio *bio)
{
	bio->outstanding = 0;
	bio_op_begin(table, bio, 0);
}

/* stripe_end_io() */
static void stripe_done(struct table *table, struct bio *bio, int error, uint64_t tag)
{
	if (error != 0)
		raid1_fail(table, 0, ERROR_WRITE);
	device_end_bio(table, bio, error != 0 ? -EIO : 0, tag, false);
}

/* read_callback() */
static void read_done(struct table *table, struct bio *bio, unsigned leg, int error, uint64_t tag)
{
	if (!error) {
		device_end_bio(table, bio, 0, tag, false);
		return;
	}
	raid1_fail(table, leg, ERROR_READ);
	if (raid1_choose(table) >= 0)
		raid1_queue_bio(table, bio);
	else
		device_end_bio(table, bio, -EIO, 0, false);
}

/* write_callback(); a write to one leg ends in mirror_end_io() alone. */
static void write_done(struct table *table, struct bio *bio)
{
	if (bio->user.type == KERNEL_WRITE)
		rh_lookup(table, bio->user.region)->leg_writes--;
	if (!bio->error_bits) {
		device_end_bio(table, bio, 0, 0, false);
		return;
	}
	if (bio->one_leg || bio->user.type == KERNEL_DISCARD) {
		device_end_bio(table, bio, bio->one_leg ? -EIO : -EOPNOTSUPP, 0, false);
		return;
	}
	for (unsigned leg = 0; leg < table->leg_count; leg++)
		if (bio->error_bits & (1ul << leg))
			raid1_fail(table, leg, ERROR_WRITE);
	bool wake = TAILQ_EMPTY(&table->failures);
	TAILQ_INSERT_TAIL(&table->failures, bio, link);
	if (wake)
		raid1_wake(table);
}

static void bio_op_done(struct table *table, struct bio *bio, unsigned leg, int error, uint64_t tag)
{
	if (table_is_stripe(table)) {
		stripe_done(table, bio, error, tag);
		return;
	}
	if (bio->user.type == KERNEL_READ) {
		read_done(table, bio, leg, error, tag);
		return;
	}
	if (error)
		bio->error_bits |= 1ul << leg;
	if (!--bio->outstanding)
		write_done(table, bio);
}

/* --- recover() --- */

static void copy_read(struct table *table)
{
	struct copy *copy = &table->copy;
	const struct kernel_leg where = {.leg = copy->source,
					 .region = copy->region->key,
					 .block = copy->block};

	copy->outstanding = 1;
	op_begin(table, OP_COPY_READ, NULL, KERNEL_LEG_READ, &where);
}

void leg_copy_start(struct table *table, struct region *region)
{
	assert(!table->copy.region); /* MAX_RECOVERY is 1 */
	table->copy = (struct copy){.region = region, .source = table->default_leg};
	copy_read(table);
}

/* recovery_complete(), dm_rh_recovery_end() */
static void copy_end(struct table *table)
{
	struct copy copy = table->copy;

	table->copy.region = NULL;
	if (copy.read_error)
		raid1_fail(table, table->default_leg, ERROR_SYNC);
	for (unsigned leg = 0; leg < table->leg_count; leg++)
		if (copy.write_errors & (1ul << leg))
			raid1_fail(table, leg, ERROR_SYNC);
	rh_list_move(table, copy.region,
		     copy.read_error || copy.write_errors ? REGION_LIST_FAILED : REGION_LIST_RECOVERED,
		     false);
	raid1_wake(table);
}

/* Without handle_errors kcopyd is told to ignore errors, and writes what it has not read. */
static bool copy_failed(const struct table *table)
{
	return (table->copy.read_error || table->copy.write_errors) && table->handle_errors;
}

static void copy_op_done(struct table *table, const struct op *op, int error, uint64_t tag)
{
	struct copy *copy = &table->copy;

	if (op->kind == OP_COPY_READ) {
		copy->outstanding = 0;
		if (error)
			copy->read_error = true;
		if (copy_failed(table)) {
			copy_end(table);
			return;
		}
		for (unsigned leg = 0; leg < table->leg_count; leg++) {
			if (leg == copy->source)
				continue;
			const struct kernel_leg where = {.leg = leg,
							 .region = copy->region->key,
							 .block = copy->block,
							 .tag = tag};
			copy->outstanding++;
			op_begin(table, OP_COPY_WRITE, NULL, KERNEL_LEG_WRITE, &where);
		}
		return;
	}
	if (error)
		copy->write_errors |= 1ul << op->leg.leg;
	if (--copy->outstanding)
		return;
	copy->block++;
	if (copy_failed(table) || copy->block == table->kernel->config.blocks_per_region)
		copy_end(table);
	else
		copy_read(table);
}

void leg_op_done(struct kernel *kernel, uint64_t id, int error, uint64_t tag)
{
	struct op *op;

	LIST_FOREACH (op, op_bucket(kernel, id), hash)
		if (op->leg.op == id)
			break;
	if (!op)
		return;
	LIST_REMOVE(op, hash);
	if (!op->table || op->table->has_leg_devices)
		linear_op_done(kernel, op);
	if (!op->table)
		route_end_bio(kernel, op->bio, op->sender, 0, error, tag);
	else if (op->kind == OP_BIO)
		bio_op_done(op->table, op->bio, op->leg.leg, error, tag);
	else
		copy_op_done(op->table, op, error, tag);
	free(op);
}
