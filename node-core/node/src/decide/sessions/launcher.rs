//! Task that starts and stops the stewards of sessions on this node.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_cluster_logic::{cluster_state::StatePart, sessions::Session};
use covey_os::task::reap;
use covey_raft::RaftGroup;
use tokio::{
    sync::watch,
    task::{AbortHandle, JoinSet},
    time::{Instant, sleep, timeout},
};

use super::{
    steward::{SessionContext, SessionServices, run_session},
    subject,
};
use crate::{
    base::{Base, stewardship::Stewardship},
    blob_transfer::Content,
    rpc::NodeRpc,
    serve::{gateway::Gateway, models::Models},
};

/// Interval between stewardship checks while sessions run.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Steward task of a session.
struct SessionJob {
    /// Revision of the last change of the session; an update wakes the task.
    step: watch::Sender<u64>,
    task: AbortHandle,
}

/// Starts the stewards of sessions.
pub(crate) fn start(base: &Base, rpc: NodeRpc, gateway: Gateway, models: Models, content: Content) {
    let services = SessionServices { rpc, gateway, models, content };
    base.supervise_with("session steward", services, |base, services| {
        follow(base.stewardship(StatePart::Sessions), services)
    });
}

/// Runs until the node stops.
async fn follow(stewardship: Stewardship, services: SessionServices) {
    let jobs = BTreeMap::new();
    let running = false;
    let mut follower = SessionFollower {
        stewardship,
        services,
        jobs,
        copied: BTreeSet::new(),
        tasks: JoinSet::new(),
        group: None,
        last_check: None,
        running,
    };
    loop {
        follower.update_stewards();
        let changed = follower.stewardship.changed();
        let is_node_running = if follower.running {
            timeout(CHECK_INTERVAL, changed).await.unwrap_or(true)
        } else {
            changed.await
        };
        if !is_node_running {
            return;
        }
    }
}

/// State of the task that starts and stops the stewards of sessions.
struct SessionFollower {
    stewardship: Stewardship,
    services: SessionServices,
    jobs: BTreeMap<u64, SessionJob>,
    /// Running sessions whose stored subject this node has begun to copy.
    copied: BTreeSet<u64>,
    /// Owner of the tasks in `jobs`, and of the copies.
    tasks: JoinSet<()>,
    group: Option<Arc<RaftGroup>>,
    /// Revision of the sessions at the last stewardship check, and the time of that check.
    last_check: Option<(u64, Instant)>,
    /// `true` while any session runs, whichever node is its steward.
    running: bool,
}

impl SessionFollower {
    /// Starts and stops stewards.
    fn update_stewards(&mut self) {
        reap(&mut self.tasks);
        let group = self.stewardship.group();
        if group.as_ref().map(Arc::as_ptr) != self.group.as_ref().map(Arc::as_ptr) {
            self.abort_all();
            (self.last_check, self.running) = (None, false);
            self.group = group;
        }
        let Some(group) = self.group.clone() else { return };
        let (revision, _) = group.read_local(|state| state.sessions().revision());
        let is_fresh = |(checked_revision, at): (u64, Instant)| {
            checked_revision == revision && at.elapsed() < CHECK_INTERVAL
        };
        if self.last_check.is_some_and(is_fresh) {
            return;
        }
        self.last_check = Some((revision, Instant::now()));
        let id_and_step = |session: &Session| (session.id, session.step);
        let (running, _): (BTreeMap<u64, u64>, _) =
            group.read_local(|state| state.sessions().iter_running().map(id_and_step).collect());
        self.jobs.retain(|id, job| {
            // The task of a finished session is woken too, and keeps running until it has notified
            // the participants.
            job.step.send_if_modified(|last_step| match running.get(id) {
                Some(step) => std::mem::replace(last_step, *step) != *step,
                None => std::mem::replace(last_step, revision) != revision,
            });
            let should_run = !running.contains_key(id)
                || self.stewardship.is_steward(&Session::steward_key(*id));
            if !should_run {
                job.task.abort();
            }
            should_run && !job.task.is_finished()
        });
        for (id, step) in &running {
            let is_steward = || self.stewardship.is_steward(&Session::steward_key(*id));
            if !self.jobs.contains_key(id) && is_steward() {
                let (sender, changes) = watch::channel(*step);
                let group = Arc::clone(&group);
                let context = SessionContext { group, services: self.services.clone(), id: *id };
                let task = self.tasks.spawn(run_session(context, changes));
                self.jobs.insert(*id, SessionJob { step: sender, task });
            }
        }
        self.running = !running.is_empty();
        self.copied.retain(|id| running.contains_key(id));
        self.copy_subjects(&group);
    }

    /// Copies the stored subjects of running sessions, since any worker may become their steward.
    fn copy_subjects(&mut self, group: &RaftGroup) {
        let stored = |session: &Session| {
            Some((session.id, session.plan.stored_subject?.content, session.by))
        };
        let (subjects, _): (Vec<_>, _) =
            group.read_local(|state| state.sessions().iter_running().filter_map(stored).collect());
        for (session, id, origin) in subjects {
            if self.services.rpc.may_call() && self.copied.insert(session) {
                self.tasks.spawn(subject::replicate(self.services.content.clone(), id, origin));
            }
        }
    }

    fn abort_all(&mut self) {
        for job in std::mem::take(&mut self.jobs).into_values() {
            job.task.abort();
        }
    }
}

/// Pauses before a retry.
pub(super) async fn pause() {
    sleep(Duration::from_millis(100)).await;
}
