//! Commands that start and end the demo.
//!
//! The demo is a throwaway cluster of three nodes on loopback. It runs as a separate process, which
//! these commands control by running `covey demo`.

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
    /// Tasks that own the started processes and wait for them to exit.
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
    /// Prepares a run of `covey --json demo` whose output is captured.
    fn command(&self) -> ApiResult<Command> {
        let program = match &self.program {
            Some(path) if path.exists() => path,
            _ => return Err(failure("the program covey is missing")),
        };

        let mut command = Command::new(program);
        command
            .args(["--json", "demo"])
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        #[cfg(windows)]
        command.creation_flags(covey_os::desktop::CREATE_NO_WINDOW);
        Ok(command)
    }
}

pub(super) async fn start(control: &Control, _: StartDemo) -> ApiResult<DemoStarted> {
    let mut command = control.demo.command()?;
    let mut process = command
        .arg("--attached")
        .stdin(Stdio::piped())
        .spawn()
        .map_err(failure)?;

    // Once the demo is up, it prints its address as one line of JSON.
    let mut line = String::new();
    if let Some(output) = process.stdout.as_mut() {
        BufReader::new(output).read_line(&mut line).await.map_err(failure)?;
    }
    let Ok(started) = serde_json::from_str(&line) else {
        let output = process.wait_with_output().await.map_err(failure)?;
        return Err(error_from_stderr(&output.stderr));
    };

    // The demo exits when its stdin closes, which is how it ends together with this node. `wait`
    // would close stdin at once, so we take it out and hold it open ourselves.
    let input = process.stdin.take();
    control.demo.processes.spawn(async move {
        let _ = process.wait().await;
        drop(input);
    });

    Ok(started)
}

pub(super) async fn end(control: &Control, _: EndDemo) -> ApiResult<()> {
    let mut command = control.demo.command()?;
    let output = command
        .arg("end")
        .stdin(Stdio::null())
        .output()
        .await
        .map_err(failure)?;

    match output.status.code() {
        Some(0 | NOT_RUNNING) => Ok(()),
        _ => Err(error_from_stderr(&output.stderr)),
    }
}

/// Turns the last line that a failed `covey demo` printed into an error.
fn error_from_stderr(stderr: &[u8]) -> ApiError {
    let text = String::from_utf8_lossy(stderr);
    let last_line = text.lines().last().unwrap_or("it was killed");
    failure(last_line.trim_start_matches("covey: "))
}

fn failure(reason: impl Display) -> ApiError {
    ErrorCode::Unavailable { reason: format!("the demo failed: {reason}") }.into()
}

#[cfg(test)]
mod tests {
    use covey_api::command::{CommandRequest as _, END_DEMO, START_DEMO};

    use super::*;

    #[test]
    fn window_knows_the_names_of_the_demo_commands() {
        assert_eq!([StartDemo::COMMAND, EndDemo::COMMAND], [START_DEMO, END_DEMO]);
    }
}
