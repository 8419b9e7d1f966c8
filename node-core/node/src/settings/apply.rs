//! Task that applies settings to the node.
//!
//! The task wakes when the Raft log or a local command changes a setting. It hands the new values
//! to each component, and records the changes made on this node as events. It also proposes the
//! pending changes, which were queued while no majority was reachable.

use std::{future::pending, sync::Arc, time::Duration};

use covey_cluster_logic::{
    cluster_state::StatePart,
    settings::{Level, Values},
};
use covey_node_logic::{Command, Input};
use covey_os::{clock, logging};
use covey_raft::{ConsensusHandle, ProposeError, RaftGroup, RaftStoreFault, VoterThresholds};
use covey_runner::Host;
use covey_types::{NodeId, event::EventKind};
use tokio::{
    sync::{mpsc, watch},
    time::sleep,
};

use super::{NodeSettings, PendingChange};
use crate::{
    base::{
        Base,
        requests::{DriverRequest, RequestQueue},
    },
    blob_transfer::Content,
    call_limits::{Guard, Rules},
};

/// Starts the task that applies the settings.
pub(crate) fn start(base: &Base, settings: NodeSettings, guard: Guard, content: Content) {
    base.supervise("settings", move |base| {
        let Base { id: own_id, consensus, host, inputs, requests, .. } = base;
        let targets = SettingsTargets {
            own_id,
            consensus,
            host,
            guard: guard.clone(),
            content: content.clone(),
            inputs,
            requests,
        };
        SettingsFollower::new(settings.clone(), targets).run()
    });
}

/// Components that settings apply to.
#[derive(Debug)]
struct SettingsTargets {
    own_id: NodeId,
    consensus: ConsensusHandle,
    host: Host,
    /// Enforces the limits on calls to agents, such as rate limits.
    guard: Guard,
    content: Content,
    /// Input channel of the node, which closes when the node stops.
    inputs: mpsc::Sender<Input>,
    requests: RequestQueue,
}

/// Applies settings to the node, records local changes as events, and proposes pending changes.
#[derive(Debug)]
struct SettingsFollower {
    settings: NodeSettings,
    targets: SettingsTargets,
    values: watch::Receiver<Arc<Values>>,
    /// Last observed settings version.
    version: Option<u64>,
    /// Number of the last applied rate-limit reset; `None` until the first read of a Raft group.
    /// Resets from before that read are not applied.
    last_reset: Option<u64>,
    /// Last reported fault of the Raft store.
    raft_fault: watch::Receiver<Option<RaftStoreFault>>,
}

impl SettingsFollower {
    /// Interval between proposals of a pending change.
    const RETRY_INTERVAL: Duration = Duration::from_millis(500);
    /// Timeout of a proposal.
    const PROPOSAL_TIMEOUT: Duration = Duration::from_secs(2);

    fn new(settings: NodeSettings, targets: SettingsTargets) -> Self {
        let values = settings.changes();
        let raft_fault = targets.consensus.fault();
        Self { settings, targets, values, version: None, last_reset: None, raft_fault }
    }

    /// Runs until the node stops.
    async fn run(mut self) {
        let mut group_changes = self.targets.consensus.subscribe();
        let mut changes: Option<watch::Receiver<u64>> = None;
        let mut group: Option<Arc<RaftGroup>> = None;

        if !self.apply().await {
            return;
        }

        loop {
            // If the Raft group was replaced, the versions seen in the old group no longer apply.
            let current_group = self.targets.consensus.group();
            if current_group.as_ref().map(Arc::as_ptr) != group.as_ref().map(Arc::as_ptr) {
                group = current_group;
                changes = group.as_ref().map(|group| group.follow(StatePart::Settings));
                self.version = None;
                self.last_reset = None;
            }

            // Callers wait for a version to learn that their change has taken effect. So we apply
            // the values first, and only then publish the version with `mark_current`.
            let has_new_version = group.as_ref().is_some_and(|group| self.read_settings(group));
            let has_new_values = self.values.has_changed().unwrap_or(false);
            if has_new_values && !self.apply().await {
                return;
            }
            if has_new_version {
                self.settings.mark_current();
            }

            self.record_changes().await;
            self.record_quarantine().await;
            let has_pending = self.propose(group.as_deref()).await;

            let Self { settings, targets, raft_fault, .. } = &mut self;
            let node_stop = targets.inputs.closed();
            let retry = async {
                if has_pending {
                    sleep(Self::RETRY_INTERVAL).await;
                } else {
                    pending::<()>().await;
                }
            };
            tokio::select! {
                () = node_stop => return,
                result = group_changes.changed() => if result.is_err() { return },
                result = raft_fault.changed() => {
                    // `changed` has just marked the fault as seen. Undo that, so that
                    // `record_quarantine` notices it in the next round.
                    raft_fault.mark_changed();
                    if result.is_err() { return }
                }
                () = wait_for_entry(&mut changes) => {}
                () = settings.changed() => {}
                () = retry => {}
            }
        }
    }

    /// Reads the replicated settings; returns `true` for a new version.
    fn read_settings(&mut self, group: &RaftGroup) -> bool {
        let (version, _) = group.read_local(|state| state.settings().version());
        let is_new = self.version.replace(version) != Some(version);
        if is_new {
            let (settings, _) = group.read_local(|state| state.settings().clone());
            self.settings.adopt(group.cluster(), settings);
        }

        self.reset_rates(group);
        is_new
    }

