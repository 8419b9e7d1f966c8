//! Power management of the machine: its battery, and announcements of sleep and shutdown.

mod battery;
#[cfg(target_os = "linux")]
mod logind;

pub(crate) use battery::has_battery;

use super::jobs::Jobs;
use crate::base::Base;

/// Starts to follow the announcements of sleep and shutdown.
#[cfg(target_os = "linux")]
pub(crate) fn start(base: &Base, jobs: Jobs) {
    base.supervise_with("power", jobs, logind::follow);
}

/// Does nothing: on this system, a node notices a sleep only after it has resumed.
#[cfg(not(target_os = "linux"))]
pub(crate) fn start(_: &Base, _: Jobs) {}
