//! hb_standby, hb_takeover and hb_maintenance for VRRP instances. They write to hb_vrrp's FIFO, and read the result from
//! its status.

use ha_base::status::vrrp::{Instance, Request, State, Switch, Verb};
use ha_base::time::Duration;
use ha_ipc::vrrp_status;
use ha_sys::fifo::{self, Access};
use ha_sys::interrupt::Interrupts;
use std::io::Write;
use std::os::fd::AsFd;
use std::path::Path;

/// How long to wait for the daemon's answer, and after a handover for the last of the new masters.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
const NO_ANSWER: &str = "hb_vrrp did not answer, or another request has replaced this one; see cl_status status";
const POLL: Duration = Duration::from_millis(10);

/// A request that has been sent.
pub struct Switchover {
    id: u64,
    verb: Verb,
    is_dry: bool,
    /// The number of instances that were asked.
    count: usize,
    /// The instances that were master.
    masters: Vec<String>,
}

/// Whether the commands apply to hb_vrrp even without `--vrrp`.
pub fn is_default() -> bool {
    let is_configured = Path::new("/etc/keepalived/keepalived.conf").exists();
    (vrrp_status::file().exists() || is_configured) && !ha_base::paths::ha_cf().exists()
}

/// Whether hb_maintenance has put this host into standby.
pub fn is_in_maintenance() -> Result<bool, String> {
    Ok(instances()?.iter().any(|i| i.switch == Switch::Maintenance))
}

/// Moves all instances away, and keeps them away. If one cannot move, all return to their configured priorities.
pub fn begin_maintenance(out: &mut dyn Write) -> Result<(), String> {
    if instances()?.is_empty() {
        return Err("hb_vrrp has no VRRP instances".to_owned());
    }
    // A session through a virtual IP hangs up during the move, which takes only a moment.
    let _signals = Interrupts::of_interruption_or_hangup().map_err(|e| format!("cannot block signals: {e}"))?;
    let request = |verb| Switchover::send(verb, &[], false);
    let moved = request(Verb::Standby)?.wait(None, &mut std::io::sink());
    if let Err(why) = moved.and_then(|()| request(Verb::Maintenance)?.wait(None, out)) {
        request(Verb::Failback)?.wait_for_answer()?;
        return Err(format!("{why}; the standby was cancelled"));
    }
    Ok(())
}

pub fn end_maintenance() -> Result<(), String> {
    Switchover::send(Verb::Online, &[], false)?.wait_for_answer()
}

fn instances() -> Result<Vec<Instance>, String> {
    let status = vrrp_status::read().filter(|(_, daemon)| daemon.running);
    Ok(status.ok_or("hb_vrrp is not running")?.0)
}

fn first_failure(all: &[Instance]) -> Option<String> {
    all.iter()
        .find_map(|i| Some(format!("{}: {}", i.name, i.request_failure.as_ref()?)))
}

impl Switchover {
    /// Sends a request for the instances that have these names, sync groups or addresses, or for all of them.
    pub fn send(verb: Verb, names: &[String], is_dry: bool) -> Result<Self, String> {
        let all = instances()?;
        let has = |i: &Instance, name: &String| {
            i.name == *name || i.group.as_ref() == Some(name) || i.addresses.contains(name)
        };
        if let Some(name) = names.iter().find(|name| !all.iter().any(|i| has(i, name))) {
            return Err(format!(
                "{name}: unknown VRRP instance, sync group or virtual IP; see cl_status status"
            ));
        }
        // Process IDs repeat, particularly in containers.
        let id = ha_sys::now().as_millis() * 1000 + u64::from(std::process::id() % 1000);
        let chosen = all
            .iter()
            .filter(|i| names.is_empty() || names.iter().any(|name| has(i, name)));
        let lines: Vec<String> = chosen
            .map(|i| {
                Request {
                    id,
                    verb,
                    is_dry,
                    instance: i.name.clone(),
                }
                .line()
            })
            .collect();
        let path = vrrp_status::fifo().ok_or("the running hb_vrrp does not support this request; restart it")?;
        let sent = fifo::open_fifo(&path, Access::Write)
            .and_then(|(fifo, _)| fifo::write(fifo.as_fd(), lines.concat().as_bytes()));
        sent.map_err(|e| format!("{}: {e}", path.display()))?;
        let masters = all.into_iter().filter(|i| i.state == State::Master);
        Ok(Self {
            id,
            verb,
            is_dry,
            count: lines.len(),
            masters: masters.map(|i| i.name).collect(),
        })
    }

