//! Chooses the TCP port numbers of agents, and decides at which of them this node listens.
//!
//! Clients know an agent by the port number alone, so a number belongs to a single agent of the
//! cluster. The program listens at the number on its node; every other node listens there on its
//! behalf. Nodes on the same computer (*neighbours*) share the port numbers, so a listener of one
//! node would keep the program on another node from listening.
//!
//! Listening on an agent's behalf has a risk: local clients that expect a local server at that port
//! would reach the agent instead. A node that accepts no programs from other users therefore
//! listens for their agents only if its user asks for that, with the label `tcp-NUMBER`.
//!
//! On the computer that runs a stack, the container engine listens at the ports that the stack
//! publishes (its *bindings*), so the node leaves those numbers alone. The other nodes forward
//! them as plain TCP, even if they speak HTTP, so that a move changes nothing for the clients. They
//! forward only what the engine opens to the network: see [`PortScope`].

mod entrance;
pub(crate) mod sites;

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{
        AgentPhase, AgentSpec, BindingProtocol, Port, PortProtocol, PortScope, ProgramPolicy,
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
/// Prefix of the labels by which a node asks for a port, as in `tcp-5432`.
const LABEL_PREFIX: &str = "tcp-";

/// Properties of this node that decide for which agents it listens on loopback.
#[derive(Debug, Default, PartialEq, Eq)]
struct ListenerConsent {
    /// `false` if this node has the observer role, which may not connect to agents.
    may_call: bool,
    is_portable: bool,
    programs: ProgramPolicy,
    /// Ports that the labels of the node ask for.
    requested: BTreeSet<u16>,
}

impl ListenerConsent {
    fn of(me: NodeId, view: LocalView<'_>) -> Self {
        let Some(summary) = summary_of(view.gossip, me) else {
            return Self::default();
        };
        let requested = summary
            .labels
            .keys()
            .filter_map(|key| key.strip_prefix(LABEL_PREFIX)?.parse::<u16>().ok())
            .collect();

        Self {
            may_call: view.roster.role(me) >= Some(Role::Worker),
            is_portable: summary.portable,
            programs: summary.programs,
            requested,
        }
    }
}

/// Ports at which this node accepts connections on behalf of agents.
#[derive(Debug, Default)]
pub(super) struct TcpPorts {
    /// Agents that have a TCP port, or need an entry in `entrance`. While this set is empty,
    /// `update` opens no port.
    pub(super) specs: BTreeSet<Name>,
    /// Ports open on loopback. Like the next two fields, this is what we last told the I/O layer.
    open: BTreeMap<u16, Name>,
    /// Ports open for the containers of this node, as last published.
    for_containers: BTreeMap<u16, Name>,
    /// Host names and ports by which browsers and other devices reach agents.
    pub(super) entrance: Entrance,
    /// Consent at the last update.
    consent: ListenerConsent,
}

/// Ports that this node may forward to other computers.
#[derive(Debug, Default)]
struct RemotePorts {
    /// Ports for the programs of this computer.
    open: BTreeMap<u16, Name>,
    /// Ports for its containers, which under Compose reach no port on loopback.
    shared: BTreeMap<u16, Name>,
}

impl TcpPorts {
    /// Records a specification, or its removal.
    pub(super) fn record_spec(&mut self, name: &Name, spec: Option<&AgentSpec>) {
        if spec.is_some_and(concerns_gateway) {
            self.specs.insert(name.clone());
        } else {
            self.specs.remove(name);
        }
    }

    /// Returns `true` if the role, the policy or the labels of this node call for an update.
    pub(super) fn is_outdated(&self, me: NodeId, view: LocalView<'_>) -> bool {
        !self.specs.is_empty() && self.consent != ListenerConsent::of(me, view)
    }

    /// Closes our listeners at the ports of an agent that is about to start on this node, so that
    /// its program can bind them.
    pub(super) fn close(&mut self, spec: &AgentSpec, out: &mut Outbox) {
        self.close_bindings(spec, out);

        let is_used = |number: u16| loopback_ports(spec).any(|(used, _)| used == number);
        if remove_ports(&mut self.open, is_used) {
            out.effect(Effect::Listen(self.open.clone()));
        }

        if is_published_by_engine(spec) {
            return;
        }

        // Unlike the engine, a program may listen at all addresses of this computer.
        if remove_ports(&mut self.for_containers, is_used) {
            out.effect(Effect::ListenForContainers(self.for_containers.clone()));
        }
        if remove_ports(&mut self.entrance.lan_tcp, is_used) {
            out.effect(Effect::Serve(Box::new(self.entrance.clone())));
        }
    }

    /// Closes all listeners at the numbers that the engine is about to publish.
    fn close_bindings(&mut self, spec: &AgentSpec, out: &mut Outbox) {
        let is_bound = |number: u16| spec.binds(number);

        if remove_ports(&mut self.open, is_bound) {
            out.effect(Effect::Listen(self.open.clone()));
        }
        if remove_ports(&mut self.for_containers, is_bound) {
            out.effect(Effect::ListenForContainers(self.for_containers.clone()));
        }

        let mut entrance_changed = remove_ports(&mut self.entrance.published, is_bound);
        entrance_changed |= remove_ports(&mut self.entrance.lan_published, is_bound);
        entrance_changed |= remove_ports(&mut self.entrance.lan_tcp, is_bound);
        if entrance_changed {
            out.effect(Effect::Serve(Box::new(self.entrance.clone())));
        }
    }

    /// Opens the ports of all agents that should run, except those in use by agents of this
    /// computer.
    pub(super) fn update(
        &mut self,
        me: NodeId,
        hosted: &BTreeMap<Name, HostedAgent>,
        reporters: &ReportingNodes,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let is_closed = self.for_containers.is_empty() && self.entrance == Entrance::default();
        if self.specs.is_empty() && is_closed {
            return;
        }

        let neighbours = neighbours(me, view);
        let local_ports = ports_in_use(hosted);
        let site = NodeSite { me, neighbours: &neighbours, local_ports: &local_ports };
        let RemotePorts { mut open, shared } = self.ports_of_remote_agents(site, reporters, view);
        let for_containers = ports_for_containers(shared, hosted);

        // A listener on loopback displaces any local server, so it needs the consent of this node.
        self.consent = ListenerConsent::of(me, view);
        let ListenerConsent { may_call, requested, .. } = &self.consent;
        open.retain(|number, name| {
            *may_call && (requested.contains(number) || would_run_here(name, me, view.gossip))
        });

        if open != self.open {
            self.open.clone_from(&open);
            out.effect(Effect::Listen(open));
        }
        if for_containers != self.for_containers {
            self.for_containers.clone_from(&for_containers);
            out.effect(Effect::ListenForContainers(for_containers));
        }
        self.update_entrance(site, hosted, reporters, view, out);
    }

    /// Returns the ports of the agents that should run and have no instance on this computer.
    fn ports_of_remote_agents(
        &self,
        site: NodeSite<'_>,
        reporters: &ReportingNodes,
        view: LocalView<'_>,
    ) -> RemotePorts {
        let mut ports = RemotePorts::default();

        // The two sides of a partition may have given the same number to different agents. Later
        // inserts overwrite earlier ones, so going in reverse lets the first name win everywhere.
        for name in self.specs.iter().rev() {
            let Some(spec) = spec_of(view.gossip, name) else {
                continue;
            };
            if !should_any_instance_run(spec, view.gossip) {
                continue;
            }

            let is_remote =
                spec.instances()
                    .all(|instance| match reporters.host_of(&instance, view) {
                        Some((node, _)) => !site.neighbours.contains(&node),
                        // An instance that has no node yet may start on a neighbour at any moment.
                        None => site.neighbours.is_empty(),
                    });
            if !is_remote {
                continue;
            }

            for port in spec.ports.iter().filter(|port| spec.is_forwarded_by(port, site.me)) {
                if let Some(number) = forwarded_number(spec, port)
                    && !site.local_ports.contains(&number)
                {
                    ports.open.insert(number, spec.name.clone());
                    ports
                        .shared
                        .extend(shared_number(spec, port).zip(Some(spec.name.clone())));
                }
            }
        }

        ports
    }
}

/// Returns the number at which nodes forward the bytes of a port's clients: that of a TCP port, or
/// of an HTTP port that a stack opens on its own computer.
fn forwarded_number(spec: &AgentSpec, port: &Port) -> Option<u16> {
    if port.protocol == PortProtocol::Http && spec.compose_project().is_some() {
        let bound = port.published_number().filter(|number| spec.binds(*number));
        return bound.or_else(|| spec.host_network_number(port));
    }
    port.tcp_number()
}

/// Like [`forwarded_number`], for a port that exists on every member.
fn shared_number(spec: &AgentSpec, port: &Port) -> Option<u16> {
    forwarded_number(spec, port).filter(|_| spec.port_scope(port) == PortScope::Members)
}

/// Returns `true` if an agent may need a listener, or an entry in the [`Entrance`].
fn concerns_gateway(spec: &AgentSpec) -> bool {
    let is_stack = spec.compose_project().is_some();
    let has_entry =
        |port: &Port| is_stack || has_further_address(port) || port.tcp_number().is_some();
    spec.ports.iter().any(has_entry) || Port::WEB.iter().any(|number| spec.binds(*number))
}

/// Removes the ports whose numbers are taken. Returns `true` if there were any.
fn remove_ports(ports: &mut BTreeMap<u16, Name>, is_taken: impl Fn(u16) -> bool) -> bool {
    let old_count = ports.len();
    ports.retain(|number, _| !is_taken(*number));
    ports.len() < old_count
}

/// Returns the numbers at which the agents of this node listen, directly or through the engine.
fn ports_in_use(hosted: &BTreeMap<Name, HostedAgent>) -> BTreeSet<u16> {
    let mut numbers = BTreeSet::new();
    for agent in hosted.values() {
        numbers.extend(loopback_ports(&agent.spec).map(|(number, _)| number));
        for binding in agent.spec.bindings() {
            if binding.protocol == BindingProtocol::Tcp {
                numbers.extend(binding.pairs().filter_map(|(number, _)| number));
            }
        }
    }

    numbers
}

/// Returns the ports through which the containers of this node reach remote and hosted agents.
fn ports_for_containers(
    remote_ports: BTreeMap<u16, Name>,
    hosted: &BTreeMap<Name, HostedAgent>,
) -> BTreeMap<u16, Name> {
    let mut ports = remote_ports;
    for agent in hosted.values().filter(|agent| !is_starting_program(agent)) {
        let spec = &agent.spec;
        for number in spec.ports.iter().filter_map(|port| shared_number(spec, port)) {
            ports.insert(number, spec.name.clone());
        }
    }

    // Containers reach a binding by themselves, unless it is on loopback.
    for binding in hosted.values().flat_map(|agent| agent.spec.bindings()) {
        if binding.address.is_none_or(|ip| !ip.is_loopback()) {
            ports.retain(|number, _| !binding.takes(*number));
        }
    }
    for number in hosted.values().flat_map(|agent| agent.spec.host_network_numbers()) {
        ports.remove(&number);
    }

    ports
}

fn should_any_instance_run(spec: &AgentSpec, gossip: &GossipState) -> bool {
    spec.instances()
        .any(|name| desired_state(gossip, &name).is_some_and(|desired| desired.intent.run))
}

/// Returns `true` if the owner of the node `me` allows the program of the agent `name`.
fn would_run_here(name: &Name, me: NodeId, gossip: &GossipState) -> bool {
    let Some(spec) = spec_of(gossip, name) else {
        return false;
    };
    let Some(summary) = summary_of(gossip, me) else {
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
        Runtime::Project(project) => project
            .services
            .values()
            .all(|service| service.network != ServiceNetwork::Host),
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
    let Some(status) = status_of(view.gossip, from, name) else {
        return false;
    };
    let Some(desired) = desired_state(view.gossip, name) else {
        return false;
    };

    let has_state = desired.spec.hands_over_state();
    match status.phase {
        AgentPhase::Running | AgentPhase::Migrating => {
            has_state || (desired.spec.may_overlap() && neighbours(to, view).is_empty())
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
    let own_hosts: BTreeSet<&str> = hosts_of(summary_of(view.gossip, me)).collect();
    if own_hosts.is_empty() {
        return BTreeSet::new();
    }

    let mut neighbours = BTreeSet::new();
    for (node, _) in view.roster.iter() {
        if node == me || !view.membership.is_present(node) {
            continue;
        }

        // The comparison builds no set per node, because a cluster with waiting agents runs it for
        // each load sample.
        let summary = summary_of(view.gossip, node);
        let has_same_hosts = hosts_of(summary).all(|host| own_hosts.contains(host))
            && own_hosts.iter().all(|own| hosts_of(summary).any(|host| host == *own));
        if has_same_hosts {
            neighbours.insert(node);
        }
    }

    neighbours
}

/// Returns `true` if `me` opens the ports that all nodes of its computer share.
pub(crate) fn is_first_on_computer(me: NodeId, view: LocalView<'_>) -> bool {
    neighbours(me, view).first().is_none_or(|neighbour| me < *neighbour)
}

/// Iterates over the addresses at which members reach a node, without their ports.
fn hosts_of(summary: Option<&NodeSummary>) -> impl Iterator<Item = &str> {
    let addresses = summary.into_iter().flat_map(|summary| &summary.addresses);
    addresses.filter_map(|address| Some(address.split_once("/tcp/")?.0))
}

/// Returns the ports that have a fixed number, at which the agent listens on its node's loopback.
pub(super) fn loopback_ports(spec: &AgentSpec) -> impl Iterator<Item = (u16, &Port)> {
    spec.ports.iter().filter_map(|port| Some((port.number?, port)))
}

/// Checks the numbers of an agent's ports, and chooses those that the specification leaves open. If
/// `spec` replaces `old_spec`, existing ports keep their numbers.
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
    sites::check_hosts(spec, gossip)?;
    let published_numbers = check_claims(spec, gossip)?;
    if !spec.ports.iter().any(|port| port.number.is_some() || is_tcp(port)) {
        return Ok(());
    }

    let taken_ports = ports_of_other_agents(spec, gossip);
    for (number, port) in loopback_ports(spec) {
        for taken in &taken_ports {
            // HTTP ports are reached by name, so agents on different nodes may share a number.
            if taken.number == number && (is_tcp(port) || taken.is_tcp) {
                return Err(SpecError::PortTaken { number, owner: taken.owner.clone() });
            }
        }
    }

    let mut used_numbers: BTreeSet<u16> = taken_ports.iter().map(|taken| taken.number).collect();
    used_numbers.extend(spec.ports.iter().filter_map(|port| port.number));
    used_numbers.extend(published_numbers);

    for port in spec
        .ports
        .iter_mut()
        .filter(|port| is_tcp(port) && port.number.is_none())
    {
        let old_number = old_spec
            .and_then(|old| old.ports.iter().find(|old_port| old_port.name == port.name))
            .and_then(Port::tcp_number);
        let mut candidates = old_number.into_iter().chain(numbers_for(&spec.name, &port.name));
        let Some(number) = candidates.find(|number| !used_numbers.contains(number)) else {
            return Err(SpecError::Needs {
                field: "ports.number",
                needs: "a port number, because all ports from 20000 to 29999 are in use",
            });
        };

        used_numbers.insert(number);
        port.number = Some(number);
    }

    Ok(())
}

/// Port number that another agent uses.
struct TakenPort<'a> {
    number: u16,
    is_tcp: bool,
    owner: &'a Name,
}

/// Returns the loopback ports of the other agents, except the ports that `spec` may share.
fn ports_of_other_agents<'a>(spec: &AgentSpec, gossip: &'a GossipState) -> Vec<TakenPort<'a>> {
    let mut taken = Vec::new();
    for other in agent_specs(gossip).filter(|other| other.name != spec.name) {
        for (number, port) in loopback_ports(other) {
            if !spec.may_share_port(other, number) {
                taken.push(TakenPort { number, is_tcp: is_tcp(port), owner: &other.name });
            }
        }
    }

    taken
}

fn is_tcp(port: &Port) -> bool {
    port.protocol == PortProtocol::Tcp
}

/// Returns all numbers of the range, starting at a hash of the agent and the port, so that two
/// partitions rarely choose the same number for different agents.
fn numbers_for(agent: &Name, port: &str) -> impl Iterator<Item = u16> + use<> {
    let [low, high, ..] = *blake3::hash(format!("{agent}:{port}").as_bytes()).as_bytes();
    let start = u16::from_le_bytes([low, high]) % AUTO_PORT_COUNT;
    (start..AUTO_PORT_COUNT)
        .chain(0..start)
        .map(|step| FIRST_AUTO_PORT + step)
}
