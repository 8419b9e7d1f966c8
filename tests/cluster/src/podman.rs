//! Container engine on the host of a node: a real Podman, with images, containers and settings of its
//! own.

use std::{
    fs::{self, File},
    os::unix::net::UnixStream,
    path::Path,
    process::{Child, Command},
    time::Duration,
};

use tempfile::TempDir;

use crate::{Node, busybox, cleanup::ENGINE_FOLDER, eventually};

/// Settings with which Podman works in small virtual machines without systemd.
const SETTINGS: &str = r#"
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]

[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"

[network]
network_backend = "netavark"
"#;
/// Command that runs its arguments with an empty state of networks. Podman keeps that state at a fixed
/// path, so all engines of the machine would share one name server.
const PRIVATE_NETWORKS: [&str; 6] = [
    "unshare",
    "--mount",
    "sh",
    "-c",
    "mkdir -p /run/containers && mount -t tmpfs tmpfs /run/containers && exec \"$@\"",
    "sh",
];
/// Time for the service to open its socket on a busy machine.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// Podman service at the socket that the node looks for. Its containers end on drop.
#[derive(Debug)]
pub struct Podman {
    folder: TempDir,
    service: Option<Child>,
    /// `true` if the service has a mount namespace, with its own state of networks.
    has_networks: bool,
}

impl Podman {
    /// Image that stands in for the images of third-party projects.
    const STAND_IN_IMAGE: &str = "localhost/server:latest";

    /// Starts the service on the host of `node`.
    ///
    /// # Panics
    ///
    /// If Podman is missing or does not start.
    #[must_use]
    pub fn beside(node: &Node) -> Self {
        Self::start(node, false)
    }

    /// Starts a service whose containers may use further networks, with names.
    ///
    /// # Panics
    ///
    /// If Podman is missing or does not start.
    #[must_use]
    pub fn with_networks(node: &Node) -> Self {
        Self::start(node, true)
    }

    fn start(node: &Node, has_networks: bool) -> Self {
        let folder = tempfile::Builder::new().prefix(ENGINE_FOLDER).tempdir();
        let folder =
            folder.unwrap_or_else(|error| panic!("cannot create a folder for Podman: {error}"));
        let mut podman = Self { folder, service: None, has_networks };
        let image_result = podman.make_image();
        image_result.unwrap_or_else(|error| panic!("there is no image: {error}"));

        // The harness starts nodes with the parent of their data folder as XDG_RUNTIME_DIR.
        let socket = node.data().with_file_name("podman").join("podman.sock");
        let mut service = podman.command(if has_networks { &PRIVATE_NETWORKS } else { &[] });
        service
            .args(["system", "service", "--time", "0"])
            .arg(format!("unix://{}", socket.display()));
        let child = fs::create_dir_all(socket.parent().unwrap_or(Path::new("/")))
            .and_then(|()| File::create(podman.log()))
            .and_then(|log| {
                service.stderr(log);
                node.lan().inside(node.host(), || service.spawn())
            });
        podman.service =
            Some(child.unwrap_or_else(|error| panic!("Podman does not start: {error}")));
        eventually("Podman answers", START_TIMEOUT, || {
            UnixStream::connect(&socket).map_err(|error| error.to_string())
        });
        podman
    }

    /// Number of containers, ended ones included.
    #[must_use]
    pub fn count(&self) -> usize {
        self.run(&["ps", "--all", "--quiet"]).lines().count()
    }

    /// Creates a stand-in image under each name, so that nothing is pulled from the internet. Its
    /// containers accept any arguments, and respond with [`busybox::PAGE`] at all ports of their
    /// agent.
    ///
    /// # Panics
    ///
    /// If Podman refuses an image.
    pub fn provide(&self, names: &[&str]) {
        let archive = self.folder.path().join("image.tar").display().to_string();
        let entrypoint = r#"ENTRYPOINT ["/busybox", "sh", "/serve"]"#;
        drop(self.run(&["import", "--change", entrypoint, &archive, Self::STAND_IN_IMAGE]));
        let names: Vec<String> = names.iter().copied().map(stored_name).collect();
        let names = names.iter().map(String::as_str);
        drop(
            self.run(
                &["tag", Self::STAND_IN_IMAGE]
                    .into_iter()
                    .chain(names)
                    .collect::<Vec<_>>(),
            ),
        );
    }

    /// Creates an image from a tar archive of its files.
    ///
    /// # Panics
    ///
    /// If Podman refuses the archive.
    pub fn import(&self, archive: &Path, name: &str) {
        drop(self.run(&["import", &archive.to_string_lossy(), name]));
    }

    fn make_image(&self) -> std::io::Result<()> {
        write_settings(self.folder.path())?;

        let archive = busybox::pack(self.folder.path()).display().to_string();
        drop(self.run(&["import", "--change", busybox::COMMAND, &archive, busybox::IMAGE]));
        drop(self.run(&["tag", busybox::IMAGE, busybox::DOCUMENTED_IMAGE]));
        Ok(())
    }

    /// Runs `podman`, and returns its output.
    fn run(&self, arguments: &[&str]) -> String {
        let output = self.command(&[]).args(arguments).output();
        let output = output.unwrap_or_else(|error| panic!("cannot run podman: {error}"));
        assert!(output.status.success(), "podman {arguments:?}: {output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Returns the command `podman`, as arguments of the command `wrapper` unless that is empty.
    fn command(&self, wrapper: &[&str]) -> Command {
        let folder = self.folder.path();
        let mut words = wrapper.iter().copied().chain(["podman"]);
        let mut command = Command::new(words.next().unwrap_or_default());
        command
            .args(words)
            .env("CONTAINERS_CONF", folder.join("containers.conf"))
            .arg("--root")
            .arg(folder.join("root"))
            .arg("--runroot")
            .arg(folder.join("run"))
            .args(["--storage-driver", "vfs"]);
        command
    }

    fn log(&self) -> std::path::PathBuf {
        self.folder.path().join("log")
    }
}

/// Writes `containers.conf` for an engine that keeps its state in `folder`.
pub(crate) fn write_settings(folder: &Path) -> std::io::Result<()> {
    let networks = folder.join("networks");
    let settings = format!("{SETTINGS}network_config_dir = \"{}\"\n", networks.display());
    fs::write(folder.join("containers.conf"), settings)
}

/// Returns the name of an image as the engine stores it, with its registry.
fn stored_name(image: &str) -> String {
    match image.split_once('/') {
        Some((registry, _)) if registry.contains('.') || registry == "localhost" => {
            image.to_owned()
        }
        Some(_) => format!("docker.io/{image}"),
        None => format!("docker.io/library/{image}"),
    }
}

impl Drop for Podman {
    fn drop(&mut self) {
        let remove_all = ["rm", "--all", "--force", "--time", "0"];
        if let Some(mut service) = self.service.take() {
            if self.has_networks {
                let enter = ["nsenter", "--mount", "--net", "--target", &service.id().to_string()];
                drop(self.command(&enter).args(remove_all).output());
            }
            // The service may already have ended.
            drop(service.kill());
            drop(service.wait());
        }
        // Best effort: a destructor must not panic.
        drop(self.command(&[]).args(remove_all).output());
        if std::thread::panicking() {
            eprintln!("--- Podman:\n{}", fs::read_to_string(self.log()).unwrap_or_default());
        }
    }
}
