//! Migration of agents with their state: between running nodes, and from snapshots after a crash.
//!
//! A **hand-off** has a source and a target. The source offers an agent; the target starts a second
//! instance, which accepts no messages, and reports when the instance is ready. Only then does the
//! source suspend the agent: calls in progress finish, new ones are held back. The state is
//! transferred in pieces, and the second instance restores it and runs. It takes over the agent's
//! name, because it has the higher *epoch* (instance number). The source then stops the first
//! instance and forwards the held calls. Callers therefore wait for the transfer of the state, not
//! for the start of a program.
//!
//! A service without state whose instances may overlap
//! ([`may_overlap`](covey_types::agent::AgentSpec::may_overlap)) moves by the same hand-off. The
//! source does not suspend it, and sends an empty state. The first instance finishes its requests
//! once the second has claimed the name.
//!
//! A **snapshot** of a changed state is stored on disk by the node that runs the agent and by a
//! backup node; both publish the version. Rendezvous hashing of the agent's name selects the backup
//! node among the other nodes that may run the agent. A new instance restores the newest snapshot
//! on a live node.
//!
//! After a partition that left two instances running, the state of the instance that loses the name
//! is offered to the winner.
//!
//! # Invariants
//!
//! - **V1 One runs.** The source resumes an agent only after the target has confirmed that it does
//!   not run the agent and will not, or after the target is down. In the latter case the higher
//!   epoch wins, as after any partition. Two instances of a service overlap for a moment, and then
//!   one runs.
//! - **V2 Nothing is lost by failing.** After any failure before the target runs the agent, the
//!   agent resumes at the source with its state.
//! - **V3 Never older.** Once two nodes have stored a state, no new instance starts with an older
//!   one, as long as either node is online.
//! - **V4 Asked first.** Only agents with state hand-off migrate on their own. Other agents move
//!   only on request, off a leaving node, by a plan that a person started, or under V8.
//! - **V5 Offered once.** The state of an instance that lost its name is merged into the winner at
//!   most once, and is in transfer before the loser is reported as stopped.
//! - **V6 Known to be elsewhere.** A node that sees an agent leave, but not yet where it runs, does
//!   not treat the agent as lost: the source publishes the new node, and leaves gracefully only
//!   after the others have received that.
//! - **V7 No gap.** While a service moves, an instance runs, and every node has a route to it.
//! - **V8 Home again.** An agent returns to its preferred node once that node has been up for two
//!   minutes. An agent without data also moves to a node that merely started late, if placement
//!   would have chosen that node had it been up in time.
//!
//! `tests/simulation/migration.rs` checks the first five, `tests/simulation/rolling.rs` the sixth,
//! and `tests/simulation/services.rs` the seventh; `tests/simulation/failback.rs` checks V8.
//!
//! # Not here
//!
//! The runner exports the state of a program, `data_folders` manages the snapshots of data folders,
//! and `supervision::placement` places agents.

mod backup_nodes;
mod command;
mod context;
mod copies;
mod drain;
mod incoming;
mod machine;
mod outgoing;
mod plan;
mod queue;
mod returns;
mod scheduling_view;
mod senders;
mod state_conflicts;
#[cfg(test)]
mod tests;
mod transfer;

pub(crate) use backup_nodes::may_have_state;
pub use command::Rebalance;
pub use context::MigrationContext;
pub use drain::HandOverReason;
pub use machine::Migration;
pub(crate) use machine::scheduling_of;
pub use plan::{ImmovableAgents, RebalancePreview, plan_moves};
pub(crate) use returns::RETURN_DELAY;
pub use scheduling_view::{DrainView, MoveState, PlanView, PlannedMoveView, SchedulingView};
pub(crate) use scheduling_view::{plan_view, scheduling_view};
