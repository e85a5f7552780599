//! The connection to a node's agent.

use crate::Failure;
use crate::protocol::{PREFIX, State, Verb};
use crate::ssh::{Host, Pipe};
use crate::terminal::say;
use ha_base::json::{Json, Typed, object};
use ha_base::paths;
use std::process::Command;

#[derive(Debug)]
pub struct Session {
    /// `None` for this machine.
    host: Option<Host>,
    /// `None` after the connection was lost. The next request opens another.
    agent: Option<Pipe>,
    /// As found when the session began.
    pub before: State,
}

impl Session {
    pub fn open(destination: &str) -> Result<Self, Failure> {
        if ha_heartbeat::check::node_name().is_ok_and(|me| me.as_str().eq_ignore_ascii_case(destination)) {
            return Self::begin(destination, None);
        }
        let host = Host::find(destination).map_err(Failure::Unreachable)?;
        // Another user logs in, and becomes root with sudo.
        if host.is_this_machine() && ha_sys::process::is_root() {
            return Self::begin(destination, None);
        }
        Self::begin(destination, Some(host))
    }

    pub fn begin(name: &str, host: Option<Host>) -> Result<Self, Failure> {
        let before = State {
            name: name.to_owned(),
            ..State::default()
        };
        let mut session = Self {
            host,
            agent: None,
            before,
        };
        match session.exchange(Verb::State, Json::Null) {
            Ok(state) => session.before = State::from_json(&state),
            Err(Failure::Unreachable(why)) => return Err(Failure::Unreachable(format!("{name}: {why}"))),
            Err(Failure::Denied(why)) => return Err(Failure::Denied(format!("{name}: {why}"))),
            Err(other) => return Err(format!("{name}: {}", other.text()).into()),
        }
        Ok(session)
    }

    pub fn name(&self) -> &str {
        &self.before.name
    }

    pub fn is_local(&self) -> bool {
        self.host.is_none()
    }

    pub fn state(&mut self) -> Result<State, String> {
        self.ask(Verb::State, Json::Null).map(|json| State::from_json(&json))
    }

    /// An error begins with the node's name.
    pub fn ask(&mut self, verb: Verb, with: Json) -> Result<Json, String> {
        let result = self.exchange(verb, with);
        result.map_err(|failure| format!("{}: {}", self.name(), failure.text()))
    }

    fn exchange(&mut self, verb: Verb, with: Json) -> Result<Json, Failure> {
        let request = object([("verb", verb.to_json()), ("with", with)]);
        let mut agent = self.agent.take().map_or_else(|| self.connect(), Ok)?;
        let parse = |line: String| Json::parse(&line).map_err(|e| format!("invalid reply from ha_propagate: {e}"));
        let mut reply = parse(agent.ask(&format!("{PREFIX}{request}\n"), PREFIX)?)?;
        while let Json::Text(progress) = reply.get("progress") {
            if !progress.is_empty() {
                say(&format!("{}: {progress}", self.name()));
            }
            reply = parse(agent.receive(PREFIX)?)?;
        }
        self.agent = Some(agent);
        match reply.get("error") {
            Json::Null => Ok(reply.get("value").clone()),
            error => Err(error.text().to_owned().into()),
        }
    }

    fn connect(&mut self) -> Result<Pipe, Failure> {
        match &mut self.host {
            Some(host) => host.run("ha_propagate --serve"),
            None => Pipe::local(Command::new(paths::command("ha_propagate")).arg("--serve")),
        }
    }
}
