//! Effect of each command on a real node, observed through other commands.

mod home;
mod import;
mod stack_text;

use std::cell::RefCell;

use covey_harness::{Person, Site, start, wait_for_quorum};

use crate::{COMMANDS, EXTENSION};

#[tokio::test]
async fn every_command_has_its_documented_effect() {
    let site = Site::with(&[EXTENSION]);
    let executed = RefCell::default();
    let otter = Person::new(site.start("otter").await, &executed).await;
    wait_for_quorum(&otter.control).await;
    // This agent is no stack, and comes from no file.
    start(&otter.control, "adder", "counter").await;

    Box::pin(import::import(&otter)).await;
    Box::pin(import::hand_overs(&otter)).await;
    Box::pin(stack_text::stack_text(&otter)).await;

    otter.assert_executed(COMMANDS);
}
