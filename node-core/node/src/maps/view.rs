//! Progress of maps, derived from the jobs in the cluster state and the records of this node.
//!
//! A map is a set of jobs that were started together, one for each input. Every node sees the jobs
//! that have been submitted so far. If this node keeps a record of the map, it also knows the
//! remaining inputs and whether the results have been saved; otherwise the view is built from the
//! jobs alone.

use std::{cmp::Reverse, collections::BTreeMap};

use covey_cluster_logic::{
    cluster_state::ClusterState,
    tasks::{Task, TaskEnd, TaskPhase, TaskState},
};
use covey_types::{Name, NodeId, Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{MapRecord, plan::shell_line};

/// Maximum number of listed maps, and of listed jobs of a map: a few screens of rows.
const MAX_ROWS: usize = 200;

/// Map or single job, with its progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct MapView {
    pub id: u64,
    pub kind: MapKind,
    /// Given name, or else the name of the program.
    pub name: String,
    /// Command line of the map if this node's panel started it, or else of its first job.
    pub command: String,
    /// Number of jobs, each of which is counted in one of the following fields.
    pub total: usize,
    pub succeeded: usize,
    pub failed: usize,
    pub cancelled: usize,
    /// Number of jobs that wait for a computer.
    pub queued: usize,
    /// Number of running jobs on each computer.
    #[ts(type = "Record<string, number>")]
    pub running: BTreeMap<NodeId, usize>,
    /// Time of the start, by the clock of the starting node.
    pub at: Wall,
    /// Estimated time until the end, in milliseconds; absent until a job has succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remaining_ms: Option<u64>,
    /// Folder of this computer that gets the results.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub results: Option<String>,
    /// Number of jobs whose result files were renamed, so as not to overwrite existing files.
    pub renamed: usize,
    /// `true` if this node can run the failed and cancelled jobs again.
    pub can_resume: bool,
    /// `true` if this node can run all jobs again, as a new map.
    pub can_repeat: bool,
}

/// Origin of a map.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum MapKind {
    /// Single job.
    Job,
    /// Runs a job for each input.
    Map,
    /// Open run of a schedule.
    Schedule,
    /// Open jobs of a workflow.
    Workflow,
}

/// Job of a map.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MapItemView {
    /// Name of the input, or the command line.
    pub label: String,
    /// State of the job; `failed` also after an exit code other than 0.
    pub state: TaskPhase,
    /// Number of the job, once submitted.
    pub job: Option<u64>,
    /// Computer that runs or ran the job.
    pub node: Option<NodeId>,
    /// Reason for a failure, or a message about the result files that were renamed.
    pub note: Option<String>,
}

/// Jobs of one map.
pub(super) struct MapJobs<'a> {
    kind: MapKind,
    /// Time at which the map was started.
    at: Wall,
    /// Latest job for each input, by the index of the input.
    jobs: BTreeMap<usize, SubmittedJob<'a>>,
    /// This node's record of the map, if it has one.
    record: Option<&'a MapRecord>,
}

/// Job of a map as it appears in the cluster state.
struct SubmittedJob<'a> {
    number: u64,
    task: &'a Task,
}

