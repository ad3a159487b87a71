/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes, copies, deaths and restarts: one region of a mirror with two good legs.
 *
 * Each node has an area on the disks, which it alone writes: a mark (it may be writing), dirt (the legs may differ, and it
 * will copy), a lock (it copies), its life, and the lives that it has adopted. Searched is every order of the steps below.
 * Two things must always hold: no copy runs beside a write, and where the legs differ the disks say so. And when the
 * applications stop, everything is copied and nobody waits.
 *
 * `check` reads the lines that begin with "rule", and leaves out one after the other: each time something must break.
 *
 * rule MARK_FIRST      a write reads the locks only after its mark is durable
 * rule LOCK_FIRST      a copy reads the marks only after its lock is durable
 * rule OWN_COUNTS      a node does not copy where it has a mark itself
 * rule HELD_STAYS      a new daemon drops no mark that it has found, before the table of its kernel was replaced
 * rule ASKS_AGAIN      a new daemon reads the locks before it lets a write go on in a mark that it has found
 * rule OLD_IS_DIRT     marks of a former life become dirt before the header names a new life
 * rule NEW_LIFE        each activation draws a new life
 * rule DIRT_FIRST      an adopter notes a life as adopted only after its marks and dirt are durable in the own dirt
 * rule SILENT_LIVES    a silent node is not dead
 * rule AGAIN_STAYS     what becomes dirt after a copy stays when the dirt that was copied is cleared
 * rule REPEATS_READ    a node that repeats another's note names the life that it has read there, not the current one
 */
#ifndef NODES
#define NODES 2
#endif
#ifndef CRASHES
#define CRASHES 1 /* of nodes */
#endif
#ifndef KILLS
#define KILLS 1 /* of daemons */
#endif
#ifndef REPEATS
#define REPEATS 0 /* 1: the third node does nothing but repeat a note */
#endif

#define NOBODY NODES

mtype = { IDLE, ASKS, HELD };			      /* what the kernel has to do with the region */
mtype = { NOTHING, MARKED };			      /* how far the daemon is with the kernel's question */
mtype = { RESTS, LOCKED, COPIES, COPIED };	      /* the copier */
mtype = { OFF, BOOTED, SETTLED, ENTERED, ACTIVE };    /* the life of the mirror on a node */

typedef Node {
	mtype life;
	mtype kernel;
	bool writing;	 /* a write is under way to both legs */
	bool daemon;	 /* the daemon runs */
	mtype question;
	bool checked;	 /* the locks were read since the mark was set: the next write there costs nothing */
	bool found;	 /* the mark is of a former daemon: the kernel may hold the region */
	mtype copier;
	bool copied;	 /* since its dirt was set; it is cleared after a flush */
	byte looked;	 /* whose area was read, one bit a node */
	byte adopts;	 /* whose life is being adopted */
	byte adopted_life;
	byte read;	 /* 1: the marks of it, 2: its dirt, too, 3: it is noted as adopted */
	bool got;	 /* ... and something was set there */
};

/* On the disks. */
typedef Area {
	bool mark, dirt, lock;
	byte life;
	byte adopted[NODES]; /* life + 1; 0: none */
};

Node node[NODES];
Area area[NODES];
bool differ = true; /* the legs are different, and no write that is under way explains it */
bool stopped;	    /* no more writes and no more faults */
byte crashes, kills;

#define BIT(n)	      (1 << (n))
#define ALL_OTHERS(i) ((BIT(NODES) - 1) & ~BIT(i))

/* What others have noted of the life that stands in the area of n. */
#if NODES == 2
#define ADOPTED(n) (area[1 - (n)].adopted[n] == area[n].life + 1)
#else
#define ADOPTED(n) (area[((n) + 1) % 3].adopted[n] == area[n].life + 1 || area[((n) + 2) % 3].adopted[n] == area[n].life + 1)
#endif

/* Fenced, or booted again: the life that stands in the area of n is over. */
#define DEAD(n)	  (node[n].life == OFF || node[n].life == BOOTED || node[n].life == SETTLED || (!SILENT_LIVES && !node[n].daemon))
#define SERVES(i)   (node[i].daemon && node[i].life == ACTIVE)
#define KNOWN(n)    (!ADOPTED(n) && (area[n].mark || area[n].dirt))
#if NODES == 2
#define SOMEBODY_KNOWS (KNOWN(0) || KNOWN(1))
#define SOMEBODY_WRITES (node[0].writing || node[1].writing)
#define SOMEBODY_COPIES (node[0].copier == COPIES || node[1].copier == COPIES)
#else
#define SOMEBODY_KNOWS (KNOWN(0) || KNOWN(1) || KNOWN(2))
#define SOMEBODY_WRITES (node[0].writing || node[1].writing || node[2].writing)
#define SOMEBODY_COPIES (node[0].copier == COPIES || node[1].copier == COPIES || node[2].copier == COPIES)
#endif

inline dirty(i)
{
	area[i].dirt = true;
	node[i].copied = node[i].copied && !AGAIN_STAYS
}

