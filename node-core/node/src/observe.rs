//! Observation of the cluster: metrics, traces, calls, traffic, log replication, and diagnosis.

pub mod autostart;
pub(crate) mod availability;
pub mod calls;
pub(crate) mod change_events;
pub mod doctor;
pub mod event_text;
pub mod inspect;
pub(crate) mod log_copies;
pub mod metrics;
pub mod traces;
pub mod traffic;
