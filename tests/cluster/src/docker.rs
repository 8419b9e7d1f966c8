//! A real engine on the host of a node, with the commands `docker` and `docker compose`.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::{Child, Command},
    time::Duration,
};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::{
    Lan, Node, busybox, cleanup::ENGINE_FOLDER, eventually, podman, privileges, processes::spawn,
};

/// Host of the registry from which Podman pulls without TLS. Docker does so from any host.
pub(crate) const REGISTRY_HOST: u8 = 3;

/// Time for a server to start or to end on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(90);

/// Options of `unshare` for the engine. The end of the first process in its namespace ends all
/// containers at once, as a power loss does.
const NAMESPACES: [&str; 4] = ["--mount", "--pid", "--kill-child", "--mount-proc"];

/// Script that fails if the kernel lacks what every engine needs: control groups and NAT.
const KERNEL_PROBE: &str =
    "grep -qE ' cgroup2? rw' /proc/mounts && iptables -t nat -A POSTROUTING -j MASQUERADE";

/// Program behind the socket of Docker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EngineKind {
    /// `dockerd`.
    Docker,
    /// The service of Podman, as root.
    Podman,
}

/// Engine at the socket where a node looks for Docker. Its containers end on drop.
#[derive(Debug)]
pub struct Docker {
    kind: EngineKind,
    /// Folder of another computer, which is empty for this engine.
    hidden: Option<PathBuf>,
    folder: TempDir,
    socket: PathBuf,
    /// The `unshare` around the engine; `None` after a power loss.
    process: Option<Child>,
}

impl Docker {
    /// Starts an engine on the host of `node`, with the image [`busybox::IMAGE`]. Returns `None`
    /// and reports the test as skipped if this machine cannot run an engine.
    ///
    /// # Panics
    ///
    /// If Docker is missing or does not start.
    #[must_use]
    pub fn beside(node: &Node) -> Option<Self> {
        let docker = Self::without_images(node)?;

        let archive = busybox::pack(docker.folder.path()).display().to_string();
        docker.run(&["import", "--change", busybox::COMMAND, &archive, busybox::IMAGE]);
        docker.run(&["tag", busybox::IMAGE, busybox::DOCUMENTED_IMAGE]);
        Some(docker)
    }

    /// Like [`Self::beside`], for an engine that must pull its images from a registry.
    #[must_use]
    pub fn without_images(node: &Node) -> Option<Self> {
        Self::of_kind(EngineKind::Docker, node, None)
    }

    pub(crate) fn of_kind(kind: EngineKind, node: &Node, hidden: Option<&Path>) -> Option<Self> {
        privileges::require_root()?;
        let mut probe = Command::new("unshare");
        probe.args(NAMESPACES).args(["--net", "sh", "-c", KERNEL_PROBE]);
        if !probe.status().is_ok_and(|status| status.success()) {
            return privileges::skip("this kernel cannot run a container engine");
        }

        // The harness starts nodes with the parent of their data folder as XDG_RUNTIME_DIR.
        let socket = node.data().with_file_name("docker.sock");
        let hidden = hidden.map(Path::to_owned);
        let folder = create_folder_in(node.parent_folder());
        let mut docker = Self { kind, hidden, folder, socket, process: None };
        docker.start(node);
        Some(docker)
    }

    /// Starts the engine, as the boot after [`Self::cut_power`] does.
    ///
    /// # Panics
    ///
    /// If the engine does not start.
    pub fn start(&mut self, node: &Node) {
        let program = match self.kind {
            EngineKind::Docker => "docker",
            EngineKind::Podman => {
                podman::write_settings(self.folder.path())
                    .unwrap_or_else(|error| panic!("Podman has no settings: {error}"));
                "podman"
            }
        };

        let mut command = node.command_with_resolver("unshare");
        // The proxy of the machine cannot be reached from a test network.
        command.env_clear().env("PATH", "/usr/sbin:/usr/bin:/usr/local/bin");
        command.args(NAMESPACES).args(["--propagation", "slave"]);
        command.args(["sh", "-c", include_str!("docker/start.sh"), "sh", program]);
        command
            .arg(self.folder.path())
            .arg(&self.socket)
            .arg(Node::UNPRIVILEGED_ID.to_string());
        command
            .arg(Lan::address(REGISTRY_HOST).to_string())
            .args(&self.hidden);
        self.process = Some(spawn(node.lan(), node.host(), command, self.folder.path()));

        eventually("Docker answers", TIMEOUT, || self.try_run(&["ps"]));
    }

    /// Ends the engine and all its containers at once.
    pub fn cut_power(&mut self) {
        let Some(mut process) = self.process.take() else { return };

        // If only its child is killed, `unshare` waits until the namespace is empty.
        let child = Command::new("pgrep").args(["-P", &process.id().to_string()]).output();
        let child = String::from_utf8(child.map(|output| output.stdout).unwrap_or_default());
        match child.unwrap_or_default().trim().parse().ok().and_then(Pid::from_raw) {
            Some(pid) => drop(kill_process(pid, Signal::KILL)),
            None => drop(process.kill()),
        }

        // `unshare` may have been frozen with its host.
        let _gone = kill_process(Pid::from_child(&process), Signal::CONT);

        // With version 1 of the control groups, a paused container ends only after it is thawed.
        for group in self.cgroup_folders() {
            drop(fs::write(group.join("freezer.state"), "THAWED"));
        }
        drop(process.wait());
        for group in self.cgroup_folders() {
            drop(fs::remove_dir(group));
        }
    }

