//! Replay of an archive in the current cluster.
//!
//! A node that joins another cluster archives the state of its former cluster. A replay copies the
//! archived settings, counters, variables and decisions into the current cluster. It never
//! overwrites a value, and lists each difference as a conflict, so it is safe to repeat.

use covey_cluster_logic::{
    cluster_state::ApplyError,
    coordination::{
        CoordinationCommand, CoordinationError, CoordinationResponse, CounterView, DecisionView,
        VariableTerms, VariableView,
    },
    request_key::IdempotencyKey,
    settings::{self, SettingChange, SettingTarget, Settings},
};
use covey_node_logic::{
    crdt::{CrdtCommand, CrdtScope, VariableCommand},
    records::MergeTerms,
};
use covey_raft::{Freshness, PROPOSE_TIMEOUT, ProposeError};
use covey_types::{Name, Wall, scope::ReplicationScope};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    ChangeError, NodeHandle, ScopedPrimitives, ScopedValueKind, SettingRequest, SettingsChanged,
};
use crate::{
    base::requests::AskError,
    former_cluster::{ArchiveError, ArchivedGroup},
};

/// Result of a replay. A repeated replay finds the restored items as existing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Replayed {
    /// Restored items.
    pub restored: Vec<ReplayedItem>,
    /// Items that existed with the same value.
    pub existing: Vec<ReplayedItem>,
    /// Items that exist with another value; the existing value wins.
    pub conflicts: Vec<ReplayConflict>,
}

/// Archived item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ReplayedItem {
    pub kind: ArchivedKind,
    pub name: Name,
}

/// Kind of item that can be replayed. Locks, elections, semaphores and barriers cannot: their
/// holders are gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ArchivedKind {
    /// A setting.
    Setting,
    /// A counter.
    Counter,
    /// A variable.
    Variable,
    /// A decision.
    Decision,
}

/// Archived item that could not be restored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ReplayConflict {
    pub kind: ArchivedKind,
    pub name: Name,
    /// Archived value; `None` for a variable that had no single value because of concurrent writes.
    pub archived: Option<String>,
    /// Value in the cluster, if any.
    pub existing: Option<String>,
    pub reason: String,
}

