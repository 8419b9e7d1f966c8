//! Service on Linux: a unit of the user's systemd (`systemd.service(5)`).
//!
//! Unlike a system unit, a user unit can be installed without root, and lets the node use the
//! user's Podman and set CPU limits.

use std::{
    env, fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use covey_node::base::options::OptionsError;
use covey_os::profile::ProfileError;

use super::{Launcher, Service, Trigger, run_tool};
use crate::{CliError, CliResult, out::Out};

/// Rules for stops and restarts. The unit file of the headless package explains each of them.
const SUPERVISION: &str = "\
KillMode=process
RestartKillSignal=SIGUSR1
TimeoutStopSec=infinity
OOMPolicy=continue
Restart=on-failure
RestartSec=5";

/// Unit in the configuration of a user.
#[derive(Debug)]
pub(super) struct UserUnit {
    service: Service,
    user: String,
    /// Folder of the user's unit files.
    folder: PathBuf,
}

impl UserUnit {
    /// Returns the unit of `service` for this user; fails on a computer without systemd.
    pub(super) fn of(service: Service) -> CliResult<Self> {
        if !Path::new("/run/systemd/system").exists() {
            let text = "autostart needs systemd; on this computer, set up your init system to run `covey \
                 node`";
            return Err(CliError::Failed(text.to_owned()));
        }

        let folder = env::home_dir()
            .ok_or(OptionsError::Profile(ProfileError::NoHome))?
            .join(".config/systemd/user");
        Ok(Self { service, user: run_tool("id", &["-un"])?, folder })
    }

    fn name(&self) -> String {
        format!("{}.service", self.service.name())
    }

    /// Returns `true` if the user's systemd also runs without a login.
    fn lingers(&self) -> bool {
        let answer = run_tool("loginctl", &["show-user", "--property=Linger", &self.user]);
        answer.is_ok_and(|answer| answer == "Linger=yes")
    }

    fn write_file(&self) -> io::Result<()> {
        fs::create_dir_all(&self.folder)?;

        let mut file = fs::File::create(self.folder.join(self.name()))?;
        file.write_all(unit_text(&self.service).as_bytes())?;
        file.sync_all()
    }
}

impl Launcher for UserUnit {
    fn trigger(&self) -> Option<Trigger> {
        let is_enabled = self.folder.join("default.target.wants").join(self.name()).exists();
        if !is_enabled {
            return None;
        }

        Some(if self.lingers() { Trigger::Boot } else { Trigger::Login })
    }

    fn install(&self, out: &Out) -> CliResult<()> {
        // Check first that the user's systemd is reachable. Without a login session, as after `su`,
        // it is not, and we want to fail before anything is written.
        systemctl(&["daemon-reload"])?;

        self.write_file()
            .map_err(|source| CliError::Io { what: "write the unit", source })?;
        systemctl(&["enable", &self.name()])?;

        // Lingering may need root. The service also works without it, while the user is logged in.
        let user = self.user.as_str();
        if !self.lingers()
            && run_tool("loginctl", &["--no-ask-password", "enable-linger", user]).is_err()
        {
            out.note(&format!(
                "Covey stops when you log out; to keep it running, run `sudo loginctl \
                 enable-linger {user}`"
            ));
        }

        Ok(())
    }

    fn start(&self) -> CliResult<()> {
        // `start` would do nothing while the process of a stopped node is still exiting.
        systemctl(&["restart", &self.name()])
    }

    fn uninstall(&self) -> CliResult<()> {
        systemctl(&["disable", "--now", &self.name()])?;
        fs::remove_file(self.folder.join(self.name()))
            .map_err(|source| CliError::Io { what: "remove the unit", source })?;
        systemctl(&["daemon-reload"])
    }
}

fn systemctl(arguments: &[&str]) -> CliResult<()> {
    run_tool("systemctl", &[&["--user"], arguments].concat()).map(drop)
}

fn unit_text(service: &Service) -> String {
    let variables: Vec<String> = service
        .variables
        .iter()
        .map(|(name, value)| quote(&format!("{name}={value}")))
        .collect();

    format!(
        "# `covey autostart install` replaces this file; use `systemctl --user edit` for changes.\n\
         [Unit]\nDescription=Covey node\n\n\
         [Service]\nExecStart={} node {}\nEnvironment={}\n{SUPERVISION}\n\n\
         [Install]\nWantedBy=default.target\n",
        quote(&service.program),
        service.profile_option(),
        variables.join(" "),
    )
}

/// Quotes a word (`systemd.syntax(7)`), and doubles `%` so that systemd does not expand it.
fn quote(word: &str) -> String {
    let word = word.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
    format!("\"{}\"", word.replace('%', "%%"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_and_variables_cannot_add_settings() {
        let service = Service {
            profile: "second".to_owned(),
            program: "/opt/100% mine/covey".to_owned(),
            variables: vec![("PATH", "/a\"\\\nUser=root".to_owned())],
        };

        let text = unit_text(&service);

        assert!(text.contains("\nExecStart=\"/opt/100%% mine/covey\" node --profile=second\n"));
        assert!(text.contains(r#"Environment="PATH=/a\"\\\nUser=root""#), "{text}");
    }

    #[test]
    fn package_supervises_the_node_by_the_same_rules() {
        let unit = include_str!("../../../../packaging/debian/covey.service");

        assert!(SUPERVISION.lines().all(|rule| unit.lines().any(|line| line == rule)));
    }
}
