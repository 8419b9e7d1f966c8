//! Responses to requests with idempotency keys. As long as a key is retained, it identifies one
//! request of one caller.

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
    /// Revision, Raft clock and key of each request, the oldest first; requests of one entry share
    /// a revision.
    order: VecDeque<(u64, u64, IdempotencyKey)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct KeyedResponse {
    digest: [u8; 16],
    revision: u64,
    response: ApplyResponse,
}

impl RequestKey {
    /// Binds `key` to a request of `agent`, or of a user at `node`; each task has its own key.
    ///
    /// Users count as the same caller on all nodes, so a user may repeat a request on another node
    /// after a failure. Requests on behalf of the node, such as those for locks or credits, are
    /// bound to `node`. The digest omits fields that the node adds, because they may differ in a
    /// repetition.
    #[must_use]
    pub fn new(
        key: IdempotencyKey,
        node: NodeId,
        agent: Option<&Name>,
        proposal: &Proposal,
    ) -> Self {
        let mut proposal = proposal.clone();
        let bound_node = match &mut proposal {
            Proposal::Coordination(command) => {
                if let CoordinationCommand::Acquire { wait, .. } = command {
                    *wait = false;
                }
                command.lock_key().map(|_| node)
            }
            Proposal::Economics(command) => {
                let mut by_agent = false;
                for party in command.parties_mut() {
                    if let Party::Agent { epoch, .. } = party {
                        *epoch = Epoch::default();
                        by_agent = true;
                    }
                }
                (!by_agent).then_some(node)
            }
            Proposal::Tasks(tasks::TaskCommand::Submit(tasks)) => {
                let mut by_owner = false;
                for pay in tasks.iter_mut().filter_map(|task| task.pay.as_mut()) {
                    match &mut pay.by {
                        Some((_, epoch)) => *epoch = Epoch::default(),
                        None => by_owner = true,
                    }
                }
                by_owner.then_some(node)
            }
            Proposal::Sessions(command) => {
                if let sessions::SessionCommand::Start(plan) = command {
                    plan.participants.iter_mut().for_each(|(_, instance)| *instance = None);
                }
                None
            }
            Proposal::Settings(_)
            | Proposal::Quota(_)
            | Proposal::Names(_)
            | Proposal::ResetRate(_)
            | Proposal::Tasks(_)
            | Proposal::Schedules(_)
            | Proposal::Questions(_)
            | Proposal::Workflows(_) => None,
        };
        let mut hasher = blake3::Hasher::new_derive_key("covey 1 request of an idempotency key");
        hasher.update(&wire::encode(&(bound_node, agent, proposal)));
        let mut digest = [0; 16];
        hasher.finalize_xof().fill(&mut digest);
        Self { key, digest }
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
        while let Some((_, since, _)) = self.order.front()
            && since.saturating_add(Self::KEY_TTL) <= clock
            && let Some((_, _, key)) = self.order.pop_front()
        {
            match self.responses.get_mut(&key) {
                Some(stored_response) if is_needed(&stored_response.response) => {
                    stored_response.revision = revision;
                    self.order.push_back((revision, clock, key));
                }
                Some(_) | None => drop(self.responses.remove(&key)),
            }
        }
    }

    /// Returns the response to the same request under the same key; `None` if the key is new.
    pub(super) fn find(&self, key: &RequestKey) -> Result<Option<&ApplyResponse>, KeyError> {
        match self.responses.get(&key.key) {
            Some(stored_response) if stored_response.digest == key.digest => {
                Ok(Some(&stored_response.response))
            }
            Some(_) => Err(KeyError::Reused { key: key.key.clone() }),
            None => Ok(None),
        }
    }

    /// Returns the id of the task submitted under the same key; `None` if the key is new.
    pub(super) fn find_task(&self, key: &RequestKey) -> Result<Option<u64>, KeyError> {
        let Some(response) = self.find(key)? else { return Ok(None) };
        let reused_error = || KeyError::Reused { key: key.key.clone() };
        response.task().ok_or_else(reused_error).map(Some)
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
        if let Some(replaced) = self.responses.insert(key.clone(), response) {
            let is_same_key = |index: &usize| {
                self.order.get(*index).is_some_and(|(.., stored_key)| *stored_key == key)
            };
            if let Some(index) = self.positions(replaced.revision).find(is_same_key) {
                self.order.remove(index);
            }
        }
        self.order.push_back((revision, clock, key));
    }

    /// Adds the new keys of one entry.
    pub(super) fn extend(&mut self, new_keys: Self) {
        self.responses.extend(new_keys.responses);
        self.order.extend(new_keys.order);
    }

    /// Changes the stored `Queued` responses of the requests at the revisions `waiting_revisions` to
    /// `Held` with `token`, after their lease was granted.
    pub(super) fn grant(&mut self, waiting_revisions: &[u64], token: u64) {
        for revision in waiting_revisions {
            for index in self.positions(*revision) {
                let key = self.order.get(index).map(|(.., key)| key);
                if let Some(response) = key.and_then(|key| self.responses.get_mut(key))
                    && let ApplyResponse::Coordination(
                        outcome @ CoordinationResponse::Queued { .. },
                    ) = &mut response.response
                {
                    *outcome = CoordinationResponse::Held { token };
                }
            }
        }
    }

    /// Returns the positions in `order` of the requests of the log entry `revision`.
    fn positions(&self, revision: u64) -> Range<usize> {
        let start = self.order.partition_point(|(entry_revision, ..)| *entry_revision < revision);
        start..self.order.partition_point(|(entry_revision, ..)| *entry_revision <= revision)
    }
}

impl ApplyResponse {
    /// Returns the id of the accepted task.
    pub(super) fn task(&self) -> Option<u64> {
        if let Self::Tasks(response) = self { response.ids().first().copied() } else { None }
    }

    /// Returns the id of the question to people.
    pub(super) fn question(&self) -> Option<u64> {
        if let Self::Questions(QuestionResponse::Asked { question }) = self {
            Some(*question)
        } else {
            None
        }
    }
}
