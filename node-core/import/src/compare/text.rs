//! Comparison of a stack with its compose text: its origin, and changes made outside the text.

use std::collections::BTreeSet;

use covey_types::agent::{
    AgentSpec, Runtime,
    difference::{self, FieldChange},
};
use serde_json::Value;

use super::{ClusterContents, ImportAction, ImportStep, change};
use crate::{
    ComputerFacts,
    files::DiskAccess,
    format::plan_file,
    plan::{ImportNeed, ImportPlan, ImportedAgent},
    stack::StackSources,
};

/// Beginnings of the fields that Covey chooses where the text leaves them open.
const CHOSEN_FIELDS: [&str; 3] = [difference::TEXT_FIELD, "runtime.home", "runtime.mounts"];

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
        let Some(mut stated) = self.texts.get(&spec.name).and_then(StackSources::stack) else {
            return Vec::new();
        };
        if let Runtime::Project(stored) = &spec.runtime {
            stated.keep_adopted_volumes(stored);
            stated.classify_mounts(Some(stored), &ComputerFacts::default());
        }

        let mut changes = difference::between(&self.complete(&stated.spec), spec);
        changes.retain(|change| !CHOSEN_FIELDS.iter().any(|field| change.field.starts_with(field)));

        for secret in &stated.secrets {
            let stored = self.secrets.get(&secret.name).and_then(Option::as_ref);
            if stored.is_some_and(|value| *value != secret.value) {
                let field = format!("secret {}", secret.name);
                changes.push(change(&field, Some("value of the text"), Some("another value")));
            }
        }
        changes
    }

    /// Carries the changes made outside the text over to the `edited` stack. If the edit changes
    /// the same field, the edit wins, and the comparison lists that field.
    pub fn keep_outside_changes(&self, edited: &mut ImportedAgent) {
        let name = &edited.spec.name;
        let stated = self.texts.get(name).and_then(StackSources::stack);
        let (Some(stated), Some(present)) = (stated, self.agent(name)) else { return };

        for secret in edited.secrets.iter_mut().filter(|secret| stated.secrets.contains(secret)) {
            if let Some(Some(value)) = self.secrets.get(&secret.name) {
                secret.value = value.clone();
            }
        }
        edited.on.take_if(|on| Some(&*on) == stated.on.as_ref());
        edited.is_stopped &= !stated.is_stopped;

        let specs = [&self.complete(&stated.spec), &present.spec, &self.complete(&edited.spec)];
        let [base, outside, edit] = specs.map(|spec| serde_json::to_value(spec).ok());
        let merged = merge(base.as_ref(), outside.as_ref(), edit.as_ref()).unwrap_or_default();
        if let Ok(mut spec) = serde_json::from_value::<AgentSpec>(merged)
            && spec.check().is_ok()
        {
            spec.set_document(edited.spec.document().cloned());
            edited.spec = spec;
        }
    }

    /// Adds the differences of the text to the step of a stack, in place of the fields that they
    /// explain. Makes the step a replacement if the text has another origin.
    pub(super) fn compare_text(&self, agent: &ImportedAgent, step: &mut ImportStep) {
        let Some(old) = self.agent(&agent.spec.name).map(|old| &old.spec) else { return };
        if let Some(sources) = &agent.sources {
            let stored = self.texts.get(&old.name);
            step.diffs =
                stored.unwrap_or(&StackSources::default()).diff(sources, &[old, &agent.spec]);
            step.changes.retain(|change| change.field != difference::TEXT_FIELD);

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
        step.question = self.question(old, &agent.spec, step);
        if step.question.is_some() {
            step.action = ImportAction::Replace;
        }
    }

    /// Returns the reason why a person must confirm that `new` replaces the stack `old`.
    fn question(&self, old: &AgentSpec, new: &AgentSpec, step: &ImportStep) -> Option<String> {
        let (name, present) = (&old.name, old.document()?);
        let is_edit = new.document().is_some_and(|document| !document.parts.is_empty());
        if is_edit || step.action == ImportAction::Keep {
            return None;
        }

        let Some(file) = &present.file else {
            return Some(format!("the stack {name} exists already, and its text was pasted"));
        };
        if present.node != self.node {
            return Some(format!("the stack {name} comes from {file} on another computer"));
        }
        if new.document().is_none_or(|document| document.file != present.file) {
            return Some(format!("the stack {name} comes from another file, {file}"));
        }
        (present.is_edited && !step.diffs.is_empty())
            .then(|| format!("the stack {name} has edits that were not saved to {file}"))
    }

    /// Returns the sentences on all that prevents the texts of `plan` from being stored.
    pub(super) fn text_obstacles(&self, plan: &ImportPlan) -> Vec<String> {
        let mut obstacles = Vec::new();
        for agent in &plan.agents {
            let (name, Some(sources)) = (&agent.spec.name, &agent.sources) else { continue };
            if sources.encode().len() > StackSources::MAX_LEN {
                let limit = StackSources::MAX_LEN >> 10;
                obstacles.push(format!(
                    "{name}: its compose and environment files are larger than {limit} KiB; mount \
                     long contents as files"
                ));
            }

            // An edit removes a variable on purpose; a shell or a folder may lack it by accident.
            let is_edit = agent.spec.document().is_some_and(|document| !document.parts.is_empty());
            let Some(stored) = self.texts.get(name).filter(|_| !is_edit) else { continue };
            for variable in plan.unset_variables() {
                if stored.values().get(variable).is_some_and(|value| !value.is_empty()) {
                    obstacles.push(format!(
                        "{name}: {variable} is not set, and would lose its stored value; set it, \
                         to an empty text if you want that"
                    ));
                }
            }
        }
        obstacles
    }
}

