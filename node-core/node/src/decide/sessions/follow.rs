//! Task that starts and stops the stewards of sessions on this node.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_os::task::reap;
use covey_raft::RaftGroup;
use covey_state::{cluster_state::StatePart, sessions::Session};
use tokio::{
    sync::watch,
    task::{AbortHandle, JoinSet},
    time::{Instant, sleep, timeout},
};

use super::steward::{SessionContext, run_session};
use crate::{
    base::{Base, stewardship::Stewardship},
    rpc::NodeRpc,
};

/// Interval between stewardship checks while sessions run.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Steward task of a session.
struct SessionJob {
    /// Number of the last proposal that changed the session.
    step: watch::Sender<u64>,
    task: AbortHandle,
}

/// Starts the stewards of sessions.
pub(crate) fn start(base: &Base, rpc: NodeRpc) {
    base.supervise_with("session steward", rpc, |base, rpc| {
        follow(base.stewardship(StatePart::Sessions), rpc)
    });
}

/// Runs until the node stops.
async fn follow(stewardship: Stewardship, rpc: NodeRpc) {
    let jobs = BTreeMap::new();
    let running = false;
    let mut follow = SessionFollower {
        stewardship,
        rpc,
        jobs,
        tasks: JoinSet::new(),
        group: None,
        last_check: None,
        running,
    };
    loop {
        follow.update_stewards();
        let changed = follow.stewardship.changed();
        let goes_on = if follow.running {
            timeout(CHECK_INTERVAL, changed).await.unwrap_or(true)
        } else {
            changed.await
        };
        if !goes_on {
            return;
        }
    }
}

struct SessionFollower {
    stewardship: Stewardship,
    rpc: NodeRpc,
    jobs: BTreeMap<u64, SessionJob>,
    /// Owner of the tasks in `jobs`.
    tasks: JoinSet<()>,
    group: Option<Arc<RaftGroup>>,
    /// Last observed change of sessions, and the time of the last stewardship check.
    last_check: Option<(u64, Instant)>,
    /// `true` while any session runs, on whichever steward.
    running: bool,
}

impl SessionFollower {
    /// Starts and stops stewards.
    fn update_stewards(&mut self) {
        reap(&mut self.tasks);
        let group = self.stewardship.group();
        if group.as_ref().map(Arc::as_ptr) != self.group.as_ref().map(Arc::as_ptr) {
            self.end_all();
            (self.last_check, self.running) = (None, false);
            self.group = group;
        }
        let Some(group) = self.group.clone() else { return };
        let (step, _) = group.read_local(|state| state.sessions().revision());
        let fresh = |(seen, at): (u64, Instant)| seen == step && at.elapsed() < CHECK_INTERVAL;
        if self.last_check.is_some_and(fresh) {
            return;
        }
        self.last_check = Some((step, Instant::now()));
        let steps = |session: &Session| (session.id, session.step);
        let (running, _): (BTreeMap<u64, u64>, _) =
            group.read_local(|state| state.sessions().iter_running().map(steps).collect());
        self.jobs.retain(|id, job| {
            // The steward of a finished session ends after it has notified the participants.
            job.step.send_if_modified(|now| match running.get(id) {
                Some(step) => std::mem::replace(now, *step) != *step,
                None => std::mem::replace(now, step) != step,
            });
            let mine = !running.contains_key(id)
                || self.stewardship.is_steward(&Session::steward_key(*id));
            if !mine {
                job.task.abort();
            }
            mine && !job.task.is_finished()
        });
        for (id, step) in &running {
            let mine = || self.stewardship.is_steward(&Session::steward_key(*id));
            if !self.jobs.contains_key(id) && mine() {
                let (sender, changes) = watch::channel(*step);
                let group = Arc::clone(&group);
                let rpc = self.rpc.clone();
                let task =
                    self.tasks.spawn(run_session(SessionContext { group, rpc, id: *id }, changes));
                self.jobs.insert(*id, SessionJob { step: sender, task });
            }
        }
        self.running = !running.is_empty();
    }

    fn end_all(&mut self) {
        for job in std::mem::take(&mut self.jobs).into_values() {
            job.task.abort();
        }
    }
}

/// Pauses before a retry.
pub(super) async fn pause() {
    sleep(Duration::from_millis(100)).await;
}