    /// Number of containers, ended ones included.
    #[must_use]
    pub fn count(&self) -> usize {
        self.run(&["ps", "--all", "--quiet"]).lines().count()
    }

    /// Creates a volume that only this engine has.
    pub fn create_volume(&self, name: &str) {
        self.run(&["volume", "create", name]);
    }

    /// Pushes [`busybox::IMAGE`] to the address `registry`, and returns its name there.
    #[must_use]
    pub fn push(&self, registry: &str) -> String {
        let name = format!("{registry}/busybox:1");
        self.run(&["tag", busybox::IMAGE, &name]);
        self.run(&["push", &name]);
        name
    }

    /// Makes the image `repository:1` of a container, with a further variable such as `A=b`. Newer
    /// versions of `docker commit` send no body, which Podman 4 refuses.
    ///
    /// # Panics
    ///
    /// If the engine refuses.
    pub fn commit(&self, container: &str, repository: &str, variable: &str) {
        let address = self.address();
        let mut curl = Command::new("curl");
        curl.args(["--unix-socket", address.trim_start_matches("unix://"), "--noproxy", "*"]);
        curl.args(["--fail", "--header", "Content-Type: application/json", "--data", "{}"]);

        let query = format!("container={container}&repo={repository}&tag=1&changes=ENV+{variable}");
        let result = self.run_client(curl, &[&format!("http://localhost/v1.41/commit?{query}")]);
        assert!(result.is_ok(), "{result:?}");
    }

    /// Runs a command of `docker`, and returns its output.
    ///
    /// # Panics
    ///
    /// If the command fails.
    pub fn run(&self, arguments: &[&str]) -> String {
        self.try_run(arguments)
            .unwrap_or_else(|error| panic!("docker {arguments:?}: {error}"))
    }

    /// Runs a command of `docker` that may fail.
    ///
    /// # Errors
    ///
    /// The standard error of a failed command.
    pub fn try_run(&self, arguments: &[&str]) -> Result<String, String> {
        self.run_client(Command::new("docker"), arguments)
    }

    /// Runs a command of Compose on the compose file `file`, and returns its output.
    ///
    /// # Panics
    ///
    /// If the command fails.
    pub fn compose(&self, file: &str, arguments: &[&str]) -> String {
        let result = self.try_compose(file, arguments);
        result.unwrap_or_else(|error| panic!("docker compose {arguments:?}: {error}"))
    }

    /// Runs a command of Compose that may fail. Compose is the program in `COVEY_COMPOSE`, the plugin
    /// of `docker`, or else `docker-compose`.
    ///
    /// # Errors
    ///
    /// The standard error of a failed command.
    pub fn try_compose(&self, file: &str, arguments: &[&str]) -> Result<String, String> {
        let mut command = match env::var_os("COVEY_COMPOSE") {
            Some(program) => Command::new(program),
            None if self.try_run(&["compose", "ls"]).is_ok() => {
                let mut docker = Command::new("docker");
                docker.arg("compose");
                docker
            }
            None => Command::new("docker-compose"),
        };

        command.args(["--file", file]);
        self.run_client(command, arguments)
    }

    fn run_client(&self, mut command: Command, arguments: &[&str]) -> Result<String, String> {
        command
            .env("DOCKER_HOST", self.address())
            .env("DOCKER_CONFIG", self.folder.path());
        let output = command.args(arguments).output().map_err(|error| error.to_string())?;

        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Address of the engine, as a value of `DOCKER_HOST`.
    #[must_use]
    pub fn address(&self) -> String {
        format!("unix://{}", self.socket.display())
    }

    /// Id of the ancestor of all processes of the engine and its containers.
    pub(crate) fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Child::id)
    }

    /// Name of the control group of all containers.
    fn cgroup(&self) -> String {
        self.folder
            .path()
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned()
    }

    /// Folders of the engine's control groups in all hierarchies, children first.
    fn cgroup_folders(&self) -> Vec<PathBuf> {
        let mut find = Command::new("find");
        find.args(["/sys/fs/cgroup", "-depth", "-type", "d", "("]);
        find.args(["-path", &format!("*/{}*", self.cgroup())]);
        // Podman has no setting for the parent group, and names each group after its container.
        let containers = fs::read_dir(self.folder.path().join("root/overlay-containers"));
        for container in containers.into_iter().flatten().flatten() {
            find.args(["-o", "-name", &format!("libpod-{}", container.file_name().display())]);
        }
        find.arg(")");

        let paths = find.output().map(|output| output.stdout).unwrap_or_default();
        String::from_utf8_lossy(&paths).lines().map(PathBuf::from).collect()
    }
}

impl Drop for Docker {
    fn drop(&mut self) {
        self.cut_power();
        if std::thread::panicking() {
            let log = fs::read_to_string(self.folder.path().join("log"));
            eprintln!("--- Docker:\n{}", log.unwrap_or_default());
        }
    }
}

pub(crate) fn create_folder() -> TempDir {
    create_folder_in(&env::temp_dir())
}

pub(crate) fn create_folder_in(parent: &Path) -> TempDir {
    let folder = tempfile::Builder::new().prefix(ENGINE_FOLDER).tempdir_in(parent);
    folder.unwrap_or_else(|error| panic!("cannot create a folder: {error}"))
}
