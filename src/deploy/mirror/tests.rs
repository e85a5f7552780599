use super::MIB;
use super::contents::{self, Contents, Evidence, Metadata, Signature};
use super::definition::{Definition, End};
use super::facts::{Owner, Saved};
use super::plan::{self, Node, Plan, Situation};
use Contents::{Blank, Complete, Partial, Prepared};
use ha_base::status::drbd::Replica;

const DISK: u64 = 256 * MIB;
const MOUNT: &str = "/var/lib/postgresql";

fn definition() -> Definition {
    Definition::new(0, MOUNT, &std::array::from_fn(|i| i as u8))
}

fn text(second_ip: &str) -> String {
    let ends = [("node1", "192.168.1.11"), ("node2", second_ip)].map(|(host, ip)| End { host, ip, id: None });
    definition().text("/dev/vdb", &ends, false)
}

/// Nodes on which nothing but the contents of the disks stands in the way.
fn nodes(contents: [Contents; 2]) -> [Node; 2] {
    let postgres = Owner {
        is_group: false,
        name: "postgres".to_owned(),
        id: Some(104),
    };
    [0, 1].map(|i| {
        let mut node = Node {
            name: format!("node{}", i + 1),
            ips: vec![format!("192.168.1.1{}", i + 1)],
            ids: vec![postgres.clone()],
            ..Node::default()
        };
        node.storage.host_name = node.name.clone();
        node.storage.directory.has_originals = true;
        node.storage.disk.bytes = DISK;
        node.storage.disk.contents = contents[i];
        node.storage.disk.mirrored_bytes = contents::usable_bytes(DISK);
        node.storage.directory.exists = true;
        node.storage.directory.bytes = 40 * MIB;
        node.storage.directory.owners = vec![postgres.clone()];
        node.storage.replica = Some(Replica {
            alone: contents[i] == Complete,
            ..Replica::default()
        });
        node
    })
}

fn decide(nodes: &[Node; 2], is_forced: bool) -> Result<Plan, String> {
    let situation = Situation {
        nodes,
        definition: &definition(),
        device: "/dev/vdb",
        is_forced,
    };
    situation.plan().map_err(|faults| faults.join("\n"))
}

#[test]
fn data_is_copied_only_if_no_disk_has_a_generation_and_the_mirror_was_never_in_service() {
    const ALL: [Contents; 4] = [Blank, Prepared, Partial, Complete];
    for pair in ALL.into_iter().flat_map(|first| ALL.map(|second| [first, second])) {
        for configured in [None, Some(0), Some(1)] {
            let mut nodes = nodes(pair);
            if let Some(i) = configured {
                nodes[i].is_configured = true;
            }
            let expected = if pair.contains(&Complete) {
                Some(false)
            } else if pair.contains(&Partial) || configured.is_some() {
                None
            } else {
                Some(true)
            };
            for is_forced in [false, true] {
                let copies = decide(&nodes, is_forced).map(|plan| plan.file_system_bytes.is_some());
                assert_eq!(copies.ok(), expected, "{pair:?} {configured:?}");
            }
        }
    }
}

