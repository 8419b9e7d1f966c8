//! Mailbox of a program: queued messages, and calls in progress.
//!
//! Messages wait in a queue, ordered by priority, until the program is below its concurrency limit.
//! A call is then *begun*: it gets an id, and its line goes to the task that writes to the
//! program's standard input. The task that reads the program's output passes each response to
//! `answer`, which wakes the caller. Until a call is begun, it can be withdrawn and safely sent
//! elsewhere.
//!
//! Each message from a caller occupies a *slot* until it is done, which limits how many can pile
//! up. The host's own requests, such as exporting the program's state, need no slot.

mod causes;
mod exports;
mod notices;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use covey_types::{
    agent::{AgentLimits, AgentState, MessageQueue, MessageRank, MethodDescription, TaskPriority},
    trace::TraceContext,
};
use parking_lot::Mutex;
use tokio::{
    sync::{mpsc, oneshot, watch},
    time::{sleep_until, timeout_at},
};

use self::{causes::InnerCalls, exports::Exports, notices::Notice};
pub(crate) use self::{exports::ExportKind, notices::Ending};
use super::{
    backlog::{Backlog, MailboxSlot, SlotKind},
    json_rpc,
    state::{KeyedCall, SavedState},
};
use crate::call::{LocalCall, LocalCallError};

/// Pending response to a delivered call. Dropping it withdraws the call, unless the program has
/// begun it.
#[derive(Debug)]
pub(crate) struct PendingAnswer {
    result: oneshot::Receiver<Result<Bytes, LocalCallError>>,
    /// Position of the call in the queue, by which it is withdrawn.
    rank: MessageRank,
    mailbox: Mailbox,
}

/// Queue between callers and a program; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Mailbox(Arc<Mutex<MailboxState>>);

#[derive(Debug)]
struct MailboxState {
    /// Lines to the program; `None` once closed.
    lines: Option<mpsc::Sender<InputLine>>,
    /// Receiving end of `lines`, until the program has started.
    receiver: Option<mpsc::Receiver<InputLine>>,
    /// Set once the program accepts messages.
    open: bool,
    /// Messages that the program has not begun.
    queue: MessageQueue<QueuedMessage>,
    /// Methods that the program has described.
    methods: Vec<MethodDescription>,
    /// Id of the latest request that was sent to the program.
    last_id: u64,
    /// Calls in progress by id, and thus the oldest first.
    in_progress: BTreeMap<u64, Box<MailboxWaiter>>,
    unmatched: UnmatchedAnswers,
    /// State of the agent; `None` if it keeps none.
    saved: Option<Arc<SavedState>>,
    /// `true` if the program sends the changes of its state, and acknowledges notices.
    is_incremental: bool,
    exports: Exports,
    /// Notices that the program has got and not acknowledged, by their ids.
    notices: BTreeMap<u64, Notice>,
    /// Notices that were still queued when the mailbox closed.
    unsent_notices: Vec<Notice>,
    /// Idempotency keys of the notices that are queued or not acknowledged.
    notice_keys: BTreeSet<Arc<str>>,
    has_finished_notices: bool,
    /// Set once the mailbox is closed and no message is in progress.
    is_drained: watch::Sender<bool>,
    /// Time at which the current oldest call in progress became the oldest.
    oldest_since: Instant,
}

/// Line for the program.
#[derive(Debug)]
pub(crate) struct InputLine {
    pub(crate) bytes: Vec<u8>,
    /// Mailbox slot of a notification, held until the line is written.
    pub(crate) slot: Option<MailboxSlot>,
}

/// Message that the program has not begun.
#[derive(Debug)]
enum QueuedMessage {
    /// Encoded request, which still lacks its id and line end, and the caller that waits for it.
    Call(Vec<u8>, Box<MailboxWaiter>),
    /// Notification, which expects no response.
    Notice(Box<Notice>),
}

/// Responses without a usable id, which we match to their calls by elimination.
///
/// Suppose calls 1 and 2 are in progress when such a response arrives. If the program then answers
/// call 2 properly, the earlier response must have been for call 1.
#[derive(Debug, Default)]
struct UnmatchedAnswers {
    results: VecDeque<Result<Bytes, LocalCallError>>,
    /// Ids of the unanswered calls that the responses could belong to.
    calls: BTreeSet<u64>,
}

