//! hb_notify with a hook of the site. tests/units/notifications.rs has the real mailer.

use crate::cluster::{Setup, VIP};
use crate::crm::TWO;

#[test]
fn a_failover_is_announced_and_a_planned_move_is_not() {
    let setup = Setup {
        nodes: TWO.to_vec(),
        deadtime: "3",
        more: "respawn root /usr/lib/heartbeat/hb_notify /usr/bin/tee -a /run/notifications\n".into(),
        ..Setup::haresources(&format!("node1 {VIP}\n"))
    };
    let Some(c) = setup.make("notify") else { return };
    TWO.iter().for_each(|node| c.start(node));
    c.stable(&TWO);
    c.shell("node1", "hb_standby && sleep 3 && hb_takeover")
        .good("the moves");
    let received = || c.shell("node2", "cat /run/notifications").out;
    assert_eq!(received(), "");
    c.lab.power_off("node1").expect("off");
    c.wait("the death is announced", || {
        received().contains("problem: node node1 is DEAD")
    });
    assert_eq!(
        received()
            .matches(&format!("failover: {VIP} is now running on node2"))
            .count(),
        1
    );
}

#[test]
fn only_the_hook_gets_the_secret_webhook() {
    let setup = Setup {
        nodes: TWO.to_vec(),
        more: "env WEBHOOK=http://hook.example/s3cret\nenv SITE=one\n\
            respawn root /usr/lib/heartbeat/hb_notify /bin/sh -c 'env >/run/hook'\n"
            .into(),
        ..Setup::haresources("node1 app\n")
    };
    let Some(c) = setup.make("webhook") else { return };
    for node in TWO {
        let script = "#!/bin/sh\nenv >/run/app\n";
        c.lab.script(node, "ha.d/resource.d/app", script).expect("written");
        c.start(node);
    }
    c.stable(&TWO);
    c.lab.power_off("node1").expect("off");
    let env = |file| c.shell("node2", &format!("cat /run/{file}")).out;
    c.wait("the hook has its URL", || env("hook").contains("s3cret"));
    c.wait("the script has run", || env("app").contains("HA_SITE=one"));
    assert!(!env("app").contains("s3cret"));
}
