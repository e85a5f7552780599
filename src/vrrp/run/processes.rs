//! `vrrp_track_process`, which checks that enough processes with a given name are running.

use crate::conf::{Arguments, Process};
use crate::machine::tracking::{Source, Status};
use ha_base::sorted::Map;
use ha_base::time::Instant;
use ha_sys::child::is_shortage;
use std::{fs, io};

/// The kernel truncates process names to this length.
const NAME: usize = 15;

/// The state of each tracked process, by its configured name.
#[derive(Debug, Default)]
pub struct Processes(Map<String, Seen>);

#[derive(Clone, Copy, Debug)]
struct Seen {
    told: Option<bool>,
    now: bool,
    since: Instant,
}

impl Processes {
    /// Returns the changes that have persisted for the configured delay. Nothing changes while /proc cannot be read.
    pub fn refresh(&mut self, now: Instant, tracked: &[Process]) -> Vec<(Source, Status)> {
        if tracked.is_empty() {
            return Vec::new();
        }
        let Ok(running) = all() else {
            return Vec::new();
        };
        let mut news = Vec::new();
        for process in tracked {
            let Ok(count) = count(&running, process) else {
                continue;
            };
            let good = count >= process.least && process.most.is_none_or(|most| count <= most);
            let seen = self.0.entry(process.name.clone()).or_insert(Seen {
                told: None,
                now: good,
                since: now,
            });
            if seen.now != good {
                (seen.now, seen.since) = (good, now);
            }
            let delay = if good { process.up_delay } else { process.down_delay };
            if seen.told != Some(good) && (seen.told.is_none() || now >= seen.since + delay) {
                seen.told = Some(good);
                log::info!(
                    "process {}: {count} running ({})",
                    process.name,
                    if good { "OK" } else { "too few or too many" }
                );
                let status = if good { Status::Good } else { Status::Bad };
                news.push((Source::Process(process.name.clone()), status));
            }
        }
        news
    }
}

struct Running {
    name: String,
    /// The command line is read only on demand, because that accesses the process's memory.
    pid: u32,
}

/// Reads a file of a process. The result is empty if the process has exited or is hidden.
fn read(pid: u32, file: &str) -> io::Result<Vec<u8>> {
    match fs::read(format!("/proc/{pid}/{file}")) {
        Err(e) if is_shortage(&e) => Err(e),
        result => Ok(result.unwrap_or_default()),
    }
}

/// Lists all processes except zombies.
fn all() -> io::Result<Vec<Running>> {
    let mut running = Vec::new();
    for entry in fs::read_dir("/proc")? {
        if let Ok(pid) = entry?.file_name().to_string_lossy().parse()
            && let Some((head, rest)) = String::from_utf8_lossy(&read(pid, "stat")?).rsplit_once(')')
            && let Some((_, name)) = head.split_once('(')
            && !rest.trim_start().starts_with(['Z', 'X'])
        {
            let name = name.to_owned();
            running.push(Running { name, pid });
        }
    }
    Ok(running)
}

fn count(running: &[Running], wanted: &Process) -> io::Result<u32> {
    running.iter().map(|r| r.is(wanted).map(u32::from)).sum()
}

impl Running {
    fn is(&self, wanted: &Process) -> io::Result<bool> {
        let first = &wanted.words[0];
        if !wanted.whole_command && wanted.arguments == Arguments::Ignored {
            let name = first.rsplit('/').next().unwrap_or(first);
            return Ok(self.name.as_bytes() == &name.as_bytes()[..name.len().min(NAME)]);
        }
        let command = read(self.pid, "cmdline")?;
        let words: Vec<&[u8]> = command
            .strip_suffix(&[0])
            .unwrap_or(&command)
            .split(|b| *b == 0)
            .collect();
        Ok(is_command(&words, wanted))
    }
}

fn is_command(words: &[&[u8]], wanted: &Process) -> bool {
    let last = wanted.words.len() - 1;
    let is_prefix = wanted.words.iter().enumerate().all(|(n, expected)| {
        words.get(n).is_some_and(|word| match wanted.arguments {
            Arguments::Initial if n == last => word.starts_with(expected.as_bytes()),
            Arguments::Ignored | Arguments::Exact | Arguments::Partial | Arguments::Initial => {
                *word == expected.as_bytes()
            }
        })
    });
    is_prefix && (wanted.arguments != Arguments::Exact || words.len() == wanted.words.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conf::Weight;
    use ha_base::time::Duration;

    #[test]
    fn arguments_are_compared_as_param_match_says() {
        #[rustfmt::skip]
        let table = [
            // The results for "/x/d", "/x/d 100", "/x/d 1000" and "/x/d 100 200".
            ("/x/d 100",                      [false, true,  false, false]),
            ("/x/d 100\nparam_match partial", [false, true,  false, true]),
            ("/x/d 100\nparam_match initial", [false, true,  true,  true]),
            ("/x/d\nparam_match",             [true,  false, false, false]),
            ("/x/d\nfull_command",            [true,  true,  true,  true]),
        ];
        for (lines, expected) in table {
            let site = crate::conf::Site {
                id: "",
                include: &mut |_, _| Vec::new(),
            };
            let (config, _) = crate::conf::parse(
                "k".as_ref(),
                &format!("vrrp_track_process p {{\nprocess {lines}\n}}"),
                site,
            );
            let results = ["/x/d", "/x/d 100", "/x/d 1000", "/x/d 100 200"].map(|command| {
                let words: Vec<&[u8]> = command.split(' ').map(str::as_bytes).collect();
                is_command(&words, &config.processes[0])
            });
            assert_eq!(results, expected, "{lines}");
        }
    }

    #[test]
    fn a_process_is_found_by_its_name_and_by_its_whole_command() {
        let mut child = std::process::Command::new("sleep").arg("61.25").spawn().unwrap();
        let process = |words: &[&str], whole_command| Process {
            name: "p".to_owned(),
            words: words.iter().map(|w| (*w).to_owned()).collect(),
            weight: Weight::default(),
            least: 1,
            most: None,
            up_delay: Duration::ZERO,
            down_delay: Duration::from_secs(2),
            whole_command,
            arguments: if words.len() > 1 {
                Arguments::Exact
            } else {
                Arguments::Ignored
            },
        };
        let exists = |wanted| count(&all().unwrap(), &wanted).unwrap() > 0;
        // Wait until the child has executed sleep.
        while !exists(process(&["sleep", "61.25"], true)) {
            std::thread::yield_now();
        }
        assert!(exists(process(&["sleep"], false)));
        let wanted = [process(&["sleep", "61.25"], false)];
        let at = Instant::from_millis;
        let told = |status| vec![(Source::Process("p".to_owned()), status)];
        let mut processes = Processes::default();
        assert_eq!(processes.refresh(at(0), &wanted), told(Status::Good));
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(processes.refresh(at(1000), &wanted), []);
        assert_eq!(processes.refresh(at(2999), &wanted), []);
        assert_eq!(processes.refresh(at(3000), &wanted), told(Status::Bad));
    }
}
