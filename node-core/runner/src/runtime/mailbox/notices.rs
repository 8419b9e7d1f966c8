//! Notices in a mailbox: messages whose senders wait for no answer.
//!
//! An incremental program acknowledges each notice when it has handled it. The mailbox keeps the
//! notice until then, so that it counts against the limits, and can go to the next instance.

use std::sync::Arc;

use bytes::Bytes;
use serde_json::value::RawValue;

use super::{InnerCalls, InputLine, Mailbox, MailboxState, QueuedMessage};
use crate::{
    call::{LocalCall, LocalCallError},
    runtime::{
        backlog::{Backlog, MailboxSlot, SlotKind},
        json_rpc,
        state::{Direction, KeyedCall, Mail},
    },
};

/// Notice that the program has not finished.
#[derive(Debug)]
pub(super) struct Notice {
    pub(super) call: LocalCall,
    /// Number of the notice in the agent's mail, if an earlier instance has left it.
    pub(super) mail: Option<u64>,
    /// `true` once its handler has changed the state, so that it must not run again.
    pub(super) has_changed: bool,
    pub(super) inner_calls: InnerCalls,
    slot: Option<MailboxSlot>,
}

impl Notice {
    /// Returns `true` for a notice that only this instance can get. The next one may catch up on
    /// events from its own position, and would get it twice.
    pub(super) fn is_event(&self) -> bool {
        &*self.call.method == "event.message"
    }
}

/// How a program has ended, for its unfinished notices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    Planned,
    /// A notice that the program has got may be the cause, and would end the next instance too.
    Crash,
}

impl Mailbox {
    /// Queues a notice behind earlier messages of the same priority.
    pub(crate) fn notify(&self, backlog: &Backlog, call: &LocalCall) -> Result<(), LocalCallError> {
        let slot = backlog
            .reserve(self.notice_kind(), call.params.len())
            .ok_or(LocalCallError::Busy)?;
        self.queue_notice(call.clone(), None, Some(slot))
    }

    /// Queues the notices that earlier instances have left.
    pub(crate) fn deliver_mail(&self, backlog: &Backlog, mail: Vec<(u64, Mail)>) {
        for (number, mail) in mail {
            let call = LocalCall {
                key: mail.key.as_deref().map(Into::into),
                expects_response: false,
                ..LocalCall::new(mail.method.as_str(), mail.params(), tokio::time::Instant::now())
            };

            // These were accepted once, so they are delivered even beyond the limits.
            let slot = backlog.reserve(self.notice_kind(), call.params.len());
            if self.queue_notice(call, Some(number), slot).is_err() {
                return;
            }
        }
    }

    /// Records that the program begins no further notices, and has finished the others.
    pub(crate) fn finish_notices(&self) {
        let mut state = self.0.lock();
        state.has_finished_notices = true;
        state.check_drained();
    }

    /// Saves the unfinished notices for the next instance, after the end of the program. Returns
    /// the number of those that are lost instead.
    pub(crate) fn pass_on_notices(&self, ending: Ending) -> usize {
        let mut state = self.0.lock();
        let begun = std::mem::take(&mut state.notices);
        let unsent = std::mem::take(&mut state.unsent_notices);
        let Some(saved) = state.saved.clone() else {
            return begun.len() + unsent.len();
        };
        drop(state);

        let mut lost = 0;
        let mut kept = Vec::new();
        for notice in begun.into_values().filter(|notice| !notice.has_changed) {
            if ending == Ending::Planned {
                kept.push(notice);
            } else {
                lost += 1;
                notice.mail.inspect(|number| saved.finish_mail(*number));
            }
        }

        for notice in kept.into_iter().chain(unsent) {
            if notice.is_event() {
                lost += 1;
            } else if let Notice { call, mail: None, .. } = notice {
                saved.post(Mail {
                    direction: Direction::Incoming,
                    method: call.method.to_string(),
                    params: serde_json::from_slice::<Box<RawValue>>(&call.params).ok(),
                    key: call.key.as_deref().map(str::to_owned),
                });
            }
        }
        lost
    }

    fn notice_kind(&self) -> SlotKind {
        if self.is_incremental() {
            SlotKind::Notice
        } else {
            SlotKind::Message
        }
    }

    fn queue_notice(
        &self,
        call: LocalCall,
        mail: Option<u64>,
        slot: Option<MailboxSlot>,
    ) -> Result<(), LocalCallError> {
        if self.0.lock().is_repetition(&call, mail) {
            return Ok(());
        }

        let priority = call.priority;
        let notice =
            Notice { call, mail, has_changed: false, inner_calls: InnerCalls::new(), slot };
        self.queue(priority, QueuedMessage::Notice(Box::new(notice)))
            .map(drop)
    }
}

impl MailboxState {
    /// Returns `true` if a notice with the same key waits or has been handled. Otherwise, this one
    /// counts as waiting from now on.
    fn is_repetition(&mut self, call: &LocalCall, mail: Option<u64>) -> bool {
        let (Some(saved), Some(key), Some(_)) = (&self.saved, &call.key, &self.lines) else {
            return false;
        };

        let is_repetition = saved.has_key(key)
            || saved.awaits_export(key)
            || !self.notice_keys.insert(Arc::clone(key));
        if is_repetition && let Some(number) = mail {
            saved.finish_mail(number);
        }
        is_repetition
    }

    /// Returns the line that gives a notice to the program.
    pub(super) fn begin_notice(&mut self, notice: Notice) -> InputLine {
        let line = json_rpc::begin_call(&notice.call);
        if self.is_incremental {
            self.last_id += 1;
            self.notices.insert(self.last_id, notice);
            return InputLine { bytes: json_rpc::finish_numbered(line, self.last_id), slot: None };
        }

        // Nothing tells when such a program is done with a notice, or what it has changed.
        if let Some(saved) = &self.saved {
            saved.export_due.notify_one();
            if let Some(call) = KeyedCall::of(&notice.call) {
                self.notice_keys.remove(&call.key);
                saved.answer_before_export(call, Ok(Bytes::new()), self.last_id);
            }
            notice.mail.inspect(|number| saved.finish_mail(*number));
        }
        InputLine { bytes: json_rpc::finish_notice(line), slot: notice.slot }
    }

    /// Handles the acknowledgement of a notice. Returns `false` if `id` is not that of a notice.
    pub(super) fn acknowledge(&mut self, id: u64) -> bool {
        let Some(notice) = self.notices.remove(&id) else {
            return false;
        };

        if let Some(key) = &notice.call.key {
            self.notice_keys.remove(key);
        }
        if let Some((saved, number)) = self.saved.as_ref().zip(notice.mail) {
            saved.finish_mail(number);
        }
        self.send_queued();
        self.check_drained();
        true
    }
}
