//! Runs the real server checks, and produces the resulting commands, FIFO lines and mail.

use super::call::{Call, environment};
use super::files::{ServerCalls, place_of};
use super::tracked::value_in;
use crate::conf::{Command, Probe, VirtualServer, Weight};
use crate::servers::{Change, Servers};
use ha_base::sorted::Map;
use ha_base::status::vrrp::RealServer;
use ha_base::time::Instant;
use ha_base::wire::ipvs::Table;
use ha_base::wire::route::Family;
use ha_checks::failure::{Failure, Verdict};
use ha_checks::probes::Probes;
use ha_conf::CheckKind;
use ha_sys::netlink::Netlink;
use ha_sys::poll::Want;
use std::cell::LazyCell;
use std::io;
use std::net::IpAddr;

/// A notification of a server's state change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Notification {
    /// The log prefix for the command's output.
    pub title: String,
    pub call: Option<Call>,
    /// The line to write to FIFOs.
    pub line: String,
    /// The subject and body of a mail message.
    pub mail: Option<(String, String)>,
}

#[derive(Debug)]
pub struct RealServers {
    servers: Servers,
    probes: Probes,
    calls: ServerCalls,
    run: u64,
    /// The reason for the last failure of each check, by check number.
    why: Map<usize, String>,
    /// `smtp_alert_checker`
    alert: bool,
    /// Whether the IPVS table may need updating.
    changed: bool,
}

impl RealServers {
    pub fn new(now: Instant, servers: Vec<VirtualServer>, calls: ServerCalls, alert: bool) -> Self {
        Self {
            servers: Servers::new(now, servers),
            probes: Probes::new(environment()),
            calls,
            run: 0,
            why: Map::new(),
            alert,
            changed: true,
        }
    }

    pub fn with_state_of(mut self, before: &Self) -> Self {
        self.servers = std::mem::take(&mut self.servers).with_state_of(&before.servers);
        self
    }

    /// Whether this configuration is the same as the current one.
    pub fn are(&self, servers: &[VirtualServer], calls: &ServerCalls) -> bool {
        // Ignore the locations in the files.
        self.servers.all() == servers && self.calls.values().eq(calls.values())
    }

    pub fn wants(&self) -> Vec<Want<'_>> {
        self.probes.wants()
    }

    pub fn deadline(&self) -> Instant {
        self.servers.deadline().min(self.probes.deadline())
    }

    /// Returns the desired IPVS table, if it may have changed since the last call.
    pub fn table(&mut self) -> Option<Table> {
        std::mem::take(&mut self.changed).then(|| self.servers.table())
    }

    pub fn status(&self) -> Vec<RealServer> {
        self.servers.status(|number| self.why.get(&number).cloned())
    }

    pub fn turn(&mut self, now: Instant) -> Vec<Notification> {
        let (here, mut results) = (LazyCell::new(addresses_here), Vec::new());
        for (number, place) in self.servers.begin(now) {
            let needed = &self.servers.all()[place.0].checked_with;
            if !needed.is_empty()
                && here
                    .as_ref()
                    .is_ok_and(|here| !needed.iter().any(|ip| here.contains(ip)))
            {
                self.servers.skipped(now, number);
                continue;
            }
            self.run += 1;
            let checker = self.servers.checker(place);
            match (&checker.probe, kind(&checker.probe, &self.calls)) {
                (_, Some(kind)) => self.probes.start(now, number, self.run, &kind, checker.timeout),
                (Probe::File { path, weight }, None) => match value_in(path, self.servers.is_unchecked(number)) {
                    Some(value) => results.push((number, of_file(value, *weight))),
                    None => self.servers.skipped(now, number),
                },
                // The check's program is missing, which has already been reported.
                (_, None) => self.servers.skipped(now, number),
            }
        }
        for (number, _, verdict) in self.probes.tick(now) {
            results.push((number, self.of_probe(number, verdict)));
        }
        let mut changes = Vec::new();
        for (number, result) in results {
            let good = result.is_ok();
            match result {
                Ok(adjustment) => self.changed |= self.servers.adjust(number, adjustment),
                Err(why) => drop(self.why.insert(number, why)),
            }
            self.changed |= self.servers.is_unchecked(number);
            let because = self.why.get(&number).cloned().unwrap_or_default();
            let new = self.servers.checked(now, number, good);
            changes.extend(new.into_iter().map(|c| (c, because.clone())));
        }
        for (number, _) in self.probes.take_skipped() {
            self.servers.skipped(now, number);
        }
        self.changed |= !changes.is_empty();
        changes.iter().map(|(change, why)| self.tell(change, why)).collect()
    }

    /// Returns what a check adds to the weight of its server, or why it has failed.
    fn of_probe(&self, number: usize, verdict: Verdict) -> Result<i64, String> {
        let by_weight = matches!(
            self.servers.checker_of(number).probe,
            Probe::Script { by_weight: true, .. }
        );
        match verdict {
            Ok(()) => Ok(0),
            // With `misc_dynamic`, an exit status of 2 or more is a weight rather than a failure.
            Err(Failure::Exit { code: code @ 2.., .. }) if by_weight => {
                Ok(i64::from(code - 2) - i64::from(self.servers.configured_weight(number)))
            }
            Err(why) => Err(why.to_string()),
        }
    }

    /// Returns the shutdown notifications that `omega` requires.
    pub fn end(&self) -> Vec<Notification> {
        self.servers
            .end()
            .iter()
            .map(|change| self.tell(change, "hb_vrrp is stopping"))
            .collect()
    }

    fn tell(&self, change: &Change, why: &str) -> Notification {
        let find = |command: &Option<Command>| command.as_ref().and_then(|c| self.calls.get(&place_of(c)).cloned());
        let word = |up: bool| if up { "UP" } else { "DOWN" };
        match *change {
            Change::Server {
                up,
                virtual_server,
                server,
            } => {
                let around = &self.servers.all()[virtual_server];
                let server = &around.servers[server];
                let (title, of, word) = (&server.title, &around.title, word(up));
                let reason = if up { String::new() } else { format!(": {why}") };
                log::info!("service {title} of VS {of} is {word}{reason}");
                let alert = server.smtp_alert.or(around.smtp_alert).unwrap_or(self.alert);
                let text = if up {
                    "=> CHECK succeed on service <=".to_owned()
                } else {
                    format!("=> CHECK failed on service{reason} <=")
                };
                Notification {
                    title: format!("notify {title} {word}"),
                    call: find(if up { &server.notify_up } else { &server.notify_down }),
                    line: format!("RS {title} {of} {word}\n"),
                    mail: alert.then(|| (format!("Realserver {title} of virtual server {of} - {word}"), text)),
                }
            }
            Change::Quorum { up, virtual_server } => {
                let server = &self.servers.all()[virtual_server];
                let (title, verb) = (&server.title, if up { "Gained" } else { "Lost" });
                log::info!("{verb} quorum for VS {title}");
                let mail = (
                    format!("Virtual server {title} - {}", word(up)),
                    format!("=> {verb} quorum <="),
                );
                Notification {
                    title: format!("quorum {title} {}", word(up)),
                    call: find(if up { &server.quorum_up } else { &server.quorum_down }),
                    line: format!("VS {title} {}\n", word(up)),
                    mail: Some(mail).filter(|_| server.smtp_alert == Some(true)),
                }
            }
        }
    }
}

