//! Units of the system's systemd that run a node.
//!
//! The server package has `covey.service`, for the user `covey`. With any other way of installing,
//! `covey setup` writes `covey@USER.service`, or `covey@USER:PROFILE.service`.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use covey_node::base::options::OptionsError;
use covey_os::profile::{self, DEFAULT_PROFILE, ProfileError};

use super::account::{Account, Report};
use crate::{
    CliError, CliResult,
    autostart::{UNIT_FOLDER, service_name, unit_name},
    client::Client,
    import::Owner,
    package,
    tool::run_tool,
};

const PACKAGE_UNIT: &str = "covey.service";
const PACKAGE_USER: &str = "covey";
/// Time for a node to move its stacks away, as an argument of `timeout(1)`.
const STOP_TIMEOUT: &str = "30m";

/// Unit of one node, which need not be installed yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Service {
    pub(super) unit: String,
    pub(super) account: Account,
    pub(super) profile: String,
}

/// State of a unit, from the properties of `org.freedesktop.systemd1(5)`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct State {
    /// `ActiveState`.
    pub(super) active: String,
    /// `SubState`.
    pub(super) phase: String,
    /// Process of the node; 0 if there is none.
    pub(super) pid: u32,
    /// Id of the latest start.
    pub(super) invocation: String,
}

pub(super) fn is_profile_name(name: &str) -> bool {
    !matches!(profile::data_dir(name), Err(ProfileError::Name(_)))
}

/// Returns the profile in a name from [`unit_name`]; `None` for other units.
fn profile_of(unit: &str) -> Option<&str> {
    let instance = unit.strip_circumfix("covey@", ".service")?;
    Some(
        instance
            .split_once(':')
            .map_or(DEFAULT_PROFILE, |(_, profile)| profile),
    )
}

impl Service {
    pub(super) fn of(account: Account, profile: &str) -> Self {
        let unit = unit_name(&account.name, profile);
        Self { unit, account, profile: profile.to_owned() }
    }

    /// Returns the service of the server package, if that is installed.
    fn of_package() -> Option<Self> {
        let is_installed = ["/usr/lib/systemd/system", "/lib/systemd/system"]
            .iter()
            .any(|folder| Path::new(folder).join(PACKAGE_UNIT).exists());
        let account = Account::find(PACKAGE_USER).ok().filter(|_| is_installed)?;
        Some(Self { unit: PACKAGE_UNIT.to_owned(), account, profile: DEFAULT_PROFILE.to_owned() })
    }

    /// Lists the installed services.
    pub(super) fn all() -> Vec<Self> {
        let mut services = Vec::from_iter(Self::of_package());
        for entry in fs::read_dir(UNIT_FOLDER).into_iter().flatten().flatten() {
            let unit = entry.file_name().to_string_lossy().into_owned();
            if let Some(profile) = profile_of(&unit)
                && let Ok(user) = property(&unit, "User")
                && let Ok(account) = Account::find(&user)
            {
                services.push(Self { profile: profile.to_owned(), unit, account });
            }
        }
        services
    }

    /// Returns the service that `covey setup` acts on.
    pub(super) fn choose(user: Option<&str>, profile: &str) -> CliResult<Self> {
        // The name of the profile becomes a part of a path and of a command line.
        if !is_profile_name(profile) {
            return Err(OptionsError::Profile(ProfileError::Name(profile.to_owned())).into());
        }
        let package = Self::of_package().filter(|_| profile == DEFAULT_PROFILE);

        if let Some(user) = user {
            let account = Account::find(user)?;
            return match package {
                Some(package) if package.account == account => Ok(package),
                Some(_) if package::is_enabled() => Err(CliError::Failed(format!(
                    "the server package runs Covey as the user covey here. To run it as {} \
                     instead, with another data folder, first run `sudo covey setup --undo` and \
                     `sudo systemctl disable --now covey`",
                    account.name
                ))),
                _ => Ok(Self::of(account, profile)),
            };
        }

        // An earlier choice holds for later runs, also for those of another admin.
        let caller = env::var("SUDO_USER").ok().and_then(|name| Account::find(&name).ok());
        let own = caller.map(|account| Self::of(account, profile));
        let mut installed = Self::all();
        installed.retain(|service| service.profile == profile && !service.is_of_package());
        let earlier = match installed.as_slice() {
            [only] => Some(only.clone()),
            _ => own.clone().filter(|own| installed.contains(own)),
        };

        earlier.or(package).or(own).ok_or_else(|| {
            let text = "choose the ordinary user who runs Covey, as in `covey setup --user ann`";
            CliError::Usage(text.to_owned())
        })
    }

    pub(super) fn is_of_package(&self) -> bool {
        self.unit == PACKAGE_UNIT
    }

    /// Returns the path of a unit that `covey setup` writes.
    pub(super) fn unit_file(&self) -> PathBuf {
        Path::new(UNIT_FOLDER).join(&self.unit)
    }

    /// Returns the path of the unit that `covey autostart` writes where it needs no root.
    pub(super) fn user_unit_file(&self) -> PathBuf {
        let name = format!("{}.service", service_name(&self.profile));
        self.account.home.join(".config/systemd/user").join(name)
    }

    /// Returns the start of a command that reaches this node.
    pub(super) fn command_prefix(&self) -> String {
        match self.profile.as_str() {
            _ if self.is_of_package() => "sudo covey".to_owned(),
            DEFAULT_PROFILE => "covey".to_owned(),
            profile => format!("covey --profile {profile}"),
        }
    }

    pub(super) fn systemctl(&self, arguments: &[&str]) -> CliResult<()> {
        run_tool("systemctl", &[arguments, &["--", &self.unit]].concat()).map(drop)
    }

