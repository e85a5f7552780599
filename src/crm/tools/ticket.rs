//! crm_ticket: shows, grants and revokes this site's tickets. booth(8) also calls it.

use super::client::Access;
use super::tool::{self, Failure, Outcome, flag, one, several, value, verbose};
use clap::{ArgGroup, ArgMatches, Command};
use ha_base::text;
use ha_crm_model::cib::words::truth;
use ha_crm_model::cib::{Cib, Edit, Element};
use ha_crm_model::protocol::code;
use std::fmt::Write;

const COMMANDS: [&str; 13] = [
    "info",
    "details",
    "raw",
    "query-xml",
    "constraints",
    "grant",
    "revoke",
    "standby",
    "activate",
    "get-attr",
    "set-attr",
    "delete-attr",
    "cleanup",
];
/// The exit status for a refused action that could start a resource at two sites, or stop it.
const REFUSED: u8 = 4;

fn command() -> Command {
    Command::new("crm_ticket")
        .override_usage("crm_ticket ACTION [OPTIONS]")
        .about("Show, grant or revoke this site's tickets")
        .arg(flag("info", 'l', "Show which tickets are granted"))
        .arg(flag("details", 'L', "Like -l, with all attributes"))
        .arg(flag("raw", 'w', "List the ticket names"))
        .arg(flag("query-xml", 'q', "Print the tickets as XML"))
        .arg(flag(
            "constraints",
            'c',
            "Print the constraints that depend on the tickets, as XML",
        ))
        .arg(flag("grant", 'g', "Grant the ticket to this site; requires -f"))
        .arg(flag("revoke", 'r', "Revoke the ticket from this site; requires -f"))
        .arg(flag(
            "standby",
            's',
            "Put the ticket in standby: stop or demote its resources, but keep it granted",
        ))
        .arg(flag("activate", 'a', "Take the ticket out of standby"))
        .arg(value("get-attr", 'G', "NAME", "Print a ticket attribute"))
        // booth sets its attributes in the same call that grants or revokes.
        .arg(several(
            "set-attr",
            'S',
            "NAME",
            "Set a ticket attribute to -v; can be repeated, and combined with -g or -r",
        ))
        .arg(value("delete-attr", 'D', "NAME", "Delete a ticket attribute"))
        .arg(flag(
            "cleanup",
            'C',
            "Delete the ticket's state; requires -f if it is granted",
        ))
        .arg(value("ticket", 't', "TICKET", "Select a ticket"))
        .arg(several("attr-value", 'v', "VALUE", "Give the value for each -S"))
        .arg(value(
            "default",
            'd',
            "VALUE",
            "With -G, print VALUE if the attribute is not set",
        ))
        .arg(flag("force", 'f', "Confirm a dangerous action"))
        .arg(value("set-name", 'n', "ID", "Ignored; accepted for compatibility"))
        .arg(value("nvpair", 'i', "ID", "Ignored; accepted for compatibility"))
        .arg(flag("quiet", 'Q', "Ignored; accepted for compatibility"))
        .arg(verbose())
        .group(
            ArgGroup::new("command-group")
                .args(COMMANDS)
                .required(true)
                .multiple(true),
        )
        .group(ArgGroup::new("one").args(COMMANDS.into_iter().filter(|d| *d != "set-attr")))
}

pub fn run(args: &[String], mut access: Access) -> Outcome {
    tool::run(command(), args, |m, out| ticket(m, &mut access, &mut out.text))
}

fn states(cib: &Cib) -> impl Iterator<Item = &Element> {
    let all = cib.status().child("tickets");
    all.into_iter().flat_map(|t| t.children_named("ticket_state"))
}

fn constraints<'a>(cib: &'a Cib, ticket: Option<&'a str>) -> impl Iterator<Item = &'a Element> {
    let all = cib.section("constraints").into_iter().flat_map(|s| s.walk());
    all.filter(move |c| c.name == "rsc_ticket" && ticket.is_none_or(|t| c.get("ticket") == Some(t)))
}

/// The tickets in the status or named by a constraint, without duplicates and in CIB order.
fn known(cib: &Cib) -> Vec<Element> {
    let mut all: Vec<Element> = states(cib).cloned().collect();
    for name in constraints(cib, None).filter_map(|c| c.get("ticket")) {
        if !all.iter().any(|t| t.id() == name) {
            all.push(Element::new("ticket_state").with("id", name));
        }
    }
    all
}

fn is(ticket: &Element, what: &str) -> bool {
    ticket.get(what).and_then(truth).unwrap_or(false)
}

fn last_granted(value: &str) -> String {
    value
        .parse()
        .map_or_else(|_| value.to_owned(), ha_sys::clock::local_date)
}

/// The ticket's name, a tab and its state, as printed by Pacemaker's crm_ticket.
fn line(ticket: &Element, details: bool) -> String {
    let right = if is(ticket, "granted") { "granted" } else { "revoked" };
    let standby = if is(ticket, "standby") { "[standby]" } else { "" };
    let mut out = format!("{}\t{right} {standby:<9}", ticket.id());
    let shown = |(name, value): (&str, &str)| match name {
        "last-granted" => format!("last-granted='{}'", last_granted(value)),
        name => format!("{name}={value}"),
    };
    let mut attributes = ticket.attributes.iter().filter(|(n, _)| *n != "id");
    if details {
        let all: Vec<String> = attributes.map(shown).collect();
        if !all.is_empty() {
            let _ = write!(out, " ({})", all.join(", "));
        }
    } else if let Some(granted) = attributes.find(|(n, _)| *n == "last-granted") {
        let _ = write!(out, " {}", shown(granted));
    }
    out + "\n"
}

