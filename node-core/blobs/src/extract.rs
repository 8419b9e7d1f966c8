//! Extraction of selected files from a tar archive.
//!
//! The files go straight into a folder, without passing through the content store.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, ErrorKind, Read},
    path::{Component, Path, PathBuf},
};

use covey_os::folder;
use tar::Archive;

/// Extracts the files and links with the given relative `paths` from a tar archive into the
/// existing folder `target`, and syncs them. Returns their size in bytes. Stops reading as soon as
/// all paths are found.
///
/// If at least one file is extracted, the folders in `paths` are created too, because a database
/// may not start without its empty folders. Entries whose names are not UTF-8 are extracted without
/// being listed, because the list comes from JSON, which cannot express such names.
///
/// # Errors
///
/// I/O errors, and [`ErrorKind::StorageFull`] beyond `max_size` bytes. A part may be written.
pub fn extract_files(
    source: impl Read,
    mut paths: BTreeSet<PathBuf>,
    target: &Path,
    max_size: u64,
) -> io::Result<u64> {
    let mut archive = Archive::new(source);
    let mut entries = archive.entries()?;
    let mut folders_to_sync = BTreeSet::new();
    let mut listed_folders = Vec::new();
    let mut size = 0_u64;

    while !paths.is_empty()
        && let Some(mut entry) = entries.next().transpose()?
    {
        let path: PathBuf = entry
            .path()?
            .components()
            .filter(|part| matches!(part, Component::Normal(_)))
            .collect();
        let is_selected = paths.remove(&path) || path.to_str().is_none();
        if !is_selected {
            continue;
        }

        let kind = entry.header().entry_type();
        if kind.is_dir() {
            listed_folders.push(path);
            continue;
        }
        if !(kind.is_file() || kind.is_symlink() || kind.is_hard_link()) {
            continue;
        }

        size = size.saturating_add(entry.size());
        if size > max_size {
            return Err(ErrorKind::StorageFull.into());
        }

        if entry.unpack_in(target)? && kind.is_file() {
            sync_file(&target.join(&path))?;
            folders_to_sync.extend(folders_above(&path, target));
        }
    }

    let has_written_file = !folders_to_sync.is_empty();
    if !has_written_file {
        return Ok(size);
    }

    for path in listed_folders {
        // An extracted link could lead out of `target`.
        let is_behind_link = path.ancestors().any(|parent| target.join(parent).is_symlink());
        if !is_behind_link {
            folder::create_private(&target.join(&path))?;
            folders_to_sync.extend(folders_above(&path, target));
        }
    }

    for path in &folders_to_sync {
        folder::sync(path)?;
    }

    Ok(size)
}

/// Returns the folders from the parent of the relative `path` up to and including `target`.
fn folders_above(path: &Path, target: &Path) -> Vec<PathBuf> {
    path.ancestors().skip(1).map(|parent| target.join(parent)).collect()
}

/// Makes a file readable for this user, and syncs it.
fn sync_file(path: &Path) -> io::Result<()> {
    #[cfg(unix)]
    {
        use std::{fs, os::unix::fs::PermissionsExt as _};

        let mode = fs::metadata(path)?.permissions().mode();
        fs::set_permissions(path, fs::Permissions::from_mode(mode | 0o600))?;
    }

    File::options().write(true).open(path)?.sync_all()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tar::{Builder, Header};

    use super::*;

    #[test]
    fn only_selected_files_are_written_and_only_within_the_size() {
        let mut archive = Builder::new(Vec::new());
        for path in ["app/program", "app/notes"] {
            let mut header = Header::new_gnu();
            header.set_size(4);
            header.set_mode(0o200);
            archive.append_data(&mut header, path, &b"text"[..]).unwrap();
        }
        archive.append_dir("app/empty", ".").unwrap();
        let archive = archive.into_inner().unwrap();
        let target = tempfile::tempdir().unwrap();
        let paths = BTreeSet::from(["app/empty", "app/notes", "app/socket"].map(PathBuf::from));
        let extract = |max_size| extract_files(&*archive, paths.clone(), target.path(), max_size);

        assert_eq!(extract(3).unwrap_err().kind(), ErrorKind::StorageFull);
        assert_eq!(extract(4).unwrap(), 4);

        assert_eq!(fs::read(target.path().join("app/notes")).unwrap(), b"text");
        assert!(target.path().join("app/empty").is_dir());
        assert!(!target.path().join("app/program").exists());
    }
}
