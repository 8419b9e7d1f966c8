//! Host in a temporary folder, and specifications of agents.

use std::{
    path::PathBuf,
    sync::{Arc, Mutex},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use bytes::Bytes;
use covey_blobs::ContentStore;
use covey_runner::{
    AgentIdentity, AgentSecrets, CommitTunnel, FetchError, GuardProgram, Host, HostConfig,
    HostEvent, HostQuestion, LocalCall, LocalCallError, NodeApi, NodeApiError, NodeApiResult,
};
use covey_types::{
    ContentId, Epoch, Name, NodeId, Wall,
    agent::{
        AgentExit, AgentLimits, AgentSpec, Builtin, DataStart, ExitReason, LogStream, Program,
        Runtime, SpecFile, Stdio,
    },
    secret::{SecretName, SecretValue},
    trace::TraceContext,
};
use futures::future::BoxFuture;
use tokio::{
    sync::mpsc,
    time::{Instant, timeout},
};

/// Timeout of every wait, with a margin for a busy machine.
pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Host under test, with its events and its temporary folder.
pub(crate) struct World {
    pub(crate) host: Host,
    pub(crate) events: mpsc::Receiver<HostEvent>,
    pub(crate) content: ContentStore,
    pub(crate) folder: tempfile::TempDir,
}

impl World {
    pub(crate) fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        Self::start(config(folder.path().join("agents")), folder)
    }

    pub(crate) fn start(config: HostConfig, folder: tempfile::TempDir) -> Self {
        let content = config.content.clone();
        let (host, events) = Host::start(config);
        Self { host, events, content, folder }
    }

    pub(crate) fn agents_folder(&self) -> PathBuf {
        self.folder.path().join("agents")
    }

    /// Starts an agent and waits until it takes messages.
    pub(crate) async fn run(&mut self, spec: &AgentSpec) {
        self.host.start_agent(Arc::new(spec.clone()), Epoch(1));
        let event = self.event().await;
        assert_eq!(event, HostEvent::Started { name: spec.name.clone(), epoch: Epoch(1) });
    }

    pub(crate) async fn event(&mut self) -> HostEvent {
        timeout(WAIT_TIMEOUT, self.events.recv()).await.unwrap().unwrap()
    }

    /// Waits for the end of an instance, and fills in its output from the log. Only events about
    /// its data may come first.
    pub(crate) async fn exit(&mut self) -> AgentExit {
        loop {
            match self.event().await {
                HostEvent::Exited { name, exit, .. } => {
                    assert!(exit.tail.is_empty(), "output would reach every member: {exit:?}");
                    let lines = self.host.logs().recent(&name, usize::MAX);
                    let run = lines.rsplit(|line| line.text.starts_with("started as process"));
                    let output =
                        run.take(1).flatten().filter(|line| line.stream != LogStream::Host);
                    return AgentExit {
                        tail: output.map(|line| line.text.clone()).collect(),
                        ..exit
                    };
                }
                HostEvent::Warm { .. } | HostEvent::Suspended { .. } | HostEvent::Data { .. } => {}
                event @ HostEvent::Started { .. } => panic!("{event:?}"),
            }
        }
    }

    pub(crate) async fn call(&self, agent: &str, method: &str, params: &str) -> CallResult {
        call(&self.host, agent, method, params).await
    }

    /// Returns the result of a call that must succeed.
    pub(crate) async fn call_json(
        &self,
        agent: &str,
        method: &str,
        params: &str,
    ) -> serde_json::Value {
        serde_json::from_str(&self.call(agent, method, params).await.unwrap()).unwrap()
    }

    pub(crate) fn stop(&self, agent: &str, grace: Duration) {
        self.host.stop_agent(&name(agent), Epoch(1), grace);
    }

    pub(crate) fn log(&self, agent: &str) -> Vec<String> {
        self.host
            .logs()
            .recent(&name(agent), 1_000)
            .into_iter()
            .map(|line| line.text)
            .collect()
    }
}

impl Drop for World {
    /// Closes the log writer, which would otherwise recreate the deleted folder.
    fn drop(&mut self) {
        self.host.logs().close();
    }
}

pub(crate) type CallResult = Result<String, LocalCallError>;

pub(crate) async fn call(host: &Host, agent: &str, method: &str, params: &str) -> CallResult {
    let call = request(method, params, WAIT_TIMEOUT);
    let response = host.call(&name(agent), Epoch(1), call).await?;
    Ok(String::from_utf8(response.to_vec()).unwrap())
}

pub(crate) fn request(method: &str, params: &str, wait: Duration) -> LocalCall {
    let params = Bytes::copy_from_slice(params.as_bytes());
    LocalCall::new(method, params, Instant::now() + wait)
}

pub(crate) fn config(work_dir: PathBuf) -> HostConfig {
    HostConfig {
        home: work_dir.parent().unwrap().to_owned(),
        log_dir: work_dir.with_file_name("logs"),
        data_dir: work_dir.with_file_name("data"),
        content: ContentStore::open(work_dir.with_file_name("content"), 1 << 30).unwrap(),
        work_dir,
        guard: GuardProgram::at(env!("CARGO_BIN_EXE_covey-guard").into()),
        node: NodeId([7; 32]),
        agent_api: Arc::new(Echo::default()),
        wall: || {
            let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
            Wall(u64::try_from(since.as_millis()).unwrap())
        },
    }
}

/// Echoes the requests of agents, declines unknown methods, and rejects all questions.
#[derive(Debug, Default)]
pub(crate) struct Echo {
    /// Host that receives commits.
    pub(crate) standby: Option<Host>,
    /// Source and target of fetches. Without them, every snapshot is taken to be here.
    pub(crate) stores: Option<(ContentStore, ContentStore)>,
    pub(crate) requests: Requests,
}