/// Caller that waits for a response.
#[derive(Debug)]
struct MailboxWaiter {
    reply: oneshot::Sender<Result<Bytes, LocalCallError>>,
    /// Mailbox slot of the call; `None` for requests of the host itself.
    slot: Option<MailboxSlot>,
    /// Set when the program begins the call.
    begun: Option<watch::Sender<bool>>,
    trace: Option<TraceContext>,
    keyed: Option<KeyedCall>,
    inner_calls: InnerCalls,
    /// `true` for the host's request for the whole state.
    is_export: bool,
}

impl MailboxWaiter {
    /// Creates the waiter for a request of the host.
    fn new(reply: oneshot::Sender<Result<Bytes, LocalCallError>>) -> Self {
        Self {
            reply,
            slot: None,
            begun: None,
            trace: None,
            keyed: None,
            inner_calls: InnerCalls::new(),
            is_export: false,
        }
    }

    fn finish(self, result: Result<Bytes, LocalCallError>) {
        // The slot is released first, so that it is free for the caller's next call.
        drop(self.slot);
        // The caller may have stopped waiting.
        let _ = self.reply.send(result);
    }
}

/// Additional capacity of the channel for lines that take no mailbox slot: requests of the host,
/// and the notifications and responses to an MCP server.
const EXTRA_LINE_CAPACITY: usize = 80;

impl PendingAnswer {
    /// Withdraws the call; returns `false` if the program has begun it.
    fn withdraw(&self) -> bool {
        self.mailbox.0.lock().queue.withdraw(self.rank).is_some()
    }
}

impl Drop for PendingAnswer {
    fn drop(&mut self) {
        self.withdraw();
    }
}

impl Mailbox {
    pub(crate) fn new(limits: &AgentLimits, saved: Option<Arc<SavedState>>) -> Self {
        let slots = limits.mailbox.saturating_add(Backlog::MAX_NOTICES);
        let capacity = usize::try_from(slots).unwrap_or(usize::MAX / 2);
        let (lines, receiver) = mpsc::channel(capacity.saturating_add(EXTRA_LINE_CAPACITY));

        Self(Arc::new(Mutex::new(MailboxState {
            lines: Some(lines),
            receiver: Some(receiver),
            open: false,
            queue: MessageQueue::new(limits.concurrency.unwrap_or(1)),
            methods: Vec::new(),
            last_id: json_rpc::INITIALIZE,
            in_progress: BTreeMap::new(),
            unmatched: UnmatchedAnswers::default(),
            saved,
            is_incremental: false,
            exports: Exports::default(),
            notices: BTreeMap::new(),
            unsent_notices: Vec::new(),
            notice_keys: BTreeSet::new(),
            has_finished_notices: false,
            is_drained: watch::Sender::new(false),
            oldest_since: Instant::now(),
        })))
    }

    /// Queues a call behind earlier calls of the same priority.
    pub(crate) fn enqueue(
        &self,
        backlog: &Backlog,
        call: &LocalCall,
    ) -> Result<PendingAnswer, LocalCallError> {
        let slot = backlog
            .reserve(SlotKind::Message, call.params.len())
            .ok_or(LocalCallError::Busy)?;
        let line = json_rpc::begin_call(call);

        let (reply, result) = oneshot::channel();
        let waiter = Box::new(MailboxWaiter {
            slot: Some(slot),
            begun: call.start_signal.clone(),
            trace: call.trace,
            keyed: KeyedCall::of(call),
            ..MailboxWaiter::new(reply)
        });
        let rank = self.queue(call.priority, QueuedMessage::Call(line, waiter))?;

        Ok(PendingAnswer { result, rank, mailbox: self.clone() })
    }

