//! Tests the interaction with a heartbeat 3.0.6 node, `b`, which is simulated by its messages. This node is `a`. The
//! group `web` prefers `a`, and `mail` prefers `b`.

mod bed;
pub(super) mod fixtures;
mod lookout;

use super::GroupOrder;
use crate::messaging::{ClusterEvent, NodeStatus};
use bed::{Bed, files, name};
use ha_base::ids::{Generation, Seq};
use ha_base::msg::{Message, fields};
use ha_base::time::Duration;
use std::sync::Arc;

const NOTHING: [&str; 0] = [];

#[test]
fn nothing_is_started_before_an_hb3_node_has_said_what_it_holds() {
    let mut bed = Bed::new("off");
    assert_eq!(bed.here(), NOTHING, "b is active and silent");
    bed.holds("all", true, "");
    assert_eq!(bed.here(), NOTHING, "it has everything");
    bed.wait(Duration::from_secs(60));
    assert_eq!(bed.here(), NOTHING);
}

#[test]
fn a_silent_hb3_is_waited_for_only_so_long() {
    let mut bed = Bed::new("off");
    bed.wait(Duration::from_millis(3_900));
    assert_eq!(bed.here(), NOTHING);
    bed.wait(Duration::from_millis(200));
    assert_eq!(bed.here(), ["web"], "its own is its own business");
}

/// A 3.0.6 node names sets from its own point of view: its "foreign" groups are those that prefer this node.
#[test]
fn the_sets_of_an_hb3_node_are_read_from_its_side() {
    #[rustfmt::skip]
    let table = [
        // b holds    we start
        ("none",    &["web"][..]),
        ("local",   &["web"]),
        ("foreign", &[]),
        ("all",     &[]),
    ];
    for (set, wanted) in table {
        let mut bed = Bed::new("off");
        bed.holds(set, true, "");
        assert_eq!(bed.here(), wanted, "b holds {set}");
    }
}

#[test]
fn an_orphan_that_a_stable_hb3_never_takes_is_ours_after_three_seconds() {
    let mut bed = Bed::home("off");
    bed.holds("none", true, "");
    bed.wait(Duration::from_millis(2_900));
    assert_eq!(bed.here(), ["web"], "it may be about to take it");
    bed.wait(Duration::from_millis(200));
    assert_eq!(bed.here(), ["web", "mail"]);
}

#[test]
fn an_unstable_hb3_node_is_not_hurried() {
    let mut bed = Bed::home("off");
    bed.holds("none", false, "");
    bed.wait(Duration::from_secs(30));
    assert_eq!(bed.here(), ["web"], "it is at work");
}

/// `resource` arrives when the 3.0.6 node starts a release. The node still holds the groups until it is stable or
/// reports completion.
#[test]
fn what_an_hb3_node_gives_up_is_its_own_until_it_is_done() {
    let mut bed = Bed::home("off");
    assert_eq!(bed.ask("local", "me"), ["> ask_resources local other"]);
    bed.holds("none", false, "standby");
    assert_eq!(bed.here(), ["web"], "its stop scripts are at work");
    assert_eq!(bed.ask("local", "done"), ["mail start", "> ask_resources local done"]);
    assert_eq!(bed.here(), ["web", "mail"]);
}

#[test]
fn a_request_to_an_hb3_node_is_sent_once_and_times_out_after_ten_seconds() {
    let mut bed = Bed::home("off");
    assert_eq!(bed.command("ask_resources", "all"), ["> ask_resources local me"]);
    let seen = bed.wait(Duration::from_secs(9));
    assert_eq!(seen, NOTHING, "asked again it complains");
    bed.wait(Duration::from_secs(2));
    assert_eq!(bed.here(), ["web"]);
    assert!(bed.is_stable(), "the move is forgotten");
}

