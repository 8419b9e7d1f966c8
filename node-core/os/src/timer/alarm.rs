//! Exact timer that wakes the process only once.
//!
//! Tokio's timer wheel wakes the process twice for a deadline that is more than 64 ms away: first
//! to move the timer to the finest level, and then to fire it. On Linux, a `timerfd` avoids that.

#[cfg(target_os = "linux")]
use std::{io, os::fd::OwnedFd, time::Duration};

#[cfg(target_os = "linux")]
use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
    timerfd_settime,
};
#[cfg(target_os = "linux")]
use tokio::io::{Interest, unix::AsyncFd};
use tokio::time::{Instant, sleep_until};

/// Reusable exact timer, for work that goes on while a node is idle.
#[derive(Debug, Default)]
pub struct Alarm {
    #[cfg(target_os = "linux")]
    timer: KernelTimer,
}

#[cfg(target_os = "linux")]
#[derive(Debug, Default)]
struct KernelTimer {
    /// Created at the first use.
    descriptor: Option<AsyncFd<OwnedFd>>,
    /// Time for which the descriptor is set, until its expiry has been read.
    deadline: Option<Instant>,
}

impl Alarm {
    /// Waits until `deadline`. Cancel safe, and cheap to call again with the same deadline.
    pub async fn sleep_until(&mut self, deadline: Instant) {
        // Without coalescing, the clock may be a simulated one, which the kernel does not know.
        #[cfg(target_os = "linux")]
        if super::WAITERS.get().is_some()
            && self.timer.suits(deadline)
            && self.timer.sleep_until(deadline).await.is_ok()
        {
            return;
        }

        sleep_until(deadline).await;
    }
}

#[cfg(target_os = "linux")]
impl KernelTimer {
    /// Shortest wait that is worth the system calls.
    const MIN_WAIT: Duration = Duration::from_millis(64);

    fn suits(&self, deadline: Instant) -> bool {
        self.deadline == Some(deadline) || Instant::now() + Self::MIN_WAIT <= deadline
    }

    #[expect(deprecated, reason = "the successor is unsafe; an owned descriptor stays valid")]
    async fn sleep_until(&mut self, deadline: Instant) -> io::Result<()> {
        let descriptor = match &mut self.descriptor {
            Some(descriptor) => descriptor,
            empty @ None => {
                let flags = TimerfdFlags::CLOEXEC | TimerfdFlags::NONBLOCK;
                let created = timerfd_create(TimerfdClockId::Monotonic, flags)?;
                empty.insert(AsyncFd::with_interest(created, Interest::READABLE)?)
            }
        };

        // Setting the timer discards an unread expiry. A time of zero would switch it off.
        if self.deadline != Some(deadline) {
            let wait = deadline.duration_since(Instant::now()).max(Duration::from_nanos(1));
            let times = Itimerspec {
                it_interval: Timespec::default(),
                it_value: wait.try_into().map_err(io::Error::other)?,
            };
            timerfd_settime(descriptor.get_ref(), TimerfdTimerFlags::empty(), &times)?;
            self.deadline = Some(deadline);
        }

        descriptor
            .async_io(Interest::READABLE, |timer| Ok(rustix::io::read(timer, &mut [0_u8; 8])?))
            .await?;
        self.deadline = None;
        Ok(())
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn expiry_of_a_cancelled_wait_does_not_end_the_next_one() {
        let mut timer = KernelTimer::default();
        let first = Instant::now() + KernelTimer::MIN_WAIT;
        let _ = timeout(Duration::ZERO, timer.sleep_until(first)).await;
        sleep_until(first).await;

        let second = Instant::now() + KernelTimer::MIN_WAIT;
        timer.sleep_until(second).await.unwrap();

        assert!(second <= Instant::now());
        // A deadline in the past ends the wait too.
        timer.sleep_until(second).await.unwrap();
    }
}
