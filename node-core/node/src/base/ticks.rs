//! Timer of the work that a node repeats until it stops.

use std::time::Duration;

use covey_core::Input;
use tokio::{
    sync::mpsc,
    time::{Interval, MissedTickBehavior, interval},
};

/// Timer that ends with the node; a late tick delays the following ones.
#[derive(Debug)]
pub(crate) struct Ticks {
    interval: Interval,
    /// Input queue of the node; closes when the node ends.
    inputs: mpsc::Sender<Input>,
}

impl Ticks {
    /// Creates a timer whose first tick is due at once.
    pub(crate) fn new(period: Duration, inputs: &mpsc::Sender<Input>) -> Self {
        let mut interval = interval(period);
        interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self { interval, inputs: inputs.clone() }
    }

    /// Waits for the next tick; returns `false` once the node has stopped.
    pub(crate) async fn next(&mut self) -> bool {
        tokio::select! {
            _ = self.interval.tick() => true,
            () = self.inputs.closed() => false,
        }
    }
}