inline must_hold()
{
	assert(!(SOMEBODY_WRITES && SOMEBODY_COPIES)); /* a copy and a write at once */
	assert(!differ || SOMEBODY_KNOWS)	       /* the legs differ, and nothing on the disks says so */
}

inline forget_daemon(i)
{
	node[i].daemon = false;
	node[i].question = NOTHING;
	node[i].checked = false;
	node[i].found = false;
	node[i].looked = 0;
	node[i].copied = false;
	node[i].adopts = NOBODY;
	node[i].adopted_life = 0;
	node[i].read = 0;
	node[i].got = false
}

proctype machine(byte i)
{
	byte n;

end:
	do
	/* --- the kernel --- */
	:: d_step { node[i].life == ACTIVE && node[i].kernel == IDLE && !stopped ->
		printf("node %d: an application writes, the kernel asks\n", i);
		node[i].kernel = ASKS }
	:: d_step { node[i].kernel == HELD && !node[i].writing && !stopped ->
		printf("node %d: the kernel writes to both legs\n", i);
		node[i].writing = true; must_hold() }
	:: d_step { node[i].writing -> node[i].writing = false; printf("node %d: the write has ended\n", i) }
	:: d_step { node[i].kernel == HELD && !node[i].writing && node[i].daemon ->
		printf("node %d: the kernel clears the region\n", i);
		node[i].kernel = IDLE; node[i].found = false }

	/* --- a write, as the daemon answers it --- */
	:: d_step { SERVES(i) && node[i].kernel == ASKS && area[i].mark && (node[i].checked || !ASKS_AGAIN) &&
		    node[i].question == NOTHING ->
		printf("node %d: the mark lingers: the write begins at once\n", i);
		node[i].kernel = HELD }
	:: d_step { SERVES(i) && node[i].kernel == ASKS && node[i].question == NOTHING && !node[i].checked &&
		    node[i].copier == RESTS ->
		if
		:: MARK_FIRST -> area[i].mark = true; printf("node %d: its mark is durable\n", i)
		:: else
		fi;
		node[i].question = MARKED; node[i].looked = 0 }
	:: d_step { node[i].question == MARKED && node[i].looked != ALL_OTHERS(i) ->
		n = 0;
		do
		:: n == i || (node[i].looked & BIT(n)) -> n++
		:: else -> break
		od;
		if
		:: area[n].lock && !ADOPTED(n) ->
			printf("node %d: node %d has a lock there: the write waits\n", i, n);
			node[i].question = NOTHING; node[i].looked = 0
		:: else -> printf("node %d: no lock of node %d\n", i, n); node[i].looked = node[i].looked | BIT(n)
		fi;
		n = 0 }
	:: d_step { node[i].question == MARKED && node[i].looked == ALL_OTHERS(i) ->
		printf("node %d: the write may begin\n", i);
		area[i].mark = true; node[i].checked = true; node[i].kernel = HELD; node[i].question = NOTHING;
		node[i].looked = 0 }

	/* --- a mark that nobody holds leaves --- */
	:: d_step { SERVES(i) && area[i].mark && node[i].question == NOTHING && (!node[i].found || !HELD_STAYS) &&
		    (node[i].kernel != HELD || (node[i].found && !HELD_STAYS)) ->
		printf("node %d: drops its mark\n", i);
		area[i].mark = false; node[i].checked = false; must_hold() }
	:: d_step { SERVES(i) && node[i].found && !node[i].writing && node[i].question == NOTHING ->
		printf("node %d: replaces its table: nothing is held any more\n", i);
		node[i].found = false;
		if
		:: node[i].kernel == HELD -> node[i].kernel = IDLE
		:: else
		fi }

	/* --- a copy --- */
	:: d_step { SERVES(i) && area[i].dirt && !node[i].copied && node[i].copier == RESTS && node[i].question == NOTHING &&
		    node[i].adopts == NOBODY && (!area[i].mark || !OWN_COUNTS) ->
		if
		:: LOCK_FIRST -> area[i].lock = true; printf("node %d: its lock is durable\n", i)
		:: else
		fi;
		node[i].copier = LOCKED; node[i].looked = 0 }
	:: d_step { node[i].daemon && node[i].copier == LOCKED && node[i].looked != ALL_OTHERS(i) ->
		n = 0;
		do
		:: n == i || (node[i].looked & BIT(n)) -> n++
		:: else -> break
		od;
		if
		:: area[n].mark && !ADOPTED(n) ->
			printf("node %d: node %d has a mark there: unlocks\n", i, n);
			area[i].lock = false; node[i].copier = RESTS; node[i].looked = 0
		:: else -> printf("node %d: no mark of node %d\n", i, n); node[i].looked = node[i].looked | BIT(n)
		fi;
		n = 0 }
	:: d_step { node[i].daemon && node[i].copier == LOCKED && node[i].looked == ALL_OTHERS(i) ->
		printf("node %d: copies\n", i);
		area[i].lock = true; node[i].copier = COPIES; node[i].looked = 0; must_hold() }
	:: d_step { node[i].copier == COPIES ->
		printf("node %d: the copy is complete\n", i);
		differ = false;
		if
		:: node[i].daemon -> node[i].copier = COPIED
		:: else -> node[i].copier = RESTS /* of a daemon that has died since */
		fi }
	:: d_step { node[i].copier == COPIED ->
		printf("node %d: unlocks\n", i);
		area[i].lock = false; node[i].copied = true; node[i].copier = RESTS }
	:: d_step { node[i].copied ->
		printf("node %d: clears the dirt that it has copied\n", i);
		area[i].dirt = false; node[i].copied = false; must_hold() }

	/* --- adoption: first the marks and the dirt, durably; then the note --- */
	:: d_step { SERVES(i) && node[i].adopts == NOBODY && node[i].copier == RESTS ->
		n = 0;
		do
		:: n < NODES && (n == i || !DEAD(n) || ADOPTED(n) || (!area[n].mark && !area[n].dirt)) -> n++
		:: else -> break
		od;
		if
		:: n < NODES ->
			node[i].adopts = n; node[i].adopted_life = area[n].life; node[i].read = 1;
			node[i].got = area[n].mark;
			printf("node %d: node %d is dead: reads its marks\n", i, n)
		:: else
		fi;
		n = 0 }
	:: d_step { node[i].daemon && node[i].read == 1 ->
		printf("node %d: reads its dirt\n", i);
		node[i].got = node[i].got || area[node[i].adopts].dirt;
		node[i].read = 2;
		if
		:: DIRT_FIRST && node[i].got -> dirty(i); printf("node %d: it is durable in its own dirt\n", i)
		:: else
		fi }
	:: d_step { node[i].daemon && node[i].read == 2 ->
		printf("node %d: notes that life of node %d as adopted\n", i, node[i].adopts);
		area[i].adopted[node[i].adopts] = node[i].adopted_life + 1; node[i].read = 3; must_hold() }
	:: d_step { node[i].daemon && node[i].read == 3 ->
		if
		:: node[i].got -> dirty(i)
		:: else
		fi;
		node[i].adopts = NOBODY; node[i].adopted_life = 0; node[i].read = 0; node[i].got = false }

	/* --- a node comes back --- */
	:: d_step { node[i].life == OFF -> node[i].life = BOOTED; node[i].daemon = true; printf("node %d: boots\n", i) }
	:: d_step { node[i].life == BOOTED && node[i].daemon ->
		if
		:: OLD_IS_DIRT && area[i].mark -> dirty(i); printf("node %d: its old mark is dirt\n", i)
		:: else
		fi;
		node[i].life = SETTLED }
	:: d_step { node[i].life == SETTLED && node[i].daemon ->
		printf("node %d: its header names a new life\n", i);
		area[i].lock = false; node[i].life = ENTERED;
		if
		:: NEW_LIFE -> area[i].life++
		:: else
		fi;
		must_hold() }
	:: d_step { node[i].life == ENTERED && node[i].daemon ->
		printf("node %d: clears its old mark, and is active\n", i);
		area[i].mark = false; node[i].life = ACTIVE; must_hold() }

	/* --- a daemon comes back, after all I/O of the former one has ended --- */
	:: d_step { !node[i].daemon && node[i].life != OFF && node[i].copier != COPIES ->
		printf("node %d: the next daemon starts\n", i);
		node[i].daemon = true; area[i].lock = false; node[i].found = area[i].mark }

	/* --- faults --- */
	:: d_step { node[i].daemon && kills < KILLS && !stopped ->
		printf("node %d: THE DAEMON DIES\n", i);
		kills++; forget_daemon(i);
		if
		:: node[i].copier != COPIES -> node[i].copier = RESTS
		:: else
		fi }
	:: d_step { node[i].life != OFF && crashes < CRASHES && !stopped ->
		printf("node %d: THE NODE DIES\n", i);
		crashes++; forget_daemon(i);
		differ = differ || node[i].writing;
		node[i].life = OFF; node[i].kernel = IDLE; node[i].writing = false; node[i].copier = RESTS; must_hold() }
	:: d_step { i == 0 && !stopped -> stopped = true; printf("applications and faults stop\n") }

	:: timeout ->
		assert(!differ && !area[i].dirt && node[i].kernel != ASKS); /* somebody waits for ever */
		break
	od
}

#if REPEATS
/* A voter for `good` (LEG-CHANGES). Its write may come at any time after its read. */
proctype repeater()
{
	byte note;

end:	d_step { ADOPTED(0) -> note = area[0].life + 1 }
	d_step { printf("node 2: repeats the note about node 0\n");
		area[2].adopted[0] = (REPEATS_READ -> note : area[0].life + 1); must_hold() }
}
#endif

init
{
	d_step {
		byte k = 0;
		do
		:: k < NODES -> node[k].life = ACTIVE; node[k].daemon = true; node[k].kernel = IDLE;
			node[k].question = NOTHING; node[k].copier = RESTS; node[k].adopts = NOBODY; k++
		:: else -> break
		od;
		k = 0; area[0].dirt = true
	}
	atomic {
		run machine(0); run machine(1);
#if REPEATS
		run repeater()
#elif NODES == 3
		run machine(2)
#endif
	}
}
