//! HTTP endpoints beyond loopback. They serve only agents, and each accepts one audience: the
//! containers of this node, or the devices on a home network.

use std::{
    collections::BTreeSet,
    future::pending,
    io,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use axum::{
    extract::Request,
    http::{StatusCode, header::HOST},
    response::{IntoResponse as _, Response},
    serve::{Listener, ListenerExt as _},
};
use covey_host::ContainerNetwork;
use covey_types::{Name, network::NetworkId};
use socket2::{SockRef, TcpKeepalive};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::watch,
};

use super::{
    ClientLimits, Downstream, Gateway, agent_of,
    headers::{strip_domain, without_port},
    serve,
};

/// Clients of an endpoint, and the agents that they reach.
#[derive(Clone, Debug)]
pub(super) enum Audience {
    /// Containers of this node, which reach every agent at its usual address.
    Containers(ContainerNetwork),
    /// Devices on a home network.
    Lan(watch::Receiver<LanAccess>),
}

/// Agents that devices reach, and the networks of these devices.
#[derive(Debug, Default)]
pub(super) struct LanAccess {
    pub(super) agents: BTreeSet<Name>,
    pub(super) networks: Vec<NetworkId>,
}

impl LanAccess {
    /// Returns `true` if this machine's address `local_ip` lies in an admitted network, and in no
    /// other.
    ///
    /// The caller reads `current_networks` for each connection, because a computer that resumes in
    /// a foreign network accepts connections before its node notices the change.
    fn admits(&self, local_ip: IpAddr, current_networks: &[NetworkId]) -> bool {
        let IpAddr::V4(local_ip) = local_ip else { return false };
        let mut matching_networks =
            current_networks.iter().filter(|network| network.contains(local_ip)).peekable();
        matching_networks.peek().is_some()
            && matching_networks.all(|network| self.networks.contains(network))
    }
}

/// Listener that accepts only the connections of its audience.
#[derive(Debug)]
pub(super) struct AudienceListener {
    pub(super) listener: TcpListener,
    pub(super) audience: Audience,
}

/// Idle time after which TCP keepalive probes check that a client is still connected.
const KEEPALIVE_TIME: Duration = Duration::from_mins(1);

impl Gateway {
    /// Forwards each request to the agent that its `Host` header names, until the future is
    /// dropped.
    pub(super) async fn serve_audience(&self, listener: AudienceListener) {
        let limits = listener.audience.limits();
        let state = Arc::new((self.clone(), listener.audience.clone()));
        let listener = listener.tap_io(|client| {
            // Fails if the client has disconnected already.
            drop(set_options(client));
        });
        let handler = move |request, client: Arc<Downstream>| {
            let state = Arc::clone(&state);
            async move { state.0.serve_host(&state.1, request, &client).await }
        };
        serve(listener, &self.tasks, limits, pending(), handler).await;
    }

    async fn serve_host(
        &self,
        audience: &Audience,
        request: Request,
        client: &Downstream,
    ) -> Response {
        let host = request.headers().get(HOST).and_then(|host| host.to_str().ok());
        match host.and_then(|host| audience.agent(host)) {
            Some(agent) => self.serve(&agent, request, client).await,
            None if audience.may_use_models() && request.uri().path().starts_with("/v1/") => {
                Box::pin(self.serve_models(request, client)).await
            }
            None => (StatusCode::NOT_FOUND, "No agent has this address.\n").into_response(),
        }
    }
}

fn set_options(client: &TcpStream) -> io::Result<()> {
    // Without `TCP_NODELAY`, the parts of a streamed response wait for acknowledgements.
    client.set_nodelay(true)?;
    // A phone that leaves the network does not close its connection. Without keepalive, it would
    // hold its permit forever.
    SockRef::from(client).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE_TIME))
}

impl Audience {
    /// Returns `true` if the client at `peer`, connected to the address `local_ip`, belongs to the
    /// audience.
    fn admits(&self, local_ip: IpAddr, peer: IpAddr) -> bool {
        match self {
            Self::Containers(network) => network.is_container(peer),
            Self::Lan(access) => {
                let current_networks = covey_net::local_networks();
                covey_net::is_on_link(local_ip, peer)
                    && access.borrow().admits(local_ip, &current_networks)
            }
        }
    }

    /// Returns `true` if the clients may send requests to the models of the cluster.
    fn may_use_models(&self) -> bool {
        matches!(self, Self::Containers(_))
    }

    fn limits(&self) -> ClientLimits {
        match self {
            Self::Containers(_) => ClientLimits::CONTAINERS,
            Self::Lan(_) => ClientLimits::LAN,
        }
    }

    /// Returns the agent that a `Host` header names.
    fn agent(&self, host: &str) -> Option<Name> {
        match self {
            Self::Containers(_) => Name::new(&agent_of(host)?.to_ascii_lowercase()).ok(),
            Self::Lan(access) => lan_agent(host, &access.borrow().agents),
        }
    }
}

/// Returns the agent that `host` names as `NAME.local`. If `host` is an IP address and exactly one
/// agent is served, returns that agent.
fn lan_agent(host: &str, agents: &BTreeSet<Name>) -> Option<Name> {
    if let Some(name) = strip_domain(host, ".local") {
        return agents.iter().find(|agent| agent.as_str().eq_ignore_ascii_case(name)).cloned();
    }
    let is_address = without_port(host).parse::<IpAddr>().is_ok();
    agents.first().filter(|_| is_address && agents.len() == 1).cloned()
}

impl Listener for AudienceListener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        loop {
            let (client, peer) = Listener::accept(&mut self.listener).await;
            if let Ok(local_addr) = client.local_addr()
                && self.audience.admits(local_addr.ip(), peer.ip())
            {
                return (client, peer);
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn client_sockets_have_keepalive() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();

        set_options(&client).unwrap();

        assert!(SockRef::from(&client).keepalive().unwrap());
    }

    #[test]
    fn same_subnet_behind_another_router_is_not_admitted() {
        let local_ip = [192, 168, 1, 20].into();
        let [home, cafe] = [1, 2].map(|router| NetworkId::new(local_ip, 24, Some([router; 6])));
        let access = LanAccess { agents: BTreeSet::new(), networks: vec![home] };

        assert!(access.admits(local_ip.into(), &[home]));
        assert!(!access.admits(local_ip.into(), &[cafe]));
        assert!(!access.admits(local_ip.into(), &[]), "the router is not resolved yet");
    }

    #[test]
    fn lan_devices_reach_only_shared_agents() {
        let agents = |names: &[&str]| -> BTreeSet<Name> {
            names.iter().map(|name| Name::new(name).unwrap()).collect()
        };
        let one_agent = agents(&["photos"]);
        let two_agents = agents(&["films", "photos"]);
        let photos = Name::new("photos").ok();

        assert_eq!(lan_agent("photos.local:4703", &two_agents), photos);
        assert_eq!(lan_agent("Photos.local.", &two_agents), photos);
        assert_eq!(lan_agent("192.168.1.7:4703", &one_agent), photos);
        assert_eq!(lan_agent("192.168.1.7:4703", &two_agents), None);
        for host in ["notes.local", "photos.localhost", "photos", "example.org", ""] {
            assert_eq!(lan_agent(host, &one_agent), None, "{host}");
        }
    }
}
