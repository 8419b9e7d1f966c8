//! Encoding of all data that another version may read: messages, frames, and stored values.
//!
//! A struct, and the body of a variant, are preceded by their length. Versions may therefore differ
//! by these rules:
//!
//! - A **field** is added at the end, with `#[serde(default)]`. Older versions skip the field;
//!   values of older versions get the default.
//! - A **variant** is added at the end. Older versions report [`DecodeError::Unknown`], and ignore
//!   the message.
//! - Any further change requires a new version of the wire format, a protocol, or a store.
//!
//! Integers are varints of seven bits per byte, the lowest first; signed integers are
//! zigzag-encoded. Text, bytes, lists and maps are preceded by their length; tuples are not. `None`
//! is 0, and `Some` is 1 before its value. A variant is its index times two, plus one if it has a
//! body.

use serde::{Deserialize, Serialize};

use super::{DecodeError, reader::WireReader, writer::WireWriter};

/// Bytes reserved for an encoding. Most values fit, and are spared four reallocations.
pub(super) const INITIAL_CAPACITY: usize = 128;

/// Error of encoding or decoding.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    /// The bytes end before the value.
    #[error("the bytes end too early")]
    End,
    /// A number, a text or a nesting depth is out of range.
    #[error("a value is out of its bounds")]
    Range,
    /// Variant of a later version.
    #[error("variant {0} is not known to this version")]
    Variant(u32),
    /// A list has no known length.
    #[error("a list has no length")]
    Length,
    /// The type needs a self-describing format, but the bytes contain no type information.
    #[error("the type requires a self-describing format")]
    Untyped,
    /// The type rejects the value.
    #[error("{0}")]
    Value(String),
}

impl From<FormatError> for DecodeError {
    fn from(error: FormatError) -> Self {
        match error {
            FormatError::Variant(_) => Self::Unknown,
            FormatError::End
            | FormatError::Range
            | FormatError::Length
            | FormatError::Untyped
            | FormatError::Value(_) => Self::Malformed,
        }
    }
}

/// Returns the bytes of `value`.
///
/// # Errors
///
/// Fails if the format cannot express the type.
pub fn to_bytes<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>, FormatError> {
    extend(Vec::with_capacity(INITIAL_CAPACITY), value)
}

/// Appends the bytes of `value`.
///
/// # Errors
///
/// Fails if the format cannot express the type.
pub fn extend<T: Serialize + ?Sized>(bytes: Vec<u8>, value: &T) -> Result<Vec<u8>, FormatError> {
    let mut writer = WireWriter { bytes };
    value.serialize(&mut writer)?;
    Ok(writer.bytes)
}

/// Reads a value, and ignores any trailing bytes.
///
/// # Errors
///
/// See [`FormatError`].
pub fn from_bytes<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, FormatError> {
    take(bytes).map(|(value, _)| value)
}

