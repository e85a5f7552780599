//! Signing and verifying packets in both wire formats.
//!
//! During key rotation, nodes have different active keys. Each node therefore signs with *all* keys in its authkeys:
//! with the active key as heartbeat 3.0.6 does, and with the others in an extension field. A receiver then needs to
//! trust only the signature made with its own active key, so an old key left in the file does not grant access.
//!
//! If the active key encrypts, its envelope takes the place of the first signature.

use super::cipher::{self, Envelope};
use super::{Key, Keyring, Method, Refusal};
use crate::msg::{Field, Message, classic, fields, netstring};
use std::borrow::Cow;

/// An extension field that holds a `NUM HEX` signature for each inactive key. These signatures cover the same bytes as
/// the heartbeat 3.0.6 signature, excluding this field.
const OTHERS: &str = "hb_auth";

/// A message with a valid signature.
#[derive(PartialEq, Eq, Debug)]
pub struct Opened {
    /// The message, without its signature fields.
    pub message: Message,
    /// Whether one of the signatures was made with the local active key.
    pub by_active: bool,
    /// Whether the sender signs with all of its keys. Heartbeat 3.0.6 signs with only one.
    pub by_all: bool,
}

/// Encodes and signs a netstring datagram. If `inner` is set, the classic `auth` field is added before signing, as
/// heartbeat 3.0.6 does with `msgfmt classic`. If the active key is missing, the packet is unsigned and peers reject
/// it.
pub fn seal_netstring(message: &Message, keys: &Keyring, inner: bool) -> Vec<u8> {
    let message = with_others(message, keys);
    if let Some(cipher) = keys.cipher() {
        return cipher.seal(keys.active, &netstring::encode(&message));
    }
    let mut packet = if inner {
        let others = message.fields().iter().filter(|f| f.name != fields::AUTH);
        netstring::encode_fields(others.chain(&auth_field(&message, keys)))
    } else {
        netstring::encode(&message)
    };
    if let Some(token) = keys.sign(&packet) {
        netstring::push(&mut packet, &[token.as_bytes()]);
    }
    packet
}

/// Encodes and signs a message in the classic format. The `auth` field comes last.
pub fn seal_classic(message: &Message, keys: &Keyring) -> Vec<u8> {
    let mut message = with_others(message, keys).into_owned();
    message.remove(fields::AUTH);
    if let Some(cipher) = keys.cipher() {
        return cipher::for_serial_line(cipher.seal(keys.active, &classic::encode(&message)));
    }
    if let Some(Field { name, value }) = auth_field(&message, keys) {
        message.push(name, value);
    }
    classic::encode(&message)
}

/// Adds signatures for the inactive keys, if there are any.
fn with_others<'a>(message: &'a Message, keys: &Keyring) -> Cow<'a, Message> {
    if keys.keys.len() < 2 {
        return Cow::Borrowed(message);
    }
    let mut message = message.clone();
    message.remove(fields::AUTH);
    message.remove(OTHERS);
    if let Some(tokens) = keys.sign_with_others(&classic::signed_part(&message)) {
        message.push(OTHERS, tokens);
    }
    Cow::Owned(message)
}

fn auth_field(message: &Message, keys: &Keyring) -> Option<Field> {
    Some(Field {
        name: fields::AUTH.into(),
        value: keys.sign(&classic::signed_part(message))?.into(),
    })
}

/// Authenticates a packet with the key that it names, and returns its message and the number of that key.
///
/// An encrypted or netstring packet is verified before its fields are parsed. A classic packet must be parsed first,
/// because its signature covers the re-encoded message.
fn authenticate(packet: &[u8], keys: &Keyring) -> Result<(Message, u8), Refusal> {
    if let Some(envelope) = Envelope::of(packet)? {
        let key = keys.keys.get(&envelope.number).ok_or(Refusal::UnknownKey)?;
        let plaintext = key.cipher().ok_or(Refusal::WrongSignature)?.open(&envelope)?;
        let message = match plaintext.starts_with(b"###") {
            true => netstring::decode(&plaintext)?.message,
            false => classic::decode(&plaintext)?,
        };
        Ok((message, envelope.number))
    } else if packet.starts_with(b"###") {
        let frame = netstring::split(packet)?;
        let number = keys.check(frame.token.ok_or(Refusal::NoToken)?, frame.signed)?;
        Ok((frame.message()?, number))
    } else {
        let message = classic::decode(packet)?;
        let token = message.get(fields::AUTH).ok_or(Refusal::NoToken)?;
        let number = keys.check(token, &classic::signed_part(&message))?;
        Ok((message, number))
    }
}

