//! Names under the user's domain.
//!
//! A *site* is a web service that answers at `https://NAME.DOMAIN`. Its name follows from the name
//! of its agent, and wins over the host names that other agents list. `covey.DOMAIN` is the panel.

use std::{collections::BTreeMap, net::IpAddr};

use covey_types::{
    address::AddressUse,
    agent::{AgentSpec, Port, PortProtocol, SpecError},
    domain::DomainName,
    ids::Name,
};

use super::{entrance::is_open_to_lan, loopback_ports};
use crate::{
    gossip::GossipState,
    outbox::{Entrance, Site, WebPortUse},
    records::{ServiceAccess, SharedKey, SharedValue},
    supervision::{HostedAgent, agent_specs, intent_of, spec_of, virtual_address},
};

/// Maximum length of a DNS label in bytes (RFC 1035, section 2.3.4).
const MAX_LABEL_LEN: usize = 63;
/// Container ports of web applications that are relayed as plain TCP at their own numbers: Nginx
/// Proxy Manager, Node-RED, Navidrome, Actual, Overseerr, Bazarr, Radarr, Deluge, Tautulli,
/// Syncthing, Lidarr, Sonarr, Portainer, Prowlarr, Netdata and Plex.
const APPLICATION_PORTS: [u16; 16] = [
    81, 1880, 4533, 5006, 5055, 6767, 7878, 8112, 8181, 8384, 8686, 8989, 9000, 9696, 19999, 32400,
];

/// Returns the domain of the sites, even if it has no certificate yet.
pub(crate) fn served_domain(gossip: &GossipState) -> Option<&str> {
    gossip.served_domain().map(DomainName::as_str)
}

/// Returns the site of an agent; `None` if it has no web port or no label.
pub(crate) fn site_of(spec: &AgentSpec, domain: &str, gossip: &GossipState) -> Option<Site> {
    let access = access_of(&spec.name, gossip);
    let port = web_port(spec, access.port, gossip)?;

    Some(Site {
        host: format!("{}.{domain}", label_of(&spec.name, gossip)?),
        tcp_port: port.tcp_number(),
        is_on_internet: is_on_internet(access, port),
    })
}

/// Returns an admin's choices for the agent that has this name now.
pub(crate) fn access_of(name: &Name, gossip: &GossipState) -> ServiceAccess {
    let set = intent_of(gossip, name).map(|intent| intent.data_set);
    match gossip.shared().get(&SharedKey::ServiceAccess(name.clone())) {
        Some(SharedValue::ServiceAccess(record)) if Some(record.set) == set => record.access,
        _ => ServiceAccess::default(),
    }
}

/// Returns `true` if `access` opens `port` to the internet. It never opens a port that stands in
/// for the chosen one, nor a server of models or of MCP tools.
pub(crate) fn is_on_internet(access: ServiceAccess, port: &Port) -> bool {
    access.is_on_internet
        && matches!(port.protocol, PortProtocol::Http | PortProtocol::Tcp)
        && access.port.is_none_or(|chosen| number_of(port) == Some(chosen))
}

/// Returns the number by which a person knows a port.
pub(crate) fn number_of(port: &Port) -> Option<u16> {
    port.published.or(port.number)
}

/// Returns the ports to which the name of an agent may lead.
pub(crate) fn eligible_ports<'a>(spec: &'a AgentSpec, gossip: &GossipState) -> Vec<&'a Port> {
    let first_http = Port::first_http(&spec.ports);
    spec.ports
        .iter()
        .filter(|port| port.tcp_number().is_some() || first_http == Some(*port))
        .filter(|port| is_open_to_lan(spec, port, gossip) || is_on_host_network(spec, port))
        .collect()
}

/// Returns the port `chosen` while it is eligible, and otherwise the likeliest web port.
pub(crate) fn web_port<'a>(
    spec: &'a AgentSpec,
    chosen: Option<u16>,
    gossip: &GossipState,
) -> Option<&'a Port> {
    let mut ports = eligible_ports(spec, gossip);
    if chosen.is_some()
        && let Some(port) = ports.iter().find(|port| number_of(port) == chosen)
    {
        return Some(*port);
    }

    // A firewall may protect a service in the host's network, so its port has to be chosen.
    ports.retain(|port| is_open_to_lan(spec, port, gossip));
    let http_port = ports.iter().find(|port| port.protocol.is_http());
    http_port
        .or_else(|| ports.iter().find(|port| is_application_port(spec, port)))
        .copied()
}

