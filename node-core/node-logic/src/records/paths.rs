//! Results of the checks of the addresses at which a computer serves devices.

use std::{collections::BTreeSet, net::SocketAddr};

use covey_types::{agent::probe::ProbeAnswer, ids::Name, time::Wall};
use serde::{Deserialize, Serialize};

/// State of the paths that lead through one computer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PathReport {
    pub faults: Vec<PathFault>,
    /// Commands that open the blocked ports, as the continuation of a sentence. Empty if the
    /// computer has no known firewall.
    pub firewall_commands: String,
    /// `true` if another computer has reached a port in the latest check.
    pub is_reached: bool,
}

impl PathReport {
    /// Returns the numbers of the ports that a firewall blocks, in ascending order.
    #[must_use]
    pub fn blocked_ports(&self) -> Vec<String> {
        let blocked = self
            .faults
            .iter()
            .filter(|fault| fault.path.route.is_none() && !fault.is_taken);
        let numbers: BTreeSet<u16> = blocked.map(|fault| fault.path.address.port()).collect();
        numbers.iter().map(u16::to_string).collect()
    }
}

/// Way by which clients reach an agent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClientPath {
    pub agent: Name,
    pub address: SocketAddr,
    /// Route of the reverse proxy at `address`; `None` if the path is just the port.
    pub route: Option<ProxyRoute>,
}

/// URL under which a reverse proxy serves an agent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ProxyRoute {
    pub proxy: ReverseProxy,
    pub is_https: bool,
    pub host: String,
    /// Path of the request; empty if the check must send none.
    pub path: String,
}

impl ProxyRoute {
    pub(crate) fn url(&self) -> String {
        let scheme = if self.is_https { "https" } else { "http" };
        format!("{scheme}://{}{}", self.host, self.path)
    }
}

/// Reverse proxy in front of an agent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ReverseProxy {
    /// The gateway, under the cluster's domain.
    Domain,
    /// This stack.
    Stack(Name),
    /// A proxy that Covey does not run, or does not recognize.
    Other,
    /// The gateway, at a port that it forwards to another computer.
    Gateway,
}

/// Path that keeps failing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PathFault {
    pub path: ClientPath,
    pub answer: ProbeAnswer,
    /// Time of the first failure.
    pub since: Wall,
    /// `true` if clients depend on this path now.
    pub is_outage: bool,
    /// `true` while the check cannot be repeated, so the fault may be over.
    pub is_stale: bool,
    /// `true` if another program or container has the port, so no firewall is to blame.
    pub is_taken: bool,
}
