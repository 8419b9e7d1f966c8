//! Applies a plan: compares it with the cluster, and takes the steps that make the cluster match
//! it.
//!
//! A *plan* lists the agents, schedules and secrets that a file asks for, such as a compose file.
//! `covey_import` makes the plan, and this module carries it out for `covey apply` and the panel.
//! Everything that could prevent a step is checked before the first step is taken.

pub(crate) mod comparison;
mod error;
mod grants;
mod mount_classes;
mod mount_facts;
pub(crate) mod stack_text;
pub(crate) mod stacks;
mod steps;

use covey_import::{ImportAction, ImportComparison, ImportPlan, ImportSubject};
use covey_node::{control::Control, operations::data::paths::local_folder};
use covey_types::Name;
use serde::{Deserialize, Serialize};
use tokio::fs;
use ts_rs::TS;

pub(crate) use self::{error::PlanError, mount_classes::classify};

/// Outcome of one step that changes something. The steps after a failure have no outcome.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportOutcome {
    pub name: Name,
    pub subject: ImportSubject,
    pub action: ImportAction,
    /// Cause of the failure; `None` if the step has succeeded.
    pub error: Option<String>,
}

/// Executes the steps of a plan, and stops at the first failure. Once begun, the steps continue
/// even if this future is dropped.
///
/// If an agent with a planned name exists but did not come from this file, it is overwritten only
/// if `replace` is set. An agent or schedule that was deleted from the file is removed only if it
/// is listed in `remove`.
pub(crate) async fn run(
    control: &Control,
    mut plan: ImportPlan,
    replace: bool,
    remove: &[Name],
) -> Result<Vec<ImportOutcome>, PlanError> {
    // A mount's *class* decides whether its files are snapshotted and move with the agent. If the
    // plan has classes already, the user has reviewed them, so we keep them even if the files on
    // disk have changed since.
    if plan.agents.iter().all(|agent| agent.mounts.is_empty()) {
        classify(control.node(), &mut plan).await?;
    }

    comparison::keep_secrets(control.node(), &mut plan).await?;
    let (contents, comparison) = comparison::compare(control.node(), &plan).await?;
    check(&comparison, replace)?;
    create_folders(&plan).await?;

    let mut steps = comparison.steps;
    steps.retain(|step| match step.action {
        ImportAction::Add | ImportAction::Change | ImportAction::Replace => true,
        ImportAction::Keep => false,
        ImportAction::Remove => remove.contains(&step.name),
    });

    // If the caller is gone by the time the work fails, the failure is reported as a problem of
    // these agents.
    let names: Vec<Name> = steps
        .iter()
        .filter(|step| step.subject == ImportSubject::Agent)
        .map(|step| step.name.clone())
        .collect();
    // The work outlives this request, so it cannot borrow from it.
    let owned = control.clone();
    let work = async move { Ok(steps::take(&owned, &plan, &contents, steps).await) };
    control
        .data_operations()
        .run(control.node(), names, Box::pin(work))
        .await
}

/// Checks that nothing prevents the steps.
fn check(comparison: &ImportComparison, replace: bool) -> Result<(), PlanError> {
    if let Some(name) = comparison.names(ImportAction::Replace).into_iter().next()
        && !replace
    {
        return Err(PlanError::AgentExists { name });
    }
    if let Some(name) = comparison.missing_secrets.first() {
        return Err(PlanError::UnknownSecret { name: name.clone() });
    }
    if !comparison.obstacles.is_empty() {
        return Err(PlanError::Blocked { obstacles: comparison.obstacles.clone() });
    }

    Ok(())
}

/// Creates the missing folders of a plan, or none if a path is invalid.
async fn create_folders(plan: &ImportPlan) -> Result<(), PlanError> {
    let mut paths = Vec::new();
    for folder in &plan.missing_folders() {
        paths.push(local_folder(folder)?);
    }

    for path in paths {
        if let Err(source) = fs::create_dir_all(&path).await {
            return Err(PlanError::Folder { path, source });
        }
    }

    Ok(())
}