#[test]
fn a_standby_to_an_hb3_node_goes_in_four_messages() {
    let mut bed = Bed::home("off");
    assert_eq!(bed.command("ask_resources", "local"), ["> ask_resources local me"]);
    assert_eq!(bed.ask("local", "other"), ["web stop", "> ask_resources local done"]);
    bed.holds("all", true, "");
    bed.ask("local", "done");
    assert!(bed.is_stable());
    bed.wait(Duration::from_secs(60));
    assert_eq!(bed.here(), NOTHING);
}

/// 3.0.6 starts every group of the set, whichever ones we had when the move was requested.
#[test]
fn a_group_that_joins_a_set_during_its_move_is_not_left_running_here() {
    for is_queued in [true, false] {
        let mut bed = Bed::home("off");
        bed.holds("local", !is_queued, "");
        bed.command("ask_resources", "local");
        let (cf, lines) = files("off", "a web\na db\nb mail\n");
        bed.groups.reload(bed.now, &cf, lines);
        let mut seen = bed.step();
        seen.extend(bed.holds("local", true, ""));
        seen.retain(|line| line != "> ask_resources local me");
        seen.extend(bed.ask("local", "other"));
        assert_eq!(seen, ["db start", "db stop", "web stop", "> ask_resources local done"]);
    }
}

/// Until it has reported, the peer may as well be able to take a single group.
#[test]
fn a_move_waits_for_the_first_report_of_its_taker() {
    let mut bed = Bed::new("off");
    bed.wait(Duration::from_secs(5));
    assert_eq!(bed.command("ask_resources", "local"), NOTHING);
    assert_eq!(bed.holds("local", true, ""), ["> ask_resources local me"]);
}

#[test]
fn a_set_is_offered_once_however_many_of_its_groups_ask_for_it() {
    let mut bed = Bed::home("off");
    let (cf, lines) = files("off", "a web\na db\nb mail\n");
    bed.groups.reload(bed.now, &cf, lines);
    bed.holds("local", false, "");
    for key in ["web", "db"] {
        let keys = vec![key.parse().unwrap()];
        (bed.groups.moves).give(
            &mut bed.groups.cluster,
            keys,
            Some(name("b")),
            Default::default(),
            "no carrier",
        );
    }
    assert_eq!(bed.holds("local", true, ""), ["> ask_resources local me"]);
    assert_eq!(bed.wait(Duration::from_secs(60)), NOTHING);
}

/// The other groups would be stopped in vain, and 3.0.6 would wait for the end of the move for an hour.
#[test]
fn a_set_whose_stop_has_just_failed_moves_only_on_a_command() {
    let mut bed = Bed::home("off");
    let (cf, lines) = files("off", "a web\na db\nb mail\n");
    bed.groups.reload(bed.now, &cf, lines);
    bed.step();
    bed.cannot_stop = Some("db");
    let cluster = &mut bed.groups.cluster;
    cluster.groups[1].release(&mut cluster.scripts, "test");
    cluster.touch();
    bed.wait(Duration::from_secs(15));
    assert!(bed.groups.cluster.groups[1].undone.is_some());
    let wanted = Message::new("hb_takeover").with(fields::RSC_HOLD, "foreign");
    assert_eq!(bed.hear(wanted), NOTHING);
    assert_eq!(bed.command("ask_resources", "local"), ["> ask_resources local me"]);
}

#[test]
fn a_shutdown_waits_for_a_release_by_an_hb3_node_for_an_hour_at_most() {
    let mut bed = Bed::home("off");
    bed.ask("local", "me");
    bed.holds("none", false, "standby");
    bed.groups.stop(bed.now);
    assert_eq!(bed.wait(Duration::from_secs(3599)), NOTHING);
    assert_eq!(
        bed.wait(Duration::from_secs(2)),
        ["mail stop", "web stop", "> shutdone"]
    );
}

