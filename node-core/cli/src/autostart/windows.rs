//! Service on Windows: a command that runs at the user's login.
//!
//! A service of the system would need the user's password, or run without the user's programs.

use std::{
    env,
    process::{Command, Stdio},
};

use super::{Launcher, Service, Trigger, run_tool};
use crate::{CliError, CliResult, out::Out};

/// Registry key with the commands that run at login.
const RUN_KEY: &str = r"HKCU\Software\Microsoft\Windows\CurrentVersion\Run";
/// Flag for process creation: a separate console without a window.
#[cfg(windows)]
const CREATE_NO_WINDOW: u32 = 0x0800_0000;

/// Value under [`RUN_KEY`].
#[derive(Debug)]
pub(super) struct LoginEntry(pub(super) Service);

impl Launcher for LoginEntry {
    fn trigger(&self) -> Option<Trigger> {
        run_tool("reg", &["query", RUN_KEY, "/v", &self.0.name()]).is_ok().then_some(Trigger::Login)
    }

    fn install(&self, _out: &Out) -> CliResult<()> {
        // `covey node` itself would keep a console window open.
        let line = format!("\"{}\" service start {}", self.0.program, self.0.profile_option());
        run_tool("reg", &["add", RUN_KEY, "/f", "/v", &self.0.name(), "/d", &line]).map(drop)
    }

    fn start(&self) -> CliResult<()> {
        let mut command = Command::new(&self.0.program);
        command.arg("node").arg(self.0.profile_option());
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        // Windows cannot delete the working folder of a process.
        command.current_dir(env::home_dir().unwrap_or_else(env::temp_dir));
        #[cfg(windows)]
        std::os::windows::process::CommandExt::creation_flags(&mut command, CREATE_NO_WINDOW);
        command.spawn().map(drop).map_err(|source| CliError::Io { what: "start the node", source })
    }

    fn uninstall(&self) -> CliResult<()> {
        run_tool("reg", &["delete", RUN_KEY, "/f", "/v", &self.0.name()]).map(drop)
    }
}
