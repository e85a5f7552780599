//! Fences a failed node for dlm_controld; dlm_stonith(8).

use std::process::ExitCode;

pub fn main() -> ExitCode {
    ha::crm::tools::tool::main("dlm_stonith", ha::crm::tools::dlm_stonith::run)
}
