//! Jobs as tasks.
//!
//! The queue of a job names the constraints on its node as capabilities. Jobs with equal
//! constraints therefore wait together, and a job without a suitable node holds back no other job.
//! Each node takes the jobs that are assigned to it from the cluster state, and reports their ends
//! itself.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    ContentId,
    agent::TaskPriority,
    ids::{Name, NodeId},
    job::{JobResult, JobSpec},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{NewTask, Queue, QueueError, Task, TaskEnd, TaskPhase, TaskState, TaskView, Tasks};

/// Capability of every job.
const JOB: &str = "covey-run";
/// Prefix of the capability that names the submitter.
const OWNER: &str = "from:";
/// Prefix of the capability that states the level of a job that another job submitted.
const LEVEL: &str = "from:/";
/// Capabilities of the runs of schedules, in place of a level: for [`AloneRule::Run`], and for
/// [`AloneRule::Wait`].
const SCHEDULED: [&str; 2] = ["from:/schedule", "from:/schedule-with-majority"];
/// Prefix of the capability that names the requested node.
const NODE: &str = "on:";
/// Number of hexadecimal digits that name a node: no two members share 64 bits of their keys.
const DIGITS: usize = 16;

/// Rule of a schedule for the computer without a majority, in a cluster of two whose other computer is lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AloneRule {
    /// Runs start. If the two computers have only lost each other, a run may start on both.
    #[default]
    Run,
    /// Runs wait for a majority, and never start on both computers.
    Wait,
}

/// Constraints on the node of a job.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JobConstraints<'a> {
    owner: Option<&'a str>,
    node: Option<&'a str>,
    /// Required labels.
    pub labels: BTreeMap<String, String>,
}

/// Job.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct JobView {
    /// Number of the job, which is that of its task.
    pub job: u64,
    pub spec: JobSpec,
    pub state: TaskPhase,
    /// Computer that runs or ran the job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// Name of the submission, if stated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<Name>,
    /// Submitting node.
    pub by: NodeId,
    /// Time of the submission, by the clock of that node.
    pub at: Wall,
    /// Time from the submission to the end, or until now, in milliseconds.
    pub elapsed_ms: u64,
    /// Result, unless evicted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<JobResult>,
    /// Reason why the job waits, or has no result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Files of a [`JobSpec`].
#[derive(Default, Deserialize)]
#[serde(default)]
struct JobInputs {
    send: Option<ContentId>,
    stdin: Option<ContentId>,
    inputs: Vec<ContentId>,
    arguments: Option<ContentId>,
}

impl JobConstraints<'_> {
    /// Returns `true` if `node` submitted the job.
    #[must_use]
    pub fn is_from(&self, node: NodeId) -> bool {
        self.owner == Some(digits(node).as_str())
    }

    /// Returns `true` if the submitter requested no other node than `node`.
    #[must_use]
    pub fn permits(&self, node: NodeId) -> bool {
        self.node.is_none_or(|requested| requested == digits(node))
    }
}

impl Queue {
    /// Number of levels with their own processors. Jobs within jobs beyond the last level share its
    /// processors, so that a command that submits itself does not fill the memory.
    pub const JOB_LEVELS: usize = 8;
    /// Number of job classes: the levels, and the runs of schedules.
    pub const JOB_CLASSES: usize = Self::JOB_LEVELS + 1;

    /// Returns the class of the jobs of this queue. Each node has a place per processor for every
    /// class, so the run of a schedule waits behind no other kind of job.
    #[must_use]
    pub fn job_class(&self) -> usize {
        if self.alone_rule().is_some() { Self::JOB_LEVELS } else { self.job_level() }
    }

    /// Returns the rule of the schedules whose runs are in this queue; `None` for other queues.
    #[must_use]
    pub fn alone_rule(&self) -> Option<AloneRule> {
        let has = |capability| self.capabilities().any(|stated| stated == capability);
        let [runs, waits] = SCHEDULED.map(has);
        runs.then_some(AloneRule::Run).or(waits.then_some(AloneRule::Wait))
    }

    /// Returns `true` if a job of this queue needs a lease: it is the run of a schedule, and may
    /// start again on another node. See [`Task::RUN_LEASE`].
    #[must_use]
    pub fn is_leased(&self) -> bool {
        self.alone_rule().is_some() && self.job().is_some_and(|job| job.node.is_none())
    }

