//! Prints configuration elements in the shell language.
//!
//! The output loads unchanged. Each object is parsed back as a check, and any object that the language cannot express
//! fully (nested rules, attributes of newer versions) is printed as `xml <...>`.

use super::parse::{self, Statement};
use super::words::quoted;
use crate::cib::words::truth;
use crate::cib::{Element, Score};
use ha_base::secret::{self, is_secret};
use std::collections::BTreeSet;
use std::fmt::Write;

/// The separator between the lines of one object.
pub const NEXT: &str = " \\\n\t";

/// Prints one object of `section`, without a trailing newline.
pub fn object(section: &str, element: &Element) -> String {
    said_as(section, element, &|e| e.clone())
}

/// Like [`object`], but prints the ids of parts only if they are referenced.
pub fn referred_to(section: &str, element: &Element, referred: &BTreeSet<&str>) -> String {
    said_as(section, element, &|e| with_ids(e, referred))
}

/// `told` strips the details that need not be printed.
fn said_as(section: &str, element: &Element, told: &dyn Fn(&Element) -> Element) -> String {
    let shown = told(element);
    let text = candidate(section, &shown);
    if text.as_deref().is_some_and(|text| says(text, section, &shown, told)) {
        return text.unwrap_or_default();
    }
    match section {
        // These sets have no keyword of their own in the language.
        "rsc_defaults" | "op_defaults" => format!("xml {}", Element::new(section).holding(element.clone())),
        _ => format!("xml {}", uncommented(element)),
    }
}

/// Removes the element's own comments, which are printed before it, and splits nested comments into single lines,
/// because the XML must fit on one line.
fn uncommented(element: &Element) -> Element {
    fn lines(element: &mut Element) {
        let all = element.comments.iter().flat_map(|c| c.lines());
        element.comments = all.map(|l| l.trim().to_owned()).filter(|l| !l.is_empty()).collect();
        element.children.iter_mut().for_each(lines);
    }
    let mut element = element.clone();
    lines(&mut element);
    element.comments.clear();
    element
}

/// An object's comments, as lines that begin with `#`.
pub fn comments(element: &Element) -> String {
    let lines = element.comments.iter().flat_map(|c| c.lines()).map(str::trim);
    let line = |l: &str| match l.starts_with('#') {
        true => format!("{l}\n"),
        false => format!("# {l}\n"),
    };
    lines.filter(|l| !l.is_empty()).map(line).collect()
}

/// The placeholder for a password, as in crmsh.
pub const STARS: &str = "******";

/// The element with its secrets masked.
pub fn masked(element: &Element) -> Element {
    let mut masked = element.clone();
    let pair = masked
        .get("name")
        .zip(masked.get("value"))
        .filter(|_| masked.name == "nvpair");
    if pair.is_some_and(|(name, value)| is_secret(name) || !secret::values(value).is_empty()) {
        masked.set("value", STARS);
    }
    masked.children = element.children.iter().map(self::masked).collect();
    masked
}

/// Strips the ids of sets, pairs, rules and operations, unless they are in `referred`.
pub fn with_ids(element: &Element, referred: &BTreeSet<&str>) -> Element {
    let parts = [
        "instance_attributes",
        "meta_attributes",
        "utilization",
        "nvpair",
        "rule",
        "operations",
    ];
    let part = |child: &Element| {
        let mut child = with_ids(child, referred);
        if parts.contains(&&*child.name) && !referred.contains(child.id()) {
            child.unset("id");
        }
        child
    };
    Element {
        children: element.children.iter().map(part).collect(),
        ..element.clone()
    }
}

/// Whether parsing `text` reproduces `shown`.
fn says(text: &str, section: &str, shown: &Element, told: &dyn Fn(&Element) -> Element) -> bool {
    let commands = super::lines::commands(text);
    let [command] = &commands[..] else {
        return false;
    };
    let Ok(Some(Statement::Object(parsed))) = parse::statement(&command.text) else {
        return false;
    };
    let mut made = parsed.element;
    for member in parsed.members {
        made.children.push(Element::new("primitive").with("id", member.id));
    }
    let wrapped = ["rsc_defaults", "op_defaults"].contains(&section);
    match (wrapped, made.children.as_slice()) {
        (true, [set]) if made.name == section => meaning(&told(set)) == meaning(shown),
        (true, _) => false,
        (false, _) => meaning(&told(&made)) == meaning(shown),
    }
}

