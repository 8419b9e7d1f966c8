//! State of an update, as every node derives it from the shared values.
//!
//! An update moves an agent to a new version of its specification. Each instance has to pass a
//! *trial* by running for a few seconds, and its host publishes the pass or the failure. After a
//! failure, the previous version (the *fallback*) takes effect again, and the changes that the
//! failed trial made to the agent's data are undone.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{AgentSpec, BeforeUpdate, DataStart, Runtime, wait::UpdateDecision},
    event::{EventKind, Excerpt},
    hlc::Stamp,
    ids::Name,
    time::Wall,
};

use crate::{
    gossip::GossipState,
    outbox::Outbox,
    records::{ReplacementRecord, SharedKey, SharedValue, UpdateFailure, UpdateRecord},
    supervision::{
        Lineage, intent_of, replacement_of,
        tcp_ports::loopback_ports,
        versions::{KnownVersion, stored_versions, written_spec},
    },
};

/// Time for which an instance of a new version must run to pass its trial, as in Docker Swarm.
pub const TRIAL_TIME: Duration = Duration::from_secs(5);

/// Update to the latest specification of an agent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Update<'a> {
    gossip: &'a GossipState,
    /// Stamp (time and writer) of the update's record. Passes and failures refer to it.
    pub(crate) id: Stamp,
    /// New specification, also after a failure.
    pub(crate) spec: &'a Arc<AgentSpec>,
    record: UpdateRecord,
}

impl<'a> Update<'a> {
    /// Returns the update that introduced the latest specification of `name`; `None` if that
    /// specification was written without an update.
    pub(crate) fn of(gossip: &'a GossipState, name: &Name) -> Option<Self> {
        let key = SharedKey::Update(name.clone());
        let SharedValue::Update(record) = gossip.shared().get(&key)? else {
            return None;
        };
        let id = gossip.shared().stamp(&key)?;
        let (written, spec) = written_spec(gossip, name)?;

        // The record and the specification are replicated separately, so either may be left over
        // from another edit. They belong together if the same node wrote both, and the order is:
        // the replaced specification, this specification, the record.
        let belongs_to_spec = written.node == id.node && record.replaces < written && written < id;
        if !belongs_to_spec {
            return None;
        }

        Some(Self { gossip, id, spec, record: **record })
    }