#[test]
fn an_inherited_release_does_not_contest_a_group_that_runs_here() {
    let cluster = &mut fixtures::cluster("a web\nb mail\n");
    fixtures::run(cluster, 0);
    super::state::hb3::inherit_release(cluster, &name("b"), super::Set::ALL);
    let holds = |key: &str| cluster.peers[&name("b")].holds(&key.parse().unwrap());
    assert_eq!((holds("web"), holds("mail")), (false, true));
}

#[test]
fn a_command_waits_until_a_starting_hb3_node_has_acquired_its_own_groups() {
    let mut bed = Bed::new("off");
    bed.hear(Message::new("starting"));
    bed.holds("local", true, "");
    assert_eq!(bed.command("ask_resources", "local"), NOTHING);
    assert_eq!(bed.holds("local", true, ""), NOTHING);
    let seen = bed.holds("local", true, "req_our_resources()");
    assert_eq!(seen, ["> ask_resources local me"]);
}

#[test]
fn a_takeover_waits_until_a_starting_hb3_node_has_acquired_its_own_groups() {
    for is_early in [false, true] {
        let mut bed = Bed::new("off");
        let mut seen = bed.hear(Message::new("starting"));
        if !is_early {
            seen.extend(bed.holds("local", true, ""));
        }
        seen.extend(bed.command("hb_takeover", "foreign"));
        seen.extend(bed.holds("local", true, ""));
        seen.extend(bed.wait(Duration::from_secs(3)));
        assert!(!seen.iter().any(|s| s.contains("hb_takeover")), "{seen:?}");
        let mut seen = bed.holds("local", true, "req_our_resources()");
        seen.extend(bed.wait(Duration::from_secs(2)));
        assert_eq!(seen, ["> hb_takeover foreign -"]);
    }
}

/// After a reload, 3.0.6 starts as usual, but acquires nothing and sends no final report.
#[test]
fn commands_wait_for_a_reloaded_hb3_node_only_during_its_first_20_seconds() {
    for (kind, set, request) in [
        ("ask_resources", "local", "> ask_resources local me"),
        ("hb_takeover", "all", "> hb_takeover all -"),
    ] {
        let mut bed = Bed::home("off");
        bed.hear(Message::new("starting"));
        bed.holds("local", true, "");
        bed.wait(Duration::from_secs(19));
        assert_eq!(bed.command(kind, set), NOTHING);
        assert_eq!(bed.wait(Duration::from_millis(1100)), [request]);
    }
}

/// A 3.0.6 node ignores requests during a transition, so the request is sent afterwards.
#[test]
fn a_command_waits_until_an_hb3_node_is_stable() {
    let mut bed = Bed::home("off");
    bed.holds("local", false, "");
    assert_eq!(bed.command("ask_resources", "all"), NOTHING);
    assert_eq!(bed.wait(Duration::from_secs(19)), NOTHING);
    assert_eq!(bed.holds("local", true, ""), ["> ask_resources local me"]);
    let mut bed = Bed::home("off");
    bed.holds("local", false, "");
    bed.command("ask_resources", "all");
    assert_eq!(
        bed.wait(Duration::from_millis(20_100)),
        ["> ask_resources local me"],
        "20 s are enough"
    );
}

#[test]
fn a_takeover_typed_at_an_hb3_node_is_answered_with_the_standby_of_what_it_wants() {
    let mut bed = Bed::home("off");
    let wanted = Message::new("hb_takeover").with(fields::RSC_HOLD, "foreign");
    assert_eq!(bed.hear(wanted), ["> ask_resources local me"]);
    let mut bed = Bed::home("off");
    let wanted = Message::new("hb_takeover").with(fields::RSC_HOLD, "local");
    assert_eq!(bed.hear(wanted), NOTHING, "it has them");
}

