//! The process around the controller: its start and end, its connections, and the lease of `ip`.

use super::voting::Input;
use super::{Cluster, Crmd, Due, Memory, Then};
use crate::intent::Intent;
use crate::judge::Disturbance;
use crate::log_as;
use crate::network::{DEADTIME, KEEPALIVE, Packet};
use crate::site::{node_name, node_of};
use crate::violation::Violation;
use crate::world::Role;
use ha_base::ids::ClientId;
use ha_base::time::Duration;
use ha_crm_model::agents::protocol::LrmEvent;
use ha_crm_model::cib::Cib;
use ha_crm_model::controller::{Action, Controller, Event, Setup, Tool, ToolRequest};
use ha_crm_model::membership::{Configured, Mark, Settings};
use ha_crm_model::policy::links::NO_LINK;
use ha_crm_model::policy::migration_log;
use ha_crm_model::protocol::Attribute;
use ha_crm_model::transition::history::{self, Node};

fn configured(node: usize) -> Configured {
    Configured {
        name: node_name(node).parse().unwrap(),
        uuid: Some(format!("uuid-{node}")),
    }
}

impl Cluster {
    fn configured(&self) -> Vec<Configured> {
        (0..self.site.nodes).map(configured).collect()
    }

    pub(super) fn start_crmd(&mut self, node: usize) {
        let life = self.number();
        let (cib, mark) = self.machines[node]
            .disk
            .clone()
            .unwrap_or_else(|| (Cib::empty(), Mark::default()));
        self.note_intent(node, Intent::read(&cib));
        self.disturb(Disturbance::Membership);
        self.observer.unscored.insert(node);
        self.observer.known_down.remove(&node);
        let setup = Setup {
            me: configured(node).name,
            uuid: format!("uuid-{node}"),
            nodes: self.configured(),
            settings: Settings {
                keepalive: Duration::from_millis(KEEPALIVE),
                deadtime: Duration::from_millis(DEADTIME),
                stop_margin: Duration::from_secs(1),
                life: self.clock(node).wall.0 * 1000 + self.now % 1000,
            },
            mark: Mark::parse(&mark.to_text()).expect("as written").for_cib(&cib),
            cib,
            seed: self.random.below(u64::MAX),
            date: |seconds| seconds.to_string(),
        };
        let controller = Controller::new(self.clock(node), setup);
        self.machines[node].crmd = Some(Crmd {
            life,
            controller,
            tick_at: self.now,
            connection: None,
            has_lease: false,
            has_reported_link: false,
            link_due: 0,
            waiting_tools: 0,
            backlog: None,
        });
        self.feed(node, Event::KnownDown(self.machines[node].memory.down_nodes.clone()));
        if self.machines[node].memory.had_quorum {
            self.feed(node, Event::HadQuorum);
        }
        if let Some(standing) = self.voters[node].standing() {
            self.feed(node, Event::Standing(Some(standing)));
        }
        for peer in (0..self.site.nodes).filter(|peer| *peer != node) {
            let alive = self.links[&(peer, node)].is_alive;
            self.feed(
                node,
                Event::NodeHeard {
                    node: configured(peer).name,
                    alive,
                },
            );
        }
        self.send(node, None, &Packet::CrmdStarted);
        let longest = if self.random.chance(20) { 3000 } else { 5 };
        self.soon(node, longest, Due::Connect(life));
    }

    /// Heartbeat starts another crmd after `pause` milliseconds.
    pub fn kill_crmd(&mut self, node: usize, pause: u64) {
        if self.machines[node].crmd.take().is_none() {
            return;
        }
        self.world.crmd_has_died(node);
        self.lose_last_packets(node);
        match self.machines[node].then {
            Some(_) => self.crmd_has_exited(node),
            None => self.at(self.now + pause, node, Due::StartCrmd),
        }
    }

