//! Admission of calls to an instance whose state is handed off.
//!
//! A *hand-off* moves an agent together with its state: the old instance is suspended and exports
//! the state, and the next instance restores it. The node decides when that happens; this module
//! ensures that no call is lost on the way. A call is either handled before the export and
//! reflected in the exported state, or held back until the agent resumes.

use std::{
    sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering},
    time::Duration,
};

use covey_types::agent::{AgentSpec, AgentState, ProjectHealth};
use parking_lot::{Mutex, RwLock};
use tokio::{
    sync::{Notify, watch},
    time::{Instant, timeout_at},
};

use crate::call::LocalCallError;

/// State that an instance starts from; `None` if it starts fresh.
type InitialState = Option<AgentState>;

/// What currently happens to incoming calls.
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
    /// State to restore; `None` until the node has provided it.
    state: watch::Sender<Option<InitialState>>,
    /// Set once the instance is ready to restore its state.
    is_ready: watch::Sender<bool>,
    /// Number of calls held back.
    held: AtomicU32,
    /// Maximum number of calls held back: the capacity of the mailbox.
    max_held: u32,
    /// Incremented by each suspension and each resumption, so that a slow suspension can notice
    /// that it has been cancelled meanwhile.
    suspension: AtomicU64,
    /// Notified at the end of the last call in progress.
    pub(crate) idle: Notify,
    /// Number of messages that were delivered to the agent's mailbox.
    delivered: AtomicU64,
    /// Set if the next checkpoint is due even without a further message.
    has_changed: AtomicBool,
    /// Number of the latest suspension that has reported its export.
    reported_suspension: AtomicU64,
    /// Outcome of the latest export; `None` while no export has ever failed.
    health: Mutex<Option<ProjectHealth>>,
    /// How often the running agent is asked to export its state.
    pub(crate) checkpoint_interval: Duration,
}

impl HandOffState {
    /// Creates the hand-off state; `None` if the agent keeps no state from instance to instance.
    pub(crate) fn new(spec: &AgentSpec) -> Option<Self> {
        if !spec.keeps_state() {
            return None;
        }

        Some(Self {
            intake: watch::Sender::new(CallIntake::Waiting),
            delivery: RwLock::new(()),
            state: watch::Sender::new(None),
            is_ready: watch::Sender::new(false),
            held: AtomicU32::new(0),
            max_held: spec.limits.mailbox,
            suspension: AtomicU64::new(0),
            idle: Notify::new(),
            delivered: AtomicU64::new(0),
            has_changed: AtomicBool::new(false),
            reported_suspension: AtomicU64::new(0),
            health: Mutex::default(),
            checkpoint_interval: Duration::from_millis(spec.handoff.checkpoint_ms),
        })
    }

    /// Makes the next checkpoint due.
    pub(crate) fn mark_changed(&self) {
        self.has_changed.store(true, Ordering::Release);
    }

    /// Returns `true` if [`Self::mark_changed`] was called since the last call.
    pub(crate) fn take_changed(&self) -> bool {
        self.has_changed.swap(false, Ordering::AcqRel)
    }

    /// Returns the outcome of the latest export; `None` while no export has ever failed.
    pub(crate) fn health(&self) -> Option<ProjectHealth> {
        self.health.lock().clone()
    }

    /// Records the `fault` of an export, or its success. Returns `true` for the first of a series
    /// of failures.
    pub(crate) fn record_export(&self, fault: Option<String>) -> bool {
        let mut health = self.health.lock();
        let was_failing = matches!(*health, Some(ProjectHealth::Failing(_)));

        match fault {
            Some(fault) if !was_failing => {
                *health = Some(ProjectHealth::Failing(fault));
                true
            }
            None if was_failing => {
                *health = Some(ProjectHealth::Ready);
                false
            }
            Some(_) | None => false,
        }
    }

    /// Records that the node has the export of `suspension`.
    pub(crate) fn mark_reported(&self, suspension: u64) {
        self.reported_suspension.store(suspension, Ordering::Release);
    }

