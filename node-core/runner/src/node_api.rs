//! Interface for requests of agents, and of the host, to their node.
//!
//! This crate knows nothing about the cluster. Whatever it needs from there, such as secrets, files
//! on other members or the answer of a person, it gets through [`NodeApi`]. The node implements the
//! trait, and passes it in the host's configuration.

use std::{fmt, io, net::IpAddr, path::PathBuf};

use bytes::Bytes;
use covey_cluster_logic::questions::AnswerForm;
use covey_os::task::Task;
use covey_types::{
    ContentId, Epoch, Name, NodeId,
    agent::{ClientUpdate, DataStart},
    secret::{SecretName, SecretValue},
    trace::TraceContext,
};
use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite};

use super::LocalCallError;

/// Answers requests of agents to their node, and provides their secrets and files.
pub trait NodeApi: fmt::Debug + Send + Sync + 'static {
    /// Answers a request. `params` and the result are JSON text; `params` is empty if absent.
    ///
    /// The future is dropped when the agent ends. `trace` is the trace context of the call that the
    /// agent is handling, provided that it handles one call at a time.
    fn request(
        &self,
        agent: AgentIdentity,
        method: &str,
        params: Bytes,
        trace: Option<TraceContext>,
    ) -> BoxFuture<'_, NodeApiResult>;

    /// Returns the values of secrets for an agent that starts. The error names the cause and the
    /// remedy.
    fn secrets(&self, names: Vec<SecretName>) -> BoxFuture<'_, Result<AgentSecrets, String>>;

    /// Returns the services of a stack that a person has stopped, on any node.
    fn stopped_services(&self, stack: Name) -> BoxFuture<'_, Vec<String>>;

    /// Returns the stacks that hold the databases of `stack`, each with the label for its snapshot,
    /// if `stack` is about to try a new version.
    fn databases_to_snapshot(&self, _stack: Name) -> BoxFuture<'_, Vec<(Name, ClientUpdate)>> {
        Box::pin(async { Vec::new() })
    }

    /// Waits a few seconds at most until this computer holds the stack's own address, if it has
    /// one, and until the node has closed port 80 or 443 if the stack needs it. Returns `false` if
    /// the address is still missing.
    fn await_address(&self, _stack: Name) -> BoxFuture<'_, bool> {
        Box::pin(async { true })
    }

    /// Listens at published ports of an instance in place of the engine, until the returned tasks
    /// are dropped. The error names the cause and the remedy.
    fn relay_ports(
        &self,
        _agent: AgentIdentity,
        _ports: Vec<PortRelay>,
    ) -> BoxFuture<'_, io::Result<Vec<Task>>> {
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }

    /// Returns the newest snapshot of an agent's data that a reachable member has, and the nodes
    /// from which it can be fetched.
    fn newest_data(&self, agent: Name) -> BoxFuture<'_, Option<DataStart>>;

    /// Fetches the missing parts of a tree into the content store, from `sources` first.
    fn fetch(&self, tree: ContentId, sources: Vec<NodeId>)
    -> BoxFuture<'_, Result<(), FetchError>>;

    /// Opens a tunnel to [`Host::receive_commits`](crate::Host::receive_commits) on the standby.
    fn open_commit_tunnel(
        &self,
        _agent: Name,
        _standby: NodeId,
    ) -> BoxFuture<'_, io::Result<Box<dyn CommitTunnel>>> {
        Box::pin(async { Err(io::ErrorKind::NotConnected.into()) })
    }

    /// Returns `true` if both this node and the sender of a commit may have the agent's data.
    fn may_replicate(&self, _agent: Name, _sender: NodeId) -> BoxFuture<'_, bool> {
        Box::pin(async { false })
    }

    /// Writes the stored files of an agent that starts to `folder`, which does not exist yet. The
    /// error names the cause and the remedy.
    fn files(&self, tree: ContentId, folder: PathBuf) -> BoxFuture<'_, Result<(), String>>;

    /// Asks people in the name of an agent. Returns the answer as JSON; `None` if nobody answered
    /// in time. Dropping the future withdraws the question.
    fn ask(&self, question: HostQuestion) -> BoxFuture<'_, Result<Option<String>, String>>;
}

/// TCP port at which the node accepts the clients of a container.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PortRelay {
    /// Address of the computer; `None`: all addresses.
    pub address: Option<IpAddr>,
    pub number: u16,
    /// Port on loopback that leads to the container.
    pub private: u16,
}

/// Byte stream between the node of an agent with synchronous replication and its standby.
pub trait CommitTunnel: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> CommitTunnel for T {}

/// Question about an agent that the host asks the cluster's admins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostQuestion {
    pub agent: Name,
    pub text: String,
    pub form: AnswerForm,
    /// Long text that people read before they answer.
    pub details: Option<String>,
    /// Time for an answer in milliseconds.
    pub timeout_ms: u64,
}

/// Reason why the files of a snapshot are not on this node, with the cause as text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FetchError {
    /// No reachable member has all parts: a later attempt may succeed.
    #[error("{0}")]
    Unavailable(String),
    /// The quota or the disk has no room.
    #[error("{0}")]
    Full(String),
    /// The disk failed.
    #[error("{0}")]
    Store(String),
}

/// Secrets of an agent with their values.
pub type AgentSecrets = Vec<(SecretName, SecretValue)>;

/// Identity of an agent instance that runs here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgentIdentity {
    pub name: Name,
    pub epoch: Epoch,
    /// Capabilities from the agent's specification.
    pub capabilities: std::sync::Arc<[String]>,
}

/// Result of a request.
pub type NodeApiResult = Result<Bytes, NodeApiError>;

/// Error of a request, as defined by JSON-RPC 2.0, section 5.1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeApiError {
    pub code: i64,
    pub message: String,
    /// Additional data as JSON text; empty if absent.
    pub data: Bytes,
}

impl NodeApiError {
    /// Maximum number of concurrent requests of one agent.
    pub const MAX_CONCURRENT: usize = 1_024;
    /// Code of a failed request, from the range that JSON-RPC leaves to the server.
    pub const FAILED: i64 = -32_000;

    /// Creates the error for an unknown method.
    #[must_use]
    pub fn unknown(method: &str) -> Self {
        let message = format!("the node has no method {method}");
        Self { code: LocalCallError::METHOD_NOT_FOUND, message, data: Bytes::new() }
    }

    /// Creates the error for invalid parameters.
    #[must_use]
    pub fn invalid_params(reason: &str) -> Self {
        Self {
            code: LocalCallError::INVALID_PARAMS,
            message: reason.to_owned(),
            data: Bytes::new(),
        }
    }

    /// Creates the error for too many concurrent requests.
    #[must_use]
    pub fn busy() -> Self {
        let message = format!("{} requests are being answered already", Self::MAX_CONCURRENT);
        Self { code: Self::FAILED, message, data: Bytes::new() }
    }
}