    /// Heartbeat's core dies with the messages that it holds, and crmd reconnects to its successor.
    pub fn kill_core(&mut self, node: usize) {
        if self.voters[node].is_running() && !self.replace_core(node) || self.controller(node).is_none() {
            return;
        }
        self.lose_last_packets(node);
        for (_, link) in self.links.iter_mut().filter(|((_, to), _)| *to == node) {
            link.lose_all();
        }
        self.send(node, None, &Packet::CrmdStarted);
        self.feed(node, Event::Reconnected(self.configured()));
        self.feed(node, Event::Standing(self.voters[node].standing()));
    }

    fn crmd_has_exited(&mut self, node: usize) {
        if self.site.resources.iter().any(|rsc| self.world.needs_stop(rsc, node)) {
            self.observer.unfenceable.insert(node);
        }
        if !self.voters[node].is_running() {
            return self.reset(node);
        }
        self.machines[node].crmd = None;
        self.soon(node, 2, Due::Vote(Input::Leave));
    }

    pub fn shut_down(&mut self, node: usize, then: Then) {
        if self.controller(node).is_some() {
            self.machines[node].then = Some(then);
            self.observer.departed.insert(node);
            self.vote(node, Input::Stop);
            self.feed(node, Event::Shutdown);
        }
    }

    pub fn is_stalled(&self, node: usize) -> bool {
        self.machines[node]
            .crmd
            .as_ref()
            .is_some_and(|crmd| crmd.backlog.is_some())
    }

    pub fn waiting_tools(&self, node: usize) -> usize {
        self.machines[node].crmd.as_ref().map_or(0, |crmd| crmd.waiting_tools)
    }

    pub fn ask(&mut self, node: usize, request: ToolRequest) {
        if let Some(crmd) = &mut self.machines[node].crmd {
            crmd.waiting_tools += 1;
        }
        if let ToolRequest::Fence(order) = &request {
            self.observer.known_down.remove(&node_of(&order.node));
        }
        let tool = Tool {
            client: ClientId(1),
            word: "test",
        };
        self.feed(
            node,
            Event::Tool {
                tool,
                acl: None,
                request,
            },
        );
    }

    pub(super) fn feed(&mut self, node: usize, event: Event) {
        let (now, is_tick) = (self.clock(node), matches!(event, Event::Tick));
        let Some(crmd) = &mut self.machines[node].crmd else {
            return;
        };
        if let Some(backlog) = &mut crmd.backlog {
            return backlog.push(event);
        }
        log_as(self.now, node);
        let actions = crmd.controller.handle(now, event);
        crmd.tick_at = match is_tick {
            true => crmd.controller.deadline().as_millis().max(self.now + 1),
            false => self.now,
        };
        crmd.waiting_tools -= actions.iter().filter(|a| matches!(a, Action::Answer { .. })).count();
        let (life, connection) = (crmd.life, crmd.connection);
        if !self.observer.acquainted.contains(&node)
            && crmd.controller.is_active()
            && crmd.controller.cluster().members.len() > 1
        {
            self.observer.acquainted.insert(node);
        }
        let voter = &mut self.voters[node];
        if voter.is_running() {
            let is_target = migration_log::incoming(crmd.controller.cib(), &node_name(node))
                .next()
                .is_some();
            voter.is_migration_target = is_target || (voter.is_migration_target && voter.is_waiting());
        }
        for action in actions {
            match action {
                Action::Send { to, message } => self.send(node, to.as_deref().map(node_of), &Packet::Message(message)),
                Action::Lrm(request) => {
                    if let Some(lrmd) = connection {
                        self.soon(node, 1, Due::ToLrmd(lrmd, request));
                    }
                }
                Action::Store { token, cib, mark } => {
                    self.note_intent(node, Intent::read(&cib));
                    self.soon(node, 10, Due::Written(life, token, cib, mark));
                }
                Action::SplitBrain(_) if self.world.may_run_twice => {}
                // Otherwise a real one would already have ended the run.
                Action::SplitBrain(found) => {
                    self.world.violate(Violation::FalseSplitBrainAlarm(found.to_string()));
                }
                Action::PolicyInput(text) => crate::save_input(self.now, &text),
                Action::Exit(Some(_)) => return self.reset(node),
                Action::Exit(None) => {
                    self.note_clean_departure(node);
                    return self.crmd_has_exited(node);
                }
                Action::Holdings(holdings) => {
                    // The node is about to be reset, and the others have to wait for that.
                    if holdings.fault.is_some() {
                        self.disturb(Disturbance::Membership);
                    }
                    self.soon(node, 2, Due::Vote(Input::Holdings(holdings)));
                }
                Action::Answer { .. } | Action::KeepAside { .. } => {}
                Action::Alert(_) | Action::Changed { .. } | Action::Joined => {}
                Action::RememberQuorum => self.machines[node].memory.had_quorum = true,
                Action::RememberDown(nodes) => self.machines[node].memory.down_nodes = nodes,
                Action::Leaving => self.machines[node].memory = Memory::default(),
            }
        }
    }

