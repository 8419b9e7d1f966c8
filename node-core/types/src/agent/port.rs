//! Ports of an agent's program, and their health checks.
//!
//! A program listens only on its own computer. The gateway of each node forwards connections to it,
//! so that clients keep their address when the agent moves.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Container ports that we assume to speak HTTP, unless a compose file says otherwise. They belong
/// to common web servers, and to Immich, Ghost, n8n, Jellyfin, Home Assistant and Ollama. A single
/// port is written as a range of one.
const HTTP_PORTS: [RangeInclusive<u16>; 12] = [
    80..=80,
    2283..=2283,
    2368..=2368,
    3000..=3001,
    4000..=4000,
    5000..=5001,
    5678..=5678,
    8000..=8099,
    8123..=8123,
    8888..=8888,
    9090..=9093,
    11434..=11434,
];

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
    /// Other web pages that may send requests to this port from a browser, at most 16. Each is an
    /// agent's name, or an origin such as `http://localhost:3000` or `moz-extension://*` (RFC
    /// 6454).
    #[ts(as = "Option<Vec<String>>", optional)]
    pub origins: Vec<String>,
    /// Further host names of the first HTTP port, at most 16, in lower case: `photos.example.org`,
    /// or `*.example.org` for all names below. No other agent of the cluster has the same one.
    #[ts(as = "Option<Vec<String>>", optional)]
    pub hosts: Vec<String>,
    /// `true` if a client address keeps its replica while that replica runs (session affinity).
    #[ts(as = "Option<bool>", optional)]
    pub affinity: bool,
    /// Extra port number at which every member serves the first HTTP port, so that clients do not
    /// need the agent's name. It is open at `localhost` and, if `reach` is `lan`, also at the
    /// member's address in the local network.
    #[ts(optional = nullable)]
    pub published: Option<u16>,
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
            hosts: Vec::new(),
            affinity: false,
            published: None,
        }
    }
}

impl Port {
    /// Port number at which nodes serve agents to the local network.
    pub const LAN: u16 = 4_703;
    /// Port number at which nodes serve HTTPS to the local network.
    pub const HTTPS: u16 = 4_704;
    /// Default port of `http://`.
    pub const WEB_HTTP: u16 = 80;
    /// Default port of `https://`.
    pub const WEB_HTTPS: u16 = 443;
    /// Ports at which the cluster's address serves the names under a domain.
    pub const WEB: [u16; 2] = [Self::WEB_HTTP, Self::WEB_HTTPS];
    /// Ports that the nodes themselves use. An agent must not take one: a browser that still has
    /// the panel's token for that port would send the token to the agent. The range is short,
    /// because apps use the numbers above it, such as 4711 and 4712.
    pub(super) const RESERVED_FOR_NODES: RangeInclusive<u16> = 4_700..=4_709;
    /// Maximum length of a name, in bytes.
    const MAX_NAME_LEN: usize = 32;

    /// Returns `true` if containers commonly serve HTTP at the port `number`.
    #[must_use]
    pub fn is_common_for_http(number: u16) -> bool {
        HTTP_PORTS.iter().any(|range| range.contains(&number))
    }

    /// Returns the environment variable with the number of the port.
    #[must_use]
    pub fn variable(&self) -> String {
        format!("PORT_{}", self.name.to_ascii_uppercase().replace('-', "_"))
    }

    /// Returns the number at which every member accepts connections; `None` for an HTTP port, and
    /// for a number that is reserved for the nodes.
    #[must_use]
    pub fn tcp_number(&self) -> Option<u16> {
        if self.protocol != PortProtocol::Tcp || self.belongs_to_nodes() {
            return None;
        }
        self.number
    }

    /// Returns the published number, unless it is reserved for the nodes.
    #[must_use]
    pub fn published_number(&self) -> Option<u16> {
        self.published
            .filter(|number| !Self::RESERVED_FOR_NODES.contains(number))
    }

    /// Returns the port to which the name of an agent leads: the first one that speaks HTTP.
    #[must_use]
    pub fn first_http(ports: &[Self]) -> Option<&Self> {
        ports.iter().find(|port| port.protocol.is_http())
    }

    /// Returns `true` if the local network reaches one of the ports.
    #[must_use]
    pub fn is_any_on_lan(ports: &[Self]) -> bool {
        ports.iter().any(|port| port.reach == PortReach::Lan)
    }

    /// Returns `true` if the port number is reserved for the nodes themselves.
    pub(super) fn belongs_to_nodes(&self) -> bool {
        self.number
            .is_some_and(|number| Self::RESERVED_FOR_NODES.contains(&number))
    }

    /// Returns `true` if the name is valid.
    pub(super) fn has_valid_name(&self) -> bool {
        (1..=Self::MAX_NAME_LEN).contains(&self.name.len())
            && self
                .name
                .chars()
                .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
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
    /// Also all devices on the home network and in the allowed subnets: the first HTTP port at
    /// `http://NAME.local:4703`, a TCP port at its number. Further HTTP ports have no address.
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
    use crate::{
        agent::{AgentSpec, Program, Runtime},
        ids::Name,
    };

    #[test]
    fn only_ports_with_an_address_can_be_open_to_the_lan() {
        let port = |name: &str, protocol, reach| Port {
            name: name.to_owned(),
            protocol,
            reach,
            ..Port::default()
        };
        let is_valid = |ports: Vec<Port>| {
            let program = Program { command: vec!["serve".to_owned()], ..Program::default() };
            let name = Name::new("photos").unwrap();
            AgentSpec { ports, ..AgentSpec::new(name, Runtime::Program(program)) }
                .check()
                .is_ok()
        };
        let tcp = port("tcp", PortProtocol::Tcp, PortReach::Cluster);
        let web = |reach| port("web", PortProtocol::Http, reach);
        let admin = |reach| port("admin", PortProtocol::Http, reach);

        assert!(is_valid(vec![tcp, web(PortReach::Lan), admin(PortReach::Cluster)]));
        assert!(!is_valid(vec![web(PortReach::Lan), admin(PortReach::Lan)]));
        assert!(is_valid(vec![port("tcp", PortProtocol::Tcp, PortReach::Lan)]));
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
}