    /// Waits for the response to a delivered call. If the call has a `start_signal`, its deadline
    /// applies only until the program begins the call.
    pub(crate) async fn wait_for_answer(
        pending_answer: Result<PendingAnswer, LocalCallError>,
        call: &LocalCall,
    ) -> Result<Bytes, LocalCallError> {
        let mut pending_answer = pending_answer?;
        let Some(begun) = &call.start_signal else {
            return match timeout_at(call.deadline, &mut pending_answer.result).await {
                Ok(result) => result.unwrap_or(Err(LocalCallError::Crashed)),
                Err(_elapsed) => Err(LocalCallError::TimedOut),
            };
        };

        let mut begun_receiver = begun.subscribe();
        tokio::select! {
            biased;
            result = &mut pending_answer.result => {
                return result.unwrap_or(Err(LocalCallError::Crashed));
            }
            _ = begun_receiver.wait_for(|begun| *begun) => {}
            () = sleep_until(call.deadline) => {
                // The program may have begun the call at the last moment.
                if pending_answer.withdraw() {
                    return Err(LocalCallError::Busy);
                }
            }
        }

        // The program has begun the call, so the deadline no longer applies.
        (&mut pending_answer.result)
            .await
            .unwrap_or(Err(LocalCallError::Crashed))
    }

    /// Waits until an incremental program has sent all changes that it has made so far.
    pub(crate) async fn flush(&self) -> Result<(), LocalCallError> {
        self.request(json_rpc::FLUSH, &[]).await
    }

