//! Sessions of agents.

use std::{sync::Arc, time::Duration};

use covey_cluster_logic::{
    cluster_state::ApplyResponse,
    market::reservation::blocking,
    request_key::IdempotencyKey,
    sessions::{
        AgentInstance, ParticipantRecordView, Session, SessionCommand, SessionResponse, SessionRow,
        SessionView, Sessions, StoredSubject,
    },
};
use covey_raft::{ConsensusHandle, PROPOSE_TIMEOUT, ProposeError, RaftGroup};
use covey_types::{Name, NodeId, account::Account};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::NodeHandle;
use crate::{
    base::requests::AskError,
    blob_transfer::Content,
    serve::{models::Models, reservations::active_reservations},
    work::messages::Messages,
};

/// Starts and reads sessions through this node; cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub struct SessionClient {
    consensus: ConsensusHandle,
    messages: Messages,
    /// Store of long subjects.
    pub(crate) content: Content,
    pub(crate) models: Models,
}

/// Minimum interval between two checks of a waiting request: many requests may wait while thousands
/// of entries are applied per second.
const MIN_CHECK_INTERVAL: Duration = Duration::from_millis(1);
/// Field of an agent's metadata with its price.
const PRICE_FIELD: &str = "credits_per_1000_tokens";

impl NodeHandle {
    /// Returns the interface for sessions.
    #[must_use]
    pub fn session_client(&self) -> SessionClient {
        SessionClient {
            consensus: self.parts.consensus.clone(),
            messages: self.messages(),
            content: self.parts.content.clone(),
            models: self.parts.models.clone(),
        }
    }
}

impl SessionClient {
    /// Timeout for this node to apply the start of a session that another node proposed.
    const FOLLOW_TIMEOUT: Duration = Duration::from_secs(2);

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
        let response =
            self.consensus.wait_for_group().await?.propose(command, key, PROPOSE_TIMEOUT).await?;
        if let ApplyResponse::Sessions(session_response) = response {
            Ok(session_response)
        } else {
            Err(ProposeError::Unknown)
        }
    }

    /// Returns a session once it has ended or `wait` elapses; `None` if no such session is
    /// retained.
    ///
    /// Reads the local state, but waits for sessions that were started elsewhere before the
    /// request.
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
        let is_over = |sessions: &Sessions| sessions.get(id).map(|session| session.end.is_some());
        let mut revision = group.revision();
        loop {
            // Marked before the check, so that no change between check and wait is missed.
            revision.mark_unchanged();
            let ((has_ended, was_started), _) = group
                .read_local(|state| (is_over(state.sessions()), state.sessions().was_started(id)));
            let wait = match has_ended {
                Some(true) => Duration::ZERO,
                Some(false) => wait,
                // This node may not have applied the start yet.
                None if !was_started => wait.max(Self::FOLLOW_TIMEOUT),
                None => return Ok(None),
            };
            let deadline = started_at + wait;
            if Instant::now() >= deadline
                || !matches!(timeout_at(deadline, revision.changed()).await, Ok(Ok(())))
            {
                let clock = group.raft_clock();
                let view = |session: &Session| session.view(clock);
                return Ok(group.read_local(|state| state.sessions().get(id).map(view)).0);
            }
            if group.read_local(|state| is_over(state.sessions())).0 == Some(true) {
                continue;
            }
            sleep_until(deadline.min(Instant::now() + MIN_CHECK_INTERVAL)).await;
        }
    }

    /// Returns `true` if a reservation keeps the sessions of this node from a model on `node`.
    pub(crate) fn is_reserved(&self, node: NodeId, model: &str) -> bool {
        let account = Account::Owner(self.messages.node());
        blocking(&active_reservations(&self.consensus), &account, node, model).is_some()
    }

    /// Returns the long subject of a session, with the node that stored it.
    pub(crate) fn stored_subject(&self, id: u64) -> Option<(StoredSubject, NodeId)> {
        let stored = |session: &Session| Some((session.plan.stored_subject?, session.by));
        self.consensus.group()?.read_local(|state| state.sessions().get(id).and_then(stored)).0
    }

    /// Lists running sessions, then retained ended sessions, latest first.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if this node has no Raft group.
    pub fn sessions(&self) -> Result<Vec<SessionRow>, ProposeError> {
        let group = self.group()?;
        let clock = group.raft_clock();
        let rows = |sessions: &Sessions| {
            let all_sessions = sessions.iter_running().chain(sessions.iter_ended());
            all_sessions.map(|session| session.row(clock)).collect()
        };
        Ok(group.read_local(|state| rows(state.sessions())).0)
    }

    /// Lists the records of all participants, by name.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if this node has no Raft group.
    pub fn participant_records(&self) -> Result<Vec<ParticipantRecordView>, ProposeError> {
        Ok(self.group()?.read_local(|state| state.sessions().history().views()).0)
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
        self.agent_instance(agent).filter(|instance| instance.node == self.messages.me)
    }

    /// Returns the first of `names` that belongs to no agent.
    ///
    /// # Errors
    ///
    /// See [`AskError`].
    pub async fn find_unknown_agent(&self, names: Vec<Name>) -> Result<Option<Name>, AskError> {
        let unrouted_names: Vec<Name> =
            names.into_iter().filter(|name| self.agent_instance(name).is_none()).collect();
        if unrouted_names.is_empty() {
            return Ok(None);
        }
        let find_unknown = |node: &covey_node_logic::Node| {
            unrouted_names.into_iter().find(|name| node.explain(name).is_none())
        };
        self.messages.requests.read(find_unknown).await
    }

    /// Returns the prices that agents state in their metadata, as the option `prices` of a protocol.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub(crate) async fn token_prices(&self, names: Vec<Name>) -> Result<String, AskError> {
        let prices = |node: &covey_node_logic::Node| {
            let price = |name: Name| {
                let stated_price = node.spec(&name)?.metadata.get(PRICE_FIELD)?.0.first()?;
                Some(format!("{name}={stated_price}"))
            };
            names.into_iter().filter_map(price).collect::<Vec<_>>().join(", ")
        };
        self.messages.requests.read(prices).await
    }

    fn group(&self) -> Result<Arc<RaftGroup>, ProposeError> {
        self.consensus.group().ok_or(ProposeError::NoLeader)
    }
}
