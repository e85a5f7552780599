//! Copies of the CIB to try things with; crm_shadow(8).

use std::process::ExitCode;

pub fn main() -> ExitCode {
    ha::crm::tools::tool::main("crm_shadow", ha::crm::tools::shadow::run)
}
