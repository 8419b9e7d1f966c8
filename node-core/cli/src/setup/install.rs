//! Installation of a system service, and its update from an archive.
//!
//! A service of a Debian package runs `/usr/bin/covey`, which dpkg puts back after a failed upgrade.
//! Nothing puts back the files of an archive, so their service runs a copy, which only a
//! successful `covey setup` replaces.

use std::{
    env, fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
    time::Duration,
};

use covey_node::driver::Holder;
use tokio::{task::yield_now, time::sleep};

use super::{
    record::Record,
    service::Service,
    upgrade::{self, has_same_content},
};
use crate::{
    CliError, CliResult,
    app_node::hangup,
    autostart::{KEPT_VARIABLES, SUPERVISION, quote},
    node::termination_signal,
    out::Out,
    tool::run_tool,
};

pub(super) const HELPER: &str = "covey-address-helper";
const PACKAGED_PROGRAM: &str = "/usr/bin/covey";
/// Folder of the copy. It is outside the search path, where it would hide a later package.
pub(super) const COPY_FOLDER: &str = "/usr/local/libexec/covey";
/// Programs that a node needs beside itself. The node comes last, so that it is replaced last.
const COPIED_PROGRAMS: [&str; 3] = ["covey-guard", HELPER, "covey"];
/// Interval at which a node that is stopping is checked for its exit.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A service as this program would install it.
#[derive(Debug)]
pub(super) struct Installation<'a> {
    pub(super) service: &'a Service,
    /// Path of this program.
    source: PathBuf,
    /// Program that the unit starts.
    program: PathBuf,
    /// Variables from the user's shell, as `NAME=VALUE`.
    variables: Vec<String>,
}

/// Content of a file before the installation; `None` if there was no file.
type Backup = (PathBuf, Option<Vec<u8>>, u32);

impl<'a> Installation<'a> {
    /// Plans the installation of `service`. Without `variables`, it keeps those of an earlier unit.
    pub(super) fn of(service: &'a Service, variables: &[String]) -> CliResult<Self> {
        let source = this_program()?;
        let is_packaged = source == Path::new(PACKAGED_PROGRAM)
            && run_tool("dpkg-query", &["--search", PACKAGED_PROGRAM]).is_ok();
        let program = if is_packaged || service.is_of_package() {
            PACKAGED_PROGRAM.into()
        } else {
            Path::new(COPY_FOLDER).join("covey")
        };

        let variables = match variables {
            [] => kept_variables(service)?,
            given => given.iter().filter(|variable| is_kept(variable)).cloned().collect(),
        };

        Ok(Self { service, source, program, variables })
    }

    /// Returns the path of the program `name` beside this one.
    pub(super) fn source(&self, name: &str) -> PathBuf {
        self.source.with_file_name(name)
    }

    pub(super) fn data_folder(&self) -> PathBuf {
        self.service.data_folder_with(&self.all_variables())
    }

    /// Returns the variables of the node: an admin's changes to the unit take precedence.
    fn all_variables(&self) -> Vec<String> {
        [self.variables.clone(), self.service.variables()].concat()
    }

    /// Returns `true` if the service runs a copy of another version than this one.
    pub(super) fn is_update(&self) -> bool {
        self.program.starts_with(COPY_FOLDER)
            && self.program.exists()
            && !has_same_content(&self.source, &self.program)
    }

    /// Returns `true` if the service runs as it would after [`Self::apply`].
    pub(super) fn is_complete(&self) -> CliResult<bool> {
        let service = self.service;
        let has_unit = service.is_of_package()
            || fs::read_to_string(service.unit_file()).is_ok_and(|text| text == self.unit_text());
        // An update that was killed has replaced the copy, but has not tried it.
        let state = service.state()?;
        let is_running = if self.program.starts_with(COPY_FOLDER) {
            service
                .program()
                .is_some_and(|program| upgrade::runs(&state, &program))
        } else {
            state.is_ready()
        };
        Ok(has_unit && !self.is_update() && service.is_enabled() && is_running)
    }

    /// Returns the process that uses the data folder without being this service.
    pub(super) fn other_node(&self) -> Option<Holder> {
        let pid = self.service.state().ok()?.pid;
        Holder::find(&self.data_folder()).filter(|holder| holder.pid != Some(pid))
    }

    /// Installs or updates the service, and starts it. After a failure, whatever started Covey
    /// before does so again.
    pub(super) async fn apply(&self, out: &Out) -> CliResult<()> {
        let service = self.service;
        if service.is_of_package() {
            service.systemctl(&["enable"])?;
            return service.systemctl(&["start"]);
        }

        // Other services may share the copy, and get the new version at the same time.
        let mut others = Service::all();
        others.retain(|other| {
            other != service && self.is_update() && other.program().as_ref() == Some(&self.program)
        });

        let mut backups = Vec::new();
        let work = async {
            self.write_files(&mut backups)
                .map_err(|source| CliError::Io { what: "install the service", source })?;
            self.switch(&others).await
        };
        let outcome = tokio::select! {
            // The signal handlers are in place before the first file is replaced.
            biased;
            _ = termination_signal() => Err(interruption()),
            () = hangup() => Err(interruption()),
            outcome = work => outcome,
        };

        if outcome.is_err() {
            if let Err(error) = self.take_back(backups, &others, out) {
                out.error(&error);
            }
            return outcome;
        }

        self.remove_user_unit()
    }

