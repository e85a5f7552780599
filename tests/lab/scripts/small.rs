//! Scripts with a one-time effect: delay, mail, beep and announce.

use super::{NODE, Script, bench, put};
use std::time::{Duration, Instant};

#[test]
fn delay_waits_once_on_start_and_once_on_stop() {
    let Some(c) = bench("scripts-delay") else { return };
    let script = Script::new(&c, &["Delay", "1", "0"]);
    let began = Instant::now();
    script.walk("a delay of 1 s", || script.runs());
    assert!(began.elapsed() >= Duration::from_secs(1));
    // A second start does not wait again, nor does the stop of a resource that was never started.
    let script = Script::new(&c, &["Delay", "3600"]);
    script.good("stop");
    let script = Script::new(&c, &["Delay", "0", "3600"]);
    script.good("start");
    script.good("start");
}

/// A mail server, made of busybox and a few lines of shell, that appends every message to a file.
const SINK: &str = r#"#!/bin/sh
echo "220 sink"
while IFS= read -r line; do
	line=${line%?}
	case $line in
	EHLO* | HELO* | MAIL* | RSET*) echo "250 good" ;;
	RCPT*) echo "$line" >>MAILBOX; echo "250 good" ;;
	DATA*)
		echo "354 go on"
		while IFS= read -r line; do
			line=${line%?}
			if [ "$line" = . ]; then break; fi
			echo "$line" >>MAILBOX
		done
		echo "250 taken" ;;
	QUIT*) echo "221 bye"; exit 0 ;;
	*) echo "500 what?" ;;
	esac
done
"#;

#[test]
fn mailto_reports_takeover_and_release_and_blocks_nothing() {
    let Some(c) = bench("scripts-mail") else { return };
    let state = c.lab.files(NODE).state();
    let mailbox = state.join("mailbox");
    let sink = SINK.replace("MAILBOX", &mailbox.display().to_string());
    put(&c, NODE, "sink", &sink);
    let root = state.parent().expect("the node's own directory").to_owned();
    let _server = c.spawn(
        NODE,
        &[
            "busybox",
            "nc",
            "-ll",
            "-p",
            "2525",
            "-e",
            &root.join("sink").display().to_string(),
        ],
    );
    // A sendmail that uses msmtp to deliver to that server.
    let mailer = "#!/bin/sh\nexec msmtp --host=127.0.0.1 --port=2525 --from=root@hello \"$@\"\n";
    put(&c, NODE, "bin/sendmail", mailer);
    let run = |verb: &str| {
        let script = Script::new(&c, &["MailTo", "root@example.org,admin@example.org", "Web_cluster"]);
        let line = format!("PATH={0}/bin:$PATH HA_LOGFILE={0}/mail.log exec \"$@\"", root.display());
        let mut words = vec!["sh", "-c", &line, "sh"];
        words.extend(script.words.iter().map(String::as_str));
        words.push(verb);
        let began = Instant::now();
        let said = c.run(NODE, &words);
        assert_eq!(said.code, Some(0), "{verb}: {said:?}");
        (said, began.elapsed().as_secs_f64())
    };
    c.wait("the mail server answers", || {
        c.shell(NODE, "echo QUIT | busybox nc 127.0.0.1 2525 | grep -q 220")
            .code
            == Some(0)
    });
    let read = |file: &std::path::Path| std::fs::read_to_string(file).unwrap_or_default();
    let mails_with = |words: &str| {
        c.wait("the mail arrives", || read(&mailbox).contains(words));
        read(&mailbox)
    };
    let (_, start) = run("start");
    run("start");
    run("status");
    let text = mails_with("taken over by hello");
    assert_eq!(
        text.matches("Subject: Web_cluster taken over by hello").count(),
        1,
        "{text}"
    );
    for address in ["root@example.org", "admin@example.org"] {
        assert!(text.contains(&format!("RCPT TO:<{address}>")), "{text}");
    }
    let (_, stop) = run("stop");
    run("stop");
    let text = mails_with("released by hello");
    assert_eq!(
        text.matches("Subject: Web_cluster released by hello").count(),
        1,
        "{text}"
    );
    super::note("MailTo", "a mail server of its own", start, stop);
    // Headers may contain only ASCII characters.
    let said = c.shell(
        NODE,
        &format!(
            "PATH={}:$PATH $HA_DIR/resource.d/MailTo root@example.org St\u{f6}rung start",
            root.join("bin").display()
        ),
    );
    assert_eq!(said.code, Some(0), "{said:?}");
    let text = mails_with("rung: taken over by hello");
    assert!(text.contains("Subject: =?UTF-8?B?U3TDtnJ1bmcg?="), "{text}");
    assert!(
        text.contains("charset=UTF-8") && text.contains("St\u{f6}rung: taken over by hello"),
        "{text}"
    );

    // This mailer hangs until both actions have returned, and then fails.
    put(
        &c,
        NODE,
        "bin/sendmail",
        "#!/bin/sh\nuntil [ -e /run/go ]; do sleep 0.1; done\necho no relay\nexit 75\n",
    );
    run("start");
    run("stop");
    c.shell(NODE, "touch /run/go");
    c.wait("both failures are logged", || {
        read(&root.join("mail.log")).matches("was not sent: no relay").count() == 2
    });
}