/// Normalises an element by removing what the language does not express: minor ids, attribute order and spelling
/// variants.
pub fn meaning(element: &Element) -> Element {
    let mut e = element.clone();
    e.line = 0;
    let anonymous = [
        "nvpair",
        "op",
        "expression",
        "date_expression",
        "duration",
        "date_spec",
        "resource_set",
        "fencing-level",
        "acl_permission",
        "recipient",
        "attribute",
    ];
    if anonymous.contains(&&*e.name) {
        e.unset("id");
    }
    if let Some(score) = e.get("score").and_then(Score::parse) {
        e.set("score", score);
    }
    match &*e.name {
        "node" => {
            // The id defaults to the name.
            if let (None, Some(uname)) = (e.get("id"), e.get("uname").map(str::to_owned)) {
                e.set("id", uname);
            }
            if matches!(e.get("type"), Some("normal" | "member")) {
                e.unset("type");
            }
        }
        "rsc_order" => {
            if let Some(kind) = e.get("kind").or(e.get("score")).and_then(parse::constraints::kind) {
                e.unset("score");
                e.set("kind", kind);
            }
        }
        "resource_set" => {
            for name in ["sequential", "require-all"] {
                match e.get(name).and_then(truth) {
                    Some(true) => drop(e.unset(name)),
                    Some(false) => e.set(name, "false"),
                    None => {}
                }
            }
        }
        "rule" if e.children.len() < 2 || e.get("boolean-op") == Some("and") => {
            e.unset("boolean-op");
        }
        "op" => {
            for set in &mut e.children {
                set.unset("id");
                for rule in set.children.iter_mut().filter(|c| c.name == "rule") {
                    rule.unset("id");
                }
            }
        }
        "primitive" | "template" => {
            let empty = |c: &Element| c.name == "operations" && c.children.is_empty() && c.attributes.is_empty();
            e.children.retain(|c| !empty(c));
        }
        "group" | "clone" | "master" | "bundle" => {
            for child in e.children.iter_mut().filter(|c| is_resource(c)) {
                *child = Element::new("member").with("id", child.id());
            }
        }
        _ => {}
    }
    e.attributes.sort();
    e.children = e.children.iter().map(meaning).collect();
    if !["resource_set", "rule", "rsc_location", "tag", "fencing-topology"].contains(&&*e.name) {
        e.children.sort_by_key(kind_rank);
    }
    e
}

/// Order is significant only among parts of the same kind.
fn kind_rank(element: &Element) -> usize {
    let kinds = ["instance_attributes", "meta_attributes", "utilization", "operations"];
    kinds.iter().position(|k| *k == element.name).unwrap_or(kinds.len())
}

pub fn is_resource(element: &Element) -> bool {
    ["primitive", "group", "clone", "master", "bundle"].contains(&&*element.name)
}

/// The text of an element, if the language has syntax for it.
fn candidate(section: &str, e: &Element) -> Option<String> {
    Some(match &*e.name {
        "node" => node(e),
        "primitive" => primitive("primitive", e)?,
        "template" => primitive("rsc_template", e)?,
        "group" | "clone" => container(&e.name, e)?,
        "master" => container("ms", e)?,
        "bundle" => bundle(e)?,
        "rsc_location" => location(e)?,
        "rsc_colocation" => colocation(e)?,
        "rsc_order" => order(e)?,
        "rsc_ticket" => ticket(e)?,
        "cluster_property_set" => settings("property", e)?,
        "meta_attributes" => settings(section, e)?,
        "tag" => format!("tag {} {}", e.id(), ids(&e.children).join(" ")),
        "fencing-topology" => fencing(e)?,
        "acl_role" => role(e)?,
        "acl_target" | "acl_group" => format!(
            "{} {}{}",
            e.name,
            quoted(e.id()),
            after(e.children.iter().map(Element::id))
        ),
        "alert" => alert(e)?,
        _ => return None,
    })
}

fn ids(elements: &[Element]) -> Vec<&str> {
    elements.iter().map(Element::id).collect()
}

/// Prints each word on a continuation line.
fn after<'a>(words: impl Iterator<Item = &'a str>) -> String {
    words.map(|w| format!("{NEXT}{}", quoted(w))).collect()
}

