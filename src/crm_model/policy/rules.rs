//! Rules: whether a rule holds on a node at a given time, and the resulting score.

use super::input::Node;
use crate::cib::calendar::{Form, Moment, Span};
use crate::cib::{Element, Score, words};
use ha_base::time::{Duration, Wall};
use std::cmp::Ordering;
use std::collections::BTreeMap;

/// The context in which a rule is evaluated.
#[derive(Clone, Copy, Debug)]
pub struct RuleContext<'a> {
    /// `None` for rules that depend only on time, as in property sets.
    pub node: Option<&'a Node>,
    pub now: Wall,
    /// For resource expressions, and for values taken from a resource.
    pub resource: Option<About<'a>>,
    /// The name and interval, for operation expressions.
    pub operation: Option<(&'a str, Duration)>,
}

/// A resource as rules see it.
#[derive(Clone, Copy, Debug)]
pub struct About<'a> {
    /// The agent's class; empty for a group or clone.
    pub class: &'a str,
    pub provider: &'a str,
    pub kind: &'a str,
    pub params: &'a BTreeMap<String, String>,
    pub meta: &'a BTreeMap<String, String>,
}

impl<'a> RuleContext<'a> {
    pub fn at(now: Wall) -> Self {
        Self {
            node: None,
            now,
            resource: None,
            operation: None,
        }
    }

    pub fn on(node: &'a Node, now: Wall) -> Self {
        Self {
            node: Some(node),
            ..Self::at(now)
        }
    }
}

/// A rule's score on a node, or `None` if the rule does not hold. A missing score attribute bans the node.
pub fn score(rule: &Element, place: RuleContext<'_>) -> Option<Score> {
    if !holds(rule, place) {
        return None;
    }
    match rule.get("score-attribute") {
        Some(name) => (place.node?.attributes.get(name)).map_or(Some(Score::BANNED), |v| Score::parse(v)),
        None => Some(rule.get("score").and_then(Score::parse).unwrap_or_default()),
    }
}

/// Evaluates expressions joined by `and` (the default) or `or`. An empty rule holds.
pub fn holds(rule: &Element, place: RuleContext<'_>) -> bool {
    let any = rule.get("boolean-op").is_some_and(|op| op.eq_ignore_ascii_case("or"));
    let mut parts = rule.children.iter().filter_map(|part| match &*part.name {
        "rule" => Some(holds(part, place)),
        "expression" => Some(expression(part, place)),
        "date_expression" => Some(date(part, place.now)),
        "rsc_expression" => Some(place.resource.is_some_and(|r| is_of(part, r))),
        "op_expression" => Some(place.operation.is_some_and(|o| is_operation(part, o))),
        _ => None,
    });
    if any { parts.any(|p| p) } else { parts.all(|p| p) }
}

/// An omitted attribute matches anything.
fn is_of(e: &Element, resource: About<'_>) -> bool {
    let table = [
        ("class", resource.class),
        ("provider", resource.provider),
        ("type", resource.kind),
    ];
    let fits = |(name, is): (&str, &str)| e.get(name).is_none_or(|v| v.eq_ignore_ascii_case(is));
    table.into_iter().all(fits)
}

fn is_operation(e: &Element, (name, interval): (&str, Duration)) -> bool {
    let same = |v: &str| words::interval(v) == Some(interval);
    e.get("name").is_none_or(|v| v == name) && e.get("interval").is_none_or(same)
}

