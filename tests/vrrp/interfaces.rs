//! What happens to the interface of a master: it loses its cable, is set down, flushed, renamed, or made anew.

use crate::pair::{KINDS, Kind, Pair, Program};

/// The interface of the instance. Unlike a card it can be deleted.
fn make(node: usize) -> String {
    format!(
        "ip link add lan link eth0 up arp on type macvlan mode bridge && {}",
        addresses(node)
    )
}

fn addresses(node: usize) -> String {
    let own = node + 1;
    format!("ip address add 10.77.0.{own}/24 dev lan && ip address replace fe80::{own}/64 dev lan nodad")
}

fn faults_and_repairs(kind: Kind) {
    let Some(pair) = Pair::up(&format!("interfaces-{}", kind.name), [Program::Ours; 2]) else {
        return;
    };
    let run = |node, script: &str| {
        assert_eq!(
            pair.shell(node, &format!("{script} && echo done")),
            "done\n",
            "{script}"
        )
    };
    let _programs = [0, 1].map(|node| {
        // The card below must not answer for the addresses of the interface.
        run(
            node,
            &format!(
                "ip address flush dev eth0 && ip link set eth0 arp off && {}",
                make(node)
            ),
        );
        pair.start(node, &kind.file(node, "").replace("interface eth0", "interface lan"))
    });
    let address = kind.address();
    pair.owner(0, address);
    #[rustfmt::skip]
    let table = [
        ("ip link set eth0 down",                      "ip link set eth0 up".to_owned()),
        ("ip link set lan down",                       "ip link set lan up".to_owned()),
        ("ip link set lan down name other",            "ip link set other name lan && ip link set lan up".to_owned()),
        ("ip address flush dev lan",                   addresses(0)),
        ("ip link delete lan",                         make(0)),
    ];
    for (fault, repair) in table {
        for (script, owner) in [(fault, 1), (&repair, 0)] {
            println!("{}: {script}", kind.name);
            run(0, script);
            pair.owner(owner, address);
        }
    }
}

#[test]
fn the_address_leaves_an_interface_that_fails_and_returns_when_it_is_repaired() {
    std::thread::scope(|s| {
        // A password has nothing to do with it.
        for kind in KINDS
            .into_iter()
            .filter(|k| ["v3", "v6", "quarter", "vmac"].contains(&k.name))
        {
            s.spawn(move || faults_and_repairs(kind));
        }
    });
}
