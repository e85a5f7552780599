//! Virtual IPs of the crm without fencing: the kernel keeps them only as long as heartbeat is sending heartbeats.

use crate::cluster::{Setup, VIP};
use crate::crm::{Crm, TWO, stays, vip};
use ha::lab::{CLIENT, Watcher};
use std::time::Duration;

/// The remaining lifetime of the address in seconds, or `None` if the address is permanent.
fn left(crm: &Crm, node: &str) -> Option<u32> {
    let text = crm.c.run(node, &["ip", "-4", "addr", "show"]).good("ip addr");
    let after = text.split("10.77.0.100/").nth(1)?.split("valid_lft ").nth(1)?;
    after.split_whitespace().next()?.strip_suffix("sec")?.parse().ok()
}

/// Two nodes with one virtual IP, and a deadtime that allows a lease of 2 s.
fn pair(test: &str) -> Option<(Crm, &'static str)> {
    pair_with(test, "3s")
}

fn pair_with(test: &str, deadtime: &'static str) -> Option<(Crm, &'static str)> {
    let setup = Setup {
        nodes: TWO.to_vec(),
        deadtime,
        more: "crm on\n".into(),
        haresources: String::new(),
        ..Setup::default()
    };
    let c = setup.make(test)?;
    let crm = Crm { c, nodes: TWO.to_vec() };
    for node in TWO {
        crm.c.start(node);
    }
    crm.wait_partition(&TWO, true);
    crm.property("node1", "stonith-enabled", "false");
    crm.property("node1", "no-quorum-policy", "ignore");
    crm.create("node1", "resources", &[&vip()]);
    crm.c.wait("one node has the address", || crm.holders().len() == 1);
    let holder = crm.holders()[0];
    crm.c.wait("it has a lease", || left(&crm, holder).is_some());
    Some((crm, holder))
}

/// Sets XML attributes of the virtual IP's monitor operation.
fn set_monitor(crm: &Crm, attributes: &str) {
    let vip = format!("<primitive id='vip'><operations><op id='vip-monitor' {attributes}/></operations></primitive>");
    crm.modify("node1", "resources", &vip);
    crm.wait_idle("node1");
}

#[test]
fn a_node_whose_processes_are_killed_loses_the_address_of_the_crm() {
    let Some((crm, holder)) = pair("crm-lease-kill") else {
        return;
    };
    let other = TWO.into_iter().find(|n| *n != holder).expect("two nodes");
    let watcher = crm.c.watch(VIP);
    crm.c.wait_owner(&watcher, holder, 0);
    let since = Watcher::now();
    crm.c.lab.kill(holder).expect("killed");
    crm.c.wait_owner(&watcher, other, since);
    crm.c.wait("the address is gone", || !crm.has_vip(holder));
    watcher.settle();
    println!("both answered for {} ms", watcher.timeline().double_time(since) / 1000);
}

#[test]
fn an_address_that_the_cluster_leaves_alone_stays_without_heartbeat() {
    let Some((crm, holder)) = pair("crm-lease-maintenance") else {
        return;
    };
    crm.property("node1", "maintenance-mode", "true");
    crm.c.wait("the address is permanent", || {
        crm.has_vip(holder) && left(&crm, holder).is_none()
    });
    crm.c.lab.kill(holder).expect("killed");
    stays("the address stays", Duration::from_secs(4), || crm.has_vip(holder));
}

#[test]
fn an_address_that_expires_during_a_stall_is_restored_under_its_running_dependents() {
    let Some((crm, holder)) = pair_with("crm-lease-stall", "14s") else {
        return;
    };
    let c = &crm.c;
    c.recorder("app");
    c.shell(
        holder,
        "crm configure primitive app heartbeat:app meta target-role=Stopped && crm configure group g vip app",
    )
    .good("crm");
    c.shell(holder, "crm -w resource start app").good("crm");
    // The lease then expires 3 s before the node would count as dead.
    c.wait("a renewal is nearly due", || left(&crm, holder) == Some(11));
    c.lab.freeze(holder).expect("frozen");
    c.wait("the lease expires", || !crm.has_vip(holder));
    c.lab.thaw(holder).expect("thawed");
    c.wait("it has a lease again", || left(&crm, holder).is_some());
    crm.wait_idle(holder);
    assert_eq!(c.calls(holder), ["app start"], "{}", crm.logs());
    assert!(!c.shell(holder, "cibadmin -Q").good("cibadmin").contains("fail"));
}

