//! History of the specification of an agent, and the problem of a failed update.
//!
//! Each change of a specification is a new version, and the last few are kept. In an update, every
//! instance has to pass a *trial* with the new version. If a trial fails, an earlier version, the
//! *fallback*, is in effect again. `supervision` runs updates; this module presents them to people.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{
        AgentPhase, AgentSpec, Replacement, SpecError, UnprotectedLocation,
        difference::{self, FieldChange},
    },
    alert::Subject,
    ids::{Name, NodeId},
    secret::{SecretName, SecretValue},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    data_folders::DataService,
    node::Node,
    outbox::CommandError,
    problems::{ProblemKind, ProblemView, Remedy},
    records::{SharedKey, SharedValue},
    supervision::{
        AgentOrder, KnownVersion, Supervision, Update, agent_specs, name_of, overwritten_edit,
        versions_of,
    },
};

/// Time for which an overwritten edit is reported. The edit may come from a laptop that is away for
/// weeks, and its user should still see the notice.
const OVERWRITE_NOTICE_TIME: Duration = Duration::from_hours(30 * 24);

/// Version of the specification of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SpecVersionView {
    /// Number of the version, counted from 1.
    pub number: u32,
    /// Number of the version that was in effect before; `None` for the first one.
    pub previous: Option<u32>,
    /// Node whose user wrote the version.
    pub author: NodeId,
    pub at: Wall,
    /// Differences from the previous version; empty if that is no longer kept.
    pub changes: Vec<FieldChange>,
    pub state: SpecVersionState,
}

impl SpecVersionView {
    /// Returns the latest version that changed something, and the version that it replaced.
    /// `versions` has the latest version first.
    #[must_use]
    pub fn latest_and_previous(versions: &[Self]) -> Option<(&Self, &Self)> {
        // A version without changes was written only to close a failed update. Skip such versions
        // by following their `previous` links.
        let mut latest = versions.first()?;
        for version in versions {
            if latest.changes.is_empty() && latest.previous == Some(version.number) {
                latest = version;
            }
        }

        let previous = versions
            .iter()
            .find(|version| Some(version.number) == latest.previous)?;
        Some((latest, previous))
    }
}

/// State of a version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum SpecVersionState {
    /// The version is in effect.
    Current,
    /// An update to the version is in progress.
    Updating {
        /// Agent or replicas that have not passed their trial.
        pending: Vec<Name>,
    },
    /// The update to the version has failed, and the previous version is in effect.
    Failed {
        /// Agent or replica that failed its trial.
        instance: Name,
        reason: String,
    },
    /// The update to the version had failed or not ended when the next version was written.
    Abandoned,
    /// A later version has replaced this one.
    Earlier,
}

fn public_changes(base: &AgentSpec, next: &AgentSpec) -> Vec<FieldChange> {
    difference::between(&base.to_redacted(), &next.to_redacted())
}

impl Node {
    /// Returns the kept versions of an agent's specification, the latest first; none for an unknown
    /// agent. Replicas share one history.
    #[must_use]
    pub fn spec_versions(&self, name: &Name) -> Vec<SpecVersionView> {
        self.version_views(name, |base, next| {
            // A worker may be a reader of only one of the two.
            if base.redacted || next.redacted {
                public_changes(base, next)
            } else {
                difference::between(base, next)
            }
        })
    }

    /// Does the same as [`Self::spec_versions`], without the changes of private parts.
    #[must_use]
    pub fn redacted_versions(&self, name: &Name) -> Vec<SpecVersionView> {
        self.version_views(name, public_changes)
    }

    fn version_views(
        &self,
        name: &Name,
        compare: fn(&AgentSpec, &AgentSpec) -> Vec<FieldChange>,
    ) -> Vec<SpecVersionView> {
        let Some(spec) = self.spec(name) else { return Vec::new() };
        let versions = versions_of(&self.gossip, &spec.name);
        let update = Update::of(&self.gossip, &spec.name);
        let failed_update = update.filter(|update| update.failure().is_some());
        let fallback = failed_update.and_then(|update| update.fallback());

        let mut views = Vec::new();
        for version in versions.iter().rev() {
            let next = versions.iter().find(|next| next.number > version.number);
            let state = match next {
                None => {
                    update.map_or(SpecVersionState::Current, |update| latest_state(self, update))
                }
                // After a failed update, the version in effect is not the latest.
                Some(_) if fallback.is_some_and(|fallback| fallback.number == version.number) => {
                    SpecVersionState::Current
                }
                // The next version builds on an older one, so the update to this one never
                // completed.
                Some(next) if next.previous.is_some_and(|previous| previous < version.number) => {
                    self.skipped_state(version, next)
                }
                Some(_) => SpecVersionState::Earlier,
            };

            let base = versions.iter().find(|base| Some(base.number) == version.previous);
            let changes = base.map(|base| compare(base.spec, version.spec));
            views.push(SpecVersionView {
                number: version.number,
                previous: version.previous,
                author: version.written.node,
                at: version.written.wall,
                changes: changes.unwrap_or_default(),
                state,
            });
        }

        views
    }

