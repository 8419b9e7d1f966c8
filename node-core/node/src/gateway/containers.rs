//! Listeners through which this node's containers reach agents.
//!
//! Containers cannot reach the host's loopback, so these listeners bind the host's address in each
//! container network. That address is the network's "gateway" in the IP sense, which is unrelated
//! to the `Gateway` type.
//!
//! Most ports are open only in the networks of Covey's own containers. The public port of a remote
//! stack is open on every bridge, as it would be if the stack ran here.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    io,
};

use axum::serve::Listener;
use covey_runner::ContainerNetwork;
use covey_types::Name;
use futures::{
    StreamExt as _,
    future::{AbortHandle, abortable},
    stream::FuturesUnordered,
};
use tokio::{
    net::{TcpListener, TcpSocket},
    time::sleep,
};

use super::{
    AgentPort, Gateway,
    audience::{Audience, AudienceListener, set_options},
    lan_listener::REFRESH_INTERVAL,
    listeners::{BIND_INTERVAL, FAILURES_BEFORE_PROBLEM, PortClients},
    loopback::BACKLOG,
};

impl Gateway {
    /// Accepts connections of containers to the TCP port `number` of an agent, until the future is
    /// dropped.
    pub(super) async fn listen_for_containers(&self, number: u16, agent: &Name) {
        self.run_on_each_network(
            || self.networks_for_port(number, agent),
            |network| self.listen_in_network(network, number, agent),
        )
        .await;
    }

    /// Returns the container networks in which this node listens at the port `number` of an agent.
    pub(super) fn networks_for_port(
        &self,
        number: u16,
        agent: &Name,
    ) -> BTreeSet<ContainerNetwork> {
        let mut networks = self.own_container_networks();

        let port = self.entrance.stack_port(agent, AgentPort::Tcp(number));
        if port.is_some_and(|port| port.is_public && port.is_forwarded) {
            for (gateway, prefix) in covey_net::guest_bridges() {
                networks.insert(ContainerNetwork { gateway, prefix: prefix.into() });
            }
        }

        networks
    }

    fn own_container_networks(&self) -> BTreeSet<ContainerNetwork> {
        self.host.container_networks().borrow().values().copied().collect()
    }

    /// Binds the port `number` in one container network once it is free, and serves its clients.
    async fn listen_in_network(&self, network: ContainerNetwork, number: u16, agent: &Name) {
        let mut quick_retries = 0..FAILURES_BEFORE_PROBLEM;
        let mut listener = loop {
            match bind(network, number) {
                Ok(listener) => break listener,
                // An agent that runs on this node may have bound the port on all addresses.
                // Containers then reach the agent directly.
                Err(_) if self.runs_here(agent) => return,
                Err(_) if quick_retries.next().is_some() => sleep(BIND_INTERVAL).await,
                Err(_) => sleep(REFRESH_INTERVAL).await,
            }
        };

        loop {
            let (client, peer) = Listener::accept(&mut listener).await;

            // Containers of all networks know the default bridge as `host.docker.internal`.
            let is_guest = self.entrance.is_public(agent, AgentPort::Tcp(number))
                && covey_net::is_guest(peer.ip());
            let is_admitted = is_guest
                || (network.is_container(peer.ip())
                    && self.own_container_networks().contains(&network));
            if is_admitted && set_options(&client).is_ok() {
                self.spawn_client(client, peer, PortClients::Containers, number, agent)
                    .await;
            }
        }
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
        let listen = |network| async move {
            match bind(network, port) {
                Ok(listener) => {
                    let audience = Audience::Containers(network);
                    self.serve_audience(AudienceListener { listener, audience }).await;
                }
                Err(error) => {
                    tracing::warn!(port, %error, "containers do not reach agents by HTTP");
                }
            }
        };
        self.run_on_each_network(|| self.own_container_networks(), listen)
            .await;
    }

    /// Runs `listen` for each of the `networks` while it exists. A change of one network leaves the
    /// connections of the others open.
    async fn run_on_each_network<F>(
        &self,
        networks: impl Fn() -> BTreeSet<ContainerNetwork>,
        listen: impl Fn(ContainerNetwork) -> F,
    ) where
        F: Future<Output = ()>,
    {
        let mut own_networks = self.host.container_networks();
        let mut handles = BTreeMap::<ContainerNetwork, AbortHandle>::new();
        let mut listeners = FuturesUnordered::new();

        loop {
            // This includes the start of any container, which may have brought a bridge.
            let claims_changed = self.claims_changed();
            let current = networks();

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
                Ok(()) = own_networks.changed() => {}
                () = claims_changed => {}
            }
        }
    }
}

/// Listens at a port of the network's gateway address.
///
/// The socket binds before the address exists (`IP_FREEBIND`), because Podman creates the interface
/// only with the first container, which may connect at once.
fn bind(network: ContainerNetwork, port: u16) -> io::Result<TcpListener> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    #[cfg(target_os = "linux")]
    rustix::net::sockopt::set_ip_freebind(&socket, true)?;
    socket.bind((network.gateway, port).into())?;
    socket.listen(BACKLOG)
}
