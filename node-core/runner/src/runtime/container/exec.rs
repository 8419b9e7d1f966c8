//! Runs a person's command in a container, through the exec API of Docker and Podman.
//!
//! The command is first created, and then started on a connection that carries its input and
//! output. The API has no way to end a command. Each command therefore gets a random *mark* in its
//! environment, by which a second command can find and kill its processes.

use std::{future::pending, io, time::Duration};

use covey_os::entropy;
use covey_types::{
    exec::{ExecCommand, ExecInput, ExecOutput, TerminalSize},
    ids::hex,
};
use hyper::Method;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    sync::{RwLock, mpsc},
    time::{self, Instant},
};

use super::{
    InstanceContainer, RETRY_INTERVAL,
    engine::{EngineError, no_response},
    socket::{OwnedReadHalf, OwnedWriteHalf, connect},
};
use crate::{
    job::JobStream,
    runtime::{
        exec::{copy_input, copy_output},
        lifecycle::ProgramStartError,
    },
};

/// Variable that marks the processes of one command.
const MARK_VARIABLE: &str = "COVEY_EXEC";
/// Script that ends the processes whose environment contains the mark, which it gets as `$0`.
/// Without it, a command would keep running after its client has left. It avoids tools such as
/// `grep`, which an image may lack.
const KILL_SCRIPT: &str = r#"for signal in HUP KILL; do for process in /proc/[0-9]*; do
while read -r line || [ -n "$line" ]; do
case $line in *"$0"*) kill -s $signal "${process#/proc/}";; esac
done <"$process/environ"; done; sleep 1; done"#;
/// Timeout for the end of a pause, for the response to a start, and for the exit code. Each takes
/// seconds at most on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Number of the standard error stream in the head of a frame.
const STDERR: u8 = 2;

impl InstanceContainer {
    /// Runs a command until it ends, or until `output` is closed. Returns the final item for
    /// `output`, which tells how the command ended.
    ///
    /// The command starts under a read lock of `gate`, so that no snapshot pauses the container
    /// meanwhile.
    pub(crate) async fn exec(
        &self,
        gate: &RwLock<()>,
        command: &ExecCommand,
        mut input: mpsc::Receiver<ExecInput>,
        output: &mpsc::Sender<ExecOutput>,
    ) -> Result<ExecOutput, ProgramStartError> {
        let nonce = entropy::bytes::<8>().map_err(|error| io::Error::other(error.to_string()))?;
        let mark = format!("{MARK_VARIABLE}={}", hex(&nonce));
        let has_terminal = command.terminal.is_some();
        let request = exec_request(command, &mark);

        let not_paused = gate.read().await;
        let id = self.create_exec(&request).await?;
        let attachment = time::timeout(TIMEOUT, self.attach(&id, command.terminal)).await;
        let (reader, mut writer) = attachment.map_err(no_response)??;
        drop(not_paused);

        let write = async {
            // Podman 4 ignores the size at the start.
            if let Some(size) = command.terminal {
                self.resize(&id, size).await;
            }
            // `copy_input` returns whenever the terminal is resized, and `None` at the input's end.
            while let Some(size) = copy_input(&mut input, &mut writer).await {
                self.resize(&id, size).await;
            }

            // The command may keep writing after its input has ended. This future therefore never
            // completes, which would end the `select!` below.
            input.close();
            let _closed_already = writer.shutdown().await;
            pending::<()>().await;
        };
        let read = async {
            if has_terminal {
                copy_output(reader, JobStream::Stdout, output.clone()).await
            } else {
                copy_frames(reader, output).await
            }
        };

        let is_complete = tokio::select! {
            result = read => match result {
                Ok(()) => true,
                // An engine resets the connection of a command that has ended with unread input.
                Err(error) => error.kind() == io::ErrorKind::ConnectionReset,
            },
            () = write => false,
            () = output.closed() => false,
        };
        if is_complete && let Some(status) = self.exit_status(&id).await {
            return Ok(ExecOutput::Exit { status });
        }

        // The reader has left or the connection broke, so the command may still be running.
        if let Err(error) = self.kill_marked(&mark).await {
            tracing::debug!(container = %self.name, %error, "cannot end a command");
        }

        Ok(ExecOutput::aborted("the container has ended, or its engine was lost"))
    }