    fn write_files(&self, backups: &mut Vec<Backup>) -> io::Result<()> {
        let mut files = Vec::new();
        if self.program.starts_with(COPY_FOLDER) {
            run_tool("install", &["-d", "-m755", COPY_FOLDER]).map_err(io::Error::other)?;
            for name in COPIED_PROGRAMS {
                let source = self.source(name);
                let bytes = fs::read(&source).map_err(|error| {
                    io::Error::other(format!("cannot read {}: {error}", source.display()))
                })?;
                files.push((Path::new(COPY_FOLDER).join(name), bytes, 0o755));
            }
        }
        files.push((self.service.unit_file(), self.unit_text().into_bytes(), 0o644));

        for (path, bytes, mode) in files {
            let previous = fs::read(&path).ok();
            if previous.as_ref() != Some(&bytes) {
                replace_file(&path, &bytes, mode)?;
                backups.push((path, previous, mode));
            }
        }
        Ok(())
    }

    /// Checks the data folders, and only then stops what runs on them.
    async fn switch(&self, others: &[Service]) -> CliResult<()> {
        let service = self.service;
        run_tool("systemctl", &["daemon-reload"])?;
        for service in others.iter().chain([service]) {
            upgrade::check(service, &self.program, &service.variables())?;
        }

        // An interruption during the checks takes effect here, before anything is stopped.
        yield_now().await;

        // The user's own systemd has the sockets of rootless engines, and applies CPU limits.
        let account = &service.account;
        if !account.lingers() && run_tool("loginctl", &["enable-linger", &account.name]).is_ok() {
            Record::change(|record| record.lingering.insert(account.uid))?;
        }

        if self.other_node().is_some() {
            stop_for_restart(service, &self.data_folder()).await?;
        }
        upgrade::restart(service).await?;
        for other in others {
            if other.state()?.is_wanted() {
                upgrade::restart(other).await?;
            }
        }
        service.systemctl(&["enable"])
    }

    /// Restores the files, and starts what ran before.
    fn take_back(&self, backups: Vec<Backup>, others: &[Service], out: &Out) -> CliResult<()> {
        let service = self.service;
        let is_new_unit = backups
            .iter()
            .any(|(path, previous, _)| *path == service.unit_file() && previous.is_none());
        if is_new_unit {
            service.stop()?;
        }

        for (path, previous, mode) in backups {
            let outcome = match previous {
                Some(bytes) => replace_file(&path, &bytes, mode),
                None => fs::remove_file(&path),
            };
            outcome.map_err(|source| CliError::Io { what: "restore the service", source })?;
        }
        run_tool("systemctl", &["daemon-reload"])?;

        for service in others.iter().chain((!is_new_unit).then_some(service)) {
            if let Some(program) = service.program() {
                upgrade::resume(service, &program, out)?;
            }
        }
        if is_new_unit && !self.systemctl_of_user(&["start"])? {
            out.note("if Covey was running before, start it again in the same way");
        }
        Ok(())
    }

    /// Removes the unit of `covey autostart`, which would start a second node on the same folder.
    fn remove_user_unit(&self) -> CliResult<()> {
        let file = self.service.user_unit_file();
        let (Some(folder), Some(name)) = (file.parent(), file.file_name()) else {
            return Ok(());
        };
        if !file.exists() {
            return Ok(());
        }

        let link = folder.join("default.target.wants").join(name);
        let paths = [link.to_string_lossy(), file.to_string_lossy()];
        let [link, file] = &paths;
        self.service.account.run(&[], &["rm", "-f", "--", link, file])?;
        self.service
            .account
            .run(&[], &["systemctl", "--user", "daemon-reload"])
            .map(drop)
    }

    /// Acts on the unit of `covey autostart`, and returns `true` on success.
    fn systemctl_of_user(&self, arguments: &[&str]) -> CliResult<bool> {
        let file = self.service.user_unit_file();
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let words = [&["systemctl", "--user"], arguments, &[&name]].concat();
        Ok(file.exists() && self.service.account.run(&[], &words)?.has_succeeded)
    }

