//! Gossip between members: publications are signed, and forwarded only if signature and author are
//! valid.

use std::time::Duration;

use covey_core::message::Publication;
use covey_types::{NodeId, wire};
use libp2p::identity::Keypair;
use libp2p_gossipsub::{
    Behaviour, ConfigBuilder, IdentTopic, Message, MessageAcceptance, MessageAuthenticity,
    MessageId, PublishError, ValidationMode,
};

use crate::{limits::MAX_PUBLICATION, translate::node_of};

/// Bytes for the signature and the names around a publication.
const ENVELOPE: usize = 1024;
/// Interval of mesh maintenance.
const HEARTBEAT: Duration = Duration::from_millis(500);
/// Back-off before a pruned member may rejoin a mesh: short, as the member may have restarted.
const PRUNE_BACKOFF: Duration = Duration::from_secs(5);
/// Peers outside the mesh that receive announcements of messages at each heartbeat.
const ANNOUNCED_TO: usize = 3;
/// Length of a message id, in bytes.
const ID_LEN: usize = 20;

/// Creates the gossip protocol, subscribed to all topics.
pub(super) fn behaviour(
    key: &Keypair,
) -> Result<Behaviour, Box<dyn std::error::Error + Send + Sync>> {
    let config = ConfigBuilder::default()
        .heartbeat_interval(HEARTBEAT)
        .heartbeat_initial_delay(Duration::ZERO)
        .prune_backoff(PRUNE_BACKOFF)
        .unsubscribe_backoff(Duration::from_secs(1))
        // In a cluster on a LAN all members are one hop away; the mesh repairs losses.
        .flood_publish(true)
        // Few announcements suffice, because anti-entropy repairs lost messages. By default, each
        // peer announces every message to a quarter of all peers, at a cost quadratic in their
        // number.
        .gossip_factor(0.0)
        .gossip_lazy(ANNOUNCED_TO)
        .max_transmit_size(MAX_PUBLICATION + ENVELOPE)
        .validation_mode(ValidationMode::Strict)
        .validate_messages()
        .message_id_fn(id_of)
        .build()?;
    let mut gossip = Behaviour::new(MessageAuthenticity::Signed(key.clone()), config)?;
    gossip.subscribe(&replica())?;
    gossip.subscribe(&events())?;
    Ok(gossip)
}

/// Publishes to all members; a failed publication is lost, as gossip may be.
pub(super) fn publish(gossip: &mut Behaviour, publication: &Publication) {
    let topic = match publication {
        Publication::Delta(_) => replica(),
        Publication::Events(_) | Publication::EventNews(_) => events(),
    };
    let bytes = wire::encode(publication);
    let length = bytes.len();
    match gossip.publish(topic, bytes) {
        // No subscribed peer, or a duplicate.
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

/// Validates a gossip message: returns whether to forward it, and the author and publication if
/// valid.
///
/// The author must be a member: a member that has not yet received a revocation still forwards
/// messages of the revoked node.
pub(super) fn check(
    message: &Message,
    allowed: impl FnOnce(NodeId) -> bool,
) -> (MessageAcceptance, Option<(NodeId, Publication)>) {
    let author = message.source.as_ref().and_then(node_of).filter(|node| allowed(*node));
    let Some(author) = author else { return (MessageAcceptance::Ignore, None) };
    match wire::decode(&message.data) {
        Ok(publication) => (MessageAcceptance::Accept, Some((author, publication))),
        // Members of a later version may depend on this node for forwarding.
        Err(wire::DecodeError::Version(_) | wire::DecodeError::Unknown) => {
            (MessageAcceptance::Accept, None)
        }
        Err(wire::DecodeError::Empty | wire::DecodeError::Garbled) => {
            tracing::debug!(peer = ?author, "publication cannot be read");
            (MessageAcceptance::Reject, None)
        }
    }
}

fn replica() -> IdentTopic {
    IdentTopic::new("covey/replica/1")
}

fn events() -> IdentTopic {
    IdentTopic::new("covey/events/1")
}

/// Derives the id of a message from author and content, so that duplicates travel once.
fn id_of(message: &Message) -> MessageId {
    let mut hasher = blake3::Hasher::new();
    if let Some(author) = message.source {
        hasher.update(&author.to_bytes());
    }
    hasher.update(&message.data);
    let hash = hasher.finalize();
    MessageId::new(hash.as_bytes().get(..ID_LEN).unwrap_or_default())
}
