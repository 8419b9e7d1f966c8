//! Power management of the machine: its battery, and announcements of sleep and shutdown.
//!
//! A node that is warned in time can hand its agents over, so that they need not wait for a
//! failover. Each operating system has a module that listens for its announcements and keeps the
//! computer awake during jobs; the steps that they share are in `transition`.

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

#[cfg(windows)]
pub(crate) use self::windows::has_battery;
use super::jobs::Jobs;
use crate::base::Base;

/// Starts to follow the announcements of sleep and shutdown.
#[cfg(target_os = "linux")]
pub(crate) fn start(base: &Base, jobs: Jobs) {
    base.supervise_with("power", jobs, logind::follow);
}

/// Starts to follow the announcements of sleep.
#[cfg(target_os = "macos")]
pub(crate) fn start(base: &Base, jobs: Jobs) {
    base.supervise_with("power", jobs, macos::follow);
}

/// Starts to follow the announcements of sleep, log-off and shutdown.
#[cfg(windows)]
pub(crate) fn start(base: &Base, jobs: Jobs) {
    base.supervise_with("power", jobs, windows::follow);
}
