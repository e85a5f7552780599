//! The states that only DRBD 9 has. The listings follow the format of drbd-utils, and were not recorded on real nodes.

use crate::node::{DISK, Node, PEER, can_run, listing};

const ACTIVE: &str = "suspended:no force-io-failures:no";
const NO_QUORUM: &str = "disk:UpToDate client:no quorum:no";
const CLIENT: &str = "disk:Diskless client:yes quorum:yes";
const LOST_DISK: &str = "disk:Diskless client:no quorum:yes";
const SYNCING: &str = "disk:Inconsistent client:no quorum:yes";
const CONSISTENT: &str = "disk:Consistent client:no quorum:yes";
const ATTACHING: &str = "disk:Attaching client:no quorum:yes";
const ABSENT: &str = "peer-disk:DUnknown peer-client:no";
const BEHIND: &str = "peer-disk:Inconsistent peer-client:no";
const TIEBREAKER: &str = "peer-disk:Diskless peer-client:yes";
const ABSENT_TIEBREAKER: &str = "peer-disk:DUnknown peer-client:yes";

type Volumes<'a> = &'a [(&'a str, &'a [&'a str])];

fn node(role: &str, resource: &str, volumes: Volumes<'_>) -> Node {
    let node = Node::new(9, role);
    node.write("listing", &listing(resource, volumes));
    node
}

#[test]
fn the_agent_judges_quorum_clients_peers_and_volumes() {
    if !can_run() {
        return;
    }
    #[rustfmt::skip]
    let table: &[(&str, &str, Volumes<'_>, i32, &str)] = &[
        // role, resource, volumes, status of monitor, last word of the crm_master call
        ("Primary",   ACTIVE,                   &[(DISK, &[ABSENT, TIEBREAKER])],              8, "10000"),
        ("Primary",   ACTIVE,                   &[(NO_QUORUM, &[ABSENT, ABSENT])],             8, "-D"),
        ("Primary",   "suspended:quorum",       &[(NO_QUORUM, &[ABSENT, ABSENT])],             8, "-D"),
        ("Primary",   ACTIVE,                   &[(DISK, &[PEER]), (NO_QUORUM, &[BEHIND])],    8, "-D"),
        ("Primary",   "suspended:user,no-data", &[(CLIENT, &[ABSENT])],                        8, "-D"),
        ("Primary",   "suspended:user",         &[(DISK, &[PEER])],                            8, "10000"),
        ("Primary",   "suspended:fencing",      &[(DISK, &[ABSENT])],                          8, "10000"),
        ("Primary",   ACTIVE,                   &[(CLIENT, &[PEER, ABSENT])],                  8, "9999"),
        ("Secondary", "suspended:quorum",       &[(NO_QUORUM, &[ABSENT, ABSENT])],             0, "-D"),
        ("Secondary", "force-io-failures:yes",  &[(DISK, &[PEER])],                            0, "-D"),
        ("Secondary", ACTIVE,                   &[(DISK, &[PEER, TIEBREAKER])],                0, "10000"),
        ("Secondary", ACTIVE,                   &[(DISK, &[PEER, ABSENT_TIEBREAKER])],         0, "10000"),
        ("Secondary", ACTIVE,                   &[(DISK, &[ABSENT, TIEBREAKER])],              0, "1000"),
        ("Secondary", ACTIVE,                   &[(DISK, &[ABSENT, BEHIND])],                  0, "1000"),
        ("Secondary", ACTIVE,                   &[(SYNCING, &[PEER, ABSENT])],                 0, "10"),
        ("Secondary", ACTIVE,                   &[(LOST_DISK, &[PEER, TIEBREAKER])],           0, "10"),
        ("Secondary", ACTIVE,                   &[(CLIENT, &[PEER, PEER, ABSENT_TIEBREAKER])], 0, "9999"),
        ("Secondary", ACTIVE,                   &[(CLIENT, &[PEER, ABSENT])],                  0, "999"),
        ("Secondary", ACTIVE,                   &[(CLIENT, &[BEHIND, TIEBREAKER])],            0, "-D"),
        ("Secondary", ACTIVE,                   &[(DISK, &[BEHIND]), (SYNCING, &[PEER])],      0, "10"),
        ("Secondary", ACTIVE,                   &[(DISK, &[PEER]), (SYNCING, &[BEHIND])],      0, "-D"),
        ("Secondary", ACTIVE,                   &[(SYNCING, &[ABSENT]), (CONSISTENT, &[ABSENT])], 0, "-D"),
        ("Secondary", ACTIVE,                   &[(DISK, &[ABSENT]), (CONSISTENT, &[ABSENT])], 0, "5"),
        ("Secondary", ACTIVE,                   &[(ATTACHING, &[ABSENT])],                     0, ""),
    ];
    for (role, resource, volumes, code, score) in table {
        let node = node(role, resource, volumes);
        node.expect("OCF_RESKEY_adjust_master_score=5\t10\t1000\t10000 agent monitor", *code);
        let call = node.read("score");
        assert_eq!(call.rsplit(' ').next(), Some(*score), "{role} {resource} {volumes:?}");
    }
}

#[test]
fn a_primary_without_quorum_is_shown_and_can_be_demoted() {
    if !can_run() {
        return;
    }
    let node = node(
        "Primary",
        "suspended:quorum",
        &[(NO_QUORUM, &[ABSENT, ABSENT_TIEBREAKER])],
    );
    let status = node.expect("drbdctl status r0", 0);
    for line in [
        "quorum       lost",
        "I/O          suspended (quorum)",
        "peer1 (diskless client)",
    ] {
        assert!(status.contains(line), "{status}");
    }
    assert!(node.expect("drbdctl overview", 0).contains("\n    quorum lost\n"));
    let json = node.expect("drbdctl status --json r0", 0);
    assert!(
        json.contains(r#""quorum":false,"client":false,"peer_client":true"#),
        "{json}"
    );
    // Older versions of the agent read exactly six words.
    let words = "0 WFConnection Primary Unknown UpToDate DUnknown\n";
    assert_eq!(node.expect("drbdctl status --words r0", 0), words.repeat(2));
    node.expect("drbddisk r0 status", 0);
    node.expect("agent promote", 0);
    node.expect("agent demote", 0);
    assert_eq!(node.read("role"), "Secondary");
}

/// The cluster probes when it starts, and demotes a primary that has no score.
#[test]
fn a_probe_gives_a_running_primary_its_score() {
    if !can_run() {
        return;
    }
    let node = node("Primary", ACTIVE, &[(DISK, &[PEER])]);
    node.expect("OCF_RESKEY_CRM_meta_interval=0 agent monitor", 8);
    assert_eq!(node.read("score").rsplit(' ').next(), Some("10000"));
}

#[test]
fn wait_does_not_expect_data_on_diskless_clients() {
    if !can_run() {
        return;
    }
    let table: [(Volumes<'_>, i32); 5] = [
        (&[(DISK, &[PEER, TIEBREAKER])], 0),
        (&[(CLIENT, &[PEER, PEER])], 0),
        (&[(CLIENT, &[TIEBREAKER])], 5),
        (&[(LOST_DISK, &[PEER, TIEBREAKER])], 5),
        (&[(DISK, &[PEER, TIEBREAKER]), (DISK, &[BEHIND, TIEBREAKER])], 5),
    ];
    for (volumes, code) in table {
        node("Secondary", ACTIVE, volumes).expect("drbdctl wait --timeout 1 r0", code);
    }
}

#[test]
fn only_drbd_8_is_limited_to_two_nodes() {
    if !can_run() {
        return;
    }
    for (version, code) in [(9, 0), (8, 6)] {
        let node = Node::new(version, "down");
        node.expect("OCF_RESKEY_CRM_meta_clone_max=3 agent start", code);
        node.expect("OCF_RESKEY_CRM_meta_clone_max=3 agent stop", 0);
    }
}
