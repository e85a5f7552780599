//! The status of this host: that of heartbeat, of hb_vrrp, or of both. Every command that shows it reads it from here.

use super::last_state::LastState;
use crate::report::problems::problems;
use ha_base::json::{Json, Typed};
use ha_base::msg::request::{self, field};
use ha_base::paths;
use ha_base::status::Status;
use ha_base::time::Duration;
use ha_ipc::client::{Client, ClientError};
use ha_ipc::vrrp_status;
use std::io;
use std::path::Path;

#[derive(Debug)]
pub struct HostStatus {
    /// If heartbeat has failed to answer, its part is the last known one, or empty.
    pub status: Status,
    pub error: Option<ClientError>,
}

/// Asks heartbeat for its status.
pub fn ask(client: &mut Client) -> Result<Status, ClientError> {
    let answer = client.ask_one(&request::of(request::GETSTATUS))?;
    let json = Json::parse(answer.get(field::JSON).unwrap_or_default());
    let json = json.map_err(|e| ClientError::Os("the status".into(), io::Error::other(e.to_string())))?;
    Ok(Status::from_json(&json))
}

impl HostStatus {
    /// `state` is heartbeat's state directory.
    pub fn read(state: &Path, timeout: Duration) -> Self {
        let client = Client::connect_as(state, &std::process::id().to_string(), timeout);
        Self::of(client.and_then(|mut client| ask(&mut client)))
    }

    /// Completes heartbeat's answer.
    pub fn of(answer: Result<Status, ClientError>) -> Self {
        let vrrp = vrrp_status::read();
        let is_router = vrrp.is_some() && !paths::ha_cf().exists();
        let bare = || Status {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            time: ha_sys::wall().0,
            node: crate::check::node_name()
                .map(|name| name.to_string())
                .unwrap_or_default(),
            active: true,
            ..Status::default()
        };
        let (mut status, error) = match answer {
            Ok(status) => (status, None),
            Err(ClientError::NotRunning) if is_router => (bare(), None),
            Err(e) => (
                LastState::read(&paths::status()).map_or_else(bare, |last| last.status),
                Some(e),
            ),
        };
        (status.vrrp, status.vrrp_daemon) = vrrp.unzip();
        if status.vrrp_daemon.as_ref().is_some_and(|daemon| !daemon.running) {
            (status.vrrp, status.vrrp_daemon) = (None, Some(Default::default()));
        }
        crate::report::states::fill(&mut status);
        status.protection = crate::report::protection::of(&status);
        let mut all = problems(&status);
        // The daemon knows when each of its problems began, and which secrets to remove.
        for problem in &mut all {
            if let Some(known) = status.problems.iter().find(|known| known.key == problem.key) {
                problem.clone_from(known);
            }
        }
        status.problems = all;
        Self { status, error }
    }

    /// Whether anything is known.
    pub fn is_known(&self) -> bool {
        self.status.has_heartbeat() || self.status.vrrp_daemon.is_some()
    }
}
