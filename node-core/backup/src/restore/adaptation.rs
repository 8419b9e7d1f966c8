//! Adapts an agent of a backup to this cluster and this computer.

use std::{
    collections::BTreeMap,
    mem,
    path::{Path, PathBuf},
};

use covey_node::NodeHandle;
use covey_node_logic::node::NodeView;
use covey_os::mount_table::MountTable;
use covey_runner::PathKind;
use covey_types::{
    NodeId,
    agent::{Mount, MountClass, MountRecord, Project, Runtime},
    audience::Audience,
};

use super::{
    destinations::{Destinations, is_volume, locate},
    refused,
    selection::SelectedAgent,
};
use crate::BackupError;

impl SelectedAgent {
    /// Returns the compose and environment files that were on the disk. A pasted stack has none.
    pub(super) fn text_files(&self) -> BTreeMap<PathBuf, String> {
        let has_file = self
            .saved
            .spec
            .document()
            .is_some_and(|document| document.file.is_some());
        match &self.sources {
            Some(sources) if has_file => sources.files_to_write(),
            _ => BTreeMap::new(),
        }
    }

    /// Replaces the former computers by `here`, and drops the rules that no member can meet.
    pub(super) fn adapt_placement(&mut self, here: &NodeView, members: &[NodeView]) {
        let spec = &mut self.saved.spec;
        if let Some(former) = self.saved.pin.filter(|pin| *pin != here.id) {
            let name = self.computers.get(&former).cloned().unwrap_or_else(|| former.short());
            self.notes
                .push(format!("It runs on this computer, in place of {name}."));
        }
        if spec
            .compose_project()
            .is_some_and(|it| it.home.is_some() || it.document.is_some())
        {
            spec.set_home(here.id);
        }
        let is_pinned =
            self.saved.pin.is_some() || spec.is_pinned() || spec.needed_home(None).is_some();
        self.saved.pin = is_pinned.then_some(here.id);

        // This computer becomes the owner, which is always a keeper.
        let placement = &mut spec.placement;
        if let Audience::Only(keepers) = &mut placement.keepers {
            keepers.retain(|keeper| members.iter().any(|member| member.id == *keeper));
        }

        let hosts = if is_pinned { std::slice::from_ref(here) } else { members };
        let labels = placement.labels.extract_if(.., |label, value| {
            hosts.iter().all(|host| host.labels.get(label) != Some(value))
        });
        let capabilities = placement
            .capabilities
            .extract_if(.., |label| hosts.iter().all(|host| !host.labels.contains_key(label)));
        for label in labels.map(|(label, _)| label).chain(capabilities) {
            self.notes.push(format!(
                "It no longer asks for the label {label}, which this computer doesn't have."
            ));
        }
        if members.len() == 1 {
            for other in mem::take(&mut placement.apart) {
                self.notes
                    .push(format!("It may now run on the same computer as {other}."));
            }
        }
        for (needed, actual) in [(&placement.os, &here.os), (&placement.arch, &here.arch)] {
            if !needed.is_empty() && !needed.contains(actual) {
                self.notes.push(format!(
                    "It needs a computer with {}, and can't run on this one.",
                    needed.join(" or ")
                ));
            }
        }
    }

    /// Points the specification and the compose text to the restored files.
    ///
    /// Fails if a mount is neither in the backup nor on this computer. On an empty folder, an
    /// application such as a media library might forget all the files that were in it.
    pub(super) async fn adapt_paths(
        &mut self,
        node: &NodeHandle,
        destinations: &Destinations,
    ) -> Result<(), BackupError> {
        let paths = PathMapping { node, destinations, home: self.home, table: MountTable::read() };
        match &mut self.saved.spec.runtime {
            Runtime::Program(program) => {
                let mut folders: Vec<&mut String> = program.folder.iter_mut().collect();
                if let Some(confinement) = &mut program.confinement {
                    folders.extend(&mut confinement.write);
                }
                for folder in folders {
                    match paths.find(folder).await {
                        Some(found) => *folder = found,
                        None => self.notes.push(format!("It needs {folder}, which is neither in the backup nor on this computer.")),
                    }
                }
            }
            Runtime::Project(project) => {
                paths.adapt_mounts(project, &mut self.notes).await?;
                let Some(sources) = &mut self.sources else {
                    project.document = None;
                    return Ok(());
                };

                *sources = sources.relocated(project, |path| {
                    destinations.new_path(paths.home, &path.to_string_lossy()).into()
                });
                if sources.stack().is_none() {
                    self.notes.push(
                        "Before you edit it, correct the paths in its compose text.".to_owned(),
                    );
                }
                if let Some(document) = project.document.as_mut().filter(|it| it.file.is_some()) {
                    document.file = Some(sources.file.display().to_string());
                }
            }
            Runtime::Builtin { .. } | Runtime::Endpoint { .. } => {}
        }
        self.saved.spec.check().map_err(refused)
    }
}

