//! Regressions with the model of heartbeat 3.0.6 as the peer.

use super::history::{History, Packet, first};
use super::{DB, DEADTIME, Faults, SECOND, WEB, check, with_slow_scripts};
use crate::model::plan::Victim;
use crate::model::{Config, Fault};
use ha_base::msg::fields;
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;
use ha_scripts::job::Verb;
use std::ops::Range;

const OURS: usize = 0;
const HB3: usize = 1;
/// How long 3.0.6 waits for the reply to its standby request.
const ANSWER_WITHIN: u64 = 10_000;

fn mixed() -> Config {
    Config {
        hb3: &[HB3],
        ..Config::slow(2)
    }
}

/// When we first heard a 3.0.6 node that had started, and had taken our group, without being heard.
fn meets_a_second_owner(h: &History) -> Option<u64> {
    let heard = first(h.received(OURS, HB3), h.starts(HB3).next()?, |_| true)?;
    (h.has(HB3, WEB, heard) && h.has(OURS, WEB, heard)).then_some(heard)
}

/// The period in which we know that 3.0.6 is releasing groups for us.
fn release(h: &History) -> Option<Range<u64>> {
    let begun = first(h.received(OURS, HB3), 0, |p| p.reports("standby"))?;
    Some(begun..first(h.sent(HB3), begun, |p| p.is_move("done"))?)
}

/// The period in which 3.0.6 is starting the groups that we have released for it.
fn acquisition(h: &History) -> Option<Range<u64>> {
    let begun = first(h.received(HB3, OURS), 0, |p| p.is_move("done"))?;
    Some(begun..first(h.sent(HB3), begun, |p| p.is_move("done"))?)
}

/// 3.0.6 runs its scripts one at a time, so it needs about a minute for our groups. No resource may run twice.
fn with_long_acquisition(config: Config) -> Config {
    Config {
        auto_failback: "off",
        strict: true,
        script: (Duration::from_secs(7), Duration::from_secs(8)),
        ..config
    }
}

/// 3.0.6 begins a move on a lossy network. The repetition of our last lost report makes it report again meanwhile.
fn standby_after_a_lost_report(f: &mut Faults, begin: u64, loss: u8) {
    let healed = begin + 2500;
    f.cut_one_way(begin..healed, OURS, HB3);
    f.some_time(healed..healed + 500, Fault::Standby(HB3, Set::ALL));
    f.lose(healed..healed + 5500, loss);
}

/// When such a message reached us, if that was after a later one of the second kind.
fn overtaken(h: &History, late: impl Fn(&Packet) -> bool, early: impl Fn(&Packet) -> bool) -> Option<u64> {
    let (mut newest, mut seen) = ((0, 0), Vec::new());
    h.received(OURS, HB3).filter(|p| p.is("resource")).find_map(|p| {
        let number = (p.number(fields::GENERATION), p.number(fields::SEQ));
        let is_late = late(p) && number < newest && !seen.contains(&number);
        seen.push(number);
        if early(p) {
            newest = newest.max(number);
        }
        is_late.then_some(p.at)
    })
}

/// When we received the peer's standby request while ours was still unanswered.
fn requests_cross(h: &History) -> Option<u64> {
    let asked = first(h.sent(OURS), 0, |p| p.is_move("me"))?;
    let reply = h.received(OURS, HB3).find(|p| p.at >= asked && p.is("ask_resources"))?;
    reply.is_move("me").then_some(reply.at)
}

/// It never announced its groups again, so the split brain was permanent.
#[test]
fn a_node_that_started_while_cut_off_is_asked_what_it_holds() {
    for length in [30_000..40_000, 150_000..200_000] {
        check(
            mixed(),
            |f| {
                let healed = f.within(length.clone());
                f.cut(0..healed, &[OURS], &[HB3]);
                f.power_off(1000..2000, HB3);
            },
            |h| meets_a_second_owner(h).is_some(),
        );
    }
}

