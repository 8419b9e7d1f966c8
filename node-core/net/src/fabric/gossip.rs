//! Gossip between members, over libp2p's gossipsub.
//!
//! Publications are signed, and forwarded only if the signature is valid and the author is a
//! member. Delivery is best effort: members regularly compare their state (*anti-entropy*), which
//! repairs whatever gossip has lost.

use std::time::Duration;

use covey_node_logic::message::Publication;
use covey_types::{NodeId, wire};
use libp2p::identity::Keypair;
use libp2p_gossipsub::{
    Behaviour, ConfigBuilder, IdentTopic, Message, MessageAcceptance, MessageAuthenticity,
    MessageId, PublishError, ValidationMode,
};

use crate::{limits::MAX_PUBLICATION, peer_id::node_of};

/// Bytes reserved for what gossipsub adds to a publication, such as signature, author and topic.
const ENVELOPE_BYTES: usize = 1024;
/// Interval at which gossipsub maintains its *mesh*, the peers to which it forwards messages.
/// Each round costs three wake-ups, and neither publishing nor forwarding waits for one.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
/// Back-off before a pruned member may rejoin a mesh. It is short, because the member may have
/// restarted.
const PRUNE_BACKOFF: Duration = Duration::from_secs(5);
/// Peers outside the mesh that receive announcements of messages at each heartbeat.
const ANNOUNCEMENT_PEERS: usize = 3;
/// Length of a message id, in bytes.
const ID_LEN: usize = 20;

/// Creates the gossip protocol, subscribed to all topics.
pub(super) fn behaviour(
    key: &Keypair,
) -> Result<Behaviour, Box<dyn std::error::Error + Send + Sync>> {
    let config = ConfigBuilder::default()
        .heartbeat_interval(HEARTBEAT_INTERVAL)
        .heartbeat_initial_delay(Duration::ZERO)
        // A message is announced at one heartbeat, and can be requested until the next.
        .history_gossip(1)
        .history_length(2)
        .prune_backoff(PRUNE_BACKOFF)
        .unsubscribe_backoff(Duration::from_secs(1))
        // On a LAN all members are one hop away, so the author sends to all of them. The mesh only
        // repairs losses.
        .flood_publish(true)
        // Few announcements suffice, because anti-entropy repairs lost messages. By default, each
        // peer announces every message to a quarter of all peers, at a cost quadratic in their
        // number.
        .gossip_factor(0.0)
        .gossip_lazy(ANNOUNCEMENT_PEERS)
        .max_transmit_size(MAX_PUBLICATION + ENVELOPE_BYTES)
        .validation_mode(ValidationMode::Strict)
        .validate_messages()
        .message_id_fn(message_id)
        .build()?;

    let mut gossip = Behaviour::new(MessageAuthenticity::Signed(key.clone()), config)?;
    gossip.subscribe(&replica_topic())?;
    gossip.subscribe(&events_topic())?;
    Ok(gossip)
}

/// Publishes to all members. A failed publication is not retried, because anti-entropy repairs lost
/// gossip.
pub(super) fn publish(gossip: &mut Behaviour, publication: &Publication) {
    let topic = match publication {
        Publication::Delta(_) => replica_topic(),
        Publication::Events(_) | Publication::EventNews(_) => events_topic(),
    };
    let bytes = wire::encode(publication);
    let length = bytes.len();

    match gossip.publish(topic, bytes) {
        // Neither is a loss: there is nobody to tell, or the message is already on its way.
        Ok(_) | Err(PublishError::NoPeersSubscribedToTopic | PublishError::Duplicate) => {}
        Err(PublishError::MessageTooLarge) => {
            tracing::warn!(bytes = length, "publication too large for gossip");
        }
        Err(
            error @ (PublishError::AllQueuesFull(_)
            | PublishError::SigningError(_)
            | PublishError::TransformFailed(_)),
        ) => tracing::debug!(%error, "publication lost"),
    }
}

/// Validates a gossip message. Returns the verdict that decides about forwarding, and the author
/// and publication if the message is valid.
///
/// It is not enough that the message came in from a member; its author must be a member too. A
/// member that has not yet learned of a node's removal still forwards that node's messages.
pub(super) fn check(
    message: &Message,
    is_member: impl FnOnce(NodeId) -> bool,
) -> (MessageAcceptance, Option<(NodeId, Publication)>) {
    let author = match message.source.as_ref().and_then(node_of) {
        Some(node) if is_member(node) => node,
        _ => return (MessageAcceptance::Ignore, None),
    };

    match wire::decode(&message.data) {
        Ok(publication) => (MessageAcceptance::Accept, Some((author, publication))),
        // The message comes from a newer version of Covey. We cannot read it, but forward it,
        // because other members may run that version.
        Err(wire::DecodeError::Version(_) | wire::DecodeError::Unknown) => {
            (MessageAcceptance::Accept, None)
        }
        Err(wire::DecodeError::Empty | wire::DecodeError::Malformed) => {
            tracing::debug!(peer = ?author, "publication cannot be read");
            (MessageAcceptance::Reject, None)
        }
    }
}

fn replica_topic() -> IdentTopic {
    IdentTopic::new("covey/replica/1")
}

fn events_topic() -> IdentTopic {
    IdentTopic::new("covey/events/1")
}

/// Derives a message's id from its author and content, so that gossipsub drops a repeated message.
fn message_id(message: &Message) -> MessageId {
    let mut hasher = blake3::Hasher::new();
    if let Some(author) = message.source {
        hasher.update(&author.to_bytes());
    }
    hasher.update(&message.data);

    let hash = hasher.finalize();
    MessageId::new(hash.as_bytes().get(..ID_LEN).unwrap_or_default())
}
