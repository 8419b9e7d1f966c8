//! Identifiers of nodes, clusters, agents and requests.
//!
//! Binary identifiers such as [`NodeId`] are hexadecimal text in JSON, and raw bytes on the wire.
//! Text identifiers such as [`Name`] are validated when they are created or deserialized. Other
//! modules define their identifiers with the macros here.

use std::{borrow::Borrow, fmt, str::FromStr, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

/// Defines an identifier of a fixed number of bytes, displayed as hexadecimal digits.
macro_rules! hex_id {
    ($(#[$doc:meta])* $name:ident($length:literal)) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub [u8; $length]);

        impl $name {
            /// Returns the first eight hexadecimal digits, for display.
            #[must_use]
            pub fn short(&self) -> String {
                hex(&self.0).chars().take(8).collect()
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&hex(&self.0))
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.short())
            }
        }

        impl FromStr for $name {
            type Err = IdError;

            fn from_str(text: &str) -> Result<Self, IdError> {
                unhex(text).map(Self).ok_or(IdError::NotHex { digits: 2 * $length })
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                if serializer.is_human_readable() {
                    serializer.collect_str(self)
                } else {
                    self.0.serialize(serializer)
                }
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                if deserializer.is_human_readable() {
                    let text = <std::borrow::Cow<'de, str>>::deserialize(deserializer)?;
                    text.parse().map_err(D::Error::custom)
                } else {
                    <[u8; $length]>::deserialize(deserializer).map(Self)
                }
            }
        }
    };
}

/// Implements the text conversions of a string newtype whose constructor `new` validates the text.
macro_rules! checked_text {
    ($name:ident, $error:ty) => {
        impl $name {
            /// Returns the text.
            #[must_use]
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl FromStr for $name {
            type Err = $error;

            fn from_str(text: &str) -> Result<Self, $error> {
                Self::new(text)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
            }
        }
    };
}

/// Serializes a type as its text.
#[macro_export]
macro_rules! serde_text {
    ($name:ident) => {
        impl ::serde::Serialize for $name {
            fn serialize<S: ::serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> ::serde::Deserialize<'de> for $name {
            fn deserialize<D: ::serde::Deserializer<'de>>(
                deserializer: D,
            ) -> Result<Self, D::Error> {
                let text = <String as ::serde::Deserialize<'de>>::deserialize(deserializer)?;
                text.parse().map_err(::serde::de::Error::custom)
            }
        }
    };
}

pub(crate) use {checked_text, hex_id};

hex_id! {
    /// Identifier of a node: its Ed25519 public key.
    NodeId(32)
}
hex_id! {
    /// Identifier of a cluster: the Ed25519 public key at the root of its certificates.
    ClusterId(32)
}
hex_id! {
    /// Identifier of a trace.
    TraceId(16)
}
hex_id! {
    /// Identifier of a span.
    SpanId(8)
}

/// Error of parsing an identifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdError {
    /// Identifier that is not the right number of hexadecimal digits.
    #[error("expected {digits} hexadecimal digits")]
    NotHex { digits: usize },
    /// Name that is not 1 to 64 of `a-z 0-9 . _ -`, with at most one `/` after its namespace.
    #[error("expected 1 to 64 characters from a-z, 0-9, '.', '_' or '-', with at most one '/'")]
    NotAName,
}

/// Name of an agent or another object, as `namespace/name`. A name without a namespace belongs to
/// `default`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(transparent)]
pub struct Name(Arc<str>);

impl Name {
    /// Maximum length in bytes. Names are short because every status that a node gossips contains
    /// one.
    pub const MAX_LEN: usize = 64;
    /// Namespace of names that state no namespace.
    pub const DEFAULT_NAMESPACE: &str = "default";

    /// Parses `text`.
    ///
    /// # Errors
    ///
    /// Returns [`IdError::NotAName`] if `text` is no valid name.
    pub fn new(text: &str) -> Result<Self, IdError> {
        if text.len() > Self::MAX_LEN {
            return Err(IdError::NotAName);
        }

        let is_valid = match text.split_once('/') {
            Some((namespace, name)) => is_name_part(namespace) && is_name_part(name),
            None => is_name_part(text),
        };
        if is_valid {
            Ok(Self(text.into()))
        } else {
            Err(IdError::NotAName)
        }
    }

    /// Returns the hexadecimal id of a node as a name.
    #[must_use]
    pub fn from_node_id(node: NodeId) -> Self {
        Self(hex(&node.0).into())
    }

    /// Returns the name that identifies a job's program to the cluster, such as `job/17`.
    #[must_use]
    pub fn from_job(job: u64) -> Self {
        Self(format!("job/{job}").into())
    }

    /// Returns the number in a name of [`Self::from_job`]; `None` for all other names.
    #[must_use]
    pub fn job(&self) -> Option<u64> {
        self.0.strip_prefix("job/")?.parse().ok()
    }

    /// Returns the namespace.
    #[must_use]
    pub fn namespace(&self) -> &str {
        self.0
            .split_once('/')
            .map_or(Self::DEFAULT_NAMESPACE, |(namespace, _)| namespace)
    }
}

/// Returns `true` if `part` is valid on either side of the `/` in a name.
fn is_name_part(part: &str) -> bool {
    part.starts_with(|c: char| c.is_ascii_lowercase() || c.is_ascii_digit())
        && part
            .chars()
            .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "._-".contains(c))
}

impl Borrow<str> for Name {
    fn borrow(&self) -> &str {
        self.as_str()
    }
}

checked_text!(Name, IdError);

/// Correlates a response with its request; unique within a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ticket(pub u64);

/// Incarnation of a node: counts its starts, is persisted before use and never repeats.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Incarnation(pub u64);

/// Identifies an instance, that is, one run of an agent. Once a higher epoch is known, messages and
/// name claims from earlier instances are rejected.
///
/// Serialized as a string in JSON, because JavaScript keeps only 53 bits of a number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Epoch(pub u64);

impl Serialize for Epoch {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.collect_str(&self.0)
        } else {
            self.0.serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for Epoch {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            let text = String::deserialize(deserializer)?;
            text.parse().map(Self).map_err(D::Error::custom)
        } else {
            u64::deserialize(deserializer).map(Self)
        }
    }
}

/// Returns `bytes` as lower-case hexadecimal digits.
#[must_use]
pub fn hex(bytes: &[u8]) -> String {
    hex::encode(bytes)
}

/// Parses `N` bytes of hexadecimal digits; returns `None` if `text` is invalid.
#[must_use]
pub fn unhex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    hex::decode_to_slice(text, &mut bytes).ok()?;
    Some(bytes)
}
