//! Metrics, their storage, and alert rules.

mod histogram;
mod judge;
mod recorder;
mod watch;
