//! Compares a stack with the compose files that the cluster has stored for it.
//!
//! A stack's *text* is the contents of its compose and environment files ([`StackSources`]). The
//! cluster stores the text in secrets. The specification has only a pointer to it, `document()`,
//! which also records the path and the computer that the text came from.
//!
//! Text and specification drift apart when a user changes a field or a secret directly, which we
//! call an *outside change*. Editing the text keeps such changes. Replacing it with a text from
//! another file or computer needs the user's consent.

use std::collections::BTreeSet;

use covey_types::agent::{
    AgentSpec, Runtime,
    difference::{self, FieldChange},
};
use serde_json::{Map, Value};

use super::{ClusterContents, ImportAction, ImportStep, change, mask_variables};
use crate::{
    ComputerFacts,
    files::DiskAccess,
    format::plan_file,
    plan::{ImportNeed, ImportPlan, ImportedAgent},
    stack::StackSources,
};

/// Prefixes of the fields that Covey fills in by itself. They never count as outside changes.
const AUTOMATIC_FIELDS: [&str; 4] =
    [difference::TEXT_FIELD, "runtime.external_networks", "runtime.home", "runtime.mounts"];

impl StackSources {
    /// Returns the stack that the text describes; `None` if this version of Covey refuses the text.
    #[must_use]
    pub fn stack(&self) -> Option<ImportedAgent> {
        let plan = plan_file(&self.file, &self.options(DiskAccess::None)).ok()?;
        plan.agents.into_iter().find(|agent| agent.sources.is_some())
    }
}

impl ClusterContents {
    /// Returns the fields and secrets in which a stack differs from its stored text.
    #[must_use]
    pub fn outside_changes(&self, spec: &AgentSpec) -> Vec<FieldChange> {
        // Plan the stored text again, to see what the stack would be without outside changes.
        let Some(mut original) = self.texts.get(&spec.name).and_then(StackSources::stack) else {
            return Vec::new();
        };
        self.unpin(&mut original);
        original.keep_secrets(spec);
        if let Runtime::Project(stored) = &spec.runtime {
            original.keep_adopted_volumes(stored);
            original.classify_mounts(Some(stored), &ComputerFacts::default());
        }

        let mut changes = difference::between(&self.complete(&original.spec), spec);
        changes
            .retain(|change| !AUTOMATIC_FIELDS.iter().any(|field| change.field.starts_with(field)));

        mask_variables(&mut changes);

        for secret in &original.secrets {
            if let Some(Some(stored)) = self.secrets.get(&secret.name)
                && *stored != secret.value
            {
                let field = format!("secret {}", secret.name);
                changes.push(change(&field, Some("value of the text"), Some("another value")));
            }
        }

        changes
    }

    /// Carries the changes made outside the text over to the `edited` stack. If the edit changes
    /// the same field, the edit wins, and the comparison lists that field.
    pub fn keep_outside_changes(&self, edited: &mut ImportedAgent) {
        self.unpin(edited);
        let name = &edited.spec.name;
        let Some(mut original) = self.texts.get(name).and_then(StackSources::stack) else {
            return;
        };
        self.unpin(&mut original);
        let Some(current) = self.agent(name) else { return };
        original.keep_secrets(&current.spec);

        // A secret that the edit has not touched keeps the value that the cluster has.
        for secret in &mut edited.secrets {
            if original.secrets.contains(secret)
                && let Some(Some(value)) = self.secrets.get(&secret.name)
            {
                secret.value = value.clone();
            }
        }

        // Likewise, if the edit has not touched `on` or `stopped`, don't apply them again. `None`
        // and `false` both mean "leave it as it is".
        if edited.on == original.on {
            edited.on = None;
        }
        if original.is_stopped {
            edited.is_stopped = false;
        }

        // The specification gets a three-way merge, with the stored text as the common ancestor.
        let base = serde_json::to_value(self.complete(&original.spec)).ok();
        let outside = serde_json::to_value(&current.spec).ok();
        let edit = serde_json::to_value(self.complete(&edited.spec)).ok();
        let merged =
            three_way_merge(base.as_ref(), outside.as_ref(), edit.as_ref()).unwrap_or_default();

        // If the merge is not a valid specification, the edited one applies unchanged.
        if let Ok(mut spec) = serde_json::from_value::<AgentSpec>(merged)
            && spec.check().is_ok()
        {
            spec.set_document(edited.spec.document().cloned());

            // A plan has split the stack instead of pinning it. That is no outside change, and the
            // next classification decides it anew.
            if current.spec.fails_over_in_part()
                && let Runtime::Project(project) = &mut spec.runtime
            {
                project.home_services.clear();
                spec.placement.strategy = edited.spec.placement.strategy;
            }
            edited.spec = spec;
        }

        // The merge cannot tell a new `sync_replication: false` from an absent key.
        if edited.sync_replication != original.sync_replication
            && let (Some(is_on), Some(data)) = (edited.sync_replication, &mut edited.spec.data)
        {
            data.synchronous = is_on;
        }
    }

