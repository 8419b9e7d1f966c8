//! TCP ports of agents: their numbers, and the listeners of this node, also those for the local
//! network.
//!
//! Clients know an agent by the port number alone, so a number belongs to a single agent of the
//! cluster. The program listens at the number on its node; every other node listens there on its
//! behalf. Nodes on the same computer share the port numbers, so a listener of one node would keep
//! the program on another node from listening.
//!
//! A listener takes the place of any local server with that number. A node that runs only its own
//! programs therefore listens for the agents of others only if it has the label `tcp-NUMBER`.
//!
//! On the computer that runs a stack, the engine has the numbers of its bindings, and the node has
//! no listener at them.

mod entrance;

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{
        AgentPhase, AgentSpec, BindingProtocol, Port, PortBinding, PortProtocol, ProgramPolicy,
        Runtime, RuntimeKind, ServiceNetwork, SpecError,
    },
    certificate::Role,
    ids::{Name, NodeId},
    node_summary::NodeSummary,
};

use self::entrance::{NodeSite, check_claims, has_further_address};
use crate::{
    gossip::GossipState,
    outbox::{Effect, Entrance, Outbox},
    supervision::{
        HostedAgent, LocalView, ReportingNodes, agent_specs, desired_state,
        placement::is_permitted, spec_of, status_of, summary_of,
    },
};

/// Lowest port number that is chosen automatically. The range lies above the ports of most known
/// services, and below the ephemeral ports.
const FIRST_AUTO_PORT: u16 = 20_000;
/// Size of the range from which numbers are chosen.
const AUTO_PORT_COUNT: u16 = 10_000;
/// Start of the key of a label by which a node asks for a port; the number follows.
const LABEL_PREFIX: &str = "tcp-";

/// Properties of this node that decide for which agents it listens on loopback.
#[derive(Debug, Default, PartialEq, Eq)]
struct ListenerConsent {
    /// `false` for an observer, whose clients reach no agent.
    may_call: bool,
    is_portable: bool,
    programs: ProgramPolicy,
    /// Ports that the labels of the node ask for.
    requested: BTreeSet<u16>,
}

impl ListenerConsent {
    fn of(me: NodeId, view: LocalView<'_>) -> Self {
        let Some(summary) = summary_of(view.gossip, me) else { return Self::default() };
        let requested_port = |key: &String| key.strip_prefix(LABEL_PREFIX)?.parse::<u16>().ok();
        Self {
            may_call: view.roster.role(me) >= Some(Role::Worker),
            is_portable: summary.portable,
            programs: summary.programs,
            requested: summary.labels.keys().filter_map(requested_port).collect(),
        }
    }
}

/// Ports at which this node accepts connections for agents of different nodes.
#[derive(Debug, Default)]
pub(super) struct TcpPorts {
    /// Specifications with a port at which other nodes listen, or with a further
    /// address. While this set is empty, `update` opens no port.
    pub(super) specs: BTreeSet<Name>,
    /// Open ports, as last published.
    open: BTreeMap<u16, Name>,
    /// Ports open for the containers of this node, as last published.
    for_containers: BTreeMap<u16, Name>,
    /// Further addresses, as last published.
    entrance: Entrance,
    /// Consent at the last update.
    consent: ListenerConsent,
}

impl TcpPorts {
    /// Records a specification, or its removal.
    pub(super) fn record_spec(&mut self, name: &Name, spec: Option<&AgentSpec>) {
        let is_served = |port: &Port| has_further_address(port) || port.tcp_number().is_some();
        if spec.is_some_and(|spec| spec.ports.iter().any(is_served)) {
            self.specs.insert(name.clone());
        } else {
            self.specs.remove(name);
        }
    }

    /// Returns `true` if the role, the policy or the labels of this node call for an update.
    pub(super) fn is_outdated(&self, me: NodeId, view: LocalView<'_>) -> bool {
        !self.specs.is_empty() && self.consent != ListenerConsent::of(me, view)
    }

