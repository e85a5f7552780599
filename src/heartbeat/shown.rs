//! Converts the daemon's state to a view for display.

use super::report::counted;
use super::transitions::Transition;
use super::view::{ClientReport, ClientView, LinkView, MediumView, NodeView, Notice, View};
use crate::groups::{Groups, report};
use crate::messaging::node::{Link, Node};
use crate::messaging::{Messaging, NodeStatus};
use crate::view::Loss;
use ha_base::ids::{LinkName, NodeName};
use ha_base::sorted;
use ha_base::time::{Duration, Instant, Now};

impl Messaging {
    /// Builds the view.
    pub(super) fn view<'a>(
        &'a self,
        groups: &Groups,
        programs: &[ClientReport],
        file_faults: &'a [String],
        transitions: Vec<Transition>,
        time: Now,
    ) -> View<'a> {
        let now = time.mono;
        let nodes = self
            .nodes()
            .iter()
            .map(|n| NodeView {
                name: n.name.clone(),
                kind: n.kind,
                status: n.status.as_str(),
                links: n
                    .links
                    .iter()
                    .map(|(name, link)| link_view(n, name, *link, now))
                    .collect(),
                since: now - n.since,
                ever_heard: n.heard.is_some(),
                late_beats: n.late_beats,
                longest_interval: n.longest_interval,
                loss: n.tally.loss(now),
                uuid: n.uuid,
                same_uuid_as: self.node_before_with_uuid_of(n),
                weight: n.weight,
                site: n.site.clone(),
                haresources_differ: report::peer_differs(groups, &n.name),
                fencing: report::fencing(groups).view(&n.name),
            })
            .collect();
        let media = self
            .media()
            .map(|(kind, link, broken)| MediumView {
                kind,
                link: link.clone(),
                broken: broken.map(str::to_owned),
            })
            .collect();
        let (fencings_ok, fencings_failed) = report::fencing(groups).counts();
        let fencings = [("fencings_ok", fencings_ok), ("fencings_failed", fencings_failed)];
        let counters = self.counters().list().chain(report::counts(groups)).chain(fencings);
        let counters = counted::all(counters.map(|(name, n)| (name.to_owned(), n)));
        View {
            me: self.me(),
            cf: self.cf(),
            nodes,
            media,
            groups: report::view(groups, time),
            clients: programs
                .iter()
                .map(|report| ClientView {
                    report: report.clone(),
                    since: now - report.since,
                })
                .collect(),
            reported: Vec::new(),
            crm: None,
            quorum: self.quorum().map(|quorum| quorum.status(now)),
            noticed: [
                self.dark_media(groups, now),
                self.evidence(now),
                report::notices(groups, now),
                self.retiring().map(retiring).collect(),
            ]
            .concat(),
            awaited: self.awaited(now),
            rsc_hold: report::hold_word(groups),
            active: self.status() == NodeStatus::Active,
            file_faults,
            counters,
            transitions,
            time: time.wall,
        }
    }
}

impl Messaging {
    /// The media whose interface has no carrier.
    fn dark_media(&self, groups: &Groups, now: Instant) -> Vec<Notice> {
        let mut links: Vec<&LinkName> = self.media().map(|(_, link, _)| link).collect();
        sorted::sort(&mut links);
        links.dedup();
        let dark = |link: &LinkName| Some((link.clone(), groups.cables().without_carrier_for(link.as_str(), now)?));
        let dark = links.into_iter().filter_map(dark);
        dark.map(|(link, since)| Notice {
            bad: true,
            text: format!("link {link}: the interface has no carrier; check the cable and the switch"),
            since: Some(since),
        })
        .collect()
    }

    /// Detects a cloned machine. Of two nodes with the same uuid, the later one refers to the earlier one.
    fn node_before_with_uuid_of(&self, node: &Node) -> Option<NodeName> {
        let uuid = node.uuid?;
        let mut before = self.nodes().iter().take_while(|n| n.name != node.name);
        before.find(|n| n.uuid == Some(uuid)).map(|n| n.name.clone())
    }
}

fn link_view(node: &Node, name: &LinkName, link: Link, now: Instant) -> LinkView {
    let figures = node.figures.get(name);
    LinkView {
        name: name.clone(),
        up: link != Link::Dead,
        since: figures.map_or(Duration::ZERO, |f| now - f.since),
        loss: figures.map_or_else(Loss::default, |f| f.tally.loss(now)),
    }
}

fn retiring(node: &NodeName) -> Notice {
    Notice {
        text: format!(
            "node {node} is no longer in ha.cf, but stays a member while it has groups; stop heartbeat there"
        ),
        bad: false,
        since: None,
    }
}
