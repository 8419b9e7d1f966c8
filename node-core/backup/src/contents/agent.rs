//! Snapshot of one agent or replica, with all that it needs to run in another cluster.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::Path,
    sync::Arc,
};

use covey_node::{
    NodeHandle,
    base::requests::AskError,
    operations::{
        data::state::{STATE_FILE, of_tree},
        stack_text,
    },
};
use covey_node_logic::Node;
use covey_os::clock;
use covey_restic::{Content, Labels, RepositoryError, Snapshot, SourceEntry, SourceKind, Writer};
use covey_types::{
    Name,
    agent::{
        AgentSpec, DataSetId, DataSnapshot, MountReason, Program, Project, Runtime,
        UnprotectedLocation,
    },
};

use super::{ContentsError, Draft, SavedSnapshot, images, primary, state};
use crate::{
    layout::{self, ImageVolumes},
    manifest::{AgentManifest, FORMAT},
    source::{LiveMount, SourceTree},
};

/// Backup of an agent, while its parts are gathered.
struct AgentBackup {
    manifest: AgentManifest,
    data_set: DataSetId,
    /// Snapshot of the data folder; `None` if the agent has no data, or if its folder is read live.
    data: Option<DataSnapshot>,
    /// Reason why `data` may be old.
    lag: Option<String>,
    /// `true` if `data` is only another member's copy.
    is_primary_absent: bool,
    draft: Draft,
    image_volumes: ImageVolumes,
    /// Sources of the mounts that were found.
    mounts: BTreeSet<String>,
}

/// Returns the agents and replicas that get snapshots of their own.
pub(crate) async fn instances(node: &NodeHandle) -> Result<Vec<Name>, AskError> {
    node.read(|node| {
        let specs = node.specs().filter(|spec| spec.has_files());
        specs.flat_map(|spec| spec.instances()).collect()
    })
    .await
}

/// Writes the snapshot of the agent or replica `name`. `live` are the sources of the mounts without
/// snapshots that a person has chosen. Starts again if the agent's computer is lost meanwhile.
pub(crate) async fn back_up_agent(
    node: &NodeHandle,
    writer: &Arc<Writer>,
    labels: Labels,
    name: &Name,
    live: &BTreeSet<String>,
) -> Result<SavedSnapshot, ContentsError> {
    let first_primary = primary::present(node, name).await?;
    let result = Box::pin(attempt(node, writer, labels.clone(), name, live)).await;

    let has_lost_source = matches!(
        result,
        Err(ContentsError::Source(_) | ContentsError::Repository(RepositoryError::Source { .. }))
    );
    if has_lost_source && primary::present(node, name).await? != first_primary {
        return Box::pin(attempt(node, writer, labels, name, live)).await;
    }
    result
}

async fn attempt(
    node: &NodeHandle,
    writer: &Arc<Writer>,
    labels: Labels,
    name: &Name,
    live: &BTreeSet<String>,
) -> Result<SavedSnapshot, ContentsError> {
    let failure = primary::take_snapshot(node, name).await?;
    let mut folder = None;
    if primary::needs_live_read(node, name, failure.as_ref()).await? {
        match Box::pin(LiveMount::open_data(node, writer, name)).await {
            Ok(opened) => folder = Some(opened),
            Err(error) => tracing::info!(agent = %name, %error, "data folder is unreadable"),
        }
    }

    // One read yields the specification, the secrets and the data, so that they fit each other.
    let (agent, chosen) = (name.clone(), live.clone());
    let (failure, is_live) = (failure.as_ref().map(ToString::to_string), folder.is_some());
    let mut backup = node
        .read(move |node| AgentBackup::read(node, &agent, &chosen, failure, is_live))
        .await??;
    let labels = Labels {
        agent: Some(name.to_string()),
        data_set: format!("{:016x}", backup.data_set.0),
        data_time_ms: backup.manifest.time.0,
        live: is_live,
        ..labels
    };
    // While its primary is present, an old snapshot may only have had no changes since.
    if let Some(reason) = backup.lag.take()
        && later_backup(&labels, writer.earlier_snapshots())
            .is_some_and(|later| later.live || backup.is_primary_absent)
    {
        return Err(ContentsError::NoNewerData { reason });
    }

    match folder {
        Some(folder) => Box::pin(backup.add_live_data(folder)).await,
        None if backup.manifest.agent.spec.handoff.state => {
            Box::pin(backup.add_state(node)).await?;
        }
        None => Box::pin(backup.add_data(node)).await?,
    }
    Box::pin(backup.add_program(node)).await;
    Box::pin(backup.add_text(node)).await?;
    Box::pin(backup.add_images(node)).await;
    Box::pin(backup.add_live_mounts(node, writer, live)).await;

    let AgentBackup { manifest, mut draft, image_volumes, mounts, .. } = *backup;
    draft.add_entries(layout::agent_files(&manifest, &image_volumes)?);
    let saved = draft
        .publish(writer, labels, manifest.gaps, manifest.left_out)
        .await?;
    Ok(SavedSnapshot { mounts, ..saved })
}

