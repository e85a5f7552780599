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

#[test]
fn a_rejected_notification_does_not_hold_up_the_next() {
    let setup = Setup {
        nodes: TWO.to_vec(),
        deadtime: "3",
        more: "respawn root /usr/lib/heartbeat/hb_notify /bin/sh -c 'echo $NOTIFY_EVENT >>/run/events; exit 65'\n"
            .into(),
        ..Setup::haresources(&format!("node1 {VIP}\n"))
    };
    let Some(c) = setup.make("rejected") else { return };
    TWO.iter().for_each(|node| c.start(node));
    c.stable(&TWO);
    c.lab.power_off("node1").expect("off");
    c.wait_log("node2", "dropped \"node2: problem: node node1 is DEAD");
    assert_eq!(c.shell("node2", "cat /run/events").out, "failover\nproblem\n");
}

#[test]
fn the_webhook_gives_up_only_what_the_server_rejects() {
    use std::io::{Read, Write};
    for (answer, expected) in [
        (Some(204), 0),
        (Some(400), 65),
        (Some(404), 65),
        (Some(429), 1),
        (Some(503), 1),
        (None, 7),
    ] {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let url = format!("http://{}/", listener.local_addr().expect("its address"));
        let server = answer.map(|status| {
            std::thread::spawn(move || {
                let (mut stream, _) = listener.accept().expect("a request");
                assert!(stream.read(&mut [0; 4096]).expect("its text") > 0);
                write!(stream, "HTTP/1.1 {status} X\r\nContent-Length: 0\r\n\r\n").expect("the answer");
            })
        });
        let mut hook = std::process::Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/ha.d/notify.d/webhook"));
        let output = hook
            .arg(url)
            .env("NOTIFY_JSON", "{}")
            .env("no_proxy", "*")
            .output()
            .expect("the hook");
        assert_eq!(output.status.code(), Some(expected), "{answer:?}");
        server.into_iter().for_each(|server| server.join().expect("the server"));
    }
}
