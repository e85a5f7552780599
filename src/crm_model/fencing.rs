//! Fencing in the crm: the state machine ([`machine`]), and the history that nodes exchange and tools print.

mod attempt;
pub mod edits;
pub mod levels;
pub mod machine;
mod messages;
mod operations;
pub mod race;
mod requests;

pub use messages::Order;

use super::cib::Element;
use ha_base::time::Wall;

/// The client in the history entry of a node that the quorum protocol has fenced.
pub const BY_QUORUM: &str = "quorum";
/// The same for a node that an administrator has declared down.
pub const BY_CONFIRMATION: &str = "confirmation";

/// The progress of a fencing operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum State {
    Pending,
    Good,
    /// Failed, with the reason if it is known.
    Failed(String),
}

/// A fencing history entry: successful, pending or failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fenced {
    pub node: String,
    /// The node's life (one run of its crmd) when the fencing began, if known.
    pub life: Option<u64>,
    /// `reboot`, `off` or `on`.
    pub action: String,
    /// The node that called the devices.
    pub by: String,
    /// Identifies the operation on that node, and is higher than the number of any operation that it knew of. If the
    /// clocks agree, it is the time at which the operation began, in milliseconds.
    pub number: u64,
    /// The program that requested it.
    pub client: String,
    /// When it reached its current state.
    pub at: Wall,
    pub state: State,
}

impl Fenced {
    /// Whether the node was fenced successfully, as opposed to unfenced.
    pub fn is_off(&self) -> bool {
        self.state == State::Good && self.action != super::policy::plan::UNFENCE
    }

    pub fn to_element(&self) -> Element {
        let (state, why) = match &self.state {
            State::Pending => ("pending", None),
            State::Good => ("success", None),
            State::Failed(why) => ("failed", Some(why)),
        };
        let mut element = Element::new("fence_event")
            .with("target", &*self.node)
            .with("action", &*self.action)
            .with("delegate", &*self.by)
            .with("number", self.number.to_string())
            .with("client", &*self.client)
            .with("at", self.at.0.to_string())
            .with("status", state);
        if let Some(life) = self.life {
            element = element.with("life", life.to_string());
        }
        match why {
            Some(why) => element.with("exit-reason", &**why),
            None => element,
        }
    }

    /// The entry in the XML format of Pacemaker's tools.
    pub fn to_event(&self) -> Element {
        let mut event = self.to_element().with("origin", &self.by);
        event.unset("number");
        event.unset("at");
        event.unset("life");
        match self.state {
            State::Pending => event.with("extended-status", "pending"),
            State::Good | State::Failed(_) => event.with("completed", super::policy::rules::iso_text(self.at)),
        }
    }

    pub fn from_element(element: &Element) -> Option<Self> {
        let text = |name: &str| element.get(name).map(str::to_owned);
        Some(Self {
            node: text("target")?,
            life: text("life").and_then(|life| life.parse().ok()),
            action: text("action")?,
            by: text("delegate")?,
            number: text("number")?.parse().ok()?,
            client: text("client")?,
            at: Wall(text("at")?.parse().ok()?),
            state: match element.get("status")? {
                "pending" => State::Pending,
                "success" => State::Good,
                "failed" => State::Failed(text("exit-reason").unwrap_or_default()),
                _ => return None,
            },
        })
    }

    /// The entry in the text format of Pacemaker's tools.
    pub fn describe(&self, date: &dyn Fn(Wall) -> String) -> String {
        let Self {
            node,
            action,
            by,
            client,
            ..
        } = self;
        let (state, last) = match &self.state {
            State::Pending => return format!("{action} of {node} pending: client={client}, origin={by}"),
            State::Good => ("successful", "last-successful"),
            State::Failed(_) => ("failed", "last-failed"),
        };
        let reason = match &self.state {
            State::Failed(why) if !why.is_empty() => format!(" ({why})"),
            _ => String::new(),
        };
        let at = date(self.at);
        format!("{action} of {node} {state}{reason}: delegate={by}, client={client}, origin={by}, {last}='{at}'")
    }
}

