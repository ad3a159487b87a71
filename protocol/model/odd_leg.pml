/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One block on three legs, of which leg 0 is the source at first. Either one leg is damaged silently, or a node dies during a
 * write. Meanwhile the legs are verified, repaired and resynced, one may fail, and the power may be cut at any time.
 *
 * Safety: once a verify has recorded the damage, no sound leg gets the damaged data, and the odd leg does not become the source.
 * Without damage, the source never goes back to older data.
 *
 * A copy excludes writes (copy.pml), and recording a flaw is one step (leg_sets.pml).
 *
 * rule SETTLED     a leg is recorded as odd only where no resync is pending
 * rule AVOIDS_ODD  a copy takes the block from a leg that is not recorded as odd
 * rule FLUSH_FIRST a flaw is cleared only after its repair was flushed
 * rule RANKS       the next source is not odd
 */
#define HAS(mask, l) ((mask) >> (l) & 1)
#define FIRST(set)   (HAS(set, 0) -> 0 : (HAS(set, 1) -> 1 : 2))
#define EACH_LEG(step) :: step(0) :: step(1) :: step(2)

mtype = { OLD, NEW, DAMAGED };

mtype data[3] = OLD, flushed[3] = OLD;
byte sync = 7, odd, source;
bool has_fault, pending, was_recorded;

#define WINNER	       (AVOIDS_ODD && HAS(odd, source) -> FIRST(sync & ~odd) : source)
#define IS_OUTVOTED(l) (sync == 7 && data[l] != data[(l + 1) % 3] && data[(l + 1) % 3] == data[(l + 2) % 3])
#define IS_SETTLED(l)  (!HAS(sync, l) || data[l] == data[source] && flushed[l] == data[l])

#define damage(l) d_step { !has_fault -> has_fault = true; data[l] = DAMAGED; flushed[l] = DAMAGED }
#define tear(l)	  d_step { !has_fault -> has_fault = true; pending = true; data[l] = NEW; flushed[l] = NEW }
#define flush(l)  d_step { flushed[l] = data[l] }
#define cut(l)	  d_step { data[l] = flushed[l] }
#define verify(l) d_step { IS_OUTVOTED(l) && (!pending || !SETTLED) -> odd = odd | 1 << l; was_recorded = true }
#define clear(l)  d_step { HAS(odd & sync, l) && data[l] == data[FIRST(sync & ~odd)] && (flushed[l] == data[l] || !FLUSH_FIRST) -> \
	odd = odd & ~(1 << l) }

/* By a resync, or by `verify --repair`. */
inline copy(l)
{
	d_step {
		HAS(sync, l) && (pending || odd) && data[l] != data[WINNER] ->
		assert(!was_recorded || data[WINNER] != DAMAGED);
		assert(l != source || data[l] != NEW);
		data[l] = data[WINNER]
	}
}

inline fail(l)
{
	d_step {
		sync == 7 -> sync = sync & ~(1 << l);
		source = (source != l -> source : FIRST((RANKS -> sync & ~odd : sync)));
		assert(l != 0 || !was_recorded || data[source] != DAMAGED)
	}
}

init
{
	do
	EACH_LEG(damage) EACH_LEG(tear) EACH_LEG(flush) EACH_LEG(cut) EACH_LEG(verify) EACH_LEG(clear) EACH_LEG(copy) EACH_LEG(fail)
	:: d_step { pending = true }
	:: d_step { IS_SETTLED(0) && IS_SETTLED(1) && IS_SETTLED(2) -> pending = false }
	od
}
