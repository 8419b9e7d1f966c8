//! Background task of the steward, which assigns tasks and calls their agents.
//!
//! Each queue has one steward: the live member that rendezvous hashing selects for it. In a round,
//! the steward finds the agents that could take its tasks (the *candidates*), lets the
//! `Dispatcher` decide, and then starts the calls and proposes the assignments.
//!
//! A *job* is a task that runs a command on a node instead of calling an agent. Jobs keep running
//! when a two-node cluster loses its majority: the surviving node records them in an *overlay*, a
//! private copy of the cluster state, and enters them into the Raft log later.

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
    messages::Messages,
    reservations::active_reservations,
    settings::NodeSettings,
};

/// Time for which a queue's candidates are cached. Searching in every round would be too costly:
/// with a thousand agents, one search blocks the node's event loop for a millisecond.
const CANDIDATE_TTL: Duration = Duration::from_millis(100);
/// Interval between checks while a task waits for an agent.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Minimum pause between two rounds. A deadline that has passed here may not have passed on the
/// leader's clock yet, and without a pause we would spin until it has.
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
    call_set: JoinSet<()>,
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
        run_steward(StewardHandles {
            stewardship: base.stewardship(StatePart::Tasks),
            consensus: base.consensus,
            messages: messages.clone(),
            settings: settings.clone(),
        })
    });
}

/// Runs a round whenever one is due or the tasks change, until the node stops.
async fn run_steward(handles: StewardHandles) {
    // Randomness spreads the assignments; without entropy, a constant seed is sufficient.
    let seed = entropy::bytes().map_or(0, u64::from_be_bytes);
    let (result_sender, results) = mpsc::channel(RESULT_CAPACITY);
    let batch_interval = Duration::ZERO;
    let mut proposer =
        Task::spawn(propose_results(handles.consensus.clone(), results, batch_interval));

    let mut steward = TaskSteward {
        handles,
        dispatcher: Dispatcher::new(seed),
        candidates: BTreeMap::new(),
        calls: HashMap::new(),
        call_set: JoinSet::new(),
        results: result_sender,
    };

    loop {
        reap(&mut steward.call_set);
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
        let mut candidates = self.refresh_candidates(queues).await;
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
            // Keep jobs off the computers that another user has reserved.
            state.tasks().apply_reservations(&reservations, &mut candidates);
            dispatcher.set_reservations(reservations);
            dispatcher.round(state.tasks(), clock, &candidates, limits)
        })?;

        let pause = pause_after(&round, clock);
        let is_committed = self.execute(round, lost_attempts, limits).await;
        if !is_committed {
            return Some(RETRY_INTERVAL);
        }

        pause
    }

    /// Returns the queues that have open tasks and that this node is the steward for.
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

    /// Returns a `Settlement`, the record that ends an attempt, for each job that has lost its
    /// node.
    ///
    /// A job's node normally reports the result itself. It cannot do so once it is down or has
    /// become an observer, so the steward has to end the attempt.
    fn lost_jobs(&self, queues: &[Queue]) -> Vec<Settlement> {
        let stewardship = &self.handles.stewardship;
        // Other members cannot report to an overlay.
        let only_node = if stewardship.has_overlay() {
            Some(stewardship.node())
        } else {
            None
        };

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
    /// set, every other node counts as unable to report.
    fn settle_if_lost(
        &self,
        tasks: &Tasks,
        id: u64,
        only_node: Option<NodeId>,
    ) -> Option<Settlement> {
        let task = tasks.get(id)?;
        let TaskState::Running { agent, .. } = &task.state else {
            return None;
        };

        // A job is assigned to a node, whose id takes the place of the agent's name.
        let node = agent.as_str().parse::<NodeId>().ok()?;
        let can_report = self.handles.stewardship.can_run_programs(node)
            && only_node.is_none_or(|only| only == node);
        if can_report {
            return None;
        }

        // `Late` rather than `Lost`, because the node may come back with the job still running.
        let end = AttemptEnd::Late { reason: "its computer was lost".to_owned() };
        Some(Settlement { task: id, attempt: task.attempt, agent: agent.clone(), end })
    }

    /// Returns the candidates for each queue, and searches again where the cache has expired.
    async fn refresh_candidates(
        &mut self,
        queues: Vec<Queue>,
    ) -> BTreeMap<Queue, Vec<TaskCandidate>> {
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
            let found = self
                .handles
                .messages
                .task_candidates(stale_queues)
                .await
                .unwrap_or_default();
            for (queue, candidates) in found {
                self.candidates
                    .insert(queue, CachedCandidates { found_at: now, candidates });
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
            let abort_handle = self.call_set.spawn(async move {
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
            let idempotency_key = None;
            if let Err(error) = self.handles.stewardship.propose(command, idempotency_key).await {
                tracing::debug!(%error, "task command was not committed; retrying");
                return false;
            }
        }

        true
    }
}

/// Returns how long the steward may sleep after `round`, which ran at the Raft time `clock`;
/// `None` if it may sleep until something changes.
fn pause_after(round: &DispatchRound, clock: u64) -> Option<Duration> {
    let has_stuck_tasks = !round.stuck.is_empty();
    let until_deadline = round
        .next_round_at
        .map(|at| Duration::from_nanos(at.saturating_sub(clock)));

    // While a task waits for an agent, the steward polls for new candidates.
    let pause = match until_deadline {
        Some(pause) if has_stuck_tasks => pause.min(CHECK_INTERVAL),
        Some(pause) => pause,
        None if has_stuck_tasks => CHECK_INTERVAL,
        None => return None,
    };

    Some(pause.max(MIN_PAUSE))
}
