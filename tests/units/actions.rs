//! The actions of the resource script, which runs the same program as lrmd.

use crate::container::Container;

const SERVICE: &str = "[Service] | ExecStart=/bin/sleep 1001";
const SLEEPS: &str = "/bin/sleep 100";
const SCRIPT: &str = "/etc/ha.d/resource.d/systemd";
/// Stands in for heartbeat's unit, and runs the script while it is being stopped.
const STOP_HOOK: &str =
    "[Service] | Type=oneshot | RemainAfterExit=yes | ExecStart=/bin/true | ExecStop=/etc/ha.d/resource.d/systemd";
const RUN_STOP_HOOK: &str =
    "systemctl daemon-reload; systemctl start heartbeat; systemctl stop heartbeat; ! systemctl is-failed heartbeat";

/// Runs the actions, and checks the exit status of each and the number of processes after it. Other steps are shell
/// commands.
#[track_caller]
fn expect(machine: &Container, unit: &str, steps: &[(&str, i32, usize)]) {
    for (step, code, count) in steps {
        let (got, said) = match *step {
            "start" | "stop" | "status" => machine.try_run(&format!("HA_TIMEOUT_MS=200000 {SCRIPT} '{unit}' {step}")),
            script => machine.try_run(script),
        };
        // systemd does not wait for a process to execute its program.
        if *count > 0 {
            machine.until(&format!("test $(pgrep -c -f '^{SLEEPS}') -ge {count}"));
        }
        let left = machine.pids(SLEEPS).lines().count();
        assert_eq!(
            (got, left),
            (*code, *count),
            "{unit} {step}: {said}\n{}",
            machine.logs()
        );
    }
}

#[test]
fn a_unit_that_cannot_run_is_stopped_and_fails_to_start() {
    let Some(machine) = Container::boot() else { return };
    machine.run("ln -s /dev/null /etc/systemd/system/masked.service");
    machine.install(&[
        ("invalid.service", "[Service] | Type=simple"),
        (
            "skipped.service",
            &format!("[Unit] | ConditionPathExists=/nonexistent | {SERVICE}"),
        ),
        (
            "asserts.service",
            &format!("[Unit] | AssertPathExists=/nonexistent | {SERVICE}"),
        ),
        (
            "fails.service",
            "[Unit] | PartOf=hollow.target | [Service] | Type=exec | ExecStart=/nonexistent",
        ),
        ("hollow.target", "[Unit] | Wants=fails.service"),
        ("absent.service", "[Service] | ExecStart=/nonexistent"),
        ("dies.service", "[Service] | ExecStart=/bin/sh -c 'sleep 0.3; exit 1'"),
        (
            "needy.service",
            &format!("[Unit] | Requires=fails.service | After=fails.service | {SERVICE}"),
        ),
        (
            "orphan.service",
            &format!("[Unit] | Requires=missing.service | {SERVICE}"),
        ),
    ]);
    #[rustfmt::skip]
    let table = [
        ("missing", 5), ("masked", 5), ("invalid", 5), ("postgresql@", 5),
        ("skipped", 1), ("asserts", 1), ("fails", 1), ("hollow.target", 1), ("needy", 1), ("orphan", 1),
        ("absent", 1), ("dies", 1),
    ];
    for (unit, code) in table {
        expect(
            &machine,
            unit,
            &[("status", 7, 0), ("start", code, 0), ("stop", 0, 0), ("status", 7, 0)],
        );
    }
}

#[test]
fn a_stop_ends_everything_that_belongs_to_the_unit() {
    let Some(machine) = Container::boot() else { return };
    let slow = |relation: &str| format!("[Unit] | {relation} | {SERVICE} | ExecStop=/bin/sleep 0.5");
    machine.install(&[
        (
            "app.target",
            "[Unit] | Wants=sub.target a\\x2db.service optional.service",
        ),
        ("sub.target", "[Unit] | PartOf=app.target | Wants=deep.service"),
        ("deep.service", &slow("PartOf=sub.target")),
        ("a\\x2db.service", &slow("PartOf=app.target")),
        (
            "optional.service",
            "[Unit] | PartOf=app.target | [Service] | Type=exec | ExecStart=/nonexistent",
        ),
        ("user.service", &slow("Requires=app.target")),
    ]);
    #[rustfmt::skip]
    expect(&machine, "app.target", &[
        ("start", 0, 2), ("status", 0, 2),
        ("systemctl restart deep", 0, 2), ("status", 0, 2),
        ("systemctl stop deep", 0, 1), ("status", 150, 1), ("start", 0, 2), ("status", 0, 2),
        ("systemctl start user", 0, 3), ("stop", 0, 0), ("status", 7, 0),
        ("systemctl start deep", 0, 1), ("status", 150, 1), ("stop", 0, 0),
    ]);
}

