//! Placement and supervision of agents.
//!
//! The desired state of an agent (specification and intent) is a shared value; its actual state is
//! part of its node's record. Every node computes the target node of every agent from the same data
//! ([`placement`]), and the target starts the agent unless an online node hosts it already. An
//! agent therefore outlives the node that was asked to start it, without a central scheduler. Where
//! the choice depends on other placements, one member decides for the agent's namespace and writes
//! its choice as a shared value. That member is the steward ([`DecisionInputs::steward`]); after
//! its loss, another member takes over.
//!
//! Every decision is a function of a [`DecisionInputs`]: node records, desired state and time.
//!
//! # Terms
//!
//! - The *specification* says what to run. The *intent* says whether it should run, and may *pin*
//!   the agent to a preferred node. Raising the intent's *serial number* restarts the agent.
//! - An *instance* is one run of an agent. Its *epoch* is a number that grows with each run.
//! - A member is *present* while this node considers it online, and *absent* otherwise.
//! - The *host* of an agent is the online node that runs it. The *primary* of its data is the node
//!   that used the data folder last, and may be offline.
//! - A *stack* is an agent that consists of containers, as described by a compose file.
//! - A *parked* agent has crashed too often, and is no longer restarted right away.
//!
//! # Invariants
//!
//! - **S1 Sticky.** An agent stays on its node while the node is online, regardless of scores,
//!   unless a user moves it, or it returns to its preferred node (invariant V8 in `migration`).
//! - **S2 Fenced.** Every instance of an agent has a higher epoch than all instances known before.
//! - **S3 Settled first.** A node places no agents until it has synchronized with a member, or
//!   has waited [`SETTLE_TIMEOUT`](covey_types::limits::SETTLE_TIMEOUT) for a member. The same wait
//!   applies again after its timers were paused.
//! - **S4 Intensity.** An agent that exceeds its restart limit is parked until a user restarts it.
//!   A permanent agent outside a supervision group is also retried at long intervals. Exits on all
//!   nodes count toward the limit. If a node cannot run the program at all, that is not an exit,
//!   and the next node is tried.
//! - **S5 Groups rest.** A member of a supervision group restarts only for a sibling's exit that is
//!   later than the start of the member's instance. Such a restart does not count as an exit.
//! - **S6 Majority.** An agent of class `majority_only` starts only where more than half of the
//!   members are reachable, and only after the other partitions had time to notice and stop their
//!   instances.
//! - **S7 Healed first.** While silent members return one by one, nothing is placed until all are
//!   back with their records or had time to return, because an agent that runs on none of the
//!   returned members may run on a member that is still silent.
//! - **S8 One holder.** An agent of class `exclusive` runs only while its node holds a lease
//!   granted by the Raft group, and ends before the lease expires.
//! - **S9 Frozen.** While placement is frozen, a running agent stays on its node, and starts on no
//!   other, unless a user starts, restarts or moves the agent.
//! - **S10 Evidence first.** An agent of class `witnessed` is taken over after a loss that was
//!   announced or seen. After any other loss, its node has a minute to return.
//! - **S11 Away.** A laptop in a foreign network runs no agents of other users, except agents with
//!   data that are pinned to it. It does not take over the agents of the members at home.
//! - **S12 Trial first.** A running replica is updated only after those with lower numbers have
//!   passed their trials. One failed trial puts the previous version into effect everywhere, with
//!   the data from before the trial, and in the name of the user who wrote that version.
//! - **S13 Requirements.** No forecast or planned move selects a node that lacks the program, a
//!   folder or an image of the agent. Such a node tries a start only if no other node is left.
//! - **S14 Spare.** A spare (a temporary stand-in for a service on a silent node) does not register
//!   the service's name, so it never displaces the real instance. A node starts a spare only if it
//!   has evidence that it is not the one that is cut off.
//! - **S15 Tried again.** A start that has failed on every node is repeated within seconds, unless
//!   its cause is known to last or a registry has refused the image.
//! - **S16 Way back.** An agent that keeps crashing returns to its preferred node, or else to the
//!   node on which it last ran well. It leaves its preferred node only if it has not run well there
//!   since it came from another node.
//! - **S17 Lease first.** No node takes over a stack before the lease of its containers has ended,
//!   even if their computer refuses connections. A node that returns in time keeps its stacks.
//! - **S18 Move undone.** If a move that a user requested fails, the agent gets its former
//!   preferred node back, and runs where it did.
//! - **S19 Together.** Once faults end, stacks with a visible tie run on one node, except those that
//!   cannot run there.
//! - **S20 One copy.** A stack that mounts the data of another stack runs only on the node where
//!   that data is current.
//! - **S21 Fenced.** A stack with a tunnel or a writable share stops while its node reaches neither
//!   a member nor its router, before another node may take it over.
//! - **S22 One side.** Stacks that share a folder or a database don't continue from different sides
//!   of a partition, unless a person decides so.
//!
//! # Not here
//!
//! Conflicts between duplicate instances: `name_registry`. Execution of programs: the runner.

