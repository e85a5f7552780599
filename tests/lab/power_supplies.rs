//! Fencing that takes time or several requests: redundant power supplies, delays, and devices that can only power off.

use crate::crm::fencing::{fence_calls, install, is_off};
use crate::crm::{Crm, THREE, TWO, vip};

/// One power supply of every node, with the fence-agents interface. It does not support `reboot`. A node is off when
/// both of its supplies are off.
const SUPPLY: &str = r#"#!/bin/sh
cd @STATE@ || exit 1
while read -r line; do
	case $line in
	action=* | port=* | ip=*) eval "${line%%=*}=\${line#*=}" ;;
	esac
done
case $action in
metadata) echo '<resource-agent name="fence_supply"><actions><action name="on"/><action name="off"/><action name="monitor"/></actions></resource-agent>' ;;
monitor) ;;
off)
	echo "$ip off $port" >>fence-calls
	if [ -e "broken-$ip" ]; then exit 1; fi
	: >"$ip-is-off-$port"
	if [ "$ip" = only ]; then @OFF@ "$port"; fi
	if [ -e "psu1-is-off-$port" ] && [ -e "psu2-is-off-$port" ]; then @OFF@ "$port"; fi ;;
on)
	echo "$ip on $port" >>fence-calls
	rm "$ip-is-off-$port" ;;
*) exit 1 ;;
esac
"#;

fn device(id: &str, ip: &str, more: &[(&str, &str)]) -> String {
    let pair = |(n, v): &(&str, &str)| format!("<nvpair id='{id}-{n}' name='{n}' value='{v}'/>");
    let pairs: String = [("ip", ip)].iter().chain(more).map(pair).collect();
    format!(
        "<primitive id='{id}' class='stonith' type='fence_supply'><instance_attributes id='{id}-p'>{pairs}\
         </instance_attributes></primitive>"
    )
}

#[test]
fn a_node_with_two_power_supplies_is_fenced_when_both_are_off() {
    let Some(crm) = Crm::make("crm-two-supplies", &THREE) else {
        return;
    };
    install(&crm, &[("fence_supply", SUPPLY)]);
    for node in THREE {
        crm.c.start(node);
    }
    crm.wait_partition(&THREE, true);
    crm.create(
        "node1",
        "resources",
        &[&device("psu1", "psu1", &[]), &device("psu2", "psu2", &[]), &vip()],
    );
    let levels: String = THREE
        .iter()
        .map(|n| format!("<fencing-level id='l-{n}' target='{n}' index='1' devices='psu1,psu2'/>"))
        .collect();
    crm.create(
        "node1",
        "configuration",
        &[&format!("<fencing-topology>{levels}</fencing-topology>")],
    );
    crm.c.wait("one node has the address", || crm.holders().len() == 1);
    crm.wait_idle("node1");
    let victim = crm.holders()[0];
    let left: Vec<&str> = THREE.into_iter().filter(|n| *n != victim).collect();
    let broken = |on: bool| {
        for node in THREE {
            let file = crm.c.lab.files(node).state().join("broken-psu2");
            let _ = if on {
                std::fs::write(file, "")
            } else {
                std::fs::remove_file(file)
            };
        }
    };
    broken(true);
    crm.c.lab.freeze(victim).expect("frozen");
    let tried = || {
        fence_calls(&crm)
            .iter()
            .filter(|c| **c == format!("psu2 off {victim}"))
            .count()
    };
    crm.c.wait("the second supply was tried several times", || tried() >= 3);
    assert!(
        !is_off(&crm, victim) && left.iter().all(|n| !crm.has_vip(n)),
        "{:?}",
        fence_calls(&crm)
    );
    broken(false);
    crm.c
        .wait("another node has the address", || left.iter().any(|n| crm.has_vip(n)));
    assert!(is_off(&crm, victim));
    let calls = fence_calls(&crm);
    let last = ["psu2 off", "psu1 on", "psu2 on"].map(|c| format!("{c} {victim}"));
    // The calls are grouped by the node that made them.
    assert!(calls.windows(3).any(|three| three == last), "{calls:?}");
    assert_eq!(
        calls.iter().filter(|call| call.contains(" on ")).count(),
        2,
        "{calls:?}"
    );
}

