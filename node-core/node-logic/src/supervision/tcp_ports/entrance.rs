//! Further addresses of agents: host names, published numbers, and ports for the local network.
//!
//! Every stationary computer serves all agents that are open to the local network, so a device may
//! use the address of any. A portable computer serves only the agents that it runs.

use std::collections::BTreeSet;

use covey_types::{
    agent::{AgentSpec, Port, PortReach, SpecError},
    ids::{Name, NodeId},
};

use super::{ListenerConsent, TcpPorts, loopback_ports, would_run_here};
use crate::{
    gossip::GossipState,
    outbox::{Effect, Entrance, Outbox},
    supervision::{LocalView, ReportingNodes, Update, agent_specs, desired_state, stored_agent},
};

/// This node on its computer.
#[derive(Clone, Copy, Debug)]
pub(super) struct NodeSite<'a> {
    pub(super) me: NodeId,
    /// Other nodes on the same computer, which share its port numbers.
    pub(super) neighbours: &'a BTreeSet<NodeId>,
    /// Numbers at which the agents of this node listen.
    pub(super) local_ports: &'a BTreeSet<u16>,
}

/// Returns `true` if the port needs an entry in the [`Entrance`].
pub(super) fn has_further_address(port: &Port) -> bool {
    port.reach == PortReach::Lan
        || port.affinity
        || port.published.is_some()
        || !port.hosts.is_empty()
}

/// Returns `true` if devices may reach this port of `spec` now.
///
/// A port that an update opens stays closed until all instances have passed their trial. The previous
/// version answers meanwhile, and may lack the password or the confinement of the new one.
fn is_open_to_lan(spec: &AgentSpec, port: &Port, gossip: &GossipState) -> bool {
    let previous = || {
        Update::of(gossip, &spec.name)
            .filter(|update| update.failure().is_none() && !update.pending().is_empty())?
            .fallback()
    };
    let was_open =
        |old: &Port| old.reach == PortReach::Lan && old.tcp_number() == port.tcp_number();
    port.reach == PortReach::Lan
        && previous().is_none_or(|version| version.spec.ports.iter().any(was_open))
}

impl TcpPorts {
    /// Publishes the entrance of this node if it has changed. Needs the current consent, and the
    /// current ports for containers.
    pub(super) fn update_entrance(
        &mut self,
        site: NodeSite<'_>,
        holders: &ReportingNodes,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let mut entrance = Entrance::default();
        // Two partitions may have given a name or a number twice. The first agent then wins on
        // every node.
        for (spec, _) in self.specs.iter().rev().filter_map(|name| stored_agent(view.gossip, name))
        {
            let hosts = spec.ports.iter().flat_map(|port| &port.hosts);
            entrance.hosts.extend(hosts.map(|host| (host.clone(), spec.name.clone())));
            if spec.ports.iter().any(|port| port.affinity) {
                entrance.with_affinity.insert(spec.name.clone());
            }
            if spec.compose_project().is_some() {
                entrance.stacks.insert(spec.name.clone());
            }
            let should_run = |name: Name| {
                desired_state(view.gossip, &name).is_some_and(|desired| desired.intent.run)
            };
            if self.consent.may_call && spec.instances().any(should_run) {
                let holders = spec.instances().filter_map(|name| holders.holder(&name, view));
                let nodes: Vec<NodeId> = holders.map(|(node, _)| node).collect();
                self.add_listeners(&mut entrance, spec, &nodes, site, view.gossip);
            }
        }
        if entrance != self.entrance {
            self.entrance.clone_from(&entrance);
            out.effect(Effect::Serve(Box::new(entrance)));
        }
    }

    /// Adds the listeners and the name of an agent whose instances run on `nodes`.
    fn add_listeners(
        &self,
        entrance: &mut Entrance,
        spec: &AgentSpec,
        nodes: &[NodeId],
        site: NodeSite<'_>,
        gossip: &GossipState,
    ) {
        let NodeSite { me, neighbours, local_ports } = site;
        let ListenerConsent { is_portable, requested, .. } = &self.consent;
        let name = &spec.name;
        let is_first_on_computer = neighbours.first().is_none_or(|neighbour| me < *neighbour);
        let is_on_computer = nodes.iter().any(|node| *node == me || neighbours.contains(node));
        let serves_devices = is_first_on_computer && (is_on_computer || !is_portable);
        let may_open = |number: u16| {
            is_on_computer || requested.contains(&number) || would_run_here(name, me, gossip)
        };
        let may_be_on_computer = is_on_computer || nodes.is_empty() && !neighbours.is_empty();
        let mut service_port = None;
        for port in spec.ports.iter().rev().filter(|port| is_open_to_lan(spec, port, gossip)) {
            let Some(number) = port.tcp_number() else { continue };
            service_port = Some(number);
            // Like the port for containers, this one is closed while a program starts here, which
            // may listen at all addresses.
            let is_free = self.for_containers.get(&number) == Some(name);
            if is_free && (nodes.contains(&me) || serves_devices && may_open(number)) {
                entrance.lan_tcp.insert(number, name.clone());
            }
        }
        if let Some(port) = Port::first_http(&spec.ports) {
            let is_on_lan = is_open_to_lan(spec, port, gossip);
            if is_on_lan {
                service_port = Some(Port::LAN);
            }
            if is_on_lan && serves_devices {
                entrance.web.insert(name.clone());
            }
            if let Some(number) = port.published_number()
                && is_first_on_computer
                && !local_ports.contains(&number)
                && !(may_be_on_computer && spec.binds(number))
                && may_open(number)
            {
                entrance.published.insert(number, name.clone());
                if is_on_lan && serves_devices {
                    entrance.lan_published.insert(number, name.clone());
                }
            }
        }
        // A name has one owner in multicast DNS: the node of the first replica. A name with a
        // namespace is no host name.
        if let Some(port) = service_port
            && nodes.first() == Some(&me)
            && !name.as_str().contains('/')
        {
            entrance.announced.insert(name.clone(), port);
        }
    }
}

/// Checks that the host names and the published number of `spec` belong to no other agent, and that
/// it takes no published number. Returns the published numbers of all agents.
pub(super) fn check_claims(spec: &AgentSpec, gossip: &GossipState) -> Result<Vec<u16>, SpecError> {
    if spec.ports.is_empty() {
        return Ok(Vec::new());
    }
    let published = |spec: &AgentSpec| spec.ports.iter().find_map(|port| port.published);
    let takes = |spec: &AgentSpec, number: u16| {
        published(spec) == Some(number) || loopback_ports(spec).any(|(own, _)| own == number)
    };
    let mut numbers = Vec::from_iter(published(spec));
    for other in agent_specs(gossip).filter(|other| other.name != spec.name) {
        let other: &AgentSpec = other;
        let is_taken = |host: &&String| other.ports.iter().any(|port| port.hosts.contains(*host));
        if let Some(host) = spec.ports.iter().flat_map(|port| &port.hosts).find(is_taken) {
            return Err(SpecError::HostTaken { host: host.clone(), owner: other.name.clone() });
        }
        let claims = published(spec).into_iter().chain(published(other));
        let mut claims = claims.filter(|number| !spec.may_share_port(other, *number));
        if let Some(number) = claims.find(|number| takes(spec, *number) && takes(other, *number)) {
            return Err(SpecError::PortTaken { number, owner: other.name.clone() });
        }
        numbers.extend(published(other));
    }
    Ok(numbers)
}
