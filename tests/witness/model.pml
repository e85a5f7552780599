/* A spin model of the quorum protocol; see hb_quorum(7). ./model checks it as designed, and once without each rule.
 *
 * Two nodes want one group, and the third voter is the witness or a third node. Time passes in ticks, and only the watchdog is
 * ever forced to act, so the runs include every loss, cut, delay, frozen or killed daemon and hung stop. A voter may vote at
 * any time, which covers any policy of the witness. The checked property is that there are never two writers.
 * With ADDRESSES, the group is a leased address, and the kernel removes it in place of the watchdog.
 * change.pml adds changes of the settings and of the voters, and data.pml a mirrored disk. */
#ifndef T
#define T 1			/* a vote is valid for T from its stamp */
#endif
#ifndef W
#define W 2			/* the watchdog fires if it is not fed for more than W */
#endif
#if !defined D && defined ADDRESSES
#define D (T + 2)
#elif !defined D
#define D (T + 2 * W + 1)	/* the length of a promise, with a margin of 1 */
#endif
#define IDLE 0
#define CLAIMS 1		/* has claimed the group, but has not started it */
#define RUNS 2
#define STOPS 3			/* is still writing */
#ifdef ADDRESSES
#define WRITES(i) (state[i] >= RUNS && dog[i] > 0)
#else
#define WRITES(i) (state[i] >= RUNS)
#endif
#define PEER(i) (2 * (i))	/* index of the other node as a voter for i */
#define THIRD(i) (2 * (i) + 1)
#define DOWN(x) x = (x > 0 -> x - 1 : 0)
#define MAX(x, y) x = (x > y -> x : y)
#define LEASE(i) (lease[i] > 0 || waived[i])

byte promise[4];	/* at the voter: the ticks until it may declare the node expired */
byte wire[4];		/* a vote in transit: the ticks for which it will still be valid */
bit  says[4];		/* sent with the vote: "I claim nothing" (peer), or "the other node has expired" (third voter) */
bit  asked[2];		/* the stamp of the peer's vote was made during the current claim */
byte lease[2], bare[2], out[2];	/* at the node: how long the votes, and what they say, remain valid */
byte state[2], dog[2];	/* the ticks until the watchdog fires, or the address is gone */
bit  feeding[2];	/* has checked the clock, but has not yet written to the device */
bit  mark[2], bye[2], waived[2];	/* i's leave marker; its goodbye in transit; i has a waiver */
bit  retired[2];	/* with a third node: i has heard its peer's clean shutdown, and has had a lease since */
bit  manual[2];		/* i's waiver came from meatclient */
bit  off[2];		/* the administrator keeps i from serving until the nodes can reach each other */
bit  unable, known;	/* node 0 cannot self-fence, because its resources are unmanaged; node 1 has that on disk */
byte slewed;		/* the ticks until the clock of node 0 may lose another one */

inline withdraw(i) { unable = unable && i == 1; state[i] = IDLE; dog[i] = 0; feeding[i] = 0; asked[i] = 0; says[PEER(i)] = 0; bare[i] = 0 }
inline forget(i) {	/* a new daemon: its old stamps are worthless, and it may have just made a promise */
	wire[PEER(i)] = 0; wire[THIRD(i)] = 0; says[PEER(i)] = 0; says[THIRD(i)] = 0;
	asked[i] = 0; bare[i] = 0; out[i] = 0; feeding[i] = 0; bye[1 - i] = 0; retired[i] = 0;
	if :: state[i] == CLAIMS -> state[i] = IDLE :: else fi;
#ifdef UNABLE_FORGOTTEN
	if :: i == 1 -> known = 0 :: else fi;
#endif
#ifdef NODE_FORGETS
	promise[PEER(1 - i)] = 0
#else
	promise[PEER(1 - i)] = D
#endif
}
inline reset(i) { forget(i); lease[i] = 0; waived[i] = 0; manual[i] = 0; withdraw(i) }
#define GUARDED(i) (i == 1 || !unable)
inline lapse(i) {
#ifndef LAPSE_IGNORED
	retired[i] = retired[i] && LEASE(i);
#endif
	if :: state[i] == RUNS && GUARDED(i) && !LEASE(i) -> state[i] = STOPS :: else fi
}

inline end_manual(i) { if :: manual[i] -> manual[i] = 0; waived[i] = 0 :: else fi }

inline age(p) { DOWN(wire[p]); says[p] = says[p] && wire[p] > 0 }
inline tick(i) {	/* everything that the daemon of node i times */
	DOWN(lease[i]); DOWN(bare[i]); DOWN(out[i]); DOWN(promise[PEER(1 - i)]);
#ifndef FROM_RECEIPT
	age(PEER(i)); age(THIRD(i));
#endif
	if :: off[i] -> promise[PEER(1 - i)] = D :: else fi;	/* its daemon has not started yet */
	asked[i] = asked[i] && wire[PEER(i)] > 0;
#ifdef RETIREMENT		/* the last heartbeat counts only while the stamp that it quotes is fresh */
	bye[i] = bye[i] && promise[PEER(1 - i)] >= D - T;
#endif
	lapse(i)
}
inline bark(i) {	/* the watchdog of node i */
	if
#if !defined NO_WATCHDOG && !defined ADDRESSES
	:: WRITES(i) && GUARDED(i) && dog[i] == 0 -> reset(i)
#endif
	:: else -> DOWN(dog[i])
	fi
}

