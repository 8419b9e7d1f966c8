//! Heartbeats, accusations and refutations.

use std::time::Duration;

use covey_types::ids::Incarnation;

use super::watcher::{ME, Watcher, liveness_version, peer};
use crate::{
    message::{DetectorMessage, LivenessVersion, LogVersion, Reachability},
    outbox::DialFailure,
    records::PeerState,
};

#[test]
fn heartbeats_share_the_wakeups_of_late_checks() {
    let mut watcher = Watcher::connected(0);
    let start = watcher.now.at;

    for _ in 0..100 {
        watcher.node.stay_alert(watcher.now.at);
        let pause = watcher.node.next_timeout().since(watcher.now.at);
        watcher.advance_clock(pause + Duration::from_millis(1));
        watcher.node.on_timeout(watcher.now, &mut watcher.out);
    }

    assert_eq!(watcher.now.at.since(start), Duration::from_millis(100 * 101));
    assert_eq!(watcher.node.seq, 20);
}

#[test]
fn single_heartbeat_does_not_mark_a_peer_alive() {
    let mut watcher = Watcher::connected(1);

    watcher.heartbeat(1, liveness_version(0));

    assert_eq!(watcher.state(1), PeerState::Unseen);
    watcher.heartbeat(1, liveness_version(0));
    assert_eq!(watcher.state(1), PeerState::Alive);
}

#[test]
fn heartbeat_without_an_echo_is_late_and_has_no_round_trip() {
    let mut watcher = Watcher::with_live_peers(1);
    let before_echo = &watcher.node.peers[&peer(1)];
    assert_eq!((before_echo.late_percent(), before_echo.round_trip(95)), (100, None));
    let (seq, _) = before_echo.pending_echo.unwrap();

    watcher.receive(1, DetectorMessage::Echo { seq });

    let after_echo = &watcher.node.peers[&peer(1)];
    assert!(after_echo.late_percent() < 100 && after_echo.round_trip(95).is_some());
}

#[test]
fn accused_node_broadcasts_a_refutation_with_a_higher_count() {
    let mut watcher = Watcher::with_live_peers(3);

    watcher.receive(1, DetectorMessage::Accusation { target: ME, version: liveness_version(0) });

    let refutation = DetectorMessage::Refutation { target: ME, version: liveness_version(1) };
    assert_eq!(watcher.take_messages(), [1, 2, 3].map(|number| (peer(number), refutation)));
}

#[test]
fn refuted_accusation_is_answered_to_the_accuser_only() {
    let mut watcher = Watcher::with_live_peers(3);
    watcher.receive(1, DetectorMessage::Accusation { target: ME, version: liveness_version(0) });
    watcher.take_messages();

    watcher.receive(2, DetectorMessage::Accusation { target: ME, version: liveness_version(0) });

    let refutation = DetectorMessage::Refutation { target: ME, version: liveness_version(1) };
    assert_eq!(watcher.take_messages(), [(peer(2), refutation)]);
}

#[test]
fn refutation_ends_suspicion_and_reaches_the_other_accusers() {
    let mut watcher = Watcher::with_live_peers(3);
    watcher.receive_heartbeats_for(Duration::from_secs(3), &[2, 3]);
    assert_eq!(watcher.state(1), PeerState::Suspect);
    watcher
        .receive(3, DetectorMessage::Accusation { target: peer(1), version: liveness_version(0) });
    watcher.take_messages();

    let refutation = DetectorMessage::Refutation { target: peer(1), version: liveness_version(1) };
    watcher.receive(2, refutation);

    assert_eq!(watcher.state(1), PeerState::Alive);
    assert_eq!(watcher.take_messages(), [(peer(3), refutation)]);
}

#[test]
fn suspicion_is_sent_to_the_suspect_and_broadcast() {
    let mut watcher = Watcher::with_live_peers(4);

    watcher.receive_heartbeats_for(Duration::from_secs(3), &[2, 3, 4]);

    let accusation = DetectorMessage::Accusation { target: peer(1), version: liveness_version(0) };
    let accusations: Vec<_> = watcher
        .take_messages()
        .into_iter()
        .filter(|(_, message)| *message == accusation)
        .collect();
    for number in 1..=4 {
        assert!(accusations.contains(&(peer(number), accusation)), "{number}: {accusations:?}");
    }
}

#[test]
fn older_liveness_versions_are_ignored() {
    let mut watcher = Watcher::with_live_peers(3);
    watcher.heartbeat(1, liveness_version(2));
    watcher.receive_heartbeats_for(Duration::from_secs(3), &[2, 3]);
    assert_eq!(watcher.state(1), PeerState::Suspect);
    let old_incarnation_version = LivenessVersion { incarnation: Incarnation(4), refuted: 9 };
    watcher.take_messages();

    for old_version in [liveness_version(1), old_incarnation_version] {
        watcher.heartbeat(1, old_version);
        watcher.receive(2, DetectorMessage::Refutation { target: peer(1), version: old_version });
        watcher.receive(2, DetectorMessage::Accusation { target: peer(1), version: old_version });
    }
    watcher.receive(1, DetectorMessage::Goodbye { incarnation: Incarnation(4) });
    watcher.receive(1, DetectorMessage::Sleep { incarnation: Incarnation(4), seq: 1_000 });
    watcher
        .receive(2, DetectorMessage::Refutation { target: peer(1), version: liveness_version(2) });

    assert_eq!(watcher.state(1), PeerState::Suspect);
    assert_eq!(watcher.node.peers[&peer(1)].version, liveness_version(2));
    assert!(watcher.node.peers[&peer(1)].accusers.is_empty());
    let refutation = DetectorMessage::Refutation { target: peer(1), version: liveness_version(2) };
    assert_eq!(
        watcher.take_messages(),
        [(peer(2), refutation)],
        "only the suspicion of this incarnation is refuted"
    );
}