fn pairs(e: &Element) -> Option<Vec<String>> {
    let pair = |p: &Element| {
        if let Some(other) = p.get("id-ref") {
            let name = p.get("name").map(|n| format!(":{n}")).unwrap_or_default();
            return p.get("value").is_none().then(|| format!("@{other}{name}"));
        }
        let name = p.get("name")?;
        let usual = parse::ids::Ids::default().new_one(&format!("{}-{name}", e.id()));
        let own = p.get("id").filter(|id| *id != usual);
        let own = own.map(|id| format!("${id}:")).unwrap_or_default();
        match p.get("value") {
            Some(value) => Some(format!("{own}{name}={}", quoted(value))),
            None => (own.is_empty() && e.name == "instance_attributes").then(|| name.to_owned()),
        }
    };
    e.children.iter().filter(|c| c.name != "rule").map(pair).collect()
}

/// The score and rules of a set: ` 2: rule ...`.
fn condition(e: &Element) -> Option<String> {
    let mut out = String::new();
    if let Some(text) = e.get("score") {
        let _ = write!(out, " {}:", score(text)?);
    }
    for r in e.children_named("rule") {
        let _ = write!(out, " {}", rule(r, &format!("{}-rule", e.id()))?);
    }
    Some(out)
}

/// `params a=1 b=2`, with the set's id unless it is the default.
fn set(keyword: &str, e: &Element, usual: &str) -> Option<String> {
    if let Some(other) = e.get("id-ref") {
        return Some(format!("{keyword} $id-ref={}", quoted(other)));
    }
    let mut out = keyword.to_owned();
    if e.get("id").is_some_and(|id| id != usual) {
        let _ = write!(out, " $id={}", quoted(e.id()));
    }
    out += &condition(e)?;
    for pair in pairs(e)? {
        let _ = write!(out, " {pair}");
    }
    Some(out)
}

/// Prints all sets of an object. The default ids of later sets of one kind end in `-0`, `-1` and so on.
fn sets(out: &mut String, e: &Element, prefix: &str) -> Option<()> {
    let mut used = parse::ids::Ids::default();
    for (keyword, name) in &parse::sets::SETS[..3] {
        for s in e.children_named(name) {
            let wish = format!("{prefix}-{name}");
            let usual = match s.id() {
                id if id == wish || id.is_empty() => used.new_one(&wish),
                id => {
                    // An id is the default only if the parser would generate it.
                    let made = used.clone().new_one(&wish);
                    if made == id { used.new_one(&wish) } else { wish }
                }
            };
            let _ = write!(out, "{NEXT}{}", set(keyword, s, &usual)?);
        }
    }
    Some(())
}

fn described(out: &mut String, e: &Element) {
    if let Some(text) = e.get("description") {
        let _ = write!(out, " description={}", quoted(text));
    }
}

fn node(e: &Element) -> String {
    let uname = e.get("uname").unwrap_or_default();
    let mut out = match e.id() {
        id if id == uname => format!("node {uname}"),
        id => format!("node {id}: {uname}"),
    };
    if let Some(kind) = e.get("type").filter(|k| !["normal", "member"].contains(k)) {
        let _ = write!(out, ":{kind}");
    }
    described(&mut out, e);
    for (keyword, name, usual) in [
        ("attributes", "instance_attributes", format!("nodes-{}", e.id())),
        ("utilization", "utilization", format!("nodes-{}-utilization", e.id())),
    ] {
        for s in e.children_named(name) {
            let Some(text) = set(keyword, s, &usual) else {
                return String::new();
            };
            let _ = write!(out, "{NEXT}{text}");
        }
    }
    out
}

/// The agent in shell syntax: just `IPaddr2` for ocf:heartbeat, otherwise the full name.
pub fn agent(e: &Element) -> Option<String> {
    if let Some(template) = e.get("template") {
        return Some(format!("@{template}"));
    }
    let (class, kind) = (e.get("class")?, e.get("type")?);
    Some(match e.get("provider") {
        Some("heartbeat") if class == "ocf" => kind.to_owned(),
        Some(provider) => format!("{class}:{provider}:{kind}"),
        None => format!("{class}:{kind}"),
    })
}