impl ImportPlan {
    /// Omits the mounts, access and notes that the `stored` stack has already, for display.
    pub fn omit_known(&mut self, stored: &AgentSpec, text: &StackSources) {
        let known = plan_file(&text.file, &text.options(DiskAccess::None));
        let (Ok(known), Runtime::Project(project)) = (known, &stored.runtime) else { return };
        self.notes.0.retain(|note| note.need.is_some() || !known.notes.0.contains(note));

        let is_stack = |agent: &ImportedAgent| agent.spec.name == stored.name;
        let new = self.agents.iter_mut().find(|agent| is_stack(agent));
        let Some((new, old)) = new.zip(known.agents.into_iter().find(is_stack)) else { return };
        new.access.retain(|access| !old.access.contains(access));
        new.taken_over.retain(|key| !old.taken_over.contains(key));
        new.mounts.retain(|mount| {
            let source = mount.source.as_str();
            !project.mount_sources().contains(source) || project.mount_class(source) != mount.class
        });
    }

    /// Returns the variables that the file uses without a value.
    fn unset_variables(&self) -> BTreeSet<&str> {
        let mut names = BTreeSet::new();
        for note in &self.notes.0 {
            if let Some(ImportNeed::Variable { name }) = &note.need {
                names.insert(name.as_str());
            }
        }
        names
    }
}

/// Merges two descendants of `base`; `None` is an absent field. `edit` wins a conflict.
fn merge(base: Option<&Value>, outside: Option<&Value>, edit: Option<&Value>) -> Option<Value> {
    if edit == base {
        return outside.cloned();
    }
    let [Some(base), Some(outside), Some(edited)] =
        [base, outside, edit].map(|value| value?.as_object())
    else {
        return edit.cloned();
    };

    let keys: BTreeSet<&String> = outside.keys().chain(edited.keys()).collect();
    let fields = keys.into_iter().filter_map(|key| {
        Some((key.clone(), merge(base.get(key), outside.get(key), edited.get(key))?))
    });
    Some(fields.collect())
}