    /// Returns the number of jobs within which the jobs of this queue were submitted.
    ///
    /// Each node has a place per processor for every level. A job waits at most for jobs at higher levels,
    /// so those at the highest level always end, and no two jobs wait for each other.
    #[must_use]
    pub fn job_level(&self) -> usize {
        let stated = self.capabilities().find_map(|capability| capability.strip_prefix(LEVEL));
        let level = stated.and_then(|level| level.parse::<usize>().ok());
        level.unwrap_or(0).min(Self::JOB_LEVELS - 1)
    }

    fn of_job(spec: &JobSpec, owner: NodeId) -> Result<Self, QueueError> {
        let mut capabilities = vec![JOB.to_owned(), format!("{OWNER}{}", digits(owner))];
        capabilities.extend(spec.node.map(|node| format!("{NODE}{}", digits(node))));
        capabilities.extend(spec.needs.iter().map(|(label, value)| format!("{label}={value}")));
        Self::of(&capabilities)
    }

    /// Returns `true` for a queue of jobs, which nodes run, and no agents.
    #[must_use]
    pub fn is_job(&self) -> bool {
        self.capabilities().any(|capability| capability == JOB)
    }

    /// Returns the constraints on the node of a job; `None` for tasks of agents, and for invalid
    /// constraints.
    #[must_use]
    pub fn job(&self) -> Option<JobConstraints<'_>> {
        let mut job = JobConstraints::default();
        for capability in self.capabilities().filter(|capability| *capability != JOB) {
            if let Some((label, value)) = capability.split_once('=') {
                job.labels.insert(label.to_owned(), value.to_owned());
            } else if let Some(owner) = capability.strip_prefix(OWNER) {
                job.owner = Some(owner);
            } else {
                job.node = Some(capability.strip_prefix(NODE)?);
            }
        }
        self.is_job().then_some(job)
    }
}

impl Task {
    /// Time for which the run of a schedule continues after its node last confirmed the assignment:
    /// longer than a gap of the Wi-Fi, and short enough that the run continues elsewhere within two
    /// minutes of a power cut.
    pub const RUN_LEASE: Duration = Duration::from_secs(75);
    /// Time from the loss of a node until another node may get its run, in nanoseconds: the lease,
    /// and 15 s in which the node notices the end of the lease and ends the program.
    pub const RUN_HOLD: u64 = (Self::RUN_LEASE.as_secs() + 15) * 1_000_000_000;
}

impl NewTask {
    /// Returns the task that runs a job once, without another attempt after the loss of its node.
    /// `owner` is the submitter of the task: the job runs on nodes that run programs of that user.
    ///
    /// # Errors
    ///
    /// See [`QueueError`], for a label with more than 64 bytes, and for more than five labels.
    pub fn job(spec: &JobSpec, owner: NodeId) -> Result<Self, QueueError> {
        Ok(Self {
            queue: Queue::of_job(spec, owner)?,
            method: "run".to_owned(),
            params: params(spec),
            priority: TaskPriority::default(),
            ttl_ms: None,
            timeout_ms: spec.timeout_ms.unwrap_or(Self::MAX_TIMEOUT_MS),
            attempts: 1,
            key: None,
            session: None,
            pay: None,
            check: None,
            trace: None,
        })
    }

    /// Returns a job of level 0 for submission at `level`, see [`Queue::job_level`].
    ///
    /// # Errors
    ///
    /// See [`QueueError`]: above level 0, a job with a requested node may have only four labels.
    pub fn at_level(self, level: usize) -> Result<Self, QueueError> {
        if level == 0 {
            return Ok(self);
        }
        self.with_capability(&format!("{LEVEL}{level}"))
    }

    /// Returns a job of level 0 as the run of a schedule, which starts again on another node after
    /// the loss of its node.
    ///
    /// # Errors
    ///
    /// See [`Self::at_level`].
    pub fn scheduled(self, alone: AloneRule) -> Result<Self, QueueError> {
        let [runs, waits] = SCHEDULED;
        let capability = if alone == AloneRule::Run { runs } else { waits };
        Self { attempts: Self::ATTEMPTS, ..self }.with_capability(capability)
    }

    /// Returns the time limit of an attempt in milliseconds, unless it is the maximum.
    #[must_use]
    pub fn stated_timeout_ms(&self) -> Option<u64> {
        Some(self.timeout_ms).filter(|timeout| *timeout < Self::MAX_TIMEOUT_MS)
    }