    /// Returns the version that takes effect again if the update fails.
    pub(crate) fn fallback(&self) -> Option<KnownVersion<'a>> {
        let versions = stored_versions(self.gossip, &self.spec.name);
        versions
            .into_iter()
            .find(|version| version.number == self.record.fallback)
    }

    /// Returns the failure of the update.
    ///
    /// The failure of an instance that has also passed does not count. It comes from a node that
    /// was cut off during the trial, and must not undo what the agent has done elsewhere since. The
    /// exception is [`UpdateFailure::overrides_pass`].
    pub(crate) fn failure(&self) -> Option<&'a UpdateFailure> {
        let value = self
            .gossip
            .shared()
            .get(&SharedKey::UpdateFailure(self.spec.name.clone()))?;
        let SharedValue::UpdateFailure(failure) = value else {
            return None;
        };
        if failure.of != self.id {
            return None;
        }
        if !failure.overrides_pass && self.has_passed(&failure.instance) {
            return None;
        }

        // Without a version to return to, the new version stays in effect.
        if self.fallback().is_some() {
            Some(&**failure)
        } else {
            None
        }
    }

    /// Returns the latest decision of a person about this update, and its time.
    pub(crate) fn decision(&self) -> Option<(UpdateDecision, Wall)> {
        let key = SharedKey::UpdateDecision(self.spec.name.clone());
        let shared = self.gossip.shared();

        match shared.get(&key)? {
            SharedValue::UpdateDecision(record) if record.of == self.id => {
                Some((record.decision, shared.stamp(&key)?.wall))
            }
            _ => None,
        }
    }

    /// Returns `true` if an instance has passed its trial.
    pub(crate) fn has_passed(&self, instance: &Name) -> bool {
        last_pass(self.gossip, instance) == Some(self.id)
    }

    /// Returns `true` if the instances must pass a trial, because they restart for the update.
    fn has_trial(&self) -> bool {
        self.fallback()
            .is_some_and(|fallback| needs_restart(fallback.spec, self.spec))
    }

    /// Returns `true` if the update is in progress, and an instance has not passed its trial.
    pub(crate) fn is_on_trial(&self, instance: &Name) -> bool {
        !self.has_passed(instance) && self.failure().is_none() && self.has_trial()
    }

    /// Returns the instances that have not passed their trial, except replicas that a user stopped.
    pub(crate) fn pending(&self) -> Vec<Name> {
        if !self.has_trial() {
            return Vec::new();
        }

        self.spec
            .instances()
            .filter(|instance| !self.has_passed(instance) && !self.is_stopped_replica(instance))
            .collect()
    }

    fn is_stopped_replica(&self, instance: &Name) -> bool {
        let is_replica = *instance != self.spec.name;
        is_replica && intent_of(self.gossip, instance).is_some_and(|intent| !intent.run)
    }

    /// Returns `true` if the new version has replaced the fallback for good.
    pub(crate) fn is_complete(&self) -> bool {
        self.failure().is_none() && self.pending().is_empty()
    }

    /// Returns the value to store in [`UpdateRecord::unfinished_since`] of the next update.
    pub(super) fn unfinished_since(&self) -> Option<Stamp> {
        match self.record.unfinished_since {
            Some(since) => Some(since),
            None if self.is_complete() => None,
            None => Some(self.id),
        }
    }

    /// Records in `start` whether the instance begins a trial, and whether it first undoes the
    /// changes that an earlier trial made to its data.
    pub(crate) fn prepare_data(&self, now: Wall, instance: &Name, start: &mut DataStart) {
        // A snapshot that was taken during a trial is marked with that trial.
        let snapshot_trial = start.snapshot.as_ref().and_then(|snapshot| snapshot.trial);
        start.undoes_trial =
            snapshot_trial.is_some_and(|trial| self.undoes(instance, trial.update));

        let is_on_trial = self.is_on_trial(instance);
        start.trial = if is_on_trial { Some(self.id) } else { None };

        // Label the data as the fallback's, so that a user can roll back to it later. If the files
        // were replaced after the update began, the fallback never ran on them, so we don't.
        let is_replaced = replacement_of(self.gossip, instance).is_some_and(|(stamp, record)| {
            stamp > self.id && matches!(record, ReplacementRecord::Done { .. })
        });
        start.before_update = if is_on_trial && !is_replaced {
            self.label(now)
        } else {
            None
        };
    }

    /// Changes a start that [`Self::prepare_data`] has planned into one for a state, which a failed
    /// trial leaves as it is. Only the first start labels it, because the new version may have
    /// changed it before any later one.
    pub(crate) fn keep_state(&self, lineage: &Lineage<'_>, start: &mut DataStart) {
        start.trial = None;

        let is_labelled = lineage
            .present()
            .flat_map(|(_, record)| &record.ways_back)
            .filter(|snapshot| snapshot.version.set == start.set)
            .filter_map(|snapshot| snapshot.before_update)
            .any(|label| label.last == self.record.fallback && label.at >= self.id.wall);
        if is_labelled {
            start.before_update = None;
        }
    }

    /// Labels the data as written by the fallback, although the trial is already over.
    ///
    /// This is needed if a node was asleep or cut off during the update, kept running the old
    /// version, and the agent now continues from that node's data.
    pub(crate) fn label_late_data(&self, now: Wall, lineage: &Lineage<'_>, start: &mut DataStart) {
        // The term grows each time the data passes to another node. Find the first term in which
        // the new version ran; anything from an earlier term was written by the old version.
        let first_term = lineage
            .present()
            .flat_map(|(_, record)| &record.ways_back)
            .filter(|snapshot| snapshot.version.set == start.set)
            .filter_map(|snapshot| snapshot.before_update)
            .filter(|label| label.last == self.record.fallback && label.at >= self.id.wall)
            .map(|label| label.term)
            .min();

        let Some(snapshot) = &start.snapshot else { return };
        let predates_update = first_term.is_some_and(|term| snapshot.term < term);
        let is_unmarked = snapshot.trial.is_none() && snapshot.before_update.is_none();
        if predates_update && is_unmarked && start.trial.is_none() && self.failure().is_none() {
            start.before_update = self.label(now);
        }
    }

    /// Returns the label that says which versions of the agent fit the data from before the update.
    /// These are the fallback, and the versions right before it that differ from it only in
    /// settings that need no restart.
    fn label(&self, now: Wall) -> Option<BeforeUpdate> {
        let last = self.fallback()?;

        let mut first = last;
        for version in stored_versions(self.gossip, &self.spec.name).into_iter().rev() {
            if first.previous == Some(version.number) && !needs_restart(version.spec, first.spec) {
                first = version;
            }
        }

        Some(BeforeUpdate {
            first: first.number,
            last: last.number,
            at: now.max(self.id.wall),
            // `Catalog::open` fills in the term when it stores the label.
            term: 0,
        })
    }

    /// Returns `true` if the changes that an instance made during the update `trial` are undone.
    pub(crate) fn undoes(&self, instance: &Name, trial: Stamp) -> bool {
        if is_data_final(self.gossip, instance, trial) {
            return false;
        }
        if trial == self.id {
            return self.failure().is_some();
        }

        // The trial belongs to another update. Undo it if that update never completed.
        self.record
            .unfinished_since
            .is_some_and(|since| (since..self.id).contains(&trial))
    }

    /// Returns the verdict that an instance has failed its trial.
    pub(crate) fn verdict(&self, instance: &Name, reason: &str) -> FailedTrial {
        let failure = UpdateFailure {
            of: self.id,
            instance: instance.clone(),
            reason: Excerpt::new(reason),
            overrides_pass: false,
        };
        FailedTrial { agent: self.spec.name.clone(), failure }
    }
}

