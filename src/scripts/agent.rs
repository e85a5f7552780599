//! Agent names (class, provider and type), and the paths at which their programs may be installed.

use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

/// An agent's calling convention.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Class {
    Ocf,
    /// An init.d script.
    Lsb,
    /// A resource.d script, as used by haresources. The parameters 1, 2, … precede the operation.
    Heartbeat,
    Stonith,
    Systemd,
    /// The systemd unit with that name, or else the init.d script.
    Service,
}

impl Class {
    pub const ALL: [Self; 6] = [
        Self::Ocf,
        Self::Lsb,
        Self::Heartbeat,
        Self::Stonith,
        Self::Systemd,
        Self::Service,
    ];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Ocf => "ocf",
            Self::Lsb => "lsb",
            Self::Heartbeat => "heartbeat",
            Self::Stonith => "stonith",
            Self::Systemd => "systemd",
            Self::Service => "service",
        }
    }

    pub fn parse(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|c| c.as_str() == word)
    }
}

impl fmt::Display for Class {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The provider of an `ocf` agent that names none.
pub const FIRST_PROVIDER: &str = ha_conf::call::FIRST_PROVIDER;

/// An agent's name. Each part is a path component, never a path.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Agent {
    pub class: Class,
    /// Only for class `ocf`.
    pub provider: Option<String>,
    pub name: String,
}

/// An invalid agent name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BadAgent(String);

impl fmt::Display for BadAgent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for BadAgent {}

impl Agent {
    /// Builds the name from a primitive's `class`, `provider` and `type` attributes.
    pub fn new(class: &str, provider: Option<&str>, name: &str) -> Result<Self, BadAgent> {
        let shown = || match provider {
            Some(provider) => format!("{class}:{provider}:{name}"),
            None => format!("{class}:{name}"),
        };
        let bad = |why: String| Err(BadAgent(format!("agent {}: {why}", shown().escape_debug())));
        let Some(class) = Class::parse(class) else {
            let classes: Vec<&str> = Class::ALL.iter().map(|c| c.as_str()).collect();
            return bad(format!("no such class (expected one of {})", classes.join(", ")));
        };
        let provider = provider.filter(|p| !p.is_empty());
        let provider = match (class, provider) {
            (Class::Ocf, provider) => Some(provider.unwrap_or(FIRST_PROVIDER)),
            (_, None) => None,
            (_, Some(_)) => return bad(format!("class {class} has no providers")),
        };
        // `external/ssh` is a valid name despite the slash.
        let file = match class {
            Class::Stonith => name.strip_prefix("external/").unwrap_or(name),
            _ => name,
        };
        for part in provider.into_iter().chain([file]) {
            if !is_file_name(part) {
                return bad(format!("\"{}\" is not the name of a file", part.escape_debug()));
            }
        }
        Ok(Self {
            class,
            provider: provider.map(str::to_owned),
            name: name.to_owned(),
        })
    }

    /// The candidate paths, in search order. Empty for a systemd unit, `meatware` and `null`.
    pub fn places(&self, roots: &Roots) -> Vec<PathBuf> {
        let in_each = |directories: &[&Path]| directories.iter().map(|f| f.join(&self.name)).collect();
        match self.class {
            Class::Ocf => {
                let provider = self.provider.as_deref().unwrap_or(FIRST_PROVIDER);
                let installed = roots.ocf.join("resource.d").join(provider);
                match (provider, &*self.name) {
                    SUBSTITUTE => in_each(&[&installed, &roots.lib]),
                    _ => in_each(&[&installed]),
                }
            }
            Class::Lsb | Class::Service => in_each(&[&roots.init_d]),
            Class::Heartbeat => in_each(&[&roots.resource_d, &roots.init_d]),
            Class::Stonith => match self.name.strip_prefix("external/") {
                Some(plugin) => vec![roots.stonith_plugins.join(plugin)],
                None if self.name.starts_with("fence_") => in_each(&[&roots.fence_agents]),
                None => Vec::new(),
            },
            Class::Systemd => Vec::new(),
        }
    }
}

/// The provider and name of the agent that we supply where it is not installed. Debian packages it with Pacemaker's daemons.
pub const SUBSTITUTE: (&str, &str) = ("pacemaker", "controld");

/// The agent directories on this host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Roots {
    /// `/usr/lib/ocf`
    pub ocf: PathBuf,
    /// The directory of the [`SUBSTITUTE`].
    pub lib: PathBuf,
    pub init_d: PathBuf,
    pub resource_d: PathBuf,
    pub stonith_plugins: PathBuf,
    pub fence_agents: PathBuf,
}

fn is_file_name(name: &str) -> bool {
    let odd = |c: char| c == '/' || c == ':' || c.is_whitespace() || c.is_control();
    !name.is_empty() && name.len() <= 255 && !name.starts_with(['.', '-']) && !name.contains(odd)
}

/// Parses `ocf:heartbeat:IPaddr2`, `ocf::heartbeat:IPaddr2`, `ocf:Dummy`, `lsb:apache2` or `stonith:external/ssh`. The
/// class defaults to `ocf`.
impl FromStr for Agent {
    type Err = BadAgent;
    fn from_str(text: &str) -> Result<Self, BadAgent> {
        let text = text.trim();
        let (class, rest) = match text.split_once(':') {
            Some((class, rest)) if Class::parse(class).is_some() => (class, rest),
            // `heartbeat:IPaddr2` has class heartbeat, whereas `linbit:drbd` can only have class ocf.
            Some(_) | None => ("ocf", text),
        };
        let rest = rest.strip_prefix(':').unwrap_or(rest);
        match rest.split_once(':') {
            Some((provider, name)) => Self::new(class, Some(provider), name),
            None => Self::new(class, None, rest),
        }
    }
}

