//! A site's files for the tests that run `hb_lab` from the command line.

use crate::{hb_lab, options, up};
use ha::lab::Lab;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// A directory that stands for the host and contains a site's ha.d, and a lab of the same name.
pub struct Host {
    pub name: String,
    pub root: PathBuf,
}

impl Host {
    pub fn new(test: &str) -> Option<Self> {
        let name = up(&options(test))?.plan.name.clone();
        let root = std::env::temp_dir().join(&name);
        let host = Self { name, root };
        host.write("ha.d/authkeys", "auth 1\n1 sha256 a-key-for-the-rehearsal\n");
        Some(host)
    }

    /// HOST is replaced by the directory.
    pub fn write(&self, file: &str, text: &str) {
        let path = self.root.join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text.replace("HOST", self.root.to_str().unwrap())).unwrap();
    }

    /// Writes a program that leaves a trace on the host.
    pub fn program(&self, file: &str, comment: &str) {
        let body = "touch \"HOST/ran.${0##*/}\"\ncase $* in *status) echo stopped; exit 3;; '') sleep 999;; esac";
        self.write(file, &format!("#!/bin/sh\n# {comment}\n{body}\n"));
        ha::sys::files::set_mode(&self.root.join(file), 0o755).unwrap();
    }

    pub fn traces(&self) -> Vec<String> {
        let mut all = names(&self.root);
        all.retain(|name| name.starts_with("ran."));
        all
    }

    pub fn hb_lab(&self, line: &str) -> String {
        let mut command = Command::new(hb_lab());
        command.args(line.split(' ')).args(["-l", &self.name]);
        let output = command.current_dir(&self.root).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs a shell script as a user other than root, who has a copy of the programs in the path.
    pub fn as_user(&self, script: &str) -> Output {
        let names = "{crm,crmd,crm_master,hb_lab,heartbeat,heartbeatd,ipfail,IPaddr,lrmd,ResourceManager}";
        let copy = format!(
            "mkdir programs && cp {} programs",
            hb_lab().with_file_name(names).display()
        );
        let user = if ha::sys::process::is_root() {
            "chown -R 5001 . && setpriv --reuid 5001 --regid 5001 --clear-groups"
        } else {
            ""
        };
        let line = format!("{copy} && {user} env HB_LAB_DIR=$PWD/labs PATH=$PWD/programs:$PATH sh -c \"$0\"");
        let mut command = Command::new("bash");
        command
            .args(["-c", &line, script])
            .current_dir(&self.root)
            .output()
            .unwrap()
    }

    /// Creates the lab, and starts its nodes only if the output contains all of `listed`.
    pub fn start(&self, line: &str, listed: &[&str]) -> Lab {
        let said = self.hb_lab(line).replace(self.root.to_str().unwrap(), "HOST");
        for words in listed {
            assert!(said.contains(words), "{words}: {said}");
        }
        self.hb_lab("start node1");
        self.hb_lab("start node2");
        Lab::attach(&self.name).unwrap()
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        let _ = Lab::remove(&self.name);
        let _ = fs::remove_dir_all(&self.root);
    }
}

pub fn names(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut all: Vec<String> = entries.map(|e| e.file_name().into_string().unwrap()).collect();
    all.sort();
    all
}

pub fn source(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

/// Joins all passages of a page from `start` to `end`.
pub fn passages(page: &str, start: &str, end: &str) -> String {
    let text = fs::read_to_string(source(page)).unwrap().replace("\\e", "\\");
    text.split(start)
        .skip(1)
        .map(|rest| rest.split(end).next().unwrap())
        .collect()
}
