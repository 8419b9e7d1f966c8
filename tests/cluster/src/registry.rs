//! A real image registry, and images made from Debian's busybox, PostgreSQL and dnsmasq.

use std::{
    fs,
    net::TcpStream,
    path::Path,
    process::{Child, Command},
    sync::Arc,
};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{Lan, await_ok, docker::create_folder, processes::spawn};

const OPEN_PORT: u16 = 5_000;
const PRIVATE_PORT: u16 = 5_001;
/// [`Registry::USER`] and [`Registry::PASSWORD`] in the format of `htpasswd`.
const USERS: &str = "user:$2y$04$Y7XKJnNZBNS0pinHOKYECehLPSBYFzM/1jiyDTfih.eO7fwUTMr1y";

/// Program of a test image. Each image also has all commands of busybox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Image {
    /// Web server of 2 MB at port 80, for the folder `/www`. `/` responds with the version of the
    /// image, and the rows of a [`Writer`](crate::Writer) go to the file `/data/rows`.
    Busybox,
    /// Like [`Self::Busybox`], but with `psql`: the rows go to the table `rows` of the service `db`.
    WebApp,
    /// PostgreSQL as the user 999, without passwords. Declares the volume `/var/lib/postgresql/data`.
    Postgres,
    /// dnsmasq without upstream servers. The command of a container is its further options.
    Dnsmasq,
}

impl Image {
    fn config(self, version: &str, on_start: &str) -> Value {
        let rows = if self == Self::Busybox {
            "ROWS=file"
        } else {
            "ROWS=database"
        };
        let env = json!([
            "PATH=/bin",
            "PGUSER=postgres",
            "PGDATA=/var/lib/postgresql/data",
            rows,
            format!("VERSION={version}"),
            format!("ON_START={on_start}"),
        ]);

        match self {
            Self::Busybox | Self::WebApp => {
                json!({ "Env": env, "Cmd": ["sh", "/serve"], "ExposedPorts": { "80/tcp": {} } })
            }
            Self::Dnsmasq => json!({
                "Env": env,
                "Entrypoint": ["/usr/sbin/dnsmasq", "-k", "--no-resolv", "--log-facility=-"],
            }),
            Self::Postgres => json!({
                "Env": env,
                "Cmd": ["sh", "/database"],
                "StopSignal": "SIGINT",
                "Volumes": { "/var/lib/postgresql/data": {} },
            }),
        }
    }
}

/// Image registry on a host of a test network; ends on drop.
#[derive(Debug)]
pub struct Registry {
    lan: Arc<Lan>,
    host: u8,
    folder: TempDir,
    servers: Vec<Child>,
}

impl Registry {
    /// User for [`Self::private_address`].
    pub const USER: &str = "user";
    /// Password of [`Self::USER`].
    pub const PASSWORD: &str = "secret";

    /// Starts an empty registry.
    #[must_use]
    pub fn on(lan: &Arc<Lan>, host: u8) -> Self {
        let mut registry =
            Self { lan: Arc::clone(lan), host, folder: create_folder(), servers: Vec::new() };
        registry.switch_on();
        registry
    }

    /// Address at which the images need no login.
    #[must_use]
    pub fn address(&self) -> String {
        format!("{}:{OPEN_PORT}", Lan::address(self.host))
    }

    /// Address at which the same images need a login.
    #[must_use]
    pub fn private_address(&self) -> String {
        format!("{}:{PRIVATE_PORT}", Lan::address(self.host))
    }

    /// Publishes version `1` of an image under a name such as `web:latest`.
    pub fn publish(&self, name: &str, image: Image) {
        self.publish_version(name, image, "1", "");
    }

    /// Publishes an image that runs the shell commands `on_start` before its program. Replaces an
    /// image of the same name.
    ///
    /// # Panics
    ///
    /// If the packages with the files of the image are missing.
    pub fn publish_version(&self, name: &str, image: Image, version: &str, on_start: &str) {
        let layer = match image {
            Image::Busybox => "busybox",
            Image::WebApp | Image::Postgres => "postgres",
            Image::Dnsmasq => "dnsmasq",
        };

        self.publish_layer(name, layer, &image.config(version, on_start));
    }

    /// Publishes the files of a `.tar` archive as an image without a command.
    ///
    /// # Panics
    ///
    /// If the archive is missing.
    pub fn publish_archive(&self, name: &str, archive: &Path) {
        let layer = archive.with_extension("").display().to_string();
        self.publish_layer(name, &layer, &json!({ "Env": ["PATH=/usr/sbin:/usr/bin"] }));
    }

    /// Publishes [`Image::Busybox`] in an index that also lists `foreign_version` for s390x.
    pub fn publish_index(&self, name: &str, version: &str, foreign_version: &str) {
        self.run_script(
            name,
            "busybox",
            &Image::Busybox.config(version, ""),
            Some(foreign_version),
        );
    }

    fn publish_layer(&self, name: &str, layer: &str, config: &Value) {
        self.run_script(name, layer, config, None);
    }

    fn run_script(&self, name: &str, layer: &str, config: &Value, foreign_version: Option<&str>) {
        let (repository, tag) = name.split_once(':').unwrap_or((name, "latest"));

        let mut script = Command::new("sh");
        script.args(["-c", include_str!("registry/publish.sh"), "sh", layer, repository, tag]);
        script
            .arg(config.to_string())
            .args(foreign_version)
            .current_dir(self.folder.path());
        assert!(script.status().is_ok_and(|status| status.success()), "cannot publish {name}");
    }

    /// Starts the servers, with the images that they had before.
    ///
    /// # Panics
    ///
    /// If `docker-registry` is missing or does not start.
    pub fn switch_on(&mut self) {
        let folder = self.folder.path();
        let users = folder.join("users");
        let login = json!({ "htpasswd": { "realm": "test", "path": users } });

        for (address, auth) in [(self.address(), json!({})), (self.private_address(), login)] {
            let file = folder.join("config.yml");
            let settings = json!({
                "version": "0.1",
                "storage": { "filesystem": { "rootdirectory": folder } },
                "http": { "addr": address },
                "auth": auth,
            });
            fs::write(&file, settings.to_string())
                .and_then(|()| fs::write(&users, USERS))
                .unwrap_or_else(|error| panic!("the registry has no settings: {error}"));

            let mut command = Command::new("docker-registry");
            command.arg("serve").arg(file);
            self.servers.push(spawn(&self.lan, self.host, command, folder));
            await_ok("the registry answers", || {
                self.lan.inside(self.host, || TcpStream::connect(&address))
            });
        }
    }

    /// Ends the servers, so that connections are refused.
    pub fn switch_off(&mut self) {
        for mut server in self.servers.drain(..) {
            drop(server.kill());
            drop(server.wait());
        }
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        self.switch_off();
    }
}
