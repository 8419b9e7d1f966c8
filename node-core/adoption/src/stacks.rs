//! Tracks the hand-overs of stacks between Docker Compose and Covey on this computer, and cleans up
//! after hand-overs that fail or are interrupted.
//!
//! A stack is an agent that consists of containers. An *adoption* moves a Compose project under
//! Covey's control, and a *release* gives it back.
//!
//! Both take several steps, so we write a journal entry to disk before taking them. An adoption
//! commits when the agent is created, and a release commits when the agent is removed. A hand-over
//! that is interrupted before that point is undone.
//!
//! # Not here
//!
//! - The order of the steps, and the decisions between them: [`covey_node_logic::procedures`].
//! - Planning a hand-over, and its actions up to the commit:
//!   [`apply::stacks`](crate::apply::stacks).

pub(crate) mod found;
mod journal;
mod operation;
mod recovery;
mod watch;

use std::path::PathBuf;

pub use self::operation::StackProgress;
pub(crate) use self::operation::{StackOperation, Stacks};
use covey_node::{base::Base, rpc::NodeRpc};
pub use covey_node_logic::procedures::StackStep;

/// Starts to answer queries for Compose projects, and to finish the operations that are recorded in
/// the `journal` folder.
pub(crate) fn start(base: &Base, rpc: &NodeRpc, journal: PathBuf) -> Stacks {
    let stacks = Stacks::new(base, journal::Journal::new(journal));
    found::register(base, rpc);

    base.supervise_with("stack journal", stacks.clone(), watch::journal);
    base.supervise_with("foreign containers", stacks.clone(), watch::foreign_containers);

    stacks
}
