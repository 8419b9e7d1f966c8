//! Files, variables and options from which a stack was planned.
//!
//! The cluster stores these inputs with the stack. To edit a stack, a node changes a file or a
//! variable in them, and makes a new plan from the result. This works on any computer, because the
//! original files are not needed.

use std::{
    collections::BTreeMap,
    fmt,
    path::{Path, PathBuf},
};

use covey_types::{Name, agent::AgentSpec};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::env_file;
use crate::{
    files::{DiskAccess, FileRole, SourceFile},
    source::{ImportOptions, ImportSource},
    variables::Variables,
};

/// Variables that every shell has, and that therefore do not belong in `.env`.
const SHELL_VARIABLES: [&str; 2] = ["HOME", "PWD"];

/// Inputs of the plan of a stack. They contain passwords, so debug output omits them.
///
/// The fields without a description are those of [`ImportOptions`].
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
pub struct StackSources {
    /// Absolute path of the first compose file.
    pub file: PathBuf,
    /// Folder against which relative paths are resolved.
    pub folder: PathBuf,
    /// Files that the plan has looked for, by absolute path.
    pub files: BTreeMap<PathBuf, SourceFile>,
    /// Variables from outside the files that the plan has used.
    pub environment: BTreeMap<String, String>,
    pub name: Option<String>,
    pub prefix: Option<Name>,
    pub profiles: Vec<String>,
    pub overrides: Vec<PathBuf>,
    pub env_files: Vec<PathBuf>,
}

/// Compose file of a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct StackFile {
    /// Path, relative to the folder of the stack if it is inside.
    pub name: String,
    pub text: String,
}

/// Variable in an environment file of a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct StackVariable {
    /// Path of the file, relative to the folder of the stack if it is inside.
    pub file: String,
    pub name: String,
    /// In a list, `None` for a hidden value. In an edit, `None` removes the variable.
    pub value: Option<String>,
}

impl fmt::Debug for StackSources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StackSources")
            .field("file", &self.file)
            .finish_non_exhaustive()
    }
}

impl StackSources {
    /// Maximum size of the stored form in bytes: ten times a large compose file. Every member keeps
    /// it for each version.
    pub const MAX_LEN: usize = 512 << 10;

    /// Collects the inputs that an import has used; `None` if the file's folder is unknown.
    pub(crate) fn of(source: &ImportSource<'_>, variables: &Variables) -> Option<Self> {
        let options = source.options;

        // The rest of the user's environment has nothing to do with the stack, and is not stored.
        let mut environment = options.environment.clone();
        environment.retain(|name, _| name == "HOME" || variables.was_read(name));

        Some(Self {
            file: source.path.clone(),
            folder: source.folder.clone()?,
            files: source.files.recorded(),
            environment,
            name: options.name.clone(),
            prefix: options.prefix.clone(),
            profiles: options.profiles.clone(),
            overrides: options.overrides.clone(),
            env_files: options.env_files.clone(),
        })
    }

    /// Returns the options with which [`plan_file`](crate::plan_file) reads these inputs again.
    #[must_use]
    pub fn options(&self, disk: DiskAccess) -> ImportOptions {
        let files = self
            .files
            .iter()
            .map(|(path, file)| (path.clone(), file.text.clone()));
        let mut environment = self.environment.clone();
        environment
            .entry("PWD".to_owned())
            .or_insert_with(|| self.folder.display().to_string());

        ImportOptions {
            environment,
            prefix: self.prefix.clone(),
            profiles: self.profiles.clone(),
            overrides: self.overrides.clone(),
            name: self.name.clone(),
            folder: Some(self.folder.clone()),
            env_files: self.env_files.clone(),
            files: files.collect(),
            disk,
        }
    }

