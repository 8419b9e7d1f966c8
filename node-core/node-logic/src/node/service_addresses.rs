//! The best address of each service, and an admin's choices for its name under the domain.
//!
//! A name under the domain is best, then a stack's own address, then a fixed port at the cluster's
//! address. An address counts only while a computer holds it and this one is at home, and a
//! name only once this computer has resolved it.

use std::{net::Ipv4Addr, sync::Arc};

use covey_types::{
    address::AddressUse,
    agent::{AgentSpec, Port, PortReach, PortScope},
    event::EventKind,
    ids::{Name, NodeId},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    node::Node,
    outbox::{CommandError, Entrance},
    records::{ServiceAccess, ServiceAccessRecord, SharedKey, SharedValue},
    supervision::{sites, status_of, stored_agent},
};

/// Lowest port that a node without root can open.
pub(super) const FIRST_UNPRIVILEGED_PORT: u16 = 1_024;

/// Address of a service for the devices of the home network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ServiceAddressView {
    pub name: Name,
    /// Best address: a URL, or `HOST:PORT` for other protocols. Empty if the service has none.
    pub url: String,
    /// Published port to which `NAME.DOMAIN` leads, if it has a number.
    pub port: Option<u16>,
    /// Ports that an admin may choose.
    pub ports: Vec<u16>,
    /// `true` if `NAME.DOMAIN` admits clients from the internet.
    pub is_on_internet: bool,
    /// Reason why the name or a choice is not in effect, as a sentence.
    pub note: Option<String>,
    /// Command line that helps with the note.
    pub command: Option<String>,
}

/// Reason why a choice for a service is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ServiceAccessError {
    /// No port is open to the home network.
    #[error(
        "{0} has no port that Covey can forward for your network; start it with `--lan`, or list \
         the port under `ports:` in its compose file, without an IP address"
    )]
    Closed(Name),
    /// The port is unknown, or none was chosen and none looks like a web port.
    #[error("choose the web port of {name} with `--port`; it has {ports:?}")]
    Port { name: Name, ports: Vec<u16> },
    /// The agent's name makes no host name.
    #[error("the name {0} is taken or not valid under a domain; rename the service")]
    Label(Name),
    /// The port serves models or tools.
    #[error("{0} serves language models or MCP tools, which are never opened to the internet")]
    NotForInternet(Name),
}

impl Node {
    /// Returns the services that devices can open; none while the cluster has no virtual address.
    #[must_use]
    pub fn service_addresses(&self) -> Vec<ServiceAddressView> {
        if self.address_plan().configured.is_empty() {
            return Vec::new();
        }

        self.specs()
            .map(|spec| self.service_address(spec))
            .filter(|view| !view.url.is_empty() || !view.ports.is_empty())
            .collect()
    }

    /// Describes the address of one agent.
    #[must_use]
    pub fn service_address(&self, spec: &AgentSpec) -> ServiceAddressView {
        let access = self.service_access(&spec.name);
        let port = sites::web_port(spec, access.port, &self.gossip);
        let url = self.best_address(spec).or_else(|| {
            port.into_iter()
                .chain(&spec.ports)
                .filter(|port| spec.port_scope(port) == PortScope::Members)
                .flat_map(|port| port.addresses(&spec.name))
                .find(|address| address.contains(".local:"))
        });

        let (note, command) = self.service_note(spec, access, port).unzip();
        ServiceAddressView {
            name: spec.name.clone(),
            url: url.unwrap_or_default(),
            port: port.and_then(sites::number_of),
            ports: self.eligible_numbers(spec),
            is_on_internet: port.is_some_and(|port| sites::is_on_internet(access, port)),
            note,
            command: command.flatten(),
        }
    }

    /// Returns an admin's choices for a service.
    #[must_use]
    pub fn service_access(&self, name: &Name) -> ServiceAccess {
        sites::access_of(name, &self.gossip)
    }

