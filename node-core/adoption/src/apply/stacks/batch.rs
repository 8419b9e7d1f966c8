//! Adopts or releases several stacks after one confirmation.
//!
//! A *batch* handles one stack at a time, so that only that stack is down. Each stack has its own
//! journal entry, as if it were handled alone, so a failure is undone and the next stack continues.
//! The batch itself is not stored: after a power loss, the remaining stacks are as they were.

use std::{collections::BTreeMap, path::PathBuf};

use covey_import::{
    FileDiff, ImportAction, ImportComparison, ImportError, ImportNotes, ImportOptions, ImportPlan,
    ImportedAgent, StackOrder,
};
use covey_node::{NodeHandle, control::Control};
use covey_node_logic::{Node, supervision::FailoverGroups};
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, MountClass},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ReleasePlan, ReleasePreview, plan_file, release};
use crate::apply::{
    self, PlanError, comparison, mount_classes::classify_after, stack_text::StackTextError,
};

/// Plans the adoption of several Compose projects, and changes nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct PreviewAdoptions {
    /// Names of the projects on this computer.
    pub stacks: Vec<String>,
    /// Values of variables. A stack gets only those for which its own files have no value.
    pub variables: Option<BTreeMap<String, String>>,
    /// Contents of the files that this computer cannot read, by absolute path.
    pub files: Option<BTreeMap<String, String>>,
    /// Class chosen for each source, in every stack that mounts it.
    pub mounts: Option<BTreeMap<String, MountClass>>,
}

/// Plan for the adoption of several stacks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AdoptionsPreview {
    /// Stacks in the order of their adoption.
    pub stacks: Vec<AdoptionPreview>,
    /// Notes of all stacks that can be adopted, each once.
    pub notes: ImportNotes,
    /// How many of the computer's stacks could then fail over, as a sentence; `None` without stacks.
    pub outlook: Option<String>,
    /// Stacks that could not, each with the reason as a phrase.
    pub without_failover: BTreeMap<Name, String>,
}

/// Part of an `AdoptionsPreview` for one stack.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AdoptionPreview {
    /// Name of the project in Compose.
    pub stack: String,
    /// `None` if its compose file could not be read.
    pub plan: Option<ImportPlan>,
    /// Reasons why the stack cannot be adopted now; empty if it can.
    pub obstacles: Vec<String>,
    /// Variables for which the stack has no value.
    pub variables: Vec<String>,
    /// File that is missing or unreadable, and whose text can be supplied.
    pub unreadable: Option<PathBuf>,
}

/// Release of one stack, as a person has confirmed it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ConfirmedRelease {
    pub name: Name,
    /// The `diffs` of its preview. The stack is not released if they have changed since.
    pub diffs: Vec<FileDiff>,
}

/// Outcome of the adoption or the release of one stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct StackOutcome {
    pub name: Name,
    /// Description of the failure and of the state of the stack; `None` after a success.
    pub error: Option<String>,
}

/// Plans each adoption as if the stacks before it had been adopted already.
pub(crate) async fn preview_adoptions(
    node: &NodeHandle,
    request: &PreviewAdoptions,
) -> AdoptionsPreview {
    let mut stacks: Vec<AdoptionPreview> = Vec::new();
    for stack in &request.stacks {
        if stacks.iter().all(|known| known.stack != *stack) {
            stacks.push(read_stack(node, stack, request).await);
        }
    }
    let mut stacks = StackOrder::Adoption.sort(stacks, |preview| {
        let agents = &preview.plan.as_ref()?.agents;
        agents.iter().find_map(|agent| agent.spec.compose_project())
    });

    let choices = request.mounts.clone().unwrap_or_default();
    let mut earlier = Vec::new();
    let mut notes = ImportNotes::default();
    for AdoptionPreview { stack, plan, obstacles, .. } in &mut stacks {
        let Some(plan) = plan else { continue };

        let result = Box::pin(complete_plan(node, plan, &choices, &earlier)).await;
        *obstacles = result.unwrap_or_else(|error| vec![error.to_string()]);
        if obstacles.is_empty() {
            earlier.extend(plan.adopted_stack().cloned());
            notes.merge(stack, &plan.notes);
        }
    }

    let (outlook, without_failover) = outlook(node, &earlier).await.unzip();
    AdoptionsPreview {
        stacks,
        notes,
        outlook,
        without_failover: without_failover.unwrap_or_default(),
    }
}