/// Groups the cluster's jobs and this node's records into maps, by id.
///
/// Single jobs, runs of schedules and workflows are shown as maps too. They have no map id, so the
/// number of their first job serves as one.
pub(super) fn collect<'a>(
    state: &'a ClusterState,
    records: &'a BTreeMap<u64, MapRecord>,
) -> BTreeMap<u64, MapJobs<'a>> {
    let mut maps = BTreeMap::new();
    for (id, record) in records {
        let kind = if record.plan.is_single_job() {
            MapKind::Job
        } else {
            MapKind::Map
        };
        // The id of a map is the time at which it was started.
        maps.insert(
            *id,
            MapJobs { kind, at: Wall(*id), jobs: BTreeMap::new(), record: Some(record) },
        );
    }

    let mut workflow_ids = BTreeMap::<&Name, u64>::new();
    for (job, task) in state.tasks().iter().filter(|(_, task)| task.spec.queue.is_job()) {
        let workflow = task
            .spec
            .session
            .as_ref()
            .filter(|name| state.workflows().get(name).is_some());
        let (id, kind) = match (task.spec.map, workflow) {
            (Some(position), _) if position.size > 1 => (position.id, MapKind::Map),
            (Some(position), _) => (position.id, MapKind::Job),
            // Only the queues of schedules have an `alone_rule`.
            (None, _) if task.spec.queue.alone_rule().is_some() => (job, MapKind::Schedule),
            (None, Some(name)) => (*workflow_ids.entry(name).or_insert(job), MapKind::Workflow),
            (None, None) => (job, MapKind::Job),
        };

        // Schedules and workflows list their ended jobs themselves.
        if task.is_over() && matches!(kind, MapKind::Schedule | MapKind::Workflow) {
            continue;
        }

        let map = maps.entry(id).or_insert_with(|| MapJobs {
            kind,
            at: task.at,
            jobs: BTreeMap::new(),
            record: None,
        });
        let index = match task.spec.map {
            Some(position) => position.index,
            None => map.jobs.len(),
        };
        map.jobs.insert(index, SubmittedJob { number: job, task });
    }

    maps
}

/// Returns the views of the open maps, and then of the newest ended maps.
pub(super) fn list(maps: &BTreeMap<u64, MapJobs<'_>>) -> Vec<MapView> {
    let mut rows: Vec<_> = maps.iter().collect();
    rows.sort_by_cached_key(|(id, map)| Reverse((map.is_open(), map.at, **id)));

    let mut views = Vec::new();
    for (id, map) in rows {
        // A map from `covey map --detach` is listed even beyond the limit, because someone may
        // still have to fetch its results.
        let is_detached = map.record.is_some_and(|record| record.plan.prepared.is_some());
        if views.len() < MAX_ROWS || is_detached {
            views.push(map.view(*id));
        }
    }

    views
}

impl MapItemView {
    pub(super) fn without_job(label: String, state: TaskPhase) -> Self {
        Self { label, state, job: None, node: None, note: None }
    }

    pub(super) fn of_job(label: String, job: u64, task: &Task) -> Self {
        let failure = task.failure();
        let (state, agent) = match &task.state {
            TaskState::Queued { .. } => (TaskPhase::Queued, None),
            TaskState::Running { agent, .. } => (TaskPhase::Running, Some(agent)),
            TaskState::Ended { ending: TaskEnd::Cancelled, agent, .. } => {
                (TaskPhase::Cancelled, agent.as_ref())
            }
            TaskState::Ended { agent, .. } if failure.is_some() => {
                (TaskPhase::Failed, agent.as_ref())
            }
            TaskState::Ended { agent, .. } => (TaskPhase::Done, agent.as_ref()),
        };

        // A job is assigned to a node, whose id takes the place of the agent's name.
        let node = agent.and_then(|agent| agent.as_str().parse().ok());
        let note = match failure {
            Some(reason) if state == TaskPhase::Failed => Some(reason.as_str().to_owned()),
            _ => None,
        };

        Self { label, state, job: Some(job), node, note }
    }
}

impl SubmittedJob<'_> {
    /// Returns the view of this job, with an empty label.
    fn item(&self) -> MapItemView {
        MapItemView::of_job(String::new(), self.number, self.task)
    }
}

