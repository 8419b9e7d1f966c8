//! Listeners for the containers of this node, at the gateway of their network: containers do not
//! reach loopback.

use std::{future::pending, io};

use covey_host::ContainerNetwork;
use covey_types::Name;
use tokio::{net::TcpSocket, time::sleep};

use super::{
    Gateway,
    audience::{Audience, AudienceListener},
    listeners::BIND_INTERVAL,
};

/// Maximum number of connections that wait in the system: the default of Tokio.
const BACKLOG: u32 = 1_024;

impl Gateway {
    /// Accepts connections of containers to the TCP port `number` of an agent, until the future is
    /// dropped.
    pub(super) async fn listen_for_containers(&self, number: u16, agent: &Name) {
        self.at_container_network(|network| self.listen_at_gateway(network, number, agent)).await;
    }

    async fn listen_at_gateway(&self, network: ContainerNetwork, number: u16, agent: &Name) {
        loop {
            match bind(network, number) {
                Ok(listener) => return self.accept_clients(listener, number, agent).await,
                // A program that runs here may listen at all addresses.
                Err(_) if self.runs_here(agent) => return,
                Err(_) => sleep(BIND_INTERVAL).await,
            }
        }
    }

    fn runs_here(&self, agent: &Name) -> bool {
        self.rpc.routes().get(agent).is_some_and(|route| route.node == self.net.node())
    }

    /// Serves HTTP at `port` to the containers, until the future is dropped: agents have the same
    /// address there as on loopback.
    pub(crate) async fn serve_containers(&self, port: u16) {
        let serve = |network| async move {
            match bind(network, port) {
                Ok(listener) => self.serve_audience(listener).await,
                Err(error) => {
                    tracing::warn!(port, %error, "containers do not reach agents by HTTP");
                }
            }
        };
        self.at_container_network(serve).await;
    }

    /// Runs `listen` in the network of the containers, again whenever the engine has a new one.
    async fn at_container_network<F>(&self, listen: impl Fn(ContainerNetwork) -> F)
    where
        F: Future<Output = ()>,
    {
        let mut networks = self.host.container_network();
        loop {
            let network = *networks.borrow_and_update();
            let listening = async {
                if let Some(network) = network {
                    listen(network).await;
                }
                pending::<()>().await;
            };
            tokio::select! {
                () = listening => {}
                // Fails only after the end of the host.
                Ok(()) = networks.changed() => {}
            }
        }
    }
}

/// Listens at a port of the gateway. Podman creates the interface with the first container, which
/// may connect at once.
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
