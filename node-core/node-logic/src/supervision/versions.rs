//! Versions of a specification: the history, and the writes that add to it.
//!
//! The history of an agent has a fixed number of *slots*, each a shared value with one version. A
//! new version takes a free slot, or evicts the oldest version. The *fallback*, to which a failed
//! update returns, is never evicted.

use std::sync::Arc;

use covey_types::{
    agent::{AgentSpec, RuntimeKind},
    hlc::Stamp,
    ids::{Name, NodeId},
    wire::OpenEnum as _,
};

use crate::{
    gossip::GossipState,
    outbox::Outbox,
    records::{SharedKey, SharedValue, SpecVersion, UpdateRecord},
    supervision::{LocalView, Update},
};

/// Version of a specification, as this node knows it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KnownVersion<'a> {
    /// Slot in the history; `None` for a latest specification that the history lacks.
    pub(super) slot: Option<u8>,
    /// When the version was written, and by which node. That node owns the agent in this version.
    pub(crate) written: Stamp,
    pub(crate) number: u32,
    /// Number of the version that was in effect before.
    pub(crate) previous: Option<u32>,
    pub(crate) spec: &'a Arc<AgentSpec>,
}

/// Returns the specification that a user wrote last under exactly this name, with its stamp. After
/// a failed update, another one is in effect: see [`spec_of`](super::spec_of).
pub(super) fn written_spec<'a>(
    gossip: &'a GossipState,
    name: &Name,
) -> Option<(Stamp, &'a Arc<AgentSpec>)> {
    let (stamp, value) = gossip.shared().entry(&SharedKey::Spec(name.clone()))?;
    match value.known() {
        SharedValue::Spec(spec) => Some((stamp, spec)),
        _ => None,
    }
}

/// Returns the versions in the slots of the history, oldest first.
pub(super) fn stored_versions<'a>(gossip: &'a GossipState, name: &Name) -> Vec<KnownVersion<'a>> {
    let mut versions = Vec::new();
    for slot in 0..SpecVersion::CAPACITY {
        let key = SharedKey::SpecVersion(name.clone(), slot);
        let Some(SharedValue::SpecVersion(version)) = gossip.shared().get(&key) else {
            continue;
        };
        let Some(written) = gossip.shared().stamp(&key) else {
            continue;
        };

        versions.push(KnownVersion {
            slot: Some(slot),
            written,
            number: version.number,
            previous: version.previous,
            spec: &version.spec,
        });
    }

    versions.sort_by_key(|version| (version.number, version.written));
    versions
}

/// Returns all versions of an agent, oldest first; the last one is its latest specification.
pub(crate) fn versions_of<'a>(gossip: &'a GossipState, name: &Name) -> Vec<KnownVersion<'a>> {
    let Some((written, spec)) = written_spec(gossip, name) else {
        return Vec::new();
    };
    let mut versions = stored_versions(gossip, name);

    let last = versions.last().copied();
    let is_recorded =
        last.is_some_and(|last| last.written.node == written.node && last.spec == spec);
    if !is_recorded {
        let previous = last.map(|last| last.number);
        let number = previous.unwrap_or(0).saturating_add(1);
        versions.push(KnownVersion { slot: None, written, number, previous, spec });
    }

    versions
}

/// Returns the version to which the next update of an agent falls back, if `actor` writes it.
///
/// If that version is not in the history yet, `actor` has to add it, and thereby becomes its owner.
/// Another user's program must not gain the rights of `actor` that way, so then there is no
/// fallback.
pub(super) fn next_fallback<'a>(
    gossip: &'a GossipState,
    name: &Name,
    actor: NodeId,
) -> Option<KnownVersion<'a>> {
    // The version of an unfinished update has not proved itself, so its fallback is kept.
    let version = if let Some(update) = Update::of(gossip, name)
        && !update.is_complete()
        && let Some(fallback) = update.fallback()
    {
        fallback
    } else {
        versions_of(gossip, name).pop()?
    };

    let is_recorded = version.slot.is_some();
    let may_be_added =
        version.written.node == actor || version.spec.runtime.kind() == RuntimeKind::Builtin;
    if is_recorded || may_be_added {
        Some(version)
    } else {
        None
    }
}

/// Writes the specification of a new agent.
pub(super) fn write_first(spec: AgentSpec, gossip: &GossipState, out: &mut Outbox) {
    let spec = Arc::new(spec);

    // An earlier agent of this name may have left versions behind, if one user updated it while
    // another removed it.
    delete_versions(&spec.name, gossip, out);

    // There can be thousands of builtin agents, so they get no history until their first edit.
    if spec.runtime.kind() != RuntimeKind::Builtin {
        let slot = 0;
        let number = 1;
        let previous = None;
        write_version(slot, number, previous, &spec, out);
    }
    out.write_shared(SharedKey::Spec(spec.name.clone()), SharedValue::Spec(spec));
}