/// Failure that this node has observed, and not published yet.
#[derive(Clone, Debug)]
pub(crate) struct FailedTrial {
    agent: Name,
    failure: UpdateFailure,
}

impl FailedTrial {
    /// Makes the failure count although the instance has passed its trial.
    pub(crate) fn overriding_pass(mut self) -> Self {
        self.failure.overrides_pass = true;
        self
    }

    /// Ends the update on all nodes.
    pub(crate) fn publish(self, out: &mut Outbox) {
        let Self { agent, failure } = self;
        out.event(EventKind::AgentUpdateFailed {
            name: failure.instance.clone(),
            reason: failure.reason.clone(),
        });

        let value = SharedValue::UpdateFailure(Arc::new(failure));
        out.write_shared(SharedKey::UpdateFailure(agent), value);
    }
}

/// Returns the latest update whose trial an instance has passed.
fn last_pass(gossip: &GossipState, instance: &Name) -> Option<Stamp> {
    let value = gossip.shared().get(&SharedKey::UpdatePass(instance.clone()))?;
    if let SharedValue::UpdatePass(update) = value {
        Some(**update)
    } else {
        None
    }
}

/// Returns `true` once an instance's changes during the update `trial` can no longer be undone.
///
/// Only the instance's own pass counts, because another replica may fail its trial days later.
pub(crate) fn is_data_final(gossip: &GossipState, instance: &Name, trial: Stamp) -> bool {
    last_pass(gossip, instance) >= Some(trial)
}

/// Whether an instance of `running` has to restart in order to switch to `desired`.
///
/// The number of replicas, the placement and the restart rule may differ, because only nodes read
/// them. Recording an image's digest for the first time needs no restart either, because that
/// digest names the image that is already running.
#[must_use]
pub fn needs_restart(running: &AgentSpec, desired: &AgentSpec) -> bool {
    // Copy over everything that may change without a restart, and see if a difference remains.
    let mut adjusted = AgentSpec {
        name: desired.name.clone(),
        replicas: desired.replicas,
        placement: desired.placement.clone(),
        restart: desired.restart,
        probes: desired.probes.clone(),
        ..running.clone()
    };
    adjusted.runtime.mask_image_bookkeeping(&desired.runtime);
    adjusted.set_document(desired.document().cloned());

    adjusted != *desired || running.secret_changes() != desired.secret_changes()
}

/// Returns `true` if two instances of an agent may run on the same node. They would share any fixed
/// port numbers and volumes, so the agent must have neither.
pub(super) fn may_share_node(spec: &AgentSpec) -> bool {
    let shares_no_files = match &spec.runtime {
        Runtime::Program(_) => true,
        Runtime::Project(project) => project.is_disposable(),
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => false,
    };
    shares_no_files && spec.may_overlap() && loopback_ports(spec).next().is_none()
}
