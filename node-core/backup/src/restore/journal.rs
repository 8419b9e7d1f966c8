//! File in which a node records its restore, so that the restore outlasts a restart.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::Path,
};

use covey_node::NodeHandle;
use covey_node_logic::{Node, secrets::Envelope};
use covey_os::{entropy, volume};
use covey_types::{
    ContentId, Name, Wall,
    agent::DataSetId,
    backup::target::RecoveryCode,
    secret::{SecretName, SecretValue},
};
use serde::{Deserialize, Serialize};

use super::{destinations::PathMove, refused, view::PendingRestore};
use crate::{
    BackupError, blocking,
    manifest::{ClusterManifest, SavedReach, SavedSecret},
};

const FILE: &str = "restore.json";
/// Owner under which the content store keeps [`Activation::files`].
pub(super) const FILES_OWNER: &str = "restore";

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct RestoreJournal {
    /// Paths and volumes that a restore has begun to write, and that no agent uses yet. A complete
    /// one has the id of its snapshot.
    pub(super) written: BTreeMap<String, Option<String>>,
    /// Destinations of earlier restores, for a later stack that shares their folders.
    pub(super) moves: BTreeSet<PathMove>,
    /// Paths and volumes that rehearsals have left. Their files are old, whatever their size.
    pub(super) discarded: BTreeSet<String>,
    pub(super) pending: Option<UnconfirmedRestore>,
}

/// Restore that waits for its confirmation. Its parts are recorded before they are created.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct UnconfirmedRestore {
    pub(super) time: Wall,
    pub(super) agents: Vec<RestoredAgent>,
    /// Secrets that the cluster did not have, with their restored values encrypted for this node.
    pub(super) secrets: BTreeMap<SecretName, Envelope>,
    /// Encrypted [`Activation`] of a whole cluster.
    pub(super) activation: Option<Envelope>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct RestoredAgent {
    pub(super) name: Name,
    /// Data set, which tells the agent from a later one of its name.
    pub(super) set: DataSetId,
    pub(super) should_run: bool,
    #[serde(default)]
    pub(super) reach: SavedReach,
    /// Paths and volumes that the restore adds outside Covey's own folder.
    pub(super) paths: Vec<String>,
    /// Sources on this computer of the mounts without snapshots that the backup had.
    pub(super) live_mounts: BTreeSet<String>,
    /// Ids of the snapshots that have nothing but the restored files, by replica.
    pub(super) snapshots: BTreeMap<Name, String>,
}

/// Everything that a confirmation turns on besides the agents.
#[derive(Serialize, Deserialize)]
pub(super) struct Activation {
    pub(super) manifest: ClusterManifest,
    /// Restored files of schedules, by their former id.
    pub(super) files: BTreeMap<ContentId, ContentId>,
    /// Recovery code; `None` if the backup is this cluster's own.
    pub(super) code: Option<SecretValue>,
}

/// Returns `true` if the node with this folder has a restore to confirm.
pub(crate) fn is_pending(data_dir: &Path) -> bool {
    read(data_dir).is_ok_and(|journal| journal.pending.is_some())
}

/// Describes the restore that waits for its confirmation.
pub(crate) async fn pending(node: &NodeHandle) -> Result<Option<PendingRestore>, BackupError> {
    let Some(pending) = RestoreJournal::load(node).await?.pending else {
        return Ok(None);
    };

    let agents: Vec<Name> = pending.created(node).await?.into_iter().map(|it| it.name).collect();
    let created: BTreeSet<&Name> = agents.iter().collect();
    let missing = pending
        .agents
        .into_iter()
        .map(|it| it.name)
        .filter(|name| !created.contains(name))
        .collect();
    let is_whole_cluster = pending.activation.is_some();
    Ok(Some(PendingRestore { time: pending.time, agents, missing, is_whole_cluster }))
}

fn read(data_dir: &Path) -> Result<RestoreJournal, BackupError> {
    let path = data_dir.join(FILE);
    let journal = match fs::read(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return Ok(RestoreJournal::default());
        }
        result => result.and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)),
    };
    journal.map_err(|error| {
        refused(format!("Covey can't read {}: {error}; delete that file", path.display()))
    })
}

fn seal(node: &NodeHandle, bytes: &[u8]) -> Result<Envelope, BackupError> {
    let randomness = [entropy::bytes().map_err(refused)?, entropy::bytes().map_err(refused)?];
    Envelope::seal(randomness, node.id(), FILE.as_bytes(), bytes)
        .ok_or_else(|| refused("this computer has no valid key"))
}