impl AgentBackup {
    /// Reads the state of an agent. `failure` is the reason why it has taken no fresh snapshot, and
    /// `is_live` is `true` if its folder is read instead.
    fn read(
        node: &Node,
        name: &Name,
        live: &BTreeSet<String>,
        failure: Option<String>,
        is_live: bool,
    ) -> Result<Box<Self>, ContentsError> {
        let (Some(spec), Some(data_set)) = (node.spec(name), node.data_set(name)) else {
            return Err(ContentsError::Removed);
        };

        let lag = node.data_lag(name).or(failure);
        let mut time = clock::wall();
        let mut gaps = Vec::new();
        let data = if is_live {
            None
        } else {
            newest_data(node, spec, name, lag.as_deref())?
        };
        match (&data, &lag) {
            (Some(data), Some(reason)) => {
                time = time.min(data.taken);
                gaps.push(format!("The data may be out of date: {reason}."));
            }
            (None, Some(reason)) if is_live => gaps.push(format!(
                "Its files were copied one by one, so a database among them may be inconsistent. \
                 That is because {reason}."
            )),
            _ => {}
        }
        let has_snapshot = data.is_some();

        let secrets = state::secrets(
            node,
            |secret| spec.secrets.contains(secret) || spec.runtime.pulls_with(secret),
            &mut gaps,
        );
        let manifest = AgentManifest {
            format: FORMAT,
            name: name.clone(),
            agent: state::agent(node, spec),
            time,
            data: None,
            program: None,
            live_mounts: BTreeMap::new(),
            images: BTreeMap::new(),
            sources: None,
            secrets,
            computers: state::computers(node),
            left_out: left_out(node, spec, name, live),
            gaps,
        };
        Ok(Box::new(Self {
            manifest,
            data_set,
            data,
            lag: lag.filter(|_| has_snapshot),
            is_primary_absent: node.present_primary(name).is_none(),
            draft: Draft::default(),
            image_volumes: ImageVolumes::new(),
            mounts: BTreeSet::new(),
        }))
    }

    async fn add_data(&mut self, node: &NodeHandle) -> io::Result<()> {
        let Some(data) = &self.data else { return Ok(()) };
        let tree = SourceTree::open(node, data.files.content).await?;
        self.draft.add_tree(&tree, layout::DATA);
        self.manifest.data = Some(layout::DATA.to_owned());

        let Runtime::Project(project) = &self.manifest.agent.spec.runtime else {
            return Ok(());
        };
        if let Some(record) = tree.read(Path::new(Project::VOLUME_RECORD)).await? {
            self.image_volumes = serde_json::from_slice(&record).unwrap_or_default();
        }

        // A mount that was added to a stopped stack enters the snapshots only at the next start.
        for source in project.mount_sources() {
            let (root, _) = project.data_root_of(source);
            let Some(path) = project.data_path(root) else { continue };
            if tree.contains(Path::new(&path)).await? {
                self.mounts.insert(source.to_owned());
            } else if has_files_at_home(project, source) {
                self.manifest.gaps.push(format!(
                    "{source} is missing, because it has no snapshot yet. Start the stack once."
                ));
            }
        }
        Ok(())
    }

