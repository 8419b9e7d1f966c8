//! Decides whether enough participants have answered for a session to go on.
//!
//! The engine checks this before it lets the protocol take its next step. A round needs answers
//! from a quorum of the voters. If it asks people, at least one of them must answer as well
//! (invariant K8 in `sessions`).
//!
//! The voters are all participants except the advisers, whose answers are shown but not counted.

use crate::sessions::{Participant, ParticipantState, Session, SessionEnd};

/// Participation in the current round.
pub(super) enum Turnout {
    /// Enough participants have answered.
    Reached,
    /// The missing answers may still arrive.
    Pending,
    /// The missing answers cannot arrive any more, so the session must end in this way.
    Missed(SessionEnd),
}

impl Session {
    /// Determines whether the current round has enough answers, or can still get them.
    pub(super) fn turnout(&self) -> Turnout {
        // If people were asked, one of them must answer, however many models and agents have.
        if !self.has_person_in(ParticipantState::Answered) {
            if self.has_person_in(ParticipantState::Awaited) {
                return Turnout::Pending;
            }
            if self.has_person_in(ParticipantState::Failed) {
                return Turnout::Missed(SessionEnd::Unanswered);
            }
        }

        // Fewer voters than the quorum may have been asked so far: a review, for example, begins by
        // asking only the proposer. In that case, it is enough that all of them have answered.
        let asked =
            self.count_voters(|voter| voter.answered || voter.state != ParticipantState::Idle);
        if self.answered() >= self.quorum().min(asked) {
            return Turnout::Reached;
        }

        if self.awaited_voters().is_empty() {
            return Turnout::Missed(SessionEnd::NoQuorum {
                have: self.answered(),
                need: self.quorum(),
            });
        }
        Turnout::Pending
    }

    /// Returns the indices of the voters that may still answer in this round.
    pub(super) fn awaited_voters(&self) -> Vec<usize> {
        self.voters()
            .filter(|(_, voter)| voter.state == ParticipantState::Awaited)
            .map(|(index, _)| index)
            .collect()
    }

    /// Returns `true` if at least one participant in `state` is a person.
    pub(super) fn has_person_in(&self, state: ParticipantState) -> bool {
        self.participants.iter().any(|participant| {
            participant.state == state && self.plan.is_person(&participant.agent)
        })
    }

    pub(super) fn voter_count(&self) -> u32 {
        self.count_voters(|_| true)
    }

    /// Returns the number of voters that must respond for a result.
    pub(super) fn quorum(&self) -> u32 {
        let percent = u32::from(self.plan.quorum_percent.unwrap_or_default());
        (self.voter_count() * percent).div_ceil(100)
    }

    /// Returns the number of voters that have answered in any round.
    pub(super) fn answered(&self) -> u32 {
        self.count_voters(|voter| voter.answered)
    }

    fn count_voters(&self, predicate: impl Fn(&Participant) -> bool) -> u32 {
        self.voters().map(|(_, voter)| u32::from(predicate(voter))).sum()
    }

    fn voters(&self) -> impl Iterator<Item = (usize, &Participant)> {
        self.participants
            .iter()
            .enumerate()
            .filter(|(index, _)| !self.run.is_adviser(*index))
    }
}
