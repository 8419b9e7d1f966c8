//! Background task that starts the backups and checks of this node.
//!
//! Every admin evaluates the schedule, and acts only if the choice of the admin falls on itself.
//! Two admins that cannot see each other may both act, which the repository's locks make safe.

use std::{sync::Arc, time::Duration};

use covey_node::{
    NodeHandle,
    base::{Base, ticks::Ticks},
    handle::WeakNodeHandle,
    rpc::PeerQuery,
};
use covey_node_logic::{
    Node,
    node::BackupCommand,
    records::{BackupReport, BackupWork},
};
use covey_os::clock;
use covey_types::{
    NodeId,
    backup::{BackupOutcome, BackupProgress},
    certificate::Role,
};
use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, mpsc, oneshot};

use super::{
    BackupError, access,
    activity::ActivitySlot,
    own_backup::OwnBackup,
    remote, run,
    schedule::{self, BackupSchedule},
};

/// Interval at which the schedule is evaluated, during a wake-up of the event loop. One long timer
/// would miss a sleep of the computer, a change of its clock, and the return of a disk.
const TICK: Duration = Duration::from_secs(10);

/// Asks an admin to start work with the configuration of `version`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StartWorkQuery {
    pub(super) work: BackupWork,
    pub(super) version: u64,
}

/// Response to a [`StartWorkQuery`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum WorkStart {
    Started,
    Busy,
    /// The configuration has not reached the admin yet.
    Outdated,
}

impl PeerQuery for StartWorkQuery {
    const NAME: &'static str = "backup_start";
    const ROLE: Role = Role::Admin;
    const TIMEOUT: Duration = Duration::from_secs(30);
    type Response = WorkStart;
}

/// Asks an admin to cancel its work.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CancelWorkQuery {}

impl PeerQuery for CancelWorkQuery {
    const NAME: &'static str = "backup_cancel";
    const ROLE: Role = Role::Admin;
    const TIMEOUT: Duration = Duration::from_secs(5);
    type Response = ();
}

/// Asks an admin for the progress of its work.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct WorkProgressQuery {}

impl PeerQuery for WorkProgressQuery {
    const NAME: &'static str = "backup_progress";
    const ROLE: Role = Role::Observer;
    const TIMEOUT: Duration = Duration::from_secs(2);
    type Response = Option<BackupProgress>;
}

/// Query on its way to the task, which alone has a handle of the node.
struct WorkOrder {
    query: StartWorkQuery,
    reply: oneshot::Sender<WorkStart>,
}

#[derive(Clone)]
struct BackupService {
    node: WeakNodeHandle,
    slot: ActivitySlot,
    orders: Arc<Mutex<mpsc::Receiver<WorkOrder>>>,
}

/// Starts the schedule, and answers the requests of members.
pub(crate) fn start(base: &Base, node: &NodeHandle) {
    let rpc = node.rpc();
    remote::start(base, rpc);
    super::source::start(base, node);

    // Senders wait while the queue is full.
    let (sender, orders) = mpsc::channel(1);
    rpc.register(move |_, query: StartWorkQuery| {
        let sender = sender.clone();
        async move {
            let (reply, response) = oneshot::channel();
            sender.send(WorkOrder { query, reply }).await.ok()?;
            response.await.ok()
        }
    });

    let slot = ActivitySlot::default();
    let cancelled_slot = slot.clone();
    rpc.register(move |_, _: CancelWorkQuery| {
        if let Some(activity) = cancelled_slot.current() {
            activity.cancel();
        }
        async { Some(()) }
    });

    let watched_slot = slot.clone();
    rpc.register(move |_, _: WorkProgressQuery| {
        let progress = watched_slot.current().map(|activity| activity.view());
        async { Some(progress) }
    });

    let service =
        BackupService { node: node.downgrade(), slot, orders: Arc::new(Mutex::new(orders)) };
    base.supervise_with("backup", service, follow);
}