#ifdef OWN_PROMISE_IGNORED
#define FENCED(i) (out[i] > 0)
#elif defined UNABLE_IGNORED
#define FENCED(i) (out[i] > 0 && promise[PEER(1 - i)] == 0)
#else
#define FENCED(i) (out[i] > 0 && promise[PEER(1 - i)] == 0 && !(i == 1 && known))
#endif

/* A reset is cancelled if the peer cannot be about to take over. The model even lets the node keep its resources. */
#ifdef LAPSE_UNDONE
#define CANCELS(i, p) 1
#elif defined ADDRESSES
#define CANCELS(i, p) 0
#else
#define CANCELS(i, p) (p == PEER(i) || FENCED(i))
#endif
inline receive(i, p, said) {
	MAX(lease[i], wire[p]);
	if :: says[p] -> MAX(said, wire[p]) :: else fi;
	wire[p] = 0; says[p] = 0;
	if :: state[i] == STOPS && CANCELS(i, p) -> state[i] = RUNS :: else fi
}

/* A short promise can end while an old statement of the third voter is still valid, and its node has had a vote since. */
#if defined ADDRESSES && !defined OLD_STATEMENT
#define OWN_VOTE_ENDED(i) (promise[PEER(1 - i)] <= D - T - 1)
#else
#define OWN_VOTE_ENDED(i) 1
#endif
#if !defined ADDRESSES
#define FEED(i) W
#elif defined FULL_LIFETIME
#define FEED(i) (T + 1)
#else
#define FEED(i) (waived[i] -> T + 1 : lease[i] + 1)	/* the kernel may be a tick late */
#endif
#ifdef AGENT_ADDS		/* a resource agent adds the address without a lifetime, which the next renewal sets */
#define FIRST_FEED(i) (2 * D)
#else
#define FIRST_FEED(i) FEED(i)
#endif
#ifdef MARK_IGNORED
#define MAY_START(i) (!off[i] && (bare[i] > 0 || FENCED(i) || waived[i]))
#else
#define MAY_START(i) (!off[i] && !mark[i] && (bare[i] > 0 || FENCED(i) || waived[i] || retired[i]))
#endif
#ifdef EARLY_WITHDRAWAL
#define EMPTY(i) (state[i] == IDLE || state[i] == STOPS)
#elif defined UNMANAGED_NOT_HELD
#define EMPTY(i) (state[i] == IDLE || !GUARDED(i))
#else
#define EMPTY(i) (state[i] == IDLE)
#endif
#ifdef OLD_REPORT
#define ASKS(i) 1
#else
#define ASKS(i) (state[i] == CLAIMS)
#endif