impl fmt::Display for Agent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.provider {
            Some(provider) => write!(f, "{}:{provider}:{}", self.class, self.name),
            None => write!(f, "{}:{}", self.class, self.name),
        }
    }
}

/// The prefix of an agent's exit reason. The last such line is used.
pub const REASON: &str = "ocf-exit-reason:";

/// The supported version of the OCF interface.
const VERSION: [(&str, &str); 2] = [("OCF_RA_VERSION_MAJOR", "1"), ("OCF_RA_VERSION_MINOR", "1")];

/// The variables that an OCF agent always gets, even for `meta-data`.
pub fn of_agent(agent: &Agent, instance: &str) -> Vec<(String, String)> {
    let mut env: Vec<(String, String)> = VERSION.map(|(n, v)| (n.to_owned(), v.to_owned())).into();
    let mut set = |name: &str, value: &str| env.push((name.to_owned(), value.to_owned()));
    set("OCF_RESOURCE_INSTANCE", instance);
    set("OCF_RESOURCE_TYPE", &agent.name);
    set("OCF_RESOURCE_PROVIDER", agent.provider.as_deref().unwrap_or(""));
    set("OCF_EXIT_REASON_PREFIX", REASON);
    set("OCF_OUTPUT_FORMAT", "text");
    env
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn names_of_agents() {
        #[rustfmt::skip]
        let table: &[(&str, Option<&str>)] = &[
            // input                    parsed as
            ("ocf:heartbeat:IPaddr2",   Some("ocf:heartbeat:IPaddr2")),
            ("ocf::heartbeat:IPaddr2",  Some("ocf:heartbeat:IPaddr2")),
            ("ocf:Dummy",               Some("ocf:heartbeat:Dummy")),
            ("Dummy",                   Some("ocf:heartbeat:Dummy")),
            ("linbit:drbd",             Some("ocf:linbit:drbd")),
            ("heartbeat:IPaddr2",       Some("heartbeat:IPaddr2")),
            ("heartbeat::IPaddr",       Some("heartbeat:IPaddr")),
            ("lsb:apache2",             Some("lsb:apache2")),
            ("systemd:nginx@a.service", Some("systemd:nginx@a.service")),
            ("service:nginx",           Some("service:nginx")),
            ("stonith:external/ssh",    Some("stonith:external/ssh")),
            ("stonith:fence_ipmilan",   Some("stonith:fence_ipmilan")),
            ("stonith:null",            Some("stonith:null")),
            ("lsb:heartbeat:x",         None),
            ("lsb:../x",                None),
            ("lsb:a/b",                 None),
            ("lsb:",                    None),
            ("lsb:-x",                  None),
            ("ocf:../x:y",              None),
            ("ocf:a:b:c",               None),
            ("stonith:external/../x",   None),
            ("stonith:external/",       None),
            ("stonith:x/y",             None),
            ("",                        None),
            ("a b",                     None),
        ];
        for (written, read) in table {
            let got = written.parse::<Agent>().map(|a| a.to_string());
            assert_eq!(got.as_deref().ok(), *read, "{written}: {got:?}");
        }
        assert!(
            Agent::new("upstart", None, "x")
                .unwrap_err()
                .to_string()
                .contains("no such class")
        );
        assert!(Agent::new("lsb", Some(""), "x").is_ok(), "an empty provider is none");
    }

    #[test]
    fn places_of_agents() {
        let roots = Roots {
            ocf: "/ocf".into(),
            lib: "/lib".into(),
            init_d: "/init.d".into(),
            resource_d: "/resource.d".into(),
            stonith_plugins: "/external".into(),
            fence_agents: "/sbin".into(),
        };
        #[rustfmt::skip]
        let table: &[(&str, &[&str])] = &[
            ("ocf:pacemaker:Dummy",   &["/ocf/resource.d/pacemaker/Dummy"]),
            ("ocf:pacemaker:controld", &["/ocf/resource.d/pacemaker/controld", "/lib/controld"]),
            ("lsb:apache2",           &["/init.d/apache2"]),
            ("service:apache2",       &["/init.d/apache2"]),
            ("heartbeat:IPaddr",      &["/resource.d/IPaddr", "/init.d/IPaddr"]),
            ("stonith:external/ssh",  &["/external/ssh"]),
            ("stonith:fence_virt",    &["/sbin/fence_virt"]),
            ("stonith:null",          &[]),
            ("systemd:nginx",         &[]),
        ];
        for (agent, places) in table {
            let got = agent.parse::<Agent>().unwrap().places(&roots);
            let want: Vec<PathBuf> = places.iter().map(PathBuf::from).collect();
            assert_eq!(got, want, "{agent}");
        }
    }

    proptest! {
        #[test]
        fn an_accepted_name_is_not_a_path_and_round_trips(text in "(ocf|lsb|stonith|external|[a-z./:-]){1,8}") {
            if let Ok(agent) = text.parse::<Agent>() {
                prop_assert_eq!(agent.to_string().parse::<Agent>().unwrap(), agent.clone());
                let name = agent.name.strip_prefix("external/").unwrap_or(&agent.name);
                prop_assert!(!name.contains('/') && !name.starts_with('.'));
            }
        }
    }
}
