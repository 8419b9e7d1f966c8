//! Grants that a plan would make although its stack has these mounts already.
//!
//! Any operator can write a specification, so its mounts and classes are no consent on this computer.

use std::io;

use covey_import::{ImportAction, ImportComparison, ImportSubject, ImportedAgent};
use covey_runner::GrantNeed;
use covey_types::agent::{AgentSpec, MountClass, difference::FieldChange};

use crate::NodeHandle;

/// Adds these grants to the step of a `planned` stack, or to the obstacles if the person has not
/// asked for them. `spec` is its complete specification, and `old` the one in effect.
pub(super) async fn review(
    node: &NodeHandle,
    planned: &ImportedAgent,
    [old, spec]: [&AgentSpec; 2],
    comparison: &mut ImportComparison,
) -> io::Result<()> {
    let (name, host) = (&spec.name, &node.parts.host);
    let project = spec.compose_project().filter(|project| project.home == Some(node.id()));
    let (Some(project), Some(stored)) = (project, old.compose_project()) else { return Ok(()) };
    let is_new_home = stored.home != project.home;
    let is_edit = planned.spec.document().is_some_and(|document| !document.parts.is_empty());

    let mut changes = Vec::new();
    if is_new_home && stored.home.is_some() {
        changes.push(change("home", "another computer", "this computer"));
    }

    let claimed = host.grant_needs(name, stored).await?;
    for (source, need) in host.grant_needs(name, project).await? {
        // The plan lists a mount that it adds itself.
        if need == GrantNeed::Access && !claimed.contains_key(&source) {
            continue;
        }

        let (before, after, is_implied) = match need {
            GrantNeed::Access => ("not allowed", "Covey may use it as data", false),
            GrantNeed::Fill => ("in Covey's folder", "at this path", is_new_home || !is_edit),
            GrantNeed::Disk => ("on its former disk", "the files that are there now", true),
        };
        let root = project.data_root_of(&source).0;
        let is_chosen = planned.mount_choices.get(root) == Some(&MountClass::Data);
        if !(is_chosen || is_implied && planned.sources.is_some()) {
            comparison.obstacles.push(if is_new_home {
                format!("this computer has no copy of {source}: run {name} here first")
            } else {
                format!(
                    "{name} uses {source} in a way that was not allowed on this computer: allow it \
                     with `covey apply --mount {root}=data`, or roll the stack back"
                )
            });
        }
        changes.push(change(&source, before, after));
    }

    let mut steps = comparison.steps.iter_mut();
    let step = steps.find(|step| step.name == *name && step.subject == ImportSubject::Agent);
    if let Some(step) = step.filter(|_| !changes.is_empty()) {
        step.changes.retain(|change| change.field != "runtime.home");
        step.changes.extend(changes);
        if step.action == ImportAction::Keep {
            step.action = ImportAction::Change;
        }
    }
    Ok(())
}

/// Describes a file of a planned text to which a link in the data of a stack leads. The plan would
/// store that file for all operators.
pub(super) async fn linked_file(node: &NodeHandle, planned: &ImportedAgent) -> Option<String> {
    let is_local = planned.spec.document()?.node.is_none_or(|origin| origin == node.id());
    for path in planned.sources.as_ref().filter(|_| is_local)?.files.keys() {
        if let Err(error) = node.parts.host.read_path(path).await
            && error.kind() == io::ErrorKind::InvalidData
        {
            return Some(format!("{}: {error}", path.display()));
        }
    }
    None
}

fn change(field: &str, before: &str, after: &str) -> FieldChange {
    FieldChange { field: field.into(), before: Some(before.into()), after: Some(after.into()) }
}
