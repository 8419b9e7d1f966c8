//! A real Docker on the host of a node, and a registry for its images.

use std::{
    fs::{self, File},
    net::TcpStream,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::{Lan, Node, busybox, cleanup::ENGINE_FOLDER, eventually, privileges};

/// Time for a server to start or to end on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(90);

/// Options of `unshare` for the engine. The end of the first process in its namespace ends all
/// containers at once, as a power loss does.
const NAMESPACES: [&str; 4] = ["--mount", "--pid", "--kill-child", "--mount-proc"];

/// Script that runs `dockerd` apart from the sockets and settings of the machine's own Docker.
const START_SCRIPT: &str = r#"
for folder in /run /etc/docker /opt; do
    [ ! -d $folder ] || mount -t tmpfs tmpfs $folder || exit
done
exec tini -- dockerd "$@"
"#;

/// Script that fails if the kernel lacks what every engine needs: control groups and NAT.
const KERNEL_PROBE: &str =
    "grep -qE ' cgroup2? rw' /proc/mounts && iptables -t nat -A POSTROUTING -j MASQUERADE";

/// Docker at the socket that a node looks for. Its containers end on drop.
#[derive(Debug)]
pub struct Docker {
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

    /// Like [`Self::beside`], for an engine that must pull its images from a [`Registry`].
    #[must_use]
    pub fn without_images(node: &Node) -> Option<Self> {
        privileges::require_root()?;
        let mut probe = Command::new("unshare");
        probe.args(NAMESPACES).args(["--net", "sh", "-c", KERNEL_PROBE]);
        if !probe.status().is_ok_and(|status| status.success()) {
            return privileges::skip("this kernel cannot run a container engine");
        }

        // The harness starts nodes with the parent of their data folder as XDG_RUNTIME_DIR.
        let socket = node.data().with_file_name("docker.sock");
        let mut docker = Self { folder: create_folder(), socket, process: None };
        docker.start(node);
        Some(docker)
    }

    fn start(&mut self, node: &Node) {
        let mut command = Command::new("unshare");
        // The proxy of the machine cannot be reached from a test network.
        command.env_clear().env("PATH", "/usr/sbin:/usr/bin:/usr/local/bin");
        command.args(NAMESPACES).args(["sh", "-c", START_SCRIPT, "sh"]);
        command.arg("--data-root").arg(self.folder.path().join("root"));
        command.args(["--host", &self.address(), "--group", &Node::UNPRIVILEGED_ID.to_string()]);
        command.args(["--exec-opt", "native.cgroupdriver=cgroupfs"]);
        command.args(["--cgroup-parent", &format!("/{}", self.cgroup())]);
        command.args(["--insecure-registry", &format!("{}/24", Lan::address(0))]);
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

    /// Pushes [`busybox::IMAGE`] to `registry`, and returns its name there.
    #[must_use]
    pub fn push(&self, registry: &Registry) -> String {
        let name = format!("{}/busybox:1", registry.address);
        self.run(&["tag", busybox::IMAGE, &name]);
        self.run(&["push", &name]);
        name
    }

    /// Runs a command of `docker`, and returns its output.
    ///
    /// # Panics
    ///
    /// If the command fails.
    pub fn run(&self, arguments: &[&str]) -> String {
        self.try_run(arguments).unwrap_or_else(|error| panic!("docker {arguments:?}: {error}"))
    }

    fn try_run(&self, arguments: &[&str]) -> Result<String, String> {
        let mut command = Command::new("docker");
        command.args(["--host", &self.address(), "--config"]).arg(self.folder.path());
        let output = command.args(arguments).output().map_err(|error| error.to_string())?;

        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    fn address(&self) -> String {
        format!("unix://{}", self.socket.display())
    }

    /// Name of the control group of all containers.
    fn cgroup(&self) -> String {
        self.folder.path().file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Folders of the engine's control groups in all hierarchies, children first.
    fn cgroup_folders(&self) -> Vec<PathBuf> {
        let pattern = format!("*/{}*", self.cgroup());
        let mut find = Command::new("find");
        find.args(["/sys/fs/cgroup", "-depth", "-type", "d", "-path", &pattern]);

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

/// Image registry on a host of a test network; ends on drop.
#[derive(Debug)]
pub struct Registry {
    address: String,
    process: Child,
    _folder: TempDir,
}

impl Registry {
    /// Starts an empty registry.
    ///
    /// # Panics
    ///
    /// If `docker-registry` is missing or does not start.
    #[must_use]
    pub fn on(lan: &Lan, host: u8) -> Self {
        let folder = create_folder();
        let address = format!("{}:5000", Lan::address(host));
        let file = folder.path().join("config.yml");
        let settings = serde_json::json!({
            "version": "0.1",
            "storage": { "filesystem": { "rootdirectory": folder.path() } },
            "http": { "addr": address },
        });
        fs::write(&file, settings.to_string())
            .unwrap_or_else(|error| panic!("the registry has no settings: {error}"));

        let mut command = Command::new("docker-registry");
        command.arg("serve").arg(file);
        let process = spawn(lan, host, command, folder.path());
        eventually("the registry answers", TIMEOUT, || {
            lan.inside(host, || TcpStream::connect(&address)).map_err(|error| error.to_string())
        });
        Self { address, process, _folder: folder }
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

fn create_folder() -> TempDir {
    let folder = tempfile::Builder::new().prefix(ENGINE_FOLDER).tempdir();
    folder.unwrap_or_else(|error| panic!("cannot create a folder: {error}"))
}

/// Starts a server on a host, with its errors in the file `log` of `folder`.
fn spawn(lan: &Lan, host: u8, mut command: Command, folder: &Path) -> Child {
    let log = File::options().create(true).append(true).open(folder.join("log"));
    let log = log.unwrap_or_else(|error| panic!("{command:?} has no log: {error}"));
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);

    let process = lan.inside(host, || command.spawn());
    process.unwrap_or_else(|error| panic!("{command:?} does not start: {error}"))
}
