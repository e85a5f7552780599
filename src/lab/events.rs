//! The file in which the switch, the stubs and the client of a drill record what happens.

use super::drill::history::{Change, Event};
use ha_sys::namespace::now_micros;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// No node can have this name.
fn file(lab: &Path) -> PathBuf {
    lab.join(".events")
}

pub fn now() -> Duration {
    Duration::from_micros(now_micros())
}

/// The name of a resource may contain a password.
pub fn create(lab: &Path) -> io::Result<()> {
    crate::files::secret(&file(lab), "")
}

/// Records a change that is happening now.
pub fn record(lab: &Path, node: &str, change: Change, part: &str) -> io::Result<()> {
    let event = Event {
        at: now(),
        node: node.to_owned(),
        change,
        part: part.to_owned(),
    };
    append(lab, &event)
}

/// A single write keeps the lines of several processes apart.
pub fn append(lab: &Path, event: &Event) -> io::Result<()> {
    let line = format!(
        "{} {} {} {}\n",
        event.at.as_micros(),
        event.node,
        event.change,
        event.part
    );
    OpenOptions::new()
        .append(true)
        .open(file(lab))?
        .write_all(line.as_bytes())
}

/// Returns the events in order of time.
pub fn read(lab: &Path) -> io::Result<Vec<Event>> {
    let text = fs::read_to_string(file(lab))?;
    let mut events: Vec<Event> = text.split_inclusive('\n').filter_map(parse).collect();
    events.sort_by_key(|event| event.at);
    Ok(events)
}

fn parse(line: &str) -> Option<Event> {
    let mut words = line.strip_suffix('\n')?.splitn(4, ' ');
    Some(Event {
        at: Duration::from_micros(words.next()?.parse().ok()?),
        node: words.next()?.to_owned(),
        change: Change::parse(words.next()?)?,
        part: words.next()?.to_owned(),
    })
}
