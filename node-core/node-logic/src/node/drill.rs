//! The *drill*: an orderly move of a computer's stacks to their standby and back, with a report.
//!
//! A drill proves the verdict, so it moves exactly the stacks that the verdict counts. Its progress
//! is a shared value, and each step follows from that value and from the state of the stacks. No
//! client has to stay connected, and another member continues if the conducting one is lost.

mod plan;
mod steps;
mod view;

pub use plan::DrillPlan;
pub use view::{DrillState, DrillView};

/// Remedy for a cluster's address that does not follow the stacks.
const ADDRESS_ADVICE: &str = "For the fix, see Settings, Address and domain (or covey address).";