#[test]
fn later_incarnation_needs_two_heartbeats_and_voids_the_earlier() {
    let mut watcher = Watcher::with_live_peers(2);
    watcher.receive(1, DetectorMessage::Goodbye { incarnation: Incarnation(5) });
    let next_version = LivenessVersion { incarnation: Incarnation(6), refuted: 0 };

    watcher.heartbeat(1, next_version);
    assert_eq!(watcher.state(1), PeerState::Left);
    watcher.heartbeat(1, liveness_version(7));
    assert_eq!(watcher.state(1), PeerState::Left);
    watcher.heartbeat(1, next_version);

    assert_eq!(watcher.state(1), PeerState::Alive);
}

#[test]
fn peer_confirmed_by_another_member_stays_alive() {
    let mut watcher = Watcher::with_live_peers(3);

    for _ in 0..40 {
        watcher.receive_heartbeats_for(Duration::from_millis(500), &[2, 3]);
        let probes: Vec<_> = watcher
            .take_messages()
            .into_iter()
            .filter(|(_, message)| matches!(message, DetectorMessage::Probe { .. }))
            .collect();
        if !probes.is_empty() {
            let target = peer(1);
            let incarnation = Incarnation(5);
            let reach = Reachability::Heard { silence_ms: 400 };
            watcher.receive(2, DetectorMessage::ProbeAnswer { target, incarnation, reach });
        }
        assert_eq!(watcher.state(1), PeerState::Alive);
    }
}

/// A stale observation by another member does not prove liveness.
#[test]
fn stale_confirmation_does_not_keep_a_peer_alive() {
    let mut watcher = Watcher::with_live_peers(3);
    watcher.receive_heartbeats_for(Duration::from_secs(3), &[2, 3]);
    let target = peer(1);
    let incarnation = Incarnation(5);

    let reach = Reachability::Heard { silence_ms: 3_000 };
    watcher.receive(2, DetectorMessage::ProbeAnswer { target, incarnation, reach });

    assert_eq!(watcher.state(1), PeerState::Suspect);
}

/// The last heartbeats before a sleep arrive after its announcement.
#[test]
fn heartbeat_from_before_a_sleep_does_not_revive_the_peer() {
    let mut watcher = Watcher::with_live_peers(2);
    let incarnation = Incarnation(5);
    let log = LogVersion::CURRENT;

    watcher.receive(1, DetectorMessage::Sleep { incarnation, seq: 1_000 });
    for seq in 990..1_001 {
        watcher.receive(
            1,
            DetectorMessage::Heartbeat { version: liveness_version(0), seq, resuming: false, log },
        );
    }
    assert_eq!(watcher.state(1), PeerState::Sleeping);
    for seq in 1_001..1_003 {
        watcher.receive(
            1,
            DetectorMessage::Heartbeat { version: liveness_version(0), seq, resuming: true, log },
        );
    }

    assert_eq!(watcher.state(1), PeerState::Alive);
    assert!(watcher.node.is_resuming(peer(1)));
}

/// The listener of a killed process may accept one more connection before it is closed.
#[test]
fn first_dial_that_fails_after_a_closed_connection_is_repeated_at_once() {
    let mut watcher = Watcher::with_live_peers(2);

    watcher.node.on_disconnected(watcher.now, peer(1), &mut watcher.out);
    assert_eq!(watcher.take_dial_count(), 1);
    for expected_dials in [1, 0] {
        let failure = DialFailure::Unreachable;
        watcher
            .node
            .on_dial_failed(watcher.now, peer(1), failure, &mut watcher.out);
        assert_eq!(watcher.take_dial_count(), expected_dials);
    }
}

/// No time passes between the closed connection and the verdict.
#[test]
fn killed_peer_is_down_at_once_although_its_listener_accepted_a_dial() {
    let mut watcher = Watcher::with_live_peers(2);
    let target = peer(1);
    let incarnation = Incarnation(5);
    watcher.node.on_disconnected(watcher.now, target, &mut watcher.out);
    let reach = Reachability::Refused;
    watcher.receive(2, DetectorMessage::ProbeAnswer { target, incarnation, reach });

    for failure in [DialFailure::Unreachable, DialFailure::Refused] {
        assert_eq!((watcher.state(1), watcher.take_dial_count()), (PeerState::Alive, 1));
        watcher
            .node
            .on_dial_failed(watcher.now, target, failure, &mut watcher.out);
    }

    assert_eq!(watcher.state(1), PeerState::Down);
}
