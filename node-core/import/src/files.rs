//! Access to the files that an import reads.
//!
//! The caller may supply the text of any file, which then takes the place of the file on the disk.
//! Every lookup is recorded, even that of a missing file, so that another computer can later make
//! the same plan from the recorded texts alone.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Text in place of a value that is not shown.
pub(crate) const MASK: &str = "••••••";

/// Maximum size of a file, in bytes. Even large compose files have only 50 kB, but an exported
/// cluster also embeds its programs' files. The whole file still has to fit into one request.
const MAX_FILE_LEN: u64 = 2 << 20;

/// Whether files that the caller has not supplied are read from the disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DiskAccess {
    #[default]
    Read,
    /// Treat them as missing, because the paths refer to another computer.
    None,
}

/// Purpose of a file, which decides how much of it people see.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum FileRole {
    /// YAML, which is shown.
    Compose,
    /// Environment file. Its variables' names are shown, but their values may be hidden.
    Variables,
    /// File that is never shown.
    Secret,
}

/// File that an import has looked for.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SourceFile {
    pub kind: FileRole,
    /// `None` for an optional file that does not exist.
    pub text: Option<String>,
}

/// Omits the text, which may have passwords.
impl std::fmt::Debug for SourceFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SourceFile")
            .field("kind", &self.kind)
            .finish_non_exhaustive()
    }
}

/// Reader that records each file that it looks for.
#[derive(Debug)]
pub(crate) struct FileReader<'a> {
    /// Texts that replace files on the disk; `None` for a file that counts as missing.
    supplied: &'a BTreeMap<PathBuf, Option<String>>,
    disk: DiskAccess,
    recorded: RefCell<BTreeMap<PathBuf, SourceFile>>,
    /// Path of the last read that failed.
    unreadable: RefCell<Option<PathBuf>>,
}

impl<'a> FileReader<'a> {
    /// Creates a reader that prefers the `supplied` texts.
    pub(crate) fn new(supplied: &'a BTreeMap<PathBuf, Option<String>>, disk: DiskAccess) -> Self {
        Self { supplied, disk, recorded: RefCell::default(), unreadable: RefCell::default() }
    }

    /// Reads a file that must exist.
    pub(crate) fn read(&self, path: &Path, kind: FileRole) -> Result<String, String> {
        self.read_if_present(path, kind)?
            .ok_or_else(|| self.record_failure(path, "there is no such file"))
    }

    /// Reads a file; `None` if it does not exist.
    pub(crate) fn read_if_present(
        &self,
        path: &Path,
        kind: FileRole,
    ) -> Result<Option<String>, String> {
        let text = match (self.supplied.get(path), self.disk) {
            (Some(text), _) => text.clone(),
            (None, DiskAccess::None) => None,
            (None, DiskAccess::Read) => read_from_disk(path)
                .map_err(|error| self.record_failure(path, &error.to_string()))?,
        };

        // Collecting the components normalizes the path, so that `a/./b` is recorded as `a/b`.
        let file = SourceFile { kind, text: text.clone() };
        self.recorded
            .borrow_mut()
            .entry(path.components().collect())
            .or_insert(file);
        Ok(text)
    }

    /// Returns the joined texts of `env_files`. If there are none, reads the optional `.env` in
    /// `folder` instead.
    pub(crate) fn read_env_files(
        &self,
        env_files: &[PathBuf],
        folder: &Path,
    ) -> Result<String, String> {
        if env_files.is_empty() {
            let text = self.read_if_present(&folder.join(".env"), FileRole::Variables)?;
            return Ok(text.unwrap_or_default());
        }

        let mut texts = Vec::new();
        for path in env_files {
            texts.push(self.read(path, FileRole::Variables)?);
        }
        Ok(texts.join("\n"))
    }

    /// Returns `true` if `path` is known not to exist. A path in an unreadable folder may exist.
    pub(crate) fn is_missing(&self, path: &Path) -> bool {
        self.disk == DiskAccess::Read && matches!(path.try_exists(), Ok(false))
    }

    /// Returns the files that were looked for.
    pub(crate) fn recorded(&self) -> BTreeMap<PathBuf, SourceFile> {
        self.recorded.borrow().clone()
    }

    /// Returns the path of the last read that failed.
    pub(crate) fn unreadable(&self) -> Option<PathBuf> {
        self.unreadable.borrow().clone()
    }

    /// Records `path` as unreadable, and returns the error message.
    fn record_failure(&self, path: &Path, reason: &str) -> String {
        self.unreadable.replace(Some(path.components().collect()));
        format!("cannot read {}: {reason}", path.display())
    }
}

/// Reads a small regular file: reading a pipe or a device might never end.
fn read_from_disk(path: &Path) -> io::Result<Option<String>> {
    match fs::metadata(path) {
        Ok(metadata) if metadata.is_file() && metadata.len() <= MAX_FILE_LEN => {
            fs::read_to_string(path).map(Some)
        }
        // `.env` is also a common name for the folder of a Python environment.
        Ok(metadata) if metadata.is_dir() => Ok(None),
        Ok(_) => Err(io::Error::other("expected a file of at most 2 MiB")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}