fn primitive(keyword: &str, e: &Element) -> Option<String> {
    let mut out = format!("{keyword} {} {}", e.id(), agent(e)?);
    described(&mut out, e);
    sets(&mut out, e, e.id())?;
    for operations in e.children_named("operations") {
        for name in ["id", "id-ref"] {
            if let Some(value) = operations.get(name) {
                let _ = write!(out, "{NEXT}operations ${name}={}", quoted(value));
            }
        }
        for op in operations.children_named("op") {
            let _ = write!(out, "{NEXT}op {}", op.get("name")?);
            for (name, value) in op.attributes.iter().filter(|(n, _)| *n != "id" && *n != "name") {
                let _ = write!(out, " {name}={}", quoted(value));
            }
            for s in &op.children {
                let keyword = match &*s.name {
                    "instance_attributes" => "op_params",
                    _ => "op_meta",
                };
                let _ = write!(out, "{NEXT}{}", set(keyword, s, s.id())?);
            }
        }
    }
    Some(out)
}

fn container(keyword: &str, e: &Element) -> Option<String> {
    let members: Vec<&str> = e.children.iter().filter(|c| is_resource(c)).map(Element::id).collect();
    let mut out = format!("{keyword} {} {}", e.id(), members.join(" "));
    described(&mut out, e);
    sets(&mut out, e, e.id())?;
    Some(out)
}

fn bundle(e: &Element) -> Option<String> {
    let pairs = |part: &Element| -> String {
        let all = part.attributes.iter();
        all.map(|(name, value)| format!(" {name}={}", quoted(value))).collect()
    };
    let mut out = format!("bundle {}", e.id());
    let is_part = |c: &&Element| !is_resource(c) && !c.name.ends_with("_attributes");
    for part in e.children.iter().filter(is_part) {
        let _ = write!(out, "{NEXT}{}{}", part.name, pairs(part));
        for mapping in &part.children {
            let _ = write!(out, " {}{}", mapping.name, pairs(mapping));
        }
    }
    for member in e.children.iter().filter(|c| is_resource(c)) {
        let _ = write!(out, "{NEXT}primitive {}", member.id());
    }
    sets(&mut out, e, e.id())?;
    Some(out)
}

/// A score in shell syntax.
pub fn score(text: &str) -> Option<String> {
    Some(match Score::parse(text)? {
        Score::INFINITY => "inf".to_owned(),
        Score::BANNED => "-inf".to_owned(),
        score => score.to_string(),
    })
}

fn location(e: &Element) -> Option<String> {
    let mut out = format!("location {}", e.id());
    let has_sets = e.child("resource_set").is_some();
    match (e.get("rsc"), e.get("rsc-pattern"), has_sets) {
        (Some(rsc), None, false) => {
            let _ = write!(out, " {rsc}");
        }
        (None, Some(pattern), false) => {
            let pattern = format!("/{pattern}/");
            let needs_quotes = pattern.contains(|c: char| c.is_whitespace() || "\"'\\".contains(c));
            out += &format!(" {}", if needs_quotes { quoted(&pattern) } else { pattern });
        }
        (None, None, true) => {
            let _ = write!(out, " {{ {} }}", referred(e, "role", [""; 4])?);
        }
        _ => return None,
    }
    for name in ["role", "resource-discovery"] {
        if let Some(value) = e.get(name) {
            let _ = write!(out, " {name}={}", quoted(value));
        }
    }
    let mut rules = e.children_named("rule").peekable();
    if rules.peek().is_none() {
        let _ = write!(out, " {}: {}", score(e.get("score")?)?, quoted(e.get("node")?));
        return Some(out);
    }
    let mut used = parse::ids::Ids::default();
    for r in rules {
        let usual = used.clone().new_one(&format!("{}-rule", e.id()));
        if r.id() == usual {
            used.take(&usual);
        }
        let _ = write!(out, "{NEXT}{}", rule(r, &usual)?);
    }
    Some(out)
}

fn rule(e: &Element, usual: &str) -> Option<String> {
    if let Some(other) = e.get("id-ref") {
        return Some(format!("rule $id-ref={}", quoted(other)));
    }
    let mut out = "rule".to_owned();
    if e.get("id").is_some_and(|id| id != usual) {
        let _ = write!(out, " $id={}", quoted(e.id()));
    }
    if let Some(role) = e.get("role") {
        let _ = write!(out, " $role={role}");
    }
    let weight = match (e.get("score").map(score), e.get("score-attribute")) {
        (Some(score), None) => Some(score?).filter(|s| s != "inf"),
        (None, Some(attribute)) => Some(attribute.to_owned()),
        _ => return None,
    };
    let weight = weight.map(|w| format!(" {w}:")).unwrap_or_default();
    let all: Option<Vec<String>> = e.children.iter().map(expression).collect();
    let join = format!(" {} ", e.get("boolean-op").unwrap_or("and"));
    let _ = write!(out, "{weight} {}", all?.join(&join));
    Some(out)
}

