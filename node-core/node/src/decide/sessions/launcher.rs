//! Task that starts and stops the stewards of sessions on this node.
//!
//! Each running session is driven by one member, its *steward*, and the choice changes as members
//! come and go. This task follows the cluster state, keeps one `run_session` task for each session
//! whose steward is this node, and wakes that task when its session changes.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_cluster_logic::{cluster_state::StatePart, sessions::Session};
use covey_os::task::reap;
use covey_raft::RaftGroup;
use covey_types::{ContentId, NodeId};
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

/// Long subject of a running session, which is kept outside the Raft log.
struct SubjectSource {
    session: u64,
    content: ContentId,
    /// Node that stored the subject.
    origin: NodeId,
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
    let mut follower = SessionFollower {
        stewardship,
        services,
        jobs: BTreeMap::new(),
        copied: BTreeSet::new(),
        tasks: JoinSet::new(),
        group: None,
        last_check: None,
        has_running_sessions: false,
    };

    loop {
        follower.update_stewards();

        let changed = follower.stewardship.changed();
        let is_node_running = if follower.has_running_sessions {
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
    /// Steward tasks of this node, by the id of their session.
    jobs: BTreeMap<u64, SessionJob>,
    /// Running sessions whose stored subject this node has begun to copy.
    copied: BTreeSet<u64>,
    /// Owner of the tasks in `jobs`, and of the copies.
    tasks: JoinSet<()>,
    /// Raft group with which the tasks in `jobs` were started.
    group: Option<Arc<RaftGroup>>,
    /// Revision of the sessions at the last stewardship check, and the time of that check.
    last_check: Option<(u64, Instant)>,
    /// `true` while any session runs, whichever node is its steward.
    has_running_sessions: bool,
}

impl SessionFollower {
    /// Starts and stops stewards.
    fn update_stewards(&mut self) {
        reap(&mut self.tasks);

        let group = self.stewardship.group();
        if group.as_ref().map(Arc::as_ptr) != self.group.as_ref().map(Arc::as_ptr) {
            // The tasks would keep proposing to the former group.
            self.abort_all();
            self.last_check = None;
            self.has_running_sessions = false;
            self.group = group;
        }
        let Some(group) = self.group.clone() else { return };

        let (revision, _) = group.read_local(|state| state.sessions().revision());
        if let Some((checked_revision, checked_at)) = self.last_check
            && checked_revision == revision
            && checked_at.elapsed() < CHECK_INTERVAL
        {
            return;
        }
        self.last_check = Some((revision, Instant::now()));

        let (running, _): (BTreeMap<u64, u64>, _) = group.read_local(|state| {
            state.sessions().iter_running().map(|session| (session.id, session.step)).collect()
        });
        self.wake_or_stop_jobs(&running, revision);
        self.start_jobs(&group, &running);
        self.has_running_sessions = !running.is_empty();

        self.copied.retain(|id| running.contains_key(id));
        self.copy_subjects(&group);
    }

    /// Wakes the tasks whose session has changed, and aborts those whose session has another
    /// steward now. `running` maps each running session to the revision of its last change.
    fn wake_or_stop_jobs(&mut self, running: &BTreeMap<u64, u64>, revision: u64) {
        self.jobs.retain(|id, job| {
            // The task of a finished session is woken too, and keeps running until it has notified
            // the participants.
            let step = running.get(id).copied().unwrap_or(revision);
            job.step.send_if_modified(|last_step| std::mem::replace(last_step, step) != step);

            if running.contains_key(id) && !self.stewardship.is_steward(&Session::steward_key(*id))
            {
                tracing::debug!(session = *id, "this node is no longer the steward of a session");
                job.task.abort();
                return false;
            }

            !job.task.is_finished()
        });
    }

    /// Starts the missing tasks of the `running` sessions whose steward is this node.
    fn start_jobs(&mut self, group: &Arc<RaftGroup>, running: &BTreeMap<u64, u64>) {
        for (&id, &step) in running {
            if self.jobs.contains_key(&id)
                || !self.stewardship.is_steward(&Session::steward_key(id))
            {
                continue;
            }

            let (sender, changes) = watch::channel(step);
            let context =
                SessionContext { group: Arc::clone(group), services: self.services.clone(), id };
            let task = self.tasks.spawn(run_session(context, changes));
            self.jobs.insert(id, SessionJob { step: sender, task });
        }
    }

    /// Copies the stored subjects of running sessions, since any worker may become their steward.
    fn copy_subjects(&mut self, group: &RaftGroup) {
        let (subjects, _): (Vec<_>, _) = group.read_local(|state| {
            state.sessions().iter_running().filter_map(subject_source).collect()
        });

        for SubjectSource { session, content: id, origin } in subjects {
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

fn subject_source(session: &Session) -> Option<SubjectSource> {
    let stored = session.plan.stored_subject?;
    Some(SubjectSource { session: session.id, content: stored.content, origin: session.by })
}

/// Pauses before a retry.
pub(super) async fn pause() {
    sleep(Duration::from_millis(100)).await;
}