    /// Creates a command, and returns its id. Waits while the container is paused for a snapshot.
    async fn create_exec(&self, request: &Value) -> Result<String, EngineError> {
        let path = format!("/containers/{}/exec", self.name);
        let deadline = Instant::now() + TIMEOUT;
        let body = loop {
            match self.engine.call(Method::POST, &path, Some(request)).await {
                Err(EngineError::Reported(text))
                    if text.contains("paused") && Instant::now() < deadline => {}
                result => break result?,
            }
            time::sleep(RETRY_INTERVAL).await;
        };

        let response: Value = serde_json::from_slice(&body).map_err(no_response)?;
        match response.get("Id").and_then(Value::as_str) {
            Some(id) => Ok(id.to_owned()),
            None => Err(no_response("the command has no id")),
        }
    }

    /// Starts a command, and returns the connection that carries its streams. An HTTP client is of
    /// no use here: engines take over the connection after the status 101 or 200.
    async fn attach(
        &self,
        id: &str,
        terminal: Option<TerminalSize>,
    ) -> io::Result<(BufReader<OwnedReadHalf>, OwnedWriteHalf)> {
        let size = terminal.map(|size| [size.rows, size.columns]);
        let body = json!({ "Tty": terminal.is_some(), "ConsoleSize": size }).to_string();
        let version = self.engine.version().await.map_err(io::Error::other)?;
        let path = version.path(&format!("/exec/{id}/start"));
        let request = format!(
            "POST {path} HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\n\
             Upgrade: tcp\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );

        let (reader, mut writer) = connect(&self.engine.socket).await?.into_split();
        writer.write_all(request.as_bytes()).await?;

        // Everything after the head of the response is output of the command.
        let mut reader = BufReader::new(reader);
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if reader.read_line(&mut head).await? == 0 {
                break;
            }
        }

        let status_code = head.split(' ').nth(1);
        if matches!(status_code, Some("101" | "200")) {
            return Ok((reader, writer));
        }

        let status = head.lines().next().unwrap_or_default();
        Err(io::Error::other(format!("the container engine refuses the command: {status}")))
    }

    async fn resize(&self, id: &str, size: TerminalSize) {
        let path = format!("/exec/{id}/resize?h={}&w={}", size.rows, size.columns);
        let _ended_already = self.engine.call(Method::POST, &path, None).await;
    }

    /// Returns the exit status of a command whose output has ended; `None` if the engine has none.
    async fn exit_status(&self, id: &str) -> Option<u8> {
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            let state: Value = self.engine.get(&format!("/exec/{id}/json")).await.ok()?;
            if !state.get("Running")?.as_bool()? {
                return u8::try_from(state.get("ExitCode")?.as_u64()?).ok();
            }
            time::sleep(RETRY_INTERVAL).await;
        }

        None
    }

    /// Ends the processes in the container that have `mark` in their environment.
    async fn kill_marked(&self, mark: &str) -> Result<(), EngineError> {
        let id = self
            .create_exec(&json!({ "Cmd": ["sh", "-c", KILL_SCRIPT, mark] }))
            .await?;
        let body = json!({ "Detach": true });
        self.engine
            .call(Method::POST, &format!("/exec/{id}/start"), Some(&body))
            .await
            .map(drop)
    }
}

/// Returns the request that creates `command`, with `mark` in its environment.
fn exec_request(command: &ExecCommand, mark: &str) -> Value {
    let has_terminal = command.terminal.is_some();
    let mut variables = Vec::new();
    if has_terminal {
        variables.push(format!("TERM={}", ExecCommand::TERMINAL_TYPE));
    }
    variables.push(mark.to_owned());

    json!({
        "Cmd": command.words_or_shell(),
        "Env": variables,
        "Tty": has_terminal,
        "AttachStdin": true,
        "AttachStdout": true,
        "AttachStderr": true,
    })
}

/// Copies the output of a command without a terminal. Each frame has the number of its stream,
/// three zeros, its length in four bytes, and the output.
async fn copy_frames(
    mut reader: BufReader<OwnedReadHalf>,
    output: &mpsc::Sender<ExecOutput>,
) -> io::Result<()> {
    while !reader.fill_buf().await?.is_empty() {
        let [number, ..] = reader.read_u32().await?.to_be_bytes();
        let length = reader.read_u32().await?;
        let stream = if number == STDERR {
            JobStream::Stderr
        } else {
            JobStream::Stdout
        };

        let mut frame = (&mut reader).take(length.into());
        copy_output(&mut frame, stream, output.clone()).await?;
        if frame.limit() > 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }

    Ok(())
}
