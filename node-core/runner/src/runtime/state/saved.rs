//! What an instance tells the host about its state, and what the host remembers for it.
//!
//! An *incremental* program sends each change as a patch, and says which message caused it. Of any
//! other agent the host gets only the whole state, an *export*, which it asks for after an answer.

use bytes::Bytes;
use covey_blobs::ContentStore;
use covey_types::{
    ContentId,
    agent::{AgentState, ProjectHealth},
};
use parking_lot::{Mutex, MutexGuard};
use serde_json::value::RawValue;
use tokio::sync::Notify;

use super::{
    document::PatchError,
    files::read_ledger,
    gate::OutputGate,
    keys::KeyedCall,
    ledger::{Direction, Ledger, Mail},
    writer::StateWriter,
};
use crate::call::LocalCallError;

/// Maximum length in bytes of the reason for a failed export.
const MAX_FAULT_LEN: usize = 500;

/// State of one instance.
#[derive(Debug)]
pub(crate) struct SavedState {
    pub(crate) gate: OutputGate,
    /// Held for steps that belong into one commit, and locked before `ledger`.
    step: Mutex<()>,
    pub(super) ledger: Mutex<Ledger>,
    pub(super) writer: Mutex<StateWriter>,
    /// Held around a commit, so that a second one waits without a thread of its own.
    pub(crate) commit_turn: tokio::sync::Mutex<()>,
    /// Answers of keyed calls whose changes are in no export yet.
    unexported: Mutex<Vec<UnexportedAnswer>>,
    /// Notified if there is something to save for which no answer waits, or an export has failed.
    pub(crate) export_due: Notify,
    /// Outcome of the latest export; `None` while none has ever failed.
    health: Mutex<Option<ProjectHealth>>,
}

/// Message in whose handler a change was made.
#[derive(Debug, Default)]
pub(crate) struct ChangeCause {
    pub(crate) call: Option<KeyedCall>,
    /// Number of the mail, if the message is one.
    pub(crate) mail: Option<u64>,
}

#[derive(Debug)]
struct UnexportedAnswer {
    call: KeyedCall,
    result: Result<Bytes, LocalCallError>,
    /// Id of the last request that the program had got when it answered.
    last_id: u64,
}

impl SavedState {
    pub(crate) fn new() -> Self {
        Self {
            gate: OutputGate::new(),
            step: Mutex::new(()),
            ledger: Mutex::default(),
            writer: Mutex::default(),
            commit_turn: tokio::sync::Mutex::default(),
            unexported: Mutex::default(),
            export_due: Notify::new(),
            health: Mutex::default(),
        }
    }

    /// Loads the snapshot with which the instance begins. Blocks.
    pub(crate) fn load(&self, store: &ContentStore, tree: ContentId) -> std::io::Result<()> {
        *self.ledger.lock() = read_ledger(store, tree)?;
        Ok(())
    }

    /// Returns the state; `None` if the agent has none yet.
    pub(crate) fn current(&self) -> Option<AgentState> {
        self.ledger.lock().state().map(AgentState::from)
    }

