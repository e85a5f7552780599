//! Joining, deleting and saving nodes, duplicate names, and the related commands.

use super::*;
use ha_conf::hostcache;

/// A packet from an arbitrary node with an arbitrary uuid.
fn from(src: &str, uuid: u8, generation: u64, seq: u64, kind: &str, more: &[(&str, &str)]) -> Vec<u8> {
    signed("secret", src, uuid, generation, seq, kind, more)
}

fn signed(key: &str, src: &str, uuid: u8, generation: u64, seq: u64, kind: &str, more: &[(&str, &str)]) -> Vec<u8> {
    let mut message = Message::new(kind);
    for (name, value) in more {
        message.set(name, *value);
    }
    let message = message
        .with("src", src)
        .with("srcuuid", Value::Binary(vec![uuid; 16]))
        .with("seq", format!("{seq:x}"))
        .with("hg", format!("{generation:x}"))
        .with("ts", "f4240");
    auth::seal_netstring(&message, &keys(&format!("auth 1\n1 sha1 {key}\n")), true)
}

const UP: &[(&str, &str)] = &[("st", "active"), ("dt", "1f4"), ("protocol", "1")];

fn open_messaging(mode: &str) -> Messaging {
    Messaging::new(at(0), &settings("a", &format!("{CF}autojoin {mode}\n"), 1))
}

fn names(messaging: &Messaging) -> Vec<&str> {
    messaging.nodes().iter().map(|n| n.name.as_str()).collect()
}

#[test]
fn only_an_authentic_node_joins_and_only_where_autojoin_says_so() {
    #[rustfmt::skip]
    let table = [
        // mode    key       joins
        ("none",   "secret", false),
        ("other",  "secret", true),
        ("any",    "secret", true),
        ("any",    "wrong",  false),
    ];
    for (mode, key, joins) in table {
        let mut a = open_messaging(mode);
        a.receive(at(1), M, &signed(key, "c", 3, 5, 1, "status", UP));
        a.receive(at(1), M, b"###\nt=status\nsrc=c\n%%%\n");
        assert_eq!(names(&a).contains(&"c"), joins, "{mode} {key}");
        let seen = events(&mut a);
        let status = seen
            .iter()
            .any(|u| matches!(u, ClusterEvent::Status { node, status: NodeStatus::Active } if *node == *"c"));
        assert_eq!(status, joins, "{mode} {key}: {seen:?}");
    }
}

#[test]
fn a_copied_machine_does_not_take_what_is_meant_for_the_other_one() {
    #[rustfmt::skip]
    let table = [
        // dest    accepted
        ("a",      true),
        ("A",      true),
        // Our name before we were renamed.
        ("old",    true),
        ("b",      false),
        ("c",      false),
    ];
    for (dest, taken) in table {
        let mut a = Messaging::new(at(0), &settings("a", &format!("{CF}node c\n"), 1));
        a.receive(at(1), M, &heartbeat(5, 1));
        let message = Message::new("order")
            .with("dest", dest)
            .with("destuuid", Value::Binary(vec![b'a'; 16]))
            .with("src", "b")
            .with("srcuuid", Value::Binary(vec![b'b'; 16]))
            .with("seq", "2")
            .with("hg", "5")
            .with("ts", "f4240");
        a.receive(
            at(2),
            M,
            &auth::seal_netstring(&message, &keys("auth 1\n1 sha1 secret\n"), true),
        );
        let came = |e: &ClusterEvent| matches!(e, ClusterEvent::Message { message, .. } if message.kind() == "order");
        assert_eq!(events(&mut a).iter().any(came), taken, "{dest}");
    }
}

#[test]
fn a_hundred_nodes_join_and_no_more() {
    let mut a = open_messaging("any");
    for i in 0..200u8 {
        a.receive(at(1), M, &from(&format!("n{i}"), i.max(1), 5, 1, "status", UP));
    }
    assert_eq!(a.nodes().len(), 100);
    assert_eq!(count(&a, "bad_packets_unknown_node"), 102);
    let nodes = a.take_table(at(0).mono).expect("it changed").nodes;
    assert_eq!(nodes.lines().count(), 100);
    assert!(a.take_table(at(0).mono).is_none());
}

