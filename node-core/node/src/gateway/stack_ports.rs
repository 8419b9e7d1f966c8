//! Listeners for the ports of stacks that run on other computers.
//!
//! A stack is an agent that consists of the containers in a compose file. Compose files use the
//! same few port numbers, so a container of this computer may want the same port as a remote stack.
//! The local container has precedence, even while it is stopped or being replaced.

use std::{collections::BTreeSet, future::pending};

use covey_node_logic::outbox::WebPortUse;
use covey_types::{Name, agent::AgentSpec};
use tokio::sync::watch;

use super::{Gateway, PortClients};
use crate::base::Base;

/// Ports that this computer's containers need; `None` until Docker or Podman has been asked.
pub(super) type ContainerPorts = watch::Sender<Option<BTreeSet<u16>>>;

/// Known user of port 80 or 443 at the cluster's address on this computer.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum PortClaim {
    /// The container engine has not answered yet.
    Unknown,
    /// No agent and no container needs the port. Another program may still have it.
    Free,
    /// This agent runs here, or is about to.
    Agent(Name),
    /// A container publishes the port whenever it runs.
    Container,
}

/// Waits until the cluster has a stack or an address, and then keeps the gateway's
/// `container_ports` up to date.
pub(super) async fn follow(base: Base, gateway: Gateway) {
    let mut addresses = gateway.entrance.addresses.subscribe();
    let mut virtual_ips = gateway.entrance.virtual_ips.clone();
    while addresses.borrow().stacks.is_empty() && gateway.entrance.cluster_ip().is_none() {
        tokio::select! {
            // The gateway owns the sender, so the channel stays open.
            _ = addresses.changed() => {}
            Ok(()) = virtual_ips.changed() => {}
        }
    }

    base.host.follow_container_ports(&gateway.container_ports).await;
}

impl Gateway {
    /// Returns the user of the port `number`, which is 80 or 443.
    pub(crate) fn claim_on(&self, number: u16) -> PortClaim {
        let agent_use = self.entrance.addresses.borrow().web_ports.get(&number).cloned();
        let is_published = self
            .container_ports
            .borrow()
            .as_ref()
            .map(|ports| ports.contains(&number));

        match (agent_use, is_published) {
            (Some(WebPortUse::TakenBy(agent)), _) => PortClaim::Agent(agent),
            (Some(WebPortUse::AtOtherAddress), _) | (None, Some(false)) => PortClaim::Free,
            (None, Some(true)) => PortClaim::Container,
            (None, None) => PortClaim::Unknown,
        }
    }

    /// Returns a future that completes if [`Self::claim_on`] may have changed since this call.
    pub(crate) fn claims_changed(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut addresses = self.entrance.addresses.subscribe();
        let mut ports = self.container_ports.subscribe();

        async move {
            tokio::select! {
                _ = addresses.changed() => {}
                _ = ports.changed() => {}
            }
        }
    }

    /// Listens at the port `number` of an agent. For a stack, the listener closes whenever a
    /// container of this computer needs the port.
    pub(super) async fn listen_unless_needed(self, clients: PortClients, number: u16, agent: Name) {
        let name = agent.clone();
        let lookup = self.requests.read(move |node| {
            let Some(spec) = node.spec(&name) else { return false };
            may_collide(spec, clients, number)
        });
        let must_yield_port = lookup.await.unwrap_or(false);
        if !must_yield_port {
            return self.listen(clients, number, agent).await;
        }

        let mut ports = self.container_ports.subscribe();
        loop {
            // The gateway owns the sender, so the channel stays open.
            let _ = ports.wait_for(|ports| is_free(ports.as_ref(), number)).await;

            let listen = async {
                self.clone().listen(clients, number, agent.clone()).await;
                // A listener may end by itself, which must not make this loop spin.
                pending::<()>().await;
            };
            tokio::select! {
                () = listen => {}
                _ = ports.wait_for(|ports| !is_free(ports.as_ref(), number)) => {}
            }
        }
    }
}

/// Whether `spec` is a stack that publishes the port `number` in such a way that a local container
/// doing the same would collide with the listener for `clients`.
fn may_collide(spec: &AgentSpec, clients: PortClients, number: u16) -> bool {
    if spec.host_network_numbers().any(|own| own == number) {
        return true;
    }

    let is_for_containers = matches!(clients, PortClients::Containers);
    spec.bindings()
        .filter(|binding| binding.takes(number))
        .any(|binding| {
            // The listener for containers does not collide with a binding on loopback.
            let is_on_loopback = binding.address.is_some_and(|ip| ip.is_loopback());
            !(is_for_containers && is_on_loopback)
        })
}

/// Whether no container needs the port `number`. No port is free until the engine has been asked.
fn is_free(container_ports: Option<&BTreeSet<u16>>, number: u16) -> bool {
    container_ports.is_some_and(|ports| !ports.contains(&number))
}
