//! The `configure` level, which operates on the working copy.

use super::Display;
use super::session::{Call, Done, Failure, Manner, Session};
use crate::tools::client::AccessError;
use crate::tools::local;
use ha_crm_model::cib::document::Part;
use ha_crm_model::cib::{Cib, Element};
use ha_crm_model::language::draft::{Draft, Mode};
use ha_crm_model::language::parse::{self, Statement};
use ha_crm_model::language::print;
use ha_crm_model::language::values;
use ha_crm_model::language::verify::{self, Findings, Scope};
use ha_crm_model::policy::{plan, show, summary};
use ha_crm_model::protocol::code::OLDER;
use ha_crm_model::status::view::View;
use std::collections::BTreeSet;
use std::io::{self, IsTerminal, Write};

const PENDING: &str = "There are changes pending. Do you want to commit them";

impl Session {
    pub fn open_draft(&mut self) -> Done {
        let cib = self.access().part(Part::Configuration);
        self.draft = Some(Draft::new(cib.map_err(|e| format!("cannot reach the CIB: {e}"))?));
        Ok(())
    }

    /// Adds the cluster's current status, which the working copy omits. A file is always read whole.
    fn with_status(&mut self, cib: Cib) -> Result<Cib, Failure> {
        let mut access = self.access();
        match access.path() {
            Some(_) => Ok(cib),
            None => Ok(cib.with_status_of(access.part(Part::Status)?)),
        }
    }

    /// The committed configuration with the current status.
    fn committed(&mut self) -> Result<Cib, Failure> {
        let base = self.draft()?.base().clone();
        self.with_status(base)
    }

    /// Closes the working copy. Pending changes are committed, after confirmation if the session is interactive.
    pub fn close_draft(&mut self) {
        let changed = self.draft.as_ref().is_some_and(Draft::is_changed);
        if changed
            && self.ask_or_do()
            && let Err(failure) = self.commit(false)
        {
            match failure {
                Failure::Text(text) | Failure::Plain(text) => self.error(&format!("configure.commit: {text}")),
                Failure::At(complaint) => self.error(&complaint.to_string()),
                Failure::Said => self.failed = true,
            }
        }
        self.draft = None;
    }

    /// Asks whether to commit. In batch and one-shot mode, the default is yes.
    fn ask_or_do(&mut self) -> bool {
        match self.manner {
            Manner::Interactive => self.ask(PENDING, false),
            Manner::OneShot | Manner::Batch { .. } => !self.options.no,
        }
    }

    pub fn draft(&mut self) -> Result<&mut Draft, Failure> {
        if self.draft.is_none() {
            self.open_draft()?;
        }
        Ok(self.draft.as_mut().expect("open_draft() created the draft"))
    }

    pub fn configure(&mut self, call: Call<'_>) -> Done {
        match call.name {
            "show" => self.show(call),
            "get_property" => {
                let name = call.need(0, "the name of a property")?;
                call.at_most(1)?;
                let cib = self.draft()?.cib();
                match cib.property(name).or(values::default(name)) {
                    Some(value) => self.out(&format!("{value}\n")),
                    None => return Err(format!("property {name} is not set").into()),
                }
                Ok(())
            }
            "schema" => {
                let cib = self.draft()?.cib();
                self.out(&format!("{}\n", cib.root().get("validate-with").unwrap_or("none")));
                Ok(())
            }
            "set" => {
                let path = call.need(0, "ID.NAME, ID.OPERATION.NAME or ID.OPERATION.INTERVAL.NAME")?;
                let value = call.need(1, "a value")?;
                call.at_most(2)?;
                Ok(self.draft()?.set(path, value)?)
            }
            "edit" => self.edit(call),
            "filter" => self.filter(call),
            "delete" => self.delete(call),
            "rename" => {
                let (old, new) = (call.need(0, "the name of an object")?, call.need(1, "its new name")?);
                call.at_most(2)?;
                self.refuse_running(old, "rename")?;
                let notes = self.draft()?.rename(old, new)?;
                self.tell_notes(&notes);
                Ok(())
            }
            "modgroup" => self.modgroup(call),
            "verify" => {
                let draft = self.draft()?.clone();
                self.report(&draft)
            }
            "commit" => {
                let force = match call.texts()[..] {
                    [] => false,
                    ["force"] => true,
                    _ => return Err(call.expected(0, "force, or the end of the line")),
                };
                self.commit(force)
            }
            "refresh" => {
                call.at_most(0)?;
                let changed = self.draft()?.is_changed();
                if changed && !self.ask("All changes will be dropped. Do you want to proceed", true) {
                    return Ok(());
                }
                self.open_draft()
            }
            "erase" => self.erase(call),
            "load" => self.load(call),
            "save" => self.save(call),
            "simulate" => self.simulate(call),
            _ => self.object(call),
        }
    }