    fn unit_text(&self) -> String {
        let Service { account, profile, .. } = self.service;
        let uid = account.uid;
        let runtime = format!("XDG_RUNTIME_DIR={}", account.runtime_folder());
        let variables: Vec<String> = self
            .variables
            .iter()
            .chain([&runtime])
            .map(|variable| quote(variable))
            .collect();

        // At shutdown, systemd stops units in reverse: the node hands its agents over while the
        // network, the system's Docker and the user's rootless engines still run.
        format!(
            "# `covey setup` replaces this file; use `systemctl edit` for changes.\n\
             [Unit]\nDescription=Covey node\nDocumentation=man:covey(1)\n\
             Wants=network-online.target user@{uid}.service\n\
             After=network-online.target remote-fs.target docker.service user@{uid}.service \
             covey-address.service\n\n\
             [Service]\nUser={uid}\nWorkingDirectory=~\n\
             ExecStart={} node --profile={profile}\nEnvironment={}\n{SUPERVISION}\n\n\
             [Install]\nWantedBy=multi-user.target\n",
            self.program.display(),
            variables.join(" "),
        )
    }
}

fn interruption() -> CliError {
    CliError::Failed("the setup was interrupted; run it again to finish it".to_owned())
}

pub(super) fn this_program() -> CliResult<PathBuf> {
    env::current_exe().map_err(|source| CliError::Io { what: "find this program", source })
}

/// Returns the variables in the system unit of `service`, or else in its user's own unit.
pub(super) fn kept_variables(service: &Service) -> CliResult<Vec<String>> {
    let text = match fs::read_to_string(service.unit_file()) {
        Ok(text) => text,
        Err(_) if service.is_of_package() => String::new(),
        Err(_) => read_user_unit(service)?,
    };
    Ok(variables_in(&text))
}

/// Returns the unit that `covey autostart` has written; empty if there is none.
pub(super) fn read_user_unit(service: &Service) -> CliResult<String> {
    // The user controls this file, and could make it a link to one of root's secrets.
    let file = service.user_unit_file();
    if !file.is_file() {
        return Ok(String::new());
    }
    let words = ["head", "--bytes=65536", "--", &file.to_string_lossy()];
    Ok(service.account.run(&[], &words)?.text)
}

fn variables_in(unit: &str) -> Vec<String> {
    let line = unit.lines().find_map(|line| line.strip_prefix("Environment="));
    let words = shlex::split(&line.unwrap_or_default().replace("%%", "%"));
    words.into_iter().flatten().filter(|word| is_kept(word)).collect()
}

/// Returns `true` if `variable` may pass from a user into a unit of root.
fn is_kept(variable: &str) -> bool {
    let name = variable.split_once('=').unwrap_or_default().0;
    KEPT_VARIABLES.contains(&name) && !variable.contains(char::is_control)
}

/// Stops the node that uses `folder`, and leaves its stacks running where the node supports that.
pub(super) async fn stop_for_restart(service: &Service, folder: &Path) -> CliResult<()> {
    let Some(holder) = Holder::find(folder) else {
        return Ok(());
    };

    // The process id comes from a file of the user, so root does not send the signal itself.
    let pid = holder.pid.filter(|_| holder.remote_machine().is_none());
    let is_asked = match pid {
        Some(pid) => {
            let words = ["sh", "-c", "kill -USR1 \"$0\"", &pid.to_string()];
            service.account.run(&[], &words)?.has_succeeded
        }
        None => false,
    };
    if !is_asked {
        return Err(CliError::Failed(format!("Covey already runs as {holder}; stop it first")));
    }

    // The node limits this time by the stop timeouts of its agents.
    while Holder::find(folder).as_ref() == Some(&holder) {
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Replaces a file in one of root's folders, atomically and durably.
pub(super) fn replace_file(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let mut file = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(path))?;
    file.write_all(bytes)?;
    #[cfg(unix)]
    file.as_file()
        .set_permissions(std::os::unix::fs::PermissionsExt::from_mode(mode))?;
    #[cfg(not(unix))]
    let _ = mode;
    file.as_file().sync_all()?;

    file.persist(path).map(drop).map_err(io::Error::from)
}

#[cfg(test)]
mod tests {
    use super::{super::account::Account, *};

    #[test]
    fn unit_keeps_its_variables_and_gets_no_further_settings() {
        let ann = Account { name: "ann".to_owned(), uid: 1000, home: "/home/ann".into() };
        let service = Service::of(ann, "default");
        let variables = vec![r#"XDG_DATA_HOME=/100% "mine"\"#.to_owned()];
        let unit = |variables| {
            let (source, program) = (PathBuf::new(), PACKAGED_PROGRAM.into());
            Installation { service: &service, source, program, variables }.unit_text()
        };

        let hostile = unit(vec!["PATH=\nUser=0\rUser=0\0User=0".to_owned()]);

        assert_eq!(variables_in(&unit(variables.clone())), variables);
        assert!(variables_in("Environment=\"PATH=\rUser=0\" LD_PRELOAD=/a sh").is_empty());
        let lines = hostile.split(['\n', '\r', '\0']);
        assert_eq!(lines.filter(|line| line.starts_with("User=")).count(), 1);
        assert!(hostile.contains("docker.service user@1000.service"), "{hostile}");
    }
}
