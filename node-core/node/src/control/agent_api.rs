//! Agent API: what the agents of this node, and the host that runs them, can ask of the node.
//!
//! The host in `covey_runner` knows the node only through the trait `NodeApi`, which is implemented
//! here. Requests of agents go to the same table of commands as requests of people, but with the
//! agent as the caller. The other methods supply what the host needs to run an agent, such as its
//! secrets and its files.

mod people;

use std::{io, path::PathBuf, sync::OnceLock};

use bytes::Bytes;
use covey_node_logic::Node;
use covey_os::task::{Task, TaskSet};
use covey_runner::{
    AgentIdentity, AgentSecrets, CommitTunnel, FetchError, HostQuestion, NodeApi, NodeApiError,
    NodeApiResult, PortRelay,
};
use covey_types::{
    ContentId, Name, NodeId,
    address::AddressUse,
    agent::{ClientUpdate, DataStart},
    secret::SecretName,
    trace::TraceContext,
};
use futures::future::BoxFuture;

use super::{ApiError, ErrorCode, caller::Caller, command};
use crate::{
    NodeHandle,
    address::Addresses,
    blob_transfer::{Content, ContentFetchError},
    call_limits::Guard,
    data_folders::commits::CommitTunnels,
    gateway::CommitFilters,
};

/// Serves agents the commands of the control interface, under the same names.
#[derive(Debug)]
pub(crate) struct AgentApi {
    guard: Guard,
    content: Content,
    tunnels: CommitTunnels,
    /// Caller for the node's user, set before the first agent runs. It cannot be passed to `new`,
    /// because it needs the host, and the host needs this API.
    user: OnceLock<Caller>,
    /// Set together with `user`.
    addresses: OnceLock<Addresses>,
    /// Set together with `user`.
    filters: OnceLock<CommitFilters>,
    /// Background tasks that withdraw an agent's question to people once it stops waiting.
    tasks: TaskSet,
}

impl NodeApi for AgentApi {
    fn request(
        &self,
        agent: AgentIdentity,
        method: &str,
        params: Bytes,
        trace: Option<TraceContext>,
    ) -> BoxFuture<'_, NodeApiResult> {
        let method = method.to_owned();
        Box::pin(async move { self.handle_request(agent, trace, &method, &params).await })
    }

    fn secrets(&self, names: Vec<SecretName>) -> BoxFuture<'_, Result<AgentSecrets, String>> {
        Box::pin(self.open_secrets(names))
    }

    fn stopped_services(&self, stack: Name) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async move {
            let Some(user) = self.user.get() else { return Vec::new() };
            let requests = user.messages().request_queue();
            requests
                .read(move |node: &Node| node.stopped_services(&stack))
                .await
                .unwrap_or_default()
        })
    }

    fn databases_to_snapshot(&self, stack: Name) -> BoxFuture<'_, Vec<(Name, ClientUpdate)>> {
        Box::pin(async move {
            let Some(user) = self.user.get() else { return Vec::new() };
            let requests = user.messages().request_queue();
            requests
                .read(move |node: &Node| node.databases_to_snapshot(&stack))
                .await
                .unwrap_or_default()
        })
    }

    fn await_address(&self, stack: Name) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let (Some(user), Some(addresses)) = (self.user.get(), self.addresses.get()) else {
                return true;
            };

            let requests = user.messages().request_queue();
            let name = stack.clone();
            let ports = requests.read(move |node: &Node| node.web_ports_of(&name)).await;
            for port in ports.unwrap_or_default() {
                addresses.await_port_closed(port).await;
            }

            // The read follows the step that started the stack, so its address is in the plan.
            let usage = AddressUse::Stack(stack);
            match requests.read(move |node: &Node| node.virtual_ip(&usage)).await {
                Ok(Some(ip)) => addresses.await_held(ip).await,
                Ok(None) | Err(_) => true,
            }
        })
    }

    fn relay_ports(
        &self,
        agent: AgentIdentity,
        ports: Vec<PortRelay>,
    ) -> BoxFuture<'_, io::Result<Vec<Task>>> {
        Box::pin(async move {
            let filters = self
                .filters
                .get()
                .ok_or_else(|| io::Error::other("the node is starting"))?;
            filters.listen(&agent.name, agent.epoch, &ports).await
        })
    }

    fn newest_data(&self, agent: Name) -> BoxFuture<'_, Option<DataStart>> {
        Box::pin(async move {
            let requests = self.user.get()?.messages().request_queue();
            requests
                .read(move |node: &Node| node.newest_data(&agent))
                .await
                .ok()?
        })
    }

    fn fetch(
        &self,
        tree: ContentId,
        sources: Vec<NodeId>,
    ) -> BoxFuture<'_, Result<(), FetchError>> {
        Box::pin(async move {
            self.content
                .fetch(tree, &sources)
                .await
                .map_err(|error| fetch_error(&error))
        })
    }

    fn open_commit_tunnel(
        &self,
        agent: Name,
        standby: NodeId,
    ) -> BoxFuture<'_, io::Result<Box<dyn CommitTunnel>>> {
        Box::pin(self.tunnels.open(agent, standby))
    }

    fn may_replicate(&self, agent: Name, sender: NodeId) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let Some(user) = self.user.get() else { return false };
            let me = self.tunnels.node();
            let requests = user.messages().request_queue();
            requests
                .read(move |node: &Node| {
                    node.may_keep_data(&agent, sender) && node.may_keep_data(&agent, me)
                })
                .await
                .unwrap_or(false)
        })
    }

    fn files(&self, tree: ContentId, folder: PathBuf) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(self.write_files(tree, folder))
    }

    fn ask(&self, question: HostQuestion) -> BoxFuture<'_, Result<Option<String>, String>> {
        Box::pin(async move {
            let user = self.user.get().ok_or("the node is starting")?;
            people::ask(user, &self.tasks, question)
                .await
                .map_err(|error| error.to_string())
        })
    }
}