impl RestoreJournal {
    pub(super) async fn load(node: &NodeHandle) -> Result<Self, BackupError> {
        let data_dir = node.data_dir().to_owned();
        blocking(move || read(&data_dir)).await
    }

    /// Records a file for a discard to name. The plan does not list generated files.
    pub(super) fn add_path(&mut self, agent: &Name, path: &str) {
        let mut agents = self.pending.iter_mut().flat_map(|pending| &mut pending.agents);
        if let Some(agent) = agents.find(|it| it.name == *agent)
            && !agent.paths.iter().any(|it| it == path)
        {
            agent.paths.push(path.to_owned());
        }
    }

    /// Updates the code with which the confirmation continues the backup, because rclone renews its
    /// login during a long restore.
    pub(super) async fn renew_login(
        &mut self,
        node: &NodeHandle,
        access: RecoveryCode,
    ) -> Result<(), BackupError> {
        let envelope = self.pending.as_mut().and_then(|pending| pending.activation.as_mut());
        let Some(envelope) = envelope.filter(|_| access.target.rclone_config.is_some()) else {
            return Ok(());
        };

        let mut activation = Activation::open(node, envelope.clone()).await?;
        let stored = activation
            .code
            .as_ref()
            .and_then(|code| code.reveal().parse::<RecoveryCode>().ok());
        if stored.is_none_or(|it| it == access || it.target.repository != access.target.repository)
        {
            return Ok(());
        }

        activation.code = Some(SecretValue::new(access.encode()).map_err(refused)?);
        *envelope = activation.seal(node)?;
        self.save(node).await
    }

    /// Writes the journal durably, and shows or hides the notice about it.
    pub(super) async fn save(&self, node: &NodeHandle) -> Result<(), BackupError> {
        let path = node.data_dir().join(FILE);
        let bytes = serde_json::to_vec(self).map_err(refused)?;
        blocking(move || volume::replace_private(&path, &bytes).map_err(refused)).await?;

        node.set_restore_pending(self.pending.is_some());
        Ok(())
    }
}

impl UnconfirmedRestore {
    /// Records those of `secrets` that the cluster lacks. Of two with one name, the first counts.
    pub(super) async fn record_secrets(
        &mut self,
        node: &NodeHandle,
        secrets: &[&SavedSecret],
    ) -> Result<(), BackupError> {
        let existing = node.read(Node::secrets).await?;
        for secret in secrets.iter().rev() {
            if existing.iter().all(|it| it.name != secret.name) {
                let envelope = seal(node, secret.value.reveal().as_bytes())?;
                self.secrets.insert(secret.name.clone(), envelope);
            }
        }
        Ok(())
    }

    /// Returns the recorded secrets that exist, but not with their restored values.
    pub(super) async fn edited_secrets(
        &self,
        node: &NodeHandle,
    ) -> Result<Vec<SecretName>, BackupError> {
        let recorded = self.secrets.clone();
        let edited = node.read(move |node| {
            let mut names = Vec::new();
            for secret in node.secrets() {
                let Some(envelope) = recorded.get(&secret.name) else {
                    continue;
                };
                let restored = node.open_envelope(envelope, FILE.as_bytes());
                let values = node.secret_values(&secret.name);
                if values
                    .is_none_or(|it| restored.as_deref() != Some(it.present.reveal().as_bytes()))
                {
                    names.push(secret.name);
                }
            }
            names
        });
        Ok(edited.await?)
    }

    /// Returns the agents that the restore has created, and that still exist.
    pub(super) async fn created(
        &self,
        node: &NodeHandle,
    ) -> Result<Vec<RestoredAgent>, BackupError> {
        let mut agents = self.agents.clone();
        let created = node.read(move |node| {
            agents.retain(|agent| {
                let instance = node.spec(&agent.name).and_then(|spec| spec.instances().next());
                instance.and_then(|name| node.data_set(&name)) == Some(agent.set)
            });
            agents
        });
        Ok(created.await?)
    }
}

impl Activation {
    /// Encrypts the activation for this node, in the same way as a secret.
    pub(super) fn seal(&self, node: &NodeHandle) -> Result<Envelope, BackupError> {
        seal(node, &serde_json::to_vec(self).map_err(refused)?)
    }

    pub(super) async fn open(node: &NodeHandle, envelope: Envelope) -> Result<Self, BackupError> {
        let text = node
            .read(move |node| node.open_envelope(&envelope, FILE.as_bytes()))
            .await?;
        text.and_then(|text| serde_json::from_slice(&text).ok())
            .ok_or_else(|| refused("the restored settings can't be read; restore everything again"))
    }
}
