//! Timer of the work that a node repeats until it stops.

use std::time::Duration;

use covey_core::Input;
use covey_os::timer::Ticker;
use tokio::sync::mpsc;

/// Coalesced timer that ends with the node; a late tick delays the following ones.
#[derive(Debug)]
pub(crate) struct Ticks {
    ticker: Ticker,
    /// Input queue of the node; closes when the node ends.
    inputs: mpsc::Sender<Input>,
}

impl Ticks {
    /// Creates a timer whose first tick is due at once.
    pub(crate) fn new(period: Duration, inputs: &mpsc::Sender<Input>) -> Self {
        Self { ticker: Ticker::new(period), inputs: inputs.clone() }
    }

    /// Waits for the next tick; returns `false` once the node has stopped.
    pub(crate) async fn next(&mut self) -> bool {
        tokio::select! {
            () = self.ticker.tick() => true,
            () = self.inputs.closed() => false,
        }
    }
}
