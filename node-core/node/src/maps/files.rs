//! Packs the files of jobs into tar archives, the form in which the content store takes them.
//!
//! The command line packs files in order to upload them to its node. For a map that runs without a
//! client, the node packs the files itself, straight into its store.

use std::{
    collections::BTreeMap,
    ffi::OsStr,
    fs::{self, File, Metadata},
    io::{self, ErrorKind, Read as _, Seek as _},
    panic::resume_unwind,
    path::{Component, Path, PathBuf},
    thread,
    time::Duration,
};

use cap_std::{
    ambient_authority,
    fs::{Dir, FileType},
};
use covey_blobs::{ContentError, ContentStore};
use covey_types::ContentId;
use tar::{Builder, EntryType, Header};

use super::JobSetupError;

/// Decides whether to retry storing a job's files while the content store is full. Waiting helps as
/// long as other jobs are open (queued or running), because their files are released when they end.
#[derive(Debug, Default)]
pub struct UploadRetries {
    /// Consecutive attempts that failed while no job was open.
    idle_count: u32,
}

impl UploadRetries {
    const INTERVAL: Duration = Duration::from_secs(5);
    /// Maximum number of retries without an open job. The node releases the files of ended jobs
    /// within 15 seconds.
    const MAX_IDLE: u32 = 4;

    /// Returns the pause before the next attempt; `None` if it is time to give up.
    pub fn next_pause(&mut self, open_jobs: usize) -> Option<Duration> {
        self.idle_count = if open_jobs > 0 { 0 } else { self.idle_count + 1 };
        if self.idle_count > Self::MAX_IDLE {
            return None;
        }

        Some(Self::INTERVAL)
    }
}

/// Checks the files and folders that are sent with one job.
///
/// # Errors
///
/// A path is missing, or two paths would have the same name in the folder of the job.
pub fn check_paths(paths: &[PathBuf]) -> Result<(), JobSetupError> {
    let mut names = BTreeMap::new();
    for path in paths {
        fs::metadata(path)
            .map_err(|error| JobSetupError(format!("cannot read {}: {error}", path.display())))?;

        if let Some(earlier) = names.insert(sent_name(path), path)
            && earlier != path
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
    // A second thread packs into a pipe, so that the archive is never in memory as a whole.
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
    let name = sent_name(path);
    let metadata = fs::metadata(path)?;

    if metadata.is_dir() {
        let folder = Dir::open_ambient_dir(path, ambient_authority()).map_err(with_path(path))?;
        add_folder(archive, &folder, path, &name)
    } else if metadata.is_file() {
        let file = File::open(path).map_err(with_path(path))?;
        add_file(archive, file, &metadata, &name).map_err(with_path(path))
    } else {
        Ok(())
    }
}

/// Adds an open folder under the path `name`; `path` appears in errors. Files that vanish meanwhile
/// are left out.
fn add_folder(
    archive: &mut Builder<impl io::Write>,
    folder: &Dir,
    path: &Path,
    name: &Path,
) -> io::Result<()> {
    // An empty name stands for the folder of the job itself, which needs no entry.
    if name != Path::new("") {
        let mut header = Header::new_gnu();
        header.set_metadata(&folder.try_clone()?.into_std_file().metadata()?);
        archive.append_data(&mut header, name, io::empty())?;
    }

    for entry in folder.entries().map_err(with_path(path))? {
        let entry = entry.map_err(with_path(path))?;
        let entry_path = path.join(entry.file_name());
        let entry_name = name.join(entry.file_name());

        let result = entry.metadata().and_then(|metadata| {
            add_entry(archive, folder, metadata.file_type(), &entry_path, &entry_name)
        });

        match result {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            result => result?,
        }
    }

    Ok(())
}

/// Adds the entry of `parent` at `path`, which was listed as `kind`. Sockets, pipes and devices are
/// left out.
///
/// A container or a confined program could swap the entry for a symbolic link after we listed it,
/// to make us pack a file from elsewhere. Opening it through `parent` prevents that, because `Dir`
/// refuses to follow a link out of its folder.
fn add_entry(
    archive: &mut Builder<impl io::Write>,
    parent: &Dir,
    kind: FileType,
    path: &Path,
    name: &Path,
) -> io::Result<()> {
    let entry = path.file_name().unwrap_or_default();

    if kind.is_symlink() {
        let target = parent.read_link_contents(entry).map_err(with_path(path))?;
        let mut header = Header::new_gnu();
        header.set_entry_type(EntryType::Symlink);
        header.set_mode(0o777);
        header.set_uid(0);
        header.set_gid(0);
        header.set_size(0);
        archive.append_link(&mut header, name, target)
    } else if kind.is_file() {
        let file = parent.open(entry).map_err(with_path(path))?.into_std();
        let metadata = file.metadata()?;
        add_file(archive, file, &metadata, name).map_err(with_path(path))
    } else if kind.is_dir() {
        let folder = parent.open_dir(entry).map_err(with_path(path))?;
        add_folder(archive, &folder, path, name)
    } else {
        Ok(())
    }
}

/// Adds an open file under the path `name`.
fn add_file(
    archive: &mut Builder<impl io::Write>,
    mut file: File,
    metadata: &Metadata,
    name: &Path,
) -> io::Result<()> {
    let mut header = Header::new_gnu();
    header.set_metadata(metadata);

    // Read exactly the length that the header states: the file may grow meanwhile, like a log.
    archive.append_data(&mut header, name, file.by_ref().take(metadata.len()))?;
    if file.stream_position()? < metadata.len() {
        return Err(io::Error::other("the file became shorter while it was read"));
    }

    Ok(())
}

/// Returns a function that adds `path` to the text of an error.
fn with_path(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{}: {error}", path.display()))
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
    path.components()
        .all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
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
        let file = EntryType::Regular;
        let link = EntryType::Symlink;
        let expected = [
            ("file", file),
            ("sent", EntryType::Directory),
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

    #[cfg(unix)]
    #[test]
    fn entry_that_became_a_link_is_not_followed() {
        let [sent, private] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let key = private.path().join("key");
        fs::write(&key, "").unwrap();
        let parent = Dir::open_ambient_dir(sent.path(), ambient_authority()).unwrap();
        let cases = [
            ("file", FileType::file(), key.as_path()),
            ("folder", FileType::dir(), private.path()),
        ];

        for (name, kind, target) in cases {
            let path = sent.path().join(name);
            std::os::unix::fs::symlink(target, &path).unwrap();
            let mut archive = Builder::new(Vec::new());

            let result = add_entry(&mut archive, &parent, kind, &path, Path::new(name));

            assert_eq!(result.unwrap_err().kind(), ErrorKind::PermissionDenied, "{name}");
        }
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
            add_file(&mut archive, File::open(&path).unwrap(), &metadata, Path::new(name))
        };

        add(5_000, "longer").unwrap();
        add(100, "same").unwrap();
        assert!(add(99, "shorter").is_err());

        let archive = archive.into_inner().unwrap();
        let mut archive = tar::Archive::new(&archive[..]);
        let entries = archive.entries().unwrap().take(2);
        let names: Vec<PathBuf> = entries
            .map(|entry| entry.unwrap().path().unwrap().into_owned())
            .collect();
        assert_eq!(names, [Path::new("longer"), Path::new("same")]);
    }
}
