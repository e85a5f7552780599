//! A multi-call binary for the commands of the cluster resource manager; crm_tools(8). It is separate from hb_tools so
//! that the core can be installed without it. Its hb_report is run by the one in hb_tools.

#[macro_use]
mod multi_call;

commands! {
    attrd_updater "attrd_updater" "attrd_updater.rs",
    cibadmin "cibadmin" "cibadmin.rs",
    corosync_cmapctl "corosync-cmapctl" "corosync-cmapctl.rs",
    crm "crm" "crm.rs",
    crm_attribute "crm_attribute" "crm_attribute.rs",
    crm_diff "crm_diff" "crm_diff.rs",
    crm_error "crm_error" "crm_error.rs",
    crm_failcount "crm_failcount" "crm_failcount.rs",
    crm_master "crm_master" "crm_master.rs",
    crm_mon "crm_mon" "crm_mon.rs",
    crm_node "crm_node" "crm_node.rs",
    crm_resource "crm_resource" "crm_resource.rs",
    crm_rule "crm_rule" "crm_rule.rs",
    crm_shadow "crm_shadow" "crm_shadow.rs",
    crm_simulate "crm_simulate" "crm_simulate.rs",
    crm_standby "crm_standby" "crm_standby.rs",
    crm_ticket "crm_ticket" "crm_ticket.rs",
    crm_verify "crm_verify" "crm_verify.rs",
    crmadmin "crmadmin" "crmadmin.rs",
    dlm_stonith "dlm_stonith" "dlm_stonith.rs",
    hb_report "hb_report" "hb_report.rs",
    iso8601 "iso8601" "iso8601.rs",
    stonith_admin "stonith_admin" "stonith_admin.rs",
}

fn main() -> std::process::ExitCode {
    multi_call::run("crm_tools", COMMANDS)
}
