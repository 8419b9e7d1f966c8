//! Checks the proposals of members: their roles, and reports that the cluster state cannot verify.

use std::{collections::BTreeSet, time::Duration};

use covey_cluster_logic::{
    cluster_state::{ClusterState, Proposal, ProposalEntry},
    sessions::{self, AgentInstance, Participant, ParticipantAnswer},
};
use covey_types::{Name, NodeId};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{RaftGroup, voters::MembershipSnapshot};
use crate::error::ProposeError;

/// Time for which the reports of a former steward are still accepted. A steward learns of its
/// successor with a delay, and may have responses in transit.
const GRACE_PERIOD: Duration = Duration::from_secs(10);

/// Recent memberships, each with the time at which it was last current. A membership determines the
/// stewards of its time.
#[derive(Debug, Default)]
pub(crate) struct StewardHistory(Mutex<Vec<(MembershipSnapshot, Instant)>>);

impl StewardHistory {
    /// Returns `true` if `node` is, or recently was, the steward for every key, as the node `me`
    /// sees it. Records `membership` as the current one.
    fn is_recent_steward(
        &self,
        me: NodeId,
        membership: &MembershipSnapshot,
        node: NodeId,
        keys: &BTreeSet<String>,
    ) -> bool {
        let now = Instant::now();
        let mut history = self.0.lock();
        history.retain(|(old_membership, last_current_at)| {
            old_membership != membership && now.duration_since(*last_current_at) < GRACE_PERIOD
        });
        history.push((membership.clone(), now));
        let is_steward = |key: &String| {
            history.iter().any(|(membership, _)| membership.steward(me, key) == Some(node))
        };
        keys.iter().all(is_steward)
    }
}

impl RaftGroup {
    /// Fails unless `sender`, which may be this node, may submit the entry here.
    pub(crate) fn authorise(
        &self,
        sender: NodeId,
        entry: &ProposalEntry,
    ) -> Result<(), ProposeError> {
        let is_authorised = entry.is_authorised(sender, self.me, &self.membership.borrow().members);
        if is_authorised { Ok(()) } else { Err(ProposeError::Forbidden) }
    }

    /// As the leader, compares the assertions of a request with the data of this node: the nodes
    /// and owners of the agents, and the steward of the reported work.
    pub(crate) async fn check_reporter(&self, entry: &ProposalEntry) -> Result<(), ProposeError> {
        let keys = self.state.read(|state| entry.proposal.steward_keys(entry.actor, state));
        let is_steward = keys.is_empty()
            || self.stewards.is_recent_steward(
                self.me,
                &self.membership.borrow(),
                entry.actor,
                &keys,
            );
        if !is_steward {
            return Err(ProposeError::Forbidden);
        }
        let assertion_holds = match entry.proposal.assertion() {
            Some(assertion) => self.calls.confirms(assertion).await,
            None => true,
        };
        if assertion_holds && self.are_hosts_valid(entry) && self.are_responses_valid(entry) {
            return Ok(());
        }
        // This node's data may only be lagging. `NoLeader` makes an ordinary member retry the
        // request. A steward gets `Forbidden`, and checks its work again by itself.
        Err(if keys.is_empty() { ProposeError::NoLeader } else { ProposeError::Forbidden })
    }

    /// Returns `true` if the agents run on the nodes that the request names, as far as this node
    /// knows.
    fn are_hosts_valid(&self, entry: &ProposalEntry) -> bool {
        entry
            .proposal
            .hosts(entry.actor)
            .iter()
            .all(|(agent, node)| self.is_hosted_on(agent, *node))
    }

    fn is_hosted_on(&self, agent: &Name, node: NodeId) -> bool {
        self.calls.host_of(agent).is_some_and(|(host, _)| host == node)
    }

    /// Returns `true` if the forwarded responses come from the nodes that ran the agents.
    fn are_responses_valid(&self, entry: &ProposalEntry) -> bool {
        let Proposal::Sessions(sessions::SessionCommand::RecordResponses {
            session,
            round,
            responses,
        }) = &entry.proposal
        else {
            return true;
        };
        let session_details = |state: &ClusterState| {
            let session = state.sessions().get(*session)?;
            let names = session.plan.kinds.keys();
            let models: Vec<Name> =
                names.filter(|name| session.plan.is_model(name)).cloned().collect();
            Some((session.call_key(round), session.participants.clone(), models))
        };
        // The cluster state rejects responses to an unknown session.
        let Some((key, participants, models)) = self.state.read(session_details) else {
            return true;
        };
        responses.iter().all(|response| {
            let ParticipantAnswer::Answered { node, epoch, .. } = response.answer else {
                return true;
            };
            // A model server signs no response, so the report of the steward counts.
            if models.contains(&response.agent) {
                return true;
            }
            // A participant may have stopped or moved since its response.
            let instance = Some(AgentInstance { node, epoch });
            let took_part = |participant: &Participant| {
                participant.agent == response.agent && participant.instance == instance
            };
            (self.is_hosted_on(&response.agent, node) || participants.iter().any(took_part))
                && response.is_attested(entry.actor, &key)
        })
    }
}
