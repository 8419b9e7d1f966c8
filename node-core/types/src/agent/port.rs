//! Ports of an agent's program, and their health checks.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{agent::SpecError, ids::Name};

/// Port at which the program of an agent listens on loopback. Every member of the cluster reaches
/// an HTTP port under the name of the agent, and a TCP port under its number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default, rename_all = "snake_case")]
pub struct Port {
    /// Name, unique among the ports of the agent: lower-case letters, digits and hyphens.
    pub name: String,
    pub protocol: PortProtocol,
    /// Port number, which the program gets as `PORT` and `PORT_NAME`; `None`: a free port. A TCP
    /// port keeps its first number permanently.
    pub number: Option<u16>,
    pub health: HealthCheck,
    #[ts(as = "Option<PortReach>", optional)]
    pub reach: PortReach,
    /// Further pages that may send requests to the port from a browser, at most 16: the name of an
    /// agent, or an origin such as `http://localhost:3000` (RFC 6454).
    #[ts(as = "Option<Vec<String>>", optional)]
    pub origins: Vec<String>,
}

impl Default for Port {
    fn default() -> Self {
        Self {
            name: "web".to_owned(),
            protocol: PortProtocol::default(),
            number: None,
            health: HealthCheck::default(),
            reach: PortReach::default(),
            origins: Vec::new(),
        }
    }
}

impl Port {
    /// Port number at which nodes serve agents to the local network.
    pub const LAN: u16 = 4_703;
    /// Ports that the nodes themselves use. An agent must not take one: a browser that still has
    /// the panel's token for that port would send the token to the agent.
    pub(super) const RESERVED_FOR_NODES: RangeInclusive<u16> = 4_700..=4_799;
    /// Maximum length of a name, in bytes.
    const MAX_NAME_LEN: usize = 32;
    /// Maximum number of further origins, which exceeds the pages that use one service.
    const MAX_ORIGINS: usize = 16;
    /// Maximum length of the host and port of an origin, in bytes: the limit of DNS, and a port.
    const MAX_HOST_LEN: usize = 259;

    /// Returns the environment variable with the number of the port.
    #[must_use]
    pub fn variable(&self) -> String {
        format!("PORT_{}", self.name.to_ascii_uppercase().replace('-', "_"))
    }

    /// Returns the number at which every member accepts connections; `None` for an HTTP port, and
    /// for a number that is reserved for the nodes.
    #[must_use]
    pub fn tcp_number(&self) -> Option<u16> {
        self.number.filter(|_| self.protocol == PortProtocol::Tcp && !self.belongs_to_nodes())
    }

    /// Returns `true` if the local network reaches one of the ports.
    #[must_use]
    pub fn is_any_on_lan(ports: &[Self]) -> bool {
        ports.iter().any(|port| port.reach == PortReach::Lan)
    }

    /// Returns `true` if the port number is reserved for the nodes themselves.
    pub(super) fn belongs_to_nodes(&self) -> bool {
        self.number.is_some_and(|number| Self::RESERVED_FOR_NODES.contains(&number))
    }

    /// Validates the origins. Of the HTTP ports, browsers reach only the first through the gateway.
    pub(super) fn check_origins(&self, is_first_http_port: bool) -> Result<(), SpecError> {
        let is_reached = is_first_http_port || self.protocol == PortProtocol::Tcp;
        if self.origins.is_empty() || is_reached && self.has_valid_origins() {
            return Ok(());
        }
        let needs = "up to 16 names of agents or origins like http://localhost:3000, at a TCP port \
                     or the first port that speaks HTTP";
        Err(SpecError::Needs { field: "ports.origins", needs })
    }

    /// Returns `true` if each origin is the name of an agent, or a scheme and a host without a path.
    fn has_valid_origins(&self) -> bool {
        let is_valid = |origin: &String| match origin.split_once("://") {
            Some((scheme, host)) => {
                let allowed = |c: char| c.is_ascii_alphanumeric() || "-._:[]".contains(c);
                matches!(scheme, "http" | "https")
                    && (1..=Self::MAX_HOST_LEN).contains(&host.len())
                    && host.chars().all(allowed)
            }
            None => Name::new(origin).is_ok() && !origin.contains(['/', ':']),
        };
        self.origins.len() <= Self::MAX_ORIGINS && self.origins.iter().all(is_valid)
    }

