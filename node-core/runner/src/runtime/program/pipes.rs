//! Standard input and output of a program that speaks JSON-RPC.
//!
//! `write` feeds the program the lines of its mailbox. `read` passes each line of the output to the
//! mailbox, the node or the log. They run as separate tasks, so that a full pipe in one direction
//! does not block the other.

use std::{io, pin::pin};

use covey_types::agent::{AgentState, ExitReason, LogStream};
use serde::Deserialize;
use serde_json::value::RawValue;
use tokio::{
    io::{AsyncRead, AsyncWriteExt as _},
    process::ChildStdin,
    sync::{mpsc, oneshot},
};

use super::{
    announcement,
    node_requests::{NodeRequests, ProgramRequest, ResponseLine},
};
use crate::{
    call::{LocalCall, LocalCallError},
    log::InstanceLog,
    node_api::NodeApiError,
    runtime::{
        json_rpc::{self, LineContext, ProgramMessage},
        lifecycle::Signal,
        lines::{Lines, OutputLine},
        mailbox::{InputLine, Mailbox},
        state::{ChangeCause, SavedState},
    },
};

/// Maximum length of an output line: the longest result with its envelope.
const MAX_LINE_LEN: usize = LocalCall::MAX_SIZE + (64 << 10);
/// Maximum length of an output line if the agent exports its state, which arrives as one line.
const MAX_STATE_LINE_LEN: usize = AgentState::MAX_LEN + (64 << 10);
/// Size of one write, in bytes: the capacity of a pipe on Linux.
const WRITE_SIZE: usize = 64 << 10;

/// Number of `SIGKILL`, for the exit reason of a program that is killed for an invalid change.
const KILL_SIGNAL: i32 = 9;

/// Change of the state in a line of an incremental program.
#[derive(Deserialize)]
struct StateChange<'a> {
    /// Id of the call or notice whose handler has made the change.
    call: Option<u64>,
    #[serde(borrow)]
    patch: &'a RawValue,
}

/// Reader of a program's output.
struct OutputReader {
    node_requests: NodeRequests,
    log: InstanceLog,
    /// `true` once the program has answered `initialize`.
    is_ready: bool,
}

/// What is left to do for a line, and may have to wait.
enum FollowUp {
    Signal(Signal),
    /// Answers the request with this id.
    Reject(String, NodeApiError),
    /// Reads no further line.
    Stop,
}

/// Standard input of a program. The responses to its requests are written during every wait.
pub(crate) struct ProgramInput {
    pub(crate) stdin: ChildStdin,
    pub(crate) responses: mpsc::Receiver<ResponseLine>,
}

impl ProgramInput {
    /// Writes responses until `event` completes.
    async fn respond_until<T>(&mut self, event: impl Future<Output = T> + Send) -> io::Result<T> {
        let mut event = pin!(event);
        loop {
            // The choice is random, so that neither responses nor messages can starve.
            let response = tokio::select! {
                Some(response) = self.responses.recv() => response,
                output = &mut event => return Ok(output),
            };

            // The program may send its next request as soon as it has read this response.
            drop(response.permit);
            self.stdin.write_all(&response.bytes).await?;
        }
    }
}

/// Writes `initialize_line`. Once the program is ready, writes the queued lines until the mailbox
/// closes. Then writes the `shutdown` notification, and lets the program finish its work.
pub(crate) async fn write(
    mut input: ProgramInput,
    initialize_line: Vec<u8>,
    ready: oneshot::Receiver<()>,
    mut lines: mpsc::Receiver<InputLine>,
    mailbox: Mailbox,
) -> io::Result<()> {
    input.stdin.write_all(&initialize_line).await?;

    if input.respond_until(ready).await?.is_ok() {
        while let Some(first_line) = input.respond_until(lines.recv()).await? {
            // Lines that are already waiting share one write. We hold their slots until the write
            // is done, so that they keep counting against the mailbox's capacity.
            let mut batch = first_line.bytes;
            let mut slots = vec![first_line.slot];
            while batch.len() < WRITE_SIZE
                && let Ok(line) = lines.try_recv()
            {
                batch.extend(line.bytes);
                slots.push(line.slot);
            }

            input.stdin.write_all(&batch).await?;
            drop(slots);
        }
    }

    input.stdin.write_all(&json_rpc::shutdown()).await?;

    // Calls in progress may still make requests, for example to release a lock.
    input.respond_until(mailbox.drained()).await
}

