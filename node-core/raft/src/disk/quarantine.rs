//! Quarantine of a damaged store.
//!
//! A damaged store is never repaired (G7). It is renamed and kept for inspection, and the other
//! members refill an empty store in its place.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use covey_os::clock;

/// Separates the name of a store from the time of its quarantine.
const QUARANTINE_INFIX: &str = "-damaged-";
/// Quarantined stores of one group that are kept for inspection.
const MAX_QUARANTINED: usize = 2;

/// Renames the store in the folder `path`, so that an empty one can replace it; returns the new
/// path. Deletes the oldest quarantined stores.
///
/// The header file stays until the empty store is created. If the header were removed first and the
/// rename then failed, a store that lost its latest commits would open as intact.
pub(crate) fn quarantine_store(path: &Path) -> io::Result<PathBuf> {
    let folder = path.parent().unwrap_or(Path::new("."));
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let prefix = format!("{name}{QUARANTINE_INFIX}");

    // A constant number of digits keeps the names in order of time.
    let quarantine_path = folder.join(format!("{prefix}{:016}", clock::wall().0));
    fs::rename(path, &quarantine_path)?;

    delete_oldest(folder, &prefix)?;
    covey_os::folder::sync(folder)?;
    Ok(quarantine_path)
}

/// Deletes the stores whose names start with `prefix`, except the newest `MAX_QUARANTINED`.
fn delete_oldest(folder: &Path, prefix: &str) -> io::Result<()> {
    let mut quarantined_paths = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with(prefix) {
            quarantined_paths.push(entry.path());
        }
    }

    quarantined_paths.sort();
    for old_path in quarantined_paths.iter().rev().skip(MAX_QUARANTINED) {
        covey_os::folder::remove(old_path)?;
        tracing::debug!(path = %old_path.display(), "deleted an old quarantined Raft store");
    }

    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{super::header::header_path, *};

    #[test]
    fn store_that_cannot_be_moved_keeps_its_header_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("group");
        fs::write(header_path(&path), [0; 16]).unwrap();

        quarantine_store(&path).unwrap_err();

        assert!(header_path(&path).exists());
    }
}
