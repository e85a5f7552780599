//! The quorum settings that are in force. They are kept on disk, because ha.cf only proposes settings.

use ha_base::ids::NodeName;
use ha_base::time::Duration;
use ha_base::wire::witness::Key;
use ha_conf::ha_cf::{Quorum as Settings, Witness};
use std::fmt;

/// Settings without the witness's key, which is never stored.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Terms {
    /// It covers the key, and is the same on all nodes that have these settings.
    pub checksum: u64,
    pub settings: Settings,
}

/// A change of the settings that is not complete.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Change {
    pub terms: Terms,
    /// The nodes that may be running resources under either settings.
    pub parties: Vec<NodeName>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Agreement {
    pub terms: Terms,
    pub change: Option<Change>,
}

fn checksum(settings: &Settings, key: Option<&Key>) -> u64 {
    static CRC: crc::Crc<u64, crc::NoTable> = crc::Crc::<u64, crc::NoTable>::new(&crc::CRC_64_XZ);
    let mut crc = CRC.digest();
    for time in [settings.lease, settings.stop_within, settings.delay] {
        crc.update(&time.as_millis().to_be_bytes());
    }
    for node in &settings.nodes {
        crc.update(format!("{node} ").as_bytes());
    }
    if let Some(witness) = &settings.witness {
        crc.update(format!("{} {}", witness.host, witness.port).as_bytes());
        crc.update(&key.map(Key::id).unwrap_or_default());
    }
    crc.finalize()
}

impl Terms {
    pub fn of(settings: &Settings) -> Self {
        let mut settings = settings.clone();
        for time in [&mut settings.lease, &mut settings.stop_within, &mut settings.delay] {
            *time = Duration::from_millis(time.as_millis() as u64);
        }
        let key = settings.witness.as_mut().and_then(|witness| witness.key.take());
        Self {
            checksum: checksum(&settings, key.as_ref()),
            settings,
        }
    }

    pub(super) fn has_key(&self, key: &Key) -> bool {
        self.settings.witness.is_some() && checksum(&self.settings, Some(key)) == self.checksum
    }

    fn parse(text: &str) -> Option<Self> {
        let words: Vec<&str> = text.split_ascii_whitespace().collect();
        let [checksum, lease, watchdog, stop_within, delay, host, port, nodes @ ..] = &words[..] else {
            return None;
        };
        let time = |word: &str| word.parse::<u32>().ok().filter(|ms| *ms > 0);
        let time = |word| Some(Duration::from_millis(time(word)?.into()));
        let witness = Witness {
            host: (*host).to_owned(),
            port: port.parse().ok()?,
            key: None,
        };
        let settings = Settings {
            witness: Some(witness).filter(|witness| witness.port != 0),
            nodes: names(nodes.iter().copied())?,
            lease: time(lease)?,
            watchdog: time(watchdog)?,
            stop_within: time(stop_within)?,
            delay: time(delay)?,
        };
        let count = settings.nodes.len();
        let has_voters = if settings.witness.is_some() {
            count == 2
        } else {
            (3..=128).contains(&count)
        };
        (has_voters && settings.watchdog <= settings.stop_within).then_some(Self {
            checksum: u64::from_str_radix(checksum, 16).ok()?,
            settings,
        })
    }
}

fn names<'a>(words: impl Iterator<Item = &'a str>) -> Option<Vec<NodeName>> {
    words.map(|word| word.parse().ok()).collect()
}

impl fmt::Display for Terms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let settings = &self.settings;
        write!(f, "{:x}", self.checksum)?;
        for time in [settings.lease, settings.watchdog, settings.stop_within, settings.delay] {
            write!(f, " {}", time.as_millis())?;
        }
        let (host, port) = settings.witness.as_ref().map_or(("-", 0), |w| (&w.host, w.port));
        write!(f, " {host} {port}")?;
        settings.nodes.iter().try_for_each(|node| write!(f, " {node}"))
    }
}

impl Agreement {
    /// The terms that a node obeys. `recorded` is the checksum in its [`super::record::Record`].
    pub fn in_force(&self, recorded: u64) -> &Terms {
        Some(self.goal())
            .filter(|goal| goal.checksum == recorded)
            .unwrap_or(&self.terms)
    }

    /// The terms that are in force when the change is complete.
    pub fn goal(&self) -> &Terms {
        self.change.as_ref().map_or(&self.terms, |change| &change.terms)
    }

    pub fn parties(&self) -> &[NodeName] {
        self.change.as_ref().map_or(&[], |change| &change.parties)
    }

    /// A watchdog timeout that is short enough before and after the change.
    pub fn watchdog(&self) -> Duration {
        self.terms.settings.watchdog.min(self.goal().settings.watchdog)
    }

    /// Returns `None` for any other text, and for settings in which `me` is not a node.
    pub fn parse(text: &str, me: &NodeName) -> Option<Self> {
        let terms = |text| Terms::parse(text).filter(|terms| terms.settings.nodes.contains(me));
        let line = |name: &str| text.lines().find_map(|line| line.strip_prefix(name));
        let change = match line("next ") {
            Some(next) => Some(Change {
                terms: terms(next)?,
                parties: names(line("parties")?.split_ascii_whitespace())?,
            }),
            None => None,
        };
        Some(Self {
            terms: terms(line("settings ")?)?,
            change,
        })
    }
}

impl fmt::Display for Agreement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "settings {}", self.terms)?;
        let Some(change) = &self.change else { return Ok(()) };
        write!(f, "next {}\nparties", change.terms)?;
        change.parties.iter().try_for_each(|node| write!(f, " {node}"))?;
        writeln!(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_format_is_stable() {
        let settled = "settings ab 2000 3000 4000 10000 w.example 6940 a b\n";
        let changing = format!("{settled}next cd 1000 2000 2000 6000 - 0 a b c\nparties b\n");
        let me = "a".parse().unwrap();
        for text in [settled, &changing] {
            assert_eq!(Agreement::parse(text, &me).unwrap().to_string(), text);
        }
        let agreement = Agreement::parse(&changing, &me).unwrap();
        let in_force = [0, 0xab, 0xcd].map(|recorded| agreement.in_force(recorded).checksum);
        assert_eq!((in_force, agreement.watchdog().as_secs()), ([0xab, 0xab, 0xcd], 2));
    }

    #[test]
    fn settings_from_ha_cf_are_read_back_unchanged() {
        let text =
            "bcast eth0\nkeepalive 200ms\nwatchdog /dev/watchdog\nnode a b\nwitness 2001:db8::1\ndeadtime 1.0005";
        let me = "a".parse().unwrap();
        let cf = ha_conf::ha_cf::parse("ha.cf".as_ref(), text, &me).value.unwrap();
        let (terms, change) = (Terms::of(&cf.quorum.unwrap()), None);
        let agreement = Agreement { terms, change };
        assert_eq!(Agreement::parse(&agreement.to_string(), &me), Some(agreement));
    }

    #[test]
    fn unusable_settings_are_not_accepted() {
        for text in [
            "",
            "ab\n",
            "settings ab 2000 3000 4000 10000 w 6940 b c\n",
            "settings ab 2000 3000 4000 10000 - 0 a b\n",
            "settings ab 0 3000 4000 10000 w 6940 a b\n",
            "settings ab 2000 3000 2000 10000 w 6940 a b\n",
            "settings ab 2000 3000 4000 10000 w 6940 a b\nnext cd 2000 3000 4000 10000 w 6940 a b\n",
        ] {
            assert_eq!(Agreement::parse(text, &"a".parse().unwrap()), None, "{text}");
        }
    }
}
