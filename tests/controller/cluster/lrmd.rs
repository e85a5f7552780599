//! The process around lrmd's executor: its connection to crmd, its agents and its fence device.

use super::{Cluster, Due, Life, Machine};
use crate::judge::Disturbance;
use crate::site::{CLONES, node_of};
use crate::trace;
use crate::violation::Violation;
use crate::world::Role;
use ha_base::ids::JobId;
use ha_crm_model::agents::LrmOrder;
use ha_crm_model::agents::executor::{self, Ended, Executor};
use ha_crm_model::agents::protocol::{Fencing, How, LrmEvent, Report, Request, Unreadable};
use ha_crm_model::agents::status;
use ha_crm_model::controller::ToolRequest;
use ha_crm_model::protocol::Attribute;
use ha_crm_model::transition::history::{self, Node};
use ha_scripts::status::{FAILED, OK, PROMOTED};

/// The milliseconds between SIGTERM and SIGKILL for an agent that has exceeded its timeout.
const KILL_DELAY: u64 = 5000;

impl Cluster {
    pub(super) fn start_lrmd(&mut self, node: usize) {
        self.machines[node].lrmd = Some((self.number(), Executor::default()));
        self.machines[node].lrmd_backlog = None;
        let left: Vec<String> = self.machines[node]
            .agents
            .values()
            .map(|(.., call)| call.order.rsc.clone())
            .collect();
        for rsc in left {
            self.feed_lrmd(node, executor::Event::Left { rsc });
        }
    }

    pub fn kill_lrmd(&mut self, node: usize) {
        if self.machines[node].lrmd.take().is_none() {
            return;
        }
        self.world.lrmd_has_died(node);
        if !self.controller(node).is_some_and(|c| c.executor().has_met_lrmd()) {
            self.world.crmd_has_died(node);
        }
        self.tell_crmd(node, LrmEvent::Gone);
        self.machines[node]
            .crmd
            .iter_mut()
            .for_each(|crmd| crmd.connection = None);
        self.soon(node, 1500, Due::StartLrmd);
    }

    pub(super) fn connect(&mut self, node: usize, life: Life) {
        let Machine {
            crmd: Some(crmd),
            lrmd: Some((lrmd, executor)),
            ..
        } = &mut self.machines[node]
        else {
            return self.at(self.now + 500, node, Due::Connect(life));
        };
        crmd.connection = Some(*lrmd);
        let known = executor.known(None).0;
        self.tell_crmd(node, LrmEvent::Connected { known });
    }

    pub(super) fn tell_crmd(&mut self, node: usize, event: LrmEvent) {
        if let Some(life) = self.machines[node]
            .crmd
            .as_ref()
            .and_then(|c| c.connection.map(|_| c.life))
        {
            self.soon(node, 1, Due::FromLrmd(life, event));
        }
    }

    pub(super) fn lrmd_request(&mut self, node: usize, request: Request) {
        let request = match Request::from_message(&request.to_message()) {
            Ok(request) => request,
            Err(Unreadable { id, why }) => return self.tell_crmd(node, LrmEvent::Refused { id, why }),
        };
        let event = match request {
            Request::Exec(order) => executor::Event::Order(order),
            Request::Cancel { rsc, op, interval } => executor::Event::Cancel { rsc, op, interval },
            Request::Forget { rsc } => {
                self.world.note_cleanup(&rsc, node);
                executor::Event::Forget { rsc }
            }
            Request::Fail { rsc, reason } => executor::Event::Fail { rsc, reason },
            Request::Fence(request) => {
                let lrmd = self.machines[node].lrmd.as_ref().expect("it has the request").0;
                self.machines[node].fencings += 1;
                return self.soon(node, 3000, Due::DeviceActs(lrmd, request));
            }
            Request::CancelFencing { id } => return self.cancel_fencing(node, id),
            Request::List { .. } | Request::Meta { .. } => unreachable!("no tool asks for this"),
        };
        self.feed_lrmd(node, event);
    }

    fn cancel_fencing(&mut self, node: usize, id: u64) {
        let lrmd = self.machines[node].lrmd.as_ref().map(|lrmd| lrmd.0);
        let before = self.queue.len();
        self.queue.retain(|_, (at, _, due)| {
            !matches!(due, Due::DeviceActs(of, request) if *at == node && Some(*of) == lrmd && request.id == id)
        });
        if self.queue.len() < before {
            self.machines[node].fencings -= 1;
            let result = Err("it was cancelled".to_owned());
            self.tell_crmd(node, LrmEvent::Fenced { id, result });
        }
    }

    pub(super) fn feed_lrmd(&mut self, node: usize, event: executor::Event) {
        if let Some(backlog) = &mut self.machines[node].lrmd_backlog {
            return backlog.push(event);
        }
        let now = self.clock(node);
        let Some((life, executor)) = &mut self.machines[node].lrmd else {
            return;
        };
        let life = *life;
        for action in executor.handle(now, event) {
            match action {
                executor::Action::Run { job, order } => self.agent_begins(node, life, job, order),
                executor::Action::Tell(Report::Result(finished)) => self.tell_crmd(node, LrmEvent::Result(finished)),
                executor::Action::Answer(Report::Refused { id, why }) => {
                    self.tell_crmd(node, LrmEvent::Refused { id, why })
                }
                executor::Action::Tell(_) | executor::Action::Answer(_) => {}
            }
        }
    }

