//! Choice of the paths that this node checks, and of the members that connect to its ports.
//!
//! A path is checked only while the direct probe behind it finds no fault, so that a broken agent
//! is not also blamed on a firewall or a proxy.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use covey_types::{
    address::AddressUse,
    agent::{
        AgentPhase, AgentSpec, Port, PortReach, PortScope, ServiceNetwork,
        probe::{AnswerKind, ProbeState, ProbeStatus, ProbeTarget, is_web_port},
    },
    ids::NodeId,
    network::NetworkId,
};

use super::proxy_labels::DeclaredRoute;
use crate::{
    node::{Node, service_addresses::FIRST_UNPRIVILEGED_PORT},
    records::{ClientPath, PeerState, ProxyRoute, ReverseProxy},
    supervision::{Update, data_record, has_route_worked, sites, summary_of},
};

/// Most members that are asked. The second one rules out a fault of the first.
const MAX_PROBERS: usize = 2;

/// Checks of the paths that lead through this computer.
#[derive(Clone, Debug, Default)]
pub struct PathPlan {
    pub checks: Vec<PathCheck>,
    /// Members that can connect to this computer's ports, the best first. In a cluster of one, that
    /// is this node.
    pub probers: Vec<NodeId>,
}

/// Path to check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PathCheck {
    pub path: ClientPath,
    pub usage: PathUse,
    pub listener: PathListener,
    /// Kind of answer that the route must give; `None` for a port, and for a route that has never
    /// worked.
    pub expected: Option<AnswerKind>,
    /// Path to request instead of the route's, which other members see.
    pub private_path: Option<String>,
}

/// Importance of a path for the clients of its agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PathUse {
    /// Best address, at a virtual IP. It exists only for clients, so every fault is an outage.
    Floating,
    /// Best address otherwise. A fault is an outage if the path has worked before.
    Main,
    /// Address that a failover needs, or a further port at a virtual IP. A fault is a warning.
    Offered,
    /// Address that may be closed on purpose. A fault is a warning if the path has worked before.
    Optional,
}

/// Program that accepts the connections of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PathListener {
    /// The node, which passes no check of a port on to the agent.
    Gateway,
    /// The agent, its container engine, or the user's proxy.
    Agent,
    /// None before a failover. A refusal thus shows that no firewall drops the connection.
    Unopened,
    /// Another program or container, in place of the gateway. It gets no connection.
    Foreign,
}

/// Agent that runs on `host`, with those of its direct probes that find no fault.
struct ServingAgent<'a> {
    spec: &'a AgentSpec,
    host: NodeId,
    probes: Vec<&'a ProbeStatus>,
}

/// Port number that devices may use.
#[derive(Clone, Copy)]
struct OpenPort<'a> {
    number: u16,
    is_web: bool,
    /// `true` if other computers forward this number too.
    is_forwarded: bool,
    /// `None` if only a probe has found the port.
    declared: Option<&'a Port>,
}

impl Node {
    /// Returns the checks for a computer with the addresses `own_ips`; `None` while its own network
    /// is in doubt.
    #[must_use]
    pub fn path_plan(&self, own_ips: &[IpAddr]) -> Option<PathPlan> {
        if self.is_away() {
            return Some(PathPlan::default());
        }

        // Of several networks, the one with the cluster's address is that of the clients.
        let cluster_ip = self.virtual_ip(&AddressUse::Cluster);
        let (own_ip, network) = own_ips
            .iter()
            .filter_map(|ip| self.working_network_of(*ip))
            .min_by_key(|(_, it)| {
                (!cluster_ip.is_some_and(|ip| it.contains(ip)), it.router.is_none())
            })?;

        let mut checks = Vec::new();
        for agent in self.specs().filter_map(|spec| self.serving_agent(spec)) {
            checks.extend(self.port_checks(&agent, own_ip));
            checks.extend(self.domain_checks(&agent, own_ip).unwrap_or_default());
            checks.extend(self.proxy_checks(&agent));
        }
        Some(PathPlan { checks, probers: self.probers_in(network) })
    }

    /// Returns `true` if `ip` is an address of `member` or a virtual one, and this node is in a
    /// position to reach it as a device at home would.
    #[must_use]
    pub fn can_probe(&self, member: NodeId, ip: IpAddr) -> bool {
        let prefix = format!("/ip4/{ip}/");
        let is_known = self.address_plan().configured.values().any(|it| ip == *it)
            || self.addresses_of(member).iter().any(|it| it.starts_with(&prefix));
        is_known && self.working_network_of(ip).is_some()
    }

    fn working_network_of(&self, ip: IpAddr) -> Option<(Ipv4Addr, NetworkId)> {
        let IpAddr::V4(ip) = ip else { return None };
        if !self.has_caught_up() || self.is_away() || self.membership.has_lost_witness(self.now) {
            return None;
        }

        let network = self.networks.iter().find(|network| network.contains(ip))?;
        self.profile.whereabouts.is_home(network).then_some((ip, *network))
    }

