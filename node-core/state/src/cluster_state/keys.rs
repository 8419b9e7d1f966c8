//! Responses to requests with idempotency keys: each key identifies one request of one caller while
//! retained.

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
    balancer,
    cluster_state::{ApplyResponse, Proposal},
    coordination::{CoordinationCommand, CoordinationResponse},
    economics::Party,
    questions::QuestionResponse,
    request_key::{IdempotencyKey, RequestKey},
    sessions,
};

/// Error of an idempotency key; nothing changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum KeyError {
    /// The key belongs to another request or caller: choose a new key for each request.
    #[error("the key {key} was given to another request, or by another caller")]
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
    granted: ApplyResponse,
}

impl RequestKey {
    /// Binds `key` to a request of `agent`, or of a user at `node`; each task has its own key.
    ///
    /// Users are one caller on all nodes, so a user may repeat a request on another node after a
    /// failure; except requests on behalf of the node, such as those for locks or credits. The
    /// digest omits fields that the node adds, because they may differ in a repetition.
    #[must_use]
    pub fn new(
        key: IdempotencyKey,
        node: NodeId,
        agent: Option<&Name>,
        proposal: &Proposal,
    ) -> Self {
        let mut proposal = proposal.clone();
        let node = match &mut proposal {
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
            Proposal::Tasks(balancer::TaskCommand::Submit(tasks)) => {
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
        hasher.update(&wire::encode(&(node, agent, proposal)));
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

    /// Drops expired keys; a key whose response `is_needed` is retained for another period.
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
                Some(there) if is_needed(&there.granted) => {
                    there.revision = revision;
                    self.order.push_back((revision, clock, key));
                }
                Some(_) | None => drop(self.responses.remove(&key)),
            }
        }
    }

    /// Returns the response to the same request under the same key; `None` if the key is new.
    pub(super) fn find(&self, key: &RequestKey) -> Result<Option<&ApplyResponse>, KeyError> {
        match self.responses.get(&key.key) {
            Some(there) if there.digest == key.digest => Ok(Some(&there.granted)),
            Some(_) => Err(KeyError::Reused { key: key.key.clone() }),
            None => Ok(None),
        }
    }

    /// Returns the id of the task submitted under the same key; `None` if the key is new.
    pub(super) fn find_task(&self, key: &RequestKey) -> Result<Option<u64>, KeyError> {
        let Some(granted) = self.find(key)? else { return Ok(None) };
        let reused = || KeyError::Reused { key: key.key.clone() };
        granted.task().ok_or_else(reused).map(Some)
    }

    /// Returns the number of retained keys.
    pub(super) fn len(&self) -> usize {
        self.responses.len()
    }

    /// Returns [`KeyError::Full`] if `count` new keys exceed the capacity.
    pub(super) fn check_room(&self, count: usize) -> Result<(), KeyError> {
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
        let response = KeyedResponse { digest, revision, granted: response };
        if let Some(former) = self.responses.insert(key.clone(), response) {
            let is_former = |at: &usize| self.order.get(*at).is_some_and(|(.., of)| *of == key);
            if let Some(at) = self.places(former.revision).find(is_former) {
                self.order.remove(at);
            }
        }
        self.order.push_back((revision, clock, key));
    }

    /// Adds the new keys of one entry.
    pub(super) fn extend(&mut self, others: Self) {
        self.responses.extend(others.responses);
        self.order.extend(others.order);
    }

    /// Updates the responses of waiting requests that were granted `token`.
    pub(super) fn grant(&mut self, waited: &[u64], token: u64) {
        for revision in waited {
            for at in self.places(*revision) {
                let key = self.order.get(at).map(|(.., key)| key);
                if let Some(response) = key.and_then(|key| self.responses.get_mut(key))
                    && let ApplyResponse::Coordination(done @ CoordinationResponse::Waits { .. }) =
                        &mut response.granted
                {
                    *done = CoordinationResponse::Held { token };
                }
            }
        }
    }

    /// Returns the positions of the requests of one entry.
    fn places(&self, revision: u64) -> Range<usize> {
        let before = self.order.partition_point(|(other, ..)| *other < revision);
        before..self.order.partition_point(|(other, ..)| *other <= revision)
    }
}

impl ApplyResponse {
    /// Returns the id of the accepted task.
    pub(super) fn task(&self) -> Option<u64> {
        if let Self::Tasks(done) = self { done.ids().first().copied() } else { None }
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
