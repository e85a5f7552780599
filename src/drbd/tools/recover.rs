//! `drbdctl recover`, which shows the state of a resource on both nodes and, if a victim is named, resolves a split
//! brain. Remote steps are sent through the cluster to the peer's `rc.d/drbdctl`.

use super::answer::{ANSWER, ID, NOTE, OK, ORDER, QUESTION, RE, WHY};
use super::inspect;
use super::perform::perform;
use crate::account::Situation;
use crate::dopd::DrbdName;
use crate::recovery::{self, Next, Recovery, RecoveryStep, Side};
use crate::{Account, Disk, Row, show};
use ha_base::ids::NodeName;
use ha_base::json::{Json, list, object};
use ha_base::msg::{Message, fields};
use ha_base::time::Duration;
use ha_ipc::client::{Client, Filter};
use ha_ipc::command::send_command;
use ha_sys::poll::wait;
use ha_sys::{now, process, terminal};
use std::io::Write;

const SIGN_ON: Duration = Duration::from_secs(5);
/// The timeout for a remote step. drbdadm may take two minutes, and rc.d scripts run one at a time.
const STEP: Duration = Duration::from_secs(150);
const REPORT: Duration = Duration::from_secs(30);
const CHECK: Duration = Duration::from_millis(500);
/// The interval for polling the peer, which runs a script for each query.
const CHECK_THERE: Duration = Duration::from_secs(3);

/// The step limit, which is more than twice the length of a normal recovery.
const MOST_STEPS: u32 = 12;

#[derive(Debug)]
pub struct Options {
    pub resource: DrbdName,
    pub victim: Option<NodeName>,
    pub unmount: bool,
    pub json: bool,
    /// The timeout for the nodes to connect. A running resynchronization has no timeout.
    pub timeout: Duration,
}

/// The peer, reached through heartbeat.
struct Other {
    client: Client,
    node: NodeName,
    asked: u64,
}

impl Other {
    fn ask(&mut self, order: RecoveryStep, resource: &DrbdName, ours: Option<&Account>) -> Result<Account, String> {
        let pid = std::process::id();
        self.asked += 1;
        let id = format!("{pid}-{}", self.asked);
        let question = Message::new(QUESTION)
            .with(fields::DEST, self.node.as_str())
            .with(ORDER, order.as_str())
            .with(ID, id.as_str())
            .with(RE, pid.to_string())
            .with("resource", resource.as_str());
        let question = match ours {
            Some(account) => account.write(question),
            None => question,
        };
        send_command(&question).map_err(|e| e.to_string())?;
        let limit = if order == RecoveryStep::Report { REPORT } else { STEP };
        let deadline = now() + limit;
        while let Some(event) = self.client.next_event(deadline).map_err(|e| e.to_string())? {
            let from_it = event
                .get(fields::SRC)
                .is_some_and(|s| s.eq_ignore_ascii_case(self.node.as_str()));
            if event.kind() != ANSWER || event.get(ID) != Some(&id) || !from_it {
                continue;
            }
            if event.get(OK) != Some("yes") {
                return Err(format!(
                    "{}: {}",
                    self.node,
                    event.get(WHY).unwrap_or("refused without a reason")
                ));
            }
            return Account::read(&self.node, &event).ok_or(format!("{}: invalid reply", self.node));
        }
        Err(format!(
            "{}: no answer within {} s; check that heartbeat is running there and that rc.d/drbdctl is executable",
            self.node,
            limit.as_secs()
        ))
    }
}