/// Error that ended a replay early. Restored items stay, and a repeated replay finds them as
/// existing.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// The archive cannot be read.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// The settings could not be changed.
    #[error(transparent)]
    Setting(#[from] ChangeError),
    /// A proposal failed.
    #[error(transparent)]
    Propose(#[from] ProposeError),
    /// The node did not execute a command.
    #[error(transparent)]
    Ask(#[from] AskError),
}

/// Outcome for one item.
enum ReplayOutcome {
    /// The item was restored.
    Restored,
    /// The item exists with the same value.
    Exists,
    /// The item was not restored. `existing` is its value in the cluster, if any.
    Conflict { existing: Option<String>, reason: String },
}

impl ReplayOutcome {
    fn value_conflict(existing: Option<String>) -> Self {
        Self::Conflict { existing, reason: "the cluster has another value".to_owned() }
    }

    /// Returns the outcome for an item that exists already.
    fn compare(archived: &str, existing: Option<String>) -> Self {
        if existing.as_deref() == Some(archived) {
            Self::Exists
        } else {
            Self::value_conflict(existing)
        }
    }
}

impl Replayed {
    fn record(
        &mut self,
        kind: ArchivedKind,
        name: &Name,
        archived: Option<&str>,
        outcome: ReplayOutcome,
    ) {
        let name = name.clone();
        match outcome {
            ReplayOutcome::Restored => self.restored.push(ReplayedItem { kind, name }),
            ReplayOutcome::Exists => self.existing.push(ReplayedItem { kind, name }),
            ReplayOutcome::Conflict { existing, reason } => self.conflicts.push(ReplayConflict {
                kind,
                name,
                archived: archived.map(str::to_owned),
                existing,
                reason,
            }),
        }
    }
}

impl NodeHandle {
    /// Restores archived settings, counters, variables and decisions that this node's cluster
    /// lacks, each in its scope.
    ///
    /// If the future is dropped, some items may still be restored; a repeated call completes the
    /// replay.
    ///
    /// # Errors
    ///
    /// See [`ReplayError`].
    pub async fn replay_archive(&self, id: Wall) -> Result<Replayed, ReplayError> {
        let archive = self.parts.archives.read(id)?;
        let mut group = archive.group.unwrap_or_default();
        group.counters.extend(archive.state.counters);
        group.variables.extend(archive.state.variables);
        self.replay(archive.left, &group).await
    }

    /// Restores what this cluster lacks of the state that an archive or a backup saved at `time`.
    ///
    /// # Errors
    ///
    /// See [`ReplayError`].
    pub async fn replay(&self, time: Wall, group: &ArchivedGroup) -> Result<Replayed, ReplayError> {
        let mut replayed = Replayed::default();
        self.replay_settings(&group.settings, &mut replayed).await?;

        let replay = Replay { primitives: self.scoped_primitives(), archive: time };
        for (number, counter) in group.counters.iter().enumerate() {
            let outcome = replay.restore_counter(number, counter).await?;
            replayed.record(ArchivedKind::Counter, &counter.name, Some(&counter.value), outcome);
        }

        for variable in &group.variables {
            let outcome = replay.restore_variable(variable).await?;
            let value = variable.value.as_deref();
            replayed.record(ArchivedKind::Variable, &variable.name, value, outcome);
        }

        for decision in &group.decisions {
            let outcome = replay.restore_decision(decision).await?;
            replayed.record(
                ArchivedKind::Decision,
                &decision.question,
                Some(&decision.value),
                outcome,
            );
        }

        Ok(replayed)
    }

    /// Restores the archived settings that the current cluster has not set. Settings that applied
    /// only to another node of the former cluster are skipped.
    async fn replay_settings(
        &self,
        archived: &[SettingChange],
        replayed: &mut Replayed,
    ) -> Result<(), ReplayError> {
        let group = self.primitives().wait_for_group().await?;
        let (current, _) = group
            .read_linearizable(PROPOSE_TIMEOUT, |state| state.settings().clone())
            .await?;

        let mut missing_changes = Vec::new();
        for change in archived {
            let applies_here = change.target == SettingTarget::Cluster
                || change.target == SettingTarget::Node(self.id());
            if !applies_here {
                continue;
            }

            match current.value(change.target, &change.key) {
                Some(existing) => {
                    let value = change.value.as_deref().unwrap_or_default();
                    let outcome = ReplayOutcome::compare(value, Some(existing.value.clone()));
                    replayed.record(ArchivedKind::Setting, &change.key, Some(value), outcome);
                }
                None => missing_changes.push(change.clone()),
            }
        }

        // The expected version keeps the replay from overwriting a setting that someone has set
        // since the read above.
        let mut expected_version = current.version();
        for changes in missing_changes.chunks(Settings::MAX_CHANGES) {
            let command = settings::SettingsCommand::Change {
                changes: changes.to_vec(),
                expected: Some(expected_version),
            };
            let request = SettingRequest { command, key: None, queue: false };
            let outcome = self.change_settings(request).await?;
            if let SettingsChanged::Committed { version, .. } = outcome {
                expected_version = version;
            }

            for change in changes {
                replayed.record(
                    ArchivedKind::Setting,
                    &change.key,
                    change.value.as_deref(),
                    ReplayOutcome::Restored,
                );
            }
        }

        Ok(())
    }
}

/// Restores the counters, variables and decisions of one archive.
struct Replay {
    primitives: ScopedPrimitives,
    /// Id of the archive.
    archive: Wall,
}

impl Replay {
    /// Restores a counter; `number` is its position in the archive.
    async fn restore_counter(
        &self,
        number: usize,
        counter: &CounterView,
    ) -> Result<ReplayOutcome, ReplayError> {
        let CounterView { name, scope, value, .. } = counter;

        // A new counter starts at zero, so we restore it by adding the archived value.
        let Ok(by) = value.parse() else {
            let reason = "the value is too large for a single change".to_owned();
            return Ok(ReplayOutcome::Conflict { existing: None, reason });
        };

        if let Some(outcome) = self
            .find_scope_conflict(ScopedValueKind::Counter, name, *scope)
            .await?
        {
            return Ok(outcome);
        }

        if *scope == ReplicationScope::Global {
            if let Some(existing) = self.primitives.crdt_counter(name.clone()).await? {
                return Ok(ReplayOutcome::compare(value, Some(existing.value)));
            }

            let command = CrdtCommand::Count { counter: name.clone(), by };
            self.primitives.change(command).await?;
            return Ok(ReplayOutcome::Restored);
        }

        // This counter is replicated through Raft, where version 0 means that it does not exist.
        let consensus = &self.primitives.consensus;
        let (existing, _) = consensus.counter(name, Freshness::Linearizable).await?;
        if existing.version > 0 {
            return Ok(ReplayOutcome::compare(value, Some(existing.value.to_string())));
        }

        // The key prevents a second addition if the replay is repeated after a lost response.
        let key = IdempotencyKey::new(&format!("archive-{}-{number}", self.archive.0));
        consensus
            .propose(CoordinationCommand::Add { counter: name.clone(), by }, key)
            .await?;

        // If an earlier replay has used the same key, our proposal was treated as a retry and
        // changed nothing. Read the counter back to find out.
        let (restored_counter, _) = consensus.counter(name, Freshness::Linearizable).await?;
        if restored_counter.version == 0 {
            let reason = "it was replayed before, and removed since".to_owned();
            return Ok(ReplayOutcome::Conflict { existing: None, reason });
        }

        Ok(ReplayOutcome::Restored)
    }

    /// Restores a variable in its archived scope.
    async fn restore_variable(
        &self,
        variable: &VariableView,
    ) -> Result<ReplayOutcome, ReplayError> {
        let VariableView { name, scope, value, terms, strategy, .. } = variable;
        let Some(value) = value.clone() else {
            let reason = "the variable had concurrent writes".to_owned();
            return Ok(ReplayOutcome::Conflict { existing: None, reason });
        };

        if let Some(outcome) = self
            .find_scope_conflict(ScopedValueKind::Variable, name, *scope)
            .await?
        {
            return Ok(outcome);
        }

        if *scope == ReplicationScope::Global {
            let merge = MergeTerms { terms: terms.clone(), strategy: strategy.unwrap_or_default() };
            return self.restore_global_variable(name, value, merge).await;
        }

        // A variable with `terms` (rules for its value and its writers) must be registered, whereas
        // a plain one is just written. Neither command overwrites an existing variable: expecting
        // version 0 means that it must not exist yet.
        let variable = name.clone();
        let text = value.clone();
        let command = if *terms == VariableTerms::default() {
            CoordinationCommand::Write { variable, value: text, expected: Some(0) }
        } else {
            CoordinationCommand::Register { variable, value: text, terms: terms.clone() }
        };

        let idempotency_key = None;
        match self.primitives.consensus.propose(command, idempotency_key).await {
            Ok(_) => Ok(ReplayOutcome::Restored),
            Err(ProposeError::Refused(ApplyError::Coordination(
                CoordinationError::VersionConflict { .. },
            ))) => {
                let (existing, _) = self
                    .primitives
                    .consensus
                    .variable(name, Freshness::Linearizable)
                    .await?;
                Ok(ReplayOutcome::compare(&value, existing.map(|existing| existing.last.value)))
            }
            Err(error) => conflict_or_error(error),
        }
    }

    /// Restores a variable that is replicated by gossip, unless this node knows it already.
    async fn restore_global_variable(
        &self,
        name: &Name,
        value: String,
        merge: MergeTerms,
    ) -> Result<ReplayOutcome, ReplayError> {
        let variable = name.clone();
        let scope = CrdtScope::Global;
        if let Some(existing) = self.primitives.crdt_variable(variable.clone(), scope).await? {
            return Ok(ReplayOutcome::compare(&value, existing.value));
        }

        let command = VariableCommand::Register { value, merge };
        self.primitives
            .change(CrdtCommand::Variable { variable, reach: scope, command })
            .await?;
        Ok(ReplayOutcome::Restored)
    }

    /// Restores a decision, which is a named question with one permanent answer.
    async fn restore_decision(
        &self,
        decision: &DecisionView,
    ) -> Result<ReplayOutcome, ReplayError> {
        let DecisionView { question, value, .. } = decision;
        let command =
            CoordinationCommand::Decide { question: question.clone(), value: value.clone() };

        let idempotency_key = None;
        match self.primitives.consensus.propose(command, idempotency_key).await {
            Ok(CoordinationResponse::Decided { first: true, .. }) => Ok(ReplayOutcome::Restored),
            // The question was decided before, and a decision never changes.
            Ok(_) => {
                let (existing, _) = self
                    .primitives
                    .consensus
                    .decision(question, Freshness::Linearizable)
                    .await?;
                Ok(ReplayOutcome::compare(value, existing.map(|existing| existing.value)))
            }
            Err(error) => conflict_or_error(error),
        }
    }

    /// Returns a conflict if the name exists in another scope.
    async fn find_scope_conflict(
        &self,
        kind: ScopedValueKind,
        name: &Name,
        scope: ReplicationScope,
    ) -> Result<Option<ReplayOutcome>, ReplayError> {
        let scopes = self.primitives.scopes(kind, name.clone()).await?;
        let Some(other_scope) = scopes.into_iter().find(|other| *other != scope) else {
            return Ok(None);
        };

        let reason = format!("the name exists in scope {other_scope}");
        Ok(Some(ReplayOutcome::Conflict { existing: None, reason }))
    }
}

/// Converts the refusal of one item into a conflict, so that the replay continues.
fn conflict_or_error(error: ProposeError) -> Result<ReplayOutcome, ReplayError> {
    match error {
        ProposeError::Refused(_) | ProposeError::TooLarge { .. } => {
            Ok(ReplayOutcome::Conflict { existing: None, reason: error.to_string() })
        }
        ProposeError::NoQuorum { .. }
        | ProposeError::NoLeader
        | ProposeError::Forbidden
        | ProposeError::Unknown
        | ProposeError::Stopped { .. } => Err(error.into()),
    }
}
