//! API keys for the language models, with their budgets and their usage.
//!
//! A key gives a client access to the language models of the cluster. Each member counts the usage
//! that it serves in a shared value of its own, so that counts never conflict. The usage of a key
//! is the sum over all members.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::{
    certificate::Role,
    ids::NodeId,
    model_key::{BudgetPeriod, ModelKey, ModelKeyId, TokenBudget},
    time::{Now, Wall},
};

use crate::{
    node::{Node, machine::local_view},
    outbox::CommandError,
    records::{KeyUsage, KeyUsageRecord, ModelKeyRecord, SharedKey, SharedValue, UsageDate},
    supervision::is_first_on_computer,
};

/// Change of the API keys for the language models.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ModelKeyCommand {
    /// Creates a key.
    Add(Box<ModelKey>),
    /// Sets the budget of a key, or removes it.
    SetBudget { key: ModelKeyId, budget: Option<TokenBudget> },
    /// Revokes a key.
    Revoke { key: ModelKeyId },
    /// Adds to the usage that this node has counted.
    Count { date: UsageDate, usage: BTreeMap<ModelKeyId, KeyUsage> },
}

/// API key for the language models, with its usage on all members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ModelKeyState {
    pub key: ModelKey,
    pub created: Wall,
    /// `true` if the key is no longer accepted, because its creator has lost the required role.
    pub is_void: bool,
    pub usage: KeyUsage,
}

impl ModelKeyCommand {
    pub(super) fn required_role(&self) -> Role {
        match self {
            Self::Add(_) | Self::SetBudget { .. } | Self::Revoke { .. } => Role::Admin,
            Self::Count { .. } => Role::Worker,
        }
    }
}

impl ModelKeyState {
    /// Returns the budget if it is used up.
    #[must_use]
    pub fn exhausted_budget(&self) -> Option<TokenBudget> {
        let budget = self.key.budget?;
        let used_tokens = match budget.period {
            BudgetPeriod::Day => self.usage.day_tokens,
            BudgetPeriod::Month => self.usage.month_tokens,
        };

        if used_tokens >= budget.tokens {
            Some(budget)
        } else {
            None
        }
    }
}

impl Node {
    /// Returns a key for the models, with its usage on `date`.
    #[must_use]
    pub fn model_key(&self, id: ModelKeyId, date: UsageDate) -> Option<ModelKeyState> {
        let shared = self.gossip.shared();
        let (stamp, SharedValue::ModelKey(record)) = shared.entry(&SharedKey::ModelKey(id))? else {
            return None;
        };

        let budget = match shared.get(&SharedKey::ModelBudget(id)) {
            Some(SharedValue::ModelBudget(budget)) => Some(**budget),
            _ => None,
        };

        // The stamp of the shared value tells who created the key, and when.
        let ModelKeyRecord { name, hash, account } = ModelKeyRecord::clone(record);
        Some(ModelKeyState {
            key: ModelKey { name, hash, account, budget },
            created: stamp.wall,
            is_void: self.roster.role(stamp.node) < Some(Role::Admin),
            usage: self.total_key_usage(id, date),
        })
    }

    /// Adds up what all members have counted for a key.
    fn total_key_usage(&self, id: ModelKeyId, date: UsageDate) -> KeyUsage {
        // Shared values are sorted, so this range covers the usage records of all nodes.
        let first = SharedKey::ModelKeyUsage(NodeId([0; 32]));
        let last = SharedKey::ModelKeyUsage(NodeId([u8::MAX; 32]));

        let mut total = KeyUsage::default();
        for (_, value) in self.gossip.shared().range(first..=last) {
            if let SharedValue::ModelKeyUsage(counted) = value {
                total = total.plus(counted.on(date, id));
            }
        }
        total
    }

    /// Returns all keys for the models, with their usage on `date`.
    #[must_use]
    pub fn model_keys(&self, date: UsageDate) -> Vec<ModelKeyState> {
        self.model_key_ids()
            .filter_map(|id| self.model_key(id, date))
            .collect()
    }

    /// Returns `true` if this node offers the models to the devices of the local network. If
    /// several nodes run on one computer, only one of them can open the port.
    #[must_use]
    pub fn serves_models_to_devices(&self) -> bool {
        self.model_key_ids().next().is_some()
            && self.roster.role(self.me) >= Some(Role::Worker)
            && is_first_on_computer(self.me, local_view!(self))
    }

    fn model_key_ids(&self) -> impl Iterator<Item = ModelKeyId> {
        let first = SharedKey::ModelKey(ModelKeyId([0; 8]));
        let last = SharedKey::ModelKey(ModelKeyId([u8::MAX; 8]));

        self.gossip
            .shared()
            .range(first..=last)
            .filter_map(|(key, _)| match key {
                SharedKey::ModelKey(id) => Some(*id),
                _ => None,
            })
    }

    pub(super) fn change_model_keys(
        &mut self,
        now: Now,
        command: ModelKeyCommand,
    ) -> Result<(), CommandError> {
        match command {
            ModelKeyCommand::Add(key) => {
                let ModelKey { name, hash, account, budget } = *key;
                let record = ModelKeyRecord { name, hash, account };
                let id = ModelKeyId::of(&hash);
                self.set_model_budget(now, id, budget);
                let value = SharedValue::ModelKey(Arc::new(record));
                self.gossip.share(now, SharedKey::ModelKey(id), value, &mut self.out);
            }
            ModelKeyCommand::SetBudget { key, budget } => self.set_model_budget(now, key, budget),
            ModelKeyCommand::Revoke { key } => {
                let value = SharedValue::Deleted;
                self.gossip.share(now, SharedKey::ModelKey(key), value, &mut self.out);
                self.set_model_budget(now, key, None);
            }
            ModelKeyCommand::Count { date, usage } => self.count_key_usage(now, date, &usage),
        }

        Ok(())
    }

    fn set_model_budget(&mut self, now: Now, key: ModelKeyId, budget: Option<TokenBudget>) {
        let value = match budget {
            Some(budget) => SharedValue::ModelBudget(Arc::new(budget)),
            None => SharedValue::Deleted,
        };
        self.gossip
            .share(now, SharedKey::ModelBudget(key), value, &mut self.out);
    }

    /// Adds to the usage record of this node. Keys that were revoked, or not used in this month,
    /// drop out of the record.
    fn count_key_usage(
        &mut self,
        now: Now,
        date: UsageDate,
        added: &BTreeMap<ModelKeyId, KeyUsage>,
    ) {
        let key = SharedKey::ModelKeyUsage(self.me);
        let previous: Arc<KeyUsageRecord> = match self.gossip.shared().get(&key) {
            Some(SharedValue::ModelKeyUsage(record)) => Arc::clone(record),
            _ => Arc::default(),
        };

        let mut keys = BTreeMap::new();
        for id in self.model_key_ids() {
            let added_usage = added.get(&id).copied().unwrap_or_default();
            let usage = previous.on(date, id).plus(added_usage);
            if usage.month_requests > 0 {
                keys.insert(id, usage);
            }
        }

        let value = SharedValue::ModelKeyUsage(Arc::new(KeyUsageRecord { date, keys }));
        self.gossip.share(now, key, value, &mut self.out);
    }
}
