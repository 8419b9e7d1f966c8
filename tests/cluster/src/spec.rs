//! Builder for the agents that tests start.

use std::sync::Arc;

use crate::{
    Node,
    api::{
        AgentSpec, DataFolder, NodeId, PartitionClass, Port, PortProtocol, PortReach, Program,
        Runtime, SpecFile, StartAgent, Stdio,
    },
    named, strings,
};

/// Specification of an agent, and its preferred node.
#[derive(Clone, Debug)]
#[must_use]
pub struct TestAgent {
    /// Specification, for fields without a method here.
    pub spec: AgentSpec,
    pin: Option<NodeId>,
}

impl TestAgent {
    /// Returns an agent with all defaults.
    pub fn new(name: &str, runtime: Runtime) -> Self {
        Self { spec: AgentSpec::new(named(name), runtime), pin: None }
    }

    /// Returns an agent that runs `command`.
    pub fn program(name: &str, command: &[&str]) -> Self {
        Self::new(
            name,
            Runtime::Program(Program { command: strings(command), ..Program::default() }),
        )
    }

    /// Makes the agent prefer `node`.
    pub fn on(mut self, node: &Node) -> Self {
        self.pin = Some(node.id());
        self
    }

    /// Sets the number of replicas.
    pub fn replicas(self, count: u32) -> Self {
        self.with(|spec| spec.replicas = count)
    }

    /// Sets the behaviour in a partition.
    pub fn class(self, class: PartitionClass) -> Self {
        self.with(|spec| spec.class = class)
    }

    /// Replaces the capabilities.
    pub fn capabilities(self, capabilities: &[&str]) -> Self {
        self.with(|spec| spec.capabilities = strings(capabilities))
    }

    /// Replaces the ports.
    pub fn ports(self, ports: impl Into<Vec<Port>>) -> Self {
        self.with(|spec| spec.ports = ports.into())
    }

    /// Replaces the ports by a port with the API of OpenAI.
    pub fn serve_models(self) -> Self {
        self.ports([Port { protocol: PortProtocol::Openai, ..Port::default() }])
    }

    /// Gives the agent a data folder.
    pub fn keep_data(self) -> Self {
        self.with(|spec| spec.data = Some(DataFolder::default()))
    }

    /// Makes the program accept messages on its standard input.
    pub fn json_rpc(self) -> Self {
        self.with_program(|program| program.stdio = Stdio::JsonRpc)
    }

    /// Sends a file along with the program.
    pub fn file(self, path: &str, contents: &[u8]) -> Self {
        let file =
            SpecFile { path: path.to_owned(), contents: Arc::from(contents), executable: false };
        self.with_program(|program| program.files.push(file))
    }

    /// Sets an environment variable of the program.
    pub fn env(self, variable: &str, value: &str) -> Self {
        self.with_program(|program| {
            program.env.insert(variable.to_owned(), value.to_owned());
        })
    }

    /// Changes any part of the specification.
    pub fn with(mut self, change: impl FnOnce(&mut AgentSpec)) -> Self {
        change(&mut self.spec);
        self
    }

    /// Changes any part of the program.
    ///
    /// # Panics
    ///
    /// If the agent is no program.
    pub fn with_program(mut self, change: impl FnOnce(&mut Program)) -> Self {
        let Runtime::Program(program) = &mut self.spec.runtime else {
            panic!("{} is no program", self.spec.name)
        };
        change(program);
        self
    }

    /// Returns the name of the agent.
    #[must_use]
    pub fn name(&self) -> String {
        self.spec.name.to_string()
    }

    /// Returns the request that starts the agent.
    #[must_use]
    pub fn into_request(self) -> StartAgent {
        StartAgent {
            spec: self.spec,
            pin: self.pin,
            replace: None,
            wait_for_quorum_ms: None,
            secrets: std::collections::BTreeMap::new(),
        }
    }
}

/// HTTP port that is open to the devices on the LAN.
#[must_use]
pub fn lan_port() -> Port {
    Port { reach: PortReach::Lan, ..Port::default() }
}

/// TCP port that has the same number on every node.
#[must_use]
pub fn tcp_port(name: &str, number: u16) -> Port {
    Port {
        name: name.to_owned(),
        protocol: PortProtocol::Tcp,
        number: Some(number),
        ..Port::default()
    }
}
