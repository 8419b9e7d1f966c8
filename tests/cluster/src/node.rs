//! A node as a process on a host.

use std::{
    env,
    fs::{self, DirBuilder, File, OpenOptions},
    net::TcpStream,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::Arc,
    time::Duration,
};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{
    Lan, TIMEOUT, Volume,
    address_helper::AddressHelper,
    api::NodeId,
    cleanup::{NODE_FOLDER, remove_folder},
    control_client::{Caller, ControlEndpoint},
    eventually, executable, field,
};

/// Number of log lines that a failed test prints.
const LOG_LINES: usize = 80;

/// A node: its folder, and its process while running. A failed test prints the end of the log and
/// keeps the folder for a day.
#[derive(Debug)]
pub struct Node {
    lan: Arc<Lan>,
    host: u8,
    name: String,
    program: PathBuf,
    /// Shell commands that run in the process before it executes `covey`.
    preparation: String,
    folder: TempDir,
    process: Option<Child>,
    endpoint: Option<ControlEndpoint>,
    id: Option<NodeId>,
    pub(crate) address_helper: AddressHelper,
    /// Disks that lose their unsynced writes with the power.
    pub(crate) disks: Vec<Volume>,
}

/// Result of a command line call.
#[derive(Clone, Debug)]
pub struct CliOutput {
    /// Exit code; `None` after a signal.
    pub code: Option<i32>,
    /// Standard output as JSON; null if it is not JSON.
    pub json: Value,
    /// Standard output.
    pub stdout: String,
    /// Standard error.
    pub stderr: String,
}

impl Node {
    /// Lobby port of every node; nodes run on different hosts.
    pub const LOBBY_PORT: u16 = 4_100;
    /// Fabric port of every node.
    pub const FABRIC_PORT: u16 = 4_101;
    /// User and group of a node after [`Self::drop_root`]: `nobody`.
    pub const UNPRIVILEGED_ID: u32 = 65_534;

    /// Creates the folder of a node that does not run yet; `settings` are added to `covey.toml`.
    ///
    /// # Panics
    ///
    /// If the folder cannot be created.
    #[must_use]
    pub fn new(lan: &Arc<Lan>, host: u8, name: &str, settings: &str) -> Self {
        Self::new_in(&env::temp_dir(), lan, host, name, settings)
    }

    /// Like [`Self::new`], with the folders of the node and of its engine in `parent`.
    pub(crate) fn new_in(
        parent: &Path,
        lan: &Arc<Lan>,
        host: u8,
        name: &str,
        settings: &str,
    ) -> Self {
        let folder = tempfile::Builder::new().prefix(NODE_FOLDER).tempdir_in(parent);
        let folder =
            folder.unwrap_or_else(|error| panic!("cannot create a folder for {name}: {error}"));
        // An installed helper writes to `/run`, which is not on the disk of the node.
        let helper_folder = env::temp_dir().join(folder.path().file_name().unwrap_or_default());
        let node = Self {
            lan: Arc::clone(lan),
            host,
            name: name.to_owned(),
            program: executable(),
            preparation: String::new(),
            address_helper: AddressHelper::new(lan, host, helper_folder.with_extension("address")),
            folder,
            process: None,
            endpoint: None,
            id: None,
            disks: Vec::new(),
        };
        // The battery of the machine that runs the test must not make the node portable.
        let portable_setting = if settings.contains("portable") {
            ""
        } else {
            "portable = false\n"
        };
        let settings = format!(
            "name = {name:?}\n{portable_setting}same_machine = false\nlobby_port = {}\nfabric_port = {}\n{settings}\n",
            Self::LOBBY_PORT,
            Self::FABRIC_PORT
        );
        let result = DirBuilder::new()
            .mode(0o700)
            .create(node.data())
            .and_then(|()| fs::write(node.data().join("covey.toml"), settings));
        result.unwrap_or_else(|error| panic!("{name} has no data folder: {error}"));
        node
    }

