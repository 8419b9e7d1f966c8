//! Reusable barriers: a fixed number of parties wait until all have arrived.
//!
//! Each use of a barrier is a *round*. It begins with the first arrival, and ends when the
//! barrier opens or breaks. The outcome is kept for a while, so that the parties can look it up.
//!
//! Reuse by rounds follows Mellor-Crummey and Scott, *Algorithms for scalable synchronization*
//! (1991), section 3. A party that leaves breaks the barrier for all, as in Java's `CyclicBarrier`.

use std::collections::{BTreeMap, VecDeque};

use covey_types::{
    event::{BarrierBreak, BarrierOutcome},
    ids::{Name, NodeId},
    lease::LeaseHolder,
};
use serde::{Deserialize, Serialize};

use crate::coordination::{
    CoordinationError, CoordinationResponse, CoordinationResult, machine::check_capacity,
};

/// State of one barrier.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Barrier {
    /// Number of parties required to open.
    pub parties: u32,
    /// Id of the current round, or 0 while no party waits. The id is the revision (the number
    /// of the log entry) at which the first party arrived.
    pub round: u64,
    /// Waiting parties, with the revision of their arrival.
    pub arrived: BTreeMap<LeaseHolder, u64>,
    /// Outcomes of recent rounds, newest last; at most [`Self::MAX_PAST_ROUNDS`].
    pub ended: VecDeque<(u64, BarrierOutcome)>,
}

/// All barriers with waiting parties or recent rounds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Barriers(BTreeMap<Name, Barrier>);

impl Barriers {
    pub(super) fn iter(&self) -> impl Iterator<Item = (&Name, &Barrier)> {
        self.0.iter()
    }

    pub(super) fn get(&self, barrier: &Name) -> Option<&Barrier> {
        self.0.get(barrier)
    }

    /// Adds `party` to a barrier that opens once `parties` have arrived. Creates it if necessary.
    pub(super) fn arrive(
        &mut self,
        revision: u64,
        barrier: Name,
        party: LeaseHolder,
        parties: u32,
    ) -> CoordinationResult {
        let max_parties = Barrier::MAX_PARTIES;
        if !(1..=max_parties).contains(&parties) {
            return Err(CoordinationError::Parties { barrier, parties: max_parties });
        }

        if !self.0.contains_key(&barrier) {
            self.ensure_capacity()?;
        }
        let barrier_state = self.0.entry(barrier.clone()).or_default();
        barrier_state.arrive(revision, &barrier, party, parties)
    }

    pub(super) fn leave(
        &mut self,
        barrier: &Name,
        round: u64,
        by: LeaseHolder,
        cause: BarrierBreak,
    ) {
        if let Some(barrier) = self.0.get_mut(barrier) {
            barrier.leave(round, by, cause);
        }
    }

    /// Breaks the current round. Unlike with `leave`, the caller need not be a waiting party.
    pub(super) fn interrupt(
        &mut self,
        barrier: &Name,
        round: u64,
        by: LeaseHolder,
    ) -> CoordinationResult {
        // The round 0 stands for a barrier at which no party waits.
        if let Some(barrier_state) = self.0.get_mut(barrier)
            && barrier_state.round == round
            && round > 0
        {
            barrier_state.end(BarrierOutcome::Broken { by, cause: BarrierBreak::Interrupted });
            return Ok(CoordinationResponse::Free);
        }

        Err(CoordinationError::RoundEnded { barrier: barrier.clone(), round })
    }

    pub(super) fn remove_node(&mut self, node: NodeId, before: u64) {
        for barrier in self.0.values_mut() {
            barrier.remove_node(node, before);
        }
    }

    /// Evicts the barrier that has been idle for longest if the capacity is reached.
    fn ensure_capacity(&mut self) -> Result<(), CoordinationError> {
        let Err(full_error) = check_capacity(self.0.len()) else {
            return Ok(());
        };

        let oldest_idle = self
            .0
            .iter()
            .filter(|(_, barrier)| barrier.arrived.is_empty())
            .min_by_key(|(_, barrier)| barrier.last_ended_round())
            .map(|(name, _)| name.clone());
        let Some(name) = oldest_idle else {
            return Err(full_error);
        };

        self.0.remove(&name);
        Ok(())
    }
}

impl Barrier {
    /// Maximum number of parties.
    pub const MAX_PARTIES: u32 = 10_000;
    /// Number of past rounds that are retained. Few suffice, because waiting parties read the
    /// outcome at once.
    pub const MAX_PAST_ROUNDS: usize = 16;

    /// Adds a party; a repeated arrival counts once.
    fn arrive(
        &mut self,
        revision: u64,
        barrier: &Name,
        party: LeaseHolder,
        parties: u32,
    ) -> CoordinationResult {
        // The first arrival starts a round and sets its size. Later arrivals must agree.
        if self.arrived.is_empty() {
            self.parties = parties;
            self.round = revision;
        } else if self.parties != parties {
            return Err(CoordinationError::Parties {
                barrier: barrier.clone(),
                parties: self.parties,
            });
        }

        let round = self.round;
        self.arrived.entry(party).or_insert(revision);

        let arrived_count = u32::try_from(self.arrived.len()).unwrap_or(u32::MAX);
        debug_assert!(arrived_count <= parties, "L3: a barrier stayed closed with all its parties");
        if arrived_count == parties {
            self.end(BarrierOutcome::Opened);
        }

        Ok(CoordinationResponse::Arrived { round, missing: parties - arrived_count })
    }

    /// Breaks the round if a waiting party leaves.
    fn leave(&mut self, round: u64, by: LeaseHolder, cause: BarrierBreak) {
        if self.round == round && self.arrived.contains_key(&by) {
            self.end(BarrierOutcome::Broken { by, cause });
        }
    }

    /// Breaks the round if a party on the lost `node` is waiting. Parties that arrived after
    /// the revision `before` don't count, because the node may have come back since.
    fn remove_node(&mut self, node: NodeId, before: u64) {
        for (party, &arrived_at) in &self.arrived {
            if party.node == node && arrived_at <= before {
                let by = party.clone();
                self.end(BarrierOutcome::Broken { by, cause: BarrierBreak::NodeLost });
                return;
            }
        }
    }

    /// Returns the outcome of a round, or `None` if it is current or no longer kept.
    #[must_use]
    pub fn outcome(&self, round: u64) -> Option<&BarrierOutcome> {
        self.ended
            .iter()
            .rev()
            .find(|(past_round, _)| *past_round == round)
            .map(|(_, outcome)| outcome)
    }

    /// Returns the last round that has ended, or 0.
    pub(super) fn last_ended_round(&self) -> u64 {
        self.ended.back().map_or(0, |(round, _)| *round)
    }

    /// Records the outcome of the current round, and empties the barrier for the next one.
    fn end(&mut self, outcome: BarrierOutcome) {
        if self.ended.len() == Self::MAX_PAST_ROUNDS {
            self.ended.pop_front();
        }
        self.ended.push_back((self.round, outcome));
        debug_assert!(self.ended.len() <= Self::MAX_PAST_ROUNDS, "L5: too many rounds");

        self.round = 0;
        self.arrived.clear();
    }
}
