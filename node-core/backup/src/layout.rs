//! Files in a snapshot of the repository, as `restic restore` shows them.
//!
//! ```text
//! README.txt
//! covey.json            manifest
//! data/                 data folder, unchanged
//! live/KEY              mounts without snapshots that a person has chosen
//! program/              files of a program
//! images/ID.tar         images that no registry has
//! files/                inline configs of a stack; for the cluster, the files of schedules
//! compose.yaml, .env    runs containers on these files, apart from the original
//! compose.replace.yaml  runs it in place of the original
//! original/             the user's compose files, with a link for each relative bind mount
//! ```
//!
//! The user's files have folders of their own, so they never collide with generated files, even if
//! a stack mounts the folder of its compose file.

mod detach;
mod readme;
#[cfg(test)]
#[cfg(unix)]
mod tests;

use std::{
    collections::BTreeMap,
    io,
    path::{Component, Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

use covey_import::{CopyPurpose, PortableStack, StackSources};
use covey_restic::{Content, Metadata, SourceEntry, SourceKind};
use covey_types::{
    Wall,
    agent::{Mount, Project, Runtime},
};

use super::manifest::{AgentManifest, ClusterManifest};

pub(crate) const MANIFEST: &str = "covey.json";
pub(crate) const DATA: &str = "data";
pub(crate) const PROGRAM: &str = "program";
pub(crate) const IMAGES: &str = "images";
pub(crate) const FILES: &str = "files";
const LIVE: &str = "live";
const ORIGINAL: &str = "original";
const README: &str = "README.txt";

/// Volumes that images declare: for each service, their sources by their paths in the container.
pub(crate) type ImageVolumes = BTreeMap<String, BTreeMap<String, String>>;

/// Generated files and links of a snapshot.
struct GeneratedFiles {
    time: Wall,
    entries: Vec<SourceEntry>,
}

/// Returns the path of a mount that is read while in use. It is never inside another such path.
pub(crate) fn live_path(source: &str) -> String {
    format!("{LIVE}/{}", Project::mount_key(source))
}

/// Returns the paths of a project's mounts in a snapshot, by their source.
pub(crate) fn mount_paths(manifest: &AgentManifest, project: &Project) -> BTreeMap<String, String> {
    let mut paths = manifest.live_mounts.clone();
    for source in project.mount_sources() {
        if let Some(path) = project.data_path(source) {
            paths.insert(source.to_owned(), format!("{DATA}/{path}"));
        }
    }
    paths
}

/// Returns the attributes of a generated file. Only its owner may read it, because most of these
/// files contain secrets.
pub(crate) fn private_metadata(time: Wall) -> Metadata {
    let modified = Some(UNIX_EPOCH + Duration::from_millis(time.0));
    Metadata { mode: 0o600, modified, ..Metadata::default() }
}

/// Returns the generated files of the cluster's snapshot.
pub(crate) fn cluster_files(manifest: &ClusterManifest) -> io::Result<Vec<SourceEntry>> {
    let mut files = GeneratedFiles { time: manifest.time, entries: Vec::new() };
    files.add_text(MANIFEST, serde_json::to_string_pretty(manifest)?);
    files.add_text(README, readme::of_cluster(manifest));
    Ok(files.entries)
}

/// Returns the generated files of an agent's snapshot.
pub(crate) fn agent_files(
    manifest: &AgentManifest,
    image_volumes: &ImageVolumes,
) -> io::Result<Vec<SourceEntry>> {
    let mut files = GeneratedFiles { time: manifest.time, entries: Vec::new() };
    files.add_text(MANIFEST, serde_json::to_string_pretty(manifest)?);

    let mut paths = manifest.live_mounts.clone();
    match &manifest.agent.spec.runtime {
        Runtime::Program(program) => {
            for file in &program.files {
                let mode = if file.executable { 0o755 } else { 0o644 };
                let kind = SourceKind::File(Content::from_bytes(file.contents.to_vec()));
                let metadata = Metadata { mode, ..private_metadata(manifest.time) };
                files.add(Path::new(PROGRAM).join(&file.path), kind, metadata);
            }
        }
        Runtime::Project(project) => {
            let project = with_image_volumes(project.clone(), image_volumes);
            paths = mount_paths(manifest, &project);
            if let Some(sources) = &manifest.sources {
                files.add_originals(sources, &paths);
            }
            files.add_compose_files(manifest, project);
        }
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => {}
    }

    files.add_text(README, readme::of_agent(manifest, &paths));
    Ok(files.entries)
}

/// Mounts the volumes that only the images declare. Compose would create them empty.
fn with_image_volumes(mut project: Project, volumes: &ImageVolumes) -> Project {
    for (name, service) in &mut project.services {
        for (target, source) in volumes.get(name).into_iter().flatten() {
            let mut mounts = service.volumes.iter().map(|text| Mount::parse(text));
            let is_mounted = mounts.any(|mount| Path::new(mount.target) == Path::new(target));
            if !is_mounted && *source == Mount::anonymous_name(name, target) {
                service.volumes.push(format!("{source}:{target}"));
            }
        }
    }
    project
}

impl GeneratedFiles {
    /// Adds an entry, unless it would replace, contain or lie below an earlier one.
    fn add(&mut self, path: PathBuf, kind: SourceKind, metadata: Metadata) {
        let mut taken = self.entries.iter().map(|entry| &entry.path);
        if !taken.any(|other| other.starts_with(&path) || path.starts_with(other)) {
            self.entries.push(SourceEntry { path, kind, metadata });
        }
    }

    fn add_text(&mut self, path: impl Into<PathBuf>, text: String) {
        let kind = SourceKind::File(Content::from_bytes(text.into_bytes()));
        self.add(path.into(), kind, private_metadata(self.time));
    }

    /// Adds the user's own files, and links to the data where these files expect it.
    fn add_originals(&mut self, sources: &StackSources, paths: &BTreeMap<String, String>) {
        let folder = normalized(&sources.folder);
        for (path, text) in sources.files_to_write() {
            let path = normalized(&path);
            match path.strip_prefix(&folder) {
                Ok(relative) => self.add_text(Path::new(ORIGINAL).join(relative), text),
                Err(_) => self.add_text(Path::new(ORIGINAL).join("outside").join(path), text),
            }
        }

        for (source, path) in paths.iter().filter(|(source, _)| source.starts_with('/')) {
            if let Ok(relative) = normalized(Path::new(source)).strip_prefix(&folder) {
                let target = PathBuf::from("../".repeat(relative.components().count()) + path);
                let metadata = Metadata { mode: 0o777, ..private_metadata(self.time) };
                self.add(
                    Path::new(ORIGINAL).join(relative),
                    SourceKind::Symlink { target },
                    metadata,
                );
            }
        }
    }

    /// Adds what `docker compose up` needs.
    fn add_compose_files(&mut self, manifest: &AgentManifest, mut project: Project) {
        let mut paths = mount_paths(manifest, &project);
        paths.insert(detach::DATA_SOURCE.to_owned(), DATA.to_owned());
        for service in project.services.values_mut() {
            detach::detach(service, &manifest.agent.spec);
        }

        let secrets: BTreeMap<_, _> = manifest
            .secrets
            .iter()
            .map(|secret| (&secret.name, &secret.value))
            .collect();

        // Inline configs become mounted files, which every version of Compose understands.
        for (name, service) in &mut project.services {
            for (index, file) in service.files.iter().enumerate() {
                let value = file.secret.as_ref().and_then(|secret| secrets.get(secret));
                let content = Content::from_bytes(value.map_or("", |value| value.reveal()).into());
                let metadata = Metadata {
                    mode: file.mode,
                    uid: file.uid,
                    gid: file.gid,
                    ..private_metadata(self.time)
                };

                let path = format!("{FILES}/{name}-{index}");
                self.add(PathBuf::from(&path), SourceKind::File(content), metadata);
                service.volumes.push(format!("{path}:{}", file.path));
                paths.insert(path.clone(), path);
            }
        }

        let sources = manifest.sources.as_ref();
        let stack = PortableStack { sources, project: &project, secrets, paths: &paths };
        self.add_text("compose.yaml", stack.compose_file(CopyPurpose::Rehearsal));
        self.add_text("compose.replace.yaml", stack.compose_file(CopyPurpose::Replacement));

        // Compose names a project after its folder. In a folder with the name of the original, it
        // would replace the containers of the original.
        let name = manifest.name.as_str().to_ascii_lowercase();
        let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        self.add_text(".env", format!("COMPOSE_PROJECT_NAME=restored-{name}\n"));
    }
}

/// Returns a path without its root, and with each `..` resolved.
fn normalized(path: &Path) -> PathBuf {
    let mut result = PathBuf::new();
    for component in path.components() {
        if let Component::Normal(name) = component {
            result.push(name);
        } else if component == Component::ParentDir {
            result.pop();
        }
    }
    result
}