    /// Sets the `covey` program for the next start. `None` selects the program built beside the
    /// test.
    pub fn set_program(&mut self, program: Option<&Path>) {
        self.program = program.map_or_else(executable, Path::to_owned);
    }

    /// Path of the `covey` program.
    #[must_use]
    pub fn program(&self) -> &Path {
        &self.program
    }

    /// Sets shell commands that run in the process before it becomes the node, from the next start.
    pub fn prepare(&mut self, commands: &str) {
        commands.clone_into(&mut self.preparation);
    }

    /// Returns assignments for a shell, with which libfaketime shifts only the wall clock of this
    /// node. The caller adds the offset, as `FAKETIME` or `FAKETIME_TIMESTAMP_FILE`.
    ///
    /// # Panics
    ///
    /// If the C compiler fails.
    #[must_use]
    pub fn faketime_variables(&self) -> String {
        let library = self.folder.path().join("early_clock.so");
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/src/early_clock.c");
        let mut cc = Command::new("cc");
        cc.args(["-shared", "-fPIC", source, "-o"]).arg(&library);
        assert!(cc.status().is_ok_and(|status| status.success()), "{cc:?} has failed");

        // The program `faketime` fails if a killed process has left a semaphore for its process id.
        format!(
            "LD_PRELOAD='{} /usr/$LIB/faketime/libfaketimeMT.so.1' NO_FAKE_STAT=1 \
             FAKETIME_DONT_FAKE_MONOTONIC=1",
            library.display()
        )
    }

    /// Restarts the node as a user who may use its engine, as a member of the group `docker` may.
    ///
    /// # Panics
    ///
    /// If the node does not run, or does not start again.
    pub fn drop_root(&mut self) {
        self.kill();
        self.prepare_without_root(None);
        self.start();
    }

    /// Makes the node run without root from its next start, and find the folder `hidden` empty.
    pub(crate) fn prepare_without_root(&mut self, hidden: Option<&Path>) {
        // The folder of the build may be closed to other users.
        let program = self.folder.path().join("covey");
        fs::copy(&self.program, &program)
            .unwrap_or_else(|error| panic!("cannot copy the program: {error}"));
        self.program = program;

        let id = Self::UNPRIVILEGED_ID;
        let mut chown = Command::new("chown");
        chown.args(["-R", &format!("{id}:{id}")]).arg(self.folder.path());
        assert!(chown.status().is_ok_and(|status| status.success()), "{chown:?} has failed");

        let hide = hidden.map_or_else(String::new, |folder| {
            let script = r#"mount -t tmpfs -o mode=755 tmpfs "$0" && exec "$@""#;
            format!("unshare --mount --propagation slave sh -c '{script}' {}", folder.display())
        });
        self.prepare(&format!(
            "cd /; exec {hide} setpriv --reuid {id} --regid {id} --clear-groups \"$0\" \"$@\""
        ));
    }

    /// Restarts the node with a new home folder, which gets the folders of pasted stacks.
    ///
    /// # Panics
    ///
    /// If the folder cannot be created, or the node does not start again.
    #[must_use]
    pub fn restart_with_temporary_home(&mut self) -> TempDir {
        let home = TempDir::new().unwrap_or_else(|error| panic!("cannot create a home: {error}"));
        self.kill();
        self.set_env("HOME", &home.path().to_string_lossy());
        self.start();
        home
    }

    /// Sets an environment variable of the node, from its next start.
    pub fn set_env(&mut self, name: &str, value: &str) {
        let export = format!("export {name}=");
        let others = self.preparation.lines().filter(|line| !line.starts_with(&export));
        self.preparation = format!("{export}'{value}'\n{}", others.collect::<Vec<_>>().join("\n"));
    }

    /// Starts the process and waits for the control endpoint.
    ///
    /// # Panics
    ///
    /// If the process ends, or opens no endpoint in time.
    pub fn start(&mut self) {
        self.launch();
        self.await_endpoint();
    }

