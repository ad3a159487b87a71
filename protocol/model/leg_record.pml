/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record of legs (rule 20 of protocol/EXTERNAL): three disks, two regions and one log device. The owner loads any sequence of
 * tables with two or three of the disks, in any order. An activation can end at any step, so also by a crash between the writes
 * of the bitmap and the header. A foreign writer, such as the kernel's `disk` log, runs the mirror in between: it preserves the
 * record, but stores the exact region count. Legs fail, also together with the log device. The owner may then write to the
 * remaining leg through a linear table, or to either leg if both have failed, and a failed leg may return under a new identity.
 *
 * Invariants:
 *   1  No region is in sync while a listed leg lacks its data.
 *   2  A table that lists a leg which the owner knows as complete is accepted only if its first leg lacks nothing.
 *   3  A table whose first leg the owner knows as complete is not refused, even if that leg has migrated to a new identity,
 *      unless that leg has failed and the start is broken.
 *
 * The owner knows a leg as complete if it was the source, or was listed when the status showed the full count. A table without a
 * complete leg makes its first leg's content the mirror's data.
 *
 * The record cannot help in these cases, so the owner avoids them: a wrong table while the record is void, and a first leg that
 * is an old member which a void record has forgotten (FORGOTTEN=1), or a linear table without a failure (LINEAR=1). Not
 * modelled: disks without an identity, `nosync`, LVM's exemption, changes of size, and the announcement of a pending resync
 * (pending_resync.pml).
 *
 * rule NEW_IS_DUE   a further leg that is unknown or was removed makes all regions due
 * rule FIRST_IS_DUE so does such a first leg, unless a sample has matched a complete leg
 * rule REMEMBERS    the record keeps the removed legs
 * rule REFUSES      a first leg that is incomplete or removed is refused beside a complete one
 * rule SAMPLES      so is an unknown first leg that differs from the complete one
 * rule MIGRATES     ... but no other unknown first leg
 * rule BITS_FIRST   the dirty bits are stored before the record
 * rule RECORD_FIRST the record is stored before any write
 * rule SEALED       a record counts only while the header has the sealed count
 * rule DOUBTS       without a record, further legs are complete only if all bits are clean
 * rule COUNT_WAITS  the full count waits until the record calls the legs complete
 * rule OUTDATES     before a write to one leg alone, the first leg or the further ones are recorded as incomplete
 * rule KEEPS_ONE    ... and if that is a further leg, all the others are
 * rule FLAGS        the record lists the failed legs
 * rule NOTES        the pending resync lists them if the log device has failed
 * rule RECOPIES     after a broken start, a failed leg makes all regions due
 * rule DISTRUSTS    ... and is refused as the first leg
 * rule EVEN_ALL     ... even if all legs have failed
 * rule SUSPECTS     ... and so is an unknown first leg, which may be the failed one
 * rule UNREAD       ... and any first leg while the log device cannot be read
 */
#ifndef FORGOTTEN
#define FORGOTTEN 0
#endif
#ifndef LINEAR
#define LINEAR 0
#endif

#define BIT(x)	     (1 << (x))
#define ALL	     3 /* both regions */
#define EACH(d)	     for (d : 0 .. 2)
#define HAS(mask, d) ((mask) >> (d) & 1)
/* The regions that all these disks have. */
#define COMMON(legs) ((HAS(legs, 0) -> data[0] : ALL) & (HAS(legs, 1) -> data[1] : ALL) & (HAS(legs, 2) -> data[2] : ALL))

byte data[3];		/* the regions in which a disk has the mirror's data */
byte used = 1;		/* the disks that have been in a table. A sample cannot tell them from a complete leg */
byte trusted = 1;	/* the disks that the owner knows as complete */
byte forgotten;
byte faulty;		/* the legs that the owner has seen fail since it last loaded a table */
bool is_broken;		/* no table of the log is loaded */
byte noted;		/* the failed legs in the node's pending resync */

/* The log device. A disk in none of the three sets is unknown. */
byte dirty = ALL, complete, incomplete, removed, failed;
bool is_sealed;

/* The activation. */
byte legs, first, to_dirty, to_complete;
bool has_record, has_failed;

hidden byte d, known, sound, listed, doubted;
hidden int is_valid, is_unknown, is_refused, is_distrusted;

#define is_running (legs && (has_record || !RECORD_FIRST) && !to_dirty && !has_failed)

inline stop() { legs = 0; first = 0; to_dirty = 0; to_complete = 0; has_record = false; has_failed = false }

/* A write changes part of a region, so a leg that lacked the region still lacks it. */
inline write(r, targets)
{
	dirty = dirty | BIT(r);
	EACH(d) { data[d] = (HAS(targets, d) -> data[d] : data[d] & ~BIT(r)) }
	trusted = trusted & (targets)
}

/* The owner avoids what the record cannot know. */
#define may_load(f, set) (!legs && (is_sealed || HAS(trusted, f) && (COMMON(set) | dirty) == ALL) && \
			  (!HAS(forgotten, f) || FORGOTTEN || data[f] == ALL))

