//! File to import, the options of an import, and its error.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::files::{DiskAccess, FileReader};

/// Choices of the user for an import.
#[derive(Clone, Debug, Default)]
pub struct ImportOptions {
    /// Values for `${NAME}` references in the file. They take precedence over `.env`.
    pub environment: BTreeMap<String, String>,
    /// Prefix for the agents' names, so that one file can be imported several times.
    pub prefix: Option<Name>,
    /// Profiles of services to include.
    pub profiles: Vec<String>,
    /// Compose files to merge into the first, in place of its override file.
    pub overrides: Vec<PathBuf>,
    /// Name of the project in Compose, as with its option `--project-name`.
    pub name: Option<String>,
    /// Folder against which relative paths are resolved; by default the file's folder.
    pub folder: Option<PathBuf>,
    /// Files that are read in place of `.env`.
    pub env_files: Vec<PathBuf>,
    /// Texts in place of the files on the disk, by absolute path; `None`: there is no such file.
    pub files: BTreeMap<PathBuf, Option<String>>,
    pub disk: DiskAccess,
}

/// Reason why a file has no plan. The remedy is to correct the file, or to set `variables`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[error("{message}")]
pub struct ImportError {
    pub message: String,
    /// Variables that the file references without a value, which may be the cause.
    pub variables: Vec<String>,
    /// File that is missing or unreadable, and whose text can be supplied.
    pub unreadable: Option<PathBuf>,
}

/// File to import, with its context.
#[derive(Debug)]
pub(crate) struct ImportSource<'a> {
    /// Name of the file, without its folder.
    pub(crate) name: String,
    /// Path of the file; only its name if the folder is unknown.
    pub(crate) path: PathBuf,
    pub(crate) text: String,
    /// Absolute path of the folder with the file; `None` if only the text is known.
    pub(crate) folder: Option<PathBuf>,
    /// Contents of the file `.env` in this folder; empty without the file.
    pub(crate) dot_env: String,
    pub(crate) options: &'a ImportOptions,
    pub(crate) files: &'a FileReader<'a>,
}

impl ImportOptions {
    /// Returns the prefix of a stack's containers, networks and volumes.
    ///
    /// If `name` is set, only the agent is prefixed, and these keep the names that Compose gave
    /// them. Two computers can then each adopt a project called `wiki`, under different prefixes.
    pub(crate) fn engine_prefix(&self) -> Option<&Name> {
        if self.name.is_some() {
            None
        } else {
            self.prefix.as_ref()
        }
    }
}

impl ImportSource<'_> {
    /// Returns the text that marks agents as coming from this file, imported with this prefix.
    pub(crate) fn origin(&self) -> String {
        let path = self.folder.as_deref().unwrap_or(Path::new("")).join(&self.name);

        match &self.options.prefix {
            Some(prefix) => format!("{} as {prefix}", path.display()),
            None => path.display().to_string(),
        }
    }
}

impl From<String> for ImportError {
    fn from(message: String) -> Self {
        Self { message, variables: Vec::new(), unreadable: None }
    }
}

/// Returns the error for a file that refers to `subject` in its folder, when we were given only the
/// file's text and don't know the folder.
pub(crate) fn needs_folder(subject: &str) -> String {
    format!("needs {subject} beside the file: choose the file in its folder")
}
