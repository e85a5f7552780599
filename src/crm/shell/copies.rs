//! The `cib` level: shadow copies of the configuration, stored as `shadow.NAME` in the state directory.

use super::configure::told;
use super::session::{Call, Done, Failure, Session};
use crate::tools::client::AccessError;
use crate::tools::file::{copy as path, is_copy_name};
use ha_crm_model::cib::{Cib, Edit};
use ha_crm_model::language::draft::{Draft, Mode};
use ha_sys::files;
use std::path::PathBuf;

impl Session {
    pub fn copies(&mut self, call: Call<'_>) -> Done {
        match call.name {
            "new" => {
                let force =
                    call.words.last().is_some_and(|w| w.is("force") || w.is("--force")) && call.words.len() == 2;
                let words = &call.words[..call.words.len() - usize::from(force)];
                let name = self.copy_name(&Call { words, ..call })?;
                let path = path(name);
                if path.exists() && !self.options.force && !force {
                    return Err(format!("copy {name} already exists: {}", path.display()).into());
                }
                let cib = self.live().cib()?;
                let text = cib.root().to_indented();
                files::put(&path, text.as_bytes(), 0o600, true).map_err(|e| format!("{}: {e}", path.display()))?;
                self.info(&format!("{name} shadow CIB created"));
                self.use_copy(Some(name));
                Ok(())
            }
            "reset" => {
                let path = path(self.copy_name(&call)?);
                if !path.exists() {
                    return Err(format!("no such shadow copy: {}", path.display()).into());
                }
                let text = self.live().cib()?.root().to_indented();
                files::put(&path, text.as_bytes(), 0o600, true).map_err(|e| format!("{}: {e}", path.display()))?;
                Ok(())
            }
            "use" => {
                call.at_most(1)?;
                match call.words.first().map(|w| &*w.text) {
                    None | Some("live") => self.use_copy(None),
                    Some(name) => {
                        if !path(self.copy_name(&call)?).exists() {
                            return Err(format!("copy {name} does not exist").into());
                        }
                        self.use_copy(Some(name));
                    }
                }
                // The enclosing level's working copy must now come from the new CIB.
                if self.levels.contains(&ha_crm_model::language::levels::Level::Configure) {
                    self.open_draft()?;
                }
                Ok(())
            }
            "list" => {
                let dir = path("");
                let dir = dir.parent().map(PathBuf::from).unwrap_or_default();
                let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
                let mut names: Vec<String> = entries
                    .filter_map(|e| e.file_name().to_str()?.strip_prefix("shadow.").map(str::to_owned))
                    .collect();
                names.sort();
                self.out(&names.iter().map(|n| format!("{n}\n")).collect::<String>());
                Ok(())
            }
            "diff" => {
                call.at_most(1)?;
                let name = match call.words.first() {
                    Some(_) => self.copy_name(&call)?.to_owned(),
                    None if self.cib_name() == "live" => return Err(call.expected(0, "the name of a copy")),
                    None => self.cib_name().to_owned(),
                };
                let copy = read_copy(&name)?;
                let live = Draft::new(self.live().cib()?);
                self.page(&live.difference(&Draft::new(copy), &told()));
                Ok(())
            }
            "delete" => {
                let name = self.copy_name(&call)?;
                if self.cib_name() == name {
                    return Err(format!("copy {name} is in use; switch away with \"cib use\" first").into());
                }
                let path = path(name);
                std::fs::remove_file(&path).map_err(|e| format!("{}: {e}", path.display()))?;
                self.info(&format!("{name} shadow CIB deleted"));
                Ok(())
            }
            _ => self.commit_copy(call),
        }
    }

    fn copy_name<'a>(&self, call: &Call<'a>) -> Result<&'a str, Failure> {
        let name = call.need(0, "a name for the copy")?;
        call.at_most(1)?;
        if !is_copy_name(name) {
            return Err(call.expected(0, "a name of letters, digits, - _ and ., other than live"));
        }
        Ok(name)
    }

    /// Sends the difference between the cluster's configuration and the copy.
    fn commit_copy(&mut self, call: Call<'_>) -> Done {
        call.at_most(1)?;
        let name = match call.words.first() {
            Some(_) => self.copy_name(&call)?.to_owned(),
            None if self.cib_name() == "live" => return Err(call.expected(0, "the name of a copy")),
            None => self.cib_name().to_owned(),
        };
        let copy = read_copy(&name)?;
        let mut live = self.live();
        let mut draft = Draft::new(live.cib()?);
        draft.load_tree(&Draft::new(copy), Mode::Exact)?;
        let edits: Vec<Edit> = draft.edits();
        if !edits.is_empty() {
            live.apply(&edits).map_err(|e: AccessError| e.to_string())?;
        }
        self.info(&format!("committed '{name}' shadow CIB to the cluster"));
        Ok(())
    }
}

fn read_copy(name: &str) -> Result<Cib, Failure> {
    let path = path(name);
    let text = super::text::read(&path.to_string_lossy())?;
    Ok(Cib::parse(&text).map_err(|e| format!("{}: {e}", path.display()))?)
}
