//! Versions of a specification, and the update from one to the next.
//!
//! During an update, each instance of the new version must pass a trial: its start and its first
//! seconds. If one trial fails, an earlier version, the fallback, takes effect again. Updates are
//! identified by their stamp, which is the time and the writer of the shared value.

use std::sync::Arc;

use covey_types::{
    agent::{AgentSpec, wait::UpdateDecision},
    event::Excerpt,
    hlc::Stamp,
    ids::Name,
};
use serde::{Deserialize, Serialize};

/// Entry in the history of a specification. If an update falls back to this version, the node that
/// wrote it becomes the agent's owner again.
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

/// Update of an agent. It applies to the specification that the same node wrote just before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpdateRecord {
    /// Stamp of the replaced specification.
    pub replaces: Stamp,
    /// Number of the version that takes effect again if the update fails.
    pub fallback: u32,
    /// If the updates right before this one failed or were replaced midway, the first of them.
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
    /// `true` if the failure counts even though the instance has also passed its trial, because it
    /// passed on a copy of the data that the agent no longer uses.
    #[serde(default)]
    pub overrides_pass: bool,
}

/// Latest decision of a person about an update.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DecisionRecord {
    /// Stamp of the update.
    pub of: Stamp,
    pub decision: UpdateDecision,
}
