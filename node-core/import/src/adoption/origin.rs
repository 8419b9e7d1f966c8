//! Finds the compose files from which a container was created, by reading its labels.
//!
//! To adopt a running stack, Covey has to read the same files with the same options as Compose did.
//! Compose records most of them in the labels `com.docker.compose.project.*`.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use covey_types::agent::ComposeContainer;

use crate::source::ImportOptions;

/// Arguments of the `docker compose up` that created a container. All paths are absolute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ComposeOrigin {
    /// First compose file.
    pub file: PathBuf,
    /// Further compose files, in the order in which they apply.
    overrides: Vec<PathBuf>,
    /// Project folder, against which relative paths are resolved.
    folder: PathBuf,
    /// Files with variables, other than the default `.env`.
    env_files: Vec<PathBuf>,
}

impl ComposeOrigin {
    /// Reads the labels of a container. Returns `None` if they name no file, which happens before
    /// Compose 1.25, or when the file was piped into Compose.
    #[must_use]
    pub fn of(labels: &BTreeMap<String, String>) -> Option<Self> {
        let folder = PathBuf::from(project_label(labels, "working_dir")?);

        let mut compose_files =
            split_paths(project_label(labels, "config_files")?, &folder).into_iter();
        let file = compose_files.next()?;
        let overrides = compose_files.collect();

        let env_list = project_label(labels, "environment_file").unwrap_or_default();
        let mut env_files = split_paths(env_list, &folder);
        env_files.retain(|path| *path != folder.join(".env"));

        Some(Self { file, overrides, folder, env_files })
    }

    /// Fills in `options` so that the import reads the files as Compose did. `HOME` and `PWD` are
    /// set only if `options` lacks them.
    pub fn configure(&self, options: &mut ImportOptions, containers: &[ComposeContainer]) {
        options.overrides.clone_from(&self.overrides);
        options.env_files.clone_from(&self.env_files);
        options.folder = Some(self.folder.clone());

        let folder = self.folder.display().to_string();
        if let Some(home) = guess_home(&folder, containers) {
            options.environment.entry("HOME".to_owned()).or_insert(home);
        }
        options.environment.entry("PWD".to_owned()).or_insert(folder);
    }
}

fn project_label<'a>(labels: &'a BTreeMap<String, String>, name: &str) -> Option<&'a str> {
    labels
        .get(&format!("com.docker.compose.project.{name}"))
        .map(String::as_str)
}

/// Resolves the comma-separated paths of a label. Leaves out `-`, which stands for a pipe.
fn split_paths(list: &str, folder: &Path) -> Vec<PathBuf> {
    list.split(',')
        .filter(|path| !matches!(*path, "" | "-"))
        .map(|path| absolute(folder, path))
        .collect()
}

/// Resolves the path in a label. Compose 1 records it as typed, such as `wiki/compose.yaml` for a
/// file in the `folder` `/srv/wiki`.
fn absolute(folder: &Path, path: &str) -> PathBuf {
    let path = Path::new(path.trim_start_matches("./").trim_start_matches("../"));
    match (path.parent(), path.file_name()) {
        (Some(parent), Some(name)) if folder.ends_with(parent) => folder.join(name),
        _ => folder.join(path),
    }
}

/// Guesses the folder for which `~` stood, because no label names the user who ran Compose.
///
/// Mounts from outside the project `folder` are tried first, and then that folder itself. A wrong
/// guess shows up later, as a mount that differs.
fn guess_home(folder: &str, containers: &[ComposeContainer]) -> Option<String> {
    for mount in containers.iter().flat_map(|container| &container.mounts) {
        if !mount.source.starts_with(folder)
            && let Some(home) = home_of(&mount.source)
        {
            return Some(home);
        }
    }

    home_of(folder)
}

/// Returns the home folder that contains `path`, judging by the usual locations.
fn home_of(path: &str) -> Option<String> {
    let mut parts = path.strip_prefix('/')?.split('/');
    match parts.next()? {
        "root" => Some("/root".to_owned()),
        parent @ ("home" | "Users") => Some(format!("/{parent}/{}", parts.next()?)),
        _ => None,
    }
}
