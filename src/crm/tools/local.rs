//! The agents installed on this host, and their meta-data.

use ha_base::paths;
use ha_base::time::Duration;
use ha_crm_model::agents::{MetaData, metadata};
use ha_scripts::agent::{Agent, Class, Roots, SUBSTITUTE};
use ha_scripts::unit;
use ha_sys::poll::{Want, wait};
use ha_sys::program::Program;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Most agents respond within 0.1 s. One that hangs must not block the prompt.
const PATIENCE: Duration = Duration::from_secs(20);
/// The read limit. It exceeds [`metadata::LONGEST`], above which the parser rejects the text.
const LONGEST: u64 = 256 * 1024;
/// The default terminal size.
const WIDTH: usize = 80;
const ROWS: usize = 24;

pub fn width() -> usize {
    ha_sys::terminal::size().map_or(WIDTH, |(columns, _)| columns.max(1))
}

pub fn rows() -> usize {
    ha_sys::terminal::size().map_or(ROWS, |(_, rows)| rows.max(2))
}

/// Caches the meta-data, so that each agent is queried once.
#[derive(Debug)]
pub struct Local {
    roots: Roots,
    known: RefCell<BTreeMap<String, Option<MetaData>>>,
}

impl Default for Local {
    fn default() -> Self {
        Self::new()
    }
}

impl Local {
    pub fn new() -> Self {
        let ocf = std::env::var_os("OCF_ROOT").filter(|r| !r.is_empty());
        Self {
            roots: Roots {
                ocf: ocf.map_or_else(|| PathBuf::from("/usr/lib/ocf"), PathBuf::from),
                lib: paths::lib(),
                init_d: paths::init_d(),
                resource_d: paths::resource_d(),
                stonith_plugins: paths::stonith_plugins(),
                fence_agents: paths::fence_agents(),
            },
            known: RefCell::default(),
        }
    }

    /// The ocf providers that have at least one agent.
    pub fn providers(&self) -> Vec<String> {
        let mut directories = names(&self.roots.ocf.join("resource.d"), |p| p.is_dir());
        directories.push(SUBSTITUTE.0.to_owned());
        directories.sort();
        directories.dedup();
        directories
            .into_iter()
            .filter(|p| !self.agents(Class::Ocf, Some(p)).is_empty())
            .collect()
    }

    /// The names of the agents of a class, sorted bytewise.
    pub fn agents(&self, class: Class, provider: Option<&str>) -> Vec<String> {
        let mut all = match (class, provider) {
            (Class::Ocf, Some(provider)) => names(&self.roots.ocf.join("resource.d").join(provider), is_program),
            (Class::Ocf, None) => {
                let providers = names(&self.roots.ocf.join("resource.d"), |p| p.is_dir());
                providers
                    .iter()
                    .flat_map(|p| self.agents(Class::Ocf, Some(p)))
                    .collect()
            }
            (Class::Lsb | Class::Service, _) => names(&self.roots.init_d, is_program),
            (Class::Heartbeat, _) => names(&self.roots.resource_d, is_program),
            (Class::Stonith, _) => {
                let plugins = names(&self.roots.stonith_plugins, is_program);
                let plugins = plugins.into_iter().map(|n| format!("external/{n}"));
                let agents = names(&self.roots.fence_agents, is_program);
                plugins
                    .chain(agents.into_iter().filter(|n| n.starts_with("fence_")))
                    .collect()
            }
            (Class::Systemd, _) => unit::name::services(),
        };
        let (of, substitute) = SUBSTITUTE;
        if class == Class::Ocf && provider.is_none_or(|p| p == of) && is_program(&self.roots.lib.join(substitute)) {
            all.push(substitute.to_owned());
        }
        all.retain(|n| !n.ends_with(".sh") && !n.starts_with("ocf-"));
        all.sort();
        all.dedup();
        all
    }

    /// The providers of an agent of class ocf.
    pub fn providers_of(&self, kind: &str) -> Vec<String> {
        let all = self.providers().into_iter();
        all.filter(|p| self.agents(Class::Ocf, Some(p)).iter().any(|n| n == kind))
            .collect()
    }

    /// The provider of an ocf agent that the heartbeat provider lacks.
    pub fn other_provider(&self, kind: &str) -> Option<String> {
        if is_program(&self.roots.ocf.join("resource.d/heartbeat").join(kind)) {
            return None;
        }
        let all = self.providers_of(kind);
        all.iter().find(|p| *p == "pacemaker").or(all.first()).cloned()
    }