    /// Closes the ports of a program that is about to start on this node.
    pub(super) fn close(&mut self, spec: &AgentSpec, out: &mut Outbox) {
        self.close_bindings(spec, out);

        let is_unused_by_program = |number: &u16, _: &mut Name| {
            loopback_ports(spec).all(|(program_port, _)| program_port != *number)
        };
        let old_count = self.open.len();
        self.open.retain(is_unused_by_program);
        if self.open.len() < old_count {
            out.effect(Effect::Listen(self.open.clone()));
        }
        if is_published_by_engine(spec) {
            return;
        }
        let old_count = self.for_containers.len();
        self.for_containers.retain(is_unused_by_program);
        if self.for_containers.len() < old_count {
            out.effect(Effect::ListenForContainers(self.for_containers.clone()));
        }
        let old_count = self.entrance.lan_tcp.len();
        self.entrance.lan_tcp.retain(is_unused_by_program);
        if self.entrance.lan_tcp.len() < old_count {
            out.effect(Effect::Serve(Box::new(self.entrance.clone())));
        }
    }

    /// Closes all listeners at the numbers that the engine is about to publish.
    fn close_bindings(&mut self, spec: &AgentSpec, out: &mut Outbox) {
        let close = |ports: &mut BTreeMap<u16, Name>| {
            ports.extract_if(.., |number, _| spec.binds(*number)).count() > 0
        };

        if close(&mut self.open) {
            out.effect(Effect::Listen(self.open.clone()));
        }
        if close(&mut self.for_containers) {
            out.effect(Effect::ListenForContainers(self.for_containers.clone()));
        }
        let Entrance { published, lan_published, lan_tcp, .. } = &mut self.entrance;
        if [published, lan_published, lan_tcp].map(close).contains(&true) {
            out.effect(Effect::Serve(Box::new(self.entrance.clone())));
        }
    }

    /// Opens the ports of all agents that should run, except those in use by agents of this
    /// computer.
    pub(super) fn update(
        &mut self,
        me: NodeId,
        hosted: &BTreeMap<Name, HostedAgent>,
        holders: &ReportingNodes,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let is_closed = self.for_containers.is_empty() && self.entrance == Entrance::default();
        if self.specs.is_empty() && is_closed {
            return;
        }
        let gossip = view.gossip;
        let neighbours = neighbours(me, view);
        // An agent that has no node yet may start on a neighbour at any moment, so it counts as
        // remote only if this node has no neighbours.
        let is_elsewhere = |name: Name| {
            let holder = holders.holder(&name, view);
            holder.map_or(neighbours.is_empty(), |(node, _)| !neighbours.contains(&node))
        };
        let local_ports = hosted.values().flat_map(|hosted| loopback_ports(&hosted.spec));
        let mut local_ports: BTreeSet<u16> = local_ports.map(|(number, _)| number).collect();
        let bindings = || hosted.values().flat_map(|hosted| hosted.spec.bindings());
        let tcp_bindings = bindings().filter(|binding| binding.protocol == BindingProtocol::Tcp);
        local_ports
            .extend(tcp_bindings.flat_map(PortBinding::pairs).filter_map(|(number, _)| number));
        let should_run =
            |name: Name| desired_state(gossip, &name).is_some_and(|desired| desired.intent.run);
        // Two partitions may have assigned the same number. The first name then wins on every node.
        let specs = self.specs.iter().rev().filter_map(|name| spec_of(gossip, name));
        let mut open: BTreeMap<u16, Name> = specs
            .filter(|spec| spec.instances().any(should_run) && spec.instances().all(is_elsewhere))
            .flat_map(|spec| {
                let numbers = spec.ports.iter().filter_map(Port::tcp_number);
                numbers.map(move |number| (number, spec.name.clone()))
            })
            .filter(|(number, _)| !local_ports.contains(number))
            .collect();
        let mut for_containers = open.clone();
        for hosted in hosted.values().filter(|hosted| !is_starting_program(hosted)) {
            let numbers = hosted.spec.ports.iter().filter_map(Port::tcp_number);
            for_containers.extend(numbers.map(|number| (number, hosted.spec.name.clone())));
        }
        // Containers reach a binding by themselves, unless it is on loopback.
        for binding in bindings().filter(|it| it.address.is_none_or(|ip| !ip.is_loopback())) {
            for_containers.retain(|number, _| !binding.takes(*number));
        }
        self.consent = ListenerConsent::of(me, view);
        let ListenerConsent { may_call, requested, .. } = &self.consent;
        open.retain(|number, name| {
            *may_call && (requested.contains(number) || would_run_here(name, me, gossip))
        });
        if open != self.open {
            self.open.clone_from(&open);
            out.effect(Effect::Listen(open));
        }
        if for_containers != self.for_containers {
            self.for_containers.clone_from(&for_containers);
            out.effect(Effect::ListenForContainers(for_containers));
        }
        let site = NodeSite { me, neighbours: &neighbours, local_ports: &local_ports };
        self.update_entrance(site, holders, view, out);
    }
}

