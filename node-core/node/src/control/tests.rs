//! Tests of the control interface against real nodes, which run in this process on loopback.

mod calls;
mod commands;
mod content;
mod devices;
mod effects;
mod endpoints;
mod errors;
mod frames;
mod https;
mod messages;
mod metrics;
mod minority;
mod panics;
mod recovery;
mod views;

#[expect(unreachable_pub, reason = "the file is shared with `covey-harness`")]
#[path = "../../../../tests/harness/src/person.rs"]
mod person;
#[expect(unreachable_pub, reason = "the file is shared with `covey-harness`")]
#[path = "../../../../tests/harness/src/site.rs"]
mod site;

use self::person::*;
pub(super) use self::site::*;
use super::{Control, ErrorCode};

impl Site {
    pub(super) fn new() -> Self {
        Self::with(&[])
    }
}

/// Starts a single node, and returns it with its folder.
async fn lone_node() -> (Site, Control) {
    let site = Site::new();
    let control = site.start("otter").await;
    (site, control)
}
