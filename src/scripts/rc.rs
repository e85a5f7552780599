//! The rc.d scripts that `harc` runs for cluster messages. They run one at a time, and their results are ignored.

use super::environment::IN_SCRIPT;
use super::runner::{Jobs, Program};
use ha_base::ids::JobId;
use ha_base::paths;
use ha_base::problem::EVENT;
use ha_base::sorted;
use ha_base::time::{Duration, Instant};
use std::collections::VecDeque;
use std::os::fd::BorrowedFd;
use std::os::unix::fs::PermissionsExt;

/// The queue limit, reached only if scripts hang or messages flood in. Further messages are dropped, which is logged.
const MOST_WAITING: usize = 64;
/// Longer fields are omitted, because the environment must fit within the kernel's limit.
const LONGEST_VALUE: usize = 4096;
const MOST_FIELDS: usize = 64;

/// The running script and the queue of messages.
#[derive(Debug)]
pub struct RcScripts {
    types: Vec<String>,
    env: Vec<(String, String)>,
    limit: Duration,
    waiting: VecDeque<(String, Vec<(String, String)>)>,
    dropped: u64,
    jobs: Jobs,
    last: u64,
}

/// The names in rc.d that harc would run.
pub fn installed() -> Vec<String> {
    let Ok(entries) = std::fs::read_dir(paths::config().join("rc.d")) else {
        return Vec::new();
    };
    let runs = |e: &std::fs::DirEntry| {
        std::fs::metadata(e.path()).is_ok_and(|m| m.is_file() && m.permissions().mode() & 0o111 != 0)
    };
    let mut types: Vec<String> = entries
        .flatten()
        .filter(runs)
        .filter_map(|e| e.file_name().into_string().ok())
        .filter(|name| is_type(name))
        .collect();
    sorted::sort(&mut types);
    types
}

/// The same check as in harc.
fn is_type(name: &str) -> bool {
    !name.is_empty()
        && name
            .bytes()
            .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_' || b == b'-')
}

/// Adds message fields to the environment. They come from the network, so only valid names are accepted and the
/// daemon's own variables are never overridden. Upper-case names other than `OSTATUS` are rejected, because scripts
/// locate programs through them (`HA_BIN`, `HA_DIR`).
fn with_fields(env: &[(String, String)], fields: &[(String, String)]) -> Vec<(String, String)> {
    let mut all = env.to_vec();
    let is_name = |name: &str| {
        !name.is_empty()
            && name.len() <= 64
            && name
                .bytes()
                .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_')
    };
    for (name, value) in fields.iter().take(MOST_FIELDS) {
        let variable = format!("HA_{name}");
        let fits = value.len() <= LONGEST_VALUE && !value.contains('\0');
        if (is_name(name) || name == "OSTATUS") && fits && !all.iter().any(|(n, _)| *n == variable) {
            all.push((variable, value.clone()));
        }
    }
    all
}

impl RcScripts {
    /// `types` are the [`installed`] scripts.
    pub fn new(types: Vec<String>, env: Vec<(String, String)>, limit: Duration) -> Self {
        Self {
            types,
            env,
            limit,
            waiting: VecDeque::new(),
            dropped: 0,
            jobs: Jobs::new(Vec::new(), Vec::new()),
            last: 0,
        }
    }

    pub fn reload(&mut self, types: Vec<String>, env: Vec<(String, String)>, limit: Duration) {
        (self.types, self.env, self.limit) = (types, env, limit);
    }

    pub fn push(&mut self, kind: &str, fields: Vec<(String, String)>) {
        let kind = kind.to_ascii_lowercase();
        if !self.types.contains(&kind) {
            return;
        }
        if self.waiting.len() == MOST_WAITING {
            if self.dropped == 0 {
                log::warn!(
                    "rc.d/{kind}: {MOST_WAITING} messages are waiting for scripts; dropping further messages. \
                     Check for a hung script"
                );
            }
            self.dropped += 1;
            return;
        }
        self.waiting.push_back((kind, fields));
    }

    pub fn fds(&self) -> Vec<BorrowedFd<'_>> {
        self.jobs.fds()
    }

    pub fn deadline(&self) -> Instant {
        if self.jobs.running() == 0 && !self.waiting.is_empty() {
            return Instant::from_millis(0);
        }
        self.jobs.deadline()
    }

    /// Starts the next script once the previous one has exited. Never blocks.
    pub fn tick(&mut self, now: Instant) {
        self.jobs.tick(now);
        if self.jobs.running() == 0
            && let Some((kind, fields)) = self.waiting.pop_front()
        {
            self.start(now, kind, &fields);
        }
        if self.dropped > 0 && self.waiting.is_empty() {
            log::warn!(target: EVENT, "rc.d: {} messages were dropped", self.dropped);
            self.dropped = 0;
        }
    }

    fn start(&mut self, now: Instant, kind: String, fields: &[(String, String)]) {
        let mut all = vec![("t".to_owned(), kind.clone())];
        all.extend(fields.iter().filter(|(name, _)| name != "t").cloned());
        let mut env = with_fields(&self.env, &all);
        env.push((IN_SCRIPT.to_owned(), "yes".to_owned()));
        let program = Program {
            title: format!("rc.d/{kind}"),
            path: paths::config().join("harc"),
            args: vec![kind],
            env,
            limit: self.limit,
            ..Program::default()
        };
        self.last += 1;
        self.jobs.start_program(now, JobId(self.last), program);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_of_a_message_change_nothing_that_the_daemon_says() {
        let pair = |n: &str, v: &str| (n.to_owned(), v.to_owned());
        let env = [
            pair("PATH", "/bin"),
            pair("HA_keepalive", "1"),
            pair("HA_DIR", "/etc/ha.d"),
        ];
        let long = "x".repeat(LONGEST_VALUE + 1);
        let fields = [
            pair("src", "n2"),
            pair("st", "dead"),
            pair("st", "active"),
            pair("keepalive", "9"),
            pair("DIR", "/tmp"),
            pair("BIN", "/tmp"),
            pair("OSTATUS", "active"),
            pair("a b", "x"),
            pair("", "x"),
            pair("info", "a=b $(id)"),
            pair("big", &long),
        ];
        let all = with_fields(&env, &fields);
        let expected = [
            pair("HA_src", "n2"),
            pair("HA_st", "dead"),
            pair("HA_OSTATUS", "active"),
            pair("HA_info", "a=b $(id)"),
        ];
        assert_eq!(all[..3], env);
        assert_eq!(all[3..], expected);
    }

    #[test]
    fn types_allow_no_path_traversal() {
        for (name, good) in [
            ("status", true),
            ("my-type_2", true),
            ("README", false),
            ("../x", false),
            ("", false),
        ] {
            assert_eq!(is_type(name), good, "{name}");
        }
    }
}
