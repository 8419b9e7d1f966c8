//! Client for sessions.
//!
//! A session is one run of a protocol, such as a vote, in which agents, models or people reach a
//! common result about a *subject*. Sessions are part of the cluster state: changes are proposed to
//! the Raft group, and reads use this node's copy of the state.

use std::{sync::Arc, time::Duration};

use covey_cluster_logic::{
    cluster_state::ApplyResponse,
    market::reservation::blocking,
    request_key::IdempotencyKey,
    sessions::{
        AgentInstance, ParticipantRecordView, SessionCommand, SessionResponse, SessionRow,
        SessionView, StoredSubject,
    },
};
use covey_raft::{ConsensusHandle, PROPOSE_TIMEOUT, ProposeError, RaftGroup};
use covey_types::{Name, NodeId, account::Account};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::NodeHandle;
use crate::{
    base::requests::AskError, blob_transfer::Content, gateway::ModelSlot, messages::Messages,
    reservations::active_reservations,
};

/// Starts and reads sessions through this node; cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub struct SessionClient {
    consensus: ConsensusHandle,
    messages: Messages,
    /// Blob store, which holds the subjects that are too long for the cluster state.
    pub(crate) content: Content,
    pub(crate) models: ModelSlot,
}

/// Minimum interval at which a waiting caller rechecks its session. Without it, every waiter would
/// wake for each of the thousands of log entries that may be applied per second.
const MIN_CHECK_INTERVAL: Duration = Duration::from_millis(1);
/// Metadata field in which an agent declares its price.
const PRICE_FIELD: &str = "credits_per_1000_tokens";

/// Progress of a session, according to this node's copy of the cluster state.
#[derive(PartialEq, Eq)]
enum SessionProgress {
    /// The session does not exist, or this node has not applied its start yet.
    NotStarted,
    Running,
    Ended,
    /// The session is no longer retained.
    Evicted,
}

impl SessionProgress {
    fn read(group: &RaftGroup, id: u64) -> Self {
        let (progress, _revision) = group.read_local(|state| match state.sessions().get(id) {
            Some(session) if session.end.is_some() => Self::Ended,
            Some(_) => Self::Running,
            None if state.sessions().was_started(id) => Self::Evicted,
            None => Self::NotStarted,
        });
        progress
    }
}

impl NodeHandle {
    /// Returns the interface for sessions.
    #[must_use]
    pub fn session_client(&self) -> SessionClient {
        SessionClient {
            consensus: self.parts.consensus.clone(),
            messages: self.messages(),
            content: self.parts.content.clone(),
            models: self.parts.gateway.models().clone(),
        }
    }
}

impl SessionClient {
    /// How long we wait for an unknown session to appear. It may have been started through another
    /// node a moment ago, in a log entry that this node has not applied yet.
    const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

    /// Returns the messaging interface.
    pub(crate) fn messages(&self) -> &Messages {
        &self.messages
    }