    /// An agent's meta-data, or `None` if the agent is not installed or its output is invalid.
    pub fn meta(&self, agent: &Agent) -> Option<MetaData> {
        let name = agent.to_string();
        if let Some(known) = self.known.borrow().get(&name) {
            return known.clone();
        }
        let meta = self.check(agent);
        self.known.borrow_mut().insert(name, meta.clone());
        meta
    }

    fn check(&self, agent: &Agent) -> Option<MetaData> {
        if agent.class == Class::Systemd || agent.class == Class::Service && self.program(agent).is_none() {
            return unit::name::is_installed(&agent.name).then(|| MetaData::of_class(agent, ""));
        }
        // These devices are built in.
        if agent.class == Class::Stonith && ["meatware", "null"].contains(&&*agent.name) {
            return Some(MetaData::of_class(agent, ""));
        }
        let program = self.program(agent)?;
        if let Some(command) = self.describer(agent) {
            return MetaData::parse(&output(command)?).ok();
        }
        if agent.class == Class::Stonith {
            let mut command = Command::new(&program);
            command.arg("getinfo-xml");
            return MetaData::of_plugin(&agent.name, &output(command)?).ok();
        }
        let mut text = Vec::new();
        let file = std::fs::File::open(&program).ok()?;
        file.take(LONGEST).read_to_end(&mut text).ok()?;
        Some(MetaData::of_class(agent, &String::from_utf8_lossy(&text)))
    }

    /// An agent's meta-data as XML: the agent's own document if it has one, and otherwise a generated one.
    pub fn meta_xml(&self, agent: &Agent) -> Option<String> {
        let Some(command) = self.describer(agent) else {
            return Some(self.meta(agent)?.to_xml());
        };
        let text = output(command)?;
        MetaData::parse(&text).ok()?;
        Some(format!("{}\n", metadata::document(&text).ok()?))
    }

    /// The command that makes an OCF agent or a fence agent print its meta-data.
    fn describer(&self, agent: &Agent) -> Option<Command> {
        let mut command = Command::new(self.program(agent)?);
        match agent.class {
            Class::Ocf => command
                .arg("meta-data")
                .env("OCF_ROOT", &self.roots.ocf)
                .env("OCF_RA_VERSION_MAJOR", "1")
                .env("OCF_RA_VERSION_MINOR", "1")
                .env("OCF_RESOURCE_TYPE", &agent.name)
                .env("OCF_RESOURCE_INSTANCE", &agent.name)
                .envs(agent.provider.iter().map(|name| ("OCF_RESOURCE_PROVIDER", name))),
            Class::Stonith if !agent.name.starts_with("external/") => command.args(["-o", "metadata"]),
            Class::Stonith | Class::Lsb | Class::Heartbeat | Class::Service | Class::Systemd => return None,
        };
        Some(command)
    }

    pub(super) fn program(&self, agent: &Agent) -> Option<PathBuf> {
        agent.places(&self.roots).into_iter().find(|p| is_program(p))
    }
}

/// The directory entries that satisfy `wanted`, excluding dot files.
fn names(directory: &Path, wanted: impl Fn(&Path) -> bool) -> Vec<String> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let mut all: Vec<String> = entries
        .filter(|e| wanted(&e.path()))
        .filter_map(|e| e.file_name().into_string().ok())
        .filter(|n| !n.starts_with('.'))
        .collect();
    all.sort();
    all
}

fn is_program(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|m| m.is_file() && m.permissions().mode() & 0o111 != 0)
}

/// The output that a program writes before it exits or times out.
pub(super) fn output(mut command: Command) -> Option<String> {
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .process_group(0);
    let mut child = command.spawn().ok()?;
    let pipe = child.stdout.take()?;
    let mut program = Program::own(child).ok()?;
    let reader = std::thread::spawn(move || {
        let mut text = Vec::new();
        let _ = pipe.take(LONGEST).read_to_end(&mut text);
        text
    });
    let until = ha_sys::now() + PATIENCE;
    while program.ended(true).is_none() {
        if ha_sys::now() >= until {
            program.kill();
        }
        let next = until.max(ha_sys::now() + Duration::from_millis(100));
        let _ = wait(&[Want::read(program.fd())], next);
    }
    // Any leftover processes were killed with the group, so the pipe is closed.
    let text = reader.join().ok()?;
    Some(String::from_utf8_lossy(&text).into_owned())
}
