//! The node list and the resource list as text, in Pacemaker's modern layout.

use super::history::{OnNode, State};
use super::input::{Input, Node, NodeIndex, ResourceIndex, Role, Shape, Target};
use crate::cib::words::plain;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

/// Display options and filters.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Shown {
    /// Include inactive resources.
    pub inactive: bool,
    /// Group resources by node.
    pub by_node: bool,
    /// Show node ids and every clone instance.
    pub detail: bool,
    /// Show counts per agent instead of individual resources.
    pub brief: bool,
    /// Show the state of a resource without its node.
    pub no_nodes: bool,
    /// Show only these. `None` means all.
    pub nodes: Option<BTreeSet<NodeIndex>>,
    pub resources: Option<BTreeSet<ResourceIndex>>,
}

impl Shown {
    pub fn all() -> Self {
        Self {
            inactive: true,
            ..Self::default()
        }
    }

    pub fn has_node(&self, n: NodeIndex) -> bool {
        self.nodes.as_ref().is_none_or(|all| all.contains(&n))
    }

    pub fn has_resource(&self, r: ResourceIndex) -> bool {
        self.resources.as_ref().is_none_or(|all| all.contains(&r))
    }

    /// Whether the resource is selected, and is either inactive or running on a selected node.
    pub fn has(&self, input: &Input, state: &State, r: ResourceIndex) -> bool {
        let on = active_on(input, state, r);
        let surplus = input.resources[r].orphan || input.is_surplus(r);
        self.has_resource(r) && (on.is_empty() && !surplus || on.iter().any(|n| self.has_node(*n)))
    }

    /// The top-level resources to list.
    pub fn tops(&self, input: &Input, state: &State) -> Vec<ResourceIndex> {
        let runs = |p: &ResourceIndex| !state.running_on(*p).is_empty();
        let listed = |r: ResourceIndex| match self.by_node {
            true => self.inactive && !input.primitives(r).iter().all(runs),
            false => self.inactive || input.primitives(r).iter().any(runs),
        };
        input
            .tops
            .iter()
            .copied()
            .filter(|r| listed(*r) && self.has(input, state, *r))
            .collect()
    }

    /// The primitives that are running on a node.
    pub fn on(&self, state: &State, n: NodeIndex) -> Vec<ResourceIndex> {
        let here = state
            .on
            .iter()
            .filter(|((_, m), here)| *m == n && here.role != Role::Stopped);
        here.map(|((r, _), _)| *r).filter(|r| self.has_resource(*r)).collect()
    }

    pub fn node_name(&self, node: &Node) -> String {
        match self.detail && node.id != node.uname {
            true => format!("{} ({})", node.uname, node.id),
            false => node.uname.clone(),
        }
    }
}

fn active_on(input: &Input, state: &State, r: ResourceIndex) -> Vec<NodeIndex> {
    input
        .primitives(r)
        .into_iter()
        .flat_map(|p| state.running_on(p))
        .collect()
}

/// Indents a list as an item of another list.
pub fn nested(list: &str) -> String {
    let line = |(i, line)| format!("  {}{line}\n", if i == 0 { "* " } else { "" });
    list.lines().enumerate().map(line).collect()
}

/// `  * Node List:` and its lines.
pub fn nodes(input: &Input, state: &State) -> String {
    nested(&node_list(input, state, &Shown::all()))
}

