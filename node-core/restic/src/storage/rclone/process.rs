//! Processes of the installed rclone: single commands, and the server for restic's REST protocol.

use std::{env, io, path::Path, process::Stdio, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_os::task::Task;
use http_body_util::Full;
use hyper::client::conn::http2::{self, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::{Child, ChildStderr, Command},
};

use super::config_file::ConfigFile;
use crate::storage::{
    Result, StorageError,
    adapter::{CONNECT_TIMEOUT, STALL_TIMEOUT, no_answer, unreachable},
};

/// Running `rclone serve restic`. It speaks HTTP/2 on its standard input and output, so it opens no
/// port, and it exits when Covey does.
pub(super) struct Server {
    pub(super) requests: SendRequest<Full<Bytes>>,
    last_message: Arc<Mutex<String>>,
    _process: Child,
    _connection: Task<hyper::Result<()>>,
    _log: Task,
}

impl Server {
    /// Starts the server for the folder `place`.
    pub(super) async fn start(config_file: &ConfigFile, place: &str) -> Result<Self> {
        let mut process = configured(config_file)
            .args(["serve", "restic", "--stdio", "--cache-objects=false", place])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(|error| not_started(&error))?;
        let input = process.stdin.take().ok_or_else(no_answer)?;
        let output = process.stdout.take().ok_or_else(no_answer)?;
        let log = process.stderr.take().ok_or_else(no_answer)?;

        let pipes = TokioIo::new(tokio::io::join(output, input));
        let (requests, connection) = http2::handshake(TokioExecutor::new(), pipes)
            .await
            .map_err(unreachable)?;

        let last_message = Arc::default();
        Ok(Self {
            requests,
            _process: process,
            _connection: Task::spawn(connection),
            _log: Task::spawn(follow_log(log, Arc::clone(&last_message))),
            last_message,
        })
    }

    /// Takes the cause of a failed request from the log, because the response has none.
    pub(super) async fn take_message(&self) -> String {
        // The log is another pipe, which may be read a moment after the response.
        tokio::time::sleep(Duration::from_millis(200)).await;
        std::mem::take(&mut *self.last_message.lock())
    }
}

async fn follow_log(log: ChildStderr, last_message: Arc<Mutex<String>>) {
    let mut lines = BufReader::new(log).split(b'\n');
    while let Ok(Some(line)) = lines.next_segment().await {
        *last_message.lock() = String::from_utf8_lossy(&line).into_owned();
    }
}

/// Returns a command for rclone with the user's own configuration.
pub(super) fn command() -> Command {
    // An app on macOS does not get the search path of the user's shell.
    let outside_path = ["/opt/homebrew/bin/rclone", "/usr/local/bin/rclone"]
        .into_iter()
        .find(|path| cfg!(target_os = "macos") && Path::new(path).exists());

    let mut command = Command::new(outside_path.unwrap_or("rclone"));
    command
        .arg("--ask-password=false")
        .stdin(Stdio::null())
        .kill_on_drop(true);
    #[cfg(windows)]
    {
        const CREATE_NO_WINDOW: u32 = 0x0800_0000;
        command.creation_flags(CREATE_NO_WINDOW);
    }
    command
}

/// Returns a command for rclone that takes its settings from `config_file` alone.
pub(super) fn configured(config_file: &ConfigFile) -> Command {
    let mut command = command();
    for (name, _) in env::vars_os() {
        let text = name.to_string_lossy();
        if ["RCLONE_", "AWS_", "SSH_"]
            .iter()
            .any(|prefix| text.starts_with(prefix))
        {
            command.env_remove(name);
        }
    }

    command
        .arg("--config")
        .arg(config_file.path())
        .env("RCLONE_CONFIG_PASS", &config_file.password)
        .arg(format!("--contimeout={}s", CONNECT_TIMEOUT.as_secs()))
        .arg(format!("--timeout={}s", STALL_TIMEOUT.as_secs()))
        .args(["--retries=1", "--log-format="])
        // Otherwise, pruned files would keep using the storage.
        .args(["--b2-hard-delete", "--drive-use-trash=false"]);
    command
}

/// Returns the error for an rclone that could not be started.
pub(super) fn not_started(error: &io::Error) -> StorageError {
    StorageError::Unusable(format!(
        "can't start rclone ({error}). Install it on each admin computer: https://rclone.org/install"
    ))
}
