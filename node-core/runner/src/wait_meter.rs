//! Share of an instance's time in calls that it spends waiting for other agents or for locks.
//!
//! A slow agent makes all its callers slow. This share tells the one from the others. The host
//! reports the calls to the instance, and the node reports its *waits*.
//!
//! A request does not say which call caused it, so each open wait is taken to block one call in
//! progress. Subtracting response times instead would count parallel requests several times, and
//! would blame an agent for the queue that builds up while it waits.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::recent::RecentSums;

/// Measures the waiting share of one instance.
#[derive(Debug, Default)]
pub(crate) struct WaitMeter(Arc<Mutex<WaitState>>);

#[derive(Debug, Default)]
struct WaitState {
    /// Calls to the instance, queued or in progress.
    calls: u32,
    /// Open waits of the instance.
    waits: u32,
    /// Concurrency limit at the latest wait; zero before the first.
    concurrency: u32,
    /// End of the time that `times` covers.
    measured_until: Option<Instant>,
    times: RecentSums<HandlingTimes>,
}

/// Times summed over all calls in progress.
#[derive(Debug, Default)]
struct HandlingTimes {
    total: Duration,
    waiting: Duration,
}

/// Call to an instance, which is measured until this value is dropped.
#[derive(Debug)]
pub(crate) struct MeasuredCall<'a>(&'a WaitMeter);

/// Wait of an agent, which is measured until this value is dropped.
#[derive(Debug)]
pub struct MeasuredWait(Arc<Mutex<WaitState>>);

impl WaitMeter {
    pub(crate) fn begin_call(&self) -> MeasuredCall<'_> {
        self.0.lock().advance().calls += 1;
        MeasuredCall(self)
    }

    /// Begins a wait of an instance that handles up to `concurrency` calls at once.
    pub(crate) fn begin_wait(&self, concurrency: u32) -> MeasuredWait {
        let mut state = self.0.lock();
        state.concurrency = concurrency;
        state.advance().waits += 1;
        MeasuredWait(Arc::clone(&self.0))
    }

    /// Returns the recent waiting share in parts per million; `None` before the first call.
    pub(crate) fn waiting_ppm(&self) -> Option<u32> {
        let mut state = self.0.lock();
        let [previous, current] = state.advance().times.periods();

        let waiting = (previous.waiting + current.waiting).as_nanos();
        let total = (previous.total + current.total).as_nanos();
        (waiting * 1_000_000).checked_div(total)?.try_into().ok()
    }
}

impl WaitState {
    /// Adds the time since the last change, during which the numbers of calls and waits were fixed.
    fn advance(&mut self) -> &mut Self {
        let now = Instant::now();
        let elapsed = now - self.measured_until.replace(now).unwrap_or(now);

        let in_progress = self.calls.min(self.concurrency.max(1));
        if in_progress > 0 {
            let times = self.times.at(now);
            times.total += elapsed * in_progress;
            times.waiting += elapsed * self.waits.min(in_progress);
        }

        self
    }
}

impl Drop for MeasuredCall<'_> {
    fn drop(&mut self) {
        let WaitMeter(state) = self.0;
        state.lock().advance().calls -= 1;
    }
}

impl Drop for MeasuredWait {
    fn drop(&mut self) {
        self.0.lock().advance().waits -= 1;
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    /// Measures two seconds of `calls`, with `waits` open during the first second.
    async fn waiting_ppm(concurrency: u32, calls: u32, waits: u32) -> Option<u32> {
        let meter = WaitMeter::default();
        let _calls: Vec<_> = (0..calls).map(|_| meter.begin_call()).collect();
        let waits: Vec<_> = (0..waits).map(|_| meter.begin_wait(concurrency)).collect();

        advance(Duration::from_secs(1)).await;
        drop(waits);
        advance(Duration::from_secs(1)).await;
        meter.waiting_ppm()
    }

    #[tokio::test(start_paused = true)]
    async fn each_wait_blocks_one_call_in_progress() {
        assert_eq!(waiting_ppm(1, 1, 0).await, Some(0));
        assert_eq!(waiting_ppm(1, 1, 1).await, Some(500_000));
        assert_eq!(waiting_ppm(64, 1, 5).await, Some(500_000), "parallel waits count once");
        assert_eq!(waiting_ppm(1, 5, 1).await, Some(500_000), "queued calls are not work");
        assert_eq!(waiting_ppm(64, 5, 1).await, Some(100_000), "the other calls keep working");
        assert_eq!(waiting_ppm(1, 0, 1).await, None, "no caller is delayed");
    }
}
