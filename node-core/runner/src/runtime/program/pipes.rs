//! Standard input and output of a program that speaks JSON-RPC.
//!
//! `write` feeds the program the lines of its mailbox. `read` passes each line of the output to the
//! mailbox, the node or the log. They run as separate tasks, so that a full pipe in one direction
//! does not block the other.

use std::{io, pin::pin, sync::Arc};

use covey_types::agent::{AgentState, ExitReason, LogStream};
use tokio::{
    io::{AsyncRead, AsyncWriteExt as _},
    process::ChildStdin,
    sync::{mpsc, oneshot},
};

use super::{
    announcement,
    node_requests::{NodeRequests, ResponseLine},
};
use crate::{
    call::{LocalCall, LocalCallError},
    log::InstanceLog,
    node_api::NodeApiError,
    runtime::{
        json_rpc::{self, ProgramMessage},
        lifecycle::Signal,
        lines::Lines,
        mailbox::{InputLine, Mailbox},
    },
};

/// Maximum length of an output line: the longest result with its envelope.
const MAX_LINE_LEN: usize = LocalCall::MAX_SIZE + (64 << 10);
/// Maximum length of an output line if the agent exports its state, which arrives as one line.
const MAX_STATE_LINE_LEN: usize = AgentState::MAX_LEN + (64 << 10);
/// Size of one write, in bytes: the capacity of a pipe on Linux.
const WRITE_SIZE: usize = 64 << 10;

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
    mut node_requests: NodeRequests,
    log: InstanceLog,
    signals: mpsc::Sender<Signal>,
) {
    let instance = Arc::clone(&node_requests.instance);
    let mailbox = node_requests.mailbox.clone();
    let max_line_len = if instance.handoff.is_some() {
        MAX_STATE_LINE_LEN
    } else {
        MAX_LINE_LEN
    };
    let mut lines = Lines::new(stdout, max_line_len);

    let mut is_ready = false;
    while let Ok(Some(line)) = lines.next().await {
        if line.bytes.trim_ascii().is_empty() {
            continue;
        }

        match json_rpc::parse(&line) {
            // A response without an id must belong to `initialize`, because no other request has
            // been sent yet.
            ProgramMessage::Answer { id: None | Some(json_rpc::INITIALIZE), result }
                if !is_ready =>
            {
                if let Ok(result) = result {
                    announcement::apply(&result, &instance, &mailbox, &log);
                }

                is_ready = true;
                if signals.send(Signal::Ready).await.is_err() {
                    return;
                }
            }
            ProgramMessage::Answer { id: Some(id), result } => {
                mailbox.answer(id, result.map_err(|error| masked(error, &log)));
            }
            ProgramMessage::Answer { id: None, result } => {
                let has_call =
                    mailbox.answer_without_id(result.map_err(|error| masked(error, &log)));
                if !has_call {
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
                node_requests.serve(id, method, params, trace).await;
            }
            ProgramMessage::Unreadable { id, reason } => {
                let message = format!("the request cannot be read: {reason}");
                let error = NodeApiError::invalid_params(&message);
                node_requests.reject(&id, error).await;
            }
            ProgramMessage::Notification { method, .. } if method == json_rpc::CHANGED => {
                if let Some(handoff) = &instance.handoff {
                    handoff.mark_changed();
                }
            }
            // Unknown notifications are ignored, because they may belong to a later version of the
            // protocol.
            ProgramMessage::Notification { .. } => {}
            ProgramMessage::NotStarted(error) => {
                let reason = ExitReason::CannotRun { error: log.masked(error) };
                // Sending fails only if the instance has already ended.
                let _ = signals.send(Signal::Failed(reason)).await;
                return;
            }
        }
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
