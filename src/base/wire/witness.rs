//! The packets between a node and hb_witness. Requests and replies have the same fixed size.
//!
//! Integers are big-endian, and times are in milliseconds. A stamp is a random process identifier and a reading of that
//! process's clock, 8 bytes each. A node puts a hash of its UUID into the first 4 bytes of the identifier, and a hash of
//! the node names into the first 2 bytes of the time.
//!
//! | Offset | Size | Request | Reply |
//! |---|---|---|---|
//! | 0 | 4 | `HBW1` | the same |
//! | 4 | 1 | 1 | 2 |
//! | 5 | 1 | the node: 0 or 1, in alphabetical order | the same |
//! | 6 | 1 | 0 probe, 1 vote if free, 2 vote | 1 if it is a vote |
//! | 7 | 1 | 1 if the stamp identifies the node | 1 if another node is refused, 2 if this one is |
//! | 8 | 16 | the cluster: a hash of its key | the same |
//! | 24 | 16 | the node's stamp | the same |
//! | 40 | 16 | the last stamp from the witness | the witness's stamp |
//! | 56 | 4 | the lease time | the time until the other node expires |
//! | 60 | 4 | the fencing delay | byte 6 of the other node's request |
//! | 64 | 32 | HMAC-SHA256 of the preceding bytes | likewise |
//!
//! An invalid packet gets no reply. The witness votes only for a request that quotes one of its recent stamps, so a
//! replay has no effect after the lease time, and the clocks need not be synchronized.

use crate::ids::NodeName;
use crate::time::{Duration, Instant};
use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest, Sha256};
use std::fmt;

pub const DEFAULT_PORT: u16 = 6940;
pub const SIZE: usize = 96;
/// The longest fencing delay that fits the protocol.
pub const MAX_DELAY: Duration = Duration::from_secs(24 * 3600);

const MAGIC: &[u8; 4] = b"HBW1";
const SIGNED: usize = 64;
const REQUEST: u8 = 1;
const REPLY: u8 = 2;

/// The hash of a cluster's key, which identifies the cluster.
pub type ClusterId = [u8; 16];

#[derive(Clone)]
pub struct Key {
    secret: [u8; 32],
    id: ClusterId,
    mac: Hmac<Sha256>,
}

impl Key {
    pub fn new(secret: &[u8; 32]) -> Self {
        let hash = Sha256::new_with_prefix("heartbeat witness").chain_update(secret);
        Self {
            secret: *secret,
            id: field(&hash.finalize(), 0),
            mac: Hmac::new_from_slice(secret).expect("HMAC takes keys of any length"),
        }
    }

    /// The digits of the key file.
    pub fn to_text(&self) -> String {
        self.secret.iter().map(|byte| format!("{byte:02x}")).collect()
    }

    pub fn id(&self) -> ClusterId {
        self.id
    }
}

impl PartialEq for Key {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

impl Eq for Key {}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Key").field("id", &self.id).finish_non_exhaustive()
    }
}

/// A reading of the sender's clock. Only the process that made it ever interprets the time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Stamp {
    /// A random number that identifies that process.
    pub life: u64,
    pub at: Instant,
}

impl Stamp {
    /// Whether the process `life` made this stamp less than `age` ago.
    pub fn is_fresh(self, life: u64, now: Instant, age: Duration) -> bool {
        self.life == life && self.at <= now && now - self.at < age
    }
}

/// What a node asks of the witness.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Wish {
    /// A reply, but no vote.
    Probe = 0,
    /// A vote, unless the witness has an unexpired promise to the other node.
    VoteIfFree = 1,
    /// A vote for a node that holds or claims resources.
    Vote = 2,
}

/// Who is asking. It travels in the high bits of the node's stamp.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Asker {
    /// A hash of the node's UUID.
    pub machine: u32,
    /// A hash of the names of the nodes.
    pub nodes: u16,
}

impl Asker {
    /// The bits that remain for the stamp.
    pub const LIFE: u64 = u64::MAX >> 32;
    const TIME: u64 = u64::MAX >> 16;

    pub fn new(uuid: &[u8; 16], nodes: &[NodeName]) -> Self {
        let names: Vec<&str> = nodes.iter().map(NodeName::as_str).collect();
        Self {
            machine: u32::from_be_bytes(field(&Sha256::digest(uuid), 0)),
            nodes: u16::from_be_bytes(field(&Sha256::digest(names.join(" ")), 0)),
        }
    }

    fn join(asker: Option<Self>, stamp: Stamp) -> Stamp {
        let Some(asker) = asker else { return stamp };
        Stamp {
            life: (u64::from(asker.machine) << 32) | (stamp.life & Self::LIFE),
            at: Instant::from_millis((u64::from(asker.nodes) << 48) | (stamp.at.as_millis() & Self::TIME)),
        }
    }