async fn follow(base: Base, service: BackupService) {
    let mut ticks = Ticks::new(TICK, &base.inputs);
    let mut orders = service.orders.lock_owned().await;

    loop {
        let order = tokio::select! {
            Some(order) = orders.recv() => Some(order),
            is_running = ticks.next() => if is_running { None } else { return },
        };
        let Some(node) = service.node.upgrade() else { return };

        if let Some(WorkOrder { query, reply }) = order {
            let _ = reply.send(begin(&node, &service.slot, query).await);
        } else if let Err(error) = on_tick(&node, &service.slot).await {
            tracing::debug!(%error, "scheduled backup cannot start");
        }
    }
}

/// Starts the work that is due, and ends work that has lost its purpose.
async fn on_tick(node: &NodeHandle, slot: &ActivitySlot) -> Result<(), BackupError> {
    if let Some(activity) = slot.current() {
        let config = node
            .read(|node| node.backup_access().and_then(|_| node.backup_config()))
            .await?;
        if config.is_none_or(|config| config.writer != activity.writer) {
            activity.cancel();
        }
        return Ok(());
    }

    let schedule = node.read(|node| read_schedule(node).filter(|_| node.may_schedule_backups()));
    let Some(mut schedule) = schedule.await? else {
        return Ok(());
    };

    // The slot is empty, so this work has ended with an earlier process or in a panic.
    if schedule
        .history
        .running
        .is_some_and(|running| running.node == node.id())
    {
        return Ok(access::execute(node, BackupCommand::End(BackupReport::interrupted())).await?);
    }

    if schedule
        .history
        .failure
        .as_ref()
        .is_some_and(|failure| failure.lacks_folder)
    {
        schedule.is_cause_gone = access::find_folder(node).await?.is_some();
    }
    if let Some(work) = schedule.due(clock::wall())
        && choose_admin(node).await? == node.id()
    {
        begin(node, slot, StartWorkQuery { work, version: schedule.version }).await;
    }
    Ok(())
}

/// Returns the inputs of the schedule; `None` while backups are off.
pub(super) fn read_schedule(node: &Node) -> Option<BackupSchedule> {
    let version = node.backup_config()?.version;
    let calendar = schedule::calendar(&node.backup_options()?).ok()?;
    let history = node.backup_history();

    let is_cause_gone = history.failure.as_ref().is_some_and(|failure| {
        node.members()
            .any(|(member, _, state)| state.is_present() && failure.absent.contains(&member))
    });
    Some(BackupSchedule { calendar, version, history, is_cause_gone })
}

/// Returns the admin that should do the next work.
pub(super) async fn choose_admin(node: &NodeHandle) -> Result<NodeId, BackupError> {
    let config = node.read(Node::backup_config).await?.ok_or(BackupError::Off)?;
    if config.folder_hash.is_some() {
        return access::folder_admin(node).await;
    }

    // After a failure the admins take turns, because only one of them may lack rclone or a route.
    let history = node.read(Node::backup_history).await?;
    let failure = history
        .failure
        .filter(|failure| failure.latest.outcome == BackupOutcome::Failed);
    let turn = failure.map_or(0, |failure| failure.count as usize);

    let admins = node.read(Node::backup_admins).await?;
    admins.into_iter().cycle().nth(turn).ok_or(BackupError::NoAccess)
}

/// Records the start of work, and runs it in the background.
async fn begin(node: &NodeHandle, slot: &ActivitySlot, query: StartWorkQuery) -> WorkStart {
    let own = node
        .read(|node| node.backup_config().and_then(|_| OwnBackup::of(node).ok()))
        .await;
    let Some(own) = own.ok().flatten().filter(|own| own.config.version == query.version) else {
        return WorkStart::Outdated;
    };
    let Some(claim) = slot.claim(node.id(), own.config.writer.clone()).await else {
        return WorkStart::Busy;
    };

    run::record(node, BackupCommand::Begin(query.work)).await;
    node.tasks()
        .spawn(Box::pin(run::run(node.clone(), own, query.work, claim)));
    WorkStart::Started
}

#[cfg(test)]
mod tests {
    use super::*;
    use covey_harness::corpus::check_query;

    #[test]
    fn start_query_keeps_its_encoding() {
        check_query::<StartWorkQuery>();
    }

    #[test]
    fn cancel_query_keeps_its_encoding() {
        check_query::<CancelWorkQuery>();
    }

    #[test]
    fn progress_query_keeps_its_encoding() {
        check_query::<WorkProgressQuery>();
    }
}