/// Returns `true` if the owner of the node `me` allows the program of the agent `name`.
fn would_run_here(name: &Name, me: NodeId, gossip: &GossipState) -> bool {
    let Some((spec, summary)) = spec_of(gossip, name).zip(summary_of(gossip, me)) else {
        return false;
    };
    spec.instances().any(|instance| {
        desired_state(gossip, &instance)
            .is_some_and(|desired| is_permitted(desired.spec, &desired.intent, me, summary))
    })
}

/// Returns `true` if the container engine opens all TCP ports of an agent. Apart from bindings, it
/// opens them on loopback, where they do not collide with the listeners for containers and devices.
fn is_published_by_engine(spec: &AgentSpec) -> bool {
    match &spec.runtime {
        Runtime::Project(project) => {
            project.services.values().all(|service| service.network != ServiceNetwork::Host)
        }
        Runtime::Builtin { .. } | Runtime::Program(_) | Runtime::Endpoint { .. } => false,
    }
}

/// Returns `true` for a program that may be about to listen at all addresses of this node.
fn is_starting_program(hosted: &HostedAgent) -> bool {
    matches!(hosted.spec.runtime.kind(), RuntimeKind::Program | RuntimeKind::Project)
        && !is_published_by_engine(&hosted.spec)
        && matches!(hosted.status.phase, AgentPhase::Starting | AgentPhase::Arriving)
}

/// Returns `true` if an agent moves from its node to another by a hand-off. Otherwise it stops
/// first, and then starts there.
///
/// A service without state gets no hand-off to a computer with several nodes. Its port numbers are
/// in use there, by the old instance or by a node that listens on its behalf.
pub(crate) fn moves_by_hand_off(
    name: &Name,
    from: NodeId,
    to: NodeId,
    view: LocalView<'_>,
) -> bool {
    let status = status_of(view.gossip, from, name);
    let Some((desired, status)) = desired_state(view.gossip, name).zip(status) else {
        return false;
    };
    let has_state = desired.spec.hands_over_state();
    match status.phase {
        AgentPhase::Running | AgentPhase::Migrating => {
            has_state || desired.spec.may_overlap() && neighbours(to, view).is_empty()
        }
        // Without a state, a start elsewhere loses nothing.
        AgentPhase::Starting => has_state,
        AgentPhase::Arriving
        | AgentPhase::BackingOff
        | AgentPhase::Stopping
        | AgentPhase::Finished
        | AgentPhase::Failed => false,
    }
}

/// Returns the other present nodes on the computer of `me`, which have exactly the same addresses.
/// Different computers may share single addresses, such as those of bridges.
fn neighbours(me: NodeId, view: LocalView<'_>) -> BTreeSet<NodeId> {
    let hosts = |node| hosts_of(summary_of(view.gossip, node));
    let own_hosts: BTreeSet<&str> = hosts(me).collect();
    if own_hosts.is_empty() {
        return BTreeSet::new();
    }
    // Avoids building a set per node, because a cluster with waiting agents runs this for each load
    // sample.
    let is_equal = |node: &NodeId| {
        hosts(*node).all(|host| own_hosts.contains(host))
            && own_hosts.iter().all(|address| hosts(*node).any(|host| host == *address))
    };
    let peers = view.roster.iter().map(|(node, _)| node).filter(|node| *node != me);
    peers.filter(|node| view.membership.is_present(*node) && is_equal(node)).collect()
}

