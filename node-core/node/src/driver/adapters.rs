//! Adapters between the networks, the host, consensus, agent messages and rate limits.
//!
//! These components do not depend on each other. Each declares a trait for what it needs, and this
//! module implements that trait with another component. The *fabric* is the network of the
//! cluster's members, and the *host* runs the agents of this node.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use covey_cluster_logic::{
    call_limits::{Quota, QuotaRequest, QuotaState, TokenGrant},
    cluster_state::{ApplyError, ApplyResponse, Assertion, Proposal, SigningContext},
};
use covey_net::{FrameSink, Net, SendError, TrafficClass, Tunnel};
use covey_node_logic::Input;
use covey_os::task::TaskSet;
use covey_raft::{ConsensusHandle, ProposeError, RaftTransport};
use covey_runner::{HostEvent, LocalCallError};
use covey_types::{
    Epoch, Name, NodeId,
    agent::{LogFilter, LogLine},
};
use ed25519_dalek::SigningKey;
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::{
    base::{Base, requests::RequestQueue, tunnel::Tunnels},
    call_limits::TokenSource,
    rpc::{
        AgentMessage, Agents, FrameTransport, HostedAgents, NodeRpc, Routes, RpcFault, UnsentReason,
    },
};

/// Passes the frames and tunnels that arrive from other members to the component that handles them.
#[derive(Debug)]
pub(crate) struct FabricSink {
    rpc: NodeRpc,
    consensus: ConsensusHandle,
    tunnels: Tunnels,
    tasks: TaskSet,
}

impl FabricSink {
    pub(crate) fn new(base: &Base, rpc: NodeRpc) -> Self {
        let Base { consensus, tunnels, tasks, .. } = base.clone();
        Self { rpc, consensus, tunnels, tasks }
    }
}

impl FrameSink for FabricSink {
    fn deliver(&self, class: TrafficClass, from: NodeId, frames: Vec<Bytes>) {
        match class {
            TrafficClass::Agents => self.rpc.deliver(from, frames),
            TrafficClass::Group => self.consensus.on_messages(from, &frames),
        }
    }

    fn accept(&self, from: NodeId, tunnel: Tunnel) {
        let is_member = self.rpc.role_of(from).is_some();
        if is_member {
            self.tasks
                .spawn(self.tunnels.clone().accept(from, self.rpc.roles(), tunnel));
        }
    }
}

/// Raft transport over the fabric, with access to the routes of agents.
#[derive(Debug)]
pub(crate) struct FabricTransport {
    pub(crate) net: Net,
    pub(crate) routes: Arc<Routes>,
    pub(crate) requests: RequestQueue,
    /// Key that signs the jobs of this node.
    pub(crate) identity: SigningKey,
}

impl RaftTransport for FabricTransport {
    fn send(&self, to: NodeId, message: Bytes) -> bool {
        self.net.send_to_group(to, message).is_ok()
    }

    fn host_of(&self, agent: &Name) -> Option<(NodeId, Epoch)> {
        self.routes.get(agent).map(|route| (route.node, route.epoch))
    }

    fn confirms(&self, assertion: Assertion) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            self.requests
                .read(move |node| node.confirms(&assertion))
                .await
                .unwrap_or(false)
        })
    }

    fn sign_jobs(&self, proposal: &mut Proposal, context: SigningContext) {
        proposal.sign_jobs(context, &self.identity);
    }
}

impl TokenSource for ConsensusHandle {
    fn request_tokens(
        &self,
        request: QuotaRequest,
        timeout: Duration,
    ) -> BoxFuture<'_, Option<TokenGrant>> {
        Box::pin(async move {
            let idempotency_key = None;
            match self.group()?.propose(request, idempotency_key, timeout).await {
                Ok(ApplyResponse::Quota(grant)) => Some(grant),
                // The Raft group refuses because it tracks too many rate limits. `None` would mean
                // that it is unreachable, so grant zero tokens instead.
                Err(ProposeError::Refused(ApplyError::Quota(_))) => {
                    Some(TokenGrant { count: 0, next: timeout })
                }
                Ok(_) | Err(_) => None,
            }
        })
    }

    fn quota_state(&self, key: &str, quota: &Quota) -> Option<QuotaState> {
        let group = self.group()?;
        let clock = group.raft_clock();
        let (quota_state, _revision) =
            group.read_local(|state| state.quotas().state(key, quota, clock));
        Some(quota_state)
    }
}

