//! Chooses the agents of a restore, and the snapshots from which their files come.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use covey_import::StackSources;
use covey_restic::{Reader, Snapshot};
use covey_types::{Name, NodeId, Wall, agent::AgentSpec};

use super::refused;
use crate::{
    BackupError,
    manifest::{AgentManifest, SavedAgent, SavedSecret},
    restore::browse::{read_manifest, runs::RunContents},
};

/// Note for an agent that had saved no state yet, or whose backup is from before states were saved.
const NO_STATE: &str = "This backup has no state of it, so it starts without one.";

/// Agent with everything that a restore needs of it.
pub(super) struct SelectedAgent {
    pub(super) saved: SavedAgent,
    pub(super) sources: Option<StackSources>,
    pub(super) secrets: Vec<SavedSecret>,
    /// Names of the former computers.
    pub(super) computers: BTreeMap<NodeId, String>,
    /// Former computer that the paths of the agent refer to.
    pub(super) home: Option<NodeId>,
    /// Snapshot of each replica; empty for an agent without files.
    pub(super) instances: Vec<SelectedInstance>,
    /// Mounts without snapshots that the backup has, by their source.
    pub(super) live_mounts: BTreeMap<String, SavedFiles>,
    pub(super) time: Wall,
    pub(super) notes: Vec<String>,
}

pub(super) struct SelectedInstance {
    pub(super) snapshot: Snapshot,
    pub(super) manifest: AgentManifest,
}

/// File or folder in a snapshot.
#[derive(Clone)]
pub(super) struct SavedFiles {
    pub(super) snapshot: Snapshot,
    pub(super) path: PathBuf,
}

/// Agents of a restore, each with its backup or with the reason why that is unusable.
pub(super) type Selection = BTreeMap<Name, Result<SelectedAgent, BackupError>>;

/// Reads the agents `names`, or else all that the cluster had. A replica stands for its agent.
pub(super) async fn select(
    reader: &Reader,
    contents: &RunContents,
    names: Option<&[Name]>,
) -> Result<Selection, BackupError> {
    let mut rows = contents.agents();
    for name in names.unwrap_or_default() {
        if !rows.iter().any(|row| is_instance_of(&row.name, name)) {
            return Err(refused(format!(
                "this backup has no agent {name}; `covey backup ls` lists the other backups"
            )));
        }
    }
    rows.retain(|row| match names {
        Some(names) => names.iter().any(|name| is_instance_of(&row.name, name)),
        None => !row.is_removed,
    });
    // A replica that was removed must not stand for the agent that still exists.
    rows.sort_by_key(|row| (row.is_removed, std::cmp::Reverse(row.time)));

    let mut listed = BTreeMap::new();
    for saved in contents.saved_agents() {
        listed.extend(saved.spec.instances().map(|name| (name, saved)));
    }

    let mut selection = Selection::new();
    let mut covered = BTreeSet::new();
    for row in rows {
        if covered.contains(&row.name) {
            continue;
        }

        let saved = listed.get(&row.name).copied();
        let result = match saved {
            Some(saved) if !contents.has_files_of(&saved.spec) => {
                Ok(without_files(contents, saved))
            }
            _ => Box::pin(with_files(reader, contents, &row.name, saved)).await,
        };
        let spec = result
            .as_ref()
            .ok()
            .map(|agent| &agent.saved)
            .or(saved)
            .map(|it| &it.spec);
        covered.extend(spec.into_iter().flat_map(AgentSpec::instances));
        selection
            .entry(spec.map_or(row.name, |spec| spec.name.clone()))
            .or_insert(result);
    }
    Ok(selection)
}

fn is_instance_of(instance: &Name, agent: &Name) -> bool {
    let replica = instance.as_str().rsplit_once('.');
    instance == agent
        || replica
            .is_some_and(|(name, number)| name == agent.as_str() && number.parse::<u32>().is_ok())
}

fn without_files(contents: &RunContents, saved: &SavedAgent) -> SelectedAgent {
    let cluster = contents.cluster.as_ref().map(|(_, manifest)| manifest);
    let secrets = cluster.into_iter().flat_map(|manifest| &manifest.secrets);
    SelectedAgent {
        saved: saved.clone(),
        sources: None,
        secrets: secrets
            .filter(|it| saved.spec.secrets.contains(&it.name))
            .cloned()
            .collect(),
        computers: cluster.map(|manifest| manifest.computers.clone()).unwrap_or_default(),
        home: saved.pin,
        instances: Vec::new(),
        live_mounts: BTreeMap::new(),
        time: contents.run.time,
        notes: Vec::from_iter(saved.spec.handoff.state.then(|| NO_STATE.to_owned())),
    }
}

