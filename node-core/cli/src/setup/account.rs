//! Users of this computer, and programs that root runs in their name.

use std::{
    io::{self, Read as _},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use crate::{CliError, CliResult, tool::run_tool};

/// Search path of a command that runs as a user; systemd gives its services the same.
const SEARCH_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// Time for a program that handles a data folder or its stacks. Its user can freeze it.
pub(super) const TIME_LIMIT: Duration = Duration::from_mins(45);
/// Limit of the output that is kept, in bytes.
const MAX_OUTPUT_LEN: u64 = 256 << 10;
/// Time for the rest of the output of a program that has ended. Its user can keep the pipe open.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(5);

/// User other than root.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Account {
    pub(super) name: String,
    pub(super) uid: u32,
    pub(super) home: PathBuf,
}

/// Outcome of a program that ran as a user.
#[derive(Debug)]
pub(super) struct Report {
    pub(super) has_succeeded: bool,
    /// Standard output and standard error.
    pub(super) text: String,
}

impl Account {
    /// Looks up a user by name or id. `getent` also knows the users of a directory service, which a
    /// static program cannot ask.
    pub(super) fn find(user: &str) -> CliResult<Self> {
        let entry = run_tool("getent", &["passwd", "--", user]).unwrap_or_default();
        match Self::parse(&entry) {
            Some(account) if account.uid != 0 => Ok(account),
            Some(_) => Err(CliError::Usage(
                "your agents would run as root; choose an ordinary user with `--user NAME`".into(),
            )),
            None => Err(CliError::Usage(format!("there is no user {user} on this computer"))),
        }
    }

    /// Lists the users other than root.
    pub(super) fn all() -> Vec<Self> {
        let entries = run_tool("getent", &["passwd"]).unwrap_or_default();
        let accounts = entries.lines().filter_map(Self::parse);
        accounts.filter(|account| account.uid != 0).collect()
    }

    /// Parses a line of `passwd(5)`.
    fn parse(entry: &str) -> Option<Self> {
        let fields: Vec<&str> = entry.split(':').collect();
        let [name, _, uid, _, _, home, _] = fields.as_slice() else {
            return None;
        };
        Some(Self { name: (*name).to_owned(), uid: uid.parse().ok()?, home: home.into() })
    }

    pub(super) fn is_member(&self, group: &str) -> bool {
        let groups = run_tool("id", &["-nG", "--", &self.name]).unwrap_or_default();
        groups.split(' ').any(|name| name == group)
    }

    /// Returns `true` if the user's own systemd also runs without a login.
    pub(super) fn lingers(&self) -> bool {
        Path::new("/var/lib/systemd/linger").join(&self.name).exists()
    }

    /// Returns the folder in which the user's systemd and rootless engines have their sockets.
    pub(super) fn runtime_folder(&self) -> String {
        format!("/run/user/{}", self.uid)
    }

    /// Runs `words` as this user, with nothing of root's environment but `variables`.
    pub(super) fn run(&self, variables: &[String], words: &[&str]) -> CliResult<Report> {
        let mut command = detached(TIME_LIMIT);
        command
            .args(["runuser", "--user", &self.name, "--", "env", "--"])
            .arg(format!("XDG_RUNTIME_DIR={}", self.runtime_folder()))
            .args(variables)
            .args(words)
            .env_clear()
            .env("PATH", SEARCH_PATH)
            .current_dir("/");

        Report::of(command, TIME_LIMIT)
            .map_err(|source| CliError::Io { what: "run a program as Covey's user", source })
    }
}

/// Returns a command that runs its arguments, and kills them after `limit`.
///
/// They get a session of their own, because every process that shares root's terminal can read from
/// it, and can type into root's shell (`TIOCSTI` in `ioctl_tty(2)`).
pub(super) fn detached(limit: Duration) -> Command {
    let mut command = Command::new("setsid");
    command
        .args(["--wait", "timeout", "--signal=KILL", &limit.as_secs_f64().to_string()])
        .stdin(Stdio::null());
    command
}

impl Report {
    /// Runs a command from [`detached`].
    fn of(mut command: Command, limit: Duration) -> io::Result<Self> {
        let (reader, writer) = io::pipe()?;
        let start = Instant::now();
        let mut process = command.stdout(writer.try_clone()?).stderr(writer).spawn()?;
        // The command has this process's copies of the pipe.
        drop(command);

        let (sender, receiver) = mpsc::sync_channel(1);
        thread::Builder::new().spawn(move || {
            let mut bytes = Vec::new();
            let _partly_read = reader.take(MAX_OUTPUT_LEN).read_to_end(&mut bytes);
            sender.send(bytes)
        })?;

        let has_succeeded = process.wait()?.success();
        let bytes = receiver.recv_timeout(OUTPUT_TIMEOUT).unwrap_or_default();
        let mut text = String::from_utf8_lossy(&bytes).into_owned();
        if !has_succeeded && start.elapsed() >= limit {
            text.push_str("\nCovey took too long, and was stopped");
        }
        Ok(Self { has_succeeded, text: text.trim().to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_and_unknown_users_are_refused() {
        for user in ["root", "0", "no such user", "--service=files", ""] {
            assert!(Account::find(user).is_err(), "{user}");
        }
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn program_can_neither_stall_nor_flood_its_caller() {
        let run = |limit, script| {
            let mut command = detached(limit);
            command.args(["sh", "-c", script]);
            Report::of(command, limit).unwrap()
        };

        let frozen = run(Duration::from_millis(100), "kill -STOP $$");
        let flood = run(TIME_LIMIT, "yes");

        assert!(!frozen.has_succeeded && frozen.text.contains("too long"), "{frozen:?}");
        assert!(flood.text.len() as u64 <= MAX_OUTPUT_LEN);
    }
}