    /// Returns the stored form.
    #[must_use]
    pub fn encode(&self) -> String {
        // This fails only for a path that is not UTF-8, which no request can contain.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Returns the compose files, beginning with the main file.
    #[must_use]
    pub fn compose_files(&self) -> Vec<StackFile> {
        let mut files = Vec::new();
        for (path, file) in &self.files {
            if file.kind == FileRole::Compose
                && let Some(text) = &file.text
            {
                let position = if *path == self.file { 0 } else { files.len() };
                files.insert(position, StackFile { name: self.label(path), text: text.clone() });
            }
        }

        files
    }

    /// Returns the variables of all environment files. A value is hidden unless every member can
    /// read it in `spec`.
    #[must_use]
    pub fn variables(&self, spec: &AgentSpec) -> Vec<StackVariable> {
        let public_text = public_text(&[spec]);

        let mut variables = Vec::new();
        for (path, file) in self.merged_files() {
            for (name, value) in self.pairs(&file) {
                let value = if is_public(&value, &public_text) {
                    Some(value)
                } else {
                    None
                };
                variables.push(StackVariable { file: self.label(&path), name, value });
            }
        }

        variables
    }

    /// Returns the values to which references such as `${NAME}` expand, by name.
    #[must_use]
    pub fn values(&self) -> BTreeMap<String, String> {
        self.references().map(Variables::into_values).unwrap_or_default()
    }

    /// Adds the `defaults` of those variables that have no value.
    pub fn add_defaults(&mut self, mut defaults: BTreeMap<String, String>) {
        let values = self.values();
        defaults.retain(|name, _| !values.contains_key(name));
        self.environment.extend(defaults);
    }

    /// Returns the path of the file that supplies `${NAME}` references: `.env` by default.
    #[must_use]
    pub fn dot_env(&self) -> PathBuf {
        self.env_files
            .last()
            .cloned()
            .unwrap_or_else(|| self.folder.join(".env"))
    }

    /// Sets the text of a file.
    ///
    /// A new file's role is only a placeholder. The next plan records the real role when it reads
    /// the file, or drops the file if nothing refers to it.
    pub fn set_file(&mut self, path: &Path, text: String) {
        let new_file = SourceFile { kind: FileRole::Variables, text: None };
        self.files.entry(self.folder.join(path)).or_insert(new_file).text = Some(text);
    }

    /// Sets a variable in an environment file, or removes it for `None`.
    pub fn set_variable(&mut self, file: &Path, name: &str, value: Option<&str>) {
        let path = self.folder.join(file);
        if path == self.dot_env() {
            // A value from the environment would take precedence over the edited file.
            self.environment.remove(name);
        }

        let text = self.files.get(&path).and_then(|file| file.text.as_deref());
        self.set_file(&path, env_file::assign(text.unwrap_or_default(), name, value));
    }

    /// Returns the files to write to disk so that plain Compose runs the same stack, by path.
    #[must_use]
    pub fn files_to_write(&self) -> BTreeMap<PathBuf, String> {
        self.merged_files()
            .into_iter()
            .filter_map(|(path, file)| Some((path, file.text?)))
            .collect()
    }

    /// Returns a path as people see it: relative to the folder if it is inside.
    #[must_use]
    pub fn label(&self, path: &Path) -> String {
        path.trim_prefix(&self.folder).display().to_string()
    }

    /// Returns the files, with the values that came from the user's shell written into `.env`. The
    /// result describes the stack without depending on that shell.
    pub(super) fn merged_files(&self) -> BTreeMap<PathBuf, SourceFile> {
        let mut merged = Self { environment: BTreeMap::new(), ..self.clone() };
        for (name, value) in &self.environment {
            let is_in_file = merged.values().get(name) == Some(value);
            if !is_in_file && !SHELL_VARIABLES.contains(&name.as_str()) {
                merged.set_variable(&self.dot_env(), name, Some(value));
            }
        }

        merged.files
    }

    /// Returns the variables of an environment file; none for other files, and for invalid ones.
    pub(super) fn pairs(&self, file: &SourceFile) -> BTreeMap<String, String> {
        if file.kind == FileRole::Variables
            && let Some(text) = &file.text
            && let Some(mut references) = self.references()
            && let Ok(pairs) = references.read_file(text, &BTreeMap::new())
        {
            return pairs.into_iter().collect();
        }

        BTreeMap::new()
    }

    /// Returns the variables that references can use; `None` if an environment file is invalid.
    fn references(&self) -> Option<Variables> {
        let last = self.dot_env();
        let texts: Vec<&str> = self
            .env_files
            .iter()
            .filter(|path| **path != last)
            .chain([&last])
            .filter_map(|path| self.files.get(path)?.text.as_deref())
            .collect();

        Variables::new(self.environment.clone(), &texts.join("\n")).ok()
    }
}

/// Returns the parts of `specs` that every member can read, as one text.
pub(super) fn public_text(specs: &[&AgentSpec]) -> String {
    let redacted: Vec<AgentSpec> = specs.iter().map(|spec| spec.to_redacted()).collect();
    serde_json::to_string(&redacted).unwrap_or_default()
}

/// Whether a value may be shown, because it occurs in `public_text` as a whole word anyway.
pub(super) fn is_public(value: &str, public_text: &str) -> bool {
    if value.is_empty() {
        return true;
    }

    // A specification has relative paths in their absolute form.
    let word = value.trim_start_matches("./");
    public_text.match_indices(word).any(|(start, _)| {
        let (before, rest) = public_text.split_at(start);
        let (_, after) = rest.split_at(word.len());
        !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric)
    })
}
