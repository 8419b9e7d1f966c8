//! Checks reports of members that the cluster state cannot verify.

use std::{collections::BTreeSet, time::Duration};

use covey_state::{
    cluster_state::{ClusterState, Proposal, ProposalEntry},
    sessions::{self, AgentInstance, Participant, ParticipantAnswer},
};
use covey_types::{Name, NodeId};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{RaftGroup, voters::MembershipSnapshot};
use crate::error::ProposeError;

/// Time for which a former steward may continue. It learns of its successor with a delay, and has
/// responses in transit.
const GRACE: Duration = Duration::from_secs(10);

/// Recent memberships with their end: each determines the stewards of its time.
#[derive(Debug, Default)]
pub(crate) struct StewardHistory(Mutex<Vec<(MembershipSnapshot, Instant)>>);

impl StewardHistory {
    /// Returns `true` if `node` is the steward for every key, or was recently, as the node `me`
    /// sees it.
    fn admit(
        &self,
        me: NodeId,
        membership: &MembershipSnapshot,
        node: NodeId,
        keys: &BTreeSet<String>,
    ) -> bool {
        let now = Instant::now();
        let mut seen = self.0.lock();
        seen.retain(|(before, until)| before != membership && now.duration_since(*until) < GRACE);
        seen.push((membership.clone(), now));
        let is_steward = |key: &String| {
            seen.iter().any(|(membership, _)| membership.steward(me, key) == Some(node))
        };
        keys.iter().all(is_steward)
    }
}

impl RaftGroup {
    /// As the leader, compares the assertions of a request with the data of this node: the nodes
    /// and owners of the agents, and the steward of the reported work.
    pub(crate) async fn check_reporter(&self, entry: &ProposalEntry) -> Result<(), ProposeError> {
        let keys = self.state.read(|state| entry.proposal.steward_keys(entry.actor, state));
        let is_steward = keys.is_empty()
            || self.stewards.admit(self.me, &self.membership.borrow(), entry.actor, &keys);
        if !is_steward {
            return Err(ProposeError::Forbidden);
        }
        let asserted = match entry.proposal.assertion() {
            Some(assertion) => self.calls.confirms(assertion).await,
            None => true,
        };
        if asserted && self.verifies_hosts(entry) && self.verifies_answers(entry) {
            return Ok(());
        }
        // This node may learn of the fact in a moment. A steward checks again; other members submit
        // the request again.
        Err(if keys.is_empty() { ProposeError::NoLeader } else { ProposeError::Forbidden })
    }

    /// Returns `true` if the agents run on the nodes that the request names, as far as this node
    /// knows.
    fn verifies_hosts(&self, entry: &ProposalEntry) -> bool {
        entry.proposal.hosts(entry.actor).iter().all(|(agent, node)| self.runs(agent, *node))
    }

    fn runs(&self, agent: &Name, node: NodeId) -> bool {
        self.calls.host_of(agent).is_some_and(|(there, _)| there == node)
    }

    /// Returns `true` if the forwarded responses come from the nodes that ran the agents.
    fn verifies_answers(&self, entry: &ProposalEntry) -> bool {
        let Proposal::Sessions(sessions::SessionCommand::Hear { session, round, heard }) =
            &entry.proposal
        else {
            return true;
        };
        let known = |state: &ClusterState| {
            let session = state.sessions().get(*session)?;
            Some((session.call_key(round), session.places.clone()))
        };
        // The cluster state rejects responses to an unknown session.
        let Some((key, places)) = self.state.read(known) else { return true };
        heard.iter().all(|heard| {
            let ParticipantAnswer::Word { node, epoch, .. } = heard.answer else { return true };
            // A participant may have stopped or moved since its response.
            let instance = Some(AgentInstance { node, epoch });
            let took_part = |participant: &Participant| {
                participant.agent == heard.agent && participant.seat == instance
            };
            (self.runs(&heard.agent, node) || places.iter().any(took_part))
                && heard.is_attested(entry.actor, &key)
        })
    }
}