fn expression(e: &Element, place: RuleContext<'_>) -> bool {
    let attribute = e.get("attribute").unwrap_or_default();
    let operation = e.get("operation").unwrap_or_default();
    let found = place.node.and_then(|n| match attribute {
        "#uname" => Some(&*n.uname),
        "#id" => Some(&*n.id),
        "#kind" => Some("cluster"),
        "#is_dc" => Some(if n.dc { "true" } else { "false" }),
        name => n.attributes.get(name).map(|v| &**v),
    });
    let within = |map: fn(About<'_>) -> &BTreeMap<String, String>, name: &str| {
        let value = place.resource.map(map)?.get(name)?;
        Some(&**value)
    };
    let wanted = e.get("value").and_then(|v| match e.get("value-source") {
        Some("param") => within(|r| r.params, v),
        Some("meta") => within(|r| r.meta, v),
        _ => Some(v),
    });
    match (operation, found, wanted) {
        ("defined", found, _) => found.is_some(),
        ("not_defined", found, _) => found.is_none(),
        ("ne", None, _) => true,
        (_, None, _) | (_, _, None) => false,
        (operation, Some(found), Some(wanted)) => {
            let order = compare(e.get("type"), operation, found, wanted);
            match operation {
                "eq" => order == Some(Ordering::Equal),
                "ne" => order != Some(Ordering::Equal),
                "lt" => order == Some(Ordering::Less),
                "lte" => order.is_some_and(Ordering::is_le),
                "gt" => order == Some(Ordering::Greater),
                "gte" => order.is_some_and(Ordering::is_ge),
                _ => false,
            }
        }
    }
}

/// Without a type, ordering operators compare numerically if both sides are numbers, and otherwise as case-insensitive
/// text.
fn compare(kind: Option<&str>, operation: &str, found: &str, wanted: &str) -> Option<Ordering> {
    let text = || found.to_ascii_lowercase().cmp(&wanted.to_ascii_lowercase());
    let numbers = || {
        let number = |text: &str| text.trim().parse::<f64>().ok();
        number(found)?.partial_cmp(&number(wanted)?)
    };
    // Anything after the digits is ignored.
    let whole = || Some(leading(found)?.cmp(&leading(wanted)?));
    match kind {
        Some("integer") => whole().or_else(|| Some(text())),
        Some("number") => numbers().or_else(|| Some(text())),
        Some("version") => Some(versions(found, wanted)),
        Some(_) => Some(text()),
        None if ["lt", "gt", "lte", "gte"].contains(&operation) => numbers().or_else(|| Some(text())),
        None => Some(text()),
    }
}

fn leading(text: &str) -> Option<i64> {
    let text = text.trim_start();
    let digits = text.trim_start_matches(['-', '+']);
    let end = digits.find(|c: char| !c.is_ascii_digit()).unwrap_or(digits.len());
    text[..text.len() - digits.len() + end].parse().ok()
}

/// 1.2.10 is greater than 1.2.9, and 1.2 equals 1.2.0.
fn versions(a: &str, b: &str) -> Ordering {
    let parts = |v: &str| -> Vec<u64> { v.split('.').map(|p| p.parse().unwrap_or(0)).collect() };
    let (mut a, mut b) = (parts(a), parts(b));
    let longest = a.len().max(b.len());
    a.resize(longest, 0);
    b.resize(longest, 0);
    a.cmp(&b)
}

fn date(e: &Element, now: Wall) -> bool {
    when(e, now) == Some(Ordering::Equal)
}

/// Whether `now` is before, within or after the period of a date_expression. `None` if the expression is invalid.
pub fn when(e: &Element, now: Wall) -> Option<Ordering> {
    let now = Moment::from(now);
    let moment = |name: &str| Some(Moment::read(e.get(name)?)?.0);
    let start = moment("start");
    let end = moment("end").or_else(|| Some(start?.moved(span(e.child("duration")?), 1)));
    let (start, end) = (start.map(|s| s.seconds), end.map(|e| e.seconds));
    let (first, last) = match e.get("operation").unwrap_or("in_range") {
        "gt" => (Some(start? + 1), None),
        "lt" => (None, Some(end? - 1)),
        "date_spec" => return within(e.child("date_spec")?, now),
        _ => (start, end),
    };
    Some(position(now.seconds, first, last))
}

fn position(value: i64, first: Option<i64>, last: Option<i64>) -> Ordering {
    match () {
        () if first.is_some_and(|f| value < f) => Ordering::Less,
        () if last.is_some_and(|l| value > l) => Ordering::Greater,
        () => Ordering::Equal,
    }
}

