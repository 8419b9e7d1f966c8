//! Startup of the networks.
//!
//! A node has two networks: the *lobby*, which any peer on the LAN may enter, and the *fabric*,
//! which connects the members. This module opens their ports, spawns the discovery tasks, and
//! connects all of them by channels.

use std::{fmt, sync::Arc, time::Instant};

use covey_os::{entropy, task::TaskSet};
use tokio::sync::{mpsc, watch};

use super::{
    address_book::AddressBook,
    config::NetConfig,
    dns,
    duplicate_identity::{self, DetectedDuplicate},
    error::{NetError, Network},
    event::{FrameSink, NetEvent},
    fabric::{self, Fabric},
    handle::{EvidenceSources, Net},
    instance::ProcessInstance,
    lanes::SendQueues,
    limits::{COMMAND_QUEUE, EVENT_QUEUE},
    listen::Listeners,
    lobby::{self, Lobby, Search},
    multicast::{self, Beacons},
    peer_id, same_machine,
};

/// Capacity of the queue for signs that another process uses this node's id. It can be small,
/// because one sign is enough to start a check.
const DUPLICATE_CAPACITY: usize = 8;

/// The networks of a node, as [`start`] returns them.
#[derive(Debug)]
pub struct StartedNet {
    /// Handle for commands to both networks.
    pub net: Net,
    /// Events of both networks.
    pub events: mpsc::Receiver<NetEvent>,
    /// The fabric, which the caller has yet to start.
    pub fabric: PendingFabric,
}

/// Fabric whose port is open, but which does not serve members until it gets a [`FrameSink`] for
/// incoming traffic. The sink cannot be an argument of [`start`], because building it usually needs
/// the [`Net`] that `start` returns.
#[must_use = "no member is served before `start`"]
pub struct PendingFabric(Box<dyn FnOnce(Arc<dyn FrameSink>) + Send>);

impl PendingFabric {
    /// Starts to serve members, and passes their frames and tunnels to `sink`.
    pub fn start(self, sink: Arc<dyn FrameSink>) {
        self.0(sink);
    }
}

impl fmt::Debug for PendingFabric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PendingFabric")
    }
}

/// Starts the lobby and prepares the fabric; both listen once this function returns. Requires a
/// Tokio runtime with timers and I/O.
///
/// # Errors
///
/// See [`NetError`]; no port stays open.
pub fn start(config: NetConfig) -> Result<StartedNet, NetError> {
    let key = peer_id::keypair(config.key).ok_or_else(bad_key)?;
    let node = peer_id::node_of(&key.public().to_peer_id()).ok_or_else(bad_key)?;

    let mut fabric_swarm = fabric::swarm(&key)
        .map_err(|source| NetError::Setup { network: Network::Fabric, source })?;
    let mut lobby_swarm = lobby::swarm(&key, config.lobby_sources)?;
    let lobby_listeners =
        Listeners::open(&mut lobby_swarm, Network::Lobby, &config.listen, config.lobby_port)?;
    let fabric_listeners =
        Listeners::open(&mut fabric_swarm, Network::Fabric, &config.listen, config.fabric_port)?;

    let (events, event_receiver) = mpsc::channel(EVENT_QUEUE);
    let table = SendQueues::default();
    let book = AddressBook::new(&config.address_book);
    let tasks = TaskSet::default();
    let search = Search::new(&config, node);
    let instance = ProcessInstance { number: instance_number()?, started: Instant::now() };

    // Look up the configured names in DNS.
    let (lookup_sender, lookups) = mpsc::channel(1);
    if !search.names.is_empty() {
        tasks.spawn_critical(
            "DNS search",
            dns::run(search.names.clone(), config.dns_servers.clone(), lookup_sender),
        );
    }

    // Watch for another process that runs with this node's identity.
    let (sightings, sighting_receiver) = mpsc::channel(DUPLICATE_CAPACITY);
    let duplicates = DetectedDuplicate::default();
    // The lobby holds `alive`. Dropping it ends the tasks that are wrapped in `until_lobby_ends`.
    let (alive, lobby_end) = watch::channel(());
    let detection = duplicate_identity::run(
        node,
        instance,
        duplicates.clone(),
        sighting_receiver,
        events.clone(),
    );
    tasks.spawn_critical("duplicate detection", until_lobby_ends(lobby_end.clone(), detection));

    // Find nodes on the LAN by multicast.
    let beacons = Beacons::default();
    if config.mdns {
        let beacon =
            multicast::run(node, instance.number, beacons.clone(), book.clone(), sightings.clone());
        tasks.spawn_critical("beacons", until_lobby_ends(lobby_end, beacon));
    }

    // Find nodes on this machine through a shared folder.
    let (neighbours_sender, neighbours) = mpsc::channel(1);
    let same_machine = config.same_machine.is_some();
    let mut published_addresses = None;
    if let Some(folder) = config.same_machine {
        let (sender, addresses) = watch::channel(Vec::new());
        tasks.spawn_critical(
            "local search",
            same_machine::run(folder, node, addresses, neighbours_sender),
        );
        published_addresses = Some(sender);
    }

    // The fabric's task is spawned later, when the caller supplies the `FrameSink`.
    let (fabric, fabric_commands) = mpsc::channel(COMMAND_QUEUE);
    let start_fabric = {
        let table = table.clone();
        let book = book.clone();
        let events = events.clone();
        let tasks = tasks.clone();
        move |sink| {
            let parts = fabric::FabricParts {
                swarm: fabric_swarm,
                listeners: fabric_listeners,
                node,
                table,
                book,
                events,
                sink,
                same_machine,
            };
            tasks.spawn_critical("fabric", Fabric::new(parts).run(fabric_commands));
        }
    };

    let (lobby, lobby_commands) = mpsc::channel(COMMAND_QUEUE);
    let lobby_task = Lobby::new(lobby::LobbyParts {
        swarm: lobby_swarm,
        listeners: lobby_listeners,
        node,
        table: table.clone(),
        book: book.clone(),
        events,
        published_addresses,
        neighbours,
        search,
        lookups,
        instance,
        alive,
        sightings,
        beacons: beacons.clone(),
    });
    tasks.spawn_critical("lobby", lobby_task.run(lobby_commands));

    let evidence_sources = EvidenceSources {
        beacons: if config.mdns { Some(beacons) } else { None },
        duplicates,
        ports: (config.lobby_port, config.fabric_port),
    };
    let net = Net::new(node, table, book, lobby, fabric, evidence_sources, tasks);
    Ok(StartedNet { net, events: event_receiver, fabric: PendingFabric(Box::new(start_fabric)) })
}

fn bad_key() -> NetError {
    NetError::Setup { network: Network::Fabric, source: "the key is no Ed25519 secret".into() }
}

/// Runs `work` until `work` or the lobby ends.
async fn until_lobby_ends(mut lobby_end: watch::Receiver<()>, work: impl Future<Output = ()>) {
    tokio::select! {
        // No value is ever sent: the wait ends with an error once the sender is dropped.
        _ = lobby_end.changed() => {}
        () = work => {}
    }
}

/// Returns a random number that identifies this process.
fn instance_number() -> Result<u64, NetError> {
    let bytes = entropy::bytes()
        .map_err(|error| NetError::Setup { network: Network::Lobby, source: Box::new(error) })?;
    Ok(u64::from_be_bytes(bytes))
}
