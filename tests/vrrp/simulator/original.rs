//! A model of keepalived as a peer in the simulator. It covers only the states that are visible in its packets.

use ha::time::{Duration, Instant};
use ha::vrrp::conf::Instance;
use ha::vrrp::packet::{Numbers, Packet, advert};
use std::net::IpAddr;

#[derive(Debug)]
pub struct Original {
    i: Instance,
    own: IpAddr,
    pub is_master: bool,
    /// When the next advert is due, or when the master is declared dead.
    pub due: Instant,
    interval: Duration,
    numbers: Numbers,
}

impl Original {
    pub fn new(now: Instant, i: Instance, own: IpAddr) -> Self {
        let mut new = Self {
            own,
            is_master: false,
            due: now,
            interval: i.interval,
            numbers: Numbers::default(),
            i,
        };
        new.due = now + new.patience();
        new
    }

    pub fn set_priority(&mut self, priority: u8) {
        self.i.priority = priority;
    }

    fn skew(&self) -> Duration {
        let unit = if self.i.version == 3 {
            self.interval
        } else {
            Duration::from_secs(1)
        };
        unit * (256 - u32::from(self.i.priority)) / 256
    }

    fn patience(&self) -> Duration {
        self.interval * 3 + self.skew()
    }

    fn advert(&mut self, priority: u8) -> Vec<u8> {
        self.numbers.ah += 1;
        self.numbers.ip += 1;
        advert(&self.i, priority, self.own, self.i.group, self.numbers)
    }

    pub fn stop(&mut self) -> Option<Vec<u8>> {
        std::mem::take(&mut self.is_master).then(|| self.advert(0))
    }

    pub fn timer(&mut self, now: Instant) -> Option<Vec<u8>> {
        if now < self.due {
            return None;
        }
        self.is_master = true;
        self.due = now + self.i.interval;
        Some(self.advert(self.i.priority))
    }

    pub fn packet(&mut self, now: Instant, bytes: &[u8]) -> Option<Vec<u8>> {
        let heard = Packet::read(bytes)?.check(&self.i, self.numbers.ah, None).ok()?;
        self.numbers.ah = heard.sequence.unwrap_or(0).max(self.numbers.ah);
        let stronger = (heard.priority, heard.from) > (self.i.priority, self.own);
        match (self.is_master, heard.priority) {
            (true, 0) => return Some(self.advert(self.i.priority)),
            (true, _) if !stronger => return Some(self.advert(self.i.priority)),
            (false, 0) => {
                self.due = now + self.skew();
                return None;
            }
            (false, theirs) if theirs < self.i.priority && self.i.preempt => return None,
            (true | false, _) => {}
        }
        self.is_master = false;
        if self.i.version == 3 {
            self.interval = heard.interval;
        }
        self.due = now + self.patience();
        None
    }
}
