//! The packets between a node and hb_witness.

use ha::base::time::Instant;
use ha::base::wire::witness::{Key, Reply, Request};
use ha::witness::Witness;
use hmac::{Hmac, KeyInit, Mac};

const SECRET: [u8; 32] = [7; 32];

/// Each input is tried as it is, and with a valid signature over its first 64 bytes.
pub fn witness(data: &[u8]) {
    let key = Key::new(&SECRET);
    let mut witness = Witness::new(1);
    witness.admit(Instant::from_millis(0), [("fuzz".to_owned(), key.clone())]);
    let body = &data[..data.len().min(64)];
    let mac = Hmac::<sha2::Sha256>::new_from_slice(&SECRET).expect("any length");
    let signed = [body, &mac.chain_update(body).finalize().into_bytes()].concat();
    for packet in [data, &signed] {
        let request = Request::open(packet, &key);
        let answer = witness.answer(Instant::from_millis(1000), packet).ok();
        assert!(answer.is_none_or(|answer| answer.len() <= packet.len()));
        let reply = answer.map(|answer| {
            Reply::open(&answer, &key, Request::open(packet, &key).and_then(|r| r.asker)).expect("a valid reply")
        });
        assert_eq!(reply.map(|reply| reply.quote), request.map(|request| request.stamp));
        if let Some(reply) = Reply::open(packet, &key, None) {
            assert_eq!(Reply::open(&reply.seal(&key), &key, None), Some(reply));
        }
    }
}