    /// Returns `true` if the instance has a state that no suspension has passed to the node.
    pub(crate) fn needs_last_export(&self) -> bool {
        let intake = *self.intake.borrow();
        match intake {
            CallIntake::Open => true,
            CallIntake::Held => !self.is_current(self.reported_suspension.load(Ordering::Acquire)),
            CallIntake::Waiting | CallIntake::Closed => false,
        }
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
        let state = receiver.wait_for(Option::is_some).await.ok()?;
        state.clone().flatten()
    }

    /// Waits until [`Self::mark_ready`].
    pub(crate) async fn ready(&self) {
        // Cannot fail, because the sender lives as long as the instance.
        let _ = self.is_ready.subscribe().wait_for(|ready| *ready).await;
    }

    /// Starts delivering calls, once the instance has restored its state. Returns `false` if the
    /// instance is already stopping.
    pub(crate) fn open(&self) -> bool {
        self.switch_intake(CallIntake::Waiting, CallIntake::Open)
    }

    /// Resumes a suspended agent.
    pub(crate) fn resume(&self) {
        self.suspension.fetch_add(1, Ordering::AcqRel);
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
    /// [`LocalCallError::Busy`] if too many calls wait; [`LocalCallError::Stopping`] if the agent
    /// admits no more calls, or none before the deadline. In both cases the call was not executed.
    pub(crate) async fn admit(&self, deadline: Instant) -> Result<(), LocalCallError> {
        if self.is_open() {
            return Ok(());
        }

        // The guard undoes the increment on every way out, even if the caller cancels the wait.
        let held_call = HeldCall(&self.held);
        if self.held.fetch_add(1, Ordering::AcqRel) >= self.max_held {
            return Err(LocalCallError::Busy);
        }

        let mut intake = self.intake.subscribe();
        let open_or_closed =
            intake.wait_for(|state| matches!(state, CallIntake::Open | CallIntake::Closed));
        let admission = timeout_at(deadline, open_or_closed).await;
        drop(held_call);

        match admission {
            Ok(Ok(state)) if *state == CallIntake::Open => Ok(()),
            _ => Err(LocalCallError::Stopping),
        }
    }

    /// Delivers a call; `None` if the agent no longer admits calls, and the caller has to wait
    /// again.
    pub(crate) fn try_deliver<T>(&self, deliver: impl FnOnce() -> T) -> Option<T> {
        let _delivery_lock = self.delivery.read();
        if !self.is_open() {
            return None;
        }

        self.delivered.fetch_add(1, Ordering::AcqRel);
        Some(deliver())
    }

    /// Returns `true` while calls are delivered.
    pub(crate) fn is_open(&self) -> bool {
        *self.intake.borrow() == CallIntake::Open
    }

    /// Returns the number of messages that the agent has completed. `pending` returns the number
    /// of messages that are still queued or in progress.
    pub(crate) fn completed_messages(&self, pending: impl FnOnce() -> u32) -> u64 {
        // The write lock excludes deliveries while both counters are read.
        let _delivery_lock = self.delivery.write();
        self.delivered
            .load(Ordering::Acquire)
            .saturating_sub(pending().into())
    }

    /// Holds back new calls, and returns the number of this suspension. Returns `None` if the
    /// instance was not admitting calls.
    pub(crate) fn hold(&self) -> Option<u64> {
        let suspension = self.suspension.fetch_add(1, Ordering::AcqRel) + 1;
        if !self.switch_intake(CallIntake::Open, CallIntake::Held) {
            return None;
        }

        // Waits for the deliveries that began before the intake was switched.
        drop(self.delivery.write());
        Some(suspension)
    }

    /// Returns `true` if the suspension that [`Self::hold`] numbered `suspension` is still in
    /// effect.
    pub(crate) fn is_current(&self, suspension: u64) -> bool {
        self.suspension.load(Ordering::Acquire) == suspension
    }
}

/// Guard that decrements the number of held calls when it is dropped.
struct HeldCall<'a>(&'a AtomicU32);

impl Drop for HeldCall<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
    }
}