/// Reads the agent of the replica `name`. `listed` is its entry in the cluster's snapshot.
async fn with_files(
    reader: &Reader,
    contents: &RunContents,
    name: &Name,
    listed: Option<&SavedAgent>,
) -> Result<SelectedAgent, BackupError> {
    // The specification comes from the same snapshot as the data, because a later version of a
    // program may not understand older files.
    let SelectedInstance { snapshot, manifest } = read_instance(reader, contents, name).await?;
    let mut saved = manifest.agent.clone();
    saved.spec.check().map_err(refused)?;
    saved.should_run = listed.map_or(saved.should_run, |listed| listed.should_run);
    saved.reach = listed.map_or(saved.reach, |listed| listed.reach);

    let mut instances = Vec::new();
    let mut notes = BTreeSet::new();
    for name in saved.spec.instances().collect::<Vec<_>>() {
        let instance = read_instance(reader, contents, &name).await?;
        if listed.is_some() || !contents.is_whole(&instance.snapshot) {
            notes.extend(contents.warning(&instance.snapshot));
        }
        notes.extend(
            instance
                .manifest
                .gaps
                .iter()
                .chain(&instance.manifest.left_out)
                .cloned(),
        );
        if saved.spec.handoff.state && instance.manifest.data.is_none() {
            notes.insert(NO_STATE.to_owned());
        }
        instances.push(instance);
    }

    // A disk that was missing last night does not cost the files that earlier nights have saved.
    let mut live_mounts = live_mounts_of(&snapshot, &manifest);
    let choices = saved.spec.backup_mount_choices();
    if let Some(complete) = contents.last_complete(&snapshot).filter(|it| it.id != snapshot.id)
        && let Ok(earlier) = read_manifest(reader, complete).await
    {
        for (source, files) in live_mounts_of(complete, &earlier) {
            if choices.contains(&source) && !live_mounts.contains_key(&source) {
                notes.insert(format!("{source} comes from the last complete backup."));
                live_mounts.insert(source, files);
            }
        }
    }

    Ok(SelectedAgent {
        home: saved
            .spec
            .compose_project()
            .and_then(|project| project.home)
            .or(saved.pin),
        time: instances
            .iter()
            .map(|it| it.manifest.time)
            .min()
            .unwrap_or(manifest.time),
        saved,
        sources: manifest.sources,
        secrets: manifest.secrets,
        computers: manifest.computers,
        instances,
        live_mounts,
        notes: notes.into_iter().collect(),
    })
}

/// Reads the newest snapshot of a replica, or the last complete one if the newest lacks its data.
async fn read_instance(
    reader: &Reader,
    contents: &RunContents,
    name: &Name,
) -> Result<SelectedInstance, BackupError> {
    let newest = contents.newest(name);
    for snapshot in [newest, newest.and_then(|newest| contents.last_complete(newest))] {
        let Some(snapshot) = snapshot else { continue };

        let manifest: AgentManifest = read_manifest(reader, snapshot).await?;
        let lacks_data = manifest.agent.spec.data.is_some() && manifest.data.is_none();
        if snapshot.labels.complete || !lacks_data {
            return Ok(SelectedInstance { snapshot: snapshot.clone(), manifest });
        }
    }
    Err(refused(format!(
        "this backup doesn't have the files of {name}, which would start empty; choose another backup"
    )))
}

fn live_mounts_of(snapshot: &Snapshot, manifest: &AgentManifest) -> BTreeMap<String, SavedFiles> {
    let mounts = manifest.live_mounts.clone().into_iter();
    mounts
        .map(|(source, path)| {
            (source, SavedFiles { snapshot: snapshot.clone(), path: path.into() })
        })
        .collect()
}

/// Sorts agents so that each one follows those that it needs.
pub(super) fn in_start_order(mut agents: Vec<SelectedAgent>) -> Vec<SelectedAgent> {
    let mut ordered: Vec<SelectedAgent> = agents
        .extract_if(.., |it| {
            it.saved.spec.depends_on.is_empty() && it.saved.spec.compose_project().is_none()
        })
        .collect();

    while !agents.is_empty() {
        let ready = agents.iter().position(|agent| {
            !agents.iter().any(|other| needs(&agent.saved.spec, &other.saved.spec))
        });
        // Stacks may join each other's networks, so a cycle is possible.
        ordered.push(agents.remove(ready.unwrap_or(0)));
    }
    ordered
}

fn needs(spec: &AgentSpec, other: &AgentSpec) -> bool {
    if let (Some(user), Some(provider)) = (spec.compose_project(), other.compose_project())
        && spec.name != other.name
        && (user.needs_neighbour() || !user.external_network_names().is_empty())
        && provider.shared_with(user).is_some()
    {
        return true;
    }
    spec.depends_on.iter().any(|dependency| dependency.on == other.name)
}
