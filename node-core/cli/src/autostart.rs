//! Implements `covey autostart`: a headless node that the operating system starts.
//!
//! The node runs as the user who installs the service, and uses the ordinary data folder of a
//! profile (a separate Covey, selected with `--profile`). All other commands therefore find it as
//! they find any node. Each operating system has its own `Launcher`, and all launchers compile on
//! every system.

mod entry;
mod launchd;
mod systemd;
mod windows;

use std::{
    env,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_node::{control::GetStatus, driver::Holder};
use covey_os::profile::DEFAULT_PROFILE;
use serde::Serialize;
use tokio::time::{sleep, timeout};

pub(crate) use self::{
    entry::NodeOrigin,
    systemd::{SUPERVISION, SYSTEMD, UNIT_FOLDER, quote, unit_name},
};
use super::{
    CliError, CliResult,
    args::{AutostartVerb, NodeSelector},
    client::Client,
    out::Out,
    shutdown,
    tool::run_tool,
};

/// Timeout for the first answer of a node, which may have to open large stores on a memory card.
const START_TIMEOUT: Duration = Duration::from_mins(1);
/// How often to ask a starting node whether it is up. A start usually takes half a second.
const START_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Variables that a service keeps from the shell: they locate the data folder, programs, and the
/// container engine.
pub(crate) const KEPT_VARIABLES: [&str; 4] = ["HOME", "XDG_DATA_HOME", "PATH", "DOCKER_HOST"];

/// Everything that the operating system needs to know to run one profile's node.
#[derive(Debug)]
struct Service {
    profile: String,
    /// Absolute path of `covey`.
    program: String,
    /// Environment of the service: the `KEPT_VARIABLES` that are set, with their values.
    variables: Vec<(&'static str, String)>,
}

/// Part of an operating system that starts a service.
trait Launcher {
    /// Returns the trigger of the service; `None` unless it is installed and enabled.
    fn trigger(&self) -> Option<Trigger>;

    /// Returns `true` if only root can give this computer the right kind of service.
    fn needs_root(&self) -> bool {
        false
    }

    /// Installs the service, or replaces its definition.
    fn install(&self, out: &Out) -> CliResult<()>;

    /// Starts the installed service, without waiting for the node.
    fn start(&self) -> CliResult<()>;

    /// Removes the service, and leaves the data folder alone.
    fn uninstall(&self) -> CliResult<()>;
}

/// Event that starts a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Trigger {
    Boot,
    Login,
}

/// Result of `covey autostart status`.
#[derive(Debug, Serialize)]
struct ServiceStatus {
    /// `None` if the service is not installed.
    starts_at: Option<Trigger>,
    running: bool,
    data_folder: PathBuf,
}

/// Executes a verb of `covey autostart`.
pub(super) async fn run(selector: &NodeSelector, out: &Out, verb: AutostartVerb) -> CliResult<()> {
    // The Linux package for headless computers installs its own service, which starts at boot.
    if matches!(verb, AutostartVerb::Status) && selector.selects_package() {
        return report(out, Some(Trigger::Boot), selector.data_folder()?).await;
    }

    let profile = selector.profile_name().ok_or_else(|| {
        CliError::Usage(
            "autostart doesn't work with --data or COVEY_HOME; leave them out, or use --profile"
                .to_owned(),
        )
    })?;
    let folder = selector.options()?.data_dir;
    let launcher = Service::of(profile)?.launcher()?;
    let is_installed = launcher.trigger().is_some();
    // A running node holds the lock on its data folder.
    let running_node = Holder::find(&folder);

    match verb {
        AutostartVerb::Status => {}
        AutostartVerb::Install => {
            // If the service is installed already, a running node counts as the service's own.
            let other_node = if is_installed { None } else { running_node };
            check_installable(other_node)?;
            launcher.install(out)?;
            start(&*launcher, &folder).await?;
        }
        AutostartVerb::Start | AutostartVerb::Uninstall { .. } if !is_installed => {
            let text = "autostart is not installed; run `covey autostart install` first";
            return Err(CliError::Failed(text.to_owned()));
        }
        AutostartVerb::Start => start(&*launcher, &folder).await?,
        AutostartVerb::Uninstall { force } => {
            if running_node.is_some() {
                shutdown::stop(&Client::find(&folder)?, out, &folder, force).await?;
            }
            launcher.uninstall()?;
            out.done(&format!("autostart is off; your data stays in {}", folder.display()));
            return Ok(());
        }
    }

    report(out, launcher.trigger(), folder).await
}

/// Refuses to install the service as root, or while `other_node` uses the data folder.
fn check_installable(other_node: Option<Holder>) -> CliResult<()> {
    #[cfg(unix)]
    if rustix::process::geteuid().is_root() {
        let text = "your agents would run as root; run this as an ordinary user, without sudo";
        return Err(CliError::Failed(text.to_owned()));
    }

    if let Some(running_node) = other_node {
        return Err(CliError::Failed(format!(
            "Covey already runs as {running_node}; stop it first with `covey node stop`"
        )));
    }

    Ok(())
}

/// Starts the node unless it runs, and waits for its first answer.
async fn start(launcher: &dyn Launcher, folder: &Path) -> CliResult<()> {
    if Holder::find(folder).is_none() {
        launcher.start()?;
    }

    let first_answer = async {
        while !is_running(folder).await {
            sleep(START_POLL_INTERVAL).await;
        }
    };
    timeout(START_TIMEOUT, first_answer).await.map_err(|_| {
        let text = "Covey didn't start in the background; run `covey node` to see why";
        CliError::TimedOut(text.to_owned())
    })
}

async fn is_running(folder: &Path) -> bool {
    let Ok(client) = Client::find(folder) else { return false };
    client.request(&GetStatus {}).await.is_ok()
}

/// Prints the status, and fails unless the service is installed and the node runs.
async fn report(out: &Out, starts_at: Option<Trigger>, data_folder: PathBuf) -> CliResult<()> {
    let status = ServiceStatus { starts_at, running: is_running(&data_folder).await, data_folder };

    out.result(&status, || {
        let service = match starts_at {
            Some(Trigger::Boot) => "starts with the computer",
            Some(Trigger::Login) => "starts at login",
            None => "not installed",
        };
        let node = if status.running { "running" } else { "not running" };
        format!("service  {service}\nCovey    {node}\ndata     {}", status.data_folder.display())
    });

    if starts_at.is_some() && status.running {
        Ok(())
    } else {
        Err(CliError::UNHEALTHY)
    }
}

impl Service {
    /// Returns the service that runs `profile` with this executable and this environment.
    fn of(profile: String) -> CliResult<Self> {
        let program = env::current_exe()
            .map_err(|source| CliError::Io { what: "find this program", source })?
            .into_os_string()
            .into_string()
            .map_err(|_| CliError::Failed("the path of this program is not UTF-8".to_owned()))?;

        let mut variables = Vec::new();
        for name in KEPT_VARIABLES {
            if let Ok(value) = env::var(name) {
                variables.push((name, value));
            }
        }

        Ok(Self { profile, program, variables })
    }

    fn launcher(self) -> CliResult<Box<dyn Launcher>> {
        if cfg!(windows) {
            Ok(Box::new(windows::LoginEntry { service: self }))
        } else if cfg!(target_os = "macos") {
            Ok(Box::new(launchd::Daemon::of(self)?))
        } else {
            Ok(Box::new(systemd::Unit::of(self)?))
        }
    }

    fn name(&self) -> String {
        service_name(&self.profile)
    }

    /// Returns the option that selects the profile, which needs no quoting.
    fn profile_option(&self) -> String {
        format!("--profile={}", self.profile)
    }
}

/// Returns a name for the service of `profile` that is unique among the services of a user.
pub(crate) fn service_name(profile: &str) -> String {
    match profile {
        DEFAULT_PROFILE => "covey".to_owned(),
        profile => format!("covey-{profile}"),
    }
}