/// Empty if there are no nodes.
pub fn node_list(input: &Input, state: &State, shown: &Shown) -> String {
    let mut out = String::new();
    let (mut online, mut offline) = (Vec::new(), Vec::new());
    for (n, node) in input
        .nodes
        .indexed()
        .filter(|(n, node)| !node.ping && shown.has_node(*n))
    {
        match mode(node, || holds(state, n)) {
            mode if shown.by_node => {
                let _ = writeln!(out, "  * Node {}: {mode}:\n    * Resources:", shown.node_name(node));
                let here = shown.on(state, n);
                let lines = match shown.brief {
                    true => by_agent(input, &here)
                        .iter()
                        .map(|(agent, all)| format!("{}\t({agent}):\tActive ", all.len()))
                        .collect(),
                    false => here
                        .iter()
                        .map(|r| primitive(input, state, *r, false))
                        .collect::<Vec<_>>(),
                };
                out.extend(lines.iter().map(|line| format!("      * {line}\n")));
            }
            "online" if !shown.detail => online.push(&*node.uname),
            "OFFLINE" if !shown.detail => offline.push(&*node.uname),
            mode => {
                let _ = writeln!(out, "  * Node {}: {mode}", shown.node_name(node));
            }
        }
    }
    for (word, names) in [("Online", online), ("OFFLINE", offline)] {
        if !names.is_empty() {
            let _ = writeln!(out, "  * {word}: [ {} ]", names.join(" "));
        }
    }
    if out.is_empty() {
        out
    } else {
        format!("Node List:\n{out}")
    }
}

fn holds(state: &State, n: NodeIndex) -> bool {
    state
        .on
        .iter()
        .any(|((_, m), here)| *m == n && here.role != Role::Stopped)
}

/// `online`, `OFFLINE`, or a special state of the node.
pub fn mode(node: &Node, active: impl Fn() -> bool) -> &'static str {
    match node {
        n if n.unclean && n.online => "UNCLEAN (online)",
        n if n.unclean && n.pending => "UNCLEAN (pending)",
        n if n.unclean => "UNCLEAN (offline)",
        n if n.pending => "pending",
        n if n.standby_on_fail && n.online => "standby (on-fail)",
        n if n.standby && n.online && active() => "standby (with active resources)",
        n if n.standby && n.online => "standby",
        n if n.standby => "OFFLINE (standby)",
        n if n.maintenance && n.online => "maintenance",
        n if n.maintenance => "OFFLINE (maintenance)",
        n if n.online => "online",
        _ => "OFFLINE",
    }
}

/// `  * Full List of Resources:` and its lines.
pub fn resources(input: &Input, state: &State) -> String {
    nested(&resource_list(input, state, &Shown::all()))
}

pub fn resource_list(input: &Input, state: &State, shown: &Shown) -> String {
    let (title, none) = match (shown.by_node, shown.inactive) {
        (true, false) => return String::new(),
        (true, true) => ("Inactive Resources", "No inactive resources"),
        (false, true) => ("Full List of Resources", "No resources"),
        (false, false) => ("Active Resources", "No active resources"),
    };
    let tops = shown.tops(input, state).into_iter();
    let (counted, listed): (Vec<ResourceIndex>, Vec<ResourceIndex>) =
        tops.partition(|r| shown.brief && input.primitive(*r).is_some());
    let mut out = brief(input, state, &counted, shown.inactive, "");
    for r in listed {
        resource(input, state, shown, r, 1, &mut out);
    }
    if out.is_empty() {
        format!("{title}:\n  * {none}\n")
    } else {
        format!("{title}:\n{out}")
    }
}

fn by_agent(input: &Input, all: &[ResourceIndex]) -> BTreeMap<String, Vec<ResourceIndex>> {
    let mut kinds = BTreeMap::<_, Vec<ResourceIndex>>::new();
    for (r, primitive) in all.iter().filter_map(|r| Some((*r, input.primitive(*r)?))) {
        kinds.entry(primitive.agent()).or_default().push(r);
    }
    kinds
}

/// The number of active resources per agent and node.
fn brief(input: &Input, state: &State, all: &[ResourceIndex], with_total: bool, indent: &str) -> String {
    let mut out = String::new();
    for (agent, alike) in by_agent(input, all) {
        let total = if with_total {
            format!("/{}", alike.len())
        } else {
            String::new()
        };
        let mut on: Vec<NodeIndex> = alike.iter().flat_map(|r| state.running_on(*r)).collect();
        on.sort();
        for same in on.chunk_by(NodeIndex::eq) {
            let _ = writeln!(
                out,
                "{indent}  * {}{total}\t({agent}):\tActive {}",
                same.len(),
                input.nodes[same[0]].uname
            );
        }
        if on.is_empty() {
            let _ = writeln!(out, "{indent}  * 0{total}\t({agent}):\tActive");
        }
    }
    out
}

