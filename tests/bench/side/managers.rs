//! The clusters with a resource manager: our crm, and Pacemaker on corosync. Both use the same CIB, with one address
//! that prefers the first node. Fencing is disabled, and the two nodes continue without quorum.

use crate::pacemaker;
use crate::programs::{ADDRESS, NODES, Pair, Place, Program};
use ha::crm::tools::client::Access;
use std::io;
use std::time::Duration;

/// Prepares a booted node as the package's startup would. The location of `boot` differs between the programs.
pub const BOOT: &str = "sh ${HA_DIR:-/etc/ha.d}/boot";
pub const GIVE: &str = "crm_resource -M -r vip -N node2";
pub const TAKE: &str = "crm_resource -U -r vip";
/// Waits up to 15 s until both nodes have joined and the cluster is idle.
const CALM: &str = "n=0
until crm_mon -1 2>/dev/null | grep -q 'Online: \\[ node1 node2 \\]' &&
	crmadmin -S \"$(crmadmin -D -q 2>/dev/null)\" 2>/dev/null | grep -q S_IDLE; do
	n=$((n + 1)); [ $n -lt 50 ] || exit 1
	sleep 0.3
done";

pub fn is_calm(pair: &Pair) -> bool {
    if pair.kind.program == Program::Pacemaker {
        return pair.shell(NODES[0], CALM).is_ok();
    }
    let mut access = Access::at("side", &pair.lab.files(NODES[0]).state());
    access.cluster().is_ok_and(|c| c.members == NODES) && matches!(access.wait_idle(Duration::from_secs(5)), Ok(true))
}

/// Must be called before anything runs on the node.
pub fn configure(pair: &Pair, place: &Place, node: &str) -> io::Result<()> {
    pair.lab.write(node, "ha.d/cib.xml", &cib(pair.kind.program))?;
    if pair.kind.program == Program::Pacemaker {
        let corosync = pacemaker::corosync_conf(NODES.len(), pair.kind.pace.dead, " two_node: 1\n wait_for_all: 0\n");
        pair.lab.write(node, "ha.d/boot", pacemaker::START)?;
        pair.lab.write(node, "ha.d/corosync.conf", &corosync)?;
        return pair.shell(node, pacemaker::INSTALL);
    }
    pair.lab.write(node, "ha.d/boot", &ours(place))?;
    let install = "install -d -o hacluster -g haclient -m 750 $HA_VARLIB/crm &&
        install -o hacluster -g haclient -m 600 $HA_DIR/cib.xml $HA_VARLIB/crm/cib.xml";
    pair.shell(node, install)
}

/// Provides the Debian agent that Pacemaker runs, and its dependencies, whether or not the host has them.
fn ours(place: &Place) -> String {
    let usr = place.packages.join("usr");
    format!(
        "[ -e /run/booted ] && exit 0\nmount -t overlay -o lowerdir={}:/usr overlay /usr && touch /run/booted\n",
        usr.display()
    )
}

/// `dc-deadtime` is how long Pacemaker's first node waits for the others. It is set to the same value as our
/// `initdead`.
fn cib(program: Program) -> String {
    let pair = |of: &str, name: &str, value: &str| format!("<nvpair id='{of}-{name}' name='{name}' value='{value}'/>");
    let (kind, attributes) = match program {
        Program::OurCrmScript => (
            "class='heartbeat' type='IPaddr'",
            pair("vip", "1", &format!("{ADDRESS}/24/eth0")),
        ),
        _ => (
            "class='ocf' provider='heartbeat' type='IPaddr2'",
            pair("vip", "ip", &ADDRESS.to_string()) + &pair("vip", "cidr_netmask", "24") + &pair("vip", "nic", "eth0"),
        ),
    };
    let options: String = [
        ("stonith-enabled", "false"),
        ("no-quorum-policy", "ignore"),
        ("dc-deadtime", "1s"),
    ]
    .map(|(name, value)| pair("options", name, value))
    .concat();
    format!(
        "<cib epoch='1' num_updates='0' admin_epoch='0' validate-with='pacemaker-3.9'><configuration><crm_config>\
         <cluster_property_set id='cib-bootstrap-options'>{options}</cluster_property_set></crm_config><nodes/>\
         <resources><primitive id='vip' {kind}><instance_attributes id='vip-attributes'>{attributes}\
         </instance_attributes><operations><op id='vip-monitor' name='monitor' interval='10s' timeout='20s'/>\
         </operations></primitive></resources><constraints><rsc_location id='home' rsc='vip' node='{}' score='100'/>\
         </constraints></configuration></cib>\n",
        NODES[0]
    )
}
