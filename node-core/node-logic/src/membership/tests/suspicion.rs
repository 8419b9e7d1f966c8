//! Timeout of a suspicion.

use std::time::Duration;

use covey_types::limits::{SILENCE_TIMEOUT, UNCONFIRMED_SILENCE_TIMEOUT};

use super::watcher::{Watcher, liveness_version, peer};
use crate::{
    membership::{CONFIRMATIONS, timeout},
    message::DetectorMessage,
    records::PeerState,
};

#[test]
fn timeout_shrinks_with_confirmations_to_its_minimum() {
    let timeouts: Vec<_> = (0..=CONFIRMATIONS)
        .map(|confirmations| timeout(confirmations, 9))
        .collect();

    assert_eq!(timeouts.first(), Some(&UNCONFIRMED_SILENCE_TIMEOUT));
    assert_eq!(timeouts.last(), Some(&SILENCE_TIMEOUT));
    assert!(timeouts.is_sorted_by(|longer, shorter| longer > shorter), "{timeouts:?}");
    let steps: Vec<_> = timeouts.windows(2).map(|pair| pair[0] - pair[1]).collect();
    assert!(
        steps.is_sorted_by(|more, less| more > less),
        "the first confirmations shorten the timeout most: {steps:?}"
    );
}

/// Without another member that could suspect the peer, no confirmation is awaited.
#[test]
fn required_confirmations_are_capped_by_the_cluster_size() {
    assert_eq!(timeout(0, 0), SILENCE_TIMEOUT);
    assert_eq!(timeout(1, 1), SILENCE_TIMEOUT);
    assert_eq!(timeout(0, 1), UNCONFIRMED_SILENCE_TIMEOUT);
}

#[test]
fn independent_confirmations_count_and_duplicates_do_not() {
    assert_eq!(silence_until_down(&[]), UNCONFIRMED_SILENCE_TIMEOUT);
    let with_one_accuser = silence_until_down(&[2]);
    assert!(
        with_one_accuser < UNCONFIRMED_SILENCE_TIMEOUT && with_one_accuser > SILENCE_TIMEOUT,
        "{with_one_accuser:?}"
    );
    assert_eq!(silence_until_down(&[2, 2, 2, 2]), with_one_accuser);
    assert!(silence_until_down(&[2, 3]) < with_one_accuser);
    assert_eq!(silence_until_down(&[2, 3, 4]), SILENCE_TIMEOUT);
}

/// Returns the silence after which the first of five peers is down if `accusers` accuse it, with a
/// precision of 100 ms.
fn silence_until_down(accusers: &[u8]) -> Duration {
    let mut watcher = Watcher::with_live_peers(5);
    let initial_phi = watcher.node.peers[&peer(1)].phi.clone();
    let live_peers = [2, 3, 4, 5];
    watcher.receive_heartbeats_for(Duration::from_secs(3), &live_peers);
    for accuser in accusers {
        watcher.receive(
            *accuser,
            DetectorMessage::Accusation { target: peer(1), version: liveness_version(0) },
        );
    }
    while watcher.state(1) != PeerState::Down {
        watcher.receive_heartbeats_for(Duration::from_millis(100), &[]);
        for live_peer in live_peers {
            watcher.heartbeat(live_peer, liveness_version(0));
        }
    }
    let silence = initial_phi.silence(watcher.now.at);
    let rounded_ms = silence.as_millis() / 100 * 100;
    Duration::from_millis(u64::try_from(rounded_ms).unwrap())
}
