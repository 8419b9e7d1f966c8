//! Discovery between Covey processes (*instances*) on one machine, where multicast does not work.
//!
//! Every running Covey writes the addresses of its lobby (the network that is open to non-members)
//! to `<node id>.json` in a shared folder, and periodically reads the files of the others. The file
//! of a crashed instance stays until another instance fails to reach it.

use std::{
    fs, io,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use covey_os::{
    folder::{check_private, create_private},
    task::{propagate_panic, spawn_blocking},
    timer::Ticker,
};
use covey_types::NodeId;
use libp2p::Multiaddr;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, watch};

use super::{
    address,
    limits::{MAX_SAME_MACHINE_INSTANCES, SAME_MACHINE_INTERVAL},
};

/// Maximum length of a file, in bytes: eight addresses take less than 1 KiB.
const MAX_FILE_BYTES: u64 = 16 * 1024;
/// Minimum age at which the file of an instance that does not answer is removed. A younger instance
/// may still be starting.
const STALE_AFTER: Duration = Duration::from_secs(5);

/// Content of an instance's file.
#[derive(Debug, Serialize, Deserialize)]
struct InstanceFile {
    pid: u32,
    /// Listening addresses of the lobby, as multiaddresses.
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
/// Removes the file and returns once the sender of `own_addresses` is dropped. A faulty folder is
/// retried periodically.
pub(super) async fn run(
    folder: PathBuf,
    node: NodeId,
    mut own_addresses: watch::Receiver<Vec<String>>,
    neighbours: mpsc::Sender<LocalInstances>,
) {
    let file = folder.join(format!("{node}.json"));
    let mut tick = Ticker::new(SAME_MACHINE_INTERVAL);
    let mut written_addresses = Vec::new();
    let mut was_failing = false;
    // Modification time of the folder before the last scan, and the result of that scan.
    let mut last_scan: Option<(SystemTime, Vec<LocalInstance>)> = None;

    loop {
        tokio::select! {
            changed = own_addresses.changed() => if changed.is_err() { break },
            () = tick.tick() => {}
        }

        let lobby = own_addresses.borrow_and_update().clone();
        let modified_at = settled_modification(&folder);
        if let Some((scanned_version, instances)) = &last_scan
            && modified_at == Some(*scanned_version)
            && lobby == written_addresses
        {
            if neighbours.send(Ok(instances.clone())).await.is_err() {
                break;
            }
            continue;
        }

        let scanned_folder = folder.clone();
        let own_file = file.clone();
        // A single blocking task writes and scans, because each hand-over between threads costs two
        // wake-ups.
        let round = spawn_blocking(move || {
            let result =
                update_and_scan(&scanned_folder, &own_file, &lobby, &mut written_addresses);
            (result, written_addresses)
        });
        let Some((result, addresses)) = propagate_panic(round.await) else {
            break;
        };
        written_addresses = addresses;
        last_scan = modified_at.zip(result.as_ref().ok().cloned());

        // A lasting failure is logged only once.
        if let Err(error) = &result
            && !was_failing
        {
            let folder = folder.display();
            tracing::warn!(%folder, %error, "cannot discover instances on this machine");
        }
        was_failing = result.is_err();

        if neighbours
            .send(result.map_err(|error| error.to_string()))
            .await
            .is_err()
        {
            break;
        }
    }

    remove(&file).await;
}

/// Returns the time at which a file in `folder` was last added, replaced or removed. Returns `None`
/// if that is so recent that a further change could get the same time.
fn settled_modification(folder: &Path) -> Option<SystemTime> {
    /// Exceeds the coarsest resolution of file times.
    const MIN_AGE: Duration = Duration::from_secs(5);

    let modified_at = fs::metadata(folder).ok()?.modified().ok()?;
    (modified_at.elapsed().ok()? >= MIN_AGE).then_some(modified_at)
}

/// Rewrites this instance's file if it is missing or outdated, and reads the other files.
/// `written_addresses` remembers between calls what the file contains.
fn update_and_scan(
    folder: &Path,
    file: &Path,
    lobby: &Vec<String>,
    written_addresses: &mut Vec<String>,
) -> io::Result<Vec<LocalInstance>> {
    match check_private(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => create_private(folder)?,
        result => result?,
    }

    // The system may have deleted the file while cleaning up temporary folders.
    let exists = file.exists();
    if !lobby.is_empty() && (lobby != written_addresses || !exists) {
        write_instance_file(file, lobby)?;
        written_addresses.clone_from(lobby);
    }

    scan(folder, file)
}

/// Removes the file of an instance that does not answer, unless the file is younger than
/// `STALE_AFTER`.
pub(super) async fn remove_stale(file: PathBuf) {
    let Ok(metadata) = tokio::fs::metadata(&file).await else {
        return;
    };
    let Ok(modified_at) = metadata.modified() else { return };

    if modified_at.elapsed().is_ok_and(|age| age >= STALE_AFTER) {
        tracing::debug!(
            file = %file.display(),
            "removing the discovery file of an instance that is gone"
        );
        remove(&file).await;
    }
}

async fn remove(file: &Path) {
    match tokio::fs::remove_file(file).await {
        Ok(()) => {}
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => tracing::debug!(%error, "cannot remove a discovery file"),
    }
}

/// Writes a temporary file and renames it, so that readers never see a partial file.
fn write_instance_file(file: &Path, lobby: &[String]) -> io::Result<()> {
    let json =
        serde_json::to_vec(&InstanceFile { pid: std::process::id(), lobby: lobby.to_vec() })?;

    let temporary_file = file.with_extension("new");
    fs::write(&temporary_file, json)?;
    fs::rename(&temporary_file, file)
}

/// Reads the files of the other instances, and returns the instances sorted by node id.
fn scan(folder: &Path, own_file: &Path) -> io::Result<Vec<LocalInstance>> {
    let mut instances = Vec::new();
    for entry in fs::read_dir(folder)? {
        let file = entry?.path();
        if file == own_file || instances.len() >= MAX_SAME_MACHINE_INSTANCES {
            continue;
        }
        if let Some((node, addresses)) = read(&file) {
            instances.push(LocalInstance { node, addresses, file });
        }
    }

    instances.sort_by_key(|neighbour| neighbour.node);
    Ok(instances)
}

/// Returns the node and its addresses; `None` if `file` is not a valid instance file.
fn read(file: &Path) -> Option<(NodeId, Vec<Multiaddr>)> {
    if file.extension()? != "json" || fs::metadata(file).ok()?.len() > MAX_FILE_BYTES {
        return None;
    }

    let node = file.file_stem()?.to_str()?.parse().ok()?;
    let content: InstanceFile = serde_json::from_slice(&fs::read(file).ok()?).ok()?;
    let addresses = address::parse_all(&content.lobby);
    if addresses.is_empty() {
        return None;
    }

    Some((node, addresses))
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::chown;

    use super::*;

    #[test]
    fn folder_that_this_user_cannot_use_is_refused_with_the_reason() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("file");
        let foreign = dir.path().join("foreign");
        fs::write(&file, "").unwrap();
        create_private(&foreign).unwrap();
        // Only root can change the owner of a folder. For any other user, `/` serves as a folder of
        // another user.
        let foreign = chown(&foreign, Some(12_345), None).map_or("/".into(), |()| foreign);

        for (folder, reason) in
            [(file.join("covey"), "Not a directory"), (foreign, "it belongs to another user")]
        {
            let own_file = folder.join("own.json");
            let lobby = vec!["/ip4/10.0.0.1/tcp/1".to_owned()];

            let error = update_and_scan(&folder, &own_file, &lobby, &mut Vec::new()).unwrap_err();

            assert!(error.to_string().contains(reason), "{error}");
        }
    }
}
