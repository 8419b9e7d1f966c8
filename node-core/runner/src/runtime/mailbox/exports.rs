//! Exports: the whole state of a program that does not send its changes.
//!
//! Each answer is held until an export that was asked for after it has returned. That export goes
//! ahead of all queued calls, because one of them may wait for the caller whose answer is held.
//! Exports run one after the other, so that none replaces a newer one.

use bytes::Bytes;
use covey_types::agent::AgentState;
use tokio::sync::oneshot;

use super::{InputLine, Mailbox, MailboxState, MailboxWaiter};
use crate::{call::LocalCallError, runtime::json_rpc};

/// Occasion of an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExportKind {
    Running,
    /// All calls are answered, and the program is about to stop.
    Final,
}

/// Those who wait for an export. Dropping one tells it of a crash.
#[derive(Debug, Default)]
pub(super) struct Exports {
    next: Vec<HeldAnswer>,
    is_next_final: bool,
    /// `true` once no further export can be asked for.
    is_closed: bool,
    /// Empty unless an export is in progress.
    running: Vec<HeldAnswer>,
}

type HeldAnswer = (Box<MailboxWaiter>, Result<Bytes, LocalCallError>);

impl Mailbox {
    /// Asks the program for its whole state, which replaces the host's copy.
    pub(crate) async fn export(&self, kind: ExportKind) -> Result<(), LocalCallError> {
        let (reply, response) = oneshot::channel();
        {
            let mut state = self.0.lock();
            state.exports.is_next_final |= kind == ExportKind::Final;
            state.hold(Box::new(MailboxWaiter::new(reply)), Ok(Bytes::new()));
            state.send_queued();
        }

        response.await.unwrap_or(Err(LocalCallError::Crashed)).map(drop)
    }
}

impl Exports {
    /// Fails those whose export can no longer be asked for.
    pub(super) fn close(&mut self) {
        self.is_closed = true;
        self.next.clear();
    }

    /// Fails those whose export is in progress, after the end of the program.
    pub(super) fn abandon(&mut self) {
        self.running.clear();
    }
}

impl MailboxState {
    /// Holds an answer until the next export has returned.
    pub(super) fn hold(
        &mut self,
        waiter: Box<MailboxWaiter>,
        result: Result<Bytes, LocalCallError>,
    ) {
        if !self.exports.is_closed {
            self.exports.next.push((waiter, result));
        }
    }

    /// Returns the request for an export, if one is due and the program can take it.
    pub(super) fn begin_export(&mut self) -> Option<InputLine> {
        let Exports { next, is_next_final, is_closed, running } = &mut self.exports;
        if next.is_empty() || !running.is_empty() || !self.queue.take_slot() {
            return None;
        }

        std::mem::swap(next, running);
        *is_closed = *is_next_final;
        let params = if *is_next_final { r#"{"final":true}"# } else { "" };
        let waiter = MailboxWaiter { is_export: true, ..MailboxWaiter::new(oneshot::channel().0) };
        let line = json_rpc::begin(json_rpc::SNAPSHOT, params.as_bytes());
        Some(self.begin_call(line, Box::new(waiter)))
    }

    /// Saves the result of the export `id`, and releases those who have waited for it.
    pub(super) fn finish_export(&mut self, id: u64, result: Result<Bytes, LocalCallError>) {
        let Some(saved) = &self.saved else { return };
        let others = self.in_progress.values().filter_map(|other| other.unanswered());
        let fault = match result {
            Ok(state) => saved
                .export(id, &state, others.collect())
                .err()
                .map(|it| it.to_string()),
            Err(LocalCallError::Agent { message, .. }) => Some(message),
            // The parser reports the limit of a call, but a state has a higher one.
            Err(LocalCallError::TooBig { size, .. }) => {
                Some(LocalCallError::TooBig { size, max: AgentState::MAX_LEN }.to_string())
            }
            Err(error) => Some(error.to_string()),
        };
        let error = saved.record_export(fault);

        for (waiter, result) in self.exports.running.drain(..) {
            waiter.finish(error.clone().map_or(result, Err));
        }
    }
}