fn resource(input: &Input, state: &State, shown: &Shown, r: ResourceIndex, level: usize, out: &mut String) {
    let indent = "  ".repeat(level);
    let rsc = &input.resources[r];
    match &rsc.shape {
        Shape::Primitive(_) => {
            let _ = writeln!(out, "{indent}* {}", primitive(input, state, r, !shown.no_nodes));
        }
        Shape::Group(members) => {
            let hidden = |m: &ResourceIndex| !shown.inactive && state.running_on(*m).is_empty();
            let count = members.iter().filter(|m| hidden(m)).count();
            let inactive = format!("{count} member{} inactive", if count == 1 { "" } else { "s" });
            let _ = writeln!(
                out,
                "{indent}* Resource Group: {}{}:",
                rsc.id,
                marks(input, r, &[(count > 0, &inactive)])
            );
            let members = members.iter().copied().filter(|m| shown.has_resource(*m));
            match shown.brief {
                true => *out += &brief(input, state, &members.collect::<Vec<_>>(), true, &indent),
                false => members
                    .filter(|m| !hidden(m))
                    .for_each(|m| resource(input, state, shown, m, level + 1, out)),
            }
        }
        Shape::Clone(clones) => {
            let child = clones.instances.first().map_or("", |i| plain(&input.resources[*i].id));
            let first = [(clones.promotable.is_some(), "promotable"), (clones.unique, "unique")];
            let _ = writeln!(
                out,
                "{indent}* Clone Set: {} [{child}]{}:",
                rsc.id,
                marks(input, r, &first)
            );
            set(input, state, shown, r, level + 1, out);
        }
    }
}

/// The flags of a group or clone as a whole, such as ` (promotable, disabled)`.
fn marks(input: &Input, r: ResourceIndex, first: &[(bool, &str)]) -> String {
    let rsc = &input.resources[r];
    let mut words: Vec<&str> = first
        .iter()
        .filter(|(holds, _)| *holds)
        .map(|(_, word)| *word)
        .collect();
    if rsc.maintenance && !input.settings.maintenance {
        words.push("maintenance");
    } else if !rsc.managed {
        words.push("unmanaged");
    }
    if rsc.target == Target::Stopped {
        words.push("disabled");
    }
    if words.is_empty() {
        String::new()
    } else {
        format!(" ({})", words.join(", "))
    }
}

/// Prints the instances of a clone: those in a special state individually, then the rest grouped by role.
fn set(input: &Input, state: &State, shown: &Shown, r: ResourceIndex, level: usize, out: &mut String) {
    let indent = "  ".repeat(level);
    let (mut masters, mut started, mut stopped) = (Vec::new(), Vec::new(), 0);
    let unique = input.clone_of(r).is_some_and(|(_, c)| c.unique);
    for &i in input.children(r).iter().filter(|i| shown.has(input, state, **i)) {
        let parts = input.primitives(i);
        let here: Vec<(NodeIndex, &OnNode)> = parts
            .iter()
            .flat_map(|p| state.running_on(*p).into_iter().map(|n| (n, &state.on[&(*p, n)])))
            .collect();
        if here.is_empty() && !unique && !(shown.detail && shown.inactive) {
            stopped += 1;
            continue;
        }
        let node = here.first().map(|(n, _)| *n);
        let special = unique
            || shown.detail
            || here.len() < parts.len()
            || here
                .iter()
                .any(|(n, h)| h.failed || h.blocked || h.ignored || Some(*n) != node)
            || here
                .iter()
                .any(|(_, h)| h.pending.is_some() || h.role != here[0].1.role)
            || node.is_some_and(|n| input.nodes[n].unclean || !input.nodes[n].online)
            || parts.iter().any(|p| !input.resources[*p].managed);
        match (special, node) {
            (true, _) => resource(input, state, shown, i, level, out),
            (false, Some(n)) if here[0].1.role == Role::Master => masters.push(n),
            (false, Some(n)) => started.push(n),
            (false, None) => {}
        }
    }
    let promotable = input.is_promotable(r);
    let names = |nodes: &mut Vec<NodeIndex>| {
        nodes.sort();
        let names: Vec<&str> = nodes.iter().map(|n| &*input.nodes[*n].uname).collect();
        names.join(" ")
    };
    let word = if promotable { "Unpromoted" } else { "Started" };
    let running: Vec<NodeIndex> = masters.iter().chain(&started).copied().collect();
    for (word, nodes) in [("Promoted", &mut masters), (word, &mut started)] {
        if !nodes.is_empty() {
            let _ = writeln!(out, "{indent}* {word}: [ {} ]", names(nodes));
        }
    }
    let active = |n: &NodeIndex| input.primitives(r).iter().any(|p| state.role(*p, *n) != Role::Stopped);
    let free = input
        .nodes
        .indices()
        .filter(|n| !input.nodes[*n].ping && !running.contains(n) && !active(n));
    let mut free: Vec<NodeIndex> = free.filter(|n| shown.inactive && shown.has_node(*n)).collect();
    if stopped > 0 && !free.is_empty() && !unique {
        let disabled = if input.resources[r].target == Target::Stopped {
            " (disabled)"
        } else {
            ""
        };
        let _ = writeln!(out, "{indent}* Stopped{disabled}: [ {} ]", names(&mut free));
    }
}

