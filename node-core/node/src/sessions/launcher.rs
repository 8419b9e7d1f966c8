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
    gateway::Gateway,
    rpc::NodeRpc,
};

/// Interval between stewardship checks while sessions run.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Steward task of a session.
struct StewardTask {
    /// Revision of the last change of the session; an update wakes the task.
    step: watch::Sender<u64>,
    task: AbortHandle,
}

/// Where to fetch a session's subject, the text under discussion, if it is too long for the log.
struct SubjectSource {
    session: u64,
    content: ContentId,
    /// Node that stored the subject.
    origin: NodeId,
}

/// Starts the stewards of sessions.
pub(crate) fn start(base: &Base, rpc: NodeRpc, gateway: Gateway, content: Content) {
    let services = SessionServices { rpc, gateway, content };
    base.supervise_with("session steward", services, |base, services| {
        follow(base.stewardship(StatePart::Sessions), services)
    });
}

/// Runs until the node stops.
async fn follow(stewardship: Stewardship, services: SessionServices) {
    let mut follower = SessionFollower {
        stewardship,
        services,
        stewards: BTreeMap::new(),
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
            // A timeout only means that it is time for the next check.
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
    stewards: BTreeMap<u64, StewardTask>,
    /// Running sessions whose stored subject this node has begun to copy.
    copied: BTreeSet<u64>,
    /// Owner of the steward tasks, and of the tasks that copy subjects.
    tasks: JoinSet<()>,
    /// Raft group with which the tasks in `stewards` were started.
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
            // The Raft group was replaced, for example by a forced recovery. The tasks would keep
            // proposing to the old group, so stop them, and forget what we read from it.
            self.abort_all();
            self.last_check = None;
            self.has_running_sessions = false;
            self.group = group;
        }
        let Some(group) = self.group.clone() else { return };

        // Skip the check if no session has changed and the last check was only a moment ago.
        let (revision, _) = group.read_local(|state| state.sessions().revision());
        if let Some((checked_revision, checked_at)) = self.last_check
            && checked_revision == revision
            && checked_at.elapsed() < CHECK_INTERVAL
        {
            return;
        }
        self.last_check = Some((revision, Instant::now()));

        let (running, _): (BTreeMap<u64, u64>, _) = group.read_local(|state| {
            state
                .sessions()
                .iter_running()
                .map(|session| (session.id, session.step))
                .collect()
        });
        self.wake_or_stop_stewards(&running, revision);
        self.start_stewards(&group, &running);
        self.has_running_sessions = !running.is_empty();

        self.copied.retain(|id| running.contains_key(id));
        self.copy_subjects(&group);
    }

    /// Wakes the tasks whose session has changed, and aborts those whose session has another
    /// steward now. `running` maps each running session to the revision of its last change.
    fn wake_or_stop_stewards(&mut self, running: &BTreeMap<u64, u64>, revision: u64) {
        self.stewards.retain(|id, steward| {
            // A session that has ended is not in `running`. Its task still has to notify the
            // participants, so wake it with the current revision instead of aborting it.
            let step = running.get(id).copied().unwrap_or(revision);
            steward
                .step
                .send_if_modified(|last_step| std::mem::replace(last_step, step) != step);

            if running.contains_key(id) && !self.stewardship.is_steward(&Session::steward_key(*id))
            {
                tracing::debug!(session = *id, "this node is no longer the steward of a session");
                steward.task.abort();
                return false;
            }

            !steward.task.is_finished()
        });
    }

    /// Starts the missing tasks of the `running` sessions whose steward is this node.
    fn start_stewards(&mut self, group: &Arc<RaftGroup>, running: &BTreeMap<u64, u64>) {
        for (&id, &step) in running {
            if self.stewards.contains_key(&id)
                || !self.stewardship.is_steward(&Session::steward_key(id))
            {
                continue;
            }

            let (sender, changes) = watch::channel(step);
            let context =
                SessionContext { group: Arc::clone(group), services: self.services.clone(), id };
            let task = self.tasks.spawn(run_session(context, changes));
            self.stewards.insert(id, StewardTask { step: sender, task });
        }
    }

    /// Fetches the long subjects of all running sessions to this node. If a session's steward
    /// fails, this node may have to take over, and by then the node with the subject may be gone.
    fn copy_subjects(&mut self, group: &RaftGroup) {
        let (subjects, _): (Vec<_>, _) = group.read_local(|state| {
            state.sessions().iter_running().filter_map(subject_source).collect()
        });

        for SubjectSource { session, content: id, origin } in subjects {
            // An observer may not call agents, so it never needs the subject.
            if self.services.rpc.may_call() && self.copied.insert(session) {
                self.tasks
                    .spawn(subject::replicate(self.services.content.clone(), id, origin));
            }
        }
    }

    fn abort_all(&mut self) {
        for steward in std::mem::take(&mut self.stewards).into_values() {
            steward.task.abort();
        }
    }
}

fn subject_source(session: &Session) -> Option<SubjectSource> {
    let stored = session.plan.stored_subject?;
    Some(SubjectSource { session: session.id, content: stored.content, origin: session.by })
}

/// Pauses before a retry.
pub(super) async fn pause_before_retry() {
    sleep(Duration::from_millis(100)).await;
}
