//! The quorum settings that are in force. They are kept on disk, because ha.cf only proposes settings.

use ha_base::ids::NodeName;
use ha_base::time::Duration;
use ha_conf::ha_cf::{Quorum as Settings, Witness};
use ha_conf::witness_key;
use std::fmt;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Terms {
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
    /// The peers that may be running resources without self-fencing. During a change, the parties include these.
    pub unreliable: Vec<NodeName>,
}

fn checksum(settings: &Settings) -> u64 {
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
        crc.update(&witness.key.as_ref().map(|key| key.id()).unwrap_or_default());
    }
    crc.finalize()
}

impl Terms {
    pub fn of(settings: &Settings) -> Self {
        let mut settings = settings.clone();
        for time in [&mut settings.lease, &mut settings.stop_within, &mut settings.delay] {
            *time = Duration::from_millis(time.as_millis() as u64);
        }
        Self {
            checksum: checksum(&settings),
            settings,
        }
    }

    /// Returns `None` for invalid settings, and for settings in which `me` is not a node.
    fn parse(text: &str, me: &NodeName) -> Option<Self> {
        let words: Vec<&str> = text.split_ascii_whitespace().collect();
        let [lease, watchdog, stop_within, delay, host, port, key, nodes @ ..] = &words[..] else {
            return None;
        };
        let witness = match *host {
            "-" => None,
            _ => Some(Witness {
                host: (*host).to_owned(),
                port: port.parse().ok()?,
                key: Some(witness_key::parse("hb_agreed".as_ref(), key).value?),
            }),
        };
        let settings = Settings {
            witness,
            nodes: parse_names(nodes.iter().copied())?,
            lease: parse_millis(lease)?,
            watchdog: parse_millis(watchdog)?,
            stop_within: if *stop_within == "0" {
                Duration::ZERO
            } else {
                parse_millis(stop_within)?
            },
            delay: parse_millis(delay)?,
        };
        let count = settings.nodes.len();
        let has_voters = if settings.witness.is_some() {
            count == 2
        } else {
            (3..=128).contains(&count)
        };
        let stops_in_time = settings.is_for_addresses() || settings.watchdog <= settings.stop_within;
        if !has_voters || !stops_in_time || !settings.nodes.contains(me) {
            return None;
        }
        Some(Self::of(&settings))
    }
}

fn parse_millis(word: &str) -> Option<Duration> {
    let millis: u32 = word.parse().ok()?;
    if millis == 0 {
        return None;
    }
    Some(Duration::from_millis(millis.into()))
}

/// The rest of the first line that begins with `prefix`.
fn find_line<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(prefix))
}

/// Puts a space before each name.
fn format_names(nodes: &[NodeName]) -> String {
    nodes.iter().map(|node| format!(" {node}")).collect()
}

fn parse_names<'a>(words: impl Iterator<Item = &'a str>) -> Option<Vec<NodeName>> {
    words.map(|word| word.parse().ok()).collect()
}

impl fmt::Display for Terms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let settings = &self.settings;
        for time in [settings.lease, settings.watchdog, settings.stop_within, settings.delay] {
            write!(f, "{} ", time.as_millis())?;
        }
        match &settings.witness {
            Some(Witness { host, port, key }) => {
                let key = key.as_ref().map(|key| key.to_text()).unwrap_or_default();
                write!(f, "{host} {port} {key}")?;
            }
            None => f.write_str("- - -")?,
        }
        f.write_str(&format_names(&settings.nodes))
    }
}

impl Agreement {
    /// The terms that a node obeys. `recorded` is the checksum in its [`super::record::Record`].
    pub fn in_force(&self, recorded: u64) -> &Terms {
        let goal = self.goal();
        if goal.checksum == recorded { goal } else { &self.terms }
    }

    /// The terms that are in force when the change is complete.
    pub fn goal(&self) -> &Terms {
        self.change.as_ref().map_or(&self.terms, |change| &change.terms)
    }

    /// A watchdog timeout that is short enough before and after the change.
    pub fn watchdog(&self) -> Duration {
        self.terms.settings.watchdog.min(self.goal().settings.watchdog)
    }

    /// Returns `None` for any other text, and for settings in which `me` is not a node.
    pub fn parse(text: &str, me: &NodeName) -> Option<Self> {
        let change = match find_line(text, "next ") {
            Some(next) => Some(Change {
                terms: Terms::parse(next, me)?,
                parties: parse_names(find_line(text, "parties")?.split_ascii_whitespace())?,
            }),
            None => None,
        };
        let unreliable = find_line(text, "unreliable").unwrap_or_default();
        Some(Self {
            terms: Terms::parse(find_line(text, "settings ")?, me)?,
            change,
            unreliable: parse_names(unreliable.split_ascii_whitespace())?,
        })
    }
}

impl fmt::Display for Agreement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "settings {}", self.terms)?;
        if let Some(change) = &self.change {
            writeln!(f, "next {}\nparties{}", change.terms, format_names(&change.parties))?;
        }
        if !self.unreliable.is_empty() {
            writeln!(f, "unreliable{}", format_names(&self.unreliable))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Option<Agreement> {
        Agreement::parse(&text.replace("KEY", &"5a".repeat(32)), &"a".parse().unwrap())
    }

    #[test]
    fn the_format_is_stable() {
        let settled = format!("settings 2000 3000 4000 10000 w.example 6940 {} a b\n", "5a".repeat(32));
        let changing = format!("{settled}next 1000 2000 2000 6000 - - - a b c\nparties b\n");
        let for_addresses = "settings 5000 6000 0 6000 - - - a b c\n".to_owned();
        for text in [&settled, &changing, &for_addresses, &format!("{settled}unreliable b\n")] {
            assert_eq!(parse(text).unwrap().to_string(), *text);
        }
        let agreement = parse(&changing).unwrap();
        let (old, new) = (agreement.terms.checksum, agreement.goal().checksum);
        let in_force = [0, old, new].map(|recorded| agreement.in_force(recorded).checksum);
        assert_eq!((in_force, agreement.watchdog().as_secs()), ([old, old, new], 2));
    }

    #[test]
    fn a_fraction_of_a_millisecond_does_not_change_settings_that_are_read_back() {
        let mut settings = parse("settings 1000 2000 2000 6000 2001:db8::1 1 KEY a b")
            .unwrap()
            .terms
            .settings;
        settings.lease += Duration::from_micros(500);
        let agreement = Agreement {
            terms: Terms::of(&settings),
            change: None,
            unreliable: Vec::new(),
        };
        assert_eq!(parse(&agreement.to_string()), Some(agreement));
    }

    #[test]
    fn unusable_settings_are_not_accepted() {
        for text in [
            "",
            "ab\n",
            "settings 2000 3000 4000 10000 w 6940 KEY b c\n",
            "settings 2000 3000 4000 10000 w 6940 5a a b\n",
            "settings 2000 3000 4000 10000 - - - a b\n",
            "settings 0 3000 4000 10000 w 6940 KEY a b\n",
            "settings 2000 3000 2000 10000 w 6940 KEY a b\n",
            "settings 2000 3000 4000 10000 w 6940 KEY a b\nnext 2000 3000 4000 10000 w 6940 KEY a b\n",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
