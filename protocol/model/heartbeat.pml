/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Heartbeats (../HEARTBEAT): two legs, and up to two nodes that activate the mirror, write to it and deactivate it.
 *
 * The legs are symmetric, so each has one role here. The subject holds the nodes' counts; a snapshot of it is taken at any moment,
 * and is restored at any later moment or given to a joining node. The witness holds the receipts for the subject. Reading each
 * block, checking, writing and acknowledging are separate steps. Nodes crash, the power fails, and a failed write may have
 * reached the disk or only its volatile cache. Leg changes and release 0.2 are left to the simulator and the unit tests.
 *
 * 1. A disk that was neither rolled back nor cloned is never rejected.
 * 2. Two nodes never use different disks as the subject.
 * 3. No check that begins after a rollback passes if the rollback has lost a write, and one of these holds:
 *    a. the checking node, since its activation, got an acknowledgement for a heartbeat that the rollback has lost;
 *    b. some node got one, and then completed a heartbeat on the witness;
 *    c. the snapshot is older than the writer's activation;
 *    d. the writer deactivated the mirror before the rollback;
 *    e. the other node got one as in a, and has rejected the disk while the checking node was using it.
 *    Cases c and d assume that no write has failed: a snapshot may contain the heartbeat that is then repeated.
 *    Everything else is the detection window.
 *
 * One assumption is made about the cache: it holds no failed write of a node when that node activates the mirror again.
 *
 * rule TWO_BLOCKS       heartbeats alternate between two blocks, and a gap between them is a fault
 * rule LONE_IS_FIRST    a heartbeat without a predecessor is a fault, unless it is the node's first
 * rule CHECK_BETWEEN    a node checks the disk between any two of its writes
 * rule RECEIPT_ON_ACK   a receipt is recorded only after the disk has acknowledged the write
 * rule REPEAT_FAILED    a heartbeat whose write has failed is repeated with the same count
 * rule SECOND_READ      a fault counts only when the next read shows the same blocks
 * rule FIRST_TWO        data is written only after the witness has a receipt from this activation
 * rule FINAL_TWO        deactivation ends only after the witness has a receipt that is newer than all data
 * rule CHALLENGE        a joiner waits for a new heartbeat of each active node, and checks that its disk has it
 * rule TELLS_PEER       a node that rejects the disk broadcasts its receipt
 */
#ifndef NODES
#define NODES 1
#endif
#ifndef BEATS
#define BEATS 4 /* heartbeats of node 0 */
#endif
#ifndef PEER_BEATS
#define PEER_BEATS 2 /* heartbeats of node 1 */
#endif
#ifndef CRASHES
#define CRASHES 0 /* of one node, or a power cut */
#endif
#ifndef ERRORS
#define ERRORS 0 /* failed writes */
#endif
#ifndef ROLLBACK
#define ROLLBACK 0
#endif
#ifndef CLONE
#define CLONE 0 /* node 1 may find the snapshot in place of the subject */
#endif

#define SUBJECT	 0
#define SNAPSHOT 1
#define NOTHING	 255

#define BLOCK(count)	 (TWO_BLOCKS -> (count) % 2 : 0)
#define ON(disk, n, b)	 counts[(disk) * 4 + (n) * 2 + (b)] /* 0: no heartbeat */
#define MAX(a, b)	 ((a) > (b) -> (a) : (b))
#define SEEN(n, b)	 me.seen[(n) * 2 + (b)]
#define NEWEST(n)	 MAX(SEEN(n, 0), SEEN(n, 1))
#define IS_LONE(n)	 (SEEN(n, 0) == 0 || SEEN(n, 1) == 0)
#define APART(n)	 (SEEN(n, 0) > SEEN(n, 1) + 1 || SEEN(n, 1) > SEEN(n, 0) + 1)
#define HAS_GAP(n)	 (TWO_BLOCKS && APART(n) && (LONE_IS_FIRST || !IS_LONE(n)))
#define WITNESS(n)	 (me.suspect != 0 -> me.owed[n] : witness[n])
#define RECEIPT(n)	 MAX(WITNESS(n), ((n) == id -> me.receipt : me.answer))
#define IS_STALE(n)	 (HAS_GAP(n) || NEWEST(n) < RECEIPT(n))
#define SIGNATURE(n)	 (1 + (n) * 100 + SEEN(n, 0) * 10 + SEEN(n, 1))
#define USES_DISK(n)	 (nodes[n].life == STARTING || nodes[n].life == ACTIVE || nodes[n].life == STOPPING)
#define MAY_BEAT(count)	 ((count) <= (id == 0 -> BEATS : PEER_BEATS))
#define me		 nodes[id]
#define peer		 nodes[1 - id]

