//! Fragmentation of texts that are too long for one packet.
//!
//! Heartbeat retransmits lost packets individually, so a part is never larger than a packet. The parts of a change
//! follow its message immediately. All other texts are sent on request, as are parts that heartbeat could not
//! retransmit.

use super::change::{Change, ChangeId};
use super::machine::Membership;
use super::member::{Stage, copy_text};
use crate::cib::{Element, xml};
use ha_base::msg::Message;
use ha_base::time::{Duration, Instant};
use std::collections::{BTreeMap, btree_map};

/// The longest inline text, and the longest part. Each fits in an Ethernet frame together with the other fields of its
/// message and a relay's envelope, even with node names of 30 characters and two SHA-1 keys. Longer signatures, or the
/// additional one that is sent while a node is dead, leave less room for the names.
const INLINE: usize = 320;
const PART: usize = 560;
/// The number of parts per burst. The last one prompts the receiver to request more.
const PARTS: usize = 48;
/// Missing parts are requested after this time without progress. It exceeds heartbeat's retransmission time.
const STALLED: Duration = Duration::from_secs(2);
/// The number of parts sent for such a request.
const FEW: usize = 4;
/// The maximum number of texts whose parts have arrived before their message.
const MOST_EARLY: usize = 64;

/// The purpose of a fetched text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum For {
    /// The DC fetches the chosen CIB from the member that has it.
    Winner,
    /// A member fetches the chosen CIB from the DC.
    Copy,
    Commit {
        n: u64,
    },
    Submit {
        id: ChangeId,
        message: Box<Message>,
    },
    Report,
}

/// A text of which parts have arrived, or are expected.
#[derive(Debug, Default)]
pub(super) struct Fetch {
    /// `None` until the message that announces the text has arrived.
    why: Option<For>,
    /// 0 while the size is unknown.
    size: u64,
    /// The text up to the first missing part.
    text: String,
    /// The parts that follow a missing one, by offset.
    later: BTreeMap<u64, String>,
    /// The offset at which the sender is waiting for a request for more.
    more: Option<u64>,
    /// When a part last arrived or was requested.
    heard: Instant,
}

impl Fetch {
    fn add(&mut self, offset: u64, data: &str) {
        if offset >= self.text.len() as u64 {
            self.later.entry(offset).or_insert_with(|| data.to_owned());
        }
        while let Some(part) = self.later.remove(&(self.text.len() as u64)) {
            self.text.push_str(&part);
        }
    }

    pub(super) fn is_of_commit(&self) -> bool {
        matches!(self.why, Some(For::Commit { .. }))
    }

    /// Whether missing parts should be requested.
    pub(super) fn is_wanted(&self) -> bool {
        self.why.is_some()
    }

    fn is_whole(&self) -> bool {
        self.size != 0 && self.text.len() as u64 == self.size
    }
}

impl Membership {
    /// Puts a text into a message, or only its name if it is too long. In that case, call [`Membership::send_parts`]
    /// next.
    pub(super) fn put_body(message: &mut Message, text: &str, blob: &str) -> bool {
        message.set("size", text.len().to_string());
        if text.len() <= INLINE {
            message.set("xml", text);
            return false;
        }
        message.set("blob", blob);
        message.set("follows", "1");
        true
    }

    /// Sends the first parts of a text, to one member or to all others.
    pub(super) fn send_parts(&mut self, to: Option<usize>, blob: &str, text: &str) {
        for part in self.parts(blob, text, 0, PARTS) {
            match to {
                Some(to) => self.post(to, part),
                None => self.post_others(&part),
            }
        }
    }

    fn parts(&self, blob: &str, text: &str, offset: usize, most: usize) -> Vec<Message> {
        let mut parts = vec![];
        let (size, mut offset) = (text.len(), offset);
        while parts.len() < most && offset < size && text.is_char_boundary(offset) {
            let mut end = size.min(offset + PART);
            while !text.is_char_boundary(end) {
                end -= 1;
            }
            parts.push((offset, &text[offset..end]));
            offset = end;
        }
        let last = parts.len();
        let part = |(i, (offset, data)): (usize, (usize, &str))| {
            self.message("crm-blob")
                .with("blob", blob)
                .with("offset", offset.to_string())
                .with("size", size.to_string())
                .with("ask", if i + 1 == last { "1" } else { "0" })
                .with("data", data)
        };
        parts.into_iter().enumerate().map(part).collect()
    }

    /// Starts collecting the text that another member's message names.
    pub(super) fn fetch(&mut self, now: Instant, from: usize, message: &Message, why: For) {
        let blob = message.get("blob").unwrap_or_default().to_owned();
        let follows = message.get("follows").is_some();
        self.expect(now, (from, blob), message.dec("size").unwrap_or(0), why, follows);
    }

    /// Requests a text that another member does not send unprompted.
    pub(super) fn pull(&mut self, now: Instant, from: usize, blob: String, size: u64, why: For) {
        self.expect(now, (from, blob), size, why, false);
    }