/// Decodes and verifies a packet in any format, and removes the signature fields from the message.
///
/// A packet from a version that signs with a single key is accepted with any key in authkeys except a crc key, unless
/// the active key encrypts. The caller must decide whether the sender really runs such a version.
pub fn examine(packet: &[u8], keys: &Keyring) -> Result<Opened, Refusal> {
    let (mut message, number) = authenticate(packet, keys)?;
    message.remove(fields::AUTH);
    let others = message.get(OTHERS).map(str::to_owned);
    message.remove(OTHERS);
    let among = |others: &String| keys.active_among(others, &classic::signed_part(&message));
    let by_active = number == keys.active || others.as_ref().is_some_and(among);
    let by_all = others.is_some();
    // A crc signature requires no secret, and every version that can encrypt signs with all of its keys.
    let is_crc = keys.keys.get(&number).map(Key::method) == Some(Method::Crc);
    if !by_active && (by_all || is_crc || keys.encrypts()) {
        return Err(Refusal::OtherKey);
    }
    Ok(Opened {
        message,
        by_active,
        by_all,
    })
}

/// Verifies a packet and returns its message.
pub fn open(packet: &[u8], keys: &Keyring) -> Result<Message, Refusal> {
    examine(packet, keys).map(|opened| opened.message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::auth::{Key, Method};
    use crate::msg::{MsgError, arbitrary};
    use crate::sorted::Map;
    use proptest::prelude::*;

    fn ring(method: Method) -> Keyring {
        let key = |secret: &[u8]| Key::new(method, secret.to_vec());
        Keyring {
            active: 1,
            keys: Map::from([(1, key(b"labkey")), (2, key(b"Hello!"))]),
        }
    }

    fn methods() -> impl Strategy<Value = Method> {
        prop::sample::select(vec![
            Method::Crc,
            Method::Md5,
            Method::Sha1,
            Method::Sha256,
            Method::XChaCha20,
        ])
    }

    #[test]
    fn refusals_name_their_reason() {
        let keys = ring(Method::Sha1);
        let message = Message::new("status").with(fields::SRC, "n1");
        let netstring = seal_netstring(&message, &keys, true);
        let classic = seal_classic(&message, &keys);
        assert_eq!(open(&netstring, &keys), Ok(message.clone()));
        assert_eq!(open(&classic, &keys), Ok(message.clone()));
        assert_eq!(open(&[&classic[..], b"\0"].concat(), &keys), Ok(message.clone()));
        for unsigned in [netstring::encode(&message), classic::encode(&message)] {
            assert_eq!(open(&unsigned, &keys), Err(Refusal::NoToken));
        }
        let mut others = keys.clone();
        others.active = 7;
        others.keys = Map::from([(7, keys.keys[&1].clone())]);
        for packet in [&netstring, &classic] {
            assert_eq!(open(packet, &others), Err(Refusal::UnknownKey));
            assert_eq!(open(packet, &ring(Method::Md5)), Err(Refusal::WrongSignature));
        }
        assert_eq!(open(b"", &keys), Err(Refusal::Malformed(MsgError::NoStart)));
        assert_eq!(open(b"###\n", &keys), Err(Refusal::Malformed(MsgError::Unfinished)));
    }

    #[test]
    fn the_signature_is_verified_before_fields_are_parsed() {
        let keys = ring(Method::Sha1);
        let mut packet = b"###\n3:???,%%%\n".to_vec();
        let signature = keys.sign(&packet).unwrap();
        let mut forged = packet.clone();
        netstring::push(&mut packet, &[signature.as_bytes()]);
        netstring::push(&mut forged, &[b"1 00"]);
        assert_eq!(open(&packet, &keys), Err(Refusal::Malformed(MsgError::BadField)));
        assert_eq!(open(&forged, &keys), Err(Refusal::WrongSignature));
    }

    #[test]
    fn the_number_of_a_key_is_covered_by_its_secret_alone() {
        let message = Message::new("status").with(fields::SRC, "n1");
        for (method, want) in [
            (Method::Crc, Err(Refusal::OtherKey)),
            (Method::Sha1, Err(Refusal::WrongSignature)),
        ] {
            let keys = ring(method);
            let text = String::from_utf8(seal_classic(&message, &keys)).unwrap();
            assert!(text.contains("auth=1 "), "{text}");
            assert_eq!(open(text.replace("auth=1 ", "auth=2 ").as_bytes(), &keys), want);
        }
    }

    /// Key 1 is the old key and key 2 is the new one. Any other keys in the file are leftovers.
    #[test]
    fn during_key_rotation_each_receiver_finds_the_signature_of_its_active_key() {
        let all = [
            (1, Method::Sha1, &b"old"[..]),
            (2, Method::Sha256, b"new"),
            (3, Method::Md5, b"Hello!"),
            (4, Method::Crc, b""),
            (5, Method::XChaCha20, b"first"),
            (6, Method::XChaCha20, b"second"),
        ];
        let ring = |active, numbers: &[u8]| Keyring {
            active,
            keys: all
                .iter()
                .filter(|(n, ..)| numbers.contains(n))
                .map(|(n, method, secret)| (*n, Key::new(*method, secret.to_vec())))
                .collect(),
        };
        #[rustfmt::skip]
        let table = [
            // sender                 receiver                 by the key that signs there, or refused
            (ring(1, &[1]),           ring(1, &[1, 2]),        Some(true)),
            (ring(1, &[1, 2]),        ring(1, &[1]),           Some(true)),
            (ring(2, &[1, 2]),        ring(1, &[1, 2]),        Some(true)),
            (ring(1, &[1, 2]),        ring(2, &[1, 2]),        Some(true)),
            (ring(2, &[2]),           ring(2, &[1, 2]),        Some(true)),
            (ring(2, &[1, 2]),        ring(2, &[2]),           Some(true)),
            // From crc to a key, and back.
            (ring(4, &[1, 4]),        ring(1, &[1, 4]),        Some(true)),
            (ring(1, &[1, 4]),        ring(4, &[1, 4]),        Some(true)),
            // To encryption, from one encrypting key to another, and back.
            (ring(1, &[1, 5]),        ring(1, &[1]),           Some(true)),
            (ring(5, &[1, 5]),        ring(1, &[1, 5]),        Some(true)),
            (ring(1, &[1, 5]),        ring(5, &[1, 5]),        Some(true)),
            (ring(5, &[1, 5]),        ring(5, &[5]),           Some(true)),
            (ring(5, &[5]),           ring(5, &[1, 5]),        Some(true)),
            (ring(5, &[5, 6]),        ring(6, &[5, 6]),        Some(true)),
            // The sender has only a leftover key.
            (ring(1, &[1]),           ring(5, &[1, 5]),        None),
            (ring(5, &[5]),           ring(6, &[5, 6]),        None),
            (ring(4, &[4]),           ring(1, &[1, 3, 4]),     None),
            (ring(3, &[3, 4]),        ring(1, &[1, 3, 4]),     None),
            // A version that signs with only one key, or a sender that imitates such a version.
            (ring(3, &[3]),           ring(1, &[1, 3, 4]),     Some(false)),
        ];
        let message = Message::new("status").with(fields::SRC, "n1");
        for (sender, receiver, want) in table {
            for packet in [
                seal_netstring(&message, &sender, true),
                seal_netstring(&message, &sender, false),
                seal_classic(&message, &sender),
            ] {
                let case = format!("{sender:?} -> {receiver:?}");
                let opened = examine(&packet, &receiver);
                match want {
                    None => assert_eq!(opened, Err(Refusal::OtherKey), "{case}"),
                    Some(by_active) => {
                        let opened = opened.unwrap_or_else(|e| panic!("{case}: {e}"));
                        assert_eq!((&opened.message, opened.by_active), (&message, by_active), "{case}");
                        assert_eq!(opened.by_all, sender.keys.len() > 1, "{case}");
                    }
                }
            }
        }
    }

    #[test]
    fn an_encrypted_packet_hides_its_fields_and_cannot_be_shortened() {
        let keys = ring(Method::XChaCha20);
        let message = Message::new("status").with(fields::SRC, "node-one");
        for packet in [seal_netstring(&message, &keys, true), seal_classic(&message, &keys)] {
            assert!(!String::from_utf8_lossy(&packet).contains("node-one"));
            // The final newline of a classic message is optional.
            assert!((0..packet.len() - 1).all(|end| open(&packet[..end], &keys).is_err()));
            assert_eq!(open(&packet, &ring(Method::Sha256)), Err(Refusal::WrongSignature));
        }
        let nonce = |message: &Message| seal_netstring(message, &keys, false)[5..29].to_vec();
        assert_ne!(nonce(&message), nonce(&message.clone().with("x", "y")));
    }

    #[test]
    fn an_inner_auth_field_is_ignored_and_removed() {
        let keys = ring(Method::Md5);
        let message = Message::new("a").with(fields::AUTH, "1 wrong").with("x", "y");
        let expected = Message::new("a").with("x", "y");
        assert_eq!(
            open(&seal_netstring(&message, &keys, false), &keys),
            Ok(expected.clone())
        );
        assert_eq!(
            open(&seal_netstring(&message, &keys, true), &keys),
            Ok(expected.clone())
        );
        assert_eq!(open(&seal_classic(&message, &keys), &keys), Ok(expected));
    }

    proptest! {
        #[test]
        fn sealed_message_opens(message in arbitrary::message(), inner in any::<bool>(), method in methods()) {
            let keys = ring(method);
            prop_assert_eq!(open(&seal_netstring(&message, &keys, inner), &keys), Ok(message));
        }

        #[test]
        fn sealed_classic_message_opens(message in arbitrary::classic_message(), method in methods()) {
            let keys = ring(method);
            prop_assert_eq!(open(&seal_classic(&message, &keys), &keys), Ok(message));
        }

        #[test]
        fn flipped_bit_fails(
            message in arbitrary::classic_message(),
            classic in any::<bool>(),
            method in methods(),
            at in any::<prop::sample::Index>(),
            bit in 0..8u8,
        ) {
            let keys = ring(method);
            let seal = |m| if classic { seal_classic(m, &keys) } else { seal_netstring(m, &keys, true) };
            let mut packet = seal(&message);
            let at = at.index(packet.len());
            packet[at] ^= 1u8 << bit;
            prop_assert!(open(&packet, &keys).is_err());
        }

        #[test]
        fn any_bytes_never_panic(bytes in prop_oneof![arbitrary::almost_classic(), arbitrary::almost_netstring()]) {
            prop_assert!(open(&bytes, &ring(Method::Sha1)).is_err());
        }
    }
}
