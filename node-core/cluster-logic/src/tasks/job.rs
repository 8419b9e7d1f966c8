//! Jobs as tasks.
//!
//! A job is a command that a node runs. It is queued and assigned like any other task, with the id
//! of the node in place of the name of an agent. Nobody calls that node: it takes the jobs that are
//! assigned to it from the cluster state, and reports their ends itself.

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

use super::{
    JobClass, JobQueue, NewTask, OpenTasks, Queue, QueueError, Task, TaskEnd, TaskPayload,
    TaskPhase, TaskState, TaskValue, TaskView, Tasks,
};

/// Job as the panel and the command line show it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct JobView {
    /// Id of the job, which is also its task id.
    pub job: u64,
    pub spec: JobSpec,
    pub state: TaskPhase,
    /// Computer that runs or ran the job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// Name under which the job was submitted, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<Name>,
    /// Submitting node.
    pub by: NodeId,
    /// Time of the submission, by the clock of that node.
    pub at: Wall,
    /// Time from the submission to the end, or until now, in milliseconds.
    pub elapsed_ms: u64,
    /// Result; absent before the job has completed, and after it was dropped to save space.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<JobResult>,
    /// Reason why the job waits, or has no result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl Task {
    /// Time for which a node may keep running a scheduled job after it last confirmed that the job
    /// is still assigned to it. This is long enough to outlast a Wi-Fi dropout, and short enough
    /// for the job to restart elsewhere within two minutes of a power cut.
    pub const RUN_LEASE: Duration = Duration::from_secs(75);
    /// Time for which we wait after losing a node before we give its scheduled job to another node,
    /// in nanoseconds. This is the lease plus 15 s, so that the lost node has time to notice that
    /// its lease has expired, and to stop the program.
    pub const RUN_HOLD: u64 = (Self::RUN_LEASE.as_secs() + 15) * 1_000_000_000;

    /// Returns the result of a completed job, unless evicted.
    #[must_use]
    pub fn job_result(&self) -> Option<&JobResult> {
        let TaskState::Ended { ending: TaskEnd::Done { value }, .. } = &self.state else {
            return None;
        };

        match value.as_ref()? {
            TaskValue::Response(_) => None,
            TaskValue::Job(result) => Some(result),
        }
    }
}

impl NewTask {
    /// Creates the task for an ordinary job, which is not retried if its node is lost. `owner` is
    /// the submitting node; the job runs only on nodes that accept programs from its user.
    ///
    /// # Errors
    ///
    /// See [`QueueError`], for a label with more than 64 bytes, and for more than five labels.
    pub fn job(spec: &JobSpec, owner: NodeId) -> Result<Self, QueueError> {
        Self::job_of_class(spec, owner, JobClass::Level(0))
    }

    /// Creates the task for a job in `class`. A scheduled job gets several attempts, so that it
    /// restarts elsewhere if its node is lost. Other jobs get one attempt by default.
    ///
    /// # Errors
    ///
    /// See [`QueueError`]. Any class but `Level(0)` takes up one word of the queue's name, so a job
    /// that also requests a node may then have only four labels.
    pub fn job_of_class(
        spec: &JobSpec,
        owner: NodeId,
        class: JobClass,
    ) -> Result<Self, QueueError> {
        Ok(Self {
            queue: Queue::Jobs(JobQueue::new(spec, owner, class)?),
            // The timeout moves from the specification into the task, so that jobs which differ
            // only in their timeout compare as equal in `successful_jobs`.
            payload: TaskPayload::Job(Box::new(JobSpec { timeout_ms: None, ..spec.clone() })),
            priority: TaskPriority::default(),
            ttl_ms: None,
            timeout_ms: spec.timeout_ms.unwrap_or(Self::MAX_TIMEOUT_MS),
            attempts: match class {
                JobClass::Level(_) | JobClass::Map => 1,
                JobClass::Scheduled(_) => Self::ATTEMPTS,
            },
            key: None,
            session: None,
            pay: None,
            trace: None,
            map: None,
            signature: None,
        })
    }

    /// Returns the timeout that the submitter asked for, in milliseconds. A job without a timeout
    /// is stored with the maximum, so the maximum is returned as `None`.
    #[must_use]
    pub fn stated_timeout_ms(&self) -> Option<u64> {
        if self.timeout_ms < Self::MAX_TIMEOUT_MS {
            Some(self.timeout_ms)
        } else {
            None
        }
    }