/// Reads the output of a program until its end. Lines that are not messages go to the log.
pub(crate) async fn read(
    stdout: impl AsyncRead + Unpin,
    node_requests: NodeRequests,
    log: InstanceLog,
    signals: mpsc::Sender<Signal>,
) {
    let state = node_requests.instance.state.clone();
    let max_line_len = if state.is_some() {
        MAX_STATE_LINE_LEN
    } else {
        MAX_LINE_LEN
    };
    let mut lines = Lines::new(stdout, max_line_len);
    let mut reader = OutputReader { node_requests, log, is_ready: false };

    while let Ok(Some(line)) = lines.next().await {
        if line.bytes.trim_ascii().is_empty() {
            continue;
        }

        match reader.take_line(&line, state.as_deref()) {
            None => {}
            Some(FollowUp::Reject(id, error)) => reader.node_requests.reject(&id, error).await,
            Some(FollowUp::Signal(signal)) => {
                let is_last = matches!(signal, Signal::Failed(_));
                // Sending fails only if the instance has already ended.
                if signals.send(signal).await.is_err() || is_last {
                    return;
                }
            }
            Some(FollowUp::Stop) => return,
        }
    }
}

impl OutputReader {
    /// Handles a line, so that its changes and its message are part of the same commit.
    fn take_line(&mut self, line: &OutputLine, state: Option<&SavedState>) -> Option<FollowUp> {
        let (message, context) = json_rpc::parse_with_context(line);
        let _step = state.map(SavedState::atomically);

        // The program's state now differs from the saved one, so nothing that follows may leave.
        if let Some(state) = state
            && let Err(cause) = self.apply_changes(state, &context)
        {
            let text = format!("is killed, because its state cannot be saved: {cause}");
            self.log.write(LogStream::Host, text);
            self.node_requests
                .instance
                .kill(ExitReason::Killed { signal: KILL_SIGNAL });
            return Some(FollowUp::Stop);
        }

        self.take_message(line, message, context.call)
    }

    fn apply_changes(&self, state: &SavedState, context: &LineContext) -> Result<(), String> {
        let mailbox = &self.node_requests.mailbox;
        if (context.changes.is_empty() && !context.is_broken) || !mailbox.is_incremental() {
            return Ok(());
        }
        if context.is_broken {
            let limit = AgentState::MAX_LEN;
            return Err(format!("a line is no JSON, or has more than {limit} bytes"));
        }

        let changes: Vec<StateChange<'_>> =
            serde_json::from_slice(&context.changes).map_err(|error| error.to_string())?;
        for StateChange { call, patch } in changes {
            let cause = call.map_or_else(ChangeCause::default, |id| mailbox.note_change(id));
            state.patch(patch, cause).map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    fn take_message(
        &mut self,
        line: &OutputLine,
        message: ProgramMessage,
        cause: Option<u64>,
    ) -> Option<FollowUp> {
        let Self { node_requests, log, is_ready } = self;
        let mailbox = &node_requests.mailbox;

        match message {
            // A response without an id must belong to `initialize`, because no other request has
            // been sent yet.
            ProgramMessage::Answer { id: None | Some(json_rpc::INITIALIZE), result }
                if !*is_ready =>
            {
                if let Ok(result) = result {
                    announcement::apply(&result, &node_requests.instance, mailbox, log);
                }

                *is_ready = true;
                return Some(FollowUp::Signal(Signal::Ready));
            }
            ProgramMessage::Answer { id: Some(id), result } => {
                mailbox.answer(id, result.map_err(|error| masked(error, log)));
            }
            ProgramMessage::Answer { id: None, result } => {
                if !mailbox.answer_without_id(result.map_err(|error| masked(error, log))) {
                    let text = String::from_utf8_lossy(&line.bytes);
                    log.write(LogStream::Host, format!("an answer belongs to no call: {text}"));
                }
            }
            ProgramMessage::Log(text) => {
                for text_line in text.lines() {
                    log.write(LogStream::Log, text_line.to_owned());
                }
            }
            ProgramMessage::Request { id, method, params, trace } => {
                let refused =
                    node_requests.serve(ProgramRequest { id, method, params, trace, cause })?;
                return Some(FollowUp::Reject(refused.id, NodeApiError::busy()));
            }
            ProgramMessage::Unreadable { id, reason } => {
                let message = format!("the request cannot be read: {reason}");
                return Some(FollowUp::Reject(id, NodeApiError::invalid_params(&message)));
            }
            ProgramMessage::Notification { method, .. } if method == json_rpc::CHANGED => {
                if let Some(state) = &node_requests.instance.state
                    && !mailbox.is_incremental()
                {
                    state.export_due.notify_one();
                }
            }
            ProgramMessage::Notification { method, .. } if method == json_rpc::FINISHED => {
                mailbox.finish_notices();
            }
            // Unknown notifications are ignored, because they may belong to a later version of the
            // protocol.
            ProgramMessage::Notification { .. } => {}
            ProgramMessage::NotStarted(error) => {
                let reason = ExitReason::CannotRun { error: log.masked(error) };
                return Some(FollowUp::Signal(Signal::Failed(reason)));
            }
        }
        None
    }
}

/// Masks secrets in the error of a program. An exception may quote one by accident, as in a URL.
fn masked(error: LocalCallError, log: &InstanceLog) -> LocalCallError {
    let LocalCallError::Agent { code, message, data } = error else {
        return error;
    };
    LocalCallError::Agent {
        code,
        message: log.masked(message),
        data: log.masked_json(&data).into(),
    }
}