    fn with_capability(self, capability: &str) -> Result<Self, QueueError> {
        let queue = Queue::of(&self.queue.capabilities().chain([capability]).collect::<Vec<_>>())?;
        Ok(Self { queue, ..self })
    }

    /// Returns the files that a job needs; none for tasks of agents.
    pub(crate) fn job_inputs(&self) -> impl Iterator<Item = ContentId> + use<> {
        let inputs = Some(&self.params).filter(|_| self.queue.is_job());
        let inputs = inputs.and_then(|params| serde_json::from_str(params).ok());
        let JobInputs { send, stdin, inputs, arguments } = inputs.unwrap_or_default();
        send.into_iter().chain(stdin).chain(inputs).chain(arguments)
    }
}

impl JobView {
    /// Returns the view of a job at `clock`; `None` for other tasks.
    fn new(id: u64, task: &Task, clock: u64) -> Option<Self> {
        let spec = Some(&task.wanted).filter(|wanted| wanted.queue.is_job())?;
        let timeout_ms = spec.stated_timeout_ms();
        let spec = JobSpec { timeout_ms, ..serde_json::from_str(&spec.params).ok()? };
        let TaskView { state, agent, by, session, at, elapsed_ms, value, reason, .. } =
            TaskView::new(id, task, clock);
        Some(Self {
            job: id,
            spec,
            state,
            node: agent.and_then(|agent| agent.as_str().parse().ok()),
            name: session,
            by,
            at,
            elapsed_ms,
            result: value.and_then(|value| serde_json::from_value(value).ok()),
            reason,
        })
    }
}

impl Tasks {
    /// Returns at most `limit` jobs with ids below `before` at `clock`, the newest first.
    #[must_use]
    pub fn jobs(&self, before: Option<u64>, limit: usize, clock: u64) -> Vec<JobView> {
        let older = self.tasks.range(..before.unwrap_or(u64::MAX)).rev();
        older.filter_map(|(id, task)| JobView::new(*id, task, clock)).take(limit).collect()
    }

    /// Returns a job at `clock`; `None` if there is none, or none any more.
    #[must_use]
    pub fn job(&self, id: u64, clock: u64) -> Option<JobView> {
        JobView::new(id, self.get(id)?, clock)
    }

    /// Returns the level of jobs that the program of the job `parent` submits.
    #[must_use]
    pub fn level_within(&self, parent: u64) -> usize {
        1 + self.get(parent).map_or(0, |job| job.wanted.queue.job_level())
    }

    /// Returns for each node the number of running jobs that take no place from the jobs of `queue`, since
    /// they have another class.
    pub(super) fn jobs_of_other_classes(&self, queue: &Queue) -> BTreeMap<&Name, u32> {
        let mut counts = BTreeMap::new();
        if !queue.is_job() {
            return counts;
        }
        let class = queue.job_class();
        let others = self.lines().filter(|(other, _)| other.is_job() && other.job_class() != class);
        for id in others.flat_map(|(_, jobs)| jobs.running()) {
            if let Some(TaskState::Running { agent, .. }) = self.get(id).map(|job| &job.state) {
                *counts.entry(agent).or_default() += 1;
            }
        }
        counts
    }

    /// Returns the files that the open jobs of the submitter `node` need, each once.
    #[must_use]
    pub fn job_inputs(&self, node: NodeId) -> Vec<ContentId> {
        let own =
            self.lines().filter(|(queue, _)| queue.job().is_some_and(|job| job.is_from(node)));
        let open = own.flat_map(|(_, jobs)| jobs.waiting().chain(jobs.running()));
        let jobs = open.filter_map(|id| self.get(id));
        let files: BTreeSet<ContentId> = jobs.flat_map(|job| job.wanted.job_inputs()).collect();
        files.into_iter().collect()
    }

    /// Returns for each job of a submission under `name` an equal job that has succeeded under this
    /// name before, and whose result is still there.
    #[must_use]
    pub fn successful_jobs(&self, name: &Name, jobs: &[NewTask]) -> Vec<Option<u64>> {
        let mut found: BTreeMap<&str, Option<u64>> =
            jobs.iter().map(|job| (job.params.as_str(), None)).collect();
        for (id, task) in &self.tasks {
            if task.wanted.session.as_ref() != Some(name) || !task.wanted.queue.is_job() {
                continue;
            }
            let Some(equal) = found.get_mut(task.wanted.params.as_str()) else { continue };
            if let TaskState::Over { ending: TaskEnd::Done { value: Some(value) }, .. } =
                &task.state
                && serde_json::from_str(value).is_ok_and(|result: JobResult| {
                    result.exit.is_success()
                        && (result.fetched.is_some() || !fetches(&task.wanted.params))
                })
            {
                *equal = Some(*id);
            }
        }
        jobs.iter().map(|job| found.get(job.params.as_str()).copied().flatten()).collect()
    }
}