active [2] proctype node() {
#define i _pid
#define j (1 - _pid)
	do
	/* The voters answer a stamp of i. The second line of each pair is a request that took one tick to arrive. */
	:: d_step { !manual[j] -> promise[PEER(i)] = D; wire[PEER(i)] = T + 1;
		asked[i] = ASKS(i); says[PEER(i)] = asked[i] && EMPTY(j); waived[j] = 0; retired[j] = 0; lapse(j);
#ifndef OLD_GOODBYE
		bye[i] = 0
#endif
	}
	:: d_step { wire[PEER(i)] == T + 1 -> wire[PEER(i)]-- }
	:: d_step { promise[THIRD(i)] = D; wire[THIRD(i)] = T + 1; says[THIRD(i)] = promise[THIRD(j)] == 0 && OWN_VOTE_ENDED(i) }
	:: d_step { wire[THIRD(i)] == T + 1 -> wire[THIRD(i)]-- }
	/* A later heartbeat repeats the vote with the current claims. */
	:: d_step { asked[i] -> says[PEER(i)] = EMPTY(j) }
#ifdef OUT_WITHOUT_VOTE
	:: d_step { promise[THIRD(j)] == 0 -> out[i] = T + 1 }
#endif
	:: d_step { wire[PEER(i)] > 0 -> receive(i, PEER(i), bare[i]); asked[i] = 0;
#ifndef UNMARK_NO_WAIT
		if :: mark[i] -> promise[PEER(j)] = D :: else fi;
#endif
		mark[i] = 0; off[i] = 0; end_manual(i)
	}
	:: d_step { wire[THIRD(i)] > 0 -> receive(i, THIRD(i), out[i]) }
	:: d_step { manual[i] && wire[THIRD(i)] > 0 -> receive(i, THIRD(i), out[i]); end_manual(i) }	/* it reports the peer */

	:: d_step { state[i] == IDLE -> state[i] = CLAIMS }
	/* The watchdog of an empty node is disarmed, so the lease is checked again after arming it. */
#ifdef ARMED_UNCHECKED
	:: d_step { state[i] == CLAIMS && LEASE(i) && MAY_START(i) -> feeding[i] = 1 }
	:: d_step { state[i] == CLAIMS && feeding[i] -> assert(!WRITES(j)) }
#endif
	:: d_step { state[i] == CLAIMS && LEASE(i) && MAY_START(i) -> state[i] = RUNS; dog[i] = FIRST_FEED(i);
		asked[i] = 0; says[PEER(i)] = 0; bare[i] = 0;
		assert(!WRITES(j));
#ifdef SHOW_TAKEOVER
		assert(!FENCED(i))
#endif
	}
	/* A heartbeat says whether its sender reaches the witness, and may be out of date. That only makes a node give up its lease
	 * for a failed stop. It is no vote, and says nothing about promises. */
	:: d_step { state[i] == RUNS && GUARDED(i) -> lease[i] = 0; state[i] = STOPS }
#ifdef STATEMENT_IS_VOTE
	:: d_step { wire[THIRD(j)] > 0 -> MAX(lease[i], wire[THIRD(j)]) }
#endif
	:: d_step { state[i] != IDLE -> withdraw(i) }	/* a stop completes, or a claim times out */
#if defined FEED_AT_ONCE || defined ADDRESSES
	:: d_step { state[i] == RUNS -> dog[i] = FEED(i); assert(!WRITES(j)) }
#else
	:: d_step { state[i] == RUNS -> feeding[i] = 1 }
	:: d_step { feeding[i] -> feeding[i] = 0; dog[i] = W }
#endif
#ifndef NO_RESTARTS		/* only to keep a large T within reach */
	:: d_step { reset(i) }			/* a power failure, or a shutdown without a goodbye */
	:: d_step { forget(i); lapse(i);	/* a new daemon; the lease and the waiver are kept in /run */
#ifdef OPEN_FEEDS
		dog[i] = (WRITES(i) -> W : 0)
#endif
	}
#endif
#ifdef UNABLE			/* a holder is released only after its peer has heard of it; the write to disk takes no time here */
	:: d_step { i == 0 && state[i] == RUNS -> known = 1 }
	:: d_step { i == 0 && state[i] == RUNS && known -> unable = 1 }
	:: d_step { i == 0 && !unable -> known = 0; promise[PEER(i)] = D }
	:: d_step { i == 0 && unable && LEASE(i) -> unable = 0; dog[i] = W }
#endif
#ifdef UNABLE_UNHEARD
	:: d_step { i == 0 && state[i] == RUNS -> unable = 1 }
#endif
#ifdef WAIVER
	:: d_step { state[i] == IDLE -> reset(i); mark[i] = 1; bye[i] = 1 }	/* a clean shutdown */
#ifndef ADDRESSES
	:: d_step { state[i] == STOPS && waived[i] -> state[i] = RUNS }
#endif
	:: d_step { bye[j] -> bye[j] = 0; waived[i] = 1; manual[i] = 0 }
#endif
#ifdef RETIREMENT
	:: d_step { state[i] == IDLE -> reset(i); bye[i] = 1 }
	:: d_step { bye[j] -> bye[j] = 0; retired[i] = LEASE(i) }
#endif
#ifdef MEATCLIENT
	:: d_step { i == 0 && !off[i] -> reset(j); bye[j] = 0; mark[i] = 0; waived[i] = 1; manual[i] = 1;
#ifndef PEER_RETURNS
		off[j] = 1
#endif
	}
#endif
	od
#undef i
#undef j
}

active proctype world() {
	do
#define OTHERS tick(1); bark(1); DOWN(promise[THIRD(0)]); DOWN(promise[THIRD(1)])
	:: d_step { tick(0); bark(0); OTHERS; DOWN(slewed) }
#ifdef CLOCK_STOPS		/* a paused virtual machine, whose clock and watchdog stand still */
	:: d_step { OTHERS }
#endif
	/* The kernel slews a clock by up to 10 %, so two clocks differ by up to one tick in five. */
#ifdef WATCHDOG_SLEWED
	:: d_step { slewed == 0 -> slewed = 4; tick(0); OTHERS }
#endif
#ifdef LEASE_SLEWED
	:: d_step { slewed == 0 -> slewed = 4; OTHERS }
#endif
#ifdef WITNESS_FORGETS
	:: d_step { promise[THIRD(0)] = 0; promise[THIRD(1)] = 0 }
#elif !defined NO_RESTARTS	/* the third voter restarts without any state */
	:: d_step { promise[THIRD(0)] = D; promise[THIRD(1)] = D }
#endif
	od
}
