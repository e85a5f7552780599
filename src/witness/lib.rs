//! The witness: a third voter for any number of two-node clusters. [`Witness`] is pure, and [`run`] is the program.
//!
//! With each vote, the witness promises not to declare that node expired for the fencing delay. It stores nothing, so it
//! assumes that it made such a promise to every node just before it admitted the cluster.
//!
//! A key has two places, one for each node. While a promise is running, the nodes that have them exclude any other machine
//! from their place, and any machine with another list of nodes from both.

#![forbid(unsafe_code)]

pub mod run;

use ha_base::time::{Duration, Instant};
use ha_base::wire::witness::{Asker, ClusterId, Conflict, Key, Reply, Request, SIZE, Stamp, Wish, cluster_of};
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, Default)]
struct Node {
    asker: Option<Asker>,
    promised_until: Instant,
    /// The node's latest fresh request.
    wish: Option<(Wish, Instant)>,
}

impl Node {
    fn wish(&self, now: Instant, lease: Duration) -> Option<Wish> {
        let (wish, at) = self.wish?;
        if now - at < lease { Some(wish) } else { None }
    }

    fn has_promise(&self, now: Instant) -> bool {
        now < self.promised_until
    }
}

#[derive(Debug)]
struct Cluster {
    name: String,
    key: Key,
    admitted: Instant,
    nodes: [Node; 2],
    /// When a node was last refused.
    refused: Option<Instant>,
}

/// Why a packet gets no reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    Malformed,
    UnknownKey,
    WrongSignature,
}

#[derive(Debug)]
pub struct Witness {
    life: u64,
    clusters: BTreeMap<ClusterId, Cluster>,
}

impl Witness {
    /// `life` must differ from that of every earlier witness.
    pub fn new(life: u64) -> Self {
        Self {
            life,
            clusters: BTreeMap::new(),
        }
    }

    /// Replaces the set of clusters. Those that remain keep their promises.
    pub fn admit(&mut self, now: Instant, keys: impl IntoIterator<Item = (String, Key)>) {
        let mut known = std::mem::take(&mut self.clusters);
        for (name, key) in keys {
            let id = key.id();
            let mut cluster = Cluster {
                name,
                key,
                admitted: now,
                nodes: Default::default(),
                refused: None,
            };
            if let Some(previous) = known.remove(&id) {
                cluster.admitted = previous.admitted;
                cluster.nodes = previous.nodes;
            }
            self.clusters.entry(id).or_insert(cluster);
        }
    }

    pub fn answer(&mut self, now: Instant, packet: &[u8]) -> Result<[u8; SIZE], Refusal> {
        let id = cluster_of(packet).ok_or(Refusal::Malformed)?;
        let cluster = self.clusters.get_mut(&id).ok_or(Refusal::UnknownKey)?;
        let request = Request::open(packet, &cluster.key).ok_or(Refusal::WrongSignature)?;
        Ok(cluster.vote(self.life, now, &request).seal(&cluster.key))
    }
}

impl Cluster {
    /// Whether the key is in use by machines that the sender does not belong with.
    fn excludes(&self, now: Instant, request: &Request) -> bool {
        let Some(asker) = request.asker else { return false };
        let own_place = usize::from(request.is_second);
        let own = &self.nodes[own_place];
        let is_served = own.has_promise(now) && own.asker.is_some_and(|owner| owner.machine == asker.machine);
        let is_in_use = self.nodes.iter().any(|node| node.has_promise(now));
        if is_served || !is_in_use {
            return false;
        }
        for (place, node) in self.nodes.iter().enumerate() {
            let Some(owner) = node.asker else { continue };
            let is_rival = owner.machine != asker.machine && (place == own_place || owner.nodes != asker.nodes);
            let is_active = node.has_promise(now) || node.wish(now, request.lease).is_some();
            if is_rival && is_active {
                return true;
            }
        }
        false
    }