    /// Stops the node, which hands its agents over. The unit would wait forever for one that hangs.
    pub(super) fn stop(&self) -> CliResult<()> {
        if run_tool("timeout", &[STOP_TIMEOUT, "systemctl", "stop", "--", &self.unit]).is_ok() {
            return Ok(());
        }
        self.kill();
        self.systemctl(&["stop"])
    }

    /// Ends the node at once, and leaves its stacks running.
    pub(super) fn kill(&self) {
        // This fails if the process has ended already.
        let _ = self.systemctl(&["kill", "--kill-who=main", "--signal=KILL"]);
    }

    pub(super) fn is_enabled(&self) -> bool {
        self.systemctl(&["is-enabled"]).is_ok()
    }

    pub(super) fn state(&self) -> CliResult<State> {
        let properties = "--property=ActiveState,SubState,MainPID,InvocationID";
        Ok(State::parse(&run_tool("systemctl", &["show", properties, "--", &self.unit])?))
    }

    /// Returns the program that the unit starts, with the changes that an admin has made.
    pub(super) fn program(&self) -> Option<PathBuf> {
        let command = property(&self.unit, "ExecStart").ok()?;
        Some(command.strip_prefix("{ path=")?.split(" ; ").next()?.into())
    }

    /// Returns the variables of the unit, as `NAME=VALUE`.
    pub(super) fn variables(&self) -> Vec<String> {
        let text = property(&self.unit, "Environment").unwrap_or_default();
        shlex::split(&text).unwrap_or_default()
    }

    /// Returns the data folder of a node that has these `variables`.
    pub(super) fn data_folder_with(&self, variables: &[String]) -> PathBuf {
        let value = |name: &str| {
            let mut values = variables.iter().filter_map(|variable| variable.strip_prefix(name));
            values
                .next_back()
                .map(PathBuf::from)
                .filter(|path| path.is_absolute())
        };

        let home = value("HOME=").unwrap_or_else(|| self.account.home.clone());
        let data_home = value("XDG_DATA_HOME=").unwrap_or_else(|| home.join(".local/share"));
        data_home.join("covey").join(&self.profile)
    }

    pub(super) fn data_folder(&self) -> PathBuf {
        self.data_folder_with(&self.variables())
    }

    /// Returns a client of the node that runs on this service's data folder, whoever started it.
    pub(super) fn client(&self) -> CliResult<Client> {
        self.client_in(&self.data_folder())
    }

    /// Reads the token with the user's rights, because `folder` may be a link to that of another
    /// user, whose node root would then pair or open to management.
    pub(super) fn client_in(&self, folder: &Path) -> CliResult<Client> {
        Owner::named(self.account.uid, folder)
            .and_then(|owner| owner.act(|| Ok(Client::find(folder))))
            .map_err(|source| CliError::Io { what: "act as Covey's user", source })?
    }

    /// Runs a command of `program` for this node, as its user and with `variables`.
    pub(super) fn run(
        &self,
        program: &Path,
        variables: &[String],
        arguments: &[&str],
    ) -> CliResult<Report> {
        let profile = format!("--profile={}", self.profile);
        let program = program.to_string_lossy();
        self.account
            .run(variables, &[&[&*program, &profile], arguments].concat())
    }
}

fn property(unit: &str, name: &str) -> CliResult<String> {
    run_tool("systemctl", &["show", "--value", "--property", name, "--", unit])
}

impl State {
    pub(super) fn parse(text: &str) -> Self {
        let value = |name: &str| {
            let mut values = text.lines().filter_map(|line| line.strip_prefix(name));
            values.next().unwrap_or_default().to_owned()
        };

        Self {
            active: value("ActiveState="),
            phase: value("SubState="),
            pid: value("MainPID=").parse().unwrap_or(0),
            invocation: value("InvocationID="),
        }
    }

    /// Returns `true` if the node has reported that it is ready, and still runs.
    pub(super) fn is_ready(&self) -> bool {
        self.active == "active"
    }

    /// Returns `true` if the node runs, or systemd tries to start it.
    pub(super) fn is_wanted(&self) -> bool {
        self.is_ready() || self.active == "activating"
    }

    /// Returns `true` if the process has ended, also while systemd waits to start it again.
    pub(super) fn has_ended(&self) -> bool {
        self.phase.starts_with("auto-restart") || ["failed", "inactive"].contains(&&*self.active)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_name_keeps_users_and_profiles_apart() {
        let units = [("ann", "default"), ("ann", "work"), ("ann-work", "default"), ("a@b/c", "x")]
            .map(|(user, profile)| unit_name(user, profile));

        assert_eq!(
            units,
            [
                "covey@ann.service",
                "covey@ann:work.service",
                "covey@ann-work.service",
                r"covey@a\x40b\x2fc:x.service"
            ]
        );
        assert_eq!(profile_of("covey@ann:work.service"), Some("work"));
        assert_eq!(profile_of("covey@ann-work.service"), Some("default"));
        assert_eq!(profile_of("covey-address.service"), None);
    }

    #[cfg(unix)]
    #[test]
    fn data_folder_follows_the_variables_of_the_unit() {
        let ann = Account { name: "ann".to_owned(), uid: 1000, home: "/home/ann".into() };
        let service = Service::of(ann, "work");
        let folder = |variable: &str| service.data_folder_with(&[variable.to_owned()]);

        assert_eq!(folder("PATH=/bin"), Path::new("/home/ann/.local/share/covey/work"));
        assert_eq!(folder("XDG_DATA_HOME=/ssd"), Path::new("/ssd/covey/work"));
    }
}