fn is_application_port(spec: &AgentSpec, port: &Port) -> bool {
    spec.compose_project()
        .and_then(|project| project.target_of(&port.name)?.1)
        .is_some_and(|target| APPLICATION_PORTS.contains(&target))
}

fn is_on_host_network(spec: &AgentSpec, port: &Port) -> bool {
    spec.compose_project()
        .is_some_and(|project| project.is_on_host_network(port))
}

/// Returns the `NAME` in `NAME.DOMAIN`; `None` if it is invalid, reserved or taken.
///
/// The wildcard certificate covers a single label, so `my_wiki` becomes `my-wiki`. An agent with
/// exactly that name has precedence, and after it the first in alphabetical order.
pub(crate) fn label_of(name: &Name, gossip: &GossipState) -> Option<String> {
    let hyphenated = |name: &Name| name.as_str().replace(['.', '_', '/'], "-");
    let label = hyphenated(name);
    if label == Entrance::PANEL_LABEL || label.len() > MAX_LABEL_LEN || label.ends_with('-') {
        return None;
    }

    // A hyphen sorts before the characters that it replaces, so the exact name comes first.
    let is_taken = label != name.as_str()
        && agent_specs(gossip).any(|other| {
            !other.ports.is_empty() && other.name < *name && hyphenated(&other.name) == label
        });
    if is_taken { None } else { Some(label) }
}

/// Checks that `spec` adds no host name of the panel or of another site. Names that it had before
/// the domain was set do not block its updates.
pub(super) fn check_hosts(spec: &AgentSpec, gossip: &GossipState) -> Result<(), SpecError> {
    let Some(domain) = served_domain(gossip) else {
        return Ok(());
    };
    let old_spec = spec_of(gossip, &spec.name);

    for host in spec.ports.iter().flat_map(|port| &port.hosts) {
        if old_spec.is_some_and(|old| old.ports.iter().any(|port| port.hosts.contains(host))) {
            continue;
        }
        if Entrance::is_panel_host(host, domain) {
            let needs = "another name: `covey` under your domain is the address of the panel";
            return Err(SpecError::Needs { field: "ports.hosts", needs });
        }

        for other in agent_specs(gossip).filter(|other| other.name != spec.name) {
            if site_of(other, domain, gossip).is_some_and(|site| site.host == *host) {
                return Err(SpecError::HostTaken { host: host.clone(), owner: other.name.clone() });
            }
        }
    }

    Ok(())
}

/// Returns the use that the agents of this node make of the ports 80 and 443.
pub(super) fn web_port_uses(
    hosted: &BTreeMap<Name, HostedAgent>,
    gossip: &GossipState,
) -> BTreeMap<u16, WebPortUse> {
    let mut uses = BTreeMap::new();
    for spec in hosted.values().map(|agent| &agent.spec) {
        for number in Port::WEB {
            if takes_web_port(spec, number, gossip) {
                uses.insert(number, WebPortUse::TakenBy(spec.name.clone()));
            } else if spec.binds(number) {
                uses.entry(number).or_insert(WebPortUse::AtOtherAddress);
            }
        }
    }

    uses
}

/// Returns `true` if an agent needs the port `number` at the cluster's address.
pub(crate) fn takes_web_port(spec: &AgentSpec, number: u16, gossip: &GossipState) -> bool {
    if !spec.binds(number) {
        return loopback_ports(spec).any(|(own, _)| own == number);
    }

    let cluster_ip = virtual_address(gossip, &AddressUse::Cluster).map(|it| IpAddr::V4(it.ip));
    let overlaps = |ip: IpAddr| ip.is_unspecified() || Some(ip) == cluster_ip;
    spec.bindings()
        .any(|binding| binding.takes(number) && binding.address.is_none_or(overlaps))
}