    /// Handles a line of the configuration language.
    fn object(&mut self, call: Call<'_>) -> Done {
        let Some(statement) = parse::statement_as(call.name, call.line)? else {
            return Err(call.expected(0, "an object"));
        };
        let element = match &statement {
            Statement::Object(o) => Some(o.element.clone()),
            Statement::Monitor(..) => None,
        };
        let pairs = element.iter().filter(|e| e.name == "cluster_property_set");
        let mut pairs = pairs.flat_map(|set| &set.children);
        let is_maintenance = pairs.any(|pair| pair.get("name") == Some("maintenance-mode"));
        let taken = self.draft()?.take(statement, Mode::New);
        let notes = taken.map_err(|complaint| {
            // An error about the whole object has no column to show.
            if complaint.column <= 1 {
                Failure::Plain(complaint.what)
            } else {
                Failure::At(complaint)
            }
        })?;
        self.tell_notes(&notes);
        if is_maintenance {
            let mut draft = self.draft()?.clone();
            self.drop_maintenance_overrides(&mut draft, None);
            self.draft = Some(draft);
        }
        self.provide()?;
        let made = element.and_then(|e| self.draft.as_ref()?.find(e.id()).cloned());
        let Some(element) = made else {
            return Ok(());
        };
        if let Some(text) = verify::at_entry(&element, &|a| self.agents.meta(a)) {
            // Other nodes may have the agent, so only report it here. The commit asks for confirmation.
            self.complain(&text);
        }
        Ok(())
    }

    /// Offers to remove the attributes that would outlast the maintenance of a node, or of the whole cluster.
    pub fn drop_maintenance_overrides(&mut self, draft: &mut Draft, node: Option<&str>) {
        for own in draft.maintenance_overrides(node) {
            let (holder, name) = (&own.resource, own.name);
            if self.ask(
                &format!("'{name}' is also set for {holder}. Do you want to remove it"),
                false,
            ) {
                draft.unset_meta(&own);
            } else {
                self.warning(&format!("{holder} keeps its own '{name}' attribute; crm -F removes it"));
            }
        }
    }

    /// Prints the side effects of a change.
    pub fn tell_notes(&self, notes: &[String]) {
        notes.iter().for_each(|n| self.info(n));
    }

    /// Resolves a bare agent name, as in `primitive p ping`, to the provider that has it.
    fn provide(&mut self) -> Done {
        self.draft()?;
        let agents = &self.agents;
        if let Some(draft) = &mut self.draft {
            draft.provide(&|kind| agents.other_provider(kind));
        }
        Ok(())
    }

    fn show(&mut self, call: Call<'_>) -> Done {
        let mut names = call.texts();
        let as_xml = names.first() == Some(&"xml");
        if as_xml {
            names.remove(0);
        }
        let uppercase = self.options.display == Display::Uppercase;
        let told = told();
        let draft = self.draft()?;
        let text = match (as_xml, names.is_empty()) {
            (true, true) => told(&draft.cib().stored()).to_indented(),
            (true, false) => draft
                .select(&names)?
                .iter()
                .map(|o| told(o.element).to_indented())
                .collect(),
            (false, _) => draft.text_as(&names, &told)?,
        };
        let text = if uppercase && !as_xml { shouted(&text) } else { text };
        self.page(&text);
        Ok(())
    }