/// `web(ocf:heartbeat:apache): Started node1`, with tabs around the agent's name.
pub fn primitive(input: &Input, state: &State, r: ResourceIndex, with_nodes: bool) -> String {
    let rsc = &input.resources[r];
    let agent = input
        .primitive(r)
        .map(super::input::Primitive::agent)
        .unwrap_or_default();
    let name = if input.clone_of(r).is_some_and(|(_, c)| !c.unique) {
        plain(&rsc.id)
    } else {
        &rsc.id
    };
    format!("{name}\t({agent}):\t {}", state_of(input, state, r, with_nodes))
}

fn state_of(input: &Input, state: &State, r: ResourceIndex, with_nodes: bool) -> String {
    let rsc = &input.resources[r];
    let running = state.running_on(r);
    let here: Vec<&OnNode> = running.iter().map(|n| &state.on[&(r, *n)]).collect();
    let role = here.iter().map(|h| h.role).max().unwrap_or_default();
    let failed = here.iter().any(|h| h.failed);
    let mut out = String::new();
    if rsc.orphan {
        out.push_str("ORPHANED ");
    }
    let pending = here.iter().find_map(|h| h.pending.as_deref());
    out.push_str(match (failed, role, pending) {
        (true, Role::Master, _) => "FAILED Promoted",
        (true, ..) => "FAILED",
        (_, _, Some("start")) => "Starting",
        (_, _, Some("stop")) => "Stopping",
        (_, _, Some("promote")) => "Promoting",
        (_, _, Some("demote")) => "Demoting",
        (_, Role::Stopped, _) => "Stopped",
        (_, Role::Master, _) => "Promoted",
        _ if input.is_promotable(r) => "Unpromoted",
        _ => "Started",
    });
    let names: Vec<&str> = running.iter().map(|n| &*input.nodes[*n].uname).collect();
    match &names[..] {
        _ if !with_nodes => {}
        [] => {}
        [one] => {
            let _ = write!(out, " {one}");
        }
        many => {
            let _ = write!(out, " [ {} ]", many.join(" "));
        }
    }
    let mut words = Vec::new();
    if let [n] = running[..] {
        let node = &input.nodes[n];
        if !node.online && node.unclean {
            words.push("UNCLEAN");
        } else if !node.online {
            words.push("offline");
        }
    }
    if rsc.target == Target::Stopped {
        words.push("disabled");
    }
    if here.iter().any(|h| h.blocked) {
        words.push("blocked");
    } else if !rsc.managed {
        words.push("unmanaged");
    }
    if here.iter().any(|h| h.ignored) {
        words.push("failure ignored");
    }
    if !words.is_empty() {
        let _ = write!(out, " ({})", words.join(", "));
    }
    out
}
