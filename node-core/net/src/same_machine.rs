//! Discovery of instances on one machine, where multicast is silent: every instance writes a file.

use std::{
    io,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_os::folder::{check_private, create_private};
use covey_types::NodeId;
use libp2p::Multiaddr;
use serde::{Deserialize, Serialize};
use tokio::{
    fs,
    sync::{mpsc, watch},
};

use super::{
    address,
    limits::{SAME_MACHINE_INSTANCES, SAME_MACHINE_INTERVAL},
};

/// Maximum length of a file, in bytes: eight addresses take less than 1 KiB.
const MAX_FILE: u64 = 16 * 1024;
/// Minimum age for removing the file of a silent instance, which may still be starting.
const STALE_AFTER: Duration = Duration::from_secs(5);

/// Content of an instance's file.
#[derive(Debug, Serialize, Deserialize)]
struct InstanceFile {
    pid: u32,
    lobby: Vec<String>,
}

/// Another instance on this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LocalInstance {
    pub(super) node: NodeId,
    pub(super) addresses: Vec<Multiaddr>,
    pub(super) file: PathBuf,
}

/// Instances on this machine, or the error of searching for them.
pub(super) type LocalInstances = Result<Vec<LocalInstance>, String>;

/// Updates this instance's file in `folder` and reports other instances to `neighbours`.
///
/// Removes the file and returns once the sender of `own` is dropped. A faulty folder is retried
/// periodically.
pub(super) async fn run(
    folder: PathBuf,
    node: NodeId,
    mut own: watch::Receiver<Vec<String>>,
    neighbours: mpsc::Sender<LocalInstances>,
) {
    let file = folder.join(format!("{node}.json"));
    let mut tick = tokio::time::interval(SAME_MACHINE_INTERVAL);
    let mut noted = Vec::new();
    let mut failing = false;
    loop {
        tokio::select! {
            changed = own.changed() => if changed.is_err() { break },
            _ = tick.tick() => {}
        }
        let lobby = own.borrow_and_update().clone();
        let found = exchange_files(&folder, &file, &lobby, &mut noted).await;
        let failed = found.is_err();
        if let Err(error) = &found
            && !failing
        {
            let folder = folder.display();
            tracing::warn!(%folder, %error, "instances on this machine cannot be looked for");
        }
        failing = failed;
        if neighbours.send(found.map_err(|error| error.to_string())).await.is_err() {
            break;
        }
    }
    remove(&file).await;
}

/// Writes the file of this instance if missing or outdated, and reads the other files.
async fn exchange_files(
    folder: &Path,
    file: &Path,
    lobby: &Vec<String>,
    noted: &mut Vec<String>,
) -> io::Result<Vec<LocalInstance>> {
    match check_private(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => create_private(folder)?,
        checked => checked?,
    }
    // The system may clean up temporary folders.
    let is_there = fs::try_exists(file).await.unwrap_or(false);
    if !lobby.is_empty() && (lobby != noted || !is_there) {
        write_instance_file(file, lobby).await?;
        noted.clone_from(lobby);
    }
    scan(folder, file).await
}

/// Removes the file of a silent instance, unless the file is too young.
pub(super) async fn remove_stale(file: PathBuf) {
    let age = fs::metadata(&file).await.and_then(|found| found.modified());
    if age.is_ok_and(|at| at.elapsed().is_ok_and(|age| age >= STALE_AFTER)) {
        tracing::debug!(file = %file.display(), "removing the note of an instance that is gone");
        remove(&file).await;
    }
}

async fn remove(file: &Path) {
    match fs::remove_file(file).await {
        Ok(()) => {}
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => tracing::debug!(%error, "a note could not be removed"),
    }
}

/// Writes a temporary file and renames it, so that readers never see a partial file.
async fn write_instance_file(file: &Path, lobby: &[String]) -> io::Result<()> {
    let note =
        serde_json::to_vec(&InstanceFile { pid: std::process::id(), lobby: lobby.to_vec() })?;
    let beside = file.with_extension("new");
    fs::write(&beside, note).await?;
    fs::rename(&beside, file).await
}

async fn scan(folder: &Path, own: &Path) -> io::Result<Vec<LocalInstance>> {
    let mut found = Vec::new();
    let mut entries = fs::read_dir(folder).await?;
    while let Some(entry) = entries.next_entry().await? {
        let file = entry.path();
        if file == own || found.len() >= SAME_MACHINE_INSTANCES {
            continue;
        }
        if let Some((node, addresses)) = read(&file).await {
            found.push(LocalInstance { node, addresses, file });
        }
    }
    found.sort_by_key(|neighbour| neighbour.node);
    Ok(found)
}

async fn read(file: &Path) -> Option<(NodeId, Vec<Multiaddr>)> {
    if file.extension()? != "json" || fs::metadata(file).await.ok()?.len() > MAX_FILE {
        return None;
    }
    let node = file.file_stem()?.to_str()?.parse().ok()?;
    let note: InstanceFile = serde_json::from_slice(&fs::read(file).await.ok()?).ok()?;
    let addresses = address::parse_all(&note.lobby);
    (!addresses.is_empty()).then_some((node, addresses))
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::chown;

    use super::*;

    #[tokio::test]
    async fn folder_that_this_user_cannot_use_is_refused_with_the_reason() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("file");
        let foreign = dir.path().join("foreign");
        std::fs::write(&file, "").unwrap();
        create_private(&foreign).unwrap();
        // Only root can give a folder away; to all others, `/` is foreign.
        let foreign = chown(&foreign, Some(12_345), None).map_or("/".into(), |()| foreign);

        for (folder, reason) in
            [(file.join("covey"), "Not a directory"), (foreign, "it belongs to another user")]
        {
            let own = folder.join("own.json");
            let lobby = vec!["/ip4/10.0.0.1/tcp/1".to_owned()];

            let refused = exchange_files(&folder, &own, &lobby, &mut Vec::new()).await.unwrap_err();

            assert!(refused.to_string().contains(reason), "{refused}");
        }
    }
}