    /// Starts the process.
    ///
    /// # Panics
    ///
    /// If the process already runs, or cannot be started.
    pub fn launch(&mut self) {
        self.launch_with(&[]);
    }

    /// Starts `covey node` with `arguments`.
    ///
    /// # Panics
    ///
    /// If the process already runs, or cannot be started.
    pub fn launch_with(&mut self, arguments: &[&str]) {
        assert!(self.process.is_none(), "{} runs already", self.name);
        // A soft limit of 512 open files is too low for hundreds of agents, which tests that the
        // node raises the limit itself.
        let mut shell = self.command_with_resolver("sh");
        let script = format!("{}\nulimit -Sn 512; exec \"$0\" \"$@\"", self.preparation);
        shell.args(["-c", &script]).arg(&self.program);
        let mut command = self.with_data(shell);
        let log = OpenOptions::new().create(true).append(true).open(self.log_path());
        let log = log.and_then(|log| Ok((log.try_clone()?, log)));
        let (out, errors) = log.unwrap_or_else(|error| panic!("{} has no log: {error}", self.name));
        command.arg("node").args(arguments);
        command
            .stdin(Stdio::null())
            .stdout::<File>(out)
            .stderr::<File>(errors);
        let child = self.lan.inside(self.host, || command.spawn());
        self.process = Some(child.unwrap_or_else(|error| panic!("cannot run covey: {error}")));
    }

    /// Waits for the control endpoint of a started process.
    ///
    /// # Panics
    ///
    /// If the process ends, or opens no endpoint in time.
    pub fn await_endpoint(&mut self) {
        assert!(self.await_endpoint_of(Some(self.pid())), "{} has ended", self.name);
    }

    /// Like [`start`](Self::start), for a program in an emulator that has its own process ids.
    ///
    /// # Panics
    ///
    /// If the process ends, or opens no endpoint in time.
    pub fn start_emulated(&mut self) {
        // Only a killed node has left the file.
        drop(fs::remove_file(self.data().join("control.json")));
        self.launch();
        assert!(self.await_endpoint_of(None), "{} has ended", self.name);
    }

    /// Returns `false` if the process ends first.
    fn await_endpoint_of(&mut self, pid: Option<u32>) -> bool {
        let description = format!("{} opens its control endpoint", self.name);
        let file = self.data().join("control.json");
        let (endpoint, _) = eventually(&description, TIMEOUT, || {
            if let Some(status) = self.process.as_mut().and_then(|child| child.try_wait().ok()?) {
                eprintln!("{} ended: {status}", self.name);
                return Ok(None);
            }
            let text = fs::read_to_string(&file).map_err(|error| error.to_string())?;
            let control_file: Value =
                serde_json::from_str(&text).map_err(|error| error.to_string())?;
            let is_own_process = pid.is_none_or(|pid| control_file.get("pid") == Some(&json!(pid)));
            ControlEndpoint::from_json(&control_file)
                .filter(|_| is_own_process)
                .map(Some)
                .ok_or(text)
        });
        self.endpoint = endpoint;
        if self.endpoint.is_none() {
            self.process = None;
            return false;
        }

        // The other fields of the status may be those of another version.
        let status = self.ask("status.get", &json!({}));
        let status = status.unwrap_or_else(|error| panic!("{} has no status: {error}", self.name));
        self.id = Some(field(&status, "/node"));
        true
    }

    /// Kills the process.
    ///
    /// # Panics
    ///
    /// If the process does not run.
    pub fn kill(&mut self) {
        self.signal(Signal::KILL);
        if let Some(mut child) = self.process.take() {
            let status = child.wait();
            status.unwrap_or_else(|error| panic!("{} is lost: {error}", self.name));
        }
        self.endpoint = None;
    }

