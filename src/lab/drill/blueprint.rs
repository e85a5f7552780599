//! The hosts and files of a drill's labs. No file of the site is copied, so none of its programs can run.

use super::stubs::Stub;
use crate::files::{self, Contents, NodeFiles};
use crate::handle::{self, Lab};
use crate::plan::Plan;
use crate::site::Site;
use crate::{control, events};
use ha_base::paths;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

/// The services of a site take this long to stop, all together. Without that, an overlap could be missed.
pub const TIME_TO_STOP: Duration = Duration::from_secs(1);
/// The file of each node that runs hb_vrrp.
pub const KEEPALIVED_CONF: &str = "ha.d/keepalived.conf";

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Content {
    Text(String),
    /// A text that only root may read.
    Private(String),
    Stub(Stub),
    /// A link to our IPaddr.
    AddressAgent,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct File {
    /// `None` stands for all nodes.
    pub node: Option<String>,
    /// Relative to the node's directory.
    pub path: String,
    pub content: Content,
}

#[derive(Clone, Debug, Default)]
pub struct Blueprint {
    pub site: Site,
    /// The index of the witness's network.
    pub witness: Option<usize>,
    pub has_watchdogs: bool,
    pub files: Vec<File>,
    /// The number of services that share [`TIME_TO_STOP`].
    pub services: u32,
}

impl Blueprint {
    /// Gives every node a file.
    pub fn add(&mut self, path: impl Into<String>, content: Content) {
        let path = path.into();
        if self.files.iter().all(|file| file.path != path) {
            self.files.push(File {
                node: None,
                path,
                content,
            });
        }
    }

    /// Creates a lab, in which no cluster software is running yet.
    pub fn build(&self, name: &str) -> io::Result<Lab> {
        for node in &self.site.nodes {
            handle::check_name("node", node)?;
        }
        let program = handle::this_program()?;
        let directory = files::lab(name);
        control::remove(&directory)?;
        let mut plan = Plan::new(name, &directory, &program, &handle::programs(&program), &self.site);
        plan.has_watchdogs = self.has_watchdogs;
        if let Some(link) = self.witness {
            plan.add_witness(link);
        }
        let mut lab = Lab::launch(plan, Contents::default(), &[], true)?;
        events::create(&directory)?;
        for (index, node) in self.site.nodes.iter().enumerate() {
            let own = NodeFiles::of(&lab.plan, node);
            fs::create_dir_all(own.run().join("stubs"))?;
            for file in self
                .files
                .iter()
                .filter(|file| file.node.as_ref().is_none_or(|name| name == node))
            {
                self.write(&lab.plan, &own.root.join(&file.path), &file.content)?;
            }
            if self.site.serial {
                symlink(own.serial(), own.run().join("ttyS0"))?;
            }
            lab.plan.nodes[index].vrrp = Some(own.root.join(KEEPALIVED_CONF)).filter(|file| file.exists());
        }
        Ok(lab)
    }

    fn write(&self, plan: &Plan, path: &Path, content: &Content) -> io::Result<()> {
        fs::create_dir_all(path.parent().unwrap_or(path))?;
        match content {
            Content::Text(text) => fs::write(path, text),
            Content::Private(text) => files::secret(path, text),
            Content::AddressAgent => symlink(plan.programs.join("IPaddr"), path),
            Content::Stub(stub) => {
                let marker = paths::LAB_STUB;
                let program = quoted(&plan.program);
                let lab = quoted(&plan.directory);
                let stop = (TIME_TO_STOP / self.services.max(1)).as_millis();
                let call = format!("exec {program} __stub -- {lab} {stop} {stub} \"${{0##*/}}\" \"$@\"");
                fs::write(path, format!("#!/bin/sh\n{marker}\n{call}\n"))?;
                ha_sys::files::set_mode(path, 0o755)
            }
        }
    }
}

fn quoted(path: &Path) -> String {
    format!("'{}'", path.to_string_lossy().replace('\'', r"'\''"))
}
