//! Keys with which a person or a program uses the models of the cluster.
//!
//! The gateway puts the [`ModelKey`] of a request into the extensions of that request. A request
//! without one comes from a user of the node's own computer.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{Name, account::Account};

/// Identifies a key: the first eight bytes of its hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ModelKeyId(pub [u8; 8]);

/// Key for the models, without its secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelKey {
    /// Name of the person or program that has the key.
    pub name: Name,
    /// BLAKE3 hash of the secret.
    pub hash: [u8; 32],
    /// Account that the key's requests are attributed to. Its reservations decide their priority.
    pub account: Account,
    /// Limit of the key; `None` for no limit.
    pub budget: Option<TokenBudget>,
}

/// Number of tokens, of requests and responses together, that a key may use in each period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TokenBudget {
    pub tokens: u64,
    pub period: BudgetPeriod,
}

/// Calendar period in UTC after which a budget is full again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum BudgetPeriod {
    Day,
    Month,
}

impl ModelKeyId {
    /// Returns the id of the key with this hash.
    #[must_use]
    pub fn of(hash: &[u8; 32]) -> Self {
        // The default is never used, because the hash is longer than an id.
        Self(hash.first_chunk().copied().unwrap_or_default())
    }
}
