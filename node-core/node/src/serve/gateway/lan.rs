//! Agents on the local network, for devices without Covey: `http://NAME.local:4703`.
//!
//! Only the node that runs the agent serves it, so no other computer opens a port. The node serves
//! only in home networks.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    time::Duration,
};

use covey_os::task::Task;
use covey_types::{Name, agent::Port, network::NetworkId};
use tokio::{net::TcpListener, sync::watch, time::sleep};

use super::{
    Gateway,
    audience::{Audience, AudienceListener, LanAccess},
};

/// Interval between attempts to listen while another program uses the port.
const BIND_INTERVAL: Duration = Duration::from_secs(10);

/// Agents that this node serves to the local network. The port is open while there is at least one
/// such agent and one home network.
#[derive(Debug)]
pub(crate) struct LanServices {
    gateway: Gateway,
    /// Agents that are served if there is a home network.
    shared_agents: BTreeSet<Name>,
    access: watch::Sender<LanAccess>,
    server: Option<Task>,
    /// Task for each agent that announces its `NAME.local`.
    announcers: BTreeMap<Name, Task>,
}

impl LanServices {
    pub(crate) fn new(gateway: Gateway) -> Self {
        let access = watch::Sender::new(LanAccess::default());
        Self {
            gateway,
            shared_agents: BTreeSet::new(),
            access,
            server: None,
            announcers: BTreeMap::new(),
        }
    }

    /// Replaces the set of agents to serve.
    pub(crate) fn set(&mut self, agents: BTreeSet<Name>) {
        self.shared_agents = agents;
        let networks = self.access.borrow().networks.clone();
        self.admit(networks);
    }

    /// Replaces the set of admitted networks, and starts or stops the server and the announcements.
    pub(crate) fn admit(&mut self, networks: Vec<NetworkId>) {
        let agents = if networks.is_empty() { BTreeSet::new() } else { self.shared_agents.clone() };
        self.announcers.retain(|agent, _| agents.contains(agent));
        let supervisor = &self.gateway.supervisor;
        for agent in &agents {
            self.announcers.entry(agent.clone()).or_insert_with(|| {
                let gateway = self.gateway.clone();
                let agent = agent.clone();
                let announce = move || gateway.clone().announce(agent.clone());
                Task::spawn(supervisor.supervise("LAN name", announce))
            });
        }
        if agents.is_empty() {
            self.server = None;
        } else if self.server.is_none() {
            let gateway = self.gateway.clone();
            let access = self.access.subscribe();
            let serve = move || gateway.clone().serve_lan(access.clone());
            self.server = Some(Task::spawn(supervisor.supervise("LAN server", serve)));
        }
        self.access.send_replace(LanAccess { agents, networks });
    }
}

impl Gateway {
    async fn announce(self, agent: Name) {
        self.net.announce(&agent, Port::LAN).await;
    }

    async fn serve_lan(self, access: watch::Receiver<LanAccess>) {
        let listener = loop {
            match TcpListener::bind((Ipv4Addr::UNSPECIFIED, Port::LAN)).await {
                Ok(listener) => break listener,
                Err(error) => {
                    tracing::warn!(
                        %error,
                        port = Port::LAN,
                        "cannot listen on the LAN port: other devices reach no agent"
                    );
                    sleep(BIND_INTERVAL).await;
                }
            }
        };
        self.serve_audience(AudienceListener { listener, audience: Audience::Lan(access) }).await;
    }
}