/// Like [`RealServers::of_probe`], for the number in the file of a `FILE_CHECK`.
fn of_file(value: i64, weight: Weight) -> Result<i64, String> {
    let adjustment = value
        .saturating_mul(weight.value.into())
        .saturating_mul(if weight.reverse { -1 } else { 1 });
    let is_down = (weight.value == 0 && (value != 0) != weight.reverse) || adjustment <= i32::MIN.into();
    if is_down {
        Err(format!("its file contains {value}"))
    } else {
        Ok(adjustment)
    }
}

fn addresses_here() -> io::Result<Vec<IpAddr>> {
    let mut netlink = Netlink::open()?;
    let both = [netlink.addresses(Family::V4)?, netlink.addresses(Family::V6)?];
    Ok(both.iter().flatten().map(|a| a.ip).collect())
}

fn kind(probe: &Probe, calls: &ServerCalls) -> Option<CheckKind> {
    Some(match probe {
        Probe::Network(check) => CheckKind::Network(check.clone()),
        Probe::File { .. } => return None,
        Probe::Script { command, .. } => {
            let (program, args) = calls.get(&place_of(command))?.program(&[]);
            CheckKind::Script { program, args }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conf::{self, Site};
    use std::path::Path;

    /// Returns a server of weight 5 with this check. A script runs `cat FILE` for its exit status.
    fn server_with(check: &str, file: &Path) -> RealServers {
        let (site, file) = (
            Site {
                id: "",
                include: &mut |_, _| Vec::new(),
            },
            file.display(),
        );
        let text = format!(
            "track_file f {{\nfile {file}\n}}\n\
             virtual_server 10.0.0.9 80 {{\ndelay_loop 0.1\nreal_server 10.0.0.1 80 {{\nweight 5\n{check}\n}}\n}}"
        );
        let (config, _) = conf::parse(Path::new("k"), &text, site);
        let mut calls = ServerCalls::new();
        if let Probe::Script { command, .. } = &config.servers[0].servers[0].checkers[0].probe {
            let call = Call {
                path: "/bin/sh".into(),
                args: vec!["-c".to_owned(), format!("exit $(cat {file})")],
                ..Call::default()
            };
            calls.insert(place_of(command), call);
        }
        RealServers::new(ha_sys::now(), config.servers, calls, false)
    }

    #[test]
    fn scripts_and_files_set_the_weight_of_their_server() {
        let file = std::env::temp_dir().join(format!("hb_vrrp-weight-{}", std::process::id()));
        #[rustfmt::skip]
        let table = [
            // The value, and then the weight in IPVS.
            ("MISC_CHECK {\nmisc_path /x\nmisc_dynamic\n}",  [(32, Some(30)), (0, Some(5)), (2, Some(0)), (1, None)]),
            ("FILE_CHECK {\ntrack_file f\n}",                [(3, Some(8)), (-9, Some(0)), (i32::MIN, None), (0, Some(5))]),
            ("FILE_CHECK {\ntrack_file f\nweight 0\n}",      [(1, None), (0, Some(5)), (-1, None), (0, Some(5))]),
        ];
        for (check, steps) in table {
            let mut all = server_with(check, &file);
            for (value, expected) in steps {
                ha_sys::files::put_note(&file, format!("{value}\n").as_bytes(), 0o600).unwrap();
                let until = ha_sys::now() + std::time::Duration::from_secs(20);
                let weight = |table: Table| Some(table.values().next()?.1.values().next()?.weight);
                all.turn(ha_sys::now());
                while all.table().map(weight) != Some(expected) {
                    assert!(ha_sys::now() < until, "{check}: {value}");
                    ha_sys::poll::wait(&all.wants(), all.deadline()).unwrap();
                    all.turn(ha_sys::now());
                }
            }
        }
        std::fs::remove_file(file).unwrap();
    }
}