    fn vote(&mut self, life: u64, now: Instant, request: &Request) -> Reply {
        let place = usize::from(request.is_second);
        let other = self.nodes[1 - place];
        let other_promise = other.promised_until.max(self.admitted + request.delay) - now;
        // A fresh quote shows that the request is not a replay, and that replies reach the node.
        let is_fresh = request.quote.is_fresh(life, now, request.lease);
        let is_shared = self.refused.is_some_and(|at| now - at < request.lease);
        let is_refused = self.excludes(now, request);
        if is_fresh && is_refused {
            if self.refused.is_none_or(|at| now - at > request.delay) {
                log::warn!(
                    "cluster {}: refusing a node of another cluster, or with another list of nodes; each cluster needs \
                     its own key",
                    self.name
                );
            }
            self.refused = Some(now);
        }
        let is_accepted = is_fresh && !is_refused;
        let is_vote = match request.wish {
            Wish::Probe => false,
            Wish::VoteIfFree => is_accepted && other_promise == Duration::ZERO,
            Wish::Vote => is_accepted,
        };
        let node = &mut self.nodes[place];
        if is_accepted {
            node.asker = request.asker;
            node.wish = Some((request.wish, now));
        }
        if is_vote {
            if !node.has_promise(now) {
                let which = if request.is_second { "second" } else { "first" };
                log::info!(
                    "cluster {}: voting for the {which} node in alphabetical order",
                    self.name
                );
            }
            node.promised_until = node.promised_until.max(now + request.delay);
        }
        let conflict = if is_refused {
            Conflict::Refused
        } else if is_shared {
            Conflict::Served
        } else {
            Conflict::None
        };
        let other_wish = if is_refused {
            None
        } else {
            other.wish(now, request.lease)
        };
        Reply {
            asker: request.asker,
            is_second: request.is_second,
            is_vote,
            conflict,
            quote: request.stamp,
            stamp: Stamp { life, at: now },
            other_promise,
            other_wish,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIFE: u64 = 5;

    fn key(number: u8) -> Key {
        Key::new(&[number; 32])
    }

    fn witness(clusters: std::ops::Range<u8>) -> Witness {
        let mut witness = Witness::new(LIFE);
        witness.admit(second(0), clusters.map(|n| ("linux-ha".to_owned(), key(n))));
        witness
    }

    fn second(n: u64) -> Instant {
        Instant::from_millis(n * 1000)
    }

    fn request(is_second: bool, wish: Wish, quoted: u64) -> Request {
        Request {
            asker: None,
            is_second,
            wish,
            stamp: Stamp::default(),
            quote: Stamp {
                life: LIFE,
                at: second(quoted),
            },
            lease: Duration::from_secs(2),
            delay: Duration::from_secs(9),
        }
    }

    /// Whether the witness votes, and the seconds that remain of its promise to the other node.
    fn ask(witness: &mut Witness, cluster: u8, now: u64, request: Request) -> (bool, u64) {
        let reply = witness.answer(second(now), &request.seal(&key(cluster))).unwrap();
        let reply = Reply::open(&reply, &key(cluster), request.asker).unwrap();
        (reply.is_vote, reply.other_promise.as_secs())
    }

    #[test]
    fn an_empty_node_gets_a_vote_only_after_the_promise_to_the_other_has_expired() {
        let mut witness = witness(0..1);
        #[rustfmt::skip]
        let steps = [
            // now  second  wish              quote  vote   promise to the other
            (1,     true,   Wish::VoteIfFree, 1,     false, 8),
            (1,     false,  Wish::Vote,       1,     true,  8),
            (3,     false,  Wish::Vote,       1,     false, 6),
            (3,     false,  Wish::Probe,      3,     false, 6),
            (3,     false,  Wish::Vote,       4,     false, 6),
            (9,     true,   Wish::VoteIfFree, 9,     false, 1),
            (10,    true,   Wish::VoteIfFree, 9,     true,  0),
            (10,    false,  Wish::VoteIfFree, 10,    false, 9),
            (11,    false,  Wish::Vote,       10,    true,  8),
        ];
        for (now, is_second, wish, quote, vote, promise) in steps {
            let result = ask(&mut witness, 0, now, request(is_second, wish, quote));
            assert_eq!(result, (vote, promise), "{now} s: {wish:?}");
        }
    }

    #[test]
    fn a_key_serves_one_pair_of_machines_with_one_list_of_nodes() {
        let mut witness = witness(0..1);
        #[rustfmt::skip]
        let steps = [
            // now machine list second wish              vote   conflict
            (20,   2,      8,   false, Wish::Probe,      false, Conflict::None),
            (20,   1,      7,   true,  Wish::Vote,       true,  Conflict::None),
            (20,   1,      7,   true,  Wish::Vote,       true,  Conflict::None),
            // A replacement that comes second in its own list, and one that comes first.
            (21,   2,      8,   true,  Wish::VoteIfFree, false, Conflict::Refused),
            (21,   2,      8,   false, Wish::Vote,       false, Conflict::Refused),
            (22,   1,      7,   true,  Wish::Vote,       true,  Conflict::Served),
            // The standby, and then a copy of the cluster.
            (24,   3,      7,   false, Wish::Probe,      false, Conflict::None),
            (25,   4,      7,   false, Wish::Vote,       false, Conflict::Refused),
            (25,   5,      7,   true,  Wish::Vote,       false, Conflict::Refused),
            // The owner's list has changed, and its old peer has gone.
            (27,   1,      8,   true,  Wish::Vote,       true,  Conflict::None),
            (27,   2,      8,   false, Wish::Vote,       true,  Conflict::None),
            (35,   5,      8,   true,  Wish::Vote,       false, Conflict::Refused),
            (36,   5,      8,   true,  Wish::VoteIfFree, true,  Conflict::Served),
        ];
        for (now, machine, nodes, is_second, wish, vote, conflict) in steps {
            let asker = Some(Asker { machine, nodes });
            let request = Request {
                asker,
                ..request(is_second, wish, now)
            };
            let reply = witness.answer(second(now), &request.seal(&key(0))).unwrap();
            let reply = Reply::open(&reply, &key(0), asker).unwrap();
            assert_eq!((reply.is_vote, reply.conflict), (vote, conflict), "{now} s: {machine}");
        }
    }

    #[test]
    fn a_promise_survives_a_reload_and_a_shorter_delay() {
        let mut witness = witness(0..1);
        ask(&mut witness, 0, 20, request(false, Wish::Vote, 20));
        witness.admit(second(21), [0, 1].map(|n| (String::new(), key(n))));
        let shorter = Request {
            delay: Duration::from_secs(5),
            ..request(false, Wish::Vote, 21)
        };
        ask(&mut witness, 0, 21, shorter);
        assert_eq!(ask(&mut witness, 0, 22, request(true, Wish::Probe, 0)), (false, 7));
        assert_eq!(ask(&mut witness, 1, 22, request(true, Wish::Probe, 0)), (false, 8));
    }

    #[test]
    fn clusters_of_the_same_name_do_not_affect_each_other() {
        let mut witness = witness(0..100);
        for cluster in 0..100 {
            let request = request(cluster % 2 == 0, Wish::VoteIfFree, 20);
            assert_eq!(ask(&mut witness, cluster, 20, request), (true, 0));
        }
    }

    #[test]
    fn a_bad_packet_gets_no_reply() {
        let mut witness = witness(0..1);
        let good = request(false, Wish::Vote, 0).seal(&key(0));
        let reply = witness.answer(second(1), &good).unwrap();
        let unknown = request(false, Wish::Vote, 0).seal(&key(1));
        assert_eq!(witness.answer(second(1), &good[1..]), Err(Refusal::Malformed));
        assert_eq!(witness.answer(second(1), &unknown), Err(Refusal::UnknownKey));
        assert_eq!(witness.answer(second(1), &reply), Err(Refusal::WrongSignature));
    }
}
