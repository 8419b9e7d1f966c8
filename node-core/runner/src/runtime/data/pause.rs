//! Pause of a program, or of some services of a stack, for the second pass of a snapshot.
//!
//! The first pass stores most changes while the program runs. The second pass only has to capture
//! what has changed since, so the pause is short, and the snapshot still shows a single instant.

use std::{
    collections::BTreeSet,
    io,
    time::{Duration, Instant},
};

use covey_types::{ContentId, Wall, agent::SnapshotFiles};

use crate::runtime::{
    host_state::HostInner,
    instance::Instance,
    process::tree::{self, GroupSignal},
    workload::Workload,
};

/// The folder's files as they were at a single instant, and the pause that this took.
#[derive(Debug)]
pub(super) struct PausedFiles {
    pub(super) files: SnapshotFiles,
    pub(super) paused_at: Wall,
    pub(super) paused_for: Duration,
}

/// Runs the second pass. `scanned` is the result of the first pass.
///
/// In a stack, only the services whose files have changed are paused. If the files of the other
/// services are the same before and during that pause, they belong to the same instant. Otherwise
/// all services are paused for another pass.
pub(super) async fn read_instant(
    host: &HostInner,
    instance: &Instance,
    workload: &Workload,
    scanned: SnapshotFiles,
) -> io::Result<PausedFiles> {
    // The parts of the data folder that the services mount. A program can only be paused whole.
    let paths = match workload {
        Workload::Containers(containers) => containers.data_paths(),
        Workload::Program(_) => BTreeSet::new(),
    };

    if paths.len() > 1 {
        let catalog = host.programs.folders.catalog(&instance.name);
        let last = catalog.folder_snapshot().map(|snapshot| snapshot.files.content);
        let changed = changed_paths(host, last, scanned.content, paths.clone()).await?;
        let idle = &paths - &changed;

        if !idle.is_empty()
            && let Ok(paused) = read_paused(host, instance, workload, &idle).await
        {
            let changed_meanwhile =
                changed_paths(host, Some(scanned.content), paused.files.content, idle).await?;
            if changed_meanwhile.is_empty() {
                return Ok(paused);
            }
        }
    }

    let no_idle_paths = BTreeSet::new();
    read_paused(host, instance, workload, &no_idle_paths).await
}

/// Returns those of `paths` that differ between two scans, or all of them if that is unknown.
async fn changed_paths(
    host: &HostInner,
    before: Option<ContentId>,
    after: ContentId,
    paths: BTreeSet<String>,
) -> io::Result<BTreeSet<String>> {
    host.on_disk(move |folders| Ok(folders.changed_paths(before, after, paths)))
        .await
}

/// Reads the files during a pause. Services that write only to the `idle` paths keep running.
async fn read_paused(
    host: &HostInner,
    instance: &Instance,
    workload: &Workload,
    idle: &BTreeSet<String>,
) -> io::Result<PausedFiles> {
    let paused_at = host.programs.folders.now();
    let start = Instant::now();

    // This future does nothing until it is awaited during the pause. Its error is returned only
    // after the workload has been resumed.
    let name = instance.name.clone();
    let freeze = host.on_disk(move |folders| folders.freeze(&name));

    // Commands started with `covey exec` can write to the folder too.
    let paused_commands = instance.execs.pause().await?;
    let frozen = match workload {
        Workload::Containers(containers) => {
            containers.pause(idle).await.map_err(io::Error::other)?;
            let frozen = freeze.await;
            containers.resume().await.map_err(io::Error::other)?;
            frozen?
        }
        Workload::Program(group) => {
            instance.signal(GroupSignal::Pause);
            let frozen = match tree::stop_others(*group).await {
                // Dropping the value resumes the processes outside of the group.
                Ok(_stopped_processes) => freeze.await,
                Err(error) => Err(io::Error::other(error)),
            };
            instance.signal(GroupSignal::Resume);
            frozen?
        }
    };
    drop(paused_commands);
    let paused_for = start.elapsed();

    // The rest of the work no longer needs the pause.
    let name = instance.name.clone();
    let files = host
        .on_disk(move |folders| folders.store_frozen(&name, frozen))
        .await?;
    Ok(PausedFiles { files, paused_at, paused_for })
}
