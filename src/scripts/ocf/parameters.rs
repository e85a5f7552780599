//! Compares the parameters of an `OCF::…` resource with those that its agent declares.

use super::{META_DATA_LIMIT, find, instance};
use crate::environment::{OCF_ROOT, SAFE_PATH};
use crate::job::Finding;
use crate::runner::{Program, run_program};
use ha_base::spelling::meant;
use ha_conf::ResourceSpec;
use ha_conf::call::{self, With};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const LONGEST_META_DATA: usize = 1 << 20;

/// The meta-data of the agents that have been queried.
#[derive(Debug, Default)]
pub struct Declarations(BTreeMap<PathBuf, String>);

impl Declarations {
    /// Finds nothing if the agent is missing or its meta-data is invalid.
    pub fn check(&mut self, resource: &ResourceSpec) -> Option<Vec<Finding>> {
        let call = call::parse(&resource.args).ok()?;
        let agent = find(Path::new(OCF_ROOT), &call).ok()?;
        let given = match &call.with {
            With::Parameters(pairs) => pairs.clone(),
            With::Instance(name) => instance(&call.agent, name).ok()?,
        };
        let xml = self.0.entry(agent.path).or_insert_with_key(|path| meta_data(path));
        compare(xml, &given.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>())
    }
}

fn meta_data(agent: &Path) -> String {
    let env = [("PATH", SAFE_PATH), ("OCF_ROOT", OCF_ROOT)];
    let program = Program {
        title: format!("{} meta-data", agent.display()),
        path: agent.to_owned(),
        args: vec!["meta-data".to_owned()],
        env: env.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
        limit: META_DATA_LIMIT,
        quiet: true,
        keep: LONGEST_META_DATA,
        ..Program::default()
    };
    run_program(program).output
}

/// Many agents read more than they declare, so an unknown name is reported only if it resembles a known one.
fn compare(xml: &str, given: &[&str]) -> Option<Vec<Finding>> {
    const END: &str = "</resource-agent>";
    let xml = xml.get(xml.find("<resource-agent")?..xml.rfind(END)? + END.len())?;
    let document = roxmltree::Document::parse(xml).ok()?;
    let declared = || document.descendants().filter(|node| node.has_tag_name("parameter"));
    let names: Vec<&str> = declared().filter_map(|node| node.attribute("name")).collect();
    let omitted = || names.iter().copied().filter(|name| !given.contains(name));
    let misspelt = given.iter().filter(|name| !names.contains(name)).filter_map(|name| {
        let right = meant(name, omitted())?;
        Some(Finding::Advice(format!(
            "its agent has no parameter {name}; did you mean {right}?"
        )))
    });
    let is_required = |node: &roxmltree::Node<'_, '_>| {
        let has_default = node
            .children()
            .any(|c| c.attribute("default").is_some_and(|d| !d.is_empty()));
        matches!(node.attribute("required"), Some("1" | "true")) && !has_default
    };
    let required = declared().filter(is_required).filter_map(|node| node.attribute("name"));
    let missing = required.filter(|name| !given.contains(name));
    let missing = missing.map(|name| Finding::CannotStart(format!("its agent requires the parameter {name}")));
    Some(misspelt.chain(missing).collect())
}
