//! Background task of the steward, which assigns tasks and calls their agents.

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use covey_cluster_logic::{
    cluster_state::{ClusterState, StatePart},
    tasks::{
        AttemptEnd, DispatchRound, Dispatcher, LoadLimits, OpenTasks, Queue, Settlement,
        TaskCandidate, TaskCommand, TaskState, Tasks,
    },
};
use covey_os::{
    entropy,
    task::{Task, propagate_panic, reap},
};
use covey_raft::ConsensusHandle;
use covey_types::NodeId;
use tokio::{
    sync::mpsc,
    task::{AbortHandle, JoinSet},
    time::{Instant, sleep},
};

use super::{attempt, results::propose_results};
use crate::{
    base::{Base, stewardship::Stewardship},
    serve::reservations::active_reservations,
    settings::NodeSettings,
    work::messages::Messages,
};

/// Lifetime of cached task candidates: a search for a thousand agents occupies the event loop of
/// the node for a millisecond.
const CANDIDATE_TTL: Duration = Duration::from_millis(100);
/// Interval between checks while a task waits for an agent.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Minimum pause between two rounds. A deadline that has passed here may not have passed on the
/// leader's clock yet.
const MIN_PAUSE: Duration = Duration::from_millis(10);
/// Pause after a failed proposal.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// Capacity of the channel for results.
const RESULT_CAPACITY: usize = 1_024;

/// Handles of the node that the steward uses.
#[derive(Debug)]
struct StewardHandles {
    stewardship: Stewardship,
    consensus: ConsensusHandle,
    messages: Messages,
    settings: NodeSettings,
}

/// State of the steward.
#[derive(Debug)]
struct TaskSteward {
    handles: StewardHandles,
    dispatcher: Dispatcher,
    /// Cached candidates of each queue, with the time of the search.
    candidates: BTreeMap<Queue, (Instant, Vec<TaskCandidate>)>,
    calls: HashMap<u64, AbortHandle>,
    /// Owner of the tasks that run the calls.
    tasks: JoinSet<()>,
    results: mpsc::Sender<Settlement>,
}

/// Starts the steward of tasks.
pub(crate) fn start(base: &Base, messages: Messages, settings: NodeSettings) {
    base.supervise("task steward", move |base| {
        follow(StewardHandles {
            stewardship: base.stewardship(StatePart::Tasks),
            consensus: base.consensus,
            messages: messages.clone(),
            settings: settings.clone(),
        })
    });
}

