//! State hand-off of agents: suspends their calls, and exports, restores and merges their state.
//!
//! The node decides when a hand-off happens; this module ensures that no call is lost in it. A call
//! is either handled before the export and reflected in the exported state, or held back until the
//! agent resumes.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU32, AtomicU64, Ordering},
    },
    time::Duration,
};

use covey_types::agent::{AgentSpec, AgentState, ExitReason};
use parking_lot::RwLock;
use tokio::{
    sync::{Notify, watch},
    time::{Instant, sleep, timeout_at},
};

use super::{
    host_state::HostInner,
    instance::{Instance, InstanceRuntime},
};
use crate::{call::LocalCallError, event::HostEvent};

/// Error text for an endpoint that is asked to export or restore a state.
const NO_STATE: &str = "an endpoint has no state";

/// Admission of calls to an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CallIntake {
    /// The instance waits for its state.
    Waiting,
    /// Calls are delivered.
    Open,
    /// The instance is suspended; calls are held back.
    Held,
    /// Calls are rejected permanently.
    Closed,
}

/// Hand-off state of an instance whose agent exports its state.
#[derive(Debug)]
pub(crate) struct HandOffState {
    intake: watch::Sender<CallIntake>,
    /// Locked for reading during the delivery of a call. Taking the write lock therefore waits
    /// until no delivery is in progress.
    delivery: RwLock<()>,
    /// State to restore, `Some(None)` for a start without one; `None` until known.
    state: watch::Sender<Option<Option<AgentState>>>,
    /// Set once the instance is ready to restore its state.
    is_ready: watch::Sender<bool>,
    /// Number of calls held back.
    held: AtomicU32,
    /// Incremented by each suspension and each resumption.
    generation: AtomicU64,
    /// Notified at the end of the last call in progress.
    pub(crate) idle: Notify,
    /// Number of messages that were delivered to the agent's mailbox.
    delivered: AtomicU64,
    checkpoint_interval: Duration,
}

impl HandOffState {
    /// Creates the hand-off state; `None` if new instances begin without the state of the last one.
    pub(crate) fn new(spec: &AgentSpec) -> Option<Self> {
        spec.keeps_state().then(|| Self {
            intake: watch::Sender::new(CallIntake::Waiting),
            delivery: RwLock::new(()),
            state: watch::Sender::new(None),
            is_ready: watch::Sender::new(false),
            held: AtomicU32::new(0),
            generation: AtomicU64::new(0),
            idle: Notify::new(),
            delivered: AtomicU64::new(0),
            checkpoint_interval: Duration::from_millis(spec.handoff.checkpoint_ms),
        })
    }

    /// Rejects all further calls.
    pub(crate) fn close(&self) {
        self.intake.send_replace(CallIntake::Closed);
    }

    /// Marks the agent as ready to restore its state.
    pub(crate) fn mark_ready(&self) {
        self.is_ready.send_replace(true);
    }

    /// Provides the state to restore; only the first call counts.
    pub(crate) fn provide_state(&self, state: Option<AgentState>) {
        self.state.send_if_modified(|slot| {
            let is_first = slot.is_none();
            if is_first {
                *slot = Some(state);
            }
            is_first
        });
    }

    /// Waits for the state to restore; `None` for a start without one.
    pub(crate) async fn wait_for_state(&self) -> Option<AgentState> {
        let mut receiver = self.state.subscribe();
        // Cannot fail, because the sender lives as long as the instance.
        receiver.wait_for(Option::is_some).await.ok().and_then(|state| state.clone()).flatten()
    }

    /// Waits until [`Self::mark_ready`].
    pub(crate) async fn ready(&self) {
        // Cannot fail, because the sender lives as long as the instance.
        let _ready = self.is_ready.subscribe().wait_for(|ready| *ready).await.is_ok();
    }

    /// Admits calls to an instance that has its state; returns `false` if the instance is stopping.
    pub(crate) fn open(&self) -> bool {
        self.switch_intake(CallIntake::Waiting, CallIntake::Open)
    }

    /// Resumes a suspended agent.
    pub(crate) fn resume(&self) {
        self.generation.fetch_add(1, Ordering::AcqRel);
        self.switch_intake(CallIntake::Held, CallIntake::Open);
    }

    /// Changes the intake from `from` to `to`. Returns `false` if it had another value.
    fn switch_intake(&self, from: CallIntake, to: CallIntake) -> bool {
        self.intake.send_if_modified(|intake| {
            let is_expected = *intake == from;
            if is_expected {
                *intake = to;
            }
            is_expected
        })
    }