/// It announces its groups only to a stable node, and we were not stable until the script timed out.
#[test]
fn a_node_that_started_while_cut_off_is_asked_while_our_script_hangs() {
    let config = Config {
        resource_timeout: Duration::from_secs(120),
        ..mixed()
    };
    check(
        config,
        |f| {
            f.cut(0..40_000, &[OURS], &[HB3]);
            f.power_off(1000..2000, HB3);
            f.fail_starts(0..20_000);
        },
        |h| {
            let ended = h.script_ends(OURS, SECOND, Verb::Start).next();
            meets_a_second_owner(h).is_some_and(|at| ended > Some(at + 60_000))
        },
    );
}

/// We expected it to release everything, as it does after a partition that it has noticed.
#[test]
fn a_node_that_heard_us_throughout_a_cut_keeps_its_groups() {
    check(
        mixed(),
        |f| {
            let healed = f.within(15_000..40_000);
            f.cut_one_way(0..healed, HB3, OURS);
        },
        |h| {
            let we_declared_it_dead = !h.silences(OURS, HB3, DEADTIME).is_empty();
            we_declared_it_dead && h.silences(HB3, OURS, DEADTIME).is_empty()
        },
    );
}

/// We waited for the release for an hour.
#[test]
fn a_standby_that_timed_out_on_the_peer_ends_here_too() {
    let config = Config {
        deadtime: Duration::from_secs(30),
        initdead: Duration::from_secs(30),
        ..mixed()
    };
    check(
        config,
        |f| {
            f.at(0, Fault::Standby(HB3, Set::ALL));
            f.cut_one_way(0..12_000, OURS, HB3);
        },
        |h| {
            let asked = first(h.sent(HB3), 0, |p| p.is_move("me"));
            let answered = first(h.received(HB3, OURS), 0, |p| p.is_move("other"));
            asked.is_some_and(|at| answered > Some(at + ANSWER_WITHIN)) && release(h).is_none()
        },
    );
}

/// A node that has just become active sends the request, but ignores it itself. We waited for the release for an hour.
#[test]
fn a_standby_that_the_peer_itself_ignored_ends_here_too() {
    let config = Config {
        auto_failback: "off",
        ..mixed()
    };
    check(
        config,
        |f| {
            f.power_off(0..20_000, HB3);
            f.some_time(20_000..24_000, Fault::Standby(HB3, Set::ALL));
        },
        |h| first(h.received(HB3, OURS), 0, |p| p.is_move("other")).is_some() && release(h).is_none(),
    );
}

/// The late message was ignored, so we gave up on the move while the peer was releasing its groups.
#[test]
fn the_announcement_of_a_release_counts_even_if_it_arrives_late() {
    let config = Config {
        script: (Duration::from_secs(5), Duration::from_secs(6)),
        ..mixed()
    };
    check(
        config,
        |f| standby_after_a_lost_report(f, 0, 30),
        |h| {
            let Some(at) = overtaken(h, |p| p.reports("standby"), |_| true) else {
                return false;
            };
            assert!(
                first(h.sent(OURS), at, |p| p.is_move("done")).is_some(),
                "we abandoned the move"
            );
            true
        },
    );
}

/// We took `mach_down` for its report, and waited forever for it to become stable. Both nodes kept all groups.
#[test]
fn a_peer_whose_first_report_is_mach_down_is_asked_for_another() {
    check(
        with_slow_scripts(mixed()),
        |f| {
            f.power_off(0..20_000, HB3);
            let healed = f.within(50_000..58_000);
            f.cut(20_100..healed, &[OURS], &[HB3]);
        },
        |h| {
            let cut = h.time_of(&Fault::Start(HB3));
            let report = first(h.received(OURS, HB3), cut, |p| p.is("resource"));
            report.is_some() && report == first(h.received(OURS, HB3), cut, |p| p.reports("mach_down"))
        },
    );
}

