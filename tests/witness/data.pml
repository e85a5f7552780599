/* A spin model of DRBD fencing; see src/heartbeat_model/drbd_fencing. ./model checks it as designed, and once without each rule.
 *
 * Two nodes mirror a disk with `fencing resource-and-stonith`. Any message may be lost, and a node may be promoted whenever its
 * peer is not primary, which is what model.pml guarantees. The checked property is that a primary never lacks an acknowledged
 * write. The witness is that of model.pml: it stores nothing, and knows nothing about DRBD.
 *
 * To keep the states within reach, only node 1 takes over from an expired peer. With SYMMETRIC both do, but no disk is repaired. */
#define X 1			/* the grace period */
#define D 1			/* the length of a promise */
#define WORSE 0			/* the disk is inconsistent or outdated */
#define CONSISTENT 1		/* it has been attached, but has not met its peer since */
#define UP_TO_DATE 2
#define UNKNOWN 0		/* the stances that heartbeats carry */
#define MIRRORED 1
#define ALONE 2
#define ASKING 3		/* this is sent as ALONE */
#define DOWN(x) x = (x > 0 -> x - 1 : 0)
#define MAX(x, y) x = (x > y -> x : y)
#ifdef SYMMETRIC
#define TIMED(i, ticks) (ticks)
#define REPAIRS 0
#else
#define TIMED(i, ticks) (i == 0 -> ticks : 0)
#define REPAIRS 1
#endif

bit  connected = 1;
byte disk[2] = UP_TO_DATE;
bit  primary[2];
bit  alone[2];		/* DRBD's metadata marks the peer as outdated, so it calls no handler */
bit  answer[2];		/* the handler is about to exit with a grant */
bit  lacks[2];		/* the disk lacks an acknowledged write */
bit  target[2];		/* the file in which the surveys record a resynchronization, until the connection has outlasted it */
bit  surveyed[2];	/* a survey has found the disks in sync, and its result is on its way */

byte stance[2], seen[2];	/* the node's own stance, and the last one that it has received */
byte quote[2];		/* the watch that the peer would derive from the stamp that this node quotes */
byte watch[2];		/* the ticks within which this node must learn that the peer has expired */
byte grace[2];		/* the ticks after which a vote outlives the peer's watch */
bit  knows[2];		/* has received a heartbeat of the peer's current request */
bit  acked[2], outlived[2];
byte promise[2];	/* at the witness */

inline take(i, new) { stance[i] = new; acked[i] = 0; outlived[i] = 0; knows[1 - i] = 0; grace[i] = X + 1 }
inline restart(i) {	/* a new daemon: the peer's quotes are worthless */
	take(i, UNKNOWN); seen[i] = UNKNOWN; watch[i] = 0; quote[i] = 0; quote[1 - i] = 0; knows[i] = 0; answer[i] = 0; surveyed[i] = 0
}
inline reset(i) {
	restart(i); primary[i] = 0; connected = 0; target[i] = 0;
	if :: disk[i] != WORSE -> disk[i] = (alone[i] -> UP_TO_DATE : CONSISTENT) :: else fi
}
inline promote(i) { primary[i] = 1; assert(!lacks[i] || (connected && !lacks[1 - i])) }
inline grant(i) {
	take(i, ALONE); answer[i] = 1;
#ifndef OLD_SURVEY
	surveyed[i] = 0
#endif
}

#ifdef UNWATCHED
#define HAS_WATCHED(i) (i == 1)
#else
#define HAS_WATCHED(i) (watch[i] > 0)
#endif
#ifdef STANCE_IGNORED
#define IS_MIRRORED(i) 1
#else
#define IS_MIRRORED(i) (seen[i] == MIRRORED)
#endif
#if defined(PRIMARY_UNCHECKED)
#define IS_UNOPPOSED(i) 1
#elif defined(TARGET_FORGOTTEN)
#define IS_UNOPPOSED(i) (seen[i] != ALONE)
#else
#define IS_UNOPPOSED(i) (seen[i] == MIRRORED || (seen[i] == UNKNOWN && !target[i]))
#endif
#ifdef NO_WAIT
#define HAS_TOLD(i) 1
#else
#define HAS_TOLD(i) (acked[i] || outlived[i])
#endif
#ifdef CONSISTENT_PROMOTED
#define IS_USABLE(i) (disk[i] != WORSE)
#else
#define IS_USABLE(i) (disk[i] == UP_TO_DATE)
#endif
#ifdef NO_FREEZE
#define IS_THAWED(i) 1
#else
#define IS_THAWED(i) alone[i]
#endif
#ifdef RESTART_IGNORED
#define IS_KEPT(i) 1
#else			/* a stance outlasts the peer's restart if the witness has not voted for the peer too late */
#define IS_KEPT(i) (seen[i] == ALONE || promise[1 - i] < watch[i])
#endif
#define ASKS(i) (stance[i] == ASKING && !connected)

