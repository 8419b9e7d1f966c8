//! Keys for the models as shared values, with their budgets and their usage.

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

/// Change of the keys for the models.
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

/// Key for the models, with its usage on all members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ModelKeyState {
    pub key: ModelKey,
    pub created: Wall,
    /// `true` if the creator has lost the role that the key needs. A void key opens nothing.
    pub is_void: bool,
    pub usage: KeyUsage,
}

impl ModelKeyCommand {
    pub(super) fn required_role(&self) -> Role {
        match self {
            Self::Add(_) | Self::SetBudget { .. } | Self::Revoke { .. } => Role::Operator,
            Self::Count { .. } => Role::Worker,
        }
    }
}

impl ModelKeyState {
    /// Returns the budget if it is used up.
    #[must_use]
    pub fn exhausted_budget(&self) -> Option<TokenBudget> {
        self.key.budget.filter(|budget| match budget.period {
            BudgetPeriod::Day => self.usage.day_tokens >= budget.tokens,
            BudgetPeriod::Month => self.usage.month_tokens >= budget.tokens,
        })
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
            Some(_) | None => None,
        };
        let [first, last] = [0, u8::MAX].map(|byte| SharedKey::ModelKeyUsage(NodeId([byte; 32])));
        let usages = shared.range(first..=last).filter_map(|(_, value)| {
            let SharedValue::ModelKeyUsage(counted) = value else { return None };
            Some(counted.on(date, id))
        });
        let ModelKeyRecord { name, hash, account } = ModelKeyRecord::clone(record);
        Some(ModelKeyState {
            key: ModelKey { name, hash, account, budget },
            created: stamp.wall,
            is_void: self.roster.role(stamp.node) < Some(record.required_role(stamp.node)),
            usage: usages.fold(KeyUsage::default(), KeyUsage::plus),
        })
    }

    /// Returns all keys for the models, with their usage on `date`.
    #[must_use]
    pub fn model_keys(&self, date: UsageDate) -> Vec<ModelKeyState> {
        self.model_key_ids().filter_map(|id| self.model_key(id, date)).collect()
    }

    /// Returns `true` if this node offers the models to the devices of the local network.
    #[must_use]
    pub fn serves_models_to_devices(&self) -> bool {
        self.model_key_ids().next().is_some()
            && self.roster.role(self.me) >= Some(Role::Worker)
            && is_first_on_computer(self.me, local_view!(self))
    }

    fn model_key_ids(&self) -> impl Iterator<Item = ModelKeyId> {
        let [first, last] = [0, u8::MAX].map(|byte| SharedKey::ModelKey(ModelKeyId([byte; 8])));
        self.gossip.shared().range(first..=last).filter_map(|(key, _)| {
            let SharedKey::ModelKey(id) = key else { return None };
            Some(*id)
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
                let required_role = record.required_role(self.me);
                if self.roster.role(self.me) < Some(required_role) {
                    return Err(CommandError::Forbidden { required_role });
                }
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
        let value = budget.map(Arc::new).map_or(SharedValue::Deleted, SharedValue::ModelBudget);
        self.gossip.share(now, SharedKey::ModelBudget(key), value, &mut self.out);
    }

    /// Writes the record of this node, without the keys that were revoked.
    fn count_key_usage(
        &mut self,
        now: Now,
        date: UsageDate,
        added: &BTreeMap<ModelKeyId, KeyUsage>,
    ) {
        let key = SharedKey::ModelKeyUsage(self.me);
        let previous: Arc<KeyUsageRecord> = match self.gossip.shared().get(&key) {
            Some(SharedValue::ModelKeyUsage(record)) => Arc::clone(record),
            Some(_) | None => Arc::default(),
        };
        let sum = |id| previous.on(date, id).plus(added.get(&id).copied().unwrap_or_default());
        let sums = self.model_key_ids().map(|id| (id, sum(id)));
        let keys = sums.filter(|(_, usage)| usage.month_requests > 0).collect();
        let value = SharedValue::ModelKeyUsage(Arc::new(KeyUsageRecord { date, keys }));
        self.gossip.share(now, key, value, &mut self.out);
    }
}
