//! File to import, the options of an import, and its error.

use std::{collections::BTreeMap, path::PathBuf};

use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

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
    pub(crate) text: String,
    /// Absolute path of the folder with the file; `None` if only the text is known.
    pub(crate) folder: Option<PathBuf>,
    /// Contents of the file `.env` in this folder; empty without the file.
    pub(crate) dot_env: String,
    pub(crate) options: &'a ImportOptions,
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
