/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Only values are hashed, so the names and the layout of the structures may change freely. */
#include "tests/model/transcript.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "daemon/core/external/status.h"
#include "daemon/core/managed/status.h"

/* The status is sampled this often, and after each step with a log line, an answer or a table change. */
#define STEPS_PER_STATUS 16

enum topic { STEPS, REPLIES, FRAMES, DISKS, TABLES, OTHERS, ANSWERS, LOG, STATUS, TOPICS };

static const char *const NAMES[TOPICS] = {"steps",  "replies", "frames", "disks", "tables",
					  "others", "answers", "log",	 "status"};

static bool is_on, prints_lines, is_status_due;
static struct digest {
	uint64_t count, hash;
} digests[TOPICS], *current;

static void print_digests(void)
{
	for (enum topic topic = 0; current != NULL && topic < TOPICS; topic++)
		printf("digest %s %" PRIu64 " %" PRIx64 "\n", NAMES[topic], digests[topic].count,
		       digests[topic].hash);
}

__attribute__((constructor)) static void read_environment(void)
{
	const char *mode = getenv("TRANSCRIPT");

	is_on = mode != NULL && atexit(print_digests) == 0;
	prints_lines = is_on && strcmp(mode, "lines") == 0;
}

static void begin(enum topic topic)
{
	current = &digests[topic];
	current->count++;
}

static void put_numbers(const char *names, const int64_t *numbers, size_t count)
{
	current->hash = XXH3_64bits_withSeed(numbers, count * sizeof(*numbers), current->hash);
	if (!prints_lines)
		return;
	printf("%s: %s =", NAMES[current - digests], names);
	for (size_t i = 0; i < count; i++)
		printf(" %" PRId64, numbers[i]);
	putchar('\n');
}

static void put_text(const char *name, const char *text)
{
	size_t length = text != NULL ? strlen(text) : 0;

	current->hash = XXH3_64bits_withSeed(text, length, current->hash);
	if (prints_lines && length > 0)
		printf("%s: %s = \"%s\"\n", NAMES[current - digests], name, text);
}

#define PUT(...)                                                                                             \
	put_numbers(#__VA_ARGS__, (const int64_t[]){__VA_ARGS__},                                            \
		    sizeof((const int64_t[]){__VA_ARGS__}) / sizeof(int64_t))
#define TEXT(text) put_text(#text, text)
/* Only for objects without padding. */
#define HASH(object)	      XXH3_64bits(&(object), sizeof(object))
#define HASH_OF(items, count) XXH3_64bits(items, (count) * sizeof(*(items)))

/* --- effects --- */

static uint64_t total_bytes(const struct extent *extents, size_t count)
{
	uint64_t bytes = 0;

	for (const struct extent *extent = extents; count-- > 0; bytes += extent++->size_bytes)
		PUT(extent->offset_bytes, extent->size_bytes);
	return bytes;
}

static void put_plan(const struct table_plan *plan)
{
	PUT(plan->remove, plan->stop, plan->replace, plan->fail_held, plan->suspended, plan->shortcut,
	    plan->standby, plan->listed, plan->source, plan->preferred, plan->restack_s, plan->size_bytes,
	    plan->region_bytes, plan->sector_bytes, plan->data_offset_bytes, plan->adopted_bytes,
	    HASH(plan->legs), HASH(plan->mirror));
	TEXT(plan->name);
}

static void put_merge(const struct merge_plan *plan)
{
	PUT(plan->inputs, plan->targets, plan->needed, HASH(plan->order), plan->votes, plan->accepts_equal,
	    plan->known.count, HASH(plan->accepted));
}

static void put_table_io(const struct external_io_request *io)
{
	uint64_t size = total_bytes(io->extents, io->extent_count);

	PUT(io->kind, io->offset_bytes, io->size_bytes, io->block_bytes, io->source, io->targets,
	    io->is_durable, io->equal_bytes, io->finds_unrelated, HASH_OF(io->data, size),
	    io->due != NULL ? region_set_count(io->due) : 0);
}

