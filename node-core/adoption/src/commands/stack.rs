//! Commands that move stacks between Docker Compose and Covey.
//!
//! A stack is an agent that consists of containers. Covey *adopts* a Compose project by taking it
//! over as a stack, and *releases* a stack by handing it back. This module finds the projects,
//! adopts several at once, and releases stacks. The commands in `import` adopt a single project,
//! with a file or a name of the user's choice.

use std::time::Duration;

use covey_import::ImportPlan;
use covey_node::{
    control::{ApiResult, Control, ErrorCode},
    requests_with,
};
use covey_types::{Name, NodeId};
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use ts_rs::TS;

use super::home::managed_home;
use crate::{
    apply::{PlanError, stacks::batch},
    stacks::{Stacks, found::FoundStacksQuery},
};

pub use crate::{
    apply::stacks::{
        ComposeLaunch, ReleasePreview,
        batch::{
            AdoptionPreview, AdoptionsPreview, ConfirmedRelease, PreviewAdoptions, StackOutcome,
        },
    },
    stacks::{StackProgress, StackStep, found::FoundStack},
};

/// Timeout for the progress of another computer; clients ask about once a second.
const PROGRESS_TIMEOUT: Duration = Duration::from_secs(2);

requests_with! {
    {}
    /// Lists the Compose projects on the reachable computers.
    ListFoundStacks
    /// Reads the progress of the adoptions and releases on this computer, and on those that the
    /// caller manages.
    GetStackProgress
}

requests_with! {
    { pub name: Name }
    /// Cancels the initial copy of a stack's data, and the adoption or update that it is part of.
    CancelStackCopy
}

/// Adopts stacks one after another. A stack that fails, or that no longer matches its plan, stays
/// under Compose and does not stop the rest. Continues even if the client disconnects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct AdoptStacks {
    /// Plans from the preview, in its order.
    pub plans: Vec<ImportPlan>,
}

/// Shows what releasing stacks would do and in which order, and changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct PreviewRelease {
    /// Default: all stacks whose files are on this computer.
    pub names: Option<Vec<Name>>,
}

/// Stops stacks one after another, and hands them back to Compose. A stack that fails does not stop
/// the rest. Continues even if the client disconnects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReleaseStacks {
    /// Stacks in the order of the preview.
    pub stacks: Vec<ConfirmedRelease>,
    /// `true` writes the compose text and variables that each stack last ran with back to their
    /// files.
    pub write_files: bool,
}

/// Compose projects that Covey does not run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FoundStacks {
    /// Projects by computer and name, those of this computer first.
    pub stacks: Vec<FoundStack>,
    /// Reason why the container engine of this computer could not be read.
    pub error: Option<String>,
    /// Computers whose container engine has answered, this computer first.
    pub engines: Vec<NodeId>,
}

pub(super) async fn list(control: &Control, _: ListFoundStacks) -> ApiResult<FoundStacks> {
    let me = control.node().id();
    let rpc = control.node().rpc();
    let nodes = [vec![me], rpc.peers()].concat();

    let mut found = FoundStacks::default();
    for (node, response) in rpc.query_all(&nodes, &FoundStacksQuery).await {
        let result =
            response.unwrap_or_else(|| Err("the container engine does not answer".to_owned()));
        match result {
            // Ignore any project that a node reports on behalf of another node.
            Ok(stacks) => {
                found.engines.push(node);
                found
                    .stacks
                    .extend(stacks.into_iter().filter(|stack| stack.node == node));
            }
            Err(error) if node == me => found.error = Some(error),
            // The reply has room only for this computer's error.
            Err(_) => {}
        }
    }

    Ok(found)
}

pub(super) async fn progress(
    control: &Control,
    _: GetStackProgress,
) -> ApiResult<Vec<StackProgress>> {
    let mut progress = control.state::<Stacks>()?.progress();
    progress.extend(
        remote_progress(control)
            .await?
            .into_iter()
            .flat_map(|(_, steps)| steps),
    );
    Ok(progress)
}

/// Returns the progress on each managed computer that answers.
async fn remote_progress(control: &Control) -> ApiResult<Vec<(NodeId, Vec<StackProgress>)>> {
    let requests = control.managed_nodes().await?.into_iter().map(|node| async move {
        let reply = timeout(PROGRESS_TIMEOUT, control.request_on(node, &GetStackProgress {})).await;
        Some((node, reply.ok()?.ok()?))
    });
    Ok(join_all(requests).await.into_iter().flatten().collect())
}

pub(super) async fn cancel(control: &Control, request: CancelStackCopy) -> ApiResult<()> {
    if control.state::<Stacks>()?.cancel_copy(&request.name) {
        return Ok(());
    }
    for (node, steps) in remote_progress(control).await? {
        if steps.iter().any(|step| step.name == request.name) {
            return control.request_on(node, &request).await;
        }
    }

    let reason = format!("this computer is not copying the data of {}", request.name);
    Err(ErrorCode::BadArguments { reason }.into())
}

