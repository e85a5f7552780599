//! Signs of life during a long request. They restart the caller's timeout, and reveal when the caller has gone.

use crate::protocol::PREFIX;
use ha_base::json::{Json, object};
use ha_base::time::{Duration, Instant};
use std::io::{self, Write};

const SIGN_EVERY: Duration = Duration::from_millis(200);
const TEXT_EVERY: Duration = Duration::from_secs(10);

pub struct Progress {
    last_sign: Instant,
    last_text: Instant,
}

impl Progress {
    pub fn new() -> Self {
        Self {
            last_sign: ha_sys::now(),
            last_text: ha_sys::now(),
        }
    }

    /// Fails if nobody is waiting for the request any longer.
    pub fn report(&mut self, text: impl FnOnce() -> String) -> Result<(), String> {
        let now = ha_sys::now();
        if now - self.last_sign < SIGN_EVERY {
            return Ok(());
        }
        self.last_sign = now;
        let mut shown = String::new();
        if now - self.last_text >= TEXT_EVERY {
            self.last_text = now;
            shown = text();
        }
        let line = object([("progress", Json::Text(shown))]);
        writeln!(io::stdout(), "{PREFIX}{line}").map_err(|_| "interrupted".to_owned())
    }
}
