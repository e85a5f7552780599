//! The *storage* invariant: a service is not started without its disk, and the disk is not started or stopped beneath it.
//!
//! The script `disk` is storage. The services that follow it need it, both on its line and on the later lines with the
//! same preferred node.

use super::evidence::{Check, Evidence, KnownFault};
use super::machine::{Machine, script_of};
use super::plan::{Config, Fault, is_address};
use super::world::World;
use ha_scripts::job::{Command, Verb};

const DISK: &str = "disk";

pub fn is_storage(resource: &str) -> bool {
    script_of(resource) == DISK
}

/// Where haresources has the disk that a service needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Need {
    SameLine,
    EarlierLine,
}

fn need(config: &Config, variant: usize, service: &str) -> Option<Need> {
    if is_address(service) || is_storage(service) {
        return None;
    }
    let file = config.haresources(variant);
    let mut disk = None;
    for (number, line) in file.lines().enumerate() {
        let (node, resources) = line.split_once(' ')?;
        for script in resources.split(' ').map(script_of) {
            if script == DISK {
                disk = Some((number, node));
            } else if script == script_of(service) {
                return match disk? {
                    (disk_line, _) if disk_line == number => Some(Need::SameLine),
                    (_, disk_node) if disk_node == node && !config.is_independent => Some(Need::EarlierLine),
                    _ => None,
                };
            }
        }
    }
    None
}

fn running(machine: &Machine) -> impl Iterator<Item = &str> {
    machine
        .occupied()
        .filter(|name| machine.runs(name))
        .map(|name| name.as_str())
}

#[derive(Debug, Default)]
pub struct Storage {
    is_configured: bool,
    has_had_incident: bool,
    /// Something has happened that the daemon handles line by line.
    may_separate: bool,
}

impl Storage {
    pub fn new(config: &Config) -> Self {
        Self {
            is_configured: (0..=config.files.len()).any(|variant| config.haresources(variant).contains(DISK)),
            ..Self::default()
        }
    }

    /// The known fault to which a violation for this service is attributed.
    fn known_fault(&self, config: &Config, service: &str, current: Need) -> Option<KnownFault> {
        if current == Need::EarlierLine && self.may_separate {
            Some(KnownFault::SeparatedLines)
        } else if config.respells_line_of(DISK) {
            Some(KnownFault::EditedArguments)
        } else if (0..config.files.len()).any(|variant| need(config, variant, service) != Some(current)) {
            Some(KnownFault::EditedStorage)
        } else {
            None
        }
    }

    pub fn fault(&mut self, fault: &Fault) {
        use Fault::{ClockStep, EnterStandby, Standby, Start, Stop, Takeover};
        self.has_had_incident |= !matches!(fault, Start(_));
        self.may_separate |= !matches!(
            fault,
            Start(_) | Stop(_) | Standby(..) | Takeover(..) | EnterStandby { .. } | ClockStep { .. }
        );
    }

    /// A script has failed, or the administrator may have moved a single line.
    pub fn allow_separation(&mut self) {
        self.may_separate = true;
    }

    pub fn script_begins(
        &self,
        world: &World,
        node: usize,
        command: &Command,
        evidence: &mut Evidence,
    ) -> Result<(), String> {
        if !self.is_configured {
            return Ok(());
        }
        let machine = &world.machines[node];
        let name = command.resource.name.as_str();
        let has_disk = running(machine).any(is_storage);
        let endangered: Vec<&str> = match command.verb {
            Verb::Start if is_storage(name) && !has_disk => running(machine).collect(),
            Verb::Stop if is_storage(name) && has_disk => running(machine).collect(),
            Verb::Start if !has_disk => vec![name],
            Verb::Start | Verb::Stop | Verb::Status => Vec::new(),
        };
        if command.verb == Verb::Start
            && self.has_had_incident
            && let Some(current) = need(world.config, machine.variant, name)
            && self.known_fault(world.config, name, current).is_none()
        {
            evidence.judged.insert(Check::Storage);
        }
        for service in endangered {
            let Some(current) = need(world.config, machine.variant, service) else {
                continue;
            };
            if let Some(fault) = self.known_fault(world.config, service, current) {
                evidence.known_faults.insert(fault);
            } else {
                let verb = command.verb.as_str();
                return Err(format!(
                    "n{} has {service} without its disk at the {verb} of {name}",
                    node + 1
                ));
            }
        }
        Ok(())
    }
}
