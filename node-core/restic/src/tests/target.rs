//! A target in a temporary folder, with faults.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{Arc, LazyLock},
};

use bytes::Bytes;
use parking_lot::Mutex;
use rustic_core::{
    ConfigOptions, Credentials, FileType, KeyOptions,
    repofile::{KeyFile, MasterKey},
};
use tempfile::TempDir;

use crate::{
    Repository,
    backend::Backend,
    files::{Cipher, hash},
    storage::{FileKind, Storage, StorageError, StoredFile},
};

pub(super) const PASSWORD: &str = "correct horse";
pub(super) const KINDS: [FileKind; 6] = [
    FileKind::Config,
    FileKind::Key,
    FileKind::Snapshot,
    FileKind::Index,
    FileKind::Pack,
    FileKind::Lock,
];

/// Files of an empty repository whose password is cheap to try, for Covey and for restic.
static EMPTY: LazyLock<[(FileKind, Bytes); 2]> = LazyLock::new(|| {
    let master = MasterKey::new();
    let backend = Arc::new(Backend::default());
    let credentials = Credentials::Masterkey(master.clone());
    backend
        .rustic()
        .unwrap()
        .init(&credentials, &KeyOptions::default(), &ConfigOptions::default())
        .unwrap();

    let json = r#"{"kdf": "scrypt", "N": 16, "r": 1, "p": 1, "data": "", "salt": ""}"#;
    let mut file = KeyFile { salt: vec![1; 64], ..serde_json::from_str(json).unwrap() };
    let mut derived = MasterKey::new();
    (derived.encrypt, derived.mac.k, derived.mac.r) = file.kdf_key(&PASSWORD).unwrap().to_keys();
    file.data = Cipher::new(&derived).encode(&master).unwrap().to_vec();
    [
        (FileKind::Config, backend.written(FileType::Config).unwrap()),
        (FileKind::Key, serde_json::to_vec(&file).unwrap().into()),
    ]
});

/// A fault at one operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// This operation and all later ones fail.
    PowerLoss,
    /// The operation takes effect, but reports a failure.
    LostReply,
    /// A byte that is read or written changes.
    FlippedByte,
    /// Another program removes all locks just before the operation.
    BrokenLock,
}

#[derive(Debug, Default)]
pub(super) struct Conditions {
    /// A fault, and the number of its operation.
    pub fault: Option<(Fault, usize)>,
    pub operations: usize,
    pub capacity: Option<u64>,
    pub is_read_only: bool,
    /// Kind of files that listings leave out.
    pub unlisted: Option<FileKind>,
    /// Name of a file on a bad sector.
    pub unreadable: Option<String>,
    /// Position of the bad sector in that file.
    pub bad_offset: usize,
    /// Name of a file of another user.
    pub denied: Option<String>,
    /// `true` if the next removal of a pack meets an outage, during which all locks expire.
    pub has_outage_at_removal: bool,
    /// `true` while every read of a part of a file finds nothing.
    pub misses_ranges: bool,
    /// Numbers of the operations that removed a pack or an index file.
    pub removals: Vec<usize>,
}

#[derive(Debug)]
pub(super) struct Target {
    folder: TempDir,
    pub conditions: Mutex<Conditions>,
}

impl Target {
    pub(super) fn blank() -> Arc<Self> {
        Arc::new(Self { folder: TempDir::new().unwrap(), conditions: Mutex::default() })
    }

    pub(super) fn new() -> Arc<Self> {
        let target = Self::blank();
        for (kind, bytes) in &*EMPTY {
            target.write(*kind, &hash(bytes).to_hex(), bytes.clone()).unwrap();
        }
        target
    }

    /// Returns a copy of the files, without faults.
    pub(super) fn copy(&self) -> Arc<Self> {
        let copy = Self::blank();
        for kind in KINDS {
            for path in self.paths(kind) {
                copy.write(kind, &name_of(&path), fs::read(&path).unwrap().into())
                    .unwrap();
            }
        }
        copy
    }

    pub(super) fn open(self: &Arc<Self>) -> Repository {
        Repository::open(self.clone(), PASSWORD, None)
            .unwrap()
            .with_lock_owner("desk")
    }

    pub(super) fn paths(&self, kind: FileKind) -> Vec<PathBuf> {
        files_below(self.root(kind))
    }

    pub(super) fn used_bytes(&self) -> u64 {
        let paths = KINDS.into_iter().flat_map(|kind| self.paths(kind));
        paths.map(|path| path.metadata().unwrap().len()).sum()
    }

    pub(super) fn remove_all(&self, kind: FileKind) {
        for path in self.paths(kind) {
            fs::remove_file(path).unwrap();
        }
    }