/// The late claim was ignored, so both nodes kept the peer's groups.
#[test]
fn a_claim_counts_even_if_it_arrives_after_mach_down() {
    let config = Config {
        auto_failback: "off",
        ..mixed()
    };
    check(
        config,
        |f| {
            f.at(0, Fault::Takeover(OURS, Set::ALL));
            f.cut_one_way(20_000..100_000, OURS, HB3);
            f.lose(25_000..35_000, 0);
        },
        |h| {
            let Some(at) = overtaken(h, |p| p.reports("req_our_resources()"), |p| p.reports("mach_down")) else {
                return false;
            };
            let is_cut = !h.hears(HB3, OURS, at - 1000..at + 1000);
            assert!(!is_cut || !h.has(OURS, SECOND, at + 1000), "we kept the peer's group");
            is_cut
        },
    );
}

/// Our second reply made it release its groups again, after which it claimed a group that it did not hold.
#[test]
fn a_second_request_during_a_release_is_not_answered() {
    check(
        with_slow_scripts(mixed()),
        |f| {
            f.at(0, Fault::Takeover(HB3, Set::ALL));
            f.at(60_000, Fault::Standby(HB3, Set::ALL));
            let again = f.some_time(61_000..70_000, Fault::Standby(HB3, Set::ALL));
            f.some_time(again..again + 20_000, Fault::Takeover(HB3, Set::ALL));
        },
        |h| {
            let asks_again = |release: Range<u64>| {
                first(h.received(OURS, HB3), release.start, |p| p.is_move("me")).is_some_and(|at| at < release.end)
            };
            release(h).is_some_and(asks_again)
        },
    );
}

/// The peer attempts a failback only once. It kept the group, or claimed it after it had released it.
#[test]
fn a_failback_that_a_cut_interrupted_is_requested_again() {
    check(
        with_slow_scripts(mixed()),
        |f| {
            f.power_off(0..40_000, OURS);
            let lost = f.within(40_000..46_000);
            let length = f.within(25_000..40_000);
            f.cut_one_way(lost..lost + length, HB3, OURS);
        },
        |h| {
            let Some(silence) = h.silences(OURS, HB3, DEADTIME).into_iter().nth(1) else {
                return false;
            };
            let fails_back = |p: &Packet| p.is_move("me") && p.get(fields::RSC_HOLD) == "foreign";
            assert!(h.has(OURS, WEB, u64::MAX), "the group never returned");
            first(h.sent(HB3), 0, fails_back).is_some_and(|at| at < silence.end)
                && h.scripts(OURS, WEB, Verb::Stop).any(|at| at >= silence.end)
        },
    );
}

/// We asked again whenever it cancelled, and were in transition for the hour that it was stuck.
#[test]
fn a_peer_that_is_stuck_in_a_move_is_not_asked_for_a_failback_indefinitely() {
    check(
        mixed(),
        |f| {
            f.freeze(0..16_215, HB3);
            f.at(2492, Fault::Standby(OURS, Set::LOCAL));
        },
        |h| h.sent(OURS).filter(|p| p.is("hb_takeover")).count() > 1,
    );
}

/// On our exit, it took over the groups that it was stopping, and then claimed them permanently.
#[test]
fn our_shutdown_waits_for_a_release_by_the_peer() {
    check(
        with_slow_scripts(mixed()),
        |f| {
            f.at(0, Fault::Takeover(HB3, Set::ALL));
            f.at(60_000, Fault::Standby(HB3, Set::ALL));
            f.some_time(61_000..70_000, Fault::Stop(OURS));
        },
        |h| {
            let Some(release) = release(h).filter(|release| release.contains(&h.time_of(&Fault::Stop(OURS)))) else {
                return false;
            };
            let left = first(h.sent(OURS), 0, |p| p.is("shutdone"));
            assert!(left >= Some(release.end), "we left at {left:?}, during {release:?}");
            true
        },
    );
}

