//! Advert reception: finding the instance that an advert is for, validating it and reacting to it.

use super::running::State;
use super::{Action, Change, Machine, all};
use crate::conf::Instance;
use crate::packet::{Heard, Packet};
use ha_base::time::Instant;

impl Machine {
    pub(super) fn packet(&mut self, now: Instant, interface: &str, bytes: &[u8], out: &mut Vec<Action>) {
        let Some(packet) = Packet::read(bytes) else { return };
        for n in 0..self.running.len() {
            let is_same =
                |i: &Instance| i.id == packet.id() && i.interface == interface && i.is_v6() == packet.from.is_ipv6();
            let i = &self.config.instances[n];
            // A host that is listed among its own unicast peers receives its own adverts. A configured source
            // address does not identify them, because a copied file gives the peer the same one.
            let is_own = || {
                self.source(n) == Some(packet.from)
                    && (self.has(&packet.from) || packet.priority() == self.running[n].priority)
            };
            if !is_same(i) || is_own() {
                continue;
            }
            // The peers only tell instances with the same ID apart.
            let is_listed = i.peers.is_empty() || packet.to.is_multicast() || i.peers.contains(&packet.from);
            if !is_listed && self.config.instances.iter().filter(|i| is_same(i)).count() > 1 {
                continue;
            }
            let running = &mut self.running[n];
            let known = running.master.map(|(from, _)| from);
            let last = running.sequences.get(&packet.from).copied().unwrap_or(0);
            match packet.check(i, last, known) {
                Ok(heard) => {
                    if let Some(sequence) = heard.sequence {
                        running.sequences.insert(packet.from, sequence);
                        running.numbers.ah = running.numbers.ah.max(sequence);
                    }
                    if let Some(mismatch) = heard.mismatch.filter(|m| !running.mismatches.contains(m)) {
                        log::warn!(
                            "({}) peer configuration differs: adverts from {} {mismatch}",
                            i.name,
                            heard.from
                        );
                        running.mismatches.push(mismatch);
                    }
                    running.routine = None;
                    running.numbers.old_checksum = heard.old_checksum;
                    running.counts.received += 1;
                    running.counts.zero_received += u64::from(heard.priority == 0);
                    self.watch_master(now, n, &heard, out);
                    self.heard(now, n, heard, out);
                    self.note_usual(n, &heard, bytes);
                }
                Err(why) => {
                    running.history.count(&why);
                    self.changed |= running.refuse(now, i, packet.from, why);
                }
            }
        }
    }

    fn heard(&mut self, now: Instant, n: usize, heard: Heard, out: &mut Vec<Action>) {
        let own = self.source(n);
        let i = &self.config.instances[n];
        let running = &mut self.running[n];
        let (name, from, theirs, ours) = (&i.name, heard.from, heard.priority, running.priority);
        let skew = running.skew(i);
        running.counts.is_invited = theirs == 0 || (theirs < ours && i.preempt);
        match &mut running.state {
            State::Waiting | State::Fault => {}
            State::Backup { until, .. } if theirs == 0 => {
                log::info!("({name}) Backup received priority 0 advertisement");
                *until = now + skew;
            }
            State::Backup { preempts, ready, .. } => {
                let delayed = !i.preempt_delay.is_zero() && preempts.is_none_or(|at| now < at);
                if theirs < ours && i.preempt && !delayed {
                    return;
                }
                let preempts = match *preempts {
                    _ if theirs >= ours || !i.preempt => None,
                    at => at.or(Some(now + i.preempt_delay)),
                };
                *ready = false;
                self.changed |= running.follow(i, &heard);
                running.state = State::Backup {
                    until: now + running.patience(i),
                    preempts,
                    ready: false,
                };
            }
            State::Master { .. } if theirs == 0 => self.advertise(n, ours, out),
            State::Master { announce, .. } if (theirs, Some(from)) < (ours, own) && !running.manual.is_leaving => {
                log::info!("({name}) Received advert from {from} with lower priority {theirs}, ours {ours}");
                let times = i.announcing.lower_repeat.unwrap_or(i.announcing.repeat);
                let delay = i.announcing.lower_delay.unwrap_or(i.announcing.delay);
                if !delay.is_zero() && times > 0 {
                    announce.again = Some((now + delay, times));
                }
                out.push(self.notice(n, Change::LowerPriorityHeard));
                if times > 0 {
                    let addresses = all(i).collect();
                    out.push(Action::Announce { addresses, times });
                }
                if i.answer_lower {
                    self.advertise(n, ours, out);
                }
            }
            State::Master { replaced, .. } => {
                // That master may not know that it was replaced: its clock stood still, or its link was blocked. An
                // advert makes it announce the addresses.
                let answers = i.answer_higher || *replaced == Some(from);
                log::info!("({name}) Master received advert from {from} with higher priority {theirs}, ours {ours}");
                self.changed |= running.follow(i, &heard);
                if answers && !running.manual.is_leaving {
                    self.advertise(n, ours, out);
                }
                for member in self.together(n) {
                    if matches!(self.running[member].state, State::Master { .. }) {
                        self.leave(member, false, out);
                        self.be_backup(now, member, out);
                    }
                }
                self.watch_master(now, n, &heard, out);
            }
        }
    }
}