    /// Waits until calls are admitted.
    ///
    /// # Errors
    ///
    /// [`LocalCallError::Busy`] if too many calls wait; [`LocalCallError::Stopping`] if the agent admits no
    /// more calls, or none before the deadline. The call was not executed.
    pub(crate) async fn admit(
        &self,
        instance: &Instance,
        deadline: Instant,
    ) -> Result<(), LocalCallError> {
        if *self.intake.borrow() != CallIntake::Open {
            let held_call = HeldCall(&self.held);
            if self.held.fetch_add(1, Ordering::AcqRel) >= instance.limits.mailbox {
                return Err(LocalCallError::Busy);
            }
            let mut intake = self.intake.subscribe();
            let admission =
                intake.wait_for(|state| matches!(state, CallIntake::Open | CallIntake::Closed));
            let admission = timeout_at(deadline, admission).await;
            drop(held_call);
            match admission {
                Ok(Ok(intake)) if *intake == CallIntake::Open => {}
                _ => return Err(LocalCallError::Stopping),
            }
        }
        Ok(())
    }

    /// Delivers a call; `None` if the agent no longer admits calls, and the caller has to wait
    /// again.
    pub(crate) fn try_deliver<T>(&self, deliver: impl FnOnce() -> T) -> Option<T> {
        let _delivery_lock = self.delivery.read();
        if *self.intake.borrow() != CallIntake::Open {
            return None;
        }
        self.delivered.fetch_add(1, Ordering::AcqRel);
        Some(deliver())
    }

    /// Returns the number of messages that the agent has completed.
    fn completed_messages(&self, instance: &Instance) -> u64 {
        // The write lock excludes deliveries while both counters are read.
        let _delivery_lock = self.delivery.write();
        self.delivered.load(Ordering::Acquire).saturating_sub(instance.pending_messages().into())
    }

    /// Holds back new calls, lets those in progress finish, and exports the state; `None` if the
    /// agent resumed or ended meanwhile.
    async fn suspend(&self, instance: &Arc<Instance>) -> Option<Result<AgentState, String>> {
        let generation = self.generation.fetch_add(1, Ordering::AcqRel) + 1;
        if !self.switch_intake(CallIntake::Open, CallIntake::Held) {
            return Some(Err("the agent accepts no calls".to_owned()));
        }
        // Waits for the deliveries that began before the intake was switched.
        drop(self.delivery.write());
        let state = async {
            loop {
                let idle = self.idle.notified();
                tokio::pin!(idle);
                idle.as_mut().enable();
                if instance.pending_messages() == 0 {
                    break;
                }
                idle.await;
            }
            instance.snapshot().await
        };
        tokio::select! {
            state = state => (self.generation.load(Ordering::Acquire) == generation).then_some(state),
            () = instance.ended() => None,
        }
    }
}

/// Result of offering a state to merge.
enum MergeOfferResult {
    Ignored,
    Delivered(Result<super::mailbox::PendingMerge, LocalCallError>),
}

impl MergeOfferResult {
    async fn wait_for_result(self) -> Result<(), String> {
        match self {
            Self::Ignored => Err("this kind of agent cannot merge states".to_owned()),
            Self::Delivered(pending_merge) => {
                match pending_merge.map_err(|error| error.to_string())?.await {
                    Ok(result) => result.map(drop).map_err(|error| error.to_string()),
                    Err(_ended) => Err(LocalCallError::Crashed.to_string()),
                }
            }
        }
    }
}

/// Counts a call that is held back.
struct HeldCall<'a>(&'a AtomicU32);

impl Drop for HeldCall<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
    }
}

impl Instance {
    /// Exports the current state.
    pub(crate) async fn snapshot(self: &Arc<Self>) -> Result<AgentState, String> {
        match &self.body {
            InstanceRuntime::Builtin(agent) => Ok(agent.state()),
            InstanceRuntime::Process(mailbox) => mailbox.snapshot().await,
            InstanceRuntime::Endpoint(_) => Err(NO_STATE.to_owned()),
        }
    }

    /// Offers a state to merge into the agent's own; builtin agents do not support merging.
    fn offer(&self, state: &AgentState) -> MergeOfferResult {
        match &self.body {
            InstanceRuntime::Builtin(_) | InstanceRuntime::Endpoint(_) => MergeOfferResult::Ignored,
            InstanceRuntime::Process(mailbox) => MergeOfferResult::Delivered(mailbox.merge(state)),
        }
    }