impl AgentApi {
    pub(crate) fn new(guard: Guard, content: Content, tunnels: CommitTunnels) -> Self {
        let (user, addresses) = (OnceLock::new(), OnceLock::new());
        Self {
            guard,
            content,
            tunnels,
            user,
            addresses,
            filters: OnceLock::new(),
            tasks: TaskSet::default(),
        }
    }

    /// Connects the API to `node`, so that it can serve requests. Later calls have no effect.
    pub(crate) fn open(&self, node: &NodeHandle) {
        self.user.get_or_init(|| Caller::user(node));
        self.addresses.get_or_init(|| node.parts.addresses.clone());
        self.filters.get_or_init(|| node.parts.gateway.commit_filters());
    }

    async fn write_files(&self, tree: ContentId, folder: PathBuf) -> Result<(), String> {
        let known_providers = [];
        self.content
            .restore(tree, &known_providers, folder)
            .await
            .map_err(|error| error.to_string())
    }

    /// Decrypts the secrets that an agent gets; fails if any of them is missing.
    async fn open_secrets(&self, names: Vec<SecretName>) -> Result<AgentSecrets, String> {
        let user = self.user.get().ok_or("the node is starting")?;
        let requests = user.messages().request_queue();

        match requests.read(move |node: &Node| node.open_secrets(&names)).await {
            Ok(Ok(secrets)) => Ok(secrets),
            Ok(Err(missing)) => Err(missing.to_string()),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Executes the command `method` on behalf of an agent. `params` are its arguments as JSON.
    async fn handle_request(
        &self,
        agent: AgentIdentity,
        trace: Option<TraceContext>,
        method: &str,
        params: &[u8],
    ) -> NodeApiResult {
        // The request counts against this agent's own rate limits, and against the shared ones.
        if let Err(refusal) = self.guard.admit(Some(&agent.name), method).await {
            return Err(node_api_error(&refusal.into()));
        }
        let Some(user) = self.user.get() else {
            return Err(NodeApiError::unknown(method));
        };

        let params = if params.is_empty() { b"{}" } else { params };
        let arguments = covey_types::json::parse(params)
            .map_err(|error| NodeApiError::invalid_params(&error.to_string()))?;

        let caller = Caller { trace, ..user.for_agent(agent) };
        match command::dispatch_for(&caller, method, arguments).await {
            Ok(Some(reply)) => Ok(reply.to_string().into()),
            Ok(None) => Err(NodeApiError::unknown(method)),
            Err(error) => Err(node_api_error(&error)),
        }
    }
}

/// Converts the error of a download to the form that the host understands.
fn fetch_error(error: &ContentFetchError) -> FetchError {
    let message = error.to_string();
    match error {
        ContentFetchError::Store(cause) if cause.is_full() => FetchError::Full(message),
        ContentFetchError::Store(_) => FetchError::Store(message),
        ContentFetchError::NoProvider(_) => FetchError::Unavailable(message),
    }
}

/// Converts the error of a command for an agent, which gets the original error as `data`.
fn node_api_error(error: &ApiError) -> NodeApiError {
    let message = error.to_string();
    let data = super::to_json(error).to_string().into();

    if matches!(error.cause, ErrorCode::BadArguments { .. }) {
        return NodeApiError { data, ..NodeApiError::invalid_params(&message) };
    }
    NodeApiError { code: NodeApiError::FAILED, message, data }
}