    pub(super) fn agent_begins(&mut self, node: usize, lrmd: Life, job: JobId, order: LrmOrder) {
        let id = self.number();
        let longest = if self.random.chance(30) && order.interval.is_zero() {
            8000
        } else {
            20
        };
        let mut takes = 2 + self.random.below(longest);
        if order.interval.is_zero() {
            trace(self.now, node, &format!("{} {} begins", order.rsc, order.op));
            self.check_harm(&order.rsc, node, &order.op);
            self.busy = node;
            self.count_event();
        }
        if order.op == "start" {
            takes += self.starting_takes;
        }
        if order.op == "migrate_to" {
            self.migration = [node, node_of(&order.params["CRM_meta_migrate_target"])];
            let at = self.now + self.copying_takes + self.random.below(takes);
            self.at(at, node, Due::Halfway(id));
            takes += self.copying_takes;
        }
        if order.op == "stop"
            && self.is_leaving(node)
            && self.site.has("shutdown-lock", "true")
            && !CLONES.contains(&&*order.rsc)
        {
            self.world.locks.insert(order.rsc.clone(), node);
        }
        let call = self.world.begin(node, order, self.now);
        if call.fault.is_some() && !call.is_repetition {
            self.disturb(Disturbance::Resource);
        }
        if call.hangs() {
            trace(self.now, node, &format!("the agent of {} hangs", call.order.rsc));
            let timeout = call.order.limit().as_millis() as u64;
            takes = takes.max(timeout + self.random.below(KILL_DELAY));
        }
        self.machines[node].agents.insert(id, (lrmd, job, call));
        self.at(self.now + takes, node, Due::AgentEnds(id));
    }

    pub(super) fn agent_ends(&mut self, node: usize, id: u64) {
        let (lrmd, job, call) = self.machines[node].agents.remove(&id).expect("it is running");
        let rc = self.world.end(&call);
        let rsc = call.order.rsc.clone();
        if call.order.interval.is_zero() {
            trace(self.now, node, &format!("{rsc} {} ends with {rc}", call.order.op));
            self.observer.symptoms.has_probe_succeeded |= call.order.op == "monitor" && matches!(rc, OK | PROMOTED);
            self.count_event();
        }
        if rc == FAILED && call.order.op.starts_with("migrate") {
            self.world.interrupt_migrations();
        }
        let mut ended = Ended { rc, ..Ended::default() };
        if call.hangs() {
            let (rc, status) = status::of_timeout();
            (ended.rc, ended.status) = (rc, Some(status));
        }
        if call.prevents_rest() {
            self.count_event();
        }
        if self.site.can_reload && call.order.records_restart_parameters() {
            ended.restart = Some(["dir", "ip", "level"].map(str::to_owned).to_vec());
        }
        if rsc == "db" && self.world.role("db", node) > Role::Stopped {
            self.observer.unscored.remove(&node);
            self.set_promotion_score(node);
        }
        let event = if self.machines[node].lrmd.as_ref().is_some_and(|l| l.0 == lrmd) {
            executor::Event::Ended { job, ended }
        } else {
            executor::Event::LeftOver { rsc }
        };
        self.feed_lrmd(node, event);
    }

    pub(super) fn set_promotion_score(&mut self, node: usize) {
        let (name, of) = (
            "master-db".to_owned(),
            Node {
                id: &format!("uuid-{node}"),
                uname: "",
            },
        );
        if self
            .controller(node)
            .is_some_and(|c| !history::attributes_of(c.cib(), of).contains_key(&name))
        {
            // A new score is a reason to abandon a move.
            self.observer.disturbances += 1;
            self.observer.reconsidered_at = self.now;
            let value = Some("10".to_owned());
            self.ask(
                node,
                ToolRequest::Attribute(Attribute {
                    name,
                    value,
                    ..Attribute::default()
                }),
            );
        }
    }

    pub(super) fn device_acts(&mut self, node: usize, is_connected: bool, request: &Fencing) {
        self.machines[node].fencings -= 1;
        let target = request.node.as_deref().map(node_of);
        let result = match (request.how, target) {
            _ if self.device_failures > 0 => {
                self.device_failures -= 1;
                self.disturb(Disturbance::DeviceFailure);
                Err("the device does not respond".to_owned())
            }
            (How::Reboot | How::Off, Some(target)) => {
                if self.site.has_two_node_rule() && target != node && !self.observer.acquainted.contains(&node) {
                    self.world.violate(Violation::FencedByNewcomer(target));
                }
                if self.observer.known_down.contains(&target) {
                    self.world.violate(Violation::FencedAfterShutdown(target));
                }
                self.observer.fenced.insert(target);
                self.fenced.extend((!self.kept_off.contains(&target)).then_some(target));
                match request.how {
                    How::Reboot => self.reset(target),
                    _ => self.power_off(target),
                }
                Ok(String::new())
            }
            _ => unreachable!("the host list is static, and there is a single device"),
        };
        if is_connected {
            self.tell_crmd(node, LrmEvent::Fenced { id: request.id, result });
        }
    }
}
