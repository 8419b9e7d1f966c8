//! Serves agents to devices without Covey: at `http://NAME.local:4703` (the *LAN port*), and at the
//! agents' own port numbers. The node does so only in *home networks*, the networks that it trusts.
//!
//! The node's event loop passes each change of the agents' addresses or of the home networks to
//! `LanServices`, which starts and stops the listeners and the mDNS announcements to match.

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

/// Listeners and announcements for the addresses in this node's [`Entrance`]. The LAN port is open
/// only while it is needed: an agent is open to the local network, or a key for the models exists.
#[derive(Debug)]
pub(crate) struct LanServices {
    gateway: Gateway,
    /// Task that serves the LAN port; `None` outside of home networks.
    server: Option<Task>,
    /// Task for each agent and port that announces its `NAME.local`.
    announcers: BTreeMap<(Name, u16), Task>,
    /// Loopback listeners for the HTTP ports that agents publish under a fixed number.
    published: TcpListeners,
    /// Like `published`, but for devices.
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

    /// Sets the home networks to which this computer is currently connected.
    pub(crate) fn admit(&mut self, networks: Vec<NetworkId>) {
        self.gateway.entrance.homes.send_replace(networks);
        self.update();
    }

    /// Starts or stops the server and the announcements.
    fn update(&mut self) {
        let table = &self.gateway.entrance;
        let is_at_home = !table.homes.borrow().is_empty();
        // Away from home, an empty `Entrance` stops all announcements.
        let entrance = if is_at_home {
            table.addresses.borrow().clone()
        } else {
            Entrance::default()
        };

        self.announcers
            .retain(|(agent, port), _| entrance.announced.get(agent) == Some(port));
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
            // Dropping the task stops the server.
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
        const NEEDED: bool = true;
        const NOT_NEEDED: bool = false;

        loop {
            self.wait_until_lan_port_is(NEEDED).await;
            tokio::select! {
                () = self.listen_at_lan_port() => {}
                () = self.wait_until_lan_port_is(NOT_NEEDED) => {}
            }
        }
    }

    /// Waits until the LAN port is needed or, if `is_needed` is `false`, until it no longer is.
    async fn wait_until_lan_port_is(&self, is_needed: bool) {
        let mut addresses = self.entrance.addresses.subscribe();
        let mut serves_models = self.models.serves_devices.subscribe();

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
                    // Report the port as blocked until the next attempt. The report has to name an
                    // agent; if only the models need the port, it names "models".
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
