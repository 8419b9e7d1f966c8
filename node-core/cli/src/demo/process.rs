//! Child processes of the demo.
//!
//! Each child has a pipe from the demo as its standard input, and ends when that pipe closes. No
//! child therefore outlives the demo, even if the demo is killed.

use std::{env, path::Path, process::Stdio, time::Duration};

use tokio::{
    process::Command,
    time::{Instant, sleep},
};

use crate::CliResult;

/// Timeout for each step of starting or ending the demo, generous enough for a busy Raspberry Pi.
pub(super) const SETUP_TIMEOUT: Duration = Duration::from_mins(1);
/// Pause between two attempts. It is short compared to the seconds that the demo needs to start.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Returns the command for `covey demo process ROLE`. The `COVEY_*` environment variables are
/// removed, because they are meant for the user's real cluster.
pub(super) fn command(program: &Path, role: &str) -> Command {
    let mut command = Command::new(program);
    command.args(["demo", "process", role]);
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null());

    for (name, _) in env::vars_os() {
        if name.to_string_lossy().starts_with("COVEY_") {
            command.env_remove(name);
        }
    }

    // Detach the child from the terminal's Ctrl-C. Only the main process should get that signal,
    // so that it can end its children in order.
    #[cfg(unix)]
    command.process_group(0);
    #[cfg(windows)]
    command.creation_flags(covey_os::desktop::CREATE_NO_WINDOW);

    command
}

/// Repeats `attempt` until it succeeds; returns its last error after `limit`.
pub(super) async fn retry<T, F>(limit: Duration, attempt: impl Fn() -> F) -> CliResult<T>
where
    F: Future<Output = CliResult<T>>,
{
    let deadline = Instant::now() + limit;

    loop {
        let result = attempt().await;
        if result.is_ok() || Instant::now() >= deadline {
            return result;
        }
        sleep(RETRY_INTERVAL).await;
    }
}
