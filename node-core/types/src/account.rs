//! Accounts of the ledger, between which credits move.
//!
//! An account is written as text in human-readable formats such as JSON, and as a compact enum in
//! binary formats.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use ts_rs::TS;

use crate::ids::{Name, NodeId};

/// Account of the ledger, written as `issue`, `fees`, `escrow`, `owner/NODE` or `agent/NAME`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, TS)]
#[ts(type = "string")]
pub enum Account {
    /// Source of all credits. Issuing credits moves them out of here, so its balance is negative.
    Issue,
    /// Deposits forfeited in auctions.
    Fees,
    /// Credits on hold, until they are paid out or refunded.
    Escrow,
    /// Account of a node's owner.
    Owner(NodeId),
    /// Account of an agent, independent of its node.
    Agent(Name),
}

/// Invalid account name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected issue, fees, escrow, owner/NODE or agent/NAME")]
pub struct AccountError;

impl Account {
    /// Returns `true` if the account accepts direct payments.
    #[must_use]
    pub fn is_payable(&self) -> bool {
        !matches!(self, Self::Issue | Self::Escrow)
    }
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Issue => f.write_str("issue"),
            Self::Fees => f.write_str("fees"),
            Self::Escrow => f.write_str("escrow"),
            Self::Owner(node) => write!(f, "owner/{node}"),
            Self::Agent(name) => write!(f, "agent/{name}"),
        }
    }
}

impl fmt::Debug for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Owner(node) => write!(f, "owner/{node:?}"),
            Self::Issue | Self::Fees | Self::Escrow | Self::Agent(_) => fmt::Display::fmt(self, f),
        }
    }
}

impl FromStr for Account {
    type Err = AccountError;

    fn from_str(text: &str) -> Result<Self, AccountError> {
        match text {
            "issue" => return Ok(Self::Issue),
            "fees" => return Ok(Self::Fees),
            "escrow" => return Ok(Self::Escrow),
            _ => {}
        }

        match text.split_once('/') {
            Some(("owner", node)) => node.parse().map(Self::Owner).map_err(|_| AccountError),
            Some(("agent", name)) => Name::new(name).map(Self::Agent).map_err(|_| AccountError),
            _ => Err(AccountError),
        }
    }
}

/// Mirror of [`Account`] for binary formats. It stores a node id as raw bytes, which takes half the
/// space of the hexadecimal text.
#[derive(Serialize, Deserialize)]
enum Compact {
    Issue,
    Fees,
    Escrow,
    Owner(NodeId),
    Agent(Name),
}

impl Serialize for Account {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return serializer.collect_str(self);
        }

        let compact = match self {
            Self::Issue => Compact::Issue,
            Self::Fees => Compact::Fees,
            Self::Escrow => Compact::Escrow,
            Self::Owner(node) => Compact::Owner(*node),
            Self::Agent(name) => Compact::Agent(name.clone()),
        };
        compact.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Account {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            let text = <std::borrow::Cow<'de, str>>::deserialize(deserializer)?;
            return text.parse().map_err(D::Error::custom);
        }

        Ok(match Compact::deserialize(deserializer)? {
            Compact::Issue => Self::Issue,
            Compact::Fees => Self::Fees,
            Compact::Escrow => Self::Escrow,
            Compact::Owner(node) => Self::Owner(node),
            Compact::Agent(name) => Self::Agent(name),
        })
    }
}
