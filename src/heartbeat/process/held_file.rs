//! The file that lists the held groups, for a daemon that starts after all its processes were killed.
//!
//! Each line is a key. It is followed by the other resources of its group, one per line and indented by a space.
//! Versions up to 0.2.0 write only the keys.

use crate::groups::inheritance::HeldGroup;
use ha_base::paths;
use ha_conf::Haresources;
use ha_sys::files;
use std::{fs, io};

pub fn print(held: &[HeldGroup]) -> String {
    let resources = held.iter().flat_map(|group| group.resources.iter().enumerate());
    resources
        .map(|(i, name)| format!("{}{name}\n", if i == 0 { "" } else { " " }))
        .collect()
}

fn parse(text: &str) -> Vec<HeldGroup> {
    let mut held: Vec<HeldGroup> = Vec::new();
    for line in text.lines() {
        let Ok(name) = line.trim_start().parse() else { continue };
        match held.last_mut().filter(|_| line.starts_with(' ')) {
            Some(group) => group.resources.push(name),
            None => held.push(HeldGroup::leftover(vec![name])),
        }
    }
    held
}

/// Looks up the resources of a group of which only the key is listed. `loaded` is the haresources of the killed daemon,
/// which the oldest versions did not keep. Returns `None` if the resources are unknown.
pub fn complete(group: HeldGroup, loaded: Option<&Haresources>, current: Option<&Haresources>) -> Option<HeldGroup> {
    let [key] = &group.resources[..] else {
        return Some(group);
    };
    match loaded.or(current)?.groups.iter().find(|line| line.key() == key) {
        Some(line) => Some(HeldGroup::leftover(
            line.resources.iter().map(|r| r.name.clone()).collect(),
        )),
        None => loaded.map(|_| group),
    }
}

pub fn write(text: &str) -> io::Result<()> {
    files::put_legacy(&paths::held(), text.as_bytes(), 0o600)
}

pub fn read() -> Vec<HeldGroup> {
    parse(&fs::read_to_string(paths::held()).unwrap_or_default())
}

pub fn remove() {
    let _ = fs::remove_file(paths::held());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_formats_give_the_resources_that_may_be_running() {
        let file = |text: &str| ha_conf::haresources::parse("f".as_ref(), text, &[]).value.unwrap();
        #[rustfmt::skip]
        let table = [
            // heartbeat.held       the loaded haresources          the result, if the current one is "a ip mail"
            ("ip\n web\ndb\n x\n", Some("a ip"),                  "ip\n web\ndb\n x\n"),
            ("ip\ndb\n",           Some("a ip web\nb db disk"),   "ip\n web\ndb\n disk\n"),
            ("db\n",               Some("a ip web"),              "db\n"),
            ("ip\ndb\n",           None,                          "ip\n mail\n"),
            (" ip\n\n web\n",      None,                          "ip\n web\n"),
        ];
        for (text, loaded, want) in table {
            let (loaded, current) = (loaded.map(file), file("a ip mail"));
            let held = parse(text).into_iter();
            let held: Vec<_> = held
                .filter_map(|g| complete(g, loaded.as_ref(), Some(&current)))
                .collect();
            assert_eq!(print(&held), want, "{text:?}");
        }
    }
}