#[test]
fn a_risk_to_the_data_is_refused_even_with_force() {
    type Change = fn(&mut [Node; 2]);
    const NEW: [Contents; 2] = [Blank, Blank];
    #[rustfmt::skip]
    let table: [([Contents; 2], Change, &str); 18] = [
        (NEW, |n| n[1].storage.faults.push("in use".into()),                   "node2: in use"),
        (NEW, |n| n[1].storage.is_version_9 = true,                            "only one node has DRBD 9"),
        (NEW, |n| n[0].storage.directory.exists = false,                       "does not exist; correct --mount"),
        (NEW, |n| n[0].storage.directory.usage.outside.push("/srv".into()),    "keep their data in /srv"),
        (NEW, |n| n[1].may_start_services = true,                              "node2: heartbeat could start"),
        (NEW, |n| n[0].storage.directory.uncopyable.push("a: locked".into()),  "node1: a: locked"),
        (NEW, |n| { let d = &mut n[0].storage.directory; d.has_originals = false; d.asides.push("old".into()) }, "moved to old"),
        ([Blank, Complete], |n| n[0].ids[0].id = Some(105),                    "node1: the user postgres needs the ID 104"),
        (NEW, |n| n[1].storage.disk.bytes = 64 * MIB,                          "has room for 62 MiB"),
        (NEW, |n| n[1].storage.directory.bytes = 81 * MIB,                     "name that node first"),
        (NEW, |n| n[0].storage.directory.outward_links.push("pg_wal".into()),  "pg_wal is a link"),
        (NEW, |n| n[1].ids[0].id = Some(105),                                  "postgres needs the ID 104 as on node1, not 105"),
        (NEW, |n| n[1].ids[0].id = None,                                       "does not exist"),
        ([Blank, Complete], |n| n[1].storage.replica = None,                   "node2: r0 may lack writes"),
        ([Complete, Blank], |n| n[0].storage.replica = Some(Replica::default()), "node1: r0 may lack writes"),
        ([Blank, Complete], |n| n[0].storage.disk.bytes -= 4096,               "node1: /dev/vdb is 1 MiB too small"),
        ([Blank, Complete], |n| { n[1].storage.directory.is_mirror = true; n[0].ids[0].id = None }, "node1: the user postgres"),
        ([Complete, Partial], |n| n[0].storage.directory.stale_record = Some("record".into()), "delete record"),
    ];
    for (contents, change, reason) in table {
        let mut nodes = nodes(contents);
        decide(&nodes, true).unwrap();
        change(&mut nodes);
        let why = decide(&nodes, true).unwrap_err();
        assert!(why.contains(reason), "{reason}: {why}");
    }
}

#[test]
fn the_original_files_no_longer_matter_while_the_mirror_is_in_service() {
    let mut nodes = nodes([Complete, Complete]);
    nodes[0].storage.directory.stale_record = Some("record".into());
    nodes[1].storage.directory.is_mirror = true;
    nodes[1].ids[0].id = None;
    decide(&nodes, false).unwrap();
}

#[test]
fn a_new_node_gets_the_edited_file_of_its_peer() {
    let edited = text("192.168.1.12").replace("protocol C;", "protocol C; # edited\r\n max-buffers 8000;");
    let mut nodes = nodes([Blank, Complete]);
    nodes[1].saved = Some(edited.clone());
    nodes[0].ips.insert(0, "10.0.0.1".to_owned());
    assert_eq!(decide(&nodes, false).unwrap().texts, [edited.clone(), edited]);

    nodes[0].ips.remove(0);
    nodes[1].ips = vec!["192.168.1.13".to_owned()];
    assert!(decide(&nodes, false).unwrap_err().contains("--force"));
    assert_eq!(decide(&nodes, true).unwrap().texts, ["192.168.1.13"; 2].map(text));
}

#[test]
fn the_file_has_the_host_names_as_the_kernel_spells_them() {
    let mut nodes = nodes([Blank, Blank]);
    nodes[0].storage.host_name = "Node1".to_owned();
    let [new, _] = decide(&nodes, false).unwrap().texts;
    assert!(new.contains("on Node1 {"), "{new}");
    nodes[0].saved = Some(new);
    decide(&nodes, false).unwrap();
}

#[test]
fn a_file_that_drbdadm_rejects_is_replaced_only_with_force() {
    let mut nodes = nodes([Blank, Blank]);
    nodes[0].saved = Some(text("192.168.1.12") + "}");
    nodes[0].storage.is_file_rejected = true;
    assert!(decide(&nodes, false).unwrap_err().contains("--force"));
    assert_eq!(decide(&nodes, true).unwrap().texts, ["192.168.1.12"; 2].map(text));
}

#[test]
fn with_drbd_9_a_surviving_disk_keeps_its_node_id() {
    #[rustfmt::skip]
    let table = [
        // contents           recorded IDs        ID of node1
        ([Blank, Blank],      [None, None],       0),
        ([Complete, Blank],   [Some(1), None],    1),
        ([Complete, Blank],   [Some(0), None],    0),
        ([Blank, Complete],   [None, Some(0)],    1),
        ([Complete, Partial], [Some(1), Some(1)], 1),
    ];
    for (contents, ids, first) in table {
        let mut nodes = nodes(contents);
        for (node, id) in nodes.iter_mut().zip(ids) {
            node.storage.is_version_9 = true;
            node.storage.disk.node_id = id;
        }
        let [text, _] = decide(&nodes, false).unwrap().texts;
        for (host, id) in [("node1", first), ("node2", 1 - first)] {
            assert!(
                text.contains(&format!("on {host} {{ node-id {id}; address")),
                "{ids:?}: {text}"
            );
        }
        nodes[0].saved = Some(text);
        decide(&nodes, false).unwrap();
    }
}