/// Returns the verdict about this computer's stacks once the `planned` ones are among them: a
/// sentence, and the stacks that would be down.
async fn outlook(
    node: &NodeHandle,
    planned: &[ImportedAgent],
) -> Option<(String, BTreeMap<Name, String>)> {
    let stored = node.read(|node| Vec::from_iter(node.specs().cloned())).await.ok()?;

    let mut specs: Vec<&AgentSpec> = planned.iter().map(|agent| &agent.spec).collect();
    for spec in &stored {
        let is_local = spec.compose_project().is_some_and(|it| it.home == Some(node.id()));
        if is_local && planned.iter().all(|agent| agent.spec.name != spec.name) {
            specs.push(spec);
        }
    }
    if planned.is_empty() {
        return None;
    }

    let down = FailoverGroups::outlook(&specs);
    let continuing = match (specs.len().saturating_sub(down.len()), specs.len()) {
        (0, _) => "no stack".to_owned(),
        (1, 1) => "this stack".to_owned(),
        (count, total) => format!("{count} of the {total} stacks in Covey"),
    };
    let text = format!(
        "If this computer fails, {continuing} can continue on a second computer that has enough room."
    );
    Some((text, down))
}

/// Reads the compose files of a project.
async fn read_stack(node: &NodeHandle, stack: &str, request: &PreviewAdoptions) -> AdoptionPreview {
    let mut options = ImportOptions { name: Some(stack.to_owned()), ..ImportOptions::default() };
    for (path, text) in request.files.iter().flatten() {
        options.files.insert(path.into(), Some(text.clone()));
    }

    loop {
        let mut preview = AdoptionPreview { stack: stack.to_owned(), ..AdoptionPreview::default() };
        match Box::pin(plan_file(node, None, options.clone())).await {
            Ok(plan) => {
                preview.variables = plan.unset_variables().into_iter().map(str::to_owned).collect();
                preview.plan = Some(plan);
            }
            Err(ImportError { message, variables, unreadable }) => {
                preview.obstacles = vec![message];
                preview.variables = variables;
                preview.unreadable = unreadable;
            }
        }

        // A supplied value would override `.env`, and may be meant for another stack.
        let known_count = options.environment.len();
        for (name, value) in request.variables.iter().flatten() {
            if preview.variables.contains(name) {
                options.environment.insert(name.clone(), value.clone());
            }
        }
        if options.environment.len() == known_count {
            return preview;
        }
    }
}

/// Examines the containers and mounts of a plan, and returns its obstacles.
async fn complete_plan(
    node: &NodeHandle,
    plan: &mut ImportPlan,
    choices: &BTreeMap<String, MountClass>,
    earlier: &[ImportedAgent],
) -> Result<Vec<String>, PlanError> {
    // Anonymous volumes are found only during the classification, so the choices that are meant for
    // other stacks can be told apart only afterwards.
    let own_choices: Vec<_> = plan.agents.iter().map(|agent| agent.mount_choices.clone()).collect();
    for agent in &mut plan.agents {
        agent.mount_choices.extend(choices.clone());
    }
    classify_after(node, plan, earlier).await?;
    for (ImportedAgent { mount_choices, mounts, .. }, own) in
        plan.agents.iter_mut().zip(own_choices)
    {
        mount_choices.retain(|source, _| {
            own.contains_key(source) || mounts.iter().any(|mount| mount.source == *source)
        });
    }

    let is_name_free =
        |agent: &ImportedAgent| earlier.iter().all(|other| other.spec.name != agent.spec.name);
    if !plan.adopted_stack().is_some_and(is_name_free) {
        let text = "its name is taken in Covey; if that is another stack, adopt this one by \
                    itself, with a prefix";
        return Ok(vec![text.to_owned()]);
    }

    let (_, comparison) = comparison::compare(node, plan).await?;
    Ok(obstacles_of(comparison))
}

/// Returns all that keeps a plan out of a batch, which only adds to the cluster.
fn obstacles_of(comparison: ImportComparison) -> Vec<String> {
    let changed = [ImportAction::Change, ImportAction::Replace]
        .map(|action| comparison.names(action))
        .concat();

    let mut obstacles = comparison.obstacles;
    for name in changed {
        obstacles.push(format!("its file also changes {name}: adopt it by itself"));
    }
    for name in comparison.missing_secrets {
        obstacles.push(format!("the secret {name} is not set"));
    }
    obstacles
}

/// Adopts the stacks of confirmed `plans`, in their order.
pub(crate) async fn adopt_all(control: &Control, plans: Vec<ImportPlan>) -> Vec<StackOutcome> {
    let mut adopted = Vec::new();
    let mut outcomes = Vec::new();
    for plan in plans {
        let Some(confirmed) = plan.adopted_stack().cloned() else {
            continue;
        };

        let result = Box::pin(adopt_one(control, plan, &confirmed, &adopted)).await;
        outcomes.push(outcome_of(confirmed.spec.name.clone(), result.clone()));
        if result.is_ok() {
            adopted.push(confirmed);
        }
    }

    outcomes
}

