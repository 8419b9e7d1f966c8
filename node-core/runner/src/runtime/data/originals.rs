//! Steps of an instance whose data is in the original folders of a stack.
//!
//! The *original folders* are the user's own folders on the stack's home computer. While the stack
//! runs elsewhere they become outdated, and a person may change them. Such *edits* must not be
//! overwritten when the stack returns, so they have to be told from the stack's own last writes.

use std::time::Duration;

use covey_os::timer;
use covey_types::{
    Name,
    agent::{DataFolder, DataOutcome},
};
use futures::FutureExt as _;

use crate::{
    node_api::FetchError,
    runtime::{handoff::HandOffState, host_state::HostInner},
};

/// Interval at which an instance records that it still runs.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(5);
/// Lower bound for the takeover delay: no other node takes a stack over sooner than this.
const MIN_WRITE_SPAN: Duration = Duration::from_secs(15);

/// Checks that a stack can return to its outdated original folders: they must have no edits, and no
/// other program may be writing to them. The stack may still be running on another node.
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
        // Only a stack with grants (permissions to use the user's folders) has original folders.
        if folders.has_grants(&agent) {
            folders.check_return(&agent)
        } else {
            Ok(())
        }
    });
    let result = check.await;
    host.report_data(name, DataOutcome::Done).await;

    // The kind of error matters. After a `Store` error, the cluster avoids this node for minutes,
    // even once the cause is gone. So we return `Unavailable` where that is enough: edits already
    // keep the stack away from this node, and a stack that still runs elsewhere can stay there.
    if let Err(error) = host.programs.folders.check_unedited(name) {
        return Err(FetchError::Unavailable(error.to_string()));
    }

    // The state is handed over only after the old instance has stopped.
    let runs_elsewhere = handoff.wait_for_state().now_or_never().is_none();
    match result {
        Ok(()) => Ok(()),
        Err(error) if runs_elsewhere => Err(FetchError::Unavailable(error.to_string())),
        Err(error) => Err(FetchError::Store(error.to_string())),
    }
}

/// Keeps recording that an instance runs on original folders; returns at once for other folders.
///
/// Each record says "the stack may write until time T". If the node crashes, changes up to T are
/// the stack's own, and later ones are edits. T is shortly before another node could take over.
pub(super) async fn expect_writes(host: &HostInner, name: &Name, folder: &DataFolder) {
    let agent = name.clone();
    let has_originals = host
        .on_disk(move |folders| Ok(folders.has_grants(&agent)))
        .await
        .unwrap_or(false);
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
        timer::pause(RENEWAL_INTERVAL).await;
    }
}
