//! A household that runs compose stacks: a router, a registry, and computers with a container engine
//! and a node without root.
//!
//! ```text
//! let Some((home, mut desk)) = Household::new(engine) else { return };
//! home.registry.publish("web:1", Image::Busybox);
//! let file = home.write("wiki/compose.yaml", "services: { web: { image: 'REGISTRY/web:1', … } }");
//! desk.engine.compose(&file, &["up", "-d"]);
//! let writer = desk.site(8080).writer();
//! let attic = home.pair_second(&desk);
//! desk.pull_plug();
//! ```

use std::{
    env,
    fs::{self, Permissions},
    net::Ipv4Addr,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
    time::UNIX_EPOCH,
};

use tempfile::TempDir;

use crate::{
    AgentViewExt as _, Docker, EngineKind, Lan, Node, Registry, Site,
    api::{Role, Witness},
    docker::{REGISTRY_HOST, create_folder_in},
    pair_as, require_root,
    system_disk::SystemDisk,
};

/// The network of a household, and the user's files on its first computer.
#[derive(Debug)]
pub struct Household {
    /// Registry on the host [`Self::DEVICE`].
    pub registry: Registry,
    /// Network with a router. The computers are its hosts 1 and 2.
    pub lan: Arc<Lan>,
    kind: EngineKind,
    resolver: Option<Ipv4Addr>,
    files: TempDir,
    /// Prepares each node before its first start.
    prepare: fn(&mut Node),
    /// Disks of the hosts 1 and 2, if they have their own. They must outlast `files`.
    system_disks: Vec<SystemDisk>,
}

impl Household {
    /// Host without a node, for clients and the registry.
    pub const DEVICE: u8 = REGISTRY_HOST;

    /// Creates a household with its first computer, `desk`. Returns `None` and reports the test as
    /// skipped if this machine cannot run an engine.
    #[must_use]
    pub fn new(kind: EngineKind) -> Option<(Self, Computer)> {
        Self::with_resolver(kind, None)
    }

    /// Like [`Self::new`], with `resolver` as the DNS server of all nodes and engines.
    #[must_use]
    pub fn with_resolver(kind: EngineKind, resolver: Option<Ipv4Addr>) -> Option<(Self, Computer)> {
        Self::create(kind, resolver, |_| (), Vec::new())
    }

    /// Like [`Self::new`], with the data of each node on a [disk](Node::mount_disk) that loses
    /// unsynced writes.
    #[must_use]
    pub fn with_disks(kind: EngineKind) -> Option<(Self, Computer)> {
        Self::create(kind, None, |node| node.mount_disk(&node.data()), Vec::new())
    }

    /// Like [`Self::new`], with one disk for each computer, whose writes [`Computer::usage`] counts.
    /// It holds the files of the node, the engine and the user, and keeps unsynced writes.
    #[must_use]
    pub fn with_own_disks(kind: EngineKind) -> Option<(Self, Computer)> {
        require_root()?;
        Self::create(kind, None, |_| (), vec![SystemDisk::mount(), SystemDisk::mount()])
    }

    fn create(
        kind: EngineKind,
        resolver: Option<Ipv4Addr>,
        prepare: fn(&mut Node),
        system_disks: Vec<SystemDisk>,
    ) -> Option<(Self, Computer)> {
        require_root()?;
        let lan = Lan::with_router(Self::DEVICE)?;

        // A shared mount passes the disks that a test mounts below it on to the engine.
        let files = create_folder_in(&parent_folder(&system_disks, 1));
        let mut mount = Command::new("mount");
        mount
            .args(["--bind", "--make-shared"])
            .args([files.path(), files.path()]);
        let status = fs::set_permissions(files.path(), Permissions::from_mode(0o755))
            .and_then(|()| mount.status());
        assert!(status.is_ok_and(|status| status.success()), "{mount:?} has failed");

        let registry = Registry::on(&lan, Self::DEVICE);
        let home = Self { registry, lan, kind, resolver, files, prepare, system_disks };
        let desk = home.start_computer(1, "desk", None)?;
        Some((home, desk))
    }

    /// Starts the computer `attic`, which does not see the user's files, and pairs it with `first`.
    ///
    /// # Panics
    ///
    /// If the computer does not start or join.
    #[must_use]
    pub fn pair_second(&self, first: &Computer) -> Computer {
        self.pair(first, Some(self.files.path()))
    }

