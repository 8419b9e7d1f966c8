//! Checks the proposals of members: their roles, and reports that the cluster state cannot verify.
//!
//! The cluster state knows only the log, and so cannot tell where an agent runs or which members
//! are up. The leader therefore compares such claims with its own view before it appends a
//! proposal. A *steward* is the live member that rendezvous hashing selects to act for a key, such
//! as a session; only the steward may report on that work.

use std::{collections::BTreeSet, time::Duration};

use covey_cluster_logic::{
    cluster_state::{ClusterState, Proposal, ProposalEntry},
    sessions::{self, AgentInstance, Participant, ParticipantAnswer, ParticipantResponse},
};
use covey_types::{Name, NodeId};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{RaftGroup, voters::MembershipSnapshot};
use crate::error::ProposeError;

/// Time for which the reports of a former steward are still accepted. A steward learns of its
/// successor with a delay, and may have responses in transit.
const GRACE_PERIOD: Duration = Duration::from_secs(10);

/// Recent memberships. A membership determines the stewards of its time.
#[derive(Debug, Default)]
pub(crate) struct StewardHistory(Mutex<Vec<RecentMembership>>);

#[derive(Debug)]
struct RecentMembership {
    membership: MembershipSnapshot,
    /// Time at which the membership was last recorded as the current one.
    last_current_at: Instant,
}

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
        history.retain(|recent| {
            recent.membership != *membership
                && now.duration_since(recent.last_current_at) < GRACE_PERIOD
        });
        history.push(RecentMembership { membership: membership.clone(), last_current_at: now });

        keys.iter().all(|key| {
            history.iter().any(|recent| recent.membership.steward(me, key) == Some(node))
        })
    }
}

/// Data of a session against which the responses of one round are checked.
struct SessionRound {
    /// Key of the round's calls, which the responses attest.
    call_key: String,
    participants: Vec<Participant>,
    /// Participants that are language models.
    models: Vec<Name>,
}

impl SessionRound {
    /// Copies the data from the cluster state; `None` if the session is unknown.
    fn read(state: &ClusterState, session_id: u64, round: u32) -> Option<Self> {
        let session = state.sessions().get(session_id)?;
        let plan = &session.plan;

        Some(Self {
            call_key: session.call_key(round),
            participants: session.participants.clone(),
            models: plan.kinds.keys().filter(|name| plan.is_model(name)).cloned().collect(),
        })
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

        let Some(round) = self.state.read(|state| SessionRound::read(state, *session, *round))
        else {
            // The cluster state itself rejects responses to an unknown session.
            return true;
        };

        responses.iter().all(|response| self.is_response_valid(response, entry.actor, &round))
    }

    /// Returns `true` unless `reporter` forwards an answer that the agent's node has not attested.
    fn is_response_valid(
        &self,
        response: &ParticipantResponse,
        reporter: NodeId,
        round: &SessionRound,
    ) -> bool {
        let ParticipantAnswer::Answered { node, epoch, .. } = response.answer else { return true };

        // A model server signs no response, so the report of the steward counts.
        if round.models.contains(&response.agent) {
            return true;
        }

        // A participant may have stopped or moved since its response, so the instance that the
        // session has recorded counts too.
        let instance = Some(AgentInstance { node, epoch });
        let ran_on_node = self.is_hosted_on(&response.agent, node)
            || round.participants.iter().any(|participant| {
                participant.agent == response.agent && participant.instance == instance
            });

        ran_on_node && response.is_attested(reporter, &round.call_key)
    }
}
