//! Choice of the agent by the host name of a request, and of its replica by the client.
//!
//! An agent answers at `NAME.localhost` and its subdomains, at `NAME.local` in the local network,
//! and at the host names in its specification. An agent with *affinity* wants all requests of one
//! client to reach the same replica.

use std::net::IpAddr;

use covey_node_logic::outbox::Entrance;
use covey_types::Name;

use super::{
    Gateway,
    connections::Instance,
    headers::{strip_domain, without_port},
};

/// Domains that public DNS does not delegate (RFC 6762, RFC 8375, ICANN), or that home routers
/// answer themselves. A website cannot make such a name resolve to an address of its choice.
const PRIVATE_DOMAINS: [&str; 7] =
    [".local", ".home.arpa", ".internal", ".lan", ".home", ".localdomain", ".fritz.box"];

impl Gateway {
    /// Returns the agent for the host `{labels}.localhost`. For `api.shop.localhost`, that is the
    /// agent `api.shop` if it exists, and otherwise `shop`. Returns `None` for an invalid name.
    pub(crate) async fn agent_at(&self, labels: &str) -> Option<Name> {
        // The usual name needs neither a conversion nor a lookup.
        if !labels.bytes().any(|byte| byte == b'.' || byte.is_ascii_uppercase()) {
            return Name::new(labels).ok();
        }

        let labels = labels.to_ascii_lowercase();
        let name = Name::new(&labels).ok();
        if !labels.contains('.') {
            return name;
        }
        let is_running = name.as_ref().is_some_and(|name| !self.instances(name).is_empty());
        if is_running {
            return name;
        }

        // Look at the specifications, not at what is running. Otherwise requests for `api.shop`
        // would go to `shop` whenever `api.shop` is down.
        let lookup = self.requests.read(move |node| {
            with_parents(&labels)
                .filter_map(|domain| Name::new(domain).ok())
                .find(|candidate| node.spec(candidate).is_some())
        });
        match Box::pin(lookup).await {
            Ok(Some(agent)) => Some(agent),
            _ => name,
        }
    }

    /// Returns the agent whose specification lists the host name in a `Host` header.
    pub(crate) fn owner_of(&self, host: &str) -> Option<Name> {
        self.entrance.addresses.borrow().owner_of(&host_name(host)).cloned()
    }

    /// Chooses the replica for the client at `address`; `None` if the agent has no affinity.
    ///
    /// The choice is by rendezvous hashing. All nodes therefore agree without any state, and the
    /// loss of a replica moves only the clients of that replica.
    pub(super) fn replica_for(&self, agent: &Name, address: &[u8]) -> Option<Name> {
        if !self.entrance.addresses.borrow().with_affinity.contains(agent) {
            return None;
        }

        // Local programs have the same address on every computer, so the node id stands in for it.
        let own_id = self.net.node();
        let client = if address == b"127.0.0.1" {
            own_id.0.as_slice()
        } else {
            address
        };
        choose_replica(self.instances(agent), client)
    }
}

/// Returns the replica whose name has the highest hash together with `client`.
fn choose_replica(replicas: Vec<Instance>, client: &[u8]) -> Option<Name> {
    replicas.into_iter().map(|replica| replica.name).max_by_key(|name| {
        let input = [name.as_str().as_bytes(), b"@".as_slice(), client].concat();
        *blake3::hash(&input).as_bytes()
    })
}

/// Returns the name in a `Host` header in lower case, without the port and the final dot.
pub(super) fn host_name(host: &str) -> String {
    without_port(host).trim_end_matches('.').to_ascii_lowercase()
}

/// Iterates over a host name and its parent domains, the longest first.
fn with_parents(name: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(name), |name| name.split_once('.').map(|(_label, parent)| parent))
}

/// Returns the agent that a device means by `host` at the LAN port: `NAME.local`, a host name from
/// the agent's specification, or an IP address if exactly one agent is served.
pub(super) fn lan_agent(host: &str, entrance: &Entrance) -> Option<Name> {
    let agents = &entrance.web;
    if let Some(name) = strip_domain(host, ".local") {
        return agents
            .iter()
            .find(|agent| agent.as_str().eq_ignore_ascii_case(name))
            .cloned();
    }

    let is_ip_address = without_port(host).parse::<IpAddr>().is_ok();
    if is_ip_address {
        return if agents.len() == 1 {
            agents.first().cloned()
        } else {
            None
        };
    }

    entrance
        .owner_of(&host_name(host))
        .filter(|agent| agents.contains(*agent))
        .cloned()
}

/// Returns `true` for a `Host` header with an IP address or a name of the local network. Under any
/// other name, a page of the internet could read the responses (DNS rebinding).
pub(super) fn is_private_host(host: &str) -> bool {
    let name = host_name(host);
    !name.contains('.')
        || name.parse::<IpAddr>().is_ok()
        || PRIVATE_DOMAINS.iter().any(|domain| name.ends_with(*domain))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use covey_node_logic::outbox::Route;
    use covey_types::{Epoch, NodeId};

    use super::*;

    #[test]
    fn lan_devices_reach_only_shared_agents() {
        let entrance = |agents: &[&str]| Entrance {
            web: agents.iter().copied().map(name).collect(),
            hosts: [("a.org".to_owned(), name("photos")), ("b.org".to_owned(), name("notes"))]
                .into(),
            ..Entrance::default()
        };
        let one_agent = entrance(&["photos"]);
        let two_agents = entrance(&["films", "photos"]);
        let photos = Some(name("photos"));

        for host in ["photos.local:4703", "Photos.local.", "A.org.:4703"] {
            assert_eq!(lan_agent(host, &two_agents), photos, "{host}");
        }
        assert_eq!(lan_agent("192.168.1.7:4703", &one_agent), photos);
        assert_eq!(lan_agent("192.168.1.7:4703", &two_agents), None);
        for host in ["notes.local", "b.org", "photos.localhost", "photos", "example.org", ""] {
            assert_eq!(lan_agent(host, &one_agent), None, "{host}");
        }
    }

    #[test]
    fn public_name_is_no_private_host() {
        for host in ["192.168.1.7:80", "nas", "nas.lan:8096", "Photos.Local.:80"] {
            assert!(is_private_host(host), "{host}");
        }
        for host in ["example.org", "192.168.1.7.example.org:80", "a.lan.org", "a.plan"] {
            assert!(!is_private_host(host), "{host}");
        }
    }

    #[test]
    fn loss_of_a_replica_moves_only_its_clients() {
        let route = Route { node: NodeId([1; 32]), epoch: Epoch(1), token: None };
        let choose = |replicas: &[&str], client: u8| {
            let replicas = replicas
                .iter()
                .map(|replica| Instance { name: name(replica), route })
                .collect();
            choose_replica(replicas, &[client]).unwrap()
        };
        let mut chosen = BTreeSet::new();

        for client in 0..100 {
            let before = choose(&["a.1", "a.2", "a.3"], client);
            assert!(before == name("a.3") || before == choose(&["a.2", "a.1"], client));
            chosen.insert(before);
        }

        assert_eq!(chosen.len(), 3);
    }

    fn name(text: &str) -> Name {
        Name::new(text).unwrap()
    }
}
