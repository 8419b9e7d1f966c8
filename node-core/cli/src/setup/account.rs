//! Users of this computer, and programs that root runs in their name.

use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use crate::{CliError, CliResult, tool::run_tool};

/// Search path of a command that runs as a user; systemd gives its services the same.
const SEARCH_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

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
    /// Standard output, followed by standard error.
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
    ///
    /// The program gets a session of its own and only pipes, because a process with root's terminal
    /// can type into root's shell (`TIOCSTI` in `ioctl_tty(2)`).
    pub(super) fn run(&self, variables: &[String], words: &[&str]) -> CliResult<Report> {
        let output = Command::new("setsid")
            .args(["--wait", "runuser", "--user", &self.name, "--", "env", "--"])
            .arg(format!("XDG_RUNTIME_DIR={}", self.runtime_folder()))
            .args(variables)
            .args(words)
            .env_clear()
            .env("PATH", SEARCH_PATH)
            .current_dir("/")
            .stdin(Stdio::null())
            .output()
            .map_err(|source| CliError::Io { what: "run a program as Covey's user", source })?;

        let text = [output.stdout, output.stderr].concat();
        Ok(Report {
            has_succeeded: output.status.success(),
            text: String::from_utf8_lossy(&text).trim().to_owned(),
        })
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
}