#[test]
fn audiblealarm_beeps_until_it_is_stopped_except_on_the_listed_node() {
    let Some(c) = bench("scripts-alarm") else { return };
    let console = c.lab.files(NODE).state().join("console");
    std::fs::write(&console, "").expect("written");
    let beeps = || std::fs::read(&console).expect("a console").len();
    let variable = format!("HA_CONSOLE={}", console.display());
    let run = |words: &[&str], verb: &str| {
        let script = Script::new(&c, words);
        let mut all = vec!["env", &variable];
        all.extend(script.words.iter().map(String::as_str));
        all.push(verb);
        c.run(NODE, &all)
    };
    let began = Instant::now();
    assert_eq!(run(&["AudibleAlarm", "web"], "start").code, Some(0));
    let start = began.elapsed().as_secs_f64();
    assert_eq!(run(&["AudibleAlarm", "web"], "start").code, Some(0));
    assert_eq!(run(&["AudibleAlarm", "web"], "status").code, Some(0));
    // Every beep reopens the file, so a beep is detected when the truncated file has content again.
    for _ in 0..2 {
        std::fs::write(&console, "").expect("written");
        c.wait("a beep", || beeps() > 0);
    }
    let began = Instant::now();
    assert_eq!(run(&["AudibleAlarm", "web"], "stop").code, Some(0));
    let stop = began.elapsed().as_secs_f64();
    assert_eq!(run(&["AudibleAlarm", "web"], "status").code, Some(7));
    let count =
        "for p in /proc/[0-9]*; do tr '\\0' ' ' <$p/cmdline 2>/dev/null; echo; done | grep -c 'AudibleAlarm beep[s]'";
    c.wait("the beeper is gone", || c.shell(NODE, count).out.trim() == "0");
    super::note("AudibleAlarm", "a file as console", start, stop);

    std::fs::write(&console, "").expect("written");
    assert_eq!(run(&["AudibleAlarm", "hello"], "start").code, Some(0));
    assert_eq!(run(&["AudibleAlarm", "hello"], "status").code, Some(0));
    assert_eq!(c.shell(NODE, count).out.trim(), "0", "the listed node does not beep");
    assert_eq!(run(&["AudibleAlarm", "hello"], "stop").code, Some(0));
    assert_eq!(run(&["AudibleAlarm", "hello"], "status").code, Some(7));
}

#[test]
fn sendarp_corrects_the_arp_cache_of_a_neighbor() {
    let Some(c) = bench("scripts-arp") else { return };
    let wrong = "02:00:00:00:00:99";
    let believes = || c.shell("web", "ip neigh show 10.77.0.150").out;
    let spoil = format!("ip neigh replace 10.77.0.150 lladdr {wrong} dev eth0 nud stale");
    c.shell("web", &spoil).good("ip neigh");
    let script = Script::new(&c, &["SendArp", "10.77.0.150/eth0"]);
    script.walk("a neighbour's table", || script.runs());
    let mac = c.shell(NODE, "cat /sys/class/net/eth0/address").good("cat");
    c.wait("web has learned it", || believes().contains(mac.trim()));
    // The repeated announcements reach a neighbor that missed the first one. A stop ends them.
    script.good("start");
    c.shell("web", &spoil).good("ip neigh");
    c.wait("web has learned it again", || believes().contains(mac.trim()));
    script.good("stop");
    let senders =
        "for p in /proc/[0-9]*; do tr '\\0' ' ' <$p/cmdline 2>/dev/null; echo; done | grep -c 'send_arp -[r] 9'";
    c.wait("the announcements have stopped", || {
        c.shell(NODE, senders).out.trim() == "0"
    });
    for form in [
        "10.77.0.150/eth0:0",
        "10.77.0.150/24/eth0/10.77.0.255",
        "10.77.0.150/24",
        "10.77.0.150",
    ] {
        let script = Script::new(&c, &["SendArp", form]);
        c.shell("web", &spoil).good("ip neigh");
        script.good("start");
        c.wait(form, || believes().contains(mac.trim()));
        script.good("stop");
    }
    // An announcement that cannot be sent does not fail the group.
    Script::new(&c, &["SendArp", "10.77.0.150/eth9"]).good("start");
}
