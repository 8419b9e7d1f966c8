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
    /// Part of the pause that was spent on reading, if a large file was among the files.
    pub(super) large_read_time: Option<Duration>,
}

impl PausedFiles {
    /// Describes files that were found to be of one instant while the program ran.
    pub(super) fn without_pause(files: SnapshotFiles, read_from: Wall) -> Self {
        Self { files, paused_at: read_from, paused_for: Duration::ZERO, large_read_time: None }
    }
}

/// Runs the second pass. `scanned` is the result of the first pass, if that has read all files.
///
/// In a stack, only the services whose files have changed are paused. If the files of the other
/// services are the same before and during that pause, they belong to the same instant. Otherwise
/// all services are paused for another pass.
pub(super) async fn read_instant(
    host: &HostInner,
    instance: &Instance,
    workload: &Workload,
    scanned: Option<SnapshotFiles>,
) -> io::Result<PausedFiles> {
    // The parts of the data folder that the services mount. A program can only be paused whole.
    let paths = match workload {
        Workload::Containers(containers) => containers.data_paths(),
        Workload::Program(_) => BTreeSet::new(),
    };

    if let Some(scanned) = scanned
        && paths.len() > 1
    {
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
    let name = instance.name.clone();
    let freeze = host.on_disk(move |folders| {
        let start = Instant::now();
        let frozen = folders.freeze(&name)?;
        let large_read_time = frozen.has_read_large_file().then(|| start.elapsed());
        Ok((frozen, large_read_time))
    });
    let paused_at = host.programs.folders.now();
    let ((frozen, large_read_time), paused_for) =
        while_paused(instance, workload, idle, freeze).await?;

    // The rest of the work no longer needs the pause.
    let name = instance.name.clone();
    match host.on_disk(move |folders| folders.store_frozen(&name, frozen)).await {
        Ok(files) => return Ok(PausedFiles { files, paused_at, paused_for, large_read_time }),
        Err(error) => tracing::debug!(agent = %instance.name, %error, "cannot store frozen files"),
    }

    // The store may be full, or have lost an unchanged file. A scan can mend both.
    let name = instance.name.clone();
    let scan = host.on_disk(move |folders| folders.scan(&name));
    let paused_at = host.programs.folders.now();
    let (files, paused_for) = while_paused(instance, workload, idle, scan).await?;
    Ok(PausedFiles { files, paused_at, paused_for, large_read_time })
}

/// Awaits `work` during a pause, and returns its result with the length of the pause. Its error is
/// returned only after the workload has been resumed.
async fn while_paused<T>(
    instance: &Instance,
    workload: &Workload,
    idle: &BTreeSet<String>,
    work: impl Future<Output = io::Result<T>>,
) -> io::Result<(T, Duration)> {
    let start = Instant::now();

    // Commands started with `covey exec` can write to the folder too.
    let _paused_commands = instance.execs.pause().await?;
    let _timer = instance.time_pause();
    let result = match workload {
        Workload::Containers(containers) => {
            containers.pause(idle).await.map_err(io::Error::other)?;
            let result = work.await;
            containers.resume().await.map_err(io::Error::other)?;
            result
        }
        Workload::Program(group) => {
            instance.signal(GroupSignal::Pause);
            let result = match tree::stop_others(*group).await {
                // Dropping the value resumes the processes outside of the group.
                Ok(_stopped_processes) => work.await,
                Err(error) => Err(io::Error::other(error)),
            };
            instance.signal(GroupSignal::Resume);
            result
        }
    };

    Ok((result?, start.elapsed()))
}