/// Each node waited for the other's reply, and the peer then claimed all groups permanently.
#[test]
fn simultaneous_standby_requests_are_resolved() {
    for loss in [0, 40] {
        check(
            mixed(),
            |f| {
                f.lose(0..7000, loss);
                f.some_time(500..1000, Fault::Standby(OURS, Set::LOCAL));
                f.some_time(0..1000, Fault::Standby(HB3, Set::ALL));
            },
            |h| {
                let Some(crossed) = requests_cross(h) else { return false };
                assert_eq!(
                    first(h.sent(OURS), crossed, |p| p.is_move("other")),
                    Some(crossed),
                    "we kept the peer waiting"
                );
                true
            },
        );
    }
}

#[test]
fn a_group_that_fails_here_while_the_peer_is_frozen_is_started_in_the_end() {
    check(
        mixed(),
        |f| {
            f.at(0, Fault::Takeover(HB3, Set::ALL));
            f.fail_starts(15_000..63_000);
            f.freeze(30_000..63_000, HB3);
        },
        |h| {
            let thawed = h.time_of(&Fault::Thaw(HB3));
            h.scripts(OURS, DB, Verb::Start).any(|at| at < thawed) && !h.has(OURS, "db", thawed)
        },
    );
}

/// It reports the groups only after its last script. We concluded that it had not taken them, and started them again.
#[test]
fn groups_that_the_peer_starts_slowly_are_not_taken_back() {
    for fault in [Fault::Standby(OURS, Set::ALL), Fault::Takeover(HB3, Set::ALL)] {
        check(
            with_long_acquisition(mixed()),
            |f| f.at(60_000, fault.clone()),
            |h| acquisition(h).is_some_and(|during| during.end - during.start > 60_000),
        );
    }
}

/// A group that has failed here is not released for the peer, so nothing was reserved for it.
#[test]
fn a_failed_group_is_not_retried_while_the_peer_starts_it() {
    let config = Config {
        auto_failback: "on",
        groups: vec![(OURS, &[WEB, "web", "db", "mail"])],
        ..with_long_acquisition(mixed())
    };
    check(
        config,
        |f| {
            f.power_off(60_000..200_000, OURS);
            f.fail_starts(200_000..500_000);
        },
        |h| {
            let offered = first(h.sent(OURS), 0, |p| p.is_move("me")).expect("the group is offered");
            // By then, a retry has long been due.
            first(h.sent(HB3), offered, |p| p.is_move("done")) > Some(offered + 45_000)
        },
    );
}

#[test]
fn groups_return_if_the_peer_goes_away_while_it_starts_them() {
    for outage in [500, 60_000] {
        check(
            with_long_acquisition(mixed()),
            |f| {
                f.at(60_000, Fault::Standby(OURS, Set::ALL));
                let off = f.within(95_000..130_000);
                f.power_off(off..off + outage, HB3);
            },
            |h| {
                let off = h.time_of(&Fault::PowerOff(HB3));
                assert!(h.has(OURS, DB, u64::MAX), "the group never returned");
                h.has(HB3, WEB, off) && acquisition(h).is_none()
            },
        );
    }
}

/// The peer tells a new core that it is stable and holds nothing.
#[test]
fn a_replacement_core_knows_what_the_peer_is_starting() {
    for victim in [Victim::Core, Victim::Master] {
        let kill = Fault::Kill {
            node: OURS,
            victim,
            steps: 0,
        };
        check(
            with_long_acquisition(mixed()),
            |f| {
                f.at(60_000, Fault::Standby(OURS, Set::ALL));
                f.some_time(95_000..130_000, kill.clone());
            },
            |h| acquisition(h).is_some_and(|during| during.contains(&h.time_of(&kill))),
        );
    }
}

/// It answers a delayed report of ours by saying that it is stable. We then started the groups that it was stopping.
#[test]
fn groups_are_not_started_while_the_peer_stops_them() {
    let config = Config {
        strict: true,
        ..with_slow_scripts(mixed())
    };
    check(
        config,
        |f| standby_after_a_lost_report(f, 20_000, 15),
        |h| {
            let says_it_is_idle = |p: &Packet| p.get(fields::ISSTABLE) == "1" && p.get(fields::RSC_HOLD) == "none";
            release(h).is_some_and(|during| {
                first(h.received(OURS, HB3), during.start, says_it_is_idle).is_some_and(|at| at < during.end)
            })
        },
    );
}