    /// Waits only until the daemon has accepted or refused the request.
    pub fn wait_for_answer(&self) -> Result<(), String> {
        let until = ha_sys::now() + ANSWER_WITHIN;
        while ha_sys::now() < until {
            let all = self.answers()?;
            if all.len() >= self.count {
                return first_failure(&all).map_or(Ok(()), Err);
            }
            std::thread::sleep(POLL);
        }
        Err(NO_ANSWER.to_owned())
    }

    fn answers(&self) -> Result<Vec<Instance>, String> {
        Ok(instances()?.into_iter().filter(|i| i.request == self.id).collect())
    }

    /// Waits for the result, and prints a line for each instance.
    pub fn wait(&self, timeout: Option<Duration>, out: &mut dyn Write) -> Result<(), String> {
        let (began, mut until) = (ha_sys::now(), ha_sys::now() + ANSWER_WITHIN);
        loop {
            let all = self.answers()?;
            let is_leaving = !self.is_dry && all.iter().any(|i| i.switch == Switch::Leaving);
            if is_leaving {
                until = ha_sys::now() + ANSWER_WITHIN;
            }
            let pending = self.pending(&all);
            if timeout.is_some_and(|timeout| ha_sys::now() >= began + timeout) && (is_leaving || pending.is_some()) {
                return Err("timed out; the move continues, see cl_status status".to_owned());
            } else if !is_leaving && (pending.is_none() || ha_sys::now() >= until) {
                all.iter().for_each(|i| drop(writeln!(out, "{}", self.describe(i))));
                return first_failure(&all).or(pending).map_or(Ok(()), Err);
            }
            std::thread::sleep(POLL);
        }
    }

    /// Says what is still missing in the instances that have answered.
    fn pending(&self, all: &[Instance]) -> Option<String> {
        if all.len() < self.count {
            return Some(NO_ANSWER.to_owned());
        }
        let mut accepted = all.iter().filter(|i| !self.is_dry && i.request_failure.is_none());
        accepted.find_map(|i| match self.verb {
            Verb::Standby if self.masters.contains(&i.name) && i.master.is_none() => {
                Some(format!("{} has no known master; undo with hb_takeover", i.name))
            }
            Verb::Takeover if i.state != State::Master => {
                Some(format!("{} is not master; see cl_status status", i.name))
            }
            Verb::Standby | Verb::Takeover | Verb::Failback | Verb::Maintenance | Verb::Online => None,
        })
    }

    fn describe(&self, i: &Instance) -> String {
        let master = i
            .master
            .as_ref()
            .map_or(String::new(), |ip| format!("; the master is {ip}"));
        let plan = match (self.verb, i.state == State::Master) {
            _ if !self.is_dry => return format!("{}: {}, priority {}{master}", i.name, i.state.as_str(), i.priority),
            _ if i.request_failure.is_some() => "would not move",
            (Verb::Failback | Verb::Online, _) => "would have its configured priority",
            (Verb::Standby | Verb::Maintenance, true) => "would move to another router",
            (Verb::Standby | Verb::Maintenance, false) => "would stay on another router",
            (Verb::Takeover, true) => "would stay on this host",
            (Verb::Takeover, false) => "would move to this host",
        };
        format!("{} {plan}", i.name)
    }
}
