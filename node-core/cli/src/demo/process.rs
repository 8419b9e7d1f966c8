//! Child processes of the demo.
//!
//! Each child has a pipe from the demo as its standard input, and ends when that pipe closes. No
//! child therefore outlives the demo, even if the demo is killed.

use std::{env, io, path::Path, process::Stdio, thread, time::Duration};

use tokio::{
    process::Command,
    sync::oneshot,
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

/// Waits until standard input closes, which means that the parent process has ended.
pub(crate) async fn parent_ended() {
    let (sender, receiver) = oneshot::channel();

    // This is a plain thread, because a blocking task would keep the runtime from shutting down.
    thread::spawn(move || sender.send(io::copy(&mut io::stdin(), &mut io::sink())));

    // A read error counts as the end of the input.
    let _ = receiver.await;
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
