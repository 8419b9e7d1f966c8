//! Checks that a member is entitled to make a proposal, and that the facts in it are true.
//!
//! A proposal may rely on facts such as "agent A runs on my node". The cluster state cannot verify
//! these, because it knows only the log. So the leader compares them with what it knows from gossip
//! before it appends the proposal.
//!
//! Some work, such as a session in which agents are called round by round, is driven by one member,
//! its *steward*. The steward is chosen among the live members by rendezvous hashing of the work's
//! *key*, and only the steward may report results.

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

/// Time for which a former steward's reports are still accepted. It takes a while to learn that it
/// was replaced, and its last reports may still be on their way.
const GRACE_PERIOD: Duration = Duration::from_secs(10);

/// Memberships of the last `GRACE_PERIOD`, from which we can work out the former stewards.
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
            history
                .iter()
                .any(|recent| recent.membership.steward(me, key) == Some(node))
        })
    }
}

/// Facts about a session that are needed to check the responses of one round.
struct SessionRound {
    /// Idempotency key of the round's calls. A response's signature covers this key.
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
            models: plan
                .kinds
                .keys()
                .filter(|name| plan.is_model(name))
                .cloned()
                .collect(),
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
        if is_authorised {
            Ok(())
        } else {
            Err(ProposeError::Forbidden)
        }
    }

    /// As the leader, checks a proposal against what this node knows: whether the proposer is the
    /// steward of the work that it reports, and where the named agents run and who owns them.
    pub(crate) async fn check_reporter(&self, entry: &ProposalEntry) -> Result<(), ProposeError> {
        // There are no keys unless the proposal is a steward's report.
        let keys = self
            .state
            .read(|state| entry.proposal.steward_keys(entry.actor, state));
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

        // The proposer may be right, and our own gossip just behind. So an ordinary member gets
        // `NoLeader`, which makes it retry. A steward gets `Forbidden`, because it goes over its
        // work again anyway.
        Err(if keys.is_empty() {
            ProposeError::NoLeader
        } else {
            ProposeError::Forbidden
        })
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

        responses
            .iter()
            .all(|response| self.is_response_valid(response, entry.actor, &round))
    }

    /// Returns `false` if the steward `reporter` could have forged this answer. The answer must
    /// come from the agent's node, and be signed by it unless that node is the reporter itself.
    fn is_response_valid(
        &self,
        response: &ParticipantResponse,
        reporter: NodeId,
        round: &SessionRound,
    ) -> bool {
        let ParticipantAnswer::Answered { node, epoch, .. } = response.answer else {
            return true;
        };

        // Model servers do not sign their responses, so we have to trust the steward.
        if round.models.contains(&response.agent) {
            return true;
        }

        // The agent may have stopped or moved since it answered. So besides its current node, we
        // accept the instance that the session has recorded for it.
        let instance = Some(AgentInstance { node, epoch });
        let ran_on_node = self.is_hosted_on(&response.agent, node)
            || round.participants.iter().any(|participant| {
                participant.agent == response.agent && participant.instance == instance
            });

        ran_on_node && response.is_attested(reporter, &round.call_key)
    }
}
