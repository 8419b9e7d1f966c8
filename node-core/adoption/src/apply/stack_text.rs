//! Compose text of stacks: its storage as secrets, its edits, and the file that it came from.
//!
//! The *text* of a stack is its compose files together with their variables. The cluster keeps it
//! beside the specification, so that a person can edit the stack in the form in which it was
//! written. In the code, `StackSources` is the text itself, and `ProjectDocument` is its metadata:
//! the file that it came from, and the secrets in which it is stored.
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
    storage::{StoredStack, outside_changes, store},
};
