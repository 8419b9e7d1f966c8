//! Service on macOS: a launch daemon that runs as the user (`launchd.plist(5)`).
//!
//! The alternative, a launch agent, would run only after a login, and would need the user's consent
//! to use the local network (Apple, TN3179).

use std::{io::Write as _, path::Path};

use tempfile::NamedTempFile;

use super::{Launcher, Service, Trigger, run_tool};
use crate::{CliError, CliResult, out::Out};

/// Time after which launchd kills a stopping node. The default of 20 s is too short to move data.
const EXIT_TIMEOUT_S: u32 = 600;

/// Launch daemon of a user's node.
#[derive(Debug)]
pub(super) struct Daemon {
    service: Service,
    user: String,
}

impl Daemon {
    /// Returns the daemon of `service` for this user.
    pub(super) fn of(service: Service) -> CliResult<Self> {
        Ok(Self { service, user: run_tool("id", &["-un"])? })
    }

    fn label(&self) -> String {
        format!("org.covey.{}.{}", self.user, self.service.profile)
    }

    fn path(&self) -> String {
        format!("/Library/LaunchDaemons/{}.plist", self.label())
    }

    /// Removes the daemon from launchd, if it is loaded.
    fn unload(&self) -> CliResult<()> {
        let target = format!("system/{}", self.label());
        if run_tool("launchctl", &["print", &target]).is_ok() {
            sudo(&["launchctl", "bootout", &target])?;
        }
        Ok(())
    }

    /// Returns the contents of the daemon's `.plist` file.
    fn property_list(&self) -> String {
        let Service { program, variables, .. } = &self.service;
        let arguments = [program.as_str(), "node", &self.service.profile_option()].map(xml_string);
        let variables: Vec<String> = variables
            .iter()
            .map(|(name, value)| format!("<key>{name}</key>{}", xml_string(value)))
            .collect();

        // launchd throttles the CPU and the disk for process types other than `Interactive`.
        format!(
            r#"<?xml version="1.0" encoding="UTF-8"?>
<plist version="1.0"><dict>
<key>Label</key>{}
<key>UserName</key>{}
<key>ProgramArguments</key><array>{}</array>
<key>EnvironmentVariables</key><dict>{}</dict>
<key>RunAtLoad</key><true/>
<key>KeepAlive</key><dict><key>SuccessfulExit</key><false/></dict>
<key>ExitTimeOut</key><integer>{EXIT_TIMEOUT_S}</integer>
<key>ProcessType</key><string>Interactive</string>
</dict></plist>
"#,
            xml_string(&self.label()),
            xml_string(&self.user),
            arguments.concat(),
            variables.concat(),
        )
    }
}

impl Launcher for Daemon {
    fn trigger(&self) -> Option<Trigger> {
        let is_installed = Path::new(&self.path()).exists();
        if is_installed { Some(Trigger::Boot) } else { None }
    }

    fn install(&self, out: &Out) -> CliResult<()> {
        // Only root may write to the folder of daemons, so `sudo` copies a temporary file there.
        let write_error = |source| CliError::Io { what: "write the property list", source };
        let mut file = NamedTempFile::new().map_err(write_error)?;
        file.write_all(self.property_list().as_bytes()).map_err(write_error)?;

        let source = file.path().display().to_string();
        out.note(&format!("writing {} with sudo", self.path()));
        sudo(&["install", "-o", "root", "-g", "wheel", "-m", "644", &source, &self.path()])
    }

    fn start(&self) -> CliResult<()> {
        // launchd reads a changed file only when it loads the daemon.
        self.unload()?;
        sudo(&["launchctl", "bootstrap", "system", &self.path()])
    }

    fn uninstall(&self) -> CliResult<()> {
        self.unload()?;
        sudo(&["rm", &self.path()])
    }
}

/// Runs a tool as root; `sudo` asks for the password on the terminal.
fn sudo(command: &[&str]) -> CliResult<()> {
    run_tool("sudo", command).map(drop)
}

/// Returns `text` as an escaped `<string>` element.
fn xml_string(text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    format!("<string>{text}</string>")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn daemon_runs_as_the_user_with_escaped_paths() {
        let service = Service {
            profile: "default".to_owned(),
            program: "/a&b/covey".to_owned(),
            variables: vec![("PATH", "</dict>".to_owned())],
        };

        let text = Daemon { service, user: "ann".to_owned() }.property_list();

        assert!(text.contains("<key>UserName</key><string>ann</string>"), "{text}");
        assert!(text.contains("<array><string>/a&amp;b/covey</string><string>node</string>"));
        assert!(text.contains("<key>PATH</key><string>&lt;/dict&gt;</string>"), "{text}");
    }
}
