//! Values that nodes forward unchanged, even with content of a later version.
//!
//! Nodes of several versions store long-lived values, and send them to nodes that lack them. An
//! older node would lose the newer fields and variants if it decoded and re-encoded such a value.
//! An [`OpenEnum`] therefore keeps the original bytes beside the part that this version
//! understands. On the wire the value is preceded by its length.

use serde::{Deserialize as _, Deserializer, Serializer, de::Error as _, ser::Error as _};

use super::FormatError;

/// Value of a later version, with its original bytes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LaterValue<T> {
    bytes: Box<[u8]>,
    known: Option<T>,
}

impl<T> LaterValue<T> {
    /// Returns the part of the value that this version understands; `None` for an unknown variant.
    #[must_use]
    pub fn known(&self) -> Option<&T> {
        self.known.as_ref()
    }
}

/// Enum whose last variant holds a [`LaterValue`]; implemented by the macro `open!`.
pub trait OpenEnum: Sized {
    /// Wraps a value of a later version.
    fn from_later(later: LaterValue<Self>) -> Self;

    /// Returns the value of a later version, if `self` is one.
    fn as_later(&self) -> Option<&LaterValue<Self>>;

    /// Encodes a value of this version.
    ///
    /// # Errors
    ///
    /// Fails if the format cannot express the type.
    fn write_plain(&self) -> Result<Vec<u8>, FormatError>;

    /// Decodes the part of a value that this version understands.
    ///
    /// # Errors
    ///
    /// See [`FormatError`].
    fn read_plain(bytes: &[u8]) -> Result<Self, FormatError>;

    /// Returns the value as far as this version understands it.
    #[must_use]
    fn known(&self) -> &Self {
        self.as_later().and_then(LaterValue::known).unwrap_or(self)
    }
}

/// Serialises a value with its length.
///
/// # Errors
///
/// Same as the serialiser.
pub fn write<T: OpenEnum, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
    match value.as_later() {
        Some(later) => serializer.serialize_bytes(&later.bytes),
        None => {
            let bytes = value.write_plain().map_err(S::Error::custom)?;
            serializer.serialize_bytes(&bytes)
        }
    }
}

/// Deserialises the output of [`write()`].
///
/// # Errors
///
/// Same as the deserialiser.
pub fn read<'de, T: OpenEnum, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    let bytes = <&[u8]>::deserialize(deserializer)?;
    let known = match T::read_plain(bytes) {
        Ok(value) if encodes_to(&value, bytes) => return Ok(value),
        // A value that encodes to other bytes has lost fields of a later version.
        Ok(value) => Some(value),
        // The variant is from a later version, so we have nothing but the bytes.
        Err(FormatError::Variant(_)) => None,
        Err(error) => return Err(D::Error::custom(error)),
    };

    Ok(T::from_later(LaterValue { bytes: bytes.into(), known }))
}

/// Returns `true` if encoding `value` yields exactly `bytes`.
fn encodes_to<T: OpenEnum>(value: &T, bytes: &[u8]) -> bool {
    value.write_plain().is_ok_and(|encoded| encoded == bytes)
}

/// Implements [`OpenEnum`], `Serialize` and `Deserialize` for enums.
///
/// Each enum must end with the variant `#[serde(skip)] Later(Arc<LaterValue<Self>>)`, and derive
/// serde's traits with `#[serde(remote = "Self")]`. That attribute turns the derived code into
/// inherent functions, which the `Plain` wrappers below call.
#[macro_export]
macro_rules! open {
    ($($type:ident),*) => {$(
        impl $crate::wire::OpenEnum for $type {
            fn from_later(later: LaterValue<Self>) -> Self {
                Self::Later(later.into())
            }

            fn as_later(&self) -> Option<&LaterValue<Self>> {
                if let Self::Later(later) = self { Some(later) } else { None }
            }

            fn write_plain(&self) -> Result<Vec<u8>, $crate::wire::FormatError> {
                struct Plain<'a>(&'a $type);

                impl Serialize for Plain<'_> {
                    fn serialize<S: serde::Serializer>(
                        &self,
                        serializer: S,
                    ) -> Result<S::Ok, S::Error> {
                        $type::serialize(self.0, serializer)
                    }
                }

                $crate::wire::to_bytes(&Plain(self))
            }

            fn read_plain(bytes: &[u8]) -> Result<Self, $crate::wire::FormatError> {
                struct Plain($type);

                impl<'de> Deserialize<'de> for Plain {
                    fn deserialize<D: serde::Deserializer<'de>>(
                        deserializer: D,
                    ) -> Result<Self, D::Error> {
                        $type::deserialize(deserializer).map(Self)
                    }
                }

                $crate::wire::from_bytes(bytes).map(|Plain(value)| value)
            }
        }

        impl Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                $crate::wire::open::write(self, serializer)
            }
        }

        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                $crate::wire::open::read(deserializer)
            }
        }
    )*};
}

pub use open;

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde::{Deserialize, Serialize};

    use super::{LaterValue, OpenEnum as _};
    use crate::wire::{from_bytes, to_bytes};

    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    #[serde(remote = "Self")]
    enum Value {
        Name(String),
        Size {
            wide: u8,
        },
        #[serde(skip)]
        Later(Arc<LaterValue<Self>>),
    }

    /// `Value` as a later version defines it.
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    #[serde(remote = "Self")]
    enum Next {
        Name(String),
        Size {
            wide: u8,
            #[serde(default)]
            high: u8,
        },
        Colour(u32),
        #[serde(skip)]
        Later(Arc<LaterValue<Self>>),
    }

    open!(Value, Next);

    #[test]
    fn value_of_a_later_version_is_forwarded_intact() {
        let later_values =
            [Next::Name("a".to_owned()), Next::Size { wide: 1, high: 2 }, Next::Colour(0xff_00_00)];
        let bytes = to_bytes(&later_values).unwrap();

        let decoded_values: [Value; 3] = from_bytes(&bytes).unwrap();

        assert_eq!(decoded_values[0], Value::Name("a".to_owned()));
        assert_eq!(decoded_values[1].known(), &Value::Size { wide: 1 });
        assert_eq!(decoded_values[2].as_later().map(LaterValue::known), Some(None));
        assert_eq!(to_bytes(&decoded_values).unwrap(), bytes);
    }

    #[test]
    fn value_of_an_older_version_is_fully_decoded() {
        let bytes = to_bytes(&Value::Size { wide: 1 }).unwrap();

        let next: Next = from_bytes(&bytes).unwrap();

        assert_eq!(next.known(), &Next::Size { wide: 1, high: 0 });
    }
}
