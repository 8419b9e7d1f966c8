//! Computer of the demo: a node in its own process, with a power switch.
//!
//! `Computer` is the handle with which the demo starts, calls and kills that process. `run_node`
//! is the code that runs inside it.

use std::{
    fs::{self, File},
    net::Ipv4Addr,
    path::{Path, PathBuf},
    sync::OnceLock,
};

use covey_node::{
    StartOptions,
    control::{CommandRequest, GetStatus, Token, endpoint::Endpoint},
    endpoints::http::HttpEndpoint,
};
use covey_os::logging;
use covey_types::{NodeId, account::Account, agent::ProgramPolicy};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::process::Child;

use super::{
    cannot, folder,
    process::{self, SETUP_TIMEOUT, retry},
};
use crate::{
    CliError, CliResult,
    client::{Client, RESPONSE_TIMEOUT},
};

#[derive(Debug)]
pub(super) struct Computer {
    pub(super) name: &'static str,
    /// Folder of the whole demo.
    demo_folder: PathBuf,
    /// Id of the node, known from its first start on.
    id: OnceLock<NodeId>,
    power: Mutex<Power>,
}

/// State that is replaced each time the computer is switched on.
#[derive(Debug, Default)]
struct Power {
    process: Option<Child>,
    /// Port of the control interface, once the node answers there.
    port: Option<u16>,
}

impl Computer {
    pub(super) fn new(name: &'static str, demo_folder: &Path) -> Self {
        let demo_folder = demo_folder.to_owned();
        Self { name, demo_folder, id: OnceLock::new(), power: Mutex::default() }
    }

    pub(super) fn id(&self) -> Option<NodeId> {
        self.id.get().copied()
    }

    /// Returns the account of the computer's owner.
    pub(super) fn account(&self) -> Option<Account> {
        self.id().map(Account::Owner)
    }

    /// Returns the port of the control interface; `None` while the computer is off.
    pub(super) fn port(&self) -> Option<u16> {
        if self.has_process() {
            self.power.lock().port
        } else {
            None
        }
    }

    pub(super) fn is_on(&self) -> bool {
        self.port().is_some()
    }

    /// Whether the process of the node has been started, and has not exited.
    fn has_process(&self) -> bool {
        let mut power = self.power.lock();
        let Some(process) = power.process.as_mut() else {
            return false;
        };
        matches!(process.try_wait(), Ok(None))
    }

    fn data_folder(&self) -> PathBuf {
        self.demo_folder.join(self.name)
    }

    /// Executes the command `R` as the owner of this computer. Omitted arguments get defaults.
    pub(super) async fn call<R: CommandRequest>(&self, arguments: Value) -> CliResult<R::Reply> {
        let client = Client::find(&self.data_folder())?;
        let reply = client.call(R::COMMAND, &arguments, RESPONSE_TIMEOUT).await?;
        serde_json::from_value(reply).map_err(CliError::malformed)
    }

    /// Starts the node unless it runs, and waits until it answers.
    pub(super) async fn switch_on(&self, program: &Path) -> CliResult<()> {
        let log = self.data_folder().with_extension("log");
        if !self.has_process() {
            let mut command = process::command(program, "computer");
            command.arg(&self.demo_folder).arg(self.name).kill_on_drop(true);
            command.stderr(File::create(&log).map_err(cannot("write a log"))?);

            // Nothing listens at this socket, so the node doesn't find the user's containers.
            let socket = self.demo_folder.join("the-demo-runs-no-containers");
            command.env("DOCKER_HOST", format!("unix://{}", socket.display()));

            let process = command.spawn().map_err(cannot("start a node"))?;
            *self.power.lock() = Power { process: Some(process), port: None };
        }

        let Some(id) = retry(SETUP_TIMEOUT, || self.ask_id()).await? else {
            let output = fs::read_to_string(&log).unwrap_or_default();
            return Err(CliError::Failed(format!(
                "{} did not start: {}",
                self.name,
                output.trim()
            )));
        };

        self.id.get_or_init(|| id);
        self.power.lock().port = folder::port_in(&self.data_folder());
        Ok(())
    }

    /// Asks the node for its id. Returns `None` if the process has exited, which ends the retries.
    async fn ask_id(&self) -> CliResult<Option<NodeId>> {
        if !self.has_process() {
            return Ok(None);
        }

        let status = Client::find(&self.data_folder())?.request(&GetStatus {}).await?;
        Ok(Some(status.node))
    }

    /// Kills the node as a power cut would, so it gets no time to move its agents away. The node's
    /// helper process, the process guard, then kills the programs that the node had started.
    pub(super) async fn switch_off(&self) {
        let process = self.power.lock().process.take();
        if let Some(mut process) = process {
            // An error means that the process has ended already.
            let _ = process.kill().await;
        }
    }
}

/// Runs one computer's node until the demo ends. All nodes share the demo's access token, so that
/// the proxy can forward a request unchanged to any of them.
pub(super) async fn run_node(demo_folder: &Path, name: String) -> CliResult<()> {
    logging::to_stderr();
    let demo = Endpoint::find(demo_folder).map_err(cannot("read the access token"))?;
    let token = demo
        .and_then(|demo| Token::read(&demo.token))
        .ok_or(CliError::NoDemo)?;

    // The nodes stay off the LAN, and find each other through a shared folder instead.
    let data_dir = demo_folder.join(&name);
    let options = StartOptions {
        data_dir: data_dir.clone(),
        name: Some(name),
        listen: vec![Ipv4Addr::LOCALHOST.into()],
        mdns: false,
        same_machine: Some(demo_folder.join("discovery")),
        programs: Some(ProgramPolicy::Cluster),
        is_isolated: true,
        ..StartOptions::default()
    };
    let address = options.control;

    let serve = async {
        let control = covey_extensions::start(options).await?;
        let node = control.node().clone();
        let endpoint = HttpEndpoint::open(control, address, token).await?;
        let _file = endpoint
            .endpoint()
            .write_to(&data_dir)
            .map_err(cannot("write the address"))?;
        Err(CliError::Stopped(node.stopped().await))
    };

    tokio::select! {
        result = Box::pin(serve) => result,
        () = crate::parent::ended() => cut_power(),
    }
}

#[expect(clippy::exit, reason = "an orderly stop would write to a folder that is being deleted")]
fn cut_power() -> ! {
    std::process::exit(0)
}
