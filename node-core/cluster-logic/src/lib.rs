//! Replicated state machine behind the Raft log.
//!
//! [`ClusterState`](cluster_state::ClusterState) applies the committed entries, and passes each to
//! the service concerned. All state follows from the entries alone: there is no I/O, no clock and
//! no source of randomness, so nodes that applied the same entries hold the same state.
//!
//! # Example
//!
//! Two replicas that apply the same entry are equal.
//!
//! ```
//! use covey_cluster_logic::{
//!     cluster_state::{ApplyResponse, ClusterState, ProposalEntry},
//!     coordination::{CoordinationCommand, CoordinationResponse},
//! };
//! use covey_types::{NodeId, Wall};
//!
//! let command = CoordinationCommand::Add { counter: "visits".parse()?, by: 3 };
//! let entry = ProposalEntry::new(NodeId([1; 32]), Wall(0), command);
//!
//! let mut leader = ClusterState::default();
//! let mut follower = ClusterState::default();
//! let response = leader.apply(entry.clone())?;
//! follower.apply(entry)?;
//!
//! assert_eq!(response, ApplyResponse::Coordination(CoordinationResponse::Counted { value: 3 }));
//! assert_eq!(leader, follower);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

/// Implements `From` for an enum, for each listed variant that wraps a command.
macro_rules! from_commands {
    ($enum:ident: $($variant:ident($command:ty)),* $(,)?) => {$(
        impl From<$command> for $enum {
            fn from(command: $command) -> Self {
                Self::$variant(command)
            }
        }
    )*};
}

pub mod call_limits;
pub mod cluster_state;
pub mod coordination;
pub mod market;
pub mod name_leases;
pub mod questions;
pub mod request_key;
pub mod schedules;
pub mod sessions;
pub mod settings;
pub mod tasks;
pub mod workflows;
