//! The state shared by all pages: the last known state of each daemon, and a version number that increases with each
//! change.

use super::commands::Commands;
use ha_base::json::{Json, object};
use ha_base::time::{Duration, Instant};
use ha_heartbeat::report::status::lasting;
use ha_sys::mailbox::Mailbox;

/// The long-poll timeout, after which the unchanged state is returned. A page that gets nothing for twice as long says that
/// it is stale.
pub const PATIENCE: Duration = Duration::from_secs(4);
/// How long to wait for the crm before showing heartbeat's state alone.
const PATIENCE_WITH_CRM: Duration = Duration::from_secs(2);
/// How long to keep polling the daemons after the last page has disconnected, in case it reconnects.
const LINGER: Duration = Duration::from_secs(5);

/// The reason why a daemon's state is stale.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Trouble {
    /// `stopped`, `forbidden` or `silent`.
    kind: &'static str,
    pub text: String,
}

impl Trouble {
    pub fn new(kind: &'static str, text: impl ToString) -> Self {
        Self {
            kind,
            text: text.to_string(),
        }
    }

    fn to_json(&self) -> Json {
        object([("kind", self.kind.into()), ("text", self.text.as_str().into())])
    }
}

/// The last state reported by one daemon.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Part {
    pub json: Json,
    pub trouble: Option<Trouble>,
}

impl Part {
    fn unknown() -> Self {
        Self {
            json: Json::Null,
            trouble: None,
        }
    }
}

/// Identifies a daemon.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Of {
    Heartbeat,
    Crm,
    Vrrp,
}

#[derive(Debug)]
struct Known {
    number: u64,
    heartbeat: Part,
    crm: Part,
    vrrp: Part,
    commands: Commands,
    waiting: usize,
    /// The time of the last request from a page.
    asked: Instant,
    /// Whether each daemon has been polled since a page connected or a command finished. Earlier data may be hours old.
    heartbeat_is_new: bool,
    crm_is_new: bool,
}

impl Default for Known {
    fn default() -> Self {
        Self {
            number: 0,
            heartbeat: Part::unknown(),
            crm: Part::unknown(),
            vrrp: Part::unknown(),
            commands: Commands::default(),
            waiting: 0,
            asked: ha_sys::now(),
            heartbeat_is_new: false,
            crm_is_new: false,
        }
    }
}

impl Known {
    fn part(&mut self, of: Of) -> &mut Part {
        match of {
            Of::Heartbeat => &mut self.heartbeat,
            Of::Crm => &mut self.crm,
            Of::Vrrp => &mut self.vrrp,
        }
    }

    fn outdate(&mut self) {
        (self.heartbeat_is_new, self.crm_is_new) = (false, false);
    }

    fn has_pages(&self) -> bool {
        self.waiting > 0 || ha_sys::now() < self.asked + LINGER
    }
}

#[derive(Debug)]
pub struct Board {
    known: Mailbox<Known>,
    /// Constant information for every response: the user, the node and the permitted actions.
    pub about: Json,
}

impl Board {
    pub fn new(about: Json) -> Self {
        Self {
            known: Mailbox::default(),
            about,
        }
    }

    /// Stores a daemon's state. Pages are not woken for counters that change constantly.
    pub fn put(&self, of: Of, part: Part) {
        self.known.update(|known| {
            known.heartbeat_is_new |= of == Of::Heartbeat;
            known.crm_is_new |= of == Of::Crm;
            known.number += u64::from(is_news(known.part(of), &part));
            *known.part(of) = part;
        });
    }

    pub fn part(&self, of: Of) -> Part {
        self.known.lock().part(of).clone()
    }

    /// Triggers an immediate poll of the daemons.
    pub fn ask_again(&self) {
        self.known.update(Known::outdate);
    }

    /// Sleeps between polls of a daemon.
    pub fn rest(&self, of: Of, most: Duration) {
        self.known.wait_while(most, |known| match of {
            Of::Heartbeat | Of::Vrrp => known.heartbeat_is_new,
            Of::Crm => known.crm_is_new,
        });
    }

    /// Waits until the state is newer than version `after`, and returns it.
    pub fn wait(&self, after: u64) -> Json {
        self.known.update(|known| {
            if after == 0 || !known.has_pages() {
                known.outdate();
            }
            known.waiting += 1;
        });
        let crm_until = ha_sys::now() + PATIENCE_WITH_CRM;
        self.known.wait_while(PATIENCE, |known| {
            let is_new = known.heartbeat_is_new && (known.crm_is_new || ha_sys::now() >= crm_until);
            known.number <= after || !is_new
        });
        self.known.update(|known| {
            known.waiting -= 1;
            known.asked = ha_sys::now();
        });
        let known = self.known.lock();
        object([
            ("number", known.number.into()),
            ("time", ha_sys::wall().0.into()),
            ("zone", ha_sys::clock::zone(ha_sys::wall().0).as_str().into()),
            ("about", self.about.clone()),
            ("heartbeat", known.heartbeat.json.clone()),
            (
                "heartbeat_trouble",
                known.heartbeat.trouble.as_ref().map(Trouble::to_json).into(),
            ),
            ("crm", known.crm.json.clone()),
            ("crm_trouble", known.crm.trouble.as_ref().map(Trouble::to_json).into()),
            ("vrrp", known.vrrp.json.clone()),
            ("vrrp_trouble", known.vrrp.trouble.as_ref().map(Trouble::to_json).into()),
            ("commands", known.commands.to_json()),
        ])
    }

    /// Modifies the command history and notifies the pages.
    pub fn commands(&self, change: impl FnOnce(&mut Commands)) {
        self.known.update(|known| {
            change(&mut known.commands);
            known.number += 1;
        });
    }

    /// Blocks while no page is open.
    pub fn wait_for_pages(&self) {
        self.known.take(|known| known.has_pages().then_some(()));
    }

    /// Waits for heartbeat's state, which shows whether the cluster uses the crm.
    pub fn wait_for_heartbeat(&self) {
        self.known.take(|known| known.heartbeat_is_new.then_some(()));
    }

    /// Returns how long no page has been open.
    pub fn idle(&self) -> Duration {
        let known = self.known.lock();
        match known.waiting {
            0 => ha_sys::now() - known.asked,
            _ => Duration::ZERO,
        }
    }
}

/// Whether pages should be woken. Changed problems and events count, but changed durations do not.
fn is_news(old: &Part, new: &Part) -> bool {
    let events = |part: &Part| {
        let texts = |name: &str| -> Vec<String> {
            let all = part.json.get(name).items().iter();
            all.map(|i| format!("{} {}", i.get("time").number(), i.get("text").text()))
                .collect()
        };
        (
            texts("problems"),
            texts("transitions"),
            part.json.get("operations").clone(),
        )
    };
    old.trouble != new.trouble || lasting(&old.json) != lasting(&new.json) || events(old) != events(new)
}
