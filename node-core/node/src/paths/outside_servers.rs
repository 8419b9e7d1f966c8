//! Servers outside of Covey that devices may use at this computer's address.
//!
//! They stay behind when the stacks and the floating IP fail over, so the verdict names them.

use std::{net::SocketAddr, time::Duration};

use covey_node_logic::{Input, Node};
use covey_os::{
    sockets::{SocketProtocol, foreign_listener},
    task::spawn_blocking,
    timer,
};

use crate::base::Base;

/// Pause between two searches, each of which costs the engine one list of its containers.
const SEARCH_INTERVAL: Duration = Duration::from_secs(20);
/// Maximum number of containers that are named.
const MAX_CONTAINERS: usize = 12;

/// Server that is commonly installed beside Docker.
#[derive(Clone, Copy)]
struct KnownServer {
    port: u16,
    name: &'static str,
    /// Part of the name of an image with this server. A stack may run that in the host's network.
    image: &'static str,
}

const KNOWN_SERVERS: [KnownServer; 4] = [
    KnownServer { port: 445, name: "Samba", image: "samba" },
    KnownServer { port: 2_049, name: "the NFS server", image: "nfs" },
    KnownServer { port: 21, name: "the FTP server", image: "ftp" },
    KnownServer { port: 631, name: "the print server", image: "cups" },
];

/// Reports the servers whenever they change, until the node stops.
pub(super) async fn watch(base: Base) {
    let mut reported = Vec::new();

    loop {
        timer::pause_lazily(SEARCH_INTERVAL).await;
        let Ok(candidates) = base.requests.read(servers_to_look_for).await else {
            return;
        };

        let servers = match candidates {
            Some(candidates) => search(candidates).await,
            None => Vec::new(),
        };
        if servers != reported {
            reported.clone_from(&servers);
            // A closed queue means that the node has stopped, which the next round notices.
            let _ = base.inputs.send(Input::OutsideServers(servers)).await;
        }
    }
}

/// Returns the known servers that no stack provides; `None` unless this computer is a stack's home.
fn servers_to_look_for(node: &Node) -> Option<Vec<KnownServer>> {
    let mut servers = KNOWN_SERVERS.to_vec();
    let mut is_home = false;

    for spec in node.specs() {
        let Some(project) = spec.compose_project() else {
            continue;
        };
        is_home |= project.home == Some(node.id()) && !project.standalone;
        servers.retain(|server| {
            let has_image = project.services.values().any(|it| it.has_image_like(&[server.image]));
            !has_image && !spec.binds(server.port)
        });
    }

    is_home.then_some(servers)
}

async fn search(mut candidates: Vec<KnownServer>) -> Vec<String> {
    let listening = spawn_blocking(move || {
        candidates.retain(|server| {
            let is_wanted =
                |address: SocketAddr| address.port() == server.port && !address.ip().is_loopback();
            foreign_listener(SocketProtocol::Tcp, is_wanted).is_some()
        });
        candidates
    });
    let listening = listening.await.unwrap_or_default();
    let mut servers: Vec<String> = listening.iter().map(|it| it.name.to_owned()).collect();

    let containers = covey_runner::foreign_containers().await;
    let named = containers.iter().take(MAX_CONTAINERS);
    servers.extend(named.map(|name| format!("the container {name}")));
    if containers.len() > MAX_CONTAINERS {
        servers.push("further containers".to_owned());
    }
    servers
}
