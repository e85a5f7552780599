//! Queries the local heartbeat; cl_status(1).

use std::io::{self, Write};
use std::process::ExitCode;

fn main() -> ExitCode {
    ha::sys::process::distrust_environment();
    let given: Vec<String> = std::env::args_os()
        .skip(1)
        .map(|arg| arg.display().to_string())
        .collect();
    let args = ha::cli::classic::arguments(ha::tools::cl_status::USAGE, ha::tools::cl_status::usage_status(&given));
    let outcome = ha::tools::cl_status::run(&args, &ha::base::paths::state());
    // A closed pipe is not an error, and the exit status still carries the result.
    let _ = io::stdout().write_all(outcome.out.as_bytes());
    let _ = io::stderr().write_all(outcome.err.as_bytes());
    ExitCode::from(outcome.code)
}
