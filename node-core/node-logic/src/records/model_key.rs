//! API keys for language models, and the usage that each node has counted for them.

use std::collections::BTreeMap;

use covey_types::{
    account::Account,
    certificate::Role,
    ids::{Name, NodeId},
    model_key::ModelKeyId,
};
use serde::{Deserialize, Serialize};

/// API key for the models. Its budget is a separate shared value. Otherwise a member that has not
/// heard of a revocation could undo it by changing the budget.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelKeyRecord {
    pub name: Name,
    /// BLAKE3 hash of the secret.
    pub hash: [u8; 32],
    pub account: Account,
}

/// Day in UTC, with its month.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsageDate {
    /// Months since the start of the year 0.
    pub month: u32,
    /// Day of the month, from 1.
    pub day: u32,
}

/// Usage of one key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyUsage {
    pub day_tokens: u64,
    pub month_tokens: u64,
    pub month_requests: u64,
}

/// Usage of all keys by the requests that entered the cluster at one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyUsageRecord {
    /// Last day on which any key was used.
    pub date: UsageDate,
    pub keys: BTreeMap<ModelKeyId, KeyUsage>,
}

impl ModelKeyRecord {
    /// Returns the least role with which `writer` may create the key. A key gets the reservations
    /// of its account, so only an admin creates keys for the owners of other nodes.
    #[must_use]
    pub fn required_role(&self, writer: NodeId) -> Role {
        let is_own = self.account == Account::Owner(writer);
        if is_own || matches!(self.account, Account::Agent(_)) {
            Role::Operator
        } else {
            Role::Admin
        }
    }
}

impl KeyUsage {
    /// Returns the usage of one request.
    #[must_use]
    pub fn of_request(tokens: u64) -> Self {
        Self { day_tokens: tokens, month_tokens: tokens, month_requests: 1 }
    }

    /// Returns the sum of both.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self {
            day_tokens: self.day_tokens.saturating_add(other.day_tokens),
            month_tokens: self.month_tokens.saturating_add(other.month_tokens),
            month_requests: self.month_requests.saturating_add(other.month_requests),
        }
    }
}

impl KeyUsageRecord {
    /// Returns the part of a key's usage that counts on `date`.
    #[must_use]
    pub fn on(&self, date: UsageDate, key: ModelKeyId) -> KeyUsage {
        if self.date.month != date.month {
            return KeyUsage::default();
        }

        let mut usage = self.keys.get(&key).copied().unwrap_or_default();
        if self.date.day != date.day {
            usage.day_tokens = 0;
        }
        usage
    }
}
