//! Commands that users run in an instance with `covey exec`.
//!
//! A command shares the instance's secrets and data folder. If the agent consists of containers,
//! the command runs inside one of them. If it is a plain program, the command runs *beside* it, as
//! a separate process. Such processes are tracked here, because they have to pause with the program
//! for a snapshot, and end before its last snapshot.

use std::{io, sync::Arc};

use covey_types::{
    agent::AgentSpec,
    exec::{ExecCommand, ExecInput, ExecOutput, TerminalSize},
};
use parking_lot::Mutex;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    sync::{mpsc, watch},
};

use super::{
    process::tree::{Pid, StoppedFamily},
    workload::Workload,
};
use crate::{job::JobStream, log::InstanceLog, node_api::AgentSecrets};

/// Commands of one instance.
#[derive(Debug, Default)]
pub(crate) struct InstanceExecs {
    /// `None` while no process of the instance runs. Each command beside a program holds a receiver
    /// until its processes are dead.
    environment: watch::Sender<Option<Arc<ExecEnvironment>>>,
    /// Process groups of the commands beside a program, until their leaders are reaped.
    pub(crate) groups: Arc<Mutex<Vec<Pid>>>,
}

/// Parts of a running instance that its commands share.
#[derive(Debug)]
pub(crate) struct ExecEnvironment {
    pub(crate) spec: Arc<AgentSpec>,
    pub(crate) log: InstanceLog,
    pub(crate) secrets: AgentSecrets,
    pub(crate) workload: Workload,
}

impl InstanceExecs {
    /// Accepts commands from now on.
    pub(crate) fn open(&self, environment: ExecEnvironment) {
        self.environment.send_replace(Some(Arc::new(environment)));
    }

    /// Returns a receiver of the environment. [`Self::close`] waits until the receiver is dropped.
    pub(crate) fn subscribe(&self) -> watch::Receiver<Option<Arc<ExecEnvironment>>> {
        self.environment.subscribe()
    }

    /// Refuses further commands, and waits until those beside a program are dead, so that none
    /// writes to the data folder after the last snapshot.
    pub(crate) async fn close(&self) {
        self.environment.send_replace(None);
        self.environment.closed().await;
    }

    /// Pauses the commands beside a program for a snapshot, until the result is dropped.
    pub(crate) async fn pause(&self) -> io::Result<Vec<StoppedFamily>> {
        let mut families: Vec<_> =
            self.groups.lock().iter().copied().map(StoppedFamily::new).collect();
        for family in &mut families {
            family.stop_others().await?;
        }
        Ok(families)
    }

    /// Returns the specification of the instance; `None` unless it accepts commands.
    pub(crate) fn spec(&self) -> Option<Arc<AgentSpec>> {
        self.environment
            .borrow()
            .as_ref()
            .map(|environment| Arc::clone(&environment.spec))
    }
}

/// Copies input to `writer` until the terminal is resized, and returns the new size.
///
/// Returns `None` at the end of the input, and once the command stops reading.
pub(crate) async fn copy_input(
    input: &mut mpsc::Receiver<ExecInput>,
    writer: &mut (impl AsyncWrite + Unpin + Send),
) -> Option<TerminalSize> {
    loop {
        match input.recv().await? {
            ExecInput::Stdin { base64 } => writer.write_all(&base64).await.ok()?,
            ExecInput::Resize(size) => return Some(size),
            ExecInput::End => return None,
        }
    }
}

/// Copies one stream of a command to `output`, until either ends.
pub(crate) async fn copy_output(
    mut reader: impl AsyncRead + Unpin + Send,
    stream: JobStream,
    output: mpsc::Sender<ExecOutput>,
) -> io::Result<()> {
    let mut buffer = vec![0; ExecCommand::MAX_CHUNK_LEN];
    loop {
        let length = reader.read(&mut buffer).await?;
        if length == 0 {
            return Ok(());
        }

        let Some(bytes) = buffer.get(..length) else {
            return Ok(());
        };
        let piece = match stream {
            JobStream::Stdout => ExecOutput::Stdout { base64: bytes.into() },
            JobStream::Stderr => ExecOutput::Stderr { base64: bytes.into() },
        };
        output.send(piece).await.map_err(|_gone| io::ErrorKind::BrokenPipe)?;
    }
}