    fn expect(&mut self, now: Instant, key: (usize, String), size: u64, why: For, follows: bool) {
        let (from, blob) = (key.0, key.1.clone());
        if size > xml::LONGEST as u64 {
            let node = self.nodes.name(from).clone();
            return self.say(
                log::Level::Error,
                format!("node {node}: {blob} of {size} bytes is not a valid CIB"),
            );
        }
        let fetch = self.fetches.entry(key.clone()).or_default();
        if size != 0 && fetch.size != size {
            *fetch = Fetch {
                size,
                ..Fetch::default()
            };
        }
        if fetch.why.is_some() {
            // A duplicate of the announcing message.
            return;
        }
        fetch.why = Some(why);
        fetch.heard = now;
        if follows {
            self.ask_for_more(from, &blob);
        } else {
            self.ask_for(from, &blob, 0, PARTS);
        }
        self.complete_fetch(now, key);
    }

    fn ask_for_more(&mut self, from: usize, blob: &str) {
        let fetch = self.fetches.get_mut(&(from, blob.to_owned()));
        if let Some(offset) = fetch.filter(|f| f.why.is_some()).and_then(|f| f.more.take()) {
            self.ask_for(from, blob, offset, PARTS);
        }
    }

    fn ask_for(&mut self, from: usize, blob: &str, offset: u64, most: usize) {
        let ask = self
            .message("crm-pull")
            .with("blob", blob)
            .with("offset", offset.to_string())
            .with("most", most.to_string());
        self.post(from, ask);
    }

    /// Requests overdue parts. Heartbeat recovers from network loss, but not from the death of a process.
    pub(super) fn repeat_fetches(&mut self, now: Instant) {
        let mut late = vec![];
        for ((from, blob), fetch) in self.fetches.iter_mut().filter(|(_, f)| f.why.is_some()) {
            if now - fetch.heard >= STALLED {
                fetch.heard = now;
                late.push((*from, blob.clone(), fetch.text.len() as u64));
            }
        }
        for (from, blob, offset) in late {
            self.ask_for(from, &blob, offset, FEW);
        }
    }

    pub(super) fn on_pull(&mut self, from: usize, message: &Message) {
        let (Some(blob), Some(offset)) = (message.get("blob"), message.dec("offset")) else {
            return;
        };
        if blob == "mine" {
            let text = copy_text(&self.cib, &self.recent);
            if let Some(view) = &mut self.view {
                // The member's CIB does not change until the DC has chosen one.
                if view.member.stage == Stage::Claimed && view.member.served.is_none() {
                    view.member.served = Some(text);
                }
            }
        }
        let (Some(text), Ok(offset)) = (self.blob(blob), usize::try_from(offset)) else {
            return;
        };
        let most = message.dec("most").map_or(PARTS, |m| (m as usize).min(PARTS));
        for part in self.parts(blob, text, offset, most) {
            self.post(from, part);
        }
    }

    fn blob(&self, name: &str) -> Option<&str> {
        let view = self.view.as_ref()?;
        if name == "mine" || name.starts_with("copy") {
            return view.member.served.as_deref();
        }
        if name.starts_with("report") {
            return view.member.report.as_deref();
        }
        if let Some(n) = name.strip_prefix('c') {
            return view.coordinator.as_ref()?.body_of(n.parse().ok()?);
        }
        let number: u64 = name.strip_prefix('s')?.parse().ok()?;
        let pending = self.pending.iter().find(|p| p.number == number)?;
        Some(&pending.text)
    }

    pub(super) fn on_blob(&mut self, now: Instant, from: usize, message: &Message) {
        let (Some(blob), Some(offset), Some(size)) = (message.get("blob"), message.dec("offset"), message.dec("size"))
        else {
            return;
        };
        let Some(data) = message.get("data") else { return };
        let key = (from, blob.to_owned());
        let early = self.fetches.values().filter(|f| f.why.is_none()).count();
        if !self.fetches.contains_key(&key) && early >= MOST_EARLY {
            self.fetches.retain(|_, f| f.why.is_some());
        }
        let fetch = self.fetches.entry(key.clone()).or_default();
        let end = offset.saturating_add(data.len() as u64);
        if end > size || size > xml::LONGEST as u64 || fetch.size != 0 && fetch.size != size {
            return;
        }
        fetch.size = size;
        fetch.heard = now;
        fetch.add(offset, data);
        if end < size && message.get("ask") == Some("1") {
            fetch.more = Some(end);
        }
        self.ask_for_more(from, &key.1);
        self.complete_fetch(now, key);
    }

    fn complete_fetch(&mut self, now: Instant, key: (usize, String)) {
        if let btree_map::Entry::Occupied(fetch) = self.fetches.entry(key)
            && fetch.get().is_whole()
            && fetch.get().why.is_some()
        {
            let ((from, _), fetch) = fetch.remove_entry();
            self.fetched(now, from, fetch);
        }
    }

    fn fetched(&mut self, now: Instant, from: usize, fetch: Fetch) {
        let Some(why) = fetch.why else { return };
        match why {
            For::Winner => self.on_winner(now, &fetch.text),
            For::Copy => self.adopt(now, Some(fetch.text)),
            For::Commit { n } => self.on_commit_body(n, fetch.text),
            For::Submit { id, message } => {
                let change = Change::read(&message, &fetch.text).map_err(|e| e.to_string());
                self.submitted(id, change);
            }
            For::Report => {
                let report = Element::parse(&fetch.text).ok();
                self.one_more_synced(now, from, report);
            }
        }
    }
}