    /// Waits for the process to end and returns its exit code; `None` after a signal.
    ///
    /// # Panics
    ///
    /// If the process does not end in time.
    pub fn await_exit(&mut self, timeout: Duration) -> Option<i32> {
        let Some(child) = self.process.as_mut() else {
            panic!("{} does not run", self.name)
        };
        let (status, _) = eventually(&format!("{} ends", self.name), timeout, || {
            let status = child.try_wait().map_err(|error| error.to_string())?;
            status.ok_or_else(|| "it runs".to_owned())
        });
        self.process = None;
        self.endpoint = None;
        status.code()
    }

    /// Freezes the process (SIGSTOP), like a suspended machine.
    pub fn freeze(&self) {
        self.signal(Signal::STOP);
    }

    /// Resumes a frozen process.
    pub fn thaw(&self) {
        self.signal(Signal::CONT);
    }

    /// Unplugs the cable of the host.
    pub fn unplug(&self) {
        self.lan.unplug(self.host);
    }

    /// Plugs the cable of the host back in.
    pub fn plug(&self) {
        self.lan.plug(self.host);
    }

    /// Runs `covey --json` with `arguments` for this node, on its host.
    ///
    /// # Panics
    ///
    /// If `covey` cannot be started.
    #[must_use]
    pub fn cli(&self, arguments: &[&str]) -> CliOutput {
        let mut command = self.covey();
        command.arg("--json").args(arguments).stdin(Stdio::null());
        let output = self.lan.inside(self.host, || command.output());
        let output = output.unwrap_or_else(|error| panic!("cannot run covey: {error}"));
        let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
        let json = serde_json::from_str(&stdout).unwrap_or_default();
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        CliOutput { code: output.status.code(), json, stdout, stderr }
    }

    /// Runs a `bash` script in `folder` on the node's host; `covey` in the script addresses this
    /// node. Returns `true` on success, and the standard output.
    ///
    /// # Panics
    ///
    /// If `bash` is missing.
    #[must_use]
    pub fn shell(&self, folder: &Path, script: &str) -> (bool, String) {
        let covey = executable();
        let path = env::var("PATH").unwrap_or_default();
        let path = format!("{}:{path}", covey.parent().unwrap_or(&covey).display());
        let mut command = Command::new("bash");
        command
            .args(["-c", script])
            .current_dir(folder)
            .stdin(Stdio::null())
            .env("PATH", path);
        command
            .env("COVEY_HOME", self.data())
            .env("XDG_RUNTIME_DIR", self.folder.path());
        let output = self.lan.inside(self.host, || command.output());
        let output = output.unwrap_or_else(|error| panic!("cannot run bash: {error}"));
        (output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Runs `covey --json` like [`cli`](Self::cli), and returns the output.
    ///
    /// # Panics
    ///
    /// If the command fails.
    #[track_caller]
    pub fn cli_ok(&self, arguments: &[&str]) -> Value {
        let output = self.cli(arguments);
        let line = arguments.join(" ");
        // `status` and `doctor` print their report but exit with 5 while a problem is open, such as
        // a high CPU load. That counts as success here.
        let is_report = ["status", "doctor"].contains(&line.as_str());
        let code = output.code.map(|code| if is_report && code == 5 { 0 } else { code });
        assert_eq!(code, Some(0), "{}: `covey {line}`: {output:#?}", self.name);
        output.json
    }

    /// Client of the control endpoint; `None` if the node does not run.
    #[must_use]
    pub fn caller(&self) -> Option<Caller> {
        let endpoint = self.endpoint.clone()?;
        Some(Caller { lan: Arc::clone(&self.lan), host: self.host, endpoint })
    }

    /// Returns the address of the panel, including the access token.
    ///
    /// # Panics
    ///
    /// If the node does not run.
    #[must_use]
    pub fn panel(&self) -> String {
        let endpoint = self.endpoint.as_ref();
        let endpoint = endpoint
            .unwrap_or_else(|| panic!("{} has no control endpoint: it is not running", self.name));
        format!("http://{}/#token={}", endpoint.address, endpoint.token)
    }

    /// Subscribes to a topic like the panel, until the returned stream is dropped.
    ///
    /// # Panics
    ///
    /// If the node does not run, or rejects the subscription.
    #[must_use]
    pub fn watch(&self, topic: &str) -> TcpStream {
        let endpoint = self.endpoint.as_ref();
        let endpoint = endpoint
            .unwrap_or_else(|| panic!("{} has no control endpoint: it is not running", self.name));
        let stream = self.lan.inside(self.host, || endpoint.watch(topic));
        stream.unwrap_or_else(|error| panic!("{} shows no {topic}: {error}", self.name))
    }

    /// Returns `true` between start and kill.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.endpoint.is_some()
    }

    /// Id of the node.
    ///
    /// # Panics
    ///
    /// Before the first start.
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.id.unwrap_or_else(|| panic!("{} has never run", self.name))
    }

