//! The dependencies that are in force on this node. They are computed when a file is loaded.
//!
//! During a reload, the resources that were already here keep the relations and the order under which they were started,
//! until everything has stopped that the reload stops.

use ha_base::ids::ResourceName;
use ha_base::sorted::Map;
use ha_conf::haresources::{LineRules, Role, dependencies};
use ha_conf::{GroupSpec, ResourceSpec};
use std::rc::Rc;

/// A resource on one line. Other nodes of the graph are named by their position in it.
#[derive(Debug)]
pub struct Item {
    /// The position of its line among the groups, unless the line has been removed and has stopped.
    pub line: Option<usize>,
    pub resource: ResourceSpec,
    pub role: Role,
    /// The loaded file has it on this line.
    pub is_listed: bool,
    pub start_rank: usize,
    pub stop_rank: usize,
    pub needs: Vec<usize>,
    pub awaits: Vec<usize>,
    pub users: Vec<usize>,
    /// The same resource on all lines that have it, including this one.
    pub twins: Rc<[usize]>,
}

impl Item {
    /// Whether the stop of this provider also stops a user that another family is running. It does if it is storage, or
    /// precedes that user on its line and so may be storage.
    pub fn stops_for_all_families(&self, user: &Self) -> bool {
        self.role == Role::Storage || self.line == user.line
    }
}

#[derive(Debug, Default)]
pub struct Graph {
    pub items: Vec<Item>,
    /// The items of each group.
    lines: Vec<Vec<usize>>,
}

/// The lines of one version of the file, in their order, and the position of each among the groups.
#[derive(Debug, Default)]
pub struct Version {
    pub lines: Vec<GroupSpec>,
    pub groups: Vec<usize>,
}

impl Graph {
    pub fn new(group_count: usize, listed: &Version, previous: &Version, rules: &LineRules) -> Self {
        let mut graph = Self {
            items: Vec::new(),
            lines: vec![Vec::new(); group_count],
        };
        let mut ids = Vec::new();
        for entry in dependencies(&previous.lines, rules) {
            let id = graph.add(previous.groups[entry.line], entry.resource);
            ids.push(id);
            let item = &mut graph.items[id];
            item.stop_rank = entry.stop_rank;
            item.needs = entry.needs.iter().map(|need| ids[*need]).collect();
            item.awaits = entry.awaits.iter().map(|need| ids[*need]).collect();
        }
        graph.add_listed(listed, rules);
        graph.link();
        graph
    }

    fn add_listed(&mut self, listed: &Version, rules: &LineRules) {
        let old_count = self.items.len();
        let mut ids = Vec::new();
        for entry in dependencies(&listed.lines, rules) {
            let id = self.add(listed.groups[entry.line], entry.resource);
            ids.push(id);
            let item = &mut self.items[id];
            item.is_listed = true;
            item.start_rank = entry.rank + 1;
            let is_old = id < old_count;
            if !is_old {
                item.stop_rank = old_count + entry.stop_rank;
            }
            for (relations, listed) in [(&mut item.needs, &entry.needs), (&mut item.awaits, &entry.awaits)] {
                let others = listed.iter().map(|other| ids[*other]);
                relations.extend(others.filter(|other| !is_old || *other >= old_count));
            }
        }
    }

    /// Returns the item, which is added unless the line has it already.
    fn add(&mut self, line: usize, resource: &ResourceSpec) -> usize {
        if let Some(id) = self.find(line, &resource.name) {
            return id;
        }
        self.lines[line].push(self.items.len());
        self.items.push(Item {
            line: Some(line),
            resource: resource.clone(),
            role: Role::of(resource),
            is_listed: false,
            start_rank: 0,
            stop_rank: 0,
            needs: Vec::new(),
            awaits: Vec::new(),
            users: Vec::new(),
            twins: Rc::default(),
        });
        self.items.len() - 1
    }

    fn link(&mut self) {
        let mut by_name: Map<ResourceName, Vec<usize>> = Map::new();
        for id in 0..self.items.len() {
            for need in self.items[id].needs.clone() {
                self.items[need].users.push(id);
            }
            by_name
                .entry(self.items[id].resource.name.clone())
                .or_default()
                .push(id);
        }
        for ids in by_name.values() {
            let twins: Rc<[usize]> = ids.as_slice().into();
            for id in ids {
                self.items[*id].twins = Rc::clone(&twins);
            }
        }
    }

    pub fn find(&self, line: usize, name: &ResourceName) -> Option<usize> {
        self.of_line(line).find(|id| self.items[*id].resource.name == *name)
    }

    pub fn of_line(&self, line: usize) -> impl Iterator<Item = usize> {
        self.lines[line].iter().copied()
    }

    pub fn twins(&self, id: usize) -> impl Iterator<Item = &Item> {
        self.items[id].twins.iter().map(|twin| &self.items[*twin])
    }

    /// The items that depend on these, directly or not, through the dependencies that `counts` selects. A resource on several
    /// lines appears with all of them.
    pub fn users_of(&self, mut providers: Vec<usize>, counts: impl Fn(&Item, usize) -> bool) -> Vec<usize> {
        let mut is_found = vec![false; self.items.len()];
        let mut found = Vec::new();
        while let Some(provider) = providers.pop() {
            let provider = &self.items[provider];
            let users = provider.users.iter().filter(|user| counts(provider, **user));
            for &id in users.flat_map(|user| self.items[*user].twins.iter()) {
                if !std::mem::replace(&mut is_found[id], true) {
                    found.push(id);
                    providers.push(id);
                }
            }
        }
        found
    }

    /// Call this when the same has been done to the groups.
    pub fn swap_remove_line(&mut self, line: usize) {
        for id in self.lines.swap_remove(line) {
            self.items[id].line = None;
        }
        for id in self.lines.get(line).into_iter().flatten() {
            self.items[*id].line = Some(line);
        }
    }
}
