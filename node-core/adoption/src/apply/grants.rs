//! Checks that applying a plan gives a stack no access to local files without the user's consent.
//!
//! A *grant* is this computer's permission for a stack to use one of its folders or volumes as
//! data. Grants are made when a plan is applied on the stack's *home*, the computer that its paths
//! refer to.
//!
//! Any admin can add a mount to a specification from another computer. That mount would not show
//! up as a change in the next plan, so the user here would grant it without noticing. This module
//! therefore lists such a grant as a change, and blocks the plan unless the user has asked for it.

use std::io;

use covey_import::{ImportAction, ImportComparison, ImportSubject, ImportedAgent};
use covey_node::NodeHandle;
use covey_runner::GrantNeed;
use covey_types::agent::{AgentSpec, MountClass, difference::FieldChange};

/// Finds the grants that the plan would make for mounts that the stack already has, and adds them
/// to `comparison` as changes. A grant that the user has not asked for also becomes an obstacle.
///
/// `spec` is the `planned` stack's complete specification, and `old` is the one in effect.
pub(super) async fn review(
    node: &NodeHandle,
    planned: &ImportedAgent,
    old: &AgentSpec,
    spec: &AgentSpec,
    comparison: &mut ImportComparison,
) -> io::Result<()> {
    let Some(project) = spec.compose_project() else {
        return Ok(());
    };
    let Some(stored) = old.compose_project() else {
        return Ok(());
    };
    if project.home != Some(node.id()) {
        return Ok(());
    }

    let name = &spec.name;
    let host = node.host();
    let is_new_home = stored.home != project.home;
    // Only an edit of the stored compose files refers to stored parts. A plan read from disk has
    // none.
    let is_edit = planned
        .spec
        .document()
        .is_some_and(|document| !document.parts.is_empty());

    let mut changes = Vec::new();
    if is_new_home && stored.home.is_some() {
        changes.push(change("home", "another computer", "this computer"));
    }

    let old_needs = host.grant_needs(name, stored).await?;
    for (source, need) in host.grant_needs(name, project).await? {
        // A mount that the plan adds is among its changes already.
        if need == GrantNeed::Access && !old_needs.contains_key(&source) {
            continue;
        }

        // The user asks for a grant explicitly by choosing the class `data`. For some grants,
        // applying the compose files is consent enough.
        let (root, _) = project.data_root_of(&source);
        let is_chosen = planned.mount_choices.get(root) == Some(&MountClass::Data);
        let applying_suffices = match need {
            // The stack may not use the folder yet, or may not write to it.
            GrantNeed::Access => false,
            // The data would move from Covey's own folder to the mounted path.
            GrantNeed::Fill => is_new_home || !is_edit,
            // The folder was granted before, but is on another disk now.
            GrantNeed::Disk => true,
        };
        let is_implied = applying_suffices && planned.sources.is_some();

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

/// Returns an obstacle if the path of a compose or environment file leads through a symbolic link
/// in a stack's data. Such a link can point to any file on this computer, and applying the plan
/// would store that file where all admins can read it.
pub(super) async fn linked_file(node: &NodeHandle, planned: &ImportedAgent) -> Option<String> {
    let is_local = planned.spec.document()?.node.is_none_or(|origin| origin == node.id());
    if !is_local {
        return None;
    }

    for path in planned.sources.as_ref()?.files.keys() {
        if let Err(error) = node.host().read_path(path).await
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