    pub(super) fn restic_command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("restic");
        command
            .args(["--no-cache", "--repo"])
            .arg(self.folder.path())
            .args(arguments);
        command.env("RESTIC_PASSWORD", PASSWORD).stdin(Stdio::null());
        command
    }

    #[track_caller]
    pub(super) fn restic(&self, arguments: &[&str]) -> String {
        let output = self.restic_command(arguments).output().expect("restic is installed");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    #[track_caller]
    pub(super) fn assert_restic_accepts(&self) {
        self.restic(&["check", "--read-data", "--no-lock"]);
    }

    fn root(&self, kind: FileKind) -> PathBuf {
        self.folder.path().join(match kind {
            FileKind::Config => "config",
            FileKind::Key => "keys",
            FileKind::Snapshot => "snapshots",
            FileKind::Index => "index",
            FileKind::Pack => "data",
            FileKind::Lock => "locks",
        })
    }

    fn path(&self, kind: FileKind, name: &str) -> PathBuf {
        match kind {
            FileKind::Config => self.root(kind),
            FileKind::Pack => self.root(kind).join(&name[..2]).join(name),
            _ => self.root(kind).join(name),
        }
    }

    /// Runs an operation, which receives the fault that is due.
    fn operate<T>(
        &self,
        operation: impl FnOnce(&mut Conditions, Option<Fault>) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let mut conditions = self.conditions.lock();
        conditions.operations += 1;
        let unreachable = Err(StorageError::Unreachable("test".to_owned()));
        let fault = match conditions.fault {
            Some((Fault::PowerLoss, at)) if at <= conditions.operations => return unreachable,
            Some((fault, at)) if at == conditions.operations => Some(fault),
            _ => None,
        };

        if fault == Some(Fault::BrokenLock) {
            self.remove_all(FileKind::Lock);
        }
        let result = operation(&mut conditions, fault);
        if fault == Some(Fault::LostReply) {
            unreachable
        } else {
            result
        }
    }

    fn content(&self, kind: FileKind, name: &str) -> Result<Vec<u8>, StorageError> {
        fs::read(self.path(kind, name)).map_err(|_| StorageError::NotFound(name.to_owned()))
    }
}

pub(super) fn name_of(path: &Path) -> String {
    path.file_name().unwrap().to_string_lossy().into_owned()
}

fn files_below(path: PathBuf) -> Vec<PathBuf> {
    if path.is_file() {
        return vec![path];
    }
    let children = fs::read_dir(path).into_iter().flatten();
    let mut files: Vec<_> = children
        .flat_map(|child| files_below(child.unwrap().path()))
        .collect();
    files.sort();
    files
}

fn transfer(bytes: &[u8], fault: Option<Fault>) -> Bytes {
    let mut copy = bytes.to_vec();
    copy[bytes.len() / 2] ^= u8::from(fault == Some(Fault::FlippedByte));
    copy.into()
}

impl Storage for Target {
    fn create(&self) -> Result<(), StorageError> {
        Ok(())
    }

    fn list(&self, kind: FileKind) -> Result<Vec<StoredFile>, StorageError> {
        self.operate(|conditions, _| {
            if conditions.unlisted == Some(kind) {
                return Ok(Vec::new());
            }
            let files = self.paths(kind).into_iter().filter_map(|path| {
                Some(StoredFile { name: name_of(&path), size: path.metadata().ok()?.len() })
            });
            Ok(files.filter(|file| !file.name.contains("tmp")).collect())
        })
    }

    fn read(&self, kind: FileKind, name: &str) -> Result<Bytes, StorageError> {
        self.operate(|conditions, fault| {
            if conditions.unreadable.as_deref() == Some(name) {
                return Err(StorageError::Other("input/output error".to_owned()));
            }
            if conditions.denied.as_deref() == Some(name) {
                return Err(StorageError::Denied);
            }
            Ok(transfer(&self.content(kind, name)?, fault))
        })
    }

    fn read_range(
        &self,
        kind: FileKind,
        name: &str,
        offset: u64,
        length: u64,
    ) -> Result<Bytes, StorageError> {
        let range = usize::try_from(offset).unwrap()..usize::try_from(offset + length).unwrap();
        self.operate(|conditions, fault| {
            if conditions.misses_ranges {
                return Err(StorageError::NotFound(name.to_owned()));
            }
            if conditions.unreadable.as_deref() == Some(name)
                && range.contains(&conditions.bad_offset)
            {
                return Err(StorageError::Other("input/output error".to_owned()));
            }
            let part = self.content(kind, name)?.get(range).map(|part| transfer(part, fault));
            part.ok_or_else(|| StorageError::Truncated(name.to_owned()))
        })
    }

    fn write(&self, kind: FileKind, name: &str, content: Bytes) -> Result<(), StorageError> {
        self.operate(|conditions, fault| {
            assert!(!conditions.is_read_only);
            if conditions
                .capacity
                .is_some_and(|all| self.used_bytes() + content.len() as u64 > all)
            {
                return Err(StorageError::Full);
            }
            let path = self.path(kind, name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, transfer(&content, fault)).unwrap();
            Ok(())
        })
    }

    fn remove(&self, kind: FileKind, name: &str) -> Result<(), StorageError> {
        self.operate(|conditions, _| {
            assert!(!conditions.is_read_only);
            if kind == FileKind::Pack && std::mem::take(&mut conditions.has_outage_at_removal) {
                self.remove_all(FileKind::Lock);
                return Err(StorageError::Unreachable("test".to_owned()));
            }
            if matches!(kind, FileKind::Pack | FileKind::Index) {
                conditions.removals.push(conditions.operations);
            }
            let _ = fs::remove_file(self.path(kind, name));
            Ok(())
        })
    }
}
