//! Moves resources to the node that reaches more ping nodes; ipfail(8).

use clap::Command;
use ha::ipc::relay;
use ha::ipfail::{self, End};
use std::process::ExitCode;

/// heartbeat does not restart ipfail after this status.
const USELESS: u8 = 100;

pub fn main() -> ExitCode {
    // Handles --help and rejects all other arguments.
    let about = "Move resources to the node that reaches more ping nodes. To enable ipfail, add \
                 \"respawn hacluster /usr/lib/heartbeat/ipfail\" to ha.cf on both nodes.";
    ha::cli::defined::matches(Command::new("ipfail").about(about), 2);
    relay::init();
    match ipfail::serve() {
        Ok(()) => ExitCode::SUCCESS,
        Err(end) => {
            relay::last_words(ipfail::NAME, &end);
            ExitCode::from(match end {
                End::Useless(_) => USELESS,
                End::Failed(_) => 1,
            })
        }
    }
}