/// Returns `true` if `me` opens the ports that all nodes of its computer share.
pub(crate) fn is_first_on_computer(me: NodeId, view: LocalView<'_>) -> bool {
    neighbours(me, view).first().is_none_or(|neighbour| me < *neighbour)
}

/// Iterates over the addresses of a node's fabric without their ports.
fn hosts_of(summary: Option<&NodeSummary>) -> impl Iterator<Item = &str> {
    let addresses = summary.into_iter().flat_map(|summary| &summary.addresses);
    addresses.filter_map(|address| Some(address.split_once("/tcp/")?.0))
}

/// Returns the stated ports of an agent on loopback of its node.
pub(super) fn loopback_ports(spec: &AgentSpec) -> impl Iterator<Item = (u16, &Port)> {
    spec.ports.iter().filter_map(|port| Some((port.number?, port)))
}

/// Checks the numbers of an agent's ports, and chooses those that the specification leaves open. A
/// port of the specification `old_spec`, which is replaced, keeps its number.
///
/// # Errors
///
/// Returns [`SpecError::PortTaken`] or [`SpecError::HostTaken`] if a number or a host name belongs
/// to a different agent.
pub(super) fn choose_numbers(
    spec: &mut AgentSpec,
    old_spec: Option<&AgentSpec>,
    gossip: &GossipState,
) -> Result<(), SpecError> {
    let published_numbers = check_claims(spec, gossip)?;
    let is_tcp = |port: &Port| port.protocol == PortProtocol::Tcp;
    if !spec.ports.iter().any(|port| port.number.is_some() || is_tcp(port)) {
        return Ok(());
    }
    let mut taken_ports: Vec<(u16, &Port, &Name)> = Vec::new();
    for other_spec in agent_specs(gossip).filter(|other_spec| other_spec.name != spec.name) {
        let owner = &other_spec.name;
        let ports = loopback_ports(other_spec);
        let ports = ports.filter(|(number, _)| !spec.may_share_port(other_spec, *number));
        taken_ports.extend(ports.map(|(number, port)| (number, port, owner)));
    }
    for (wanted_number, port) in loopback_ports(spec) {
        // HTTP ports are reached by name, so agents on different nodes may share a number.
        let clash = taken_ports.iter().find(|(number, other_port, _)| {
            wanted_number == *number && (is_tcp(port) || is_tcp(other_port))
        });
        if let Some((number, _, owner)) = clash {
            return Err(SpecError::PortTaken { number: *number, owner: (*owner).clone() });
        }
    }
    let AgentSpec { name, ports, .. } = spec;
    let mut used_numbers: BTreeSet<u16> = taken_ports.iter().map(|(number, ..)| *number).collect();
    used_numbers.extend(ports.iter().filter_map(|port| port.number));
    used_numbers.extend(published_numbers);
    for port in ports.iter_mut().filter(|port| is_tcp(port) && port.number.is_none()) {
        let old_port =
            old_spec.and_then(|spec| spec.ports.iter().find(|old_port| old_port.name == port.name));
        let old_number = old_port.and_then(Port::tcp_number);
        let mut numbers = old_number.into_iter().chain(numbers_for(name, &port.name));
        let number =
            numbers.find(|number| !used_numbers.contains(number)).ok_or(SpecError::Needs {
                field: "ports.number",
                needs: "a stated value: all numbers from 20000 to 29999 are in use",
            })?;
        used_numbers.insert(number);
        port.number = Some(number);
    }
    Ok(())
}

/// Returns all numbers of the range, starting at a hash of the agent and the port, so that two
/// partitions rarely choose the same number for different agents.
fn numbers_for(agent: &Name, port: &str) -> impl Iterator<Item = u16> + use<> {
    let [low, high, ..] = *blake3::hash(format!("{agent}:{port}").as_bytes()).as_bytes();
    let start = u16::from_le_bytes([low, high]) % AUTO_PORT_COUNT;
    (start..AUTO_PORT_COUNT).chain(0..start).map(|step| FIRST_AUTO_PORT + step)
}
