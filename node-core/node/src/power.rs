//! Power management of the machine: its battery, and announcements of sleep and shutdown.
//!
//! A node that is warned in time can hand its agents over, so that they need not wait for a
//! failover. Each operating system has a module that listens for its announcements and keeps the
//! computer awake during jobs and backups; their common steps are in `transition`.

#[cfg(target_os = "linux")]
mod battery;
#[cfg(target_os = "linux")]
mod logind;
#[cfg(target_os = "macos")]
mod macos;
mod transition;
#[cfg(windows)]
mod windows;

#[cfg(target_os = "linux")]
pub(crate) use battery::has_battery;
#[cfg(target_os = "macos")]
pub(crate) use macos::has_battery;
use tokio::sync::watch;

#[cfg(windows)]
pub(crate) use self::windows::has_battery;
use crate::base::Base;
use crate::jobs::Jobs;

/// Work during which an idle computer must not go to sleep; cheap to clone.
#[derive(Clone, Debug)]
pub struct Workload {
    jobs: Jobs,
    /// Channel with one receiver for each other piece of work.
    holds: watch::Sender<()>,
}

impl Workload {
    pub(crate) fn new(jobs: Jobs) -> Self {
        Self { jobs, holds: watch::Sender::default() }
    }

    /// Keeps the computer awake until the result is dropped.
    pub fn keep_awake(&self) -> impl Send + Sync + use<> {
        self.holds.subscribe()
    }

    fn is_any_running(&self) -> bool {
        self.jobs.is_any_running() || self.holds.receiver_count() > 0
    }
}

/// Starts to follow the announcements of sleep and shutdown.
#[cfg(target_os = "linux")]
pub(crate) fn start(base: &Base, workload: Workload) {
    base.supervise_with("power", workload, logind::follow);
}

/// Starts to follow the announcements of sleep.
#[cfg(target_os = "macos")]
pub(crate) fn start(base: &Base, workload: Workload) {
    base.supervise_with("power", workload, macos::follow);
}

/// Starts to follow the announcements of sleep, log-off and shutdown.
#[cfg(windows)]
pub(crate) fn start(base: &Base, workload: Workload) {
    base.supervise_with("power", workload, windows::follow);
}
