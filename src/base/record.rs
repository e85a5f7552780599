//! Serialization for messages between the processes of one program. Both ends run the same executable, so the encoding
//! may change between versions. It must never be stored on disk or sent to another machine.
//!
//! [`record!`] derives the encoder and decoder from the type, so adding a variant or field takes one line.

use crate::ids::{Generation, JobId, MediumId, NodeName, ResourceName};
use crate::time::{Duration, Instant};
use crate::wire::Mac;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::path::PathBuf;
use std::str::FromStr;

/// A value that can be serialized and deserialized.
pub trait Record: Sized {
    fn write(&self, out: &mut Vec<u8>);

    /// Consumes a value from the start of `from`. Returns `None` if the input is invalid.
    fn read(from: &mut &[u8]) -> Option<Self>;

    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.write(&mut out);
        out
    }

    /// Returns `None` unless `bytes` contains exactly one value.
    fn decode(mut bytes: &[u8]) -> Option<Self> {
        let value = Self::read(&mut bytes)?;
        bytes.is_empty().then_some(value)
    }
}

/// Defines enums and structs and implements [`Record`] for them. Variants must have named fields or none. For a type
/// defined elsewhere, `record!(for enum NAME { VARIANT(value), VARIANT { field, … }, VARIANT })` and `record!(for
/// struct NAME { field, … })` generate only the implementation. Omitting a variant or field is a compile error.
#[macro_export]
macro_rules! record {
    (for enum $name:ident {
        $($variant:ident $(( $value:ident ))? $({ $($field:ident),* $(,)? })?),* $(,)?
    }) => {
        impl $crate::record::Record for $name {
            fn write(&self, out: &mut Vec<u8>) {
                match self {
                    $(Self::$variant $(( $value ))? $({ $($field),* })? => {
                        $crate::record::write_text(stringify!($variant), out);
                        $($crate::record::Record::write($value, out);)?
                        $($($crate::record::Record::write($field, out);)*)?
                    })*
                }
            }

            fn read(from: &mut &[u8]) -> Option<Self> {
                let variant = $crate::record::read_text(from)?;
                $(if variant == stringify!($variant) {
                    return Some(Self::$variant
                        $(( $crate::record!(@read $value from) ))?
                        $({ $($field: $crate::record!(@read $field from)),* })?
                    );
                })*
                None
            }
        }
    };
    (for struct $name:ident { $($field:ident),* $(,)? }) => {
        impl $crate::record::Record for $name {
            fn write(&self, out: &mut Vec<u8>) {
                let Self { $($field),* } = self;
                $($crate::record::Record::write($field, out);)*
            }

            fn read(from: &mut &[u8]) -> Option<Self> {
                Some(Self { $($field: $crate::record!(@read $field from)),* })
            }
        }
    };
    (@read $value:ident $from:ident) => {
        $crate::record::Record::read($from)?
    };
    ($(#[$about:meta])* pub enum $name:ident {
        $($(#[$what:meta])* $variant:ident $({
            $($(#[$which:meta])* $field:ident: $type:ty),* $(,)?
        })?),* $(,)?
    }) => {
        $(#[$about])*
        #[derive(Clone, PartialEq, Eq, Debug)]
        pub enum $name {
            $($(#[$what])* $variant $({ $($(#[$which])* $field: $type),* })?),*
        }

        $crate::record!(for enum $name { $($variant $({ $($field),* })?),* });
    };
    ($(#[$about:meta])* pub struct $name:ident {
        $($(#[$which:meta])* pub $field:ident: $type:ty),* $(,)?
    }) => {
        $(#[$about])*
        #[derive(Clone, PartialEq, Eq, Debug)]
        pub struct $name {
            $($(#[$which])* pub $field: $type),*
        }

        $crate::record!(for struct $name { $($field),* });
    };
}

fn split<'a>(from: &mut &'a [u8], len: usize) -> Option<&'a [u8]> {
    let (taken, rest) = from.split_at_checked(len)?;
    *from = rest;
    Some(taken)
}

/// Writes the length in bytes, followed by the text.
pub fn write_text(text: &str, out: &mut Vec<u8>) {
    text.len().write(out);
    out.extend_from_slice(text.as_bytes());
}

pub fn read_text<'a>(from: &mut &'a [u8]) -> Option<&'a str> {
    let len = usize::read(from)?;
    std::str::from_utf8(split(from, len)?).ok()
}

macro_rules! numbers {
    ($($type:ty)*) => { $(
        impl Record for $type {
            fn write(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&self.to_le_bytes());
            }

            fn read(from: &mut &[u8]) -> Option<Self> {
                let bytes = split(from, size_of::<Self>())?;
                Some(Self::from_le_bytes(bytes.try_into().ok()?))
            }
        }
    )* };
}
numbers!(u8 u32 u64 i32 usize);

/// Implements `Record` for types that round-trip through `Display` and `FromStr`.
macro_rules! texts {
    ($($type:ty)*) => { $(
        impl Record for $type {
            fn write(&self, out: &mut Vec<u8>) {
                write_text(&self.to_string(), out);
            }

            fn read(from: &mut &[u8]) -> Option<Self> {
                Self::from_str(read_text(from)?).ok()
            }
        }
    )* };
}
texts!(String NodeName ResourceName IpAddr SocketAddr Mac);

impl Record for bool {
    fn write(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        match u8::read(from)? {
            0 => Some(false),
            1 => Some(true),
            _ => None,
        }
    }
}

/// Implements `Record` for types that wrap a number.
macro_rules! wrappers {
    ($($type:ty)*) => { $(
        impl Record for $type {
            fn write(&self, out: &mut Vec<u8>) {
                self.0.write(out);
            }

            fn read(from: &mut &[u8]) -> Option<Self> {
                Record::read(from).map(Self)
            }
        }
    )* };
}
wrappers!(Generation JobId MediumId);

/// Encoded as text, because program paths come from ha.cf.
impl Record for PathBuf {
    fn write(&self, out: &mut Vec<u8>) {
        write_text(&self.to_string_lossy(), out);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        read_text(from).map(Self::from)
    }
}

/// Encoded in whole milliseconds.
impl Record for Instant {
    fn write(&self, out: &mut Vec<u8>) {
        self.as_millis().write(out);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        u64::read(from).map(Self::from_millis)
    }
}

/// Encoded in whole milliseconds.
impl Record for Duration {
    fn write(&self, out: &mut Vec<u8>) {
        u64::try_from(self.as_millis()).unwrap_or(u64::MAX).write(out);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        u64::read(from).map(Self::from_millis)
    }
}

impl Record for Range<u64> {
    fn write(&self, out: &mut Vec<u8>) {
        (self.start, self.end).write(out);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        <(u64, u64)>::read(from).map(|(start, end)| start..end)
    }
}

impl<const N: usize> Record for [u8; N] {
    fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        split(from, N)?.try_into().ok()
    }
}

impl<A: Record, B: Record> Record for (A, B) {
    fn write(&self, out: &mut Vec<u8>) {
        self.0.write(out);
        self.1.write(out);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        Some((A::read(from)?, B::read(from)?))
    }
}

impl<T: Record> Record for Box<T> {
    fn write(&self, out: &mut Vec<u8>) {
        T::write(self, out);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        T::read(from).map(Self::new)
    }
}

impl<T: Record> Record for Option<T> {
    fn write(&self, out: &mut Vec<u8>) {
        self.is_some().write(out);
        if let Some(value) = self {
            value.write(out);
        }
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        Some(match bool::read(from)? {
            true => Some(T::read(from)?),
            false => None,
        })
    }
}

/// Every element takes at least one byte and no capacity is reserved, so a bogus length cannot exhaust memory.
impl<T: Record> Record for Vec<T> {
    fn write(&self, out: &mut Vec<u8>) {
        self.len().write(out);
        for value in self {
            value.write(out);
        }
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        (0..usize::read(from)?).map(|_| T::read(from)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    record! {
        pub enum Said {
            Much { name: String, numbers: Vec<(u64, bool)>, perhaps: Option<i32> },
            Nothing,
        }
    }

    #[test]
    fn a_length_beyond_the_input_is_rejected() {
        let mut bytes = usize::MAX.encode();
        assert_eq!(String::decode(&bytes), None);
        assert_eq!(Vec::<u64>::decode(&bytes), None);
        bytes.extend([0; 9]);
        assert_eq!(Vec::<u64>::decode(&bytes), None);
    }

    #[test]
    fn nothing_may_follow_a_value() {
        let mut bytes = Said::Nothing.encode();
        assert_eq!(Said::decode(&bytes), Some(Said::Nothing));
        bytes.push(0);
        assert_eq!(Said::decode(&bytes), None);
        assert_eq!(Said::decode(&"Else".to_owned().encode()), None);
    }

    proptest! {
        #[test]
        fn what_is_written_reads_back(name: String, numbers: Vec<(u64, bool)>, perhaps: Option<i32>) {
            let said = Said::Much { name, numbers, perhaps };
            let bytes = said.encode();
            prop_assert_eq!(Said::decode(&bytes[..bytes.len() - 1]), None);
            prop_assert_eq!(Said::decode(&bytes), Some(said));
        }
    }
}
