//! The `resource` level: short forms of crm_resource commands.

use super::session::{Call, Done, Failure, Session};
use crate::tools::changes::attributes;
use crate::tools::client::AccessError;
use crate::tools::tool;
use ha_base::time::Duration;
use ha_crm_model::cib::Element;
use ha_crm_model::cib::words::interval;
use ha_crm_model::language::draft::{Draft, Traced};
use ha_crm_model::policy::{history, plan, summary};
use ha_crm_model::protocol::Attribute;
use ha_crm_model::protocol::code::OLDER;
use ha_crm_model::status::view::View;
use std::io::{self, Write};

/// The number of attempts for a change that conflicts with a concurrent one.
const TRIES: u32 = 5;

impl Session {
    /// The commands `maintenance on` and `maintenance off`.
    pub fn maintenance(&mut self, call: Call<'_>) -> Done {
        call.at_most(1)?;
        let value = if call.name == "on" { "true" } else { "false" };
        if let Some(rsc) = call.words.first() {
            self.set_meta(&rsc.text, "maintenance", value)?;
        } else {
            let args = ["-t", "crm_config", "-n", "maintenance-mode", "-v", value].map(str::to_owned);
            let outcome = crate::tools::attribute::crm_attribute(&args, self.access());
            self.told(outcome)?;
        }
        self.settle()
    }

    pub fn resource(&mut self, call: Call<'_>) -> Done {
        let rsc = |at: usize| call.need(at, "the name of a resource");
        match call.name {
            "status" => match call.texts()[..] {
                [] => self.tool(&["-L"]),
                [id] => {
                    self.known(id)?;
                    self.tool(&["-W", "-r", id])
                }
                _ => call.at_most(1),
            },
            "start" | "stop" => {
                rsc(0)?;
                let role = if call.name == "start" { "Started" } else { "Stopped" };
                for id in call.texts() {
                    self.set_meta(id, "target-role", role)?;
                }
                self.settle()
            }
            "promote" | "demote" => {
                call.at_most(1)?;
                let role = if call.name == "promote" { "Master" } else { "Slave" };
                let id = rsc(0)?;
                self.tool(&["-r", id, "-m", "-p", "target-role", "-v", role])
            }
            "restart" => {
                call.at_most(1)?;
                self.restart(rsc(0)?)
            }
            "manage" | "unmanage" => {
                call.at_most(1)?;
                let value = if call.name == "manage" { "true" } else { "false" };
                self.set_meta(rsc(0)?, "is-managed", value)?;
                self.settle()
            }
            "maintenance" => {
                call.at_most(2)?;
                let value = match call.words.get(1).map(|w| &*w.text) {
                    None | Some("on" | "true") => "true",
                    Some("off" | "false") => "false",
                    Some(_) => return Err(call.expected(1, "on or off")),
                };
                self.set_meta(rsc(0)?, "maintenance", value)?;
                self.settle()
            }
            "migrate" | "ban" => self.migrate(call),
            "unmigrate" => {
                call.at_most(1)?;
                let id = rsc(0)?;
                self.known(id)?;
                let args = ["-U", "-r", id].map(str::to_owned);
                let outcome = crate::tools::resource::run(&args, self.access());
                self.told(outcome)?;
                self.info(&format!("Removed migration constraints for {id}"));
                Ok(())
            }
            "param" => self.attribute(call, &[]),
            "meta" => self.attribute(call, &["-m"]),
            "utilization" => self.attribute(call, &["-z"]),
            "failcount" => self.failcount(call),
            "trace" | "untrace" => self.trace(call),
            "cleanup" => self.forget(call, "-C"),
            "refresh" => self.forget(call, "-R"),
            "reprobe" => {
                call.at_most(1)?;
                let mut args = vec!["-P"];
                if let Some(node) = call.words.first() {
                    args.extend(["-N", &node.text]);
                }
                self.tool(&args)
            }
            "constraints" => {
                call.at_most(1)?;
                self.tool(&["-a", "-r", rsc(0)?])
            }
            "locate" => {
                call.at_most(1)?;
                self.tool(&["-W", "-r", rsc(0)?])
            }
            "operations" => {
                call.at_most(2)?;
                let mut args = vec!["-O"];
                for (option, word) in ["-r", "-N"].iter().zip(call.words) {
                    args.extend([*option, &*word.text]);
                }
                self.tool(&args)
            }
            _ => {
                let cib = self.access().cib()?;
                let view = View::new(&cib, ha_sys::wall());
                let plan = plan::plan(&view.input, &view.state);
                self.out(&summary::scores(&view.input, &plan));
                Ok(())
            }
        }
    }

    /// Runs crm_resource with these arguments and prints its output.
    fn tool(&mut self, args: &[&str]) -> Done {
        let args: Vec<String> = args.iter().map(|a| (*a).to_owned()).collect();
        self.debug(&format!("crm_resource {}", args.join(" ")));
        let outcome = crate::tools::resource::run(&args, self.access());
        self.told(outcome)
    }