    /// Does the same as [`Self::pair_second`] for a computer that will replace `first`, and so uses
    /// the same folder for the user's files.
    #[must_use]
    pub fn pair_successor(&self, first: &Computer) -> Computer {
        self.pair(first, None)
    }

    /// Starts the new computer `studio` as a cluster of its own, after `desk` is gone.
    #[must_use]
    pub fn replace_first(&self) -> Option<Computer> {
        let studio = self.start_computer(1, "studio", None)?;
        studio.node.plug();
        Some(studio)
    }

    fn pair(&self, first: &Computer, hidden: Option<&Path>) -> Computer {
        let second = self.start_computer(2, "attic", hidden);
        let second = second.unwrap_or_else(|| panic!("the second engine does not start"));

        pair_as(Role::Admin, &second.node, &first.node);
        first.node.await_witness(Witness::Router);
        second.node.await_witness(Witness::Router);
        second
    }

    /// Returns the absolute path of one of the user's files.
    #[must_use]
    pub fn path(&self, relative: &str) -> PathBuf {
        self.files.path().join(relative)
    }

    /// Writes one of the user's files as root, with its folders, and returns its absolute path. In
    /// `text`, `REGISTRY/` and `PRIVATE/` stand for the two addresses of the registry.
    ///
    /// # Panics
    ///
    /// If the file cannot be written.
    pub fn write(&self, relative: &str, text: &str) -> String {
        let text = text
            .replace("REGISTRY/", &format!("{}/", self.registry.address()))
            .replace("PRIVATE/", &format!("{}/", self.registry.private_address()));

        let path = self.path(relative);
        fs::create_dir_all(path.parent().unwrap_or(&path))
            .and_then(|()| fs::write(&path, text))
            .unwrap_or_else(|error| panic!("cannot write {relative}: {error}"));
        path.display().to_string()
    }

    fn start_computer(&self, host: u8, name: &str, hidden: Option<&Path>) -> Option<Computer> {
        let parent = parent_folder(&self.system_disks, host);
        let mut node = Node::new_in(&parent, &self.lan, host, name, "programs = \"cluster\"");
        if let Some(resolver) = self.resolver {
            node.set_resolver(resolver);
        }
        (self.prepare)(&mut node);
        node.prepare_without_root(hidden);
        if !self.system_disks.is_empty() {
            // The debug log of a test would add to the writes and the CPU time.
            node.set_env("COVEY_LOG", "warn,covey=info");
        }
        let engine = Docker::of_kind(self.kind, &node, hidden)?;
        node.start();
        Some(Computer { engine, node })
    }
}

impl Drop for Household {
    fn drop(&mut self) {
        drop(Command::new("umount").arg("--lazy").arg(self.files.path()).status());
    }
}

/// Returns the folder for the files of `host`: its disk, or else the temporary folder.
fn parent_folder(system_disks: &[SystemDisk], host: u8) -> PathBuf {
    let disk = system_disks.get(usize::from(host) - 1);
    disk.map_or_else(env::temp_dir, |disk| disk.path.clone())
}

/// A computer of a [`Household`].
#[derive(Debug)]
pub struct Computer {
    /// The engine, which ends first because its containers write to the folder of the node.
    pub engine: Docker,
    /// The node. Its command line runs as root.
    pub node: Node,
}

impl Computer {
    /// Returns a published port of this computer.
    #[must_use]
    pub fn site(&self, port: u16) -> Site {
        Site::new(&self.node, port, Household::DEVICE)
    }

    /// Waits until two computers have a snapshot of `stack` that is taken after this call. The stack
    /// must keep writing, because unchanged data gets no snapshot.
    pub fn await_fresh_copy(&self, stack: &str) {
        // All nodes share one clock.
        let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
        self.node.await_agent(stack, "has a later copy", |agent| {
            agent.copied_at().is_some_and(|taken| u128::from(taken.0) > now)
        });
    }

    /// Ends the node, the engine and all containers at once. Unsynced writes stay, except on the
    /// disks of [`Node::mount_disk`].
    pub fn pull_plug(&mut self) {
        drop(self.node.lan().freeze(self.node.host()));
        self.node.pull_plug_with(|| self.engine.cut_power());
    }

    /// Starts the engine, and then the node, after [`Self::pull_plug`].
    pub fn power_on(&mut self) {
        self.node.plug();
        self.engine.start(&self.node);
        self.node.power_on();
    }
}
