//! Background task of the steward, which assigns tasks and calls their agents.
//!
//! Each queue has one steward: the live member that rendezvous hashing selects for it. In a round,
//! the steward finds the agents that could take its tasks (the *candidates*), lets the
//! `Dispatcher` decide, and then starts the calls and proposes the assignments.
//!
//! The survivor of a two-node cluster has no majority. It runs jobs in an *overlay*, a private copy
//! of the cluster state, and enters them into the Raft log later.

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use covey_cluster_logic::{
    cluster_state::StatePart,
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
    candidates: BTreeMap<Queue, CachedCandidates>,
    /// Calls that were started, by the number of their task.
    calls: HashMap<u64, AbortHandle>,
    /// Owner of the Tokio tasks that run the calls.
    tasks: JoinSet<()>,
    /// Channel to the Tokio task that proposes the results.
    results: mpsc::Sender<Settlement>,
}

/// Result of a search for the candidates of a queue.
#[derive(Debug)]
struct CachedCandidates {
    found_at: Instant,
    candidates: Vec<TaskCandidate>,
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

/// Runs a round whenever one is due or the tasks change, until the node stops.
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

        let next_round = async {
            match pause {
                Some(pause) => sleep(pause).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            is_running = steward.handles.stewardship.changed() => if !is_running { return },
            () = next_round => {}
            outcome = &mut proposer => return propagate_panic(outcome).unwrap_or_default(),
        }
    }
}

impl TaskSteward {
    /// Runs one scheduling round. Returns the maximum time until the next round, or `None` if no
    /// round is needed until something changes.
    async fn run_round(&mut self) -> Option<Duration> {
        let queues = self.queues();
        if queues.is_empty() && self.dispatcher.active_attempts() == 0 {
            return None;
        }

        let lost_attempts = self.lost_jobs(&queues);
        let mut candidates = self.candidates(queues).await;
        if self.handles.stewardship.has_overlay() {
            // Other members cannot report to an overlay, so only this node may take the work.
            let own_id = self.handles.stewardship.node();
            for queue_candidates in candidates.values_mut() {
                queue_candidates.retain(|candidate| candidate.node == own_id);
            }
        }

        let clock = self.handles.stewardship.clock();
        let limits = LoadLimits::from(&*self.handles.settings.values());
        let dispatcher = &mut self.dispatcher;
        let reservations = active_reservations(&self.handles.consensus);
        let round = self.handles.stewardship.read_local(|state| {
            state.tasks().apply_reservations(&reservations, &mut candidates);
            dispatcher.set_reservations(reservations);
            dispatcher.round(state.tasks(), clock, &candidates, limits)
        })?;

        let pause = pause_after(&round, clock);
        if !self.execute(round, lost_attempts, limits).await {
            return Some(RETRY_INTERVAL);
        }

        pause
    }

    /// Returns the queues with open tasks of which this node is the steward.
    fn queues(&self) -> Vec<Queue> {
        let stewardship = &self.handles.stewardship;

        let mut queues = Vec::new();
        stewardship.read_local(|state| {
            for (queue, _) in state.tasks().open_queues() {
                if stewardship.is_steward(&format!("tasks/{queue}")) {
                    queues.push(queue.clone());
                }
            }
        });

        queues
    }

    /// Returns settlements for the running jobs whose node is down or has become an observer, since
    /// such a node reports no result. A node that was down may return, and still run these jobs.
    fn lost_jobs(&self, queues: &[Queue]) -> Vec<Settlement> {
        let stewardship = &self.handles.stewardship;
        // Other members cannot report to an overlay.
        let only_node = if stewardship.has_overlay() { Some(stewardship.node()) } else { None };

        let lost = stewardship.read_local(|state| {
            let tasks = state.tasks();
            queues
                .iter()
                .filter(|queue| queue.is_job())
                .filter_map(|queue| tasks.open_tasks_of(queue))
                .flat_map(OpenTasks::running)
                .filter_map(|id| self.settle_if_lost(tasks, id, only_node))
                .take(Tasks::MAX_SUBMISSION)
                .collect()
        });
        lost.unwrap_or_default()
    }

    /// Returns a settlement for the job `id` if its node cannot report a result. If `only_node` is
    /// set, no other node can.
    fn settle_if_lost(
        &self,
        tasks: &Tasks,
        id: u64,
        only_node: Option<NodeId>,
    ) -> Option<Settlement> {
        let task = tasks.get(id)?;
        let TaskState::Running { agent, .. } = &task.state else { return None };

        // A job is assigned to a node, whose id takes the place of the agent's name.
        let node = agent.as_str().parse::<NodeId>().ok()?;
        let can_report = self.handles.stewardship.can_run_programs(node)
            && only_node.is_none_or(|only| only == node);
        if can_report {
            return None;
        }

        let end = AttemptEnd::Late { reason: "its computer was lost".to_owned() };
        Some(Settlement { task: id, attempt: task.attempt, agent: agent.clone(), end })
    }

    /// Returns the candidates for each queue, and searches again where the cache has expired.
    async fn candidates(&mut self, queues: Vec<Queue>) -> BTreeMap<Queue, Vec<TaskCandidate>> {
        let now = Instant::now();
        self.candidates.retain(|queue, _| queues.contains(queue));

        let mut stale_queues = Vec::new();
        for queue in queues {
            let is_fresh = self
                .candidates
                .get(&queue)
                .is_some_and(|cached| now.duration_since(cached.found_at) < CANDIDATE_TTL);
            if !is_fresh {
                stale_queues.push(queue);
            }
        }

        if !stale_queues.is_empty() {
            // A stopping node returns no candidates.
            let found =
                self.handles.messages.task_candidates(stale_queues).await.unwrap_or_default();
            for (queue, candidates) in found {
                self.candidates.insert(queue, CachedCandidates { found_at: now, candidates });
            }
        }

        self.candidates
            .iter()
            .map(|(queue, cached)| (queue.clone(), cached.candidates.clone()))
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
            let abort_handle = self.tasks.spawn(async move {
                if let Some(settlement) = attempt::run(messages, call).await {
                    // The channel is closed when the node stops.
                    let _ = results.send(settlement).await;
                }
            });
            self.calls.insert(task, abort_handle);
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

/// Returns the longest pause after `round`, which ran at the Raft time `clock`.
fn pause_after(round: &DispatchRound, clock: u64) -> Option<Duration> {
    let has_stuck_tasks = !round.stuck.is_empty();
    let until_deadline =
        round.next_round_at.map(|at| Duration::from_nanos(at.saturating_sub(clock)));

    // While a task waits for an agent, the steward polls for new candidates.
    let pause = match until_deadline {
        Some(pause) if has_stuck_tasks => pause.min(CHECK_INTERVAL),
        Some(pause) => pause,
        None if has_stuck_tasks => CHECK_INTERVAL,
        None => return None,
    };

    Some(pause.max(MIN_PAUSE))
}
