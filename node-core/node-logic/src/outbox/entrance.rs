//! Addresses under which a node serves agents, beyond `NAME.localhost` and their local TCP ports.
//!
//! *Devices* are phones and other machines on the LAN that do not run Covey. They reach agents
//! through a node, which acts as their *entrance* to the cluster. The node computes this table, and
//! `covey-node` opens the ports.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::ids::Name;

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
    /// Agents whose HTTP port is published under a fixed number on loopback, by that number.
    pub published: BTreeMap<u16, Name>,
    /// Like `published`, but open to devices.
    pub lan_published: BTreeMap<u16, Name>,
    /// Agents whose TCP ports are open to devices, by port number.
    pub lan_tcp: BTreeMap<u16, Name>,
}

impl Entrance {
    /// Returns the agent that has the host name `name`, which is in lower case and has no port. An
    /// exact name wins over a wildcard, and a longer wildcard over a shorter one.
    #[must_use]
    pub fn owner_of(&self, name: &str) -> Option<&Name> {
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
