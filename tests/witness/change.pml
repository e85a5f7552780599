/* A spin model of a change of the quorum settings; see hb_quorum(7). ./model checks it.
 *
 * It takes from model.pml that a node whose promises have expired is not writing, if it obeys the same settings as the
 * voters. Under any other settings, it may keep its lease indefinitely. The administrator may want any settings on any node
 * at any time, so a node may begin a change whenever it likes. The checked property is that there are never two writers.
 *
 * With two nodes there is a witness, and with more there is none. With four, the change replaces node 2 with node 3.
 * With WAIVER, node 1 can shut down cleanly, and node 0 then changes the settings alone. */
#ifndef NODES
#define NODES 2
#endif
#define KINDS (NODES == 2 -> 3 : 2)	/* the number of different settings */
#define CHANGES (NODES == 2 -> 6 : 5)
#define BIT(j) (1 << (j))
#define ALL (BIT(NODES) - 1)
#define VOTERS(s) (NODES == 4 -> (s == 0 -> 7 : 11) : ALL)
#define PEERS(i) (VOTERS(obeys[i]) & ~BIT(i))
#define EACH(j, set) for (j : 0 .. NODES - 1) { if :: (set) & BIT(j) ->
#define END :: else fi } j = 0

byte obeys[NODES], next[NODES];	/* the settings in force, and those that are stored as the goal of a change */
byte first[NODES];		/* the settings that are in force after a boot */
byte parties[NODES];		/* stored with the goal; not 0 during a change */
byte saw_goal[NODES];		/* the nodes whose last heartbeat named the same goal */
byte told[NODES];		/* the nodes that have heard this one since it last stored a goal */
byte voted[NODES];		/* those of them that have voted for it under its goal */
bit  writes[NODES];
byte changes;
bit  marked, waived;		/* node 1 has its leave marker; node 0 has a waiver */

byte j, k, fenced, present, count;	/* 0 between steps */
inline clear() { k = 0; fenced = 0; present = 0; count = 0 }

#ifdef PARTIES_EXPIRE
#define EXPIRED(i, j) 1
#else
#define EXPIRED(i, j) !(parties[i] & BIT(j))
#endif

#ifdef VOTES_FOR_ALL
#define VOTES(j, i) 1
#else
#define VOTES(j, i) (parties[j] == 0 || (parties[j] & BIT(i)))
#endif

/* The most nodes that i could count as fenced at this moment. Three voters need the statement of one other. */
inline find_fenced(i) {
	fenced = 0;
	EACH(j, PEERS(i))
		count = (NODES == 2);
		for (k : 0 .. NODES - 1) {
			count = count || ((PEERS(i) & BIT(k)) && k != j && obeys[k] == obeys[i] &&
				VOTES(k, i) && EXPIRED(k, j))
		};
		if :: count && EXPIRED(i, j) && !(writes[j] && obeys[j] == obeys[i]) -> fenced = fenced | BIT(j) :: else fi
	END
}

/* A change needs every node but one that a majority of the nodes has fenced. That node is `absent`, or none is. */
inline find_present(i, absent) {
	find_fenced(i);
	present = PEERS(i) & ~(NODES > 2 -> fenced & absent : waived << 1)
}

inline store(i, goal, absent) {
	find_present(i, absent);
	if
	:: goal < KINDS && (VOTERS(goal) & (present | BIT(i))) == (present | BIT(i)) ->
		changes++;
		saw_goal[i] = (goal == next[i] -> saw_goal[i] : 0);
		first[i] = obeys[i]; next[i] = goal; told[i] = 0;
#ifndef OLD_VOTES_COUNT
		voted[i] = 0;
#endif
		parties[i] = present
	:: else
	fi;
	clear()
}

inline switch(i) {
#ifndef SWITCH_AT_ONCE
	if :: saw_goal[i] == parties[i] -> obeys[i] = next[i] :: else fi
#else
	obeys[i] = next[i]
#endif
}