    /// Keeps commits from coming between the following steps, until the result is dropped.
    pub(crate) fn atomically(&self) -> MutexGuard<'_, ()> {
        self.step.lock()
    }

    /// Returns the outcome of a call that must not be executed; `None` if it is new.
    pub(crate) fn recall(&self, call: &KeyedCall) -> Option<Result<Bytes, LocalCallError>> {
        self.ledger.lock().keys.recall(call)
    }

    /// Returns `true` if this key is saved with the state.
    pub(crate) fn has_key(&self, key: &str) -> bool {
        self.ledger.lock().keys.contains(key)
    }

    /// Returns `true` if the next export saves this key.
    pub(crate) fn awaits_export(&self, key: &str) -> bool {
        self.unexported.lock().iter().any(|answer| *answer.call.key == *key)
    }

    /// Applies the patch of an incremental program. From then on, its cause is never run again.
    pub(crate) fn patch(&self, patch: &RawValue, cause: ChangeCause) -> Result<(), PatchError> {
        let mut ledger = self.ledger.lock();
        ledger.patch(patch)?;

        if let Some(call) = cause.call.filter(|call| !ledger.keys.contains(&call.key)) {
            ledger.put_key(call, None);
        }
        if let Some(number) = cause.mail {
            ledger.finish_mail(number);
        }
        self.gate.count_change();
        Ok(())
    }

    /// Records the answer of an incremental program, if its call has changed the state.
    pub(crate) fn answer(&self, call: KeyedCall, result: &Result<Bytes, LocalCallError>) {
        let mut ledger = self.ledger.lock();
        if ledger.keys.contains(&call.key) {
            ledger.put_key(call, Some(result.clone()));
            self.gate.count_change();
        }
    }

    /// Holds an answer for the first export whose request has a higher id than `last_id`.
    pub(crate) fn answer_before_export(
        &self,
        call: KeyedCall,
        result: Result<Bytes, LocalCallError>,
        last_id: u64,
    ) {
        self.unexported
            .lock()
            .push(UnexportedAnswer { call, result, last_id });
    }

    /// Replaces the state with the export that the request `id` has returned. It may have changes
    /// of the calls `in_progress`, which therefore are never run again.
    pub(crate) fn export(
        &self,
        id: u64,
        state: &[u8],
        mut in_progress: Vec<KeyedCall>,
    ) -> Result<(), PatchError> {
        if state.len() > AgentState::MAX_LEN {
            return Err(PatchError::TooBig(state.len()));
        }

        let mut ledger = self.ledger.lock();
        let pending_len = ledger.pending.len();
        let has_changed = ledger.replace(state)?;

        // These are recorded even without a change, because two of them may cancel each other out.
        let mut unexported = self.unexported.lock();
        for answer in unexported.extract_if(.., |answer| answer.last_id < id) {
            ledger.put_key(answer.call, Some(answer.result));
        }

        in_progress.extend(unexported.iter().map(|answer| answer.call.clone()));
        for call in in_progress {
            if has_changed && !ledger.keys.contains(&call.key) {
                ledger.put_key(call, None);
            }
        }

        if ledger.pending.len() > pending_len {
            self.gate.count_change();
        }
        Ok(())
    }

    /// Saves mail with the next commit, and returns its number.
    pub(crate) fn post(&self, mail: Mail) -> u64 {
        let mut ledger = self.ledger.lock();
        let number = ledger.post(mail);
        self.gate.count_change();
        number
    }

    /// Deletes mail that has arrived. This is saved a moment later: if outputs waited for it, each
    /// publication of a series would become mail, and need a commit of its own.
    pub(crate) fn finish_mail(&self, number: u64) {
        self.ledger.lock().finish_mail(number);
        self.export_due.notify_one();
    }

    /// Has the records saved that no change has taken along.
    pub(crate) fn save_rest(&self) {
        if !self.ledger.lock().pending.is_empty() {
            self.gate.count_change();
        }
    }

    /// Returns the mail in one direction with its numbers, the oldest first.
    pub(crate) fn mail(&self, direction: Direction) -> Vec<(u64, Mail)> {
        self.ledger.lock().mail(direction)
    }

    /// Returns the outcome of the latest export; `None` while none has ever failed.
    /// Every member gets it, so it omits the [`Self::fault`], which may quote the program.
    pub(crate) fn health(&self) -> Option<ProjectHealth> {
        self.health.lock().as_ref().map(|health| match health {
            ProjectHealth::Failing(_) => {
                ProjectHealth::Failing("its state cannot be saved; its log says why".to_owned())
            }
            other => other.clone(),
        })
    }

    /// Returns the reason why exports fail, for the agent's log.
    pub(crate) fn fault(&self) -> Option<String> {
        match &*self.health.lock() {
            Some(ProjectHealth::Failing(fault)) => Some(fault.clone()),
            _ => None,
        }
    }

    /// Records the `fault` of an export, or its success. Returns the error for those who wait.
    pub(crate) fn record_export(&self, fault: Option<String>) -> Option<LocalCallError> {
        let mut health = self.health.lock();
        let Some(mut fault) = fault else {
            *health = health.take().map(|_| ProjectHealth::Ready);
            return None;
        };

        fault.truncate(fault.floor_char_boundary(MAX_FAULT_LEN));
        if !matches!(*health, Some(ProjectHealth::Failing(_))) {
            *health = Some(ProjectHealth::Failing(fault.clone()));
        }
        self.export_due.notify_one();

        let message = format!("the agent's state cannot be saved: {fault}");
        Some(LocalCallError::agent(LocalCallError::INTERNAL_ERROR, message))
    }
}
