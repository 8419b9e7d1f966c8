//! Pace of the checks.

use std::time::Duration;

use covey_types::limits::{DETECT_INTERVAL, HEARTBEAT_INTERVAL, OVERDUE_AFTER};

use super::watcher::Watcher;

/// Sleeps until the next timeout and handles it. Returns the length of the sleep.
fn sleep_until_timeout(watcher: &mut Watcher) -> Duration {
    let pause = watcher.node.next_timeout().since(watcher.now.at);
    watcher.advance_clock(pause);
    watcher.node.begin_step(watcher.now, &mut watcher.out);
    watcher.node.on_timeout(watcher.now, &mut watcher.out);
    pause
}

#[test]
fn resting_detector_wakes_only_for_its_heartbeats() {
    let mut watcher = Watcher::with_live_peers(1);
    sleep_until_timeout(&mut watcher);

    assert_eq!(sleep_until_timeout(&mut watcher), HEARTBEAT_INTERVAL);
}

#[test]
fn rest_ends_in_time_for_an_overdue_peer() {
    let mut watcher = Watcher::with_live_peers(1);

    let mut silence = Duration::ZERO;
    while watcher.node.overdue(watcher.now).next().is_none() {
        silence += sleep_until_timeout(&mut watcher);
    }

    assert!(silence <= OVERDUE_AFTER + DETECT_INTERVAL, "{silence:?}");
    assert!(sleep_until_timeout(&mut watcher) <= DETECT_INTERVAL);
}

#[test]
fn event_ends_the_rest() {
    let mut watcher = Watcher::with_live_peers(1);

    watcher.node.stay_alert(watcher.now.at);

    for _ in 0..5 {
        assert!(sleep_until_timeout(&mut watcher) <= DETECT_INTERVAL);
    }
}
