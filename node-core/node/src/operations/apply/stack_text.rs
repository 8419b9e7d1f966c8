//! Compose text of stacks: its storage as secrets, its edits, and the file that it came from.
//!
//! # Not here
//!
//! Reading and comparing texts: `covey_import`.

mod draft;
mod error;
mod file;
mod storage;

pub use self::draft::{DraftBase, StackDraft};
pub(crate) use self::{
    draft::plan,
    error::StackTextError,
    file::{compare_file, read as read_file, save_file},
    storage::{StoredStack, load, outside_changes, secrets_for_rollback, store, update_readers},
};