/// Quotes a word of a rule. `#uname` needs no quotes, because it does not begin the line.
fn word(text: &str) -> String {
    match text.strip_prefix('#') {
        Some(rest) if !rest.is_empty() && quoted(rest) == rest => text.to_owned(),
        _ => quoted(text),
    }
}

fn expression(e: &Element) -> Option<String> {
    match &*e.name {
        "expression" => {
            let (operation, attribute) = (e.get("operation")?, word(e.get("attribute")?));
            if ["defined", "not_defined"].contains(&operation) {
                return Some(format!("{operation} {attribute}"));
            }
            let kind = e.get("type").map(|t| format!("{t}:")).unwrap_or_default();
            let value = match e.get("value-source") {
                Some(source @ ("param" | "meta")) => format!("{source}{{{}}}", e.get("value")?),
                _ => word(e.get("value")?),
            };
            Some(format!("{attribute} {kind}{operation} {value}"))
        }
        "date_expression" => {
            let spans = |span: &Element| {
                let all = span.attributes.iter().filter(|(n, _)| *n != "id");
                all.map(|(n, v)| format!(" {n}={}", quoted(v))).collect::<String>()
            };
            Some(match e.get("operation")? {
                "lt" => format!("date lt {}", word(e.get("end")?)),
                "gt" => format!("date gt {}", word(e.get("start")?)),
                "in_range" => {
                    let ends = ["start", "end"]
                        .iter()
                        .filter_map(|n| Some(format!(" {n}={}", quoted(e.get(n)?))));
                    let ends: String = ends.collect();
                    format!("date in{ends}{}", e.child("duration").map(spans).unwrap_or_default())
                }
                "date_spec" => format!("date spec{}", spans(e.child("date_spec")?)),
                _ => return None,
            })
        }
        _ => None,
    }
}

/// `a:Master b:Master`.
fn references(set: &Element, what: &str) -> Option<Vec<String>> {
    let of = set.get(what).map(|w| format!(":{w}")).unwrap_or_default();
    let one = |r: &Element| (!r.id().is_empty()).then(|| format!("{}{of}", r.id()));
    set.children.iter().map(one).collect()
}

/// The references of a constraint: a pair or sets.
fn referred(e: &Element, what: &str, names: [&str; 4]) -> Option<String> {
    let sets: Vec<&Element> = e.children_named("resource_set").collect();
    if sets.is_empty() {
        let with = |name: &str, of: &str| {
            let of = e.get(of).map(|w| format!(":{w}")).unwrap_or_default();
            Some(format!("{}{of}", e.get(name)?))
        };
        return Some(format!("{} {}", with(names[0], names[1])?, with(names[2], names[3])?));
    }
    let mut parts = Vec::new();
    // Without brackets, two resources would parse as a pair, and two sets as one.
    let is_pair = !names[2].is_empty() && sets.len() == 1 && sets[0].children.len() == 2;
    let mut open: Option<Option<&str>> = None;
    for set in sets {
        let inner = references(set, what)?.join(" ");
        let is_false = |name: &str| set.get(name).and_then(truth) == Some(false);
        let bare = !is_pair && open != Some(set.get(what));
        open = None;
        parts.push(match (is_false("require-all"), is_false("sequential")) {
            (true, true) => format!("[ {inner} ]"),
            (true, false) => format!("[ {inner} sequential=true ]"),
            (false, true) => format!("( {inner} )"),
            (false, false) if bare => {
                open = Some(set.get(what));
                inner
            }
            (false, false) => format!("( {inner} sequential=true )"),
        });
    }
    Some(parts.join(" "))
}

fn options(out: &mut String, e: &Element, names: &[&str]) {
    for name in names {
        if let Some(value) = e.get(name) {
            let _ = write!(out, " {name}={}", quoted(value));
        }
    }
}

fn colocation(e: &Element) -> Option<String> {
    let all = referred(e, "role", ["rsc", "rsc-role", "with-rsc", "with-rsc-role"])?;
    let mut out = format!("colocation {} {}: {all}", e.id(), score(e.get("score")?)?);
    options(&mut out, e, &["node-attribute", "influence"]);
    Some(out)
}