    /// Name of the node.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Host of the node.
    #[must_use]
    pub fn host(&self) -> u8 {
        self.host
    }

    /// Network of the node.
    #[must_use]
    pub fn lan(&self) -> &Arc<Lan> {
        &self.lan
    }

    /// Data folder of the node.
    #[must_use]
    pub fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    /// Folder that contains the folder of the node.
    pub(crate) fn parent_folder(&self) -> &Path {
        self.folder.path().parent().unwrap_or(self.folder.path())
    }

    /// Address of the node's private system bus, which exists only if the test starts one. This
    /// keeps nodes from taking inhibitor locks at the machine's real logind.
    #[must_use]
    pub fn system_bus(&self) -> String {
        format!("unix:path={}", self.folder.path().join("system_bus").display())
    }

    /// Log so far.
    #[must_use]
    pub fn log(&self) -> String {
        fs::read_to_string(self.log_path()).unwrap_or_default()
    }

    /// Returns the command `covey` for this node. Start it [inside](Lan::inside) the host.
    #[must_use]
    pub fn covey(&self) -> Command {
        self.with_data(Command::new(&self.program))
    }

    fn with_data(&self, mut command: Command) -> Command {
        command
            .arg("--data")
            .arg(self.data())
            .env("COVEY_ADDRESS_SOCKET", self.address_socket())
            .env("COVEY_LOG", "info,covey=debug,openraft=off")
            .env("DBUS_SYSTEM_BUS_ADDRESS", self.system_bus())
            .env("XDG_RUNTIME_DIR", self.folder.path());
        command
    }

    pub(crate) fn pid(&self) -> u32 {
        let child = self.process.as_ref();
        child.unwrap_or_else(|| panic!("{} does not run", self.name)).id()
    }

    /// Sends a signal to the process.
    ///
    /// # Panics
    ///
    /// If the node does not run.
    pub fn signal(&self, signal: Signal) {
        let pid = i32::try_from(self.pid()).ok().and_then(Pid::from_raw);
        let result = pid.map(|pid| kill_process(pid, signal));
        assert_eq!(result, Some(Ok(())), "cannot send {} the signal {signal:?}", self.name);
    }

    fn log_path(&self) -> PathBuf {
        self.folder.path().join("log")
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if let Some(mut child) = self.process.take() {
            // The process may already have ended.
            drop(child.kill());
            drop(child.wait());
        }
        self.disks.clear();

        let log = self.log();
        if std::thread::panicking() {
            self.folder.disable_cleanup(true);
            let lines: Vec<_> = log.lines().collect();
            let tail = lines.get(lines.len().saturating_sub(LOG_LINES)..).unwrap_or_default();
            let folder = self.folder.path().display();
            eprintln!("--- {}, host {}, in {folder}:\n{}", self.name, self.host, tail.join("\n"));
        } else {
            remove_folder(self.folder.path());
            // A node restarts a task that panics, so the test itself may notice nothing.
            if let Some((_, rest)) = log.split_once("panicked at node-core/") {
                let lines: Vec<_> = rest.lines().take(LOG_LINES).collect();
                panic!("{} panicked at {}", self.name, lines.join("\n"));
            }
        }
    }
}