    /// Restores a state.
    async fn restore(self: &Arc<Self>, state: &AgentState) -> Result<(), String> {
        match &self.body {
            InstanceRuntime::Builtin(agent) => agent.restore(state),
            InstanceRuntime::Process(mailbox) => mailbox.restore(state).await,
            InstanceRuntime::Endpoint(_) => Err(NO_STATE.to_owned()),
        }
    }
}

/// Suspends an instance and reports the result to the node.
pub(crate) async fn suspend(host: Arc<HostInner>, instance: Arc<Instance>) {
    if let Some(folder) = &instance.folder {
        return folder.hand_over(&instance);
    }
    let Some(handoff) = &instance.handoff else { return };
    if let Some(result) = handoff.suspend(&instance).await {
        let name = instance.name.clone();
        let epoch = instance.epoch;
        host.emit(HostEvent::Suspended { name, epoch, result }).await;
    }
}

/// Offers an instance the state of a duplicate that lost the agent's name to it. The offer is
/// delivered like a call, so the next exported state contains the merge unless a suspension held
/// the offer back.
pub(crate) async fn merge(instance: Arc<Instance>, state: AgentState) {
    let Some(handoff) = &instance.handoff else { return };
    let deadline = Instant::now() + Duration::from_millis(instance.limits.handle_ms);
    let result = loop {
        if let Err(error) = handoff.admit(&instance, deadline).await {
            break Err(error.to_string());
        }
        if let Some(offer) = handoff.try_deliver(|| instance.offer(&state)) {
            break offer.wait_for_result().await;
        }
    };
    if let Err(reason) = result {
        tracing::debug!(agent = %instance.name, reason, "agent did not merge a state");
    }
}

/// Stops an instance after a last export of its state, so that no answered call is lost.
pub(crate) async fn stop(host: Arc<HostInner>, instance: Arc<Instance>, grace: Duration) {
    if instance.folder.is_some() {
        // The state of an agent with a data folder is the snapshot that is taken after the program
        // has ended.
        return instance.stop(grace);
    }
    let deadline = Instant::now() + grace;
    if let Some(handoff) = &instance.handoff
        && *handoff.intake.borrow() == CallIntake::Open
        && let Ok(Some(Ok(state))) = timeout_at(deadline, handoff.suspend(&instance)).await
    {
        let name = instance.name.clone();
        let epoch = instance.epoch;
        host.emit(HostEvent::Snapshot { name, epoch, state }).await;
    }
    instance.stop(deadline.saturating_duration_since(Instant::now()));
}

/// Restores the state of a new instance, then exports checkpoints until the instance ends.
pub(crate) async fn run_handoff(host: Arc<HostInner>, instance: Arc<Instance>) {
    tokio::select! {
        () = restore_and_checkpoint(&host, &instance) => {}
        () = instance.ended() => {}
    }
}

async fn restore_and_checkpoint(host: &HostInner, instance: &Arc<Instance>) {
    let Some(handoff) = &instance.handoff else { return };
    if let Some(folder) = &instance.folder {
        return super::data::follow_folder(host, instance, folder, handoff).await;
    }
    let name = instance.name.clone();
    let epoch = instance.epoch;
    handoff.ready().await;
    host.emit(HostEvent::Warm { name: name.clone(), epoch }).await;
    if let Some(state) = handoff.wait_for_state().await
        && let Err(error) = instance.restore(&state).await
    {
        let error = format!("its state could not be restored: {error}");
        return instance.kill(ExitReason::NotStarted { error });
    }
    if !handoff.open() {
        return;
    }
    host.emit(HostEvent::Started { name: name.clone(), epoch }).await;
    let mut checkpointed_count = 0;
    loop {
        sleep(handoff.checkpoint_interval).await;
        let completed_count = handoff.completed_messages(instance);
        if completed_count == checkpointed_count || *handoff.intake.borrow() != CallIntake::Open {
            continue;
        }
        match instance.snapshot().await {
            // The agent was suspended meanwhile. The export of the suspension or of the stop
            // supersedes this checkpoint.
            Ok(_) if *handoff.intake.borrow() != CallIntake::Open => {}
            Ok(state) if state.len() <= AgentState::MAX_LEN => {
                checkpointed_count = completed_count;
                host.emit(HostEvent::Snapshot { name: name.clone(), epoch, state }).await;
            }
            Ok(state) => {
                let bytes = state.len();
                tracing::warn!(agent = %name, bytes, "state is too large to be copied");
                checkpointed_count = completed_count;
            }
            Err(error) => {
                tracing::warn!(agent = %name, error, "agent exported no state");
                checkpointed_count = completed_count;
            }
        }
    }
}
