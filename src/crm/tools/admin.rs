//! cibadmin: element-level access to the CIB.

use super::client::{Access, AccessError};
use super::difference;
use super::tool::{self, Failure, Outcome, flag, one, optional, unsupported, value, verbose};
use clap::{ArgMatches, Command};
use ha_crm_model::cib::document::VALIDATE_WITH;
use ha_crm_model::cib::document::{Part, SECTIONS, digest, share_ids};
use ha_crm_model::cib::edit::merge;
use ha_crm_model::cib::schema::is_xml_name;
use ha_crm_model::cib::{Cib, Edit, Element, Version, upgrade, xpath};
use ha_crm_model::language::draft::Draft;
use ha_crm_model::protocol::code;
use std::fmt::Write;

const COMMANDS: &[&str] = &[
    "query",
    "create",
    "modify",
    "replace",
    "delete",
    "delete-all",
    "erase",
    "bump",
    "upgrade",
    "md5-sum",
    "empty",
    "patch",
];

/// How often to attempt an upgrade, which fails if the status changes at the same time.
const TRIES: usize = 20;

fn command() -> Command {
    tool::with_other_help(Command::new("cibadmin"))
        .override_usage("cibadmin ACTION [OPTIONS]")
        .about("Query and modify the CIB, the cluster's configuration and status")
        .arg(flag("query", 'Q', "Print the CIB or a part of it").visible_alias("cib_query"))
        .arg(flag("create", 'C', "Add an element; fail if it already exists").visible_alias("cib_create"))
        .arg(flag("modify", 'M', "Set an element's attributes and add children to it").visible_alias("cib_modify"))
        .arg(flag("replace", 'R', "Replace the element that has the same id").visible_alias("cib_replace"))
        .arg(flag("delete", 'D', "Delete the first element that has these attributes").visible_alias("cib_delete"))
        .arg(flag("delete-all", 'd', "With -A, delete all matching elements"))
        .arg(flag("erase", 'E', "Erase the entire CIB; requires -f").visible_alias("cib_erase"))
        .arg(flag("bump", 'B', "Increment the epoch").visible_alias("cib_bump"))
        .arg(flag("upgrade", 'u', "With -f, convert the CIB to the latest schema").visible_alias("cib_upgrade"))
        .arg(flag(
            "md5-sum",
            '5',
            "Print the on-disk digest of a CIB, as stored in cib.xml.sig",
        ))
        .arg(optional(value("empty", 'a', "SCHEMA", "Print an empty CIB")))
        .arg(flag("patch", 'P', "Apply a patch created by crm_diff"))
        .group(
            clap::ArgGroup::new("command-group")
                .args(COMMANDS)
                .multiple(true)
                .required(true),
        )
        .arg(value("xml-text", 'X', "XML", "Read the input from this string"))
        .arg(value("xml-file", 'x', "FILE", "Read the input from FILE"))
        .arg(flag("xml-pipe", 'p', "Read the input from standard input"))
        .arg(
            value(
                "scope",
                'o',
                "SECTION",
                "Limit the action to one section, such as resources, constraints or status",
            )
            .visible_alias("obj_type"),
        )
        .arg(value("xpath", 'A', "XPATH", "Select elements with an XPath expression"))
        .arg(flag(
            "node-path",
            'e',
            "With -Q -A, print the paths of the matching elements",
        ))
        .arg(flag("no-children", 'n', "With -Q, omit child elements"))
        .arg(flag(
            "allow-create",
            'c',
            "With -M, create the element if it does not exist",
        ))
        .arg(flag("force", 'f', "Confirm a dangerous action"))
        .arg(flag("local", 'l', "Ignored; the local node answers all queries"))
        .arg(flag("sync-call", 's', "Ignored; all changes are synchronous"))
        .arg(value("timeout", 't', "SECONDS", "Ignored; accepted for compatibility"))
        .arg(
            value("host", 'h', "NODE", "Ignored; the DC makes all changes")
                .visible_alias("node")
                .visible_short_alias('N'),
        )
        .arg(value("user", 'U', "USER", "Apply this user's ACLs, like CIB_user"))
        .arg(unsupported("show-access", 'S', "-Q -U USER shows what a user may read"))
        .arg(unsupported(
            "md5-sum-versioned",
            '6',
            "use -5, which prints the only supported digest",
        ))
        .arg(verbose())
}

