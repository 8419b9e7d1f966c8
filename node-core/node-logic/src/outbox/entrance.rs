//! Addresses under which a node serves agents, beyond `NAME.localhost` and their local TCP ports.
//!
//! *Devices* are phones and other machines on the LAN that do not run Covey. They reach agents
//! through a node, which acts as their *entrance* to the cluster. The node computes this table, and
//! `covey-node` opens the ports.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::ids::{Name, NodeId};

/// Addresses under which this node serves agents, wherever they run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Entrance {
    /// Agents whose first HTTP port devices reach at the LAN port of this node.
    pub web: BTreeSet<Name>,
    /// Agents for which this node announces `NAME.local`, each with the port of its service.
    pub announced: BTreeMap<Name, u16>,
    /// Owner of each host name in the cluster; a name may begin with `*.`.
    pub hosts: BTreeMap<String, Name>,
    /// Agents with sticky sessions: a client is sent to the same replica each time.
    pub with_affinity: BTreeSet<Name>,
    /// Compose stacks. They expect the true address of a client, which the gateway cannot give.
    pub stacks: BTreeSet<Name>,
    /// Ports of each stack, except those of models and MCP servers.
    pub stack_ports: BTreeMap<Name, Vec<StackPort>>,
    /// Agents whose HTTP port is proxied at a fixed number on loopback, by that number.
    pub published: BTreeMap<u16, Name>,
    /// Like `published`, but open to devices.
    pub lan_published: BTreeMap<u16, Name>,
    /// Agents whose TCP ports are open to devices, by port number. This includes the HTTP port
    /// that a stack publishes.
    pub lan_tcp: BTreeMap<u16, Name>,
    /// Domain under which the sites have their names.
    pub domain: Option<String>,
    /// Agents that have a name under the domain, including stopped ones.
    pub sites: BTreeMap<Name, Site>,
    /// Use of the ports 80 and 443 by the agents of this node.
    pub web_ports: BTreeMap<u16, WebPortUse>,
}

/// Port of a stack, which behaves on every computer as the container engine's own port does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StackPort {
    /// Number at which nodes forward the bytes of clients; `None` if only a name leads to the port.
    pub number: Option<u16>,
    /// `true` for the stack's first HTTP port, and `false` for a TCP port.
    pub is_http: bool,
    /// `true` if the stack opens the port to the network, and so has its own access rules.
    pub is_public: bool,
    /// `true` if this node forwards `number` to another computer.
    pub is_forwarded: bool,
    /// `true` if only the programs of `home`, and of the computer that runs the stack, may connect.
    pub is_private: bool,
    /// Home of the stack.
    pub home: Option<NodeId>,
}

/// Web service that answers at `https://NAME.DOMAIN`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Site {
    /// `NAME.DOMAIN`.
    pub host: String,
    /// TCP port of the agent that gets the requests; `None` for its first HTTP port.
    pub tcp_port: Option<u16>,
    /// `true` if clients outside the home network are admitted.
    pub is_on_internet: bool,
}

/// Use of port 80 or 443 by an agent of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WebPortUse {
    /// The agent needs the port at the cluster's address, or at all addresses.
    TakenBy(Name),
    /// A container has the port at another address, which leaves the cluster's address free.
    AtOtherAddress,
}

impl Entrance {
    /// First label of the panel's name under the domain.
    pub const PANEL_LABEL: &str = "covey";

    /// Returns `true` if `host`, in lower case and without a port, is the panel under `domain`.
    #[must_use]
    pub fn is_panel_host(host: &str, domain: &str) -> bool {
        host.split_once('.') == Some((Self::PANEL_LABEL, domain))
    }

    /// Adds a site, and takes its name from any agent that lists it as a host name.
    pub fn add_site(&mut self, agent: Name, site: Site) {
        self.hosts.insert(site.host.clone(), agent.clone());
        self.sites.insert(agent, site);
    }

    /// Returns the agent that has the host name `name`, which is in lower case and has no port. An
    /// exact name wins over a wildcard, and a longer wildcard over a shorter one.
    #[must_use]
    pub fn owner_of(&self, name: &str) -> Option<&Name> {
        // A browser sends the panel's cookie to every port of the panel's name.
        if self
            .domain
            .as_ref()
            .is_some_and(|domain| Self::is_panel_host(name, domain))
        {
            return None;
        }
        if let Some(owner) = self.hosts.get(name) {
            return Some(owner);
        }

        // For `a.b.lan`, this tries `*.b.lan` and then `*.lan`.
        let mut rest = name;
        while let Some((_, domain)) = rest.split_once('.') {
            if let Some(owner) = self.hosts.get(&format!("*.{domain}")) {
                return Some(owner);
            }
            rest = domain;
        }

        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn most_specific_host_name_wins() {
        let hosts = [("*.a.org", "all"), ("*.b.a.org", "below"), ("c.b.a.org", "exact")];
        let hosts = hosts.map(|(host, agent)| (host.to_owned(), Name::new(agent).unwrap()));
        let entrance = Entrance { hosts: hosts.into(), ..Entrance::default() };

        let owners = ["b.a.org", "x.y.b.a.org", "c.b.a.org", "a.org", "xa.org"]
            .map(|name| entrance.owner_of(name).map(Name::as_str));

        assert_eq!(owners, [Some("all"), Some("below"), Some("exact"), None, None]);
    }
}
