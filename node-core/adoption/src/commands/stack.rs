//! Commands that move stacks between Docker Compose and Covey.
//!
//! A stack is an agent that consists of containers. Covey *adopts* a Compose project by taking it
//! over as a stack, and *releases* a stack by handing it back. This module finds the projects,
//! adopts several at once, and releases stacks. The commands in `import` adopt a single project,
//! with a file or a name of the user's choice.

use covey_import::ImportPlan;
use covey_node::{
    control::{ApiResult, Control, ErrorCode},
    requests_with,
};
use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    apply::{PlanError, stacks::batch},
    stacks::{Stacks, found::FoundStacksQuery},
};

pub use crate::{
    apply::stacks::{
        ReleasePreview,
        batch::{
            AdoptionPreview, AdoptionsPreview, ConfirmedRelease, PreviewAdoptions, StackOutcome,
        },
    },
    stacks::{StackProgress, StackStep, found::FoundStack},
};

requests_with! {
    {}
    /// Lists the Compose projects on the reachable computers.
    ListFoundStacks
    /// Reads the progress of the adoptions and releases on this computer.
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
    Ok(control.state::<Stacks>()?.progress())
}

pub(super) async fn cancel(control: &Control, request: CancelStackCopy) -> ApiResult<()> {
    if control.state::<Stacks>()?.cancel_copy(&request.name) {
        return Ok(());
    }

    let reason = format!("this computer is not copying the data of {}", request.name);
    Err(ErrorCode::BadArguments { reason }.into())
}

pub(super) async fn preview_adoptions(
    control: &Control,
    request: PreviewAdoptions,
) -> ApiResult<AdoptionsPreview> {
    Ok(Box::pin(batch::preview_adoptions(control.node(), &request)).await)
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
    Ok(Box::pin(batch::preview_releases(control.node(), request.names)).await?)
}

pub(super) async fn release(
    control: &Control,
    request: ReleaseStacks,
) -> ApiResult<Vec<StackOutcome>> {
    let ReleaseStacks { stacks, write_files } = request;
    let owned = control.clone();
    run_batch(control, async move { batch::release_all(&owned, stacks, write_files).await }).await
}

/// Runs a batch to its end, even if the client disconnects.
async fn run_batch(
    control: &Control,
    batch: impl Future<Output = Vec<StackOutcome>> + Send + 'static,
) -> ApiResult<Vec<StackOutcome>> {
    // The batch claims the data of each stack only at that stack's turn.
    let no_names: [Name; 0] = [];
    let work = Box::pin(async move { Ok::<_, PlanError>(batch.await) });
    Ok(control.data_operations().run(control.node(), no_names, work).await?)
}