    /// Adds the state as one file with all its changes, which is of use without Covey too.
    async fn add_state(&mut self, node: &NodeHandle) -> Result<(), ContentsError> {
        let Some(data) = &self.data else { return Ok(()) };
        let members = node.read(state::present_members).await?;
        let saved = of_tree(node, data.files.content, &members).await;
        let Some(saved) = saved.map_err(io::Error::other)? else {
            return Ok(());
        };

        self.draft.add_entries([SourceEntry {
            path: Path::new(layout::DATA).join(STATE_FILE),
            kind: SourceKind::File(Content::from_bytes(saved.0.to_vec())),
            metadata: layout::private_metadata(data.taken),
        }]);
        self.manifest.data = Some(layout::DATA.to_owned());
        Ok(())
    }

    /// Adds the data folder as it is now, which needs no room on its computer.
    async fn add_live_data(&mut self, folder: LiveMount) {
        if let Ok(record) = folder.read(Project::VOLUME_RECORD).await {
            self.image_volumes = serde_json::from_slice(&record).unwrap_or_default();
        }

        self.draft.add_live_data(folder);
        self.manifest.data = Some(layout::DATA.to_owned());
    }

    async fn add_program(&mut self, node: &NodeHandle) {
        let Runtime::Program(Program { tree: Some(tree), .. }) = self.manifest.agent.spec.runtime
        else {
            return;
        };

        match SourceTree::open(node, tree).await {
            Ok(tree) => {
                self.draft.add_tree(&tree, layout::PROGRAM);
                self.manifest.program = Some(layout::PROGRAM.to_owned());
            }
            Err(error) => self.manifest.gaps.push(format!("The program is missing: {error}.")),
        }
    }

    async fn add_text(&mut self, node: &NodeHandle) -> Result<(), AskError> {
        let manifest = &mut self.manifest;
        manifest.sources = stack_text::load(node, &manifest.agent.spec).await?;
        if manifest.sources.is_none() && manifest.agent.spec.document().is_some() {
            let gap = "The compose file is missing, because the computer that backs up can't read \
                       it. Share the stack's secrets with that computer, or apply the file again.";
            manifest.gaps.push(gap.to_owned());
        }
        Ok(())
    }

    async fn add_images(&mut self, node: &NodeHandle) {
        let AgentManifest { name, agent, images, gaps, left_out, time, .. } = &mut self.manifest;
        let Runtime::Project(project) = &agent.spec.runtime else {
            return;
        };

        for (service_name, service) in &project.services {
            let image = service.pinned_image();
            // Without a pin, only an engine can tell whether the image was built by hand.
            let is_unpinned = image.hash().is_none() && image.has_tag();
            let id = image
                .id
                .as_deref()
                .unwrap_or(service_name.as_str())
                .trim_start_matches("sha256:");
            let path = format!("{}/{id}.tar", layout::IMAGES);
            if !(is_unpinned || service.has_local_image()) || images.contains_key(&path) {
                continue;
            }

            match images::archive(node, name, agent, &image).await {
                Ok(content) => {
                    self.draft.add_entries([SourceEntry {
                        path: path.clone().into(),
                        kind: SourceKind::File(content),
                        metadata: layout::private_metadata(*time),
                    }]);
                    images.insert(path, image);
                }
                Err(error) if is_unpinned && error.kind() == io::ErrorKind::NotFound => {
                    left_out.push(format!(
                        "Not in the backup: the image {}. A restore needs it from a registry.",
                        image.name
                    ));
                }
                Err(error) => gaps.push(format!("The image {} is missing: {error}.", image.name)),
            }
        }
    }

