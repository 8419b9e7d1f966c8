//! Packs the files of jobs into tar archives, the form in which the content store takes them.

use std::{
    collections::BTreeMap,
    ffi::OsStr,
    fs::{self, File, Metadata},
    io::{self, ErrorKind, Read as _, Seek as _},
    panic::resume_unwind,
    path::{Component, Path, PathBuf},
    thread,
};

use covey_content::{ContentError, ContentStore};
use covey_types::ContentId;
use tar::{Builder, Header};

use super::JobSetupError;

/// Checks the files and folders that are sent with one job.
///
/// # Errors
///
/// A path is missing, or two paths would have the same name in the folder of the job.
pub fn check_paths(paths: &[PathBuf]) -> Result<(), JobSetupError> {
    let mut names = BTreeMap::new();
    for path in paths {
        let read_error = |error| JobSetupError(format!("cannot read {}: {error}", path.display()));
        fs::metadata(path).map_err(read_error)?;
        if let Some(earlier) =
            names.insert(sent_name(path), path).filter(|earlier| *earlier != path)
        {
            let first_path = earlier.display();
            let second_path = path.display();
            return Err(JobSetupError(format!(
                "{first_path} and {second_path} would have one name in the job"
            )));
        }
    }
    Ok(())
}

/// Adds files and folders to an archive, under their names in the folder of the job.
///
/// # Errors
///
/// A file cannot be read, or the archive cannot be written.
pub fn pack(archive: &mut Builder<impl io::Write>, paths: &[PathBuf]) -> io::Result<()> {
    paths.iter().try_for_each(|path| add(archive, path))
}

/// Puts files and folders into the store of this node. Blocks the thread.
pub(super) fn store_files(
    store: &ContentStore,
    paths: &[PathBuf],
) -> Result<ContentId, ContentError> {
    let (reader, writer) = io::pipe()?;
    thread::scope(|scope| {
        let packing = scope.spawn(move || {
            let mut archive = Builder::new(writer);
            pack(&mut archive, paths)?;
            archive.finish()
        });
        let stored = store.put_archive(reader);
        match packing.join() {
            // A broken pipe means that the store has failed first.
            Ok(Err(error)) if error.kind() != ErrorKind::BrokenPipe => Err(error.into()),
            Ok(_) => stored,
            Err(panic) => resume_unwind(panic),
        }
    })
}

/// Adds a file, or a folder with everything in it. Links in the folder are not followed, because
/// they may be dangling or form a cycle.
fn add(archive: &mut Builder<impl io::Write>, path: &Path) -> io::Result<()> {
    archive.follow_symlinks(false);
    add_entry(archive, path, &fs::metadata(path)?, &sent_name(path))
}

/// Adds a file, folder or link under the path `name`. Sockets, pipes and devices are left out, and so are
/// files in a folder that vanish meanwhile.
fn add_entry(
    archive: &mut Builder<impl io::Write>,
    path: &Path,
    metadata: &Metadata,
    name: &Path,
) -> io::Result<()> {
    let with_path =
        |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", path.display()));
    if metadata.is_symlink() {
        archive.append_path_with_name(path, name)?;
    } else if metadata.is_file() {
        let mut file = File::open(path).map_err(with_path)?;
        let mut header = Header::new_gnu();
        header.set_metadata(metadata);
        // Read exactly the length that the header states: the file may grow meanwhile, like a log.
        archive
            .append_data(&mut header, name, file.by_ref().take(metadata.len()))
            .map_err(with_path)?;
        if file.stream_position()? < metadata.len() {
            return Err(with_path(io::Error::other("the file became shorter while it was read")));
        }
    } else if metadata.is_dir() {
        if name != Path::new("") {
            archive.append_dir(name, path)?;
        }
        for entry in fs::read_dir(path).map_err(with_path)? {
            let entry = entry.map_err(with_path)?;
            let path = entry.path();
            let name = name.join(entry.file_name());
            let entry_metadata = entry.metadata();
            match entry_metadata
                .and_then(|entry_metadata| add_entry(archive, &path, &entry_metadata, &name))
            {
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                result => result?,
            }
        }
    }
    Ok(())
}

