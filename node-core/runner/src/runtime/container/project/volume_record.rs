//! Record of the volumes that the images declared at the last start.
//!
//! If an image declares a volume that the specification does not mount, the node adds an
//! *anonymous* volume, which is named after the service and the path. Renaming the service, for
//! example, would give it a new, empty volume. The specification does not show these volumes, so
//! the node compares each start with this record, and refuses an edit that would separate a service
//! from its files. The record is in the data folder, so it is moved and restored with the data.

use std::{collections::BTreeMap, fs, io, path::Path};

use covey_os::volume;
use covey_types::agent::{Mount, Project};
use serde::{Deserialize, Serialize};

use crate::runtime::{container::bind_mounts::has_files, lifecycle::ProgramStartError};

/// Maximum size of the record in bytes. The file cannot be trusted, because a standalone container
/// mounts the data folder and can overwrite it.
const MAX_SIZE: u64 = 1 << 20;

/// For each service, maps the `VOLUME` paths of its image to the sources that are mounted there.
/// Read-only mounts are left out.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct VolumeRecord(pub(super) BTreeMap<String, BTreeMap<String, String>>);

/// One entry of a [`VolumeRecord`].
struct RecordedVolume<'a> {
    service: &'a str,
    /// Path in the container.
    path: &'a str,
    source: &'a str,
}

impl VolumeRecord {
    /// Stores this record in the data `folder`, in place of the former record. Blocks.
    ///
    /// `project` already mounts the volumes of its images. `granted` lists the data paths whose
    /// files are not in `folder`, but still in the user's original folder or volume.
    ///
    /// # Errors
    ///
    /// A service would lose the files of a volume in the former record. That record is then kept.
    pub(super) fn update(
        &self,
        folder: &Path,
        granted: &[String],
        project: &Project,
    ) -> Result<(), ProgramStartError> {
        let file = folder.join(Project::VOLUME_RECORD);
        let former = Self::read(&file)?;
        let has_volumes = former.volumes().chain(self.volumes()).next().is_some();
        if former == *self || !has_volumes {
            return Ok(());
        }

        self.check(folder, granted, project)?;

        let bytes = serde_json::to_vec(self).map_err(io::Error::other)?;
        Ok(volume::replace_private(&file, &bytes)?)
    }

    /// Fails like [`Self::update`], but stores nothing. Blocks.
    pub(super) fn check(
        &self,
        folder: &Path,
        granted: &[String],
        project: &Project,
    ) -> Result<(), ProgramStartError> {
        let former = Self::read(&folder.join(Project::VOLUME_RECORD))?;
        if former == *self {
            return Ok(());
        }

        self.check_new_volumes(&former, project)?;
        former.check_dropped_volumes(folder, granted, project)
    }

    /// Checks that no service of `project` loses the files of an anonymous volume in this record.
    fn check_dropped_volumes(
        &self,
        folder: &Path,
        granted: &[String],
        project: &Project,
    ) -> Result<(), ProgramStartError> {
        let parent = folder.join(Project::VOLUMES_FOLDER);

        for RecordedVolume { service, path, source: name } in self.volumes() {
            let is_anonymous = name == Mount::anonymous_name(service, path);
            if !is_anonymous || project.data_volumes().contains(name) {
                continue;
            }

            // The volume is no longer mounted, which is harmless if it is empty.
            let is_granted = granted.contains(&format!("{}/{name}", Project::VOLUMES_FOLDER));
            if !is_granted && !has_files(&parent.join(name)) {
                continue;
            }

            let own_parent = if is_granted { None } else { Some(parent.as_path()) };
            if let Some(user) = self.service_losing_files(project, own_parent, service, path) {
                return Err(ProgramStartError::CannotRun(format!(
                    "the service {user} would no longer find the files in {path}: give it the \
                     volume `{name}:{path}`. To give the files up on purpose, first mount them as \
                     `{name}:/old:ro`; a later update may remove that"
                )));
            }
        }
        Ok(())
    }

    /// Checks that no service gets an empty anonymous volume in place of a volume that it had. That
    /// happens after a mistyped path, or with an image that keeps its data elsewhere.
    fn check_new_volumes(&self, former: &Self, project: &Project) -> Result<(), ProgramStartError> {
        for RecordedVolume { service, path, source: name } in self.volumes() {
            let is_anonymous = name == Mount::anonymous_name(service, path);
            if !is_anonymous || former.has(service, name) {
                continue;
            }

            // The volume is new. Look for a volume that the same service loses at the same time.
            let displaced = former.volumes().find(|old| {
                old.service == service
                    && !self.has(service, old.source)
                    && !is_given_up(project, old.source)
            });
            if let Some(RecordedVolume { source, .. }) = displaced {
                return Err(ProgramStartError::CannotRun(format!(
                    "the service {service} keeps its data in {path}, and would find that empty: give \
                     it the volume `{source}:{path}`. To start empty on purpose, mount that as \
                     `{source}:/old:ro`; a later update may remove it"
                )));
            }
        }
        Ok(())
    }

