//! Recognizes the format of a file, and hands the file to the matching reader.
//!
//! The entry points of an import are here: [`plan_file`] for a file in a folder, and [`plan_text`]
//! for a bare text. Both choose the reader by the name of the file.

use std::{ffi::OsStr, path::Path};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use ts_rs::TS;

use crate::{
    assistant, compose,
    extension::Extension,
    files::{DiskAccess, FileReader, FileRole},
    plan::ImportPlan,
    procfile,
    source::{ImportError, ImportOptions, ImportSource},
    yaml::Yaml,
};

/// Format of a file that describes agents or work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum FileFormat {
    Compose,
    Procfile,
    /// Configuration of an assistant with MCP servers.
    Assistant,
    /// Workflow, which is started and not imported.
    Workflow,
}

impl FileFormat {
    /// Recognizes a file by its name and its top-level keys.
    #[must_use]
    pub fn of(name: &Path, text: &str) -> Option<Self> {
        let format = Self::by_name(name)?;

        // If the file has a syntax error, trust its name. The import will then report the error,
        // which is more helpful than "unknown format".
        let has_steps = match format {
            Self::Compose => {
                let Ok(root) = Yaml::read(text, |text| Ok(text.to_owned())) else {
                    return Some(format);
                };
                let compose_keys = ["services", "include", Extension::KEY];
                if compose_keys.iter().any(|key| root.get(key).is_some()) {
                    return Some(format);
                }

                root.get("steps").is_some()
            }
            Self::Assistant => {
                let Ok(root) = assistant::read_json::<Value>(text) else {
                    return Some(format);
                };
                if root.get("mcpServers").is_some() || root.get("servers").is_some() {
                    return Some(format);
                }

                root.get("steps").is_some()
            }
            Self::Procfile | Self::Workflow => return Some(format),
        };

        // The contents are not what the name suggests, but workflows are YAML or JSON too.
        if has_steps { Some(Self::Workflow) } else { None }
    }

    /// Returns the format that the name of a file suggests.
    fn by_name(name: &Path) -> Option<Self> {
        if name.file_stem() == Some(OsStr::new("Procfile")) {
            return Some(Self::Procfile);
        }

        match name.extension().and_then(OsStr::to_str) {
            Some("yaml" | "yml") => Some(Self::Compose),
            Some("json") => Some(Self::Assistant),
            _ => None,
        }
    }
}

/// Reads a file and the files beside it that it uses, and returns its plan.
///
/// # Errors
///
/// A file is unreadable or invalid; the message names its path.
pub fn plan_file(file: &Path, options: &ImportOptions) -> Result<ImportPlan, ImportError> {
    let files = FileReader::new(&options.files, options.disk);
    read_and_plan(file, options, &files)
        .map_err(|error| ImportError { unreadable: files.unreadable(), ..error })
}

fn read_and_plan(
    file: &Path,
    options: &ImportOptions,
    files: &FileReader<'_>,
) -> Result<ImportPlan, ImportError> {
    let source = read_source(file, options, files)?;
    plan(&source).map_err(|error| ImportError {
        message: format!("{}: {}", file.display(), error.message),
        ..error
    })
}

/// Reads a file, and the variables beside it.
pub(crate) fn read_source<'a>(
    file: &Path,
    options: &'a ImportOptions,
    files: &'a FileReader<'a>,
) -> Result<ImportSource<'a>, String> {
    let is_on_disk = options.disk == DiskAccess::Read && !options.files.contains_key(file);
    let path = if is_on_disk && let Ok(real_path) = dunce::canonicalize(file) {
        real_path
    } else {
        file.to_owned()
    };

    let text = files.read(&path, FileRole::Compose)?;
    let folder = options
        .folder
        .as_deref()
        .or(path.parent())
        .unwrap_or(Path::new("/"))
        .to_owned();
    let dot_env = files.read_env_files(&options.env_files, &folder)?;

    let name = file_name(&path);
    Ok(ImportSource { name, path, text, folder: Some(folder), dot_env, options, files })
}

/// Returns the plan for the text of a file whose folder is unknown.
///
/// # Errors
///
/// The text is invalid, or needs files from its folder.
pub fn plan_text(
    name: &Path,
    text: String,
    options: &ImportOptions,
) -> Result<ImportPlan, ImportError> {
    let files = FileReader::new(&options.files, options.disk);
    let source = ImportSource {
        name: file_name(name),
        path: name.to_owned(),
        text,
        folder: None,
        dot_env: String::new(),
        options,
        files: &files,
    };

    plan(&source)
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Hands `source` to the reader for its format.
fn plan(source: &ImportSource<'_>) -> Result<ImportPlan, ImportError> {
    let format = FileFormat::by_name(Path::new(&source.name));
    if format != Some(FileFormat::Compose) && !source.options.overrides.is_empty() {
        return Err("only compose files can be merged; apply each file alone"
            .to_owned()
            .into());
    }

    match format {
        Some(FileFormat::Procfile) => Ok(procfile::plan(source)?),
        Some(FileFormat::Compose) => compose::plan(source),
        Some(FileFormat::Assistant) => Ok(assistant::plan(source)?),
        Some(FileFormat::Workflow) | None => {
            let text = "expected a compose file ending in `.yaml` or `.yml`, a Procfile, or the \
                        `.json` file of an assistant";
            Err(text.to_owned().into())
        }
    }
}
