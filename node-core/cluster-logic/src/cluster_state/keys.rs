//! Responses to requests with idempotency keys.
//!
//! A caller that gets no response cannot know whether its request was applied. If it repeats the
//! request under the same key, it gets the stored response instead of a second effect. As long as a
//! key is retained, it identifies one request of one caller. A digest of both is stored with the
//! key, so that any other use of the key is rejected.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
};

use covey_types::{
    ids::{Epoch, Name, NodeId},
    wire,
};
use serde::{Deserialize, Serialize};

use crate::{
    cluster_state::{ApplyResponse, Proposal},
    coordination::{CoordinationCommand, CoordinationResponse},
    market::Party,
    questions::QuestionResponse,
    request_key::{IdempotencyKey, RequestKey},
    sessions, tasks,
};

/// Error of an idempotency key; nothing changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum KeyError {
    /// The key belongs to another request or caller: choose a new key for each request.
    #[error("the idempotency key {key} belongs to another request or caller")]
    Reused { key: IdempotencyKey },
    /// Too many keys are retained: retry later, or without a key.
    #[error("{capacity} requests with keys were made in the last ten minutes")]
    Full {
        /// Maximum number of retained keys.
        capacity: usize,
    },
}

/// Responses to requests with keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KeyedResponses {
    responses: BTreeMap<IdempotencyKey, KeyedResponse>,
    /// Expiry queue of `(revision, Raft clock, key)`, oldest first. A revision is the number of the
    /// log entry that stored the key; one entry can store several keys.
    order: VecDeque<(u64, u64, IdempotencyKey)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct KeyedResponse {
    /// Digest of the request and its caller.
    digest: [u8; 16],
    /// Revision under which the key is listed in `order`.
    revision: u64,
    response: ApplyResponse,
}

impl RequestKey {
    /// Binds `key` to a request and its caller. The caller is `agent`, or a user at `node` if there
    /// is no agent.
    ///
    /// Normally `node` is not part of the digest, so that a caller whose node has failed can repeat
    /// the request on another one. It is included if the request would mean something else there,
    /// because it takes a lock for the node or spends the credits of the node's owner.
    #[must_use]
    pub fn new(
        key: IdempotencyKey,
        node: NodeId,
        agent: Option<&Name>,
        proposal: &Proposal,
    ) -> Self {
        let mut proposal = proposal.clone();
        clear_added_fields(&mut proposal);
        let bound_node = if acts_for_node(&mut proposal) { Some(node) } else { None };

        let mut hasher = blake3::Hasher::new_derive_key("covey 1 request of an idempotency key");
        hasher.update(&wire::encode(&(bound_node, agent, proposal)));
        let mut digest = [0; 16];
        hasher.finalize_xof().fill(&mut digest);

        Self { key, digest }
    }
}

/// Clears the fields that the node fills in, such as which instance of an agent is calling. They
/// may differ when the caller repeats its request, which must still get the same digest.
fn clear_added_fields(proposal: &mut Proposal) {
    match proposal {
        Proposal::Coordination(CoordinationCommand::Acquire { wait, .. }) => *wait = false,
        Proposal::Market(command) => {
            for party in command.parties_mut() {
                if let Party::Agent { epoch, .. } = party {
                    *epoch = Epoch::default();
                }
            }
        }
        Proposal::Tasks(tasks::TaskCommand::Submit(tasks)) => {
            for task in tasks {
                if let Some(pay) = &mut task.pay
                    && let Some((_, epoch)) = &mut pay.by
                {
                    *epoch = Epoch::default();
                }
            }
        }
        Proposal::Sessions(sessions::SessionCommand::Start(plan)) => {
            for (_, instance) in &mut plan.participants {
                *instance = None;
            }
        }
        Proposal::Coordination(_)
        | Proposal::Sessions(_)
        | Proposal::Settings(_)
        | Proposal::Quota(_)
        | Proposal::Names(_)
        | Proposal::ResetRate(_)
        | Proposal::Tasks(_)
        | Proposal::Schedules(_)
        | Proposal::Questions(_)
        | Proposal::Workflows(_) => {}
    }
}

/// Returns `true` if the request concerns a lease of the proposing node, or the credits of its
/// owner. The proposal is mutable only for the sake of `parties_mut`, and is not changed.
fn acts_for_node(proposal: &mut Proposal) -> bool {
    match proposal {
        Proposal::Coordination(command) => command.lock_key().is_some(),
        Proposal::Market(command) => command
            .parties_mut()
            .into_iter()
            .all(|party| matches!(party, Party::Owner)),
        Proposal::Tasks(tasks::TaskCommand::Submit(tasks)) => {
            // A payment that names no agent comes from the owner.
            tasks
                .iter()
                .filter_map(|task| task.pay.as_ref())
                .any(|pay| pay.by.is_none())
        }
        Proposal::Sessions(_)
        | Proposal::Settings(_)
        | Proposal::Quota(_)
        | Proposal::Names(_)
        | Proposal::ResetRate(_)
        | Proposal::Tasks(_)
        | Proposal::Schedules(_)
        | Proposal::Questions(_)
        | Proposal::Workflows(_) => false,
    }
}

