//! What a program does on behalf of a message: changes of its state, and further calls.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::{Mailbox, MailboxState, MailboxWaiter};
use crate::{
    call::LocalCallError,
    runtime::state::{ChangeCause, KeyedCall},
};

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

        let call = state.in_progress.get(&id).and_then(|waiter| waiter.keyed.clone());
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

impl MailboxState {
    /// Passes the answer to the request `id` on to the agent's state, if it has one. This must come
    /// before the program gets its next call. Returns the result for the waiter.
    pub(super) fn record_answer(
        &self,
        id: u64,
        waiter: &mut MailboxWaiter,
        result: Result<Bytes, LocalCallError>,
    ) -> Result<Bytes, LocalCallError> {
        let Some(saved) = &self.saved else { return result };

        if waiter.is_export {
            let others = self.in_progress.values().filter_map(|other| other.keyed.clone());
            return match saved.export(id, &result?, others.collect()) {
                Ok(()) => Ok(Bytes::new()),
                Err(error) => {
                    Err(LocalCallError::agent(LocalCallError::INTERNAL_ERROR, error.to_string()))
                }
            };
        }

        match waiter.keyed.take() {
            Some(call) if self.is_incremental => saved.answer(call, &result),
            Some(call) => saved.answer_before_export(call, result.clone(), self.last_id),
            None => {}
        }
        // A caller that waits asks for the export itself.
        if !self.is_incremental && waiter.reply.is_closed() {
            saved.export_due.notify_one();
        }
        result
    }
}
