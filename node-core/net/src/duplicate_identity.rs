//! Detection of a duplicate identity: another machine runs with a copy of this node's data folder.
//!
//! Two machines with the same key look like a single node at two places: they receive messages
//! meant for each other, and both write to the same event history. They cannot connect under their
//! own key, because libp2p mistakes a peer with the local key for the local node. A node that
//! suspects a duplicate therefore connects under a temporary key, and the handshake proves that the
//! other machine holds the node's own key.
//!
//! The process with the shorter uptime stops. If the uptimes are too close to compare, the process
//! with the greater instance number stops. Both processes reach this decision independently.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use covey_os::entropy;
use covey_types::{NodeId, wire};
use futures::StreamExt as _;
use libp2p::{
    PeerId,
    request_response::{Event, Message},
    swarm::{SwarmEvent, dial_opts::DialOpts},
};
use parking_lot::Mutex;
use tokio::{sync::mpsc, time::timeout};

use super::{
    address,
    config::SourceScope,
    diagnostics::DuplicateIdentity,
    event::NetEvent,
    instance::ProcessInstance,
    lobby::{self, CheckQuestion, CheckReply, LobbyBehaviourEvent},
    multicast::DuplicateSighting,
    peer_id::{keypair, peer_of},
};

/// Timeout of a query to a suspected duplicate, including the dial.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// Minimum time between two queries to one address.
const QUERY_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum number of recently queried addresses that are remembered.
const MAX_QUERIED_ADDRESSES: usize = 256;
/// Uptimes that differ by less than this count as a tie. It exceeds `QUERY_TIMEOUT`, because the
/// other uptime may be that much out of date when it arrives.
const UPTIME_TOLERANCE: Duration = Duration::from_secs(6);
/// Time for which a stopping node still answers queries, which take a few hundred milliseconds at
/// most.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(1);
/// Time for which a detected duplicate is reported.
const REPORT_TTL: Duration = Duration::from_mins(5);

impl ProcessInstance {
    /// Returns `true` if this process stops in favour of the duplicate.
    fn yields_to(&self, other_number: u64, other_uptime: Duration) -> bool {
        let uptime = self.uptime();
        if uptime.abs_diff(other_uptime) < UPTIME_TOLERANCE {
            self.number > other_number
        } else {
            uptime < other_uptime
        }
    }
}

/// Duplicate identity detected last; clones share the state.
#[derive(Clone, Debug, Default)]
pub(super) struct DetectedDuplicate(Arc<Mutex<Option<(DuplicateIdentity, Instant)>>>);

impl DetectedDuplicate {
    /// Returns the duplicate identity if detected recently.
    pub(super) fn get(&self) -> Option<DuplicateIdentity> {
        let detection = self.0.lock();
        let (duplicate, detected_at) = detection.as_ref()?;
        if detected_at.elapsed() < REPORT_TTL {
            Some(duplicate.clone())
        } else {
            None
        }
    }

    fn set(&self, duplicate: DuplicateIdentity) {
        *self.0.lock() = Some((duplicate, Instant::now()));
    }
}

/// Checks each *sighting*, an address at which another process seems to use this node's id, and
/// reports confirmed duplicates to the node's event loop. Cancel safe.
pub(super) async fn run(
    node: NodeId,
    instance: ProcessInstance,
    detected_duplicate: DetectedDuplicate,
    mut sightings: mpsc::Receiver<DuplicateSighting>,
    events: mpsc::Sender<NetEvent>,
) {
    let Some(peer) = peer_of(node) else { return };
    let mut recent_queries: BTreeMap<SocketAddr, Instant> = BTreeMap::new();

    while let Some(DuplicateSighting { lobby }) = sightings.recv().await {
        // Anyone on the LAN can forge a sighting, so the queries are rate-limited.
        recent_queries.retain(|_, at| at.elapsed() < QUERY_INTERVAL);
        if recent_queries.contains_key(&lobby) || recent_queries.len() >= MAX_QUERIED_ADDRESSES {
            continue;
        }
        recent_queries.insert(lobby, Instant::now());

        let Ok(Some(reply)) = timeout(QUERY_TIMEOUT, query_duplicate(peer, instance, lobby)).await
        else {
            continue;
        };
        // A router may forward an external address back to this very process.
        if reply.instance == instance.number {
            continue;
        }

        let other_uptime = Duration::from_millis(reply.up_ms);
        let later = instance.yields_to(reply.instance, other_uptime);
        let duplicate = DuplicateIdentity { address: lobby.to_string(), up_ms: reply.up_ms, later };
        tracing::warn!(address = %lobby, later, "another machine runs with this identity");
        detected_duplicate.set(duplicate.clone());

        if later {
            // The other machine queries this one too, and needs the response before this node
            // stops.
            tokio::time::sleep(SHUTDOWN_GRACE).await;
        }
        if events.send(Err(duplicate)).await.is_err() {
            return;
        }
    }
}

/// Queries the node at `lobby` under a temporary key; `None` unless the handshake proves that the
/// node is `peer`.
async fn query_duplicate(
    peer: PeerId,
    instance: ProcessInstance,
    lobby: SocketAddr,
) -> Option<CheckReply> {
    let key = keypair(entropy::bytes().ok()?)?;
    let mut swarm = lobby::swarm(&key, SourceScope::Local).ok()?;
    let multiaddr = address::from_socket_addr(lobby);
    swarm
        .dial(DialOpts::peer_id(peer).addresses(vec![multiaddr]).build())
        .ok()?;

    loop {
        match swarm.select_next_some().await {
            SwarmEvent::ConnectionEstablished { .. } => {
                let question = CheckQuestion::without_probes(instance);
                let checks = &mut swarm.behaviour_mut().checks;
                let _id = checks.send_request(&peer, wire::encode(&question));
            }
            SwarmEvent::OutgoingConnectionError { error, .. } => {
                tracing::debug!(%lobby, %error, "duplicate node not reached");
                return None;
            }
            SwarmEvent::ConnectionClosed { cause, .. } => {
                tracing::debug!(%lobby, ?cause, "duplicate node closed the connection");
                return None;
            }
            SwarmEvent::Behaviour(LobbyBehaviourEvent::Checks(Event::Message {
                message: Message::Response { response, .. },
                ..
            })) => return wire::decode(&response).ok(),
            SwarmEvent::Behaviour(LobbyBehaviourEvent::Checks(Event::OutboundFailure {
                ..
            })) => {
                return None;
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn instance(number: u64, up_s: u64) -> ProcessInstance {
        let started = Instant::now().checked_sub(Duration::from_secs(up_s)).unwrap();
        ProcessInstance { number, started }
    }

    #[test]
    fn later_process_yields_and_instance_number_breaks_ties() {
        let minute = Duration::from_mins(1);

        assert!(instance(1, 0).yields_to(2, minute));
        assert!(!instance(2, 60).yields_to(1, Duration::ZERO));
        for up_s in [0, 2, 4] {
            let up = Duration::from_secs(up_s);
            assert!(instance(2, 2).yields_to(1, up));
            assert!(!instance(1, up_s).yields_to(2, Duration::from_secs(2)));
        }
    }
}
