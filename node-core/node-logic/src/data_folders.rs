//! Data folders of agents: their holders, their snapshots on a second node, and takeovers.
//!
//! The *holder* of an agent's data is the node that used the folder last. The *standby* is another
//! node that stores snapshots of the folder, so that it can take the agent over. The *lineage* is
//! the ancestry of all these snapshots.
//!
//! The runner keeps a [`Catalog`](covey_types::agent::Catalog) per agent on the disk, and reports
//! each change. This service publishes a summary of the catalog, so that every member derives the
//! same [`Lineage`](crate::supervision::Lineage), from which supervision decides where the agent
//! starts. Only ancestry decides which data is newer; names, epochs and dates never do.
//!
//! # Invariants
//!
//! - **D1 No start from stale data.** While the last holder is absent, an agent starts only from
//!   the version that the holder released, after a loss that was seen from a current snapshot, or
//!   by the choice of a person.
//! - **D2 Snapshot first.** No other node starts an agent while a present holder has changes that
//!   are in no snapshot, and a folder is snapshotted before it is compared, replaced or deleted.
//! - **D3 Changes prevail.** A side without changes never displaces a side with changes.
//! - **D4 Nothing vanishes.** A snapshot without a descendant is deleted only after a person
//!   discarded it, and a folder only once another member stores its version or a descendant.
//! - **D5 Silence is not consent.** A restarted holder that has not heard from its standby yields to
//!   a successor during its first hour.
//! - **D6 Originals first.** A stack with original folders starts on another node only from a
//!   snapshot.
//! - **D7 Edits wait for a person.** Changes to the original folders of a stack that is known to
//!   have continued elsewhere neither displace it nor are overwritten, unless its crashed instance
//!   made them.
//!
//! `tests/simulation/year.rs`, `tests/simulation/lineage.rs` and `tests/simulation/originals.rs`
//! check them.
//!
//! # Not here
//!
//! The files themselves are handled by `covey_runner` and `covey_blobs`. Evidence about absent
//! members comes from `membership`, and moves of agents are in `migration`.

mod command;
mod local;
mod machine;
mod protection;
mod replacement;
mod rollback;
mod standby;
mod status;
mod takeover;

pub use crate::outbox::DataError;
pub use machine::DataService;
pub(crate) use protection::Protection;
pub use replacement::ReplacementProgress;
pub use status::{DataConflict, DataRisk, DataStatus, DataWait, StoredSnapshot};