    /// Returns the choices for a service after a change. `None` keeps the present choice.
    ///
    /// # Errors
    ///
    /// Fails if the change could have no effect. Closing a service to the internet never fails.
    pub fn changed_service_access(
        &self,
        spec: &AgentSpec,
        internet: Option<bool>,
        chosen: Option<u16>,
    ) -> Result<ServiceAccess, ServiceAccessError> {
        let name = spec.name.clone();
        let mut access = self.service_access(&name);
        access.is_on_internet = internet.unwrap_or(access.is_on_internet);
        if internet != Some(true) && chosen.is_none() {
            return Ok(access);
        }

        if sites::eligible_ports(spec, &self.gossip).is_empty() {
            return Err(ServiceAccessError::Closed(name));
        }
        if sites::label_of(&name, &self.gossip).is_none() {
            return Err(ServiceAccessError::Label(name));
        }
        let wanted = chosen.or(access.port);
        let Some(port) = sites::web_port(spec, wanted, &self.gossip)
            .filter(|port| chosen.is_none() || sites::number_of(port) == chosen)
        else {
            return Err(ServiceAccessError::Port { name, ports: self.eligible_numbers(spec) });
        };

        // A stack's port is always stored. Otherwise a service that is later added to its file,
        // such as a database console, could become the one that the internet reaches.
        if wanted.is_some() || spec.compose_project().is_some() {
            access.port = sites::number_of(port);
        }
        if access.is_on_internet && !sites::is_on_internet(access, port) {
            return Err(ServiceAccessError::NotForInternet(name));
        }
        Ok(access)
    }

    /// Returns `https://covey.DOMAIN`; `None` unless it is served, and resolves on this computer.
    #[must_use]
    pub fn domain_panel_url(&self) -> Option<String> {
        Some(format!("https://{}.{}", Entrance::PANEL_LABEL, self.working_domain()?))
    }

    /// Returns `true` if `node` has reported that it cannot open port 443 at the cluster's address.
    #[must_use]
    pub fn is_web_port_taken(&self, node: NodeId) -> bool {
        self.address_record(node)
            .is_some_and(|record| record.report.is_web_port_taken)
    }

    /// Returns `true` if a certificate for `host` would be valid for `covey.DOMAIN`.
    #[must_use]
    pub fn covers_domain_panel(&self, host: &str) -> bool {
        sites::served_domain(&self.gossip).is_some_and(|domain| {
            Entrance::is_panel_host(host, domain) || host.strip_prefix("*.") == Some(domain)
        })
    }

    /// Returns those of the ports 80 and 443 that an agent needs at the cluster's address.
    #[must_use]
    pub fn web_ports_of(&self, name: &Name) -> Vec<u16> {
        let Some(spec) = self.spec(name) else { return Vec::new() };

        let mut numbers = Port::WEB.to_vec();
        numbers.retain(|number| sites::takes_web_port(spec, *number, &self.gossip));
        numbers
    }

    /// Executes [`Command::SetServiceAccess`](crate::Command::SetServiceAccess).
    pub(super) fn set_service_access(
        &mut self,
        actor: NodeId,
        name: Name,
        access: ServiceAccess,
    ) -> Result<(), CommandError> {
        let Some((_, intent)) = stored_agent(&self.gossip, &name) else {
            return Err(CommandError::NoAgent { name });
        };

        let record = Arc::new(ServiceAccessRecord { set: intent.data_set, access });

        let old = self.service_access(&name);
        if access.is_on_internet && access != old {
            self.out
                .event_by(actor, EventKind::InternetOpened { name: name.clone() });
        } else if old.is_on_internet && !access.is_on_internet {
            self.out
                .event_by(actor, EventKind::InternetClosed { name: name.clone() });
        }

        self.out
            .write_shared(SharedKey::ServiceAccess(name), SharedValue::ServiceAccess(record));
        Ok(())
    }

    /// Returns the best address of an agent that depends on no single computer.
    pub(super) fn best_address(&self, spec: &AgentSpec) -> Option<String> {
        let has_ports = !spec.ports.is_empty() || spec.compose_project().is_some();
        if !has_ports || self.is_away() || self.address_plan().configured.is_empty() {
            return None;
        }
        if let Some(domain) = self.working_domain()
            && let Some(site) = sites::site_of(spec, domain, &self.gossip)
        {
            return Some(format!("https://{}", site.host));
        }

        let web_port = sites::web_port(spec, self.service_access(&spec.name).port, &self.gossip);
        if let Some(ip) = self.held_ip(&AddressUse::Stack(spec.name.clone())) {
            return Some(own_address(spec, ip, web_port));
        }

        // An IP address names no agent, so only a fixed port leads to one.
        let ip = self.held_ip(&AddressUse::Cluster)?;
        let holder = self.address_holder(&AddressUse::Cluster)?;
        let is_beside_ip = status_of(&self.gossip, holder, &spec.name).is_some();
        let fixed_number = |port: &Port| {
            // No computer forwards such a port, so the service has to listen at the address itself.
            if spec.port_scope(port) != PortScope::Members {
                return spec.host_network_number(port).filter(|_| is_beside_ip);
            }

            let number = port
                .published_number()
                .or(port.tcp_number())
                .or_else(|| spec.host_network_number(port))?;
            (port.reach == PortReach::Lan && number >= FIRST_UNPRIVILEGED_PORT).then_some(number)
        };
        match web_port {
            Some(port) => Some(web_url(ip, fixed_number(port)?)),
            None => spec.ports.iter().find_map(|port| {
                let number = fixed_number(port)?;
                Some(if port.protocol.is_http() {
                    web_url(ip, number)
                } else {
                    format!("{ip}:{number}")
                })
            }),
        }
    }