    fn split(stamp: Stamp, has_asker: bool) -> (Option<Self>, Stamp) {
        if !has_asker {
            return (None, stamp);
        }
        let asker = Self {
            machine: (stamp.life >> 32) as u32,
            nodes: (stamp.at.as_millis() >> 48) as u16,
        };
        let stamp = Stamp {
            life: stamp.life & Self::LIFE,
            at: Instant::from_millis(stamp.at.as_millis() & Self::TIME),
        };
        (Some(asker), stamp)
    }
}

/// Whether nodes that do not belong together are using one key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Conflict {
    None = 0,
    /// The witness serves this node, and has recently refused another.
    Served = 1,
    Refused = 2,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Request {
    /// The probe of `heartbeat -t` does not send this.
    pub asker: Option<Asker>,
    /// Whether the sender is the second of the two nodes in alphabetical order.
    pub is_second: bool,
    pub wish: Wish,
    pub stamp: Stamp,
    /// The stamp in the witness's latest reply.
    pub quote: Stamp,
    pub lease: Duration,
    pub delay: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reply {
    pub asker: Option<Asker>,
    pub is_second: bool,
    pub is_vote: bool,
    pub conflict: Conflict,
    /// The stamp of the request.
    pub quote: Stamp,
    pub stamp: Stamp,
    /// The remaining time of the promise to the other node. Zero means that it has expired.
    pub other_promise: Duration,
    /// What the other node has asked for within the last lease time, if anything.
    pub other_wish: Option<Wish>,
}

/// The layout that requests and replies share.
struct Body {
    is_second: bool,
    flag: u8,
    extra: u8,
    node_stamp: Stamp,
    witness_stamp: Stamp,
    numbers: [u32; 2],
}

fn field<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    std::array::from_fn(|i| bytes[at + i])
}

fn millis(time: Duration) -> u32 {
    u32::try_from(time.as_nanos().div_ceil(1_000_000)).unwrap_or(u32::MAX)
}

fn parse_wish(number: u32) -> Option<Wish> {
    match number {
        0 => Some(Wish::Probe),
        1 => Some(Wish::VoteIfFree),
        2 => Some(Wish::Vote),
        _ => None,
    }
}

fn read_stamp(packet: &[u8], offset: usize) -> Stamp {
    Stamp {
        life: u64::from_be_bytes(field(packet, offset)),
        at: Instant::from_millis(u64::from_be_bytes(field(packet, offset + 8))),
    }
}

fn write_stamp(packet: &mut [u8], offset: usize, stamp: Stamp) {
    packet[offset..offset + 8].copy_from_slice(&stamp.life.to_be_bytes());
    packet[offset + 8..offset + 16].copy_from_slice(&stamp.at.as_millis().to_be_bytes());
}

/// The cluster that a packet claims to belong to. The claim has not been verified.
pub fn cluster_of(packet: &[u8]) -> Option<ClusterId> {
    if packet.len() != SIZE || !packet.starts_with(MAGIC) {
        return None;
    }
    Some(field(packet, 8))
}

impl Body {
    fn seal(&self, kind: u8, key: &Key) -> [u8; SIZE] {
        let mut packet = [0; SIZE];
        packet[..4].copy_from_slice(MAGIC);
        packet[4..8].copy_from_slice(&[kind, self.is_second.into(), self.flag, self.extra]);
        packet[8..24].copy_from_slice(&key.id);
        write_stamp(&mut packet, 24, self.node_stamp);
        write_stamp(&mut packet, 40, self.witness_stamp);
        packet[56..60].copy_from_slice(&self.numbers[0].to_be_bytes());
        packet[60..SIGNED].copy_from_slice(&self.numbers[1].to_be_bytes());
        let signature = key.mac.clone().chain_update(&packet[..SIGNED]).finalize();
        packet[SIGNED..].copy_from_slice(&signature.into_bytes());
        packet
    }

    fn open(packet: &[u8], kind: u8, key: &Key) -> Option<Self> {
        if cluster_of(packet)? != key.id || packet[4] != kind || packet[5] > 1 {
            return None;
        }
        let (signed, signature) = packet.split_at(SIGNED);
        key.mac.clone().chain_update(signed).verify_slice(signature).ok()?;
        Some(Self {
            is_second: packet[5] == 1,
            flag: packet[6],
            extra: packet[7],
            node_stamp: read_stamp(packet, 24),
            witness_stamp: read_stamp(packet, 40),
            numbers: [56, 60].map(|at| u32::from_be_bytes(field(packet, at))),
        })
    }
}

