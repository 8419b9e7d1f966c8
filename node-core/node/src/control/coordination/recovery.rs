//! Forced recovery of the Raft group after the permanent loss of a majority.
//!
//! A recovery replaces the group with a new one, which has the next *generation* number. If the
//! Raft store is damaged, it can be *quarantined* instead: renamed, so that an empty store takes
//! its place.

use covey_node_logic::Command;
use covey_raft::{NewGeneration, RecoveryError, RecoveryPreview};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::control::{ApiResult, Control, GetRecovery, QuarantineGroup, RecoverGroup};

/// Quarantined store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct GroupQuarantined {
    /// Folder of the quarantined store.
    pub path: String,
}

/// Completed recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Recovered {
    /// Number of changes in the new generation.
    pub revision: u64,
}

/// Previews a recovery, without changing anything.
pub(crate) async fn recovery(control: &Control, _: GetRecovery) -> ApiResult<RecoveryPreview> {
    let group = control.node.parts.consensus.group().ok_or(RecoveryError::Outside)?;
    Ok(group.recovery().await?)
}

pub(crate) async fn recover(control: &Control, _: RecoverGroup) -> ApiResult<Recovered> {
    let (generation, revision) = control.node.parts.consensus.recover().await?;
    control
        .execute(Command::BeginGeneration { generation, revision })
        .await?;
    Ok(Recovered { revision })
}

pub(crate) async fn quarantine(
    control: &Control,
    _: QuarantineGroup,
) -> ApiResult<GroupQuarantined> {
    let consensus = &control.node.parts.consensus;
    let NewGeneration { quarantined, generation } = consensus.quarantine_store().await?;

    // The new store is empty, so its generation begins without any changes.
    control
        .execute(Command::BeginGeneration { generation, revision: 0 })
        .await?;
    Ok(GroupQuarantined { path: quarantined.display().to_string() })
}
