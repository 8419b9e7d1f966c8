//! Opens a backup for reading, and lists what it has. Nothing here writes to the repository.

pub(crate) mod files;
pub(super) mod runs;

use std::{
    collections::BTreeSet,
    path::Path,
    sync::{Arc, Weak, atomic::AtomicBool},
    time::Duration,
};

use covey_node::NodeHandle;
use covey_restic::{
    Reader, Repository, RepositoryError, Snapshot,
    storage::{self, Patience, StorageError},
};
use covey_types::{
    backup::target::{BackupTarget, RecoveryCode, RepositoryAddress},
    secret::SecretValue,
};
use serde::de::DeserializeOwned;
use tokio::{
    sync::{Mutex, watch},
    time::sleep,
};

use self::runs::RunContents;
use crate::{
    BackupError,
    access::open_target,
    blocking, layout, manifest, open_own, own_access, own_storage,
    restore::{
        random_id, refused,
        view::{OpenedBackup, StoredRun},
    },
};

/// Time for which the index of a repository stays in memory while a person browses.
const INDEX_TIME: Duration = Duration::from_mins(5);

/// Repository with the snapshots that it had when it was opened.
pub(crate) struct ReadableBackup {
    pub(crate) view: OpenedBackup,
    /// `None` for the backup of this cluster.
    access: Option<EnteredAccess>,
    repository: Repository,
    snapshots: Vec<Snapshot>,
    /// Number of snapshot files that cannot be read.
    damaged: usize,
    /// Ids of the snapshots that a check has found to lack data.
    affected: BTreeSet<String>,
    reader: Mutex<Weak<Reader>>,
}

/// Access that a person has entered, with the login that its storage has renewed since.
struct EnteredAccess {
    target: watch::Sender<BackupTarget>,
    password: SecretValue,
}

/// Combines what a person has entered; `None` stands for the backup of this cluster.
pub(crate) async fn access_from(
    recovery: Option<SecretValue>,
    target: Option<BackupTarget>,
    password: Option<SecretValue>,
) -> Result<Option<RecoveryCode>, BackupError> {
    let code = recovery.map(|text| text.reveal().parse::<RecoveryCode>());
    let code = code.transpose().map_err(refused)?;
    let target = target.or(code.as_ref().map(|code| code.target.clone()));
    let password = password.or(code.map(|code| code.password));

    match (target, password) {
        (None, None) => Ok(None),
        (Some(target), Some(password)) => {
            let target = blocking(move || storage::complete(&target)).await?;
            Ok(Some(RecoveryCode { target, password }))
        }
        _ => Err(refused("give the recovery sheet, or both the repository and its password")),
    }
}

impl ReadableBackup {
    /// Opens the repository of `access`, or the backup of this cluster.
    pub(crate) async fn open(
        node: &NodeHandle,
        access: Option<RecoveryCode>,
    ) -> Result<Self, BackupError> {
        let location = match &access {
            Some(code) => code.target.repository.to_string(),
            None => own_access(node).await?.target.repository.to_string(),
        };
        let access = access.map(|code| EnteredAccess {
            target: watch::Sender::new(code.target),
            password: code.password,
        });
        let repository = match &access {
            Some(access) => open_with(node, access).await?,
            None => open_own(node).await?,
        };

        let listed = repository.clone();
        let list = blocking(move || listed.snapshots()).await?;
        if list.snapshots.is_empty() && !list.damaged.is_empty() {
            return Err(refused(format!(
                "all backups in {location} are damaged or unreadable. Check the disk and the \
                 permissions there, or use another copy of the folder"
            )));
        }

        let config = node.read(covey_node_logic::Node::backup_config).await?;
        let own_writer = config
            .filter(|_| access.is_none())
            .map(|config| config.writer.clone());

        let history = node.read(covey_node_logic::Node::backup_history).await?;
        let mut runs = runs::list(&list.snapshots, own_writer.as_deref());
        let mut affected = BTreeSet::new();
        for snapshot in list.snapshots.iter().filter(|it| history.is_damaged(&it.id)) {
            affected.insert(snapshot.id.clone());
            for run in &mut runs {
                run.is_damaged |= run.id == snapshot.labels.run;
            }
        }

        let view = OpenedBackup { backup: random_id()?, location, runs };
        let damaged = list.damaged.len();
        Ok(Self {
            view,
            access,
            repository,
            snapshots: list.snapshots,
            damaged,
            affected,
            reader: Mutex::default(),
        })
    }

    /// Returns the code that opens the backup now; `None` for the backup of this cluster.
    pub(super) fn access(&self) -> Option<RecoveryCode> {
        let EnteredAccess { target, password } = self.access.as_ref()?;
        Some(RecoveryCode { target: target.borrow().clone(), password: password.clone() })
    }

    /// Returns a reader for a person who waits, which gives up soon if the target does not answer.
    pub(super) async fn reader(&self, node: &NodeHandle) -> Result<Reader, BackupError> {
        let mut cached = self.reader.lock().await;
        if let Some(reader) = cached.upgrade() {
            return Ok(Reader::clone(&reader));
        }

        let repository = self.repository.clone();
        let reader = blocking(move || repository.reader()).await?;
        let kept = Arc::new(reader.clone());
        *cached = Arc::downgrade(&kept);
        node.tasks().spawn(async move {
            sleep(INDEX_TIME).await;
            drop(kept);
        });
        Ok(reader)
    }