inline load(f, set, migrated)
{
	d_step {
		may_load(f, set) && (!migrated || HAS(trusted | (failed | noted) & complete & is_broken * 7, f)) ->
		is_valid = is_sealed || !SEALED && complete;
		known = (is_valid -> (complete | incomplete | removed) & ~(migrated << f) : 0);
		listed = known & ~removed;
		sound = known & complete & set;
		is_unknown = !HAS(known, f);
		is_refused = sound && !HAS(sound, f) && (is_unknown -> SAMPLES && !HAS(used, f) || !MIGRATES : REFUSES);
		doubted = (is_broken && (EVEN_ALL || (failed | noted) != (complete | incomplete)) -> failed | noted : 0);
		is_distrusted = DISTRUSTS && HAS(doubted, f) && (SUSPECTS || !migrated);
		if
		:: is_refused || is_distrusted -> assert(!HAS(trusted, f) || is_distrusted)
		:: else ->
			assert(data[f] == ALL || !(trusted & set));
			legs = set; first = f; faulty = 0;
			to_dirty = is_valid && (NEW_IS_DUE && set & ~BIT(f) & ~listed || FIRST_IS_DUE && !HAS(listed, f) && !sound);
			to_dirty = to_dirty || RECOPIES && doubted & set;
			to_complete = (is_valid -> sound & ~doubted | BIT(f) : (dirty && DOUBTS -> BIT(f) : set))
		fi
	}
}

#define EACH_TABLE(step, f, a, b) \
	:: step(f, (BIT(f) | BIT(a))) :: step(f, (BIT(f) | BIT(b))) :: step(f, 7)
#define EACH_ORDER(step) EACH_TABLE(step, 0, 1, 2) EACH_TABLE(step, 1, 0, 2) EACH_TABLE(step, 2, 0, 1)
#define load_plain(f, set)    load(f, set, 0)
#define load_migrated(f, set) load(f, set, 1)

/* Without the record, all regions are copied from the first leg. */
inline load_unread(f, set)
{
	d_step { may_load(f, set) && is_broken -> assert(UNREAD || data[f] == ALL || !(trusted & set)) }
}

/* The foreign writer gets a right table, with `sync` if needed. It completes the resync, and writes both regions. */
inline run_foreign(f, set)
{
	d_step {
		!legs && HAS(trusted, f) -> is_sealed = false; dirty = 0; trusted = set;
		EACH(d) { data[d] = HAS(set, d) * ALL }
		used = used | set; forgotten = 0; failed = 0; noted = 0; faulty = 0
	}
}

inline resync(r)
{
	d_step {
		is_running && has_record && HAS(dirty, r) -> dirty = dirty & ~BIT(r);
		EACH(d) { data[d] = data[d] | HAS(legs, d) << r }
		skip
	}
}

/* A lenient table writes region 0 to the leg `kept` alone (lenient.pml). */
inline write_alone(kept)
{
	d_step {
		is_running && has_record && HAS(legs & complete, kept) ->
		sound = (!OUTDATES -> complete : (kept == first || KEEPS_ONE -> BIT(kept) : complete & ~BIT(first)));
		incomplete = legs & ~sound; complete = sound; has_failed = true;
		trusted = BIT(kept); write(0, BIT(kept))
	}
}

inline fail(leg, with_log)
{
	d_step {
		HAS(legs, leg) && has_record && !to_dirty -> has_failed = true; faulty = faulty | BIT(leg);
		failed = failed | (FLAGS && !with_log) << leg; noted = noted | (NOTES && with_log) << leg
	}
}

/* No mirror table has only one leg, so the owner goes on without the log. */
inline write_linear(kept)
{
	d_step {
		!legs && is_sealed && HAS(trusted & complete, kept) && (LINEAR || !((complete | incomplete) & ~BIT(kept) & ~faulty)) ->
		EACH(d) { data[d] = (d == kept -> data[d] : 0) }
		trusted = BIT(kept); is_broken = true
	}
}

init
{
	data[0] = ALL;
	do
	EACH_ORDER(load_plain)
	EACH_ORDER(load_migrated)
	EACH_ORDER(load_unread)
	EACH_ORDER(run_foreign)
	:: d_step { to_dirty -> dirty = ALL; to_dirty = 0 }
	:: d_step { /* the header with the record */
		legs && !has_record && (!to_dirty || !BITS_FIRST) ->
		forgotten = (is_sealed -> forgotten : used) & ~legs; used = used | legs;
		removed = (REMEMBERS && is_sealed -> (complete | incomplete | removed) & ~legs : 0);
		complete = to_complete; incomplete = legs & ~complete; is_sealed = true; has_record = true; to_complete = 0;
		failed = (failed | noted) & legs; noted = 0; is_broken = false;
		EACH(d) { data[d] = (d == first -> data[d] : data[d] & data[first]) }
		data[first] = ALL; trusted = trusted & complete | BIT(first)
	}
	:: d_step { is_running -> assert((COMMON(legs) | dirty) == ALL) }
	:: d_step { is_running -> write(0, legs) }
	:: d_step { is_running -> write(1, legs) }
	:: resync(0)
	:: resync(1)
	:: write_alone(0)
	:: write_alone(1)
	:: write_alone(2)
	:: fail(0, 0) :: fail(1, 0) :: fail(2, 0)
	:: fail(0, 1) :: fail(1, 1) :: fail(2, 1)
	:: d_step { is_running && has_record && !dirty -> complete = legs; incomplete = 0; failed = 0 }
	:: d_step { is_running && has_record && !dirty && (!incomplete || !COUNT_WAITS) -> trusted = legs } /* the full count */
	:: write_linear(0) :: write_linear(1) :: write_linear(2)
	:: d_step { !legs -> is_broken = true }
	:: d_step { legs -> stop() }
	od
}