    /// Restores a state in the program.
    pub(crate) async fn restore(&self, state: &AgentState) -> Result<(), LocalCallError> {
        let params = [br#"{"state":"#, &*state.0, b"}"].concat();
        self.request(json_rpc::RESTORE, &params).await
    }

    /// Tells the program that its state is in place. No call may have been admitted yet.
    pub(crate) fn send_ready(&self) {
        self.send_line(json_rpc::finish_notice(json_rpc::begin(json_rpc::READY, &[])));
    }

    /// Sends a request of the host with high priority, and waits for the response. The request needs
    /// no deadline of its own, because the program's timeout for a message applies to it.
    async fn request(&self, method: &str, params: &[u8]) -> Result<(), LocalCallError> {
        let (reply, response) = oneshot::channel();
        let waiter = Box::new(MailboxWaiter::new(reply));
        self.queue(
            TaskPriority::High,
            QueuedMessage::Call(json_rpc::begin(method, params), waiter),
        )?;

        response.await.unwrap_or(Err(LocalCallError::Crashed)).map(drop)
    }

    /// Adds a message to the queue, and sends it at once if the program can take it.
    fn queue(
        &self,
        priority: TaskPriority,
        message: QueuedMessage,
    ) -> Result<MessageRank, LocalCallError> {
        let mut state = self.0.lock();
        if state.lines.is_none() {
            return Err(LocalCallError::Stopping);
        }

        let expects_response = matches!(message, QueuedMessage::Call(..));
        let rank = state.queue.push(priority, expects_response, message);
        state.send_queued();
        Ok(rank)
    }

    /// Sends a line that is not a call, ahead of the queued messages. Returns `false` if the line
    /// is dropped because the channel to the program is full or closed.
    pub(crate) fn send_line(&self, line: Vec<u8>) -> bool {
        let state = self.0.lock();
        let Some(lines) = &state.lines else { return false };
        lines.try_send(InputLine { bytes: line, slot: None }).is_ok()
    }

    /// Delivers a response to its caller. The response is dropped if no caller waits.
    pub(crate) fn answer(&self, id: u64, result: Result<Bytes, LocalCallError>) {
        self.deliver(id, result);
        self.match_answers();
    }

    /// Keeps a response without a usable id until we can tell which call it is for; see
    /// `UnmatchedAnswers`. Returns `false` if no call is in progress.
    pub(crate) fn answer_without_id(&self, result: Result<Bytes, LocalCallError>) -> bool {
        let mut state = self.0.lock();
        let calls: Vec<_> = state.in_progress.keys().copied().collect();
        if calls.is_empty() {
            return false;
        }

        state.unmatched.calls.extend(calls);
        state.unmatched.results.push_back(result);
        drop(state);

        self.match_answers();
        true
    }

    /// Delivers each unmatched response whose call can be identified by now.
    fn match_answers(&self) {
        loop {
            // The lock must be released before `deliver` takes it again.
            let next = self.0.lock().unmatched.pop_match();
            let Some((id, result)) = next else { return };
            self.deliver(id, result);
        }
    }

    /// Completes the call `id` with `result`, and sends the next queued messages to the program.
    fn deliver(&self, id: u64, result: Result<Bytes, LocalCallError>) {
        let mut state = self.0.lock();
        if state.acknowledge(id) {
            return;
        }

        state.unmatched.calls.remove(&id);
        let oldest = state.in_progress.first_key_value().map(|(id, _)| *id);
        let Some(mut waiter) = state.in_progress.remove(&id) else {
            return;
        };

        let size = match &result {
            Ok(response) => response.len(),
            Err(error) => error.size(),
        };
        // The size limit applies only to callers, recognized by their slot. The host's own requests
        // are exempt, because an exported state may be larger.
        let result = if waiter.slot.is_some() && size > LocalCall::MAX_SIZE {
            Err(LocalCallError::TooBig { size, max: LocalCall::MAX_SIZE })
        } else {
            result
        };
        state.record_answer(&mut waiter, &result);

        let needs_export = waiter.slot.is_some() && state.saved.is_some() && !state.is_incremental;
        let finished = if waiter.is_export {
            state.finish_export(id, result);
            None
        } else if needs_export {
            state.hold(waiter, result);
            None
        } else {
            Some((waiter, result))
        };

        if oldest == Some(id) {
            state.oldest_since = Instant::now();
        }
        state.queue.finish();
        state.send_queued();
        state.check_drained();
        drop(state);

        if let Some((waiter, result)) = finished {
            waiter.finish(result);
        }
    }

    /// Takes the receiving end of the lines to the program; succeeds once.
    pub(crate) fn take_lines(&self) -> Option<mpsc::Receiver<InputLine>> {
        self.0.lock().receiver.take()
    }

    /// Records what the program has announced in its response to `initialize`.
    pub(crate) fn announce(
        &self,
        limits: &AgentLimits,
        concurrency: Option<u32>,
        methods: Vec<MethodDescription>,
    ) {
        let mut state = self.0.lock();
        state
            .queue
            .set_concurrency(limits.concurrency.or(concurrency).unwrap_or(1));
        state.methods = methods;
    }

    /// Records that the program sends the changes of its state, and acknowledges notices.
    pub(crate) fn mark_incremental(&self) {
        self.0.lock().is_incremental = true;
    }

    pub(crate) fn is_incremental(&self) -> bool {
        self.0.lock().is_incremental
    }

    /// Returns `true` if the program has reported the end of its work.
    pub(crate) fn has_finished_notices(&self) -> bool {
        self.0.lock().has_finished_notices
    }

    /// Returns the methods that the program has described.
    pub(crate) fn methods(&self) -> Vec<MethodDescription> {
        self.0.lock().methods.clone()
    }

    /// Returns the number of calls that the program handles at once.
    pub(crate) fn concurrency(&self) -> u32 {
        self.0.lock().queue.concurrency()
    }

    /// Marks the program as ready for messages.
    pub(crate) fn open(&self) {
        let mut state = self.0.lock();
        state.open = true;
        state.send_queued();
    }

    /// Rejects further messages. Calls in progress complete; queued calls fail with
    /// [`LocalCallError::Stopping`] and can be sent elsewhere. Queued notices are still delivered,
    /// unless the agent's state can take them to the next instance.
    pub(crate) fn close(&self) {
        let mut state = self.0.lock();
        let Some(lines) = state.lines.take() else { return };
        state.exports.close();

        for message in state.queue.drain() {
            match message {
                QueuedMessage::Notice(notice)
                    if state.open && (state.saved.is_none() || notice.is_event()) =>
                {
                    // A notification is lost if the program no longer reads its input.
                    let _ = lines.try_send(state.begin_notice(*notice));
                }
                QueuedMessage::Notice(notice) => state.unsent_notices.push(*notice),
                QueuedMessage::Call(_, waiter) => {
                    // The caller may have stopped waiting.
                    let _ = waiter.reply.send(Err(LocalCallError::Stopping));
                }
            }
        }
        state.check_drained();
    }

    /// Waits until the mailbox is closed, and the program has finished its messages.
    pub(crate) async fn drained(&self) {
        let mut is_drained = self.0.lock().is_drained.subscribe();
        // Cannot fail: the sender lives as long as `self`.
        let _ = is_drained.wait_for(|is_drained| *is_drained).await;
    }

    /// Returns the trace context of the call that causes the program's requests. We can tell which
    /// call that is only if the program handles one call at a time.
    pub(crate) fn trace(&self) -> Option<TraceContext> {
        let state = self.0.lock();
        if state.queue.concurrency() > 1 {
            return None;
        }
        state.in_progress.values().next()?.trace
    }

    /// Returns `true` if no call is in progress.
    pub(crate) fn is_idle(&self) -> bool {
        self.0.lock().in_progress.is_empty()
    }

    /// Returns `true` if the oldest call in progress has exceeded `limit`.
    ///
    /// The time of a call starts when that call becomes the oldest one in progress, so a program
    /// that answers out of order cannot leave a call unanswered forever.
    pub(crate) fn is_overdue(&self, limit: Duration) -> bool {
        let state = self.0.lock();
        !state.in_progress.is_empty() && state.oldest_since.elapsed() > limit
    }

    /// Fails all calls in progress after the end of the program. Returns `true` if any of them came
    /// from a caller, and not from the host itself.
    pub(crate) fn fail_pending_calls(&self) -> bool {
        self.close();

        let mut state = self.0.lock();
        // If the program never started, nobody took the receiver. Drop it with any waiting lines.
        state.receiver = None;
        state.exports.abandon();
        let calls = std::mem::take(&mut state.in_progress);
        drop(state);

        // Dropping a waiter closes its channel, which the caller reads as a crash.
        calls.into_values().any(|waiter| waiter.slot.is_some())
    }
}

impl UnmatchedAnswers {
    /// Removes the oldest response, and returns it with the id of the oldest candidate call.
    /// Returns `None` while there are more candidates than responses, because we cannot tell yet
    /// which of them were answered.
    fn pop_match(&mut self) -> Option<(u64, Result<Bytes, LocalCallError>)> {
        if self.calls.len() > self.results.len() {
            return None;
        }

        let result = self.results.pop_front()?;
        let Some(call) = self.calls.pop_first() else {
            // No call is left that the remaining responses could belong to.
            self.results.clear();
            return None;
        };

        Some((call, result))
    }
}

impl MailboxState {
    fn check_drained(&self) {
        let has_notices = !self.notices.is_empty() && !self.has_finished_notices;
        if self.lines.is_none() && self.in_progress.is_empty() && !has_notices {
            self.is_drained.send_replace(true);
        }
    }

    /// Sends queued messages up to the concurrency limit of the program.
    fn send_queued(&mut self) {
        if !self.open {
            return;
        }
        let Some(lines) = self.lines.clone() else { return };

        while lines.capacity() > 0
            && let Some(line) = self.begin_export().or_else(|| self.begin_queued())
        {
            // The loop's condition has checked that there is room.
            let _ = lines.try_send(line);
        }
    }

    fn begin_queued(&mut self) -> Option<InputLine> {
        Some(match self.queue.begin()? {
            QueuedMessage::Notice(notice) => self.begin_notice(*notice),
            QueuedMessage::Call(line, waiter) => self.begin_call(line, waiter),
        })
    }

    /// Gives a request its id, and returns its whole line.
    fn begin_call(&mut self, line: Vec<u8>, waiter: Box<MailboxWaiter>) -> InputLine {
        if let Some(begun) = &waiter.begun {
            begun.send_replace(true);
        }
        if self.in_progress.is_empty() {
            self.oldest_since = Instant::now();
        }

        self.last_id += 1;
        self.in_progress.insert(self.last_id, waiter);
        InputLine { bytes: json_rpc::finish(line, self.last_id), slot: None }
    }
}
