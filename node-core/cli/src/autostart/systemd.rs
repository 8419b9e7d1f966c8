//! Service on Linux: a unit of systemd (`systemd.service(5)`).
//!
//! A unit of the user's systemd needs no root, but cannot be ordered against the system's Docker. At
//! a shutdown, both would stop at once, and the node could not hand its stacks over. A user who may
//! use that Docker therefore gets the system unit of `covey setup`, through `sudo`.

use std::{
    env,
    fmt::Write as _,
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use covey_node::base::options::OptionsError;
use covey_os::profile::{DEFAULT_PROFILE, ProfileError};

use super::{Launcher, Service, Trigger, run_tool};
use crate::{CliError, CliResult, out::Out};

/// Rules for stops and restarts. The unit file of the headless package explains each of them.
pub(crate) const SUPERVISION: &str = "\
Type=notify
TimeoutStartSec=15min
TimeoutStartFailureMode=kill
KillMode=process
RestartKillSignal=SIGUSR1
TimeoutStopSec=infinity
OOMPolicy=continue
Restart=on-failure
RestartSec=5";

/// Folder that exists if systemd manages this computer (`sd_booted(3)`).
pub(crate) const SYSTEMD: &str = "/run/systemd/system";
/// Folder of the units that `covey setup` writes.
pub(crate) const UNIT_FOLDER: &str = "/etc/systemd/system";
/// Socket of the system's Docker.
const DOCKER_SOCKET: &str = "/var/run/docker.sock";

/// Unit of a user's node, in the user's configuration or in the system's.
#[derive(Debug)]
pub(super) struct Unit {
    service: Service,
    user: String,
    /// Folder of the user's unit files.
    folder: PathBuf,
}

impl Unit {
    /// Returns the unit of `service` for this user; fails on a computer without systemd.
    pub(super) fn of(service: Service) -> CliResult<Self> {
        if !Path::new(SYSTEMD).exists() {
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

    fn system_name(&self) -> String {
        unit_name(&self.user, &self.service.profile)
    }

    fn is_of_system(&self) -> bool {
        Path::new(UNIT_FOLDER).join(self.system_name()).exists()
    }

    /// Runs `covey setup` for the service alone.
    fn set_up(&self, options: &[&str]) -> CliResult<()> {
        let profile = self.service.profile_option();
        let command = [
            &self.service.program,
            "setup",
            "--yes",
            "--without=docker,firewall,address,management",
            &profile,
            "--user",
            &self.user,
        ];
        run_tool("sudo", &[&command, options].concat()).map(drop)
    }

    fn install_system_unit(&self, out: &Out) -> CliResult<()> {
        out.note(&format!(
            "installing {} with sudo, so that Covey stops before Docker at a shutdown",
            self.system_name()
        ));
        let variables = self.service.variables.iter();
        let options: Vec<String> = variables
            .map(|(name, value)| format!("--variable={name}={value}"))
            .collect();
        self.set_up(&options.iter().map(String::as_str).collect::<Vec<_>>())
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

impl Launcher for Unit {
    fn trigger(&self) -> Option<Trigger> {
        if self.is_of_system() {
            let wanted = Path::new(UNIT_FOLDER).join("multi-user.target.wants");
            return wanted.join(self.system_name()).exists().then_some(Trigger::Boot);
        }

        let is_enabled = self.folder.join("default.target.wants").join(self.name()).exists();
        if !is_enabled {
            return None;
        }

        Some(if self.lingers() { Trigger::Boot } else { Trigger::Login })
    }

    fn needs_root(&self) -> bool {
        if self.is_of_system() {
            return self.trigger().is_none();
        }
        run_tool("test", &["-w", DOCKER_SOCKET]).is_ok()
    }

    fn install(&self, out: &Out) -> CliResult<()> {
        if self.is_of_system() {
            return self.install_system_unit(out);
        }
        if self.needs_root() {
            let Err(error) = self.install_system_unit(out) else {
                return Ok(());
            };
            out.note(&format!(
                "{error}\nCovey starts without root instead. Until an admin runs `sudo covey \
                 setup --user {}`, your stacks can't move to another computer at a shutdown",
                self.user
            ));
        }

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
        if self.is_of_system() {
            return run_tool("sudo", &["systemctl", "restart", &self.system_name()]).map(drop);
        }
        systemctl(&["restart", &self.name()])
    }

    fn uninstall(&self) -> CliResult<()> {
        if self.is_of_system() {
            return self.set_up(&["--undo", "--keep-stacks"]);
        }

        systemctl(&["disable", "--now", &self.name()])?;
        fs::remove_file(self.folder.join(self.name()))
            .map_err(|source| CliError::Io { what: "remove the unit", source })?;
        systemctl(&["daemon-reload"])
    }
}

/// Returns the name of the system unit that runs a profile of a user.
pub(crate) fn unit_name(user: &str, profile: &str) -> String {
    // Other characters are escaped as in `systemd.unit(5)`.
    let mut name = "covey@".to_owned();
    for byte in user.bytes() {
        if byte.is_ascii_alphanumeric() || b"._-".contains(&byte) {
            name.push(byte.into());
        } else {
            let _infallible = write!(name, "\\x{byte:02x}");
        }
    }

    match profile {
        DEFAULT_PROFILE => format!("{name}.service"),
        profile => format!("{name}:{profile}.service"),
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

    // In a user's unit, `After` names the user's own, rootless engines.
    format!(
        "# `covey autostart install` replaces this file; use `systemctl --user edit` for changes.\n\
         [Unit]\nDescription=Covey node\nAfter=docker.service podman.socket\n\n\
         [Service]\nExecStart={} node {}\nEnvironment={}\n{SUPERVISION}\n\n\
         [Install]\nWantedBy=default.target\n",
        quote(&service.program),
        service.profile_option(),
        variables.join(" "),
    )
}

/// Quotes a word (`systemd.syntax(7)`), and doubles `%` so that systemd does not expand it.
pub(crate) fn quote(word: &str) -> String {
    let word = word.replace('\\', r"\\").replace('"', "\\\"");
    // For systemd, each of these three ends a line.
    let word = word.replace('\n', r"\n").replace('\r', r"\r").replace('\0', "");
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
            variables: vec![("PATH", "/a\"\\\n\r\0User=root".to_owned())],
        };

        let text = unit_text(&service);

        assert!(text.contains("\nExecStart=\"/opt/100%% mine/covey\" node --profile=second\n"));
        assert!(text.contains(r#"Environment="PATH=/a\"\\\n\rUser=root""#), "{text}");
    }

    #[test]
    fn package_supervises_the_node_by_the_same_rules() {
        let unit = include_str!("../../../../packaging/debian/covey.service");

        assert!(SUPERVISION.lines().all(|rule| unit.lines().any(|line| line == rule)));
    }
}