mtype = { OFF, JOINING, STARTING, ACTIVE, STOPPING, REJECTED };
mtype = { IDLE, HALF_READ, READ, WRITING, LANDED };
mtype = { UNTOUCHED, TAKEN, RESTORED };

typedef Node {
	mtype life = OFF;
	mtype step = IDLE; /* of the cycle on the subject */
	byte disk;	   /* SUBJECT or SNAPSHOT */
	byte seen[4];	   /* the counts that were read */
	byte suspect;	   /* signature of the fault in the previous read */
	byte owed[2];	   /* the receipts on the witness when that read was repeated */
	byte count;	   /* that is being written */
	byte repeat;	   /* the count whose write has failed */
	byte receipt;	   /* for its own last heartbeat */
	byte carried = NOTHING; /* the receipt that is being written to the witness */

	/* Activation and deactivation. */
	bool cycle_is_new; /* the cycle began in this phase */
	bool first_done;   /* such a cycle has ended */
	bool second_begun; /* after that, a write to the witness has begun */

	/* The challenge. */
	bool waits;   /* for the peer's answer */
	bool answers; /* the cycle began after the peer's challenge */
	byte answer;  /* the peer's count */

	/* Only for the assertions. */
	bool after_snapshot; /* the activation began after the snapshot */
	bool wrote;	     /* data that the snapshot lacks */
	bool landed_lost;    /* the heartbeat in flight has landed, and the snapshot lacks it */
	bool acked_lost;     /* case 3a */
	bool warned;	     /* case 3e */
	bool carries_lost;
	bool must_detect;    /* in this check */
};

Node nodes[2];
byte counts[8];
byte witness[2];	   /* each node's receipt for the subject */
byte durable[4] = NOTHING; /* what a block of the subject holds after a power cut, if that differs */
mtype snapshot = UNTOUCHED;
bool cloned, write_lost, all_must_detect;
byte crashes, errors;
hidden byte i, fault;

inline forget_read(n)
{
	nodes[n].seen[0] = 0;
	nodes[n].seen[1] = 0;
	nodes[n].seen[2] = 0;
	nodes[n].seen[3] = 0;
	nodes[n].owed[0] = 0;
	nodes[n].owed[1] = 0
}

inline end_cycle(n)
{
	nodes[n].step = IDLE;
	nodes[n].count = 0;
	nodes[n].cycle_is_new = false;
	nodes[n].answers = false;
	nodes[n].landed_lost = false;
	nodes[n].must_detect = false;
	forget_read(n)
}

inline begin_phase(n, phase)
{
	nodes[n].life = phase;
	nodes[n].cycle_is_new = false;
	nodes[n].first_done = false;
	nodes[n].second_begun = false
}

/* The node leaves the group, and forgets everything. */
inline stop(n)
{
	end_cycle(n);
	begin_phase(n, OFF);
	nodes[n].suspect = 0;
	nodes[n].repeat = 0;
	nodes[n].receipt = 0;
	nodes[n].carried = NOTHING;
	nodes[n].waits = false;
	nodes[n].answer = 0;
	nodes[n].after_snapshot = false;
	nodes[n].wrote = false;
	nodes[n].acked_lost = false;
	nodes[n].warned = false;
	nodes[n].carries_lost = false;
	nodes[1 - n].waits = false;
	nodes[1 - n].answers = false
}