impl MapJobs<'_> {
    /// Returns the numbers of the jobs that have not ended.
    pub(super) fn open_jobs(&self) -> Vec<u64> {
        self.jobs
            .values()
            .filter(|job| !job.task.is_over())
            .map(|job| job.number)
            .collect()
    }

    /// Returns the node that started this map, if it may still have jobs to submit. Returns `None`
    /// if this node has the map's record, since it is then the submitter itself.
    pub(super) fn pending_submitter(&self) -> Option<NodeId> {
        if self.record.is_some() {
            return None;
        }

        // A resumed map submits earlier indexes again, so the latest job shows the progress.
        let latest = self.jobs.values().max_by_key(|job| job.number)?;
        let position = latest.task.spec.map?;
        let has_more_inputs = position.index.saturating_add(1) < position.size;
        if has_more_inputs { Some(latest.task.by) } else { None }
    }

    /// Returns the jobs that need attention first: failed, renamed, running, and then the rest.
    pub(super) fn item_views(&self) -> Vec<MapItemView> {
        let mut items = self.items();
        items.sort_by_key(|(_, item)| {
            (item.state != TaskPhase::Failed, item.note.is_none(), item.state != TaskPhase::Running)
        });

        items
            .into_iter()
            .take(MAX_ROWS)
            .map(|(index, item)| MapItemView { label: self.label(index), ..item })
            .collect()
    }

    fn is_open(&self) -> bool {
        match self.record {
            Some(record) => record.is_open(),
            None => self.jobs.values().any(|job| !job.task.is_over()),
        }
    }

    fn label(&self, index: usize) -> String {
        match (self.record, self.jobs.get(&index)) {
            (Some(record), _) => record.plan.label(index),
            (None, Some(job)) => command_line(job.task),
            (None, None) => String::new(),
        }
    }

    /// Returns the known jobs with their indexes. Their labels may be empty.
    fn items(&self) -> Vec<(usize, MapItemView)> {
        let Some(record) = self.record else {
            return self.jobs.iter().map(|(index, job)| (*index, job.item())).collect();
        };

        let mut items = Vec::new();
        for (index, outcome) in record.outcomes.iter().enumerate() {
            let item = match outcome {
                Some(outcome) => outcome.clone(),
                None => self.open_item(record, index),
            };
            items.push((index, item));
        }

        items
    }

    /// Returns the view of an input for which `record` has no outcome yet.
    fn open_item(&self, record: &MapRecord, index: usize) -> MapItemView {
        // A job from before the map was resumed says nothing about the current run.
        let item = match self.jobs.get(&index) {
            Some(job) if job.number >= record.first_job => job.item(),
            _ => return MapItemView::without_job(String::new(), TaskPhase::Queued),
        };

        if item.state == TaskPhase::Done {
            // The results are still on their way to the folder.
            let note = Some("saving the results".to_owned());
            return MapItemView { state: TaskPhase::Running, note, ..item };
        }

        item
    }

    /// Returns the number of jobs that a map without a record has not submitted.
    fn unsubmitted_count(&self) -> usize {
        if self.record.is_some() {
            return 0;
        }

        let Some(last_job) = self.jobs.values().next_back() else {
            return 0;
        };
        let Some(position) = last_job.task.spec.map else {
            return 0;
        };
        position.size.saturating_sub(position.index).saturating_sub(1)
    }

    /// Whether an ended map gave up its unsubmitted jobs after a failure. For a named map we cannot
    /// tell, and assume not: it also skips the jobs that succeeded in an earlier run.
    fn has_stopped_early(&self) -> bool {
        self.jobs
            .values()
            .any(|job| job.task.spec.session.is_none() && job.task.failure().is_some())
    }

    /// Estimates the time left from the mean duration of the successful jobs. A running job counts
    /// as half done.
    fn remaining_ms(&self, queued: usize, running: usize) -> Option<u64> {
        let durations: Vec<u64> = self
            .jobs
            .values()
            .filter_map(|job| job.task.job_result())
            .filter(|result| result.exit.is_success())
            .map(|result| result.took_ms)
            .collect();

        let mean = durations.iter().sum::<u64>().checked_div(durations.len() as u64)?;
        let half_jobs_left = (queued as u64).saturating_mul(2).saturating_add(running as u64);
        // The remaining work is assumed to run with as many parallel jobs as now.
        mean.saturating_mul(half_jobs_left).checked_div(2 * running as u64)
    }

    fn view(&self, id: u64) -> MapView {
        let items = self.items();
        let count = |state: TaskPhase| items.iter().filter(|(_, item)| item.state == state).count();

        // Jobs that were not submitted are either still to come, or were dropped after a failure.
        let (pending, dropped) = if self.is_open() {
            (self.unsubmitted_count(), 0)
        } else if self.has_stopped_early() {
            (0, self.unsubmitted_count())
        } else {
            (0, 0)
        };
        let queued = count(TaskPhase::Queued).saturating_add(pending);

        let plan = self.record.map(|record| &record.plan);
        let (name, command) = match (plan, self.jobs.values().next()) {
            (Some(plan), _) => (plan.name.as_ref(), plan.line.clone()),
            (None, Some(job)) => (job.task.spec.session.as_ref(), command_line(job.task)),
            (None, None) => (None, String::new()),
        };
        let name = match name {
            Some(name) => name.to_string(),
            None => program_name(&command),
        };

        // A successful job has a note only if its results were renamed.
        let renamed = items
            .iter()
            .filter(|(_, item)| item.state == TaskPhase::Done && item.note.is_some())
            .count();

        MapView {
            id,
            kind: self.kind,
            name,
            command,
            total: items.len().saturating_add(pending + dropped),
            succeeded: count(TaskPhase::Done),
            failed: count(TaskPhase::Failed),
            cancelled: count(TaskPhase::Cancelled).saturating_add(dropped),
            queued,
            running: running_by_node(&items),
            at: self.at,
            remaining_ms: self.remaining_ms(queued, count(TaskPhase::Running)),
            results: plan.and_then(|plan| Some(plan.results.as_ref()?.display().to_string())),
            renamed,
            can_resume: self.record.is_some_and(MapRecord::can_resume),
            can_repeat: self.record.is_some_and(MapRecord::can_repeat),
        }
    }
}

