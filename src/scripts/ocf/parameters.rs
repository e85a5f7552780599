//! Compares the parameters of an `OCF::…` resource with those that its agent declares.

use super::{META_DATA_LIMIT, find, instance};
use crate::environment::{OCF_ROOT, SAFE_PATH};
use crate::job::Finding;
use crate::runner::{Program, run_program};
use ha_base::spelling::meant;
use ha_conf::ResourceSpec;
use ha_conf::call::{self, Declared, With};
use std::path::{Path, PathBuf};

const LONGEST_META_DATA: usize = 1 << 20;

/// The parameters of the agents that have been queried.
#[derive(Debug, Default)]
pub struct Declarations(Vec<(PathBuf, Vec<Declared>)>);

impl Declarations {
    /// Finds nothing if the agent is missing.
    pub fn check(&mut self, resource: &ResourceSpec) -> Option<Vec<Finding>> {
        let call = call::parse(&resource.args).ok()?;
        let agent = find(Path::new(OCF_ROOT), &call).ok()?;
        let given = match &call.with {
            With::Parameters(pairs) => pairs.clone(),
            With::Instance(name) => instance(&call.agent, name).ok()?,
        };
        if self.0.iter().all(|(path, _)| *path != agent.path) {
            self.0.push((agent.path.clone(), query(&agent.path)));
        }
        let (_, declared) = self.0.iter().find(|(path, _)| *path == agent.path)?;
        Some(compare(
            declared,
            &given.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>(),
        ))
    }
}

fn query(agent: &Path) -> Vec<Declared> {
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
    call::declared_parameters(&run_program(program).output)
}

/// Many agents read more than they declare, so an unknown name is reported only if it resembles a known one.
fn compare(declared: &[Declared], given: &[&str]) -> Vec<Finding> {
    let omitted = || declared.iter().filter(|parameter| !given.contains(&&*parameter.name));
    let unknown = given
        .iter()
        .filter(|name| declared.iter().all(|parameter| parameter.name != **name));
    let misspelt = unknown.filter_map(|name| {
        let right = meant(name, omitted().map(|parameter| &*parameter.name))?;
        Some(Finding::Advice(format!(
            "its agent has no parameter {name}; did you mean {right}?"
        )))
    });
    let missing = omitted().filter(|parameter| parameter.is_needed);
    let missing = missing.map(|p| Finding::CannotStart(format!("its agent requires the parameter {}", p.name)));
    misspelt.chain(missing).collect()
}