/// Determines which node has the other copy of the resource.
fn other_node(client: &mut Client, me: &NodeName, resource: &DrbdName) -> Result<NodeName, String> {
    let nodes = client.nodes().map_err(|e| e.to_string())?;
    let others: Vec<_> = nodes
        .into_iter()
        .filter(|n| n.kind == "normal" && n.name != me.as_str())
        .collect();
    let hosts = inspect::hosts(resource).map_err(|e| e.to_string())?;
    let with_it: Vec<_> = others
        .iter()
        .filter(|n| hosts.is_empty() || hosts.contains(&n.name))
        .collect();
    match with_it[..] {
        [one] if one.status == "dead" => Err(format!(
            "{}: heartbeat reports this node as dead; cannot compare the data",
            one.name
        )),
        [one] => one.name.parse().map_err(|e: ha_base::ids::BadName| e.to_string()),
        [] => Err(format!(
            "{resource}: none of its hosts in drbd.conf is another node of this cluster"
        )),
        _ => Err(format!(
            "{resource}: more than two nodes are not supported; use drbdadm"
        )),
    }
}

/// Both sides of the resource.
struct Pair {
    me: NodeName,
    resource: DrbdName,
    other: Other,
    ours: Account,
    theirs: Account,
}

impl Pair {
    fn of(resource: &DrbdName) -> Result<Self, String> {
        let mut client = Client::connect(SIGN_ON).map_err(|e| e.to_string())?;
        client.set_filter(Filter::NEWS).map_err(|e| e.to_string())?;
        let me: NodeName = client
            .node()
            .parse()
            .map_err(|e: ha_base::ids::BadName| e.to_string())?;
        let node = other_node(&mut client, &me, resource)?;
        let mut other = Other { client, node, asked: 0 };
        let ours = perform(RecoveryStep::Report, &me, resource, None)?;
        let theirs = other.ask(RecoveryStep::Report, resource, None)?;
        Ok(Self {
            me,
            resource: resource.clone(),
            other,
            ours,
            theirs,
        })
    }

    /// Performs one step on one node, then refreshes the state of both.
    fn order(&mut self, node: &NodeName, order: RecoveryStep) -> Result<(), String> {
        if *node == self.me {
            let done = perform(order, &self.me, &self.resource, Some(&self.theirs));
            self.ours = done.map_err(|why| format!("{node}: {why}"))?;
            self.theirs = self.other.ask(RecoveryStep::Report, &self.resource, None)?;
        } else {
            self.theirs = self.other.ask(order, &self.resource, Some(&self.ours))?;
            self.ours = perform(RecoveryStep::Report, &self.me, &self.resource, None)?;
        }
        Ok(())
    }

    fn refresh(&mut self) -> Result<(), String> {
        self.order(&self.me.clone(), RecoveryStep::Report)
    }

    fn is_connected(&self) -> bool {
        self.ours.connection().is_up() && self.theirs.connection().is_up()
    }

    fn sides(&self, victim: &NodeName) -> (&Account, &Account) {
        match *victim == self.me {
            true => (&self.ours, &self.theirs),
            false => (&self.theirs, &self.ours),
        }
    }
}

fn situation(pair: &Pair) -> (&'static str, String) {
    let resource = &pair.resource;
    let (a, b) = (&pair.ours, &pair.theirs);
    if pair.is_connected() {
        return match a.sync().or(b.sync()) {
            Some(_) => ("synchronising", format!("{resource}: connected; resynchronizing")),
            None => ("connected", format!("{resource}: connected; nothing to do")),
        };
    }
    match a.situation(b) {
        Situation::SplitBrain => (
            "split-brain",
            format!("{resource}: split brain: both nodes have written since they were last connected"),
        ),
        Situation::Same | Situation::Behind => ("apart", format!("{resource}: {}", recovery::no_split_brain(a, b))),
        Situation::Unrelated => ("unrelated", format!("{resource}: the nodes have unrelated data")),
        Situation::Unknown => (
            "unknown",
            format!("{resource}: not up on both nodes; cannot compare the data"),
        ),
    }
}

fn json(pair: &Pair) -> Json {
    let node = |a: &Account| object([("node", a.node.as_str().into()), ("volumes", show::json(&a.volumes))]);
    object([
        ("resource", pair.resource.as_str().into()),
        ("situation", situation(pair).0.into()),
        ("nodes", list([&pair.ours, &pair.theirs], node)),
    ])
}