impl Request {
    pub fn seal(&self, key: &Key) -> [u8; SIZE] {
        let body = Body {
            is_second: self.is_second,
            flag: self.wish as u8,
            extra: self.asker.is_some().into(),
            node_stamp: Asker::join(self.asker, self.stamp),
            witness_stamp: self.quote,
            numbers: [self.lease, self.delay].map(millis),
        };
        body.seal(REQUEST, key)
    }

    pub fn open(packet: &[u8], key: &Key) -> Option<Self> {
        let body = Body::open(packet, REQUEST, key)?;
        let lease = Duration::from_millis(body.numbers[0].into());
        let delay = Duration::from_millis(body.numbers[1].into());
        if delay <= lease * 2 || delay > MAX_DELAY {
            return None;
        }
        let (asker, stamp) = Asker::split(body.node_stamp, body.extra == 1);
        Some(Self {
            asker,
            is_second: body.is_second,
            wish: parse_wish(body.flag.into())?,
            stamp,
            quote: body.witness_stamp,
            lease,
            delay,
        })
    }
}

impl Reply {
    pub fn seal(&self, key: &Key) -> [u8; SIZE] {
        let body = Body {
            is_second: self.is_second,
            flag: self.is_vote.into(),
            extra: self.conflict as u8,
            node_stamp: Asker::join(self.asker, self.quote),
            witness_stamp: self.stamp,
            numbers: [
                millis(self.other_promise),
                self.other_wish.map_or(u32::MAX, |wish| wish as u32),
            ],
        };
        body.seal(REPLY, key)
    }

    /// Accepts only a reply to a request of this `asker`.
    pub fn open(packet: &[u8], key: &Key, asker: Option<Asker>) -> Option<Self> {
        let body = Body::open(packet, REPLY, key)?;
        let (quoted, quote) = Asker::split(body.node_stamp, asker.is_some());
        if quoted != asker {
            return None;
        }
        Some(Self {
            asker,
            conflict: match body.extra {
                1 => Conflict::Served,
                2 => Conflict::Refused,
                _ => Conflict::None,
            },
            is_second: body.is_second,
            is_vote: body.flag == 1,
            quote,
            stamp: body.witness_stamp,
            other_promise: Duration::from_millis(body.numbers[0].into()),
            other_wish: parse_wish(body.numbers[1]),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const REQUEST: Request = Request {
        asker: None,
        is_second: true,
        wish: Wish::Vote,
        stamp: Stamp {
            life: 0x11,
            at: Instant::from_millis(0x22),
        },
        quote: Stamp {
            life: 0x33,
            at: Instant::from_millis(0x44),
        },
        lease: Duration::from_secs(2),
        delay: Duration::from_secs(9),
    };

    #[test]
    fn the_layout_is_stable() {
        let packet = REQUEST.seal(&Key::new(&[7; 32]));
        let hex: String = packet.iter().map(|b| format!("{b:02x}")).collect();
        let expected = [
            "484257310101020012397e3ffde05babc92b58eb17b481a30000000000000011",
            "000000000000002200000000000000330000000000000044000007d000002328",
            "a9b7b6241d244509e1754dd352b6a8f6acf9208101e2ed2e702ca469c08e5afb",
        ];
        assert_eq!(hex, expected.concat());
    }

    #[test]
    fn the_asker_survives_a_witness_that_knows_nothing_of_it() {
        let (key, asker) = (Key::new(&[7; 32]), Some(Asker::new(&[1; 16], &[])));
        let packet = Request { asker, ..REQUEST }.seal(&key);
        assert_eq!(Request::open(&packet, &key), Some(Request { asker, ..REQUEST }));
        let body = Body::open(&packet, super::REQUEST, &key).unwrap();
        let echo = Body { extra: 0, ..body }.seal(REPLY, &key);
        let reply = Reply::open(&echo, &key, asker).unwrap();
        assert_eq!((reply.quote, reply.conflict), (REQUEST.stamp, Conflict::None));
        assert_eq!(Reply::open(&echo, &key, Some(Asker::new(&[2; 16], &[]))), None);
    }

    #[test]
    fn only_an_unchanged_packet_of_the_right_kind_and_key_is_accepted() {
        let key = Key::new(&[7; 32]);
        let packet = REQUEST.seal(&key);
        assert_eq!(Request::open(&packet, &key), Some(REQUEST));
        assert_eq!(Reply::open(&packet, &key, None), None);
        assert_eq!(Request::open(&packet, &Key::new(&[8; 32])), None);
        for bit in 0..SIZE * 8 {
            let mut changed = packet;
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(Request::open(&changed, &key), None, "bit {bit}");
        }
        for length in 0..SIZE {
            assert_eq!(Request::open(&packet[..length], &key), None);
        }
    }
}
