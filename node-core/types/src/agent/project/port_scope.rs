//! Computers that may serve a port of a stack.
//!
//! A compose file was written for one computer, and its author relies on what the engine leaves
//! closed. The scope is derived from the specification and never stored, so it also holds for the
//! stacks that an earlier version has adopted.

use std::net::Ipv4Addr;

use super::{BindingProtocol, PortBinding, Project, ServiceNetwork};
use crate::{
    agent::{AgentSpec, Port, PortProtocol, PortReach},
    ids::NodeId,
};

/// Computers at which a port of an agent exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PortScope {
    /// Every member, as far as the port's [`PortReach`] goes.
    Members,
    /// The stack's home and the computer that runs it, on loopback: `127.0.0.1:5432:5432`. Such
    /// services often have no password.
    Home,
    /// Only the computer that runs the stack, because no fixed number is published. The engine
    /// ignores `ports` in the computer's own network, and chooses a random number for `5432` alone.
    Host,
}

impl AgentSpec {
    /// Returns the computers at which `port` exists. Models, MCP servers, and numbers that only
    /// `x-covey` publishes were shared on purpose, and so exist on every member.
    #[must_use]
    pub fn port_scope(&self, port: &Port) -> PortScope {
        let is_plain = matches!(port.protocol, PortProtocol::Http | PortProtocol::Tcp);
        let Some(project) = self.compose_project().filter(|_| is_plain) else {
            return PortScope::Members;
        };

        let mut bindings = project.bindings_of(port);
        let is_unnumbered = if project.is_on_host_network(port) {
            true
        } else if port.reach == PortReach::Cluster && bindings.clone().any(PortBinding::is_local) {
            return PortScope::Home;
        } else {
            project.bound_number(port).is_none() && bindings.any(|it| it.number.is_none())
        };

        if is_unnumbered && port.published.is_none() {
            PortScope::Host
        } else {
            PortScope::Members
        }
    }

    /// Returns the computer from whose compose file a stack was made.
    #[must_use]
    pub fn stack_home(&self) -> Option<NodeId> {
        self.compose_project()?.home.or_else(|| self.document()?.node)
    }

    /// Returns `true` if `node` may listen at the number of `port` while the agent runs elsewhere.
    #[must_use]
    pub fn is_forwarded_by(&self, port: &Port, node: NodeId) -> bool {
        match self.port_scope(port) {
            PortScope::Members => true,
            PortScope::Home => self.stack_home() == Some(node),
            PortScope::Host => false,
        }
    }

    /// Iterates over the numbers of a stack's ports that the engine opens at all IPv4 addresses.
    pub fn numbers_bound_on_lan(&self) -> impl Iterator<Item = u16> {
        self.ports.iter().filter_map(|port| {
            let project = self.compose_project()?;
            let number = project.bound_number(port)?;
            let is_on_lan = project.bindings_of(port).any(|binding| {
                binding.takes(number)
                    && binding.address.is_none_or(|ip| ip == Ipv4Addr::UNSPECIFIED)
            });
            is_on_lan.then_some(number)
        })
    }
}

impl Project {
    /// Returns `true` if `port` leads to a service in the computer's own network.
    #[must_use]
    pub fn is_on_host_network(&self, port: &Port) -> bool {
        self.target_of(&port.name)
            .and_then(|(name, _)| self.services.get(name))
            .is_some_and(|service| service.network == ServiceNetwork::Host)
    }

    /// Returns `true` if devices may reach a service without passing a node.
    #[must_use]
    pub fn is_open_by_itself(&self) -> bool {
        self.services.values().any(|service| {
            service.network == ServiceNetwork::Host
                || service.bindings.iter().any(|binding| !binding.is_local())
        })
    }

    /// Iterates over the TCP bindings that lead to the same port of a container as `port`.
    pub(crate) fn bindings_of(&self, port: &Port) -> impl Iterator<Item = PortBinding> + Clone {
        let (name, target) = self.target_of(&port.name).unzip();
        let target = target.flatten().or(port.number);

        name.and_then(|name| self.services.get(name))
            .into_iter()
            .flat_map(|service| service.bindings.iter().copied())
            .filter(move |binding| {
                binding.protocol == BindingProtocol::Tcp
                    && target.is_some_and(|target| binding.leads_to(target))
            })
    }
}
