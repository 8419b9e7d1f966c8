//! Formats of files, and the choice of their reader.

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
        let yaml = || Yaml::read(text, |text| Ok(text.to_owned())).ok();
        let json = || assistant::read_json::<Value>(text).ok();
        // A file with a syntax error keeps the format of its name, so that its plan shows the error.
        let (is_workflow, is_format) = match format {
            Self::Compose => yaml().map_or((false, true), |root| {
                let keys = ["services", "include", Extension::KEY];
                (root.get("steps").is_some(), keys.iter().any(|key| root.get(key).is_some()))
            }),
            Self::Assistant => json().map_or((false, true), |root| {
                let servers = root.get("mcpServers").or_else(|| root.get("servers"));
                (root.get("steps").is_some(), servers.is_some())
            }),
            Self::Procfile | Self::Workflow => (false, true),
        };
        if is_format { Some(format) } else { is_workflow.then_some(Self::Workflow) }
    }

    fn by_name(name: &Path) -> Option<Self> {
        match name.extension().and_then(OsStr::to_str) {
            _ if name.file_stem() == Some(OsStr::new("Procfile")) => Some(Self::Procfile),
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
    let is_on_disk = options.disk == DiskAccess::Read && !options.files.contains_key(file);
    let real_path = is_on_disk.then(|| dunce::canonicalize(file).ok()).flatten();
    let path = real_path.unwrap_or_else(|| file.to_owned());
    let text = files.read(&path, FileRole::Compose)?;
    let folder = options.folder.as_deref().or(path.parent()).unwrap_or(Path::new("/")).to_owned();

    let mut env_texts = Vec::new();
    for env_file in &options.env_files {
        env_texts.push(files.read(env_file, FileRole::Variables)?);
    }
    if options.env_files.is_empty() {
        env_texts.extend(files.read_if_present(&folder.join(".env"), FileRole::Variables)?);
    }

    let (name, dot_env) = (file_name(&path), env_texts.join("\n"));
    let source = ImportSource { name, path, text, folder: Some(folder), dot_env, options, files };
    plan(&source).map_err(|error| ImportError {
        message: format!("{}: {}", file.display(), error.message),
        ..error
    })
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
    let (path, name) = (name.to_owned(), file_name(name));
    let files = &FileReader::new(&options.files, options.disk);
    plan(&ImportSource { name, path, text, folder: None, dot_env: String::new(), options, files })
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn plan(source: &ImportSource<'_>) -> Result<ImportPlan, ImportError> {
    let format = FileFormat::by_name(Path::new(&source.name));
    if format != Some(FileFormat::Compose) && !source.options.overrides.is_empty() {
        return Err("only compose files can be merged; apply each file alone".to_owned().into());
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