    async fn add_live_mounts(
        &mut self,
        node: &NodeHandle,
        writer: &Arc<Writer>,
        live: &BTreeSet<String>,
    ) {
        // A choice outlasts an edit that drops its mount, or that gives the mount snapshots.
        let choices = self.manifest.agent.spec.backup_mount_choices();
        for source in live.intersection(&choices) {
            match LiveMount::open(node, writer, &self.manifest.name, source).await {
                Ok(mount) => {
                    let path = layout::live_path(source);
                    self.draft.add_live_mount(mount, &path);
                    self.manifest.live_mounts.insert(source.clone(), path);
                    self.mounts.insert(source.clone());
                }
                Err(error) => self.manifest.gaps.push(format!("{source} is missing: {error}.")),
            }
        }
    }
}

/// Returns the snapshot with which an agent would continue; `None` only if it has never had data.
///
/// Unreachable data is an error and not a gap, or `restic restore latest` would yield an empty agent.
fn newest_data(
    node: &Node,
    spec: &AgentSpec,
    name: &Name,
    lag: Option<&str>,
) -> Result<Option<DataSnapshot>, ContentsError> {
    if !spec.keeps_state() {
        return Ok(None);
    }

    let status = node.data_status(name).unwrap_or_default();
    if let Some(newest) = status.newest {
        if newest.snapshot.trial.is_some_and(|trial| node.may_undo(name, &trial)) {
            return Err(ContentsError::UnfinishedUpdate);
        }
        return Ok(Some(newest.snapshot));
    }

    let reason = match lag {
        Some(reason) => reason,
        None if status.primary.is_some() => "switch on the computer that ran it last",
        None if spec.home_of_data().is_some() => "start the stack once",
        None => return Ok(None),
    };
    Err(ContentsError::NoData { reason: reason.to_owned() })
}

/// Returns the agent's last snapshot, even a partial one, if it has later data than `copy`. Storing
/// that copy would make it the one that a restore takes.
fn later_backup<'a>(copy: &Labels, earlier: &'a [Snapshot]) -> Option<&'a Labels> {
    let last = earlier.iter().map(|snapshot| &snapshot.labels).rfind(|it| {
        it.writer == copy.writer && it.agent == copy.agent && it.data_set == copy.data_set
    });
    last.filter(|last| last.data_time_ms > copy.data_time_ms)
}

/// Returns `true` if a plan has found the files of a mount. A new volume has none.
fn has_files_at_home(project: &Project, source: &str) -> bool {
    project
        .mounts
        .get(source)
        .is_some_and(|record| record.reason != MountReason::Unexamined)
}

/// Returns sentences about the files of an agent that its backup is not meant to include.
fn left_out(node: &Node, spec: &AgentSpec, name: &Name, live: &BTreeSet<String>) -> Vec<String> {
    let mut sentences = Vec::new();
    let mut places = BTreeSet::from_iter(node.unprotected_places(spec, name));
    if let Runtime::Project(project) = &spec.runtime {
        // A new computer also needs the files that a stack only reads.
        places.extend(project.places_without_snapshots(|_| true));
        for source in live {
            places.remove(&UnprotectedLocation::Volume(project.engine_source(source).to_owned()));
        }
    }

    for source in live {
        places.remove(&UnprotectedLocation::Path(source.clone()));
    }
    sentences.extend(places.iter().map(|place| format!("Not in the backup: {place}.")));

    // An unused or unreplicated conflict has no write that a client saw confirmed.
    let conflicts = node.data_status(name).unwrap_or_default().conflicts;
    if conflicts.iter().any(|it| !it.is_unused && !it.is_unreplicated) {
        sentences.push(format!(
            "Not in the backup: the changes that were set aside in a conflict. See `covey data \
             ls {name}`."
        ));
    }
    sentences
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partial_snapshot_supersedes_an_older_copy_of_its_data() {
        let mut partial = Snapshot::default();
        partial.labels.data_time_ms = 5;
        let earlier = [partial];
        let copy = Labels { data_time_ms: 4, ..Labels::default() };
        let is_superseded = |copy: &Labels| later_backup(copy, &earlier).is_some();

        assert!(is_superseded(&copy));
        assert!(!is_superseded(&Labels { data_time_ms: 6, ..copy.clone() }));
        assert!(!is_superseded(&Labels { data_set: "other".to_owned(), ..copy }));
    }
}
