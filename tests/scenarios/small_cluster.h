/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A few cores, two to four disks in memory, a group, and no kernel: the tests ask what a kernel would ask. Everything is carried out
 * at once and in order; time passes only when a test says so.
 */
#ifndef TESTS_UNIT_SMALL_CLUSTER_H
#define TESTS_UNIT_SMALL_CLUSTER_H

#include "daemon/core/managed/core.h"
#include "daemon/core/managed/status.h"
#include "protocol/node_record.h"
#include "protocol/cluster/frame.h"
#include "protocol/disk/slot.h"
#include "tests/unit/unit.h"

#define CLUSTER_NODES	3
#define CLUSTER_REGIONS 64
#define REGION_BYTES	UINT64_C(65536)
#define MIRROR		"data" /* the first one; others are called data1, data2 ... */

struct answer {
	bool given;
	int error;
	uint64_t value; /* the first number of the data */
};

#define UNKNOWN_NAME "unknown" /* a search for a name that begins like this finds nothing */
#define UNKNOWN_UUID "01234567-89ab-4def-8123-456789abcdef" /* nor does one for this */

struct small_cluster;

/* Three nodes with quorum, and a mirror that `mirrorlogctl create` has just made; `clean`: with --assume-clean. */
struct small_cluster *cluster_new(bool clean);

/* The same in other sizes. Functions that name no mirror mean the first one. */
struct cluster_shape {
	unsigned nodes, mirrors;
	unsigned legs; /* 0: two */
	uint64_t regions;
	bool clean;
	bool has_one_writer;	  /* otherwise the mirrors are shared */
	bool is_format_1;	  /* as `create` of release 0.7 has made it */
	bool is_sparse;		  /* a resync finds only zeroes */
	bool has_shortcut;	  /* a test must then leave out the requests of routed writes */
	bool alone;		  /* --cluster=none */
	bool is_always_quorate;	  /* so each partition is a cluster of its own */
	uint32_t linger_regions;  /* 0: the core decides */
	uint32_t widening_misses; /* 0: the core decides */
	uint32_t round_blocks;	  /* 0: the core decides */
	uint64_t hang_timeout_ns, fence_timeout_ns; /* as in struct core_config */
};
struct small_cluster *cluster_new_of(const struct cluster_shape *shape);
void cluster_free(struct small_cluster *cluster);

void node_start(struct small_cluster *cluster, node_id_t node,
		bool booted); /* its daemon; after `booted` no device stands */
void node_is_replaced(struct small_cluster *cluster,
		      node_id_t node); /* by another machine, whose daemon starts */
void node_is_put_back(struct small_cluster *cluster, node_id_t node); /* undoes node_is_replaced() */
void node_kill_daemon(struct small_cluster *cluster, node_id_t node);
void node_stop_daemon(struct small_cluster *cluster, node_id_t node);	  /* in order, as by SIGTERM */
void node_is_told_to_stop(struct small_cluster *cluster, node_id_t node); /* and has not exited yet */
void group_stalls(struct small_cluster *cluster);			  /* no frame is delivered any more */
void node_hangs(struct small_cluster *cluster, node_id_t node); /* its daemon does nothing any more */
void clock_is_ahead(struct small_cluster *cluster, node_id_t node, int64_t seconds);
void node_is_dead(struct small_cluster *cluster, node_id_t node);   /* confirmed on each node that asks */
void node_is_fenced(struct small_cluster *cluster, node_id_t node); /* or so fencing says */
void node_changes_fencing(struct small_cluster *cluster, node_id_t node,
			  enum fencing mode);			      /* by a restart */
void lock_is_withheld(struct small_cluster *cluster, node_id_t node); /* from its next daemon */
unsigned fencing_rank_of(struct small_cluster *cluster, node_id_t node);
bool fencing_is_asked(struct small_cluster *cluster, node_id_t node, node_id_t about);
void members_are(struct small_cluster *cluster, unsigned members); /* bit N: node N + 1 */

