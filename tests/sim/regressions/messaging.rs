//! Regressions in the detection of peers and the retransmission of messages.

use super::history::History;
use super::{DEADTIME, check};
use crate::model::{Config, Fault};
use ha_base::msg::fields;

/// How many messages of a peer node 0 requested while that peer did not hear it.
fn requested_unheard(h: &History, peer: usize) -> u64 {
    let name = Config::node_name(peer);
    let requests = h.sent(0).filter(|p| p.is("NS_rexmit") && p.get(fields::DEST) == name);
    let count = |first: &str, last: &str| last.parse::<u64>().unwrap() - first.parse::<u64>().unwrap() + 1;
    requests
        .filter(|p| !h.hears(peer, 0, p.at..p.at + 100))
        .map(|p| count(p.get(fields::FIRSTSEQ), p.get(fields::LASTSEQ)))
        .max()
        .unwrap_or(0)
}

/// It requested each missed message separately, four times a second.
#[test]
fn a_node_that_resumes_and_is_not_heard_causes_no_storm() {
    for nodes in [2, 7] {
        let others: Vec<usize> = (1..nodes).collect();
        check(
            Config::slow(nodes),
            |f| {
                f.freeze(0..200_000, 0);
                others.iter().for_each(|peer| f.cut_one_way(100_000..230_000, 0, *peer));
            },
            |h| requested_unheard(h, 1) >= 20,
        );
    }
}

/// Each node took the packets of the other for a recording, so the partition never ended.
#[test]
fn nodes_whose_clocks_were_both_set_back_during_a_partition_meet_again() {
    check(
        Config::slow(2),
        |f| {
            f.cut(4000..90_000, &[0], &[1]);
            for node in [0, 1] {
                let seconds = -400 * 86_400;
                f.some_time(15_000..85_000, Fault::ClockStep { node, seconds });
            }
        },
        |h| {
            [(0, 1), (1, 0)].into_iter().all(|(node, from)| {
                let stamp = |at| {
                    h.received(node, from)
                        .find(|p| p.at == at)
                        .map(|p| p.number(fields::TS))
                };
                let silences = h.silences(node, from, DEADTIME);
                silences.iter().any(|silence| stamp(silence.end) < stamp(silence.start))
            })
        },
    );
}