pub fn run(args: &[String], mut access: Access) -> Outcome {
    let mut failed = String::new();
    let mut outcome = tool::run(command(), args, |m, out| {
        admin(m, &mut access, &mut out.text, &mut failed)
    });
    // Scripts expect the failure report on standard output.
    outcome.out += &failed;
    outcome
}

fn admin(m: &ArgMatches, access: &mut Access, out: &mut String, failed: &mut String) -> Result<u8, Failure> {
    let is = |name: &str| m.get_flag(name);
    if let Some(user) = one(m, "user") {
        access.user = Some(user.to_owned());
    }
    if let Some(schema) = one(m, "empty") {
        *out += &empty(schema)?.root().to_indented();
        return Ok(code::OK);
    }
    if is("md5-sum") {
        let root = input(m)?.ok_or_else(no_input)?;
        let _ = writeln!(out, "{}", digest(&root));
        return Ok(code::OK);
    }
    if is("upgrade") {
        return convert(access, is("force")).map(|()| code::OK);
    }
    if is("erase") && !is("force") {
        return Err(Failure::new(code::UNSAFE, tool::DANGEROUS));
    }
    if is("query") {
        let section = one(m, "scope").filter(|_| one(m, "xpath").is_none());
        return query(m, &access.part(section.map_or(Part::Whole, Part::named))?, out);
    }

    let (word, edits) = match is("patch") {
        true => ("cib_apply_diff", patch(m, &access.cib()?)?),
        false => changes(m, access)?,
    };
    match access.apply(&edits) {
        Ok(_) => Ok(code::OK),
        Err(e) => Err(refused(word, &edits, &e, failed)),
    }
}

/// Converts obsolete forms and names the newest schema. Without `force`, only checks that there is nothing to convert.
fn convert(access: &mut Access, force: bool) -> Result<(), Failure> {
    let mut tries = TRIES;
    loop {
        let cib = access.cib()?;
        let converted = upgrade::converted(cib.configuration());
        match (force, converted == *cib.configuration()) {
            (false, true) => return Ok(()),
            (false, false) => return Err(Failure::new(code::UNSAFE, tool::DANGEROUS)),
            (true, _) => {}
        }
        let mut xml = cib.root().clone().with("validate-with", VALIDATE_WITH);
        xml.children = vec![converted];
        let section = "cib".to_owned();
        tries -= 1;
        match access.apply(&[Edit::Replace { section, xml }]) {
            Err(AccessError::Refused { code: code::OLDER, .. }) if tries > 0 => {}
            applied => return Ok(applied.map(drop)?),
        }
    }
}

/// An empty CIB, with the given schema if one is named.
pub(super) fn empty(schema: &str) -> Result<Cib, Failure> {
    let mut cib = Cib::empty();
    if !schema.is_empty() {
        cib.set("validate-with", schema);
    }
    check_root(cib.root()).map(|()| cib)
}

/// Validates the attributes of a user-supplied `cib` element.
pub(super) fn check_root(root: &Element) -> Result<(), Failure> {
    for (name, value) in &root.attributes {
        let why = match name {
            "validate-with" if !super::verify::is_schema(value) => {
                format!("unknown schema (expected e.g. {VALIDATE_WITH})")
            }
            "admin_epoch" | "epoch" | "num_updates"
                if value.parse::<u64>().is_err() && value != format!("{name}++") =>
            {
                "not a number".to_owned()
            }
            _ => continue,
        };
        return Err(Failure::new(code::INVALID, format!("{name}={value}: {why}")));
    }
    Ok(())
}

fn no_input() -> Failure {
    Failure::usage("no input given; use -X XML, -x FILE or -p for standard input")
}

/// Reports a rejection in the words of Pacemaker's cibadmin, together with the actual reason.
fn refused(word: &str, edits: &[Edit], e: &AccessError, failed: &mut String) -> Failure {
    let reason = match e.code() {
        code::EXISTS => "File exists",
        code::NO_SUCH_OBJECT => "No such device or address",
        code::OLDER => "Update was older than existing configuration",
        code::INVALID => "Update does not conform to the configured schema",
        _ => return e.clone().into(),
    };
    if let (code::EXISTS, [Edit::Create { xml, .. }]) = (e.code(), edits) {
        let update = Element::new("failed_update")
            .with("id", xml.id())
            .with("object_type", &xml.name)
            .with("operation", word)
            .with("reason", reason)
            .holding(xml.clone());
        *failed += &Element::new("failed").holding(update).to_indented();
    }
    Failure::new(e.code(), format!("{e}\nCall {word} failed: {reason}"))
}