/// Detecting that the address was removed needs no monitor.
#[test]
fn an_address_that_is_gone_is_set_again() {
    let Some((crm, holder)) = pair("crm-lease-gone") else {
        return;
    };
    set_monitor(&crm, "interval='1h'");
    crm.c
        .run(holder, &["ip", "addr", "del", "10.77.0.100/24", "dev", "eth0"])
        .good("removed");
    crm.c.wait("the address is there again", || {
        crm.holders().len() == 1 && left(&crm, crm.holders()[0]).is_some()
    });
}

#[test]
fn the_builtin_agent_needs_no_process_and_a_site_agent_is_run() {
    let Some(crm) = Crm::started("crm-resident", &TWO) else {
        return;
    };
    let c = &crm.c;
    let own = format!(
        "#!/bin/sh\necho $2 >>/var/log/called\nexec {} \"$@\"\n",
        c.program("IPaddr")
    );
    c.shell("node2", "rm $HA_DIR/resource.d/IPaddr").good("rm");
    c.lab.script("node2", "ha.d/resource.d/IPaddr", &own).expect("a script");
    // The page faults of the child processes that lrmd has reaped.
    let of_children = || {
        c.shell("node1", "cut -d' ' -f11 /proc/$(pgrep -x lrmd)/stat")
            .good("lrmd runs")
    };
    let (before, watcher) = (of_children(), c.watch(VIP));
    c.shell(
        "node1",
        &format!("crm configure primitive vip heartbeat:IPaddr params 1={VIP} op monitor interval=1s"),
    )
    .good("crm");
    for node in ["node1", "node2", "node1"] {
        let since = Watcher::now();
        let other = if node == "node1" { "node2" } else { "node1" };
        c.shell("node1", &format!("crm node standby {other} && crm node online {node}"))
            .good("crm");
        crm.wait_holders(&[node]);
        c.wait_owner(&watcher, node, since);
    }
    c.wait("it has a lease", || left(&crm, "node1").is_some());
    c.wait_log("node1", "resource vip stop: INFO:  Removed");
    assert_eq!(of_children(), before);
    assert!(c.shell("node2", "cat /var/log/called").out.contains("start\n"));
}

/// Debian's IPaddr agent fails if the address disappears between its own check and its call of ifconfig.
#[test]
fn a_stop_that_outlasts_the_lease_succeeds_and_one_that_really_fails_blocks() {
    let Some(crm) = Crm::started("crm-lease-stop", &TWO) else {
        return;
    };
    let c = &crm.c;
    crm.property("node1", "no-quorum-policy", "ignore");
    let slow = format!(
        r#"#!/bin/sh
if [ "$2" = down ]; then
	[ ! -e /run/refuse ] || {{ ip address change {VIP}/24 dev eth0 valid_lft forever preferred_lft forever; exit 1; }}
	sleep 4
fi
exec /run/ifconfig "$@"
"#
    );
    for node in TWO {
        c.lab.script(node, "ha.d/ifconfig", &slow).expect("a script");
        let replace = "real=$(command -v ifconfig) && cp $real /run/ifconfig && mount --bind $HA_DIR/ifconfig $real";
        c.shell(node, replace).good("mount");
    }
    let add = format!("crm configure primitive vip ocf:heartbeat:IPaddr params ip={VIP} cidr_netmask=24 nic=eth0");
    c.shell("node1", &add).good("crm");
    c.wait("it has a lease", || left(&crm, "node1").is_some());
    c.shell("node1", "crm resource move vip node2").good("crm");
    crm.wait_runs("vip", &["node2"]);
    let log = c.log("node1");
    assert_eq!(log.matches("IPaddr stop: exit code").count(), 1, "{log}");
    assert!(!log.contains("ms): failed") && !log.contains("disappeared"), "{log}");

    c.shell("node2", "touch /run/refuse; crm resource maintenance vip on")
        .good("crm");
    c.wait("it is permanent", || {
        crm.has_vip("node2") && left(&crm, "node2").is_none()
    });
    c.shell("node2", "crm resource move vip node1; crm resource maintenance vip off")
        .good("crm");
    c.wait_log("node2", "vip stop (0 ms): failed");
    crm.wait_idle("node1");
    assert!(!crm.has_vip("node1"), "{}", crm.logs());
}