/* The node record of the first mirror, and what becomes of stores. */
struct record_file {
	uint8_t sector[SECTOR_BYTES];
	struct last_names names;
	int error;
	bool hangs;
};
struct record_file *record_file_of(struct small_cluster *cluster, node_id_t node);
void timeouts_are_short(struct small_cluster *cluster, node_id_t node, bool are_short); /* of corosync */
void last_node_is_unlisted(struct small_cluster *cluster,
			   node_id_t node); /* in the corosync.conf of that one */

/* What node_stop_daemon() has left for the next daemon. */
struct stored_note {
	uint8_t bytes[256];
	size_t size;
};
struct stored_note *note_of(struct small_cluster *cluster, node_id_t node);

void activate(struct small_cluster *cluster, node_id_t node); /* and see it succeed */
void activate_mirror(struct small_cluster *cluster, node_id_t node, unsigned mirror);
void deactivate(struct small_cluster *cluster, node_id_t node); /* likewise */
struct control_request command_for(enum control_request_type type, const char *name);
int command(struct small_cluster *cluster, node_id_t node, const struct control_request *command,
	    const char **ret_text);
void command_begins(struct small_cluster *cluster, node_id_t node,
		    const struct control_request *command); /* and nobody waits for its answer */
bool command_is_answered(struct small_cluster *cluster, node_id_t node);
int command_ends(struct small_cluster *cluster, node_id_t node, const char **ret_text); /* wait for it */

/* As command_begins(), but nothing happens yet. */
void command_is_sent(struct small_cluster *cluster, node_id_t node, const struct control_request *command);
/* Run until the node has handled one more event. Returns false once its command is answered. */
bool command_takes_step(struct small_cluster *cluster, node_id_t node);
void command_is_interrupted(struct small_cluster *cluster, node_id_t node); /* before any other event */

/* The program that a daemon has started to heal a leg. It does nothing; the test gives its commands. */
struct heal_attempt {
	bool runs;
	enum heal_method method;
	unsigned number; /* of the leg */
};
struct heal_attempt heal_of(struct small_cluster *cluster, node_id_t node);
void heal_ends(struct small_cluster *cluster, node_id_t node, int error);

/* What EFFECT_SURVEY finds on that node. */
struct surveyed {
	enum misfit misfit;
	struct disk_traits traits;
	bool is_in_use;
};
void survey_finds(struct small_cluster *cluster, node_id_t node, struct surveyed surveyed);

/* What EFFECT_CHECK_IDLE finds on that node. */
void former_disk_has_io(struct small_cluster *cluster, node_id_t node, bool has);
void tool_runs(struct small_cluster *cluster, node_id_t node, bool runs);

void node_sends(struct small_cluster *cluster, node_id_t node, const struct record *record);

/* Take a leg out, or let it join: as a command, and told to node 1, which succeeds. */
struct control_request leg_command(unsigned leg, enum leg_state state, const struct uuid *disk);
void leg_changes(struct small_cluster *cluster, unsigned leg, enum leg_state state, const struct uuid *disk);

/* Ask as the kernel of that node, for its newest table. */
struct answer ask(struct small_cluster *cluster, node_id_t node, enum ulog_type type, region_t region);
struct answer ask_mirror(struct small_cluster *cluster, node_id_t node, unsigned mirror, enum ulog_type type,
			 region_t region);
/* One request for consecutive regions, the last one first, as the kernel lists them. At most 32. */
struct answer ask_for_run(struct small_cluster *cluster, node_id_t node, enum ulog_type type,
			  struct window regions);
void writes(struct small_cluster *cluster, node_id_t node, region_t region); /* and may, at once */
struct answer answer_of(struct small_cluster *cluster,
			node_id_t node); /* to the last question, that had none yet */

/* The kernel found no daemon, and introduces its newest table to the next one. */
void table_reconnects(struct small_cluster *cluster, node_id_t node);
void table_begins_to_reconnect(struct small_cluster *cluster, node_id_t node); /* and is not resumed */

