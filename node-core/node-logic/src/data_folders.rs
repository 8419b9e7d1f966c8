//! Data folders of agents: their primaries, their snapshots on a second node, and takeovers.
//!
//! # Terms
//!
//! - The *primary* of an agent's data is the node that used the folder last. A node that takes the
//!   agent over becomes its *successor*.
//! - A folder is *open* while it may have changes that are in no snapshot. It is *closed* once the
//!   program has stopped and a final snapshot was taken.
//! - The *standby* is another node that stores snapshots, so that it can take the agent over.
//! - The *lineage* is the ancestry of the snapshots on all members.
//! - *Original folders* are a person's own folders, which a stack of containers uses directly.
//! - In identifiers, *present* means online, and *absent* means offline.
//!
//! # Overview
//!
//! The runner keeps a [`Catalog`](covey_types::agent::Catalog) per agent on the disk, and reports
//! each change. This service publishes a summary of the catalog, so that every member derives the
//! same [`Lineage`](crate::supervision::Lineage), from which supervision decides where the agent
//! starts. Only ancestry decides which data is newer; names, epochs and dates never do.
//!
//! # Invariants
//!
//! - **D1 No start from stale data.** While the last primary is offline, an agent starts in only
//!   three cases: the primary's final version was released for others to use, a member saw the
//!   primary fail and a recent enough snapshot exists, or a person chose to go ahead.
//! - **D2 Snapshot first.** No other node starts an agent while an online primary has changes that
//!   are in no snapshot, and a folder is snapshotted before it is compared, replaced or deleted.
//! - **D3 Changes prevail.** When two copies meet, an unchanged copy never displaces a changed one.
//! - **D4 Nothing vanishes.** A snapshot without a descendant is deleted only after a person
//!   discarded it, and a folder only once another member stores its version or a descendant.
//! - **D5 Silence is not consent.** A restarted primary that has not heard from its standby yields
//!   to a successor during its first hour.
//! - **D6 Originals first.** A stack with original folders starts on another node only from a
//!   snapshot.
//! - **D7 Edits wait for a person.** Someone may edit a stack's original folders after the stack is
//!   known to have continued on another node. Such edits do not displace the running stack, and are
//!   not overwritten. This does not apply to changes that the stack's crashed instance made.
//! - **D8 Takeover under a lease.** With synchronous replication, a member declares the primary
//!   lost only under a lease, during which the primary acknowledges no write that this member
//!   lacks.
//! - **D9 No start behind a successor.** With synchronous replication, a primary that has restarted
//!   or slept does not continue by itself while another member may have taken over.
//! - **D10 A failed disk is a lost primary.** A primary steps down only for a disk that fails its
//!   test repeatedly, and only if another member has a copy within the limit of loss. The agent
//!   returns once a person has confirmed the disk.
//! - **D11 One side answers.** The primary of a state that may have been cut off during a lease
//!   acknowledges nothing alone until the standby has answered. The exception is a pair of
//!   computers that each reach the router.
//! - **D12 Laptops are not awaited.** A portable computer is the standby of a state only if the
//!   agent is pinned to it, or on its way there.
//!
//! A person ends any wait, or lets it end by itself: see `unattended`.
//!
//! `tests/simulation/year.rs`, `tests/simulation/lineage.rs` and `tests/simulation/originals.rs`
//! check them, `tests/simulation/synchronous.rs` checks D8 and D9, and
//! `tests/simulation/failing_disks.rs` D10, and `tests/simulation/state.rs` D11 and D12.
//!
//! # Not here
//!
//! The files themselves are handled by `covey_runner` and `covey_blobs`. Evidence about absent
//! members comes from `membership`, and moves of agents are in `migration`.

mod command;
mod lag;
mod local;
mod machine;
mod protection;
mod replacement;
mod replicator;
mod rollback;
mod standby;
mod status;
mod takeover;
mod takeover_lease;
pub(crate) mod unattended;

pub use crate::{outbox::DataError, records::ReplicationStatus};
pub use machine::DataService;
pub(crate) use protection::Protection;
pub use replacement::ReplacementProgress;
pub use status::{DataConflict, DataRisk, DataStatus, DataWait, StoredSnapshot};
pub use unattended::UnattendedTarget;