/// The probe that follows a refresh waits for the operations that are in progress.
#[test]
fn the_lease_is_renewed_while_a_refreshed_resource_waits_for_its_probe() {
    let Some((crm, holder)) = pair("crm-lease-refresh") else {
        return;
    };
    crm.c.recorder_in(
        "ha.d/resource.d",
        "slow",
        "[ $verb != start ] || { : >/run/starting; until [ -e /run/go ]; do sleep 0.1; done; }",
    );
    let add = "crm configure primitive slow heartbeat:slow op start timeout=120s";
    crm.c.shell("node1", add).good("crm");
    let is_starting = |node: &&str| crm.c.shell(node, "test -e /run/starting").code == Some(0);
    crm.c.wait("it is starting", || TWO.iter().any(is_starting));
    let _refresh = crm.c.spawn("node1", &["crm_resource", "--refresh", "-r", "vip"]);
    crm.c.wait("its history is gone", || crm.runs(holder, "vip").is_empty());
    stays("the address stays", Duration::from_secs(4), || crm.has_vip(holder));
    for node in TWO {
        crm.c.shell(node, ": >/run/go").good("sh");
    }
    crm.wait_runs("vip", &[holder]);
    crm.c.shell("node1", "crm resource stop vip").good("crm");
    crm.wait_holders(&[]);
}

#[test]
fn a_refreshed_address_is_probed_and_stays_even_without_startup_probes() {
    let Some((crm, holder)) = pair("crm-lease-unprobed") else {
        return;
    };
    crm.property("node1", "enable-startup-probes", "false");
    let other = TWO.into_iter().find(|n| *n != holder).expect("two nodes");
    let prefer =
        format!("crm resource meta vip set resource-stickiness 200 && crm configure location l vip 100: {other}");
    crm.c.shell("node1", &prefer).good("crm");
    crm.wait_idle("node1");
    crm.c.shell("node1", "crm_resource --refresh -r vip").good("refresh");
    crm.wait_idle("node1");
    stays("the address stays", Duration::from_secs(3), || {
        crm.holders() == [holder]
    });
}

#[test]
fn a_blocked_address_stays_blocked_when_crmd_restarts() {
    let Some((crm, holder)) = pair("crm-lease-blocked") else {
        return;
    };
    // Only the lease notices the loss.
    set_monitor(&crm, "on-fail='block' interval='120s'");
    crm.c.shell(holder, "ip address del 10.77.0.100/24 dev eth0").good("ip");
    crm.c.wait_log(holder, "vip monitor (120000 ms): failed");
    // The new crmd could join before lrmd has told it about the failure.
    let kill = "lrmd=$(pgrep -x lrmd); kill -STOP $lrmd; kill -9 $(pgrep -x crmd); sleep 1.5; kill -CONT $lrmd";
    crm.c.shell(holder, kill).good("kill");
    crm.c.wait_log(holder, "connected to lrmd (1 resource registered)");
    crm.wait_partition(&TWO, true);
    crm.wait_idle("node1");
    stays("it is not started", Duration::from_secs(1), || crm.holders().is_empty());
}

#[test]
fn an_address_that_expired_while_crmd_was_restarting_is_set_again_without_a_monitor() {
    let Some((crm, holder)) = pair("crm-lease-crmd") else {
        return;
    };
    set_monitor(&crm, "interval='1h'");
    let kill = "kill -9 $(pgrep -x crmd); sleep 0.2; ip address del 10.77.0.100/24 dev eth0; true";
    crm.c.shell(holder, kill).good("kill");
    crm.c.wait("a node has the address", || crm.holders().len() == 1);
}