static void put_answer(const struct effect *e)
{
	const struct control_result *result = &e->answer.result;

	PUT(e->answer.error, result->code, result->node, result->member_legs);
	TEXT(e->answer.text);
	for (size_t i = 0; i < result->range_count; i++)
		PUT(result->ranges[i].offset_bytes, result->ranges[i].length_bytes,
		    result->ranges[i].is_unreadable);
}

static enum topic topic_of(enum effect_type type)
{
	switch (type) {
	case EFFECT_REPLY: return REPLIES;
	case EFFECT_SEND: return FRAMES;
	case EFFECT_READ:
	case EFFECT_WRITE:
	case EFFECT_FLUSH:
	case EFFECT_COPY:
	case EFFECT_TABLE_IO: return DISKS;
	case EFFECT_TABLES:
	case EFFECT_ROUTE: return TABLES;
	case EFFECT_ANSWER: return ANSWERS;
	case EFFECT_LOG: return LOG;
	default: return OTHERS;
	}
}

static void put_effect(const struct effect *e)
{
	switch (e->type) {
	case EFFECT_REPLY:
		PUT(e->reply.seq, e->reply.error, e->reply.request_follows, e->reply.data_bytes,
		    e->reply.data != NULL ? HASH_OF(e->reply.data, e->reply.data_bytes) : 0);
		break;
	case EFFECT_SEND: PUT(e->send.size, HASH_OF(e->send.bytes, e->send.size)); break;
	case EFFECT_READ: PUT(total_bytes(e->io.extents, e->io.count), e->io.checks_cache); break;
	case EFFECT_WRITE:
		PUT(HASH_OF(e->io.data, total_bytes(e->io.extents, e->io.count)), e->io.after.offset_bytes,
		    e->io.after.size_bytes, e->io.after_disk);
		break;
	case EFFECT_COPY:
		PUT(e->copy.kind, e->copy.offset_bytes, e->copy.size_bytes);
		if (e->copy.kind == COPY_MERGE)
			put_merge(e->copy.plan);
		break;
	case EFFECT_TABLES: put_plan(e->tables); break;
	case EFFECT_ROUTE:
		PUT(e->route->is_first, e->route->patience_ms,
		    HASH_OF(e->route->runs.items, e->route->runs.count));
		break;
	case EFFECT_FENCE_WATCH:
	case EFFECT_FENCE_UNWATCH:
	case EFFECT_EXPEL:
	case EFFECT_REMEMBER_FENCING:
		PUT(e->fence.node, e->fence.boot, e->fence.probe, e->fence.lacks_proof, e->fence.rank,
		    e->fence.modes);
		break;
	case EFFECT_FIND: PUT(HASH(e->find.awaited), HASH(e->find.mapped), e->find.checks_fencing); break;
	case EFFECT_REMEMBER:
		PUT(e->remember.in_use, HASH(e->remember.receipts), e->remember.generation,
		    e->remember.service.state, HASH(e->remember.service.incarnations));
		break;
	case EFFECT_REMEMBER_OWNER: PUT(e->id.node, e->id.owner.machine, e->id.owner.boot); break;
	case EFFECT_STORE: PUT(HASH_OF(e->store.sector, SECTOR_BYTES)); break;
	case EFFECT_FAIL_QUEUED: PUT(HASH(e->queued.disk), HASH(e->queued.other)); break;
	case EFFECT_HEAL: PUT(e->heal.leg, e->heal.method); break;
	case EFFECT_CHECK_IDLE: PUT(HASH(e->idle.target)); break;
	case EFFECT_DEBT: PUT(e->debt.uuid != NULL); break;
	case EFFECT_WAKE: PUT(e->wake->start_sector); break;
	case EFFECT_INSPECT: PUT(e->inspect.major, e->inspect.minor, e->inspect.read_content); break;
	case EFFECT_TABLE_IO: put_table_io(e->table_io); break;
	case EFFECT_ANSWER: put_answer(e); break;
	case EFFECT_LOG:
		PUT(e->log.priority);
		TEXT(e->log.text);
		break;
	default: break;
	}
}