fn span(duration: &Element) -> Span {
    let of = |name: &str| {
        duration
            .get(name)
            .and_then(|v| v.parse::<u64>().ok())
            .map_or(0, |n| u32::try_from(n).unwrap_or(u32::MAX).into())
    };
    Span {
        years: of("years"),
        months: of("months"),
        days: 7 * of("weeks") + of("days"),
        seconds: 3600 * of("hours") + 60 * of("minutes") + of("seconds"),
    }
}

/// Compares `now` with a date_spec, whose attributes are numbers or ranges `a-b` in UTC. The largest unit that does not
/// match decides.
fn within(spec: &Element, now: Moment) -> Option<Ordering> {
    let at = now.civil();
    let fields = [
        ("years", at.year),
        ("weekyears", at.weekyear),
        ("months", at.month),
        ("weeks", at.week),
        ("yeardays", at.yearday),
        ("yearsdays", at.yearday),
        ("monthdays", at.day),
        ("weekdays", at.weekday),
        ("hours", at.hour),
        ("minutes", at.minute),
        ("seconds", at.second),
    ];
    for (name, value) in fields {
        let Some(range) = spec.get(name) else { continue };
        let (low, high) = range.split_once('-').unwrap_or((range, range));
        let high = if high.is_empty() {
            None
        } else {
            Some(high.parse().ok()?)
        };
        let place = position(value, Some(low.parse().ok()?), high);
        if place.is_ne() {
            return Some(place);
        }
    }
    Some(Ordering::Equal)
}

/// `2026-11-21 08:14:18Z`, which [`iso_time`] reads.
pub fn iso_text(time: Wall) -> String {
    Moment::from(time).text(Form::Months)
}

/// Parses `2026-11-21 08:14:18Z`, `2026-11-21T08:14:18+01:00`, `20261121T0814` or `2026-325`. The zone defaults to UTC.
pub fn iso_time(text: &str) -> Option<Wall> {
    Moment::read(text)?.0.seconds.try_into().ok().map(Wall)
}

/// Merges the attribute sets whose rules hold. For each name, the set with the highest score wins.
pub fn pairs<'a>(sets: impl Iterator<Item = &'a Element>, place: RuleContext<'_>) -> BTreeMap<String, String> {
    let mut sets: Vec<_> = sets
        .filter(|s| s.children_named("rule").all(|r| holds(r, place)))
        .collect();
    // Among equal scores, the later set wins.
    sets.reverse();
    sets.sort_by_key(|s| std::cmp::Reverse(s.get("score").and_then(Score::parse).unwrap_or_default()));
    let mut out = BTreeMap::new();
    for pair in sets.iter().flat_map(|s| s.children_named("nvpair")) {
        if let (Some(name), Some(value)) = (pair.get("name"), pair.get("value").filter(|v| *v != "#default")) {
            out.entry(name.to_owned()).or_insert_with(|| value.to_owned());
        }
    }
    out
}

