//! Targets: the folders to which this node has exported, each with a subfolder for each agent.
//!
//! The node lists its targets in a file. A target that has lost its exports is most likely the
//! mount point of a missing disk, where a new export would end up on the system disk.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use covey_os::volume;
use parking_lot::Mutex;

/// Lock file that prevents concurrent exports. Its presence also marks the folder as an export.
pub(super) const LOCK_FILE: &str = "covey-export.lock";

/// Held while a list of targets changes.
static WRITING: Mutex<()> = Mutex::new(());

/// Returns `true` if this node has exported to a target before, but the target has no exports now.
/// `list` is the file of known targets, and `folder` is one agent's subfolder in the target.
pub(super) fn has_vanished(list: &Path, folder: &Path) -> io::Result<bool> {
    let Some(target) = folder.parent() else {
        return Ok(false);
    };
    if folder.is_dir() || has_any_export(target) {
        return Ok(false);
    }

    Ok(read(list)?.contains(target))
}

fn has_any_export(target: &Path) -> bool {
    let Ok(entries) = fs::read_dir(target) else {
        return false;
    };
    entries.flatten().any(|entry| entry.path().join(LOCK_FILE).exists())
}

/// Adds the parent of `folder`, the folder of one agent, to the file `list`.
pub(super) fn remember(list: &Path, folder: &Path) -> io::Result<()> {
    let _writing = WRITING.lock();
    let mut targets = read(list)?;
    let Some(target) = folder.parent() else { return Ok(()) };

    let is_new = targets.insert(target.to_owned());
    if is_new {
        volume::replace(list, &serde_json::to_vec(&targets)?)?;
    }
    Ok(())
}

/// Reads a list. A damaged list counts as empty, since it must not prevent all backups.
fn read(list: &Path) -> io::Result<BTreeSet<PathBuf>> {
    match fs::read(list) {
        Ok(bytes) => Ok(serde_json::from_slice(&bytes).unwrap_or_else(|error| {
            tracing::warn!(%error, "list of export folders is damaged; treating it as empty");
            BTreeSet::new()
        })),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(BTreeSet::new()),
        Err(error) => Err(error),
    }
}
