//! Remembers the outcomes of recent proposals, so that a repeated proposal is not applied twice.
//!
//! A process that does not learn the outcome of a proposal repeats the proposal, possibly to
//! another leader, so the log may contain duplicates. Each proposal has a number, and states the
//! number below which the process knows all outcomes. Only the outcomes of proposals in flight
//! therefore need to be retained, regardless of the load (Ongaro, 2014, section 6.3).

use std::collections::BTreeMap;

use covey_types::ids::NodeId;
use serde::{Deserialize, Serialize};

use crate::cluster_state::{ApplyError, ApplyResult};

/// Identifies a proposal, so that it is applied once despite duplicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposalId {
    /// Random id of the proposing process.
    pub process: u64,
    /// Number of the proposal within the process.
    pub number: u64,
    /// Lowest number that the process still waits for.
    pub oldest: u64,
}

impl ProposalId {
    /// Mixes the proposing node into the process id.
    ///
    /// Process ids are visible in the log. Without this, a member could propose under another
    /// member's process id, and have that member's proposals dropped as abandoned or as duplicates.
    pub(super) fn bound_to(self, actor: NodeId) -> Self {
        let hash = blake3::keyed_hash(&actor.0, &self.process.to_be_bytes());
        let process = hash.as_bytes().first_chunk().copied().map_or(0, u64::from_be_bytes);
        Self { process, ..self }
    }
}

/// Outcomes by process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct AppliedProposals(BTreeMap<u64, ProposerProcess>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct ProposerProcess {
    /// Lowest proposal number that the process still waits for.
    oldest: u64,
    /// Outcomes by proposal number, from `oldest` on.
    outcomes: BTreeMap<u64, ApplyResult>,
    /// Raft clock at the last proposal.
    last_proposal_at: u64,
}

impl AppliedProposals {
    /// Time without proposals after which a process counts as ended, in nanoseconds. Ten minutes is
    /// ample, since a waiting process retries within seconds.
    const PROCESS_TTL: u64 = 600_000_000_000;

    /// Returns the outcome of an applied or abandoned proposal; `None` if the proposal is to be
    /// applied. Also drops the outcomes that are no longer needed.
    pub(super) fn find(&mut self, id: ProposalId, clock: u64) -> Option<ApplyResult> {
        // The table grows only when a new process appears, so that is when ended ones are dropped.
        if !self.0.contains_key(&id.process) {
            self.0.retain(|_, process| {
                process.last_proposal_at.saturating_add(Self::PROCESS_TTL) > clock
            });
        }

        let process = self.0.entry(id.process).or_default();
        process.last_proposal_at = clock;

        // The process has learned the outcomes below `oldest`, and will not ask for them again.
        if process.oldest < id.oldest {
            process.oldest = id.oldest;
            process.outcomes = process.outcomes.split_off(&id.oldest);
        }

        // We no longer know whether a proposal this old was applied, so it has to be rejected.
        if id.number < process.oldest {
            return Some(Err(ApplyError::Abandoned));
        }
        process.outcomes.get(&id.number).cloned()
    }

    /// Stores the outcome of a proposal.
    pub(super) fn insert(&mut self, id: ProposalId, outcome: ApplyResult) {
        if let Some(process) = self.0.get_mut(&id.process) {
            process.outcomes.insert(id.number, outcome);
        }
    }
}