    pub(super) fn serves_ip(&self, node: usize) -> bool {
        self.controller(node)
            .is_some_and(|c| !c.executor().addresses().is_empty())
    }

    /// As in crmd, a new process probes an address that has expired while it was away.
    pub(super) fn lrm_event(&mut self, node: usize, event: LrmEvent) {
        let is_first = self.controller(node).is_some_and(|c| !c.executor().has_met_lrmd());
        self.feed(node, Event::Lrm(event));
        let is_missing = is_first && self.serves_ip(node) && self.world.role("ip", node) == Role::Stopped;
        if is_missing && self.controller(node).is_some_and(|c| !c.executor().has_failed("ip")) {
            self.feed(node, Event::Probe { rsc: "ip".to_owned() });
        }
    }

    /// As in crmd, a node publishes the loss of the link of `ip`, and does so again if a new view has dropped that.
    pub(super) fn report_link(&mut self, node: usize) {
        let is_unplugged = self.unplugged.contains(&node);
        let Some(crmd) = &mut self.machines[node].crmd else {
            return;
        };
        if !(is_unplugged || crmd.has_reported_link) || self.now < crmd.link_due || !crmd.controller.is_active() {
            return;
        }
        let id = format!("uuid-{node}");
        let attributes = history::attributes_of(crmd.controller.cib(), Node { id: &id, uname: "" });
        if attributes.contains_key(NO_LINK) == is_unplugged {
            return;
        }
        crmd.has_reported_link = true;
        crmd.link_due = self.now + KEEPALIVE;
        let attribute = Attribute {
            name: NO_LINK.to_owned(),
            value: is_unplugged.then(|| "ip".to_owned()),
            ..Attribute::default()
        };
        self.feed(node, Event::Attribute(attribute));
    }

    /// The node loses the clients' network, on which the witness is. crmd rides that out for deadtime.
    pub fn unplug(&mut self, node: usize) {
        self.unplugged.insert(node);
        self.voters[node].has_no_witness = true;
        if let Some(crmd) = &mut self.machines[node].crmd {
            crmd.link_due = self.now + DEADTIME;
        }
    }

    /// Heartbeat reports a leased address that has disappeared, once.
    pub(super) fn renew_lease(&mut self, node: usize) {
        let (is_served, is_there) = (self.serves_ip(node), self.world.role("ip", node) > Role::Stopped);
        let Some(crmd) = &mut self.machines[node].crmd else {
            return;
        };
        if std::mem::replace(&mut crmd.has_lease, is_served && is_there) && is_served && !is_there {
            self.world.note_failure("ip", node, "monitor");
            let has_expired = self.has_lease_expired;
            self.feed(
                node,
                Event::AddressLost {
                    rsc: "ip".to_owned(),
                    has_expired,
                },
            );
        }
    }
}
