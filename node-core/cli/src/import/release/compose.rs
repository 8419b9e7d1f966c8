//! Starts a released stack with Docker Compose.
//!
//! Only root may be able to read a compose file in somebody's home. But whoever chooses that file
//! chooses what Compose runs, and the choice is the node's. Root therefore runs Compose only if the
//! node's user may use root's engine, and so has root's rights anyway.

use std::{
    env, io,
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use covey_adoption::ComposeLaunch;
use tokio::{process::Command, time::timeout};

use super::owner::Owner;

/// Programs with their first arguments, in the order of preference.
const PROGRAMS: [(&str, &[&str]); 2] = [("docker", &["compose"]), ("docker-compose", &[])];
/// Time for Compose to print its version.
const VERSION_TIMEOUT: Duration = Duration::from_secs(30);
/// Time for `up`, which waits for the health checks of services that others depend on.
const UP_TIMEOUT: Duration = Duration::from_mins(5);

/// Compose as it is installed on this computer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Compose {
    program: &'static str,
    arguments: &'static [&'static str],
}

impl Compose {
    /// Returns `None` if Compose is not installed.
    pub(super) async fn find() -> Option<Self> {
        for (program, arguments) in PROGRAMS {
            let mut command = Command::new(program);
            command
                .args(arguments)
                .arg("version")
                .stdin(Stdio::null())
                .kill_on_drop(true);
            if let Ok(Ok(output)) = timeout(VERSION_TIMEOUT, command.output()).await
                && output.status.success()
            {
                return Some(Self { program, arguments });
            }
        }

        None
    }

    /// Runs `up -d`.
    ///
    /// # Errors
    ///
    /// Compose has failed, with the last line of its output, or has not ended in time.
    pub(super) async fn up(self, owner: &Owner, launch: &ComposeLaunch) -> io::Result<()> {
        let keeps_user = !owner.is_other_user() || shares_engine_of_root(owner, &launch.engine);
        let mut command = self.command(launch);
        let process = if keeps_user {
            // Logins and plugins stay those of this user, although `HOME` may be somebody else's.
            let own_settings = env::home_dir().map(|home| home.join(".docker"));
            let settings = env::var_os("DOCKER_CONFIG").map(PathBuf::from).or(own_settings);
            command
                .envs(settings.map(|folder| ("DOCKER_CONFIG", folder)))
                .spawn()?
        } else {
            owner.spawn(&mut command)?
        };

        let output = timeout(UP_TIMEOUT, process.wait_with_output()).await??;
        if output.status.success() {
            return Ok(());
        }
        let errors = String::from_utf8_lossy(&output.stderr);
        let last_line = errors.lines().rfind(|line| !line.trim().is_empty());
        Err(io::Error::other(last_line.map_or_else(|| output.status.to_string(), str::to_owned)))
    }

    fn command(self, launch: &ComposeLaunch) -> Command {
        let mut command = Command::new(self.program);
        command.args(self.arguments).args(&launch.options).args(["up", "-d"]);
        command.current_dir(&launch.folder).kill_on_drop(true);
        command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped());

        // Any variable of this shell would override the one of the same name in `.env`.
        if cfg!(unix) {
            command
                .env_clear()
                .envs(env::var_os("PATH").map(|path| ("PATH", path)));
        }
        command.env("PWD", &launch.folder);
        command.envs(launch.home.as_ref().map(|home| ("HOME", home)));
        command.env("DOCKER_HOST", format!("unix://{}", launch.engine.display()));
        command
    }
}

/// Returns `true` if `socket` is that of an engine that runs as root, and the owner may use it.
#[cfg(unix)]
fn shares_engine_of_root(owner: &Owner, socket: &Path) -> bool {
    use std::os::unix::{fs::MetadataExt as _, net::UnixStream};

    // The node names the socket, and could name any other that is open to all users.
    let chosen = env::var("DOCKER_HOST").unwrap_or_default();
    let is_engine = ["/var/run/docker.sock", "/run/docker.sock", "/run/podman/podman.sock"]
        .into_iter()
        .chain(chosen.strip_prefix("unix://"))
        .any(|known| socket == Path::new(known));

    is_engine
        && socket.metadata().is_ok_and(|metadata| metadata.uid() == 0)
        && owner.act(|| UnixStream::connect(socket)).is_ok()
}

#[cfg(not(unix))]
fn shares_engine_of_root(_: &Owner, _: &Path) -> bool {
    false
}
