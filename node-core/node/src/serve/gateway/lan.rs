//! Agents on the local network, for devices without Covey: at `http://NAME.local:4703`, and at the
//! numbers of their ports. The node serves only in home networks.
//!
//! The driver passes each change of the agents' addresses or of the home networks to `LanServices`,
//! which starts and stops the listeners and the mDNS announcements to match.

use std::{collections::BTreeMap, net::Ipv4Addr, time::Duration};

use covey_node_logic::outbox::Entrance;
use covey_os::task::Task;
use covey_types::{Name, agent::Port, network::NetworkId};
use tokio::{net::TcpListener, time::sleep};

use super::{
    BlockedPort, Gateway, PortClients, TcpListeners,
    audience::{Audience, AudienceListener},
};

/// Interval between attempts to listen while another program uses the port.
const BIND_INTERVAL: Duration = Duration::from_secs(10);

/// Listeners and announcements for the [`Entrance`] of this node. The LAN port is open in a home
/// network, while there is an agent for it or a key for the models.
#[derive(Debug)]
pub(crate) struct LanServices {
    gateway: Gateway,
    /// Task that serves the LAN port; `None` outside of home networks.
    server: Option<Task>,
    /// Task for each agent and port that announces its `NAME.local`.
    announcers: BTreeMap<(Name, u16), Task>,
    /// Listeners at the published numbers of HTTP ports, on loopback.
    published: TcpListeners,
    /// Listeners at the published numbers of HTTP ports, for devices.
    lan_published: TcpListeners,
    /// Listeners at TCP ports, for devices.
    lan_tcp: TcpListeners,
}

impl LanServices {
    pub(crate) fn new(gateway: Gateway) -> Self {
        Self {
            server: None,
            announcers: BTreeMap::new(),
            published: TcpListeners::new(gateway.clone(), PortClients::HttpPrograms),
            lan_published: TcpListeners::new(gateway.clone(), PortClients::HttpDevices),
            lan_tcp: TcpListeners::new(gateway.clone(), PortClients::Devices),
            gateway,
        }
    }

    /// Replaces the addresses to serve. Returns once all obsolete ports are closed.
    pub(crate) async fn set(&mut self, entrance: Entrance) {
        self.gateway.entrance.addresses.send_replace(entrance.clone());
        self.update();

        self.published.set(entrance.published).await;
        self.lan_published.set(entrance.lan_published).await;
        self.lan_tcp.set(entrance.lan_tcp).await;
    }

    /// Replaces the set of admitted networks.
    pub(crate) fn admit(&mut self, networks: Vec<NetworkId>) {
        self.gateway.entrance.homes.send_replace(networks);
        self.update();
    }

    /// Starts or stops the server and the announcements.
    fn update(&mut self) {
        let table = &self.gateway.entrance;
        let is_at_home = !table.homes.borrow().is_empty();
        let entrance =
            if is_at_home { table.addresses.borrow().clone() } else { Entrance::default() };

        self.announcers.retain(|(agent, port), _| entrance.announced.get(agent) == Some(port));
        let supervisor = &self.gateway.supervisor;
        for (agent, port) in entrance.announced {
            self.announcers.entry((agent.clone(), port)).or_insert_with(|| {
                let gateway = self.gateway.clone();
                Task::spawn(
                    supervisor.supervise("LAN name", move || {
                        gateway.clone().announce(agent.clone(), port)
                    }),
                )
            });
        }

        if !is_at_home {
            self.server = None;
        } else if self.server.is_none() {
            let gateway = self.gateway.clone();
            let server = supervisor.supervise("LAN server", move || gateway.clone().serve_lan());
            self.server = Some(Task::spawn(server));
        }
    }
}

impl Gateway {
    async fn announce(self, agent: Name, port: u16) {
        self.net.announce(&agent, port).await;
    }

    /// Keeps the LAN port open while it is needed.
    async fn serve_lan(self) {
        loop {
            self.wait_for_need_of_lan_port(true).await;
            tokio::select! {
                () = self.listen_at_lan_port() => {}
                () = self.wait_for_need_of_lan_port(false) => {}
            }
        }
    }

    /// Waits until the LAN port is needed or, if `is_needed` is `false`, until it no longer is.
    async fn wait_for_need_of_lan_port(&self, is_needed: bool) {
        let mut addresses = self.entrance.addresses.subscribe();
        let mut serves_models = self.models.keys().serves_devices();

        loop {
            let has_agents = !addresses.borrow_and_update().web.is_empty();
            let has_keys = *serves_models.borrow_and_update();
            if (has_agents || has_keys) == is_needed {
                return;
            }

            // This gateway owns both senders, so neither channel closes.
            tokio::select! {
                _ = addresses.changed() => {}
                _ = serves_models.changed() => {}
            }
        }
    }

    /// Binds the LAN port once it is free, and serves devices until the future is dropped.
    async fn listen_at_lan_port(&self) {
        let listener = loop {
            match TcpListener::bind((Ipv4Addr::UNSPECIFIED, Port::LAN)).await {
                Ok(listener) => break listener,
                Err(error) => {
                    // The port is listed as blocked during the pause. If no agent uses the port, it
                    // is needed for the models.
                    let first_agent = self.entrance.addresses.borrow().web.first().cloned();
                    let affected = first_agent.or_else(|| Name::new("models").ok());
                    let _blocked = affected.map(|agent| {
                        self.blocked_ports.add(BlockedPort {
                            number: Port::LAN,
                            agent,
                            cause: error.kind(),
                            is_on_lan: true,
                        })
                    });

                    sleep(BIND_INTERVAL).await;
                }
            }
        };

        let audience = Audience::Lan(self.entrance.clone());
        self.serve_audience(AudienceListener { listener, audience }).await;
    }
}
