//! unit: controls a systemd unit as a resource. Implemented in [`ha::scripts::unit`].

use std::process::ExitCode;

pub fn main() -> ExitCode {
    let args = ha::cli::classic::arguments(ha::scripts::unit::USAGE, 1);
    ExitCode::from(ha::scripts::unit::main(&args))
}
