//! hb_standby and hb_takeover for VRRP instances. They write to hb_vrrp's FIFO, and read the result from its status.

use ha_base::status::vrrp::{Instance, State, Switch};
use ha_base::time::Duration;
use ha_ipc::vrrp_status::{self, Request};
use ha_sys::fifo::{self, Access};
use std::io::Write;
use std::os::fd::AsFd;

/// The time within which the status shows that the daemon has accepted a request.
const ACCEPTED_WITHIN: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(10);

fn instances() -> Result<Vec<Instance>, String> {
    let status = vrrp_status::read().filter(|(_, daemon)| daemon.running);
    Ok(status.ok_or("hb_vrrp is not running")?.0)
}

/// Returns the instances that have these names or addresses, or all of them. Fails if one cannot be moved.
pub fn choose(request: Request, names: &[String]) -> Result<Vec<Instance>, String> {
    let mut all = instances()?;
    let has = |i: &Instance, name: &String| i.name == *name || i.addresses.contains(name);
    if let Some(name) = names.iter().find(|name| !all.iter().any(|i| has(i, name))) {
        return Err(format!(
            "{name}: unknown VRRP instance or virtual IP; see cl_status status"
        ));
    }
    all.retain(|i| names.is_empty() || names.iter().any(|name| has(i, name)));
    for i in all.iter().filter(|_| request == Request::Takeover) {
        let why = match (i.state, i.master_priority) {
            (State::Fault, _) => i.fault.as_deref().unwrap_or("a member of its sync group has failed"),
            (State::Backup, Some(254..)) => "the master has the highest possible priority; run hb_standby there",
            (State::Init, _) | (State::Backup, None) => "the election has not finished; try again in a few seconds",
            (State::Backup | State::Master, _) => continue,
        };
        return Err(format!("{} cannot take over: {why}", i.name));
    }
    Ok(all)
}

pub fn show_plan(request: Request, chosen: &[Instance], out: &mut dyn Write) -> Result<(), String> {
    for i in chosen {
        let plan = match (request, i.state) {
            (Request::Failback, _) => "would have its configured priority",
            (Request::Standby, State::Master) => "would move to another router",
            (Request::Standby, _) => "would stay on another router",
            (Request::Takeover, State::Master) => "would stay on this host",
            (Request::Takeover, _) => "would move to this host",
        };
        writeln!(out, "{} {plan}", i.name).map_err(|e| e.to_string())?;
    }
    Ok(())
}

pub fn send(request: Request, chosen: &[Instance]) -> Result<(), String> {
    let path = vrrp_status::fifo().ok_or("the running hb_vrrp does not support this request; restart it")?;
    let sent = fifo::open_fifo(&path, Access::Write).and_then(|(fifo, _)| {
        let mut lines = chosen.iter().map(|i| format!("{} {}\n", request.as_str(), i.name));
        lines.try_for_each(|line| fifo::write(fifo.as_fd(), line.as_bytes()).map(drop))
    });
    sent.map_err(|e| format!("{}: {e}", path.display()))
}

fn is_done(request: Request, i: &Instance) -> bool {
    match request {
        Request::Failback => i.switch == Switch::None,
        Request::Standby => i.switch == Switch::Standby && i.state != State::Master,
        Request::Takeover => i.switch != Switch::Standby && i.switch != Switch::Leaving && i.state == State::Master,
    }
}

/// Waits for the result, and prints the state of each instance.
pub fn wait(
    request: Request,
    chosen: &[Instance],
    timeout: Option<Duration>,
    out: &mut dyn Write,
) -> Result<(), String> {
    let (began, mut was_leaving) = (ha_sys::now(), false);
    loop {
        let mut all = instances()?;
        all.retain(|i| chosen.iter().any(|c| c.name == i.name));
        let is_leaving = all.iter().any(|i| i.switch == Switch::Leaving);
        let (waited, pending) = (ha_sys::now() - began, all.iter().find(|i| !is_done(request, i)));
        let failure = match pending {
            None => None,
            Some(_) if timeout.is_some_and(|timeout| waited >= timeout) => Some("timed out".to_owned()),
            Some(i) if !is_leaving && was_leaving && request == Request::Standby => Some(format!(
                "no other router took over {}, so it stays on this host",
                i.name
            )),
            Some(i) if !is_leaving && waited >= ACCEPTED_WITHIN => {
                Some(format!("hb_vrrp did not move {}; see its log", i.name))
            }
            Some(_) => {
                was_leaving |= is_leaving;
                std::thread::sleep(POLL);
                continue;
            }
        };
        for i in &all {
            let master = i
                .master
                .as_ref()
                .map_or(String::new(), |ip| format!("; the master is {ip}"));
            let _ = writeln!(out, "{}: {}, priority {}{master}", i.name, i.state.as_str(), i.priority);
        }
        return failure.map_or(Ok(()), Err);
    }
}
