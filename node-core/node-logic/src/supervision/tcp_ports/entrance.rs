//! Additional addresses of agents: host names, published ports, and ports for the local network.
//!
//! The *entrance* is the part of a node that serves agents to devices without Covey. Every
//! stationary computer serves all agents that are open to the local network, so a device may use
//! the address of any of them. A portable computer serves only the agents that it runs.
//!
//! An HTTP port is normally reached by the agent's name. If it is *published*, nodes also serve it
//! at a fixed port number.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{AgentSpec, Port, PortProtocol, PortReach, PortScope, SpecError},
    ids::{Name, NodeId},
};

use super::{
    ListenerConsent, TcpPorts, forwarded_number, loopback_ports, should_any_instance_run, sites,
    would_run_here,
};
use crate::{
    gossip::GossipState,
    outbox::{Effect, Entrance, Outbox, StackPort},
    supervision::{HostedAgent, LocalView, ReportingNodes, Update, agent_specs, stored_agent},
};

/// This node, and whatever competes with it for the port numbers of its computer.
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
/// If an update newly opens a port, it stays closed until all instances have been updated. Until
/// then the previous version answers, and may lack the new version's password or confinement.
pub(super) fn is_open_to_lan(spec: &AgentSpec, port: &Port, gossip: &GossipState) -> bool {
    if port.reach != PortReach::Lan || spec.port_scope(port) != PortScope::Members {
        return false;
    }

    if let Some(update) = Update::of(gossip, &spec.name)
        && update.failure().is_none()
        && !update.pending().is_empty()
        && let Some(previous) = update.fallback()
    {
        let old_ports = &gossip.shared().as_fallback(previous.spec).ports;
        return old_ports
            .iter()
            .any(|old| old.reach == PortReach::Lan && old.tcp_number() == port.tcp_number());
    }

    true
}

impl TcpPorts {
    /// Sends the entrance to the I/O layer if it has changed. The caller must have updated
    /// `consent`, `open` and `for_containers` first.
    pub(super) fn update_entrance(
        &mut self,
        site: NodeSite<'_>,
        hosted: &BTreeMap<Name, HostedAgent>,
        reporters: &ReportingNodes,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let mut entrance = Entrance::default();

        // The two sides of a partition may have used a name or a number twice. Later inserts
        // overwrite earlier ones, so going in reverse lets the first agent win everywhere.
        for name in self.specs.iter().rev() {
            let Some((spec, _)) = stored_agent(view.gossip, name) else {
                continue;
            };

            for host in spec.ports.iter().flat_map(|port| &port.hosts) {
                entrance.hosts.insert(host.clone(), spec.name.clone());
            }
            if spec.ports.iter().any(|port| port.affinity) {
                entrance.with_affinity.insert(spec.name.clone());
            }
            if spec.compose_project().is_some() {
                entrance.stacks.insert(spec.name.clone());
                entrance
                    .stack_ports
                    .insert(spec.name.clone(), self.stack_ports(spec, view.gossip));
            }

            if self.consent.may_call && should_any_instance_run(spec, view.gossip) {
                let nodes: Vec<NodeId> = spec
                    .instances()
                    .filter_map(|instance| reporters.host_of(&instance, view))
                    .map(|(node, _)| node)
                    .collect();
                self.add_listeners(&mut entrance, spec, &nodes, site, view.gossip);
            }
        }

        if let Some(domain) = sites::served_domain(view.gossip) {
            entrance.domain = Some(domain.to_owned());
            entrance.web_ports = sites::web_port_uses(hosted, view.gossip);
            for name in &self.specs {
                if let Some((spec, _)) = stored_agent(view.gossip, name)
                    && let Some(site) = sites::site_of(spec, domain, view.gossip)
                {
                    entrance.add_site(name.clone(), site);
                }
            }
        }

        if entrance != self.entrance {
            self.entrance.clone_from(&entrance);
            out.effect(Effect::Serve(Box::new(entrance)));
        }
    }