/* The node's kernel has given up log requests. */
void requests_fail(struct small_cluster *cluster, node_id_t node);
void tables_are_distrusted(struct small_cluster *cluster, node_id_t node, struct distrust distrust);

/* The helper of a daemon that has died makes a table only now. */
struct answer table_comes_late(struct small_cluster *cluster, node_id_t node);

/* A disk is named by the index of the leg that it is or will be. Searches find this further one from now on. */
void disk_is_attached(struct small_cluster *cluster, unsigned leg);

/* Disks fail for one node, or (NODE_NONE) for all. */
void leg_fails(struct small_cluster *cluster, unsigned leg, node_id_t node, bool fails);

/* The daemon's reads, writes and flushes of that disk take so long, likewise. */
void leg_takes_ms(struct small_cluster *cluster, unsigned leg, node_id_t node, unsigned ms);
void reads_after_writes_take_time(struct small_cluster *cluster); /* too, as in the port */

/* A SCSI reservation rejects the node's writes to that disk. Its reads still work. */
void key_is_revoked(struct small_cluster *cluster, unsigned leg, node_id_t node);

/* The kernel has removed the disk, which was away for long, and finds it again as another device. */
void leg_gets_other_name(struct small_cluster *cluster, unsigned leg);

/* Searches report this WWID from now on, instead of none. The text is borrowed. */
void leg_has_wwid(struct small_cluster *cluster, unsigned leg, const char *wwid);
void leg_has_path(struct small_cluster *cluster, unsigned leg, const char *path); /* likewise */

/* What searches of that node, or (NODE_NONE) of all, report from now on. Disks begin with FIT_TAIL_BYTES to spare. */
struct disk_change {
	uint64_t lost_bytes;
	bool read_only, large_sectors, is_write_through;
	bool refuses_writes; /* which searches do not see */
	enum scsi_reservation reservation;
};
void disk_changes(struct small_cluster *cluster, unsigned leg, node_id_t node, struct disk_change change);

/* The device of that leg's snapshot appears as a spare. */
void snapshot_becomes_spare(struct small_cluster *cluster, unsigned leg, struct disk_change change);

/* Both disks of the first mirror have room for twice as many regions. */
void disks_grow(struct small_cluster *cluster);
void block_is_bad(struct small_cluster *cluster, unsigned leg,
		  uint64_t offset_bytes); /* it alone fails, for all; 0: none does */
/* Reads of that metadata block fail until it is written, and are salvaged as by the port. */
void block_becomes_unreadable(struct small_cluster *cluster, unsigned leg, uint64_t offset_bytes);
bool has_unreadable_block(const struct small_cluster *cluster, unsigned leg);
void block_becomes_readable(struct small_cluster *cluster, unsigned leg);
void mirror_is_open(struct small_cluster *cluster, node_id_t node, bool open); /* somebody uses its device */
void health_is(struct small_cluster *cluster, node_id_t node, const char *letters);
/* The same without an event, as for errors from before the daemon started. */
void health_is_unannounced(struct small_cluster *cluster, node_id_t node, const char *letters);
void reader_health_is(struct small_cluster *cluster, node_id_t node, const char *letters); /* of NAME:read */
void statuses_hang(struct small_cluster *cluster); /* no further query is answered */

/* A helper has loaded the next table, and has not begun to suspend the live one. */
void table_is_loaded(struct small_cluster *cluster, node_id_t node);
void loaded_table_asks(struct small_cluster *cluster, node_id_t node, enum ulog_type type);
void loaded_table_resumes(struct small_cluster *cluster, node_id_t node);

/* The next table helper does nothing, until it is told to report that result. */
void helper_gets_stuck(struct small_cluster *cluster);
void restack_is_stuck(struct small_cluster *cluster, bool stuck); /* each that reloads the top device */
void only_stop_plans_work(struct small_cluster *cluster, node_id_t node); /* there; NODE_NONE ends that */