    /// Returns the files that a job needs; none for tasks of agents.
    pub(crate) fn job_inputs(&self) -> impl Iterator<Item = ContentId> {
        self.payload.job().into_iter().flat_map(JobSpec::files)
    }
}

impl JobView {
    /// Returns the view of a job at `clock`; `None` for other tasks.
    fn new(id: u64, task: &Task, clock: u64) -> Option<Self> {
        // The timeout was moved from the specification into the task at the submission.
        let timeout_ms = task.spec.stated_timeout_ms();
        let spec = JobSpec { timeout_ms, ..task.spec.payload.job()?.clone() };
        let TaskView { state, agent, by, session, at, elapsed_ms, reason, .. } =
            TaskView::new(id, task, clock);

        Some(Self {
            job: id,
            spec,
            state,
            // The "agent" of a job is the id of its node.
            node: agent.and_then(|agent| agent.as_str().parse().ok()),
            name: session,
            by,
            at,
            elapsed_ms,
            result: task.job_result().cloned(),
            reason,
        })
    }
}

impl Tasks {
    /// Returns at most `limit` jobs with ids below `before` at `clock`, the newest first.
    #[must_use]
    pub fn jobs(&self, before: Option<u64>, limit: usize, clock: u64) -> Vec<JobView> {
        self.tasks
            .range(..before.unwrap_or(u64::MAX))
            .rev()
            .filter_map(|(id, task)| JobView::new(*id, task, clock))
            .take(limit)
            .collect()
    }

    /// Returns a job at `clock`; `None` if it is unknown or was evicted.
    #[must_use]
    pub fn job(&self, id: u64, clock: u64) -> Option<JobView> {
        JobView::new(id, self.get(id)?, clock)
    }

    /// Returns the nesting level for jobs that are submitted from inside the job `parent`.
    #[must_use]
    pub fn level_within(&self, parent: u64) -> usize {
        1 + self.get(parent).map_or(0, |job| job.spec.queue.job_level())
    }

    /// Counts for each node the running jobs whose class differs from the class of `queue`. Each
    /// class has its own slots, so these jobs don't compete with the jobs of `queue`.
    pub(super) fn jobs_of_other_classes(&self, queue: &Queue) -> BTreeMap<&Name, u32> {
        let mut counts = BTreeMap::new();
        if !queue.is_job() {
            return counts;
        }

        for (other_queue, jobs) in self.open_queues() {
            if !other_queue.is_job() || other_queue.job_class() == queue.job_class() {
                continue;
            }

            for id in jobs.running() {
                if let Some(job) = self.get(id)
                    && let TaskState::Running { agent, .. } = &job.state
                {
                    *counts.entry(agent).or_default() += 1;
                }
            }
        }

        counts
    }

    /// Returns the input files of all open jobs that `node` has submitted, without duplicates.
    #[must_use]
    pub fn job_inputs(&self, node: NodeId) -> Vec<ContentId> {
        let mut files = BTreeSet::new();
        for id in self.open_jobs_from(node).flat_map(OpenTasks::ids) {
            if let Some(job) = self.get(id) {
                files.extend(job.spec.job_inputs());
            }
        }

        files.into_iter().collect()
    }

    /// Returns `true` if a job that `submitter` submitted runs on `node`.
    #[must_use]
    pub fn runs_job_of(&self, node: NodeId, submitter: NodeId) -> bool {
        self.open_jobs_from(submitter)
            .flat_map(OpenTasks::running)
            .filter_map(|id| self.get(id))
            .any(|job| job.runs_on(node))
    }

    /// Iterates over the open jobs that `submitter` submitted, queue by queue.
    fn open_jobs_from(&self, submitter: NodeId) -> impl Iterator<Item = &OpenTasks> {
        self.open_queues()
            .filter(move |(queue, _)| queue.job().is_some_and(|job| job.is_from(submitter)))
            .map(|(_, jobs)| jobs)
    }

