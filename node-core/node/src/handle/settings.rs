//! Changes the settings of the cluster.
//!
//! Settings are part of the Raft state, so a change needs a majority. Without a majority, the
//! caller may have the change queued on this node, which proposes it once a majority is back.

use covey_cluster_logic::{
    cluster_state::ApplyResponse,
    request_key::IdempotencyKey,
    settings::{Settings, SettingsCommand, SettingsError},
};
use covey_raft::{PROPOSE_TIMEOUT, ProposeError};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use ts_rs::TS;

use super::NodeHandle;
use crate::settings::{LocalSettingsError, NodeSettings, PendingView};

/// Request to change settings of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingRequest {
    /// Change to propose.
    pub command: SettingsCommand,
    /// Idempotency key: a repeated request returns the first response.
    pub key: Option<IdempotencyKey>,
    /// Queues the change at this node if no majority is reachable.
    pub queue: bool,
}

/// Outcome of a change of settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum SettingsChanged {
    /// The change is committed.
    Committed { version: u64, changed: u32 },
    /// The change is queued at this node until a majority is reachable.
    Queued { pending: PendingView },
}

/// Error of a change that was neither committed nor queued.
#[derive(Debug, thiserror::Error)]
pub enum ChangeError {
    /// The change is invalid.
    #[error(transparent)]
    Refused(#[from] SettingsError),
    /// The proposal failed.
    #[error(transparent)]
    Propose(#[from] ProposeError),
    /// This node could not queue the change.
    #[error(transparent)]
    Local(#[from] LocalSettingsError),
}

impl NodeHandle {
    /// Returns the settings of this node.
    #[must_use]
    pub fn settings(&self) -> &NodeSettings {
        &self.settings
    }

    /// Proposes a change of settings. If no majority is reachable and `request.queue` is set,
    /// queues the change instead. This node has applied a committed change on return.
    ///
    /// If the future is dropped, the change may still be applied.
    ///
    /// # Errors
    ///
    /// See [`ChangeError`].
    pub async fn change_settings(
        &self,
        request: SettingRequest,
    ) -> Result<SettingsChanged, ChangeError> {
        let SettingRequest { command, key, queue } = request;
        if let SettingsCommand::Change { changes, .. } = &command {
            Settings::check(changes)?;
        }

        // If earlier changes are still queued, queue this one too, so that it cannot overtake them.
        if queue && !self.settings.view().pending.is_empty() {
            let pending = self.settings.queue(command, key).await?;
            return Ok(SettingsChanged::Queued { pending });
        }

        let result = match self.primitives().wait_for_group().await {
            Ok(group) => group.propose(command.clone(), key.clone(), PROPOSE_TIMEOUT).await,
            Err(error) => Err(error),
        };
        let response = match result {
            Ok(ApplyResponse::Settings(response)) => response,
            Ok(_) => return Err(ProposeError::Unknown.into()),
            Err(ProposeError::NoQuorum { .. } | ProposeError::NoLeader) if queue => {
                let pending = self.settings.queue(command, key).await?;
                return Ok(SettingsChanged::Queued { pending });
            }
            Err(error) => return Err(error.into()),
        };

        // Wait until the caller can read its own change. A timeout is ignored, because the change
        // is committed and will be applied here anyway.
        let mut local_version = self.settings.version();
        let applied = local_version.wait_for(|version| *version >= response.version);
        let _ = timeout(PROPOSE_TIMEOUT, applied).await;

        Ok(SettingsChanged::Committed { version: response.version, changed: response.changed })
    }
}