    /// Describes the ports of a stack. Those of models and MCP servers are left out, because only
    /// the gateway protects them from web pages.
    fn stack_ports(&self, spec: &AgentSpec, gossip: &GossipState) -> Vec<StackPort> {
        // An admin has chosen the port of a site, if the engine does not publish it.
        let site_port = sites::served_domain(gossip)
            .and_then(|_| sites::web_port(spec, sites::access_of(&spec.name, gossip).port, gossip));

        let mut ports = Vec::new();
        for port in &spec.ports {
            let is_http =
                port.protocol == PortProtocol::Http && Port::first_http(&spec.ports) == Some(port);
            if !is_http && port.protocol != PortProtocol::Tcp {
                continue;
            }

            let number = forwarded_number(spec, port);
            let is_site = site_port == Some(port);
            ports.push(StackPort {
                number,
                is_http,
                is_public: is_open_to_lan(spec, port, gossip)
                    || (is_site && port.reach == PortReach::Lan),
                is_private: spec.port_scope(port) != PortScope::Members && !is_site,
                home: spec.stack_home(),
                is_forwarded: number.and_then(|number| self.open.get(&number)) == Some(&spec.name),
            });
        }

        ports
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

        // Among the nodes of one computer, only the first opens the ports that they share.
        let is_first_on_computer = neighbours.first().is_none_or(|neighbour| me < *neighbour);
        let is_on_computer = nodes.iter().any(|node| *node == me || neighbours.contains(node));
        let serves_devices = is_first_on_computer && (is_on_computer || !is_portable);
        let may_open = |number: u16| {
            is_on_computer || requested.contains(&number) || would_run_here(name, me, gossip)
        };

        // We announce one port in multicast DNS: the HTTP port, or else the first TCP port that
        // devices may reach. The loop runs in reverse, so that the first port is assigned last.
        let mut service_port = None;
        for port in spec
            .ports
            .iter()
            .rev()
            .filter(|port| is_open_to_lan(spec, port, gossip))
        {
            let Some(number) = forwarded_number(spec, port) else {
                continue;
            };
            service_port = Some(number);

            // A program that is starting here may want to bind this port on all addresses, so we
            // must not occupy it. `for_containers` already leaves such ports out.
            let is_free = self.for_containers.get(&number) == Some(name);
            let should_serve = nodes.contains(&me) || (serves_devices && may_open(number));
            if is_free && should_serve {
                entrance.lan_tcp.insert(number, name.clone());
            }
        }

        if let Some(port) = Port::first_http(&spec.ports)
            && spec.is_forwarded_by(port, me)
        {
            let is_on_lan = is_open_to_lan(spec, port, gossip);
            if is_on_lan {
                service_port = Some(Port::LAN);
            }
            if is_on_lan && serves_devices {
                entrance.web.insert(name.clone());
            }

            // If the agent runs or may start on this computer, leave the ports that its containers
            // bind to the container engine.
            let may_be_on_computer = is_on_computer || (nodes.is_empty() && !neighbours.is_empty());
            if let Some(number) = port.published_number()
                && forwarded_number(spec, port) != Some(number)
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

        // Only one node may announce a name in multicast DNS, so the first replica's node does. A
        // name with a namespace (`team/wiki`) is not a valid host name.
        if let Some(port) = service_port.or_else(|| spec.host_network_numbers().next())
            && nodes.first() == Some(&me)
            && !name.as_str().contains('/')
        {
            entrance.announced.insert(name.clone(), port);
        }
    }
}

/// Checks that the host names and the published number of `spec` belong to no other agent, and that
/// `spec` uses no number that another agent publishes. Returns the published numbers of all agents.
pub(super) fn check_claims(spec: &AgentSpec, gossip: &GossipState) -> Result<Vec<u16>, SpecError> {
    if spec.ports.is_empty() {
        return Ok(Vec::new());
    }

    let own_number = published_port(spec);
    let mut numbers = Vec::from_iter(own_number);
    for other in agent_specs(gossip).filter(|other| other.name != spec.name) {
        for host in spec.ports.iter().flat_map(|port| &port.hosts) {
            if other.ports.iter().any(|port| port.hosts.contains(host)) {
                return Err(SpecError::HostTaken { host: host.clone(), owner: other.name.clone() });
            }
        }

        let other_number = published_port(other);
        for number in own_number.into_iter().chain(other_number) {
            let both_use_it = uses_number(spec, number) && uses_number(other, number);
            if both_use_it && !spec.may_share_port(other, number) {
                return Err(SpecError::PortTaken { number, owner: other.name.clone() });
            }
        }
        numbers.extend(other_number);
    }

    Ok(numbers)
}

fn published_port(spec: &AgentSpec) -> Option<u16> {
    spec.ports.iter().find_map(|port| port.published)
}

/// Returns `true` if an agent publishes `number`, or listens at it on loopback.
fn uses_number(spec: &AgentSpec, number: u16) -> bool {
    published_port(spec) == Some(number) || loopback_ports(spec).any(|(own, _)| own == number)
}