    /// On a terminal, shows long text through $PAGER.
    pub fn page(&mut self, text: &str) {
        let rows = local::rows();
        let fits = text.lines().count() < rows;
        let (false, Some(pager)) = (fits || !io::stdout().is_terminal(), &self.pager) else {
            return self.out(text);
        };
        let child = std::process::Command::new("/bin/sh")
            .args(["-c", pager])
            .stdin(std::process::Stdio::piped())
            .spawn();
        let Ok(mut child) = child else {
            return self.out(text);
        };
        if let Some(mut pipe) = child.stdin.take() {
            // The user may quit the pager early.
            let _ = pipe.write_all(text.as_bytes());
        }
        let _ = child.wait();
    }

    fn delete(&mut self, call: Call<'_>) -> Done {
        let mut ids = call.texts();
        let force = ids.first().is_some_and(|w| *w == "force" || *w == "--force") || self.options.force;
        ids.retain(|w| !["force", "--force"].contains(w));
        if ids.is_empty() {
            return Err(call.expected(call.words.len(), "the name of an object"));
        }
        let cib = self.committed()?;
        let draft = self.draft()?;
        let view = crate::tools::tool::view(&cib);
        let running = |id: &str| !force && runs(&view, id);
        let notes = draft.delete(&ids, &running).map_err(Failure::Plain)?;
        self.tell_notes(&notes);
        Ok(())
    }

    fn refuse_running(&mut self, id: &str, verb: &str) -> Done {
        let cib = self.committed()?;
        let view = crate::tools::tool::view(&cib);
        if !self.options.force && runs(&view, id) {
            return Err(Failure::Plain(format!("resource {id} is running, can't {verb} it")));
        }
        Ok(())
    }

    fn modgroup(&mut self, call: Call<'_>) -> Done {
        let group = call.need(0, "the name of a group")?;
        let verb = call.need(1, "add or remove")?;
        let member = call.need(2, "the name of a resource")?;
        match verb {
            "add" => {
                let place = match call.words.get(3).map(|w| &*w.text) {
                    None => None,
                    Some(word @ ("before" | "after")) => {
                        Some((word == "before", call.need(4, "the name of a member")?))
                    }
                    Some(_) => return Err(call.expected(3, "before, after, or the end of the line")),
                };
                call.at_most(5)?;
                let notes = self.draft()?.add_member(group, member, place)?;
                self.tell_notes(&notes);
                Ok(())
            }
            "remove" => {
                call.at_most(3)?;
                Ok(self.draft()?.remove_member(group, member)?)
            }
            _ => Err(call.expected(1, "add or remove")),
        }
    }

    /// Prints the problems in a configuration. Fails if any of them is an error.
    pub fn report(&mut self, draft: &Draft) -> Done {
        let mut findings = verify::verify(draft, Scope::All, &|a| self.agents.meta(a), ha_sys::wall());
        let cib = self.with_status(draft.cib())?;
        let view = crate::tools::tool::view(&cib);
        findings.warnings.extend(crate::storage::warnings(&view));
        let of_policy = crate::tools::verify::findings(&cib, &view);
        for (_, text) in of_policy.errors {
            if !findings.errors.contains(&text) {
                findings.errors.push(text);
            }
        }
        self.tell(&findings);
        if findings.errors.is_empty() {
            Ok(())
        } else {
            Err(Failure::Said)
        }
    }

    fn tell(&self, findings: &Findings) {
        for text in &findings.errors {
            self.complain(text);
        }
        for text in &findings.warnings {
            self.warning(text);
        }
    }

