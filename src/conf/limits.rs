//! Agent timeouts. They come from the agent's metadata, and are cached in a small file so that the agent is queried
//! once.

use super::metadata::{elements, without_comments};
use ha_base::time::Duration;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    Start,
    Stop,
    Monitor,
}

impl Action {
    pub const ALL: [Self; 3] = [Self::Start, Self::Stop, Self::Monitor];

    /// The OCF action name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Stop => "stop",
            Self::Monitor => "monitor",
        }
    }

    /// Also accepts `status`, the haresources equivalent of `monitor`.
    pub fn from_word(word: &str) -> Option<Self> {
        match word {
            "status" => Some(Self::Monitor),
            _ => Self::ALL.into_iter().find(|a| a.as_str() == word),
        }
    }
}

/// An optional timeout for each action.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Limits {
    start: Option<Duration>,
    stop: Option<Duration>,
    monitor: Option<Duration>,
}

/// The maximum timeout. A longer value is an error in the agent, and would effectively disable the timeout.
const MOST: Duration = Duration::from_secs(24 * 60 * 60);

impl Limits {
    pub fn get(&self, action: Action) -> Option<Duration> {
        match action {
            Action::Start => self.start,
            Action::Stop => self.stop,
            Action::Monitor => self.monitor,
        }
    }

    pub fn set(&mut self, action: Action, limit: Duration) {
        match action {
            Action::Start => self.start = Some(limit),
            Action::Stop => self.stop = Some(limit),
            Action::Monitor => self.monitor = Some(limit),
        }
    }

    /// Formats the cache line, such as `start=20000 stop=20000`. The values are in milliseconds.
    pub fn to_line(self) -> String {
        let words: Vec<String> = Action::ALL
            .into_iter()
            .filter_map(|a| Some(format!("{}={}", a.as_str(), self.get(a)?.as_millis())))
            .collect();
        words.join(" ") + "\n"
    }

    /// Parses a cache line, ignoring invalid words.
    pub fn from_line(line: &str) -> Self {
        let mut limits = Self::default();
        for word in line.split_ascii_whitespace() {
            if let Some((action, ms)) = word.split_once('=')
                && let (Some(action), Ok(ms)) = (Action::from_word(action), ms.parse())
                && let limit = Duration::from_millis(ms)
                && limit > Duration::ZERO
                && limit <= MOST
            {
                limits.set(action, limit);
            }
        }
        limits
    }
}

/// Extracts the `timeout` of each `<action>` from an agent's metadata. If there are several monitor actions, the
/// longest timeout is used.
pub fn of_meta_data(text: &str) -> Limits {
    let mut limits = Limits::default();
    let text = without_comments(text);
    for element in elements(&text, "action") {
        let action = element.attribute("name").and_then(|name| match name {
            "status" => None,
            name => Action::from_word(name),
        });
        let limit = element.attribute("timeout").and_then(duration);
        if let (Some(action), Some(limit)) = (action, limit) {
            limits.set(action, limits.get(action).unwrap_or(Duration::ZERO).max(limit));
        }
    }
    limits
}

/// Parses an agent duration such as `20`, `20s`, `20000ms`, `2min` or `1h`. Returns `None` for zero or more than a day.
fn duration(text: &str) -> Option<Duration> {
    let text = text.trim();
    let digits = text.len() - text.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    let number: u64 = text[..digits].parse().ok()?;
    let unit = match text[digits..].trim() {
        "ms" | "msec" => 1,
        "" | "s" | "sec" => 1000,
        "m" | "min" => 60_000,
        "h" | "hr" => 3_600_000,
        _ => return None,
    };
    let limit = Duration::from_millis(number.checked_mul(unit)?);
    (limit > Duration::ZERO && limit <= MOST).then_some(limit)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const META: &str = r#"<?xml version="1.0"?>
<resource-agent name="x"><longdesc>a start is <b>long</b></longdesc>
<!-- <action name="start" timeout="1s"/> -->
<actions>
<action name="start"   timeout="20s" />
<action timeout='90' name = 'stop'/>
<action name="monitor" depth="0" timeout="20s" interval="10s"/>
<action name="monitor" depth="10" timeout="2min"
 interval="10s"/>
<action name="status" timeout="1h"/>
<action name="meta-data" timeout="5"/>
</actions>"#;

    #[test]
    fn limits_of_meta_data() {
        let limits = of_meta_data(META);
        assert_eq!(limits.to_line(), "start=20000 stop=90000 monitor=120000\n");
        assert_eq!(Limits::from_line(&limits.to_line()), limits);
    }

    #[test]
    fn odd_meta_data_have_no_limits() {
        for text in [
            "",
            "<action",
            "<action name=start timeout=20/>",
            "<action name=\"start\" timeout=\"20",
            "<action name=\"start\" timeout=\"0\"/>",
            "<action name=\"start\" timeout=\"25h\"/>",
            "<action name=\"start\" timeout=\"99999999999999999999s\"/>",
            "<action name=\"start\" timeout=\"soon\"/>",
            "<action name=\"promote\" timeout=\"20\"/>",
            "<!-- <action name=\"start\" timeout=\"20\"/>",
        ] {
            assert_eq!(of_meta_data(text), Limits::default(), "{text}");
        }
    }

    #[test]
    fn times_as_agents_write_them() {
        #[rustfmt::skip]
        let table = [
            ("20", Some(20_000)), ("20s", Some(20_000)), (" 20 s ", Some(20_000)), ("500ms", Some(500)),
            ("2m", Some(120_000)), ("2min", Some(120_000)), ("24h", Some(86_400_000)), ("86401", None),
            ("s", None), ("", None), ("-1", None), ("1.5s", None),
        ];
        for (text, ms) in table {
            assert_eq!(duration(text), ms.map(Duration::from_millis), "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_text_is_parsed_without_panic(text in "(<action|name=|timeout=|\"|'|<!--|-->|>|start|[0-9]{1,25}|.){0,40}") {
            let limits = of_meta_data(&text);
            prop_assert_eq!(Limits::from_line(&limits.to_line()), limits);
            let _ = Limits::from_line(&text);
        }
    }
}
