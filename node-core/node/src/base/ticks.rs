//! Timers for periodic background work.

use std::time::Duration;

use covey_node_logic::Input;
use covey_os::{
    clock,
    timer::{Alarm, Ticker},
};
use tokio::{sync::mpsc, time::Instant};

/// Shortest sleep of [`next_second`], in milliseconds.
pub(crate) const MIN_WAIT_MS: u64 = 200;

/// Periodic timer that ends with the node. Its ticks are aligned with those of the event loop, so
/// that the computer wakes up less often. A late tick delays the following ones.
#[derive(Debug)]
pub struct Ticks {
    ticker: Ticker,
    /// Input queue of the node; closes when the node ends.
    inputs: mpsc::Sender<Input>,
}

impl Ticks {
    /// Creates a timer whose first tick is due at once.
    pub fn new(period: Duration, inputs: &mpsc::Sender<Input>) -> Self {
        Self { ticker: Ticker::new(period), inputs: inputs.clone() }
    }

    /// Waits for the next tick; returns `false` once the node has stopped.
    pub async fn next(&mut self) -> bool {
        tokio::select! {
            () = self.ticker.tick() => true,
            () = self.inputs.closed() => false,
        }
    }
}

/// Sleeps until the wall clock is `offset_ms` past a full second, such as 12:00:01.300 for 300.
///
/// If that is less than 0.2 s away, sleeps for a second longer, because CPU usage can't be measured
/// over a shorter span.
pub(crate) async fn next_second(alarm: &mut Alarm, offset_ms: u64) {
    // Milliseconds past the full second at which the minimum wait would end.
    let earliest_ms = (clock::wall().0 + MIN_WAIT_MS) % 1_000;
    let extra_wait_ms = (offset_ms + 1_000 - earliest_ms) % 1_000;

    let wait = Duration::from_millis(MIN_WAIT_MS + extra_wait_ms);
    alarm.sleep_until(Instant::now() + wait).await;
}
