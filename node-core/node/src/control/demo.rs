//! Commands that start and end the demo, which is a separate process: `covey demo`.

use std::{fmt::Display, path::PathBuf, process::Stdio};

use covey_os::task::TaskSet;
use serde::{Deserialize, Serialize};
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::Command,
};
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, requests::requests_with};

/// Exit code of the command line if no demo is running.
const NOT_RUNNING: i32 = 3;

requests_with! {
    {}
    /// Starts the demo unless it is running. A demo that this command starts ends with this node.
    StartDemo
    /// Ends the demo if it is running, and deletes its files.
    EndDemo
}

/// Running demo.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DemoStarted {
    /// Address of the demo's panel, with its access token.
    pub url: String,
}

/// Program and processes of the demo.
#[derive(Clone, Debug, Default)]
pub(super) struct Demo {
    /// Path of the command line `covey`.
    program: Option<PathBuf>,
    /// Owner of the processes.
    processes: TaskSet,
}

impl Control {
    /// Lets this interface start the demo, with the command line `covey` at `program`.
    #[must_use]
    pub fn with_demo(mut self, program: Option<PathBuf>) -> Self {
        self.demo.program = program;
        self
    }
}

impl Demo {
    fn command(&self) -> ApiResult<Command> {
        let path = self.program.as_ref().filter(|path| path.exists());
        let mut command =
            Command::new(path.ok_or_else(|| failure("the program covey is missing"))?);
        command.args(["--json", "demo"]).stdout(Stdio::piped()).stderr(Stdio::piped());
        #[cfg(windows)]
        command.creation_flags(crate::base::desktop::CREATE_NO_WINDOW);
        Ok(command)
    }
}

pub(super) async fn start(control: &Control, _: StartDemo) -> ApiResult<DemoStarted> {
    let mut command = control.demo.command()?;
    let mut process = command.arg("--attached").stdin(Stdio::piped()).spawn().map_err(failure)?;

    let mut line = String::new();
    if let Some(output) = process.stdout.as_mut() {
        BufReader::new(output).read_line(&mut line).await.map_err(failure)?;
    }
    let Ok(started) = serde_json::from_str(&line) else {
        return Err(last_words(&process.wait_with_output().await.map_err(failure)?.stderr));
    };

    // The demo ends when its input closes, and `wait` would close it.
    let input = process.stdin.take();
    control.demo.processes.spawn(async move {
        drop(process.wait().await);
        drop(input);
    });
    Ok(started)
}

pub(super) async fn end(control: &Control, _: EndDemo) -> ApiResult<()> {
    let mut command = control.demo.command()?;
    let output = command.arg("end").stdin(Stdio::null()).output().await.map_err(failure)?;
    if matches!(output.status.code(), Some(0 | NOT_RUNNING)) {
        return Ok(());
    }
    Err(last_words(&output.stderr))
}

fn last_words(stderr: &[u8]) -> ApiError {
    let text = String::from_utf8_lossy(stderr);
    failure(text.lines().last().unwrap_or("it was killed").trim_start_matches("covey: "))
}

fn failure(reason: impl Display) -> ApiError {
    ErrorCode::Unavailable { reason: format!("the demo failed: {reason}") }.into()
}
