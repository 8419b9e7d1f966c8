//! Quarantine of a damaged store.
//!
//! We never try to repair a damaged Raft store, because it may have forgotten a vote or an entry
//! (invariant G7 in the crate docs). It is renamed and kept for inspection. The node starts over
//! with an empty store, which the other members refill.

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
/// The header file beside the store is left until the empty store is created, because it may be the
/// only evidence of the damage. If we removed it first and the rename then failed, a store that has
/// lost its latest writes would pass as intact.
pub(crate) fn quarantine_store(path: &Path) -> io::Result<PathBuf> {
    let folder = path.parent().unwrap_or(Path::new("."));
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let prefix = format!("{name}{QUARANTINE_INFIX}");

    // Zero-padding the time makes the names sort chronologically.
    let quarantine_path = folder.join(format!("{prefix}{:016}", clock::wall().0));
    fs::rename(path, &quarantine_path)?;

    delete_oldest(folder, &prefix, &quarantine_path)?;
    covey_os::folder::sync(folder)?;
    Ok(quarantine_path)
}

/// Deletes the stores whose names start with `prefix`, except the newest `MAX_QUARANTINED`.
/// `latest` counts as the newest, even if the clock was set back.
fn delete_oldest(folder: &Path, prefix: &str, latest: &Path) -> io::Result<()> {
    let mut quarantined_paths = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with(prefix) {
            quarantined_paths.push(entry.path());
        }
    }

    quarantined_paths.sort_by_key(|path| (path == latest, path.clone()));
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
    fn latest_quarantine_is_kept_after_the_clock_was_set_back() {
        let folder = tempfile::tempdir().unwrap();
        let paths = [1, 2, 3].map(|time| folder.path().join(format!("group-damaged-{time}")));
        for path in &paths {
            fs::create_dir(path).unwrap();
        }

        delete_oldest(folder.path(), "group-damaged-", &paths[0]).unwrap();

        assert_eq!(paths.map(|path| path.exists()), [true, false, true]);
    }

    #[test]
    fn store_that_cannot_be_moved_keeps_its_header_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("group");
        fs::write(header_path(&path), [0; 16]).unwrap();

        quarantine_store(&path).unwrap_err();

        assert!(header_path(&path).exists());
    }
}