    fn held_ip(&self, usage: &AddressUse) -> Option<Ipv4Addr> {
        self.virtual_ip(usage)
            .filter(|_| self.address_holder(usage).is_some())
    }

    /// Returns the domain, if the holder of the cluster's address serves it and its names resolve.
    pub(super) fn working_domain(&self) -> Option<&str> {
        let holder = self.address_holder(&AddressUse::Cluster)?;
        if self.is_web_port_taken(holder) || !self.has_domain_certificate(holder) {
            return None;
        }

        let record = self.domain_record()?;
        record.fault.is_none().then_some(record.domain.as_str())
    }

    fn eligible_numbers(&self, spec: &AgentSpec) -> Vec<u16> {
        let ports = sites::eligible_ports(spec, &self.gossip);
        ports.into_iter().filter_map(sites::number_of).collect()
    }

    /// Explains why the name of a service, which leads to `port`, is not what `access` asks for.
    /// Returns the sentences, and a command line if one helps.
    fn service_note(
        &self,
        spec: &AgentSpec,
        access: ServiceAccess,
        port: Option<&Port>,
    ) -> Option<(String, Option<String>)> {
        let name = &spec.name;
        let command = Some(format!("covey address service {name} --port NUMBER"));

        if let Some(note) = self.path_note(name) {
            return Some((note, None));
        }
        if let Some(chosen) = access.port
            && port.and_then(sites::number_of) != access.port
        {
            let effect = if access.is_on_internet {
                " to open it to the internet again"
            } else {
                ""
            };
            return Some((format!("Its port {chosen} is gone. Choose another{effect}."), command));
        }
        if sites::served_domain(&self.gossip).is_none() {
            let text = "Your choice takes effect once you have set a domain.";
            return access.is_on_internet.then(|| (text.to_owned(), None));
        }
        if sites::label_of(name, &self.gossip).is_none() {
            let text = "Its name is taken or not valid under your domain. Rename it.";
            return Some((text.to_owned(), None));
        }
        if port.is_none() && !self.eligible_numbers(spec).is_empty() {
            return Some(("If it is a web service, choose its port.".to_owned(), command));
        }

        let holder = self.address_holder(&AddressUse::Cluster)?;
        let (text, command) = if self.is_web_port_taken(holder) {
            ("Its name needs port 443. Free it on the address's holder.", "covey doctor")
        } else if !self.is_away() && self.domain_record().is_none_or(|it| it.fault.is_some()) {
            ("Its name appears once Covey finds the DNS record.", "covey address check")
        } else {
            return None;
        };
        port.map(|_| (text.to_owned(), Some(command.to_owned())))
    }
}

/// Returns the address of a stack at its own `ip`.
fn own_address(spec: &AgentSpec, ip: Ipv4Addr, web_port: Option<&Port>) -> String {
    let on_host_network = || spec.host_network_number(Port::first_http(&spec.ports)?);
    if let Some(number) = web_port.and_then(sites::number_of).or_else(on_host_network) {
        return web_url(ip, number);
    }

    // A binding at `ip` itself is no port of the agent, because the gateway cannot forward it.
    let first = spec
        .bindings()
        .filter(|binding| {
            binding
                .address
                .is_none_or(|bound| bound.is_unspecified() || bound == ip)
        })
        .filter_map(|binding| Some((binding.number?, binding.target)))
        .min_by_key(|(_, target)| *target != Port::WEB_HTTP);
    match first {
        Some((number, Port::WEB_HTTP)) => web_url(ip, number),
        Some((number, _)) => format!("{ip}:{number}"),
        None => ip.to_string(),
    }
}

fn web_url(ip: Ipv4Addr, number: u16) -> String {
    if number == Port::WEB_HTTP {
        format!("http://{ip}")
    } else {
        format!("http://{ip}:{number}")
    }
}
