//! Requests of a person about the work on the backup, which may run on another admin.

use std::time::Duration;

use covey_node::NodeHandle;
use covey_node_logic::{
    Command, Node,
    records::{BackupHistory, BackupWork},
};
use covey_os::clock;
use covey_restic::Progress;
use covey_types::{Name, backup::BackupView, event::EventKind};
use tokio::time::sleep;

use super::{
    BackupError, access, blocking, open_own, schedule,
    service::{self, CancelWorkQuery, StartWorkQuery, WorkProgressQuery, WorkStart},
};

/// Interval and number of the attempts that wait for gossip between two admins.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const MAX_POLLS: u32 = 100;

/// Returns the state of the backup.
pub(crate) async fn status(node: &NodeHandle) -> Result<BackupView, BackupError> {
    let defaults = schedule::default_options();
    let mut view = node.read(|node| node.backup_view(defaults)).await?;

    let Some(recorded) = &view.progress else {
        let schedule = node.read(service::read_schedule).await?;
        view.next_run = schedule.map(|schedule| schedule.next_backup(clock::wall()));
        return Ok(view);
    };

    if let Some(Some(mut progress)) = node.rpc().query(recorded.node, &WorkProgressQuery {}).await {
        progress.started = recorded.started;
        view.progress = Some(progress);
    }
    Ok(view)
}

/// Starts work. On return, [`status`] shows its progress or its result, and not an earlier result.
pub(crate) async fn start(node: &NodeHandle, work: BackupWork) -> Result<(), BackupError> {
    let config = node.read(Node::backup_config).await?.ok_or(BackupError::Off)?;
    let before = node.read(Node::backup_history).await?;

    // The record of running work outlasts a power cut, so its admin has the last word.
    if let Some(running) = before.running
        && node.rpc().query(running.node, &WorkProgressQuery {}).await != Some(None)
    {
        return Err(BackupError::Busy);
    }

    let admin = service::choose_admin(node).await?;
    let query = StartWorkQuery { work, version: config.version };
    let mut response = None;
    for _ in 0..MAX_POLLS {
        response = node.rpc().query(admin, &query).await;
        if response != Some(WorkStart::Outdated) {
            break;
        }
        sleep(POLL_INTERVAL).await;
    }

    if response == Some(WorkStart::Busy) {
        return Err(BackupError::Busy);
    }
    if response == Some(WorkStart::Started)
        && await_history(node, |history| history.starts != before.starts).await?
    {
        return Ok(());
    }
    Err(access::offline(node, admin).await)
}

/// Cancels the running work, if there is any, and waits a few seconds for its end.
pub(crate) async fn cancel(node: &NodeHandle) -> Result<(), BackupError> {
    let Some(running) = node.read(Node::backup_history).await?.running else {
        return Ok(());
    };
    if node.rpc().query(running.node, &CancelWorkQuery {}).await.is_none() {
        return Err(access::offline(node, running.node).await);
    }

    await_history(node, |history| history.running != Some(running)).await?;
    Ok(())
}

/// Deletes the backups of a removed agent, and returns their number. Fails afterwards if backups
/// by another cluster remain, because the person wants the files gone.
pub(crate) async fn forget(node: &NodeHandle, name: Name) -> Result<usize, BackupError> {
    let agent = name.clone();
    if node.read(move |node| node.spec(&agent).is_some()).await? {
        return Err(BackupError::Refused(format!(
            "{name} still exists. You can only delete the backups of an agent that you have removed"
        )));
    }
    if node.read(Node::backup_history).await?.running.is_some() {
        return Err(BackupError::Busy);
    }

    let config = node.read(Node::last_backup_config).await?.ok_or(BackupError::Off)?;
    let host = access::computer_name(node, node.id()).await?;
    let repository = open_own(node).await?;
    let listed = repository.clone();
    let mut others = blocking(move || listed.snapshots()).await?.snapshots;
    others.retain(|it| {
        it.labels.writer != config.writer && it.labels.agent.as_deref() == Some(name.as_str())
    });

    let agent = name.clone();
    let count = blocking(move || {
        repository.forget(&host, &config.writer, agent.as_str(), &Progress::default())
    })
    .await?;
    if count > 0 {
        let events = vec![EventKind::BackupsForgotten { name: name.clone() }];
        node.execute(Command::NoteSettings { events }).await?;
    }

    if !others.is_empty() {
        return Err(BackupError::Refused(format!(
            "backups of {name}: {count} deleted, {} left. Covey doesn't delete those from before a \
             restore, or from another cluster. To delete them with restic, see the guide \
             \"Restore from a backup\"",
            others.len()
        )));
    }
    if count == 0 {
        return Err(BackupError::Refused(format!(
            "this cluster has made no backups of {name}. To see the names, click \"Browse and \
             restore…\" on the Backup page, or run `covey backup ls`"
        )));
    }
    Ok(count)
}

/// Waits until the results on this node meet `condition`; returns `false` after a timeout.
async fn await_history(
    node: &NodeHandle,
    condition: impl Fn(&BackupHistory) -> bool + Send,
) -> Result<bool, BackupError> {
    for _ in 0..MAX_POLLS {
        let history = node.read(Node::backup_history).await?;
        if condition(&history) {
            return Ok(true);
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(false)
}