#[test]
fn what_was_remembered_is_there_after_a_start_and_the_deleted_stay_out() {
    let mut a = open_messaging("other");
    a.receive(at(1), M, &from("c", 3, 5, 1, "status", UP));
    a.receive(at(1), M, &from("d", 4, 5, 1, "status", UP));
    let Table { nodes, deleted, .. } = a.take_table(at(0).mono).expect("it changed");
    let read = |text: &str| hostcache::parse(Path::new("x"), text).value.unwrap();
    let mut again = settings("a", &format!("{CF}autojoin other\n"), 2);
    again.remembered = Remembered {
        nodes: read(&nodes),
        deleted: read(&deleted),
        ..Remembered::default()
    };
    assert_eq!(names(&Messaging::new(at(0), &again)), ["a", "b", "c", "d"]);
    // A deleted node cannot rejoin. One that is in ha.cf is a member anyway, unless the daemon is resuming.
    again.remembered.deleted = again.remembered.nodes.split_off(1);
    let mut fresh = Messaging::new(at(0), &again);
    fresh.receive(at(1), M, &from("c", 3, 5, 1, "status", UP));
    assert_eq!(names(&fresh), ["a", "b"]);
    again.is_replacement = true;
    assert_eq!(names(&Messaging::new(at(0), &again)), ["a"]);
    // Without autojoin, saved nodes that are not in ha.cf do not become members.
    let mut none = settings("a", CF, 2);
    none.remembered.nodes = read(&nodes);
    assert_eq!(names(&Messaging::new(at(0), &none)), ["a", "b"]);
}

#[test]
fn a_duplicate_node_name_is_dropped_and_a_shared_uuid_is_reported() {
    let mut a = messaging("a", 1);
    a.receive(at(1), M, &from("b", 7, 5, 1, "status", UP));
    a.receive(at(2), M, &from("b", 8, 5, 2, "status", UP));
    a.receive(at(3), M, &from("b", 8, 4, 9, "status", UP));
    assert_eq!(count(&a, "name_used_twice"), 2);
    assert_eq!(a.nodes()[1].uuid, Some([7; 16]));
    // A new generation may have a new uuid, if the node's files were lost.
    a.receive(at(4), M, &from("b", 8, 6, 1, "status", UP));
    assert_eq!((count(&a, "name_used_twice"), a.nodes()[1].uuid), (2, Some([8; 16])));
    a.receive(at(5), M, &from("b", b'a', 7, 1, "status", UP));
    assert_eq!(count(&a, "uuid_used_twice"), 1);
}

#[test]
fn commands_of_other_nodes_are_followed_or_refused() {
    let mut a = messaging("a", 1);
    a.receive(at(1), M, &heartbeat(5, 1));
    type Case<'a> = (&'a str, &'a [(&'a str, &'a str)], &'a [&'a str]);
    #[rustfmt::skip]
    let table: [Case; 8] = [
        ("addnode",   &[("nodelist", "c d ")],                &["a", "b", "c", "d"]),
        ("addnode",   &[("nodelist", "")],                    &["a", "b", "c", "d"]),
        ("delnode",   &[("nodelist", "a")],                   &["a", "b", "c", "d"]),
        ("delnode",   &[("nodelist", "b")],                   &["a", "b", "c", "d"]),
        ("delnode",   &[("nodelist", "d")],                   &["a", "b", "c"]),
        ("setweight", &[("node", "c"), ("weight", "7")],      &["a", "b", "c"]),
        ("setweight", &[("node", "c"), ("weight", "seven")],  &["a", "b", "c"]),
        ("setsite",   &[("node", "c"), ("site", "x\ty")],     &["a", "b", "c"]),
    ];
    for (seq, (kind, fields, nodes)) in (2..).zip(table) {
        a.receive(at(seq), M, &packet(5, seq, kind, fields));
        assert_eq!(names(&a), nodes, "{kind} {fields:?}");
    }
    assert_eq!((a.nodes()[2].weight, a.nodes()[2].site.as_str()), (7, ""));
    assert_eq!(count(&a, "bad_node_commands"), 5);
    assert!(a.nodes()[2].is_dead(), "the node is not waited for");
}

#[test]
fn a_node_command_is_refused_with_the_reason() {
    let mut a = messaging("a", 1);
    let add = Message::new("addnode").with("nodelist", "c");
    assert!(
        a.node_command(at(1), &add)
            .unwrap_err()
            .contains("node b would miss the change")
    );
    a.receive(at(1), M, &heartbeat(5, 1));
    assert!(a.node_command(at(2), &add).unwrap().contains("ha.cf on all nodes"));
    let delete = |who: &str| Message::new("delnode").with("nodelist", who);
    #[rustfmt::skip]
    let table = [
        ("a",  "is this node"),
        ("b",  "is not dead"),
        ("x",  "unknown node x"),
        ("",   "no node specified"),
    ];
    for (who, says) in table {
        let why = a.node_command(at(3), &delete(who)).unwrap_err();
        assert!(why.contains(says), "{who}: {why}");
    }
    a.set_pinned(vec!["c".parse().unwrap()]);
    assert!(a.node_command(at(3), &delete("c")).unwrap_err().contains("haresources"));
    a.set_pinned(Vec::new());
    assert_eq!(a.node_command(at(3), &delete("c")).unwrap(), "deleted node c");
    let told: Vec<String> = events(&mut a)
        .into_iter()
        .filter_map(|u| match u {
            ClusterEvent::Message { from, message, .. } if from == *"a" => Some(message.kind().to_owned()),
            _ => None,
        })
        .filter(|kind| kind.ends_with("node"))
        .collect();
    assert_eq!(told, ["addnode", "delnode"]);
}
