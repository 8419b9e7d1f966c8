//! Tests with real nodes in this process.

mod assistants;
mod effects;
mod node;

use covey_harness::Site;
use covey_node::control::Control;

use crate::EXTENSION;

async fn lone_node() -> (Site, Control) {
    let site = Site::with(&[EXTENSION]);
    let control = site.start("otter").await;
    (site, control)
}