    fn known(&self, id: &str) -> Done {
        let cib = self.access().cib()?;
        let view = tool::view(&cib);
        if attributes::resource(&cib, id).is_none() && view.input.resource(id).is_none() {
            return Err(format!("resource {id} does not exist").into());
        }
        Ok(())
    }

    /// Changes the cluster's configuration immediately, and retries if another client changed the same object.
    pub(super) fn change<T>(
        &mut self,
        mut change: impl FnMut(&mut Self, &mut Draft) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut tries = TRIES;
        loop {
            let mut access = self.access();
            let mut draft = Draft::new(access.cib()?);
            let out = change(self, &mut draft)?;
            if !draft.is_changed() {
                return Ok(out);
            }
            tries -= 1;
            match access.apply(&draft.edits()) {
                Err(AccessError::Refused { code: OLDER, .. }) if tries > 0 => {}
                applied => return applied.map(|_| out).map_err(Failure::from),
            }
        }
    }

    /// Sets a meta attribute and removes the attributes that would override it. The same attribute on a member is
    /// removed unless the user declines; a conflicting `is-managed` or `maintenance` only if the user confirms. Without
    /// a terminal or -F, that conflict is reported, because it makes the command ineffective.
    fn set_meta(&mut self, id: &str, name: &'static str, value: &str) -> Done {
        self.change(|session, draft| {
            let speakers = draft.speakers(id);
            if speakers.is_empty() {
                return Err(format!("resource {id} does not exist").into());
            }
            for speaker in speakers {
                for own in draft.outweighing(&speaker, name) {
                    let (holder, rival) = (&own.resource, own.name);
                    let yes = match rival == name {
                        true => session.ask(&format!("Do you want to override {name} for child resource {holder}"), true),
                        false => session.ask(
                            &format!("'{rival}' is set for {holder}, too, and conflicts with '{name}'. Do you want to remove it"),
                            false,
                        ),
                    };
                    match yes {
                        true => draft.unset_meta(&own),
                        false if rival == name => {}
                        false => session.warning(&format!(
                            "{holder} also has '{rival}', which may override '{name}'; crm -F removes it"
                        )),
                    }
                }
                draft.set_meta(&speaker, name, value);
            }
            Ok(())
        })
    }

