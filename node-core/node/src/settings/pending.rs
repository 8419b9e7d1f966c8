//! Changes of settings that wait for a majority.
//!
//! The settings of the cluster change through Raft. While no majority is reachable, a change can be
//! queued on this node instead. The task in `apply` proposes it until it is decided or expires.

use std::time::Duration;

use covey_cluster_logic::{
    request_key::IdempotencyKey,
    settings::{SettingChange, SettingTarget, SettingsCommand, SettingsError, public_value},
};
use covey_os::entropy::{self, EntropyError};
use covey_types::{DurationExt as _, Wall};
use serde::{Deserialize, Serialize};

use super::{LocalSettingsError, PendingView};

/// Change of settings that waits for a majority.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingChange {
    pub id: String,
    pub command: SettingsCommand,
    /// Time of the request.
    pub requested: Wall,
    /// Time at which the change is dropped.
    pub expires: Wall,
    /// `true` after a forwarded proposal without a response: the change may have been committed.
    pub is_forwarded: bool,
    /// Idempotency key of the request; `None` if the caller gave none.
    pub key: Option<IdempotencyKey>,
}

impl PendingChange {
    /// Maximum age of a pending change: long enough for a restart of the other nodes, and short
    /// enough that a forgotten change does not surprise a user later.
    pub const MAX_AGE: Duration = Duration::from_mins(10);
    /// Maximum number of pending changes.
    pub const CAPACITY: usize = 100;

    /// Creates a change requested at `now`.
    pub(super) fn new(
        command: SettingsCommand,
        key: Option<IdempotencyKey>,
        now: Wall,
    ) -> Result<Self, EntropyError> {
        let id = covey_types::ids::hex(&entropy::bytes::<8>()?);
        let age = Self::MAX_AGE.saturating_millis();
        let expires = Wall(now.0.saturating_add(age));

        Ok(Self { id, command, requested: now, expires, is_forwarded: false, key })
    }

    /// Returns the idempotency key of the proposal: the key of the request, or else the identifier.
    pub(super) fn proposal_key(&self) -> Option<IdempotencyKey> {
        self.key.clone().or_else(|| IdempotencyKey::new(&self.id))
    }
}

/// Appends a change to the queue, and returns it. If the same request is already queued with the
/// same idempotency key, returns that earlier change instead.
///
/// # Errors
///
/// [`LocalSettingsError::KeyReused`], or [`SettingsError::Full`]; the queue is unchanged.
pub(super) fn enqueue(
    queue: &mut Vec<PendingChange>,
    change: PendingChange,
) -> Result<PendingView, LocalSettingsError> {
    if let Some(key) = &change.key
        && let Some(entry) = queue.iter().find(|entry| entry.key.as_ref() == Some(key))
    {
        if entry.command != change.command {
            return Err(LocalSettingsError::KeyReused { key: key.clone() });
        }
        return Ok(entry.into());
    }

    let capacity = PendingChange::CAPACITY;
    if queue.len() >= capacity {
        return Err(SettingsError::Full { capacity }.into());
    }

    let view = PendingView::from(&change);
    queue.push(change);
    Ok(view)
}

/// Describes a command in the syntax of the command line, without credentials.
pub(super) fn describe(command: &SettingsCommand) -> String {
    match command {
        SettingsCommand::Change { changes, .. } => {
            let descriptions: Vec<_> = changes.iter().map(describe_change).collect();
            descriptions.join(", ")
        }
        SettingsCommand::RollBack { to, .. } => format!("roll back to version {to}"),
        SettingsCommand::Reset { .. } => "reset everything".to_owned(),
    }
}

fn describe_change(SettingChange { key, target, value }: &SettingChange) -> String {
    let target_suffix = match target {
        SettingTarget::Cluster => String::new(),
        SettingTarget::Node(node) => format!(" for {}", node.short()),
    };

    match value {
        Some(value) => format!("{key}={}{target_suffix}", public_value(key, value.clone())),
        None => format!("{key} unset{target_suffix}"),
    }
}