/// Runs until the node stops.
async fn follow(handles: StewardHandles) {
    // Randomness spreads the assignments; without entropy, a constant seed is sufficient.
    let seed = entropy::bytes().map_or(0, u64::from_be_bytes);
    let (result_sender, results) = mpsc::channel(RESULT_CAPACITY);
    let mut proposer =
        Task::spawn(propose_results(handles.consensus.clone(), results, Duration::ZERO));
    let mut steward = TaskSteward {
        handles,
        dispatcher: Dispatcher::new(seed),
        candidates: BTreeMap::new(),
        calls: HashMap::new(),
        tasks: JoinSet::new(),
        results: result_sender,
    };
    loop {
        reap(&mut steward.tasks);
        let pause = steward.run_round().await;
        let pause = async {
            match pause {
                Some(pause) => sleep(pause).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            is_running = steward.handles.stewardship.changed() => if !is_running { return },
            () = pause => {}
            outcome = &mut proposer => return propagate_panic(outcome).unwrap_or_default(),
        }
    }
}

impl TaskSteward {
    /// Runs one scheduling round, and returns the maximum time until the next.
    async fn run_round(&mut self) -> Option<Duration> {
        let queues = self.queues();
        if queues.is_empty() && self.dispatcher.active_attempts() == 0 {
            return None;
        }
        let lost_attempts = self.lost_jobs(&queues);
        let mut candidates = self.candidates(queues).await;
        if self.handles.stewardship.has_overlay() {
            let own_id = self.handles.stewardship.node();
            for candidates in candidates.values_mut() {
                candidates.retain(|candidate| candidate.node == own_id);
            }
        }
        let clock = self.handles.stewardship.clock();
        let limits = LoadLimits::from(&*self.handles.settings.values());
        let dispatcher = &mut self.dispatcher;
        let reservations = active_reservations(&self.handles.consensus);
        let dispatch = |state: &ClusterState| {
            state.tasks().apply_reservations(&reservations, &mut candidates);
            dispatcher.set_reservations(reservations);
            dispatcher.round(state.tasks(), clock, &candidates, limits)
        };
        let round = self.handles.stewardship.read_local(dispatch)?;
        let has_stuck_tasks = !round.stuck.is_empty();
        let until_next_round =
            round.next_round_at.map(|at| Duration::from_nanos(at.saturating_sub(clock)));
        if !self.execute(round, lost_attempts, limits).await {
            return Some(RETRY_INTERVAL);
        }
        let until_check = has_stuck_tasks.then_some(CHECK_INTERVAL);
        until_next_round.into_iter().chain(until_check).min().map(|pause| pause.max(MIN_PAUSE))
    }

    /// Returns the queues with open tasks of which this node is the steward.
    fn queues(&self) -> Vec<Queue> {
        let stewardship = &self.handles.stewardship;
        let is_own = |queue: &&Queue| stewardship.is_steward(&format!("tasks/{queue}"));
        let own_queues = |state: &ClusterState| {
            state.tasks().open_queues().map(|(queue, _)| queue).filter(is_own).cloned().collect()
        };
        stewardship.read_local(own_queues).unwrap_or_default()
    }

    /// Returns settlements for the running jobs whose node is down or has become an observer, since
    /// such a node reports no result. A node that was down may return, and still run these jobs.
    fn lost_jobs(&self, queues: &[Queue]) -> Vec<Settlement> {
        let stewardship = &self.handles.stewardship;
        // Other members cannot report to an overlay.
        let only_node = stewardship.has_overlay().then(|| stewardship.node());
        let find_lost = |state: &ClusterState| {
            let tasks = state.tasks();
            let queues = queues.iter().filter(|queue| queue.is_job());
            let jobs =
                queues.filter_map(|queue| tasks.open_tasks_of(queue)).flat_map(OpenTasks::running);
            let settle_if_lost = |id| {
                let task = tasks.get(id)?;
                let TaskState::Running { agent, .. } = &task.state else { return None };
                let node = agent.as_str().parse::<NodeId>().ok()?;
                if stewardship.can_run_programs(node) && only_node.is_none_or(|only| only == node) {
                    return None;
                }
                let end = AttemptEnd::Late { reason: "its computer was lost".to_owned() };
                Some(Settlement { task: id, attempt: task.attempt, agent: agent.clone(), end })
            };
            jobs.filter_map(settle_if_lost).take(Tasks::MAX_SUBMISSION).collect()
        };
        stewardship.read_local(find_lost).unwrap_or_default()
    }

    /// Returns the candidates for each queue.
    async fn candidates(&mut self, queues: Vec<Queue>) -> BTreeMap<Queue, Vec<TaskCandidate>> {
        let now = Instant::now();
        self.candidates.retain(|queue, _| queues.contains(queue));
        let is_fresh = |at: Instant| now.duration_since(at) < CANDIDATE_TTL;
        let is_stale =
            |queue: &Queue| self.candidates.get(queue).is_none_or(|(at, _)| !is_fresh(*at));
        let stale_queues: Vec<Queue> =
            queues.iter().filter(|queue| is_stale(queue)).cloned().collect();
        if !stale_queues.is_empty() {
            // A stopping node returns no candidates.
            let new_candidates =
                self.handles.messages.task_candidates(stale_queues).await.unwrap_or_default();
            self.candidates.extend(
                new_candidates.into_iter().map(|(queue, candidates)| (queue, (now, candidates))),
            );
        }
        self.candidates
            .iter()
            .map(|(queue, (_, candidates))| (queue.clone(), candidates.clone()))
            .collect()
    }

    /// Starts and aborts calls, and proposes assignments and lost attempts; returns `false` if a
    /// proposal failed.
    async fn execute(
        &mut self,
        round: DispatchRound,
        lost_attempts: Vec<Settlement>,
        limits: LoadLimits,
    ) -> bool {
        let DispatchRound { calls, dropped, choices, expired, .. } = round;
        for id in dropped {
            if let Some(call) = self.calls.remove(&id) {
                call.abort();
            }
        }
        for call in calls {
            let messages = self.handles.messages.clone();
            let results = self.results.clone();
            let task = call.task;
            let call = self.tasks.spawn(async move {
                if let Some(settlement) = attempt::run(messages, call).await {
                    // The channel is closed when the node stops.
                    drop(results.send(settlement).await);
                }
            });
            self.calls.insert(task, call);
        }
        let mut commands = Vec::new();
        if !choices.is_empty() {
            commands.push(TaskCommand::Assign { choices, max_in_flight: limits.in_flight });
        }
        if !expired.is_empty() {
            commands.push(TaskCommand::Expire(expired));
        }
        if !lost_attempts.is_empty() {
            commands.push(TaskCommand::Settle(lost_attempts));
        }
        for command in commands {
            if let Err(error) = self.handles.stewardship.propose(command, None).await {
                tracing::debug!(%error, "task command was not committed; retrying");
                return false;
            }
        }
        true
    }
}