/// The new core started the groups that the peer was still stopping, and the peer refused further moves for an hour.
#[test]
fn a_replacement_core_completes_a_move_with_the_peer() {
    for (victim, giver) in [
        (Victim::Core, HB3),
        (Victim::Master, HB3),
        (Victim::Core, OURS),
        (Victim::Master, OURS),
    ] {
        let (node, steps) = (OURS, 0);
        let kill = Fault::Kill { node, victim, steps };
        check(
            with_long_acquisition(mixed()),
            |f| {
                f.at(60_000, Fault::Standby(giver, Set::ALL));
                f.some_time(61_000..100_000, kill.clone());
            },
            |h| {
                let ended = first(h.sent(1 - giver), 60_000, |p| p.is_move("done"));
                assert!(
                    ended.is_some() && h.has(1 - giver, DB, u64::MAX),
                    "the move never ended"
                );
                first(h.sent(giver), 0, |p| p.is_move("done")) > Some(h.time_of(&kill))
            },
        );
    }
}

/// We left after 20 s. It then took over the groups that it was stopping, and they stayed down.
#[test]
fn our_groups_keep_running_while_our_shutdown_waits_for_a_long_release() {
    check(
        with_long_acquisition(mixed()),
        |f| {
            f.at(0, Fault::Takeover(HB3, Set::ALL));
            f.at(200_000, Fault::Takeover(OURS, Set::FOREIGN));
            f.at(300_000, Fault::Takeover(OURS, Set::LOCAL));
            f.some_time(302_000..304_000, Fault::Stop(OURS));
        },
        |h| {
            let stop = h.time_of(&Fault::Stop(OURS));
            let done = first(h.sent(HB3), stop, |p| p.is_move("done")).expect("the release ends");
            assert!(h.has(OURS, SECOND, done), "we stopped our group early");
            assert!(
                first(h.sent(OURS), 0, |p| p.is("shutdone")) > Some(done),
                "we left early"
            );
            let gave_up = first(h.sent(OURS), stop, |p| p.reports("shutdown"));
            assert!(gave_up > Some(done), "the peer would not have fenced us");
            done > stop + 20_000
        },
    );
}

/// That report names only its foreign groups, so we kept its local one too.
#[test]
fn a_peer_that_returns_with_the_report_of_a_takeover_still_has_its_local_groups() {
    let config = Config {
        auto_failback: "off",
        ..with_slow_scripts(mixed())
    };
    check(
        config,
        |f| {
            f.cut_one_way(0..120_000, OURS, HB3);
            f.power_off(0..20_000, HB3);
            let lost = f.within(50_500..53_000);
            f.cut_one_way(lost..lost + DEADTIME + 500, HB3, OURS);
        },
        |h| {
            let report = first(h.received(OURS, HB3), 0, |p| p.reports("mach_down"));
            report.is_some_and(|at| h.has(OURS, SECOND, at))
        },
    );
}

/// Its first report after the partition says that it holds nothing, although its stop scripts have only just begun.
#[test]
fn a_standby_that_was_unplugged_waits_until_the_peer_has_stopped_its_groups() {
    let config = Config {
        groups: vec![(HB3, &[DB, "disk", "db"])],
        auto_failback: "off",
        ..with_slow_scripts(mixed())
    };
    check(
        config,
        |f| {
            f.at(0, Fault::Unplug(OURS));
            f.some_time(30_000..400_000, Fault::Plug(OURS));
        },
        |h| {
            for at in h.scripts(OURS, DB, Verb::Start) {
                assert!(!h.has(HB3, DB, at), "the peer still has the group");
            }
            let report = h.received(OURS, HB3).find(|p| p.is("resource"));
            report.is_some_and(|p| p.reports("shutdown"))
        },
    );
}
