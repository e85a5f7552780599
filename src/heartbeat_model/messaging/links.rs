//! The state of each link to each node, and forwarding in a ring of serial links.

use super::layer::{ClusterEvent, Messaging, PacketVerdict};
use super::node::Link;
use super::send::Transmission;
use ha_base::ids::{MediumId, Seq};
use ha_base::msg::{Message, fields};
use ha_base::time::{Instant, Now};

impl Messaging {
    pub(super) fn link_heard(&mut self, i: usize, medium: MediumId, now: Instant) {
        if self.is_relayed {
            return;
        }
        let (node, link) = (&mut self.nodes[i], &self.media[medium.0].link);
        if let (PacketVerdict::Good, Some(source)) = (self.verdict, self.source)
            && node.sources.get(link) != Some(&source)
        {
            node.sources.insert(link.clone(), source);
        }
        self.link_is_up(i, medium, now);
    }

    fn link_is_up(&mut self, i: usize, medium: MediumId, now: Instant) {
        let node = &mut self.nodes[i];
        let link = &self.media[medium.0].link;
        let heard = Link::Up { heard: now };
        let before = match node.links.get_mut(link) {
            // A packet from another socket, or from before a stall, may be older than the last known one.
            Some(Link::Up { heard: known }) => {
                *known = now.max(*known);
                return;
            }
            Some(state) => std::mem::replace(state, heard),
            None => node.links.insert(link.clone(), heard).unwrap_or(Link::Dead),
        };
        if before == Link::Dead {
            log::info!("Link {}:{link} up.", node.name);
            let figures = node.figures_of(link, now);
            figures.since = now;
            figures.tally.restart();
            self.events.push_back(ClusterEvent::Link {
                node: node.name.clone(),
                link: link.clone(),
                up: true,
            });
        }
    }

    pub fn note_own_link(&mut self, now: Instant, medium: MediumId) {
        if let Some(me) = self.index(&self.me) {
            self.link_is_up(me, medium, now);
        }
    }

    /// `omitted` is the number of packets before `seq` that were not sent on this medium.
    pub(super) fn count_packet(&mut self, i: usize, medium: MediumId, now: Instant, seq: Seq, omitted: u64) {
        let (node, link) = (&mut self.nodes[i], &self.media[medium.0].link);
        node.tally.heard(now, seq);
        if !self.is_relayed {
            let tally = &mut node.figures_of(link, now).tally;
            tally.omit(omitted, seq);
            tally.heard(now, seq);
            node.note_on(medium, seq);
        }
    }

    /// In a ring of serial lines (three or more nodes), forwards a message from one port to the others.
    pub(super) fn forward(&mut self, now: Now, from: MediumId, message: &Message) {
        let serial = self.media.iter().filter(|m| m.serial).count();
        if serial < 2 || self.cf.normal_nodes().count() < 3 || !self.media[from.0].serial {
            return;
        }
        let Some(ttl) = message.dec(fields::TTL).filter(|t| *t > 1) else {
            return;
        };
        let mut copy = message.clone();
        copy.set(fields::TTL, (ttl - 1).to_string());
        for i in 0..self.media.len() {
            if self.media[i].serial && i != from.0 {
                self.transmit(now, &copy, Transmission::Only(MediumId(i)));
            }
        }
    }

    pub(super) fn judge_links(&mut self, i: usize, now: Instant) {
        let node = &mut self.nodes[i];
        for (name, link) in &mut node.links {
            match link {
                Link::Up { heard } if now - *heard >= node.dt => {
                    *link = Link::Dead;
                    if let Some(figures) = node.figures.get_mut(name) {
                        figures.since = now;
                    }
                    log::warn!("Link {}:{name} dead.", node.name);
                    self.events.push_back(ClusterEvent::Link {
                        node: node.name.clone(),
                        link: name.clone(),
                        up: false,
                    });
                }
                Link::Up { .. } | Link::Dead => {}
            }
        }
    }
}