/// Both heartbeat and the monitor notice the loss. Counted twice, it would reach `migration-threshold` early.
#[test]
fn a_lost_address_counts_as_one_failure() {
    let Some((crm, holder)) = pair("crm-lease-count") else {
        return;
    };
    // The slow stop of a dependent resource keeps the monitor of the address running for another interval.
    let slow = "<primitive id='slow' class='ocf' provider='pacemaker' type='Dummy'><instance_attributes id='slow-p'>\
                <nvpair id='slow-s' name='op_sleep' value='3'/></instance_attributes></primitive>";
    let order = "<rsc_order id='vip-first' first='vip' then='slow'/>";
    crm.create("node1", "resources", &[slow]);
    crm.create("node1", "constraints", &[order]);
    crm.wait_idle("node1");
    for expected in ["1", "2"] {
        crm.c
            .shell(holder, "ip addr del 10.77.0.100/24 dev eth0")
            .good("remove the address");
        crm.wait_holders(&[holder]);
        crm.wait_idle("node1");
        let query = "crm_attribute -l reboot -n 'fail-count-vip#monitor_2000' -G -q";
        assert_eq!(crm.c.shell(holder, query).good("read the fail count").trim(), expected);
    }
}

#[test]
fn a_client_finds_the_address_after_its_mac_address_changes() {
    let Some((crm, holder)) = pair("crm-lease-mac") else {
        return;
    };
    crm.c.run(CLIENT, &["ping", "-c1", "10.77.0.100"]).good("ping");
    // The agent's own announcements must be over.
    std::thread::sleep(Duration::from_secs(3));
    crm.c
        .shell(holder, "ip link set eth0 address 02:77:00:00:00:99")
        .good("ip");
    crm.c.wait("the client knows", || {
        crm.c
            .shell(CLIENT, "ip neighbour show 10.77.0.100")
            .out
            .contains("02:77:00:00:00:99")
    });
}

#[test]
fn an_ipv6_lease_does_not_take_the_route_of_the_node_with_it() {
    let Some((crm, holder)) = pair("crm-lease-route") else {
        return;
    };
    let script = "ip address add fd78::1/64 dev eth0 nodad && crm configure primitive six IPaddr2 \
                  params ip=fd78::50 cidr_netmask=64 nic=eth0 meta target-role=Stopped && \
                  crm configure colocation with inf: six vip && crm resource start six";
    crm.c.shell(holder, script).good("configured");
    crm.c.wait("it has a lease", || {
        crm.c
            .shell(holder, "ip address show to fd78::50")
            .out
            .contains("dynamic")
    });
    let route = crm.c.shell(holder, "ip -6 route show fd78::/64").good("ip");
    assert!(route.contains("eth0") && !route.contains("expires"), "{route}");
}

#[test]
fn the_own_address_of_a_node_stays_primary_when_its_interface_is_reconfigured() {
    if let Some((crm, holder)) = pair("crm-lease-primary") {
        crate::lease::reconfigure(&crm.c, holder);
    }
}

#[test]
fn a_source_address_has_no_lease_because_the_routes_would_expire_with_it() {
    let Some((crm, holder)) = pair("crm-lease-source") else {
        return;
    };
    let add =
        "crm configure primitive src ocf:heartbeat:IPsrcaddr params ipaddress=10.77.0.100 meta target-role=Stopped";
    crm.c.shell("node1", add).good("crm configure");
    crm.c.wait("the address is permanent", || left(&crm, holder).is_none());
}

#[test]
fn an_address_whose_interface_is_deleted_moves_to_the_other_node() {
    let Some((crm, _)) = pair("crm-lease-deleted") else {
        return;
    };
    for node in TWO {
        crm.c
            .shell(node, "ip link add m0 link eth0 up type macvlan mode bridge")
            .good("ip link");
    }
    let add = "crm configure load update - <<END\nprimitive m ocf:heartbeat:IPaddr2 params ip=10.88.0.9 cidr_netmask=24 nic=m0\n\
               location l m 100: node1\nEND";
    crm.c.shell("node1", add).good("crm configure");
    crm.c.wait("it has a lease", || {
        crm.c.shell("node1", "ip -o -4 address show m0").out.contains("dynamic")
    });
    crm.c.shell("node1", "ip link del m0").good("ip link");
    crm.wait_runs("m", &["node2"]);
}