fn query(m: &ArgMatches, cib: &Cib, out: &mut String) -> Result<u8, Failure> {
    let shown = |e: &Element| match m.get_flag("no-children") {
        true => Element {
            children: Vec::new(),
            ..e.clone()
        },
        false => e.clone(),
    };
    let missing = || Failure::bare(code::NO_SUCH_OBJECT, "Call failed: No such device or address");
    let Some(expression) = one(m, "xpath") else {
        // An unknown section shows everything, as in Pacemaker 2.1.5.
        let section = one(m, "scope").unwrap_or("cib");
        let element = match section {
            "configuration" => cib.configuration(),
            "status" => cib.status(),
            name if SECTIONS.contains(&name) => cib.section(name).ok_or_else(missing)?,
            _ => cib.root(),
        };
        *out += &shown(element).to_indented();
        return Ok(code::OK);
    };
    let found = xpath::find(cib.root(), expression).map_err(|e| Failure::new(code::USAGE, e))?;
    if found.is_empty() {
        return Err(missing());
    }
    let last = |path: &xpath::Path<'_>| path.last().map(|e| shown(e)).unwrap_or_default();
    if m.get_flag("node-path") {
        for path in &found {
            let _ = writeln!(out, "{}", xpath::text(path));
        }
    } else if let [path] = &found[..] {
        *out += &last(path).to_indented();
    } else {
        let all = Element {
            children: found.iter().map(last).collect(),
            ..Element::new("xpath-query")
        };
        *out += &all.to_indented();
    }
    Ok(code::OK)
}

/// The element given with `-X`, `-x` or `-p`.
fn input(m: &ArgMatches) -> Result<Option<Element>, Failure> {
    let file = one(m, "xml-file").or(m.get_flag("xml-pipe").then_some("-"));
    let text = one(m, "xml-text").map(|text| tool::xml_text("-X", text));
    text.or_else(|| file.map(tool::xml_file)).transpose()
}

/// The section in which an element of this name belongs.
fn section_of(element: &str) -> &'static str {
    match element {
        "primitive" | "group" | "clone" | "master" | "template" => "resources",
        "rsc_location" | "rsc_colocation" | "rsc_order" | "rsc_ticket" => "constraints",
        "node" => "nodes",
        "cluster_property_set" => "crm_config",
        "node_state" | "status" => "status",
        _ => "configuration",
    }
}

fn changes(m: &ArgMatches, access: &mut Access) -> Result<(&'static str, Vec<Edit>), Failure> {
    let is = |name: &str| m.get_flag(name);
    if is("erase") {
        return Ok(("cib_erase", vec![Edit::Erase]));
    }
    if is("bump") {
        return Ok(("cib_bump", vec![Edit::Bump]));
    }
    if let Some(expression) = one(m, "xpath") {
        return by_xpath(m, &access.cib()?, expression);
    }
    let mut xml = input(m)?.ok_or_else(no_input)?;
    let scope = one(m, "scope");
    if let (Some(section), "cib") = (scope, &*xml.name) {
        // If a whole CIB is given, use only this section.
        let half = |name: &str| xml.child(name).cloned();
        let found = match section {
            "cib" | "all" => Some(xml.clone()),
            "configuration" | "status" => half(section),
            name => half("configuration").and_then(|c| c.child(name).cloned()),
        };
        xml = found.ok_or_else(|| Failure::new(code::BAD_DATA, format!("the input has no section {section}")))?;
    }
    let whole = xml.name == "cib";
    if whole {
        check_root(&xml)?;
        // A cluster keeps its own status, whereas a file takes the given one.
        xml.children
            .retain(|half| half.name != "status" || access.path().is_some());
    }
    let section = match scope {
        Some("cib" | "all") | None => section_of(&xml.name),
        Some(section) => section,
    };
    let section = section.to_owned();
    if is("create") {
        // A section element stands for its children.
        let all = if xml.name == section { xml.children } else { vec![xml] };
        let edits = all.into_iter().map(|xml| Edit::Create {
            section: section.clone(),
            xml,
        });
        return Ok(("cib_create", edits.collect()));
    }
    if is("modify") {
        if whole {
            let root = root_attributes(&access.cib()?, &xml);
            let halves = xml.children.into_iter().map(|xml| Edit::Modify {
                section: xml.name.clone(),
                xml,
                or_create: false,
            });
            return Ok(("cib_modify", [root].into_iter().chain(halves).collect()));
        }
        let or_create = is("allow-create");
        return Ok((
            "cib_modify",
            vec![Edit::Modify {
                section,
                xml,
                or_create,
            }],
        ));
    }
    if is("replace") {
        let section = if whole { "cib".to_owned() } else { section };
        let status = xml.child("status").filter(|_| whole).map(super::file::status_edit);
        return Ok((
            "cib_replace",
            [Edit::Replace { section, xml }].into_iter().chain(status).collect(),
        ));
    }
    // As in Pacemaker, the children of the element to delete are ignored.
    xml.children.clear();
    Ok(("cib_delete", vec![Edit::Delete { section, xml }]))
}

