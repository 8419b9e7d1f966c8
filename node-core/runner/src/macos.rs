//! Interfaces of macOS: processes and container engines.

pub(crate) mod engines;
pub(crate) mod processes;