mod agent_leases;
mod away;
mod command;
mod decision;
mod decision_inputs;
mod desired;
mod exec;
mod explain;
mod failover_groups;
mod freeze;
mod groups;
mod hosted_agent;
mod learned_answers;
mod lineage;
mod machine;
mod majority;
pub(crate) mod move_trial;
mod moves;
pub mod placement;
mod proven_host;
mod relations;
mod replacement;
mod reporting_nodes;
mod requirements;
mod rollout;
mod run_conditions;
mod stack_lease;
mod start_failure;
mod step_down;
mod steward;
mod stopped_services;
mod takeover;
mod tcp_ports;
#[cfg(test)]
mod tests;
mod trial;
mod update;
mod versions;
mod virtual_addresses;

pub use agent_leases::AgentLeases;
pub use command::AgentOrder;
pub use decision_inputs::DecisionInputs;
pub use desired::{
    DesiredState, agent_specs, desired_state, intent_of, owner_of, spec_of, specs, stored_agent,
};
pub(crate) use exec::check_exec;
pub use explain::{Explanation, FailoverTarget};
pub use failover_groups::FailoverGroups;
pub(crate) use freeze::freeze_of;
pub use hosted_agent::{HostedAgent, MigrationStage, Successor, SuccessorStage};
pub(crate) use learned_answers::{has_route_worked, learn_route, learned_answers};
pub use lineage::{DataGate, Lineage, data_record};
pub(crate) use lineage::{conversion, discarded};
pub use machine::{DetachReason, LocalView, StackLeases, Supervision, name_of, summary_of};
pub use majority::{PartitionSide, PartitionTracker};
pub use relations::Relations;
pub(crate) use replacement::{
    has_lapsed, open_order, passed_rollback, preceding_update, replacement_of,
    rollback_without_files,
};
pub(crate) use reporting_nodes::is_leaving;
pub use reporting_nodes::{ReportingNodes, status_of};
pub(crate) use requirements::unmet_of;
pub use run_conditions::HoldReason;
pub(crate) use stack_lease::{lease_hold, primary_loss};
pub use start_failure::exclusions_of;
pub(crate) use step_down::{disk_faults, step_down, step_downs};
pub use steward::{NodeRating, PendingAssignments, TargetChoice};
pub(crate) use stopped_services::{record_first_stopped, stopped_services};
pub(crate) use tcp_ports::{is_first_on_computer, moves_by_hand_off, sites};
pub(crate) use trial::unused_trials;
pub use update::{TRIAL_TIME, needs_restart};
pub(crate) use update::{Update, is_data_final};
pub(crate) use versions::{KnownVersion, overwritten_edit, versions_of};
pub(crate) use virtual_addresses::{stored_addresses, virtual_address, virtual_addresses};

pub use crate::membership::Loss;
