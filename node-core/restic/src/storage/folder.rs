//! Repository in a folder of this computer, usually on a USB disk or a network share.
//!
//! It needs no links, file locks or permissions, so FAT, exFAT and SMB work.

use std::{
    fs::{self, File},
    io::{self, ErrorKind, Read as _, Seek as _, SeekFrom, Write as _},
    ops::Range,
    path::{Path, PathBuf},
    time::Duration,
};

use bytes::Bytes;
use covey_os::{folder, mount_table::MountTable, task::spawn_blocking};

use super::{
    Result, StorageError, StoredFile,
    adapter::{
        Adapter, FOLDERS, KEYS, PACKS, ROOT, folders_above, is_hex, parent, temporary_path,
        unreachable, within,
    },
};

/// Time after which an operation is abandoned. A call to a dead NFS server never returns.
const HANG_TIMEOUT: Duration = Duration::from_mins(30);
/// Folders that by convention hold nothing but mount points.
const MOUNT_FOLDERS: [&str; 3] = ["/mnt", "/media", "/run/media"];

/// Adapter for a folder.
#[derive(Clone)]
pub(super) struct Folder {
    root: PathBuf,
}

impl Folder {
    /// Creates the adapter. The path of another operating system is refused.
    pub(super) fn new(path: &str) -> Result<Self> {
        if !Path::new(path).is_absolute() {
            return Err(StorageError::Unusable(format!(
                "{path} isn't a full path on this computer. Enter the path that the folder has here"
            )));
        }
        Ok(Self { root: path.into() })
    }

    /// Runs `work` for `path` on another thread, so that the caller can cancel a call that hangs.
    async fn run<T: Send + 'static>(
        &self,
        path: &str,
        work: impl FnOnce(&Self, &str) -> io::Result<T> + Send + 'static,
    ) -> Result<T> {
        let (folder, path) = (self.clone(), path.to_owned());
        let thread = spawn_blocking(move || {
            work(&folder, &path).map_err(|error| folder.explain(&error, path))
        });

        within(HANG_TIMEOUT, thread)
            .await?
            .map_err(|error| StorageError::Other(error.to_string()))?
    }

    fn explain(&self, error: &io::Error, path: String) -> StorageError {
        if let Some(point) = MountTable::read().missing_above(&real_path(&self.root)) {
            return StorageError::NotMounted(point.display().to_string());
        }

        match error.kind() {
            ErrorKind::NotFound => StorageError::NotFound(path),
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => StorageError::Full,
            ErrorKind::ReadOnlyFilesystem => StorageError::ReadOnly,
            ErrorKind::PermissionDenied => StorageError::Denied,
            ErrorKind::ConnectionAborted
            | ErrorKind::ConnectionReset
            | ErrorKind::HostUnreachable
            | ErrorKind::NetworkDown
            | ErrorKind::NetworkUnreachable
            | ErrorKind::NotConnected
            | ErrorKind::StaleNetworkFileHandle
            | ErrorKind::TimedOut
            | ErrorKind::WouldBlock => unreachable(error),
            // SMB reports a lost server in this way.
            #[cfg(unix)]
            _ if rustix::io::Errno::from_io_error(error) == Some(rustix::io::Errno::HOSTDOWN) => {
                unreachable(error)
            }
            _ => StorageError::Other(format!(
                "{error}, at {}. Check the path, the disk and its cable",
                self.root.join(path).display()
            )),
        }
    }

    fn create_folders(&self) -> io::Result<()> {
        let new_folders = self.root.ancestors().take_while(|folder| !folder.exists()).count();

        folder::create_private(&self.root)?;
        for name in FOLDERS {
            fs::create_dir_all(self.root.join(name))?;
        }

        self.root.ancestors().take(new_folders + 1).try_for_each(sync_folder)
    }

    fn list_files(&self, folder: &str) -> io::Result<Vec<StoredFile>> {
        let path = self.root.join(folder);
        let entries = entries_of(&path)?;
        if folder != PACKS {
            return Ok(entries);
        }

        // A subfolder that vanishes must not make the whole folder seem missing, and so empty.
        let mut packs = Vec::new();
        for subfolder in entries.iter().filter(|entry| is_hex(&entry.name, 2)) {
            packs.extend(entries_of(&path.join(&subfolder.name)).map_err(io::Error::other)?);
        }
        Ok(packs)
    }

    fn read_file(&self, path: &str, range: Range<u64>) -> io::Result<Bytes> {
        let mut file = File::open(self.root.join(path))?;
        let length = range.end.min(file.metadata()?.len()).saturating_sub(range.start);

        // Checks read a file from its start. A restore reads many small parts, and needs read-ahead.
        if range.start == 0 {
            bypass_cache(&file);
        }

        let mut content = Vec::new();
        content.try_reserve_exact(usize::try_from(length).map_err(io::Error::other)?)?;
        file.seek(SeekFrom::Start(range.start))?;
        file.take(length).read_to_end(&mut content)?;
        Ok(content.into())
    }

    fn write_file(&self, path: &str, temporary: &str, content: &[u8]) -> io::Result<()> {
        // Without its disk, a mount point is an empty folder, in which nothing must be created.
        fs::metadata(self.root.join(KEYS))?;
        for folder in folders_above(temporary).chain(folders_above(path)) {
            match fs::create_dir(self.root.join(folder)) {
                Ok(()) => sync_folder(&self.root.join(parent(folder)))?,
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                Err(error) => return Err(error),
            }
        }

        let temporary = self.root.join(temporary);
        let result = write_synced(&temporary, content)
            .and_then(|()| fs::rename(&temporary, self.root.join(path)));
        if result.is_err() {
            let _ = fs::remove_file(&temporary);
            return result;
        }

        sync_folder(&self.root.join(parent(path)))
    }

    fn remove_file(&self, path: &str) -> io::Result<()> {
        fs::remove_file(self.root.join(path))?;

        // An index must not come back after a power cut, when its packs are gone.
        sync_folder(&self.root.join(parent(path)))
    }
}