    /// Returns the state of a version whose update never completed. Only an agent's latest failure
    /// is stored, so a version that failed before that shows as `Abandoned`.
    fn skipped_state(
        &self,
        version: &KnownVersion<'_>,
        next: &KnownVersion<'_>,
    ) -> SpecVersionState {
        let key = SharedKey::UpdateFailure(version.spec.name.clone());
        if let Some(SharedValue::UpdateFailure(failure)) = self.gossip.shared().get(&key)
            && (version.written..next.written).contains(&failure.of)
        {
            let reason = failure.reason.as_str().to_owned();
            return SpecVersionState::Failed { instance: failure.instance.clone(), reason };
        }

        SpecVersionState::Abandoned
    }

    /// Returns the specification of a kept version of an agent.
    #[must_use]
    pub fn spec_version(&self, name: &Name, number: u32) -> Option<&Arc<AgentSpec>> {
        let versions = versions_of(&self.gossip, &self.spec(name)?.name);
        versions
            .into_iter()
            .find(|version| version.number == number)
            .map(|version| version.spec)
    }

    /// Returns the specifications of all stored versions of an agent. `name` must not be a
    /// replica's.
    #[must_use]
    pub fn kept_specs(&self, name: &Name) -> Vec<Arc<AgentSpec>> {
        versions_of(&self.gossip, name)
            .iter()
            .map(|version| Arc::clone(version.spec))
            .collect()
    }

    /// Returns an error if an update to `spec` would be refused because the agent would lose access
    /// to its data.
    #[must_use]
    pub fn continuity_error(&self, spec: &AgentSpec) -> Option<SpecError> {
        Supervision::continuity_error(spec, self.local_view())
    }

    /// Returns the specifications that are in effect, ordered by name.
    pub fn specs(&self) -> impl Iterator<Item = &Arc<AgentSpec>> {
        agent_specs(&self.gossip)
    }

    /// Executes [`Command::RollBackWithData`](crate::Command::RollBackWithData). Writes nothing
    /// unless the update and every replacement are permitted.
    pub(super) fn roll_back_with_data(
        &mut self,
        actor: NodeId,
        spec: AgentSpec,
        replacements: Vec<(Name, Replacement)>,
        secrets: Vec<(SecretName, SecretValue)>,
    ) -> Result<(), CommandError> {
        let mut orders = Vec::new();
        for (name, replacement) in replacements {
            let order =
                DataService::plan_replacement(actor, name.clone(), replacement, self.local_view())?;
            orders.push((name, order));
        }

        let update = AgentOrder::update(spec, &self.gossip)?;
        self.with_secrets(actor, secrets.into_iter().map(Into::into).collect(), |node| {
            node.start_agent(actor, AgentOrder { restores_data: true, ..update })
        })?;

        for (name, order) in orders {
            DataService::submit_replacement(name, order, &mut self.out);
        }
        Ok(())
    }

    /// Returns the time at which the version in effect was written; `None` without any update.
    pub(super) fn update_time(&self, name: &Name) -> Option<Wall> {
        let update = Update::of(&self.gossip, name)?;

        if update.failure().is_some()
            && let Some(fallback) = update.fallback()
        {
            return Some(fallback.written.wall);
        }
        Some(update.id.wall)
    }

    /// Returns a problem for each agent whose latest update waits, failed, or overwrote another.
    pub(super) fn update_problems(&self) -> Vec<ProblemView> {
        self.specs()
            .filter_map(|spec| {
                self.failed_update_problem(spec)
                    .or_else(|| self.waiting_update_problem(spec))
                    .or_else(|| self.overwrite_notice(spec))
            })
            .collect()
    }

