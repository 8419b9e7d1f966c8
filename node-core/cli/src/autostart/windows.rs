//! Service on Windows: a command that runs at the user's login.
//!
//! A real Windows service would either need the user's password, or run under another account that
//! lacks the user's programs.

use std::{
    env,
    process::{Command, Stdio},
};

use covey_os::desktop::RUN_KEY;

use super::{Launcher, Service, Trigger, run_tool};
use crate::{CliError, CliResult, out::Out};

/// Flag for process creation: a separate console without a window.
#[cfg(windows)]
const CREATE_NO_WINDOW: u32 = 0x0800_0000;

/// Registry value under [`RUN_KEY`] that starts the node.
#[derive(Debug)]
pub(super) struct LoginEntry {
    pub(super) service: Service,
}

impl Launcher for LoginEntry {
    fn trigger(&self) -> Option<Trigger> {
        let is_installed = run_tool("reg", &["query", RUN_KEY, "/v", &self.service.name()]).is_ok();
        if is_installed { Some(Trigger::Login) } else { None }
    }

    fn install(&self, _out: &Out) -> CliResult<()> {
        // Running `covey node` at login would keep a console window open. `covey autostart start`
        // instead starts the node without a window, and exits.
        let line = format!(
            "\"{}\" autostart start {}",
            self.service.program,
            self.service.profile_option()
        );
        run_tool("reg", &["add", RUN_KEY, "/f", "/v", &self.service.name(), "/d", &line]).map(drop)
    }

    fn start(&self) -> CliResult<()> {
        let mut command = Command::new(&self.service.program);
        command.arg("node").arg(self.service.profile_option());
        command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());

        // Windows cannot delete the working folder of a process, so the node must not inherit ours.
        command.current_dir(env::home_dir().unwrap_or_else(env::temp_dir));
        #[cfg(windows)]
        std::os::windows::process::CommandExt::creation_flags(&mut command, CREATE_NO_WINDOW);

        command
            .spawn()
            .map(drop)
            .map_err(|source| CliError::Io { what: "start Covey", source })
    }

    fn uninstall(&self) -> CliResult<()> {
        run_tool("reg", &["delete", RUN_KEY, "/f", "/v", &self.service.name()]).map(drop)
    }
}