    /// trace: `RSC [OPERATION] [INTERVAL] [DIRECTORY]`. untrace takes no directory.
    fn trace(&mut self, call: Call<'_>) -> Done {
        let id = call.need(0, "the name of a primitive")?;
        let (mut which, mut directory) = (Traced::default(), None);
        for (at, word) in call.words.iter().enumerate().skip(1) {
            let text = &*word.text;
            if text.starts_with('/') && directory.is_none() && call.name == "trace" {
                directory = Some(text);
            } else if interval(text).is_some() && which.interval.is_none() {
                which.interval = Some(text);
            } else if text.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c)) && which.operation.is_none() {
                which.operation = Some(text);
            } else {
                return Err(call.expected(at, "the name of an operation, its interval, or a directory: /PATH"));
            }
        }
        if which.operation == Some("probe") {
            which = Traced {
                operation: Some("monitor"),
                interval: Some("0"),
            };
        }
        let of = which.operation.map(|o| format!(" {o}")).unwrap_or_default();
        if call.name == "untrace" {
            self.change(|_, draft| Ok(draft.untrace(id, which)?))?;
            self.info(&format!("Stop tracing {id}{of}"));
            return self.settle();
        }
        self.change(|_, draft| Ok(draft.trace(id, which, directory)?))?;
        let also = match which.operation {
            None | Some("start" | "promote") => "; this restarts it if it is running",
            Some(_) => "",
        };
        let directory = directory.map_or_else(
            || ha_base::paths::state().join("trace_ra").display().to_string(),
            str::to_owned,
        );
        self.info(&format!(
            "{id}{of} will be traced from its next run, in files under {directory}{also}"
        ));
        self.settle()
    }

    /// Restarts a resource. The target roles of its members are preserved, so a stopped member stays stopped.
    fn restart(&mut self, id: &str) -> Done {
        self.known(id)?;
        let draft = Draft::new(self.access().cib()?);
        let own = |speaker: String| {
            let role = draft.find(&speaker).and_then(target_role);
            (speaker, role)
        };
        let before: Vec<(String, Option<String>)> = draft.speakers(id).into_iter().map(own).collect();
        let is_stopped = |role: &Option<String>| role.as_ref().is_some_and(|r| r.eq_ignore_ascii_case("Stopped"));
        if before.iter().any(|(_, role)| is_stopped(role)) {
            return Err(format!("resource {id} is stopped: start it instead").into());
        }
        let order = |session: &mut Self, stop: bool| {
            session.change(|_, draft| {
                for (speaker, role) in &before {
                    let role = role.as_deref().unwrap_or("Started");
                    draft.set_meta(speaker, "target-role", if stop { "Stopped" } else { role });
                }
                Ok(())
            })
        };
        self.info(&format!("ordering {id} to stop"));
        order(self, true)?;
        let idle = self.access().wait_idle(Duration::from_secs(3600));
        // Start it again even if the wait failed.
        self.info(&format!("ordering {id} to start"));
        order(self, false)?;
        if !idle? {
            return Err(format!("{id} did not stop within an hour, so its target role was restored").into());
        }
        self.settle()
    }

    /// `RSC [NODE] [LIFETIME] [force]`
    fn migrate(&mut self, call: Call<'_>) -> Done {
        let id = call.need(0, "the name of a resource")?;
        self.known(id)?;
        let verb = if call.name == "ban" { "-B" } else { "-M" };
        let mut args = vec![verb, "-r", id];
        let cib = self.access().cib()?;
        let (mut node, mut lifetime) = (None, None);
        for (at, word) in call.words.iter().enumerate().skip(1) {
            let text = &*word.text;
            if text == "force" {
                args.push("-f");
            } else if node.is_none() && attributes::node(&cib, text).is_some() {
                node = Some(text);
            } else if lifetime.is_none() && interval(text).is_some() {
                lifetime = Some(text);
            } else {
                return Err(call.expected(at, "the name of a node, a lifetime like PT2M, or force"));
            }
        }
        if let Some(node) = node {
            args.extend(["-N", node]);
        }
        if let Some(lifetime) = lifetime {
            args.extend(["-u", lifetime]);
        }
        self.tool(&args)?;
        self.info(&format!("run \"crm resource clear {id}\" to remove the constraint"));
        Ok(())
    }

    /// `RSC set NAME VALUE | delete NAME | show NAME`
    fn attribute(&mut self, call: Call<'_>, kind: &[&str]) -> Done {
        let id = call.need(0, "the name of a resource")?;
        let what = "set, delete or show";
        let verb = call.need(1, what)?;
        let name = || call.need(2, "the name of an attribute");
        let mut args = vec!["-r", id];
        args.extend(kind);
        match verb {
            "set" => {
                call.at_most(4)?;
                args.extend(["-p", name()?, "-v", call.need(3, "a value")?]);
            }
            "delete" => {
                call.at_most(3)?;
                args.extend(["-d", name()?]);
            }
            "show" => {
                call.at_most(3)?;
                args.extend(["-g", name()?]);
            }
            _ => return Err(call.expected(1, what)),
        }
        self.known(id)?;
        self.tool(&args)
    }

    /// `RSC show NODE | set NODE N | delete NODE`
    fn failcount(&mut self, call: Call<'_>) -> Done {
        let id = call.need(0, "the name of a resource")?;
        let what = "show, set or delete";
        let verb = call.need(1, what)?;
        let node = call.need(2, "the name of a node")?;
        self.known(id)?;
        let cib = self.access().cib()?;
        let view = tool::view(&cib);
        let n = view
            .input
            .node(node)
            .ok_or_else(|| format!("node {node} does not exist"))?;
        match verb {
            "show" => {
                call.at_most(3)?;
                let plain = view.input.resource(id).map_or(id, |r| &view.input.resources[r].plain);
                let (count, _) = history::fail_count(&view.input, plain, n);
                self.out(&format!("scope=status  name=fail-count-{id} value={count}\n"));
                Ok(())
            }
            "set" => {
                call.at_most(4)?;
                let value = call.need(3, "a number")?;
                if ha_crm_model::cib::Score::parse(value).is_none_or(|s| s.value() < 0) {
                    return Err(call.expected(3, "a number, or INFINITY"));
                }
                // Delete the per-operation counts, which would be added to the new value.
                for name in view.input.nodes[n].transient.keys() {
                    if name.starts_with(&format!("fail-count-{id}#")) {
                        self.transient(node, name, None)?;
                    }
                }
                self.transient(node, &format!("fail-count-{id}"), Some(value))?;
                self.settle()
            }
            "delete" => {
                call.at_most(3)?;
                self.tool(&["-C", "-r", id, "-N", node])
            }
            _ => Err(call.expected(1, what)),
        }
    }

    /// Sets or deletes a transient node attribute.
    pub fn transient(&mut self, node: &str, name: &str, value: Option<&str>) -> Result<(), AccessError> {
        self.access().set_transient(Attribute {
            name: name.to_owned(),
            value: value.map(str::to_owned),
            node: Some(node.to_owned()),
            dampen: Duration::ZERO,
            ..Attribute::default()
        })
    }

    /// cleanup and refresh: `[RSC [NODE]] [force]`
    fn forget(&mut self, call: Call<'_>, verb: &str) -> Done {
        let words = match call.words {
            [words @ .., last] if last.is("force") => words,
            words => words,
        };
        Call { words, ..call }.at_most(2)?;
        let mut args = vec![verb];
        for (option, word) in ["-r", "-N"].iter().zip(words) {
            args.extend([*option, &*word.text]);
        }
        let _ = io::stdout().flush();
        self.tool(&args)
    }
}

/// The target-role that is set directly on a resource.
fn target_role(element: &Element) -> Option<String> {
    let sets = element.children_named("meta_attributes");
    let mut pairs = sets.flat_map(|s| s.children_named("nvpair"));
    let pair = pairs.find(|p| p.get("name") == Some("target-role"))?;
    pair.get("value").map(str::to_owned)
}
