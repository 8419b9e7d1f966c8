//! State of an agent, as a data set whose changes are saved before anything that follows them.
//!
//! The host keeps a copy of the state in memory. Each batch of changes becomes a commit of
//! synchronous replication, without a scan of a folder and without a pause of the program. Versions,
//! standby, takeover, history and backup are those of any data folder.
//!
//! # Invariants
//!
//! - **T1 Saved first.** An answer or a request leaves only after every change that the host knew
//!   of when it arrived is safe. Renewals of leases are exempt.
//! - **T2 Key with change.** No commit has a change of a call without that call's idempotency key.
//! - **T3 Whole lines.** A commit has all that one line of the program has caused, or none of it.
//!
//! `tests/runner/state.rs` checks all three.
//!
//! # Not here
//!
//! When a change is safe: `commit`. Restoring and exporting a state: `agents::state`.

mod document;
mod files;
mod gate;
mod keys;
mod ledger;
mod saved;
mod writer;

pub use files::read_state;
pub(crate) use {
    files::StateFiles,
    keys::KeyedCall,
    ledger::{Direction, Mail},
    saved::{ChangeCause, SavedState},
    writer::{CommitScope, StateStore},
};
