//! Socket filters for rtnetlink notifications. Without them, every lease renewal would wake the reader.

use super::icmp::Instruction;
use super::route::{DEPRECATED, NO_DUPLICATE_CHECK, PERMANENT};

const LOAD_WORD: u16 = 0x20;
const LOAD_HALF: u16 = 0x28;
const LOAD_BYTE: u16 = 0x30;
const AND: u16 = 0x54;
const IF_EQUAL: u16 = 0x15;
const RETURN: u16 = 0x06;
const WHOLE: u32 = 0x4_0000;

/// RTM_NEWADDR as loaded by the filter, which reads in network byte order.
const NEW_ADDRESS: u32 = u16::from_be_bytes(20u16.to_ne_bytes()) as u32;
const KIND: u32 = 4;
const FAMILY: u32 = 16;
const FLAGS: u32 = 18;
const SEQUENCE: u32 = 8;

/// Builds an rtnetlink filter that drops the notifications of renewals in both families. IPv6 notifications have no
/// sequence number, so a leased address is recognized by its flags.
pub fn without_leases() -> [Instruction; 11] {
    const LEASED: u32 = NO_DUPLICATE_CHECK | DEPRECATED;
    let step = |code, yes, no, value| Instruction { code, yes, no, value };
    [
        step(LOAD_WORD, 0, 0, SEQUENCE),
        step(IF_EQUAL, 7, 0, RENEWAL),
        step(LOAD_HALF, 0, 0, KIND),
        step(IF_EQUAL, 0, 6, NEW_ADDRESS),
        step(LOAD_BYTE, 0, 0, FAMILY),
        step(IF_EQUAL, 0, 4, 10),
        step(LOAD_BYTE, 0, 0, FLAGS),
        step(AND, 0, 0, LEASED | PERMANENT),
        step(IF_EQUAL, 0, 1, LEASED),
        step(RETURN, 0, 0, 0),
        step(RETURN, 0, 0, WHOLE),
    ]
}

/// The sequence number of lease renewals, which the kernel echoes in IPv4 address notifications. It is the same in both
/// byte orders.
pub const RENEWAL: u32 = 0xfe68_68fe;

/// Builds an rtnetlink filter that drops only the notifications with the sequence number [`RENEWAL`].
pub fn without_renewals() -> [Instruction; 4] {
    let step = |code, yes, no, value| Instruction { code, yes, no, value };
    [
        step(LOAD_WORD, 0, 0, SEQUENCE),
        step(IF_EQUAL, 0, 1, RENEWAL),
        step(RETURN, 0, 0, 0),
        step(RETURN, 0, 0, WHOLE),
    ]
}

/// Builds an rtnetlink filter that accepts only deletions of rules, and of routes with this protocol. A router may have a
/// million other routes.
pub fn lost_routes(protocol: u8) -> [Instruction; 7] {
    const ROUTE_GONE: u32 = u16::from_be_bytes(25u16.to_ne_bytes()) as u32;
    const RULE_GONE: u32 = u16::from_be_bytes(33u16.to_ne_bytes()) as u32;
    const PROTOCOL: u32 = 16 + 5;
    let step = |code, yes, no, value| Instruction { code, yes, no, value };
    [
        step(LOAD_HALF, 0, 0, KIND),
        step(IF_EQUAL, 3, 0, RULE_GONE),
        step(IF_EQUAL, 0, 3, ROUTE_GONE),
        step(LOAD_BYTE, 0, 0, PROTOCOL),
        step(IF_EQUAL, 0, 1, protocol.into()),
        step(RETURN, 0, 0, WHOLE),
        step(RETURN, 0, 0, 0),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::route::{Address, Existing, delete_address, new_address};

    /// Runs a filter program as the kernel would.
    fn accepts(program: &[Instruction], message: &[u8]) -> bool {
        let (mut at, mut a) = (0, 0);
        loop {
            let Instruction { code, yes, no, value } = program[at];
            let from = value as usize;
            at += 1;
            match code {
                LOAD_WORD => a = u32::from_be_bytes(message[from..from + 4].try_into().unwrap()),
                LOAD_HALF => a = u32::from(u16::from_be_bytes(message[from..from + 2].try_into().unwrap())),
                LOAD_BYTE => a = u32::from(message[from]),
                AND => a &= value,
                IF_EQUAL => at += usize::from(if a == value { yes } else { no }),
                RETURN => return value != 0,
                other => panic!("{other:#x}"),
            }
        }
    }

    fn told(ip: &str, sequence: u32, flags: u32, there: bool) -> Vec<u8> {
        let address = Address {
            index: 2,
            ip: ip.parse().unwrap(),
            peer: None,
            prefix: 24,
            broadcast: None,
            label: None,
            flags: 0,
            scope: 0,
            valid: None,
            created: 0,
            preferred: None,
            protocol: 0,
        };
        let mut message = match there {
            true => new_address(sequence, &address, Existing::Renew),
            false => delete_address(sequence, &address),
        };
        message[FLAGS as usize] = flags as u8;
        message
    }

    #[test]
    fn only_renewals_are_dropped() {
        let leased = NO_DUPLICATE_CHECK | DEPRECATED;
        #[rustfmt::skip]
        let table = [
            // address      sequence flags               added  passes
            ("10.0.0.1",    RENEWAL, 0,                  true,  false),
            ("10.0.0.1",    1,       leased,             true,  true),
            ("10.0.0.1",    0,       0,                  false, true),
            ("2001:db8::7", 0,       leased,             true,  false),
            ("2001:db8::7", 0,       leased,             false, true),
            ("2001:db8::7", 0,       leased | PERMANENT, true,  true),
            ("2001:db8::7", 0,       DEPRECATED,         true,  true),
        ];
        for (ip, sequence, flags, there, passes) in table {
            let message = told(ip, sequence, flags, there);
            assert_eq!(accepts(&without_leases(), &message), passes, "{ip} {flags} {there}");
        }
    }
}
