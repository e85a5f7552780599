//! Node a runs `web` and `db`. Node b sends claims, and runs `mail`.

use super::*;
use crate::groups::state::cluster::GroupOrder;
use crate::groups::state::say::names;
use crate::groups::tests::fixtures::*;
use ha_scripts::job::Exit;

/// Applies the events, and returns the standby messages and the progress reports that they cause.
///
/// An event is a command with a set or a group, a standby message from b, `b=CLAIMS`, `stopped`, `started`, `dead`, or a
/// time in milliseconds.
fn after(events: &str) -> String {
    let (cluster, fencing) = (&mut cluster("a web\na db\nb mail\n"), &Fencing::default());
    let (mut moves, mut seen, b) = (Moves::default(), Vec::new(), node("b"));
    (0..2).for_each(|i| run(cluster, i));
    b_claims(cluster, "mail running 1");
    for event in events.split(", ") {
        let request = |word: &str| Request {
            is_command: true,
            accepted_lag: Default::default(),
            may_separate: Set::parse(word).is_none(),
            waives_storage: false,
            is_failover: false,
            is_failback: false,
            accepts: Default::default(),
            id: Some("1".to_owned()),
            set: Set::parse(word).unwrap_or(Set::ALL),
            named: Set::parse(word).is_none().then(|| vec![word.parse().unwrap()]),
        };
        let mut says = Vec::new();
        match event.split_once([' ', '=']).unwrap_or((event, "")) {
            ("standby", which) => moves.standby(cluster, fencing, request(which), "test"),
            ("takeover", which) => moves.takeover(cluster, fencing, request(which)),
            (step @ ("me" | "other" | "done"), _) => {
                let message = Message::new("ask_resources").with(fields::INFO, step);
                says.push(moves.message(cluster, fencing, (&b, (Generation(1), Seq(1))), &message));
            }
            ("b", claims) => b_claims(cluster, claims),
            ("started", _) => run(cluster, 2),
            ("stopped", _) => {
                for group in cluster.groups.iter_mut().filter(|g| g.is_busy()) {
                    advance(group, &mut cluster.scripts);
                    group.job_ended(&mut cluster.scripts, &outcome(Exit::Code(0), ""), Default::default());
                    advance(group, &mut cluster.scripts);
                    group.place.departure.moving = Some((b.clone(), Instant::NEVER));
                }
            }
            ("dead", _) => says.push(moves.cancel_with(cluster, &b, "it is dead")),
            (ms, _) => cluster.set_time(at(ms.parse().unwrap())),
        }
        says.extend([
            moves.master_replied(),
            moves.go_on_giving(cluster),
            moves.go_on_taking(cluster),
            moves.begin_next(cluster, true),
        ]);
        for order in cluster.take_orders() {
            match order {
                GroupOrder::Tell(message) => seen.extend(message.get("phase").map(str::to_uppercase)),
                GroupOrder::Send(message) => seen.push(message.kind().to_owned()),
                GroupOrder::SendAside(_) | GroupOrder::Do(_) | GroupOrder::Stopped => {}
            }
        }
        for say in says.into_iter().flatten() {
            if let Say::Standby { step, keys, .. } = say {
                seen.push(format!("{step}({})", names(&keys)));
            }
        }
    }
    seen.join(" ")
}

#[test]
fn the_giver_names_its_groups_and_reports_what_became_of_them() {
    #[rustfmt::skip]
    let table = [
        ("standby foreign",                                 "DONE"),
        ("standby local",                                   "ASKED me(web, db)"),
        ("standby db, 999, 1000",                           "ASKED me(db) me(db)"),
        ("standby db, 10000",                               "ASKED me(db) FAILED"),
        ("standby db, other",                               "ASKED me(db) RELEASING"),
        ("standby db, other, dead",                         "ASKED me(db) RELEASING FAILED"),
        ("standby db, other, stopped, b=db starting 1",     "ASKED me(db) RELEASING done()"),
        ("standby db, other, stopped, b=db running 1",      "ASKED me(db) RELEASING done() DONE"),
        ("standby db, other, stopped, b=db failed 1",       "ASKED me(db) RELEASING done() FAILED"),
        ("standby db, other, stopped, done",                "ASKED me(db) RELEASING done() FAILED"),
        ("standby db, standby web, dead",                   "ASKED me(db) QUEUED FAILED ASKED me(web)"),
        // Of two simultaneous requests, that of the lower name comes first.
        ("standby db, me",                                  "ASKED me(db)"),
    ];
    for (events, wanted) in table {
        assert_eq!(after(events), wanted, "{events}");
    }
}

#[test]
fn the_taker_asks_until_the_move_begins_and_confirms_when_the_groups_run() {
    #[rustfmt::skip]
    let table = [
        ("takeover local",                                  "DONE"),
        ("takeover mail, 1999, 2000",                       "ASKED hb_takeover hb_takeover"),
        ("takeover mail, 30000",                            "ASKED hb_takeover FAILED"),
        ("takeover mail, me, 60000",                        "ASKED hb_takeover RELEASING other()"),
        ("takeover mail, me, b=mail moving=a 1, done",      "ASKED hb_takeover RELEASING other() ACQUIRING"),
        ("me, b=mail moving=a 1, done, started",            "other() done()"),
        ("takeover mail, started",                          "ASKED hb_takeover DONE"),
        ("me, me",                                          "other() other()"),
        ("me, standby db",                                  "other() QUEUED"),
        ("me, takeover mail, dead",                         "other() QUEUED ASKED hb_takeover"),
    ];
    for (events, wanted) in table {
        assert_eq!(after(events), wanted, "{events}");
    }
}
