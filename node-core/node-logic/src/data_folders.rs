//! Data folders of agents: their holders, their snapshots on a second node, and takeovers.
//!
//! The host keeps a [`Catalog`](covey_types::agent::Catalog) per agent on the disk, and reports each
//! change. This service publishes its summary, so that every member derives the same
//! [`Lineage`](crate::supervision::Lineage), from which supervision decides where the agent starts.
//! Names, epochs and dates decide nothing about data.
//!
//! # Invariants
//!
//! - **D1 No start from stale data.** While the last holder is absent, an agent starts only from the
//!   version that the holder released, after a loss that was seen from a current snapshot, or by the
//!   choice of a person.
//! - **D2 Snapshot first.** No other node starts an agent while a present holder has changes that are in
//!   no snapshot, and a folder is snapshotted before it is compared, replaced or deleted.
//! - **D3 Changes prevail.** A side without changes never displaces one with changes.
//! - **D4 Nothing vanishes.** A snapshot without a descendant is deleted only after a person discarded
//!   it, and a folder only once another member stores its version or a descendant.
//! - **D5 Silence is not consent.** A restarted holder that has not heard from its standby yields to
//!   a successor during its first hour.
//! - **D6 Originals first.** A stack with original folders starts on another node only from a
//!   snapshot.
//! - **D7 Edits wait for a person.** Changes to the original folders of a stack that is known to have
//!   continued elsewhere neither displace it nor are overwritten, unless its crashed instance made them.
//!
//! `tests/simulation/year.rs`, `tests/simulation/lineage.rs` and `tests/simulation/originals.rs`
//! check them.
//!
//! # Not here
//!
//! Files: the host and the content store in the shell. Evidence about absent members: `membership`.
//! Moves: `migration`.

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
