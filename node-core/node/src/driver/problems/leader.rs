//! Reports a cluster that keeps losing its Raft leader although a majority is reachable.
//!
//! A single election is normal. If one election follows another, however, the cluster can hardly
//! commit anything although all its computers look healthy, and a person should know why.

use std::time::Duration;

use covey_node_logic::problems::{ProblemKind, ProblemView, Remedy};
use covey_raft::{GroupView, RaftRole};
use covey_types::alert::Subject;
use tokio::time::Instant;

/// Tracks for how long the Raft group has been without a stable leader.
#[derive(Debug, Default)]
pub(super) struct LeaderWatch {
    /// The current Raft term, and when we first saw a leader in it; `None` while there is no
    /// leader.
    leader_since: Option<(u64, Instant)>,
    /// Since when the group has lacked a stable leader although it could have elected one.
    unstable_since: Option<Instant>,
}

impl LeaderWatch {
    /// Time after which a leader counts as stable. It is twice the timeout of a proposal.
    const STABLE_AFTER: Duration = Duration::from_secs(10);
    /// Time without a stable leader after which a problem is reported. It allows dozens of
    /// elections.
    const UNSTABLE_TIMEOUT: Duration = Duration::from_secs(30);

    /// Records the current state of the group, and returns the problem, if any.
    pub(super) fn problem(&mut self, now: Instant, group: &GroupView) -> Option<ProblemView> {
        self.leader_since = match (group.leader, self.leader_since) {
            (None, _) => None,
            (Some(_), Some((term, since))) if term == group.term => Some((term, since)),
            (Some(_), _) => Some((group.term, now)),
        };
        let is_stable = self
            .leader_since
            .is_some_and(|(_, since)| now - since >= Self::STABLE_AFTER);

        // A lost majority and a stopped store are reported as separate problems.
        let could_elect = group.role != RaftRole::Outside
            && group.stopped.is_none()
            && group.voters_reachable >= group.voters_needed;
        if is_stable || !could_elect {
            self.unstable_since = None;
            return None;
        }

        let unstable_since = *self.unstable_since.get_or_insert(now);
        if now - unstable_since < Self::UNSTABLE_TIMEOUT {
            return None;
        }

        let text = "The computers are reachable, but cannot agree on changes";
        let problem =
            ProblemView::new(ProblemKind::NoQuorum, Subject::Cluster(group.cluster), text).detail(
                "Locks, settings, jobs and schedules wait. Look for an overloaded computer, a slow \
                 disk or a poor link.",
            );
        Some(
            problem
                .remedy(Remedy::view_consensus())
                .remedy(Remedy::check_connection()),
        )
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{ClusterId, NodeId};

    use super::*;

    #[test]
    fn unstable_leadership_is_a_problem_until_a_leader_lasts() {
        let seconds =
            seconds_open(|second| GroupView { term: second.min(60) / 2, ..healthy_group() });

        assert_eq!(seconds, (30..70).collect::<Vec<_>>());
    }

    #[test]
    fn single_election_or_lost_majority_is_not_unstable_leadership() {
        let election = |second| match second {
            ..40 => healthy_group(),
            40..45 => GroupView { leader: None, term: 2, ..healthy_group() },
            _ => GroupView { term: 2, ..healthy_group() },
        };
        let minority = |_| GroupView { leader: None, voters_reachable: 1, ..healthy_group() };

        assert_eq!((seconds_open(election), seconds_open(minority)), (vec![], vec![]));
    }

    /// Simulates 100 seconds, and returns those in which the problem is open.
    fn seconds_open(group_at: impl Fn(u64) -> GroupView) -> Vec<u64> {
        let mut watch = LeaderWatch::default();
        let start = Instant::now();
        let is_open = |second: &u64| {
            watch
                .problem(start + Duration::from_secs(*second), &group_at(*second))
                .is_some()
        };
        (0..100).filter(is_open).collect()
    }

    fn healthy_group() -> GroupView {
        GroupView {
            cluster: ClusterId([1; 32]),
            role: RaftRole::Voter,
            leader: Some(NodeId([2; 32])),
            term: 1,
            applied: 0,
            last: 0,
            voters_reachable: 3,
            voters_needed: 2,
            members: Vec::new(),
            stopped: None,
        }
    }
}
