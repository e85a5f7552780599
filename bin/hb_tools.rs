//! A multi-call binary for the core's commands, which keeps the installation small; hb_tools(8). Daemons are separate
//! binaries to save memory, except dopd, hb_notify and ipfail, which few sites run. IPaddr, which must start quickly, is
//! separate too, and so is cl_status, which has its own privileges.

#[macro_use]
mod multi_call;

commands! {
    dopd "dopd" "dopd.rs",
    drbd_overview "drbd-overview" "drbd-overview.rs",
    drbd_peer_outdater "drbd-peer-outdater" "drbd-peer-outdater.rs",
    drbdctl "drbdctl" "drbdctl.rs",
    drbddisk "drbddisk" "drbddisk.rs",
    ha_propagate "ha_propagate" "ha_propagate.rs",
    hb_addnode "hb_addnode" "hb_addnode.rs",
    hb_delnode "hb_delnode" "hb_delnode.rs",
    hb_fuser "hb_fuser" "hb_fuser.rs",
    hb_keygen "hb_keygen" "hb_keygen.rs",
    hb_lab "hb_lab" "hb_lab.rs",
    hb_maintenance "hb_maintenance" "hb_maintenance.rs",
    hb_msg "hb_msg" "hb_msg.rs",
    hb_notify "hb_notify" "hb_notify.rs",
    hb_report "hb_report" "hb_report_core.rs",
    hb_setsite "hb_setsite" "hb_setsite.rs",
    hb_setup "hb_setup" "hb_setup.rs",
    hb_setweight "hb_setweight" "hb_setweight.rs",
    hb_standby "hb_standby" "hb_standby.rs",
    hb_takeover "hb_takeover" "hb_takeover.rs",
    heartbeat "heartbeat" "heartbeat.rs",
    ipfail "ipfail" "ipfail.rs",
    mach_down "mach_down" "mach_down.rs",
    meatclient "meatclient" "meatclient.rs",
    ocf "OCF" "OCF.rs",
    req_resource "req_resource" "req_resource.rs",
    resource_manager "ResourceManager" "ResourceManager.rs",
    send_arp "send_arp" "send_arp.rs",
    tickle_tcp "tickle_tcp" "tickle_tcp.rs",
    unit "unit" "unit.rs",
}

fn main() -> std::process::ExitCode {
    multi_call::run("hb_tools", COMMANDS)
}