#[test]
fn a_starting_hb3_node_gets_its_groups_back_when_it_is_stable() {
    for (mode, wanted) in [("on", &["> ask_resources foreign me"][..]), ("off", &[])] {
        let mut bed = Bed::all_here(mode);
        for status in [NodeStatus::Up, NodeStatus::Active] {
            bed.up(&ClusterEvent::Status {
                node: name("b"),
                status,
            });
        }
        assert_eq!(bed.hear(Message::new("starting")), NOTHING, "{mode}");
        assert_eq!(bed.holds("none", false, ""), NOTHING, "{mode}: it would refuse");
        assert_eq!(bed.holds("none", true, ""), wanted, "{mode}");
        assert_eq!(
            bed.here(),
            ["web", "mail"],
            "{mode}: nothing is stopped before it is ready"
        );
    }
}

/// A 3.0.6 node omits the failback if this node starts while it is still taking over.
#[test]
fn a_stable_hb3_that_keeps_our_groups_is_asked_once_after_five_seconds() {
    let mut bed = Bed::new("on");
    bed.holds("all", true, "");
    assert_eq!(
        bed.wait(Duration::from_millis(4_900)),
        NOTHING,
        "it may give it by itself"
    );
    assert_eq!(bed.wait(Duration::from_millis(200)), ["> hb_takeover local -"]);
    assert_eq!(bed.wait(Duration::from_secs(29)), NOTHING);
    let mut bed = Bed::new("off");
    bed.holds("all", true, "");
    assert_eq!(
        bed.wait(Duration::from_secs(30)),
        NOTHING,
        "with auto_failback off it keeps it"
    );
}

#[test]
fn what_cannot_start_here_is_given_to_an_hb3_node_with_its_set() {
    let mut bed = Bed::new("off");
    bed.fails = Some("web");
    let mut seen = bed.holds("local", true, "");
    seen.extend(bed.wait(Duration::from_secs(1)));
    assert_eq!(seen, ["web start", "web stop", "> ask_resources local me"]);
    assert_eq!(
        bed.ask("local", "other"),
        ["> ask_resources local done"],
        "nothing of it runs"
    );
}

#[test]
fn a_set_that_was_given_to_an_hb3_node_is_not_requested_as_a_missed_failback() {
    let mut bed = Bed::new("on");
    bed.fails = Some("web");
    bed.holds("local", true, "");
    bed.ask("local", "other");
    bed.holds("all", true, "");
    assert_eq!(bed.wait(Duration::from_secs(60)), NOTHING);
}

#[test]
fn what_fails_before_an_hb3_node_has_reported_is_given_to_it_afterwards() {
    let mut bed = Bed::new("off");
    bed.fails = Some("web");
    assert_eq!(bed.wait(Duration::from_secs(5)), ["web start", "web stop"]);
    assert_eq!(bed.holds("local", true, ""), ["> ask_resources local me"]);
}

#[test]
fn a_failed_group_is_not_retried_while_its_move_is_queued() {
    let mut bed = Bed::new("off");
    bed.fails = Some("web");
    bed.wait(Duration::from_secs(25));
    bed.hear(Message::new("starting"));
    bed.holds("local", true, "");
    assert_eq!(bed.wait(Duration::from_secs(15)), NOTHING);
}

/// After a partition both nodes hold all groups. Heartbeat 3.0.6 releases them and restarts, so we must keep them.
#[test]
fn after_a_partition_an_hb3_node_releases_its_groups_and_we_keep_ours() {
    let mut bed = Bed::home("on");
    bed.dies();
    assert_eq!(bed.here(), ["web", "mail"]);
    bed.up(&ClusterEvent::Returned { node: name("b") });
    bed.up(&ClusterEvent::Status {
        node: name("b"),
        status: NodeStatus::Active,
    });
    assert_eq!(bed.holds("all", true, ""), NOTHING);
    assert_eq!(bed.here(), ["web", "mail"], "it is the one that lets go");
    bed.holds("none", false, "shutdown");
    bed.hear(Message::new("shutdone").with("st", "dead"));
    bed.wait(Duration::from_secs(60));
    assert_eq!(bed.here(), ["web", "mail"]);
}