    fn probers_in(&self, network: NetworkId) -> Vec<NodeId> {
        if self.members().count() == 1 {
            return vec![self.me];
        }

        let mut probers: Vec<NodeId> = self
            .members()
            .filter(|(node, _, state)| *node != self.me && *state == PeerState::Alive)
            .map(|(node, ..)| node)
            .filter(|node| {
                summary_of(&self.gossip, *node).is_some_and(|it| it.networks.contains(&network))
            })
            .collect();
        probers.sort_by_key(|node| self.local_view().is_portable(*node));
        probers.truncate(MAX_PROBERS);
        probers
    }

    fn serving_agent<'a>(&'a self, spec: &'a AgentSpec) -> Option<ServingAgent<'a>> {
        let (host, status) = spec
            .instances()
            .filter_map(|name| self.supervision.host_of(&name, self.local_view()))
            .filter(|(node, _)| self.membership.state(*node) == PeerState::Alive)
            .filter(|(_, status)| status.phase == AgentPhase::Running && !status.probes.is_empty())
            .max_by_key(|(node, _)| *node == self.me)?;

        // During a trial, a connection could pass for a client of the new version.
        let update = Update::of(&self.gossip, &spec.name);
        if update.is_some_and(|update| update.failure().is_none() && !update.pending().is_empty()) {
            return None;
        }

        let probes = status
            .probes
            .iter()
            .filter(|probe| matches!(probe.state, ProbeState::Up | ProbeState::NotChecked))
            .collect();
        Some(ServingAgent { spec, host, probes })
    }

    /// Plans a connection to each port at which this computer offers an agent to devices.
    fn port_checks(&self, agent: &ServingAgent<'_>, own_ip: Ipv4Addr) -> Vec<PathCheck> {
        let spec = agent.spec;
        let has_site = self.working_domain().is_some()
            && self.supervision.entrance().sites.contains_key(&spec.name);
        let has_name = has_site || agent.declared_routes().next().is_some();

        let mut checks = Vec::new();
        for (index, port) in agent.open_ports().into_iter().enumerate() {
            let Some(listener) = self.listener_at(agent, port) else {
                continue;
            };

            // People who open an app by its name may well keep its ports closed.
            let (ip, usage) = match self.address_of_port(agent, port, own_ip) {
                (ip, _) if has_name => (ip, PathUse::Optional),
                (ip, PathUse::Floating) if index > 0 => (ip, PathUse::Offered),
                (ip, PathUse::Main) if index > 0 => (ip, PathUse::Optional),
                best => best,
            };
            let path = agent.path((ip, port.number).into(), None);
            let check = PathCheck { path, usage, listener, expected: None, private_path: None };
            checks.extend(self.forwarding_check(agent, port, &check));
            checks.push(check);
        }
        checks
    }

    /// Plans the check that the gateway relays a web port. The check `open` ends at its listener.
    fn forwarding_check(
        &self,
        agent: &ServingAgent<'_>,
        port: OpenPort<'_>,
        open: &PathCheck,
    ) -> Option<PathCheck> {
        let declared = port.declared.filter(|_| port.is_web && agent.host != self.me)?;
        let probe = agent
            .probe_of(declared)
            .filter(|probe| probe.state == ProbeState::Up)?;

        // At other ports, the host takes every connection for a client.
        let is_harmless = declared.protocol.is_http() || is_web_port(port.number);
        let is_blocked = self
            .path_report(self.me)
            .is_some_and(|report| report.faults.iter().any(|fault| fault.path == open.path));
        if !is_harmless || is_blocked {
            return None;
        }

        // Requests add to the direct probes, so only one computer sends them. Servers that count
        // refusals get none, nor do those that declare long requests.
        let may_request = open.usage == PathUse::Floating
            && port.is_forwarded
            && probe.expected != Some(AnswerKind::Refusal)
            && declared.health.timeout_ms.is_none();
        let private_path = agent.request_of(probe).filter(|_| may_request);
        let route = ProxyRoute {
            proxy: ReverseProxy::Gateway,
            is_https: false,
            host: format!("localhost:{}", port.number),
            path: private_path
                .as_deref()
                .map_or("", ProbeStatus::public_path)
                .to_owned(),
        };

        // A service in its computer's network may listen only on loopback, which is not forwarded.
        let must_work = agent.spec.host_network_number(declared).is_none()
            || has_route_worked(&self.gossip, agent.spec, &route);
        Some(PathCheck {
            path: agent.path(open.path.address, Some(route)),
            expected: must_work.then_some(AnswerKind::Listener),
            private_path,
            ..*open
        })
    }

