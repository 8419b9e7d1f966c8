//! Shared values: the later stamp wins.

use std::sync::Arc;

use covey_types::{hlc::Stamp, time::Wall};

use super::replicas::{A, B, NOW, Replica};
use crate::{
    message::GossipDelta,
    records::{SharedKey, SharedValue, SharedWrite},
};

#[test]
fn later_stamp_wins_in_any_order_of_arrival() {
    let write = |wall, node| {
        let stamp = Stamp { wall: Wall(wall), counter: 0, node };
        SharedWrite::new(
            SharedKey::Revoked(A),
            stamp,
            if wall == 2 {
                SharedValue::Revoked(Arc::default())
            } else {
                SharedValue::Deleted
            },
        )
    };
    let mut x = Replica::new(A);
    let mut y = Replica::new(B);

    x.receive(B, GossipDelta::Shared(vec![write(1, A), write(2, B)]));
    y.receive(A, GossipDelta::Shared(vec![write(2, B), write(1, A)]));

    assert_eq!(
        x.gossip.shared().get(&SharedKey::Revoked(A)),
        Some(&SharedValue::Revoked(Arc::default()))
    );
    assert_eq!(x.gossip.shared().digest(), y.gossip.shared().digest());
}

/// The stamp lies 400 years in the future.
#[test]
fn impossible_stamp_is_refused() {
    let mut b = Replica::new(B);
    let stamp = Stamp { wall: Wall(NOW.wall.0 + 400 * 365 * 86_400_000), counter: 0, node: A };

    b.receive(
        A,
        GossipDelta::Shared(vec![SharedWrite::new(
            SharedKey::Revoked(B),
            stamp,
            SharedValue::Revoked(Arc::default()),
        )]),
    );

    assert_eq!(b.gossip.shared().get(&SharedKey::Revoked(B)), None);
}