/// Both nodes try to fence each other at the same time.
#[test]
fn of_two_nodes_that_lose_each_other_the_one_with_a_delay_survives() {
    let Some(crm) = Crm::make("crm-fence-delay", &TWO) else {
        return;
    };
    install(&crm, &[("fence_supply", SUPPLY)]);
    for node in TWO {
        crm.c.start(node);
    }
    crm.wait_partition(&TWO, true);
    crm.property("node1", "no-quorum-policy", "ignore");
    let of =
        |id: &str, node: &str, delay: &str| device(id, "only", &[("pcmk_host_list", node), ("pcmk_delay_base", delay)]);
    crm.create(
        "node1",
        "resources",
        &[&of("f1", "node1", "5s"), &of("f2", "node2", "0s"), &vip()],
    );
    crm.c.wait("one node has the address", || crm.holders().len() == 1);
    crm.wait_idle("node1");
    crm.c.lab.cut("node1", "node2").expect("cut");
    crm.c.wait("node2 is off", || is_off(&crm, "node2"));
    crm.c.wait("node1 has the address", || crm.holders() == ["node1"]);
    crm.wait_idle("node1");
    assert!(!is_off(&crm, "node1"));
    assert_eq!(fence_calls(&crm), ["only off node2"]);
}

/// A device like those for shared disks, to which a node cannot write until it has been unfenced. The `on` action runs
/// on the node being unfenced.
const UNFENCING_AGENT: &str = r#"#!/bin/sh
cd @STATE@ || exit 1
while read -r line; do
	case $line in
	action=* | port=*) eval "${line%%=*}=\${line#*=}" ;;
	esac
done
case $action in
metadata) echo '<resource-agent name="fence_gate"><actions><action name="on" on_target="1" automatic="1"/><action name="off"/><action name="monitor"/></actions></resource-agent>' ;;
monitor) ;;
on) echo "$port is in" >>gate ;;
off) @OFF@ "$port" ;;
*) exit 1 ;;
esac
"#;

#[test]
fn nodes_are_unfenced_before_anything_starts_on_them() {
    let Some(crm) = Crm::make("crm-unfencing", &TWO) else {
        return;
    };
    install(&crm, &[("fence_gate", UNFENCING_AGENT)]);
    for node in TWO {
        crm.c.start(node);
    }
    crm.wait_partition(&TWO, true);
    crm.property("node1", "no-quorum-policy", "ignore");
    let device = "<primitive id='gate' class='stonith' type='fence_gate'><meta_attributes id='gate-m'><nvpair id='gate-u' \
                  name='provides' value='unfencing'/></meta_attributes></primitive>";
    crm.create("node1", "resources", &[device, &vip()]);
    crm.c.wait("one node has the address", || crm.holders().len() == 1);
    crm.wait_idle("node1");
    let marker = |node: &str| std::fs::read_to_string(crm.c.lab.files(node).state().join("gate")).unwrap_or_default();
    for node in TWO {
        assert_eq!(
            marker(node),
            format!("{node} is in\n"),
            "it is asked where the node is\n{}",
            crm.logs()
        );
    }
    let holder = crm.holders()[0];
    crm.c.lab.power_off(holder).expect("off");
    crm.c.wait("the other one has the address", || {
        crm.holders().iter().any(|n| *n != holder)
    });
    crm.c.start(holder);
    crm.wait_partition(&TWO, true);
    crm.c.wait("the returning node is admitted again", || {
        marker(holder).lines().count() == 2
    });
}

/// A power strip with two outlets per node: 1 and 2 for node1, 3 and 4 for node2. node2 is off when both of its outlets
/// are off.
const STRIP: &str = r#"#!/bin/sh
cd @STATE@ || exit 1
while read -r line; do
	case $line in
	action=* | port=*) eval "${line%%=*}=\${line#*=}" ;;
	esac
done
case $action in
monitor) ;;
reboot | off)
	for plug in $(echo "$port" | tr , ' '); do echo "$plug" >>fence-calls; done
	if grep -qx 3 fence-calls && grep -qx 4 fence-calls; then @OFF@ node2; fi ;;
*) exit 1 ;;
esac
"#;

#[test]
fn both_plugs_of_a_node_are_switched() {
    let Some(crm) = Crm::make("crm-two-plugs", &TWO) else {
        return;
    };
    install(&crm, &[("fence_strip", STRIP)]);
    for node in TWO {
        crm.c.start(node);
    }
    crm.wait_partition(&TWO, true);
    let strip = "<primitive id='strip' class='stonith' type='fence_strip'><instance_attributes id='strip-p'><nvpair \
                 id='strip-m' name='pcmk_host_map' value='node1:1,2;node2:3,4'/></instance_attributes></primitive>";
    crm.create("node1", "resources", &[strip]);
    crm.wait_idle("node1");
    crm.c.run("node1", &["stonith_admin", "-B", "node2"]).good("fenced");
    assert!(is_off(&crm, "node2"));
    assert_eq!(fence_calls(&crm), ["3", "4"]);
}