/// Returns the path of a sent file in the folder of its job. A path within the current folder stays
/// the same; any other path is reduced to its file name.
pub(super) fn sent_name(path: &Path) -> PathBuf {
    if is_inside(path) {
        return path.components().filter(|part| *part != Component::CurDir).collect();
    }
    path.file_name().map(OsStr::to_owned).unwrap_or_default().into()
}

/// Returns `true` for a path that stays in the current folder.
pub(super) fn is_inside(path: &Path) -> bool {
    path.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_in_the_current_folder_stay_the_same() {
        for (path, name) in [("./a/b.png", "a/b.png"), ("/srv/c.png", "c.png"), ("../d", "d")] {
            assert_eq!(sent_name(Path::new(path)), Path::new(name));
        }
    }

    #[cfg(unix)]
    #[test]
    fn links_in_a_sent_folder_stay_links() {
        use std::os::unix::fs::symlink;

        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("target");
        fs::create_dir(&target).unwrap();
        fs::write(target.join("file"), "text").unwrap();
        for (name, to) in [("itself", "."), ("nowhere", "missing")] {
            symlink(to, target.join(name)).unwrap();
        }
        symlink("target", folder.path().join("sent")).unwrap();
        let mut archive = Builder::new(Vec::new());

        add(&mut archive, &folder.path().join("sent")).unwrap();
        add(&mut archive, &folder.path().join("sent/file")).unwrap();

        let archive = archive.into_inner().unwrap();
        let mut archive = tar::Archive::new(&archive[..]);
        let mut entry_types = BTreeMap::new();
        for entry in archive.entries().unwrap() {
            let entry = entry.unwrap();
            entry_types.insert(entry.path().unwrap().into_owned(), entry.header().entry_type());
        }
        let file = tar::EntryType::Regular;
        let link = tar::EntryType::Symlink;
        let expected = [
            ("file", file),
            ("sent", tar::EntryType::Directory),
            ("sent/file", file),
            ("sent/itself", link),
            ("sent/nowhere", link),
        ];
        let expected = expected.map(|(name, kind)| (PathBuf::from(name), kind));
        assert_eq!(entry_types, BTreeMap::from(expected));
    }

    #[cfg(unix)]
    #[test]
    fn sockets_in_a_sent_folder_are_left_out() {
        let folder = tempfile::tempdir().unwrap();
        let _socket = std::os::unix::net::UnixListener::bind(folder.path().join("socket")).unwrap();
        let mut archive = Builder::new(Vec::new());

        add(&mut archive, folder.path()).unwrap();

        let archive = archive.into_inner().unwrap();
        assert_eq!(tar::Archive::new(&archive[..]).entries().unwrap().count(), 1);
    }

    #[test]
    fn file_that_changes_meanwhile_does_not_damage_the_archive() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("log");
        fs::write(&path, [7; 100]).unwrap();
        let metadata = fs::metadata(&path).unwrap();
        let mut archive = Builder::new(Vec::new());
        let mut add = |length: usize, name: &str| {
            fs::write(&path, vec![7; length]).unwrap();
            add_entry(&mut archive, &path, &metadata, Path::new(name))
        };

        add(5_000, "longer").unwrap();
        add(100, "same").unwrap();
        assert!(add(99, "shorter").is_err());

        let archive = archive.into_inner().unwrap();
        let mut archive = tar::Archive::new(&archive[..]);
        let entries = archive.entries().unwrap().take(2);
        let names: Vec<PathBuf> =
            entries.map(|entry| entry.unwrap().path().unwrap().into_owned()).collect();
        assert_eq!(names, [Path::new("longer"), Path::new("same")]);
    }
}