    /// Sends the difference. Rejected changes stay in the working copy.
    pub fn commit(&mut self, force: bool) -> Done {
        let force = force || self.options.force;
        let draft = self.draft()?.clone();
        if !draft.is_changed() {
            self.info("apparently there is nothing to commit");
            return Ok(());
        }
        let findings = verify::verify(&draft, Scope::Changed, &|a| self.agents.meta(a), ha_sys::wall());
        self.tell(&findings);
        if !findings.errors.is_empty() && !force && !self.ask("Do you still want to commit", false) {
            return Err(Failure::Said);
        }
        let mut access = self.access();
        let edits = match force {
            true => draft.forced_edits(&access.part(Part::Configuration)?),
            false => draft.edits(),
        };
        match access.apply(&edits) {
            Ok(version) => self.debug(&format!("committed as version {version}")),
            // Only a conflict with a concurrent change can be overridden.
            Err(AccessError::Refused { text, code }) => {
                let forced = match code == OLDER {
                    true => "\"commit force\" writes them anyway, ",
                    false => "",
                };
                return Err(format!("{text}; your changes are kept: {forced}\"refresh\" drops them").into());
            }
            Err(e) => return Err(format!("{e}; your changes are kept").into()),
        }
        self.open_draft()?;
        self.settle()
    }

    fn erase(&mut self, call: Call<'_>) -> Done {
        let nodes = match call.texts()[..] {
            [] => false,
            ["nodes"] => true,
            _ => return Err(call.expected(0, "nodes, or the end of the line")),
        };
        let cib = self.committed()?;
        let draft = self.draft()?;
        let view = crate::tools::tool::view(&cib);
        if nodes {
            let is_online = |name: &str| view.input.node(name).is_some_and(|n| view.input.nodes[n].online);
            draft.erase_nodes(&is_online);
            for node in view.input.nodes.iter().filter(|n| n.online) {
                self.info(&format!("node {} is online and was not removed", node.uname));
            }
            return Ok(());
        }
        let busy: Vec<String> = draft.names().into_iter().filter(|n| runs(&view, n)).collect();
        if !busy.is_empty() && !self.options.force {
            for id in busy {
                self.complain(&format!("resource {id} is running, can't delete it"));
            }
            return Err(Failure::Plain("CIB erase aborted (nothing was deleted)".to_owned()));
        }
        self.draft()?.erase();
        Ok(())
    }

    fn load(&mut self, call: Call<'_>) -> Done {
        let words = call.texts();
        let as_xml = words.first() == Some(&"xml");
        let at = usize::from(as_xml);
        let mode = match call.need(at, "replace, update or push")? {
            "replace" | "push" => Mode::Exact,
            "update" => Mode::Update,
            _ => return Err(call.expected(at, "replace, update or push")),
        };
        let file = call.need(at + 1, "the name of a file, or -")?;
        call.at_most(at + 2)?;
        let text = super::text::read(file)?;
        let before = self.draft()?.clone();
        let result = if as_xml {
            self.load_xml(&text, mode).map_err(|e| vec![e])
        } else {
            self.draft()?.load(&text, mode)
        };
        if let Err(complaints) = result {
            for text in complaints {
                self.complain(&format!("{file}: {text}"));
            }
            return Err(Failure::Plain("nothing was loaded".to_owned()));
        }
        self.provide()?;
        let allowed = self.stops(&before);
        if allowed.is_err() {
            self.draft = Some(before);
        }
        allowed
    }

    /// Names the running resources that were removed from the working copy. If none would remain, asks for
    /// confirmation.
    pub fn stops(&mut self, before: &Draft) -> Done {
        let primitives = |draft: &Draft| -> BTreeSet<String> {
            let all = draft.configuration().walk().filter(|e| e.name == "primitive");
            all.map(|e| e.id().to_owned()).collect()
        };
        let (was, is) = (primitives(before), primitives(self.draft()?));
        if was.is_subset(&is) {
            return Ok(());
        }
        let cib = self.with_status(before.base().clone())?;
        let view = crate::tools::tool::view(&cib);
        let running = was.into_iter().filter(|id| runs(&view, id));
        let (stay, stop): (Vec<String>, Vec<String>) = running.partition(|id| is.contains(id));
        if stop.is_empty() {
            return Ok(());
        }
        let names = stop.join(", ");
        if !stay.is_empty() && self.asker.is_none() {
            self.warning(&format!("running, and no longer in the configuration: {names}"));
            return Ok(());
        }
        if self.ask(
            &format!("This will stop running resources: {names}. Do you want to proceed"),
            false,
        ) {
            return Ok(());
        }
        let text = format!(
            "this would stop all running resources ({names}), so nothing was loaded; use crm -F to load it anyway"
        );
        Err(Failure::Plain(text))
    }

