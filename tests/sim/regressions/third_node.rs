//! Regressions in which a node knew too little about what two other nodes had done, and started a group again.

use super::history::{History, first};
use super::{DB, SECOND, WEB, check, fenced, strict};
use crate::model::{Config, Fault};
use ha_base::msg::fields;
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;
use ha_scripts::job::Verb;

/// Whether node 0 learned that node 1 had dropped its claim to node 0's group before it learned that node 2 had taken it.
fn misses_the_taker(h: &History) -> bool {
    let Some(taken) = h.scripts(2, WEB, Verb::Start).next() else {
        return false;
    };
    let lists = |from, is_listed| {
        first(h.received(0, from), taken, |p| {
            p.claims().is_some_and(|claims| claims.contains(WEB) == is_listed)
        })
    };
    lists(1, false).is_some_and(|dropped| lists(2, true) > Some(dropped))
}

#[test]
fn a_group_that_went_to_a_silent_node_is_not_started_again() {
    check(
        fenced(3),
        |f| {
            f.at(0, Fault::Takeover(1, Set::ALL));
            f.cut_one_way(10_000..15_900, 2, 0);
            f.some_time(10_000..11_000, Fault::Takeover(2, Set::ALL));
        },
        misses_the_taker,
    );
}

#[test]
fn a_group_is_not_started_again_if_the_last_message_of_its_giver_overtakes_the_first_of_its_taker() {
    check(
        strict(3),
        |f| {
            f.at(0, Fault::Takeover(1, Set::ALL));
            f.lose(10_000..15_000, 10);
            f.at(10_100, Fault::Takeover(2, Set::ALL));
        },
        misses_the_taker,
    );
}

/// Node 0 still had the giver's old claims, and no claim from the taker.
#[test]
fn a_group_that_a_fenced_node_had_handed_over_is_not_started_again() {
    for (nodes, rest) in [(4, &[0][..]), (5, &[0, 3, 4])] {
        let others: Vec<usize> = (0..nodes).filter(|node| !rest.contains(node)).collect();
        check(
            fenced(nodes),
            |f| {
                let healed = f.within(8000..12_000);
                f.cut(0..healed, rest, &others);
                f.some_time(2000..5000, Fault::Takeover(2, Set::ALL));
            },
            |h| {
                let (taken, fenced) = (h.scripts(2, SECOND, Verb::Start).next(), h.fencings(1).next());
                taken.zip(fenced).is_some_and(|(taken, fenced)| {
                    taken < fenced && !h.hears(0, 1, taken..fenced) && h.fencings(2).all(|at| at > fenced)
                })
            },
        );
    }
}

/// Node 0 stopped waiting for the starting node just as that node started its own group.
#[test]
fn a_node_that_becomes_active_during_a_short_cut_is_still_waited_for() {
    check(
        strict(3),
        |f| {
            f.power_off(0..1000, 0);
            let started = f.within(6000..16_000);
            f.power_off(0..started, 1);
            f.at(0, Fault::PowerOff(2));
            let lost = started + f.within(18_000..20_000);
            f.cut(lost..lost + 5900, &[0], &[1]);
        },
        |h| {
            let active = |node| first(h.sent(node), h.starts(node).next()?, |p| p.is("starting"));
            active(0).zip(active(1)).is_some_and(|(waiting, joining)| {
                waiting < joining && !h.hears(0, 1, joining..joining + 200) && !h.has(0, SECOND, joining)
            })
        },
    );
}

/// The giver took the claims of the unready node for a refusal, and both nodes started the group.
#[test]
fn a_group_that_is_released_for_an_unready_node_stays_reserved() {
    let config = Config {
        nets: 2,
        auto_failback: "legacy",
        ..strict(4)
    };
    check(
        config,
        |f| {
            f.at(0, Fault::Unplug(1));
            // A starting node requests the groups that prefer it, even if it is not ready for them.
            f.at(50_000, Fault::Stop(1));
            f.some_time(60_000..62_000, Fault::Start(1));
            f.at(120_000, Fault::Plug(1));
        },
        |h| {
            let is_unready = |at| h.sent(1).any(|p| p.at < at && p.get("hb_unready").contains(SECOND));
            let plugged = h.time_of(&Fault::Plug(1));
            h.scripts(1, SECOND, Verb::Start)
                .any(|at| at < plugged && is_unready(at))
        },
    );
}

/// In legacy mode, "not mine" from one node made the asking node start a group that another node still had.
/// The owner's claims now prevent that too.
#[test]
fn a_legacy_node_waits_for_the_reply_of_the_owner() {
    let config = Config {
        auto_failback: "legacy",
        script: (Duration::from_millis(200), Duration::from_millis(400)),
        ..strict(3)
    };
    check(
        config,
        |f| f.power_off(0..30_000, 0),
        |h| {
            let denials = |from| h.received(0, from).filter(|p| p.get(fields::WEOWN) == "no");
            let is_elsewhere = |at| [WEB, DB].iter().any(|key| h.has(1, key, at) || h.has(2, key, at));
            denials(1).chain(denials(2)).any(|p| is_elsewhere(p.at))
        },
    );
}

/// It saw the giver drop its reservation, missed the claim of the taker, and started the group too.
#[test]
fn a_node_that_joins_during_a_handover_waits_for_the_claim_of_the_taker() {
    let config = Config {
        auto_failback: "off",
        groups: vec![(1, &[SECOND])],
        ..strict(4)
    };
    check(
        config,
        |f| {
            f.power_off(0..30_000, 1);
            // Without this node, the other one becomes active only after initdead.
            f.power_off(0..100_000, 3);
            let moved = f.some_time(49_000..50_000, Fault::Takeover(2, Set::ALL));
            f.cut_one_way(moved..51_000, 2, 1);
        },
        |h| {
            let says = |from, text| first(h.received(1, from), 0, |p| p.claims().is_some_and(|c| c.contains(text)));
            let active = first(h.sent(1), 0, |p| p.is("starting"));
            let dropped = says(0, "moving").and_then(|at| first(h.received(1, 0), at, |p| p.claims() == Some("")));
            dropped.is_some() && dropped < active && active < says(2, SECOND)
        },
    );
}
