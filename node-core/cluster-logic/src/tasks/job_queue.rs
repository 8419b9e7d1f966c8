//! Queues of jobs.
//!
//! Jobs that require the same of their node share a queue. That way, a job that waits for a GPU
//! does not block jobs that could run anywhere. Like every queue, a job queue has a text form that
//! people read and type. It consists of *words*, one per requirement, such as
//! `covey-run+from:0123456789abcdef+gpu=yes`.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::Isolation,
    ids::{NodeId, hex, unhex},
    job::JobSpec,
    secret::SecretName,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{Queue, QueueError, queue::checked_words};

/// Queue of jobs, defined by their class and by the constraints on their node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct JobQueue {
    pub(super) class: JobClass,
    submitter: NodePrefix,
    /// Requested node; `None` permits any node.
    node: Option<NodePrefix>,
    /// Required labels.
    pub labels: BTreeMap<String, String>,
    /// How strictly the jobs are sandboxed. A node must support this level, and may refuse jobs
    /// that are not isolated enough.
    #[serde(default)]
    pub isolation: Isolation,
    /// Secrets that the node must be permitted to read.
    #[serde(default)]
    pub secrets: BTreeSet<SecretName>,
}

/// Class of a job. Each node has one job slot per CPU for every class.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum JobClass {
    /// Job that is nested in this number of other jobs; 0 for a job that no job submitted.
    Level(usize),
    /// Run of a schedule.
    Scheduled(AloneRule),
    /// Part of a map, which runs one command for many inputs. If the map was itself started from
    /// inside a job, its jobs use `Level` instead.
    Map,
}

/// What a schedule does when one of two computers is lost, which leaves the other computer alone
/// and without a majority.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS,
)]
#[serde(rename_all = "snake_case")]
pub enum AloneRule {
    /// Runs still start. If only the connection between the computers is down, a run may start on
    /// both.
    #[default]
    Run,
    /// Runs wait for a majority, and never start on both computers.
    Wait,
}

/// First 64 bits of a node id, which no two members share. Using a prefix keeps the text of a queue
/// short.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct NodePrefix([u8; 8]);

impl From<NodeId> for NodePrefix {
    fn from(node: NodeId) -> Self {
        Self(node.0.first_chunk().copied().unwrap_or_default())
    }
}

impl JobQueue {
    /// Word that marks a queue as a job queue. It therefore cannot be used as a capability.
    pub const WORD: &str = "covey-run";
    /// Word that marks sandboxed jobs.
    const CONFINED: &str = "confined";
    /// Word that marks sandboxed jobs with access to some paths on their computer.
    const CONFINED_WITH_PATHS: &str = "confined-with-paths";

    /// Returns the queue of a job.
    pub(super) fn new(
        spec: &JobSpec,
        submitter: NodeId,
        class: JobClass,
    ) -> Result<Self, QueueError> {
        let queue = Self {
            class,
            submitter: submitter.into(),
            node: spec.node.map(NodePrefix::from),
            labels: spec.needs.clone(),
            isolation: Isolation::from_confinement(spec.confinement.as_ref()),
            secrets: spec.secrets.iter().cloned().collect(),
        };

        // The text form has to stay within the bounds of a queue, so that it can be parsed again.
        checked_words(&queue.words())?;
        Ok(queue)
    }

    /// Returns `true` if `node` submitted the job.
    #[must_use]
    pub fn is_from(&self, node: NodeId) -> bool {
        self.submitter == node.into()
    }

    /// Returns `true` if the job may run on `node`: the submitter requested that node, or none.
    #[must_use]
    pub fn permits(&self, node: NodeId) -> bool {
        self.node.is_none_or(|requested| requested == node.into())
    }

    /// Returns the approximate size in bytes.
    pub(super) fn size(&self) -> usize {
        /// Size without labels: two prefixes, the class and the lengths.
        const FIXED_SIZE: usize = 24;

        let labels: usize = self
            .labels
            .iter()
            .map(|(name, value)| name.len() + value.len() + 2)
            .sum();
        let secrets: usize = self.secrets.iter().map(|name| name.as_str().len() + 1).sum();
        FIXED_SIZE + labels + secrets
    }

    /// Returns the sorted words of the queue's text form.
    pub(super) fn words(&self) -> Vec<String> {
        let mut words = vec![Self::WORD.to_owned(), format!("from:{}", hex(&self.submitter.0))];

        match self.class {
            JobClass::Level(0) => {}
            JobClass::Level(level) => words.push(format!("from:/{level}")),
            JobClass::Map => words.push("from:/map".to_owned()),
            JobClass::Scheduled(AloneRule::Run) => words.push("from:/schedule".to_owned()),
            JobClass::Scheduled(AloneRule::Wait) => {
                words.push("from:/schedule-with-majority".to_owned());
            }
        }

        match self.isolation {
            Isolation::Unconfined => {}
            Isolation::SharedPaths => words.push(Self::CONFINED_WITH_PATHS.to_owned()),
            Isolation::Full => words.push(Self::CONFINED.to_owned()),
        }

        if let Some(NodePrefix(prefix)) = &self.node {
            words.push(format!("on:{}", hex(prefix)));
        }
        for (name, value) in &self.labels {
            words.push(format!("{name}={value}"));
        }
        for name in &self.secrets {
            words.push(format!("secret:{name}"));
        }

        words.sort_unstable();
        words
    }

    /// Returns the secret that a word of the text form names.
    pub(super) fn secret_of(word: &str) -> Option<SecretName> {
        SecretName::new(word.strip_prefix("secret:")?).ok()
    }

