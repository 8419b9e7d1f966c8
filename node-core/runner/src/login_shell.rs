//! `PATH` of the user's login shell.
//!
//! On macOS, launchd starts apps and daemons with only the system's folders in `PATH`. Homebrew,
//! `nvm` and `uv` add their folders in the startup files of the shell. The node therefore asks the
//! shell once, so that agents find the same programs as the user does in a terminal.

use std::{
    ffi::OsString,
    io::{self, BufRead as _, BufReader},
    os::unix::ffi::OsStringExt as _,
    process::{Command, Stdio},
    sync::mpsc::sync_channel,
    thread,
    time::Duration,
};

/// Line that separates the output of the startup files from the path.
const MARKER: &str = "covey-search-path";

/// Returns the shell's `PATH` if the node has only launchd's default. The first call blocks.
#[cfg(target_os = "macos")]
pub(crate) fn search_path() -> Option<OsString> {
    use std::{env, sync::OnceLock};

    /// Startup files with version managers take seconds, above all right after a login.
    const TIMEOUT: Duration = Duration::from_secs(10);
    static PATH: OnceLock<Option<OsString>> = OnceLock::new();

    PATH.get_or_init(|| {
        // Ask only if launchd (process 1) started the node. A node that was started from a terminal
        // has the user's `PATH` already, and an interactive shell would take over that terminal.
        let has_launchd_path = std::os::unix::process::parent_id() == 1
            && env::var_os("PATH").is_some_and(|path| path == "/usr/bin:/bin:/usr/sbin:/sbin");
        if !has_launchd_path {
            return None;
        }

        let mut shell = Command::new(env::var_os("SHELL").unwrap_or_else(|| "/bin/zsh".into()));
        ask(shell.args(["-i", "-l", "-c"]), TIMEOUT)
            .inspect_err(|error| tracing::warn!(%error, "login shell reports no PATH"))
            .ok()
    })
    .clone()
}

/// Returns the `PATH` of a `shell` that expects a script as its next argument.
fn ask(shell: &mut Command, timeout: Duration) -> io::Result<OsString> {
    // The script uses `printenv`, because `fish` would expand `$PATH` to a list.
    shell.arg(format!("echo; echo {MARKER}; /usr/bin/printenv PATH"));
    let mut child = shell
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()?;
    let output = child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;

    // The output may never end, because daemons such as `ssh-agent` inherit it. A thread therefore
    // reads only up to the line after the marker.
    let (sender, receiver) = sync_channel(1);
    let reader = thread::Builder::new().name("login shell".to_owned()).spawn(move || {
        let line_after_marker = BufReader::new(output)
            .split(b'\n')
            .map_while(Result::ok)
            .skip_while(|line| line != MARKER.as_bytes())
            .nth(1);
        sender.send(line_after_marker)
    });
    let answer = reader.and_then(|_| receiver.recv_timeout(timeout).map_err(io::Error::other));

    // The shell is ended and reaped even if it has not answered.
    let _ended_already = child.kill();
    child.wait()?;

    match answer? {
        Some(path) if !path.is_empty() => Ok(OsString::from_vec(path)),
        _ => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_is_read_past_a_greeting_from_a_shell_that_stays() {
        let script =
            r#"printf 'hello \377'; export PATH='/my tools:/bin'; eval "$0"; exec sleep 1000"#;

        let path = ask(Command::new("sh").args(["-c", script]), Duration::MAX);

        assert_eq!(path.unwrap(), "/my tools:/bin");
    }

    #[test]
    fn shell_that_fails_or_hangs_yields_no_path() {
        for (script, timeout) in [("exit 1", Duration::MAX), ("exec sleep 1000", Duration::ZERO)] {
            assert!(ask(Command::new("sh").args(["-c", script]), timeout).is_err(), "{script}");
        }
    }
}
