//! Pause of a program, or of some services of a stack, for the second pass of a snapshot.

use std::{
    collections::BTreeSet,
    io,
    time::{Duration, Instant},
};

use covey_types::{Wall, agent::SnapshotFiles};

use crate::runtime::{
    host_state::HostInner,
    instance::Instance,
    process::tree::{self, GroupSignal},
    workload::Workload,
};

/// Files of one instant, with the start and the duration of the pause in which they were read.
type PausedFiles = (SnapshotFiles, (Wall, Duration));

/// Reads the files of one instant, after a first pass has found `scanned`.
///
/// Of a stack, only the services pause whose files have changed. The files of the others are the
/// same before and during that pause, and so belong to the same instant. If they are not, all
/// services pause for another pass.
pub(super) async fn read_instant(
    host: &HostInner,
    instance: &Instance,
    workload: &Workload,
    scanned: SnapshotFiles,
) -> io::Result<PausedFiles> {
    let paths = match workload {
        Workload::Containers(containers) => containers.data_paths(),
        Workload::Program(_) => BTreeSet::new(),
    };
    let changes = |before, after, paths| {
        host.on_disk(move |folders| Ok(folders.changed_paths(before, after, paths)))
    };

    if paths.len() > 1 {
        let catalog = host.programs.folders.catalog(&instance.name);
        let last = catalog.folder_snapshot().map(|snapshot| snapshot.files.content);
        let idle = &paths - &changes(last, scanned.content, paths.clone()).await?;
        if !idle.is_empty()
            && let Ok((files, pause)) = read_paused(host, instance, workload, &idle).await
            && changes(Some(scanned.content), files.content, idle).await?.is_empty()
        {
            return Ok((files, pause));
        }
    }
    read_paused(host, instance, workload, &BTreeSet::new()).await
}

/// Reads the files during a pause. Services that write only to the `idle` paths keep running.
async fn read_paused(
    host: &HostInner,
    instance: &Instance,
    workload: &Workload,
    idle: &BTreeSet<String>,
) -> io::Result<PausedFiles> {
    let (taken, start) = (host.programs.folders.now(), Instant::now());
    let name = instance.name.clone();
    let freeze = host.on_disk(move |folders| folders.freeze(&name));

    let paused_commands = instance.execs.pause().await?;
    let frozen = match workload {
        Workload::Containers(containers) => {
            containers.pause(idle).await.map_err(io::Error::other)?;
            let frozen = freeze.await;
            containers.resume().await.map_err(io::Error::other).and(frozen)
        }
        Workload::Program(group) => {
            instance.signal(GroupSignal::Pause);
            let frozen = match tree::stop_others(*group).await {
                // Dropping the value resumes the processes outside of the group.
                Ok(_stopped_processes) => freeze.await,
                Err(error) => Err(io::Error::other(error)),
            };
            instance.signal(GroupSignal::Resume);
            frozen
        }
    }?;
    drop(paused_commands);
    let pause = (taken, start.elapsed());

    let name = instance.name.clone();
    let files = host.on_disk(move |folders| folders.store_frozen(&name, frozen)).await?;
    Ok((files, pause))
}