/// Returns `true` if the specification `params` asks for files.
fn fetches(params: &str) -> bool {
    serde_json::from_str(params).is_ok_and(|spec: JobSpec| !spec.fetch.is_empty())
}

/// Returns a specification as JSON without its empty fields: a submission contains hundreds. The
/// timeout is a field of the task, so jobs that differ only in it are equal.
fn params(spec: &JobSpec) -> String {
    let mut spec = serde_json::to_value(spec).unwrap_or_default();
    if let Some(fields) = spec.as_object_mut() {
        fields.remove("timeout_ms");
        fields.retain(|_, value| {
            let is_empty = value.as_array().is_some_and(Vec::is_empty)
                || value.as_object().is_some_and(serde_json::Map::is_empty);
            !value.is_null() && !is_empty
        });
    }
    spec.to_string()
}

fn digits(node: NodeId) -> String {
    node.to_string().chars().take(DIGITS).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::balancer::{
        ApplyContext, AttemptEnd, Dispatcher, LoadLimits, Settlement, TaskCandidate, TaskCommand,
    };

    const OWN: NodeId = NodeId([1; 32]);
    const OTHER: NodeId = NodeId([2; 32]);

    #[test]
    fn queue_of_a_job_names_its_constraints() {
        let needs = [("gpu".to_owned(), "yes".to_owned())].into();
        let command = vec!["true".to_owned()];
        let spec = JobSpec { command, node: Some(OTHER), needs, ..JobSpec::default() };

        let task = NewTask::job(&spec, OWN).unwrap();

        let job = task.queue.job().unwrap();
        assert!(job.is_from(OWN) && !job.is_from(OTHER));
        assert!(job.permits(OTHER) && !job.permits(OWN));
        assert_eq!(job.labels, spec.needs);
        assert_eq!(serde_json::from_str::<JobSpec>(&task.params).unwrap(), spec);
        assert_eq!(Queue::of(&["gpu=yes"]).unwrap().job(), None);
        let nested = task.clone().at_level(1).unwrap();
        assert_eq!((task.queue.job_level(), nested.queue.job_level()), (0, 1));
        assert_eq!(nested.queue.job(), task.queue.job());
    }

    #[test]
    fn job_takes_no_place_from_the_jobs_that_it_submits() {
        let spec = JobSpec { command: vec!["true".to_owned()], ..JobSpec::default() };
        let (agent, places) = (Name::of_node(OWN), Some(1));
        let node = TaskCandidate { agent, node: OWN, extra: 0, node_load: None, ask: None, places };
        let mark = ApplyContext { clock: 1, by: OWN, at: Wall(1) };
        let mut tasks = Tasks::default();
        let mut begin_after_two_more = |parent: Option<u64>| -> Vec<u64> {
            let level = parent.map_or(0, |job| tasks.level_within(job));
            let job = NewTask::job(&spec, OWN).unwrap().at_level(level).unwrap();
            let submission = TaskCommand::Submit(vec![job.clone(), job]);
            tasks.apply(mark, submission, &mut Vec::new()).unwrap();
            let queues = tasks.lines().map(|(queue, _)| (queue.clone(), vec![node.clone()]));
            let able = queues.collect();
            let round = Dispatcher::new(7).round(&tasks, 1, &able, LoadLimits::default());
            let begun = round.choices.iter().map(|choice| choice.task).collect();
            let assign = TaskCommand::Assign { choices: round.choices, most: 1 };
            tasks.apply(mark, assign, &mut Vec::new()).unwrap();
            begun
        };

        assert_eq!(begin_after_two_more(None), [1]);
        assert_eq!(begin_after_two_more(Some(1)), [3]);
        assert_eq!(begin_after_two_more(Some(3)), [5]);
    }

    #[test]
    fn run_of_a_schedule_does_not_wait_behind_other_jobs() {
        let job = NewTask::job(&JobSpec::default(), OWN).unwrap();
        let run = job.clone().scheduled(AloneRule::Run).unwrap();
        let (agent, places) = (Name::of_node(OWN), Some(1));
        let node = TaskCandidate { agent, node: OWN, extra: 0, node_load: None, ask: None, places };
        let able = [&job, &run].map(|task| (task.queue.clone(), vec![node.clone()])).into();
        let mark = ApplyContext { clock: 1, by: OWN, at: Wall(1) };
        let mut tasks = Tasks::default();

        let begun = [vec![job.clone(), job], vec![run]].map(|submitted| {
            tasks.apply(mark, TaskCommand::Submit(submitted), &mut Vec::new()).unwrap();
            let round = Dispatcher::new(7).round(&tasks, 1, &able, LoadLimits::default());
            let begun: Vec<u64> = round.choices.iter().map(|choice| choice.task).collect();
            let assign = TaskCommand::Assign { choices: round.choices, most: 1 };
            tasks.apply(mark, assign, &mut Vec::new()).unwrap();
            begun
        });

        assert_eq!(begun, [[1], [3]]);
        assert_eq!(tasks.level_within(3), 1);
    }

    #[test]
    fn timeout_is_shown_and_makes_no_job_different() {
        let limited = JobSpec { timeout_ms: Some(5_000), ..JobSpec::default() };
        let jobs = [&JobSpec::default(), &limited].map(|spec| NewTask::job(spec, OWN).unwrap());
        let mark = ApplyContext { clock: 1, by: OWN, at: Wall(1) };
        let mut tasks = Tasks::default();

        tasks.apply(mark, TaskCommand::Submit(jobs.to_vec()), &mut Vec::new()).unwrap();

        assert_eq!(jobs[0].params, jobs[1].params);
        assert_eq!([1, 2].map(|id| tasks.job(id, 1).unwrap().spec), [JobSpec::default(), limited]);
    }

    #[test]
    fn job_without_its_program_is_tried_on_every_node_before_one_gets_it_again() {
        let spec = JobSpec { command: vec!["true".to_owned()], ..JobSpec::default() };
        let job = NewTask::job(&spec, OWN).unwrap();
        let candidate = |byte| {
            let node = NodeId([byte; 32]);
            let (agent, places) = (Name::of_node(node), Some(1));
            TaskCandidate { agent, node, extra: 0, node_load: None, ask: None, places }
        };
        let able = [(job.queue.clone(), [1, 2, 3].map(candidate).to_vec())].into();
        let mark = |second: u32| ApplyContext {
            clock: u64::from(second) * 1_000_000_000,
            by: OWN,
            at: Wall(1),
        };
        let (mut tasks, mut tried) = (Tasks::default(), BTreeSet::new());
        tasks.apply(mark(0), TaskCommand::Submit(vec![job]), &mut Vec::new()).unwrap();

        for attempt in 1..=4 {
            let mark = mark(attempt);
            let round = Dispatcher::new(7).round(&tasks, mark.clock, &able, LoadLimits::default());
            let (choices, end) = (round.choices, AttemptEnd::Unable { reason: String::new() });
            let agent = choices[0].agent.clone();
            let settlement = Settlement { task: 1, attempt, agent: agent.clone(), end };
            let assign = TaskCommand::Assign { choices, most: 1 };
            tasks.apply(mark, assign, &mut Vec::new()).unwrap();
            tasks.apply(mark, TaskCommand::Settle(vec![settlement]), &mut Vec::new()).unwrap();

            assert_eq!(tried.insert(agent), attempt <= 3);
        }
    }

    #[test]
    fn files_are_needed_until_their_jobs_have_ended() {
        let (mut tasks, files) = (Tasks::default(), [1, 2].map(|byte| ContentId([byte; 32])));
        let mark = ApplyContext { clock: 1, by: OWN, at: Wall(1) };
        let job = |file| {
            let command = vec!["true".to_owned()];
            let spec = JobSpec { command, send: Some(file), ..JobSpec::default() };
            NewTask::job(&spec, OWN).unwrap()
        };
        let submission = TaskCommand::Submit(files.map(job).to_vec());
        let ids = tasks.apply(mark, submission, &mut Vec::new()).unwrap().ids();
        assert_eq!(tasks.job_inputs(OWN), files);
        assert!(tasks.job_inputs(OTHER).is_empty());

        tasks.apply(mark, TaskCommand::Cancel(vec![ids[0]]), &mut Vec::new()).unwrap();

        assert_eq!(tasks.job_inputs(OWN), files[1..]);
    }
}