    fn failed_update_problem(&self, spec: &AgentSpec) -> Option<ProblemView> {
        let update = Update::of(&self.gossip, &spec.name)?;
        let failure = update.failure()?;
        let instance = spec.instances().next()?;

        let reason = failure_reason(self, update)?;
        let secrets = self.changed_secrets_clause(update).unwrap_or_default();
        let text = format!("The update of {} failed", spec.name);
        let is_down = self
            .agent(&instance)
            .is_some_and(|agent| agent.should_run && agent.phase != Some(AgentPhase::Running));
        let verb = if is_down { "is trying to go" } else { "went" };
        let has_closed_ports = update.fallback().is_some_and(|stored| **stored.spec != *spec);
        let ports = if has_closed_ports {
            " Ports that the update closed stay closed."
        } else {
            ""
        };
        let detail = format!(
            "Covey {verb} back to the previous version{secrets}.{ports} The new version: {reason}"
        );

        let subject = Subject::Agent(instance.clone());
        let problem =
            ProblemView::new(ProblemKind::UpdateFailed, subject, text).since(failure.of.wall);
        Some(problem.detail(detail).remedy(Remedy::view_versions(&instance)))
    }

    /// Returns the notice about an edit that lost against a concurrent edit on another node.
    fn overwrite_notice(&self, spec: &AgentSpec) -> Option<ProblemView> {
        let (lost, kept) = overwritten_edit(&spec.name, self.local_view())?;
        if self.now.wall.since(kept.wall) >= OVERWRITE_NOTICE_TIME {
            return None;
        }

        let loser = name_of(&self.gossip, lost.node).unwrap_or("another computer");
        let winner = name_of(&self.gossip, kept.node).unwrap_or("another computer");
        let instance = spec.instances().next()?;

        let text = format!("A change to {} made on {loser} was overwritten", spec.name);
        let detail = format!(
            "It was also changed on {winner}, which had not heard of that change. Check its \
             settings, and repeat the change if you still want it."
        );
        let problem =
            ProblemView::new(ProblemKind::UpdateFailed, Subject::Agent(instance.clone()), text);
        Some(
            problem
                .quiet()
                .detail(detail)
                .remedy(Remedy::view_versions(&instance)),
        )
    }

    /// Returns part of a sentence that names the secrets that were changed together with a failed
    /// update; `None` if there are none. Going back to the fallback does not restore their old
    /// values.
    fn changed_secrets_clause(&self, update: Update<'_>) -> Option<String> {
        let fallback = update.fallback()?;

        let mut names = Vec::new();
        for name in &fallback.spec.secrets {
            let stamp = self.gossip.shared().stamp(&SharedKey::Secret(name.clone()));
            if stamp.is_some_and(|stamp| (fallback.written..update.id).contains(&stamp)) {
                names.push(name.as_str());
            }
        }
        if names.is_empty() {
            return None;
        }

        let advice = "(to undo that, revert it under Secrets or with `covey secret revert`)";
        Some(format!(", but with the new value of {} {advice}", names.join(", ")))
    }
}

/// Explains why an update has failed, and which of its changes to data were not rolled back.
fn failure_reason(node: &Node, update: Update<'_>) -> Option<String> {
    let failure = update.failure()?;
    let mut reason = failure.reason.as_str().to_owned();

    if update.spec.data.is_some() {
        let name = &failure.instance;
        reason = format!("{reason}; any data that it saved is set aside (`covey data ls {name}`)");

        let passed = update
            .spec
            .instances()
            .find(|other| other != name && update.has_passed(other));
        if let Some(other) = passed {
            reason = format!(
                "{reason}; replicas that had passed, such as {other}, keep the new version's \
                 changes unless you roll back with data"
            );
        }
    }

    if let Some(places) = UnprotectedLocation::list(&node.places_without_rollback(update.spec)) {
        reason = format!("{reason}; its changes to {places} were not rolled back");
    }

    let client = &update.spec.name;
    let databases = node.databases_of(update.spec);
    for database in databases.iter().filter(|it| it.data.is_some()).map(|it| &it.name) {
        reason = format!(
            "{reason}; if {client} no longer works, restore the snapshot of {database} from \
             \"before the update of {client}\" (`covey data ls {database}`), which also undoes what \
             other apps have saved there since"
        );
    }

    Some(reason)
}

/// Returns the state of the latest version, to which `update` leads.
fn latest_state(node: &Node, update: Update<'_>) -> SpecVersionState {
    if let Some(failure) = update.failure() {
        let reason = failure_reason(node, update).unwrap_or_default();
        return SpecVersionState::Failed { instance: failure.instance.clone(), reason };
    }

    let pending = update.pending();
    if pending.is_empty() {
        SpecVersionState::Current
    } else {
        SpecVersionState::Updating { pending }
    }
}