    /// Finds out which of `jobs` have already succeeded in a submission called `name`, and so need
    /// not run again.
    ///
    /// Returns one entry per job: the id of the identical earlier job, or `None` if there is no
    /// such job or its result is no longer stored.
    #[must_use]
    pub fn successful_jobs(&self, name: &Name, jobs: &[NewTask]) -> Vec<Option<u64>> {
        let mut ids_by_spec = BTreeMap::new();
        for (id, task) in &self.tasks {
            if task.spec.session.as_ref() != Some(name) {
                continue;
            }
            let Some(spec) = task.spec.payload.job() else { continue };
            let Some(result) = task.job_result() else { continue };

            // The tasks are ordered by id, so the latest of several equal jobs remains.
            let has_requested_files = spec.fetch.is_empty() || result.fetched.is_some();
            if result.exit.is_success() && has_requested_files {
                ids_by_spec.insert(spec, *id);
            }
        }

        jobs.iter()
            .map(|job| ids_by_spec.get(job.payload.job()?).copied())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{
        job::{JobExit, JobOutput},
        wire,
    };

    use super::*;
    use crate::tasks::{
        AloneRule, ApplyContext, AttemptEnd, Dispatcher, LoadLimits, NodeLoad, Settlement,
        TaskCandidate, TaskCommand, TaskError,
    };

    const OWN_NODE: NodeId = NodeId([1; 32]);
    const OTHER_NODE: NodeId = NodeId([2; 32]);

    #[test]
    fn queue_of_a_job_names_its_constraints() {
        let needs = [("gpu".to_owned(), "yes".to_owned())].into();
        let command = vec!["true".to_owned()];
        let spec = JobSpec { command, node: Some(OTHER_NODE), needs, ..JobSpec::default() };

        let task = NewTask::job(&spec, OWN_NODE).unwrap();

        let job = task.queue.job().unwrap();
        assert!(job.is_from(OWN_NODE) && !job.is_from(OTHER_NODE));
        assert!(job.permits(OTHER_NODE) && !job.permits(OWN_NODE));
        assert_eq!(job.labels, spec.needs);
        assert_eq!(task.payload.job(), Some(&spec));
        assert_eq!(Queue::from_words(&["gpu=yes"]).unwrap().job(), None);
        let nested = NewTask::job_of_class(&spec, OWN_NODE, JobClass::Level(1)).unwrap();
        assert_eq!((task.queue.job_level(), nested.queue.job_level()), (0, 1));
        let nested = nested.queue.job().unwrap();
        assert!(
            nested.is_from(OWN_NODE) && !nested.permits(OWN_NODE) && nested.labels == spec.needs
        );
    }

    #[test]
    fn job_takes_no_slot_from_the_jobs_that_it_submits() {
        let spec = JobSpec { command: vec!["true".to_owned()], ..JobSpec::default() };
        let agent = Name::from_node_id(OWN_NODE);
        let concurrency = Some(1);
        let node = TaskCandidate {
            agent,
            node: OWN_NODE,
            extra_capabilities: 0,
            node_load: None,
            ask: None,
            concurrency,
        };
        let context = ApplyContext { clock: 1, by: OWN_NODE, at: Wall(1) };
        let mut tasks = Tasks::default();
        let mut submit_two_and_assign = |parent: Option<u64>| -> Vec<u64> {
            let level = parent.map_or(0, |job| tasks.level_within(job));
            let job = NewTask::job_of_class(&spec, OWN_NODE, JobClass::Level(level)).unwrap();
            let submission = TaskCommand::Submit(vec![job.clone(), job]);
            tasks.apply(context, submission, &mut Vec::new()).unwrap();
            let queues = tasks
                .open_queues()
                .map(|(queue, _)| (queue.clone(), vec![node.clone()]));
            let candidates = queues.collect();
            let round = Dispatcher::new(7).round(&tasks, 1, &candidates, LoadLimits::default());
            let started_ids = round.choices.iter().map(|choice| choice.task).collect();
            let assign = TaskCommand::Assign { choices: round.choices, max_in_flight: 1 };
            tasks.apply(context, assign, &mut Vec::new()).unwrap();
            started_ids
        };

        assert_eq!(submit_two_and_assign(None), [1]);
        assert_eq!(submit_two_and_assign(Some(1)), [3]);
        assert_eq!(submit_two_and_assign(Some(3)), [5]);
    }

    #[test]
    fn single_jobs_and_runs_of_schedules_do_not_wait_behind_a_map() {
        let item = NewTask::job_of_class(&JobSpec::default(), OWN_NODE, JobClass::Map).unwrap();
        let job = NewTask::job(&JobSpec::default(), OWN_NODE).unwrap();
        let class = JobClass::Scheduled(AloneRule::Run);
        let run = NewTask::job_of_class(&JobSpec::default(), OWN_NODE, class).unwrap();
        let agent = Name::from_node_id(OWN_NODE);
        let concurrency = Some(1);
        let node = TaskCandidate {
            agent,
            node: OWN_NODE,
            extra_capabilities: 0,
            node_load: None,
            ask: None,
            concurrency,
        };
        let node_load = Some(NodeLoad { cpu_percent: 100, memory_percent: 0 });
        let busy_node = TaskCandidate { node_load, ..node.clone() };
        let candidates = [(&item, node), (&job, busy_node.clone()), (&run, busy_node)];
        let candidates = candidates.map(|(task, node)| (task.queue.clone(), vec![node])).into();
        let context = ApplyContext { clock: 1, by: OWN_NODE, at: Wall(1) };
        let mut tasks = Tasks::default();

        let submissions = [vec![item.clone(), item], vec![job.clone(), job], vec![run]];
        let started_ids = submissions.map(|jobs| {
            tasks
                .apply(context, TaskCommand::Submit(jobs), &mut Vec::new())
                .unwrap();
            let round = Dispatcher::new(7).round(&tasks, 1, &candidates, LoadLimits::default());
            let started_ids: Vec<u64> = round.choices.iter().map(|choice| choice.task).collect();
            let assign = TaskCommand::Assign { choices: round.choices, max_in_flight: 1 };
            tasks.apply(context, assign, &mut Vec::new()).unwrap();
            started_ids
        });

        assert_eq!(started_ids, [[1], [3], [5]]);
        assert_eq!([1, 5].map(|job| tasks.level_within(job)), [1, 1]);
    }

    #[test]
    fn timeout_is_shown_and_does_not_affect_job_identity() {
        let spec_with_timeout = JobSpec { timeout_ms: Some(5_000), ..JobSpec::default() };
        let jobs = [&JobSpec::default(), &spec_with_timeout]
            .map(|spec| NewTask::job(spec, OWN_NODE).unwrap());
        let context = ApplyContext { clock: 1, by: OWN_NODE, at: Wall(1) };
        let mut tasks = Tasks::default();

        tasks
            .apply(context, TaskCommand::Submit(jobs.to_vec()), &mut Vec::new())
            .unwrap();

        assert_eq!(jobs[0].payload, jobs[1].payload);
        assert_eq!(
            [1, 2].map(|id| tasks.job(id, 1).unwrap().spec),
            [JobSpec::default(), spec_with_timeout]
        );
    }

    #[test]
    fn job_with_files_prefers_its_submitter_unless_that_node_is_busier() {
        let chosen_nodes = |send, own_cpu_percent| {
            let spec = JobSpec { command: vec!["true".to_owned()], send, ..JobSpec::default() };
            let job = NewTask::job(&spec, OWN_NODE).unwrap();
            let candidate = |(node, cpu_percent)| TaskCandidate {
                agent: Name::from_node_id(node),
                node,
                extra_capabilities: 0,
                node_load: Some(NodeLoad { cpu_percent, memory_percent: 0 }),
                ask: None,
                concurrency: Some(4),
            };
            let nodes = [(OWN_NODE, own_cpu_percent), (OTHER_NODE, 0)].map(candidate);
            let candidates = [(job.queue.clone(), nodes.to_vec())].into();
            let context = ApplyContext { clock: 0, by: OWN_NODE, at: Wall(1) };
            let mut tasks = Tasks::default();
            let submission = TaskCommand::Submit(vec![job.clone(), job]);
            tasks.apply(context, submission, &mut Vec::new()).unwrap();
            let round = Dispatcher::new(7).round(&tasks, 0, &candidates, LoadLimits::default());
            round
                .choices
                .into_iter()
                .map(|choice| choice.agent)
                .collect::<Vec<_>>()
        };
        let files = Some(ContentId([3; 32]));
        let names = |nodes: [NodeId; 2]| nodes.map(Name::from_node_id);

        assert_eq!(chosen_nodes(files, 20), names([OWN_NODE, OTHER_NODE]));
        assert_eq!(chosen_nodes(None, 20), names([OTHER_NODE, OWN_NODE]));
        assert_eq!(chosen_nodes(files, 60), names([OTHER_NODE, OTHER_NODE]));
    }

    #[test]
    fn job_without_its_program_is_tried_on_every_node_before_one_gets_it_again() {
        let spec = JobSpec { command: vec!["true".to_owned()], ..JobSpec::default() };
        let job = NewTask::job(&spec, OWN_NODE).unwrap();
        let candidate = |byte| {
            let node = NodeId([byte; 32]);
            let agent = Name::from_node_id(node);
            let concurrency = Some(1);
            TaskCandidate {
                agent,
                node,
                extra_capabilities: 0,
                node_load: None,
                ask: None,
                concurrency,
            }
        };
        let candidates = [(job.queue.clone(), [1, 2, 3].map(candidate).to_vec())].into();
        let context = |second: u32| ApplyContext {
            clock: u64::from(second) * 1_000_000_000,
            by: OWN_NODE,
            at: Wall(1),
        };
        let mut tasks = Tasks::default();
        let mut tried_agents = BTreeSet::new();
        tasks
            .apply(context(0), TaskCommand::Submit(vec![job]), &mut Vec::new())
            .unwrap();

        for attempt in 1..=4 {
            let context = context(attempt);
            let round =
                Dispatcher::new(7).round(&tasks, context.clock, &candidates, LoadLimits::default());
            let choices = round.choices;
            let end = AttemptEnd::Unable { reason: String::new() };
            let agent = choices[0].agent.clone();
            let settlement = Settlement { task: 1, attempt, agent: agent.clone(), end };
            let assign = TaskCommand::Assign { choices, max_in_flight: 1 };
            tasks.apply(context, assign, &mut Vec::new()).unwrap();
            tasks
                .apply(context, TaskCommand::Settle(vec![settlement]), &mut Vec::new())
                .unwrap();

            assert_eq!(tried_agents.insert(agent), attempt <= 3);
        }
    }

    #[test]
    fn files_are_needed_until_their_jobs_have_ended() {
        let mut tasks = Tasks::default();
        let files = [1, 2].map(|byte| ContentId([byte; 32]));
        let context = ApplyContext { clock: 1, by: OWN_NODE, at: Wall(1) };
        let job = |file| {
            let command = vec!["true".to_owned()];
            let spec = JobSpec { command, send: Some(file), ..JobSpec::default() };
            NewTask::job(&spec, OWN_NODE).unwrap()
        };
        let submission = TaskCommand::Submit(files.map(job).to_vec());
        let ids = tasks.apply(context, submission, &mut Vec::new()).unwrap().ids();
        assert_eq!(tasks.job_inputs(OWN_NODE), files);
        assert!(tasks.job_inputs(OTHER_NODE).is_empty());

        tasks
            .apply(context, TaskCommand::Cancel(vec![ids[0]]), &mut Vec::new())
            .unwrap();

        assert_eq!(tasks.job_inputs(OWN_NODE), files[1..]);
    }

    #[test]
    fn job_in_a_queue_of_agents_is_rejected_and_so_is_the_reverse() {
        let job = NewTask::job(&JobSpec::default(), OWN_NODE).unwrap();
        let call = TaskPayload::Call { method: "run".to_owned(), params: String::new() };
        let for_agents = NewTask { queue: Queue::from_words(&["work"]).unwrap(), ..job.clone() };

        for task in [for_agents, NewTask { payload: call, ..job }] {
            let error = TaskError::InvalidField { field: "capabilities".to_owned() };
            assert_eq!(Tasks::default().check_one(&task), Err(error));
        }
    }

    #[test]
    fn specification_and_result_round_trip_through_the_wire_format() {
        let id = Some(ContentId([3; 32]));
        let spec = JobSpec { command: vec!["true".to_owned()], stdin: id, ..JobSpec::default() };
        let result = JobResult {
            exit: JobExit::Signal(9),
            node: OWN_NODE,
            took_ms: 1,
            stdout: JobOutput::default(),
            stderr: JobOutput::new(vec![0xff, 0]),
            out: None,
            fetched: id,
        };
        let job = (TaskPayload::Job(Box::new(spec)), TaskValue::Job(Box::new(result)));

        let bytes = wire::to_bytes(&job).unwrap();

        assert_eq!(wire::from_bytes::<(TaskPayload, TaskValue)>(&bytes).unwrap(), job);
    }
}