/// Converts a patch to per-object edits, so that concurrent changes to other objects are preserved.
fn patch(m: &ArgMatches, cib: &Cib) -> Result<Vec<Edit>, Failure> {
    let difference = input(m)?.ok_or_else(no_input)?;
    let bad = |e: String| Failure::new(code::BAD_DATA, e);
    // DRBD's handler bases its decision on the configuration that it read, and retries on this exit status.
    if let Some(source) = difference.child("version").and_then(|v| v.child("source")) {
        let (seen, ours) = (Version::of(source), cib.version());
        if (seen.admin_epoch, seen.epoch) != (ours.admin_epoch, ours.epoch) {
            let text =
                format!("the patch is for version {seen}, but the CIB is at {ours}; recreate it, or use crm_diff -u");
            return Err(Failure::new(if seen < ours { code::OLDER } else { code::ERROR }, text));
        }
    }
    let mut root = cib.root().clone();
    difference::apply(&mut root, &difference).map_err(bad)?;
    // crmsh derives the ids of node attributes from the node id, which may begin with a digit.
    let configuration = root.child_mut("configuration");
    let nodes = configuration.and_then(|c| c.child_mut("nodes")).into_iter();
    for node in nodes.flat_map(|n| &mut n.children) {
        let odd = |e: &Element| e.name != "node" && e.get("id").is_some_and(|id| !is_xml_name(id));
        while let Some(part) = node.find_mut(&odd) {
            part.set("id", format!("nodes-{}", part.id()));
        }
    }
    let after = Cib::from_element(root).map_err(|e| bad(e.to_string()))?;
    if after.status() != cib.status() {
        return Err(bad(
            "the patch changes the status, but only the configuration can be patched".to_owned(),
        ));
    }
    let schema = after.root().get("validate-with");
    let schema = schema.filter(|name| Some(*name) != cib.root().get("validate-with"));
    let root = Element::new("cib").with_some("validate-with", schema);
    check_root(&root)?;
    let root = schema.map(|_| root_attributes(cib, &root));
    let objects = Draft::new(cib.clone()).edits_to(after.configuration());
    Ok(root.into_iter().chain(objects).collect())
}

/// The edit that sets attributes of the `cib` element itself, such as admin_epoch.
fn root_attributes(cib: &Cib, wanted: &Element) -> Edit {
    let mut xml = cib.root().clone();
    for (name, value) in &wanted.attributes {
        let plus = value == format!("{name}++");
        let now = xml.get(name).and_then(|v| v.parse::<u64>().ok()).unwrap_or(0);
        match plus {
            true => xml.set(name, now.saturating_add(1)),
            false => xml.set(name, value),
        }
    }
    Edit::Replace {
        section: "cib".to_owned(),
        xml,
    }
}

/// Whether another element of the configuration has the same name and attributes, as references and elements without an
/// id can. [`Edit::Delete`] could then remove the wrong one.
fn has_twin(cib: &Cib, path: &xpath::Path<'_>) -> bool {
    let [_, half, .., element] = path[..] else {
        return false;
    };
    if half.name != "configuration" || element.get("id").is_some() && share_ids(element, element) {
        return false;
    }
    let fits = |e: &&Element| e.name == element.name && element.attributes.iter().all(|(n, v)| e.get(n) == Some(v));
    cib.configuration().walk().filter(fits).count() > 1
}