#[test]
fn units_keep_the_behaviour_that_their_files_ask_for() {
    let Some(machine) = Container::boot() else { return };
    let parent = "[Service] | ExecStart=/bin/sh -c '/bin/sleep 1002 & exec /bin/sleep 1001' | KillMode=process";
    machine.install(&[
        (
            "hook.service",
            "[Service] | Type=oneshot | ExecStart=/bin/mkdir /run/hook",
        ),
        ("removed.service", SERVICE),
        ("parent.service", parent),
    ]);
    expect(
        &machine,
        "hook",
        &[("start", 0, 0), ("status", 7, 0), ("start", 1, 0), ("stop", 0, 0)],
    );
    let remove = "rm /etc/systemd/system/removed.service; systemctl daemon-reload";
    expect(
        &machine,
        "removed",
        &[("start", 0, 1), (remove, 0, 1), ("status", 0, 1), ("stop", 0, 0)],
    );
    expect(&machine, "parent", &[("start", 0, 2), ("stop", 0, 1), ("status", 7, 1)]);
}

#[test]
fn neither_a_socket_nor_a_timer_starts_a_stopped_resource() {
    let Some(machine) = Container::boot() else { return };
    machine.install(&[
        ("web.service", SERVICE),
        ("web.socket", "[Socket] | ListenStream=127.0.0.1:8080"),
        ("web.timer", "[Timer] | OnActiveSec=1h"),
    ]);
    let (connect, both) = (
        "bash -c ': </dev/tcp/127.0.0.1/8080'",
        "systemctl -q is-active web.socket && systemctl -q is-active web.timer",
    );
    #[rustfmt::skip]
    expect(&machine, "web", &[
        ("systemctl start web.socket web.timer", 0, 0), ("status", 7, 0), (connect, 0, 1), ("status", 0, 1),
        ("stop", 0, 0), (connect, 1, 0), ("systemctl is-active web.timer", 3, 0),
        ("start", 0, 1), (both, 0, 1), ("stop", 0, 0),
    ]);
    #[rustfmt::skip]
    expect(&machine, "web.socket", &[
        ("start", 0, 0), ("status", 0, 0), (connect, 0, 1), ("stop", 0, 0), (connect, 1, 0),
    ]);
}

#[test]
fn a_service_that_systemd_keeps_restarting_fails_to_start() {
    let Some(machine) = Container::boot() else { return };
    let unit = "[Unit] | StartLimitIntervalSec=0 | [Service] | ExecStart=/bin/sleep 0.3 | Restart=always";
    machine.install(&[("web.service", unit)]);
    expect(&machine, "web", &[("start", 1, 0), ("stop", 0, 0), ("status", 7, 0)]);
}

#[test]
fn a_unit_is_still_found_after_its_alias_has_been_removed() {
    let Some(machine) = Container::boot() else { return };
    machine.install(&[("web.service", &format!("{SERVICE} | [Install] | Alias=www.service"))]);
    #[rustfmt::skip]
    expect(&machine, "www", &[
        ("systemctl enable --now web", 0, 1), ("status", 0, 1), ("systemctl disable web", 0, 1), ("status", 0, 1),
        ("stop", 0, 0), ("status", 7, 0), ("start", 0, 1),
    ]);
}

#[test]
fn a_stop_ends_the_slow_daemon_and_the_helper_that_an_init_script_has_left() {
    let Some(machine) = Container::boot() else { return };
    let script = "#!/bin/sh\nexec >/dev/null 2>&1\ncase $1 in\n\
                  start) /bin/sleep 1002 & trap '' TERM; /bin/sleep 1001 & echo $! >/run/old.pid ;;\n\
                  stop) systemd-run -q --on-active=1 --timer-property=AccuracySec=1ms kill -9 $(cat /run/old.pid) ;;\nesac\n";
    machine.write("/etc/init.d/old", script);
    machine.run("chmod 755 /etc/init.d/old; systemctl daemon-reload");
    expect(&machine, "old", &[("start", 0, 2), ("stop", 0, 0), ("status", 7, 0)]);
}

#[test]
fn a_stopped_unit_gets_its_own_settings_back() {
    let Some(machine) = Container::boot() else { return };
    machine.install(&[("web.service", &format!("{SERVICE} | Restart=always"))]);
    expect(&machine, "web", &[("start", 0, 1)]);
    machine.until("systemctl show -p Before web | grep heartbeat");
    expect(&machine, "web", &[("stop", 0, 0)]);
    machine.until("systemctl show -p Restart web | grep always");
    machine.run("! systemctl show -p Before web | grep heartbeat");
}

#[test]
fn a_main_process_is_never_left_on_purpose() {
    let Some(machine) = Container::boot() else { return };
    machine.install(&[("web.service", &format!("{SERVICE} | KillMode=none"))]);
    let stop = format!("HA_TIMEOUT_MS=2000 {SCRIPT} web stop");
    expect(&machine, "web", &[("start", 0, 1), (&stop, 1, 1), ("status", 150, 1)]);
}

