//! Listeners for the ports of stacks that run on other computers.
//!
//! Compose files use the same few numbers, so a container of this computer may want the same port.
//! It has precedence, also while it is stopped or being replaced.

use std::{collections::BTreeSet, future::pending};

use covey_types::Name;
use tokio::sync::watch;

use super::{Gateway, PortClients};
use crate::base::Base;

/// Ports that the containers of this computer need; `None` until the engine has been asked.
pub(super) type ContainerPorts = watch::Sender<Option<BTreeSet<u16>>>;

/// Follows the ports of containers, from the first stack of the cluster on.
pub(super) async fn follow(base: Base, gateway: Gateway) {
    let mut addresses = gateway.entrance.addresses.subscribe();
    // The gateway owns the sender, so the channel stays open.
    drop(addresses.wait_for(|entrance| !entrance.stacks.is_empty()).await);
    base.host.follow_container_ports(&gateway.container_ports).await;
}

impl Gateway {
    /// Listens at the port `number` of an agent; for a stack, only while no container needs the port.
    pub(super) async fn listen_unless_needed(self, clients: PortClients, number: u16, agent: Name) {
        let name = agent.clone();
        let is_bound = self.requests.read(move |node| {
            let mut bindings =
                node.spec(&name)?.bindings().filter(|it| it.takes(number)).peekable();
            bindings.peek()?;
            // The listener for containers does not collide with a binding on loopback.
            let is_on_loopback = bindings.all(|it| it.address.is_some_and(|ip| ip.is_loopback()));
            Some(!(is_on_loopback && matches!(clients, PortClients::Containers)))
        });
        if !matches!(is_bound.await, Ok(Some(true))) {
            return self.listen(clients, number, agent).await;
        }

        let mut ports = self.container_ports.subscribe();
        let is_free = |ports: Option<&BTreeSet<u16>>| ports.is_some_and(|it| !it.contains(&number));
        loop {
            drop(ports.wait_for(|ports| is_free(ports.as_ref())).await);
            let listen = async {
                self.clone().listen(clients, number, agent.clone()).await;
                pending::<()>().await;
            };
            tokio::select! {
                () = listen => {}
                _ = ports.wait_for(|ports| !is_free(ports.as_ref())) => {}
            }
        }
    }
}