/// Writes the next specification of an agent. With `is_guarded`, it takes effect by an update that
/// can fall back.
pub(super) fn write_next(
    spec: AgentSpec,
    actor: NodeId,
    is_guarded: bool,
    gossip: &GossipState,
    out: &mut Outbox,
) {
    let name = spec.name.clone();
    let spec = Arc::new(spec);
    let versions = versions_of(gossip, &name);
    let fallback = next_fallback(gossip, &name, actor);
    let previous = fallback.map(|fallback| fallback.number);

    // Free slots are used first, and then the slots of the oldest versions except the fallback.
    let free_slots = (0..SpecVersion::CAPACITY)
        .filter(|slot| versions.iter().all(|version| version.slot != Some(*slot)));
    let evictable_slots = versions
        .iter()
        .filter(|version| Some(version.number) != previous)
        .filter_map(|version| version.slot);
    let mut slots = free_slots.chain(evictable_slots);

    // An update can only return to a version that is in the history.
    if let Some(fallback) = fallback
        && fallback.slot.is_none()
        && let Some(slot) = slots.next()
    {
        write_version(slot, fallback.number, fallback.previous, fallback.spec, out);
    }
    if let Some(slot) = slots.next() {
        let number = versions.last().map_or(0, |last| last.number).saturating_add(1);
        write_version(slot, number, previous, &spec, out);
    }
    out.write_shared(SharedKey::Spec(name.clone()), SharedValue::Spec(spec));

    // The record must follow the specification, because `Update::of` pairs them by their stamps.
    if is_guarded
        && let Some(fallback) = previous
        && let Some((replaces, _)) = written_spec(gossip, &name)
    {
        let unfinished_since =
            Update::of(gossip, &name).and_then(|update| update.unfinished_since());
        let record = UpdateRecord { replaces, fallback, unfinished_since };
        out.write_shared(SharedKey::Update(name), SharedValue::Update(Arc::new(record)));
    }
}

/// Records that `actor` edits the specification of an agent, and which edits it has seen.
pub(super) fn record_edit(name: &Name, actor: NodeId, view: LocalView<'_>, out: &mut Outbox) {
    let known = Arc::new(edits(name, view));
    out.write_shared(SharedKey::Edit(name.clone(), actor), SharedValue::Edit(known));
}

/// Detects a lost edit: one that the writer of the latest specification had not seen. Returns the
/// stamp of that edit and the stamp of the specification.
pub(crate) fn overwritten_edit(name: &Name, view: LocalView<'_>) -> Option<(Stamp, Stamp)> {
    let (written, _) = written_spec(view.gossip, name)?;
    let key = SharedKey::Edit(name.clone(), written.node);
    let SharedValue::Edit(known) = view.gossip.shared().get(&key)? else {
        return None;
    };

    // Edits from before the first version belong to a removed agent of the same name.
    let first = versions_of(view.gossip, name)
        .iter()
        .map(|version| version.written)
        .min()?;
    let overwritten = edits(name, view)
        .into_iter()
        .filter(|edit| edit.node != written.node && (first..written).contains(edit))
        .filter(|edit| !known.contains(edit))
        .max()?;

    Some((overwritten, written))
}

/// Returns the stamp of each member's latest edit of an agent.
fn edits(name: &Name, view: LocalView<'_>) -> Vec<Stamp> {
    let shared = view.gossip.shared();
    view.roster
        .iter()
        .filter_map(|(node, _)| shared.stamp(&SharedKey::Edit(name.clone(), node)))
        .collect()
}

/// Replaces the latest specification of an agent without adding a version.
pub(super) fn rewrite_latest(spec: AgentSpec, gossip: &GossipState, out: &mut Outbox) {
    let spec = Arc::new(spec);
    if let Some(KnownVersion { slot: Some(slot), number, previous, .. }) =
        versions_of(gossip, &spec.name).pop()
    {
        write_version(slot, number, previous, &spec, out);
    }
    out.write_shared(SharedKey::Spec(spec.name.clone()), SharedValue::Spec(spec));
}

/// Deletes the history of an agent.
pub(super) fn delete_versions(name: &Name, gossip: &GossipState, out: &mut Outbox) {
    for slot in stored_versions(gossip, name)
        .iter()
        .filter_map(|version| version.slot)
    {
        out.write_shared(SharedKey::SpecVersion(name.clone(), slot), SharedValue::Deleted);
    }
}

fn write_version(
    slot: u8,
    number: u32,
    previous: Option<u32>,
    spec: &Arc<AgentSpec>,
    out: &mut Outbox,
) {
    let version = Arc::new(SpecVersion { number, previous, spec: Arc::clone(spec) });
    let key = SharedKey::SpecVersion(spec.name.clone(), slot);
    out.write_shared(key, SharedValue::SpecVersion(version));
}
