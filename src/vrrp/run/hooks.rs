//! Runs `startup_script` and `shutdown_script`, while no instance is running.

use super::call::{Call, Lifetime};
use ha_base::ids::JobId;
use ha_base::time::Duration;
use ha_scripts::runner::Jobs;
use ha_sys::poll::{Want, wait};

/// A resolved script and its timeout.
pub type Hook = Option<(Call, Duration)>;

/// Waits for the script to exit or time out. As in keepalived, a failure is only logged.
pub fn run(title: &str, hook: &Hook) {
    let Some((call, timeout)) = hook else { return };
    let call = call.with_lifetime(Lifetime::Independent);
    let mut jobs = Jobs::new(Vec::new(), Vec::new());
    let until = ha_sys::now() + *timeout * 2 + Duration::from_secs(10);
    jobs.start_program(ha_sys::now(), JobId(1), call.job(title.to_owned(), &[], *timeout));
    while jobs.tick(ha_sys::now()).is_empty() && ha_sys::now() < until {
        let wants: Vec<Want<'_>> = jobs.fds().into_iter().map(Want::read).collect();
        if wait(&wants, jobs.deadline().min(until)).is_err() {
            return;
        }
    }
}
