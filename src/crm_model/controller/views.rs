//! The output of the membership: changes of the view and of the CIB.

use super::changes::{Submitter, node_id};
use super::planning::ignores_quorum;
use super::{Action, Controller};
use crate::alerts::Alert;
use crate::cib::{Cib, Edit, Reach, words};
use crate::fencing::machine as fencing;
use crate::membership::{self, View, own_facts};
use crate::policy::nodes::INFRASTRUCTURE;
use ha_base::time::Instant;

pub(super) fn claims_watchdog(cib: &Cib) -> bool {
    cib.property("have-watchdog").and_then(words::truth) == Some(true)
}

impl Controller {
    pub(super) fn membership_action(&mut self, action: membership::Action) {
        use membership::Action as From;
        match action {
            From::Send { to, message } => self.send(to.as_ref(), message),
            From::Store { token, cib, mark } => self.out.push(Action::Store { token, cib, mark }),
            From::KeepAside { name, cib } => self.out.push(Action::KeepAside { name, cib }),
            From::Answer { id, result } => self.answered(id, result),
            From::View(view) => self.view_changed(view),
            From::Active { start_from } => self.view_active(start_from),
            From::CibChanged { configuration, reach } => self.cib_changed(configuration, &reach),
            From::Log { level, text } => log::log!(level, "{text}"),
            From::FirstQuorum => self.out.push(Action::RememberQuorum),
            From::RememberDown(nodes) => self.out.push(Action::RememberDown(nodes)),
            From::Left => self.out.push(Action::Exit(self.fence.reaction)),
        }
    }

    fn view_changed(&mut self, view: View) {
        self.out.push(Action::Changed { configuration: false });
        self.local.drop_held();
        self.abandon_restores();
        for lost in &view.lost {
            self.private.node_lost(lost.node.as_str());
            self.attributes.node_lost(lost.node.as_str());
        }
        let lost = view.lost.iter().map(|lost| (&lost.node, false));
        for (node, is_member) in lost.chain(view.joined.iter().map(|node| (node, true))) {
            let id = node_id(self.cib(), node.as_str()).unwrap_or_default();
            self.out
                .push(Action::Alert(Alert::of_node(node.as_str(), &id, is_member)));
        }
        self.planning_view_changed(&view);
        self.quorum_view_changed(&view);
        self.feed_fencer(fencing::Event::View(view));
    }

    fn view_active(&mut self, start_from: Instant) {
        self.has_joined = true;
        self.out.push(Action::Joined);
        self.planning_view_active(start_from);
        self.feed_fencer(fencing::Event::Active);
        self.repeat_requests();
        self.resubmit_history();
        self.resume_restores();
        self.repeat_shutdown_request();
    }

    fn cib_changed(&mut self, configuration: bool, reach: &Reach) {
        self.out.push(Action::Changed { configuration });
        if configuration {
            self.quorum.configuration_changed();
        }
        self.with_dc(|dc, now, cib| dc.cib_changed(now, cib, configuration, reach));
    }

    /// Writes the properties in which the cluster describes itself.
    pub(super) fn write_properties(&mut self) {
        let cib = self.membership.cib();
        // An edit by an isolated node would make its CIB the newest, and the other nodes' record of clean shutdowns would be
        // lost. Such a node writes only what the tools need to know about the quorum protocol.
        let is_in_charge = self.membership.has_quorum() || ignores_quorum(cib);
        let is_protected = self.quorum.protection.mode().is_some();
        let mut wanted = Vec::new();
        if is_in_charge {
            wanted.push(("dc-version", env!("CARGO_PKG_VERSION")));
        }
        if is_in_charge || is_protected {
            wanted.push(("cluster-infrastructure", INFRASTRUCTURE));
        }
        if is_protected {
            wanted.push(("have-watchdog", "true"));
        } else if claims_watchdog(cib) {
            wanted.push(("have-watchdog", "false"));
        }
        let set = |(name, value)| own_facts::set_property(cib, name, Some(value));
        let edits: Vec<Edit> = wanted.into_iter().flat_map(set).collect();
        if !edits.is_empty() {
            self.submit(edits, Submitter::Internal);
        }
    }
}