    /// Proposes a change; the change is on the disks of a majority on return.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn propose(
        &self,
        command: SessionCommand,
        key: Option<IdempotencyKey>,
    ) -> Result<SessionResponse, ProposeError> {
        let group = self.consensus.wait_for_group().await?;
        match group.propose(command, key, PROPOSE_TIMEOUT).await? {
            ApplyResponse::Sessions(response) => Ok(response),
            _ => Err(ProposeError::Unknown),
        }
    }

    /// Returns a session once it has ended or `wait` elapses; `None` if no such session is
    /// retained.
    ///
    /// This reads the local copy of the cluster state, which may lag. An unknown session is
    /// therefore given a moment to appear, even if `wait` is zero.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if this node has no Raft group.
    pub async fn session(
        &self,
        id: u64,
        wait: Duration,
    ) -> Result<Option<SessionView>, ProposeError> {
        let group = self.consensus.wait_for_group().await?;
        let started_at = Instant::now();
        let mut revision = group.revision();

        loop {
            // Marked before the check, so that no change between check and wait is missed.
            revision.mark_unchanged();
            let deadline = match SessionProgress::read(&group, id) {
                SessionProgress::NotStarted => started_at + wait.max(Self::CATCH_UP_TIMEOUT),
                SessionProgress::Running => started_at + wait,
                SessionProgress::Ended => break,
                SessionProgress::Evicted => return Ok(None),
            };
            if Instant::now() >= deadline {
                break;
            }

            // Stop waiting at the deadline, or if the Raft group has closed.
            let Ok(Ok(())) = timeout_at(deadline, revision.changed()).await else {
                break;
            };

            // The pause limits the rate of checks, but must not delay a result.
            if SessionProgress::read(&group, id) != SessionProgress::Ended {
                sleep_until(deadline.min(Instant::now() + MIN_CHECK_INTERVAL)).await;
            }
        }

        let clock = group.raft_clock();
        let (view, _revision) =
            group.read_local(|state| state.sessions().get(id).map(|session| session.view(clock)));
        Ok(view)
    }

    /// Returns `true` if a reservation prevents the sessions of this node from using `model` on
    /// `node`.
    pub(crate) fn is_reserved(&self, node: NodeId, model: &str) -> bool {
        let account = Account::Owner(self.messages.node());
        blocking(&active_reservations(&self.consensus), &account, node, model).is_some()
    }

    /// Returns the blob that holds a session's subject, and the node that stored it. Returns `None`
    /// if the session is unknown, or its subject was short enough to need no blob.
    pub(crate) fn stored_subject(&self, id: u64) -> Option<(StoredSubject, NodeId)> {
        let group = self.consensus.group()?;
        let (subject, _revision) = group.read_local(|state| {
            let session = state.sessions().get(id)?;
            Some((session.plan.stored_subject?, session.by))
        });
        subject
    }

    /// Lists running sessions, then retained ended sessions, latest first.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if this node has no Raft group.
    pub fn sessions(&self) -> Result<Vec<SessionRow>, ProposeError> {
        let group = self.group()?;
        let clock = group.raft_clock();

        let (rows, _revision) = group.read_local(|state| {
            let sessions = state.sessions();
            sessions
                .iter_running()
                .chain(sessions.iter_ended())
                .map(|session| session.row(clock))
                .collect()
        });
        Ok(rows)
    }

    /// Lists each participant's track record in past sessions, ordered by name.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if this node has no Raft group.
    pub fn participant_records(&self) -> Result<Vec<ParticipantRecordView>, ProposeError> {
        let (records, _revision) =
            self.group()?.read_local(|state| state.sessions().history().views());
        Ok(records)
    }

    /// Returns the instance of an agent that this node has a route to.
    #[must_use]
    pub fn agent_instance(&self, agent: &Name) -> Option<AgentInstance> {
        let route = self.messages.rpc.routes().get(agent)?;
        Some(AgentInstance { node: route.node, epoch: route.epoch })
    }

    /// Returns the instance of an agent on this node.
    #[must_use]
    pub fn local_instance(&self, agent: &Name) -> Option<AgentInstance> {
        self.agent_instance(agent)
            .filter(|instance| instance.node == self.messages.me)
    }

    /// Returns the first of `names` that belongs to no agent.
    ///
    /// # Errors
    ///
    /// See [`AskError`].
    pub async fn find_unknown_agent(&self, names: Vec<Name>) -> Result<Option<Name>, AskError> {
        // An agent with a route exists, so only the other names need a request to the event loop.
        let unrouted_names: Vec<Name> = names
            .into_iter()
            .filter(|name| self.agent_instance(name).is_none())
            .collect();
        if unrouted_names.is_empty() {
            return Ok(None);
        }

        self.messages
            .requests
            .read(move |node| unrouted_names.into_iter().find(|name| node.explain(name).is_none()))
            .await
    }

    /// Returns the prices that the agents declare in their metadata, formatted for a protocol's
    /// `prices` option: `alice=3, bob=5`.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub(crate) async fn token_prices(&self, names: Vec<Name>) -> Result<String, AskError> {
        self.messages
            .requests
            .read(move |node| {
                let mut prices = Vec::new();
                for name in names {
                    if let Some(spec) = node.spec(&name)
                        && let Some(values) = spec.metadata.get(PRICE_FIELD)
                        && let Some(price) = values.0.first()
                    {
                        prices.push(format!("{name}={price}"));
                    }
                }
                prices.join(", ")
            })
            .await
    }

    fn group(&self) -> Result<Arc<RaftGroup>, ProposeError> {
        self.consensus.group().ok_or(ProposeError::NoLeader)
    }
}