    /// Returns a reader for a long transfer, which outlasts a short outage of the network.
    pub(super) async fn patient_reader(
        &self,
        node: &NodeHandle,
        cancelled: Arc<AtomicBool>,
    ) -> Result<Reader, BackupError> {
        let storage = match &self.access {
            Some(access) => {
                open_target(node, access.target.clone(), Patience::Background, cancelled).await?
            }
            None => own_storage(node, Patience::Background, cancelled).await?,
        };

        let key = self.repository.key();
        blocking(move || Repository::open_with_key(storage, &key)?.reader()).await
    }

    /// Returns the state of the cluster as of the run whose id begins with `run`, or the newest.
    pub(crate) async fn contents(
        &self,
        node: &NodeHandle,
        run: Option<&str>,
    ) -> Result<RunContents, BackupError> {
        let run = self.find_run(run)?;
        let history = runs::history(&self.snapshots, &run);
        let reader = self.reader(node).await?;

        let mut notes = Vec::new();
        if self.damaged > 0 {
            notes.push("Some backups are damaged and not listed, so check the dates.".to_owned());
        }
        if self.view.runs.iter().any(|other| other.writer != run.writer) {
            notes.push(
                "This storage also has backups of another cluster, or from before a restore. If \
                 you miss an agent, choose one of those backups."
                    .to_owned(),
            );
        }

        // A damaged snapshot of the cluster must not keep the agents from being restored.
        let mut cluster = None;
        let mut errors = Vec::new();
        if let Some(snapshot) = history.iter().find(|snapshot| snapshot.labels.agent.is_none()) {
            match read_manifest(&reader, snapshot).await {
                Ok(manifest) => cluster = Some((snapshot.clone(), manifest)),
                Err(error) => errors.push(format!(
                    "The schedules, the settings and the agents without files can't be read: \
                     {error}. Restore an earlier backup afterwards to add them."
                )),
            }
        } else {
            errors.push("This backup was interrupted, so it has only some agents, and no schedules or settings.".to_owned());
        }

        Ok(RunContents { run, history, affected: self.affected.clone(), cluster, notes, errors })
    }

    fn find_run(&self, id: Option<&str>) -> Result<StoredRun, BackupError> {
        let mut runs = self
            .view
            .runs
            .iter()
            .filter(|run| id.is_none_or(|id| run.id.starts_with(id)));
        match (runs.next(), id) {
            (None, None) => {
                Err(refused(format!("{} has no backup by Covey yet", self.view.location)))
            }
            (Some(run), _) if id.is_none() || runs.next().is_none() => Ok(run.clone()),
            _ => {
                Err(refused("this isn't the id of one backup; choose an id from `covey backup ls`"))
            }
        }
    }

    /// Returns the snapshot of an agent.
    fn snapshot(&self, id: &str) -> Result<Snapshot, BackupError> {
        let found = self
            .snapshots
            .iter()
            .find(|it| it.id == id && it.labels.agent.is_some());
        found
            .cloned()
            .ok_or_else(|| refused("the backup has no such snapshot; open it again"))
    }
}

async fn open_with(node: &NodeHandle, access: &EnteredAccess) -> Result<Repository, BackupError> {
    let storage =
        open_target(node, access.target.clone(), Patience::Interactive, Arc::default()).await?;
    let password = access.password.clone();
    let any_id = None;

    let opened = blocking(move || Repository::open(storage, password.reveal(), any_id)).await;
    opened.map_err(|error| advise(error, &access.target.borrow().repository))
}

/// Words an error for a person who has only the recovery sheet.
fn advise(error: BackupError, address: &RepositoryAddress) -> BackupError {
    let BackupError::Repository(cause) = &error else {
        return error;
    };

    match (cause, address) {
        (RepositoryError::NoRepository, _) => refused(format!(
            "there is no backup at {address}. Check that the storage is connected. If the backup \
             has moved, choose the folder that contains `config`, `data` and `keys`"
        )),
        (
            RepositoryError::Storage(StorageError::LoginRefused(_)),
            RepositoryAddress::Rclone(rclone),
        ) => refused(format!(
            "the backup's storage refused the login, which may have expired. Sign in again: run \
             `rclone config` on this computer, and create the remote \"{}\". Then choose \"Type \
             from paper\", and enter only the repository and the password from your sheet, or run \
             `covey backup restore --from \"{address}\"`",
            rclone.remote
        )),
        _ => error,
    }
}

/// Reads the manifest of an agent's snapshot, or of the cluster's.
pub(super) async fn read_manifest<T: DeserializeOwned>(
    reader: &Reader,
    snapshot: &Snapshot,
) -> Result<T, BackupError> {
    let (reader, snapshot) = (reader.clone(), snapshot.clone());
    let bytes = blocking(move || reader.read(&snapshot, Path::new(layout::MANIFEST))).await?;
    manifest::decode(&bytes).map_err(refused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expired_login_of_a_sheet_names_the_way_without_it() {
        let error = StorageError::LoginRefused(String::new()).into();
        let text = advise(error, &"rclone:drive:covey".parse().unwrap()).to_string();

        assert!(text.contains("rclone config") && text.contains("--from \"rclone:drive:covey\""));
    }
}
