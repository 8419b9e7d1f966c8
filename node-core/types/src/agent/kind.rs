//! Kind of an agent, as its clients see it.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::agent::{AgentSpec, Runtime};

/// Kind of an agent: the service that it offers, or else its runtime.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AgentKind {
    /// Web service: has an HTTP port.
    Web,
    /// Service with TCP ports only.
    Tcp,
    /// Server of language models, or a hosted API.
    Model,
    /// Server of the Model Context Protocol.
    Mcp,
    /// Container or project without ports.
    Container,
    /// Program without ports.
    #[default]
    Program,
    /// Built-in agent.
    Builtin,
}

impl AgentKind {
    /// Returns `true` if the gateway forwards requests to agents of this kind.
    #[must_use]
    pub fn serves_requests(self) -> bool {
        matches!(self, Self::Web | Self::Model | Self::Mcp)
    }

    /// Returns `true` if the gateway counts the open connections of agents of this kind.
    #[must_use]
    pub fn has_connections(self) -> bool {
        matches!(self, Self::Web | Self::Model | Self::Tcp)
    }
}

impl AgentSpec {
    /// Returns the kind of the agent. If several kinds apply, the most specific one wins: a model
    /// server also has an HTTP port, but is not listed as a web service.
    #[must_use]
    pub fn kind(&self) -> AgentKind {
        if self.serves_models() {
            AgentKind::Model
        } else if self.serves_mcp() {
            AgentKind::Mcp
        } else if self.ports.iter().any(|port| port.protocol.is_http()) {
            AgentKind::Web
        } else if !self.ports.is_empty() {
            AgentKind::Tcp
        } else {
            match self.runtime {
                Runtime::Builtin { .. } => AgentKind::Builtin,
                Runtime::Project(_) => AgentKind::Container,
                Runtime::Program(_) | Runtime::Endpoint { .. } => AgentKind::Program,
            }
        }
    }

    /// Returns `true` if a call can reach the agent: as a message, or as the call of an MCP tool.
    #[must_use]
    pub fn accepts_calls(&self) -> bool {
        !self.accepts_no_messages() || self.serves_mcp()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        agent::{Port, PortProtocol, Project},
        ids::Name,
    };

    #[test]
    fn most_specific_service_decides_the_kind() {
        let container = |protocols: &[PortProtocol]| {
            let port = |protocol: &PortProtocol| Port { protocol: *protocol, ..Port::default() };
            let runtime = Runtime::Project(Project::default());
            let spec = AgentSpec::new(Name::new("photos").unwrap(), runtime);
            AgentSpec { ports: protocols.iter().map(port).collect(), ..spec }
        };

        assert_eq!(container(&[]).kind(), AgentKind::Container);
        assert_eq!(container(&[PortProtocol::Tcp]).kind(), AgentKind::Tcp);
        assert_eq!(container(&[PortProtocol::Tcp, PortProtocol::Http]).kind(), AgentKind::Web);
        assert_eq!(container(&[PortProtocol::Http, PortProtocol::Mcp]).kind(), AgentKind::Mcp);
        assert_eq!(container(&[PortProtocol::Openai]).kind(), AgentKind::Model);
        assert!(container(&[PortProtocol::Mcp]).accepts_calls());
        assert!(!container(&[PortProtocol::Http]).accepts_calls());
    }
}