impl Adapter for Folder {
    async fn create(&self) -> Result<()> {
        let root = self.run(ROOT, |folder, _| Ok(real_path(&folder.root))).await?;
        if lacks_disk(&MountTable::read(), &root) {
            return Err(StorageError::NotMounted(self.root.display().to_string()));
        }

        self.run(ROOT, |folder, _| folder.create_folders()).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<StoredFile>> {
        self.run(folder, Self::list_files).await
    }

    async fn read(&self, path: &str, range: Option<Range<u64>>) -> Result<Bytes> {
        self.run(path, |folder, path| folder.read_file(path, range.unwrap_or(0..u64::MAX)))
            .await
    }

    async fn write(&self, path: &str, content: Bytes) -> Result<()> {
        let temporary = temporary_path()?;
        self.run(path, move |folder, path| folder.write_file(path, &temporary, &content))
            .await
    }

    async fn remove(&self, path: &str) -> Result<()> {
        self.run(path, Self::remove_file).await
    }
}

/// Returns `true` if `root` is meant to be on another disk, but would end up on the system disk.
fn lacks_disk(mounts: &MountTable, root: &Path) -> bool {
    let Some(mount) = mounts.containing(root) else {
        return false;
    };

    let is_bare_mount_point = MOUNT_FOLDERS
        .iter()
        .any(|folder| root.starts_with(folder) && !mount.point.starts_with(folder));
    is_bare_mount_point || mounts.missing_above(root).is_some()
}

/// Resolves the symbolic links in the part of `path` that exists.
fn real_path(path: &Path) -> PathBuf {
    let resolved = path
        .ancestors()
        .find_map(|above| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?)));
    resolved.unwrap_or_else(|| path.to_owned())
}

fn entries_of(folder: &Path) -> io::Result<Vec<StoredFile>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();

        match entry.metadata() {
            Ok(metadata) => files.push(StoredFile { name, size: metadata.len() }),
            // Another program has just removed the file, such as its lock.
            Err(error) if error.kind() == ErrorKind::NotFound && folder.exists() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(files)
}

fn write_synced(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut file = File::create_new(path)?;
    bypass_cache(&file);
    file.write_all(content)?;

    match file.sync_all() {
        // Network shares on macOS refuse its full flush, but accept the ordinary one.
        #[cfg(target_os = "macos")]
        Err(error) if is_unsupported(&error) => Ok(rustix::fs::fsync(&file)?),
        result => result,
    }
}

/// Makes the entries of a folder durable, unless its file system has no such operation.
fn sync_folder(path: &Path) -> io::Result<()> {
    match folder::sync(path) {
        Err(error) if is_unsupported(&error) => Ok(()),
        result => result,
    }
}

fn is_unsupported(error: &io::Error) -> bool {
    #[cfg(unix)]
    if let Some(rustix::io::Errno::NOTSUP | rustix::io::Errno::NOTTY) =
        rustix::io::Errno::from_io_error(error)
    {
        return true;
    }
    matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported)
}

/// Keeps the cache of the operating system out of the way, so that reading a file back tests the
/// disk. Linux drops the pages it has, and macOS keeps none. Windows has no such call.
fn bypass_cache(file: &File) {
    #[cfg(target_os = "linux")]
    let _ = rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed);
    #[cfg(target_os = "macos")]
    let _ = rustix::fs::fcntl_nocache(file, true);
    #[cfg(not(any(target_os = "linux", target_os = "macos")))]
    let _ = file;
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn mount_point_without_a_disk_gets_no_repository() {
        let mounts = MountTable::parse(
            "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n2 1 8:17 / /media/me/red rw - exfat /dev/sdb1 rw",
        );

        assert!(lacks_disk(&mounts, Path::new("/media/me/blue/covey")));
        assert!(!lacks_disk(&mounts, Path::new("/media/me/red/covey")));
        assert!(!lacks_disk(&mounts, Path::new("/backup-of-covey")));
    }
}