inline activate(which)
{
	printf("node %d activates with disk %d\n", id, which);
	me.life = JOINING;
	me.disk = which;
	me.waits = CHALLENGE && peer.life != OFF;
	me.after_snapshot = ROLLBACK && snapshot == TAKEN;
	durable[id * 2] = NOTHING;
	durable[id * 2 + 1] = NOTHING
}

inline begin_write()
{
	me.step = WRITING;
	if
	:: !RECEIPT_ON_ACK -> me.receipt = me.count
	:: else
	fi
}

inline check()
{
	fault = (IS_STALE(0) -> SIGNATURE(0) : (IS_STALE(1) -> SIGNATURE(1) : 0));
	printf("node %d checks %d %d and %d %d: fault %d\n", id, SEEN(0, 0), SEEN(0, 1), SEEN(1, 0), SEEN(1, 1), fault);
	if
	:: fault != 0 && (!SECOND_READ || fault == me.suspect) ->
		assert(snapshot == RESTORED || cloned);
		end_cycle(id);
		peer.answer = (TELLS_PEER && USES_DISK(1 - id) -> me.receipt : peer.answer);
		peer.warned = USES_DISK(1 - id) && me.acked_lost;
		me.life = REJECTED
	:: fault != 0 && SECOND_READ && fault != me.suspect ->
		end_cycle(id);
		me.suspect = fault
	:: else ->
		assert(!me.must_detect);
		me.suspect = 0;
		me.life = (me.life == JOINING -> STARTING : me.life);
		assert(!USES_DISK(1 - id) || me.disk == peer.disk);
		me.count = (REPEAT_FAILED && me.repeat != 0 -> me.repeat : NEWEST(id) + 1);
		if
		:: MAY_BEAT(me.count) ->
			begin_write();
			forget_read(id)
		:: else -> end_cycle(id)
		fi
	fi
}

inline land()
{
	printf("disk: heartbeat %d of node %d lands\n", me.count, id);
	ON(me.disk, id, BLOCK(me.count)) = me.count
}

inline fail()
{
	printf("node %d: the write of heartbeat %d fails\n", id, me.count);
	errors++;
	me.repeat = me.count;
	end_cycle(id)
}

inline acknowledge()
{
	printf("node %d: heartbeat %d is acknowledged\n", id, me.count);
	me.receipt = me.count;
	me.repeat = 0;
	me.acked_lost = me.acked_lost || me.landed_lost;
	me.first_done = me.first_done || me.cycle_is_new;
	if
	:: me.answers ->
		peer.answer = me.count;
		peer.waits = false
	:: else
	fi
}

