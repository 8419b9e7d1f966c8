//! Coalesced timers, for periodic work that needs no exact time.
//!
//! The event loop of a node wakes up for its failure detector: twice a second at rest, and
//! otherwise ten times. A timer of this module fires at such a wake-up if one is close to its due
//! time, and so causes no wake-up itself. It fires at most a tenth of its period early or late,
//! even if the event loop stalls. Without [`enable_coalescing`], as in simulations, the timers are
//! exact.

mod alarm;

use std::{
    sync::{Mutex, MutexGuard, OnceLock, PoisonError},
    time::Duration,
};

use covey_types::limits::HEARTBEAT_INTERVAL;
use tokio::{
    sync::oneshot,
    time::{Instant, Interval, MissedTickBehavior, interval, interval_at, sleep_until, timeout_at},
};

pub use self::alarm::Alarm;

/// How early a timer may fire. A task sets its next timer slightly after a wake-up. Without this
/// margin, the timer would not be quite due at the wake-up one period later, and would miss it.
const MAX_ADVANCE: Duration = Duration::from_millis(50);

/// Waiting timers of this process; set once coalescing is enabled.
static WAITERS: OnceLock<Waiters> = OnceLock::new();

/// Timers that wait for a wake-up.
#[derive(Debug, Default)]
struct Waiters(Mutex<Vec<Waiter>>);

#[derive(Debug)]
struct Waiter {
    /// Time from which a wake-up fires the timer.
    earliest: Instant,
    /// Nothing is ever sent: dropping the sender fires the timer.
    sender: oneshot::Sender<()>,
}

/// Periodic coalesced timer; a late tick delays the following ones.
#[derive(Debug)]
pub struct Ticker {
    /// `None` if coalescing was disabled when the timer was created.
    waiters: Option<&'static Waiters>,
    /// Fires the tick if no shared wake-up does so first.
    interval: Interval,
    /// Signal of the shared wake-up for the next tick.
    wakeup: Option<oneshot::Receiver<()>>,
}

/// Coalesces the timers that this process creates from now on.
pub fn enable_coalescing() {
    WAITERS.get_or_init(Waiters::default);
}

/// Fires the timers that are due, since the process is awake anyway.
pub fn share_wakeup() {
    if let Some(waiters) = WAITERS.get() {
        waiters.fire();
    }
}

/// Waits for about `period`. Returns how much later than allowed the wait ended, which shows for
/// how long the process was stalled.
pub async fn pause(period: Duration) -> Duration {
    pause_between(period, period).await
}

/// Like [`pause`], but while the event loop rests, waits for its next wake-up: about half a second
/// at most. For polls of state that seldom changes without ending that rest.
pub async fn pause_lazily(period: Duration) -> Duration {
    pause_between(period, period.max(HEARTBEAT_INTERVAL)).await
}

/// Waits for the first shared wake-up after about `period`, and for about `limit` at most.
async fn pause_between(period: Duration, limit: Duration) -> Duration {
    if let Some(waiters) = WAITERS.get() {
        let (wakeup, latest) = waiters.add(period, limit);
        // The pause is over either way: by a shared wake-up, or by the timeout.
        let _ = timeout_at(latest, wakeup).await;
        return latest.elapsed();
    }

    let due = Instant::now() + period;
    sleep_until(due).await;
    due.elapsed()
}

impl Waiters {
    /// Adds a timer. Returns a receiver that completes at a suitable shared wake-up, and the
    /// deadline at which the caller must wake up by itself if none has come.
    fn add(&self, period: Duration, limit: Duration) -> (oneshot::Receiver<()>, Instant) {
        let now = Instant::now();
        let earliest = now + period.saturating_sub(MAX_ADVANCE.min(period / 10));
        let latest = now + limit + limit / 10;
        let (sender, receiver) = oneshot::channel();

        // Forget the timers that were cancelled, or that have timed out on their own.
        let mut waiters = self.lock();
        waiters.retain(|waiter| !waiter.sender.is_closed());
        waiters.push(Waiter { earliest, sender });

        (receiver, latest)
    }

    /// Fires the timers that are due, by dropping their senders.
    fn fire(&self) {
        let now = Instant::now();
        self.lock().retain(|waiter| now < waiter.earliest);
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Waiter>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Ticker {
    /// Creates a timer whose first tick is due at once.
    #[must_use]
    pub fn new(period: Duration) -> Self {
        let mut interval = interval(period);
        interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self { waiters: WAITERS.get(), interval, wakeup: None }
    }

    /// Waits for the next tick. Cancel safe.
    pub async fn tick(&mut self) {
        if let Some(wakeup) = &mut self.wakeup {
            tokio::select! {
                _ = wakeup => {}
                _ = self.interval.tick() => {}
            }
        } else {
            self.interval.tick().await;
        }

        if let Some(waiters) = self.waiters {
            let period = self.interval.period();
            let (wakeup, latest) = waiters.add(period, period);
            self.wakeup = Some(wakeup);
            // The interval is replaced, because after a `reset` Tokio would still wake up at the
            // former deadline.
            self.interval = interval_at(latest, period);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::task::Task;

    #[tokio::test(start_paused = true)]
    async fn ticks_drift_towards_the_wakeups_and_stay_there() {
        let ticks = ticks_with_wakeups(&[25, 126, 227, 328, 429, 530]).await;

        assert_eq!(ticks, [0, 110, 220, 328, 429, 530]);
    }

    #[tokio::test(start_paused = true)]
    async fn ticks_continue_while_the_event_loop_stalls() {
        let ticks = ticks_with_wakeups(&[101]).await;

        assert_eq!(ticks, [0, 101, 211, 321, 431, 541]);
    }

    /// Returns the times of six ticks with a period of 100 ms. All times are milliseconds.
    async fn ticks_with_wakeups(wakeups: &'static [u64]) -> Vec<u128> {
        let waiters: &'static Waiters = Box::leak(Box::default());
        let start = Instant::now();
        let _event_loop = Task::spawn(async move {
            for ms in wakeups {
                sleep_until(start + Duration::from_millis(*ms)).await;
                waiters.fire();
            }
        });
        let period = Duration::from_millis(100);
        let mut ticker = Ticker { waiters: Some(waiters), ..Ticker::new(period) };
        let mut ticks = Vec::new();
        for _ in 0..6 {
            ticker.tick().await;
            ticks.push(start.elapsed().as_millis());
        }
        ticks
    }
}
