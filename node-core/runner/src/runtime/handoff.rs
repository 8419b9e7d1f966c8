//! Admission of calls to an instance that has a state or a data folder.
//!
//! Calls wait until the instance has its data. Before the last export of a state they wait again, so
//! that each call is either part of that export, or goes to the next instance.

use std::sync::atomic::{AtomicU32, Ordering};

use covey_types::agent::{AgentSpec, AgentState};
use parking_lot::RwLock;
use tokio::{
    sync::watch,
    time::{Instant, timeout_at},
};

use crate::call::LocalCallError;

/// Description of the data that an instance starts from; `None` if the node has provided none.
type InitialState = Option<AgentState>;

/// What currently happens to incoming calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CallIntake {
    /// The instance waits for its state.
    Waiting,
    /// Calls are delivered.
    Open,
    /// The instance is about to stop; calls are held back.
    Held,
    /// Calls are rejected permanently.
    Closed,
}

/// Hand-off state of an instance whose agent keeps data.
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

        Some(deliver())
    }

    /// Returns `true` while calls are delivered.
    fn is_open(&self) -> bool {
        *self.intake.borrow() == CallIntake::Open
    }

    /// Holds back new calls. Returns `false` if the instance has not begun to admit any, or has
    /// ceased to.
    pub(crate) fn hold(&self) -> bool {
        self.switch_intake(CallIntake::Open, CallIntake::Held);

        // Waits for the deliveries that began before the intake was switched.
        drop(self.delivery.write());
        *self.intake.borrow() == CallIntake::Held
    }
}

/// Guard that decrements the number of held calls when it is dropped.
struct HeldCall<'a>(&'a AtomicU32);

impl Drop for HeldCall<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
    }
}
