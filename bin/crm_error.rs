//! What an exit code of the tools means; crm_error(8).

use std::process::ExitCode;

pub fn main() -> ExitCode {
    ha::crm::tools::tool::main("crm_error", ha::crm::tools::error::run)
}