void transcribe_effect(const struct effect *effect)
{
	enum topic topic = topic_of(effect->type);

	if (!is_on)
		return;
	begin(topic);
	PUT(effect->type, effect->disks[0], effect->disks[1], effect->disks[2], effect->disks[3]);
	put_effect(effect);
	is_status_due |= topic == LOG || topic == ANSWERS || topic == TABLES;
}

/* --- the status of managed mirrors --- */

static void put_trouble(const struct status_trouble *trouble)
{
	PUT(trouble->reason, trouble->node, trouble->since_s);
	TEXT(trouble->text);
	TEXT(trouble->help);
}

static void put_leg(const struct status_leg *leg)
{
	PUT(leg->index, leg->replaces, leg->failed_by_error, leg->odd_regions, leg->odd_bytes,
	    leg->unreadable_bytes, leg->has_had_read_errors, leg->major, leg->minor, HASH(leg->disk),
	    leg->state, leg->since_s, leg->source, leg->fault, leg->is_slow, leg->lags, leg->heartbeat_ns,
	    leg->wait_ns);
	TEXT(leg->path);
	TEXT(leg->wwid);
	TEXT(leg->last_name);
	TEXT(leg->returned_path);
	TEXT(leg->out_text);
}

static void put_mirror(const struct status_mirror *m)
{
	const struct verify_result *verify = &m->upkeep.verify;

	TEXT(m->name);
	put_trouble(&m->trouble);
	PUT(m->state, m->active, m->size_bytes, m->regions, m->region_bytes, m->generation, m->dirty_regions,
	    m->marked_regions, m->own_marked_regions, m->own_dirty_regions, m->own_routed_regions,
	    m->copied_bytes);
	PUT(m->verified_regions, m->different_regions, m->is_damaged, m->damaged_offset_bytes,
	    m->mismatched_regions, m->unreadable_regions, m->verifying, m->verifying_node, m->lost_writes_s,
	    verify->outcome, verify->ended_s, verify->complete_s);
	PUT(m->mailed, m->blocked_by, m->waiting_requests, m->oldest_wait_ns, m->backlog_ns, m->stranded_ns,
	    m->io_errors, m->site, m->read_leg, m->read_legs, m->read_reason, m->is_standby, m->reloading,
	    HASH_OF(m->active_nodes, m->active_count), HASH_OF(m->writers, m->writer_count));
	PUT(HASH(m->upkeep.settings.values), m->spares.usable, m->spares.unusable, m->safe_start.obstacle,
	    HASH_OF(m->safe_start.nodes, m->safe_start.node_count));
	TEXT(m->spares.text);
	TEXT(m->spares.help);
	TEXT(m->safe_start.text);
	TEXT(m->safe_start.help);
	TEXT(m->healing_failures[HEAL_RE_ADD]);
	TEXT(m->healing_failures[HEAL_SPARE]);
	TEXT(m->spread_failure);
	for (unsigned i = 0; i < m->leg_count; i++)
		put_leg(&m->legs[i]);
}

static void put_managed_status(const struct core_status *s)
{
	PUT(s->connected, s->quorate, HASH_OF(s->members, s->member_count),
	    HASH_OF(s->silent, s->silent_count), HASH_OF(s->older, s->older_count), HASH(s->other_fencing),
	    s->records_are_unwritable, s->copy_paused, s->copy_rate_bytes, s->slot_writes, s->header_reads);
	put_trouble(&s->trouble);
	for (size_t i = 0; i < s->suspect_count; i++)
		PUT(s->suspects[i].node, s->suspects[i].boot);
	for (size_t i = 0; i < s->options_count; i++)
		PUT(s->options[i].node, s->options[i].fencing, s->options[i].is_clone,
		    s->options[i].values.listed);
	for (size_t i = 0; i < s->refusal_count; i++) {
		PUT(s->refusals[i].at_s, s->refusals[i].is_unknown, HASH(s->refusals[i].mirror));
		TEXT(s->refusals[i].name);
		TEXT(s->refusals[i].visible_data);
		TEXT(s->refusals[i].text);
	}
	for (size_t i = 0; i < s->mirror_count; i++)
		put_mirror(&s->mirrors[i]);
}