/// Methods and parameters of the requests that agents have made.
pub(crate) type Requests = Arc<Mutex<Vec<(String, String)>>>;

impl NodeApi for Echo {
    fn request(
        &self,
        agent: AgentIdentity,
        method: &str,
        params: Bytes,
        _: Option<TraceContext>,
    ) -> BoxFuture<'_, NodeApiResult> {
        let params = String::from_utf8(params.to_vec()).unwrap();
        self.requests
            .lock()
            .unwrap()
            .push((method.to_owned(), params.clone()));

        let result = match method {
            "echo" => Ok(format!(r#"["{}",{params}]"#, agent.name).into()),
            _ => Err(NodeApiError::unknown(method)),
        };
        Box::pin(async move { result })
    }

    fn ask(&self, _: HostQuestion) -> BoxFuture<'_, Result<Option<String>, String>> {
        Box::pin(async { Ok(Some("false".to_owned())) })
    }

    /// Provides only the secret `API_TOKEN`.
    fn secrets(&self, names: Vec<SecretName>) -> BoxFuture<'_, Result<AgentSecrets, String>> {
        let value = |name: SecretName| {
            if name.as_str() == "API_TOKEN" {
                Ok((name, SecretValue::new("correct horse".to_owned()).unwrap()))
            } else {
                Err(format!("{name} is not known"))
            }
        };
        let result: Result<AgentSecrets, String> = names.into_iter().map(value).collect();
        Box::pin(async move { result })
    }

    fn stopped_services(&self, _: Name) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async { Vec::new() })
    }

    fn newest_data(&self, _: Name) -> BoxFuture<'_, Option<DataStart>> {
        Box::pin(async { None })
    }

    fn fetch(&self, tree: ContentId, _: Vec<NodeId>) -> BoxFuture<'_, Result<(), FetchError>> {
        let result = match &self.stores {
            Some((source, target)) => copy_tree(source, target, tree),
            None => Ok(()),
        };
        Box::pin(async move { result })
    }

    fn open_commit_tunnel(
        &self,
        agent: Name,
        _: NodeId,
    ) -> BoxFuture<'_, std::io::Result<Box<dyn CommitTunnel>>> {
        let (near_end, far_end) = tokio::io::duplex(64);
        let standby = self.standby.clone().unwrap();
        tokio::spawn(standby.receive_commits(agent, NodeId([7; 32]), Box::new(far_end)));

        let tunnel: Box<dyn CommitTunnel> = Box::new(near_end);
        Box::pin(std::future::ready(Ok(tunnel)))
    }

    fn may_replicate(&self, _: Name, _: NodeId) -> BoxFuture<'_, bool> {
        Box::pin(async { true })
    }

    /// Provides the stored files of `agent.py`.
    fn files(&self, _: ContentId, folder: PathBuf) -> BoxFuture<'_, Result<(), String>> {
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("agent.py"), include_str!("agent.py")).unwrap();
        Box::pin(async { Ok(()) })
    }
}

fn copy_tree(
    source: &ContentStore,
    target: &ContentStore,
    tree: ContentId,
) -> Result<(), FetchError> {
    loop {
        let missing = target.missing(tree).unwrap();
        if missing.is_empty() {
            return Ok(());
        }

        for id in missing {
            let bytes = source.object(&id).unwrap().unwrap();
            target
                .put_object(&id, &bytes)
                .map_err(|error| FetchError::Full(error.to_string()))?;
        }
    }
}

pub(crate) fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

pub(crate) fn builtin(agent: &str, builtin: Builtin) -> AgentSpec {
    spec(agent, Runtime::Builtin { agent: builtin })
}

/// Returns the specification of an agent that runs `agent.py`.
pub(crate) fn python(agent: &str) -> AgentSpec {
    program(agent, &["python3", "agent.py"], &[("agent.py", include_str!("agent.py"))])
}

pub(crate) fn program(agent: &str, command: &[&str], files: &[(&str, &str)]) -> AgentSpec {
    let file = |(path, contents): &(&str, &str)| SpecFile {
        path: (*path).to_owned(),
        contents: contents.as_bytes().into(),
        executable: false,
    };
    let command = command.iter().map(|word| (*word).to_owned()).collect();
    let files = files.iter().map(file).collect();
    let program = Program { command, files, stdio: Stdio::JsonRpc, ..Program::default() };
    spec(agent, Runtime::Program(program))
}

fn spec(agent: &str, runtime: Runtime) -> AgentSpec {
    let limits = AgentLimits { handle_ms: 60_000, ..AgentLimits::default() };
    AgentSpec { limits, ..AgentSpec::new(name(agent), runtime) }
}

/// Returns `true` if a process runs. A zombie does not count.
#[cfg(target_os = "linux")]
pub(crate) fn is_running(pid: u64) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(") ")
        .is_some_and(|(_, state)| !state.starts_with(['Z', 'X']))
}

#[cfg(all(unix, not(target_os = "linux")))]
pub(crate) fn is_running(pid: u64) -> bool {
    let pid = pid.to_string();
    let result = std::process::Command::new("ps")
        .args(["-o", "stat=", "-p", &pid])
        .output();
    let result = String::from_utf8(result.unwrap().stdout).unwrap();
    !result.trim().is_empty() && !result.starts_with('Z')
}

pub(crate) async fn eventually(description: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "never: {description}");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

pub(crate) fn is_clean_stop(reason: &ExitReason) -> bool {
    *reason == ExitReason::Stopped
}
