//! restic's layout of files, on top of any adapter.
//!
//! A disk that has been unplugged looks like a repository without files. So "missing" and "empty"
//! are reported only after the repository's keys have been seen again.

use std::{
    fmt,
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use covey_os::clock;
use covey_types::backup::target::BackupTarget;

use super::{
    FileKind, Result, Storage, StorageError, StoredFile,
    adapter::{Adapter, CONFIG, FOLDERS, KEYS, PACKS, ROOT, TEMPORARY, is_hex, temporary_since},
    retry::Retrier,
};

const ID_DIGITS: usize = 64;
/// Age from which a temporary file is removed. If a wrong clock removes the file of a running
/// write, only that write fails.
const LEFTOVER_AGE: Duration = Duration::from_hours(6);

struct Layout<A> {
    adapter: A,
    address: String,
    retrier: Retrier,
    /// `true` while set-up has created the folders, but no key yet.
    is_new: AtomicBool,
}

/// Returns the storage that keeps its files with `adapter`.
pub(super) fn over(
    adapter: impl Adapter,
    target: &BackupTarget,
    retrier: Retrier,
) -> Arc<dyn Storage> {
    let address = target.repository.to_string();
    Arc::new(Layout { adapter, address, retrier, is_new: AtomicBool::new(false) })
}

impl<A: Adapter> Layout<A> {
    /// Lists a folder. Copies of a repository often lack its empty folders.
    fn entries(&self, folder: &str) -> Result<Vec<StoredFile>> {
        match self.retrier.run(|| self.adapter.list(folder)) {
            Err(StorageError::NotFound(path)) if path == folder => Ok(Vec::new()),
            result => result,
        }
    }

    fn check_present(&self) -> Result<()> {
        if !self.is_new.load(Ordering::Relaxed) && self.entries(KEYS)?.is_empty() {
            return Err(StorageError::Vanished(self.address.clone()));
        }
        Ok(())
    }

    /// Replaces the error for a missing file if the whole repository is missing.
    fn confirm<T>(&self, result: Result<T>) -> Result<T> {
        if matches!(result, Err(StorageError::NotFound(_))) {
            self.check_present()?;
        }
        result
    }

    fn read_path(&self, path: &str, range: Option<&Range<u64>>) -> Result<Bytes> {
        let result = self.retrier.run(|| self.adapter.read(path, range.cloned()));

        // Callers read `config` to learn whether a repository exists.
        if path == CONFIG { result } else { self.confirm(result) }
    }

    fn confirm_removal(&self, result: Result<()>) -> Result<()> {
        match result {
            Err(StorageError::NotFound(_)) => self.check_present(),
            result => result,
        }
    }
}

impl<A: Adapter> Storage for Layout<A> {
    fn create(&self) -> Result<()> {
        // An interrupted set-up has left `keys`, which is created first.
        let entries = self.entries(ROOT)?;
        let was_begun = entries.iter().any(|entry| entry.name == KEYS);
        for StoredFile { name, .. } in &entries {
            let is_restics = name == CONFIG || FOLDERS.contains(&name.as_str());
            let is_expected = (was_begun && is_restics) || name == TEMPORARY;
            if !is_expected && !is_system_file(name) {
                return Err(StorageError::NotEmpty(self.address.clone()));
            }
        }

        self.retrier.run(|| self.adapter.create())?;
        self.is_new.store(true, Ordering::Relaxed);
        Ok(())
    }

    fn list(&self, kind: FileKind) -> Result<Vec<StoredFile>> {
        let mut files = self.entries(folder_of(kind))?;
        if kind == FileKind::Config {
            files.retain(|file| file.name == CONFIG);
            return Ok(files);
        }

        files.retain(|file| is_hex(&file.name, ID_DIGITS));
        if files.is_empty() {
            self.check_present()?;
        }
        Ok(files)
    }

    fn read(&self, kind: FileKind, name: &str) -> Result<Bytes> {
        self.read_path(&path_of(kind, name)?, None)
    }

    fn read_range(&self, kind: FileKind, name: &str, offset: u64, length: u64) -> Result<Bytes> {
        let path = path_of(kind, name)?;
        if length == 0 {
            return Ok(Bytes::new());
        }

        let content = self.read_path(&path, Some(&(offset..offset.saturating_add(length))))?;
        if content.len() as u64 != length {
            return Err(StorageError::Truncated(path));
        }
        Ok(content)
    }

    fn write(&self, kind: FileKind, name: &str, content: Bytes) -> Result<()> {
        let path = path_of(kind, name)?;
        self.confirm(self.retrier.run(|| self.adapter.write(&path, content.clone())))?;

        if kind == FileKind::Key {
            self.is_new.store(false, Ordering::Relaxed);
        }
        Ok(())
    }

    fn remove(&self, kind: FileKind, name: &str) -> Result<()> {
        let path = path_of(kind, name)?;
        self.confirm_removal(self.retrier.remove(kind, || self.adapter.remove(&path)))
    }

    fn remove_leftovers(&self) -> Result<()> {
        let now = clock::wall();
        for file in self.entries(TEMPORARY)? {
            let Some(begun) = temporary_since(&file.name) else {
                continue;
            };

            // A file from the future was begun under a wrong clock.
            if now.since(begun).max(begun.since(now)) > LEFTOVER_AGE {
                let path = format!("{TEMPORARY}/{}", file.name);
                self.confirm_removal(self.retrier.run(|| self.adapter.remove(&path)))?;
            }
        }

        Ok(())
    }

    fn renewed_target(&self) -> Option<BackupTarget> {
        self.adapter.renewed_target()
    }
}

impl<A> fmt::Debug for Layout<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Storage({})", self.address)
    }
}

fn folder_of(kind: FileKind) -> &'static str {
    match kind {
        FileKind::Config => ROOT,
        FileKind::Key => KEYS,
        FileKind::Snapshot => "snapshots",
        FileKind::Index => "index",
        FileKind::Pack => PACKS,
        FileKind::Lock => "locks",
    }
}

/// Returns the path of a file. The name is checked, because it may come from another computer.
fn path_of(kind: FileKind, name: &str) -> Result<String> {
    match kind {
        FileKind::Config => Ok(CONFIG.to_owned()),
        _ if !is_hex(name, ID_DIGITS) => Err(StorageError::Other("invalid file name".to_owned())),
        FileKind::Pack => Ok(format!("{PACKS}/{name:.2}/{name}")),
        _ => Ok(format!("{}/{name}", folder_of(kind))),
    }
}

/// Returns `true` for what operating systems and NAS boxes put on an empty disk or share.
fn is_system_file(name: &str) -> bool {
    name.starts_with(['.', '$', '#', '@'])
        || matches!(name, "lost+found" | "System Volume Information" | "desktop.ini")
}
