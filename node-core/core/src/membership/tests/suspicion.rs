//! Timeout of a suspicion.

use std::time::Duration;

use covey_types::limits::{SILENCE_TIMEOUT, SILENCE_UNCONFIRMED};

use super::watcher::{Watcher, liveness_stamp, peer};
use crate::{
    membership::{CONFIRMATIONS, timeout},
    message::DetectorMessage,
    records::PeerState,
};

#[test]
fn timeout_shrinks_with_confirmations_to_its_minimum() {
    let spans: Vec<_> = (0..=CONFIRMATIONS).map(|confirmed| timeout(confirmed, 9)).collect();

    assert_eq!(spans.first(), Some(&SILENCE_UNCONFIRMED));
    assert_eq!(spans.last(), Some(&SILENCE_TIMEOUT));
    assert!(spans.is_sorted_by(|longer, shorter| longer > shorter), "{spans:?}");
    let steps: Vec<_> = spans.windows(2).map(|pair| pair[0] - pair[1]).collect();
    assert!(steps.is_sorted_by(|more, less| more > less), "the first tell most: {steps:?}");
}

/// Without another member that could suspect the peer, no confirmation is awaited.
#[test]
fn required_confirmations_are_capped_by_the_cluster_size() {
    assert_eq!(timeout(0, 0), SILENCE_TIMEOUT);
    assert_eq!(timeout(1, 1), SILENCE_TIMEOUT);
    assert_eq!(timeout(0, 1), SILENCE_UNCONFIRMED);
}

#[test]
fn independent_confirmations_count_and_duplicates_do_not() {
    assert_eq!(falls_after(&[]), SILENCE_UNCONFIRMED);
    let once = falls_after(&[2]);
    assert!(once < SILENCE_UNCONFIRMED && once > SILENCE_TIMEOUT, "{once:?}");
    assert_eq!(falls_after(&[2, 2, 2, 2]), once);
    assert!(falls_after(&[2, 3]) < once);
    assert_eq!(falls_after(&[2, 3, 4]), SILENCE_TIMEOUT);
}

/// Returns the silence after which the first of five peers is down if `accusers` accuse it, with a
/// precision of 100 ms.
fn falls_after(accusers: &[u8]) -> Duration {
    let mut watcher = Watcher::of(5);
    let start = watcher.node.peers[&peer(1)].phi.clone();
    let others = [2, 3, 4, 5];
    watcher.receive_heartbeats_for(Duration::from_secs(3), &others);
    for accuser in accusers {
        watcher.receive(
            *accuser,
            DetectorMessage::Accusation { target: peer(1), stamp: liveness_stamp(0) },
        );
    }
    while watcher.state(1) != PeerState::Down {
        watcher.receive_heartbeats_for(Duration::from_millis(100), &[]);
        for other in others {
            watcher.heartbeat(other, liveness_stamp(0));
        }
    }
    let silence = start.silence(watcher.now.at);
    let tenths = silence.as_millis() / 100 * 100;
    Duration::from_millis(u64::try_from(tenths).unwrap())
}
