//! The encoding of requests, group messages and snapshots.
//!
//! Integers are little-endian. A collection starts with its length as a `u32`, and an enum with its
//! tag as a `u8`. Fields follow each other in the order of their definition.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use base::NodeId;

/// A type with an encoding.
pub trait Wire: Sized {
    /// Appends the encoding.
    fn put(&self, out: &mut Vec<u8>);
    /// Removes one value from the start of `input`. `None` if the input is invalid.
    fn take(input: &mut &[u8]) -> Option<Self>;
}

pub fn encode(value: &impl Wire) -> Vec<u8> {
    let mut out = Vec::with_capacity(128);
    value.put(&mut out);
    out
}

/// `None` unless `input` is exactly one value.
pub fn decode<T: Wire>(mut input: &[u8]) -> Option<T> {
    T::take(&mut input).filter(|_| input.is_empty())
}

/// FNV-1a, continued from `seed`. It detects accidental differences only.
pub(crate) fn hash(seed: u64, bytes: &[u8]) -> u64 {
    let start = seed ^ 0xcbf2_9ce4_8422_2325;
    bytes.iter().fold(start, |sum, byte| (sum ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

/// Expands to `$value`. Inside `$(...)?`, the otherwise unused `$kind` determines whether the
/// repetition is expanded.
macro_rules! second {
    ($kind:ty, $value:tt) => {
        $value
    };
}

/// Defines a struct or an enum together with its encoding.
macro_rules! wire {
    ($(#[$meta:meta])* $vis:vis struct $name:ident $(<$param:ident>)? {
        $($(#[$field_meta:meta])* $field_vis:vis $field:ident: $kind:ty,)*
    }) => {
        $(#[$meta])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        $vis struct $name $(<$param>)? {
            $($(#[$field_meta])* $field_vis $field: $kind,)*
        }

        impl $(<$param: $crate::wire::Wire>)? $crate::wire::Wire for $name $(<$param>)? {
            fn put(&self, out: &mut Vec<u8>) {
                $($crate::wire::Wire::put(&self.$field, out);)*
            }

            fn take(input: &mut &[u8]) -> Option<Self> {
                Some(Self { $($field: $crate::wire::Wire::take(input)?,)* })
            }
        }
    };
    ($(#[$meta:meta])* $vis:vis enum $name:ident {
        $($(#[$variant_meta:meta])* $variant:ident
            $(($inner:ty))?
            $({ $($field:ident: $kind:ty),* $(,)? })?
            = $tag:literal,)*
    }) => {
        $(#[$meta])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        #[repr(u8)]
        $vis enum $name {
            $($(#[$variant_meta])* $variant $(($inner))? $({ $($field: $kind),* })? = $tag,)*
        }

        impl $crate::wire::Wire for $name {
            fn put(&self, out: &mut Vec<u8>) {
                match self {
                    $(Self::$variant $((second!($inner, value)))? $({ $($field),* })? => {
                        out.push($tag);
                        $(<$inner as $crate::wire::Wire>::put(value, out);)?
                        $($($crate::wire::Wire::put($field, out);)*)?
                    })*
                }
            }

            fn take(input: &mut &[u8]) -> Option<Self> {
                Some(match <u8 as $crate::wire::Wire>::take(input)? {
                    $($tag => Self::$variant
                        $((<$inner as $crate::wire::Wire>::take(input)?))?
                        $({ $($field: $crate::wire::Wire::take(input)?),* })?,)*
                    _ => return None,
                })
            }
        }
    };
}

macro_rules! integers {
    ($($kind:ty),*) => {$(
        impl Wire for $kind {
            fn put(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&self.to_le_bytes());
            }

            fn take(input: &mut &[u8]) -> Option<Self> {
                let (bytes, rest) = input.split_first_chunk()?;
                *input = rest;
                Some(Self::from_le_bytes(*bytes))
            }
        }
    )*};
}

integers!(u8, u32, i32, u64, i64);

macro_rules! collections {
    ($($name:ident $(+ $bound:ident)?),*) => {$(
        impl<T: Wire $(+ $bound)?> Wire for $name<T> {
            fn put(&self, out: &mut Vec<u8>) {
                put_len(self.len(), out);
                self.iter().for_each(|item| item.put(out));
            }

            fn take(input: &mut &[u8]) -> Option<Self> {
                (0..u32::take(input)?).map(|_| T::take(input)).collect()
            }
        }
    )*};
}

collections!(Vec, VecDeque, BTreeSet + Ord);

/// The limits keep every length far below 2³².
fn put_len(len: usize, out: &mut Vec<u8>) {
    (len as u32).put(out);
}

pub(crate) fn put_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    put_len(bytes.len(), out);
    out.extend_from_slice(bytes);
}

pub(crate) fn take_bytes(input: &mut &[u8]) -> Option<Vec<u8>> {
    let len = u32::take(input)? as usize;
    input.split_off(..len).map(<[u8]>::to_vec)
}

impl<K: Wire + Ord, V: Wire> Wire for BTreeMap<K, V> {
    fn put(&self, out: &mut Vec<u8>) {
        put_len(self.len(), out);
        for (key, value) in self {
            key.put(out);
            value.put(out);
        }
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        (0..u32::take(input)?).map(|_| Wire::take(input)).collect()
    }
}

impl Wire for bool {
    fn put(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        u8::take(input).filter(|byte| *byte <= 1).map(|byte| byte == 1)
    }
}

impl Wire for String {
    fn put(&self, out: &mut Vec<u8>) {
        put_bytes(self.as_bytes(), out);
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        String::from_utf8(take_bytes(input)?).ok()
    }
}

impl Wire for NodeId {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        u32::take(input).map(NodeId)
    }
}

impl<T: Wire> Wire for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_some().put(out);
        self.iter().for_each(|value| value.put(out));
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        Some(if bool::take(input)? { Some(T::take(input)?) } else { None })
    }
}

impl<T: Wire, E: Wire> Wire for Result<T, E> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_ok().put(out);
        match self {
            Ok(value) => value.put(out),
            Err(error) => error.put(out),
        }
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        Some(if bool::take(input)? { Ok(T::take(input)?) } else { Err(E::take(input)?) })
    }
}

impl<T: Wire> Wire for Arc<T> {
    fn put(&self, out: &mut Vec<u8>) {
        T::put(self, out);
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        T::take(input).map(Arc::new)
    }
}

impl<A: Wire, B: Wire> Wire for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        Some((A::take(input)?, B::take(input)?))
    }
}

impl<T: Wire> Wire for [T; 4] {
    fn put(&self, out: &mut Vec<u8>) {
        self.iter().for_each(|item| item.put(out));
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        Some([T::take(input)?, T::take(input)?, T::take(input)?, T::take(input)?])
    }
}

impl<T: Wire> Wire for Box<T> {
    fn put(&self, out: &mut Vec<u8>) {
        T::put(self, out);
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        T::take(input).map(Box::new)
    }
}
