//! Adoption of a project that Compose runs on this computer, and the release of a stack to Compose.
//!
//! An adoption is the step of [`apply`](super) for a new stack whose containers or volumes
//! exist. It makes *grants*: permissions for the stack to use folders of this computer as its data.
//! Only requests on this computer lead here, so no other member can make a grant.
//!
//! # Not here
//!
//! The journal, and the end of an operation: [`work::stacks`](crate::work::stacks).

mod adopt;
mod plan;
mod release;
mod release_plan;

pub use self::release_plan::ReleasePreview;
pub(crate) use self::{
    adopt::{adopt, grant},
    plan::{examine, plan_file},
    release::release,
    release_plan::ReleasePlan,
};
