//! Repeats a query until it gives an answer, within the timeout of the operation that this process is performing.

use ha_base::time::{Duration, Instant};

/// Tells a script how many milliseconds it has until its timeout.
pub const TIMEOUT: &str = "HA_TIMEOUT_MS";
/// The timeout of a script that is run manually.
const DEFAULT: Duration = Duration::from_secs(20);
/// The pause before a query is repeated.
pub const PAUSE: Duration = Duration::from_millis(200);

/// The time that an operation may spend on queries. It ends shortly before the timeout, so that the caller receives the
/// reason for a failure.
#[derive(Clone, Copy, Debug, Default)]
pub struct Patience {
    /// `None` if nothing will interrupt this process. Each query then has the default timeout to itself.
    until: Option<Instant>,
}

impl Patience {
    pub fn from_environment() -> Self {
        let millis = std::env::var(TIMEOUT).ok().and_then(|text| text.parse::<u32>().ok());
        Self {
            until: millis.map(|millis| crate::now() + Duration::from_millis(millis.into()) * 9 / 10),
        }
    }

    /// The moment at which a wait that begins now must end.
    pub fn deadline(self) -> Instant {
        self.until.unwrap_or_else(|| crate::now() + DEFAULT)
    }

    /// The timeout of a first attempt. It leaves time for another, in case the tool hangs.
    pub fn first_limit(self) -> Duration {
        ((self.deadline() - crate::now()) / 3).clamp(PAUSE, DEFAULT)
    }

    /// Calls `query` with a timeout until it succeeds, and otherwise returns its last error. Later attempts get all the
    /// time that is left, in case the tool is merely slow.
    pub fn ask<T, E>(self, mut query: impl FnMut(Duration) -> Result<T, E>) -> Result<T, E> {
        let until = self.deadline();
        let mut limit = self.first_limit();
        loop {
            match query(limit.max(PAUSE)) {
                Err(_) if crate::now() + PAUSE * 2 < until => std::thread::sleep(PAUSE),
                result => return result,
            }
            limit = until - crate::now();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn within(seconds: u64) -> Patience {
        Patience {
            until: Some(crate::now() + Duration::from_secs(seconds)),
        }
    }

    #[test]
    fn a_query_is_repeated_with_a_longer_timeout_until_it_answers() {
        let mut limits = Vec::new();
        let result = within(3000).ask(|limit| {
            limits.push(limit);
            if limits.len() < 3 { Err(()) } else { Ok(7) }
        });
        assert_eq!((result, limits.len(), limits[0]), (Ok(7), 3, DEFAULT));
        assert!(limits[1] > DEFAULT, "{limits:?}");
    }

    #[test]
    fn a_query_is_tried_once_even_if_no_time_is_left() {
        assert_eq!(within(0).ask(Err::<(), _>), Err(PAUSE));
    }
}
