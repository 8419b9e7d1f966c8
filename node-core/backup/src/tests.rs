//! Tests of the commands against real nodes, which run in this process on loopback.

mod backup;
#[cfg(unix)]
mod contents;
mod restore;

use std::cell::RefCell;

use covey_harness::{Person, Site};

use crate::{COMMANDS, EXTENSION};

#[tokio::test]
async fn every_command_has_its_documented_effect() {
    let site = Site::with(&[EXTENSION]);
    let executed = RefCell::default();
    let finch = Person::new(site.start("finch").await, &executed).await;
    let owl = Person::new(site.start("owl").await, &executed).await;

    Box::pin(backup::backup(&finch)).await;
    Box::pin(restore::backup_restore(&owl)).await;

    owl.assert_executed(COMMANDS);
}