#[test]
fn a_mirror_is_found_by_its_file() {
    let saved = |text: String| [Saved { number: 0, text }];
    let ours = saved(text("fd00::2"));
    assert_eq!(plan::find(&[&[], &ours], MOUNT), Ok(Some(definition())));
    assert_eq!(plan::find(&[&ours], "/srv"), Ok(None));
    assert_eq!(plan::find(&[&saved("resource r0 {}".into())], MOUNT), Ok(None));
    let other = saved(text("fd00::2").replace(&definition().uuid, "other"));
    assert!(plan::find(&[&ours, &other], MOUNT).is_err());
}

#[test]
fn the_first_version_of_the_file_is_recognized() {
    let text = "# hb_setup: /srv 0a-0b\nresource r3 { net {\n shared-secret \"abc\"; } }\n".to_owned();
    let found = Definition::parse(&Saved { number: 3, text }).unwrap();
    assert_eq!([found.mount, found.uuid, found.secret], ["/srv", "0a-0b", "abc"]);
}

#[test]
fn the_tutorial_shows_the_file_that_is_written() {
    let text = text("192.168.1.12").replace(&definition().secret, "...");
    let statements = &text[text.find("resource").unwrap()..];
    assert!(
        include_str!("../../../man/hb_tutorial.7").contains(statements),
        "{text}"
    );
}

#[test]
fn only_a_disk_of_this_mirror_is_ours() {
    #[rustfmt::skip]
    let table = [
        // generation and consistency, signatures, has the resource file
        (None,                 "",                false, Some(Blank)),
        (None,                 "",                true,  Some(Blank)),
        (None,                 "gpt",             true,  None),
        (None,                 "ext4=ours",       true,  None),
        (Some((false, false)), "drbd",            false, None),
        (Some((false, false)), "drbd",            true,  Some(Prepared)),
        (Some((false, false)), "drbd ext4=ours",  true,  Some(Prepared)),
        (Some((false, false)), "drbd ext4=other", true,  None),
        (Some((true, false)),  "drbd",            true,  Some(Partial)),
        (Some((true, false)),  "drbd",            false, None),
        (Some((true, true)),   "drbd",            true,  None),
        (Some((true, true)),   "drbd xfs=other",  true,  None),
        (Some((true, true)),   "drbd ext4=ours",  false, Some(Complete)),
    ];
    for (metadata, listing, is_defined, expected) in table {
        let signature = |word: &str| {
            let (kind, uuid) = word.split_once('=').unwrap_or((word, ""));
            Signature {
                kind: kind.to_owned(),
                uuid: uuid.to_owned(),
            }
        };
        let evidence = Evidence {
            metadata: metadata.map(|(has_generation, is_consistent)| Metadata {
                mirrored_bytes: 0,
                has_generation,
                is_consistent,
                node_id: None,
            }),
            signatures: &listing.split_whitespace().map(signature).collect::<Vec<_>>(),
            uuid: Some("ours"),
            is_defined,
        };
        assert_eq!(evidence.judge().ok(), expected, "{evidence:?}");
    }
}

#[test]
fn a_small_disk_is_read_completely_and_a_large_one_at_both_ends() {
    for bytes in [MIB, MIB + 4096, 256 * MIB, 1024 * MIB, 1024 * MIB + 512, 4 << 40] {
        let pieces: Vec<u64> = contents::pieces(bytes).collect();
        assert_eq!((pieces[0], pieces[pieces.len() - 1] + MIB), (0, bytes / 4096 * 4096));
        assert!(pieces.len() <= 1025, "{bytes}");
        assert!(bytes > 1024 * MIB || pieces.windows(2).all(|pair| pair[1] <= pair[0] + MIB));
    }
}
