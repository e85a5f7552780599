//! corosync's nodes and timers, from corosync.conf or from the running daemon.

use ha_base::time::Duration;
use std::net::IpAddr;

/// The defaults of corosync 3.1, in milliseconds.
const TOKEN: u64 = 3000;
const TOKEN_COEFFICIENT: u64 = 650;
const MAX_DEPTH: usize = 8;
const MAX_NODES: usize = 256;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Member {
    pub id: Option<u32>,
    /// Its `name`, or else its `ring0_addr`.
    pub name: String,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Corosync {
    pub members: Vec<Member>,
    /// One of two nodes can have quorum, whichever it is.
    pub has_two_node_quorum: bool,
    token: Option<u64>,
    token_coefficient: Option<u64>,
    consensus: Option<u64>,
}

impl Corosync {
    /// Parses corosync.conf. The error has a line number.
    pub fn from_conf(text: &str) -> Result<Self, (usize, &'static str)> {
        let (mut all, mut sections) = (Self::default(), Vec::new());
        let lines = (1..).zip(text.lines().map(str::trim));
        for (number, line) in lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
            if let Some(name) = line.strip_suffix('{') {
                sections.push(name.trim());
                if sections == ["nodelist", "node"] {
                    all.members.push(Member::default());
                }
                if sections.len() > MAX_DEPTH || all.members.len() > MAX_NODES {
                    return Err((number, "too many sections"));
                }
            } else if let Some((key, value)) = line.split_once(':') {
                let path = [&sections[..], &[key.trim()]].concat();
                all.set(&path, value.trim()).ok_or((number, "expected a number"))?;
            } else if line != "}" || sections.pop().is_none() {
                return Err((number, "expected \"NAME {\" or \"KEY: VALUE\""));
            }
        }
        match sections.is_empty() {
            true => Ok(all),
            false => Err((text.lines().count(), "missing \"}\"")),
        }
    }

    /// Parses the output of corosync-cmapctl, whose lines are sorted and have the form `KEY (TYPE) = VALUE`.
    pub fn from_keys(text: &str) -> Self {
        let (mut all, mut current) = (Self::default(), "");
        for (key, value) in text.lines().filter_map(|line| line.split_once(" = ")) {
            let mut path: Vec<&str> = key.split(['.', ' ']).collect();
            path.pop();
            if let ["nodelist", "node", position, _] = path[..] {
                path.remove(2);
                if std::mem::replace(&mut current, position) != position {
                    all.members.push(Member::default());
                }
            }
            all.set(&path, value);
        }
        all
    }

    /// Returns `None` if the value must be a number and is not.
    fn set(&mut self, path: &[&str], value: &str) -> Option<()> {
        let number = value.parse::<u32>().ok();
        match (path, self.members.last_mut()) {
            (["totem", "token"], _) => self.token = Some(number?.into()),
            (["totem", "token_coefficient"], _) => self.token_coefficient = Some(number?.into()),
            (["totem", "consensus"], _) => self.consensus = Some(number?.into()),
            (["quorum", "two_node"], _) => self.has_two_node_quorum |= number? != 0,
            (["quorum", "device", "model"], _) => self.has_two_node_quorum = true,
            (["nodelist", "node", "nodeid"], Some(member)) => member.id = Some(number?),
            (["nodelist", "node", "name"], Some(member)) => member.name = value.to_owned(),
            (["nodelist", "node", "ring0_addr"], Some(member)) if member.name.is_empty() => {
                member.name = value.to_owned();
            }
            _ => {}
        }
        Some(())
    }

    /// The time from the failure of a node to the membership without it: token plus consensus.
    pub fn detection_time(&self) -> Duration {
        let further_nodes = self.members.len().saturating_sub(2) as u64;
        let token = self.token.filter(|ms| *ms > 0).unwrap_or(TOKEN)
            + further_nodes * self.token_coefficient.unwrap_or(TOKEN_COEFFICIENT);
        Duration::from_millis(token + self.consensus.filter(|ms| *ms > 0).unwrap_or(token * 6 / 5))
    }

    /// Gives each member the name of the node that it stands for, unless there is none or more than one.
    pub fn match_names(&mut self, nodes: &[String], has_address: &dyn Fn(&str, IpAddr) -> bool) {
        let is_short_for = |short: &str, long: &str| {
            long.split_once('.')
                .is_some_and(|(host, _)| host.eq_ignore_ascii_case(short))
        };
        for Member { name, .. } in &mut self.members {
            let mut similar = nodes.iter().filter(|node| match name.parse() {
                Ok(address) => has_address(node, address),
                Err(_) => is_short_for(node, name) || is_short_for(name, node),
            });
            let same = nodes.iter().find(|node| node.eq_ignore_ascii_case(name));
            if let Some(node) = same.or_else(|| similar.next().filter(|_| similar.next().is_none())) {
                name.clone_from(node);
            }
        }
    }

    /// The number of members with this name.
    pub fn count(&self, name: &str) -> usize {
        self.members.iter().filter(|member| member.name == name).count()
    }

    /// The name of a member, unless another one has the same.
    pub fn name_of(&self, id: u32) -> Option<&str> {
        let member = self.members.iter().find(|member| member.id == Some(id))?;
        (self.count(&member.name) == 1).then_some(&member.name)
    }
}
