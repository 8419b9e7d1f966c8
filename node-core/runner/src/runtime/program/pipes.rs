//! Standard input and output of a program that speaks JSON-RPC.
//!
//! `write` feeds the program the lines of its mailbox. `read` passes each line of the output to the
//! mailbox, the node or the log. They run as separate tasks, so that a full pipe in one direction
//! does not block the other.

use std::sync::Arc;

use covey_types::agent::{AgentState, ExitReason, LogStream};
use tokio::{
    io::{AsyncRead, AsyncWriteExt as _},
    process::ChildStdin,
    sync::mpsc,
};

use super::{announcement, node_requests::NodeRequests};
use crate::{
    call::LocalCall,
    log::InstanceLog,
    node_api::NodeApiError,
    runtime::{
        json_rpc::{self, ProgramMessage},
        lifecycle::Signal,
        lines::Lines,
        mailbox::InputLine,
    },
};

/// Maximum length of an output line: the longest result with its envelope.
const MAX_LINE_LEN: usize = LocalCall::MAX_SIZE + (64 << 10);
/// Maximum length of an output line if the agent exports its state, which arrives as one line.
const MAX_STATE_LINE_LEN: usize = AgentState::MAX_LEN + (64 << 10);
/// Size of one write, in bytes: the capacity of a pipe on Linux.
const WRITE_SIZE: usize = 64 << 10;

/// Writes `initialize_line`. Once the program is ready, writes the queued lines until the mailbox
/// closes. Finally writes the `shutdown` notification.
pub(crate) async fn write(
    mut stdin: ChildStdin,
    initialize_line: Vec<u8>,
    mut ready: tokio::sync::oneshot::Receiver<()>,
    mut lines: mpsc::Receiver<InputLine>,
) -> std::io::Result<()> {
    stdin.write_all(&initialize_line).await?;

    if (&mut ready).await.is_ok() {
        while let Some(InputLine { bytes: mut batch, slot }) = lines.recv().await {
            // Lines that are already waiting share one write. We hold their slots until the write
            // is done, so that they keep counting against the mailbox's capacity.
            let mut slots = vec![slot];
            while batch.len() < WRITE_SIZE
                && let Ok(line) = lines.try_recv()
            {
                batch.extend(line.bytes);
                slots.push(line.slot);
            }

            stdin.write_all(&batch).await?;
            drop(slots);
        }
    }

    stdin.write_all(&json_rpc::shutdown()).await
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
            ProgramMessage::Answer { id: Some(id), result } => mailbox.answer(id, result),
            ProgramMessage::Answer { id: None, result } => {
                let has_call = mailbox.answer_without_id(result);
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
            ProgramMessage::Request { id, method, params } => {
                node_requests.serve(id, method, params);
            }
            ProgramMessage::Unreadable { id, reason } => {
                let message = format!("the request cannot be read: {reason}");
                let error = NodeApiError::invalid_params(&message);
                mailbox.send_line(json_rpc::answer(&id, Err(error)));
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