void node_lacks_dm_switch(struct small_cluster *cluster, node_id_t node); /* NODE_NONE: none does */
void stuck_helper_ends(struct small_cluster *cluster, node_id_t node, int error);
struct table_plan last_plan_of(struct small_cluster *cluster, node_id_t node);

/* The write shortcut of a node's kernel. A test sets what the next helpers report. */
struct shortcut_state {
	struct route_runs route;
	unsigned patience_ms; /* of the last change */
	int error;
	bool has_failed_write;
	struct route_runs written;
};
struct shortcut_state *shortcut_of(struct small_cluster *cluster, node_id_t node);

/* Somebody writes to that region, which lingers, each time the node's mirror is suspended; and how often writers got an error. */
void writes_meet_suspends(struct small_cluster *cluster, node_id_t node, region_t region);
void write_fails(struct small_cluster *cluster, node_id_t node,
		 unsigned leg); /* of that kernel, on one leg */
unsigned errors_of_writers(struct small_cluster *cluster, node_id_t node);

bool has_device(struct small_cluster *cluster, node_id_t node); /* NAME itself */
luid_t table_of(struct small_cluster *cluster, node_id_t node); /* the one that its mirror has now */
void devices_are_suspended(struct small_cluster *cluster,
			   node_id_t node); /* by a helper, until its next plan */
void mirror_is_suspended(struct small_cluster *cluster, node_id_t node); /* likewise, but not its legs */
/* Like mirror_is_suspended(), but the service note shows that no stop has begun. */
void reload_is_interrupted(struct small_cluster *cluster, node_id_t node);
bool leg_is_suspended(struct small_cluster *cluster, node_id_t node, unsigned leg);

/* Let that time pass, in small steps, or until nothing is to be done. */
void pass_ms(struct small_cluster *cluster, uint64_t ms);

/* What a reader of the disks alone would find. */
struct slot_header header_on_disk(const struct small_cluster *cluster, unsigned leg, node_id_t node);
bool marked_on_disk(const struct small_cluster *cluster, unsigned leg, node_id_t node, region_t region);
bool dirty_on_disk(const struct small_cluster *cluster, unsigned leg, node_id_t node, region_t region);
struct superblock label_on_disk(const struct small_cluster *cluster, unsigned leg);
uint8_t *metadata_on_disk(struct small_cluster *cluster, unsigned leg);
uint8_t *data_on_disk(struct small_cluster *cluster, unsigned leg, region_t region);

/* On its disks. A search by name finds the first mirror with that name that is not hidden, and also sees mirror 0 unless it is. */
void mirror_is_renamed(struct small_cluster *cluster, unsigned index, const char *name);
void mirror_is_hidden(struct small_cluster *cluster, unsigned index, bool is_hidden);

/* As mirrorlogctl writes it to a blank superblock area. */
void label_write(const struct superblock *label, uint8_t *disk);

/* Each leg has one snapshot. It can appear on all nodes as a further device, or take the leg's place on one node. */
void snapshot_take(struct small_cluster *cluster, unsigned leg);
void snapshot_restore(struct small_cluster *cluster, unsigned leg);
void snapshot_appears(struct small_cluster *cluster, unsigned leg);
void snapshot_vanishes(struct small_cluster *cluster, unsigned leg);
void snapshot_replaces_leg(struct small_cluster *cluster, unsigned leg, node_id_t node);

/* What programs on that node read: it comes from the leg that its table lists first. */
const uint8_t *data_read_by(struct small_cluster *cluster, node_id_t node, region_t region);
leg_set_t legs_read_by(struct small_cluster *cluster, node_id_t node);

/* A block of block_is_bad() becomes readable when a merge rewrites it. */
void bad_blocks_are_repairable(struct small_cluster *cluster);

/* Copies are held back until told to go on, or only those that have begun. */
void copies_wait(struct small_cluster *cluster, bool wait);
void copies_end(struct small_cluster *cluster);