/// A copy of `element` without the `unwanted` descendants, which are compared by identity.
fn without(element: &Element, unwanted: &[&Element]) -> Element {
    let is_kept = |child: &&Element| !unwanted.iter().any(|other| std::ptr::eq(*other, *child));
    let children = element.children.iter().filter(is_kept);
    Element {
        attributes: element.attributes.clone(),
        children: children.map(|child| without(child, unwanted)).collect(),
        comments: element.comments.clone(),
        ..Element::new(&element.name)
    }
}

fn by_xpath(m: &ArgMatches, cib: &Cib, expression: &str) -> Result<(&'static str, Vec<Edit>), Failure> {
    let found = xpath::find(cib.root(), expression).map_err(|e| Failure::new(code::USAGE, e))?;
    let half = |path: &xpath::Path<'_>| path.get(1).map_or("configuration", |e| &*e.name).to_owned();
    let inner = found.iter().filter(|p| p.len() > 2);
    if let Some([.., whole]) = found
        .first()
        .map(|path| &path[..])
        .filter(|_| inner.clone().next().is_none())
    {
        let name = &whole.name;
        return Err(Failure::usage(format!(
            "{expression} selects the whole {name} element; use --scope to change it"
        )));
    }
    let missing = || Failure::new(code::NO_SUCH_OBJECT, "Call failed: No such device or address");
    if m.get_flag("delete") || m.get_flag("delete-all") {
        let most = if m.get_flag("delete-all") { usize::MAX } else { 1 };
        let inner: Vec<&xpath::Path<'_>> = inner.take(most).collect();
        let (unclear, clear): (Vec<_>, Vec<_>) = inner.into_iter().partition(|p| has_twin(cib, p));
        let edits = clear.into_iter().filter_map(|p| {
            let bare = |e: &&Element| Element {
                children: Vec::new(),
                ..(*e).clone()
            };
            // Ids in the status repeat under every node, so the full path is needed.
            let way = if half(p) == "status" {
                &p[2..]
            } else {
                &p[p.len() - 1..]
            };
            let xml = way.iter().rev().map(bare).reduce(|inner, outer| outer.holding(inner))?;
            Some(Edit::Delete { section: half(p), xml })
        });
        let unwanted: Vec<&Element> = unclear.iter().filter_map(|p| p.last().copied()).collect();
        let exact = Draft::new(cib.clone()).edits_to(&without(cib.configuration(), &unwanted));
        return Ok(("cib_delete", exact.into_iter().chain(edits).collect()));
    }
    let path = inner.take(1).next().ok_or_else(missing)?;
    let there = *path.last().ok_or_else(missing)?;
    let section = half(path);
    let mut xml = input(m)?.ok_or_else(no_input)?;
    if xml.name != there.name {
        return Err(Failure::new(
            code::BAD_DATA,
            format!("{expression} selects the element {}, not {}", there.name, xml.name),
        ));
    }
    if let (None, Some(id)) = (xml.get("id"), there.get("id")) {
        xml.set("id", id);
    }
    let (call, new) = if m.get_flag("modify") {
        if xml.get("id") != there.get("id") {
            return Err(missing());
        }
        let mut new = there.clone();
        merge(&mut new, &xml);
        ("cib_modify", new)
    } else if m.get_flag("replace") {
        ("cib_replace", xml)
    } else {
        return Err(Failure::usage("-A requires -Q, -M, -R or -D"));
    };
    // An id does not identify the element: it may change, and ids in the status repeat under every node.
    let edits = match &*section {
        "status" => vec![Edit::Replace {
            xml: replaced(&path[2..], new),
            section,
        }],
        _ => Draft::new(cib.clone()).edits_to(&replaced(&path[1..], new)),
    };
    Ok((call, edits))
}

/// A copy of the first element of `path`, in which its last element is replaced with `new`.
fn replaced(path: &[&Element], new: Element) -> Element {
    path.windows(2).rev().fold(new, |inner, pair| {
        let mut outer = pair[0].clone();
        if let Some(at) = pair[0].children.iter().position(|child| std::ptr::eq(child, pair[1])) {
            outer.children[at] = inner;
        }
        outer
    })
}