    /// Parses [`Self::words`], as people type them to select a queue.
    pub(super) fn from_words(words: &BTreeSet<&str>) -> Option<Self> {
        let mut class = JobClass::Level(0);
        let mut submitter = None;
        let mut node = None;
        let mut labels = BTreeMap::new();
        let mut isolation = Isolation::Unconfined;
        let mut secrets = BTreeSet::new();

        for word in words.iter().filter(|word| **word != Self::WORD) {
            if let Some((name, value)) = word.split_once('=') {
                labels.insert(name.to_owned(), value.to_owned());
            } else if *word == Self::CONFINED {
                isolation = Isolation::Full;
            } else if *word == Self::CONFINED_WITH_PATHS {
                isolation = Isolation::SharedPaths;
            } else if let Some(name) = Self::secret_of(word) {
                secrets.insert(name);
            } else if let Some(text) = word.strip_prefix("from:/") {
                class = match text {
                    "map" => JobClass::Map,
                    "schedule" => JobClass::Scheduled(AloneRule::Run),
                    "schedule-with-majority" => JobClass::Scheduled(AloneRule::Wait),
                    level => JobClass::Level(level.parse().ok()?),
                };
            } else if let Some(digits) = word.strip_prefix("from:") {
                submitter = Some(NodePrefix(unhex(digits)?));
            } else {
                // The requested node is the only kind of word that is left.
                let digits = word.strip_prefix("on:")?;
                node = Some(NodePrefix(unhex(digits)?));
            }
        }

        Some(Self { class, submitter: submitter?, node, labels, isolation, secrets })
    }
}

impl Queue {
    /// Number of nesting levels that have their own job slots. Jobs nested deeper share the slots
    /// of the last level, so that a command that submits itself does not fill the memory.
    pub const JOB_LEVELS: usize = 8;
    /// Number of job classes: the levels, the runs of schedules, and the jobs of maps.
    pub const JOB_CLASSES: usize = Self::JOB_LEVELS + 2;

    /// Returns the index of the class of these jobs, below [`Self::JOB_CLASSES`]. The runs of
    /// schedules have their own class, so they wait behind no other kind of job. The jobs of maps
    /// have their own class too, so that a single job does not wait behind a whole map.
    #[must_use]
    pub fn job_class(&self) -> usize {
        match self.job().map(|jobs| jobs.class) {
            Some(JobClass::Scheduled(_)) => Self::JOB_LEVELS,
            Some(JobClass::Map) => Self::JOB_LEVELS + 1,
            Some(JobClass::Level(_)) | None => self.job_level(),
        }
    }

    /// Returns what the scheduled jobs in this queue do without a majority; `None` if this is not a
    /// queue of scheduled jobs.
    #[must_use]
    pub fn alone_rule(&self) -> Option<AloneRule> {
        match self.job()?.class {
            JobClass::Level(_) | JobClass::Map => None,
            JobClass::Scheduled(rule) => Some(rule),
        }
    }

    /// Returns `true` for scheduled jobs that are not tied to one node. Such a job restarts
    /// elsewhere if its node is lost, so the node may run it only while it holds a lease. See
    /// [`Task::RUN_LEASE`](super::Task::RUN_LEASE).
    #[must_use]
    pub fn is_leased(&self) -> bool {
        let Some(jobs) = self.job() else { return false };
        matches!(jobs.class, JobClass::Scheduled(_)) && jobs.node.is_none()
    }

    /// Returns the nesting level of the jobs of this queue.
    ///
    /// A job often submits other jobs and waits for them. If all jobs shared the same slots, the
    /// waiting parents could fill them all, and their children would never start. So each node has
    /// one slot per CPU for every level.
    #[must_use]
    pub fn job_level(&self) -> usize {
        match self.job().map(|jobs| jobs.class) {
            Some(JobClass::Level(level)) => level.min(Self::JOB_LEVELS - 1),
            Some(JobClass::Scheduled(_) | JobClass::Map) | None => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use covey_types::wire;

    use super::*;

    #[test]
    fn queue_of_jobs_round_trips_through_text_and_the_wire_format() {
        let needs = [("gpu".to_owned(), "yes".to_owned())].into();
        let spec = JobSpec { node: Some(NodeId([2; 32])), needs, ..JobSpec::default() };
        for (class, word) in [
            (JobClass::Level(0), ""),
            (JobClass::Map, "+from:/map"),
            (JobClass::Level(2), "+from:/2"),
            (JobClass::Scheduled(AloneRule::Run), "+from:/schedule"),
            (JobClass::Scheduled(AloneRule::Wait), "+from:/schedule-with-majority"),
        ] {
            let queue = Queue::Jobs(JobQueue::new(&spec, NodeId([1; 32]), class).unwrap());

            let text = format!("covey-run{word}+from:0101010101010101+gpu=yes+on:0202020202020202");
            assert_eq!(serde_json::to_value(&queue).unwrap(), text);
            assert_eq!(text.parse::<Queue>().unwrap(), queue);
            assert_eq!(wire::from_bytes::<Queue>(&wire::to_bytes(&queue).unwrap()).unwrap(), queue);
        }
        assert_eq!("covey-run".parse::<Queue>(), Err(QueueError));
    }

    #[test]
    fn secrets_of_a_job_do_not_count_against_the_words_of_its_queue() {
        let secrets = (0..20)
            .map(|index| format!("app/KEY_{index}").parse().unwrap())
            .collect();
        let spec = JobSpec { secrets, ..JobSpec::default() };

        let jobs = JobQueue::new(&spec, NodeId([1; 32]), JobClass::Map).unwrap();

        assert_eq!(jobs.secrets.len(), 20);
        let queue = Queue::Jobs(jobs);
        assert_eq!(queue.to_string().parse::<Queue>().unwrap(), queue);
    }
}