/// Reads a value, and returns it with the remaining bytes.
///
/// # Errors
///
/// See [`FormatError`].
pub fn take<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<(T, &'a [u8]), FormatError> {
    let mut reader = WireReader::new(bytes);
    let value = T::deserialize(&mut reader)?;
    Ok((value, reader.input))
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, fmt::Debug, time::Duration};

    use serde::de::DeserializeOwned;

    use super::*;

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Inner {
        a: u32,
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Node {
        inner: Inner,
        name: String,
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    enum TestMessage {
        Hello,
        Node(Node),
        Count { of: u8 },
    }

    /// The same types as a later version defines them.
    mod later {
        use serde::{Deserialize, Serialize};

        #[derive(Debug, PartialEq, Serialize, Deserialize)]
        pub(super) struct Inner {
            pub(super) a: u32,
            #[serde(default)]
            pub(super) b: Vec<String>,
        }

        #[derive(Debug, PartialEq, Serialize, Deserialize)]
        pub(super) struct Node {
            pub(super) inner: Inner,
            pub(super) name: String,
            #[serde(default)]
            pub(super) weight: Option<u64>,
        }

        #[derive(Debug, PartialEq, Serialize, Deserialize)]
        pub(super) enum TestMessage {
            Hello,
            Node(Node),
            Count {
                of: u8,
                #[serde(default)]
                most: u8,
            },
            Goodbye(u8),
        }
    }

    fn assert_round_trip<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: T) {
        let bytes = to_bytes(&value).unwrap();
        assert_eq!(take::<T>(&bytes), Ok((value, &[][..])), "{bytes:?}");
        // Truncated input must not panic; the result does not matter.
        for end in 0..bytes.len() {
            drop(take::<T>(&bytes[..end]));
        }
    }

    #[test]
    fn every_kind_of_value_round_trips() {
        assert_round_trip((u8::MAX, u16::MAX, u32::MAX, u64::MAX, u128::MAX));
        assert_round_trip((i8::MIN, i16::MIN, i32::MIN, i64::MIN, i128::MIN));
        assert_round_trip((i8::MAX, i16::MAX, -1_i32, -300_i64, i128::MAX));
        assert_round_trip((1.5_f32, -0.1_f64, 'é', true, false, ()));
        assert_round_trip((
            String::from("é"),
            Some(Some(3_u8)),
            Some(None::<u8>),
            None::<Option<u8>>,
        ));
        assert_round_trip(vec![(), ()]);
        assert_round_trip(BTreeMap::from([(Some(1_u8), vec!["a".to_owned()]), (None, Vec::new())]));
        assert_round_trip([Ok(7_u8), Err("no".to_owned())]);
        assert_round_trip((Duration::from_millis(1_500), [9_u8; 32]));
        assert_round_trip(vec![TestMessage::Hello, TestMessage::Count { of: 3 }]);
        assert_round_trip(Node { inner: Inner { a: 300 }, name: "x".repeat(20_000) });
    }

    #[test]
    fn encoding_is_stable() {
        let node = Node { inner: Inner { a: 300 }, name: "ab".to_owned() };

        assert_eq!(
            to_bytes(&[TestMessage::Hello, TestMessage::Node(node), TestMessage::Count { of: 7 }])
                .unwrap(),
            [0, 3, 7, 6, 2, 0xac, 2, 2, b'a', b'b', 5, 1, 7]
        );
    }

    #[test]
    fn older_version_ignores_added_fields() {
        let inner = later::Inner { a: 1, b: vec!["new".to_owned()] };
        let node = later::Node { inner, name: "n".to_owned(), weight: Some(5) };
        let values =
            (later::TestMessage::Node(node), later::TestMessage::Count { of: 2, most: 9 }, 7_u8);

        let result = from_bytes(&to_bytes(&values).unwrap());

        let node = Node { inner: Inner { a: 1 }, name: "n".to_owned() };
        assert_eq!(result, Ok((TestMessage::Node(node), TestMessage::Count { of: 2 }, 7_u8)));
    }

    #[test]
    fn later_version_defaults_missing_fields() {
        let node = Node { inner: Inner { a: 1 }, name: "n".to_owned() };
        let values = (TestMessage::Node(node), TestMessage::Count { of: 2 }, 7_u8);

        let result = from_bytes(&to_bytes(&values).unwrap());

        let inner = later::Inner { a: 1, b: Vec::new() };
        let node = later::Node { inner, name: "n".to_owned(), weight: None };
        let count = later::TestMessage::Count { of: 2, most: 0 };
        assert_eq!(result, Ok((later::TestMessage::Node(node), count, 7_u8)));
    }

    #[test]
    fn unknown_variant_is_distinguished_from_garbage() {
        let bytes = to_bytes(&later::TestMessage::Goodbye(1)).unwrap();

        assert_eq!(from_bytes::<TestMessage>(&bytes), Err(FormatError::Variant(3)));
        assert_eq!(from_bytes::<TestMessage>(&[1, 200]), Err(FormatError::End));
    }

    #[test]
    fn unbounded_nesting_is_refused() {
        #[derive(Debug, Deserialize)]
        struct Nested {
            _within: Option<Box<Self>>,
        }
        // Each level is prefixed with the length of the levels inside. 200 levels exceed the depth
        // limit.
        let mut bytes = vec![1, 0];
        for _ in 0..200 {
            let length = to_bytes(&(bytes.len() as u64 + 1)).unwrap();
            bytes = [length, vec![1], bytes].concat();
        }

        assert!(matches!(from_bytes::<Nested>(&bytes), Err(FormatError::Range)));
    }
}
