//! Puts a question to one of the system's tools.

use ha_base::time::Duration;
use ha_scripts::environment::SAFE_PATH;
use ha_scripts::job::Exit;
use ha_scripts::runner::{Program, run_program};

const ANSWER_WITHIN: Duration = Duration::from_secs(60);
const MAX_OUTPUT: usize = 64 * 1024;

/// `None` if the tool is not installed, or has failed.
pub(super) fn output_of(tool: &str, args: &[&str]) -> Option<String> {
    let outcome = run_program(Program {
        title: tool.to_owned(),
        path: tool.into(),
        args: args.iter().map(|arg| (*arg).to_owned()).collect(),
        env: vec![("PATH".to_owned(), SAFE_PATH.to_owned())],
        limit: ANSWER_WITHIN,
        quiet: true,
        keep: MAX_OUTPUT,
        ..Program::default()
    });
    (outcome.exit == Exit::Code(0)).then_some(outcome.output)
}
