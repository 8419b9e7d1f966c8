//! Migration of agents between running nodes.
//!
//! A **hand-off** has a source and a target. The source offers an agent; the target starts a second
//! instance, which accepts no messages, and reports when the instance is ready. Only then does the
//! source suspend the agent: calls in progress finish, new ones are held back, and the program
//! ends. The description of its last snapshot is transferred, and the second instance continues
//! from that snapshot. It takes over the agent's name, because it has the higher *epoch* (instance
//! number). The source then forwards the held calls.
//!
//! A service without state whose instances may overlap
//! ([`may_overlap`](covey_types::agent::AgentSpec::may_overlap)) moves by the same hand-off. The
//! source does not suspend it, and sends an empty state. The first instance finishes its requests
//! once the second has claimed the name.
//!
//! # Invariants
//!
//! - **V1 One runs.** The source resumes an agent only after the target has confirmed that it does
//!   not run the agent and will not, or after the target is down. In the latter case the higher
//!   epoch wins, as after any partition. Two instances of a service overlap for a moment, and then
//!   one runs.
//! - **V2 Nothing is lost by failing.** After any failure before the target runs the agent, the
//!   agent resumes at the source with its state.
//! - **V3 Converted once.** An upgraded node starts an agent from the newest checkpoint of any
//!   member, and no old member that has synchronized with it starts the agent afterwards.
//! - **V4 Asked first.** Only agents with a state or data migrate on their own. Other agents move
//!   only on request, off a leaving node, by a plan that a person started, or under V8.
//! - **V5 No checkpoint is dropped.** A checkpoint is deleted only after its agent's removal, or once
//!   a snapshot has its state or a later one.
//! - **V6 Known to be elsewhere.** A node that sees an agent leave, but not yet where it runs, does
//!   not treat the agent as lost: the source publishes the new node, and leaves gracefully only
//!   after the others have received that.
//! - **V7 No gap.** While a service moves, an instance runs, and every node has a route to it.
//! - **V8 Home again.** An agent returns to its preferred node once that node has been up for two
//!   minutes. An agent without data also moves to a node that merely started late, if placement
//!   would have chosen that node had it been up in time.
//!
//! `tests/simulation/migration.rs` checks V1, V2 and V4, `tests/simulation/rolling.rs` V6,
//! `tests/simulation/services.rs` V7, and `tests/simulation/failback.rs` V8.
//! `tests/cluster/versions/state.rs` checks V3, and `node/tests/conversion.rs` V5.
//!
//! # Not here
//!
//! `data_folders` manages the snapshots of states and data folders, and `supervision::placement`
//! places agents.

mod command;
mod context;
mod conversion;
mod drain;
mod incoming;
mod machine;
mod outgoing;
mod plan;
mod queue;
mod returns;
mod scheduling_view;
mod senders;
#[cfg(test)]
mod tests;
mod transfer;

pub use command::Rebalance;
pub use context::MigrationContext;
pub use drain::HandOverReason;
pub use machine::Migration;
pub(crate) use machine::scheduling_of;
pub use plan::{ImmovableAgents, RebalancePreview, plan_moves};
pub(crate) use returns::RETURN_DELAY;
pub use scheduling_view::{DrainView, MoveState, PlanView, PlannedMoveView, SchedulingView};
pub(crate) use scheduling_view::{plan_view, scheduling_view};
pub(crate) use senders::may_have_state;
