//! A node as a process: `covey node`.

use std::{
    fs::File,
    net::SocketAddr,
    path::PathBuf,
    process::{Child, Command, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

use covey_cluster::Lan;
use covey_node::control::endpoint::Endpoint;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tokio::{net::TcpStream, runtime::Handle};

use crate::{
    control_client,
    error::BenchError,
    site::{self, Discovery, Site},
    wait::{STEP_TIMEOUT, until},
};

/// Network of a node.
#[derive(Clone, Debug)]
pub(crate) enum NodeNetwork {
    /// Network of this process.
    Here,
    /// Host of a virtual LAN.
    Host(Arc<Lan>, u8),
}

impl NodeNetwork {
    /// Runs `work` in this network.
    fn inside<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        match self {
            Self::Here => work(),
            Self::Host(lan, host) => lan.inside(*host, work),
        }
    }
}

/// A node; the process is killed on drop.
#[derive(Debug)]
pub(crate) struct Node {
    name: String,
    data: PathBuf,
    place: NodeNetwork,
    process: Option<Child>,
    endpoint: Option<Endpoint>,
    id: String,
}

impl Node {
    /// Creates a node that does not run yet.
    pub(crate) fn new(
        site: &Site,
        name: &str,
        discovery: Discovery,
        place: NodeNetwork,
    ) -> Result<Self, BenchError> {
        let data = site.data(name, discovery)?;
        let name = name.to_owned();
        let id = String::new();
        Ok(Self { name, data, place, process: None, endpoint: None, id })
    }

    /// Returns the command line for this node, without arguments.
    fn command(&self) -> Result<Command, BenchError> {
        let mut command = Command::new(site::covey()?);
        command
            .arg("--data")
            .arg(&self.data)
            .stdin(Stdio::null())
            .env("COVEY_LOG", "warn");
        if let Some(folder) = self.data.parent() {
            command.env("XDG_RUNTIME_DIR", folder);
        }
        Ok(command)
    }

    /// Runs `covey` with `arguments` for this node, in its network. Returns the standard output.
    pub(crate) async fn covey(&self, arguments: &[&str]) -> Result<Vec<u8>, BenchError> {
        let mut command = tokio::process::Command::from(self.command()?);
        command.args(arguments).kill_on_drop(true);
        command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let runtime = Handle::current();
        let child = self.place.inside(|| {
            let _entered = runtime.enter();
            command.spawn()
        });
        let output = child.map_err(BenchError::io("run covey"))?.wait_with_output().await;
        let output = output.map_err(BenchError::io("run covey"))?;
        if output.status.success() {
            return Ok(output.stdout);
        }
        let command = arguments.iter().take(2).copied().collect::<Vec<_>>().join(" ");
        let answer = String::from_utf8_lossy(&output.stderr).into_owned();
        Err(BenchError::Refused { command, answer })
    }

    /// Starts the process and returns the start time.
    pub(crate) fn launch(&mut self) -> Result<Instant, BenchError> {
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.data.with_extension("log"));
        let log = log.map_err(BenchError::io("make a log"))?;
        let mut command = self.command()?;
        command.envs(site::join_key(&self.data).map(|key| ("COVEY_JOIN_KEY", key)));
        command.arg("node").stdout(Stdio::null()).stderr::<File>(log);
        let started_at = Instant::now();
        let child = self.place.inside(|| command.spawn());
        self.process = Some(child.map_err(BenchError::io("run covey"))?);
        Ok(started_at)
    }

    /// Waits until the control interface answers, and returns that time.
    pub(crate) async fn ready(&mut self) -> Result<Instant, BenchError> {
        let pid = self.pid()?;
        let status = until(format!("{} answers", self.name), STEP_TIMEOUT, async || {
            let endpoint = Endpoint::find(&self.data).map_err(|error| error.to_string())?;
            let endpoint = endpoint.filter(|endpoint| endpoint.pid == pid);
            let endpoint =
                endpoint.ok_or_else(|| "the node has published no control endpoint".to_owned())?;
            self.endpoint = Some(endpoint);
            self.ask("status.get", &json!({}))
                .await
                .map_err(|error| error.to_string())
        });
        let status = status.await?;
        let ready_at = Instant::now();
        self.id = status
            .get("node")
            .and_then(Value::as_str)
            .unwrap_or_default()
            .to_owned();
        Ok(ready_at)
    }

    /// Starts the process and waits until the control interface answers.
    pub(crate) async fn start(&mut self) -> Result<(), BenchError> {
        self.launch()?;
        self.ready().await?;
        let create_invite = async |arguments: Value| {
            self.ask("invite.create", &arguments)
                .await
                .map_err(|error| error.to_string())
        };
        site::ensure_join_key(&self.data, create_invite).await
    }

    /// Kills the process.
    pub(crate) fn kill(&mut self) -> Result<(), BenchError> {
        self.signal(Signal::KILL)?;
        self.endpoint = None;
        if let Some(mut child) = self.process.take() {
            child.wait().map_err(BenchError::io("wait for a killed node"))?;
        }
        Ok(())
    }

    pub(crate) fn signal(&self, signal: Signal) -> Result<(), BenchError> {
        let pid = i32::try_from(self.pid()?).ok().and_then(Pid::from_raw);
        let result = pid.map(|pid| kill_process(pid, signal));
        let ended_error = || BenchError::Ended { node: self.name.clone() };
        result
            .ok_or_else(ended_error)?
            .map_err(|error| BenchError::io("signal a node")(error.into()))
    }

    /// Unplugs the cable of the host, if any.
    pub(crate) fn unplug(&self) {
        if let NodeNetwork::Host(lan, host) = &self.place {
            lan.unplug(*host);
        }
    }

    /// Plugs the cable of the host back in.
    pub(crate) fn plug(&self) {
        if let NodeNetwork::Host(lan, host) = &self.place {
            lan.plug(*host);
        }
    }

    /// Executes a command of the control interface.
    pub(crate) async fn ask(&self, command: &str, arguments: &Value) -> Result<Value, BenchError> {
        let (stream, endpoint) = self.connect()?;
        control_client::ask(stream, endpoint, command, arguments).await
    }

    /// Requests a path below `/api`, and returns once a successful response begins.
    pub(crate) async fn get(&self, path: &str) -> Result<(), BenchError> {
        let (stream, endpoint) = self.connect()?;
        control_client::get(stream, endpoint, path).await
    }

    fn connect(&self) -> Result<(TcpStream, &Endpoint), BenchError> {
        let ended_error = || BenchError::Ended { node: self.name.clone() };
        let endpoint = self.endpoint.as_ref().ok_or_else(ended_error)?;
        let address = self.address()?;
        let connect_timeout = Duration::from_secs(1);
        let connect = || std::net::TcpStream::connect_timeout(&address, connect_timeout);
        let stream = self.place.inside(connect).and_then(|stream| {
            stream.set_nonblocking(true)?;
            TcpStream::from_std(stream)
        });
        Ok((stream.map_err(BenchError::io("reach a node"))?, endpoint))
    }

    /// Returns the address of the control interface, which is also that of the gateway.
    pub(crate) fn address(&self) -> Result<SocketAddr, BenchError> {
        let address = self
            .endpoint
            .as_ref()
            .and_then(|endpoint| control_client::authority(endpoint).parse().ok());
        address.ok_or_else(|| BenchError::Ended { node: self.name.clone() })
    }

    /// Calls an agent and returns the id of the node that answered. The timeout is short, so that
    /// callers retry soon after the loss of a node.
    pub(crate) async fn call(&self, agent: &str, method: &str) -> Result<String, BenchError> {
        let call = json!({ "name": agent, "method": method, "params": null, "timeout_ms": 200 });
        let answer = self.ask("agent.call", &call).await?;
        Ok(answer
            .get("node")
            .and_then(Value::as_str)
            .unwrap_or_default()
            .to_owned())
    }

    /// Returns the number of members that this node reports as alive, itself included, and the
    /// number that have converged.
    pub(crate) async fn member_counts(&self) -> Result<(u64, u64), String> {
        let status = self
            .ask("status.get", &json!({}))
            .await
            .map_err(|error| error.to_string())?;
        let count = |field| status.get(field).and_then(Value::as_u64).unwrap_or_default();
        Ok((count("nodes_alive"), count("converged")))
    }

    pub(crate) fn id(&self) -> &str {
        &self.id
    }

    pub(crate) fn pid(&self) -> Result<u32, BenchError> {
        let ended_error = || BenchError::Ended { node: self.name.clone() };
        self.process.as_ref().map(Child::id).ok_or_else(ended_error)
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if let Some(mut child) = self.process.take() {
            // The process may already have ended.
            drop(child.kill());
            drop(child.wait());
        }
    }
}
