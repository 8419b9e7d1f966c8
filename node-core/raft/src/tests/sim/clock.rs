//! World time as seen by a machine: the time of the last synchronization, plus the time that has
//! passed in its runtime since.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::time::Instant;

/// World time in microseconds, read from inside a machine. Clones share the clock.
#[derive(Clone, Debug, Default)]
pub(super) struct Clock(Arc<Mutex<Reading>>);

#[derive(Clone, Copy, Debug, Default)]
struct Reading {
    world: u64,
    /// Instant of the last synchronization; `None` while the clock is stopped.
    at: Option<Instant>,
}

impl Clock {
    /// Sets the world time, and lets it advance.
    pub(super) fn set(&self, world: u64) {
        *self.0.lock().unwrap() = Reading { world, at: Some(Instant::now()) };
    }

    /// Fixes the world time, regardless of the machine's clock.
    pub(super) fn stop(&self, world: u64) {
        *self.0.lock().unwrap() = Reading { world, at: None };
    }

    pub(super) fn now(&self) -> u64 {
        let Reading { world, at } = *self.0.lock().unwrap();
        let since = at.map_or(Duration::ZERO, |at| at.elapsed());
        world + u64::try_from(since.as_micros()).unwrap()
    }
}
