//! An instance together with the parts that depend on its kind of agent.
//!
//! An *instance* is one run of an agent, and looks the same for all kinds. `RunningAgent` adds the
//! runtime that the specification asks for, and is what the host keeps in its table. An *endpoint*
//! is a server that runs already, and that Covey only shares as an agent.

use std::sync::Arc;

use covey_types::agent::{AgentSpec, Runtime, Stdio};
use parking_lot::Mutex;

use super::{
    builtin::Builtins, data::InstanceFolder, hosted_api::HostedApi, instance::Instance,
    local_port::LocalPort, mailbox::Mailbox, mcp::McpServer, prober::Prober,
};
use crate::{icon::IconCache, node_api::NodeApi};

/// Owner of an instance and of its runtime. The runtimes know only the [`Instance`].
#[derive(Debug)]
pub(crate) struct RunningAgent {
    pub(crate) instance: Arc<Instance>,
    pub(crate) runtime: InstanceRuntime,
    /// MCP server; `None` for other agents.
    pub(crate) mcp: Option<Arc<McpServer>>,
    /// Data set with a data folder or a state; `None` if the specification has neither.
    pub(crate) folder: Option<InstanceFolder>,
    /// `None` if the agent has nothing to probe.
    pub(crate) prober: Option<Box<Mutex<Prober>>>,
    pub(crate) icon: IconCache,
    /// See [`AgentSpec::host_network_numbers`].
    pub(crate) host_network_ports: Box<[u16]>,
    /// See [`AgentSpec::numbers_bound_on_lan`].
    pub(crate) lan_bindings: Box<[u16]>,
}

/// Runtime that handles the calls of an instance.
#[derive(Debug)]
pub(crate) enum InstanceRuntime {
    /// Agent that runs inside the node.
    Builtin(Builtins),
    /// Program or containers, with the queue of their messages.
    Process(Mailbox),
    /// Server that the host neither starts nor ends.
    Endpoint(EndpointServer),
}

/// Server of an endpoint.
#[derive(Debug)]
pub(crate) enum EndpointServer {
    /// Server at a port of this node.
    Port(LocalPort),
    /// API at a URL.
    Api(Arc<HostedApi>),
}

impl RunningAgent {
    pub(crate) fn new(instance: Arc<Instance>, spec: &AgentSpec, node: &Arc<dyn NodeApi>) -> Self {
        let runtime = InstanceRuntime::new(&instance, spec, node);
        let mcp = runtime.mcp_server(spec).map(Arc::new);
        let prober = Prober::new(spec).map(|prober| Box::new(Mutex::new(prober)));
        let host_network_ports = spec.host_network_numbers().collect();
        Self {
            instance,
            runtime,
            mcp,
            folder: InstanceFolder::new(spec),
            prober,
            icon: IconCache::default(),
            host_network_ports,
            lan_bindings: spec.numbers_bound_on_lan().collect(),
        }
    }

    /// Returns the API at a URL that the instance stands for; `None` for other agents.
    pub(crate) fn api(&self) -> Option<&Arc<HostedApi>> {
        match &self.runtime {
            InstanceRuntime::Endpoint(EndpointServer::Api(api)) => Some(api),
            InstanceRuntime::Endpoint(EndpointServer::Port(_))
            | InstanceRuntime::Builtin(_)
            | InstanceRuntime::Process(_) => None,
        }
    }
}

impl InstanceRuntime {
    fn new(instance: &Instance, spec: &AgentSpec, node: &Arc<dyn NodeApi>) -> Self {
        match &spec.runtime {
            Runtime::Builtin { agent } => Self::Builtin(Builtins::new(*agent)),
            Runtime::Endpoint { port, url: None } => {
                let spec_port = spec.ports.first().cloned().unwrap_or_default();
                Self::Endpoint(EndpointServer::Port(LocalPort::new(&spec_port, *port)))
            }
            Runtime::Endpoint { url: Some(url), .. } => {
                let api = HostedApi::new(url, &spec.secrets, Arc::clone(node));
                Self::Endpoint(EndpointServer::Api(Arc::new(api)))
            }
            Runtime::Program(_) | Runtime::Project(_) => {
                Self::Process(Mailbox::new(&spec.limits, instance.state.clone()))
            }
        }
    }

    /// Creates the MCP server of an instance; `None` if the agent is not an MCP server.
    fn mcp_server(&self, spec: &AgentSpec) -> Option<McpServer> {
        let port = match self {
            Self::Process(mailbox) if spec.runtime.stdio() == Stdio::Mcp => {
                return Some(McpServer::on_stdio(spec, mailbox.clone()));
            }
            Self::Endpoint(EndpointServer::Port(port)) => Some(port.number),
            Self::Endpoint(EndpointServer::Api(_)) | Self::Builtin(_) | Self::Process(_) => None,
        };

        if spec.serves_mcp() {
            Some(McpServer::on_http(spec, port))
        } else {
            None
        }
    }
}