/* i receives a heartbeat of j. */
inline hear(i, j) {
	if
	:: i != j && j < NODES ->
		saw_goal[i] = (next[j] == next[i] && (parties[i] & BIT(j)) -> saw_goal[i] | BIT(j) : saw_goal[i] & ~BIT(j));
		if :: parties[j] & BIT(i) -> told[j] = told[j] | BIT(i) :: else fi;
#ifdef OLD_VOTES_COUNT
		if :: obeys[j] == obeys[i] -> voted[i] = voted[i] | BIT(j) :: else fi
#else
		if :: (told[i] & BIT(j)) && obeys[j] == next[i] && obeys[i] == next[i] -> voted[i] = voted[i] | BIT(j) :: else fi
#endif
	:: else
	fi
}

active [NODES] proctype node() {
#define i _pid
	d_step { if :: i == 3 -> obeys[i] = 1; next[i] = 1; first[i] = 1 :: else fi };
	do
	:: d_step { hear(i, 0) }
	:: d_step { hear(i, 1) }
#if NODES > 2
	:: d_step { hear(i, 2) }
	:: d_step { hear(i, 3) }
	:: d_step { changes < CHANGES -> store(i, 0, BIT(2)) }
	:: d_step { changes < CHANGES -> store(i, 1, BIT(2)) }
	:: d_step { changes < CHANGES -> store(i, 0, BIT(0)) }
	:: d_step { changes < CHANGES -> store(i, 1, BIT(0)) }
#else
	:: d_step { changes < CHANGES -> store(i, 2, 0) }
#endif
	:: d_step { changes < CHANGES -> store(i, 0, 0) }
	:: d_step { changes < CHANGES -> store(i, 1, 0) }
	:: d_step { obeys[i] != next[i] -> switch(i) }
	:: d_step { parties[i] && obeys[i] == next[i] && (voted[i] & parties[i]) == parties[i] ->	/* it is complete */
		first[i] = obeys[i]; parties[i] = 0; saw_goal[i] = 0; told[i] = 0; voted[i] = 0
	}
#ifdef WAIVER
	:: d_step { i == 1 && !writes[1] && obeys[0] == obeys[1] -> marked = 1; waived = 1 }
	:: d_step { i == 0 && waived -> writes[0] = 1; assert(!writes[1]) }
	:: d_step { i == 0 && waived -> waived = 0 }
	/* Node 0 votes for no other node until it has stored the end of a change without parties. */
	:: d_step { i == 0 && !parties[0] && obeys[0] == next[0] -> first[0] = obeys[0] }
#ifdef VOTES_FOR_ALL
	:: d_step { i == 1 && !waived && obeys[0] == obeys[1] -> marked = 0 }
#else
	:: d_step { i == 1 && !waived && obeys[0] == obeys[1] && (parties[0] || (first[0] == next[0] && obeys[0] == next[0])) ->
		marked = 0
	}
#endif
#endif
	:: d_step { !writes[i] && !(i == 1 && marked) ->	/* a start needs each other voter to be fenced, or to report that it is empty */
		find_fenced(i);
		writes[i] = 1;
		EACH(j, PEERS(i) & ~fenced) writes[i] = writes[i] && obeys[j] == obeys[i] && VOTES(j, i) && !writes[j] END;
		EACH(j, PEERS(i) & ~fenced) if :: writes[i] -> hear(i, j) :: else fi END;	/* a report is part of a heartbeat */
		EACH(j, ALL & ~BIT(i)) assert(!(writes[i] && writes[j])) END;
#ifdef SHOW_CHANGE
		assert(!(writes[i] && fenced && obeys[i] == 1 && i == 0));
#endif
		clear()
	}
	:: d_step { writes[i] -> writes[i] = 0 }
	:: d_step { writes[i] = 0; obeys[i] = first[i]; saw_goal[i] = 0; told[i] = 0; voted[i] = 0;	/* a reboot */
#ifdef NOT_STORED
		parties[i] = 0; next[i] = first[i]
#endif
	}
	od
}
