//! crm_verify: checks whether a configuration is usable.

use super::client::Access;
use super::tool::{self, Failure, Outcome, flag, one, value, verbose};
use clap::{ArgMatches, Command};
use ha_crm_model::cib::schema::{self, Fault};
use ha_crm_model::cib::{Cib, Element, xml};
use ha_crm_model::language::values;
use ha_crm_model::policy::plan::plan;
use ha_crm_model::policy::{ambiguity, properties};
use ha_crm_model::protocol::code;
use ha_crm_model::status::view::View;
use ha_crm_model::status::warnings::warnings;
use std::fmt::Write;

fn decoded(name: &str, bytes: &[u8]) -> Result<String, Failure> {
    xml::decode(bytes).map_err(|e| Failure::new(code::INVALID, format!("{name}: {e}")))
}

fn command() -> Command {
    Command::new("crm_verify")
        .about("Check a cluster configuration for errors")
        .group(
            clap::ArgGroup::new("source")
                .args(["live-check", "xml-file", "xml-pipe", "xml-text"])
                .multiple(false),
        )
        .arg(flag("live-check", 'L', "Check the running cluster's configuration"))
        .arg(value("xml-file", 'x', "FILE", "Check the configuration in FILE"))
        .arg(flag("xml-pipe", 'p', "Check the configuration on standard input"))
        .arg(value("xml-text", 'X', "XML", "Check the configuration in this string"))
        .arg(value("save-xml", 'S', "FILE", "Write the checked CIB to FILE"))
        .args(super::output::options())
        .arg(verbose())
}

/// The problems found, as they are printed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Findings {
    /// Schema violations, with their line numbers.
    pub faults: Vec<Fault>,
    /// Errors that make the configuration unusable.
    pub errors: Vec<(&'static str, String)>,
    pub warnings: Vec<(&'static str, String)>,
}

impl Findings {
    pub fn is_valid(&self) -> bool {
        self.faults.is_empty() && self.errors.is_empty()
    }
}

/// Whether this is a known schema name. Our schema accepts whatever any of them accepts.
pub(super) fn is_schema(name: &str) -> bool {
    let number = |n: &str| !n.is_empty() && n.bytes().all(|b| b.is_ascii_digit());
    let version = name.strip_prefix("pacemaker-").and_then(|v| v.split_once('.'));
    matches!(name, "none" | "pacemaker-next" | "transitional-0.6")
        || version.is_some_and(|(a, b)| ["0", "1", "2", "3", "4"].contains(&a) && number(b))
}

/// All problems in a CIB.
pub fn findings(cib: &Cib, view: &View<'_>) -> Findings {
    let mut out = Findings {
        faults: schema::check(cib),
        ..Findings::default()
    };
    let schema = cib.root().get("validate-with").unwrap_or("none");
    if !is_schema(schema) {
        let text = format!("validate-with={schema}: unknown schema (expected e.g. pacemaker-3.9)");
        out.errors.push(("validate_xml", text));
    }
    let settings = &view.input.settings;
    out.errors.extend(properties::faults(cib, settings.now));
    // Cluster properties were reported above, in Pacemaker's wording.
    let others = cib.configuration().children.iter().filter(|s| s.name != "crm_config");
    for (owner, what) in others.flat_map(values::faults) {
        out.errors.push(("unpack_resources", format!("{owner}: {what}")));
    }
    if settings.fencing && !settings.can_fence {
        let texts = [
            "Resource start-up disabled since no STONITH resources have been defined",
            "Either configure some or disable STONITH with the stonith-enabled option",
            "NOTE: Clusters with shared data need STONITH to ensure data integrity",
        ];
        out.errors.extend(texts.map(|t| ("unpack_resources", t.to_owned())));
    }
    // A plan for an invalid CIB would be meaningless.
    if out.faults.is_empty() {
        let plan = plan(&view.input, &view.state);
        out.warnings
            .extend(plan.complaints.into_iter().map(|c| ("unpack_constraints", c)));
        for (_, node) in view.members().filter(|(_, n)| n.unclean && n.seen) {
            let text = format!("Node {} is unclean: {}", node.uname, node.lost);
            out.warnings.push(("determine_online_status", text));
        }
    }
    out
}

pub fn run(args: &[String], access: Access) -> Outcome {
    // Findings are diagnostics, so they go to standard error.
    tool::run(command(), args, |matches, out| {
        check(matches, access, &mut out.warnings)
    })
}

fn check(matches: &ArgMatches, mut access: Access, err: &mut String) -> Result<u8, Failure> {
    let parse = |name: &str, text: &str| {
        let bad = |e| Failure::new(code::INVALID, format!("{name}: {e}"));
        Cib::from_element(Element::parse(text).map_err(bad)?).map_err(bad)
    };
    let (name, cib) = if matches.get_flag("live-check") {
        let cib = access.cib()?;
        (
            access
                .path()
                .map_or("the cluster".to_owned(), |p| p.display().to_string()),
            cib,
        )
    } else if let Some(file) = one(matches, "xml-file") {
        let unreadable = |e| Failure::new(code::ERROR, format!("Couldn't parse input file: {file}: {e}"));
        let bytes = tool::read(file.as_ref()).map_err(unreadable)?;
        (file.to_owned(), parse(file, &decoded(file, &bytes)?)?)
    } else if matches.get_flag("xml-pipe") {
        let unreadable = |e| Failure::new(code::ERROR, format!("standard input: {e}"));
        let bytes = tool::read("-".as_ref()).map_err(unreadable)?;
        let name = "standard input";
        (name.to_owned(), parse(name, &decoded(name, &bytes)?)?)
    } else if let Some(text) = one(matches, "xml-text") {
        ("-X".to_owned(), parse("-X", text)?)
    } else {
        let text = "No configuration source specified.  Use --help for usage information.";
        return Err(Failure::new(code::ERROR, text));
    };
    if let Some(file) = one(matches, "save-xml") {
        let unwritable = |e| Failure::new(code::IO, format!("{file}: {e}"));
        std::fs::write(file, cib.root().to_indented()).map_err(unwritable)?;
    }
    let view = tool::view(&cib);
    let found = findings(&cib, &view);
    for fault in &found.faults {
        let _ = writeln!(err, "{name}:{fault}");
    }
    // A file does not show whether its cluster has a witness.
    let is_live = matches.get_flag("live-check") && access.path().is_none();
    let of_cluster = if is_live { warnings(&view) } else { Vec::new() };
    // These do not affect the exit status, because Pacemaker accepts such a configuration.
    for text in ambiguity::warnings(cib.configuration())
        .into_iter()
        .chain(crate::storage::warnings(&view))
        .chain(of_cluster)
    {
        let _ = writeln!(err, "crm_verify: warning: {text}");
    }
    if matches.get_count("verbose") > 0 {
        for (level, all) in [("error", &found.errors), ("warning", &found.warnings)] {
            for (what, text) in all {
                let _ = writeln!(err, "({what}) \t{level}: {text}");
            }
        }
    }
    let text = match (found.is_valid(), found.warnings.is_empty()) {
        (true, true) => return Ok(code::OK),
        (true, false) => "Warnings found during check: config may not be valid",
        (false, _) => "Errors found during check: config not valid",
    };
    let more = match matches.get_count("verbose") {
        0 => "\n-V may provide more details",
        _ => "",
    };
    Err(Failure::new(code::INVALID, format!("{text}{more}")))
}
