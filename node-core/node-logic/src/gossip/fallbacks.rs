//! Versions of specifications as they take effect after a failed update.
//!
//! The earlier version must not reopen a port that the update has closed. Every node derives that
//! version from the stored ones. Writing it instead would make the writer the owner of another
//! user's program. It is kept here, because readers borrow specifications from the shared values.

use std::sync::Arc;

use covey_types::{agent::AgentSpec, ids::Name};

use super::shared::SharedValues;
use crate::records::{SharedKey, SharedValue, SpecVersion};

/// Fallback of an update that opens more than a later version does.
#[derive(Clone, Debug)]
pub(super) struct ClosedFallback {
    pub(super) stored: Arc<AgentSpec>,
    pub(super) closed: Arc<AgentSpec>,
}

/// Returns the agent whose [`closed_fallback`] depends on `key`.
pub(super) fn agent_of(key: &SharedKey) -> Option<&Name> {
    match key {
        SharedKey::Spec(name) | SharedKey::SpecVersion(name, _) | SharedKey::Update(name) => {
            Some(name)
        }
        _ => None,
    }
}

/// Derives the fallback of an agent's latest update; `None` if it is as it was stored.
pub(super) fn closed_fallback(values: &SharedValues, name: &Name) -> Option<ClosedFallback> {
    let SharedValue::Update(update) = values.get(&SharedKey::Update(name.clone()))? else {
        return None;
    };
    let SharedValue::Spec(latest) = values.get(&SharedKey::Spec(name.clone()))? else {
        return None;
    };

    let mut versions = Vec::new();
    for slot in 0..SpecVersion::CAPACITY {
        let key = SharedKey::SpecVersion(name.clone(), slot);
        if let Some(SharedValue::SpecVersion(version)) = values.get(&key) {
            versions.push((version.number, values.stamp(&key), &version.spec));
        }
    }
    versions.sort_by_key(|(number, written, _)| (*number, *written));
    let (.., stored) = *versions.iter().find(|(number, ..)| *number == update.fallback)?;

    // Updates that failed in between have the same fallback, and what they closed stays closed.
    let mut closed = stored.without_reopening(latest);
    for (.., later) in versions.iter().filter(|(number, ..)| *number > update.fallback) {
        closed = closed.without_reopening(later);
    }

    (closed != **stored)
        .then(|| ClosedFallback { stored: Arc::clone(stored), closed: Arc::new(closed) })
}
