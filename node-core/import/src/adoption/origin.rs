//! Files from which Compose has created a container, as its labels name them.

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
    overrides: Vec<PathBuf>,
    folder: PathBuf,
    env_files: Vec<PathBuf>,
}

impl ComposeOrigin {
    /// Reads the labels of a container; `None` before Compose 1.25, and for a file from a pipe.
    #[must_use]
    pub fn of(labels: &BTreeMap<String, String>) -> Option<Self> {
        let label = |name: &str| labels.get(&format!("com.docker.compose.project.{name}"));
        let folder = PathBuf::from(label("working_dir")?);
        let paths = |name: &str| {
            let list = label(name).into_iter().flat_map(|list| list.split(','));
            list.filter(|path| !["", "-"].contains(path)).map(|path| absolute(&folder, path))
        };

        let env_files = paths("environment_file").filter(|it| *it != folder.join(".env")).collect();
        let file = paths("config_files").next()?;
        let overrides = paths("config_files").skip(1).collect();
        Some(Self { file, overrides, folder, env_files })
    }

    /// Sets the options with which Compose read the files. Variables that have a value keep it.
    pub fn configure(&self, options: &mut ImportOptions, containers: &[ComposeContainer]) {
        options.overrides.clone_from(&self.overrides);
        options.env_files.clone_from(&self.env_files);
        options.folder = Some(self.folder.clone());

        // No label names the user for whom `~` stood. A wrong guess shows as a different mount.
        let folder = self.folder.display().to_string();
        let mounts = containers.iter().flat_map(|container| &container.mounts);
        let paths = mounts.map(|mount| &mount.source).filter(|path| !path.starts_with(&folder));
        if let Some(home) = paths.chain([&folder]).find_map(|path| home_of(path)) {
            options.environment.entry("HOME".to_owned()).or_insert(home);
        }
        options.environment.entry("PWD".to_owned()).or_insert(folder);
    }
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

fn home_of(path: &str) -> Option<String> {
    let mut parts = path.strip_prefix('/')?.split('/');
    match parts.next()? {
        "root" => Some("/root".to_owned()),
        parent @ ("home" | "Users") => Some(format!("/{parent}/{}", parts.next()?)),
        _ => None,
    }
}