/* --- the status of external tables --- */

static void put_external_leg(const struct external_leg_status *leg)
{
	PUT(HASH(leg->device), leg->offset_sectors, leg->wait_ns, leg->errors, leg->is_incomplete,
	    leg->is_mislabelled, leg->sector, leg->mirror_sector, leg->is_sector_exact);
}

static void put_table(const struct external_table_status *t)
{
	PUT(t->luid, HASH(t->device), t->failures, t->held_regions, t->lingering_regions, t->waiting_requests,
	    t->wait, t->wait_node, t->wait_ns, t->io_wait_ns, t->io_blocked, t->handle_errors, t->keep_log,
	    t->is_pvmove, t->is_missed_leg_unknown, t->refusal, t->rival.node, t->rival.is_by_name,
	    t->trusts_by_sample);
	TEXT(t->name);
	TEXT(t->state);
	TEXT(t->membership);
	TEXT(t->rival.name);
	for (unsigned i = 0; i <= t->leg_count; i++)
		TEXT(t->device_names[i]);
	for (unsigned i = 0; i < t->leg_count; i++)
		put_external_leg(&t->legs[i]);
}

static void put_log(const struct external_log_status *log)
{
	TEXT(log->uuid);
	PUT(log->disk, HASH(log->device), log->device_failed, log->regions, log->known, log->synced_regions,
	    log->unsynced_regions, log->repair_regions, log->blocked_regions, log->leader, log->absent_node,
	    log->claimed_regions, log->first_claimed, log->is_starved, log->repaired_regions,
	    log->repair_rate_bytes);
	for (size_t i = 0; i < log->member_count; i++)
		PUT(log->members[i].node, log->members[i].tables, log->members[i].marked_regions,
		    log->members[i].failed);
	for (size_t i = 0; i < log->table_count; i++)
		put_table(&log->tables[i]);
}

static void put_external_status(const struct external_status *s)
{
	PUT(s->connected, s->quorate, s->checkpointed, s->views, HASH_OF(s->members, s->member_count),
	    HASH_OF(s->awaited, s->awaited_count), HASH_OF(s->awaited_modes, s->awaited_count),
	    s->repair_paused, s->queued_records, s->queued_bytes, s->device_writes, s->requests_dropped);
	for (size_t i = 0; i < s->leg_event_count; i++) {
		PUT(s->leg_events[i].serial, s->leg_events[i].at_ns, s->leg_events[i].position);
		TEXT(s->leg_events[i].uuid);
		TEXT(s->leg_events[i].name);
		put_external_leg(&s->leg_events[i].leg);
	}
	for (size_t i = 0; i < s->log_count; i++)
		put_log(&s->logs[i]);
}

/* --- steps --- */

/* Returns true if the caller is to add the status. */
static bool end_step(node_id_t node, uint64_t now_ns, uint64_t deadline_ns)
{
	begin(STEPS);
	PUT(node, now_ns, deadline_ns);
	if (current->count % STEPS_PER_STATUS != 0 && !is_status_due)
		return false;
	is_status_due = false;
	begin(STATUS);
	return true;
}

void transcribe_managed_step(const struct core *core, node_id_t node, uint64_t now_ns,
			     const struct effects *effects)
{
	struct core_status *status;

	for (size_t i = 0; is_on && i < effects->count; i++)
		transcribe_effect(&effects->items[i]);
	if (!is_on || !end_step(node, now_ns, core_deadline_ns(core)))
		return;
	PUT(core_hand_over_is_pending(core), core_distrust_is_stored(core));
	status = core_status_new(core, now_ns);
	put_managed_status(status);
	core_status_free(status);
}

void transcribe_external_step(const struct external *external, node_id_t node, uint64_t now_ns)
{
	struct external_status *status;

	if (!is_on || !end_step(node, now_ns, external_deadline_ns(external)))
		return;
	status = external_status_new(external, now_ns);
	put_external_status(status);
	external_status_free(status);
}