/* What is written to the disks gets no answer until told to go on. */
void writes_wait(struct small_cluster *cluster, bool wait);
void writes_of_node_wait(struct small_cluster *cluster, node_id_t node); /* only what that node writes */
void next_write_waits(struct small_cluster *cluster, node_id_t node,
		      unsigned leg); /* only one, to that leg */
/* The same from the node's next superblock on, so the heartbeats before that one complete. */
void writes_wait_from_superblock(struct small_cluster *cluster, node_id_t node);
void writes_wait_from_decision(struct small_cluster *cluster, node_id_t node); /* that begins an epoch */
void writes_end_in_errors(struct small_cluster
			      *cluster); /* those that wait, on their first disk, and yet it has them */

/* The write caches take long, until flushes_end(). */
void flushes_wait(struct small_cluster *cluster, bool wait);
void flushes_end(struct small_cluster *cluster);

/* The next flush of this node fails, on that leg. */
void flush_fails(struct small_cluster *cluster, node_id_t node, unsigned leg);

/* Helpers take long with their last step: the mirror has its new table, and no leg is suspended yet. */
void tables_wait(struct small_cluster *cluster, bool wait);
void tables_of_node_wait(struct small_cluster *cluster, node_id_t node);

/* Searches for disks take long: each reads all disks of the host. */
void searches_wait(struct small_cluster *cluster, bool wait);
void searches_hang(struct small_cluster *cluster); /* those that wait go on waiting, and no others */
void searches_end(struct small_cluster *cluster);  /* those that have begun */

/* Reads from that leg get no answer until reads_wait(..., false). */
void reads_wait(struct small_cluster *cluster, unsigned leg, bool wait);
void reads_hang(struct small_cluster *cluster,
		unsigned leg);				 /* those that wait go on waiting, and no others */
void reads_end_in_errors(struct small_cluster *cluster); /* those that wait */

/* Headers that the node reads come late. */
void headers_wait(struct small_cluster *cluster, node_id_t node);
void headers_come(struct small_cluster *cluster); /* those that were read so far */

/* Likewise labels. */
void labels_wait(struct small_cluster *cluster, node_id_t node);
void heartbeats_wait(struct small_cluster *cluster, node_id_t node); /* its reads, until labels_come() */
void labels_come(struct small_cluster *cluster);

const char *warnings_of(struct small_cluster *cluster, node_id_t node);	   /* the first 4 KiB, with errors */
const char *last_error_of(struct small_cluster *cluster, node_id_t node);  /* that its daemon has logged */
const char *last_answer_of(struct small_cluster *cluster, node_id_t node); /* to a command */
enum result_code last_result_of(struct small_cluster *cluster, node_id_t node); /* its code */

enum member_role role_of(struct small_cluster *cluster, node_id_t node); /* that it has broadcast last */

uint64_t *machine_id_of(struct small_cluster *cluster, node_id_t node); /* for its next daemon */
uint64_t cluster_now_ns(const struct small_cluster *cluster);
struct core *core_of(struct small_cluster *cluster, node_id_t node);
struct core_status *status_of(struct small_cluster *cluster, node_id_t node); /* see core_status_new() */

/* The status of the first mirror. */
static inline struct status_mirror status_on(struct small_cluster *cluster, node_id_t node)
{
	struct core_status *status = status_of(cluster, node);
	struct status_mirror mirror = status->mirrors[0];

	core_status_free(status);
	return mirror;
}

/* What all nodes have done since the cluster began, by enum effect_type. */
struct work {
	uint64_t effects[EFFECT_ANSWER + 1];
	uint64_t io_bytes;		   /* of EFFECT_READ, and of EFFECT_WRITE for each disk */
	uint64_t copied_bytes[LEGS][LEGS]; /* by source and target, without mere comparisons */
	uint64_t merged_bytes[LEGS];	   /* that merges have written */
};
struct work work_of(const struct small_cluster *cluster);

#endif
