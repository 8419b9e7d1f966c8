//! Phi accrual: suspicion as a function of silence.

use std::time::Duration;

use covey_types::{limits::HEARTBEAT_INTERVAL, time::Instant};

use crate::membership::PhiEstimator;

#[test]
fn suspicion_grows_with_silence() {
    let (phi, _) = with_regular_heartbeats(20);

    let values: Vec<f64> = [0, 500, 1_000, 2_000]
        .iter()
        .map(|ms| phi.value(Duration::from_millis(*ms)))
        .collect();

    assert!(values.is_sorted());
    assert!(values[1] < 1.0);
    assert!(values[3] > PhiEstimator::THRESHOLD);
}

#[test]
fn irregular_peer_is_given_more_time() {
    let (regular_phi, _) = with_regular_heartbeats(20);
    let mut irregular_phi = PhiEstimator::default();
    let mut at = Instant(0);
    for n in 0..20_u64 {
        at = at + HEARTBEAT_INTERVAL + Duration::from_millis(n % 4 * 300);
        irregular_phi.record_heartbeat(at);
    }

    let silence = Duration::from_millis(1_500);

    assert!(irregular_phi.value(silence) < regular_phi.value(silence));
}

#[test]
fn local_timer_delay_does_not_count_as_silence() {
    let (mut phi, last_heartbeat) = with_regular_heartbeats(20);
    let stall = Duration::from_secs(10);

    phi.exclude(last_heartbeat + stall, stall);

    assert_eq!(phi.silence(last_heartbeat + stall), Duration::ZERO);
}

/// Returns an estimator that has recorded `count` punctual heartbeats, and the time of the last
/// one.
fn with_regular_heartbeats(count: u32) -> (PhiEstimator, Instant) {
    let mut phi = PhiEstimator::default();
    let mut at = Instant(0);
    for _ in 0..count {
        at = at + HEARTBEAT_INTERVAL;
        phi.record_heartbeat(at);
    }
    (phi, at)
}
