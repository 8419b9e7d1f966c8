//! Implements `covey data disk`, which shows and changes where this computer keeps its snapshots.

use std::{path::PathBuf, time::Duration};

use covey_node::control::{GetSnapshotDisk, SetSnapshotDisk, SnapshotDiskView};

use super::absolute_path;
use crate::{
    CliError, CliResult,
    args::DiskOptions,
    client::{Client, MAX_TIMEOUT},
    out::Out,
    text::size,
};

/// Interval at which the command asks for the progress of a move.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub(super) async fn run(client: &Client, out: &Out, options: DiskOptions) -> CliResult<()> {
    let DiskOptions { folder, default, lost, computer } = options;
    let client = &computer.direct(client).await?;
    if let Some(folder) = &folder {
        client.check_path(folder)?;
    }

    if folder.is_some() || default {
        choose(client, folder, lost).await?;
        await_move(client, out).await?;
    }

    client.show(out, &GetSnapshotDisk {}, describe).await
}

async fn choose(client: &Client, folder: Option<PathBuf>, is_lost: bool) -> CliResult<()> {
    let folder = folder.map(|folder| absolute_path(&folder)).transpose()?;
    let request = SetSnapshotDisk { folder, lost: Some(is_lost) };
    client.request_within(&request, MAX_TIMEOUT).await
}

/// Prints each tenth of the move, until it has ended.
async fn await_move(client: &Client, out: &Out) -> CliResult<()> {
    let mut shown_tenths = None;
    loop {
        let disk = client.request(&GetSnapshotDisk {}).await?;
        let Some(moving) = disk.moving else { return Ok(()) };
        let is_missing = disk.missing.contains(&disk.folder);
        let absence = is_missing.then(|| format!("{} is missing", disk.folder));
        if let Some(cause) = absence.or(moving.failure) {
            return Err(CliError::Failed(format!(
                "the snapshots have not moved: {cause}. Covey keeps trying"
            )));
        }

        let tenths = Some(moving.percent / 10);
        if tenths != shown_tenths && !out.json {
            out.note(&format!("moving the snapshots to {}: {} %", moving.folder, moving.percent));
        }
        shown_tenths = tenths;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn describe(disk: &SnapshotDiskView) -> String {
    let free = disk.free_bytes.map(|bytes| format!(" ({} free)", size(bytes)));
    let mut lines = vec![format!("Snapshots are in {}{}.", disk.folder, free.unwrap_or_default())];

    for folder in &disk.missing {
        lines.push(format!(
            "{folder} is missing. Mount its disk, or give it up with `covey data disk --lost FOLDER`."
        ));
    }
    if let Some(moving) = &disk.moving {
        let state = moving
            .failure
            .clone()
            .unwrap_or_else(|| format!("{} %", moving.percent));
        lines.push(format!("They are moving to {}: {state}", moving.folder));
    }
    for (name, folder) in &disk.stragglers {
        lines.push(format!("The files of {name} are still in {folder}."));
    }
    if let Some(roomier) = disk.roomier.as_ref().filter(|_| disk.moving.is_none()) {
        let (folder, free) = (&roomier.folder, size(roomier.free_bytes));
        lines.push(format!("{folder} has {free} free. To use it: `covey data disk {folder}`"));
    }

    lines.join("\n")
}