impl KeyedResponses {
    /// Retention of a key in nanoseconds of the Raft clock. Ten minutes is longer than a program
    /// takes to restart and repeat its requests.
    pub(super) const KEY_TTL: u64 = 600_000_000_000;
    /// Maximum number of retained keys. With their responses they take about 15 MB of each Raft
    /// snapshot; 160 requests per second exhaust them.
    pub(super) const CAPACITY: usize = 100_000;

    /// Drops expired keys. A key is retained for another period if `is_needed` returns `true` for
    /// its response.
    pub(super) fn advance(
        &mut self,
        revision: u64,
        clock: u64,
        is_needed: impl Fn(&ApplyResponse) -> bool,
    ) {
        while let Some(key) = self.pop_expired(clock) {
            if let Some(stored) = self.responses.get_mut(&key)
                && is_needed(&stored.response)
            {
                stored.revision = revision;
                self.order.push_back((revision, clock, key));
            } else {
                self.responses.remove(&key);
            }
        }
    }

    /// Takes the oldest key out of `order` if it has expired at `clock`.
    fn pop_expired(&mut self, clock: u64) -> Option<IdempotencyKey> {
        let (_, stored_at, _) = self.order.front()?;
        if clock < stored_at.saturating_add(Self::KEY_TTL) {
            return None;
        }

        let (_, _, key) = self.order.pop_front()?;
        Some(key)
    }

    /// Returns the response to the same request under the same key; `None` if the key is new.
    pub(super) fn find(&self, key: &RequestKey) -> Result<Option<&ApplyResponse>, KeyError> {
        let Some(stored) = self.responses.get(&key.key) else {
            return Ok(None);
        };
        if stored.digest != key.digest {
            return Err(KeyError::Reused { key: key.key.clone() });
        }

        Ok(Some(&stored.response))
    }

    /// Returns the id of the task submitted under the same key; `None` if the key is new.
    pub(super) fn find_task(&self, key: &RequestKey) -> Result<Option<u64>, KeyError> {
        let Some(response) = self.find(key)? else {
            return Ok(None);
        };

        match response.task() {
            Some(id) => Ok(Some(id)),
            None => Err(KeyError::Reused { key: key.key.clone() }),
        }
    }

    /// Returns the number of retained keys.
    pub(super) fn len(&self) -> usize {
        self.responses.len()
    }

    /// Returns [`KeyError::Full`] if `count` new keys exceed the capacity.
    pub(super) fn check_capacity(&self, count: usize) -> Result<(), KeyError> {
        if self.responses.len() + count > Self::CAPACITY {
            return Err(KeyError::Full { capacity: Self::CAPACITY });
        }
        Ok(())
    }

    /// Stores the response to a request at `clock`, and replaces an earlier response.
    pub(super) fn insert(
        &mut self,
        revision: u64,
        clock: u64,
        key: RequestKey,
        response: ApplyResponse,
    ) {
        let RequestKey { key, digest } = key;
        let response = KeyedResponse { digest, revision, response };

        // Remove the key's earlier entry from the expiry queue, or the new response would expire
        // early.
        if let Some(replaced) = self.responses.insert(key.clone(), response) {
            self.remove_from_order(replaced.revision, &key);
        }
        self.order.push_back((revision, clock, key));
    }

    fn remove_from_order(&mut self, revision: u64, key: &IdempotencyKey) {
        for index in self.positions(revision) {
            if let Some((_, _, listed_key)) = self.order.get(index)
                && listed_key == key
            {
                self.order.remove(index);
                return;
            }
        }
    }

    /// Adds the new keys of one entry.
    pub(super) fn extend(&mut self, new_keys: Self) {
        self.responses.extend(new_keys.responses);
        self.order.extend(new_keys.order);
    }

    /// Updates the responses of queued lock requests that have now been granted, so that a retry
    /// sees `Held` with `token` instead of `Queued`. `waiting_revisions` identifies these requests.
    pub(super) fn grant(&mut self, waiting_revisions: &[u64], token: u64) {
        for revision in waiting_revisions {
            for index in self.positions(*revision) {
                let Some((_, _, key)) = self.order.get(index) else {
                    continue;
                };
                let Some(stored) = self.responses.get_mut(key) else {
                    continue;
                };

                if let ApplyResponse::Coordination(outcome) = &mut stored.response
                    && matches!(outcome, CoordinationResponse::Queued { .. })
                {
                    *outcome = CoordinationResponse::Held { token };
                }
            }
        }
    }

    /// Returns the index range in `order` that holds the keys stored at `revision`.
    fn positions(&self, revision: u64) -> Range<usize> {
        let start = self
            .order
            .partition_point(|(entry_revision, ..)| *entry_revision < revision);
        let end = self
            .order
            .partition_point(|(entry_revision, ..)| *entry_revision <= revision);
        start..end
    }
}

impl ApplyResponse {
    /// Returns the id of the accepted task.
    pub(super) fn task(&self) -> Option<u64> {
        match self {
            Self::Tasks(response) => response.ids().first().copied(),
            _ => None,
        }
    }

    /// Returns the id of the question to people.
    pub(super) fn question(&self) -> Option<u64> {
        match self {
            Self::Questions(QuestionResponse::Asked { question }) => Some(*question),
            _ => None,
        }
    }
}
