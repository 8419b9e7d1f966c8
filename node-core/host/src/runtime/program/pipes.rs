//! The three pipes of a program, each served by a separate task.

use std::sync::Arc;

use covey_types::agent::{AgentState, ExitReason, LogStream};
use tokio::{
    io::{AsyncRead, AsyncWriteExt as _},
    process::ChildStdin,
    sync::mpsc,
};

use super::{mailbox::InputLine, node_requests::NodeRequests};
use crate::{
    call::LocalCall,
    log::InstanceLog,
    node_api::NodeApiError,
    runtime::{
        instance::InstanceRuntime,
        lines::Lines,
        message::{self, ProgramMessage},
    },
};

/// Effect of the program's output on its instance.
#[derive(Debug)]
pub(crate) enum Signal {
    /// The program answered `initialize`.
    Ready,
    /// The program cannot continue.
    Over(ExitReason),
}

/// Maximum length of an output line: the longest result with its envelope.
const MAX_LINE: usize = LocalCall::MAX_SIZE + (64 << 10);
/// Maximum length of an output line of agents with hand-offs.
const MAX_STATE_LINE: usize = AgentState::MAX_LEN + (64 << 10);
/// Size of one write, in bytes: the capacity of a pipe on Linux.
const WRITE_SIZE: usize = 64 << 10;

/// Writes the first line, then queued lines as they arrive, and finally the `shutdown`
/// notification.
pub(crate) async fn write(
    mut to: ChildStdin,
    first: Vec<u8>,
    mut ready: tokio::sync::oneshot::Receiver<()>,
    mut lines: mpsc::Receiver<InputLine>,
) -> std::io::Result<()> {
    to.write_all(&first).await?;
    if (&mut ready).await.is_ok() {
        while let Some(InputLine { bytes: mut batch, place }) = lines.recv().await {
            let mut places = vec![place];
            while batch.len() < WRITE_SIZE
                && let Ok(line) = lines.try_recv()
            {
                batch.extend(line.bytes);
                places.push(line.place);
            }
            to.write_all(&batch).await?;
            drop(places);
        }
    }
    to.write_all(&message::shutdown()).await
}

/// Reads the output of a program until its end. Lines that are no messages go to the log.
pub(crate) async fn read(
    from: impl AsyncRead + Unpin,
    mut counter: NodeRequests,
    log: InstanceLog,
    signals: mpsc::Sender<Signal>,
) {
    let instance = Arc::clone(&counter.instance);
    let InstanceRuntime::Process(mailbox) = &instance.body else { return };
    let longest = if instance.handoff.is_some() { MAX_STATE_LINE } else { MAX_LINE };
    let mut lines = Lines::new(from, longest);
    let mut ready = false;
    while let Ok(Some(line)) = lines.next().await {
        if line.bytes.trim_ascii().is_empty() {
            continue;
        }
        let signal = match message::parse(&line) {
            // No other request has been sent yet.
            ProgramMessage::Answer { id: None | Some(message::INITIALIZE), .. } if !ready => {
                ready = true;
                Signal::Ready
            }
            ProgramMessage::Answer { id: Some(id), result } => {
                mailbox.answer(id, result);
                continue;
            }
            ProgramMessage::Answer { id: None, result } => {
                if !mailbox.answer_without_id(result) {
                    let text = String::from_utf8_lossy(&line.bytes);
                    let text = format!("an answer belongs to no call: {text}");
                    log.write(LogStream::Host, text);
                }
                continue;
            }
            ProgramMessage::Log(text) => {
                text.lines().for_each(|line| log.write(LogStream::Log, line.to_owned()));
                continue;
            }
            ProgramMessage::Request { id, method, params } => {
                counter.serve(id, method, params);
                continue;
            }
            ProgramMessage::Unreadable { id, why: reason } => {
                let reason = format!("the request cannot be read: {reason}");
                mailbox.send_line(message::answer(&id, Err(NodeApiError::invalid_params(&reason))));
                continue;
            }
            // An agent may send notifications of a later version.
            ProgramMessage::Notification { .. } => continue,
            ProgramMessage::NotStarted(error) => {
                Signal::Over(ExitReason::CannotRun { error: log.masked(error) })
            }
        };
        let is_over = matches!(signal, Signal::Over(_));
        if signals.send(signal).await.is_err() || is_over {
            return;
        }
    }
}
