//! Takes a project over from Docker Compose (*adoption*), and gives a stack back (*release*).
//!
//! [`apply`](super) adopts a new stack if its containers or volumes already exist on this computer.
//! An adoption makes *grants*: permissions for the stack to use local folders as its data. Only
//! requests made on this computer reach this module, so no other member can make a grant.
//!
//! # Not here
//!
//! The journal, and the end of an operation: [`stacks`](crate::stacks).

mod adopt;
pub(crate) mod batch;
mod plan;
mod release;
mod release_plan;

pub use self::release_plan::{ComposeLaunch, ReleasePreview};
pub(crate) use self::{
    adopt::{adopt, grant},
    plan::{examine, plan_file},
    release::release,
    release_plan::ReleasePlan,
};
