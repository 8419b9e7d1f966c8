//! Workflows: tasks that depend on others, and undo their effects after a failure.
//!
//! A step becomes a task in the same log entry that ends the last of its dependencies, the steps
//! that it *needs*. The end of the task is in the log as well. All progress thus follows from the
//! log: no node directs a workflow, and the loss of a node affects only the tasks there.
//!
//! A step may repeat for each element of a list. Each repetition is called a *part*; an ordinary
//! step has just one part.
//!
//! # Invariants
//!
//! - **E1 Once.** A step has one open task at a time, or one for each element of its list. Another
//!   task follows only after a failure, as often as the plan permits.
//! - **E2 Ordered.** A step begins after all steps that it needs have ended.
//! - **E3 Reversed.** After a failure that no step handles, or a cancellation, no step begins. Once
//!   nothing runs, the steps are undone one at a time, starting with the step that ended last.
//! - **E4 Ended.** Once its tasks have ended, a workflow has ended as well.
//! - **E5 Bounded.** Workflows, their steps, lists and values have bounds.
//!
//! Checked by `workflows/tests.rs`, with seeded plans, ends of tasks and cancellations.
//!
//! # Out of scope
//!
//! Workflow files and shell command lines are turned into plans by `covey_node::control`.

mod command;
mod machine;
mod plan;
mod progress;
mod reference;
#[cfg(test)]
mod tests;
mod value;
mod view;
mod workflow;

pub use command::{WorkflowCommand, WorkflowError};
pub use machine::Workflows;
pub use plan::{StepCondition, StepConditionError, StepPlan, WorkflowPlan};
pub(crate) use reference::is_filled_from;
pub use reference::{ITEM, shell_line};
pub use view::{StepView, WorkflowRow, WorkflowView};
use workflow::{PartPhase, ReferencedValues, StepPart, StepRun};
pub use workflow::{StepState, Workflow, WorkflowPhase};
