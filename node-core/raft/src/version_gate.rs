//! Keeps Raft messages from members that could apply the log differently (invariant G11).
//!
//! Both directions are closed, because the other member may be of a version that checks nothing.

use std::sync::Arc;

use bytes::Bytes;
use covey_cluster_logic::cluster_state::{Assertion, Proposal, SigningContext};
use covey_types::{Epoch, Name, NodeId};
use futures::future::BoxFuture;
use tokio::sync::watch;

use super::{RaftTransport, lifecycle::ClusterContext};

/// Transport that sends only to members with a matching log version.
#[derive(Debug)]
pub(super) struct VersionGate {
    pub(super) transport: Arc<dyn RaftTransport>,
    pub(super) context: watch::Receiver<ClusterContext>,
}

/// Returns `true` if `node` is a member that has stated a matching log version.
pub(super) fn shares_log(context: &ClusterContext, node: NodeId) -> bool {
    context.as_ref().is_some_and(|(_, membership)| {
        membership.members.contains_key(&node)
            && !membership.unchecked.contains(&node)
            && !membership.refused.contains(&node)
    })
}

impl RaftTransport for VersionGate {
    fn send(&self, to: NodeId, message: Bytes) -> bool {
        let is_open = shares_log(&self.context.borrow(), to);
        is_open && self.transport.send(to, message)
    }

    fn host_of(&self, agent: &Name) -> Option<(NodeId, Epoch)> {
        self.transport.host_of(agent)
    }

    fn confirms(&self, assertion: Assertion) -> BoxFuture<'_, bool> {
        self.transport.confirms(assertion)
    }

    fn sign_jobs(&self, proposal: &mut Proposal, context: SigningContext) {
        self.transport.sign_jobs(proposal, context);
    }
}