impl FrameTransport for Net {
    fn send(&self, to: NodeId, frame: Bytes) -> Result<(), UnsentReason> {
        self.send_frame(to, frame).map_err(|error| match error {
            SendError::NotConnected => UnsentReason::NotConnected,
            // `TooLong` can't happen, because message bodies are limited to far less than a frame.
            SendError::Busy | SendError::TooLong(_) => UnsentReason::Busy,
        })
    }

    fn until_lost(&self, peer: NodeId) -> impl Future<Output = ()> + Send {
        self.until_gone(peer)
    }
}

/// Converts the known addresses of peers to the form in which the database stores them.
pub(super) fn to_store(
    book: Vec<covey_net::PeerAddresses>,
) -> Vec<covey_database::StoredAddresses> {
    book.into_iter()
        .map(|peer| (peer.node, peer.lobby, peer.fabric))
        .collect()
}

/// Converts the stored addresses of peers back to the form that `covey_net` uses.
pub(crate) fn from_store(
    book: &[covey_database::StoredAddresses],
) -> Vec<covey_net::PeerAddresses> {
    book.iter()
        .cloned()
        .map(|(node, lobby, fabric)| covey_net::PeerAddresses { node, lobby, fabric })
        .collect()
}

impl Agents for HostedAgents {
    async fn call(
        &self,
        (name, epoch): (&Name, Epoch),
        message: AgentMessage,
        deadline: Instant,
    ) -> Result<Bytes, RpcFault> {
        let AgentMessage { method, params, key, expects_response, priority, begun, trace } =
            message;
        let call = covey_runner::LocalCall {
            method,
            params,
            deadline,
            start_signal: begun,
            priority,
            key,
            expects_response,
            trace,
        };

        self.host.call(name, epoch, call).await.map_err(|error| match error {
            LocalCallError::Unknown | LocalCallError::StaleEpoch | LocalCallError::Stopping => {
                RpcFault::NotHere
            }
            LocalCallError::Busy => RpcFault::Busy,
            LocalCallError::Crashed => RpcFault::Crashed,
            LocalCallError::KeyReused => RpcFault::KeyReused,
            LocalCallError::Unfinished => RpcFault::Unfinished,
            LocalCallError::TimedOut => RpcFault::TimedOut,
            LocalCallError::TooBig { .. } => RpcFault::TooBig,
            LocalCallError::NotJson => RpcFault::NotJson,
            LocalCallError::Agent { code, message, data } => {
                RpcFault::Agent { code, message, data }
            }
        })
    }

    fn has_saved_key(&self, name: &Name, key: &str) -> bool {
        self.host.has_saved_key(name, key)
    }

    fn logs(&self, name: &Name, lines: usize, stored_filter: Option<&LogFilter>) -> Vec<LogLine> {
        let logs = self.host.logs();
        match stored_filter {
            Some(filter) => logs.find(name, lines, filter),
            None => logs.recent(name, lines),
        }
    }

    async fn may_read_log(&self, name: &Name, member: NodeId) -> bool {
        let name = name.clone();
        self.requests
            .read(move |node| node.may_read_log(&name, member))
            .await
            .unwrap_or(false)
    }

    fn store_log_copies(&self, from: NodeId, name: &Name, lines: Vec<LogLine>) {
        self.host.logs().store_copies(from, name, lines);
    }
}

/// Converts an event of an agent to an input of the node.
pub(super) fn to_input(event: HostEvent) -> Input {
    match event {
        HostEvent::Started { name, epoch } => Input::AgentStarted { name, epoch },
        HostEvent::Warm { name, epoch } => Input::AgentWarm { name, epoch },
        HostEvent::Suspended { name, epoch, result } => {
            Input::AgentSuspended { name, epoch, result }
        }
        HostEvent::Data { name, report } => Input::Data { name, report },
        HostEvent::Exited { name, epoch, exit } => Input::AgentExited { name, epoch, exit },
    }
}