async fn adopt_one(
    control: &Control,
    mut plan: ImportPlan,
    confirmed: &ImportedAgent,
    earlier: &[ImportedAgent],
) -> Result<(), String> {
    let refusal = |cause: String| format!("It was not adopted: {cause}.");

    // The preview has assumed that all earlier adoptions succeed, and may be hours old.
    apply::classify(control.node(), &mut plan)
        .await
        .map_err(|error| refusal(error.to_string()))?;
    let departure = match plan.adopted_stack() {
        Some(current) => current.departure_from(confirmed, earlier),
        None => Some("it was adopted or removed meanwhile".to_owned()),
    };
    if let Some(departure) = departure {
        return Err(refusal(departure));
    }

    let replace = false;
    let names_to_remove: &[Name] = &[];
    let steps = apply::run(control, plan, replace, names_to_remove)
        .await
        .map_err(|error| refusal(error.to_string()))?;

    for step in steps {
        match step.error {
            Some(error) if step.name == confirmed.spec.name => return Err(error),
            Some(error) => return Err(format!("{}: {error}", step.name)),
            None => {}
        }
    }
    Ok(())
}

/// Plans the release of the stacks `names`, or of all stacks whose files are on this computer.
/// A stack comes before the stacks that it uses.
pub(crate) async fn preview_releases(
    node: &NodeHandle,
    names: Option<Vec<Name>>,
) -> Result<Vec<ReleasePreview>, StackTextError> {
    let me = node.id();
    let names = match names {
        Some(names) => names,
        None => node.read(move |node| stacks_at_home(node, me)).await?,
    };

    let mut stacks: Vec<(ReleasePreview, _)> = Vec::new();
    for name in names {
        if stacks.iter().any(|(known, _)| known.name == name) {
            continue;
        }

        match Box::pin(ReleasePlan::new(node, &name)).await {
            Ok(plan) => stacks.push((plan.preview, Some(plan.spec))),
            // The name is probably mistyped, and the person should correct it first.
            Err(error @ StackTextError::NoText(_)) => return Err(error),
            Err(error) => {
                let preview = ReleasePreview::new(name, String::new(), vec![error.to_string()]);
                stacks.push((preview, None));
            }
        }
    }

    // Reversed twice, so that stacks without ties keep their order.
    stacks.reverse();
    let start_order = StackOrder::Start.sort(stacks, |(_, spec)| spec.as_ref()?.compose_project());
    Ok(start_order.into_iter().rev().map(|(preview, _)| preview).collect())
}

/// Returns the stacks with compose text whose home is `me`.
fn stacks_at_home(node: &Node, me: NodeId) -> Vec<Name> {
    let mut names = Vec::new();
    for spec in node.specs() {
        if let (Some(project), Some(document)) = (spec.compose_project(), spec.document())
            && project.home.or(document.node).is_none_or(|home| home == me)
        {
            names.push(spec.name.clone());
        }
    }

    names.sort();
    names
}

/// Releases `stacks` in their order.
pub(crate) async fn release_all(
    control: &Control,
    stacks: Vec<ConfirmedRelease>,
    write_files: bool,
) -> Vec<StackOutcome> {
    let mut outcomes = Vec::new();
    for confirmed in stacks {
        let result = Box::pin(release_one(control, &confirmed, write_files)).await;
        outcomes.push(outcome_of(confirmed.name, result));
    }

    outcomes
}

async fn release_one(
    control: &Control,
    confirmed: &ConfirmedRelease,
    write_files: bool,
) -> Result<(), String> {
    let name = &confirmed.name;
    let refusal = |cause: String| format!("{name} was not released: {cause}.");

    let mut plan = ReleasePlan::new(control.node(), name)
        .await
        .map_err(|error| refusal(error.to_string()))?;
    if plan.preview.diffs != confirmed.diffs {
        return Err(refusal("its text or its files have changed since the plan".to_owned()));
    }
    if !write_files {
        plan.files.clear();
    }

    // `run` keeps other operations away from the data. Its work can't borrow from this function.
    let owned = control.clone();
    let work = Box::pin(async move { Ok::<_, PlanError>(release(&owned, &plan).await) });
    control
        .data_operations()
        .run(control.node(), [name.clone()], work)
        .await
        .map_err(|error| refusal(error.to_string()))?
}

/// Logs a failure, because the client may be gone before the batch ends.
fn outcome_of(name: Name, result: Result<(), String>) -> StackOutcome {
    if let Err(error) = &result {
        tracing::warn!(stack = %name, %error, "batch continues without a stack");
    }
    StackOutcome { name, error: result.err() }
}
