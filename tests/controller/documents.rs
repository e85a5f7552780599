//! What the cluster knows about itself never comes from a client's document.

use crate::cluster::Cluster;
use crate::execution::single;
use crate::site::Site;
use crate::step::Step::*;
use crate::step::Who::*;
use crate::world::Role;
use ha_crm_model::cib::{Cib, Edit, Element};

const ATTRIBUTES: [&str; 6] = [
    "have-quorum",
    "dc-uuid",
    "crm_feature_set",
    "hb-quorum",
    "unheard",
    "no-quorum-panic",
];
const PROPERTIES: [&str; 2] = ["dc-version", "cluster-infrastructure"];

fn running(site: Site) -> Cluster {
    let mut cluster = Cluster::running(site, 1).unwrap();
    crate::start_tracing();
    cluster.observer.is_on = true;
    cluster
}

fn three_nodes() -> Site {
    Site::new(3)
        .with_resources(&[("fs", "restart", "")])
        .with_preferences(&[("fs", 2, 50)])
        .with_stickiness(100)
}

fn cib(cluster: &Cluster) -> &Cib {
    cluster.controller(0).unwrap().cib()
}

fn self_description(cluster: &Cluster) -> Vec<Option<String>> {
    let cib = cib(cluster);
    let attributes = ATTRIBUTES.iter().map(|name| cib.root().get(name));
    let properties = PROPERTIES.iter().map(|name| cib.property(name));
    attributes.chain(properties).map(|v| v.map(str::to_owned)).collect()
}

fn replace(xml: Element) -> Edit {
    let section = if xml.name == "cib" { "cib" } else { "status" };
    let section = section.to_owned();
    Edit::Replace { section, xml }
}

fn load(cluster: &mut Cluster, edit: Edit) {
    cluster.apply(0, vec![edit]);
    cluster.run_until(2000, |_| false);
    cluster.settle().unwrap();
}

/// The cluster's configuration in a document that was built offline, and that has these attributes.
fn offline(cluster: &Cluster, attributes: &[(&str, &str)]) -> Element {
    let mut configuration = cib(cluster).configuration().clone();
    configuration.child_or_new("nodes").children.clear();
    configuration.remove_all(&|e| e.get("name").is_some_and(|name| PROPERTIES.contains(&name)));
    let mut root = Element::new("cib").with("admin_epoch", 1).holding(configuration);
    for (name, value) in attributes {
        root.set(name, value);
    }
    root
}

const FOREIGN: [&[(&str, &str)]; 4] = [
    &[],
    &[("have-quorum", "0"), ("dc-uuid", "1"), ("crm_feature_set", "3.20.1")],
    // These appear in saved policy inputs.
    &[("have-quorum", "1"), ("hb-quorum", "self-fence")],
    &[("unheard", "1"), ("no-quorum-panic", "1")],
];

#[test]
fn replacing_the_whole_cib_with_the_same_configuration_changes_nothing() {
    for site in [three_nodes(), single("fs").protect(10, false)] {
        for attributes in FOREIGN {
            let mut cluster = running(site.clone());
            let before = self_description(&cluster);
            let document = offline(&cluster, attributes);
            load(&mut cluster, replace(document));
            assert_eq!(cib(&cluster).version().admin_epoch, 1);
            assert_eq!(cluster.world.outages, [""; 0], "{attributes:?}");
            assert_eq!(self_description(&cluster), before);
        }
    }
}

#[test]
fn a_restored_file_does_not_describe_the_cluster() {
    for attributes in FOREIGN {
        let mut cluster = Cluster::running(three_nodes(), 1).unwrap();
        let mut document = offline(&cluster, attributes);
        let properties = "<cluster_property_set id='first' score='10'>\
             <nvpair id='stack' name='cluster-infrastructure' value='corosync'/></cluster_property_set>";
        let section = document.child_or_new("configuration").child_or_new("crm_config");
        section.children.push(Element::parse(properties).unwrap());
        let before = self_description(&cluster);
        cluster.restart_with(&Cib::from_element(document).unwrap());
        cluster.settle().unwrap();
        cluster.check_running().unwrap();
        assert_eq!(self_description(&cluster)[2..], before[2..]);
    }
}

#[test]
fn a_document_does_not_give_quorum_to_a_minority() {
    let mut cluster = Cluster::running(three_nodes(), 1).unwrap();
    let saved = cib(&cluster).stored().with("admin_epoch", 1);
    cluster.take(PowerOff(Node(1)));
    cluster.take(PowerOff(Node(2)));
    cluster.settle().unwrap();
    load(&mut cluster, replace(saved));
    assert_eq!(cib(&cluster).root().get("have-quorum"), Some("0"));
    assert_eq!(cluster.world.nodes_of("fs", Role::Running), []);
}

#[test]
fn a_document_without_a_lost_node_does_not_replace_its_fencing() {
    let mut cluster = Cluster::running(three_nodes().with_properties(&[("no-quorum-policy", "freeze")]), 1).unwrap();
    cluster.device_failures = u64::MAX;
    cluster.take(Isolate(Node(2)));
    cluster.settle().unwrap();
    let document = offline(&cluster, &[("have-quorum", "1")]);
    load(&mut cluster, replace(document));
    assert_eq!(cluster.world.nodes_of("fs", Role::Running), [2]);
}

/// A saved CIB has this version if the cluster has restarted since.
#[test]
fn a_replacement_with_more_status_updates_is_stored() {
    let mut cluster = Cluster::running(three_nodes(), 1).unwrap();
    let mut saved = cib(&cluster).stored().with("num_updates", 9999);
    saved.remove_all(&|e| e.name == "rsc_location");
    load(&mut cluster, replace(saved));
    (0..3).for_each(|node| cluster.take(Reset(Node(node))));
    cluster.settle().unwrap();
    assert!(cib(&cluster).section("constraints").unwrap().children.is_empty());
}

#[test]
fn a_saved_status_does_not_replace_the_cluster_s() {
    let mut cluster = running(three_nodes());
    let saved = cib(&cluster).status().clone();
    cluster.take(Move("fs", 1));
    cluster.rest().unwrap();
    let before = cib(&cluster).status().clone();
    let down = "<node_state id='uuid-0' uname='node0' in_ccm='false' crmd='offline' join='down' expected='down'/>";
    for xml in [saved, Element::parse(down).unwrap()] {
        load(&mut cluster, replace(xml));
        assert_eq!(*cib(&cluster).status(), before);
    }
}

#[test]
fn the_resources_of_an_erased_configuration_are_not_forgotten() {
    let mut cluster = Cluster::running(three_nodes(), 1).unwrap();
    load(&mut cluster, Edit::Erase);
    assert_eq!(cib(&cluster).version().admin_epoch, 1);
    assert_eq!(cluster.world.nodes_of("fs", Role::Running), []);
}