/// Paths of one former computer on this one.
struct PathMapping<'a> {
    node: &'a NodeHandle,
    destinations: &'a Destinations,
    home: Option<NodeId>,
    table: MountTable,
}

impl PathMapping<'_> {
    async fn adapt_mounts(
        &self,
        project: &mut Project,
        notes: &mut Vec<String>,
    ) -> Result<(), BackupError> {
        let former = project.clone();
        let mut new_sources = BTreeMap::new();
        for source in former.mount_sources() {
            let Some(found) = self.find_mount(&former, source, notes).await? else {
                continue;
            };

            if !is_volume(source) {
                if let Some(record) = project.mounts.remove(source) {
                    project
                        .mounts
                        .insert(found.clone(), self.record_at(&found, record).await);
                }
                new_sources.insert(source, found);
            } else if found != source && project.external_volumes.remove(source) {
                // The source of an external volume is its name, here as in the adapted text.
                if let Some(MountRecord { reason, .. }) = project.mounts.remove(source) {
                    let class = MountClass::StaysHere;
                    let record = MountRecord { class, reason, ..MountRecord::default() };
                    project.mounts.insert(found.clone(), record);
                }
                project.external_volumes.insert(found.clone());
                new_sources.insert(source, found);
            } else if let Some(record) = project.mounts.get_mut(source) {
                let volume = Some(found).filter(|volume| volume != source);
                *record = MountRecord {
                    class: MountClass::StaysHere,
                    reason: record.reason.clone(),
                    volume,
                    ..MountRecord::default()
                };
            }
        }

        for service in project.services.values_mut() {
            for entry in &mut service.volumes {
                if let Some((from, to)) = new_sources.get_key_value(Mount::parse(entry).source) {
                    *entry = entry.replacen(from, to, 1);
                }
            }
            // These labels describe a container of the former computer to Compose.
            if let Some(adopted) = &mut service.adopted {
                adopted.labels.clear();
            }
        }
        Ok(())
    }

    /// Returns the path or the volume of a mount on this computer; `None` if the mount is unchanged.
    async fn find_mount(
        &self,
        project: &Project,
        source: &str,
        notes: &mut Vec<String>,
    ) -> Result<Option<String>, BackupError> {
        let name = project.engine_source(source);
        let moved = self.destinations.new_path(self.home, name);
        let share = project.mounts.get(source).and_then(|record| record.share.as_ref());

        match (project.mount_class(source), share) {
            (MountClass::System, _) => Ok(None),
            (MountClass::Data, _) if is_volume(source) => Ok(None),
            (MountClass::Data, _) => {
                let (root, rest) = project.data_root_of(source);
                Ok(Some(self.destinations.new_path(self.home, root) + rest))
            }
            _ if self.destinations.provides(&moved) => Ok(Some(moved)),
            (_, Some(share)) => {
                notes.push(format!("It starts only while it can reach the network share {share}."));
                Ok(None)
            }
            (_, None) => self.find(name).await.map(Some).ok_or_else(|| missing_mount(&moved)),
        }
    }

    /// Looks for a path or a volume among the restored ones, and then at its former place.
    async fn find(&self, source: &str) -> Option<String> {
        let moved = self.destinations.new_path(self.home, source);
        if self.destinations.provides(&moved) {
            return Some(moved);
        }

        for candidate in [moved, source.to_owned()] {
            if let Ok(path) = locate(&candidate).await
                && let Ok(probe) = self.node.host().probe_path(&path, 0).await
                && probe.kind != PathKind::Missing
                && self.table.missing_above(&probe.path).is_none()
            {
                return Some(candidate);
            }
        }
        None
    }

    /// Returns `record` with the disk of this computer that holds `source`.
    async fn record_at(&self, source: &str, record: MountRecord) -> MountRecord {
        let probe = self.node.host().probe_path(Path::new(source), 0).await;
        let path = probe.map_or_else(|_| source.into(), |probe| probe.path);
        let disk = self
            .table
            .containing(&path)
            .map(|entry| entry.point.display().to_string());
        let share = record.share.as_ref().and_then(|_| self.table.share_of(&path));
        let has_left_share = record.class == MountClass::NetworkShare && share.is_none();

        MountRecord {
            class: if has_left_share {
                MountClass::StaysHere
            } else {
                record.class
            },
            real_path: Some(path.display().to_string()).filter(|path| path != source),
            disk: disk.filter(|point| point != "/"),
            share,
            ..record
        }
    }
}

fn missing_mount(source: &str) -> BackupError {
    let kind = if is_volume(source) { "the volume " } else { "" };
    refused(format!(
        "it needs {kind}{source}, which is neither in the backup nor on this computer. Mount its \
         disk or copy its files there, and restore again. To start without them, create it empty"
    ))
}
