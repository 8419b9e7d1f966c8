//! Grants that a plan would make although its stack has these mounts already.
//!
//! A *grant* is this computer's permission for a stack to use one of its folders or volumes as
//! data. Any operator can write a specification, so a mount in the stored specification does not
//! prove that a person on this computer agreed to it. Such a grant is therefore shown as a change,
//! and blocks the plan unless the person has asked for it.

use std::io;

use covey_import::{ImportAction, ImportComparison, ImportSubject, ImportedAgent};
use covey_runner::GrantNeed;
use covey_types::agent::{AgentSpec, MountClass, difference::FieldChange};

use crate::NodeHandle;

/// Adds these grants to the step of a `planned` stack, or to the obstacles if the person has not
/// asked for them. `spec` is its complete specification, and `old` is the specification in effect.
pub(super) async fn review(
    node: &NodeHandle,
    planned: &ImportedAgent,
    old: &AgentSpec,
    spec: &AgentSpec,
    comparison: &mut ImportComparison,
) -> io::Result<()> {
    let Some(project) = spec.compose_project() else { return Ok(()) };
    let Some(stored) = old.compose_project() else { return Ok(()) };
    if project.home != Some(node.id()) {
        return Ok(());
    }

    let name = &spec.name;
    let host = &node.parts.host;
    let is_new_home = stored.home != project.home;
    let is_edit = planned.spec.document().is_some_and(|document| !document.parts.is_empty());

    let mut changes = Vec::new();
    if is_new_home && stored.home.is_some() {
        changes.push(change("home", "another computer", "this computer"));
    }

    let stored_needs = host.grant_needs(name, stored).await?;
    for (source, need) in host.grant_needs(name, project).await? {
        // A mount that the plan adds is among its changes already.
        if need == GrantNeed::Access && !stored_needs.contains_key(&source) {
            continue;
        }

        // A person asks for a grant by choosing the class `data`. For some grants it is enough to
        // apply a compose text.
        let (root, _) = project.data_root_of(&source);
        let is_chosen = planned.mount_choices.get(root) == Some(&MountClass::Data);
        let text_suffices = match need {
            GrantNeed::Access => false,
            GrantNeed::Fill => is_new_home || !is_edit,
            GrantNeed::Disk => true,
        };
        let is_implied = text_suffices && planned.sources.is_some();

        if !is_chosen && !is_implied {
            comparison.obstacles.push(if is_new_home {
                format!("this computer has no copy of {source}: run {name} here first")
            } else {
                format!(
                    "{name} uses {source} in a way that was not allowed on this computer: allow it \
                     with `covey apply --mount {root}=data`, or roll the stack back"
                )
            });
        }
        changes.push(grant_change(&source, need));
    }

    if changes.is_empty() {
        return Ok(());
    }

    let step = comparison
        .steps
        .iter_mut()
        .find(|step| step.name == *name && step.subject == ImportSubject::Agent);
    if let Some(step) = step {
        step.changes.retain(|change| change.field != "runtime.home");
        step.changes.extend(changes);
        if step.action == ImportAction::Keep {
            step.action = ImportAction::Change;
        }
    }

    Ok(())
}

/// Returns an obstacle if a file of the planned text is reached through a link in the data of a
/// stack. Applying the plan would store the target of that link where all operators can read it.
pub(super) async fn linked_file(node: &NodeHandle, planned: &ImportedAgent) -> Option<String> {
    let is_local = planned.spec.document()?.node.is_none_or(|origin| origin == node.id());
    if !is_local {
        return None;
    }

    for path in planned.sources.as_ref()?.files.keys() {
        if let Err(error) = node.parts.host.read_path(path).await
            && error.kind() == io::ErrorKind::InvalidData
        {
            return Some(format!("{}: {error}", path.display()));
        }
    }

    None
}

/// Describes a new grant for `source` to the person who reviews the plan.
fn grant_change(source: &str, need: GrantNeed) -> FieldChange {
    match need {
        GrantNeed::Access => change(source, "not allowed", "Covey may use it as data"),
        GrantNeed::Fill => change(source, "in Covey's folder", "at this path"),
        GrantNeed::Disk => change(source, "on its former disk", "the files that are there now"),
    }
}

fn change(field: &str, before: &str, after: &str) -> FieldChange {
    FieldChange { field: field.into(), before: Some(before.into()), after: Some(after.into()) }
}
