//! Problems of the *survivor*: the node that is left without a Raft majority when the other
//! computer in a cluster of two goes offline.
//!
//! The survivor runs jobs and schedules in an *overlay*: a copy of the cluster state whose changes
//! it keeps in a journal and enters into the Raft log later. At first the user gets only a quiet
//! notice. If the other computer stays offline, the notice becomes a warning that offers a forced
//! recovery.

use std::{path::Path, time::Duration};

use covey_node_logic::problems::{ProblemKind, ProblemView, Remedy};
use covey_types::{
    ClusterId,
    alert::{ProblemSeverity, Subject},
};
use tokio::time::Instant;

/// Measures the time for which this node has continued alone.
#[derive(Debug, Default)]
pub(super) struct SurvivorWatch {
    since: Option<Instant>,
}

impl SurvivorWatch {
    /// Time alone after which a recovery is offered. An update or a power cut of the other computer
    /// usually ends sooner.
    const RECOVERY_OFFER_DELAY: Duration = Duration::from_hours(1);

    /// Updates the time alone, and returns the problem, if any. `alone_in` is the cluster in which
    /// this node continues alone, or `None` if it is not alone.
    pub(super) fn problem(
        &mut self,
        now: Instant,
        alone_in: Option<ClusterId>,
    ) -> Option<ProblemView> {
        let Some(cluster) = alone_in else {
            self.since = None;
            return None;
        };
        let alone_since = *self.since.get_or_insert(now);

        let text = "Jobs and schedules continue on this computer";
        let problem = ProblemView::new(ProblemKind::NoQuorum, Subject::Cluster(cluster), text);
        let waiting =
            "Settings, sessions, auctions, locks and exclusive agents wait for the other computer.";
        if now - alone_since < Self::RECOVERY_OFFER_DELAY {
            return Some(problem.detail(waiting).quiet());
        }

        let problem = problem
            .detail(format!("{waiting} If it is lost for good, recover without it."))
            .remedy(Remedy::view_recovery());
        Some(ProblemView { severity: ProblemSeverity::Warning, ..problem })
    }
}

/// Returns the problem of a cluster that can never regain its majority, because it needs the votes
/// of computers that were removed.
pub(super) fn removal_problem(cluster: ClusterId) -> ProblemView {
    let text = "The cluster still depends on a removed computer";
    ProblemView::new(ProblemKind::NoQuorum, Subject::Cluster(cluster), text)
        .detail("Settings, locks and exclusive agents wait until you recover without it.")
        .remedy(Remedy::view_recovery())
}

/// Returns the problem to report when the overlay's journal was found damaged and moved to `path`.
pub(super) fn journal_problem(cluster: ClusterId, path: &Path) -> ProblemView {
    let text = "Records of jobs and schedules were damaged on this computer";
    ProblemView::new(ProblemKind::OperationFailed, Subject::Cluster(cluster), text).detail(format!(
        "Check the jobs and schedules from the time without the other computer: they may be \
         missing, or run again. The damaged file is {}.",
        path.display()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recovery_is_offered_only_when_the_computer_stays_away() {
        let mut watch = SurvivorWatch::default();
        let start = Instant::now();
        let alone = Some(ClusterId([1; 32]));

        let results = [(0, alone), (59, alone), (60, alone), (61, None), (62, alone)].map(
            |(minute, alone)| {
                let problem = watch.problem(start + Duration::from_mins(minute), alone)?;
                Some((problem.is_notice(), problem.remedies.len()))
            },
        );

        let notice = Some((true, 0));
        let recovery_offer = Some((false, 1));
        assert_eq!(results, [notice, notice, recovery_offer, None, notice]);
    }
}