/// Counts the running jobs on each computer.
fn running_by_node(items: &[(usize, MapItemView)]) -> BTreeMap<NodeId, usize> {
    let mut running = BTreeMap::<NodeId, usize>::new();
    for (_, item) in items {
        if item.state == TaskPhase::Running
            && let Some(node) = item.node
        {
            // A job whose results are being saved has already passed its CPU to the next job.
            let uses_cpu = item.note.is_none();
            *running.entry(node).or_default() += usize::from(uses_cpu);
        }
    }

    // A computer stays listed until the results of its last job are saved.
    for jobs in running.values_mut() {
        *jobs = (*jobs).max(1);
    }

    running
}

fn command_line(task: &Task) -> String {
    task.spec.payload.job().map(shell_line).unwrap_or_default()
}

/// Returns the name of the first program in a command line.
fn program_name(line: &str) -> String {
    let words = shlex::split(line).unwrap_or_default();
    let program = words.iter().find(|word| !word.contains('=') && *word != "exec");
    program
        .and_then(|path| path.rsplit('/').next())
        .unwrap_or("job")
        .to_owned()
}

#[cfg(test)]
mod tests {
    use covey_cluster_logic::tasks::{ApplyContext, MapPosition, NewTask, TaskCommand, Tasks};
    use covey_types::job::JobSpec;

    use super::*;

    #[test]
    fn jobs_that_are_not_submitted_yet_count_as_queued() {
        let node = NodeId([1; 32]);
        let command = ["sh", "-c", "covey_1='a b'; /bin/gzip \"${covey_1}\""].map(str::to_owned);
        let job = NewTask::job(&JobSpec { command: command.to_vec(), ..JobSpec::default() }, node);
        let job = NewTask { map: Some(MapPosition { id: 7, index: 0, size: 40 }), ..job.unwrap() };
        let context = ApplyContext { clock: 1, by: node, at: Wall(7) };
        let mut tasks = Tasks::default();
        tasks
            .apply(context, TaskCommand::Submit(vec![job]), &mut Vec::new())
            .unwrap();
        let jobs = tasks
            .iter()
            .map(|(number, task)| SubmittedJob { number, task })
            .enumerate()
            .collect();

        let view = MapJobs { kind: MapKind::Map, at: Wall(7), jobs, record: None }.view(7);

        assert_eq!((view.name.as_str(), view.total, view.queued), ("gzip", 40, 40));
        assert_eq!((view.running.len(), view.remaining_ms), (0, None));
    }
}