    /// Returns `true` if a service has `source` at a path that its image declares.
    fn has(&self, service: &str, source: &str) -> bool {
        self.0
            .get(service)
            .is_some_and(|sources| sources.values().any(|other| other == source))
    }

    /// Reads a record. A missing, invalid or oversized file counts as empty, and so does a link.
    fn read(file: &Path) -> io::Result<Self> {
        if !fs::symlink_metadata(file).is_ok_and(|it| it.is_file() && it.len() <= MAX_SIZE) {
            return Ok(Self::default());
        }

        Ok(serde_json::from_slice(&fs::read(file)?).unwrap_or_default())
    }

    /// Iterates over the volumes of all services.
    fn volumes(&self) -> impl Iterator<Item = RecordedVolume<'_>> {
        self.0.iter().flat_map(|(service, paths)| {
            paths
                .iter()
                .map(move |(path, source)| RecordedVolume { service, path, source })
        })
    }

    /// Returns the service that would miss the files which `service` had at `path`: either that
    /// service itself, or its new name. Returns `None` if the service is removed, or if a new named
    /// volume *adopts* the files, which happens by renaming the old volume's folder.
    ///
    /// `parent` is the folder that contains the old volume. It is `None` for a volume of the
    /// engine, which cannot be renamed.
    fn service_losing_files<'a>(
        &self,
        project: &'a Project,
        parent: Option<&Path>,
        service: &'a str,
        path: &str,
    ) -> Option<&'a str> {
        if project.services.contains_key(service) {
            let is_adopted = source_at(project, service, path).is_some_and(|name| {
                project.is_data_volume(name)
                    && parent.is_some_and(|parent| !parent.join(name).exists())
            });
            return if is_adopted { None } else { Some(service) };
        }

        // A new service with a mount at the same path counts as the old service under a new name.
        project
            .services
            .keys()
            .map(String::as_str)
            .find(|name| !self.0.contains_key(*name) && source_at(project, name, path).is_some())
    }
}

/// Returns the source of the mount that a service has at `path`.
fn source_at<'a>(project: &'a Project, service: &str, path: &str) -> Option<&'a str> {
    for text in &project.services.get(service)?.volumes {
        let mount = Mount::parse(text);
        if Path::new(mount.target) == Path::new(path) {
            return Some(mount.source);
        }
    }
    None
}

/// Returns `true` if `source` is mounted only read-only, which is how a person gives up its files.
fn is_given_up(project: &Project, source: &str) -> bool {
    let mounts: Vec<_> = project
        .services
        .values()
        .flat_map(|service| &service.volumes)
        .map(|text| Mount::parse(text))
        .filter(|mount| mount.source == source)
        .collect();

    !mounts.is_empty() && mounts.iter().all(|mount| mount.is_read_only)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn anonymous_volume_replaces_no_stated_one() {
        let record = |sources| from_value::<VolumeRecord>(json!({ "db": sources })).unwrap();
        for (sources, is_accepted) in [
            (json!({ "/new": "store" }), true),
            (json!({ "/data": "store", "/logs": "db.logs" }), true),
            (json!({ "/data": "db.data" }), false),
            (json!({ "/new": "db.new" }), false),
        ] {
            let later = record(sources);

            let result =
                later.check_new_volumes(&record(json!({ "/data": "store" })), &Project::default());

            assert_eq!(result.is_ok(), is_accepted, "{later:?}");
        }
    }

    #[test]
    fn service_keeps_the_files_in_the_volume_of_its_image() {
        for (service, volumes, is_accepted) in [
            ("db", vec!["new:/data"], true),
            ("db", vec!["/srv:/data", "db.data:/old:ro"], true),
            ("sql", vec!["db.data:/data"], true),
            ("web", vec!["/srv:/data"], true),
            ("mail", vec![], true),
            ("sql", vec!["sql.data:/data"], false),
            ("sql", vec!["new:/data"], false),
            ("db", vec!["/srv:/data/"], false),
            ("db", vec!["used:/data"], false),
            ("db", vec!["db.other:/other"], false),
        ] {
            let folder = tempfile::tempdir().unwrap();
            let former: VolumeRecord =
                from_value(json!({ "db": { "/data": "db.data", "/b": "db.b" }, "web": {} }))
                    .unwrap();
            former.update(folder.path(), &[], &Project::default()).unwrap();
            for path in ["db.data/rows", "db.b", "used"] {
                fs::create_dir_all(folder.path().join("volumes").join(path)).unwrap();
            }
            let project = json!({ "services": { service: { "volumes": volumes } } });

            let result =
                VolumeRecord::default().update(folder.path(), &[], &from_value(project).unwrap());

            assert_eq!(result.is_ok(), is_accepted, "{service} {volumes:?}");
        }
    }
}