    /// Applies the rate-limit resets that were committed since the last call.
    fn reset_rates(&mut self, group: &RaftGroup) {
        let (latest, _) = group.read_local(|state| state.quotas().last_reset());
        let applied = *self.last_reset.get_or_insert(latest);
        if applied >= latest {
            return;
        }

        let (resets, _) = group
            .read_local(|state| state.quotas().resets_after(applied).cloned().collect::<Vec<_>>());
        self.targets.guard.reset_rates(&resets, latest);
        self.last_reset = Some(latest);
    }

    /// Applies the values to all components; returns `false` once the node has stopped.
    async fn apply(&mut self) -> bool {
        let values = Arc::clone(&self.values.borrow_and_update());

        let level = if self.settings.sets_log_level() {
            Some(tracing_level(values.log_level))
        } else {
            None
        };
        logging::set_level(level);

        let lines = usize::try_from(values.log_lines).unwrap_or(usize::MAX);
        self.targets.host.logs().set_capacity(lines);

        self.targets.guard.set_rules(Rules::from(&*values));
        self.targets.consensus.set_thresholds(VoterThresholds {
            probation: values.voter_probation,
            absence: values.voter_absence,
        });
        self.targets.content.set_quota(values.content_mib).await;

        let request = DriverRequest::Settings(Box::new(Values::clone(&values)));
        self.targets.requests.send(request).await.is_some()
    }

    /// Records local changes as events, and removes the recorded ones from the queue.
    async fn record_changes(&self) {
        let events = self.settings.pending_events();
        let count = events.len();
        if count > 0 && self.record_events(events).await {
            self.settings.discard_recorded(count);
        }

        warn_if_unsaved(self.settings.save().await);
    }

    /// Records an event if the Raft store was found damaged and set aside (quarantined).
    async fn record_quarantine(&mut self) {
        if !self.raft_fault.has_changed().unwrap_or(false) {
            return;
        }

        let fault = self.raft_fault.borrow_and_update().clone();
        if let Some(RaftStoreFault::Refilling { quarantine_path }) = fault {
            let path = quarantine_path.display().to_string();
            self.record_events(vec![EventKind::StoreQuarantined { path }]).await;
        }
    }

    /// Hands events to the node; returns `true` if the node has recorded them.
    async fn record_events(&self, events: Vec<EventKind>) -> bool {
        let command = Command::NoteSettings { events };
        let request = |reply| DriverRequest::Command { actor: self.targets.own_id, command, reply };
        matches!(self.targets.requests.request(request).await, Ok(Ok(_)))
    }

    /// Proposes pending changes in order; returns `true` if some remain.
    async fn propose(&self, group: Option<&RaftGroup>) -> bool {
        while let Some(change) = self.settings.next_pending() {
            if change.expires <= clock::wall() {
                let reason = if change.is_forwarded {
                    "no answer came in time: the change may have been applied"
                } else {
                    "too few computers were reachable in time"
                };
                tracing::info!(id = %change.id, reason, "pending change of settings has expired");
                warn_if_unsaved(self.settings.drop_pending(&change.id, reason).await);
                continue;
            }

            let Some(group) = group else { return true };
            if !self.propose_change(group, change).await {
                return true;
            }
        }

        false
    }

    /// Proposes a pending change; returns `false` if the change must be tried again.
    async fn propose_change(&self, group: &RaftGroup, change: PendingChange) -> bool {
        let key = change.proposal_key();
        let PendingChange { id, command, is_forwarded, .. } = change;
        let result = group.propose(command, key, Self::PROPOSAL_TIMEOUT).await;

        match result {
            Ok(_) => warn_if_unsaved(self.settings.confirm_pending(&id).await),
            // A retry would be rejected in the same way.
            Err(
                error @ (ProposeError::Refused(_)
                | ProposeError::Forbidden
                | ProposeError::TooLarge { .. }),
            ) => {
                warn_if_unsaved(self.settings.drop_pending(&id, &error.to_string()).await);
            }
            // The change may have been committed. Its idempotency key makes a retry safe.
            Err(ProposeError::Unknown) => {
                if !is_forwarded {
                    warn_if_unsaved(self.settings.mark_forwarded(&id).await);
                }
                return false;
            }
            Err(
                ProposeError::NoQuorum { .. }
                | ProposeError::NoLeader
                | ProposeError::Stopped { .. },
            ) => return false,
        }

        true
    }
}

/// Waits for the next log entry that changes the settings; waits forever without a Raft group.
async fn wait_for_entry(index: &mut Option<watch::Receiver<u64>>) {
    if let Some(receiver) = index
        && receiver.changed().await.is_ok()
    {
        return;
    }

    // A closed channel would be ready at once, and make the caller's loop spin.
    *index = None;
    pending::<()>().await;
}

fn warn_if_unsaved<T>(result: std::io::Result<T>) {
    if let Err(error) = result {
        tracing::warn!(%error, "cannot write the settings cache to disk");
    }
}

fn tracing_level(level: Level) -> tracing::Level {
    match level {
        Level::Error => tracing::Level::ERROR,
        Level::Warn => tracing::Level::WARN,
        Level::Info => tracing::Level::INFO,
        Level::Debug => tracing::Level::DEBUG,
        Level::Trace => tracing::Level::TRACE,
    }
}