fn ticket(m: &ArgMatches, access: &mut Access, out: &mut String) -> Result<u8, Failure> {
    let is_asked = |name: &str| m.get_flag(name);
    let cib = access.cib()?;
    let name = one(m, "ticket");
    if is_asked("constraints") {
        let text: String = constraints(&cib, name).map(Element::to_indented).collect();
        if text.is_empty() {
            return Err(Failure::new(code::NO_SUCH_OBJECT, "no constraint refers to a ticket"));
        }
        let _ = write!(out, "Constraints XML:\n\n{text}");
        return Ok(code::OK);
    }
    let shows = ["info", "details", "raw", "query-xml"]
        .into_iter()
        .find(|d| is_asked(d));
    if let Some(how) = shows {
        let mut all = known(&cib);
        if let Some(name) = name {
            all.retain(|t| t.id() == name);
            if all.is_empty() {
                return Err(Failure::new(code::NO_SUCH_OBJECT, format!("No such ticket '{name}'")));
            }
        }
        match how {
            "raw" => out.extend(all.iter().map(|t| format!("{}\n", t.id()))),
            "query-xml" => {
                *out += "State XML:\n\n";
                match name {
                    Some(_) => out.extend(all.iter().map(Element::to_indented)),
                    None => *out += &cib.status().child("tickets").cloned().unwrap_or_default().to_indented(),
                }
            }
            _ => out.extend(
                all.iter()
                    .map(|t| format!("{}\n", text::line(line(t, how == "details").trim_end_matches('\n')))),
            ),
        }
        return Ok(code::OK);
    }
    let name = name.ok_or_else(|| Failure::usage("Must supply ticket ID with -t"))?;
    let before = states(&cib).find(|t| t.id() == name);
    if let Some(attribute) = one(m, "get-attr") {
        let found = before.and_then(|t| t.get(attribute)).or(one(m, "default"));
        return match found {
            Some(value) => {
                let _ = writeln!(out, "{value}");
                Ok(code::OK)
            }
            None => Ok(code::NO_SUCH_OBJECT),
        };
    }
    if is_asked("cleanup") {
        if before.is_some_and(|t| is(t, "granted")) && !is_asked("force") {
            return Err(refused(out, &revokes(name)));
        }
        if before.is_none() && !is_asked("force") {
            return Err(Failure::new(code::NO_SUCH_OBJECT, format!("No such ticket '{name}'")));
        }
        if before.is_some() {
            let path = Element::new("tickets").holding(Element::new("ticket_state").with("id", name));
            access.apply(&[Edit::Delete {
                section: "status".to_owned(),
                xml: path,
            }])?;
        }
        let _ = writeln!(out, "Cleaned up {name}");
        return Ok(code::OK);
    }
    let mut after = before
        .cloned()
        .unwrap_or_else(|| Element::new("ticket_state").with("id", name));
    if is_asked("grant") {
        after.set("granted", "true");
    } else if is_asked("revoke") {
        after.set("granted", "false");
    } else if is_asked("standby") {
        after.set("standby", "true");
    } else if is_asked("activate") {
        after.set("standby", "false");
    } else if let Some(attribute) = one(m, "delete-attr") {
        after.unset(own(attribute)?);
    }
    let all = |name: &str| m.get_many::<String>(name).into_iter().flatten();
    if all("attr-value").count() < all("set-attr").count() {
        return Err(Failure::usage("Must supply attribute value with -v for -S"));
    }
    for (attribute, value) in all("set-attr").zip(all("attr-value")) {
        after.set(own(attribute)?, value);
    }
    let held = before.is_some_and(|t| is(t, "granted"));
    match (held, is(&after, "granted")) {
        (false, true) if !is_asked("force") => return Err(refused(out, &grants(name))),
        (true, false) if !is_asked("force") => return Err(refused(out, &revokes(name))),
        _ if is_asked("revoke") && !is_asked("force") => return Err(refused(out, &revokes(name))),
        (false, true) => after.set("last-granted", ha_sys::wall().0),
        (true, _) | (false, false) => {}
    }
    let section = "status".to_owned();
    let edit = match before {
        Some(_) => Edit::Replace { section, xml: after },
        None => Edit::Modify {
            section,
            xml: Element::new("tickets").holding(after),
            or_create: true,
        },
    };
    access.apply(&[edit])?;
    Ok(code::OK)
}

/// Validates the name of a modifiable attribute. `id` is reserved for the ticket's name.
fn own(attribute: &str) -> Result<&str, Failure> {
    match attribute != "id" && ha_crm_model::cib::schema::is_xml_name(attribute) {
        true => Ok(attribute),
        false => Err(Failure::usage(format!("invalid attribute name \"{attribute}\""))),
    }
}

/// The reason goes to standard output, as in Pacemaker's crm_ticket.
fn refused(out: &mut String, why: &str) -> Failure {
    let _ = writeln!(out, "{why}");
    Failure::new(REFUSED, "Ticket modification not allowed")
}

fn grants(name: &str) -> String {
    format!(
        "This command cannot help you verify whether '{name}' has been already granted elsewhere.\nIf you really want to grant \
         '{name}' to this site now, and you know what you are doing,\nplease specify --force."
    )
}

fn revokes(name: &str) -> String {
    format!(
        "Revoking '{name}' can trigger the specified 'loss-policy'(s) relating to '{name}'.\n\nYou can check that \
         with:\ncrm_ticket --ticket {name} --constraints\n\nOtherwise before revoking '{name}', you may want to make '{name}' \
         standby with:\ncrm_ticket --ticket {name} --standby\n\nIf you really want to revoke '{name}' from this site now, and \
         you know what you are doing,\nplease specify --force."
    )
}
