//! A node whose own timers run late.

use std::time::Duration;

use covey_types::{
    limits::{SILENCE_TIMEOUT, SUSPECT_AFTER},
    time::Instant,
};

use super::watcher::Watcher;
use crate::{membership::Health, outbox::InternalEvent, records::PeerState};

#[test]
fn late_timers_stretch_thresholds_at_most_threefold() {
    let mut health = Health::new(Instant(0));

    let thresholds: Vec<_> = (0..20)
        .map(|second| {
            health.on_timer(Instant(second * 1_000_000), Duration::from_millis(200));
            health.stretch(SUSPECT_AFTER)
        })
        .collect();

    assert!(thresholds.is_sorted());
    assert_eq!(thresholds.last(), Some(&(SUSPECT_AFTER * 3)));
}

#[test]
fn thresholds_shrink_when_timers_are_punctual_again() {
    let mut health = Health::new(Instant(0));
    for _ in 0..20 {
        health.on_timer(Instant(0), Duration::from_millis(200));
    }

    for tenth in 0..100 {
        health.on_timer(Instant(tenth * 100_000), Duration::ZERO);
    }

    assert_eq!(health.stretch(SUSPECT_AFTER), SUSPECT_AFTER);
}

#[test]
fn node_with_late_timers_accuses_later() {
    let silence = SILENCE_TIMEOUT + Duration::from_millis(2_500);
    let mut punctual_node = Watcher::with_live_peers(3);
    let mut slow_node = Watcher::with_live_peers(3);
    let timer_delay = Duration::from_millis(300);
    slow_node.receive_late_heartbeats(Duration::from_secs(5), &[1, 2, 3], timer_delay);

    punctual_node.receive_heartbeats_for(silence, &[2, 3]);
    slow_node.receive_late_heartbeats(silence, &[2, 3], timer_delay);

    assert_eq!(punctual_node.state(1), PeerState::Down);
    assert_ne!(slow_node.state(1), PeerState::Down);
}

#[test]
fn stalled_node_waits_for_heartbeats_before_it_suspects_peers() {
    let mut watcher = Watcher::with_live_peers(3);

    watcher.advance_clock(Duration::from_secs(5));
    watcher.receive_heartbeats_for(Duration::from_millis(500), &[]);

    for number in 1..=3 {
        assert_eq!(watcher.state(number), PeerState::Alive);
    }
    assert!(
        watcher
            .take_events()
            .iter()
            .any(|event| matches!(event, InternalEvent::Stalled))
    );
}
