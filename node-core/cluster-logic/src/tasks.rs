//! Task queues: distribution of tasks to agents with the required capabilities.
//!
//! Tasks that require the same capabilities form one queue. All state follows from the Raft log
//! ([`Tasks`]): a task is accepted once its submission is committed, and ends once.
//!
//! Each queue has a *steward*: the node that currently assigns its tasks and calls the agents. A
//! [`Pool`] selects the agent by one of the [`StrategyKind`]s. The steward commits the assignment
//! to the log before it calls the agent. If the steward then fails, the next steward finds the
//! assignment and calls the same agent again, rather than giving the task to a second agent.
//!
//! # Invariants
//!
//! - **W1 Kept.** An accepted task stays open until it ends as done, failed, expired or cancelled.
//! - **W2 Once.** A task ends once, regardless of repeated or late proposals.
//! - **W3 One at a time.** An attempt starts only after the previous attempt has ended, and their
//!   number is limited. While an agent may still handle a task, no other agent starts the task.
//! - **W4 Counted at once.** A task counts towards its agent's load as soon as it is assigned, even
//!   before the agent is called. No agent exceeds the limit of tasks in flight.
//! - **W5 Bounded.** Tasks, bytes and agents have bounds; a rejected submission returns an error.
//! - **W6 Paid once.** When a paid task is submitted, its maximum price is put on hold. If an
//!   attempt succeeds, the owner of the node chosen for that attempt is paid the agreed price, and
//!   the rest is refunded. If the task ends in any other way, the full amount is refunded.
//!
//! Checked by `tasks/tests`, with seeded losses of stewards and agents at any moment, and on
//! real processes by `tests/cluster/tasks.rs`.
//!
//! # Not here
//!
//! Calls to agents: `covey_node::tasks`. Rules for agents that must not repeat work after
//! a crash: `docs/how-to/queue-tasks.md`. Idempotency keys of submissions: `cluster_state`.

mod apply;
mod command;
mod derived;
mod dispatch;
mod ewma;
mod job;
mod job_queue;
mod overlay_tasks;
mod pace;
mod pay;
mod payload;
mod pool;
mod preview;
mod queue;
mod random;
mod ranked;
mod record;
mod redaction;
mod reserved;
mod signature;
mod strategy;
mod table;
mod task;
#[cfg(test)]
mod tests;
mod view;
mod worker;

pub use apply::ApplyContext;
pub use command::{
    AttemptEnd, Price, Settlement, TaskAssignment, TaskCommand, TaskError, TaskResponse,
};
pub use dispatch::{DispatchRound, Dispatcher, TaskCall, TaskCandidate, worker};
pub use ewma::PeakEwma;
pub use job::JobView;
pub use job_queue::{AloneRule, JobClass, JobQueue};
pub use overlay_tasks::OverlayTasks;
pub use pace::CompletionInterval;
pub use pay::{Pay, TaskBill};
pub use payload::{TaskFailure, TaskPayload, TaskValue};
pub use pool::{NoCandidate, Pool, PoolSlot};
pub use preview::{PreviewView, ShareView};
pub use queue::{Capabilities, Queue, QueueError};
pub use random::RandomSource;
pub use record::TaskRecord;
pub(crate) use redaction::filler;
pub use signature::{JobSignature, JobStarts, JobTerms, StartCount};
pub use strategy::{Award, CandidateState, StrategyKind, TaskStrategy};
pub use table::{OpenTasks, Tasks};
pub use task::{MapPosition, NewTask, Preference, Task, TaskEnd, TaskState};
pub use view::{
    AgentLoadView, BalancerView, QueueView, StrategyView, Stuck, TaskFilter, TaskPage, TaskPhase,
    TaskView, TasksWaited,
};
pub use worker::{AgentWorker, Bid, LoadLimits, NodeLoad};
