//! The real `covey-address-helper`, as root beside a node.

use std::{
    fs::{self, DirBuilder},
    net::Ipv4Addr,
    os::unix::{fs::DirBuilderExt as _, net::UnixStream},
    path::PathBuf,
    process::{Child, Command},
    sync::Arc,
};

use rustix::{
    io::Errno,
    process::{Pid, Signal, kill_process},
};

use crate::{Lan, await_eq, executable, ip::ip, processes::spawn};

/// Helper of one host. It is installed by [`Self::allow`], and removed on drop.
#[derive(Debug)]
pub(crate) struct AddressHelper {
    lan: Arc<Lan>,
    host: u8,
    /// Folder of root with the allow list and the log; exists once the helper is installed.
    folder: PathBuf,
    process: Option<Child>,
}

impl AddressHelper {
    pub(crate) fn new(lan: &Arc<Lan>, host: u8, folder: PathBuf) -> Self {
        Self { lan: Arc::clone(lan), host, folder, process: None }
    }

    /// Allows the user `nobody` to raise `addresses`.
    pub(crate) fn allow(&self, addresses: &[Ipv4Addr]) {
        let result = DirBuilder::new().recursive(true).mode(0o755).create(&self.folder);
        result.unwrap_or_else(|error| panic!("the address helper has no folder: {error}"));

        let mut allow = self.command("allow");
        allow
            .args(addresses.iter().map(Ipv4Addr::to_string))
            .args(["--user", "nobody"]);
        let output = self.lan.inside(self.host, || allow.output());
        assert!(output.as_ref().is_ok_and(|output| output.status.success()), "{output:?}");
    }

    /// Starts the helper if it is installed and does not run.
    pub(crate) fn start(&mut self) {
        if self.process.is_some() || !self.folder.exists() {
            return;
        }

        let mut serve = self.command("serve");
        serve.arg("--folder").arg(self.runtime_folder());
        self.process = Some(spawn(&self.lan, self.host, serve, &self.folder));

        // A client of the wrong type tells a live socket from a stale file, and opens no session.
        let connect = || Errno::from_io_error(&UnixStream::connect(self.socket()).err()?);
        await_eq("the address helper listens", connect, Some(Errno::PROTOTYPE));
    }

    /// Ends the helper, and removes what does not survive a boot: its leases and its addresses.
    pub(crate) fn cut_power(&mut self) {
        self.end(Signal::KILL);
        drop(fs::remove_dir_all(self.runtime_folder()));
        ip(&["-n", &self.lan.namespace(self.host), "-4", "addr", "flush", "dynamic"]);
    }

    pub(crate) fn end(&mut self, signal: Signal) {
        if let Some(mut process) = self.process.take() {
            let _gone = kill_process(Pid::from_child(&process), signal);
            drop(process.wait());
        }
    }

    pub(crate) fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Child::id)
    }

    fn command(&self, verb: &str) -> Command {
        let mut command = Command::new(executable().with_file_name("covey-address-helper"));
        command.args([verb, "--config"]).arg(self.folder.join("allowed"));
        command
    }

    fn runtime_folder(&self) -> PathBuf {
        self.folder.join("run")
    }

    pub(crate) fn socket(&self) -> PathBuf {
        self.runtime_folder().join("socket")
    }
}

impl Drop for AddressHelper {
    fn drop(&mut self) {
        self.end(Signal::KILL);
        if std::thread::panicking()
            && let Ok(log) = fs::read_to_string(self.folder.join("log"))
        {
            eprintln!("--- address helper of host {}:\n{log}", self.host);
        }
        drop(fs::remove_dir_all(&self.folder));
    }
}
