//! Exported state of an agent.

use std::{fmt, sync::Arc};

use serde::{Deserialize, Serialize};

use crate::agent::blob;

/// State of an agent, or the description of the snapshot that has it, as JSON text.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct AgentState(#[serde(with = "blob")] pub Arc<[u8]>);

impl AgentState {
    /// Maximum size in bytes. A gigabit link transfers a state of this size in half a second.
    pub const MAX_LEN: usize = 64 << 20;

    /// Returns the size in bytes.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns `true` if the state is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl From<Vec<u8>> for AgentState {
    fn from(bytes: Vec<u8>) -> Self {
        Self(bytes.into())
    }
}

impl fmt::Debug for AgentState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "AgentState({} bytes)", self.len())
    }
}
