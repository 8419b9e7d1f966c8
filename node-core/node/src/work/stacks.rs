//! Hand-overs of stacks between Compose and Covey on this computer: their journal, their progress,
//! and their end after a failure or a power loss.
//!
//! A journal entry is durable before the first step that it covers. The creation of the agent commits
//! an adoption, and its removal commits a release; anything short of that is undone.
//!
//! # Not here
//!
//! The plans, and the steps up to those points: [`apply::stacks`](crate::operations::apply::stacks).

pub(crate) mod found;
pub(crate) mod journal;
mod offers;
mod operation;
mod recovery;
mod watch;

use std::path::PathBuf;

pub(crate) use self::operation::{StackOperation, Stacks};
pub use self::operation::{StackProgress, StackStep};
use crate::{base::Base, rpc::NodeRpc};

/// Answers the queries for the projects of Compose, and ends the operations in the `journal` folder.
pub(crate) fn start(base: &Base, rpc: &NodeRpc, journal: PathBuf) -> Stacks {
    let stacks = Stacks::new(base, journal::Journal::new(journal));
    found::register(base, rpc);
    base.supervise_with("stack journal", stacks.clone(), watch::journal);
    base.supervise_with("offered grants", stacks.clone(), watch::offers);
    base.supervise_with("foreign containers", stacks.clone(), watch::foreign_containers);
    stacks
}
