//! Versions of a specification, and the update from one to the next.
//!
//! During an update, each instance of the new version must pass a trial: its start and its first
//! seconds. If one trial fails, an earlier version, the fallback, takes effect again. Updates are
//! identified by their stamp, which is the time and the writer of the shared value.

use std::sync::Arc;

use covey_types::{agent::AgentSpec, event::Excerpt, hlc::Stamp, ids::Name};
use serde::{Deserialize, Serialize};

/// Version of a specification. Its signer owns the agent while an update has fallen back to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpecVersion {
    /// Number of the version, counted from 1.
    pub number: u32,
    /// Number of the version that was in effect before; `None` for the first one.
    pub previous: Option<u32>,
    pub spec: Arc<AgentSpec>,
}

impl SpecVersion {
    /// Number of versions that are kept per agent, as in Kubernetes.
    pub const CAPACITY: u8 = 10;
}

/// Update to the specification that its signer wrote last. Its stamp identifies the update.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpdateRecord {
    /// Stamp of the replaced specification.
    pub replaces: Stamp,
    /// Number of the version that takes effect again if the update fails.
    pub fallback: u32,
    /// First of the preceding updates that failed, or were replaced before their end.
    pub unfinished_since: Option<Stamp>,
}

/// Failed trial of an instance, which ends its update.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpdateFailure {
    /// Stamp of the update.
    pub of: Stamp,
    /// Agent or replica that failed.
    pub instance: Name,
    pub reason: Excerpt,
    /// `true` if the instance has passed its trial on data with which it does not continue.
    #[serde(default)]
    pub overrides_pass: bool,
}
