//! Steps of an instance whose data is in the original folders of a stack.
//!
//! The *original folders* are the user's own folders on the stack's home computer. While the stack
//! runs elsewhere they become outdated, and a person may change them. Such *edits* must not be
//! overwritten when the stack returns, so they have to be told from the stack's own last writes.

use std::time::Duration;

use covey_types::{
    Name,
    agent::{DataFolder, DataOutcome},
};
use futures::FutureExt as _;
use tokio::time::sleep;

use crate::{
    node_api::FetchError,
    runtime::{handoff::HandOffState, host_state::HostInner},
};

/// Interval at which an instance records that it still runs.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(5);
/// Shortest time for which such a record holds. No stack is taken over sooner.
const MIN_WRITE_SPAN: Duration = Duration::from_secs(15);

/// Checks outdated original folders, while the stack may still run on another node.
pub(super) async fn check_return(
    host: &HostInner,
    name: &Name,
    handoff: &HandOffState,
) -> Result<(), FetchError> {
    if !host.programs.folders.catalog(name).is_folder_outdated() {
        return Ok(());
    }

    let agent = name.clone();
    let check = host.on_disk(move |folders| {
        if folders.has_grants(&agent) { folders.check_return(&agent) } else { Ok(()) }
    });
    let result = check.await;
    host.report_data(name, DataOutcome::Done).await;

    // A `Store` error would exclude this node for minutes after the cause has gone. That is needed
    // neither for edits, which exclude it by themselves, nor while the stack runs elsewhere.
    if let Err(error) = host.programs.folders.check_unedited(name) {
        return Err(FetchError::Unavailable(error.to_string()));
    }

    let runs_elsewhere = handoff.wait_for_state().now_or_never().is_none();
    match result {
        Ok(()) => Ok(()),
        Err(error) if runs_elsewhere => Err(FetchError::Unavailable(error.to_string())),
        Err(error) => Err(FetchError::Store(error.to_string())),
    }
}

/// Keeps recording that an instance runs on original folders; returns at once for other folders.
///
/// Each record expires shortly before another node could take over, so that any later change counts
/// as an edit.
pub(super) async fn expect_writes(host: &HostInner, name: &Name, folder: &DataFolder) {
    let agent = name.clone();
    let has_originals =
        host.on_disk(move |folders| Ok(folders.has_grants(&agent))).await.unwrap_or(false);
    if !has_originals {
        return;
    }

    let takeover_delay = Duration::from_secs(folder.takeover_after_s).max(MIN_WRITE_SPAN);
    let span = takeover_delay / 10 * 9;
    loop {
        let agent = name.clone();
        if let Err(error) = host.on_disk(move |folders| folders.expect_writes(&agent, span)).await {
            tracing::debug!(agent = %name, %error, "time of the latest writes is not recorded");
        }
        sleep(RENEWAL_INTERVAL).await;
    }
}
