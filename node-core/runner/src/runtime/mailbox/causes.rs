//! What a program does on behalf of a message: changes of its state, and further calls.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;

use super::{Mailbox, MailboxState, MailboxWaiter};
use crate::{
    call::LocalCallError,
    runtime::state::{ChangeCause, KeyedCall},
};

/// Least time for which a key outlasts its answer. The deadline of a task is only that for its
/// beginning, and its next attempt may follow a failover.
const RETRY_TIME: Duration = Duration::from_mins(1);

/// How often a handler has made each request, by its digest.
pub(super) type InnerCalls = BTreeMap<[u8; 32], u32>;

impl Mailbox {
    /// Records that the handler of the message `id` has changed the state, and describes it.
    pub(crate) fn note_change(&self, id: u64) -> ChangeCause {
        let mut state = self.0.lock();
        if let Some(notice) = state.notices.get_mut(&id) {
            notice.has_changed = true;
            return ChangeCause { call: KeyedCall::of(&notice.call), mail: notice.mail };
        }

        let call = state.in_progress.get(&id).and_then(|waiter| waiter.unanswered());
        ChangeCause { call, mail: None }
    }

    /// Returns the idempotency key for a request of the handler of the message `id`; `None` if that
    /// message has no key. `request` is all that tells the request from others.
    ///
    /// A handler that runs again gets the same keys for the same requests, in whatever order it
    /// makes different ones, and new keys for requests that it has not made before.
    pub(crate) fn derive_key(&self, id: u64, request: &[&[u8]]) -> Option<String> {
        let state = &mut *self.0.lock();
        let (outer_key, inner_calls) = if let Some(waiter) = state.in_progress.get_mut(&id) {
            (&waiter.keyed.as_ref()?.key, &mut waiter.inner_calls)
        } else {
            let notice = state.notices.get_mut(&id)?;
            (notice.call.key.as_ref()?, &mut notice.inner_calls)
        };

        let mut hasher = blake3::Hasher::new();
        for part in request.iter().chain([&outer_key.as_bytes()]) {
            hasher.update(&(part.len() as u64).to_le_bytes()).update(part);
        }
        let count = inner_calls.entry(hasher.finalize().into()).or_default();
        *count += 1;

        // Half of the hash is enough for a key, and leaves room within its limit of 64 bytes.
        let mut key = hasher.update(&count.to_le_bytes()).finalize().to_string();
        key.truncate(32);
        Some(key)
    }
}

impl MailboxWaiter {
    /// Returns the key of a call in progress, which must not end before the call does.
    pub(super) fn unanswered(&self) -> Option<KeyedCall> {
        Some(self.keyed.clone()?.lasting(KeyedCall::MAX_LIFE))
    }
}

impl MailboxState {
    /// Passes an answer on to the agent's state, if it has one. This must come before the program
    /// gets its next call.
    pub(super) fn record_answer(
        &self,
        waiter: &mut MailboxWaiter,
        result: &Result<Bytes, LocalCallError>,
    ) {
        let Some((saved, call)) = self.saved.as_ref().zip(waiter.keyed.take()) else {
            return;
        };

        let call = call.lasting(RETRY_TIME);
        if self.is_incremental {
            saved.answer(call, result);
        } else {
            saved.answer_before_export(call, result.clone(), self.last_id);
        }
    }
}
