//! Raft group of a cluster: replicates the cluster state in a single order.
//!
//! [openraft] runs the protocol. This crate supplies the store, the state machine
//! ([`ClusterState`](covey_cluster_logic::cluster_state::ClusterState)), the transport over the
//! fabric (the network of the members), and a reconciler that chooses the voters. Every cluster
//! that the node has ever joined has a separate folder, which stays after the node leaves.
//!
//! The node keeps a [`ConsensusHandle`], which opens the [`RaftGroup`] of its current cluster.
//! [`Primitives`] offers locks, barriers and the like on top of that group.
//!
//! # Invariants
//!
//! - **G1 One group.** Only the founder of a cluster founds its Raft group, once; the leader admits
//!   all other members.
//! - **G2 Durable.** No write is acknowledged before a majority of the voters has it on disk.
//! - **G3 Never silent.** Every proposal gets an outcome by its deadline: applied, rejected, not
//!   started, or unknown. On a slow network, the deadline is extended.
//! - **G4 No needless elections.** A node that does not reach a majority of the voters starts no
//!   election, so that it returns from a partition or from sleep without raising the term.
//! - **G5 An identity is a disk.** A node that loses its store has forgotten its votes, so it gets
//!   a new Raft id and counts as a new member.
//! - **G6 As if there were one.** Proposals and reads of all members are linearizable.
//! - **G7 What was damaged is not believed.** A damaged store is quarantined (set aside), and the
//!   other members refill an empty one. If there are none, a user has to confirm the quarantine.
//! - **G8 No replay.** While a member replays its log, its state may show finished work as still
//!   open. The member reports that it is replaying, and its node starts no work from such a state.
//! - **G9 No observer decides.** An observer (a read-only member) gets no vote, and its messages
//!   neither change the log nor depose a leader. A voter that becomes an observer passes on its
//!   vote.
//! - **G10 Two disks.** A single voter confirms a change only once the learner has it on disk,
//!   unless the learner is silent, or has stored nothing for ten seconds and is reported.
//! - **G11 One meaning.** Messages pass only between members that have stated matching log
//!   versions, so no member gets an entry that it would apply differently.
//! - **G12 Redacted, so no voter.** An observer gets the log without the commands and the output of
//!   jobs. Its store is replaced before its node votes or leads in another role.
//!
//! Checked by `raft/tests.rs`, by seeds in `raft/tests/linearizability.rs`, and on real processes
//! in `tests/cluster/{consensus,histories}.rs`.
//!
//! [openraft]: https://docs.rs/openraft

mod clock;
mod coordination;
mod disk;
mod error;
mod fault;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod group;
mod handle;
mod leave;
mod lifecycle;
mod log;
mod network;
mod packet;
mod peer_client;
mod proposal_numbers;
mod recovery;
mod redaction;
mod replication;
mod runtime;
mod server;
mod snapshot;
mod state_machine;
#[cfg(test)]
mod tests;
mod timing;
mod types;
mod version_gate;
mod view;

pub use coordination::{
    Acquire, AgentLeaseView, Arrive, CoordinationView, Freshness, Primitives, VariableWrites,
};
pub use disk::{STORE_FORMAT, check_store};
pub use error::{ConsensusError, ProposeError};
pub use fault::{QuarantineError, RaftStoreFault};
pub use group::overlay::PeerLoss;
pub use group::voters::{MembershipSnapshot, PeerProgress, VoterThresholds};
pub use group::{PROPOSE_TIMEOUT, RaftGroup};
pub use handle::ConsensusHandle;
pub use lifecycle::NewGeneration;
pub use peer_client::RaftTransport;
pub use proposal_numbers::ProposalNumber;
pub use recovery::{RecoveryError, RecoveryPreview};
pub use types::RaftGroupId;
pub use view::{GroupView, RaftMemberView, RaftRole};