    fn load_xml(&mut self, text: &str, mode: Mode) -> Result<(), String> {
        let root = Element::parse(text).map_err(|e| e.to_string())?;
        let configuration = match &*root.name {
            "cib" => root.child("configuration").cloned(),
            "configuration" => Some(root),
            name => return Err(format!("the root element is {name}, not cib or configuration")),
        };
        let configuration = configuration.ok_or("no configuration section found")?;
        let given =
            Draft::new(Cib::from_element(Element::new("cib").holding(configuration)).map_err(|e| e.to_string())?);
        self.draft()
            .map_err(|_| "cannot reach the CIB".to_owned())?
            .load_tree(&given, mode)
    }

    fn save(&mut self, call: Call<'_>) -> Done {
        let words = call.texts();
        let as_xml = words.first() == Some(&"xml");
        let file = call.need(usize::from(as_xml), "the name of a file")?;
        call.at_most(1 + usize::from(as_xml))?;
        let draft = self.draft()?;
        let text = if as_xml {
            draft.cib().stored().to_indented()
        } else {
            draft.text(&[])?
        };
        match file {
            "-" => self.out(&text),
            file => std::fs::write(file, text).map_err(|e| format!("{file}: {e}"))?,
        }
        Ok(())
    }

    fn simulate(&mut self, call: Call<'_>) -> Done {
        let scores = call.texts().contains(&"scores");
        let cib = self.draft()?.cib();
        let cib = self.with_status(cib)?;
        self.foretell(&cib, scores);
        Ok(())
    }

    /// Prints what the cluster would do in this state.
    pub fn foretell(&mut self, cib: &Cib, scores: bool) {
        let view = View::new(cib, ha_sys::wall());
        let plan = plan::plan(&view.input, &view.state);
        let mut text = format!(
            "Current cluster status:\n{}\n{}",
            show::nodes(&view.input, &view.state),
            show::resources(&view.input, &view.state)
        );
        if scores {
            text += &format!("\nAllocation scores:\n{}", summary::scores(&view.input, &plan));
        }
        text += &format!(
            "\nTransition Summary:\n{}",
            summary::transition(&view.input, &view.state, &plan)
        );
        text += &format!(
            "\nExecuting Cluster Transition:\n{}",
            summary::actions(&view.input, &plan)
        );
        self.page(&text);
    }
}

/// The display filter. Passwords are masked on a terminal, where others can see them. Output to a file or pipe stays
/// loadable.
pub fn told() -> fn(&Element) -> Element {
    match io::stdout().is_terminal() {
        true => print::masked,
        false => Element::clone,
    }
}

/// Converts keywords to upper case.
fn shouted(text: &str) -> String {
    let line = |line: &str| {
        let start = line.len() - line.trim_start().len();
        let end = line[start..].find(' ').map_or(line.len(), |at| start + at);
        let word = &line[start..end];
        let word = if word.contains('=') {
            word.to_owned()
        } else {
            word.to_uppercase()
        };
        format!("{}{word}{}\n", &line[..start], &line[end..])
    };
    text.lines().map(line).collect()
}

/// Whether a resource or any of its members is running.
fn runs(view: &View<'_>, id: &str) -> bool {
    let found = view.input.resource(id);
    found.is_some_and(|r| {
        view.input
            .primitives(r)
            .iter()
            .any(|p| !view.state.running_on(*p).is_empty())
    })
}