/// Returns the commands for a manual recovery. They are also shown if heartbeat is unavailable.
fn guide(resource: &DrbdName) -> String {
    format!(
        "To recover manually (VICTIM is the node whose changes are discarded):\n\
         \x20 1. VICTIM: stop what uses it, and unmount it\n\
         \x20 2. VICTIM: drbdadm disconnect {resource}\n\
         \x20 3. VICTIM: drbdadm secondary {resource}\n\
         \x20 4. VICTIM: drbdadm connect --discard-my-data {resource}\n\
         \x20 5. the survivor, if it is StandAlone: drbdadm connect {resource}\n"
    )
}

/// Returns the exit status: 0 if the nodes are in sync, and 1 otherwise.
pub fn run(options: &Options, out: &mut dyn Write, err: &mut dyn Write) -> u8 {
    let fail = |err: &mut dyn Write, why: &str| {
        let _ = writeln!(err, "drbdctl: {why}");
        1
    };
    if !process::is_root() {
        return fail(err, "recover: requires root");
    }
    let mut pair = match Pair::of(&options.resource) {
        Ok(pair) => pair,
        Err(why) => {
            let code = fail(err, &why);
            let _ = write!(err, "{}", guide(&options.resource));
            return code;
        }
    };
    if options.json && options.victim.is_none() {
        let _ = writeln!(out, "{}", json(&pair));
        return u8::from(!matches!(situation(&pair).0, "connected" | "synchronising"));
    }
    let _ = writeln!(out, "{}", situation(&pair).1);
    for account in [&pair.ours, &pair.theirs] {
        let _ = write!(out, "{}", show::side(account));
    }
    let Some(victim) = &options.victim else {
        return offer(&pair, out);
    };
    if ![&pair.me, &pair.other.node].contains(&victim) {
        let why = format!("{victim} is neither {} nor {}", pair.me, pair.other.node);
        return fail(err, &why);
    }
    let lost = lost_of(pair.sides(victim).0);
    let split = situation(&pair).0 == "split-brain";
    match lead(&mut pair, victim, options, out) {
        Ok(()) => {
            let mut text = format!("{}: {} {}", options.resource, pair.ours.connection(), pair.ours.disk());
            if split {
                text += &format!("; discarded {victim}'s changes since the split ({lost})");
                note(&pair, &text);
            }
            let _ = writeln!(out, "{text}");
            if options.json {
                let _ = writeln!(out, "{}", json(&pair));
            }
            0
        }
        Err(why) => {
            let code = fail(err, &why);
            let _ = writeln!(
                err,
                "drbdctl: {}: aborted; it is safe to run the command again",
                options.resource
            );
            code
        }
    }
}

/// Records the recovery in both nodes' logs. Failures are ignored.
fn note(pair: &Pair, text: &str) {
    for node in [&pair.me, &pair.other.node] {
        let line = Message::new(QUESTION)
            .with(fields::DEST, node.as_str())
            .with(ORDER, NOTE)
            .with(WHY, format!("resource {text}"));
        let _ = send_command(&line);
    }
}

fn lost_of(victim: &Account) -> String {
    let kib: u64 = victim.volumes.iter().filter_map(|v| v.row.out_of_sync_kib).sum();
    format!("{} at most", show::size(kib))
}

fn offer(pair: &Pair, out: &mut dyn Write) -> u8 {
    match situation(pair).0 {
        "connected" | "synchronising" => return 0,
        "split-brain" => {}
        _ => return 1,
    }
    let _ = writeln!(
        out,
        "Nothing was changed. To recover, choose the node whose changes are discarded:"
    );
    for account in [&pair.ours, &pair.theirs] {
        let _ = writeln!(
            out,
            "  drbdctl recover {} --victim {}    loses {}",
            pair.resource,
            account.node,
            lost_of(account)
        );
    }
    1
}

