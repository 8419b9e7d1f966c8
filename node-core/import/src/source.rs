//! File to import, the options of an import, and its error.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Maximum size of a file that is read, in bytes. Large compose files have 50 kB; an export contains
/// the files of programs, and has to fit into one request.
const MAX_FILE_LEN: u64 = 2 << 20;

/// Choices of the user for an import.
#[derive(Clone, Debug, Default)]
pub struct ImportOptions {
    /// Values for the references in the file; they take precedence over the file `.env`.
    pub environment: BTreeMap<String, String>,
    /// Beginning of the name of each agent.
    pub prefix: Option<Name>,
    /// Profiles of services to include.
    pub profiles: Vec<String>,
    /// Names of the variables that do not become secrets.
    pub plain: Vec<String>,
    /// Compose files to merge into the first, in place of its override file.
    pub overrides: Vec<PathBuf>,
}

/// Reason why a file has no plan. The remedy is to correct the file, or to set `variables`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[error("{message}")]
pub struct ImportError {
    pub message: String,
    /// Variables that the file references without a value, which may be the cause.
    pub variables: Vec<String>,
}

/// File to import, with its context.
#[derive(Debug)]
pub(crate) struct ImportSource<'a> {
    /// Name of the file, without its folder.
    pub(crate) name: String,
    pub(crate) text: String,
    /// Absolute path of the folder with the file; `None` if only the text is known.
    pub(crate) folder: Option<PathBuf>,
    /// Contents of the file `.env` in this folder; empty without the file.
    pub(crate) dot_env: String,
    pub(crate) options: &'a ImportOptions,
}

impl ImportSource<'_> {
    /// Returns the origin of agents that belong to this very file, and to its prefix.
    pub(crate) fn origin(&self) -> String {
        let path = self.folder.as_deref().unwrap_or(Path::new("")).join(&self.name);
        let prefix = self.options.prefix.as_ref().map(|prefix| format!(" as {prefix}"));
        format!("{}{}", path.display(), prefix.unwrap_or_default())
    }
}

impl From<String> for ImportError {
    fn from(message: String) -> Self {
        Self { message, variables: Vec::new() }
    }
}

/// Returns the error for a text that needs `subject` from the folder of its file.
pub(crate) fn needs_folder(subject: &str) -> String {
    format!("needs {subject} beside the file: choose the file in its folder")
}

/// Reads a small regular file: reading a pipe or a device might never end.
pub(crate) fn read_text(path: &Path) -> Result<String, String> {
    let text = fs::metadata(path).and_then(|metadata| {
        if metadata.is_file() && metadata.len() <= MAX_FILE_LEN {
            fs::read_to_string(path)
        } else {
            Err(io::Error::other("expected a file of at most 2 MiB"))
        }
    });
    text.map_err(|error| format!("cannot read {}: {error}", path.display()))
}

/// Reads a file like [`read_text`]; the text is empty if there is no such file.
pub(crate) fn read_text_if_present(path: &Path) -> Result<String, String> {
    if path.is_file() { read_text(path) } else { Ok(String::new()) }
}
