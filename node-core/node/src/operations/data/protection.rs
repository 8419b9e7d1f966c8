//! Reports how well each mount of a stack is protected: by a snapshot, a second copy, a backup.
//!
//! A mount's *class* says whether its files should be in snapshots, but not whether they really
//! are. So this report is built from the snapshots that exist and from the records of past backups.

use std::{collections::BTreeMap, path::Path};

use covey_blobs::{ContentError, ContentStore};
use covey_node_logic::records::VerifiedBackup;
use covey_types::{
    ContentId, Name, Wall,
    agent::{MountClass, MountReason, Project},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{DataOperationError, files::fetch_pages, history::History};
use crate::NodeHandle;

/// Mount of a stack, with its protection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MountView {
    /// Name of a volume, or absolute path on the home computer.
    pub source: String,
    pub class: MountClass,
    /// Reason for the class, as a phrase.
    pub reason: String,
    /// Classes that the user can choose, including the current one.
    pub choices: Vec<MountClass>,
    /// Path in snapshots; `None` unless the class is data.
    pub data_path: Option<String>,
    /// Size in the newest snapshot, in bytes; `None` without a snapshot, and for a mount that lies
    /// within another mount.
    pub bytes: Option<u64>,
    /// Time of the newest snapshot, if that contains the mount.
    pub snapshot: Option<Wall>,
    /// `true` if two reachable computers have that snapshot, or a snapshot from shortly before.
    pub has_second_copy: bool,
    /// Time of the data in the latest verified backup, if that includes the mount.
    pub backup: Option<Wall>,
}

/// Copies of the data of a stack.
#[derive(Debug, Default)]
struct Copies {
    /// Time of the newest snapshot.
    taken: Option<Wall>,
    /// Bytes of each volume and mount in that snapshot, by its path there.
    sizes: BTreeMap<String, u64>,
    has_second_copy: bool,
    backup: Option<VerifiedBackup>,
}

/// Describes the mounts of the stack `name`, followed by any volumes that are in its snapshot but
/// not in its specification.
pub(crate) async fn mounts(
    node: &NodeHandle,
    name: &Name,
    project: &Project,
) -> Result<Vec<MountView>, DataOperationError> {
    let copies = Copies::find(node, name).await?;
    let sources = project.mount_sources();
    let mut views = Vec::from_iter(sources.iter().map(|source| copies.view(project, source)));

    let prefix = format!("{}/", Project::VOLUMES_FOLDER);
    for path in copies.sizes.keys() {
        let Some(volume) = path.strip_prefix(&prefix) else {
            continue;
        };
        if sources.contains(volume) || volume.starts_with('.') {
            continue;
        }

        let reason = "a volume of an image, or of an earlier version".to_owned();
        views.push(MountView { reason, choices: Vec::new(), ..copies.view(project, volume) });
    }

    Ok(views)
}

/// Returns the size of each volume and mount in a snapshot, by its path. Blocks.
pub(super) fn sizes(
    store: &ContentStore,
    tree: ContentId,
) -> Result<BTreeMap<String, u64>, ContentError> {
    let mut sizes = BTreeMap::<String, u64>::new();
    for folder in [Project::MOUNTS_FOLDER, Project::VOLUMES_FOLDER] {
        let children = match store.child_sizes(tree, Path::new(folder)) {
            Err(ContentError::NoFile { .. }) => continue,
            result => result?,
        };

        for (name, size) in children {
            sizes.insert(format!("{folder}/{}", name.display()), size);
        }
    }

    Ok(sizes)
}

impl Copies {
    /// Looks into the newest snapshot of a stack, and at its latest backup.
    async fn find(node: &NodeHandle, name: &Name) -> Result<Self, DataOperationError> {
        let agent = name.clone();
        let backup = node
            .read(move |node| node.agent_backup(&agent)?.verified.clone())
            .await?;

        let history = History::tips(node, name).await?;
        // Data that a removed agent has left behind does not count as a copy.
        let newest = match history.select(History::NEWEST) {
            Ok(newest) if !newest.view.standing.is_undecided() => newest,
            _ => return Ok(Self { backup, ..Self::default() }),
        };

        let content = &node.parts.content;
        let _guard = content.store().guard();
        let tree = fetch_pages(content, &newest).await?;
        let sizes = content.run(move |store| sizes(store, tree)).await?;

        let agent = name.clone();
        let has_second_copy = node.read(move |node| node.has_second_copy(&agent)).await?;

        Ok(Self { taken: Some(newest.snapshot.taken), sizes, has_second_copy, backup })
    }

    fn view(&self, project: &Project, source: &str) -> MountView {
        // A mount within another data mount is protected as a part of that outer mount, its root.
        let (root, _) = project.data_root_of(source);
        let is_root = root == source;
        let root_path = project.data_path(root).unwrap_or_default();
        let root_bytes = self.sizes.get(&root_path).copied();
        let is_in_snapshot = root_bytes.is_some();
        let backup = self.backup.as_ref().filter(|backup| backup.mounts.contains(source));

        // Offer no choice for a nested mount, or for a volume that was created for this stack and
        // so had no files to examine.
        let is_local = source.starts_with('/') || project.external_volumes.contains(source);
        let choices = match project.mounts.get(source) {
            Some(record) if is_root && (is_local || record.reason != MountReason::Unexamined) => {
                record.class_choices(source)
            }
            _ => Vec::new(),
        };

        MountView {
            source: source.to_owned(),
            class: project.shown_class(source),
            reason: project.mount_reason(source),
            choices,
            data_path: project.data_path(source),
            bytes: if is_root { root_bytes } else { None },
            snapshot: if is_in_snapshot { self.taken } else { None },
            has_second_copy: is_in_snapshot && self.has_second_copy,
            backup: backup.map(|backup| backup.taken),
        }
    }
}