/// Without a partition the 3.0.6 node does not release the group, so this node does.
#[test]
fn an_hb3_node_that_takes_what_we_have_keeps_it() {
    let mut bed = Bed::home("off");
    assert_eq!(bed.holds("all", true, ""), ["web stop"]);
    assert_eq!(bed.here(), NOTHING);
}

#[test]
fn a_late_message_of_an_hb3_node_changes_nothing() {
    let mut bed = Bed::home("off");
    let late = Message::new("resource")
        .with(fields::RSC_HOLD, "none")
        .with(fields::RTYPE, "full")
        .with(fields::ISSTABLE, "1");
    bed.up(&ClusterEvent::Message {
        from: name("b"),
        generation: Generation(1),
        seq: Seq(1),
        message: Arc::new(late),
    });
    bed.wait(Duration::from_secs(60));
    assert_eq!(bed.here(), ["web"], "lost and sent again: it tells what was");
}

/// A 3.0.6 node never returns groups to a node that restarts during the takeover.
#[test]
fn a_stop_waits_for_an_hb3_node_until_it_has_taken_over_or_six_seconds() {
    for (took_over, longest) in [(true, 1_600), (false, 6_600)] {
        let mut bed = Bed::home("on");
        bed.groups.stop(bed.now);
        assert_eq!(bed.step(), ["mail stop", "web stop", "> shutdone"]);
        bed.wait(Duration::from_millis(900));
        assert!(!bed.stopped, "a second in any case");
        if took_over {
            bed.holds("all", true, "mach_down");
        }
        bed.wait(Duration::from_millis(longest - 900));
        assert!(bed.stopped, "took over: {took_over}");
        if !took_over {
            let mut bed = Bed::home("on");
            bed.groups.stop(bed.now);
            bed.step();
            bed.wait(Duration::from_millis(5_500));
            assert!(!bed.stopped);
        }
    }
}

#[test]
fn in_legacy_mode_groups_are_asked_for_by_name_and_given_by_name() {
    let answer = |own| {
        Message::new("ip-request-resp")
            .with(fields::IPADDR, "web")
            .with(fields::OK, "OK")
            .with(fields::WEOWN, own)
    };
    // Whether or not `b` held the group, it no longer does.
    for own in ["no", "yes"] {
        let mut bed = Bed::new("legacy");
        assert_eq!(bed.wait(Duration::from_millis(4_900)), NOTHING, "it has not answered");
        assert_eq!(bed.hear(answer(own)), ["web start"], "{own}");
        let asked = Message::new("ip-request").with(fields::IPADDR, "web");
        assert_eq!(bed.hear(asked), ["web stop", "> ip-request-resp"]);
    }
    let mut bed = Bed::new("legacy");
    assert_eq!(
        bed.wait(Duration::from_millis(5_100)),
        ["web start"],
        "it does not answer"
    );
}

/// The 3.0.6 node never declared this node dead, so it detects no partition and releases nothing.
#[test]
fn an_hb3_node_that_heard_us_all_the_time_keeps_what_it_has_six_seconds_after_it_returns() {
    let mut bed = Bed::home("off");
    bed.dies();
    assert_eq!(bed.here(), ["web", "mail"]);
    bed.up(&ClusterEvent::Returned { node: name("b") });
    bed.up(&ClusterEvent::Status {
        node: name("b"),
        status: NodeStatus::Active,
    });
    assert_eq!(bed.holds("local", true, ""), NOTHING, "it may be about to let go");
    bed.wait(Duration::from_millis(5_900));
    assert_eq!(bed.here(), ["web", "mail"]);
    bed.wait(Duration::from_millis(200));
    assert_eq!(bed.here(), ["web"]);
    // In legacy mode, `b` reports no holdings. It is active, so it holds its own groups, and also ours if it has been
    // alone.
    let mut bed = Bed::new("legacy");
    bed.dies();
    bed.wait(Duration::from_secs(6));
    assert_eq!(bed.here(), ["web", "mail"]);
    let (node, status) = (name("b"), NodeStatus::Active);
    assert_eq!(
        bed.up(&ClusterEvent::Status { node, status }),
        ["> ip-request", "mail stop"]
    );
}

