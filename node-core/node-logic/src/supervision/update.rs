//! State of an update, as every node derives it from the shared values.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{AgentSpec, BeforeUpdate, DataStart, Runtime},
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
    pub(crate) id: Stamp,
    /// New specification, also after a failure.
    pub(crate) spec: &'a Arc<AgentSpec>,
    record: UpdateRecord,
}

impl<'a> Update<'a> {
    /// Returns the update under the name of a specification; `None` if that was written without one.
    pub(crate) fn of(gossip: &'a GossipState, name: &Name) -> Option<Self> {
        let key = SharedKey::Update(name.clone());
        let SharedValue::Update(record) = gossip.shared().get(&key)? else { return None };
        let id = gossip.shared().stamp(&key)?;
        let (written, spec) = written_spec(gossip, name)?;
        // The two values may arrive in either order, and each may outlast the other.
        let belongs_to_spec = written.node == id.node && record.replaces < written && written < id;
        belongs_to_spec.then_some(Self { gossip, id, spec, record: **record })
    }

    /// Returns the version that takes effect again if the update fails.
    pub(crate) fn fallback(&self) -> Option<KnownVersion<'a>> {
        let versions = stored_versions(self.gossip, &self.spec.name);
        versions.into_iter().find(|version| version.number == self.record.fallback)
    }

    /// Returns the failure of the update.
    ///
    /// The failure of an instance that has also passed does not count. It comes from a node that was
    /// cut off during the trial, and must not undo what the agent has done elsewhere since. The
    /// exception is [`UpdateFailure::overrides_pass`].
    pub(crate) fn failure(&self) -> Option<&'a UpdateFailure> {
        let value = self.gossip.shared().get(&SharedKey::UpdateFailure(self.spec.name.clone()))?;
        let SharedValue::UpdateFailure(failure) = value else { return None };
        let counts = failure.of == self.id
            && (failure.overrides_pass || !self.has_passed(&failure.instance));
        (counts && self.fallback().is_some()).then_some(&**failure)
    }

    /// Returns `true` if an instance has passed its trial.
    pub(crate) fn has_passed(&self, instance: &Name) -> bool {
        last_pass(self.gossip, instance) == Some(self.id)
    }

    /// Returns `true` if the instances must pass a trial, because they restart for the update.
    fn has_trial(&self) -> bool {
        self.fallback().is_some_and(|fallback| needs_restart(fallback.spec, self.spec))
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
        let is_stopped = |instance: &Name| {
            *instance != self.spec.name
                && intent_of(self.gossip, instance).is_some_and(|intent| !intent.run)
        };
        let instances = self.spec.instances();
        instances.filter(|instance| !self.has_passed(instance) && !is_stopped(instance)).collect()
    }

    /// Returns `true` if the new version has replaced the fallback for good.
    pub(crate) fn is_complete(&self) -> bool {
        self.failure().is_none() && self.pending().is_empty()
    }

    /// Returns [`UpdateRecord::unfinished_since`] of the update that follows this one.
    pub(super) fn unfinished_since(&self) -> Option<Stamp> {
        self.record.unfinished_since.or_else(|| (!self.is_complete()).then_some(self.id))
    }

    /// States what the start of an instance does to its data: begin a trial, or undo one.
    pub(crate) fn prepare_data(&self, now: Wall, instance: &Name, start: &mut DataStart) {
        let marked_by = start.snapshot.as_ref().and_then(|snapshot| snapshot.trial);
        start.undoes_trial = marked_by.is_some_and(|trial| self.undoes(instance, trial.update));
        start.trial = self.is_on_trial(instance).then_some(self.id);

        // The fallback never ran on files that were replaced after the update, as by a rollback.
        let is_replaced = replacement_of(self.gossip, instance).is_some_and(|(stamp, record)| {
            stamp > self.id && matches!(record, ReplacementRecord::Done { .. })
        });
        start.before_update = start.trial.filter(|_| !is_replaced).and_then(|_| self.label(now));
    }

    /// Labels the data of a start after the trial, if the fallback wrote it: on a former holder that
    /// was asleep or cut off during the update.
    pub(crate) fn label_late_data(&self, now: Wall, lineage: &Lineage<'_>, start: &mut DataStart) {
        let ways_back = lineage.present().flat_map(|(_, record)| &record.ways_back);
        let first_term = ways_back
            .filter(|snapshot| snapshot.version.set == start.set)
            .filter_map(|snapshot| snapshot.before_update)
            .filter(|label| label.last == self.record.fallback && label.at >= self.id.wall)
            .map(|label| label.term)
            .min();

        let is_late = start.snapshot.as_ref().is_some_and(|snapshot| {
            Some(snapshot.term) < first_term
                && snapshot.trial.is_none()
                && snapshot.before_update.is_none()
        });
        if is_late && start.trial.is_none() && self.failure().is_none() {
            start.before_update = self.label(now);
        }
    }

    /// Returns the label of the data that the fallback leaves. It also names the versions from which
    /// the fallback was reached without a restart.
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
        self.record.unfinished_since.is_some_and(|since| (since..self.id).contains(&trial))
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
        let (name, reason) = (failure.instance.clone(), failure.reason.clone());
        out.event(EventKind::AgentUpdateFailed { name, reason });
        let value = SharedValue::UpdateFailure(Arc::new(failure));
        out.write_shared(SharedKey::UpdateFailure(agent), value);
    }
}

/// Returns the latest update whose trial an instance has passed.
fn last_pass(gossip: &GossipState, instance: &Name) -> Option<Stamp> {
    let value = gossip.shared().get(&SharedKey::UpdatePass(instance.clone()))?;
    if let SharedValue::UpdatePass(update) = value { Some(**update) } else { None }
}

/// Returns `true` once the changes of an instance during the update `trial` can no longer be undone.
///
/// Its own pass decides, because another replica may fail its trial days later.
pub(crate) fn is_data_final(gossip: &GossipState, instance: &Name, trial: Stamp) -> bool {
    last_pass(gossip, instance) >= Some(trial)
}

/// Returns `true` unless an instance of `running` serves as one of `wanted`.
///
/// Only nodes read the number of replicas, the placement and the restart rule. A first digest names
/// the image that runs already.
#[must_use]
pub fn needs_restart(running: &AgentSpec, wanted: &AgentSpec) -> bool {
    let mut adjusted = AgentSpec {
        name: wanted.name.clone(),
        replicas: wanted.replicas,
        placement: wanted.placement.clone(),
        restart: wanted.restart,
        ..running.clone()
    };
    adjusted.runtime.align_images(&wanted.runtime);
    adjusted.set_document(wanted.document().cloned());
    adjusted != *wanted || running.secret_changes() != wanted.secret_changes()
}

/// Returns `true` if an instance may run beside another one of its agent on the same node. Two such
/// instances would share the fixed port numbers, and the volumes.
pub(super) fn may_share_node(spec: &AgentSpec) -> bool {
    let shares_no_files = match &spec.runtime {
        Runtime::Program(_) => true,
        Runtime::Project(project) => project.is_disposable(),
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => false,
    };
    shares_no_files && spec.may_overlap() && loopback_ports(spec).next().is_none()
}
