//! Job signatures, and protection against replaying a signed job.
//!
//! [`Proposal::sign_jobs`](crate::cluster_state::Proposal::sign_jobs) makes the signatures, and
//! [`Task::verified_terms`](super::Task::verified_terms) checks them. A signature alone would let
//! anyone who has seen it run the job again, so each node also counts the starts in [`JobStarts`].

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{certificate::NodeSignature, ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};

use super::TaskPayload;

/// Time and nonce of a signature, which identify a signed job among those of one submitter.
type SignedJobId = (Wall, u64);

/// Proof that the submitter of a job asked for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobSignature {
    pub terms: JobTerms,
    /// Ed25519 signature over the cluster, the job and the terms.
    pub signature: NodeSignature,
    /// For a workflow step, the payload as it was signed, before the results of earlier steps were
    /// filled in. `None` if the job itself is signed.
    pub template: Option<TaskPayload>,
}

/// Conditions under which the submitter allows a signed job to run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobTerms {
    /// Time of the signature, by the clock of the submitter.
    pub at: Wall,
    /// Number that distinguishes signatures with the same time.
    pub nonce: u64,
    /// Maximum number of starts on one node; `None` for a scheduled job, which runs repeatedly.
    pub max_starts: Option<u32>,
    /// Names of the placeholders that a workflow may fill in with values.
    pub references: BTreeSet<String>,
    /// `true` if the job gets the files of earlier steps.
    pub takes_files: bool,
}

/// Number of starts of one signed job on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StartCount {
    pub submitter: NodeId,
    /// Time and nonce of the signature.
    pub job: (Wall, u64),
    pub starts: u32,
}

/// Counts how often this node has started each submitter's recent jobs.
///
/// This is an anti-replay window (RFC 4303, section 3.4.3): we remember the newest jobs, and once
/// the window is full, refuse anything older. A job's time is compared only with other times from
/// the same submitter, so the clocks don't have to be correct.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JobStarts(BTreeMap<NodeId, BTreeMap<SignedJobId, u32>>);

impl JobStarts {
    /// Number of jobs that are remembered per submitter, in about a megabyte. It exceeds
    /// [`Tasks::MAX_OPEN`](super::Tasks::MAX_OPEN), so open jobs may start in any order.
    pub const CAPACITY: usize = 32_768;

    /// Checks whether a job may start once more, and returns its new count for [`Self::insert`].
    /// Returns `None` if the job has used up its starts, or is too old for us to tell.
    #[must_use]
    pub fn next_count(&self, submitter: NodeId, terms: &JobTerms) -> Option<StartCount> {
        let job = (terms.at, terms.nonce);
        let starts = self.starts(submitter, job);

        if let Some(max_starts) = terms.max_starts {
            if starts >= max_starts {
                return None;
            }

            // The starts of such an old job may have been forgotten, so it could be a replay.
            if let Some(window) = self.0.get(&submitter)
                && window.len() >= Self::CAPACITY
                && let Some((oldest_job, _)) = window.first_key_value()
                && job < *oldest_job
            {
                return None;
            }
        }

        Some(StartCount { submitter, job, starts: starts.saturating_add(1) })
    }

    /// Returns the recorded starts of a job; 0 if the job is not in the window.
    fn starts(&self, submitter: NodeId, job: SignedJobId) -> u32 {
        let Some(window) = self.0.get(&submitter) else { return 0 };
        window.get(&job).copied().unwrap_or(0)
    }

    /// Records the count of a job, and forgets the oldest job of a full window.
    pub fn insert(&mut self, count: StartCount) {
        let window = self.0.entry(count.submitter).or_default();
        window.insert(count.job, count.starts);

        if window.len() > Self::CAPACITY {
            window.pop_first();
        }
    }

    /// Returns the job's recorded count minus one. Used to take back a start when the program did
    /// not begin after all.
    #[must_use]
    pub fn previous_count(&self, count: StartCount) -> StartCount {
        let starts = self.starts(count.submitter, count.job);
        StartCount { starts: starts.saturating_sub(1), ..count }
    }

    /// Iterates over all counts.
    pub fn counts(&self) -> impl Iterator<Item = StartCount> {
        self.0.iter().flat_map(|(&submitter, window)| {
            window
                .iter()
                .map(move |(&job, &starts)| StartCount { submitter, job, starts })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn job_that_left_the_window_does_not_start_again() {
        let submitter = NodeId([1; 32]);
        let terms = |at| JobTerms { at: Wall(at), max_starts: Some(1), ..JobTerms::default() };
        let mut starts = JobStarts::default();

        for at in (0..).take(JobStarts::CAPACITY + 1) {
            starts.insert(starts.next_count(submitter, &terms(at)).unwrap());
        }

        assert_eq!(starts.counts().count(), JobStarts::CAPACITY);
        assert_eq!([0, 1].map(|at| starts.next_count(submitter, &terms(at))), [None, None]);
        assert!(starts.next_count(NodeId([2; 32]), &terms(0)).is_some());
        assert!(starts.next_count(submitter, &JobTerms::default()).is_some(), "a schedule runs");
    }
}
