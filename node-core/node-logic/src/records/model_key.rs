//! API keys for language models, and the usage that each node has counted for them.

use std::collections::BTreeMap;

use covey_types::{account::Account, ids::Name, model_key::ModelKeyId};
use serde::{Deserialize, Serialize};

/// API key for language models.
///
/// The key's budget is stored separately. If it were part of this record, a member that has not
/// heard of the key's revocation would bring the key back by changing the budget.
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
    /// Returns a key's usage on the day and in the month of `date`. Counts that were recorded for
    /// another day or month read as zero.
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