/// Runs recovery steps until the nodes are in sync.
fn lead(pair: &mut Pair, victim: &NodeName, options: &Options, out: &mut dyn Write) -> Result<(), String> {
    let mut recovery = Recovery::new(options.unmount);
    let mut bar = Bar::new();
    let mut until = now() + options.timeout;
    let mut steps = 0;
    loop {
        let (v, s) = pair.sides(victim);
        let next = recovery.next(v, s);
        let node = |side: Side| {
            if side == Side::Victim {
                v.node.clone()
            } else {
                s.node.clone()
            }
        };
        match next {
            Next::Do(side, order) => {
                let node = node(side);
                let _ = writeln!(out, "{node}: {}", order.command(options.resource.as_str()));
                let _ = out.flush();
                steps += 1;
                if steps > MOST_STEPS {
                    return Err(format!("{node}: unexpected state; run drbdctl status there"));
                }
                // A step is refused if the nodes have connected in the meantime, as they may after an interrupted run.
                if let Err(why) = pair.order(&node, order)
                    && !(pair.refresh().is_ok() && pair.is_connected())
                {
                    return Err(why);
                }
                until = now() + options.timeout;
            }
            Next::Wait => {
                if follow(pair, &mut bar, out)? {
                    until = now() + options.timeout;
                } else if now() >= until {
                    bar.end(out);
                    return Err(format!(
                        "the nodes did not synchronize within {} s: {} {} and {} {}; check the replication link",
                        options.timeout.as_secs(),
                        pair.ours.connection(),
                        pair.ours.disk(),
                        pair.theirs.connection(),
                        pair.theirs.disk()
                    ));
                }
            }
            Next::Done => {
                bar.end(out);
                return Ok(());
            }
            Next::Refuse(why) => {
                // The nodes report one after the other, and may have connected in between.
                if !(pair.refresh().is_ok() && pair.is_connected()) {
                    bar.end(out);
                    return Err(why);
                }
            }
        }
    }
}

/// Polls this node while it is resynchronizing, then refreshes both nodes. Returns whether any blocks were copied.
fn follow(pair: &mut Pair, bar: &mut Bar, out: &mut dyn Write) -> Result<bool, String> {
    let until = now() + CHECK_THERE;
    let mut copied = false;
    loop {
        let rows = inspect::rows_of(&pair.resource).map_err(|e| e.to_string())?;
        let sync = rows.iter().find(|r| r.connection.is_sync());
        if let Some(row) = sync {
            bar.show(row, out);
            copied = true;
        }
        let settled = !rows.is_empty() && rows.iter().all(|r| r.connection.is_up() && r.disk == Disk::UpToDate);
        if settled && sync.is_none() || sync.is_none() && now() >= until {
            break;
        }
        pause(CHECK);
    }
    pair.refresh()?;
    Ok(copied)
}

pub fn pause(time: Duration) {
    // With no descriptors, this simply sleeps. A signal only makes the next poll happen sooner.
    let _ = wait(&[], now() + time);
}

/// A progress display. It updates a single line on a terminal, and otherwise prints a line for every 10%.
#[derive(Debug)]
pub struct Bar {
    on_terminal: bool,
    shown: Option<u32>,
}

impl Bar {
    pub fn new() -> Self {
        Self {
            on_terminal: terminal::size().is_some(),
            shown: None,
        }
    }

    pub fn show(&mut self, row: &Row, out: &mut dyn Write) {
        let Some(progress) = &row.progress else { return };
        let text = format!("{} {}", row.connection, show::progress(progress));
        let tenth = progress.done / 100;
        if self.on_terminal {
            let _ = write!(out, "\r{text}\x1b[K");
            self.shown = Some(tenth);
        } else if self.shown != Some(tenth) {
            let _ = writeln!(out, "{text}");
            self.shown = Some(tenth);
        }
        let _ = out.flush();
    }

    pub fn end(&mut self, out: &mut dyn Write) {
        if self.shown.take().is_some() && self.on_terminal {
            let _ = writeln!(out);
        }
    }
}

impl Default for Bar {
    fn default() -> Self {
        Self::new()
    }
}
