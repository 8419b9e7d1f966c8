//! Listeners through which this node's containers reach agents.
//!
//! Containers cannot reach the host's loopback, so these listeners bind the host's address in each
//! container network. That address is the network's "gateway" in the IP sense, which is unrelated
//! to the `Gateway` type.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    future::pending,
    io,
};

use covey_runner::ContainerNetwork;
use covey_types::Name;
use futures::{
    StreamExt as _,
    future::{AbortHandle, abortable},
    stream::FuturesUnordered,
};
use tokio::{net::TcpSocket, time::sleep};

use super::{
    Gateway,
    audience::{Audience, AudienceListener},
    listeners::{BIND_INTERVAL, PortClients},
    loopback::BACKLOG,
};

impl Gateway {
    /// Accepts connections of containers to the TCP port `number` of an agent, until the future is
    /// dropped.
    pub(super) async fn listen_for_containers(&self, number: u16, agent: &Name) {
        self.run_on_each_container_network(|network| {
            self.listen_in_network(network, number, agent)
        })
        .await;
    }

    /// Binds the port `number` in one container network once it is free, and serves its clients.
    async fn listen_in_network(&self, network: ContainerNetwork, number: u16, agent: &Name) {
        let listener = loop {
            match bind(network, number) {
                Ok(listener) => break listener,
                // An agent that runs on this node may have bound the port on all addresses.
                // Containers then reach the agent directly.
                Err(_) if self.runs_here(agent) => return,
                Err(_) => sleep(BIND_INTERVAL).await,
            }
        };

        self.accept_clients(listener, PortClients::Containers, number, agent)
            .await;
    }

    fn runs_here(&self, agent: &Name) -> bool {
        self.rpc
            .routes()
            .get(agent)
            .is_some_and(|route| route.node == self.net.node())
    }

    /// Serves HTTP at `port` to the containers, until the future is dropped. A container thus
    /// reaches an agent under the same URL as a program on the host does.
    pub(crate) async fn serve_containers(&self, port: u16) {
        self.run_on_each_container_network(|network| async move {
            match bind(network, port) {
                Ok(listener) => self.serve_audience(listener).await,
                Err(error) => {
                    tracing::warn!(port, %error, "containers do not reach agents by HTTP");
                }
            }
        })
        .await;
    }

    /// Runs `listen` for each container network while it exists. A change of one network leaves the
    /// connections of the others open.
    async fn run_on_each_container_network<F>(&self, listen: impl Fn(ContainerNetwork) -> F)
    where
        F: Future<Output = ()>,
    {
        let mut networks = self.host.container_networks();
        let mut handles = BTreeMap::<ContainerNetwork, AbortHandle>::new();
        let mut listeners = FuturesUnordered::new();

        loop {
            let current: BTreeSet<ContainerNetwork> =
                networks.borrow_and_update().values().copied().collect();

            // Stop the listeners of the networks that are gone, and start one for each new network.
            handles.retain(|network, handle| {
                let exists = current.contains(network);
                if !exists {
                    handle.abort();
                }
                exists
            });

            for network in current {
                if let Entry::Vacant(entry) = handles.entry(network) {
                    let (listener, handle) = abortable(listen(network));
                    listeners.push(listener);
                    entry.insert(handle);
                }
            }

            // The listeners are not tasks, and only run while they are polled here.
            tokio::select! {
                Some(_ended) = listeners.next() => {}
                // `changed` fails only after the host has shut down.
                Ok(()) = networks.changed() => {}
                else => pending().await,
            }
        }
    }
}

/// Listens at a port of the network's gateway address.
///
/// The socket binds before the address exists (`IP_FREEBIND`), because Podman creates the interface
/// only with the first container, which may connect at once.
fn bind(network: ContainerNetwork, port: u16) -> io::Result<AudienceListener> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    #[cfg(target_os = "linux")]
    rustix::net::sockopt::set_ip_freebind(&socket, true)?;
    socket.bind((network.gateway, port).into())?;

    let listener = socket.listen(BACKLOG)?;
    let audience = Audience::Containers(network);
    Ok(AudienceListener { listener, audience })
}