pub(super) async fn preview_adoptions(
    control: &Control,
    request: PreviewAdoptions,
) -> ApiResult<AdoptionsPreview> {
    let mut preview = Box::pin(batch::preview_adoptions(control.node(), &request)).await;

    preview.notes = control.addressed_to_caller(preview.notes).await;
    preview.outlook = control.addressed_to_caller(preview.outlook).await;
    for stack in &mut preview.stacks {
        stack.obstacles = control
            .addressed_to_caller(std::mem::take(&mut stack.obstacles))
            .await;
    }
    Ok(preview)
}

pub(super) async fn adopt(control: &Control, request: AdoptStacks) -> ApiResult<Vec<StackOutcome>> {
    if request.plans.iter().any(|plan| plan.adopted_stack().is_none()) {
        let reason = "one of the plans adopts no stack".to_owned();
        return Err(ErrorCode::BadArguments { reason }.into());
    }

    let owned = control.clone();
    run_batch(control, async move { batch::adopt_all(&owned, request.plans).await }).await
}

pub(super) async fn preview_release(
    control: &Control,
    request: PreviewRelease,
) -> ApiResult<Vec<ReleasePreview>> {
    let Some(names) = request.names else {
        return preview_release_here(control, None).await;
    };

    let mut previews = Vec::new();
    for (home, names) in group_by_home(control, names, |name| name).await? {
        let request = PreviewRelease { names: Some(names) };
        previews.extend(match home {
            Some(home) => control.request_on(home, &request).await?,
            None => preview_release_here(control, request.names).await?,
        });
    }
    Ok(previews)
}

async fn preview_release_here(
    control: &Control,
    names: Option<Vec<Name>>,
) -> ApiResult<Vec<ReleasePreview>> {
    control.state::<Stacks>()?.await_known_state(names.clone()).await;

    let mut previews = Box::pin(batch::preview_releases(control.node(), names)).await?;
    for preview in &mut previews {
        preview.notes = control.addressed_to_caller(std::mem::take(&mut preview.notes)).await;
    }
    Ok(previews)
}

pub(super) async fn release(
    control: &Control,
    request: ReleaseStacks,
) -> ApiResult<Vec<StackOutcome>> {
    let ReleaseStacks { stacks, write_files } = request;
    let groups = group_by_home(control, stacks, |stack| &stack.name).await?;

    let owned = control.clone();
    let work = async move {
        let mut outcomes = Vec::new();
        for (home, stacks) in groups {
            outcomes.extend(match home {
                Some(home) => release_on(&owned, home, ReleaseStacks { stacks, write_files }).await,
                None => batch::release_all(&owned, stacks, write_files).await,
            });
        }
        outcomes
    };
    run_batch(control, work).await
}

/// Has the computer `home` release stacks. If the request fails, each of them gets its error.
async fn release_on(control: &Control, home: NodeId, request: ReleaseStacks) -> Vec<StackOutcome> {
    let error = match control.request_on(home, &request).await {
        Ok(outcomes) => return outcomes,
        Err(error) => control.name_computers(error).await.to_string(),
    };

    let failure =
        |stack: ConfirmedRelease| StackOutcome { name: stack.name, error: Some(error.clone()) };
    request.stacks.into_iter().map(failure).collect()
}

/// Groups `stacks` by their managed homes, in the order of their first appearance. `None` stands
/// for this computer.
async fn group_by_home<T>(
    control: &Control,
    stacks: Vec<T>,
    name_of: fn(&T) -> &Name,
) -> ApiResult<Vec<(Option<NodeId>, Vec<T>)>> {
    let mut groups: Vec<(Option<NodeId>, Vec<T>)> = Vec::new();
    for stack in stacks {
        let home = managed_home(control, name_of(&stack)).await?;
        match groups.iter_mut().find(|(known, _)| *known == home) {
            Some((_, group)) => group.push(stack),
            None => groups.push((home, vec![stack])),
        }
    }
    Ok(groups)
}

/// Runs a batch to its end, even if the client disconnects.
async fn run_batch(
    control: &Control,
    batch: impl Future<Output = Vec<StackOutcome>> + Send + 'static,
) -> ApiResult<Vec<StackOutcome>> {
    // The batch claims the data of each stack only at that stack's turn.
    let no_names: [Name; 0] = [];
    let work = Box::pin(async move { Ok::<_, PlanError>(batch.await) });
    let outcomes = control.data_operations().run(control.node(), no_names, work).await?;
    Ok(control.addressed_to_caller(outcomes).await)
}