    /// Returns `true` if the name is valid.
    pub(super) fn has_valid_name(&self) -> bool {
        let allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        (1..=Self::MAX_NAME_LEN).contains(&self.name.len()) && self.name.chars().all(allowed)
    }
}

/// Protocol of a port.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum PortProtocol {
    /// HTTP/1.1, including WebSocket and other upgrades.
    #[default]
    Http,
    /// Any protocol over TCP. No other agent of the cluster has a port with the same number.
    Tcp,
    /// Model Context Protocol over HTTP, at the path `/mcp`.
    Mcp,
    /// OpenAI-compatible HTTP API, which most servers of language models offer.
    Openai,
}

impl PortProtocol {
    /// Returns `true` for HTTP, also with a protocol on top.
    #[must_use]
    pub fn is_http(self) -> bool {
        self != Self::Tcp
    }
}

/// Clients that a port is open to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum PortReach {
    /// Programs on the computers of the cluster.
    #[default]
    Cluster,
    /// Also all devices on the network of the computer that runs the agent, at
    /// `http://NAME.local:4703`. Only the first HTTP port can have this reach.
    Lan,
}

/// Health check of a port: a connection, or a request to a path.
///
/// An agent is restarted after [`failures`](Self::failures) failed checks in a row. An agent counts
/// as running once each of its ports has passed its check. An agent that accepts messages counts as
/// running once it has answered `initialize`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default, rename_all = "snake_case")]
pub struct HealthCheck {
    /// Path of a GET request, which must be answered with a status below 400; `None`: the port has
    /// to accept connections.
    pub path: Option<String>,
    /// Interval of the checks, in milliseconds.
    pub every_ms: u64,
    /// Failed checks in a row until the agent is restarted.
    pub failures: u32,
    /// Timeout for the response to the request, in milliseconds; `None`: the interval.
    #[ts(optional = nullable)]
    pub timeout_ms: Option<u64>,
}

impl Default for HealthCheck {
    fn default() -> Self {
        Self { path: None, every_ms: 5_000, failures: 3, timeout_ms: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::agent::{AgentSpec, Program, Runtime};

    #[test]
    fn only_the_first_http_port_can_be_open_to_the_lan() {
        let port = |name: &str, protocol, reach| Port {
            name: name.to_owned(),
            protocol,
            reach,
            ..Port::default()
        };
        let is_valid = |ports: Vec<Port>| {
            let program = Program { command: vec!["serve".to_owned()], ..Program::default() };
            let name = Name::new("photos").unwrap();
            AgentSpec { ports, ..AgentSpec::new(name, Runtime::Program(program)) }.check().is_ok()
        };
        let tcp = port("tcp", PortProtocol::Tcp, PortReach::Cluster);
        let web = |reach| port("web", PortProtocol::Http, reach);
        let admin = |reach| port("admin", PortProtocol::Http, reach);

        assert!(is_valid(vec![tcp, web(PortReach::Lan), admin(PortReach::Cluster)]));
        assert!(!is_valid(vec![web(PortReach::Lan), admin(PortReach::Lan)]));
        assert!(!is_valid(vec![port("tcp", PortProtocol::Tcp, PortReach::Lan)]));
    }

    #[test]
    fn only_tcp_ports_outside_the_reserved_range_have_a_tcp_number() {
        let tcp_number = |protocol, number| {
            let port = Port { protocol, number: Some(number), ..Port::default() };
            port.tcp_number()
        };

        assert_eq!(tcp_number(PortProtocol::Tcp, 5_432), Some(5_432));
        assert_eq!(tcp_number(PortProtocol::Http, 5_432), None);
        assert_eq!(tcp_number(PortProtocol::Tcp, 4_702), None);
    }

    #[test]
    fn origin_is_an_agent_or_a_scheme_with_a_host() {
        let is_valid = |origin: &str| {
            Port { origins: vec![origin.to_owned()], ..Port::default() }.has_valid_origins()
        };

        for origin in ["shop", "http://localhost:3000", "https://example.org"] {
            assert!(is_valid(origin), "{origin}");
        }
        for origin in ["", "*", "localhost:3000", "http://", "http://a/", "file://a", "http://*.a"]
        {
            assert!(!is_valid(origin), "{origin}");
        }
    }
}