fn order(e: &Element) -> Option<String> {
    let all = referred(e, "action", ["first", "first-action", "then", "then-action"])?;
    let mut out = format!("order {}", e.id());
    if let Some(kind) = e.get("kind").or(e.get("score")) {
        let _ = write!(out, " {}:", parse::constraints::kind(kind)?);
    }
    let _ = write!(out, " {all}");
    options(&mut out, e, &["symmetrical", "require-all"]);
    Some(out)
}

fn ticket(e: &Element) -> Option<String> {
    let all = match e.get("rsc") {
        Some(rsc) => format!(
            "{rsc}{}",
            e.get("rsc-role").map(|r| format!(":{r}")).unwrap_or_default()
        ),
        None => referred(e, "role", ["rsc", "rsc-role", "", ""])?,
    };
    let mut out = format!("rsc_ticket {} {}: {all}", e.id(), e.get("ticket")?);
    options(&mut out, e, &["loss-policy"]);
    Some(out)
}

fn settings(keyword: &str, e: &Element) -> Option<String> {
    let mut out = format!("{keyword} {}:{}", e.id(), condition(e)?);
    for pair in pairs(e)? {
        let _ = write!(out, "{NEXT}{pair}");
    }
    Some(out)
}

fn fencing(e: &Element) -> Option<String> {
    let mut out = "fencing_topology".to_owned();
    let mut before = None;
    for level in &e.children {
        let target = match (
            level.get("target"),
            level.get("target-pattern"),
            level.get("target-attribute"),
        ) {
            (Some(node), None, None) => format!("{node}:"),
            (None, Some(pattern), None) => quoted(&format!("pattern:{pattern}")),
            (None, None, Some(name)) => format!("attr:{name}={}", quoted(level.get("target-value")?)),
            _ => return None,
        };
        if before.as_ref() != Some(&target) {
            let _ = write!(out, "{NEXT}{target}");
            before = Some(target);
        }
        let _ = write!(out, " {}", quoted(level.get("devices")?));
    }
    Some(out)
}

fn role(e: &Element) -> Option<String> {
    let mut out = format!("role {}", e.id());
    described(&mut out, e);
    for permission in &e.children {
        let _ = write!(out, "{NEXT}{}", permission.get("kind")?);
        described(&mut out, permission);
        for (name, value) in permission.attributes.iter() {
            let word = match name {
                "xpath" => parse::acl::word_of(value).unwrap_or_else(|| format!("xpath:{}", quoted(value))),
                "reference" => format!("ref:{}", quoted(value)),
                "object-type" => format!("type:{}", quoted(value)),
                "attribute" => format!("attribute:{}", quoted(value)),
                "id" | "kind" | "description" => continue,
                _ => return None,
            };
            let _ = write!(out, " {word}");
        }
    }
    Some(out)
}

fn alert(e: &Element) -> Option<String> {
    let mut out = format!("alert {} {}", e.id(), quoted(e.get("path")?));
    described(&mut out, e);
    let own_sets = |out: &mut String, e: &Element, before: &str| {
        for s in &e.children {
            let keyword = match &*s.name {
                "instance_attributes" => "attributes",
                "meta_attributes" => "meta",
                _ => continue,
            };
            let _ = write!(out, "{before}{}", set(keyword, s, &format!("{}-{}", e.id(), s.name))?);
        }
        Some(())
    };
    if let Some(select) = e.child("select") {
        let _ = write!(out, "{NEXT}select");
        for selected in &select.children {
            let _ = write!(out, " {}", selected.name.strip_prefix("select_")?);
            if !selected.children.is_empty() {
                let names: Option<Vec<&str>> = selected.children.iter().map(|a| a.get("name")).collect();
                let _ = write!(out, " {{ {} }}", names?.join(" "));
            }
        }
    }
    own_sets(&mut out, e, NEXT)?;
    for (n, recipient) in e.children_named("recipient").enumerate() {
        let _ = write!(out, "{NEXT}to");
        if recipient.id() != format!("{}-recipient-{}", e.id(), n + 1) && !recipient.children.is_empty() {
            let _ = write!(out, " $id={}", quoted(recipient.id()));
        }
        let _ = write!(out, " {}", quoted(recipient.get("value")?));
        described(&mut out, recipient);
        own_sets(&mut out, recipient, " ")?;
    }
    Some(out)
}
