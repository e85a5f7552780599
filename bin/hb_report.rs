//! Collects what all nodes know of a span of time; hb_report(8).

use std::process::ExitCode;

pub fn main() -> ExitCode {
    ExitCode::from(ha::tools::report::command::run())
}