/// Adds or updates an entry, keeping the newest `most` in order. A late report of the start never overwrites a result.
pub fn note(all: &mut Vec<Fenced>, new: Fenced, most: usize) {
    let same = |f: &Fenced| (&f.by, f.number, &f.node) == (&new.by, new.number, &new.node);
    match all.iter_mut().find(|f| same(f)) {
        // A node that was presumed lost may still report success.
        Some(known) if known.state == State::Pending || new.state == State::Good => *known = new,
        Some(_) => {}
        None => all.push(new),
    }
    all.sort_by_key(|f| f.number);
    let surplus = all.len().saturating_sub(most);
    all.drain(..surplus);
}

/// The entries that need attention: pending ones, and failures that no later result has superseded.
pub fn open(all: &[Fenced]) -> impl Iterator<Item = &Fenced> {
    let later = |f: &Fenced, g: &Fenced| g.node.eq_ignore_ascii_case(&f.node) && g.number > f.number;
    all.iter().filter(move |f| match f.state {
        State::Pending => true,
        State::Good => false,
        State::Failed(_) => !all.iter().any(|g| later(f, g) && !matches!(g.state, State::Pending)),
    })
}

/// The `crm_mon` section that lists those entries. Empty if there are none.
pub fn summary(all: &[Fenced], date: &dyn Fn(Wall) -> String) -> String {
    let (pending, failed): (Vec<&Fenced>, Vec<&Fenced>) = open(all).partition(|f| f.state == State::Pending);
    let mut out = String::new();
    for (title, list) in [("Failed", failed), ("Pending", pending)] {
        if !list.is_empty() {
            out += &format!("\n{title} Fencing Actions:\n");
        }
        for one in list {
            out += &format!("* {}\n", one.describe(date));
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one(node: &str, number: u64, state: State) -> Fenced {
        Fenced {
            node: node.into(),
            life: Some(7),
            action: "reboot".into(),
            by: "n1".into(),
            number,
            client: "crmd".into(),
            at: Wall(number / 1000),
            state,
        }
    }

    #[test]
    fn each_reads_back_as_written() {
        for state in [
            State::Pending,
            State::Good,
            State::Failed("exit code 1: no \"power\" <off>".into()),
        ] {
            let fenced = one("n2", 12_345, state);
            let text = fenced.to_element().to_bare();
            let read = Element::parse(&text).expect("XML");
            assert_eq!(Fenced::from_element(&read), Some(fenced), "{text}");
        }
    }

    #[test]
    fn a_failure_counts_until_the_node_was_fenced_or_that_failed_again() {
        let failed = || State::Failed("no answer".into());
        let mut all = Vec::new();
        for new in [
            one("n2", 1000, State::Pending),
            one("n2", 1000, failed()),
            one("n2", 1000, State::Pending),
            one("n3", 2000, failed()),
            one("n3", 3000, State::Good),
            one("n4", 4000, State::Pending),
        ] {
            note(&mut all, new, 10);
        }
        let shown = summary(&all, &|at| at.0.to_string());
        let want = "\nFailed Fencing Actions:\n* reboot of n2 failed (no answer): delegate=n1, client=crmd, origin=n1, \
                    last-failed='1'\n\nPending Fencing Actions:\n* reboot of n4 pending: client=crmd, origin=n1\n";
        assert_eq!(shown, want);
        note(&mut all, one("N2", 5000, failed()), 10);
        assert_eq!(
            open(&all).filter(|f| f.state != State::Pending).count(),
            1,
            "the last one"
        );
        note(&mut all, one("n5", 6000, State::Good), 2);
        assert_eq!(all.iter().map(|f| f.number).collect::<Vec<_>>(), [5000, 6000]);
    }
}