/// Both nodes started alone, so each missed the other's report of its holdings.
#[test]
fn an_hb3_node_that_does_not_say_what_it_holds_hears_that_we_are_unstable_and_stable_again() {
    let mut bed = Bed::all_here("off");
    bed.up(&ClusterEvent::Restarted { node: name("b") });
    bed.now.mono += Duration::from_millis(1);
    let status = NodeStatus::Active;
    bed.up(&ClusterEvent::Status {
        node: name("b"),
        status,
    });
    let mut told = Vec::new();
    for _ in 0..90 {
        bed.now.mono += Duration::from_millis(100);
        bed.groups.settle(bed.now, &|_| true);
        for order in bed.groups.take_orders() {
            if let GroupOrder::Send(message) = order {
                told.push(message.get(fields::ISSTABLE).unwrap_or("-").to_owned());
            }
        }
    }
    let asked: Vec<usize> = (0..told.len()).filter(|i| told[*i] == "0").collect();
    assert_eq!(asked.len(), 2, "every four seconds: {told:?}");
    assert!(
        asked.iter().all(|i| told[i + 1] == "1"),
        "stable again immediately: {told:?}"
    );
    bed.holds("all", true, "");
    assert_eq!(bed.here(), NOTHING, "it does not let go");
}

#[test]
fn an_hb3_node_that_got_no_answer_to_its_standby_is_not_waited_for() {
    let mut bed = Bed::home("off");
    assert_eq!(bed.ask("local", "me"), ["> ask_resources local other"]);
    bed.holds("local", false, "");
    bed.wait(Duration::from_millis(14_900));
    assert!(!bed.is_stable());
    bed.wait(Duration::from_millis(200));
    assert!(bed.is_stable(), "b releases nothing, so it has abandoned the standby");
    bed.ask("local", "me");
    bed.holds("none", false, "standby");
    bed.wait(Duration::from_secs(600));
    assert!(!bed.is_stable(), "its scripts are at work");
}

#[test]
fn an_expired_reservation_does_not_shorten_another_wait() {
    let mut bed = Bed::new("off");
    let now = bed.now.mono;
    bed.groups.cluster.groups[0]
        .place
        .transit
        .postpone(now + Duration::from_secs(30));
    bed.groups.cluster.groups[0].place.departure.moving = Some((name("b"), now + Duration::from_secs(1)));
    bed.holds("local", true, "");
    bed.wait(Duration::from_millis(29_900));
    assert_eq!(bed.here(), NOTHING);
    bed.wait(Duration::from_millis(200));
    assert_eq!(bed.here(), ["web"]);
}

#[test]
fn req_resource_is_refused_until_the_peer_has_reported_its_groups() {
    let mut bed = Bed::new("off");
    let request = Message::new("ip-request-resp")
        .with(fields::DEST, "a")
        .with(fields::IPADDR, "mail");
    assert!(bed.groups.local(bed.now, request).is_none());
    assert_eq!(bed.step(), NOTHING);
}

#[test]
fn the_wait_for_one_group_does_not_delay_the_failover_of_another() {
    let mut bed = Bed::new("off");
    let now = bed.now.mono;
    bed.groups.cluster.groups[0].place.departure.moving = Some((name("b"), now + Duration::from_secs(1)));
    bed.holds("local", true, "");
    bed.wait(Duration::from_millis(1100));
    bed.dies();
    assert_eq!(bed.here(), ["mail"]);
    bed.wait(Duration::from_secs(2));
    assert_eq!(bed.here(), ["web", "mail"]);
}