    /// Adds a diff of the stack's text to `step`, and drops the field changes that the diff already
    /// shows. Turns the step into `Replace` if the user has to confirm it.
    pub(super) fn compare_text(&self, agent: &ImportedAgent, step: &mut ImportStep) {
        let Some(old) = self.agent(&agent.spec.name).map(|old| &old.spec) else {
            return;
        };

        if let Some(sources) = &agent.sources {
            let stored = self.texts.get(&old.name);
            step.diffs = stored
                .unwrap_or(&StackSources::default())
                .diff(sources, &[old, &agent.spec]);
            step.changes.retain(|change| change.field != difference::TEXT_FIELD);

            // The diff already shows most changes. Keep those that a reader of the diff would miss:
            // dropped volumes, and outside changes that are overwritten.
            if stored.is_some() && !step.diffs.is_empty() {
                let outside = self.outside_changes(old);
                step.changes.retain(|FieldChange { field, .. }| {
                    field.starts_with("volume ") || outside.iter().any(|kept| kept.field == *field)
                });
            }
        }

        if step.action == ImportAction::Keep && !step.diffs.is_empty() {
            step.action = ImportAction::Change;
        }

        step.question = self.reason_to_confirm(old, &agent.spec, step);
        if step.question.is_some() {
            step.action = ImportAction::Replace;
        }
    }

    /// Returns the reason why a person must confirm that `new` replaces the stack `old`.
    fn reason_to_confirm(
        &self,
        old: &AgentSpec,
        new: &AgentSpec,
        step: &ImportStep,
    ) -> Option<String> {
        let name = &old.name;
        let current = old.document()?;
        if is_edit(new) || step.action == ImportAction::Keep {
            return None;
        }

        let Some(file) = &current.file else {
            return Some(format!("the stack {name} exists already, and its text was pasted"));
        };
        if current.node != self.node {
            return Some(format!("the stack {name} comes from {file} on another computer"));
        }
        if new.document().is_none_or(|document| document.file != current.file) {
            return Some(format!("the stack {name} comes from another file, {file}"));
        }
        if current.is_edited && !step.diffs.is_empty() {
            return Some(format!("the stack {name} has edits that were not saved to {file}"));
        }

        None
    }

    /// Returns the reasons why the texts of `plan` cannot be stored, as sentences.
    pub(super) fn text_obstacles(&self, plan: &ImportPlan) -> Vec<String> {
        let mut obstacles = Vec::new();
        for agent in &plan.agents {
            let name = &agent.spec.name;
            let Some(sources) = &agent.sources else { continue };

            if sources.encode().len() > StackSources::MAX_LEN {
                let limit = StackSources::MAX_LEN >> 10;
                obstacles.push(format!(
                    "{name}: its compose and environment files are larger than {limit} KiB; mount \
                     long contents as files"
                ));
            }

            // A variable that used to have a value may be unset now. In an edit, the user removed
            // it on purpose. Otherwise it is probably an accident, such as applying the file from
            // another shell, so we refuse rather than lose the value.
            if is_edit(&agent.spec) {
                continue;
            }

            let Some(stored) = self.texts.get(name) else { continue };
            for variable in plan.unset_variables() {
                if stored.values().get(variable).is_some_and(|value| !value.is_empty()) {
                    obstacles.push(format!(
                        "{name}: {variable} is not set, and would lose its stored value; set it, \
                         or set it to an empty value to clear it"
                    ));
                }
            }
        }

        obstacles
    }
}

impl ImportPlan {
    /// Shortens the plan for display, so that it shows only what is new. Drops the mounts, access
    /// and notes that the `stored` stack has already.
    pub fn omit_known(&mut self, stored: &AgentSpec, text: &StackSources) {
        let Ok(known) = plan_file(&text.file, &text.options(DiskAccess::None)) else {
            return;
        };
        let Runtime::Project(project) = &stored.runtime else {
            return;
        };

        self.notes
            .0
            .retain(|note| note.need.is_some() || !known.notes.0.contains(note));

        let new = self.agents.iter_mut().find(|agent| agent.spec.name == stored.name);
        let old = known.agents.iter().find(|agent| agent.spec.name == stored.name);
        let (Some(new), Some(old)) = (new, old) else { return };

        new.access.retain(|access| !old.access.contains(access));
        new.taken_over.retain(|key| !old.taken_over.contains(key));
        new.mounts.retain(|mount| {
            let source = mount.source.as_str();
            !project.mount_sources().contains(source) || project.mount_class(source) != mount.class
        });
    }

    /// Returns the variables that the file uses without a value.
    #[must_use]
    pub fn unset_variables(&self) -> BTreeSet<&str> {
        let mut names = BTreeSet::new();
        for note in &self.notes.0 {
            if let Some(ImportNeed::Variable { name }) = &note.need {
                names.insert(name.as_str());
            }
        }
        names
    }
}

/// Whether a planned stack comes from editing the stored text, rather than from reading a file.
/// Only an edit knows the `parts`, which are the secrets that hold the stored text.
pub(super) fn is_edit(spec: &AgentSpec) -> bool {
    spec.document().is_some_and(|document| !document.parts.is_empty())
}

/// Merges two descendants of `base`; `None` is an absent field. `edit` wins a conflict.
fn three_way_merge(
    base: Option<&Value>,
    outside: Option<&Value>,
    edit: Option<&Value>,
) -> Option<Value> {
    if edit == base {
        return outside.cloned();
    }

    // Only objects can be merged field by field.
    let (Some(Value::Object(base)), Some(Value::Object(outside)), Some(Value::Object(edited))) =
        (base, outside, edit)
    else {
        return edit.cloned();
    };

    let keys: BTreeSet<&String> = outside.keys().chain(edited.keys()).collect();
    let mut merged = Map::new();
    for key in keys {
        if let Some(value) = three_way_merge(base.get(key), outside.get(key), edited.get(key)) {
            merged.insert(key.clone(), value);
        }
    }

    Some(Value::Object(merged))
}