    /// Returns `None` if this computer does not offer the port, or a connection could do harm.
    fn listener_at(&self, agent: &ServingAgent<'_>, port: OpenPort<'_>) -> Option<PathListener> {
        let entrance = self.supervision.entrance();
        let name = &agent.spec.name;
        let is_host = agent.host == self.me;
        // Servers of other protocols count silent connections, and some ban their source.
        if is_host && !port.is_web {
            return None;
        }
        // Without root, the gateway lacks such a port, and this computer's SSH server may have it.
        if !is_host && port.number < FIRST_UNPRIVILEGED_PORT {
            return None;
        }

        let is_gateway = entrance.lan_published.get(&port.number) == Some(name)
            || entrance.lan_tcp.get(&port.number) == Some(name)
            || (port.number == Port::LAN && entrance.web.contains(name));
        if is_gateway {
            Some(PathListener::Gateway)
        } else {
            is_host.then_some(PathListener::Agent)
        }
    }

    /// Returns the address at which clients use a port of this computer, and its importance.
    fn address_of_port(
        &self,
        agent: &ServingAgent<'_>,
        port: OpenPort<'_>,
        own_ip: Ipv4Addr,
    ) -> (Ipv4Addr, PathUse) {
        let spec = agent.spec;
        let is_host = agent.host == self.me;

        match self.virtual_ip(&AddressUse::Stack(spec.name.clone())) {
            Some(ip) if self.holds_ip(ip) => return (ip, PathUse::Floating),
            Some(_) => return (own_ip, PathUse::Optional),
            None => {}
        }
        if port.is_forwarded && self.virtual_ip(&AddressUse::Cluster).is_some() {
            return self
                .cluster_address_here(own_ip)
                .unwrap_or((own_ip, PathUse::Optional));
        }

        let has_data =
            !spec.keeps_state() || data_record(&self.gossip, self.me, &spec.name).is_some();
        let usage = if is_host && spec.replica_count() == 1 {
            PathUse::Main
        } else if is_host || (port.is_web && has_data && !spec.is_pinned()) {
            PathUse::Offered
        } else {
            PathUse::Optional
        };
        (own_ip, usage)
    }

    /// Returns the cluster's address on its holder, and `own_ip` on a computer that can take it over.
    fn cluster_address_here(&self, own_ip: Ipv4Addr) -> Option<(Ipv4Addr, PathUse)> {
        let ip = self.virtual_ip(&AddressUse::Cluster)?;
        if self.holds_ip(ip) {
            return Some((ip, PathUse::Floating));
        }
        self.can_hold_cluster_address(ip)
            .then_some((own_ip, PathUse::Offered))
    }

    fn holds_ip(&self, ip: Ipv4Addr) -> bool {
        self.address_record(self.me).is_some_and(|record| record.holds(ip))
    }

    /// Plans a connection to port 443 and, on the holder of the address, a request for the site.
    fn domain_checks(&self, agent: &ServingAgent<'_>, own_ip: Ipv4Addr) -> Option<Vec<PathCheck>> {
        let spec = agent.spec;
        self.working_domain()?;
        let site = self.supervision.entrance().sites.get(&spec.name)?;
        let port = sites::web_port(spec, self.service_access(&spec.name).port, &self.gossip)?;
        let probe = agent.probe_of(port)?;

        let (ip, usage) = self.cluster_address_here(own_ip)?;
        let check = |route: Option<ProxyRoute>, listener| PathCheck {
            expected: route.as_ref().and_then(|route| self.expected_at(route, spec, probe)),
            path: agent.path((ip, Port::WEB_HTTPS).into(), route),
            usage,
            listener,
            private_path: agent.request_of(probe),
        };
        if usage != PathUse::Floating {
            return Some(vec![check(None, PathListener::Unopened)]);
        }

        let mut checks = vec![check(None, PathListener::Gateway)];
        if let Some(path) = agent.request_of(probe) {
            let route = ProxyRoute {
                proxy: ReverseProxy::Domain,
                is_https: true,
                host: site.host.clone(),
                path: ProbeStatus::public_path(&path).to_owned(),
            };
            checks.push(check(Some(route), PathListener::Gateway));
        }
        Some(checks)
    }

    /// Plans a request for each service of a stack whose reverse proxy belongs on this computer.
    fn proxy_checks(&self, agent: &ServingAgent<'_>) -> Vec<PathCheck> {
        let mut checks = Vec::new();
        for (service, declared) in agent.declared_routes() {
            let mut probes = agent.probes.iter().filter(|probe| probe.target.name == service);
            let Some((probe, path)) =
                probes.find_map(|probe| Some((*probe, agent.request_of(probe)?)))
            else {
                continue;
            };

            let (node, proxy, address) = self.proxy_for(&declared, agent.host);
            if node != self.me {
                continue;
            }

            let (path, private_path) = match declared.prefix {
                Some(prefix) if !path.starts_with(prefix) => (prefix, None),
                _ => (ProbeStatus::public_path(&path), Some(path)),
            };
            let route = ProxyRoute {
                proxy,
                is_https: declared.is_https,
                host: declared.host.to_owned(),
                path: path.to_owned(),
            };
            let expected = self.expected_at(&route, agent.spec, probe);
            let path = agent.path(address, Some(route));
            checks.push(PathCheck {
                path,
                usage: PathUse::Main,
                listener: PathListener::Agent,
                expected,
                private_path,
            });
        }
        checks
    }