/// A boolean attribute, or `otherwise` if it is unset or invalid.
pub fn truth(map: &BTreeMap<String, String>, name: &str, otherwise: bool) -> bool {
    map.get(name).and_then(|v| words::truth(v)).unwrap_or(otherwise)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments() {
        for time in [0, 951_782_399, 951_868_800, 1_795_248_858, 4_102_444_799] {
            assert_eq!(iso_time(&iso_text(Wall(time))), Some(Wall(time)));
        }
        assert_eq!(iso_text(Wall(1_795_248_858)), "2026-11-21 08:14:18Z");
        #[rustfmt::skip]
        let table: &[(&str, Option<u64>)] = &[
            ("1970-01-01", Some(0)), ("2026-11-21 08:14:18Z", Some(1_795_248_858)),
            ("2026-11-21T09:14:18+01:00", Some(1_795_248_858)), ("20261121T081418", Some(1_795_248_858)),
            ("2000-02-29", Some(951_782_400)), ("2000-03-01", Some(951_868_800)), ("1999-13-01", None), ("soon", None), ("", None),
        ];
        for (text, expected) in table {
            assert_eq!(iso_time(text).map(|w| w.0), *expected, "{text}");
            if let Some(moment) = iso_time(text) {
                let c = Moment::from(moment).civil();
                assert!(
                    text.replace('-', "")
                        .starts_with(&format!("{:04}{:02}{:02}", c.year, c.month, c.day)),
                    "{text}"
                );
            }
        }
        assert_eq!(Moment::from(Wall(1_795_248_858)).civil().weekday, 6, "a Saturday");
    }

    #[test]
    fn rules() {
        let node = Node {
            uname: "node2".into(),
            id: "2".into(),
            attributes: BTreeMap::from([
                ("pingd".to_owned(), "100".to_owned()),
                ("v".to_owned(), "1.10".to_owned()),
            ]),
            ..Node::default()
        };
        let place = RuleContext::on(&node, Wall(1_795_248_858));
        #[rustfmt::skip]
        let table = [
            ("<rule score='100'><expression attribute='#uname' operation='eq' value='node2'/></rule>", Some("100")),
            ("<rule score='100'><expression attribute='#uname' operation='ne' value='node2'/></rule>", None),
            ("<rule score-attribute='pingd'><expression attribute='pingd' operation='defined'/></rule>", Some("100")),
            ("<rule score-attribute='other'><expression attribute='pingd' operation='defined'/></rule>", Some("-INFINITY")),
            ("<rule score='-INFINITY' boolean-op='or'><expression attribute='pingd' operation='not_defined'/><expression attribute='pingd' operation='lte' value='0'/></rule>", None),
            ("<rule score='-INFINITY' boolean-op='or'><expression attribute='x' operation='not_defined'/><expression attribute='x' operation='lte' value='0'/></rule>", Some("-INFINITY")),
            ("<rule score='1'><expression attribute='pingd' operation='gt' value='99'/></rule>", Some("1")),
            ("<rule score='1'><expression attribute='pingd' operation='gt' value='99' type='string'/></rule>", None),
            ("<rule score='1'><expression attribute='v' operation='gt' value='1.9' type='version'/></rule>", Some("1")),
            ("<rule score='1'><expression attribute='x' operation='ne' value='1'/></rule>", Some("1")),
            ("<rule score='1'><date_expression operation='lt' end='2026-11-21 08:14:19Z'/></rule>", Some("1")),
            ("<rule score='1'><date_expression operation='lt' end='2026-11-21 08:14:18Z'/></rule>", None),
            ("<rule score='1'><date_expression operation='in_range' start='2026-11-21'><duration days='1'/></date_expression></rule>", Some("1")),
            ("<rule score='1'><date_expression operation='in_range' start='2026-11-21'><duration years='600000000000' days='18446744073709551615'/></date_expression></rule>", Some("1")),
            ("<rule score='1'><date_expression operation='date_spec'><date_spec hours='8-17' weekdays='6-7'/></date_expression></rule>", Some("1")),
            ("<rule score='1'><date_expression operation='date_spec'><date_spec hours='9-17'/></date_expression></rule>", None),
            ("<rule score='1'><date_expression operation='date_spec'><date_spec weeks='47' weekyears='2026'/></date_expression></rule>", Some("1")),
            ("<rule score='1'><expression attribute='pingd' operation='lt' value='100.9' type='integer'/></rule>", None),
            ("<rule score='1'><expression attribute='#is_dc' operation='eq' value='false'/></rule>", Some("1")),
            ("<rule score='1'><rsc_expression class='ocf'/></rule>", None),
            ("<rule score='1'><rule boolean-op='or'><expression attribute='x' operation='defined'/><expression attribute='v' operation='defined'/></rule></rule>", Some("1")),
        ];
        for (text, expected) in table {
            let rule = Element::parse(text).unwrap();
            assert_eq!(
                score(&rule, place).map(|s| s.to_string()).as_deref(),
                expected,
                "{text}"
            );
        }
    }
}
