//! Folders to which this node has exported. A folder that has lost its exports is most likely the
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

/// Returns `true` if the file `list` has the parent of `folder`, the folder of one agent, but that
/// parent has neither `folder` nor any export.
pub(super) fn has_vanished(list: &Path, folder: &Path) -> io::Result<bool> {
    let Some(target) = folder.parent() else { return Ok(false) };
    let mut entries = fs::read_dir(target).into_iter().flatten().flatten();
    let is_there = folder.is_dir() || entries.any(|entry| entry.path().join(LOCK_FILE).exists());
    Ok(!is_there && read(list)?.contains(target))
}

/// Adds the parent of `folder`, the folder of one agent, to the file `list`.
pub(super) fn remember(list: &Path, folder: &Path) -> io::Result<()> {
    let _writing = WRITING.lock();
    let mut targets = read(list)?;
    if folder.parent().is_some_and(|target| targets.insert(target.to_owned())) {
        volume::replace(list, &serde_json::to_vec(&targets)?)?;
    }
    Ok(())
}

/// Reads a list. A damaged one counts as empty, since it must not prevent all backups.
fn read(list: &Path) -> io::Result<BTreeSet<PathBuf>> {
    match fs::read(list) {
        Ok(bytes) => Ok(serde_json::from_slice(&bytes).unwrap_or_default()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(BTreeSet::new()),
        Err(error) => Err(error),
    }
}