    /// Returns the standard for a route. It may answer 404 only if the service behind it does.
    fn expected_at(
        &self,
        route: &ProxyRoute,
        spec: &AgentSpec,
        probe: &ProbeStatus,
    ) -> Option<AnswerKind> {
        let missing_page = probe.expected.filter(|kind| *kind == AnswerKind::NoPage);
        has_route_worked(&self.gossip, spec, route)
            .then_some(missing_page.unwrap_or(AnswerKind::Page))
    }

    /// Locates the proxy of a service that runs on `host`. A stopped or unknown proxy is expected there.
    fn proxy_for(
        &self,
        route: &DeclaredRoute<'_>,
        host: NodeId,
    ) -> (NodeId, ReverseProxy, SocketAddr) {
        let proxies = self.specs().filter_map(|spec| {
            let service = spec
                .compose_project()?
                .services
                .values()
                .find(|it| route.is_read_by(it))?;
            let node = self
                .supervision
                .host_of(&spec.name, self.local_view())
                .map(|(node, _)| node);
            Some((node, &spec.name, service))
        });

        match proxies.max_by_key(|(node, ..)| (*node == Some(host), node.is_some())) {
            Some((node, name, service)) => (
                node.unwrap_or(host),
                ReverseProxy::Stack(name.clone()),
                route.address(Some(service)),
            ),
            None => (host, ReverseProxy::Other, route.address(None)),
        }
    }
}

impl ServingAgent<'_> {
    fn path(&self, address: SocketAddr, route: Option<ProxyRoute>) -> ClientPath {
        ClientPath { agent: self.spec.name.clone(), address, route }
    }

    /// Returns the path that `probe` requests; `None` if it sends no request, or if this node may not
    /// read that path.
    fn request_of(&self, probe: &ProbeStatus) -> Option<String> {
        match probe.path.as_deref()? {
            "/" => Some("/".to_owned()),
            _ if self.spec.redacted => None,
            _ => Some(
                self.spec
                    .probe_plans(&self.spec.probes)
                    .remove(&probe.target.name)?
                    .path,
            ),
        }
    }

    fn probe_of(&self, port: &Port) -> Option<&ProbeStatus> {
        let target = ProbeTarget::of_port(self.spec, port);
        self.probes.iter().copied().find(|probe| probe.target == target)
    }

    fn declared_routes(&self) -> impl Iterator<Item = (&str, DeclaredRoute<'_>)> {
        let services = self.spec.compose_project().into_iter().flat_map(|it| &it.services);
        services.filter_map(|(name, service)| Some((name.as_str(), DeclaredRoute::of(service)?)))
    }

    /// Returns the ports that are meant for the whole network, the web ports first.
    fn open_ports(&self) -> Vec<OpenPort<'_>> {
        let mut ports = Vec::new();
        for port in self.spec.ports.iter().filter(|port| port.reach == PortReach::Lan) {
            let Some(probe) = self.probe_of(port) else { continue };
            let is_shared = self.spec.port_scope(port) == PortScope::Members;
            if !is_shared && self.spec.host_network_number(port).is_none() {
                continue;
            }

            let fixed = port
                .published_number()
                .or(port.tcp_number())
                .or_else(|| self.spec.host_network_number(port));
            ports.push(OpenPort {
                number: fixed.unwrap_or(Port::LAN),
                is_web: probe.expected > Some(AnswerKind::Listener)
                    || fixed == Some(Port::WEB_HTTPS),
                is_forwarded: is_shared
                    && fixed.is_some_and(|number| number >= FIRST_UNPRIVILEGED_PORT),
                declared: Some(port),
            });
        }

        // A service in the computer's own network publishes nothing, so only its probes show its ports.
        for probe in self
            .probes
            .iter()
            .filter(|probe| probe.expected == Some(AnswerKind::Page))
        {
            let service = self
                .spec
                .compose_project()
                .and_then(|it| it.services.get(&probe.target.name));
            if service.is_some_and(|it| it.network == ServiceNetwork::Host)
                && let Some(number) = probe.target.port
                && ports.iter().all(|port| port.number != number)
            {
                ports.push(OpenPort { number, is_web: true, is_forwarded: false, declared: None });
            }
        }

        ports.sort_by_key(|port| !port.is_web);
        ports
    }
}