active[NODES] proctype node()
{
	byte id = _pid;

end:	do
	:: d_step { me.life == OFF && !(id == 1 && cloned) -> activate(SUBJECT) }
	:: d_step {
		CLONE && id == 1 && me.life == OFF && snapshot == TAKEN && !cloned ->
		cloned = true;
		activate(SNAPSHOT)
	}

	/* The cycle on the subject. */
	:: d_step {
		me.step == IDLE && (USES_DISK(id) || (me.life == JOINING && !me.waits)) ->
		me.step = HALF_READ;
		me.cycle_is_new = me.life != ACTIVE;
		me.answers = peer.waits;
		me.must_detect = snapshot == RESTORED && write_lost && (all_must_detect || me.acked_lost || me.warned);
		me.owed[0] = (me.suspect != 0 -> witness[0] : 0);
		me.owed[1] = (me.suspect != 0 -> witness[1] : 0);
		SEEN(0, 0) = ON(me.disk, 0, 0);
		SEEN(1, 0) = ON(me.disk, 1, 0)
	}
	:: d_step {
		me.step == HALF_READ ->
		me.step = READ;
		SEEN(0, 1) = ON(me.disk, 0, 1);
		SEEN(1, 1) = ON(me.disk, 1, 1)
	}
	:: d_step { me.step == READ -> check() }
	:: d_step {
		me.step == WRITING ->
		land();
		durable[id * 2 + BLOCK(me.count)] = NOTHING;
		me.step = LANDED;
		me.landed_lost = ROLLBACK && snapshot == TAKEN && me.count > ON(SNAPSHOT, id, BLOCK(me.count))
	}
	:: d_step { me.step == LANDED -> acknowledge(); end_cycle(id) }
	:: d_step { !CHECK_BETWEEN && me.step == LANDED && MAY_BEAT(me.count + 1) -> acknowledge(); me.count++; begin_write() }

	/* The write fails before it lands, after it has landed, or when it is only in the cache. */
	:: d_step { errors < ERRORS && (me.step == WRITING || me.step == LANDED) -> fail() }
	:: d_step {
		errors < ERRORS && me.step == WRITING ->
		durable[id * 2 + BLOCK(me.count)] = ON(SUBJECT, id, BLOCK(me.count));
		land();
		printf("disk: only in the cache\n");
		fail()
	}

	/* A heartbeat on the witness. */
	:: d_step {
		USES_DISK(id) && me.carried == NOTHING && (me.receipt > witness[id] || me.first_done) ->
		me.carried = me.receipt;
		me.carries_lost = me.acked_lost;
		me.second_begun = me.first_done
	}
	:: d_step {
		me.carried != NOTHING ->
		printf("disk: the witness has node %d's receipt for %d\n", id, me.carried);
		witness[id] = me.carried;
		all_must_detect = all_must_detect || me.carries_lost;
		me.carried = NOTHING;
		me.carries_lost = false
	}

	:: d_step {
		me.life == STARTING && (FIRST_TWO -> me.second_begun && me.carried == NOTHING : me.first_done) ->
		begin_phase(id, ACTIVE)
	}
	:: d_step {
		ROLLBACK && me.life == ACTIVE && snapshot == TAKEN && !me.wrote ->
		printf("app writes on node %d\n", id);
		me.wrote = true;
		write_lost = true;
		all_must_detect = all_must_detect || (me.after_snapshot && errors == 0)
	}
	:: d_step { me.life == ACTIVE -> begin_phase(id, STOPPING) }
	:: d_step {
		me.life == STOPPING && me.step == IDLE && me.carried == NOTHING &&
		    (FINAL_TWO -> me.second_begun : me.first_done) ->
		printf("node %d has deactivated\n", id);
		all_must_detect = all_must_detect || (me.wrote && snapshot == TAKEN && errors == 0);
		stop(id)
	}
	:: d_step {
		crashes < CRASHES && me.life != OFF ->
		printf("node %d crashes\n", id);
		crashes++;
		stop(id)
	}
	od
}

active proctype storage()
{
end:	do
	:: d_step {
		(ROLLBACK || CLONE) && snapshot == UNTOUCHED ->
		printf("disk: snapshot\n");
		snapshot = TAKEN;
		for (i : 0 .. 3) {
			counts[4 + i] = counts[i]
		}
		skip
	}
	:: d_step {
		ROLLBACK && snapshot == TAKEN ->
		printf("disk: rollback\n");
		snapshot = RESTORED;
		for (i : 0 .. 3) {
			counts[i] = counts[4 + i];
			counts[4 + i] = 0;
			durable[i] = NOTHING
		}
		skip
	}
	:: d_step {
		crashes < CRASHES ->
		printf("disk: power cut\n");
		crashes++;
		for (i : 0 .. 3) {
			counts[i] = (durable[i] == NOTHING -> counts[i] : durable[i]);
			durable[i] = NOTHING
		}
		stop(0);
		stop(1)
	}
	od
}