active [2] proctype node() {
#define i _pid
#define j (1 - _pid)
	do
	/* DRBD acknowledges a write alone, and changes roles. */
	:: d_step { primary[i] && !connected && disk[i] == UP_TO_DATE && IS_THAWED(i) -> lacks[j] = 1; assert(!primary[j]) }
	:: d_step { connected && !primary[j] && (disk[i] == UP_TO_DATE || seen[i] == ALONE) -> promote(i) }
	:: d_step { !connected && alone[i] && disk[i] == UP_TO_DATE && !primary[j] -> promote(i) }
	:: d_step { answer[i] && !primary[j] -> answer[i] = 0;
		if :: IS_USABLE(i) -> alone[i] = 1; disk[i] = UP_TO_DATE; promote(i) :: else fi }
	:: d_step { primary[i] -> primary[i] = 0 }
	/* The peer's disk fails, and is attached again after the connection was lost. No handler runs for the writes in between. */
	:: d_step { REPAIRS && primary[i] && connected && !alone[i] && !alone[j] -> lacks[j] = 1; connected = 0; disk[j] = CONSISTENT }
	/* A connection makes the kernel ignore a running handler. A resynchronization lasts for a survey and a heartbeat. */
	:: d_step { REPAIRS && !connected && !alone[i] && !alone[j] && !lacks[i] && !lacks[j] ->
		connected = 1; answer[i] = 0; answer[j] = 0; disk[i] = UP_TO_DATE; disk[j] = UP_TO_DATE }
	:: d_step { REPAIRS && !connected && !lacks[i] && !primary[j] && (alone[i] || lacks[j]) ->
		connected = 1; answer[i] = 0; answer[j] = 0; disk[i] = UP_TO_DATE; disk[j] = WORSE; alone[i] = 1; alone[j] = 0;
		take(i, ALONE); surveyed[i] = 0; target[j] = 1; target[i] = 0;
		if :: seen[j] != UNKNOWN -> seen[j] = ALONE :: else fi }
	/* The resynchronization ends. The second time, the source misses that. */
	:: d_step { connected && disk[i] == WORSE -> disk[i] = UP_TO_DATE; lacks[i] = 0; alone[j] = 0; target[i] = 0 }
	:: d_step { connected && disk[i] == WORSE -> disk[i] = UP_TO_DATE; lacks[i] = 0; connected = 0;
#ifdef OWN_DISK_TRUSTED
		seen[i] = MIRRORED
#endif
	}

	/* Surveys */
	:: d_step { REPAIRS && connected && !alone[i] -> surveyed[i] = 1 }
	:: d_step { surveyed[i] -> surveyed[i] = 0; if :: stance[i] != ASKING -> stance[i] = MIRRORED :: else fi }
	:: d_step { !connected && alone[i] && stance[i] != ALONE -> take(i, ALONE); surveyed[i] = 0 }
	:: d_step { !alone[i] && stance[i] == UNKNOWN -> stance[i] = MIRRORED }

	/* A heartbeat of the peer arrives. A delay cannot prolong the watch, which counts from this node's own stamp. */
	:: d_step { if :: stance[j] != UNKNOWN || !IS_KEPT(i) -> seen[i] = (stance[j] == ASKING -> ALONE : stance[j]) :: else fi;
		MAX(watch[i], quote[j]); quote[i] = TIMED(i, X + D + 1); knows[i] = stance[j] == ASKING; acked[i] = knows[j];
		if :: stance[i] != ASKING -> grace[i] = X + 1 :: else fi }

	/* The witness votes, or reports that the peer has expired. */
	:: d_step { promise[i] = TIMED(i, D + 1); outlived[i] = outlived[i] || (stance[i] == ASKING && grace[i] == 0) }
	:: d_step { promise[j] == 0 && watch[i] > 0 -> MAX(watch[i], D + 1) }

	/* The handler asks, gives up, or is answered. */
	:: d_step { !connected && !alone[i] && stance[i] < ALONE -> stance[i] = ASKING }
	:: d_step { stance[i] == ASKING && !alone[i] -> take(i, MIRRORED) }
	:: d_step { ASKS(i) && primary[i] && IS_UNOPPOSED(i) && HAS_TOLD(i) ->
#ifdef SHOW_LOST_STANDBY
		assert(acked[i]);
#endif
		grant(i) }
	:: d_step { ASKS(i) && !primary[i] && !primary[j] && acked[i] && IS_MIRRORED(i) -> grant(i) }
	:: d_step { ASKS(i) && !primary[i] && !primary[j] && IS_MIRRORED(i) && HAS_WATCHED(i) && HAS_TOLD(i) && promise[j] == 0 ->
#ifdef SHOW_TAKEOVER
		assert(acked[i]);
#endif
		grant(i) }

	:: d_step { reset(i) }
	:: d_step { restart(i) }
	od
#undef i
#undef j
}

inline tick(i) {
	DOWN(promise[i]); DOWN(watch[i]); DOWN(quote[i]); DOWN(grace[i]);
#ifndef OLD_VOTE		/* the peer's answer is a vote, which is valid for less than X */
	acked[i] = 0
#endif
}

active proctype world() {
	do
	:: d_step { tick(0); tick(1) }
	:: d_step { connected = 0 }
#ifdef WITNESS_FORGETS
	:: d_step { promise[0] = 0; promise[1] = 0 }
#else
	:: d_step { promise[0] = TIMED(0, D + 1); promise[1] = TIMED(1, D + 1) }
#endif
	od
}