#[test]
fn a_stop_includes_the_sockets_of_parts_but_not_the_services_of_other_triggers() {
    let Some(machine) = Container::boot() else { return };
    machine.install(&[
        ("app.target", "[Unit] | Wants=web.service helper.service"),
        ("web.service", &format!("[Unit] | PartOf=app.target | {SERVICE}")),
        ("web.socket", "[Socket] | ListenStream=127.0.0.1:8080"),
        (
            "helper.service",
            "[Unit] | PartOf=app.target | [Service] | ExecStart=/bin/sleep 0.3",
        ),
        (
            "other.path",
            "[Unit] | Requires=app.target | [Path] | PathExists=/nonexistent",
        ),
        ("other.service", SERVICE),
    ]);
    #[rustfmt::skip]
    expect(&machine, "app.target", &[
        ("systemctl start web.socket", 0, 0), ("start", 0, 1), ("systemctl start other.path other; sleep 0.5", 0, 2),
        ("status", 0, 2), ("stop", 0, 1), ("bash -c ': </dev/tcp/127.0.0.1/8080'", 1, 1),
    ]);
}

#[test]
fn a_part_that_refuses_a_manual_stop_does_not_hold_up_the_stop_of_heartbeat() {
    let Some(machine) = Container::boot() else { return };
    machine.install(&[
        ("app.target", "[Unit] | Wants=web.service"),
        (
            "web.service",
            &format!("[Unit] | PartOf=app.target | RefuseManualStop=yes | {SERVICE}"),
        ),
        ("heartbeat.service", &format!("{STOP_HOOK} app.target stop")),
    ]);
    expect(&machine, "app.target", &[("start", 0, 1), (RUN_STOP_HOOK, 0, 0)]);
}

#[test]
fn a_start_does_not_deadlock_with_the_stop_of_heartbeat_but_waits_for_its_dependencies() {
    let Some(machine) = Container::boot() else { return };
    let needs_data =
        format!("[Unit] | Requires=data.service | After=data.service | {SERVICE} | ExecStartPre=/bin/rm /run/data");
    machine.install(&[
        (
            "data.service",
            "[Service] | Type=oneshot | ExecStart=/bin/sleep 1 | ExecStart=/bin/touch /run/data",
        ),
        ("web.service", &needs_data),
        ("heartbeat.service", &format!("{STOP_HOOK} web start")),
    ]);
    expect(
        &machine,
        "web",
        &[("start", 0, 1), ("stop", 0, 0), (RUN_STOP_HOOK, 0, 1)],
    );
}

/// The broken systemctl counts its calls, and misbehaves in the selected one or in all.
#[test]
fn no_fault_of_systemctl_gives_a_wrong_answer() {
    let Some(machine) = Container::boot() else { return };
    machine.install(&[("web.service", SERVICE)]);
    let tool = "#!/bin/sh\necho >>/run/calls\nread -r when fault </run/fault\n\
        if [ $when = all ] || [ $when = $(wc -l </run/calls) ]; then eval \"$fault\"; fi\nexec /usr/bin/systemctl \"$@\"\n";
    machine.write("/usr/local/bin/systemctl", tool);
    machine.run("chmod 755 /usr/local/bin/systemctl");
    let act = |verb: &str, when: &str, fault: &str| {
        let millis = if when == "all" { 1000 } else { 9000 };
        machine
            .run("echo none >/run/fault; /usr/bin/systemctl reset-failed; /usr/bin/systemctl start web; : >/run/calls");
        machine.write("/run/fault", &format!("{when} {fault}\n"));
        let (code, said) = machine.try_run(&format!("HA_TIMEOUT_MS={millis} {SCRIPT} web {verb}"));
        let is_running = machine.try_run("/usr/bin/systemctl is-active web").0 == 0;
        ((code, is_running), format!("{verb}, {when}: {fault}: {said}"))
    };
    for fault in ["exit 1", "exit 0", "exec sleep 300"] {
        #[rustfmt::skip]
        let table = [
            // action  call   exit status, is running
            ("status", "1",   (0, true)),
            ("status", "all", (4, true)),
            ("stop",   "1",   (0, false)),
            ("stop",   "2",   (0, false)),
            ("stop",   "3",   (0, false)),
            ("stop",   "all", (1, true)),
        ];
        for (verb, when, expected) in table {
            let (got, case) = act(verb, when, fault);
            assert_eq!(got, expected, "{case}");
        }
    }
}

#[test]
fn a_restart_setting_stays_in_force_until_a_check_replaces_it() {
    let Some(machine) = Container::boot() else { return };
    machine.install(&[("nginx.service.d/override.conf", "[Service] | Restart=always")]);
    machine.run("unit start nginx; systemctl daemon-reload");
    let crashed = machine.pids("nginx: master");
    machine.run(&format!("kill -9 {crashed}"));
    machine.until(&format!(
        "! test -e /proc/{crashed} && systemctl is-active nginx && pgrep -f '^nginx: master'"
    ));
    let restart = |command| {
        machine.run(&format!(
            "{command} nginx >/dev/null 2>&1; systemctl daemon-reload; systemctl show -P Restart nginx"
        ))
    };
    let check = "OCF_RESKEY_CRM_meta_interval=1000 unit status";
    assert_eq!(
        ["unit status", check, "unit stop"].map(restart),
        ["always", "no", "always"]
    );
}
