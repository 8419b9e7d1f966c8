//! Protection of each mount of a stack. It is read from the snapshots that exist and from the
//! records of exports, and never concluded from the class.

use std::{collections::BTreeMap, path::Path};

use covey_blobs::{ContentError, ContentStore};
use covey_node_logic::node::NodeState;
use covey_types::{
    ContentId, Name, NodeId, Wall,
    agent::{MountClass, MountReason, MountRecord, Project},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{DataOperationError, files::fetch_pages, history::History};
use crate::{
    NodeHandle,
    work::last_exports::{LastExport, LastExportQuery},
};

/// Mount of a stack, with its protection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MountView {
    /// Name of a volume, or absolute path on the home computer.
    pub source: String,
    pub class: MountClass,
    /// Reason for the class, as a phrase.
    pub reason: String,
    /// Classes that a person can ask for, including the present one.
    pub choices: Vec<MountClass>,
    /// Path in snapshots and exports; `None` unless the class is data.
    pub data_path: Option<String>,
    /// Size in the newest snapshot, in bytes; `None` without one, and within another mount.
    pub bytes: Option<u64>,
    /// Time of the newest snapshot, if that contains the mount.
    pub snapshot: Option<Wall>,
    /// `true` if two reachable computers have that snapshot, or one of a moment before.
    pub has_second_copy: bool,
    /// Time of the newest snapshot with the mount that a reachable computer has exported. The
    /// export may have been deleted since.
    pub backup: Option<Wall>,
}

/// Copies of the data of a stack.
#[derive(Debug, Default)]
struct Copies {
    taken: Option<Wall>,
    sizes: BTreeMap<String, u64>,
    has_second_copy: bool,
    exports: Vec<LastExport>,
}

/// Returns the mounts of the stack `name`, followed by the volumes that only its snapshot shows.
pub(crate) async fn mounts(
    node: &NodeHandle,
    name: &Name,
    project: &Project,
) -> Result<Vec<MountView>, DataOperationError> {
    let copies = Copies::find(node, name).await?;
    let sources = project.mount_sources();
    let mut views = Vec::from_iter(sources.iter().map(|source| copies.view(project, source)));

    let prefix = format!("{}/", Project::VOLUMES_FOLDER);
    let volumes = copies.sizes.keys().filter_map(|path| path.strip_prefix(&prefix));
    for volume in volumes.filter(|name| !sources.contains(name) && !name.starts_with('.')) {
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
        match store.child_sizes(tree, Path::new(folder)) {
            Ok(children) => sizes.extend(
                children.iter().map(|(name, size)| (format!("{folder}/{}", name.display()), *size)),
            ),
            Err(ContentError::NoFile { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(sizes)
}

impl Copies {
    async fn find(node: &NodeHandle, name: &Name) -> Result<Self, DataOperationError> {
        let history = History::tips(node, name).await?;
        let newest = history.select(None).ok().filter(|it| !it.view.standing.is_undecided());
        let Some(newest) = newest else { return Ok(Self::default()) };

        let content = &node.parts.content;
        let _guard = content.store().guard();
        let tree = fetch_pages(content, &newest).await?;
        let sizes = content.run(move |store| sizes(store, tree)).await?;

        let agent = name.clone();
        let has_second_copy = node.read(move |node| node.has_second_copy(&agent)).await?;

        let views = node.view_now().await?;
        let members: Vec<NodeId> =
            views.nodes.iter().filter(|it| it.state == NodeState::Alive).map(|it| it.id).collect();
        let query = LastExportQuery { agent: name.clone() };
        let responses = node.parts.rpc.query_all(&members, &query).await;
        let exports = responses.into_iter().filter_map(|(_, response)| response.flatten());
        let exports = exports.filter(|export| export.set == newest.snapshot.version.set).collect();

        Ok(Self { taken: Some(newest.snapshot.taken), sizes, has_second_copy, exports })
    }

    fn view(&self, project: &Project, source: &str) -> MountView {
        let (root, _) = project.data_root_of(source);
        let root_path = project.data_path(root).unwrap_or_default();
        let bytes = self.sizes.get(&root_path).copied();
        let exports = self.exports.iter().filter(|export| export.paths.contains(&root_path));

        let is_local = source.starts_with('/') || project.external_volumes.contains(source);
        let record = project.mounts.get(source).filter(|record| {
            root == source && (is_local || record.reason != MountReason::Unexamined)
        });
        MountView {
            source: source.to_owned(),
            class: project.mount_class(source),
            reason: project.mount_reason(source),
            choices: record.map(MountRecord::class_choices).unwrap_or_default(),
            data_path: project.data_path(source),
            bytes: bytes.filter(|_| root == source),
            snapshot: bytes.and(self.taken),
            has_second_copy: bytes.is_some() && self.has_second_copy,
            backup: exports.map(|export| export.taken).max(),
        }
    }
}
