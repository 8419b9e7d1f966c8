//! Adapters that connect agent messages and rate limits to the networks, the host and consensus.

use std::{net::IpAddr, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_core::Input;
use covey_host::{Host, HostEvent, LocalCallError};
use covey_net::{Net, SendError};
use covey_raft::{ConsensusHandle, ProposeError};
use covey_state::{
    cluster_state::{ApplyError, ApplyResponse, ClusterState},
    guard::{Quota, QuotaRequest, QuotaState, TokenGrant},
};
use covey_store::Store;
use covey_types::{
    Epoch, Name, NodeId,
    agent::{LogFilter, LogLine},
};
use futures::future::BoxFuture;
use tokio::time::Instant;

use super::NameLeaseClock;
use crate::{
    archive::Archives,
    content::Content,
    decide::market::SealedBidStore,
    guard::TokenSource,
    observe::monitor::Monitor,
    rpc::{AgentMessage, Agents, FrameTransport, NodeRpc, RpcFault, UnsentReason},
    serve::wake::WakeOnLan,
    work::jobs::Jobs,
};

/// Components of a node other than the event loop; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct NodeParts {
    pub(crate) net: Net,
    pub(crate) store: Store,
    pub(crate) host: Host,
    pub(crate) rpc: NodeRpc,
    pub(crate) consensus: ConsensusHandle,
    pub(crate) archives: Archives,
    pub(crate) name_lease: NameLeaseClock,
    pub(crate) sealed_bids: SealedBidStore,
    pub(crate) monitor: Monitor,
    pub(crate) content: Content,
    pub(crate) jobs: Jobs,
    /// Addresses at which the node listens.
    pub(crate) listen: Arc<[IpAddr]>,
    pub(crate) wake: WakeOnLan,
}

impl TokenSource for ConsensusHandle {
    fn request_tokens(
        &self,
        portion: QuotaRequest,
        timeout: Duration,
    ) -> BoxFuture<'_, Option<TokenGrant>> {
        Box::pin(async move {
            match self.group()?.propose(portion, None, timeout).await {
                Ok(ApplyResponse::Drawn(drawn)) => Some(drawn),
                // The Raft group is reachable, but tracks too many rate limits.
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
        let look = |agreed: &ClusterState| agreed.quotas().state(key, quota, clock);
        Some(group.read_local(look).0)
    }
}

impl FrameTransport for Net {
    fn send(&self, to: NodeId, frame: Bytes) -> Result<(), UnsentReason> {
        self.send_frame(to, frame).map_err(|error| match error {
            SendError::NotConnected => UnsentReason::NotConnected,
            // Bodies are limited far below the maximum frame length, so no frame is too long.
            SendError::Busy | SendError::TooLong(_) => UnsentReason::Busy,
        })
    }
}

/// Converts the address book of the networks for the store.
pub(super) fn to_store(book: Vec<covey_net::PeerAddresses>) -> Vec<covey_store::StoredAddresses> {
    book.into_iter().map(|known| (known.node, known.lobby, known.fabric)).collect()
}

/// Converts the stored address book for the networks.
pub(super) fn from_store(book: &[covey_store::StoredAddresses]) -> Vec<covey_net::PeerAddresses> {
    let known = |(node, lobby, fabric): &covey_store::StoredAddresses| covey_net::PeerAddresses {
        node: *node,
        lobby: lobby.clone(),
        fabric: fabric.clone(),
    };
    book.iter().map(known).collect()
}

impl Agents for Host {
    async fn call(
        &self,
        (name, epoch): (&Name, Epoch),
        message: AgentMessage,
        deadline: Instant,
    ) -> Result<Bytes, RpcFault> {
        let AgentMessage { method, params, key, answered, priority, begun, trace } = message;
        let call = covey_host::LocalCall {
            method,
            params,
            deadline,
            begun,
            priority,
            key,
            answered,
            trace,
        };
        Self::call(self, name, epoch, call).await.map_err(|error| match error {
            LocalCallError::Unknown | LocalCallError::StaleEpoch | LocalCallError::Stopping => {
                RpcFault::NotHere
            }
            LocalCallError::Busy => RpcFault::Busy,
            LocalCallError::Crashed => RpcFault::Crashed,
            LocalCallError::TimedOut => RpcFault::TimedOut,
            LocalCallError::TooBig { .. } => RpcFault::TooBig,
            LocalCallError::NotJson => RpcFault::NotJson,
            LocalCallError::Agent { code, message, data } => {
                RpcFault::Agent { code, message, data }
            }
        })
    }

    fn logs(&self, name: &Name, lines: usize, stored: Option<&LogFilter>) -> Vec<LogLine> {
        let logs = Self::logs(self);
        stored.map_or_else(|| logs.recent(name, lines), |filter| logs.find(name, lines, filter))
    }

    fn store_log_copies(&self, from: NodeId, name: &Name, lines: Vec<LogLine>) {
        Self::logs(self).store_copies(from, name, lines);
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
        HostEvent::Snapshot { name, epoch, state } => Input::AgentSnapshot { name, epoch, state },
        HostEvent::Data { name, report } => Input::Data { name, report },
        HostEvent::Exited { name, epoch, exit } => Input::AgentExited { name, epoch, exit },
    }
}
